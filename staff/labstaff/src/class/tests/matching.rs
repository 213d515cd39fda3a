//! File names, rosters and tables of late days that must find their students.

use super::cases::{PERFECT, ann_and_bob, assert_filled, assert_refused, graded};
use super::course::Course;

/// A class of perfect submissions in folders with these names.
fn class(names: &[&str]) -> Course {
    let paths: Vec<String> = names.iter().map(|name| format!("{name}/raft.rs")).collect();
    graded(&Vec::from_iter(paths.iter().map(|path| (path.as_str(), PERFECT))))
}

fn from_canvas() -> Course {
    graded(&[("amesann_LATE_31_900_raft.rs", PERFECT), ("bergbob_1001_901_raft.rs", PERFECT)])
}

#[test]
fn a_number_and_a_name_match_if_both_are_one_students() {
    for names in [
        ["1002_Ann Ames", "Berg_Bob_5002", "lab2-MiaMoss1001"],
        ["Ames, Ann (31)", "berg_bob_5002_2", "Moss_Mía_1001_2027"],
    ] {
        assert_filled(&class(&names), "", "100|100|100", "3 filled");
    }
    let wrong =
        ["5002_Ann Ames", "1002_Joann Ames", "Berg_5002", "1002_Ann Ames_5002_Bob Berg", "mossmia_1001_900"];
    assert_filled(&class(&wrong), "", "||", "5 unmatched");
    assert_filled(&class(&["1002_Ann Ames", "1002_Ann Ames_v2"]), "", "||", "both match");
    let course = class(&["5005-张伟", "5006张伟", "s7_O'Brien_Cara"]);
    course.write("gradebook.csv", "Name,SID,Grade\n张伟,5005,\n张伟,5006,\nCara O'Brien,S7,\n");
    assert_filled(&course, "--out-of 1", "1|1|1", "3 filled");
}

#[test]
fn late_days_by_id_alone_are_applied_and_listed() {
    for course in [from_canvas(), class(&["31", "5002"])] {
        course.collect(Some("ID,days_late\n31,5\n")).unwrap();
        assert_filled(&course, "", "50|100|", "note: the late days of 31 in line 2 apply to ");
    }
}

#[test]
fn zero_late_days_are_an_extension_but_a_blank_cell_is_not() {
    let course = from_canvas();
    for (days, is_reported) in [("0", false), ("", true)] {
        course.collect(Some(&format!("name,days_late\nAnn Ames,{days}\n"))).unwrap();
        assert_eq!(course.fill("").unwrap().1.contains("marked late"), is_reported);
    }
}

#[test]
fn an_export_takes_a_students_name() {
    let course = from_canvas();
    assert_filled(&course, "Bob+Berg", "|100|", "1 filled");
    assert_refused(course.fill("Mia+Moss"), "there is no submission called 'Mia Moss'");
}

#[test]
fn classroom_50s_roster_gives_each_repositorys_student() {
    let course = class(&["cs451-lab2-annie-a", "cs451-lab2-mia"]);
    let roster = "username,first_name,last_name,email,section,github_id,role,days_late\n\
                  Annie-A,Ann,Ames,ann@example.org,,11,student,0\nmia,Bob,Berg,,,12,student,5\n";
    course.write("roster.csv", roster);
    assert_filled(&course, "--names @roster.csv", "100|100|", "2 filled");
    course.collect(Some(roster)).unwrap();
    course.write(
        "gradebook.csv",
        "Name,Email,Grade\nAnn Ames,other@example.org,\nA. Ames,ann@example.org,\nBob Berg,b@example.org,\n",
    );
    assert_filled(&course, "--names @roster.csv --out-of 2", "|2|1", "2 filled");
}

#[test]
fn a_gradebook_is_exported_under_each_systems_name() {
    let course = ann_and_bob();
    let export = |format| course.export(format, "--gradebook @gradebook.csv --column Grade").unwrap();
    for format in ["moodle", "blackboard", "brightspace"] {
        assert_eq!(export(format), export("canvas"));
    }
}
