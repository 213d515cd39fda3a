//! Fills in one column of a gradebook from Canvas, Moodle, Blackboard or Brightspace, ready to be imported again.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use clap::Args;
use lab::Error;

use super::column::{Column, has_decimal_comma, is_numeric, is_points_possible, number};
use super::input::Graded;
use crate::roster::authors::{Author, assign, authors};
use crate::roster::csv::Table;
use crate::roster::matcher::Roster;
use crate::roster::names::plain;
use crate::stderr::folded;
use crate::submissions::plan::Plan;

/// What course systems write into a cell that has no grade: Moodle a dash, and Blackboard a status.
const EMPTY: [&str; 3] = ["", "-", "needs grading"];

const ADVICE: &str = "To enter these, pass --names FILE, a CSV file with the columns submission and student (an ID, \
    a login or an email address), or GitHub Classroom's roster. An empty student leaves a submission out. If the \
    submissions are named after one column, pass --match TITLE.";

/// The gradebook, and the options for filling it in.
#[derive(Args, Debug, Default)]
pub(crate) struct GradebookArguments {
    /// For a gradebook: the exported file.
    #[arg(long, value_name = "FILE", required_if_eq("format", "canvas"))]
    pub(super) gradebook: Option<PathBuf>,
    /// For a gradebook: the assignment's title.
    #[arg(long, value_name = "TITLE", required_if_eq("format", "canvas"))]
    pub(super) column: Option<String>,
    /// For a gradebook: the points that the column is worth, if the file does not say.
    #[arg(long, value_name = "POINTS", value_parser = parse_maximum)]
    out_of: Option<f64>,
    /// For a gradebook: do not round a late penalty to whole points, even if the column is worth as much as the tests.
    #[arg(long)]
    scale: bool,
    /// For a gradebook: the column that the submissions are named after.
    #[arg(long = "match", value_name = "TITLE")]
    only: Option<String>,
    /// For a gradebook: a CSV file with the columns submission and student, or GitHub Classroom's roster.
    #[arg(long, value_name = "FILE")]
    names: Option<PathBuf>,
}

fn parse_maximum(text: &str) -> Result<f64, String> {
    number(text)
        .filter(|points| *points > 0.0)
        .ok_or_else(|| "expected a positive number, such as 100".into())
}

/// A filled-in gradebook.
pub(super) struct Filled {
    pub(super) bytes: Vec<u8>,
    pub(super) summary: Summary,
}

/// What was entered and what was not. Each list has a line for the user about each case.
#[derive(Debug, Default)]
pub(super) struct Summary {
    notes: Vec<String>,
    /// The number of cells that now hold a submission's points, including the replaced ones.
    filled: usize,
    replaced: Vec<String>,
    skipped: Vec<String>,
    unmatched: Vec<String>,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { notes, filled, replaced, skipped, unmatched } = self;
        notes.iter().try_for_each(|note| writeln!(f, "{note}"))?;
        for (word, lines) in [("replaced", replaced), ("skipped", skipped), ("unmatched", unmatched)] {
            lines.iter().try_for_each(|line| writeln!(f, "{word}: {line}"))?;
        }
        if !unmatched.is_empty() {
            writeln!(f, "{ADVICE}")?;
        }
        let [skipped, replaced, unmatched] = [skipped, replaced, unmatched].map(Vec::len);
        write!(f, "{filled} filled, {skipped} skipped, {replaced} replaced, {unmatched} unmatched")
    }
}

/// Fills in the gradebook with the points of `class`, whose results are in the folder `out`.
///
/// # Errors
///
/// If a file cannot be read, if the column is missing or ambiguous, or if its maximum is unknown.
pub(super) fn filled(arguments: &GradebookArguments, out: &Path, class: &[Graded]) -> Result<Filled, Error> {
    let usage = |file: &Path, why: String| Error::Usage(folded(&format!("{}: {why}", file.display())));
    let mut notes = Vec::new();
    // Even if only one submission is exported, its name must be unique in the whole class.
    let Plan { submissions, submitters, .. } = Plan::read(out)?.unwrap_or_default();
    let names: BTreeSet<String> = class.iter().map(|graded| graded.name.clone()).chain(submissions).collect();
    let mut authors = authors(&Vec::from_iter(names), &submitters);
    if let Some(file) = &arguments.names {
        let unknown = assign(&mut authors, &Table::read(file)?.rows).map_err(|why| usage(file, why))?;
        notes.extend(
            unknown.iter().map(|name| format!("{}: there is no submission '{name}'", file.display())),
        );
    }
    let file = arguments.gradebook.as_deref().unwrap_or(Path::new(""));
    let table = Table::read(file)?;
    notes.extend(table.guess().map(|guess| format!("{}: {guess}", file.display())));
    let mut filled = fill(table, arguments, &authors, class).map_err(|why| usage(file, why))?;
    filled.summary.notes.extend(notes);
    Ok(filled)
}

pub(super) fn fill(
    mut table: Table,
    arguments: &GradebookArguments,
    authors: &[Author],
    class: &[Graded],
) -> Result<Filled, String> {
    let column = Column::find(&table.rows, arguments.column.as_deref().unwrap_or_default())?;
    let title = column.title(&table.rows);
    let maximum = arguments.out_of.map_or_else(|| column.maximum(), Ok).map_err(|why| {
        format!("cannot fill in '{title}': {why}. Say what the column is worth with --out-of POINTS")
    })?;
    let mut summary = Summary::default();
    if let Some(full) = class.iter().map(Graded::full_points).find(|full| f64::from(*full) != maximum) {
        summary
            .notes
            .push(format!("'{title}' is worth {maximum} points and the tests {full}, so scores are scaled"));
    }
    let people = people_in(&table.rows, column.heading, arguments.only.as_deref())?;
    let mark = if has_decimal_comma(&table.rows) { "," } else { "." };
    for (row, graded) in rows_of(&people, authors, class, &mut summary) {
        let cells = &mut table.rows[row];
        cells.resize(cells.len().max(column.place + 1), String::new());
        let (old, student) = (cells[column.place].trim(), people.show(row));
        if !is_numeric(old) && !EMPTY.contains(&plain(old).as_str()) {
            summary.skipped.push(format!("{student} keeps '{old}'; clear the cell to enter the points"));
            continue;
        }
        // The student's report shows whole points, so a column on the same scale does too.
        let is_as_reported = !arguments.scale && f64::from(graded.full_points()) == maximum;
        let exact = graded.scaled(graded.exact_points().unwrap_or_default(), maximum);
        let points = if is_as_reported { graded.score() } else { exact };
        let new = points.to_string().replace('.', mark);
        if is_numeric(old) && number(old) != Some(points) {
            summary.replaced.push(format!("{student} had {old}, and now has {new}"));
        }
        if graded.is_scaled() {
            let max_points = graded.max_points;
            summary
                .notes
                .push(format!("{student} uses their own messages: scaled from a score out of {max_points}"));
        }
        cells[column.place] = new;
        summary.filled += 1;
    }
    Ok(Filled { bytes: table.to_bytes(), summary })
}

/// The students below the row of titles.
fn people_in(rows: &[Vec<String>], heading: usize, only: Option<&str>) -> Result<Roster, String> {
    let titles = &rows[heading];
    let place = |only: &str| {
        let place = titles.iter().position(|title| plain(title) == plain(only));
        place.ok_or_else(|| format!("there is no column called '{only}'"))
    };
    let students = rows.iter().enumerate().skip(heading + 1).filter(|(_, row)| !is_points_possible(row));
    Roster::read(titles, students, only.map(place).transpose()?)
        .ok_or_else(|| "no column is known to identify students; name one with --match TITLE".into())
}

/// The submission whose points belong in each row. All other submissions are listed in the summary.
fn rows_of<'a>(
    people: &Roster,
    authors: &[Author],
    class: &'a [Graded],
    summary: &mut Summary,
) -> BTreeMap<usize, &'a Graded> {
    let mut scored = BTreeMap::new();
    for graded in class {
        let why = if graded.status == "nothing-to-grade" {
            "has nothing to grade"
        } else if graded.max_points == 0 {
            "has no score, because no test applies to it"
        } else if authors.iter().all(|author| author.submission != graded.name) {
            "is left out by --names"
        } else {
            scored.insert(&graded.name, graded);
            continue;
        };
        summary.skipped.push(format!("{} {why}", graded.name));
    }
    let mut rows: BTreeMap<usize, BTreeSet<&String>> = BTreeMap::new();
    let found = authors.iter().zip(people.find(authors));
    for (Author { submission, assigned, .. }, row) in
        found.filter(|(author, _)| scored.contains_key(&author.submission))
    {
        match row {
            Ok(row) => rows.entry(row).or_default().extend([submission]),
            Err(mismatch) => {
                let shown = assigned
                    .as_ref()
                    .map_or(submission.clone(), |student| format!("{submission} ({student})"));
                summary.unmatched.push(people.explain(&shown, &mismatch));
            }
        }
    }
    for (row, attempts) in rows.iter().filter(|(_, attempts)| attempts.len() > 1) {
        let describe =
            |name| format!("{name} is one of {} submissions by {}", attempts.len(), people.show(*row));
        summary.unmatched.extend(attempts.iter().map(describe));
    }
    rows.retain(|_, attempts| attempts.len() == 1);
    rows.into_iter().filter_map(|(row, attempts)| Some((row, scored[attempts.first()?]))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::input::graded;
    use super::*;

    const CANVAS: &str = "\
Student,ID,SIS User ID,SIS Login ID,Section,Essay (1),Raft (9),Notes
    Points Possible,,,,,10,5,
\"Nagy, Eva\",31,0042,enagy,\"A, B\",9,,\"said \"\"hello\"\"\"
\"Lee, Kim\",4,31,klee,A,8,,
\"Kim, Lee\",33,44,lkim,A,7,,
";

    const WORKSHEET: &str = "\
Identifier,Full name,Grade,Maximum Grade
Participant 7,Eva Nagy,,5
Participant 8,Eva Nagy,,5
Participant 9,Kim Lee,,5
";

    fn column(title: &str) -> GradebookArguments {
        GradebookArguments { column: Some(title.into()), ..GradebookArguments::default() }
    }

    /// Fills in a gradebook. Returns the students' cells, separated by `|`, and the summary.
    fn entered(
        text: &str,
        arguments: &GradebookArguments,
        class: &[Graded],
        names: &str,
    ) -> (String, String) {
        let submissions: Vec<String> = class.iter().map(|graded| graded.name.clone()).collect();
        let mut authors = authors(&submissions, &BTreeMap::new());
        if !names.is_empty() {
            assign(&mut authors, &Table::parse(names.as_bytes()).unwrap().rows).unwrap();
        }
        let filled = fill(Table::parse(text.as_bytes()).unwrap(), arguments, &authors, class).unwrap();
        let rows = Table::parse(&filled.bytes).unwrap().rows;
        let place = Column::find(&rows, arguments.column.as_deref().unwrap()).unwrap().place;
        let cells: Vec<&str> =
            rows[1..].iter().filter(|row| !is_points_possible(row)).map(|row| &*row[place]).collect();
        (cells.join("|"), filled.summary.to_string())
    }

    /// Submissions that score 1, 2, 3 and so on, out of 5.
    fn class(names: &[&str]) -> Vec<Graded> {
        names.iter().zip(1..).map(|(name, points)| graded(name, points, 5, 0)).collect()
    }

    fn in_canvas(names: &[&str]) -> (String, String) {
        entered(CANVAS, &column("Raft"), &class(names), "")
    }

    #[test]
    fn one_column_is_filled_and_all_else_stays() {
        let authors = authors(&["enagy".into()], &BTreeMap::new());
        let filled =
            fill(Table::parse(CANVAS.as_bytes()).unwrap(), &column("Raft"), &authors, &class(&["enagy"]));
        let Filled { bytes, summary } = filled.unwrap();
        assert_eq!(String::from_utf8(bytes).unwrap(), CANVAS.replace(",9,,", ",9,1,"));
        assert_eq!(summary.to_string(), "1 filled, 0 skipped, 0 replaced, 0 unmatched");
    }

    #[test]
    fn an_id_decides_whatever_the_name_is() {
        assert_eq!(in_canvas(&["kimlee_4_900", "pair_33_901"]).0, "|1|2");
        let (cells, summary) = in_canvas(&["nagyeva_30_900"]);
        assert_eq!(cells, "||");
        assert!(
            summary.contains("Nagy, Eva in line 3 has another ID") && summary.contains("--names"),
            "{summary}"
        );
        let moodle = ["Eva Nagy_8_assignsubmission_file", "Participant_9_assignsubmission_file"];
        assert_eq!(entered(WORKSHEET, &column("Grade"), &class(&moodle), "").0, "|1|2");
    }

    #[test]
    fn a_groups_number_is_not_taken_for_a_students_id() {
        assert_eq!(in_canvas(&["pair_4_33_900_code", "nagyeva_31_901_2"]).0, "2||");
        let group = class(&["Pair A_9_assignsubmission_file"]);
        assert_eq!(entered(WORKSHEET, &column("Grade"), &group, "").0, "||");
    }

    #[test]
    fn a_name_counts_only_if_it_is_exact_and_unique() {
        assert_eq!(in_canvas(&["42", "Kim Lee", "LKIM"]).0, "1|2|3");
        assert_eq!(in_canvas(&["Nagy Eva", "Lee", "k.lee", "9"]).0, "||");
        assert!(in_canvas(&["31"]).1.contains("31 could be Nagy, Eva in line 3 or Lee, Kim in line 4"));
        let by_id = GradebookArguments { only: Some("sis user id".into()), ..column("Raft") };
        assert_eq!(entered(CANVAS, &by_id, &class(&["31"]), "").0, "|1|");
        assert_eq!(in_canvas(&["enagy", "Eva Nagy"]).0, "||");
        assert_eq!(
            in_canvas(&["1-5 - Eva Nagy - 2 Jan", "2-5 - Eva Nagy - 2 Jan", "3-5 - Kim Lee - 2 Jan"]).0,
            "|3|"
        );
    }

    #[test]
    fn a_table_of_names_settles_what_is_unclear() {
        let attempts =
            class(&["Raft_klee_attempt_2030-01-01-00-00-00", "Raft_klee_attempt_2030-01-02-00-00-00"]);
        let with = |class: &[Graded], names: &str| entered(CANVAS, &column("Raft"), class, names).0;
        assert_eq!(with(&attempts, ""), "||");
        assert_eq!(with(&attempts, &format!("submission,student\n{},\n", attempts[0].name)), "|2|");
        assert_eq!(with(&class(&["pair"]), "Student,Submission\nenagy,pair\n44,pair\n"), "1||1");
        assert_eq!(with(&class(&["x"]), "x,enagy\n"), "1||");
        let roster = "identifier,github_username\nenagy,eva-n\nklee,kim\nlkim,lee\n";
        assert_eq!(with(&class(&["my-lab-Eva-N", "my-lab-kim", "my-lab-dropped-lee"]), roster), "1|2|");
        let turned = Table::parse(b"who,what\nenagy,x\n").unwrap().rows;
        assert!(assign(&mut authors(&["x".into()], &BTreeMap::new()), &turned).is_err());
    }

    #[test]
    fn scores_are_scaled_to_the_column() {
        let class = [graded("enagy", 3, 5, 0), graded("klee", 3, 3, 2), graded("lkim", 0, 0, 5)];
        let (cells, summary) = entered(CANVAS, &column("Raft"), &class, "");
        assert_eq!(cells, "3|5|");
        assert!(summary.contains("Lee, Kim in line 4 uses their own messages"), "{summary}");
        let german = "Student;Raft (9)\nPoints Possible;12,5\nenagy;\n";
        assert_eq!(entered(german, &column("Raft"), &class, "").0, "7,5");
        let unstated = "Email address,Assignment: Raft (Real)\nenagy@uni.example,-\n";
        let refused = fill(Table::parse(unstated.as_bytes()).unwrap(), &column("Raft"), &[], &class);
        assert!(refused.err().unwrap().contains("--out-of"));
        let out_of = GradebookArguments { out_of: Some(100.0), ..column("Raft") };
        assert_eq!(entered(unstated, &out_of, &class, "").0, "60");
    }

    #[test]
    fn the_summary_lists_each_grade_that_is_replaced_or_kept() {
        let text = "Username,Raft [Total Pts: 5 Score] |8\na,3.50\nb,2.00\nc,Needs Grading\nd,EX\ne,4\n";
        let mut class = class(&["a", "b", "c", "d", "e", "f"]);
        class[4].status = "nothing-to-grade".into();
        let (cells, summary) = entered(text, &column("Raft"), &class, "");
        assert_eq!(cells, "1|2|3|EX|4");
        let expected = [
            "replaced: a in line 2 had 3.50, and now has 1",
            "skipped: e has nothing to grade",
            "skipped: d in line 5 keeps 'EX'; clear the cell to enter the points",
            "unmatched: f matches no student",
            ADVICE,
            "3 filled, 2 skipped, 1 replaced, 1 unmatched",
        ];
        assert_eq!(summary, expected.join("\n"));
    }
}
