//! Tests that an assignment's decisions outlast new policies, copied shards and other commands.

use std::sync::Barrier;
use std::{fs, thread};

use serde_json::{Value, json};

use super::cases::assert_refused;
use super::corrections::{TESTS, course, files, grades};
use super::course::Course;
use super::samples;
use crate::class::results_folder::plan::Plan;
use crate::class::results_folder::{changes, summary_file};

pub(super) fn exported(course: &Course) -> Vec<String> {
    let (table, _) = course.export("csv", "").unwrap();
    table.lines().skip(1).map(|row| row.split(',').nth(2).unwrap().into()).collect()
}

pub(super) fn summary(course: &Course) -> String {
    course.export("csv", "").unwrap().1
}

pub(super) fn released(name: &str) -> Course {
    let course = Course::new();
    course.copy_results(&samples::kit().root().join("staff/released").join(name));
    course
}

pub(super) fn result(course: &Course, name: &str) -> Value {
    fs::read_to_string(course.path(&format!("out/{name}.json"))).unwrap().parse().unwrap()
}

/// Grades into the folder `shard`, and copies that into the results.
fn grade_elsewhere(course: &Course, shard: &str, options: &str) {
    course.grade_with(usize::MAX, &format!("--out @{shard} {options}"), &mut || {}).unwrap();
    course.copy_results(&course.path(shard));
}

#[test]
fn an_assignment_keeps_its_policy_until_it_is_updated() {
    let mut course = course();
    course.catalog.policy.percent_per_late_day = 11;
    course.write("late.csv", "name,days_late\nAda Alpha,2\n");
    course.grade(&format!("{TESTS} --metadata @late.csv")).unwrap();
    course.catalog.policy.percent_per_late_day = 25;
    course.write("a.csv", "name,adjustment,reason\nBo Beta,1,appeal\n");
    assert_eq!(grades(&course, "--adjustments @a.csv"), ["6/7", "5/7"]);
    course.grade(&format!("{TESTS} --fresh")).unwrap();
    assert_eq!(exported(&course), ["6", "5"]);
    assert!(summary(&course).contains("percent_per_late_day = 11 (the catalogue has "));
    assert_eq!(grades(&course, "--update-policy"), ["4/7", "5/7"]);
}

#[test]
fn another_assignment_in_a_folder_without_results_takes_the_catalogues_policy() {
    let mut course = course();
    course.grade_until(0, TESTS).unwrap_err();
    course.catalog.policy.percent_per_late_day = 33;
    course.grade("2b").unwrap();
    assert_eq!(result(&course, "class-decisions")["policy"]["percent_per_late_day"], 33);
}

#[test]
fn corrections_that_a_copy_has_erased_from_a_released_folder_are_named() {
    let course = released("grades-waived");
    let out = course.path("out");
    let summarized = summary_file::read(&out).unwrap();
    let mut plan = Plan::read(&out).unwrap().unwrap();
    assert_eq!(changes::lost_corrections(&summarized, &plan), None);
    plan.decisions = Default::default();
    let warning = changes::lost_corrections(&summarized, &plan).unwrap();
    assert!(
        warning.ends_with("2a::vote_table=full\nremoved: the adjustment of bob by +1 (Appeal)"),
        "{warning}"
    );
}

#[test]
fn a_released_folder_keeps_the_policy_of_its_results_and_gets_reviews() {
    let mut course = released("grades-waived");
    course.catalog.policy.percent_per_late_day = 25;
    assert_eq!(grades(&course, ""), ["22/22", "19/22"]);
    assert!(!summary(&course).contains("review:"));
    course.collect(Some("name,days_late\nbob,0\n")).unwrap();
    assert!(summary(&course).contains("review: bob gains from a penalty of 0 % instead of 20 %"));
}

#[test]
fn every_release_exports_its_grades_and_no_file_changes() {
    for (name, expected) in [
        ("grades", &["1", "0"][..]),
        ("grades-late", &["0"]),
        ("grades-assignment", &["1"]),
        ("grades-corrected", &["8"]),
        ("grades-waived", &["22", "19"]),
    ] {
        let course = released(name);
        let before = files(&course);
        assert_eq!(exported(&course), expected, "{name}");
        assert_eq!(files(&course), before);
        grades(&course, "");
        assert_eq!(exported(&course), expected, "{name}");
    }
}

#[test]
fn a_full_waiver_is_refused_for_a_result_that_lacks_the_test() {
    let course = released("grades-waived");
    grades(&course, "--weight 2a::vote_table=default");
    let mut old = result(&course, "bob");
    old.as_object_mut().unwrap().remove("verdicts");
    old["tests"].as_array_mut().unwrap().remove(0);
    course.write("out/bob.json", &old.to_string());
    let before = files(&course);
    assert_refused(course.collect_with("--weight 2a::vote_table=full"), "cannot give bob the points");
    assert_eq!(files(&course), before);
    assert_eq!(grades(&course, "--weight 2a::vote_table=0"), ["21/21", "18/21"]);
    grades(&course, "--weight 2a::vote_table=default");
    assert_eq!(result(&course, "bob")["stages"], old["stages"]);
}

#[test]
fn copying_a_shard_again_erases_no_decision() {
    let course = course();
    course.write("early.csv", "name,days_late\nBo Beta,99\n");
    course.grade_with(0, &format!("{TESTS} --out @b"), &mut || {}).unwrap_err();
    grade_elsewhere(&course, "a", &format!("{TESTS} --shard 1/2"));
    grade_elsewhere(&course, "b", &format!("{TESTS} --shard 2/2 --metadata @early.csv"));
    let verdicts = result(&course, "betabo_102_9002")["verdicts"].clone();
    assert_eq!(verdicts["tests"][2]["points"], 0);
    course.write("a.csv", "name,adjustment,reason\nBo Beta,-1,style\n");
    course.write("late.csv", "name,days_late\nAda Alpha,99\n");
    grades(&course, "--adjustments @a.csv --metadata @late.csv --weight 2a::re_election=full");
    let collected = files(&course);

    course.copy_results(&course.path("b"));
    assert_eq!(exported(&course), ["0", "6"]);
    for note in ["override a shard's --metadata", "the stored feedback of betabo_102_9002 lacks"] {
        assert!(summary(&course).contains(note), "{}", summary(&course));
    }
    grades(&course, "");
    assert_eq!(files(&course), collected);
    let bo = result(&course, "betabo_102_9002");
    assert_eq!(
        [&bo["verdicts"], &bo["points"], &bo["tests"][2]["points"]],
        [&verdicts, &json!(6), &json!(3)]
    );

    grade_elsewhere(&course, "b", &format!("{TESTS} --only Bo+Beta"));
    assert_eq!(exported(&course), ["0", "6"]);
    course.grade(&format!("{TESTS} --shard 1/2")).unwrap();
    assert_eq!(result(&course, "betabo_102_9002")["points"], 6);
    grade_elsewhere(&course, "c", "2b --shard 1/2");
    assert_refused(course.collect_with(""), "for other stages: 2a");
}

#[test]
fn an_appeal_during_a_regrade_is_kept() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("a.csv", "name,adjustment,reason\nBo Beta,3,appeal\nAda Alpha,-1,style\n");
    let mut appeal = || drop(grades(&course, "--adjustments @a.csv"));
    course.grade_with(1, &format!("{TESTS} --out @out --only Ada+Alpha"), &mut appeal).unwrap();
    assert_eq!(exported(&course), ["6", "7"]);
}

#[test]
fn simultaneous_commands_lose_no_decision() {
    let course = course();
    course.grade(TESTS).unwrap();
    let start = Barrier::new(4);
    let reweight = |test: &str| {
        start.wait();
        grades(&course, &format!("--weight {test}=10"));
    };
    thread::scope(|scope| {
        for test in TESTS.split(' ') {
            scope.spawn(|| reweight(test));
        }
        start.wait();
        course.grade(&format!("{TESTS} --shard 2/2 --fresh")).unwrap();
    });
    assert_eq!(grades(&course, ""), ["30/30", "20/30"]);
}

#[test]
fn an_adjusted_student_who_gains_from_a_waiver_or_an_extension_needs_a_review() {
    let course = course();
    course.write("late.csv", "name,days_late\nAda Alpha,99\n");
    course.write("extended.csv", "name,days_late\nAda Alpha,0\n");
    course.write("a.csv", "name,adjustment,reason\nBo Beta,2,unfair test\nAda Alpha,2,illness\n");
    course.grade(TESTS).unwrap();
    for (options, expected) in [
        ("--adjustments @a.csv --metadata @late.csv", [false, false]),
        ("--weight 2a::vote_table=full", [false, false]),
        ("--weight 2a::re_election=full", [false, true]),
        ("--weight 2a::re_election=0 --adjustments @a.csv", [false, true]),
        ("--weight 2a::re_election=default", [false, false]),
        ("--metadata @extended.csv", [true, false]),
    ] {
        grades(&course, options);
        let summary = summary(&course);
        assert_eq!(
            ["review: alpha", "review: beta"].map(|review| summary.contains(review)),
            expected,
            "{options}"
        );
    }
}

#[test]
fn another_column_removes_no_row_and_ends_no_review() {
    let course = course();
    course.grade(TESTS).unwrap();
    let plan_with = |adjustments, late| {
        course.write("a.csv", adjustments);
        course.write("late.csv", late);
        grades(&course, "--adjustments @a.csv --metadata @late.csv --weight 2a::re_election=full");
        Plan::read(&course.path("out")).unwrap().unwrap()
    };
    let old =
        plan_with("name,adjustment,reason\nBo Beta,2,appeal\n", "name,days_late\nBo Beta,1\n").decisions;
    let new = plan_with(
        "ID,name,adjustment,reason,status\n102,Bo Beta,2,appeal,denied\n",
        "ID,name,days_late\n102,Bo Beta,1\n",
    );
    assert_eq!(new.decisions.adjustments.changes(&old.adjustments, &new.authors()), [""; 0]);
    assert_eq!(new.decisions.late.removed_from(&old.late, &new.authors()), [""; 0]);
    let summary = summary(&course);
    assert!(summary.contains("review: beta") && summary.contains("unused: the column 'status'"), "{summary}");
}

#[test]
fn a_row_that_is_commented_out_is_refused() {
    let course = course();
    course.grade(TESTS).unwrap();
    for student in ["# Bo Beta", "#Bo Beta", " // Bo Beta", "＃Bo Beta"] {
        course.write("a.csv", &format!("name,adjustment,reason\n{student},3,appeal\n"));
        assert_refused(course.collect_with("--adjustments @a.csv"), "line 2: it begins with");
        assert_refused(
            course.collect(Some(&format!("name,days_late\n{student},3\n"))),
            "line 2: it begins with",
        );
    }
    let brightspace = "OrgDefinedId,name,days_late\n#7,Bo Beta,99\n# A remark\n";
    assert_eq!(course.collect(Some(brightspace)).unwrap()[1].points, Some(0));
}

#[test]
fn damaged_decisions_stop_every_command() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("out/class-decisions.json", "{");
    assert_refused(course.grade(TESTS), "Restore it");
    assert_refused(course.collect_with(""), "Restore it");
    assert_refused(course.export("csv", ""), "Restore it");
}

#[test]
fn feedback_drops_a_waiver_that_was_interrupted_and_then_undone() {
    let course = Course::new();
    course.write("class/bob/raft.rs", "4");
    course.grade(TESTS).unwrap();
    let page = course.path("out/bob/index.html");
    let before = fs::read_to_string(&page).unwrap();
    assert_refused(course.collect_cut_short("--weight 2a::re_election=0"), "bob.txt");
    course.collect_with("--weight 2a::re_election=default").unwrap();
    assert_eq!(fs::read_to_string(&page).unwrap(), before);
}
