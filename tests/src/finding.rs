//! Findings: rules that a run has broken.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use labgrading::{Class, Evidence};
use labraft::{ServerId, Term};
use labrpc::{Stuck, World};
use parking_lot::Mutex;

use crate::ids::Nodes;
use crate::rule::Rule;

/// A broken rule, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The rule.
    pub rule: Rule,
    /// The behaviour of a correct Raft.
    pub expected: String,
    /// The observed behaviour. Its first line opens a report.
    pub seen: String,
    /// The virtual time of the failure; zero stands for the moment at which it ends the run.
    pub at: Duration,
    /// Further evidence, for the report.
    pub(crate) evidence: Box<Further>,
}

/// Evidence that only some findings have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Further {
    /// The line of source to blame, such as the one that took a lock and kept it.
    pub(crate) line: Option<String>,
    /// The server that failed on its own, such as by a panic.
    pub(crate) by: Option<ServerId>,
    /// The failure in one line, if the first line of `seen` does not say it.
    pub(crate) summary: Option<String>,
    /// True if the lines of `seen` are laid out in columns.
    pub(crate) is_laid_out: bool,
    /// The events that led to it, if the test can pick them better than the report.
    pub(crate) story: Tale,
    /// Another server that leads the same term, and the term.
    pub(crate) rival: Option<(ServerId, Term)>,
}

/// Events, as a report shows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tale {
    /// What they are about, unless it is the operations that the finding names.
    pub(crate) title: Option<String>,
    /// The lines of the report.
    pub(crate) lines: Vec<String>,
    /// The events by their places in the trace, each with its line without the time.
    pub(crate) told: Vec<(usize, String)>,
}

/// The place where a run leaves its finding. It outlives the run.
pub(crate) type Findings = Arc<Mutex<Option<Finding>>>;

/// Ends the run with a finding. If there are several, the first one counts.
pub(crate) fn end_run(world: &World, findings: &Findings, finding: Finding) -> ! {
    let summary = finding.seen.clone();
    let at = if finding.at.is_zero() { world.now() } else { finding.at };
    findings.lock().get_or_insert(Finding { at, ..finding });
    world.fail(summary)
}

impl Finding {
    /// A finding without a time: it gets the time at which it ends the run.
    #[cold]
    pub fn new(rule: Rule, expected: impl Display, seen: impl Display) -> Finding {
        Finding {
            rule,
            expected: expected.to_string(),
            seen: seen.to_string(),
            at: Duration::ZERO,
            evidence: Box::default(),
        }
    }

    /// The same finding, with the line of source that is to blame.
    pub(crate) fn at_line(self, line: Option<&str>) -> Finding {
        self.with(Further { line: line.map(str::to_owned), ..Further::default() })
    }

    /// The same finding, with further evidence in place of any that it had.
    pub(crate) fn with(self, further: Further) -> Finding {
        Finding { evidence: Box::new(further), ..self }
    }

    /// The same finding about the cluster on `nodes`, with the names and numbers that its servers have in the world.
    pub(crate) fn on(mut self, nodes: Nodes) -> Finding {
        let Further { by, rival, .. } = &mut *self.evidence;
        by.iter_mut()
            .chain(rival.as_mut().map(|(server, _)| server))
            .for_each(|server| *server += nodes.offset);
        Finding { expected: nodes.renamed(&self.expected), seen: nodes.renamed(&self.seen), ..self }
    }

    /// The cause in a few words. Two findings have the same one if they name the same line of source or, if
    /// one of them names none, break the same rule.
    pub(crate) fn cause(&self) -> String {
        self.evidence.line.clone().unwrap_or_else(|| self.rule.to_string())
    }

    /// The first line of what was seen.
    pub(crate) fn summary(&self) -> String {
        let first_line = || self.seen.lines().next().unwrap_or_default().to_owned();
        self.evidence.summary.clone().unwrap_or_else(first_line)
    }

    /// What the finding shows. The less it shows, the later its report comes.
    pub(crate) fn shows(&self) -> Evidence {
        match self.rule.class {
            _ if self.evidence.line.is_some() => Evidence::Line,
            Class::Liveness | Class::Stuck => Evidence::Silence,
            _ => Evidence::Act,
        }
    }
}

/// The line of source that keeps these threads waiting: where the lock was taken that one of them waits for.
/// If none waits for a lock, the line at which the first of them waits.
pub(crate) fn line_in_the_way(waiting: &[Stuck]) -> Option<&str> {
    let taken = waiting.iter().filter_map(|stuck| stuck.holder.as_ref()).map(|holder| holder.line.as_str());
    // Threads are listed in an order that depends on the run. The least line does not.
    taken.min().or_else(|| waiting.first().map(|stuck| stuck.place.line.as_str()))
}
