//! Grades a bug like a submission, and determines which tests detect it.

use std::collections::BTreeSet;

use lab::Error;
use lab::build::Binaries;
use lab::run::grade::{Grade, Grades};
use lab::run::runner;
use labgrading::{Class, SeedRange, Test};

use super::collection::Bug;
use super::outcome::{Outcome, counted};
use crate::profile::verdicts_only;

/// A test failure.
pub(super) struct Failure {
    /// The number of seeds needed to find it. A failure based on an aggregate over all seeds counts all of them.
    pub(super) seeds: u64,
    pub(super) test: String,
    pub(super) class: Class,
    pub(super) report: String,
    /// True if a checkpoint failed on seed 1.
    is_first_run_of_checkpoint: bool,
}

impl Failure {
    pub(super) fn of(grade: &Grade) -> Option<Failure> {
        let failure = grade.failure()?;
        let seeds = grade.failed_seed().unwrap_or(grade.last_seed());
        let (test, report) = (grade.test.id.clone(), failure.report.clone());
        let is_first_run_of_checkpoint = grade.test.is_checkpoint && grade.failed_seed() == Some(1);
        // A test that does not apply to a design has not caught anything.
        let failure = Failure { seeds, test, class: failure.class, report, is_first_run_of_checkpoint };
        (failure.class != Class::NotJudged).then_some(failure)
    }

    /// The violated rule, from the report's `checked` line and its continuations.
    fn rule(&self) -> Option<String> {
        const CONTINUED: &str = "\n            ";
        let (_, rest) = self.report.split_once("\n  checked ")?;
        Some(Vec::from_iter(rest.replace(CONTINUED, " ").lines().next()?.split_whitespace()).join(" "))
    }

    pub(super) fn summary(&self) -> String {
        format!("{} in {} by {}", self.class, counted(self.seeds, "seed"), self.test)
    }
}

/// The failures that a bug caused.
pub(super) struct Detection {
    /// The first failure of the class named in the bug's header, or else the first failure of any class.
    pub(super) first: Failure,
    /// A failure of another class that was found with fewer seeds.
    pub(super) earlier: Option<Failure>,
    /// All tests that failed.
    pub(super) tests: Vec<String>,
    /// The report from the test named in the bug's header, if that test failed.
    pub(super) example: Option<String>,
    /// The rules cited by `first`, by `example`, and by the checkpoints that failed on seed 1.
    pub(super) rules: BTreeSet<String>,
}

impl Detection {
    /// Summarizes the failures among `grades`. `None` if there are none.
    pub(super) fn of(bug: &Bug, grades: &Grades) -> Option<Detection> {
        Detection::from_failures(bug, grades.0.iter().filter_map(Failure::of).collect())
    }

    /// Summarizes `failures`, which are in catalogue order.
    pub(super) fn from_failures(bug: &Bug, failures: Vec<Failure>) -> Option<Detection> {
        let tests = failures.iter().map(|failure| failure.test.clone()).collect();
        let named = failures.iter().find(|failure| bug.report.as_ref() == Some(&failure.test));
        let example = named.map(|failure| failure.report.clone());
        let checkpoints = failures.iter().filter(|failure| failure.is_first_run_of_checkpoint);
        let mut rules: BTreeSet<String> = checkpoints.chain(named).filter_map(Failure::rule).collect();
        let (expected, others): (Vec<_>, Vec<_>) =
            failures.into_iter().partition(|failure| failure.class == bug.class);
        let first_of = |failures: Vec<Failure>| failures.into_iter().min_by_key(|failure| failure.seeds);
        let (first, earlier) = match (first_of(expected), first_of(others)) {
            (Some(first), other) => {
                let earlier = other.filter(|other| other.seeds < first.seeds);
                (first, earlier)
            }
            (None, other) => (other?, None),
        };
        rules.extend(first.rule());
        Some(Detection { first, earlier, tests, example, rules })
    }

    /// The reports for an explicitly named bug: the failure that a student would see first, then the expected one.
    pub(super) fn reports(&self) -> String {
        let earlier =
            self.earlier.as_ref().map(|earlier| format!("{}\n", earlier.report)).unwrap_or_default();
        let example = match &self.example {
            Some(example) if *example != self.first.report => format!("\n{example}"),
            _ => String::new(),
        };
        format!("{earlier}{}{example}  failed    {}\n\n", self.first.report, self.tests.join(", "))
    }
}

/// The outcome of running `stages` on `seeds` seeds. A bug must fail with the class named in its header.
pub(super) fn outcome(bug: &Bug, detection: Option<&Detection>, stages: &[String], seeds: u64) -> Outcome {
    let Some(Detection { first, earlier, tests, .. }) = detection else {
        let summary = format!("NOT CAUGHT in {} within {}", stages.join(", "), counted(seeds, "seed"));
        return Outcome::new(false, summary);
    };
    if first.class != bug.class {
        let (test, seeds) = (&first.test, counted(first.seeds, "seed"));
        return Outcome::new(
            false,
            format!("caught as {}, not as {}, by {test} in {seeds}", first.class, bug.class),
        );
    }
    let failing =
        if tests.len() == 1 { "1 test fails".into() } else { format!("{} tests fail", tests.len()) };
    let before = earlier.as_ref().map(|earlier| format!("; before that {}", earlier.summary()));
    Outcome::new(true, format!("{}; {failing}{}", first.summary(), before.unwrap_or_default()))
}

/// Runs the `recorded` test, falling back to the stage's other `tests` if it misses the bug. Writes no reports.
pub(super) fn quick_outcome(
    bug: &Bug,
    binaries: &Binaries,
    tests: &[&Test],
    recorded: Option<&str>,
    seeds: SeedRange,
) -> Result<Outcome, Error> {
    let binaries = verdicts_only(binaries);
    if let Some(failure) = recorded_failure(bug, &binaries, tests, recorded, seeds)? {
        return Ok(Outcome::new(true, failure.summary()));
    }
    let detection = Detection::of(bug, &runner::all(tests, &binaries, |_| seeds, |_| {})?);
    let mut outcome = outcome(bug, detection.as_ref(), std::slice::from_ref(&bug.stage), seeds.last);
    if outcome.is_expected {
        outcome.summary.push_str(&format!("; `cargo lab bugs {}` updates TABLE.md", bug.id));
    }
    Ok(outcome)
}

/// Runs the `recorded` test, if it is among `tests`. Returns its failure if it has the bug's class.
fn recorded_failure(
    bug: &Bug,
    binaries: &Binaries,
    tests: &[&Test],
    recorded: Option<&str>,
    seeds: SeedRange,
) -> Result<Option<Failure>, Error> {
    let Some(test) = tests.iter().find(|test| Some(&*test.id) == recorded) else { return Ok(None) };
    let failure = runner::failure_of(test, binaries, seeds)?.as_ref().and_then(Failure::of);
    Ok(failure.filter(|failure| failure.class == bug.class))
}

/// Runs only what a bug's entries in the table and the reports need. The `recorded` test stays in the table for as
/// long as it catches the bug. The next candidate is the test in the bug's header; failing that, all `tests` run.
pub(super) fn for_table(
    bug: &Bug,
    binaries: &Binaries,
    tests: &[&Test],
    recorded: Option<&str>,
    seeds: SeedRange,
) -> Result<Option<Detection>, Error> {
    let terse = verdicts_only(binaries);
    let run = |tests: &[&Test], binaries, seeds| {
        Ok(Detection::of(bug, &runner::all(tests, binaries, |_| seeds, |_| {})?))
    };
    let mut first = recorded_failure(bug, &terse, tests, recorded, seeds)?;
    if first.is_none() && bug.report.as_deref() != recorded {
        first = recorded_failure(bug, &terse, tests, bug.report.as_deref(), seeds)?;
    }
    let Some(first) = first else {
        return run(tests, if bug.report.is_some() { binaries } else { &terse }, seeds);
    };
    let select = |is_wanted: &dyn Fn(&Test) -> bool| {
        Vec::from_iter(tests.iter().copied().filter(|test| is_wanted(test)))
    };
    let reported = run(&select(&|test| bug.report.as_ref() == Some(&test.id)), binaries, seeds)?;
    if bug.report.is_some() && reported.is_none() {
        // The example must come from another test.
        return run(tests, binaries, seeds);
    }
    let checkpoints = runner::all(
        &select(&|test| test.is_checkpoint),
        &terse,
        |_| SeedRange { first: 1, last: 1 },
        |_| {},
    )?;
    let failures =
        checkpoints.0.iter().filter_map(Failure::of).filter(|failure| failure.is_first_run_of_checkpoint);
    let mut rules: BTreeSet<String> =
        failures.filter_map(|failure| failure.rule()).chain(first.rule()).collect();
    let example = reported.and_then(|reported| {
        rules.extend(reported.rules);
        reported.example
    });
    Ok(Some(Detection { tests: vec![first.test.clone()], first, earlier: None, example, rules }))
}

/// A failure for tests.
#[cfg(test)]
pub(super) fn failure(seeds: u64, test: &str, class: Class) -> Failure {
    Failure {
        seeds,
        test: test.into(),
        class,
        report: format!("of {test}\n"),
        is_first_run_of_checkpoint: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::collection::example_bug;

    fn summary(detection: Option<&Detection>) -> (bool, String) {
        let outcome = outcome(&example_bug(), detection, &["2b".into(), "2c".into()], 300);
        (outcome.is_expected, outcome.summary)
    }

    #[test]
    fn the_first_failure_of_the_expected_class_counts_and_an_earlier_one_is_reported_first() {
        let with = |other| {
            Detection::from_failures(&example_bug(), vec![failure(7, "2a::late", Class::Safety), other])
        };
        let detection = with(failure(1, "2a::early", Class::Liveness)).unwrap();
        let expected =
            "safety in 7 seeds by 2a::late; 2 tests fail; before that liveness in 1 seed by 2a::early";
        assert_eq!(summary(Some(&detection)), (true, expected.into()));
        assert_eq!(detection.reports(), "of 2a::early\n\nof 2a::late\n  failed    2a::late, 2a::early\n\n");
        let same_seed = with(failure(7, "2a::same", Class::Liveness));
        assert_eq!(summary(same_seed.as_ref()), (true, "safety in 7 seeds by 2a::late; 2 tests fail".into()));
    }

    #[test]
    fn the_rules_are_those_of_the_first_failure_and_of_checkpoints_that_fail_on_seed_1() {
        let citing = |seeds, rule: &str, is_first_run_of_checkpoint| Failure {
            report: format!("FAIL\n  checked   {rule}\n  expected  more\n            lines\n"),
            is_first_run_of_checkpoint,
            ..failure(seeds, "2a::a", Class::Safety)
        };
        let failures =
            vec![citing(1, "a long\n            rule", false), citing(1, "b", true), citing(2, "c", false)];
        let detection = Detection::from_failures(&example_bug(), failures).unwrap();
        assert_eq!(Vec::from_iter(detection.rules), ["a long rule", "b"]);
    }

    #[test]
    fn a_bug_is_not_caught_without_a_failure_of_its_class() {
        let failures = vec![failure(5, "2a::b", Class::Liveness), failure(3, "2a::a", Class::Stuck)];
        let detection = Detection::from_failures(&example_bug(), failures);
        assert_eq!(
            summary(detection.as_ref()),
            (false, "caught as stuck, not as safety, by 2a::a in 3 seeds".into())
        );
        let nothing = Detection::from_failures(&example_bug(), Vec::new());
        assert_eq!(summary(nothing.as_ref()), (false, "NOT CAUGHT in 2b, 2c within 300 seeds".into()));
    }
}
