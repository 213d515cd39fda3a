//! Chooses the one test that the student should look at. Every screen, report and hint follows this choice.
//!
//! One mistake usually fails many tests, most of them for a rule that they are not about. The checkpoints of a task that
//! is not written yet fail too, and say nothing about the student's code.
//!
//! So a checkpoint that has regressed comes first. Otherwise, the earliest started task with a failed checkpoint does, because
//! later tasks build on it. A timeout or a race can come from any task's code, so it gives its task no such precedence.
//! [`Relevance`] decides the rest.

use labgrading::{Catalog, Class, Evidence, Test};

use crate::kit::hints;
use crate::kit::tasks::{can_pass_early, due_task, owning_task, task_order};
use crate::run::saved_grades::{SavedGrade, SavedGrades};

/// How much a test's result says about what to do next, from most to least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// A checkpoint saw a violation of a rule that it teaches.
    OwnViolation,
    /// In a checkpoint, a thread panicked or was blocked. That can also cause timeouts.
    FailedThread,
    /// A checkpoint timed out on a rule that it teaches.
    OwnTimeout,
    /// A checkpoint failed for another rule.
    OtherRule,
    /// A test that needs the whole stage failed.
    EndToEnd,
    /// The test needs a task that the student has not started, but code that is already written panicked.
    EarlyPanic,
    /// The test reached a `todo!`, or needs a task that the student has not started.
    Unwritten,
    NotRun,
}

/// The test to work on, in the first stage of `tests` that is incomplete. `None` if all of them have passed.
pub(crate) fn choose<'a>(
    catalog: &Catalog,
    saved: &SavedGrades,
    tests: impl IntoIterator<Item = &'a Test>,
) -> Option<&'a Test> {
    let mut open = tests.into_iter().filter(|test| saved.needs_work(&test.id)).peekable();
    let stage = open.peek()?.stage();
    let started = last_started_task(catalog, saved, stage);
    let mut candidates: Vec<&Test> = open.filter(|test| test.stage() == stage).collect();
    let has_regressed =
        |test: &&Test| test.is_checkpoint && failure(saved, test).is_some() && saved.is_regression(&test.id);
    if candidates.iter().any(has_regressed) {
        candidates.retain(has_regressed);
    }
    let is_written = |test: &Test| task_of(test) <= started || saved.is_task_started(catalog, test);
    let is_conclusive = |test: &&Test| {
        let is_specific =
            |grade: &SavedGrade| grade.evidence != Some(Evidence::Silence) && !grade.leads.is_in_races;
        test.is_checkpoint && is_written(test) && failure(saved, test).is_some_and(is_specific)
    };
    if let Some(earliest) = candidates.iter().copied().filter(is_conclusive).map(owning_task).min() {
        candidates.retain(|test| owning_task(test) <= earliest);
    }
    candidates.into_iter().min_by_key(|test| {
        let grade = result(saved, test);
        let relevance = grade.map_or(Relevance::NotRun, |grade| relevance(test, grade, is_written(test)));
        let evidence =
            if relevance == Relevance::Unwritten { None } else { grade.and_then(|grade| grade.evidence) };
        (relevance, evidence, task_order(test), failure(saved, test).is_none())
    })
}

/// A checkpoint of the task that the student is writing in a stage: the first that has never passed.
pub(crate) fn task_in_progress<'a>(
    catalog: &'a Catalog,
    saved: &SavedGrades,
    stage: &str,
) -> Option<&'a Test> {
    let checkpoints = catalog.tests.iter().filter(|test| test.stage() == stage && test.is_checkpoint);
    checkpoints.filter(|test| !saved.has_ever_passed(&test.id)).min_by_key(|test| task_order(test))
}

/// True if the hints of `test` are about the rule that it violated when it got this grade.
pub(crate) fn teaches(test: &Test, grade: &SavedGrade) -> bool {
    match (&grade.rule, hints().ok().and_then(|hints| hints.rules_of(test))) {
        _ if !test.is_checkpoint || is_general(grade) || grade.leads.is_in_races => false,
        (Some(rule), Some(taught)) => taught.contains(rule),
        // The checkpoint or the rule is a course's own, or an earlier release saved the grade.
        _ => !grade.is_line && grade.class != Some(Class::Stuck),
    }
}

/// The task whose code keeps `test` from passing. `None` if the cause may be in any task, as that of a panic may.
pub(crate) fn responsible_task(catalog: &Catalog, saved: &SavedGrades, test: &Test) -> Option<u32> {
    let is_own = |grade| teaches(test, grade) || starts_task(catalog, saved, test, grade);
    if failure(saved, test).is_none_or(is_own) { owning_task(test) } else { None }
}

/// True if a failure shows only that the task of `test` has not been started. A task without a `todo!` of its own starts
/// with a timeout on whatever its checkpoints need first.
pub(crate) fn starts_task(catalog: &Catalog, saved: &SavedGrades, test: &Test, grade: &SavedGrade) -> bool {
    let is_started = catalog.tests_of(test.stage()).any(|other| {
        other.task >= due_task(test) && !can_pass_early(other) && saved.has_ever_passed(&other.id)
    });
    grade.evidence == Some(Evidence::Silence) && !is_general(grade) && !is_started
}

/// The test's last grade, if it ran and failed because of a bug.
pub(crate) fn failure<'a>(saved: &'a SavedGrades, test: &Test) -> Option<&'a SavedGrade> {
    result(saved, test).filter(|grade| grade.class.is_some_and(is_failure))
}

/// True if the class indicates a bug in the servers.
pub(crate) fn is_failure(class: Class) -> bool {
    !matches!(class, Class::NotStarted | Class::NotJudged)
}

/// True for a failure that any test can have, such as a panic.
pub(crate) fn is_general(grade: &SavedGrade) -> bool {
    grade.rule.as_ref().is_some_and(|rule| hints().is_ok_and(|hints| hints.general(rule).is_some()))
}

fn relevance(test: &Test, grade: &SavedGrade, is_written: bool) -> Relevance {
    let is_timeout = grade.evidence == Some(Evidence::Silence);
    match teaches(test, grade) {
        _ if grade.class == Some(Class::NotStarted) => Relevance::Unwritten,
        _ if !is_written && grade.rule.as_deref() == Some("NO_PANIC") => Relevance::EarlyPanic,
        _ if !is_written => Relevance::Unwritten,
        true if !is_timeout => Relevance::OwnViolation,
        _ if test.is_checkpoint && (grade.is_line || is_general(grade)) => Relevance::FailedThread,
        true => Relevance::OwnTimeout,
        false if test.is_checkpoint => Relevance::OtherRule,
        false => Relevance::EndToEnd,
    }
}

/// The last task of a stage that the student has started, or must start now; `u32::MAX` if that is the stage's last.
///
/// A task's checkpoints cannot pass before it is started. A `todo!` in one task makes all later ones wait.
fn last_started_task(catalog: &Catalog, saved: &SavedGrades, stage: &str) -> u32 {
    let tasks = |is_meant: fn(Option<Class>) -> bool| {
        let tests = catalog.tests_of(stage).filter(|test| test.is_checkpoint && !can_pass_early(test));
        tests.filter(move |test| result(saved, test).is_some_and(|grade| is_meant(grade.class))).map(task_of)
    };
    let passed = tasks(|class| class.is_none()).max();
    let failed = tasks(|class| class.is_some_and(is_failure)).min();
    let started = passed.max(failed).unwrap_or(u32::MAX);
    match tasks(|class| class == Some(Class::NotStarted)).min() {
        Some(unwritten) => started.min(unwritten),
        None if catalog.tests_of(stage).all(|test| test.task.is_none_or(|task| task <= started)) => u32::MAX,
        None => started,
    }
}

/// The grade of a test, if it has really run.
fn result<'a>(saved: &'a SavedGrades, test: &Test) -> Option<&'a SavedGrade> {
    saved.tests.get(&test.id).filter(|grade| !grade.is_skipped)
}

/// A test without a task comes after all tasks.
fn task_of(test: &Test) -> u32 {
    due_task(test).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use labgrading::Evidence::{Act, Line, Silence};

    use super::*;
    use crate::students::sample_catalog;

    fn todo() -> SavedGrade {
        SavedGrade { class: Some(Class::NotStarted), ..SavedGrade::violating("STAGE_WRITTEN", Line) }
    }

    /// The choice in 2B, if the tasks up to `written` pass except for `failures`, and all other tests time out.
    fn chosen(written: u32, failures: &[(&str, SavedGrade)]) -> String {
        chosen_after(SavedGrades::default(), written, failures)
    }

    fn chosen_after(mut saved: SavedGrades, written: u32, failures: &[(&str, SavedGrade)]) -> String {
        let catalog = sample_catalog();
        for test in catalog.tests_of("2b") {
            let failure = failures.iter().find(|(name, _)| *name == test.function());
            let otherwise = match task_of(test) <= written {
                true => SavedGrade::default(),
                false => SavedGrade::violating("AGREEMENT", Silence),
            };
            saved.tests.insert(test.id.clone(), failure.map_or(otherwise, |(_, grade)| grade.clone()));
        }
        choose(&catalog, &saved, catalog.tests_of("2b")).unwrap().function().into()
    }

    #[test]
    fn the_earliest_task_comes_first_unless_it_only_timed_out_or_a_later_one_regressed() {
        let earlier =
            |evidence| ("refused_votes_keep_timer", SavedGrade::violating("UP_TO_DATE_VOTE", evidence));
        let later = || ("old_append_after_newer", SavedGrade::violating("ONLY_CONFLICTS_GO", Act));
        let mut passed = SavedGrades::default();
        passed.note_as_written("2b::old_append_after_newer");
        assert_eq!(chosen(6, &[earlier(Act), later()]), "refused_votes_keep_timer");
        assert_eq!(chosen(6, &[earlier(Silence), later()]), "old_append_after_newer");
        assert_eq!(chosen_after(passed, 6, &[earlier(Act), later()]), "old_append_after_newer");
        assert_eq!(chosen(2, &[earlier(Act), later()]), "refused_votes_keep_timer");
        let own_rule = ("vote_restriction", SavedGrade::violating("UP_TO_DATE_VOTE", Act));
        assert_eq!(chosen(6, &[earlier(Act), own_rule]), "vote_restriction");
    }

    #[test]
    fn a_panic_comes_before_timeouts_unless_its_task_has_not_been_started() {
        let panic = || SavedGrade::violating("NO_PANIC", Line);
        let timeout = || ("resends", SavedGrade::violating("SENT_UNTIL_STORED", Silence));
        assert_eq!(chosen(6, &[timeout(), ("backs_up", panic())]), "backs_up");
        assert_eq!(chosen(6, &[timeout(), ("basic_agree", panic())]), "resends", "checkpoints come first");
        assert_eq!(chosen(1, &[("applies_in_order", todo()), ("backs_up", panic())]), "backs_up");
        assert_eq!(chosen(5, &[timeout(), ("backs_up", panic()), ("basic_agree", panic())]), "resends");
    }

    #[test]
    fn a_blocked_server_is_shown_in_the_task_that_is_written() {
        let failures = [
            ("start_appends", SavedGrade::violating("REQUEST_ANSWERED", Silence)),
            ("resends", SavedGrade::violating("GET_STATE_RETURNS", Line)),
        ];
        assert_eq!(chosen(1, &failures), "start_appends");
    }

    #[test]
    fn a_todo_comes_after_the_failures_of_written_tasks_and_before_those_of_others() {
        let later = ("vote_restriction", SavedGrade::violating("UP_TO_DATE_VOTE", Act));
        let failures = [("applies_in_order", todo()), later];
        assert_eq!([chosen(1, &failures), chosen(4, &failures)], ["applies_in_order", "vote_restriction"]);
        let earlier = ("silent_follower", SavedGrade::violating("LEADER_ELECTED", Silence));
        assert_eq!(chosen(1, &[("applies_in_order", todo()), earlier]), "silent_follower");
    }

    #[test]
    fn a_test_that_was_skipped_does_not_hide_the_one_that_hung() {
        let skipped = SavedGrade { is_skipped: true, class: Some(Class::Stuck), ..SavedGrade::default() };
        let hung = SavedGrade::violating("THREADS_GO_ON", Line);
        assert_eq!(
            chosen(1, &[("silent_follower", skipped), ("applies_in_order", hung)]),
            "applies_in_order"
        );
    }

    #[test]
    fn a_task_is_responsible_only_for_its_own_failures() {
        let catalog = sample_catalog();
        let test = catalog.test("2b::refused_votes_keep_timer").unwrap();
        let task = |grade: SavedGrade, passed: &[&str]| {
            let mut saved = SavedGrades::default();
            saved.tests.extend(passed.iter().map(|&id| (id.into(), SavedGrade::default())));
            saved.tests.insert(test.id.clone(), grade);
            responsible_task(&catalog, &saved, test)
        };
        let own = &hints().unwrap().rules_of(test).unwrap()[0];
        let timeout = || SavedGrade::violating("AGREEMENT", Silence);
        assert!(test.task.is_some());
        assert_eq!(task(todo(), &[]), test.task);
        assert_eq!(task(SavedGrade::violating(own, Act), &["2b::resends"]), test.task);
        assert_eq!(task(timeout(), &[]), test.task);
        assert_eq!(task(timeout(), &["2b::resends"]), None, "a later task has been started");
        assert_eq!(task(SavedGrade::violating("NO_PANIC", Line), &[]), None);
        assert_eq!(task(SavedGrade::violating("UP_TO_DATE_VOTE", Act), &[]), None);
    }

    #[test]
    fn the_grades_of_an_earlier_release_are_ranked_by_their_evidence() {
        let old = |evidence: &str| {
            let fields =
                r#""source": "", "class": "safety", "summary": "", "cause": "", "is_line": false, "seed": 1"#;
            serde_json::from_str::<SavedGrade>(&format!(r#"{{{fields}, "evidence": "{evidence}"}}"#)).unwrap()
        };
        assert_eq!(chosen(6, &[("start_appends", old("silence")), ("resends", old("act"))]), "resends");
    }
}
