//! Tests that under default settings no grade is wrong, lost or leaked.

use std::fs;

use labgrading::Catalog;

use super::cases::assert_refused;
use super::corrections::{TESTS, course, files};
use super::course::Course;
use super::decisions::{exported, result};
use super::samples::kit;
use crate::class::verdicts::hidden_seeds::FIRST;

fn start_at_lab_3(course: &mut Course) {
    let text = include_str!("../../../../../tests/catalog.toml");
    course.catalog = Catalog::read(&format!("first_lab = \"3\"\n{text}")).unwrap();
}

/// The stages that Ada's result in `folder` has.
fn stages(course: &Course, folder: &str) -> String {
    let text = fs::read_to_string(course.path(folder).join("alphaada_101_9001.json")).unwrap();
    let result: serde_json::Value = text.parse().unwrap();
    let stages: Vec<&str> =
        result["stages"].as_array().unwrap().iter().map(|stage| stage["id"].as_str().unwrap()).collect();
    stages.join(" ")
}

#[test]
fn a_provided_lab_earns_nothing_unless_it_was_graded_before() {
    let mut course = course();
    course.grade_with(usize::MAX, "2a --control none --out @lab2", &mut || {}).unwrap();
    start_at_lab_3(&mut course);
    let refusal = course.grade("2a 2b::backup 3a --seeds 2").unwrap_err().to_string();
    assert!(refusal.contains(" 3a --out ") && refusal.ends_with(" --seeds 2"), "{refusal}");
    assert!(!course.path("out").exists());
    course.grade("--control none").unwrap();
    assert_eq!(stages(&course, "out"), "3a 3b");
    assert!(result(&course, "class")["asked"].as_str().unwrap().ends_with("--raft reference"));
    course.grade_with(usize::MAX, "2a --control none --out @lab2", &mut || {}).unwrap();
    assert_eq!(stages(&course, "lab2"), "2a");
}

#[test]
fn a_graded_assignment_keeps_its_settings_when_raft_is_handed_out() {
    let mut course = course();
    course.grade("--control none").unwrap();
    let before = exported(&course);
    start_at_lab_3(&mut course);
    assert_eq!(course.grade("--control none").unwrap(), 0);
    assert_eq!(exported(&course), before);
}

#[test]
fn a_penalty_comes_with_a_warning_about_the_late_policy_of_canvas() {
    let course = course();
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,7\n\"Alpha, Ada\",101,\n");
    course.grade(TESTS).unwrap();
    assert!(!course.fill("").unwrap().1.contains("late policy"));
    course.collect(Some("name,days_late\nAda Alpha,2\n")).unwrap();
    assert!(course.fill("").unwrap().1.contains("Turn off Canvas's own late policy"));
}

#[test]
fn a_gradebook_that_the_shell_has_emptied_is_explained() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("gradebook.csv", "");
    assert_refused(course.fill(""), "it is empty");
}

#[test]
fn other_tests_never_replace_results() {
    let course = course();
    course.grade("2a::vote_table").unwrap();
    let before = files(&course);
    for other in ["2a::re_election", "2a", "2b --fresh", ""] {
        assert_refused(course.grade(other), "has the results of other tests");
    }
    assert_eq!(files(&course), before);
}

#[test]
fn results_are_not_put_where_cargo_clean_deletes_them() {
    let out = kit().target().join("results-of-a-test");
    let course = course();
    let places = crate::class::intake::discover::places(&kit(), &course.path("class"), &out);
    assert_refused(places, "`cargo clean` deletes");
}

#[cfg(unix)]
#[test]
fn other_users_cannot_open_new_results() {
    use std::os::unix::fs::PermissionsExt;

    let course = course();
    course.grade(TESTS).unwrap();
    let rights = |name| fs::metadata(course.path(name)).unwrap().permissions().mode() & 0o077;
    for _ in 0..2 {
        course.collect_with("").unwrap();
        course.export("csv", "--feedback @feedback.zip").unwrap();
        assert_eq!(["out", "feedback.zip"].map(rights), [0; 2]);
        for name in ["out", "feedback.zip"] {
            fs::set_permissions(course.path(name), PermissionsExt::from_mode(0o755)).unwrap();
        }
    }
}

#[test]
fn a_system_that_shows_results_at_once_gets_no_hidden_seed_or_report() {
    let course = course();
    course.grade(TESTS).unwrap();
    let graded = result(&course, "betabo_102_9002");
    // The grader's record decides. An older result has none.
    for (is_hidden, recorded, seed, is_withheld) in [
        (false, Some(false), 1, false),
        (false, Some(true), 1, true),
        (true, Some(false), 1, true),
        (false, None, 1, false),
        (false, None, FIRST, true),
    ] {
        let mut edited = graded.clone();
        for list in ["/tests", "/verdicts/tests"] {
            let failed = &mut edited.pointer_mut(list).unwrap()[2];
            failed["report"] = "the secret".into();
            failed["hidden"] = is_hidden.into();
            failed["on_hidden_seed"] = recorded.into();
            failed["class"] = "safety".into();
            failed["failed_seed"] = seed.into();
            failed["seeds"] = serde_json::json!([{ "seed": seed, "passed": false }]);
        }
        course.write("out/betabo_102_9002.json", &edited.to_string());
        for (option, is_shown) in [("", !is_withheld), ("--reveal-hidden", true)] {
            let options = format!("betabo_102_9002 --feedback @feedback.zip {option}");
            let (result, _) = course.export("prairielearn", &options).unwrap();
            let mut archive =
                zip::ZipArchive::new(fs::File::open(course.path("feedback.zip")).unwrap()).unwrap();
            let page = std::io::read_to_string(archive.by_index(0).unwrap()).unwrap();
            assert_eq!(
                [&result, &page].map(|text| text.contains("the secret")),
                [is_shown; 2],
                "{recorded:?} {seed}"
            );
            assert_eq!(page.contains(&FIRST.to_string()), is_shown && seed == FIRST);
        }
    }
}

#[test]
fn a_table_or_a_cell_beyond_its_limit_is_refused() {
    let course = course();
    course.grade(TESTS).unwrap();
    for (bytes, why) in
        [(65 << 10, "line 2 has a cell of more than 64 KiB"), (17 << 20, "too large for a table")]
    {
        course.write("appeals.csv", &format!("name,adjustment,reason\nBo Beta,1,{}\n", "x".repeat(bytes)));
        assert_refused(course.collect_with("--adjustments @appeals.csv"), why);
    }
}

#[test]
fn empty_rows_take_no_space_and_keep_the_line_numbers() {
    let course = course();
    course.grade(TESTS).unwrap();
    let gap = ",,\n".repeat(40_000);
    course.write(
        "appeals.csv",
        &format!("name,adjustment,reason\n{gap}Bo Beta,1,Appeal\nNobody,1,Typo\n{gap}"),
    );
    assert_refused(course.collect_with("--adjustments @appeals.csv"), "line 40003");
    course.write("appeals.csv", &format!("name,adjustment,reason\n{gap}Bo Beta,1,Appeal\n{gap}"));
    course.collect_with("--adjustments @appeals.csv").unwrap();
    assert_eq!(exported(&course), ["7", "5"]);
    assert!(fs::metadata(course.path("out/class-decisions.json")).unwrap().len() < 2000);
}

#[test]
fn several_tables_of_adjustments_add_up_unless_they_share_a_row() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("first.csv", "name,adjustment,reason\nBo Beta,1,Appeal\n");
    course.write("second.csv", "reason;name;adjustment\nStyle;Ada Alpha;-2\nRegrade;betabo_102_9002;1\n");
    course.write("copy.csv", "name,adjustment,reason\nbetabo_102_9002,+1,appeal\n");
    course.write("quotes.csv", "name,adjustment,reason\nAda Alpha,-1,\"see line 5\nBo Beta,2,\"Appeal\n");
    course.collect_with("--adjustments @first.csv --adjustments @second.csv").unwrap();
    assert_refused(course.collect_with("--adjustments @first.csv --adjustments @copy.csv"), "repeats");
    assert_refused(course.collect_with("--adjustments @quotes.csv"), "not closed");
    assert_eq!(exported(&course), ["5", "6"]);
}
