//! Grades a test: `judge` decides, and `diagnosis` then explains.

use labgrading::{SeedRange, Warning};

use crate::diagnosis::{Diagnoser, Explained, Traces};
use crate::judge::Judge;
use crate::judge::run::SeedRun;

/// Passes the result of each seed to `after_seed`, and the first violation of each rule that another test owns to `warn`.
pub(super) fn grade(
    diagnoser: Diagnoser<'_>,
    seeds: SeedRange,
    after_seed: &mut dyn FnMut(&SeedRun, Explained),
    warn: &mut dyn FnMut(Warning),
) -> Explained {
    let judge = Judge { run: diagnoser.run, is_recorded: diagnoser.traces == Traces::All };
    match judge.judge(seeds, &mut |run| after_seed(run, diagnoser.passed(run)), warn) {
        Some((verdict, last)) => diagnoser.explain(verdict, &last, |result| after_seed(&last, result)),
        None => Explained::passed(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labgrading::{Catalog, Outcome};
    use labrpc::is_std_seeded;

    use super::*;
    use crate::judge::run::RunSpec;
    use crate::judge::scenario::Scenario;
    use crate::rule;

    /// The report for a seed that sleeps for longer if it is recorded, and fails if `fails(is_recorded)`.
    fn report_if_recording_changes_the_run(traces: Traces, fails: fn(bool) -> bool) -> String {
        let scenario = Scenario::script(0, move |context| {
            let is_recorded = context.world().is_recording();
            labrpc::thread::sleep(Duration::from_millis(if is_recorded { 2 } else { 1 }));
            if fails(is_recorded) {
                context.fail(rule::ONE_VOTE, "one vote", "two votes");
            }
        });
        let catalog = Catalog::load().unwrap();
        let run = RunSpec::new(&catalog.tests[0], &scenario);
        let diagnoser = Diagnoser { run, replay_suffix: "", traces, before_watching: None };
        match grade(diagnoser, SeedRange { first: 1, last: 1 }, &mut |_, _| {}, &mut |_| {}).outcome {
            Outcome::Failed(failure) => failure.report,
            Outcome::Passed => String::new(),
        }
    }

    #[test]
    fn a_failure_that_recording_changes_keeps_its_violation() {
        for traces in [Traces::Failures, Traces::All] {
            let report = report_if_recording_changes_the_run(traces, |is_recorded| !is_recorded);
            assert!(report.contains("two votes") && !report.contains("diverged"), "{report}");
            assert_eq!(report.contains("could not record"), is_std_seeded(), "{report}");
            assert_eq!(report_if_recording_changes_the_run(traces, |_| false), "");
        }
    }
}
