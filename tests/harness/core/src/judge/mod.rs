//! Runs a test on its seeds, and decides whether it passes. Nothing outside this module changes that decision.
//!
//! A test passes if:
//!
//! - no seed's run ends with a violation (`run.rs`), and none has a postponed one, or a tolerated one of a rule that this
//!   test owns;
//! - the runs that are repeated come out the same;
//! - no metric's median exceeds a limit that this test owns, if there are enough seeds to tell (`medians.rs`).
//!
//! `simulator_failure.rs` turns a panic or a deadlock into a violation, and `unwritten.rs` decides whether a `todo!` explains one.

pub(crate) mod kit_panics;
pub(crate) mod medians;
pub(crate) mod run;
pub(crate) mod scenario;
pub(crate) mod simulator_failure;
mod unwritten;

use std::collections::BTreeMap;

use labgrading::{SeedRange, Warning};
use labrpc::is_std_seeded;

use self::medians::{Exceeded, exceeded};
use self::run::{RunSpec, SeedRun, record_seed, run_seed};
use crate::rule;
use crate::violation::Violation;

/// To detect nondeterministic code, the first seed and every `REPEAT_EVERY`th seed after it are run twice if they pass.
const REPEAT_EVERY: u64 = 100;

/// How a test has ended.
pub(crate) enum Verdict {
    Passed,
    /// The last run has ended with this violation.
    Violated(Violation),
    /// A repeat of the last run has come out differently.
    NotRepeatable,
    /// Every seed has passed, but a median is too high.
    MedianExceeded(Exceeded),
}

#[derive(Clone, Copy)]
pub(crate) struct Judge<'a> {
    pub(crate) run: RunSpec<'a>,
    /// True for a replay. Its first run is recorded, because a failure such as an endless loop allows no second one.
    pub(crate) is_recorded: bool,
}

impl Judge<'_> {
    /// Runs seeds until one fails. Returns the verdict and the last run, or `None` if there are no seeds.
    ///
    /// `passed` gets each earlier run. `warn` gets the first violation of each rule that costs this run no points.
    pub(crate) fn judge(
        self,
        seeds: SeedRange,
        passed: &mut dyn FnMut(&SeedRun),
        warn: &mut dyn FnMut(Warning),
    ) -> Option<(Verdict, SeedRun)> {
        let test = self.run.test;
        let mut warned = Vec::new();
        let mut warn = |violation: &Violation, seed| {
            if !warned.contains(&violation.rule) {
                warned.push(violation.rule);
                warn(violation.to_warning(test, seed));
            }
        };
        let mut metrics: BTreeMap<String, Vec<(f64, u64)>> = BTreeMap::new();
        for seed in seeds.first..=seeds.last {
            let run = self.first_run(seed);
            for violation in run.warnings.iter().filter(|violation| !violation.rule.is_owned_by(test)) {
                warn(violation, seed);
            }
            let is_repeated = match run.outcome {
                Ok(_) => seed % REPEAT_EVERY == seeds.first % REPEAT_EVERY,
                Err(_) => run.trace.is_none(),
            };
            if is_repeated
                && is_std_seeded()
                && let Some(again) = diverging_repeat(self.run, &run)
            {
                return Some(match &again.outcome {
                    Err(fault) if fault.rule == rule::KIT => (Verdict::Violated(fault.clone()), again),
                    _ => (Verdict::NotRepeatable, run),
                });
            }
            let measured = match &run.outcome {
                Ok(measured) => measured,
                Err(violation) => return Some((Verdict::Violated(violation.clone()), run)),
            };
            for (name, value) in measured {
                metrics.entry(name.clone()).or_default().push((*value, seed));
            }
            if seed == seeds.last {
                let is_enough = seeds.count() >= medians::sample_min(test);
                let mut owned = None;
                for median in exceeded(test, &mut metrics) {
                    match (is_enough, median.violation.rule.is_owned_by(test)) {
                        (true, true) => owned = owned.or(Some(median)),
                        (true, false) => warn(&median.violation, median.seed),
                        (false, true) => warn(&median.without_verdict(), median.seed),
                        (false, false) => {}
                    }
                }
                return Some((owned.map_or(Verdict::Passed, Verdict::MedianExceeded), run));
            }
            passed(&run);
        }
        None
    }

    /// The plain run decides a seed. A recorded run that equals it takes its place.
    fn first_run(self, seed: u64) -> SeedRun {
        let recorded = self.is_recorded.then(|| record_seed(self.run, seed));
        let plain = run_seed(self.run, seed);
        let rule = |run: &SeedRun| run.outcome.as_ref().err().map(|violation| violation.rule);
        match recorded {
            Some(recorded) if recorded.trace_hash == plain.trace_hash && rule(&recorded) == rule(&plain) => {
                recorded
            }
            _ => plain,
        }
    }
}

/// Repeats `first` with a different memory layout. Returns the repeat if it comes out differently.
pub(crate) fn diverging_repeat(run: RunSpec<'_>, first: &SeedRun) -> Option<SeedRun> {
    let _in_the_way: Vec<Vec<u8>> = (1..64).map(|size| vec![0; size * 24]).collect();
    let again = run_seed(run, first.seed);
    (again.trace_hash != first.trace_hash).then_some(again)
}
