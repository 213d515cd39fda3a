//! Chooses the one test of a stage that the student should look at. Every screen, report and hint follows this choice.
//!
//! One mistake usually fails many tests, most of them for a rule that they are not about. The checkpoints of a task that
//! is not written yet fail too, and say nothing about the student's code.
//!
//! So the earliest task with a failed checkpoint comes first, because later tasks build on it. A timeout or a race can come
//! from any written task's code, so it gives its task no such precedence. [`Relevance`] decides the rest, and a race comes
//! after any plain failure.

use std::collections::BTreeMap;

use labgrading::{Catalog, Class, Evidence, Test};

use crate::kit::hints::hints;
use crate::run::grade::{Grade, Grades};
use crate::run::saved_grades::SavedFailure;
use crate::run::status::{Status, Statuses};

/// How much a test's result says about what to do next, from most to least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// A checkpoint saw a violation of a rule that it teaches.
    OwnViolation,
    /// In a checkpoint, a thread panicked or was blocked. That can also cause timeouts.
    FailedThread,
    /// A checkpoint timed out on a rule that it teaches.
    OwnTimeout,
    /// A test failed for another rule.
    OtherRule,
    /// The test needs a task that the student has not started, but code that is already written panicked.
    EarlyPanic,
    /// The test reached a `todo!`, or needs a task that the student has not started.
    Unwritten,
    NotRun,
}

/// The test to work on, in the first stage of `tests` that has an open grade. Long tests come after all checkpoints.
pub(crate) fn choose<'a>(
    catalog: &Catalog,
    grades: &Statuses,
    tests: impl IntoIterator<Item = &'a Test>,
) -> Option<&'a Test> {
    let is_open = |test: &&Test| grades.tests.get(&test.id).is_some_and(Status::is_open);
    let mut candidates: Vec<&Test> = tests.into_iter().filter(is_open).collect();
    let stage = candidates.first()?.stage();
    let has_checkpoint = candidates.iter().any(|test| test.stage() == stage && test.is_checkpoint);
    candidates.retain(|test| test.stage() == stage && test.is_checkpoint == has_checkpoint);
    let is_conclusive = |test: &&Test| {
        let is_specific =
            |grade: &SavedFailure| grade.evidence != Some(Evidence::Silence) && !grade.leads.is_in_races;
        has_checkpoint && failure(grades, test).is_some_and(is_specific) && is_written(catalog, grades, test)
    };
    if let Some(earliest) =
        candidates.iter().copied().filter(is_conclusive).map(|test| test.owning_task).min()
    {
        candidates.retain(|test| test.owning_task <= earliest);
    }
    candidates.into_iter().min_by_key(|test| {
        let relevance = relevance(catalog, grades, test);
        let evidence = if relevance == Relevance::Unwritten {
            None
        } else {
            grades.failure(&test.id).and_then(|failure| failure.evidence)
        };
        let is_race = failure(grades, test).is_some_and(|failure| failure.leads.is_in_races);
        let relevance = if is_race { relevance.max(Relevance::OtherRule) } else { relevance };
        (relevance, is_race, evidence, test.task_order(), failure(grades, test).is_none())
    })
}

/// The failure that is shown first, if these are the only grades of a stage.
pub fn first_failure<'a>(catalog: &Catalog, grades: &'a Grades) -> Option<&'a Grade> {
    let mut statuses = Statuses::default();
    for grade in &grades.0 {
        let status = match SavedFailure::of(grade) {
            Some(failure) => Status::Failed(failure.into()),
            None => Status::Passed { seeds: grade.seeds_passed(), unconfirmed: None },
        };
        statuses.tests.insert(grade.test.id.clone(), status);
    }
    grades.reportable(choose(catalog, &statuses, grades.0.iter().map(|grade| &grade.test)))
}

/// A test of the task to work on. That is `test`, unless it has only found a panic, which may be in any code that it runs.
pub(crate) fn task_of<'a>(catalog: &'a Catalog, grades: &Statuses, test: &'a Test) -> &'a Test {
    if relevance(catalog, grades, test) == Relevance::EarlyPanic {
        let open =
            catalog.tests_of(test.stage()).filter(|other| other.is_checkpoint && grades.is_open(&other.id));
        return open.min_by_key(|other| other.task_order()).unwrap_or(test);
    }
    if failure(grades, test).is_some_and(is_general) && test.owning_task != test.due_task() {
        let mut checkpoints = own_checkpoints(catalog, test.stage());
        return checkpoints.find(|other| other.owning_task == test.due_task()).unwrap_or(test);
    }
    test
}

/// True if the hints of `test` are about the rule that it violated when it got this grade.
pub(crate) fn teaches(test: &Test, grade: &SavedFailure) -> bool {
    match (&grade.rule, hints().ok().and_then(|hints| hints.rules_of(test))) {
        _ if !test.is_checkpoint || is_general(grade) || grade.leads.is_in_races => false,
        (Some(rule), Some(taught)) => taught.contains(rule),
        // The checkpoint or the rule is a course's own, or an earlier release saved the grade.
        _ => !grade.is_line() && grade.class != Class::Stuck,
    }
}

/// The task whose code keeps `test` from passing. `None` if the cause may be in any task, as that of a panic may.
pub(crate) fn responsible_task(catalog: &Catalog, grades: &Statuses, test: &Test) -> Option<u32> {
    let is_own = |grade| teaches(test, grade) || starts_task(catalog, grades, test, grade);
    if failure(grades, test).is_none_or(is_own) { test.owning_task } else { None }
}

/// True if a failure shows only that the task of `test` has not been started. A task without a `todo!` of its own starts
/// with a timeout on whatever its checkpoints need first.
pub(crate) fn starts_task(catalog: &Catalog, grades: &Statuses, test: &Test, grade: &SavedFailure) -> bool {
    let is_started = is_task_started(catalog, grades, test)
        || due(test) <= last_working_task(catalog, grades, test.stage());
    grade.evidence == Some(Evidence::Silence) && !is_general(grade) && !is_started
}

/// True if a checkpoint passes that needs the task for which `test` is due.
pub(crate) fn is_task_started(catalog: &Catalog, grades: &Statuses, test: &Test) -> bool {
    own_checkpoints(catalog, test.stage())
        .any(|other| other.task == test.due_task() && !grades.is_open(&other.id))
}

/// The test's last grade, if it ran and failed because of a bug.
pub(crate) fn failure<'a>(grades: &'a Statuses, test: &Test) -> Option<&'a SavedFailure> {
    result(grades, test).filter(|grade| is_failure(grade.class))
}

/// True if the class indicates a bug in the servers.
pub(crate) fn is_failure(class: Class) -> bool {
    !matches!(class, Class::NotStarted | Class::NotJudged)
}

/// True for a failure that any test can have, such as a panic.
pub(crate) fn is_general(grade: &SavedFailure) -> bool {
    grade.rule.as_ref().is_some_and(|rule| hints().is_ok_and(|hints| hints.general(rule).is_some()))
}

fn relevance(catalog: &Catalog, grades: &Statuses, test: &Test) -> Relevance {
    let Some(grade) = result(grades, test) else { return Relevance::NotRun };
    let is_written = is_written(catalog, grades, test);
    let is_timeout = grade.evidence == Some(Evidence::Silence);
    match teaches(test, grade) {
        _ if grade.class == Class::NotStarted => Relevance::Unwritten,
        _ if !is_written && grade.rule.as_deref() == Some("NO_PANIC") => Relevance::EarlyPanic,
        _ if !is_written => Relevance::Unwritten,
        true if !is_timeout => Relevance::OwnViolation,
        _ if test.is_checkpoint && (grade.is_line() || is_general(grade)) => Relevance::FailedThread,
        true => Relevance::OwnTimeout,
        false => Relevance::OtherRule,
    }
}

/// True if the student has written the task for which `test` is due, or must write it now. A `todo!` in one task makes all
/// later ones wait.
pub(super) fn is_written(catalog: &Catalog, grades: &Statuses, test: &Test) -> bool {
    let working = last_working_task(catalog, grades, test.stage());
    own_checkpoints(catalog, test.stage()).filter(|earlier| due(earlier) < due(test)).all(|earlier| {
        match result(grades, earlier).map(|grade| grade.class) {
            Some(Class::NotStarted) => false,
            Some(class) if is_failure(class) => due(test) <= working,
            _ => true,
        }
    })
}

/// The last task of a stage that passes most of its checkpoints; 0 if none does. A single one may pass by accident.
pub(super) fn last_working_task(catalog: &Catalog, grades: &Statuses, stage: &str) -> u32 {
    let mut balance: BTreeMap<u32, i32> = BTreeMap::new();
    for test in own_checkpoints(catalog, stage).filter(|test| grades.is_judged(&test.id)) {
        *balance.entry(due(test)).or_default() += if grades.is_open(&test.id) { -1 } else { 1 };
    }
    balance.into_iter().rfind(|(_, balance)| *balance > 0).map_or(0, |(task, _)| task)
}

/// The checkpoints of a stage that cannot pass before their task is started.
fn own_checkpoints<'a>(catalog: &'a Catalog, stage: &'a str) -> impl Iterator<Item = &'a Test> {
    catalog.tests_of(stage).filter(|test| test.is_checkpoint && !test.can_pass_early())
}

/// The failure of a test, if it has really run.
fn result<'a>(grades: &'a Statuses, test: &Test) -> Option<&'a SavedFailure> {
    grades.failure(&test.id).filter(|grade| !grade.is_skipped)
}

/// A test without a task comes after all tasks.
fn due(test: &Test) -> u32 {
    test.due_task().unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use labgrading::Evidence::{Act, Line, Silence};

    use super::*;
    use crate::students::sample_catalog;

    fn todo() -> SavedFailure {
        SavedFailure { class: Class::NotStarted, ..SavedFailure::violating("STAGE_WRITTEN", Line) }
    }

    /// The choice in 2B, if the tasks up to `written` pass except for `failures`, and all other tests time out.
    fn chosen(written: u32, failures: &[(&str, SavedFailure)]) -> String {
        chosen_beside(written, failures, "")
    }

    /// The same, if one more test passes.
    fn chosen_beside(written: u32, failures: &[(&str, SavedFailure)], passing: &str) -> String {
        let mut saved = Statuses::default();
        let catalog = sample_catalog();
        for test in catalog.tests_of("2b") {
            let failure = failures.iter().find(|(name, _)| *name == test.function());
            let is_open = due(test) > written && test.function() != passing;
            let otherwise = is_open.then(|| SavedFailure::violating("AGREEMENT", Silence));
            saved.set(&test.id, failure.map(|(_, failure)| failure.clone()).or(otherwise));
        }
        choose(&catalog, &saved, catalog.tests_of("2b")).unwrap().function().into()
    }

    #[test]
    fn the_earliest_task_comes_first_unless_it_only_timed_out() {
        let earlier =
            |evidence| ("refused_votes_keep_timer", SavedFailure::violating("UP_TO_DATE_VOTE", evidence));
        let later = || ("old_append_after_newer", SavedFailure::violating("ONLY_CONFLICTS_GO", Act));
        assert_eq!(chosen(6, &[earlier(Act), later()]), "refused_votes_keep_timer");
        assert_eq!(chosen(6, &[earlier(Silence), later()]), "old_append_after_newer");
        assert_eq!(
            chosen_beside(2, &[later()], "ack_for_what_was_sent"),
            chosen(2, &[]),
            "one pass does not make tasks written"
        );
        assert_eq!(chosen(2, &[earlier(Act), later()]), "refused_votes_keep_timer");
        let own_rule = ("vote_restriction", SavedFailure::violating("UP_TO_DATE_VOTE", Act));
        assert_eq!(chosen(6, &[earlier(Act), own_rule]), "vote_restriction");
    }

    #[test]
    fn a_plain_failure_comes_before_a_race() {
        let mut race = SavedFailure::violating("NO_PANIC", Line);
        race.leads.is_in_races = true;
        let plain = SavedFailure::violating("STANDS_WITHOUT_LEADER", Silence);
        assert_eq!(chosen(6, &[("resends", race), ("backs_up", plain)]), "backs_up");
    }

    #[test]
    fn a_panic_comes_before_timeouts_unless_its_task_has_not_been_started() {
        let panic = || SavedFailure::violating("NO_PANIC", Line);
        let timeout = || ("resends", SavedFailure::violating("SENT_UNTIL_STORED", Silence));
        assert_eq!(chosen(6, &[timeout(), ("backs_up", panic())]), "backs_up");
        assert_eq!(chosen(6, &[timeout(), ("basic_agree", panic())]), "resends", "checkpoints come first");
        assert_eq!(chosen(1, &[("applies_in_order", todo()), ("backs_up", panic())]), "backs_up");
        assert_eq!(chosen(5, &[timeout(), ("backs_up", panic()), ("basic_agree", panic())]), "resends");
    }

    #[test]
    fn a_blocked_server_is_shown_in_the_task_that_is_written() {
        let failures = [
            ("start_appends", SavedFailure::violating("REQUEST_ANSWERED", Silence)),
            ("resends", SavedFailure::violating("GET_STATE_RETURNS", Line)),
        ];
        assert_eq!(chosen(1, &failures), "start_appends");
    }

    #[test]
    fn a_todo_comes_after_the_failures_of_earlier_tasks_and_before_those_of_later_ones() {
        let later = ("vote_restriction", SavedFailure::violating("UP_TO_DATE_VOTE", Act));
        let failures = [("applies_in_order", todo()), later];
        assert_eq!([chosen(1, &failures), chosen(4, &failures)], ["applies_in_order"; 2]);
        let earlier = ("silent_follower", SavedFailure::violating("LEADER_ELECTED", Silence));
        assert_eq!(chosen(1, &[("applies_in_order", todo()), earlier]), "silent_follower");
    }

    #[test]
    fn a_test_that_was_skipped_does_not_hide_the_one_that_hung() {
        let skipped = SavedFailure { is_skipped: true, ..SavedFailure::saying(Class::Stuck, "") };
        let hung = SavedFailure::violating("THREADS_GO_ON", Line);
        assert_eq!(
            chosen(1, &[("silent_follower", skipped), ("applies_in_order", hung)]),
            "applies_in_order"
        );
    }

    #[test]
    fn a_task_is_responsible_only_for_its_own_failures() {
        let catalog = sample_catalog();
        let test = catalog.test("2b::refused_votes_keep_timer").unwrap();
        let task = |grade: SavedFailure, passed: &[&str]| {
            let mut saved = Statuses::default();
            for id in passed {
                saved.set(id, None);
            }
            saved.set(&test.id, Some(grade));
            responsible_task(&catalog, &saved, test)
        };
        let own = &hints().unwrap().rules_of(test).unwrap()[0];
        let timeout = || SavedFailure::violating("AGREEMENT", Silence);
        assert!(test.task.is_some());
        assert_eq!(task(todo(), &[]), test.task);
        assert_eq!(task(SavedFailure::violating(own, Act), &["2b::resends"]), test.task);
        assert_eq!(task(timeout(), &[]), test.task);
        let later: Vec<&str> =
            catalog.tests_of("2b").filter(|test| test.task == Some(5)).map(|test| test.id.as_str()).collect();
        assert_eq!(task(timeout(), &later), None, "a later task has been written");
        assert_eq!(task(SavedFailure::violating("NO_PANIC", Line), &[]), None);
        assert_eq!(task(SavedFailure::violating("UP_TO_DATE_VOTE", Act), &[]), None);
    }

    #[test]
    fn the_grades_of_an_earlier_release_are_ranked_by_their_evidence() {
        let old = |evidence: &str| {
            let fields =
                r#""source": "", "class": "safety", "summary": "", "cause": "", "is_line": false, "seed": 1"#;
            serde_json::from_str::<SavedFailure>(&format!(r#"{{{fields}, "evidence": "{evidence}"}}"#))
                .unwrap()
        };
        assert_eq!(chosen(6, &[("start_appends", old("silence")), ("resends", old("act"))]), "resends");
    }
}
