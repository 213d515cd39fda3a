//! Finds the closest passing run: one that matches the failing run until shortly before the failure, and then makes
//! different random choices. The difference often reveals the bug.
//!
//! The seed stays the same, because with a different seed the runs would diverge at the first event.

use std::time::Duration;

use labgrading::Class;
use labrpc::{Config, Recording, Turn};
use labtrace::analysis::{Analysis, divergence};
use labtrace::report::{Row, Section, SectionKind};
use labtrace::{Line, in_columns, seconds};

use super::reruns::try_variation;
use crate::judge::run::{RunSpec, SeedRun, run_with};
use crate::judge::scenario::Style;
use crate::violation::Violation;

/// How long before the failure the other run may diverge, shortest first.
const BEFORE: [Duration; 9] = [
    Duration::from_millis(2),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(25),
    Duration::from_millis(60),
    Duration::from_millis(150),
    Duration::from_millis(400),
    Duration::from_secs(1),
    Duration::from_secs(3),
];

/// The number of continuations tried from each point.
const WAYS: u64 = 2;

/// No further runs are started once the total number of steps reaches this limit.
const STEPS_MAX: u64 = 2_000_000;

/// A passing run, and its first difference from the failing one.
#[derive(Clone, Debug)]
pub(crate) struct PassingRun {
    /// The runs are identical up to this time.
    from: Duration,
    /// The index of the diverging event in the failing run.
    pub(super) event: usize,
    /// The event in the failing run, and its counterpart in the passing run.
    events: [Line; 2],
}

impl PassingRun {
    const LABELS: [&str; 2] = ["failing", "passing"];

    pub(super) fn lines(&self) -> Vec<String> {
        PassingRun::LABELS
            .iter()
            .zip(in_columns(&self.events))
            .map(|(label, line)| format!("{label}  {line}"))
            .collect()
    }

    pub(super) fn section(&self) -> Section {
        let digits = self.events.iter().map(|line| seconds(line.at).len()).max().unwrap_or(0);
        let row = |(label, line): (&str, &Line)| {
            vec![label.into(), format!("{:>digits$}", seconds(line.at)), line.who.clone(), line.what.clone()]
        };
        let table = Row::Table(PassingRun::LABELS.into_iter().zip(&self.events).map(row).collect());
        let title = format!("with a passing run that is identical up to {}", seconds(self.from));
        Section::new(SectionKind::Compare, title, vec![table])
    }
}

/// Searches for the closest passing run. This applies only to safety violations, because other failures do not occur
/// at a definite point in time.
pub(super) fn passing_run(
    run: RunSpec<'_>,
    failed: &SeedRun,
    violation: &Violation,
    analysis: &Analysis,
) -> Option<PassingRun> {
    let trace = failed.trace.as_ref()?;
    if violation.rule.class != Class::Safety || run.scenario.style != Style::Cluster {
        return None;
    }
    let mut steps = failed.cost;
    for before in BEFORE.into_iter().take_while(|before| *before < violation.at) {
        let at = violation.at - before;
        for way in 1..=WAYS {
            if steps > STEPS_MAX {
                return None;
            }
            let other = try_variation(run, failed, Some(Turn { at, way }));
            steps += other.cost;
            let passed =
                other.outcome.ok().and_then(|_| record_diverging(run, failed.seed, Turn { at, way }).trace);
            if let Some((event, events)) =
                passed.and_then(|passed| divergence(trace, &passed, at, &analysis.events))
            {
                return Some(PassingRun { from: at, event, events });
            }
        }
    }
    None
}

/// Records a run that makes different random choices after a given point.
fn record_diverging(run: RunSpec<'_>, seed: u64, turn: Turn) -> SeedRun {
    run_with(run, Config { record: Recording::Details, turn: Some(turn), ..Config::new(seed) })
}
