//! Tests of which cells of a gradebook an export replaces, and of the feedback for the others.

use super::corrections::TESTS;
use super::course::Course;

/// Ada has 7 of 7 points, Bo 4, and Cy 1.
fn graded_course() -> Course {
    let course = super::corrections::course();
    course.hand_in(&[("gammacy_103_9003_raft.rs", b"1")]);
    course.grade(TESTS).unwrap();
    course
}

fn download(course: &Course, [ada, bo, cy]: [&str; 3]) {
    let rows = format!("Ada Alpha,101,{ada}\nBo Beta,102,{bo}\nCy Gamma,103,{cy}\n");
    course.write("gradebook.csv", &format!("Student,ID,Grade\nPoints Possible,,100\n{rows}"));
}

fn grant_appeal(course: &Course, points: u32) {
    course.write("appeals.csv", &format!("name,adjustment,reason\nCy Gamma,{points},Appeal\n"));
    course.collect_with("--adjustments @appeals.csv").unwrap();
}

#[test]
fn an_appeal_replaces_no_grade_that_was_entered_by_hand() {
    let course = graded_course();
    download(&course, ["100.00", "70.00", "14.29"]);
    grant_appeal(&course, 1);
    let (cells, summary) = course.fill("").unwrap();
    assert_eq!(cells, ["100.00", "70.00", "14.29"]);
    assert!(
        summary.contains("has the earlier score 14.29") && summary.contains("with --replace"),
        "{summary}"
    );

    let (cells, summary) = course.fill("--replace").unwrap();
    assert_eq!(cells, ["100.00", "70.00", "28.57"]);
    assert!(summary.contains("Bo Beta in line 4 has 70.00, which is not from these results"), "{summary}");
    assert!(summary.contains("--column=Grade --replace betabo_102_9002\n"), "{summary}");
    for name in ["betabo_102_9002", "Bo+Beta"] {
        assert_eq!(course.fill(&format!("--replace {name}")).unwrap().0, ["100.00", "57.14", "14.29"]);
        assert_eq!(course.fill(name).unwrap().0, ["100.00", "70.00", "14.29"]);
    }
}

#[test]
fn every_earlier_score_of_a_student_can_be_replaced_but_not_another_students() {
    let course = graded_course();
    grant_appeal(&course, 1);
    grant_appeal(&course, 2);
    course.collect_with("--weight 2a::re_election=0").unwrap();
    std::fs::remove_file(course.path("class/gammacy_103_9003_raft.rs")).unwrap();
    course.hand_in(&[("gammacy_103_9077_raft.rs", b"4")]);
    course.grade(TESTS).unwrap();
    for earlier in ["14.29", "28.57", "42.86", "75"] {
        download(&course, [earlier, "57.14", earlier]);
        assert_eq!(course.fill("--replace").unwrap().0, [earlier, "100", "100"]);
    }
}

#[test]
fn a_student_whose_cell_is_kept_gets_no_feedback() {
    let course = graded_course();
    download(&course, ["100", "70", "EX"]);
    for options in ["", "--replace"] {
        let (_, summary) = course.fill(&format!("--feedback @feedback.zip {options}")).unwrap();
        for name in ["betabo_102_9002", "gammacy_103_9003"] {
            assert!(
                summary.contains(&format!("unreturned: {name}: the gradebook keeps another grade")),
                "{summary}"
            );
        }
        assert!(summary.contains("the feedback for 1 of 3") && !summary.contains("yourself"), "{summary}");
    }
}
