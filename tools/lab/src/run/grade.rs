//! The grade of a test, and the order in which failures are reported.

use std::collections::BTreeMap;

use labgrading::{
    Class, Evidence, FIRST_WAIT, FailureReport, OWN_MESSAGES, Outcome, SeedRange, Test, Usage, Warning,
};
use labtrace::report::Report;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::Kit;
use crate::run::process::TestRun;
use crate::run::traces::{self, PackedTrace};

/// The grade of one test.
#[derive(Clone, Debug)]
pub struct Grade {
    /// The test.
    pub test: Test,
    /// The requested seeds. Any seeds after the first failure were not run.
    pub(crate) seeds: Vec<SeedRange>,
    pub(crate) run: TestRun,
    /// The points awarded, if the test gives partial credit.
    pub partial: Option<u32>,
}

impl Grade {
    /// The failure; `None` if the test passed.
    pub fn failure(&self) -> Option<&FailureReport> {
        self.run.failure()
    }

    /// The failure's report, as data.
    pub fn report(&self) -> Option<Report> {
        self.run.report()
    }

    /// True if the test has failed, and must run again for its full report.
    pub(crate) fn is_brief(&self) -> bool {
        self.run.report.as_ref().is_some_and(|report| report.leads.is_brief)
    }

    /// The last seeds that the test was asked to run. A failure is from these.
    pub fn last_seeds(&self) -> Option<SeedRange> {
        self.seeds.last().copied()
    }

    /// False if the test's process died, or never ran.
    pub fn has_verdict(&self) -> bool {
        !self.run.has_died && !self.run.is_skipped
    }

    /// The class of the failure; `None` if the test passed.
    pub fn class(&self) -> Option<Class> {
        self.failure().map(|failure| failure.class)
    }

    /// The points awarded for this test.
    pub fn points(&self) -> u32 {
        self.partial.unwrap_or(if self.class().is_none() { self.test.points } else { 0 })
    }

    /// The maximum points available. This is zero if the test relies on messages that the student's servers do not
    /// use.
    pub fn max_points(&self) -> u32 {
        if self.is_judged() { self.test.points } else { 0 }
    }

    /// False if the test could not check the servers because they use custom messages.
    pub fn is_judged(&self) -> bool {
        self.class() != Some(Class::NotJudged)
    }

    /// True if the servers use custom messages instead of the kit's.
    pub(crate) fn has_own_messages(&self) -> bool {
        !self.is_judged() || self.run.seeds.iter().any(|run| run.measures.contains_key(OWN_MESSAGES))
    }

    /// True if the test passed and, in each of many runs, a server started an election immediately after starting up.
    /// A random timeout may be zero too, but not every time.
    pub(crate) fn starts_election_immediately(&self) -> bool {
        const AT_ONCE: f64 = 0.001;
        const RUNS_MIN: usize = 10;
        let waits: Vec<f64> =
            self.run.seeds.iter().filter_map(|run| run.measures.get(FIRST_WAIT)).copied().collect();
        self.class().is_none() && waits.len() >= RUNS_MIN && waits.iter().all(|&wait| wait < AT_ONCE)
    }

    /// True if the test also checks metrics over all its seeds.
    pub fn has_measures(&self) -> bool {
        self.run.seeds.iter().flat_map(|run| run.measures.keys()).any(|name| name != OWN_MESSAGES)
    }

    /// The metrics of each seed that has run.
    pub fn metrics(&self) -> impl Iterator<Item = (u64, &BTreeMap<String, f64>)> {
        self.run.seeds.iter().map(|run| (run.seed, &run.measures))
    }

    /// The trace of the failing run, if any.
    pub fn trace(&self) -> Option<&PackedTrace> {
        self.run.trace().filter(|_| self.class().is_some())
    }

    /// The violations for which this test deducts no points, at most one per rule.
    pub fn warnings(&self) -> &[Warning] {
        &self.run.warnings
    }

    /// The resources that the test's process used, if [`Usage::VARIABLE`] was set.
    pub fn usage(&self) -> Option<Usage> {
        self.run.usage
    }

    /// The number of seeds that passed.
    pub fn seeds_passed(&self) -> u64 {
        self.run.seeds.iter().filter(|run| run.outcome == Outcome::Passed).count() as u64
    }

    /// The number of requested seeds.
    pub fn seeds_asked(&self) -> u64 {
        self.seeds.iter().map(SeedRange::count).sum()
    }

    /// The seeds after the failing one, which were not run; `None` if there are none, or if the code hung.
    pub fn seeds_left(&self) -> Option<SeedRange> {
        let (failed, last) = (self.failed_seed()?, self.last_seed());
        (failed < last && !self.run.has_hung()).then_some(SeedRange { first: failed + 1, last })
    }

    /// The last requested seed.
    pub fn last_seed(&self) -> u64 {
        self.seeds.last().map_or(0, |seeds| seeds.last)
    }

    /// The seed that failed, if one did.
    pub fn failed_seed(&self) -> Option<u64> {
        self.class()?;
        self.run.seeds.last().filter(|run| run.outcome != Outcome::Passed).map(|run| run.seed)
    }

    /// True if every seed has passed, but a median over them has not.
    pub(crate) fn has_failed_median(&self) -> bool {
        self.class() == Some(Class::Performance) && self.failed_seed().is_none()
    }

    /// The seed that failed or ended the process, or the slow one that the report on a median shows.
    pub(crate) fn seed_to_replay(&self) -> Option<u64> {
        self.class()?;
        let reported = || self.run.seeds.iter().rfind(|run| run.trace.is_some()).map(|run| run.seed);
        self.failed_seed().or(self.run.fatal_seed).or_else(reported)
    }

    /// Leaves the test without a verdict, because the death of its process cannot be attributed to the code.
    pub fn withdraw_verdict(&mut self, why: &str) {
        let class = Class::KitFault;
        self.run.outcome = Outcome::Failed(FailureReport {
            class,
            cause: why.into(),
            evidence: Evidence::Silence,
            summary: why.into(),
            report: format!("FAIL {}  ({class})\n  {why}\n", self.test.id),
        });
        self.run.report = None;
        self.run.has_died = true;
    }

    /// Adds a later run on other seeds, whose verdict counts.
    pub(super) fn add(&mut self, later: Grade) {
        self.seeds.extend(later.seeds);
        let earlier = std::mem::replace(&mut self.run, later.run);
        self.run.seeds.splice(0..0, earlier.seeds);
        // Later seeds may be hidden, so they add no warnings.
        self.run.warnings = earlier.warnings;
    }
}

/// A test whose process ended without a verdict, also when it ran alone.
#[derive(Debug)]
pub struct Death {
    /// The test.
    pub test: Test,
    /// The seeds that the process had begun. The earlier ones may have caused the death, as by leaking memory.
    pub seeds: SeedRange,
}

/// The grades of several tests, in the catalogue's order.
#[derive(Clone, Debug)]
pub struct Grades(pub Vec<Grade>);

impl Grades {
    /// Merges in the results of the same tests on other seeds. A test passes only if it passed on all of them.
    pub fn add(&mut self, others: Grades) {
        for other in others.0 {
            if let Some(grade) = self.0.iter_mut().find(|grade| grade.test.id == other.test.id) {
                grade.add(other);
            }
        }
    }

    /// The tests whose process ended without a verdict.
    pub fn died(&self) -> Vec<Death> {
        let mut died = Vec::new();
        for grade in self.0.iter().filter(|grade| grade.run.has_died) {
            if let Some(SeedRange { first, last }) = grade.last_seeds() {
                let seeds = SeedRange { first, last: grade.run.fatal_seed.unwrap_or(last) };
                died.push(Death { test: grade.test.clone(), seeds });
            }
        }
        died
    }

    /// The grade of `test`, if it is a failure with a report.
    pub(crate) fn reportable(&self, test: Option<&Test>) -> Option<&Grade> {
        self.0.iter().find(|grade| test.is_some_and(|test| test.id == grade.test.id) && is_reportable(grade))
    }

    /// The total points awarded.
    pub(crate) fn points(&self) -> u32 {
        self.0.iter().map(Grade::points).sum()
    }

    /// The total points available, counting only tests that were able to check the servers.
    pub(crate) fn max_points(&self) -> u32 {
        self.0.iter().map(Grade::max_points).sum()
    }

    /// Saves the trace of each failed test for `cargo lab play`. A run that killed its process is rerun on demand.
    pub(crate) fn keep_traces(&self, kit: &Kit) -> Result<(), Error> {
        let mut failed = self.0.iter().filter(|grade| grade.class().is_some());
        failed.try_for_each(|grade| match grade.trace() {
            Some(trace) => traces::keep(kit, &grade.test, trace),
            None => traces::forget(kit, &grade.test),
        })
    }

    /// True if no test could check the servers.
    pub(crate) fn is_unchecked(&self) -> bool {
        !self.0.iter().any(Grade::is_judged)
    }

    /// The number of tests that could not check the servers, and their points.
    pub fn not_judged(&self) -> NotJudged {
        let of = || self.0.iter().filter(|grade| !grade.is_judged());
        NotJudged { tests: of().count(), points: of().map(|grade| grade.test.points).sum() }
    }
}

/// The tests that could not check the servers, because the scripted peers use the kit's messages whereas the servers
/// use custom ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotJudged {
    /// The number of tests.
    pub tests: usize,
    /// Their points, which count towards neither the score nor the maximum.
    pub points: u32,
}

impl NotJudged {
    /// Describes how many tests could not check the servers, and why; `None` if there are no such tests.
    pub fn describe(self) -> Option<String> {
        let NotJudged { tests, points } = self;
        let (word, are) = if tests == 1 { ("test", "is") } else { ("tests", "are") };
        let unit = if points == 1 { "point" } else { "points" };
        (tests > 0).then(|| {
            format!(
                "{tests} {word} worth {points} {unit} {are} not checked, because the servers use their own \
                 messages"
            )
        })
    }
}

/// True if the grade is a failure with a report beyond its summary.
pub(crate) fn is_reportable(grade: &Grade) -> bool {
    !grade.run.is_skipped
        && grade
            .failure()
            .is_some_and(|failure| !matches!(failure.class, Class::NotStarted | Class::NotJudged))
}

/// True if the failure of `grade` is shown before that of `other`.
pub(crate) fn comes_before(grade: &Grade, other: &Grade) -> bool {
    match (grade.failure(), other.failure()) {
        (Some(failure), Some(known)) => rank(grade, failure) < rank(other, known),
        _ => false,
    }
}

/// True if the failure of `grade` points to a source line and that of `other` does not, or else if it is a
/// checkpoint's and the other is not.
pub(crate) fn is_more_specific(grade: &Grade, other: &Grade) -> bool {
    let names_line =
        |grade: &Grade| grade.failure().is_some_and(|failure| failure.evidence == Evidence::Line);
    (names_line(grade), grade.test.is_checkpoint) > (names_line(other), other.test.is_checkpoint)
}

/// The sort key for showing failures. Those that point to a source line come first, then checkpoints in task order.
/// Plain failures come before races, and rule violations before timeouts.
pub(crate) fn rank<'a>(grade: &'a Grade, failure: &FailureReport) -> (bool, &'a str, u32, bool, Evidence) {
    let test = &grade.test;
    let is_race = grade.run.report.as_ref().is_some_and(|report| report.leads.is_in_races);
    let names_line = failure.evidence == Evidence::Line;
    (!names_line, test.stage(), test.due_task().unwrap_or(u32::MAX), is_race, failure.evidence)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    #[test]
    fn a_death_is_repeated_with_the_seeds_before_it_and_can_lose_its_verdict() {
        let test = sample_catalog().tests[0].clone();
        let run =
            TestRun { has_died: true, fatal_seed: Some(7), is_skipped: false, ..TestRun::skipped(&test) };
        let mut grades =
            Grades(vec![Grade { test, seeds: vec![SeedRange { first: 3, last: 20 }], run, partial: None }]);
        assert_eq!(grades.died()[0].seeds, SeedRange { first: 3, last: 7 });
        grades.0[0].withdraw_verdict("the machine may be the cause");
        assert_eq!((grades.0[0].class(), grades.0[0].has_verdict()), (Some(Class::KitFault), false));
    }
}
