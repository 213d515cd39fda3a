//! Fills in one column of a gradebook, such as one exported from Canvas. The result can be imported as is.
//!
//! One of the first few rows contains the column titles. A title may end with the assignment ID, as in
//! `Lab 2 (4711)`. A later row may give the maximum points for each column.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use lab::Error;

use super::input::Graded;
use crate::roster::csv::{Table, heading};
use crate::roster::names::{MatchError, Roster, plain};

/// The gradebook, and the options for filling it in.
#[derive(Args, Debug, Default)]
pub(crate) struct GradebookArguments {
    /// For Canvas: the exported gradebook.
    #[arg(long, value_name = "FILE", required_if_eq("format", "canvas"))]
    pub(super) gradebook: Option<PathBuf>,
    /// For Canvas: the assignment's title in the gradebook.
    #[arg(long, value_name = "TITLE", required_if_eq("format", "canvas"))]
    pub(super) column: Option<String>,
    /// For Canvas: scale the points to the column's maximum.
    #[arg(long)]
    scale: bool,
    /// For Canvas: match submission names against this column only.
    #[arg(long = "match", value_name = "TITLE")]
    only: Option<String>,
    /// For Canvas: a CSV file with the columns submission and student, for names that match no column.
    #[arg(long, value_name = "FILE")]
    names: Option<PathBuf>,
}

/// A filled-in gradebook, and warnings for the user.
pub(super) struct Filled {
    pub(super) bytes: Vec<u8>,
    pub(super) notes: Vec<String>,
}

/// Fills in the gradebook with each student's points.
///
/// # Errors
///
/// If the gradebook cannot be read, or if the column is missing or ambiguous.
pub(super) fn filled(arguments: &GradebookArguments, class: &[Graded]) -> Result<Filled, Error> {
    let file = arguments.gradebook.as_deref().unwrap_or(Path::new(""));
    let table = Table::read(file)?;
    let guess = table.guess().map(|guess| format!("{}: {guess}", file.display()));
    let aliases = arguments.names.as_deref().map(aliases).transpose()?.unwrap_or_default();
    let mut filled = fill(table, arguments, &aliases, class)
        .map_err(|why| Error::Usage(format!("{}: {why}", file.display())))?;
    filled.notes.extend(guess);
    Ok(filled)
}

/// Reads a table that maps submission names to students.
fn aliases(file: &Path) -> Result<BTreeMap<String, String>, Error> {
    let table = Table::read(file)?;
    let pair = |row: &Vec<String>| Some((row.first()?.trim().to_owned(), row.get(1)?.trim().to_owned()));
    Ok(table.rows.iter().filter_map(pair).collect())
}

fn fill(
    mut table: Table,
    arguments: &GradebookArguments,
    aliases: &BTreeMap<String, String>,
    class: &[Graded],
) -> Result<Filled, String> {
    let title = arguments.column.as_deref().unwrap_or_default();
    let heading = heading(&table.rows, |row| row.iter().any(|cell| is_meant(cell, title)))
        .ok_or_else(|| format!("there is no column called '{title}'"))?;
    let column = column_of(&table.rows[heading], title)?;
    let worth = table.rows.iter().position(|row| row.iter().any(|cell| is_points_possible(cell)));
    let people = people_in(&table, heading, worth, column, arguments.only.as_deref())?;
    let possible = worth.and_then(|row| number(table.rows[row].get(column)?));
    if arguments.scale && possible.is_none() {
        return Err(format!("--scale needs the line 'Points Possible' with the points of '{title}'"));
    }
    let mut notes = Vec::new();
    let total = class.iter().map(|graded| graded.max_points).max().unwrap_or(0);
    if let Some(possible) = possible.filter(|possible| !arguments.scale && *possible != f64::from(total)) {
        notes.push(format!(
            "the column is worth {possible} points, but the tests are worth {total}; --scale converts the points"
        ));
    }
    // A student may have submitted text in addition to the code.
    let (with_code, without) =
        class.iter().partition::<Vec<&Graded>, _>(|graded| graded.status != "nothing-to-grade");
    for Graded { name, .. } in without {
        let row = people.row_of(aliases.get(name).unwrap_or(name)).ok();
        let cell = row.and_then(|row| table.rows[row].get(column)).map_or("", |cell| cell.trim());
        let kept =
            if cell.is_empty() { "the cell stays empty".into() } else { format!("the cell keeps {cell}") };
        notes.push(format!("{name} submitted nothing that can be graded: {kept}"));
    }
    let names = with_code.iter().map(|graded| &graded.name);
    let rows = people.rows_of(names.map(|name| (name.as_str(), aliases.get(name).unwrap_or(name).as_str())));
    let has_comma = |cell: &String| cell.contains(',') && number(cell).is_some();
    let point = if table.rows.iter().flatten().any(has_comma) { "," } else { "." };
    let mut is_unclear = false;
    for graded in with_code {
        let row = match &rows[graded.name.as_str()] {
            Ok(row) => *row,
            Err(unclear) => {
                is_unclear |= !matches!(unclear, MatchError::Missing);
                let why = unclear.describe(&graded.name, "the gradebook");
                notes.push(format!("{why}: these points were not entered"));
                continue;
            }
        };
        let cells = &mut table.rows[row];
        if cells.len() <= column {
            cells.resize(column + 1, String::new());
        }
        match points_for(graded, &cells[column], possible.filter(|_| arguments.scale)) {
            Ok(points) => cells[column] = points.to_string().replace('.', point),
            Err(why) => notes.push(why),
        }
    }
    if is_unclear {
        notes.push(
            "--match TITLE matches a single column, and --names FILE maps submissions to students".into(),
        );
    }
    Ok(Filled { bytes: table.to_bytes(), notes })
}

/// The points to write into a cell, scaled to `scale` if given, or the reason for leaving the cell unchanged.
fn points_for(graded: &Graded, cell: &str, scale: Option<f64>) -> Result<f64, String> {
    let name = &graded.name;
    if !cell.trim().is_empty() && number(cell).is_none() {
        return Err(format!("the cell of {name} contains {}, and is left unchanged", cell.trim()));
    }
    let (Some(points), Some(exact)) = (graded.points, graded.exact_points()) else {
        return Err(format!("{name} was not graded, because the kit failed: the cell is left unchanged"));
    };
    let total = f64::from(graded.max_points);
    let points = scale.filter(|_| total > 0.0).map_or(f64::from(points), |possible| exact * possible / total);
    Ok((points * 100.0).round() / 100.0)
}

/// True if `cell` is `title`, with or without an assignment ID.
fn is_meant(cell: &str, title: &str) -> bool {
    let (cell, title) = (plain(cell), plain(title));
    cell == title || assignment(&cell) == Some(title.as_str())
}

/// The title of an assignment without its ID.
fn assignment(title: &str) -> Option<&str> {
    let (title, number) = title.trim().strip_suffix(')')?.rsplit_once('(')?;
    number.bytes().all(|byte| byte.is_ascii_digit()).then_some(title.trim_end())
}

fn column_of(titles: &[String], title: &str) -> Result<usize, String> {
    let places = |is_wanted: &dyn Fn(&str) -> bool| {
        let places = titles.iter().enumerate().filter(|(_, cell)| is_wanted(cell.trim()));
        places.map(|(place, _)| place).collect::<Vec<usize>>()
    };
    let exact = places(&|cell| plain(cell) == plain(title));
    let meant = if exact.is_empty() { places(&|cell| is_meant(cell, title)) } else { exact };
    match &meant[..] {
        [place] => Ok(*place),
        several => {
            let names: Vec<&str> = several.iter().map(|&place| titles[place].trim()).collect();
            Err(format!(
                "'{title}' matches {} columns: {}; give the full title of one",
                names.len(),
                names.join(", ")
            ))
        }
    }
}

fn is_points_possible(cell: &str) -> bool {
    cell.trim().eq_ignore_ascii_case("Points Possible")
}

/// The students, identified by every column that is not an assignment or another score.
fn people_in(
    table: &Table,
    heading: usize,
    worth: Option<usize>,
    column: usize,
    only: Option<&str>,
) -> Result<Roster, String> {
    let titles = &table.rows[heading];
    let has_points = |place: usize| {
        let cell = worth.and_then(|row| table.rows[row].get(place));
        cell.is_some_and(|cell| !cell.trim().is_empty() && !is_points_possible(cell))
    };
    // A numeric column with duplicate values contains scores, not IDs.
    let has_scores = |place: usize| {
        let cells = || table.rows[heading + 1..].iter().filter_map(|row| Some(row.get(place)?.trim()));
        let cells = || cells().filter(|cell| !cell.is_empty());
        cells().all(|cell| number(cell).is_some()) && BTreeSet::from_iter(cells()).len() < cells().count()
    };
    let names_people = |&place: &usize| {
        let title = titles[place].trim();
        match only {
            Some(only) => plain(title) == plain(only),
            None => {
                let is_of_work = place == column || assignment(title).is_some() || has_points(place);
                !is_of_work && title != "Section" && !has_scores(place)
            }
        }
    };
    let places: Vec<usize> = (0..titles.len()).filter(names_people).collect();
    if let Some(only) = only.filter(|_| places.is_empty()) {
        return Err(format!("there is no column called '{only}'"));
    }
    let mut people = Roster::default();
    for (row, cells) in table.rows.iter().enumerate().skip(heading + 1).filter(|(row, _)| Some(*row) != worth)
    {
        let cells =
            places.iter().filter_map(|&place| Some((titles[place].as_str(), cells.get(place)?.as_str())));
        people.add(row, cells);
    }
    Ok(people)
}

/// Parses a cell as a number, accepting either a decimal point or a decimal comma.
fn number(cell: &str) -> Option<f64> {
    cell.trim().replace(',', ".").parse().ok()
}

#[cfg(test)]
mod tests {
    use super::super::examples;
    use super::*;

    const GRADEBOOK: &str = "\
Student,ID,SIS Login ID,Section,Essay (1),Lab 2 (4711),Notes
    Points Possible,,,,10,5,
\"Archer, Ann\",17,ann,\"A, B\",9,,\"said \"\"hello\"\"\"
\"Baker, Bob\",18,BOB,A,8,2,
\"Carter, Cal\",19,cal,A,7,1,
";

    fn fill_with(gradebook: &str, arguments: GradebookArguments) -> Result<(String, Vec<String>), String> {
        let table = Table::parse(gradebook.as_bytes())?;
        let filled = fill(table, &arguments, &BTreeMap::new(), &examples())?;
        Ok((String::from_utf8(filled.bytes).unwrap(), filled.notes))
    }

    fn column(title: &str) -> GradebookArguments {
        GradebookArguments { column: Some(title.into()), ..GradebookArguments::default() }
    }

    #[test]
    fn one_column_is_filled_and_all_else_stays() {
        let expected = GRADEBOOK.replace(",9,,", ",9,3,").replace(",8,2,", ",8,0,");
        for title in ["Lab 2", "Lab 2 (4711)"] {
            assert_eq!(fill_with(GRADEBOOK, column(title)).unwrap(), (expected.clone(), Vec::new()));
        }
        let german =
            GRADEBOOK.replace("\"A, B\"", "A").replace(',', ";").replace("; A", ", A").replace("; B", ", B");
        let german = german.replace("; C", ", C").replace(";10;5;", ";10;12,5;");
        let scaled = fill_with(&german, GradebookArguments { scale: true, ..column("Lab 2") }).unwrap();
        assert!(scaled.0.contains(";9;7,5;"), "{scaled:?}");
    }

    #[test]
    fn what_is_not_clear_is_named_and_the_others_get_their_points() {
        let told = |gradebook: &str| fill_with(gradebook, column("Lab 2")).unwrap();
        let (text, notes) = told(&GRADEBOOK.replace(",ann,", ",eve,"));
        assert!(text.contains(",8,0,") && text.contains(",9,,"), "{text}");
        assert_eq!(notes, ["ann is not in the gradebook: these points were not entered"]);
        let (text, notes) = told(&GRADEBOOK.replace(",19,cal", ",ann,cal"));
        assert!(text.contains(",9,,") && text.contains(",7,1,"), "{text}");
        assert!(
            notes[0].starts_with("ann could be Archer, Ann in line 3 or Carter, Cal in line 5"),
            "{notes:?}"
        );
        let (text, notes) = told(&GRADEBOOK.replace(",8,2,", ",8,EX,").replace(",10,5,", ",10,100,"));
        assert!(text.contains(",8,EX,"), "{text}");
        assert!(notes[0].contains("worth 100 points") && notes[1].contains("contains EX"), "{notes:?}");
    }

    #[test]
    fn points_go_to_one_person_and_scores_are_nobodys_names() {
        let table = Table::parse(GRADEBOOK.as_bytes()).unwrap();
        let bob_is_ann = BTreeMap::from([("bob".to_owned(), "ann".to_owned())]);
        let filled = fill(table, &column("Lab 2"), &bob_is_ann, &examples()).unwrap();
        assert_eq!(
            filled.notes[0],
            "ann and bob are the same person in the gradebook: these points were not entered"
        );
        let mut graded = examples();
        graded[1].status = "nothing-to-grade".into();
        let kept =
            fill(Table::parse(GRADEBOOK.as_bytes()).unwrap(), &column("Lab 2"), &BTreeMap::new(), &graded);
        assert_eq!(kept.unwrap().notes, ["bob submitted nothing that can be graded: the cell keeps 2"]);
        graded.truncate(1);
        graded[0].name = "7".into();
        let by_hand = Table::parse(b"No,Name,Quiz,Lab 2\n7,Ann,8,\n8,Bob,7,\n9,Cal,7,\n").unwrap();
        let filled = fill(by_hand, &column("Lab 2"), &BTreeMap::new(), &graded).unwrap();
        assert_eq!(
            String::from_utf8(filled.bytes).unwrap(),
            "No,Name,Quiz,Lab 2\n7,Ann,8,3\n8,Bob,7,\n9,Cal,7,\n"
        );
    }

    #[test]
    fn a_column_that_is_missing_or_there_twice_is_refused() {
        let said = |gradebook: &str, title: &str| fill_with(gradebook, column(title)).unwrap_err();
        assert_eq!(said(GRADEBOOK, "Lab 3"), "there is no column called 'Lab 3'");
        let twice = GRADEBOOK.replace("Notes", "Lab 2 (4712)");
        let moved = "ID,Student,Lab 2 (4711)\n,Points Possible,10\n17,\"Archer, Ann\",\n";
        let scaled = fill_with(moved, GradebookArguments { scale: true, ..column("Lab 2") }).unwrap();
        assert_eq!(scaled.0.lines().nth(1), Some(",Points Possible,10"));
        assert!(scaled.1[0].starts_with("ann "), "{scaled:?}");
        let unsaid = GRADEBOOK.replace("10,5,", "10,,");
        let scaled = fill_with(&unsaid, GradebookArguments { scale: true, ..column("Lab 2") });
        assert!(scaled.unwrap_err().starts_with("--scale needs the line 'Points Possible'"));
        assert!(said(&twice, "Lab 2").starts_with("'Lab 2' matches 2 columns: Lab 2 (4711), Lab 2 (4712)"));
    }
}
