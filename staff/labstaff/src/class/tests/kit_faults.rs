//! Tests of a fault of the kit that recurs for one submission.

use super::corrections::{TESTS, course, grades};
use super::course::Course;

/// Ada passes every test. Bo would lose the last, and the kit fails in `2a::vote_table`, which is worth 1 point.
fn graded_course() -> Course {
    let course = course();
    course.write("kit-fault", "betabo_102_9002 2a::vote_table");
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,7\nAda Alpha,101,\nBo Beta,102,\n");
    course.grade(TESTS).unwrap();
    course
}

#[test]
fn the_others_are_exported_and_the_student_is_named() {
    let course = graded_course();
    let (cells, summary) = course.fill("").unwrap();
    assert_eq!(cells, ["7", ""]);
    for expected in ["betabo_102_9002", "the kit fails in 2a::vote_table", "--weight 2a::vote_table=full"] {
        assert!(summary.contains(expected), "{summary}");
    }
    let (table, _) = course.export("csv", "").unwrap();
    assert!(table.contains("betabo_102_9002,kit-trouble,,"), "{table}");
}

#[test]
fn an_adjustment_settles_the_fault_until_it_is_withdrawn() {
    let course = graded_course();
    for (adjustment, expected) in [("0", "3"), ("1", "4")] {
        course.write(
            "appeals.csv",
            &format!("name,adjustment,reason\nbetabo_102_9002,{adjustment},A fault of the kit\n"),
        );
        assert_eq!(grades(&course, "--adjustments @appeals.csv"), ["7/7".into(), format!("{expected}/7")]);
        course.grade(TESTS).unwrap();
        assert_eq!(course.fill("").unwrap().0, ["7", expected]);
    }
    course.write("appeals.csv", "name,adjustment,reason\n");
    assert_eq!(grades(&course, "--adjustments @appeals.csv"), ["7/7", "?/7"]);
    assert_eq!(course.fill("").unwrap().0, ["7", ""]);
}

#[test]
fn only_a_waiver_of_that_test_settles_the_fault() {
    for (weight, expected) in [("0", ["6/6", "3/6"]), ("full", ["7/7", "4/7"])] {
        let course = graded_course();
        assert_eq!(grades(&course, "--weight 2a::re_election=0"), ["4/4", "?/4"]);
        let options = format!("--weight 2a::re_election=3 --weight 2a::vote_table={weight}");
        assert_eq!(grades(&course, &options), expected);
    }
}
