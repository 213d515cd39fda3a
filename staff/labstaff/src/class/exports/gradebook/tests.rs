//! Tests of filling in a gradebook.

use super::*;
use crate::class::exports::class::Class;
use crate::class::exports::input::graded;
use crate::class::results_folder::plan::Assignment;
use crate::class::roster::authors::authors;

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
fn entered(text: &str, arguments: &GradebookArguments, class: &[Graded], names: &str) -> (String, String) {
    let submissions: Vec<String> = class.iter().map(|graded| graded.name.clone()).collect();
    let mut authors = authors(&submissions, &BTreeMap::new());
    if !names.is_empty() {
        assign(&mut authors, &Table::of(names).unwrap().rows).unwrap();
    }
    let plan = Plan { assignment: Some(Assignment::default()), ..Plan::default() };
    let mut summary = Summary::of(&Class { plan, ..Class::default() }, Path::new(""), class);
    let filled = fill(
        Table::parse(text.as_bytes(), |cell| is_called(cell, "Raft")).unwrap(),
        arguments,
        &authors,
        class,
        &mut summary,
    )
    .unwrap();
    let rows_of = |bytes| Table::parse(bytes, |cell| is_called(cell, "Raft")).unwrap().rows;
    let rows = upload::imported(
        &rows_of(text.as_bytes()),
        &rows_of(&filled.table),
        arguments.column.as_deref().unwrap(),
    );
    let place = Column::find(&rows, arguments.column.as_deref().unwrap()).unwrap().place;
    let cells: Vec<&str> =
        rows[1..].iter().filter(|row| !is_points_possible(row)).map(|row| &*row[place]).collect();
    (cells.join("|"), summary.to_string().replace("\n  ", " "))
}

/// Submissions that score 1, 2, 3 and so on, out of 5.
fn class(names: &[&str]) -> Vec<Graded> {
    names.iter().zip(1..).map(|(name, points)| graded(name, points, 5, 0)).collect()
}

fn in_canvas(names: &[&str]) -> (String, String) {
    entered(CANVAS, &column("Raft"), &class(names), "")
}

/// The file to upload, if the class is one submission called `name`.
fn uploaded(text: &str, title: &str, name: &str) -> String {
    let authors = authors(&[name.into()], &BTreeMap::new());
    let mut summary = Summary::default();
    let arguments = GradebookArguments { out_of: Some(5.0), ..column(title) };
    let filled = fill(Table::of(text).unwrap(), &arguments, &authors, &class(&[name]), &mut summary);
    assert_eq!(summary.totals, "1 filled, 0 skipped, 0 replaced, 0 unmatched");
    String::from_utf8(filled.unwrap().table).unwrap()
}

#[test]
fn an_upload_has_one_grade_column_the_filled_rows_and_what_its_importer_needs() {
    assert_eq!(
        uploaded(CANVAS, "Raft", "enagy"),
        "Student,ID,SIS User ID,SIS Login ID,Section,Raft (9)\n\"Nagy, Eva\",31,0042,enagy,\"A, B\",1\n"
    );
    let worksheet = "Identifier,Full name,Status,Grade,Maximum Grade,Last modified (submission),Last modified (grade),Feedback comments\n\
                     Participant 7,Eva Nagy,Submitted,,5,\"Monday, 4 January 2027, 9:00 AM\",-,Old\nParticipant 9,Kim Lee,,3,5,-,-,\n";
    assert_eq!(
        uploaded(worksheet, "Grade", "Eva Nagy_7_assignsubmission_file"),
        worksheet.replace("Submitted,,", "Submitted,1,").replace("Participant 9,Kim Lee,,3,5,-,-,\n", "")
    );
    let moodle = "First name,Last name,Email address,Essay,Raft,Course total,Last downloaded from this course\n\
                  Eva,Nagy,e@example.edu,7,-,7,1799000000\nKim,Lee,k@example.edu,5,2,7,1799000000\n";
    assert_eq!(
        uploaded(moodle, "Raft", "Eva Nagy"),
        "First name,Last name,Email address,Raft,Last downloaded from this course\nEva,Nagy,e@example.edu,1,1799000000\n"
    );
    let blackboard = "Last Name,First Name,Username,Essay [Total Pts: 10 Score] |8,Raft [Total Pts: 5 Score] |9\nNagy,Eva,enagy,7,\nLee,Kim,klee,,\n";
    assert_eq!(
        uploaded(blackboard, "Raft", "enagy"),
        "\"Last Name\",\"First Name\",\"Username\",\"Raft [Total Pts: 5 Score] |9\"\n\"Nagy\",\"Eva\",\"enagy\",\"1\"\n"
    );
    let brightspace = "OrgDefinedId,Last Name,First Name,Essay Points Grade,Raft Points Grade,End-of-Line Indicator\n#s1,Nagy,Eva,7,,#\n#s2,Lee,Kim,,,#\n";
    assert_eq!(
        uploaded(brightspace, "Raft Points Grade", "Eva Nagy"),
        "OrgDefinedId,Last Name,First Name,Raft Points Grade,End-of-Line Indicator\n#s1,Nagy,Eva,1,#\n"
    );
}

#[test]
fn a_number_in_a_longer_name_needs_the_name_or_a_named_column() {
    let names = ["nágyeva_031_899", "kimlee_4_900", "pair_33_901"];
    assert_eq!(in_canvas(&names).0, "1|2|");
    let by = |title: &str, names: &[&str]| {
        entered(CANVAS, &GradebookArguments { only: Some(title.into()), ..column("Raft") }, &class(names), "")
            .0
    };
    assert_eq!(by("ID", &["x_4_900", "pair_33_901"]), "|1|2");
    assert_eq!(by("SIS User ID", &["nagyeva_31_900", "lab2-0044"]), "1||2");
    for name in ["nagyeva_4_900", "pair_4_33_900"] {
        assert_eq!(by("ID", &[name]), "||", "{name}");
    }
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
fn blank_lines_count_in_the_number_of_a_line() {
    let (cells, summary) =
        entered(&CANVAS.replace('\n', "\n\n"), &column("Raft"), &class(&["31", "LKIM"]), "");
    assert_eq!(cells, "||2");
    assert!(summary.contains("Nagy, Eva in line 5 or Lee, Kim in line 7"), "{summary}");
}

#[test]
fn a_row_of_names_is_used_only_if_it_decides_something() {
    let used = |names: &str| {
        let rows = Table::of(names).unwrap().by_line();
        assign(&mut authors(&["lab-eva".into(), "lab-kim".into()], &BTreeMap::new()), &rows).unwrap()
    };
    assert_eq!(used("submission,student\n\nlab-eva,enagy\nlab-lee,lkim\nlab-kim,\n"), [0, 2, 4].into());
    assert_eq!(used("lab-lee,lkim\nlab-eva,enagy\n"), [1].into());
    assert_eq!(used("identifier,github_username\nenagy,eva\n,kim\nlkim,lee\n"), [0, 1].into());
    assert_eq!(
        used("identifier,github_username\nenagy,eva\nklee,kim\nlkim,Kim\nENagy,eva\n"),
        [0, 1, 4].into()
    );
    assert_eq!(
        used("username,first_name,last_name,email\neva,Eva,Nagy,\nkim,Kim,Lee,\nkim,Lee,Kim,\n"),
        [0, 1].into()
    );
}

#[test]
fn a_table_of_names_settles_what_is_unclear() {
    let attempts = class(&["Raft_klee_attempt_2030-01-01-00-00-00", "Raft_klee_attempt_2030-01-02-00-00-00"]);
    let with = |class: &[Graded], names: &str| entered(CANVAS, &column("Raft"), class, names).0;
    assert_eq!(with(&attempts, ""), "||");
    assert_eq!(with(&attempts, &format!("submission,student\n{},\n", attempts[0].name)), "|2|");
    assert_eq!(with(&class(&["pair"]), "Student,Submission\nenagy,pair\n44,pair\n"), "1||1");
    assert_eq!(with(&class(&["x"]), "x,enagy\n"), "1||");
    let roster = "identifier,github_username\nenagy,eva-n\nklee,kim\nlkim,lee\n";
    assert_eq!(with(&class(&["my-lab-Eva-N", "my-lab-kim", "my-lab-dropped-lee"]), roster), "1|2|");
    let conflicting = "identifier,github_username\nenagy,eva\nklee,kim\nlkim,kim\nENagy,eva\n";
    assert_eq!(with(&class(&["lab-eva", "lab-kim"]), conflicting), "1||");
    let turned = Table::of(b"who,what\nenagy,x\n").unwrap().rows;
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
    let refused = fill(Table::of(unstated).unwrap(), &column("Raft"), &[], &class, &mut Summary::default());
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
    assert_eq!(cells, "3.50|2.00|3|EX|4");
    let expected = [
        &format!("note: {DOWNLOAD_AGAIN}"),
        "kept: a in line 2 has 3.50, but the results give 1",
        "skipped: e: nothing to grade",
        "skipped: d in line 5 keeps 'EX'; clear the cell to enter the points",
        "unmatched: f matches no student",
        super::super::summary::ADVICE,
        super::super::summary::ON_KEPT,
        "1 filled, 2 skipped, 0 replaced, 1 unmatched, 1 kept, 1 unchanged",
    ];
    assert_eq!(summary, expected.join("\n"));
    let (cells, summary) = entered(text, &GradebookArguments { replace: true, ..column("Raft") }, &class, "");
    assert_eq!(cells, "1|2.00|3|EX|4");
    assert!(summary.contains("replaced: a in line 2 had 3.50, and now has 1"), "{summary}");
}

#[test]
fn moodles_files_keep_what_their_importers_need_in_any_language() {
    let upload = |text: &str, title: &str, only: &str, out_of| {
        let arguments = GradebookArguments { out_of: Some(out_of), only: Some(only.into()), ..column(title) };
        let authors = authors(&["Eva".into()], &BTreeMap::new());
        let filled =
            fill(Table::of(text).unwrap(), &arguments, &authors, &class(&["Eva"]), &mut Summary::default());
        filled.map(|filled| String::from_utf8(filled.table).unwrap())
    };
    let worksheet = "Identifiant,Nom complet,Statut,Note,Note maximale,Dernière modification (note),Feedback\n\
                     Participant7,Eva,Remis,,\"20,00\",-,Bien\n";
    assert_eq!(upload(worksheet, "Note", "Nom complet", 20.0), Ok(worksheet.replace("Remis,,", "Remis,4,")));
    assert!(upload(worksheet, "Note", "Nom complet", 100.0).unwrap_err().contains("worth 20"));
    let gradebook = "Prénom,Courriel,Essai,Raft,Dernier téléchargement\nEva,e@example.edu,7,-,1799000000\n";
    assert_eq!(
        upload(gradebook, "Raft", "Prénom", 5.0).unwrap(),
        "Prénom,Courriel,Raft,Dernier téléchargement\nEva,e@example.edu,1,1799000000\n"
    );
}
