//! Explains the verdict of `judge` in a short report. It never turns a pass into a failure, or a failure into a pass.
//!
//! A failed seed runs again, recorded, and then with fewer faults (`shrink.rs`). Further reruns (`reruns.rs`) tell the recorder which
//! variables and executed lines to add to the trace. `question.rs` asks `labtrace::analysis` about that trace, and `report.rs` adds
//! the rule and the commands to the answer.
//!
//! Recording a long run takes seconds. So `cargo lab` first asks only for verdicts, and repeats just the tests whose reports it
//! shows.

mod passing_run;
pub(crate) mod question;
pub(crate) mod report;
pub(crate) mod reruns;
mod shrink;

use std::borrow::Cow;
use std::iter;

use labgrading::format_ranges;
use labgrading::{FailureReport, Outcome, Test};
use labrpc::{Config, is_std_seeded};
use labtrace::TraceFile;
use labtrace::analysis::Analysis;
use labtrace::report::{Report, SectionKind};

use self::passing_run::{PassingRun, passing_run};
use self::question::analysis;
use self::report::{RunDetails, StoredFailure, report, trace_file};
use self::reruns::{diagnosed, is_inspectable, try_variation, wake_ups};
use self::shrink::{Attempt, Budget, shrink};
use crate::judge::Verdict;
use crate::judge::kit_panics;
use crate::judge::run::{RunSpec, SeedRun, record_seed};
use crate::rule;
use crate::violation::Violation;

/// How many times a run is repeated in search of a divergence or a failure.
const TRIES: usize = 5;

/// Explaining a run takes up to sixty times as long as the run itself. Beyond this many steps, that is over a second.
const QUICK_STEPS_MAX: u64 = 40_000;

/// The runs whose traces are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Traces {
    /// No traces; in addition, failures are neither shrunk nor explained.
    VerdictOnly,
    None,
    /// Like `Failures`, but a long run gets only its verdict, and a [brief](labtrace::report::Leads::is_brief) report.
    QuickFailures,
    /// Only the trace of a failing run.
    Failures,
    All,
}

/// Explains the verdicts of a test.
#[derive(Clone, Copy)]
pub(crate) struct Diagnoser<'a> {
    pub(crate) run: RunSpec<'a>,
    /// Appended to replay commands, so that they run the same code.
    pub(crate) replay_suffix: &'a str,
    pub(crate) traces: Traces,
    /// Called before a rerun that records variables. Without it, there is no such rerun.
    pub(crate) before_watching: Option<BeforeWatching<'a>>,
}

type BeforeWatching<'a> = &'a dyn Fn(&SeedRun, Decided);

/// The result of a seed, which must stand even if the rerun for its variables terminates the process.
#[derive(Clone)]
pub(crate) struct Decided {
    /// A failure's report has no events yet.
    pub(crate) explained: Explained,
    violation: Option<Violation>,
    replay_suffix: String,
}

/// An outcome, with the corresponding run's trace if traces were requested.
#[derive(Clone)]
pub(crate) struct Explained {
    pub(crate) outcome: Outcome,
    /// The report from which a failure's text was rendered.
    pub(crate) report: Option<Report>,
    pub(crate) trace: Option<TraceFile>,
}

impl Explained {
    pub(crate) fn passed() -> Explained {
        Explained { outcome: Outcome::Passed, report: None, trace: None }
    }

    /// The failure of a test that has panicked outside its runs, so that there is no seed to replay.
    pub(crate) fn outside_runs(test: &Test, violation: &Violation) -> Explained {
        let mut text = format!("FAIL {}  ({})\n", test.id, violation.rule.class);
        for line in violation.seen.lines() {
            text += &format!("  {line}\n");
        }
        if violation.rule == rule::KIT {
            text += &format!("  {}\n", kit_panics::NOT_YOUR_BUG);
        }
        Explained::failed(violation, Report::from_text(&text))
    }

    fn failed(violation: &Violation, report: Report) -> Explained {
        let failure = FailureReport {
            class: violation.rule.class,
            cause: violation.cause(),
            evidence: violation.shows(),
            summary: violation.summary(),
            report: report.to_string(),
        };
        Explained { outcome: Outcome::Failed(failure), report: Some(report), trace: None }
    }
}

impl Diagnoser<'_> {
    /// A run that has passed, although its test has not yet.
    pub(crate) fn passed(self, run: &SeedRun) -> Explained {
        Explained { trace: self.trace_of(run, self.replay_suffix, None), ..Explained::passed() }
    }

    /// Explains a `verdict`. The result of the `last` run goes to `after_seed`, with its trace. So the returned result has a
    /// trace only if it is of another run.
    pub(crate) fn explain(
        self,
        verdict: Verdict,
        last: &SeedRun,
        after_seed: impl FnOnce(Explained),
    ) -> Explained {
        let suffix = self.replay_suffix;
        let mut result = match verdict {
            Verdict::Passed => {
                // `Debug` code may run only once the whole test has passed.
                let watched = self.watched(last, None, suffix);
                self.passed(watched.as_ref().unwrap_or(last))
            }
            Verdict::Violated(violation) => self.violated(last, &violation),
            Verdict::NotRepeatable => self.not_repeatable(last.seed),
            Verdict::MedianExceeded(median) => {
                after_seed(self.passed(last));
                let recorded = record_seed(self.run, median.seed);
                return self.failed(&recorded, &median.located_in(&recorded), suffix);
            }
        };
        let trace = result.trace.take().or_else(|| self.trace_of(last, suffix, None));
        after_seed(Explained { outcome: result.outcome.clone(), report: None, trace });
        result
    }

    /// Reports a violation, with as much explanation as was asked for.
    fn violated(self, first: &SeedRun, violation: &Violation) -> Explained {
        if first.trace.is_some() {
            return self.failed(first, violation, self.replay_suffix);
        }
        let is_brief = self.traces == Traces::QuickFailures && first.steps > QUICK_STEPS_MAX;
        if !is_brief && self.traces != Traces::VerdictOnly {
            return self.rerun(first, violation);
        }
        let mut result = self.describe(first, violation, None, None, self.replay_suffix);
        if let Some(report) = &mut result.report {
            report.leads.is_brief = is_brief;
        }
        result
    }

    /// Reruns a failed seed with recording on, and builds the report. For a storm, the report shows only the faults
    /// needed to reproduce the failure.
    fn rerun(self, first: &SeedRun, violation: &Violation) -> Explained {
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
        let with_fewer = Diagnoser { run: RunSpec { keep: Some(&keep), ..self.run }, ..self };
        let shrunk = record_seed(with_fewer.run, first.seed);
        let suffix = format!("{}{}", keep_option(Some(&keep)), self.replay_suffix);
        match &shrunk.outcome {
            Err(violation) => with_fewer.failed(&shrunk, violation, &suffix),
            Ok(_) => self.failed(&again, violation, self.replay_suffix),
        }
    }

    /// Reports a failure that repeats, but whose recorded rerun has diverged.
    fn unrecordable(self, first: &SeedRun, violation: &Violation) -> Explained {
        const NOTE: &str = "this failure repeats, but the kit could not record it, because recording changed the run. \
            So this report has no code or events. Recording evaluates the arguments of log lines: if one draws a \
            random number or builds a `HashMap`, compute it before that line.";
        let mut report =
            self.describe(first, violation, None, None, self.replay_suffix).report.unwrap_or_default();
        // The debugger would show another run.
        report.sections.retain(|section| section.kind != SectionKind::Debug);
        report.add(SectionKind::Note, NOTE);
        Explained::failed(violation, report)
    }

    /// Reports a failure that did not replay identically; `again` is the rerun. The events come from a recorded run
    /// that also fails. If there is no such run, the report contains only the original violation.
    fn unreplayable(self, first: &SeedRun, violation: &Violation, again: SeedRun) -> Explained {
        const NOTE: &str = "this seed produces a different run each time, so a replay may pass. Replace `HashMap` and \
            `HashSet` with `BTreeMap` and `BTreeSet`, and take time and random numbers only from `labrpc`.";
        let mut runs =
            iter::once(again).chain(iter::repeat_with(|| record_seed(self.run, first.seed))).take(TRIES);
        let failing = runs.find_map(|run| Some((run.outcome.clone().err()?, run)));
        let (violation, run) =
            failing.as_ref().map_or((violation, first), |(violation, run)| (violation, run));
        let explained =
            self.describe(run, violation, self.analysis(run, violation), None, self.replay_suffix);
        let mut report = explained.report.unwrap_or_default();
        report.add(SectionKind::Note, NOTE);
        Explained { trace: explained.trace, ..Explained::failed(violation, report) }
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

    /// Reports a run that depends on something other than its seed. The report shows the first event that differs.
    pub(crate) fn not_repeatable(self, seed: u64) -> Explained {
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
    fn failed(self, recorded: &SeedRun, violation: &Violation, suffix: &str) -> Explained {
        let in_full = || {
            let mut recorded = Cow::Borrowed(recorded);
            if recorded.is_in_races && self.fails_without_stalls(&recorded, violation) {
                recorded.to_mut().is_in_races = false;
            }
            let recorded = &*recorded;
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
            Explained::failed(violation, report)
        })
    }

    /// True if a failure in a race phase is no race, because the same steps break the same rule if no thread stalls.
    fn fails_without_stalls(self, failed: &SeedRun, violation: &Violation) -> bool {
        let control = try_variation(RunSpec { skips_preemptions: true, ..self.run }, failed, None);
        control.outcome.is_err_and(|other| other.rule == violation.rule)
    }

    /// A recorded run with the findings of its diagnostic reruns, if any apply.
    fn watched(self, recorded: &SeedRun, violation: Option<&Violation>, suffix: &str) -> Option<SeedRun> {
        let is_repeatable = violation.is_none_or(|violation| violation.rule != rule::REPEATABLE);
        let before_watching = self
            .before_watching
            .filter(|_| is_repeatable && (is_inspectable(recorded) || !wake_ups(recorded).is_empty()))?;
        let explained = violation.map_or(Explained::passed(), |violation| {
            Explained::failed(
                violation,
                report(self.run.test, recorded.seed, violation, RunDetails::default(), suffix),
            )
        });
        before_watching(
            recorded,
            Decided { explained, violation: violation.cloned(), replay_suffix: suffix.into() },
        );
        let focus = violation.map_or(recorded.virtual_time, |violation| violation.at);
        Some(diagnosed(self.run, Config::new(recorded.seed), recorded.clone(), focus))
    }

    /// The result of a recorded run whose rerun terminates this process.
    pub(crate) fn without_variables(self, recorded: &SeedRun, decided: &Decided) -> Explained {
        let replay_suffix = &decided.replay_suffix;
        match &decided.violation {
            Some(violation) => Diagnoser { replay_suffix, ..self }.fatal(recorded, violation),
            None => Explained { trace: self.trace_of(recorded, replay_suffix, None), ..Explained::passed() },
        }
    }

    /// The report of a recorded run that terminates this process, and so cannot be compared with another run.
    pub(crate) fn fatal(self, recorded: &SeedRun, violation: &Violation) -> Explained {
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
    ) -> Explained {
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
        Explained {
            trace: self.trace_of(recorded, suffix, Some(stored)),
            ..Explained::failed(violation, report)
        }
    }

    /// The trace of a recorded run, if traces were requested.
    fn trace_of(self, recorded: &SeedRun, suffix: &str, failure: Option<StoredFailure>) -> Option<TraceFile> {
        match self.traces {
            Traces::QuickFailures | Traces::Failures | Traces::All => {
                trace_file(recorded, self.run.test, suffix, failure)
            }
            Traces::VerdictOnly | Traces::None => None,
        }
    }
}

/// The replay option that keeps only these faults of a storm.
pub(crate) fn keep_option(keep: Option<&[usize]>) -> String {
    match keep {
        None => String::new(),
        // Faults are counted from 1, so 0 keeps none.
        Some([]) => " --keep 0".into(),
        Some(keep) => format!(" --keep {}", format_ranges(keep)),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use labgrading::Catalog;

    use super::*;
    use crate::judge::run::run_seed;
    use crate::judge::scenario::Scenario;

    /// The report for a seed of which only these runs fail, counted from 0.
    fn report_if_failing(failing: &'static [usize]) -> String {
        let runs = AtomicUsize::new(0);
        let scenario = Scenario::script(0, move |_| {
            let run = runs.fetch_add(1, Ordering::Relaxed);
            if failing.contains(&run) {
                // Unlike `panic!`, this bypasses the process-wide hook that `kit_panics` tests.
                std::panic::resume_unwind(Box::new(format!("run-{run}")));
            }
        });
        let catalog = Catalog::load().unwrap();
        let run = RunSpec::new(&catalog.tests[0], &scenario);
        let diagnoser = Diagnoser { run, replay_suffix: "", traces: Traces::None, before_watching: None };
        let first = run_seed(run, 1);
        match diagnoser.unreplayable(&first, first.outcome.as_ref().unwrap_err(), record_seed(run, 1)).outcome
        {
            Outcome::Failed(failure) => failure.report,
            Outcome::Passed => panic!("a passing rerun must not hide the failure"),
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
