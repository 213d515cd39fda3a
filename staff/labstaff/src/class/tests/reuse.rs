//! When a result is reused, and what can change in it without a regrade.

use std::fs;

use super::cases::{PERFECT, ann_and_bob, assert_filled, assert_refused, graded};
use super::samples::kit_file;

#[test]
fn a_result_depends_on_the_options() {
    let course = ann_and_bob();
    let options = ["--without lint,kernel", "--without kernel --without lint", "", "", "--pages 9"];
    assert_eq!(options.map(|option| course.grade(&format!("2a {option}")).unwrap()), [2, 0, 2, 0, 2]);
    assert_refused(course.grade("2a --only ann --without lint"), "the same tests and options");
    course.grade("2a --shard 1/2 --without lint").unwrap();
    assert!(fs::read_to_string(course.path("out/class.json")).unwrap().contains("--without lint"));
    assert_refused(course.collect(None), "no result yet: bob");
}

#[test]
fn an_ignored_file_is_listed_without_a_regrade() {
    let course = ann_and_bob();
    course.hand_in(&[("bob/notes.md", b"x")]);
    course.grade("2a --only ann").unwrap();
    assert_filled(&course, "", "100|100|", "2 filled");
    assert_eq!(course.grade("2a").unwrap(), 0);
    assert!(fs::read_to_string(course.path("out/bob.txt")).unwrap().contains("ignored  notes.md"));
}

#[test]
fn only_can_be_added_to_a_command_with_late_days() {
    let course = ann_and_bob();
    course.write("late.csv", "name,days_late\nbob,5\n");
    assert_eq!(course.grade("2a --metadata @late.csv --only ann").unwrap(), 1);
    assert_filled(&course, "", "100|50|", "2 filled");
}

#[test]
fn a_later_penalty_gives_the_same_files_as_a_regrade() {
    let course = graded(&[("regraded/raft.rs", PERFECT)]);
    let files = || {
        [".txt", "/index.html", ".json"]
            .map(|end| fs::read_to_string(course.path(&format!("out/regraded{end}"))).unwrap())
    };
    course.collect(Some("name,days_late\nregraded,5\n")).unwrap();
    let amended = files();
    assert!(amended[0].starts_with("regraded\n\nstatus   graded: 50 % off"), "{}", amended[0]);
    course.grade("2a --fresh").unwrap();
    assert_eq!(amended, files());
}

#[test]
fn git_ignores_the_tables_that_the_manual_creates() {
    assert!(String::from_utf8_lossy(&kit_file(".gitignore")).lines().any(|line| line == "/*.csv"));
}

#[test]
fn in_a_script_only_refuses_a_changed_kit_before_it_writes() {
    let mut course = super::corrections::course();
    course.grade("2a").unwrap();
    let before = super::corrections::files(&course);
    course.catalog.tests[0].points += 1;
    assert_refused(course.grade("2a --only Bo+Beta"), "the kit has changed");
    assert_eq!(super::corrections::files(&course), before);
}

#[test]
fn a_test_that_is_worth_less_has_not_stopped_passing() {
    let mut course = super::corrections::course();
    for points in [2, 1] {
        course.catalog.tests[0].points = points;
        course.grade("2a").unwrap();
    }
    let page = std::fs::read_to_string(course.path("out/alphaada_101_9001/index.html")).unwrap();
    assert!(!page.contains("passed last time"), "{page}");
}

#[test]
fn a_damaged_summary_or_control_is_not_taken_for_none() {
    let course = super::corrections::course();
    course.grade("2a").unwrap();
    course.write("out/class-1.control", "{");
    let (_, summary) = course.export("csv", "").unwrap();
    assert!(summary.contains("no control") && summary.contains("class-1.control"), "{summary}");
    course.write("out/grades.json", "{");
    assert_refused(course.grade("2a"), "the grades that you saw last");
    assert_refused(course.collect(None), "the grades that you saw last");
    assert_refused(course.export("csv", "Bo+Beta"), "the grades that you saw last");
    std::fs::remove_file(course.path("out/grades.json")).unwrap();
    assert_eq!(course.collect(None).unwrap().len(), 2);
}
