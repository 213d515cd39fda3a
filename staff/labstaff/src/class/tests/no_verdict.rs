//! Tests of the rule for a test without a verdict, and of the decisions that settle one.

use std::fs;

use labgrading::OwnMessages;

use super::corrections::{TESTS, course, grades};
use super::course::Course;

const BO: &str = "betabo_102_9002";

/// The files that make the fake grader leave a test without a verdict.
const CAUSES: [&str; 2] = ["kit-fault", "unchecked"];

/// Ada passes every test. Bo passes one of 3 points and fails another, and has no verdict in one of 1 point.
fn graded_course(cause: &str) -> Course {
    let course = course();
    course.write(cause, &format!("{BO} 2a::vote_table"));
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,70\nAda Alpha,101,\nBo Beta,102,\n");
    course.grade(TESTS).unwrap();
    course
}

fn bo_has_no_score(course: &Course) -> bool {
    course.fill("").unwrap().0 == ["70", ""]
}

fn stored(course: &Course, file: &str) -> String {
    fs::read_to_string(course.path("out").join(file)).unwrap().replace("\n  ", " ")
}

#[test]
fn the_others_are_exported_and_the_review_names_the_test_and_the_command() {
    for (cause, status) in CAUSES.into_iter().zip(["kit-trouble", "unchecked"]) {
        let course = graded_course(cause);
        let (cells, summary) = course.fill("").unwrap();
        assert_eq!(cells, ["70", ""]);
        for expected in [
            &format!("review: {BO}"),
            "No verdict for 1 test: 2a::vote_table. The other tests give 3 of 6 points",
            &format!("{BO}=CHOICE"),
        ] {
            assert!(summary.contains(expected), "{summary}");
            assert!(stored(&course, "class.html").contains(expected), "{expected}");
        }
        let (table, _) = course.export("csv", "").unwrap();
        assert!(table.contains(&format!("{BO},{status},,7,")), "{table}");
    }
}

#[test]
fn a_settlement_says_what_the_tests_earn_until_it_is_withdrawn() {
    for cause in CAUSES {
        let course = graded_course(cause);
        for (choice, grade, cell, explanation) in [
            ("zero", "3/7", "30", "No verdict; the course staff gave no points"),
            ("full", "4/7", "40", "the staff gave full points for 1 test without a verdict"),
            ("excluded", "3/6", "35", "Scaled to 7 points: 3 × 7 / 6"),
        ] {
            assert_eq!(grades(&course, &format!("--settle Bo+Beta={choice}")), ["7/7", grade]);
            course.grade(&format!("{TESTS} --fresh")).unwrap();
            let (cells, summary) = course.fill("").unwrap();
            assert_eq!(cells, ["70", cell]);
            assert!(!summary.contains("review:"), "{summary}");
            assert_eq!(summary.contains(&format!("scaled: {BO}")), choice == "excluded", "{summary}");
            assert!(stored(&course, &format!("{BO}/index.html")).contains(explanation), "{choice}");
        }
        course.collect_with(&format!("--settle {BO}=default")).unwrap();
        assert!(bo_has_no_score(&course));
    }
}

#[test]
fn an_adjustment_settles_nothing_and_applies_afterwards() {
    for cause in CAUSES {
        let course = graded_course(cause);
        course.write("marks.csv", &format!("name,adjustment,reason\n{BO},1,Interview\n"));
        course.collect_with("--adjustments @marks.csv").unwrap();
        assert!(bo_has_no_score(&course));
        assert!(course.fill("").unwrap().1.contains(&format!("review: {BO}")));
        assert_eq!(grades(&course, "--settle Bo+Beta=full"), ["7/7", "5/7"]);
    }
}

#[test]
fn a_settlement_holds_only_for_its_files_and_its_tests() {
    for cause in CAUSES {
        let course = graded_course(cause);
        course.collect_with("--settle Bo+Beta=full").unwrap();
        course.write(cause, &format!("{BO} 2a::re_election"));
        course.grade(&format!("{TESTS} --fresh")).unwrap();
        assert!(bo_has_no_score(&course));

        course.write(cause, &format!("{BO} 2a::vote_table"));
        course.hand_in(&[("betabo_102_9002_raft.rs", b"7")]);
        course.grade(TESTS).unwrap();
        assert!(bo_has_no_score(&course));
        assert!(course.fill("").unwrap().1.contains("Your earlier decision was for other files"));
    }
}

#[test]
fn a_verdict_overrides_a_settlement() {
    let course = graded_course("kit-fault");
    course.collect_with("--settle Bo+Beta=zero").unwrap();
    course.write("kit-fault", "");
    course.grade(&format!("{TESTS} --only Bo+Beta")).unwrap();
    assert_eq!(grades(&course, ""), ["7/7", "4/7"]);
}

#[test]
fn only_a_waiver_of_that_test_settles_it() {
    for cause in CAUSES {
        for (weight, expected) in [("0", ["6/6", "3/6"]), ("full", ["7/7", "4/7"])] {
            let course = graded_course(cause);
            assert!(grades(&course, "--weight 2a::re_election=0")[1].starts_with("?/"));
            let options = format!("--weight 2a::re_election=3 --weight 2a::vote_table={weight}");
            assert_eq!(grades(&course, &options), expected);
            assert!(!course.fill("").unwrap().1.contains("scaled:"));
        }
    }
}

#[test]
fn a_weight_applies_to_a_settled_test() {
    for cause in CAUSES {
        let course = graded_course(cause);
        for (choice, grade) in [("zero", "3/16"), ("full", "13/16"), ("excluded", "3/6")] {
            let options = format!("--settle Bo+Beta={choice} --weight 2a::vote_table=10");
            assert_eq!(grades(&course, &options), ["16/16", grade]);
            assert!(course.export("csv", BO).unwrap().0.contains(",16,"));
        }
    }
}

#[test]
fn a_course_that_welcomes_own_messages_scales_and_names_those_results() {
    let mut course = graded_course("unchecked");
    course.catalog.policy.own_messages = OwnMessages::Welcome;
    course.collect_with("").unwrap();
    assert!(bo_has_no_score(&course), "an assignment keeps its policy");
    assert_eq!(grades(&course, "--update-policy"), ["7/7", "3/6"]);
    let scaled = format!("scaled: {BO} has 3/6, which exports scale to 7 points");
    assert!(stored(&course, "class.html").contains(&scaled));
    for format in ["csv", "junit", "gradescope", "prairielearn"] {
        assert!(course.export(format, BO).unwrap().1.contains(&scaled), "{format}");
    }
    assert!(course.fill("").unwrap().1.contains(&scaled));
    assert_eq!(grades(&course, "--settle Bo+Beta=zero"), ["7/7", "3/7"]);

    course.write("kit-fault", &format!("{BO} 2a::re_election"));
    course.grade(&format!("{TESTS} --fresh")).unwrap();
    assert!(bo_has_no_score(&course), "the policy says nothing about a fault of the kit");
}

#[test]
fn a_submission_without_any_verdict_can_be_settled_but_not_scaled() {
    let course = course();
    course.write("kit-fault", BO);
    course.grade(TESTS).unwrap();
    for (options, why) in [
        ("--settle Bo+Beta=excluded", "no score to scale"),
        ("--settle Ada+Alpha=full", "no test of this submission lacks a verdict"),
        ("--settle Bo+Beta=full --settle betabo_102_9002=zero", "named twice"),
        ("--settle Cy=full", "no submission called"),
    ] {
        let error = course.collect_with(options).unwrap_err().to_string().replace("\n  ", " ");
        assert!(error.contains(why), "{error}");
    }
    assert_eq!(grades(&course, "--settle Bo+Beta=full"), ["7/7", "7/7"]);
    assert_eq!(grades(&course, "--settle Bo+Beta=default"), ["7/7", "?/7"]);
}

#[test]
fn gradescope_gets_the_reason_without_a_score_or_a_tests_name() {
    for (cause, reason) in CAUSES.into_iter().zip(["the grader or its machine failed", "their own messages"])
    {
        let (text, _) = graded_course(cause).export("gradescope", BO).unwrap();
        let results: serde_json::Value = text.parse().unwrap();
        assert!(results["score"].is_null() && results["tests"] == serde_json::json!([]), "{text}");
        assert!(
            text.contains(reason) && !text.contains("vote_table") && !text.contains("submit only"),
            "{text}"
        );
    }
}

#[test]
fn a_settlement_that_a_copied_folder_has_overwritten_stops_the_export() {
    let course = graded_course("unchecked");
    course.copy_into(&course.path("out"), "copy");
    course.collect_with("--settle Bo+Beta=zero").unwrap();
    course.copy_results(&course.path("copy"));
    let error = course.export("csv", "").unwrap_err().to_string();
    assert!(error.contains(&format!("only in a copy: --settle {BO}=zero")), "{error}");
    assert_eq!(grades(&course, "--settle Bo+Beta=zero"), ["7/7", "3/7"]);
}
