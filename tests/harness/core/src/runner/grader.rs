//! Grades a test across its seeds: finds a failing run and explains it in a short report.

use std::collections::BTreeMap;
use std::iter;

use labgrading::internal::format_ranges;
use labgrading::{FailureReport, Outcome, SeedRange, Warning};
use labrpc::{Config, is_std_seeded};
use labtrace::TraceFile;
use labtrace::analysis::Analysis;
use labtrace::report::{Report, SectionKind};

use super::kit_panics;
use super::medians::exceeded;
use super::passing_run::{PassingRun, passing_run};
use super::question::analysis;
use super::report::{RunDetails, StoredFailure, report};
use super::reruns::{diagnosed, wake_ups};
use super::run::{RunSpec, SeedRun, record_seed, run_seed, try_variation};
use super::shrink::{Attempt, Budget, shrink};
use crate::rule::{self, Rule};
use crate::violation::Violation;

/// To detect nondeterministic code, the first seed and every `REPEAT_EVERY`th seed after it are run twice if they
/// pass.
const REPEAT_EVERY: u64 = 100;

/// How many times a run is repeated in search of a divergence or a failure.
const TRIES: usize = 5;

/// Explaining a run takes up to sixty times as long as the run itself. Beyond this many steps, that is over a second.
const QUICK_STEPS_MAX: u64 = 40_000;

/// The runs whose traces are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traces {
    /// No traces; in addition, failures are neither shrunk nor explained.
    VerdictOnly,
    None,
    /// Like `Failures`, but a long run gets only its verdict, and a [brief](labtrace::report::Leads::is_brief) report.
    QuickFailures,
    /// Only the trace of a failing run.
    Failures,
    All,
}

/// Grades a test.
#[derive(Clone, Copy)]
pub(super) struct Grader<'a> {
    pub(super) run: RunSpec<'a>,
    /// Appended to replay commands, so that they run the same code.
    pub(super) replay_suffix: &'a str,
    pub(super) traces: Traces,
    /// Called before a rerun that records variables. Without it, there is no such rerun.
    pub(super) before_watching: Option<BeforeWatching<'a>>,
}

type BeforeWatching<'a> = &'a dyn Fn(&SeedRun, Decided);

/// The result of a seed, which must stand even if the rerun for its variables terminates the process.
#[derive(Clone)]
pub(super) struct Decided {
    /// A failure's report has no events yet.
    pub(super) judged: Judged,
    violation: Option<Violation>,
    replay_suffix: String,
}

/// An outcome, with the corresponding run's trace if traces were requested.
#[derive(Clone)]
pub(super) struct Judged {
    pub(super) outcome: Outcome,
    /// The report from which a failure's text was rendered.
    pub(super) report: Option<Report>,
    pub(super) trace: Option<TraceFile>,
}

impl Judged {
    fn passed() -> Judged {
        Judged { outcome: Outcome::Passed, report: None, trace: None }
    }

    fn failed(violation: &Violation, report: Report) -> Judged {
        let failure = FailureReport {
            class: violation.rule.class,
            cause: violation.cause(),
            evidence: violation.shows(),
            summary: violation.summary(),
            report: report.to_string(),
        };
        Judged { outcome: Outcome::Failed(failure), report: Some(report), trace: None }
    }
}

impl Grader<'_> {
    /// Runs seeds until one fails, and checks the metrics over all of them. Passes each run to `after_seed`. The
    /// overall outcome includes a trace only if `after_seed` has not already received it. Passes the first violation
    /// of each rule that another test owns to `warn`.
    pub(super) fn grade(
        self,
        seeds: SeedRange,
        after_seed: &mut dyn FnMut(&SeedRun, Judged),
        warn: &mut dyn FnMut(Warning, Rule),
    ) -> Judged {
        let test = self.run.test;
        let mut warned = Vec::new();
        let mut warn = |violation: &Violation, seed| {
            if !violation.rule.is_owned_by(test) && !warned.contains(&violation.rule) {
                warned.push(violation.rule);
                warn(violation.to_warning(test, seed), violation.rule);
            }
        };
        let mut metrics: BTreeMap<String, Vec<(f64, u64)>> = BTreeMap::new();
        for seed in seeds.first..=seeds.last {
            let seed_run = self.first_run(seed);
            let is_recorded = seed_run.trace.is_some();
            seed_run.warnings.iter().for_each(|violation| warn(violation, seed));
            let Judged { outcome, report, trace } = match &seed_run.outcome {
                Ok(measured) => {
                    for (name, value) in measured {
                        metrics.entry(name.clone()).or_default().push((*value, seed));
                    }
                    if is_std_seeded() && seed % REPEAT_EVERY == seeds.first % REPEAT_EVERY {
                        self.check_repeatable(&seed_run)
                    } else {
                        Judged::passed()
                    }
                }
                Err(violation) if is_recorded => self.failed(&seed_run, violation, self.replay_suffix),
                Err(violation) if self.traces == Traces::VerdictOnly => self.verdict(&seed_run, violation),
                Err(violation)
                    if self.traces == Traces::QuickFailures && seed_run.steps > QUICK_STEPS_MAX =>
                {
                    let mut judged = self.verdict(&seed_run, violation);
                    judged.report.iter_mut().for_each(|report| report.leads.is_brief = true);
                    judged
                }
                Err(violation) => self.explain(&seed_run, violation),
            };
            let trace = trace.or_else(|| {
                let suffix = self.replay_suffix;
                // `Debug` code may run only once the whole test has passed.
                let has_passed = is_recorded
                    && outcome == Outcome::Passed
                    && seed == seeds.last
                    && exceeded(test, &mut metrics)
                        .iter()
                        .all(|median| !median.violation.rule.is_owned_by(test));
                let watched = has_passed.then(|| self.watched(&seed_run, None, suffix)).flatten();
                self.trace_of(watched.as_ref().unwrap_or(&seed_run), suffix, None)
            });
            after_seed(&seed_run, Judged { outcome: outcome.clone(), report: None, trace });
            if outcome != Outcome::Passed {
                return Judged { outcome, report, trace: None };
            }
        }
        let exceeded = exceeded(test, &mut metrics);
        exceeded.iter().for_each(|median| warn(&median.violation, median.seed));
        let Some(median) = exceeded.into_iter().find(|median| median.violation.rule.is_owned_by(test)) else {
            return Judged::passed();
        };
        let recorded = record_seed(self.run, median.seed);
        self.failed(&recorded, &median.located_in(&recorded), self.replay_suffix)
    }

    /// The run that decides a seed. It is recorded if all traces are wanted, unless recording makes it pass in another way.
    fn first_run(self, seed: u64) -> SeedRun {
        if self.traces != Traces::All {
            return run_seed(self.run, seed);
        }
        let recorded = record_seed(self.run, seed);
        if recorded.outcome.is_err() {
            return recorded;
        }
        let plain = run_seed(self.run, seed);
        if plain.trace_hash == recorded.trace_hash { recorded } else { plain }
    }

    /// Reruns a failed seed, and reports the violation without the events that led to it.
    fn verdict(self, first: &SeedRun, violation: &Violation) -> Judged {
        if is_std_seeded() && run_seed(self.run, first.seed).trace_hash != first.trace_hash {
            return self.not_repeatable(first.seed);
        }
        self.describe(first, violation, None, None, self.replay_suffix)
    }

    /// Reruns a failed seed with recording on, and builds the report. For a storm, the report shows only the faults
    /// needed to reproduce the failure.
    fn explain(self, first: &SeedRun, violation: &Violation) -> Judged {
        let again = record_seed(self.run, first.seed);
        if again.trace_hash != first.trace_hash {
            return match is_std_seeded() {
                true => self.unrecordable(first, violation),
                false => self.unreplayable(first, violation, again),
            };
        }
        // Both runs ended with the same violation, but only the recorded one shows what led to it.
        let violation = again.outcome.as_ref().err().unwrap_or(violation);
        let total = first.faults.len();
        let keep = self.needed_faults(first, violation);
        if self.run.keep.is_some() || keep.len() == total {
            return self.failed(&again, violation, self.replay_suffix);
        }
        let with_fewer = Grader { run: RunSpec { keep: Some(&keep), ..self.run }, ..self };
        let shrunk = record_seed(with_fewer.run, first.seed);
        let suffix = format!("{}{}", keep_option(Some(&keep)), self.replay_suffix);
        match &shrunk.outcome {
            Err(violation) => with_fewer.failed(&shrunk, violation, &suffix),
            Ok(_) => self.failed(&again, violation, self.replay_suffix),
        }
    }

    /// Reports a failure whose recorded rerun has diverged. If an unrecorded one diverges too, the report says only that,
    /// because nothing else about the run is reliable.
    fn unrecordable(self, first: &SeedRun, violation: &Violation) -> Judged {
        const NOTE: &str = "this failure repeats, but the kit could not record it, because recording changed the run. \
            So this report has no code or events. Recording evaluates the arguments of log lines: if one draws a \
            random number or builds a `HashMap`, compute it before that line.";
        if run_seed(self.run, first.seed).trace_hash != first.trace_hash {
            return self.not_repeatable(first.seed);
        }
        let mut report =
            self.describe(first, violation, None, None, self.replay_suffix).report.unwrap_or_default();
        // The debugger would show another run.
        report.sections.retain(|section| section.kind != SectionKind::Debug);
        report.add(SectionKind::Note, NOTE);
        Judged::failed(violation, report)
    }

    /// Reports a failure that did not replay identically; `again` is the rerun. The events come from a recorded run
    /// that also fails. If there is no such run, the report contains only the original violation.
    fn unreplayable(self, first: &SeedRun, violation: &Violation, again: SeedRun) -> Judged {
        const NOTE: &str = "this seed produces a different run each time, so a replay may pass. Replace `HashMap` and \
            `HashSet` with `BTreeMap` and `BTreeSet`, and take time and random numbers only from `labrpc`.";
        let mut runs =
            iter::once(again).chain(iter::repeat_with(|| record_seed(self.run, first.seed))).take(TRIES);
        let failing = runs.find_map(|run| Some((run.outcome.clone().err()?, run)));
        let (violation, run) =
            failing.as_ref().map_or((violation, first), |(violation, run)| (violation, run));
        let judged = self.describe(run, violation, self.analysis(run, violation), None, self.replay_suffix);
        let mut report = judged.report.unwrap_or_default();
        report.add(SectionKind::Note, NOTE);
        Judged { trace: judged.trace, ..Judged::failed(violation, report) }
    }

    /// The storm faults needed to violate the same rule again, minimized as far as the budget allows.
    fn needed_faults(self, first: &SeedRun, violation: &Violation) -> Vec<usize> {
        let faults = first.faults.iter().map(|(number, _)| *number).collect();
        let budget =
            if self.run.scenario.style.is_script() { Budget::OF_A_MODEL } else { Budget::OF_A_FAILURE };
        // The first run counts, so that one which has exhausted its steps is not repeated.
        let budget = Budget { steps: budget.steps.saturating_sub(first.cost), ..budget };
        shrink(faults, budget, |plan| {
            let SeedRun { outcome, cost, .. } =
                try_variation(RunSpec { keep: Some(plan), ..self.run }, first, None);
            let is_alike = |other: Violation| other.rule == violation.rule;
            Attempt { fails_alike: outcome.is_err_and(is_alike), steps: cost }
        })
    }

    /// Repeats a passing run with a different memory layout. Fails the seed if the second run diverges.
    pub(super) fn check_repeatable(self, first: &SeedRun) -> Judged {
        let _in_the_way: Vec<Vec<u8>> = (1..64).map(|size| vec![0; size * 24]).collect();
        let again = run_seed(self.run, first.seed);
        if again.trace_hash == first.trace_hash { Judged::passed() } else { self.not_repeatable(first.seed) }
    }

    /// Reports a run that depends on something other than its seed. The report shows the first event that differs.
    fn not_repeatable(self, seed: u64) -> Judged {
        let first = record_seed(self.run, seed);
        let rows =
            |seed_run: &SeedRun| seed_run.trace.as_ref().map(labtrace::Trace::lines).unwrap_or_default();
        let expected = rows(&first);
        let mut seen = String::from("a repeat of the same seed diverged");
        for _ in 0..TRIES {
            let again = rows(&record_seed(self.run, seed));
            let differs = expected.iter().zip(&again).position(|(first, again)| first != again);
            if let Some(index) = differs {
                seen.push_str(&format!(
                    "; the first event that differs:\n  {}\n  {}",
                    expected[index], again[index]
                ));
                break;
            }
        }
        let violation = Violation {
            at: first.virtual_time,
            ..Violation::new(
                rule::REPEATABLE,
                "the same events on every run of the seed; look for HashMap iteration order, ordering by \
                 address, the real clock, a real thread, a static, or random numbers from the operating system \
                 (the crates `rand`, `getrandom` and `fastrand` use them; `labrpc::rng` does not)",
                seen,
            )
        };
        self.failed(&first, &violation, self.replay_suffix)
    }

    /// Builds the report for a recorded run that failed. If the kit panics while building it, returns a shorter
    /// report with a note.
    fn failed(self, recorded: &SeedRun, violation: &Violation, suffix: &str) -> Judged {
        let in_full = || {
            let watched = self.watched(recorded, Some(violation), suffix);
            let recorded = watched.as_ref().unwrap_or(recorded);
            let analysis = self.analysis(recorded, violation);
            // Variables say more than a comparison, and no run may follow one that has called `Debug`.
            let unwatched = analysis.as_ref().filter(|_| watched.is_none());
            let passing_run = unwatched.and_then(|it| passing_run(self.run, recorded, violation, it));
            self.describe(recorded, violation, analysis, passing_run, suffix)
        };
        kit_panics::caught(in_full).unwrap_or_else(|fault| {
            let mut report = report(self.run.test, recorded.seed, violation, RunDetails::default(), suffix);
            report.add(SectionKind::Note, format!("the kit failed while collecting the events, at {fault}"));
            Judged::failed(violation, report)
        })
    }

    /// A recorded run with the findings of its diagnostic reruns, if any apply.
    fn watched(self, recorded: &SeedRun, violation: Option<&Violation>, suffix: &str) -> Option<SeedRun> {
        let is_repeatable = violation.is_none_or(|violation| violation.rule != rule::REPEATABLE);
        let before_watching = self
            .before_watching
            .filter(|_| is_repeatable && (recorded.is_inspectable() || !wake_ups(recorded).is_empty()))?;
        let judged = violation.map_or(Judged::passed(), |violation| {
            Judged::failed(
                violation,
                report(self.run.test, recorded.seed, violation, RunDetails::default(), suffix),
            )
        });
        before_watching(
            recorded,
            Decided { judged, violation: violation.cloned(), replay_suffix: suffix.into() },
        );
        let focus = violation.map_or(recorded.virtual_time, |violation| violation.at);
        Some(diagnosed(self.run, Config::new(recorded.seed), recorded.clone(), focus))
    }

    /// The result of a recorded run whose rerun terminates this process.
    pub(super) fn without_variables(self, recorded: &SeedRun, decided: &Decided) -> Judged {
        let replay_suffix = &decided.replay_suffix;
        match &decided.violation {
            Some(violation) => Grader { replay_suffix, ..self }.fatal(recorded, violation),
            None => Judged { trace: self.trace_of(recorded, replay_suffix, None), ..Judged::passed() },
        }
    }

    /// The report of a recorded run that terminates this process, and so cannot be compared with another run.
    pub(super) fn fatal(self, recorded: &SeedRun, violation: &Violation) -> Judged {
        self.describe(recorded, violation, self.analysis(recorded, violation), None, self.replay_suffix)
    }

    fn analysis(self, recorded: &SeedRun, violation: &Violation) -> Option<Analysis> {
        let trace = recorded.trace.as_ref()?;
        Some(analysis(violation, trace, self.run.scenario.style.is_script()))
    }

    fn describe(
        self,
        recorded: &SeedRun,
        violation: &Violation,
        analysis: Option<Analysis>,
        passing_run: Option<PassingRun>,
        suffix: &str,
    ) -> Judged {
        let details = RunDetails {
            is_scripted: self.run.scenario.style.is_script(),
            is_in_setup: recorded.is_in_setup,
            is_in_races: recorded.is_in_races,
            is_self_deadlock: recorded.is_self_deadlock,
            has_variables: recorded.trace.as_ref().is_some_and(labtrace::Trace::has_updates),
            faults: &recorded.faults,
            warnings: &recorded.warnings,
            analysis: analysis.as_ref(),
            passing_run: passing_run.as_ref(),
        };
        let report = report(self.run.test, recorded.seed, violation, details, suffix);
        let stored = StoredFailure::new(violation, report.clone(), details);
        Judged { trace: self.trace_of(recorded, suffix, Some(stored)), ..Judged::failed(violation, report) }
    }

    /// The trace of a recorded run, if traces were requested.
    fn trace_of(self, recorded: &SeedRun, suffix: &str, failure: Option<StoredFailure>) -> Option<TraceFile> {
        match self.traces {
            Traces::QuickFailures | Traces::Failures | Traces::All => {
                recorded.trace_file(self.run.test, suffix, failure)
            }
            Traces::VerdictOnly | Traces::None => None,
        }
    }
}

/// The replay option that keeps only these faults of a storm.
pub(super) fn keep_option(keep: Option<&[usize]>) -> String {
    match keep {
        None => String::new(),
        // Faults are counted from 1, so 0 keeps none.
        Some([]) => " --keep 0".into(),
        Some(keep) => format!(" --keep {}", format_ranges(keep)),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use labgrading::{Catalog, Scope};

    use super::*;
    use crate::recorder::Decoder;
    use crate::runner::scenario::{Scenario, Servers, Style};

    /// The report for a seed of which only these runs fail, counted from 0.
    fn report_if_failing(failing: &'static [usize]) -> String {
        let runs = AtomicUsize::new(0);
        let scenario = Scenario {
            servers: Servers::Always(0),
            style: Style::Script,
            scope: Scope::Disk,
            decoder: &Decoder::NONE,
            missing: None,
            body: Arc::new(move |_| {
                let run = runs.fetch_add(1, Ordering::Relaxed);
                if failing.contains(&run) {
                    // Unlike `panic!`, this bypasses the process-wide hook that `kit_panics` tests.
                    std::panic::resume_unwind(Box::new(format!("run-{run}")));
                }
            }),
        };
        let catalog = Catalog::load().unwrap();
        let run = RunSpec::new(&catalog.tests[0], &scenario);
        let grader = Grader { run, replay_suffix: "", traces: Traces::None, before_watching: None };
        let first = run_seed(run, 1);
        match grader.unreplayable(&first, first.outcome.as_ref().unwrap_err(), record_seed(run, 1)).outcome {
            Outcome::Failed(failure) => failure.report,
            Outcome::Passed => panic!("a passing rerun must not hide the failure"),
        }
    }

    /// The report for a seed that sleeps for longer if it is recorded, and fails if `fails(is_recorded)`.
    fn report_if_recording_changes_the_run(traces: Traces, fails: fn(bool) -> bool) -> String {
        let scenario = Scenario {
            servers: Servers::Always(0),
            style: Style::Script,
            scope: Scope::Disk,
            decoder: &Decoder::NONE,
            missing: None,
            body: Arc::new(move |context| {
                let is_recorded = context.world().is_recording();
                labrpc::thread::sleep(Duration::from_millis(if is_recorded { 2 } else { 1 }));
                if fails(is_recorded) {
                    context.fail(rule::ONE_VOTE, "one vote", "two votes");
                }
            }),
        };
        let catalog = Catalog::load().unwrap();
        let run = RunSpec::new(&catalog.tests[0], &scenario);
        let grader = Grader { run, replay_suffix: "", traces, before_watching: None };
        match grader.grade(SeedRange { first: 1, last: 1 }, &mut |_, _| {}, &mut |_, _| {}).outcome {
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

    #[test]
    fn an_unreplayable_failure_is_reported_from_a_failing_rerun_or_else_from_the_first_run() {
        for (failing, reported) in [(&[0, 3][..], "run-3"), (&[0], "run-0")] {
            let report = report_if_failing(failing);
            assert!(report.contains(reported) && report.contains("a different run each time"), "{report}");
        }
    }
}
