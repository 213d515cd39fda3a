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

/// Like [`fill`], for the whole of a class that has had no other scores.
fn filled_in(
    table: Table,
    arguments: &GradebookArguments,
    authors: &[Author],
    class: &[Graded],
    summary: &mut Summary,
) -> Result<Filled, String> {
    let request = Request { arguments, command: "export".into(), name: None };
    fill(table, &request, authors, class, &BTreeMap::new(), summary)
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
    let filled = filled_in(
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
    let filled = filled_in(Table::of(text).unwrap(), &arguments, &authors, &class(&[name]), &mut summary);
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
        "Identifier,Full name,Status,Grade,Maximum Grade,Last modified (submission),Last modified (grade)\n\
         Participant 7,Eva Nagy,Submitted,1,5,\"Monday, 4 January 2027, 9:00 AM\",-\n"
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
        "OrgDefinedId,Raft Points Grade,End-of-Line Indicator\n#s1,1,#\n"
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
    assert_eq!(entered(CANVAS, &column("Raft"), &class, "").0, "3|5|");
    let german = "Student;Raft (9)\nPoints Possible;12,5\nenagy;\n";
    assert_eq!(entered(german, &column("Raft"), &class, "").0, "7,5");
    let unstated = "Email address,Assignment: Raft (Real)\nenagy@uni.example,-\n";
    let refused =
        filled_in(Table::of(unstated).unwrap(), &column("Raft"), &[], &class, &mut Summary::default());
    assert!(refused.err().unwrap().contains("--out-of"));
    let out_of = GradebookArguments { out_of: Some(100.0), ..column("Raft") };
    assert_eq!(entered(unstated, &out_of, &class, "").0, "60");
}

#[test]
fn the_summary_lists_each_grade_that_is_kept() {
    let text = "Username,Raft [Total Pts: 5 Score] |8\na,3.50\nb,2.00\nc,Needs Grading\nd,EX\ne,4\n";
    let mut class = class(&["a", "b", "c", "d", "e", "f"]);
    class[4].status = "nothing-to-grade".into();
    let (cells, summary) = entered(text, &column("Raft"), &class, "");
    assert_eq!(cells, "3.50|2.00|3|EX|4");
    let expected = [
        &format!("note: {DOWNLOAD_AGAIN}"),
        "kept: a in line 2 has 3.50, which is not from these results. To replace it with 1, upload the output of:   \
         export --column=Raft --replace a",
        "skipped: e: nothing to grade",
        "skipped: d in line 5 keeps 'EX'; clear the cell to enter the points",
        "unmatched: f matches no student",
        super::super::summary::ADVICE,
        "1 filled, 2 skipped, 0 replaced, 1 unmatched, 1 kept, 1 unchanged",
    ];
    assert_eq!(summary, expected.join("\n"));
    let replacing = GradebookArguments { replace: true, ..column("Raft") };
    assert_eq!(entered(text, &replacing, &class, ""), (cells, summary));
}

#[test]
fn moodles_files_keep_what_their_importers_need_in_any_language() {
    let upload = |text: &str, title: &str, only: &str, out_of| {
        let arguments = GradebookArguments { out_of: Some(out_of), only: Some(only.into()), ..column(title) };
        let authors = authors(&["Eva".into()], &BTreeMap::new());
        let filled = filled_in(
            Table::of(text).unwrap(),
            &arguments,
            &authors,
            &class(&["Eva"]),
            &mut Summary::default(),
        );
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

#[test]
fn a_worksheet_is_uploaded_without_its_comments_in_any_language() {
    let arguments = GradebookArguments { out_of: Some(5.0), only: Some("Nom".into()), ..column("Note") };
    let authors = authors(&["Eva".into()], &BTreeMap::new());
    let upload = |titles: &str, cells: &str| {
        let text = format!("Identifiant,Nom,Note,Note maximale,{titles}\nParticipant7,Eva,,5,{cells}\n");
        let mut summary = Summary::default();
        let filled =
            filled_in(Table::of(text).unwrap(), &arguments, &authors, &class(&["Eva"]), &mut summary);
        (String::from_utf8(filled.unwrap().table).unwrap(), summary.to_string().replace("\n  ", " "))
    };
    for times in ["Modifié (travail remis),Texte,Modifié (note)", "最后修改（作业）,文本,最后修改（成绩）"]
    {
        let (table, summary) = upload(&format!("{times},Commentaires"), "-,Texte,-,Bien");
        assert_eq!(
            table,
            format!("Identifiant,Nom,Note,Note maximale,{times}\nParticipant7,Eva,1,5,-,Texte,-\n")
        );
        assert!(!summary.contains("comments"), "{summary}");
    }
    assert!(
        upload("Modifié (note),Commentaires", "-,Bien")
            .1
            .contains("if 'Commentaires' holds feedback comments")
    );
    assert!(!upload("Modifié (note),Commentaires", "-,").1.contains("comments"));
}

#[test]
fn each_zero_in_a_worksheet_is_named() {
    let class = [graded("Kim Lee", 0, 5, 0), graded("Eva Nagy_7_assignsubmission_file", 1, 5, 0)];
    let (cells, summary) = entered(WORKSHEET, &column("Grade"), &class, "");
    assert_eq!(cells, "1||0");
    assert!(summary.contains("After the upload, check the grades of Kim Lee\n"), "{summary}");
    assert!(!entered(CANVAS, &column("Raft"), &class, "").1.contains("Moodle"));
}

#[test]
fn only_the_maximum_and_the_grades_decide_the_decimal_mark() {
    let class = [graded("Bob", 9, 11, 0)];
    let worksheet = "Identifier,Full name,Grade,Maximum Grade,Online text\nParticipant 1,Bob,,100.00,\nParticipant 2,Ann,,100.00,";
    let canvas = "Student,Notes,Essay (1),Raft (9)\nPoints Possible,,10,100\nBob,,,\nAnn,";
    let moodle = "Name,ID number,Essay (Real),Essay (Feedback),Raft\nBob,,-,,-\nAnn,";
    for (text, title, expected) in [
        (format!("{worksheet}\"1, 2\"\n"), "Grade", "81.82"),
        (format!("{worksheet}\"1,2\"\n"), "Grade", "81.82"),
        (format!("{worksheet}1.5\n").replace("100.00", "\"100,00\""), "Grade", "81,82"),
        (format!("{canvas}\"1,2\",7.5,\n"), "Raft", "81.82"),
        (format!("{canvas},\"7,5\",\n"), "Raft", "81,82"),
        (format!("{moodle}\"1,2\",7.50,\"3,4\",-\n"), "Raft", "81.82"),
        (format!("{moodle},\"7,50\",,-\n"), "Raft", "81,82"),
    ] {
        let arguments = GradebookArguments { out_of: Some(100.0), ..column(title) };
        assert_eq!(entered(&text, &arguments, &class, "").0.split('|').next(), Some(expected), "{text}");
    }
}
