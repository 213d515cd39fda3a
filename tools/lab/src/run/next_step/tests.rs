//! Tests of the rule for the learner's place, and of the text that describes the next step.

use labgrading::Class;

use super::*;
use crate::kit::todos::{Todo, todos_in};
use crate::run::saved_grades::SavedFailure;
use crate::students::{SourceFile, sample_catalog};

const TEXT: &str = "fn a() {\n    todo!(\"2A: one\")\n}\n// todo!(\"2B: no\")\nfn b() {\n    todo!(\n        \
                    \"2B: two\"\n    )\n}\nfn c() { todo!(\"2B: three\") }\n";

fn pass() -> SavedGrade {
    SavedGrade::passing("now", 1, 20)
}

fn fail(class: Class) -> SavedGrade {
    SavedGrade::failing("now", SavedFailure::saying(class, "S0 went wrong"))
}

fn panic() -> SavedGrade {
    let mut grade = fail(Class::Safety);
    grade.failures[0].rule = Some("NO_PANIC".into());
    grade
}

fn stop(todo: &str) -> SavedGrade {
    let summary = format!("write this next, in raft.rs:1:1: {todo}");
    SavedGrade::failing("now", SavedFailure::saying(Class::NotStarted, &summary))
}

fn old(grade: SavedGrade) -> SavedGrade {
    SavedGrade { source: "before".into(), ..grade }
}

/// Edited files with the `todo!`s of `text`.
fn version(text: &str) -> Version {
    Version {
        sources: ["2", "3", "4"].map(|lab| (lab.to_owned(), vec!["now".to_owned()])).into(),
        todos: todos_in(&SourceFile { path: "raft.rs".into(), text: text.into() }),
        skeletons: Some([].into()),
        begun: sample_catalog().stages.iter().map(|stage| (stage.id.clone(), !stage.is_optional)).collect(),
        ..Version::default()
    }
}

/// Each grade is for the tests that a list of names selects. Later ones replace earlier ones.
fn saved(catalog: &Catalog, grades: &[(&str, SavedGrade)]) -> SavedGrades {
    let mut saved = SavedGrades::default();
    for test in &catalog.tests {
        let is_meant = |names: &str| names.split(' ').any(|name| name == test.id || name == test.stage());
        if let Some((_, grade)) = grades.iter().rfind(|(names, _)| is_meant(names)) {
            saved.insert(test, grade.clone());
        }
    }
    saved
}

fn work<'a>(catalog: &'a Catalog, text: &str, grades: &[(&str, SavedGrade)]) -> Work<'a> {
    Work::new(catalog, version(text), saved(catalog, grades))
}

fn choosing<'a>(stage: &str, work: Work<'a>) -> Work<'a> {
    Work { chosen: Choice::of_stage(stage), ..work }
}

/// The same work, just after these stages have passed on this many seeds.
fn after<'a>(stages: &[&str], passed: u64, mut work: Work<'a>) -> Work<'a> {
    for test in work.catalog.tests.iter().filter(|test| stages.contains(&test.stage())) {
        work.add(test, SavedGrade::passing("now", 1, passed));
    }
    work
}

fn next<'a>(work: &Work<'a>) -> &'a str {
    work.place().map_or("", |place| &place.test.id)
}

#[test]
fn the_first_required_stage_with_a_failure_comes_first_whatever_has_not_run() {
    let catalog = sample_catalog();
    let wrong = || fail(Class::Safety);
    let both = [("2a", pass()), ("2a::re_election 2b::resends 2e", wrong())];
    assert_eq!(next(&work(&catalog, "", &both)), "2a::re_election");
    let text = work(&catalog, TEXT, &[("2a", old(wrong())), ("2b::resends", wrong())]).describe("");
    assert!(text.starts_with("Next: 2b::resends, task 5 ") && !text.contains("2B: two"), "{text}");
    assert!(text.ends_with("replay 2b::resends --seed 3\n      cargo lab hint 2b::resends\n"), "{text}");
}

#[test]
fn without_current_grades_only_the_last_shown_test_or_a_skeleton_is_named() {
    let catalog = sample_catalog();
    let grades = [("2a 2b", old(pass())), ("2b::resends", old(fail(Class::Safety)))];
    let mut edited = work(&catalog, TEXT, &grades);
    let outdated =
        "Outdated, because your files or the tests have changed: 2A, 2B.\n      cargo lab test 2a 2b\n";
    assert_eq!(edited.describe(""), outdated);
    edited.shown = catalog.test("2b::resends");
    assert_eq!(
        edited.describe(""),
        format!("Next: 2b::resends, task 5 of handouts/src/2b-log.md\n{outdated}")
    );

    let skeleton = Version { skeletons: Some(["2".into()].into()), ..version(TEXT) };
    let restored = Work { shown: edited.shown, ..Work::new(&catalog, skeleton, saved(&catalog, &grades)) };
    let text = choosing("2b", restored.clone()).describe("");
    assert!(
        text.starts_with("Next: 2a::vote_table, task 1 ") && text.contains("raft.rs:2: 2A: one"),
        "{text}"
    );
    assert!(restored.latest.tests.is_empty());
}

#[test]
fn after_a_stage_the_next_one_is_named_and_its_task_only_in_a_skeleton() {
    let catalog = sample_catalog();
    let text = work(&catalog, "", &[("2b", pass())]).describe("");
    assert!(text.starts_with("Next: 2C persistence, in ") && text.ends_with("cargo lab test 2c\n"), "{text}");
    let version = Version { skeletons: Some(["3".into()].into()), ..version("") };
    assert_eq!(
        next(&Work::new(&catalog, version.clone(), saved(&catalog, &[("2d", pass())]))),
        "3a::client_finds_leader"
    );
    assert_eq!(next(&Work::new(&catalog, version, SavedGrades::default())), "");
}

#[test]
fn only_a_broken_checkpoint_of_a_prerequisite_comes_before_the_chosen_stage() {
    let catalog = sample_catalog();
    let with = |id, class| {
        let grades = [("2a 2b 2c 2d", pass()), ("3a", stop("3A: all")), (id, fail(class))];
        choosing("3a", work(&catalog, "", &grades))
    };
    assert_eq!(next(&with("2b::resends", Class::Liveness)), "2b::resends");
    for (id, class) in [
        ("2b::resends", Class::Performance),
        ("2b::resends", Class::Contract),
        ("2b::backup", Class::Safety),
        ("2d::snapshot_cuts_log", Class::Safety),
    ] {
        let text = with(id, class).describe("");
        assert!(text.starts_with(&format!("Also failing: {id}\nNext: 3a::client_finds_leader")), "{text}");
    }
}

#[test]
fn a_failure_that_may_wait_says_how_to_go_on() {
    let catalog = sample_catalog();
    for (id, class, may_wait) in [
        ("2b::resends", Class::Contract, true),
        ("2b::backup", Class::Safety, true),
        ("2b::resends", Class::Safety, false),
    ] {
        let text = work(&catalog, "", &[("2a 2b 2c", pass()), (id, fail(class))]).describe("");
        assert_eq!(
            text.starts_with("To leave this for later, and go on to 2D: cargo lab watch 2d\nNext: 2b::"),
            may_wait,
            "{text}"
        );
    }
}

#[test]
fn a_choice_that_leads_to_another_stage_says_how_to_go_back() {
    let catalog = sample_catalog();
    let grades = [("2a 2b", pass()), ("2b::backup 2c", fail(Class::Safety))];
    let text = |stage| choosing(stage, work(&catalog, "", &grades)).describe("");
    assert!(
        text("2d").contains(
            "You chose 2D, which needs this stage. To go back to 2B: cargo lab watch 2b\nNext: 2c::"
        )
    );
    assert!(!text("2c").contains("You chose"));
}

#[test]
fn outdated_passes_are_not_added_to_the_score_of_a_stage_that_fails() {
    let catalog = sample_catalog();
    let work = work(&catalog, "", &[("2a 2b", old(pass())), ("2a::vote_table", fail(Class::Safety))]);
    let scores = work.scores();
    assert!(!scores.has_passed("2a::re_election") && scores.has_passed("2b::backup"));
    let origins = ["2a", "2b"].map(|id| work.origin(catalog.stage(id).unwrap()));
    assert_eq!(origins, [Origin::Student, Origin::Outdated]);
}

#[test]
fn a_panic_leaves_the_learner_at_the_task_after_which_its_test_can_pass() {
    let catalog = sample_catalog();
    let text = work(&catalog, "", &[("2a", pass()), ("2a::counts_votes", panic())]).describe("");
    assert!(text.contains("Next: 2a::counts_votes, task 4 "), "{text}");
}

#[test]
fn a_todo_of_a_prerequisite_that_has_not_run_names_that_stage() {
    let catalog = sample_catalog();
    let text = choosing("3a", work(&catalog, TEXT, &[("3a", stop("2B: two"))])).describe("");
    assert!(text.starts_with("Next: 2B ") && text.ends_with("cargo lab test 2b\n"), "{text}");
}

#[test]
fn a_choice_ends_when_it_passes() {
    let catalog = sample_catalog();
    let mut work = work(&catalog, "", &[("2a 2b 2c 2d", pass()), ("2e 3a", fail(Class::Safety))]);
    assert_eq!(next(&work), "3a::client_finds_leader");
    let test = catalog.test("2e::lets_go").unwrap();
    work.chosen = Choice::default().with_test(test);
    assert_eq!(next(&work), test.id);
    work.add(test, pass());
    assert_eq!((next(&work), work.choice()), ("2e::tells_commit_index", Choice::of_stage("2e")));
    let work = after(&["2e"], 20, work);
    assert_eq!((next(&work), work.choice()), ("3a::client_finds_leader", Choice::default()));
    assert_eq!(choosing("9z", work).choice(), Choice::default());
}

#[test]
fn a_later_stages_todo_counts_for_that_stage_unless_the_own_is_unfinished() {
    let catalog = sample_catalog();
    let grades = [("2a 2b", stop("2B: two"))];
    assert_eq!(next(&work(&catalog, "todo!(\"2B: two\")", &grades)), "2b::start_appends");
    let text = work(&catalog, TEXT, &grades).describe("");
    assert!(text.starts_with("Next: 2a::vote_table") && text.contains("raft.rs:1:1: 2B: two"), "{text}");
    assert_eq!(next(&work(&catalog, "", &[("2a", stop("2E: optional"))])), "2a::vote_table");
}

#[test]
fn a_panic_in_a_later_tasks_test_leaves_the_task_as_it_is() {
    let catalog = sample_catalog();
    let text = work(&catalog, "", &[("2b", stop("2B: two")), ("2b::backs_up", panic())]).describe("");
    assert!(text.starts_with("Next: 2b::backs_up, task 1 ") && text.ends_with("cargo lab hint\n"), "{text}");
}

#[test]
fn a_todo_is_found_again_after_lines_have_moved_and_never_guessed_in_edited_files() {
    let catalog = sample_catalog();
    let test = catalog.test("2b::start_appends").unwrap();
    let place = |text, grades: &[_]| work(&catalog, text, grades).blocking_todo(test).map(|(place, _)| place);
    let grades = [("2b", old(stop("2B: three")))];
    assert_eq!(place(TEXT, &grades).unwrap(), "raft.rs:10");
    assert_eq!([place("todo!(\"2B: two\")", &grades), place(TEXT, &[])], [None, None]);
}

#[test]
fn a_stage_with_several_files_begins_in_the_one_that_it_names() {
    let catalog = sample_catalog();
    let todo = |name| Todo { path: format!("labshard/src/{name}.rs"), line: 1, text: "4B: all".into() };
    let todos = vec![todo("controller"), todo("shards")];
    let work = Work::new(
        &catalog,
        Version { todos, skeletons: Some(["4".into()].into()), ..version("") },
        SavedGrades::default(),
    );
    assert_eq!(
        work.blocking_todo(catalog.tests_of("4b").next().unwrap()).unwrap().0,
        "labshard/src/shards.rs:1"
    );
}

#[test]
fn a_failure_beside_a_todo_is_stated_only_in_a_started_task() {
    let catalog = sample_catalog();
    let mut reached = stop("2A: one");
    reached.failures[0].notes.push("S0 did not reply".into());
    for (passing, is_stated) in [("2a::vote_table 2a::old_leader_rejected", true), ("2a::vote_table", false)]
    {
        let work = work(&catalog, TEXT, &[("2a", reached.clone()), (passing, pass())]);
        for text in [work.describe(""), work.guidance(work.place().unwrap())] {
            assert!(text.contains("2A: one") && text.contains("S0 did not reply") == is_stated, "{text}");
        }
    }
}

#[test]
fn a_lab_that_is_given_is_skipped_and_its_stages_are_not_offered() {
    let catalog = sample_catalog();
    let mut work = work(&catalog, "", &[("2b::resends 3a", fail(Class::Safety))]);
    work.version.given.insert("2".into());
    assert_eq!(next(&work), "3a::client_finds_leader");
    let text = after(&["3a", "3b"], 20, work).describe(" --raft reference");
    assert!(text.ends_with("cargo lab test 4a --raft reference\n") && !text.contains("2E"), "{text}");
}

#[test]
fn results_from_older_code_complete_nothing() {
    let catalog = sample_catalog();
    let all = ("2a 2b 2c 2d 3a 3b", pass());
    let work_of = |grades: &[_]| work(&catalog, "", grades);
    let outdated = work_of(&[all.clone(), ("2a::re_election", old(pass()))]);
    let text = outdated.describe("");
    assert!(!text.contains("complete") && text.ends_with(": 2A.\n      cargo lab test 2a\n"), "{text}");
    assert_eq!(outdated.origin(&catalog.stages[0]), Origin::Outdated);
    assert!(work_of(&[all]).describe("").starts_with("Every required stage is complete."));
}

#[test]
fn a_stage_that_was_just_completed_is_announced_with_what_this_kit_offers() {
    let catalog = sample_catalog();
    let mut done = after(&["2a", "2b"], 20, work(&catalog, "", &[]));
    let points: u32 = catalog.tests_of("2b").map(|test| test.points).sum();
    let text = done.completion("");
    let start = format!(
        "Now complete: 2A.\n2B is complete, with {points} of {points} points. Commit it:\n      git add"
    );
    assert!(text.starts_with(&start) && !text.contains("cargo lab answer"), "{text}");
    done.version.git = Git::Clean;
    assert!(!done.completion("").contains("git "));
    done.version.git = Git::NoRepository;
    done.version.answers.insert("2b".into());
    let text = done.completion("");
    assert!(
        text.contains("Commit it:\n      git init\n") && text.contains("cargo lab answer 2b\n"),
        "{text}"
    );

    let earlier = [("2a 2b", old(pass()))];
    assert_eq!(after(&["2b"], 20, work(&catalog, "", &earlier)).completion(""), "");
    let broken = [earlier[0].clone(), ("2a::re_election", old(fail(Class::Safety)))];
    assert_eq!(after(&["2a"], 20, work(&catalog, "", &broken)).completion(""), "", "2B is under way");
}

#[test]
fn a_stage_is_not_complete_on_too_few_seeds() {
    let catalog = sample_catalog();
    let short = after(&["2a"], 2, work(&catalog, "", &[]));
    assert!(short.describe("").starts_with("2A passed, but only some seeds have run."));
    assert!(
        !short.current.has_passed("2a::vote_table") && short.origin(&catalog.stages[0]) == Origin::PartlyRun
    );
    let full = after(&["2a"], 100, Work::new(&catalog, version(""), short.saved));
    assert!(full.describe("").starts_with("2A is complete"));
    assert!(
        after(&["2a"], 2, full).describe("").starts_with("2A is complete"),
        "the same code has passed on more"
    );
}

#[test]
fn an_applied_answer_is_done_without_points_for_exactly_its_files() {
    let catalog = sample_catalog();
    let mut version = version("");
    version.answered = catalog.tests_of("2a").map(|test| test.id.clone()).collect();
    let edited = Work::new(&catalog, version.clone(), SavedGrades::default());
    assert_eq!((next(&edited), edited.is_done("2a")), ("", false));
    version.applied.insert("2".into());
    let applied = Work::new(&catalog, version, saved(&catalog, &[("2a 2b", old(fail(Class::Safety)))]));
    assert_eq!((next(&applied), applied.origin(&catalog.stages[0])), ("2b::start_appends", Origin::Answer));
    assert!(!applied.current.has_passed("2a::vote_table"));
    assert_eq!(after(&["2a"], 20, applied).completion(""), "");
}

/// The required stages have passed, these optional ones are `begun`, and the `todo!`s of `text` are left.
fn after_core<'a>(
    catalog: &'a Catalog,
    begun: &[&str],
    text: &str,
    grades: &[(&str, SavedGrade)],
) -> Work<'a> {
    let mut version = version(text);
    for stage in catalog.stages.iter().filter(|stage| stage.is_optional && stage.id != "4f") {
        version.begun.insert(stage.id.clone(), begun.contains(&stage.id.as_str()));
    }
    let grades = [&[("2a 2b 2c 2d 3a 3b", pass())], grades].concat();
    Work::new(catalog, version, saved(catalog, &grades))
}

#[test]
fn the_stages_of_lab_4_that_are_begun_are_on_the_route_and_the_next_is_offered_first() {
    let catalog = sample_catalog();
    let at = |grades: &[_]| after_core(&catalog, &["4a", "4b"], "todo!(\"4C: all\")", grades);
    assert!(at(&[]).describe("").starts_with("Next: 4A "));
    assert!(next(&at(&[("4a", pass()), ("4b", fail(Class::Safety))])).starts_with("4b::"));
    let text = at(&[("4a 4b", pass()), ("4c", fail(Class::Safety))]).describe("");
    assert!(text.starts_with("Lab 4 goes on with 4C ") && text.contains("stage:\n      4C "), "{text}");
}

#[test]
fn a_stage_without_todos_is_begun_once_its_last_task_is_and_ends_its_lab() {
    let catalog = Catalog::load().unwrap();
    let begun = ["4a", "4b", "4c", "4d", "4e"];
    let at =
        |grades: &[_]| after_core(&catalog, &begun, "", &[&[("4a 4b 4c 4d 4e", pass())], grades].concat());
    assert!(at(&[]).describe("").starts_with("Next: 4F "));
    assert!(at(&[("4f", fail(Class::Safety))]).describe("").starts_with("Lab 4 goes on with 4F "));
    assert_eq!(next(&at(&[("4f", pass()), ("4f::locks_move", fail(Class::Safety))])), "4f::locks_move");
    assert!(at(&[("4f", pass())]).describe("").starts_with("Lab 4 is complete, with "));
}

#[test]
fn a_begun_stage_follows_the_required_ones_until_it_is_set_aside() {
    let catalog = sample_catalog();
    let broken = [("2e 3d 3e", pass()), ("3e::takes_turns", fail(Class::Safety))];
    let mut work = after_core(&catalog, &["2e", "3d", "3e"], "", &broken);
    assert_eq!((next(&work), &*work.stage_to_set_aside().unwrap().id), ("3e::takes_turns", "3e"));
    work.chosen.set_aside.insert("3e".into());
    let text = work.describe("");
    assert!(text.starts_with("Failing: 3e::takes_turns (set aside)\n      cargo lab hint 3e\n"), "{text}");
    work.chosen = work.chosen.with_stage(Some("3e")).with_stage(None);
    assert_eq!(next(&work), "3e::takes_turns");

    let both = [("2e", pass()), ("2e::lets_go 3b", fail(Class::Safety))];
    let text = after_core(&catalog, &["2e"], "", &both).describe("");
    assert!(text.starts_with("Also failing: 2e::lets_go\nNext: 3b::"), "{text}");
}

#[test]
fn outdated_results_send_nobody_back_and_are_dropped_with_their_code() {
    let catalog = sample_catalog();
    let work = after_core(&catalog, &["3d", "3e"], "", &[("2e 3a 3b 3d 3e", old(pass()))]);
    assert_eq!(
        work.describe(""),
        "Outdated, because your files or the tests have changed: 3A, 3B, 3D, 3E.\n      cargo lab test 3a 3b 3d 3e\n"
    );
    assert_eq!(work.scores().of_stage("2e").count(), 0);
}
