//! Grades a bug like a submission, and determines which tests detect it.

use lab::Error;
use lab::build::Binaries;
use lab::run::grade::{Grade, Grades};
use lab::run::runner;
use labgrading::{Class, SeedRange, Test};

use super::collection::Bug;
use super::outcome::{Outcome, counted};

/// A test failure.
#[derive(Clone)]
pub(super) struct Failure {
    /// The number of seeds needed to find it. A failure based on an aggregate over all seeds counts all of them.
    pub(super) seeds: u64,
    pub(super) test: String,
    pub(super) class: Class,
    pub(super) report: String,
    /// The ID of the violated rule.
    rule: Option<String>,
}

impl Failure {
    pub(super) fn of(grade: &Grade) -> Option<Failure> {
        let failure = grade.failure()?;
        let seeds = grade.failed_seed().unwrap_or(grade.last_seed());
        let (test, report) = (grade.test.id.clone(), failure.report.clone());
        // A test that does not apply to a design has not caught anything.
        let failure = Failure { seeds, test, class: failure.class, report, rule: grade.report()?.rule };
        (failure.class != Class::NotJudged).then_some(failure)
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
    /// The tests that failed with the class named in the bug's header.
    pub(super) catching: Vec<String>,
    /// The rules named in the bug's header that no report cites.
    uncited: Vec<String>,
}

impl Detection {
    /// Summarizes the failures among `grades`. `None` if there are none.
    pub(super) fn of(bug: &Bug, grades: &Grades) -> Option<Detection> {
        Detection::from_failures(bug, grades.0.iter().filter_map(Failure::of).collect())
    }

    /// Summarizes `failures`. Of two that need equally many seeds, the earlier one is preferred.
    pub(super) fn from_failures(bug: &Bug, failures: Vec<Failure>) -> Option<Detection> {
        let tests = failures.iter().map(|failure| failure.test.clone()).collect();
        let named = failures.iter().find(|failure| bug.report.as_ref() == Some(&failure.test));
        let example = named.map(|failure| failure.report.clone());
        let mut uncited = bug.violates.clone();
        uncited.retain(|rule| !failures.iter().any(|failure| failure.rule.as_ref() == Some(rule)));
        let (expected, others): (Vec<_>, Vec<_>) =
            failures.into_iter().partition(|failure| failure.class == bug.class);
        let catching = expected.iter().map(|failure| failure.test.clone()).collect();
        let first_of = |failures: Vec<Failure>| failures.into_iter().min_by_key(|failure| failure.seeds);
        let (first, earlier) = match (first_of(expected), first_of(others)) {
            (Some(first), other) => {
                let earlier = other.filter(|other| other.seeds < first.seeds);
                (first, earlier)
            }
            (None, other) => (other?, None),
        };
        Some(Detection { first, earlier, tests, example, catching, uncited })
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
    let Some(Detection { first, earlier, tests, uncited, .. }) = detection else {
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
    if !uncited.is_empty() {
        return Outcome::new(false, format!("caught, but no report cites {}", uncited.join(" or ")));
    }
    let failing =
        if tests.len() == 1 { "1 test fails".into() } else { format!("{} tests fail", tests.len()) };
    let before = earlier.as_ref().map(|earlier| format!("; before that {}", earlier.summary()));
    Outcome::new(true, format!("{}; {failing}{}", first.summary(), before.unwrap_or_default()))
}

/// Runs as few of `tests` as it takes to confirm the bug's header: the `recorded` test, then the one with the example
/// report, then the checkpoints on one seed, then the rest.
pub(super) fn quickly(
    bug: &Bug,
    binaries: &Binaries,
    tests: &[&Test],
    recorded: Option<&str>,
    seeds: SeedRange,
    needs_example: bool,
) -> Result<Option<Detection>, Error> {
    let terse = binaries.verdicts_only();
    let named = |id: Option<&str>| Vec::from_iter(tests.iter().copied().filter(|test| Some(&*test.id) == id));
    let checkpoints = Vec::from_iter(tests.iter().copied().filter(|test| test.is_checkpoint));
    let mut failures: Vec<Failure> = Vec::new();
    // The tests that have failed, or have passed on all seeds.
    let mut settled = Vec::new();
    let mut run = |tests: &[&Test], binaries, range| -> Result<Option<Detection>, Error> {
        for test in tests {
            if !settled.contains(&test.id) {
                let failed = runner::failure_of(test, binaries, range)?;
                // Metrics need all seeds.
                let failed = failed.filter(|grade| range == seeds || grade.failed_seed().is_some());
                if failed.is_some() || range == seeds {
                    settled.push(test.id.clone());
                }
                failures.extend(failed.as_ref().and_then(Failure::of));
            }
        }
        Ok(Detection::from_failures(bug, failures.clone()))
    };
    let example = named(bug.report.as_deref());
    if needs_example {
        run(&example, binaries, seeds)?;
    }
    let first_seed = SeedRange { first: 1, last: 1 };
    for (tests, seeds) in [(named(recorded), seeds), (example, seeds), (checkpoints, first_seed)] {
        let detection = run(&tests, &terse, seeds)?;
        if detection.as_ref().is_some_and(|found| found.first.class == bug.class && found.uncited.is_empty())
        {
            return Ok(detection);
        }
    }
    run(tests, &terse, seeds)
}

/// A failure for tests.
#[cfg(test)]
pub(super) fn failure(seeds: u64, test: &str, class: Class) -> Failure {
    Failure { seeds, test: test.into(), class, report: format!("of {test}\n"), rule: None }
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
    fn some_report_must_cite_each_rule_in_the_header() {
        let bug = Bug { violates: vec!["ONE_VOTE".into(), "ONE_LEADER".into()], ..example_bug() };
        let detection = Detection::from_failures(
            &bug,
            vec![Failure { rule: Some("ONE_VOTE".into()), ..failure(1, "2a::a", Class::Safety) }],
        );
        assert_eq!(summary(detection.as_ref()), (false, "caught, but no report cites ONE_LEADER".into()));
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
