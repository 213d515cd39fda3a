//! Tests that no correction is lost to a copied folder, a new name, a new upload or a new policy.

use std::fs;

use labgrading::Credit;

use super::cases::assert_refused;
use super::corrections::{TESTS, course, files, grades};
use super::course::Course;
use super::decisions::{exported, result, summary};

/// A graded class, of which the folder `B` is a copy.
fn with_copy() -> Course {
    let mut course = course();
    course.catalog.policy.percent_per_late_day = 50;
    course.write("late.csv", "name,days_late\nAda Alpha,1\n");
    course.write("appeals.csv", "name,adjustment,reason\nBo Beta,3,Appeal\n");
    course.grade(&format!("{TESTS} --metadata @late.csv")).unwrap();
    course.copy_into(&course.path("out"), "B");
    course
}

fn download(course: &Course, files: &[(&str, &[u8])]) {
    fs::remove_dir_all(course.path("class")).unwrap();
    course.hand_in(files);
}

#[test]
fn copying_a_colleagues_results_back_erases_no_appeal() {
    let course = with_copy();
    grades(&course, "--adjustments @appeals.csv");
    course.write("extension.csv", "name,days_late\nAda Alpha,0\n");
    course.collect_in("B", "--metadata @extension.csv").unwrap();
    course.copy_results(&course.path("B"));
    let before = files(&course);
    for part in ["only in a copy: line 2 of the adjustments: Bo Beta,3,Appeal", "--adjustments FILE", "/2-"] {
        assert_refused(course.collect_with(""), part);
        assert_refused(course.export("csv", ""), part);
    }
    assert_eq!(files(&course), before);
    course.grade(TESTS).unwrap();
    assert_refused(course.export("csv", "Bo+Beta"), "has lost decisions");
    // Only B has changed the late days, so its extension stands.
    assert_eq!(grades(&course, "--adjustments @appeals.csv"), ["7/7", "7/7"]);
    assert_eq!(exported(&course), ["7", "7"]);
}

#[test]
fn a_table_settles_a_conflict_only_if_it_has_the_rows_of_both() {
    let course = with_copy();
    grades(&course, "--adjustments @appeals.csv");
    course.write("theirs.csv", "name,adjustment,reason\nAda Alpha,1,Regrade\n");
    course.collect_in("B", "--adjustments @theirs.csv").unwrap();
    course.copy_results(&course.path("B"));
    assert_refused(course.collect_with("--adjustments @theirs.csv"), "Bo Beta,3,Appeal");
    course.write("both.csv", "name,adjustment,reason\nAda Alpha,1,Regrade\nBo Beta,3,Appeal\n");
    assert_eq!(grades(&course, "--adjustments @both.csv"), ["5/7", "7/7"]);
}

#[test]
fn deleting_the_named_copies_keeps_the_copied_decisions() {
    let course = with_copy();
    grades(&course, "--adjustments @appeals.csv");
    grades(&course, "--weight 2a::vote_table=0");
    course.grade_with(usize::MAX, &format!("{TESTS} --out @B"), &mut || {}).unwrap();
    course.copy_results(&course.path("B"));
    let refusal = course.export("csv", "").unwrap_err().to_string();
    assert!(refusal.contains("--weight 2a::vote_table=POINTS --adjustments FILE"), "{refusal}");
    for file in refusal.split_once("delete:\n").unwrap().1.lines() {
        fs::remove_file(file.trim()).unwrap();
    }
    assert_eq!(exported(&course), ["4", "4"]);
}

#[test]
fn an_appeal_that_was_withdrawn_does_not_return_with_a_copy() {
    let course = with_copy();
    grades(&course, "--adjustments @appeals.csv");
    course.copy_into(&course.path("out"), "B");
    course.write("none.csv", "name,adjustment,reason\n");
    grades(&course, "--adjustments @none.csv");
    course.copy_results(&course.path("B"));
    assert_refused(course.export("csv", ""), "removed in a copy: line 2 of the adjustments");
}

#[test]
fn a_colleagues_later_decisions_are_adopted_without_backups() {
    let course = with_copy();
    course.collect_in("B", "--adjustments @appeals.csv").unwrap();
    course.copy_results(&course.path("B"));
    assert_eq!(exported(&course), ["4", "7"]);
    assert_eq!(grades(&course, "--weight 2a::vote_table=0"), ["3/6", "6/6"]);
    let backups: Vec<String> = files(&course).into_keys().filter(|file| file.ends_with(".bak")).collect();
    assert_eq!(backups, [""; 0]);
}

#[test]
fn two_sections_that_are_copied_together_are_not_exported_as_one() {
    let course = course();
    course.grade(TESTS).unwrap();
    download(&course, &[("cy/raft.rs", b"7")]);
    course.grade_with(usize::MAX, &format!("{TESTS} --out @B"), &mut || {}).unwrap();
    course.copy_results(&course.path("B"));
    grades(&course, "");
    assert_refused(course.export("csv", ""), "alphaada_101_9001, betabo_102_9002 would be left out");
    course.hand_in(&[("alphaada_101_9001_raft.rs", b"7"), ("betabo_102_9002_raft.rs", b"4")]);
    course.grade(TESTS).unwrap();
    assert_eq!(exported(&course), ["7", "4", "7"]);
}

#[test]
fn a_row_follows_its_student_to_a_new_upload_and_a_new_surname() {
    for rows in [["alphaada_101_9001", "betabo_102_9002"], ["Ada Alpha", "Bo Beta"]] {
        let course = with_copy();
        course.write("late.csv", &format!("name,days_late\n{},1\n", rows[0]));
        course.write("appeals.csv", &format!("name,adjustment,reason\n{},3,Appeal\n", rows[1]));
        grades(&course, "--metadata @late.csv --adjustments @appeals.csv");
        for (ada, bo, options) in [
            ("alphaada_LATE_101_9101_raft.rs", "betabo_102_9102_raft.rs", ""),
            ("amesada_LATE_101_9101_raft.rs", "bergbo_102_9102_raft.rs", "--metadata @late.csv"),
        ] {
            download(&course, &[(ada, b"7"), (bo, b"4")]);
            course.grade(&format!("{TESTS} {options}")).unwrap();
            assert_eq!(exported(&course), ["4", "7"], "{rows:?} {ada}");
        }
        assert_eq!(grades(&course, "--adjustments @appeals.csv"), ["4/7", "7/7"]);
    }
}

#[test]
fn a_namesake_does_not_get_another_students_row() {
    let course = with_copy();
    download(&course, &[("alphaada_103_9003_raft.rs", b"7"), ("zetaada_101_9001_raft.rs", b"7")]);
    course.grade(TESTS).unwrap();
    assert_eq!(exported(&course), ["7", "4"]);
    download(&course, &[("alphaada_103_9003_raft.rs", b"7")]);
    course.grade(TESTS).unwrap();
    assert_refused(course.export("csv", ""), "(it applied to zetaada_101_9001)");
}

#[test]
fn a_row_whose_folder_is_renamed_stops_the_export_until_it_is_edited() {
    let mut course = Course::new();
    course.catalog.policy.percent_per_late_day = 50;
    course.hand_in(&[("Cy C/raft.rs", b"7")]);
    course.write("late.csv", "name,days_late\nCy C,1\nDee D,2\n");
    course.grade(&format!("{TESTS} --metadata @late.csv")).unwrap();
    assert_eq!(exported(&course), ["4"]);
    download(&course, &[("Cy Z/raft.rs", b"7")]);
    for options in ["", "--metadata @late.csv"] {
        course.grade(&format!("{TESTS} {options}")).unwrap();
        assert_refused(
            course.export("csv", ""),
            "line 2 of the table of late days: Cy C,1 (it applied to Cy C)",
        );
    }
    course.collect(Some("name,days_late\nCy Z,1\n")).unwrap();
    assert_eq!(exported(&course), ["4"]);
}

#[test]
fn shards_that_disagree_about_late_days_need_one_table() {
    for (second, order) in [("--metadata @bo.csv", ["1", "2"]), ("", ["1", "2"]), ("", ["2", "1"])] {
        let mut course = course();
        course.catalog.policy.percent_per_late_day = 50;
        // Bo is in the other shard.
        course.write("first.csv", "name,days_late\nBo Beta,1\n");
        course.write("bo.csv", "name,days_late\nBo Beta,2\n");
        for (shard, table) in [("1", "--metadata @first.csv"), ("2", second)] {
            let options = format!("{TESTS} --out @{shard} --shard {shard}/2 {table}");
            course.grade_with(usize::MAX, &options, &mut || {}).unwrap();
            assert!(!course.path(shard).join("class-decisions").exists());
        }
        for shard in order {
            course.copy_results(&course.path(shard));
        }
        let refusal = "disagree about the late days of betabo_102_9002";
        assert_refused(course.collect_with(""), refusal);
        assert_refused(course.grade(TESTS), refusal);
        assert_refused(course.export("csv", ""), refusal);
        grades(&course, "--metadata @first.csv");
        assert_eq!(exported(&course), ["7", "2"]);
    }
}

#[test]
fn an_assignment_keeps_its_credit_until_it_is_updated_and_graded_again() {
    let mut course = course();
    let credit = |course: &Course| result(course, "betabo_102_9002")["policy"]["credit"].clone();
    course.grade(TESTS).unwrap();
    course.catalog.policy.credit = Credit::ShareOfSeeds;
    assert_eq!(course.grade(TESTS).unwrap(), 0);
    course.grade(&format!("{TESTS} --fresh")).unwrap();
    assert_eq!(credit(&course), "all-or-nothing");
    grades(&course, "--update-policy");
    assert_refused(course.export("csv", ""), "Repeat `cargo lab grade`");
    assert_eq!(course.grade(TESTS).unwrap(), 2);
    assert_eq!(credit(&course), "share-of-seeds");
    assert_eq!(exported(&course), ["7", "4"]);
}

#[test]
fn in_a_released_folder_the_credit_of_the_results_wins() {
    let course = super::decisions::released("grades-decided");
    let expected = exported(&course);
    let mut record = result(&course, "class-decisions");
    record["policy"]["credit"] = "share-of-seeds".into();
    course.write("out/class-decisions.json", &record.to_string());
    assert_eq!(exported(&course), expected);
    grades(&course, "");
    assert_eq!(result(&course, "class-decisions")["policy"]["credit"], "all-or-nothing");
}

#[test]
fn a_zero_needs_a_review_once_it_is_none_and_a_small_deduction_never_does() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("a.csv", "name,adjustment,reason\nAda Alpha,-7,Misconduct\nBo Beta,-1,Style\n");
    assert_eq!(grades(&course, "--adjustments @a.csv"), ["0/7", "3/7"]);
    grades(&course, "--weight 2a::re_election=full");
    assert!(!summary(&course).contains("review:"), "{}", summary(&course));
    assert_eq!(grades(&course, "--weight 2a::vote_table=3"), ["2/9", "8/9"]);
    let review = "review: alphaada_101_9001 had no points left when it was adjusted, and now has 2/9";
    assert!(summary(&course).contains(review), "{}", summary(&course));
}

#[test]
fn a_submission_that_is_left_out_gets_no_feedback() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("gradebook.csv", "Student,Grade\nPoints Possible,7\n\"Alpha, Ada\",\n\"Beta, Bo\",\n");
    course.write("names.csv", "submission,student\nbetabo_102_9002,\n");
    let (_, summary) = course.fill("--names @names.csv --feedback @feedback.zip").unwrap();
    assert!(summary.contains("unreturned: betabo_102_9002: the table of names leaves it out"), "{summary}");
    assert!(summary.contains("the feedback for 1 of 2"), "{summary}");
}
