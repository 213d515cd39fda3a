//! Tests of the current stage, and of the text that describes the next step.

use labgrading::Class;

use super::*;
use crate::kit::todos::{Todo, todos_in};
use crate::students::SourceFile;
use crate::students::sample_catalog;

fn last(class: Option<Class>, summary: &str) -> SavedGrade {
    SavedGrade {
        source: "now".into(),
        class,
        summary: summary.into(),
        cause: "labraft/src/raft.rs:80:9".into(),
        seed: class.map(|_| 3),
        passed: 20,
        ..SavedGrade::default()
    }
}

const TEXT: &str = "fn a() {\n    todo!(\"2A: one\")\n}\n// todo!(\"2B: no\")\nfn b() {\n    todo!(\n        \
                    \"2B: two\"\n    )\n}\nfn c() { todo!(\"2B: three\") }\n";

fn work<'a>(catalog: &'a Catalog, last: &'a SavedGrades, text: &str) -> Work<'a, 'a> {
    let todos = todos_in(&SourceFile { path: "raft.rs".into(), text: text.into() });
    let sources = [("2".to_owned(), vec!["now".to_owned()])].into();
    Work::new(catalog, last, Version { sources, todos, ..Version::default() })
}

fn with_given<'a>(mut work: Work<'a, 'a>, labs: &[&str]) -> Work<'a, 'a> {
    work.version.given = labs.iter().map(|&lab| lab.into()).collect();
    work
}

#[test]
fn the_place_is_found_again_after_lines_have_moved() {
    let (catalog, grades) = (sample_catalog(), SavedGrades::default());
    let test = catalog.test("2b::start_appends").unwrap();
    let work = work(&catalog, &grades, TEXT);
    assert_eq!(work.version.todos.iter().map(|todo| todo.line).collect::<Vec<_>>(), [2, 6, 10]);
    let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:1:1: 2B: three");
    assert_eq!(work.todo_of(test, Some(&reached)).unwrap().line, 10);
    assert_eq!(work.todo_of(test, None).unwrap().line, 6);
}

#[test]
fn a_todo_that_names_no_stage_is_shown_where_a_test_reached_it() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:7:9: the loop");
    grades.tests.insert("2a::vote_table".into(), SavedGrade { is_line: true, ..reached });
    let text = work(&catalog, &grades, "todo!(\"the loop\")").describe("");
    assert!(text.contains("\n      raft.rs:7:9: the loop\n      cargo lab test 2a\n"), "{text}");
}

#[test]
fn nobody_is_sent_to_a_raft_that_is_replaced() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for test in catalog.tests_of("2d") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    grades.tests.insert("2a::re_election".into(), last(Some(Class::Liveness), "nothing came"));
    let mut work = work(&catalog, &grades, "");
    work.version.replaced.insert("2".into());
    let text = work.describe(" --raft reference");
    assert!(
        text.starts_with("Next: 3a::") && text.ends_with("cargo lab test 3a --raft reference\n"),
        "{text}"
    );
}

#[test]
fn the_earliest_task_comes_first() {
    let catalog = sample_catalog();
    let mut grades = SavedGrades::default();
    for test in catalog.tests_of("2a") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    let test = work(&catalog, &grades, TEXT).position().test.unwrap();
    assert_eq!((test.stage(), test.task), ("2b", Some(1)));
    for test in catalog.tests_of("2b") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
    let text = work(&catalog, &grades, TEXT).describe("");
    assert!(text.starts_with("Next: 2b::resends, task"), "{text}");
    assert!(
        !text.contains("2B: two"),
        "a `todo!` that the test has not reached belongs to another task: {text}"
    );
    assert!(text.contains("\n      cargo lab replay 2b::resends --seed 3\n"), "{text}");
    assert!(text.contains("\n      cargo lab hint 2b::resends\n"), "{text}");
}

#[test]
fn the_first_stage_that_is_not_complete_comes_first_whatever_the_todos_say() {
    let catalog = sample_catalog();
    let mut grades = SavedGrades::default();
    let old = SavedGrade { source: "before".into(), ..last(Some(Class::Liveness), "nothing came") };
    for test in catalog.tests_of("2a") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    grades.tests.insert("2a::re_election".into(), old);
    let next = |grades: &SavedGrades| work(&catalog, grades, "todo!(\"2C: all\")").describe("");
    assert!(next(&grades).starts_with("Next: 2a::re_election, "));
    assert!(next(&grades).contains("It failed before your last edit.\n      cargo lab test 2a\n"));
    grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
    assert!(next(&grades).contains("Next: 2b::resends, "), "a new failure comes before an old one");
}

#[test]
fn results_from_older_code_complete_nothing() {
    let (mut catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    let old = SavedGrade { source: "before".into(), ..last(None, "") };
    grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
    grades.tests.insert("2a::re_election".into(), old.clone());
    assert!(work(&catalog, &grades, "").describe("").starts_with("Next: 2b::"));
    catalog.stages.iter_mut().for_each(|stage| stage.is_further = stage.id != "2a");
    let text = work(&catalog, &grades, "").describe("");
    assert!(!text.contains("complete") && text.ends_with("Next: cargo lab test 2a\n"), "{text}");
    grades.tests.insert("2a::re_election".into(), last(None, ""));
    // A test that is no longer in the catalogue can never be graded again.
    grades.tests.insert("2a::removed".into(), old);
    assert!(work(&catalog, &grades, "").describe("").starts_with("Every required stage is complete."));
}

#[test]
fn every_command_follows_the_test_that_watch_shows() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for id in ["2a::vote_table", "2b::resends"] {
        grades.tests.insert(id.into(), last(Some(Class::Liveness), "nothing came"));
    }
    let work = Work { focus: catalog.test("2b::resends"), ..work(&catalog, &grades, "") };
    assert!(work.describe("").starts_with("Next: 2b::resends, "));
}

#[test]
fn a_todo_that_has_been_replaced_is_not_mistaken_for_the_next_one() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    let test = catalog.test("2b::start_appends").unwrap();
    let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:1:1: 2B: two");
    grades.tests.insert(test.id.clone(), SavedGrade { source: "before".into(), ..reached });
    assert!(work(&catalog, &grades, TEXT).guidance(test).contains("raft.rs:6\n"));
    assert!(!work(&catalog, &grades, "todo!(\"2B: three\")").guidance(test).contains("todo!"));
}

#[test]
fn an_optional_stage_that_was_begun_comes_before_the_rest_of_the_course() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for test in catalog.tests.iter().filter(|test| test.lab() == "2" && test.stage() != "2e") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    let next =
        |grades: &SavedGrades| work(&catalog, grades, "").position().stage.map(|stage| stage.id.clone());
    assert_eq!(next(&grades).as_deref(), Some("3a"));
    grades.tests.insert("2e::lets_go".into(), last(Some(Class::NotStarted), "write this next"));
    assert_eq!(next(&grades).as_deref(), Some("2e"));
}

#[test]
fn a_stage_that_another_one_needs_comes_first() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for test in catalog.tests.iter().filter(|test| !["2e", "3c"].contains(&test.stage())) {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    let reached = "write this next, in labraft/src/raft.rs: 2E: `read_index`";
    grades.tests.insert("3c::read_speed".into(), last(Some(Class::NotStarted), reached));
    let next =
        |grades: &SavedGrades| work(&catalog, grades, "").position().stage.map(|stage| stage.id.clone());
    assert_eq!(next(&grades).as_deref(), Some("2e"));
    for test in catalog.tests_of("2e") {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    assert_eq!(next(&grades).as_deref(), Some("3c"));
}

#[test]
fn a_raft_that_came_with_the_kit_counts_as_complete() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    let next =
        |grades: &SavedGrades| with_given(work(&catalog, grades, "todo!(\"3A: all\")"), &["2"]).describe("");
    assert!(next(&grades).starts_with("Next: 3a::"));
    grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
    assert!(next(&grades).starts_with("Next: 2b::resends"));
}

#[test]
fn a_completed_stage_offers_the_comparison_only_in_a_kit_with_answers() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
    for has_answers in [false, true] {
        let work = work(&catalog, &grades, "").after(catalog.stage("2a"), has_answers);
        assert_eq!(work.completion("").contains("cargo lab answer 2a\n"), has_answers);
    }
}

#[test]
fn the_stage_that_was_just_completed_is_named_with_its_score() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for test in ["2a", "2b", "2c", "3a"].into_iter().flat_map(|stage| catalog.tests_of(stage)) {
        grades.tests.insert(test.id.clone(), last(None, ""));
    }
    // The next stage has already run, and has failed.
    grades
        .tests
        .insert(catalog.tests_of("2d").next().unwrap().id.clone(), last(Some(Class::Safety), "wrong"));
    let text = |grades: &SavedGrades, completed| {
        let mut work = work(&catalog, grades, "").after(catalog.stage(completed), false);
        work.version.sources.insert("3".into(), vec!["now".into()]);
        work.describe("")
    };
    let points: u32 = catalog.tests_of("3a").map(|test| test.points).sum();
    let announced = text(&grades, "3a");
    assert!(
        announced.starts_with(&format!("3A is complete, with {points} of {points} points.")),
        "{announced}"
    );
    assert!(announced.contains("\nNext: 2d::") && !announced.contains("2C"), "{announced}");
    assert!(text(&grades, "none").starts_with("Next: 2d::"));
    // More seeds have found a failure since.
    grades
        .tests
        .insert(catalog.tests_of("3a").next().unwrap().id.clone(), last(Some(Class::Safety), "wrong"));
    assert!(text(&grades, "3a").starts_with("Next: 2d::"));
}

#[test]
fn a_failure_beside_a_todo_is_stated_in_a_started_task_until_the_next_edit() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    let test = catalog.test("2a::vote_table").unwrap();
    for (source, is_regression, is_stated) in
        [("now", true, true), ("before", true, false), ("now", false, false)]
    {
        let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:2:5: 2A: one");
        let notes = vec!["S0 did not reply".into()];
        grades.forget(&test.id);
        if is_regression {
            grades.note_as_written(&test.id);
        }
        grades.tests.insert(test.id.clone(), SavedGrade { source: source.into(), notes, ..reached });
        let work = work(&catalog, &grades, TEXT);
        for text in [work.describe(""), work.guidance(test)] {
            assert!(text.contains("2A: one") && text.contains("S0 did not reply") == is_stated, "{text}");
        }
    }
}

#[test]
fn the_next_step_follows_the_report_and_names_no_hints_about_another_rule() {
    let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    for id in ["2a::vote_table", "2a::counts_votes"] {
        let panic = SavedGrade { rule: Some("NO_PANIC".into()), ..last(Some(Class::Safety), "S0 panicked") };
        grades.tests.insert(id.into(), panic);
    }
    let folder = tempfile::tempdir().unwrap();
    let kit = Kit::at(folder.path().into(), folder.path().join("target"));
    for (shown, next) in [
        ("none", "2a::vote_table"),
        ("2a::counts_votes", "2a::counts_votes"),
        ("2b::resends", "2a::vote_table"),
    ] {
        let mut work = work(&catalog, &grades, "");
        work.follow_report(&kit, catalog.test(shown)).unwrap();
        let text = work.describe("");
        assert!(text.ends_with(&format!("{next} --seed 3\n      cargo lab hint\n")), "{text}");
    }
}

#[test]
fn a_fresh_failure_comes_before_a_new_task_although_earlier_stages_are_ungraded() {
    let catalog = sample_catalog();
    let broken = catalog.test("3a::repeated_request_once").unwrap();
    for has_passed_before in [true, false] {
        let mut grades = SavedGrades::default();
        for test in catalog.tests_of("3a").chain(catalog.tests_of("4a")) {
            if has_passed_before || test.id != broken.id {
                grades.insert(&catalog, test, last(None, ""));
            }
        }
        grades.insert(&catalog, broken, last(Some(Class::Safety), "applied twice"));
        let mut work = work(&catalog, &grades, "todo!(\"4B: all\")");
        work.version.sources.insert("3".into(), vec!["now".into()]);
        assert_eq!(work.position().test.unwrap().id, broken.id);
    }
}

#[test]
fn git_init_comes_before_the_first_commit() {
    let catalog = sample_catalog();
    let mut grades = SavedGrades::default();
    grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
    let mut work = work(&catalog, &grades, "").after(catalog.stage("2a"), false);
    assert!(work.completion("").contains("Commit it:\n      git add .\n"));
    work.version.needs_git_init = true;
    assert!(work.completion("").contains("Commit it:\n      git init\n      git add .\n"));
}

#[test]
fn a_stage_with_several_files_begins_in_the_one_that_it_names() {
    let (catalog, grades) = (sample_catalog(), SavedGrades::default());
    let todo = |name| Todo { path: format!("labshard/src/{name}.rs"), line: 1, text: "4B: all".into() };
    let mut work = work(&catalog, &grades, "");
    work.version.todos = vec![todo("controller"), todo("shards")];
    assert_eq!(work.todo_of(catalog.tests_of("4b").next().unwrap(), None), Some(&todo("shards")));
}

#[test]
fn optional_stages_are_not_begun_by_an_edit_nor_offered_if_they_are_given() {
    let (mut catalog, mut grades) = (sample_catalog(), SavedGrades::default());
    catalog.stages.iter_mut().for_each(|stage| stage.is_further = stage.id != "2a");
    grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
    let work = with_given(work(&catalog, &grades, ""), &["2", "3"]);
    assert!(work.position().stage.is_none());
    let text = work.describe("");
    assert!(text.ends_with("optional stage:\n      4A sharding  cargo lab test 4a\n"), "{text}");
}

#[test]
fn a_stage_is_not_complete_on_too_few_seeds() {
    let catalog = sample_catalog();
    let mut grades = SavedGrades::default();
    let mut after = |passed| {
        for test in catalog.tests_of("2a") {
            grades.insert(&catalog, test, SavedGrade { passed, ..last(None, "") });
        }
        work(&catalog, &grades, "").after(catalog.stage("2a"), false).describe("")
    };
    assert!(after(2).starts_with("2A passed, but on fewer seeds than the default."));
    assert!(after(100).starts_with("2A is complete"));
    assert!(after(2).starts_with("2A is complete"), "the same code has passed on more");
}
