//! A violation: a rule that a run has broken, with the evidence for the report.

use std::fmt::Display;
use std::time::Duration;

use labgrading::{Class, Evidence, Test, Warning};
use labrpc::Stuck;
use labtrace::analysis::Witness;

use crate::abbreviation::abbreviated;
use crate::nodes::{Nodes, ServerId};
use crate::rule::Rule;

/// A broken rule, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The rule.
    pub rule: Rule,
    /// The behaviour of a correct implementation.
    pub expected: String,
    /// The observed behaviour. Its first line opens a report.
    pub seen: String,
    /// The virtual time of the failure; zero means the end of the run.
    pub at: Duration,
    /// Additional evidence for the report.
    pub details: Box<Details>,
}

/// Evidence that only some violations have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The source line to blame, such as one that acquired a lock and never released it.
    pub line: Option<String>,
    /// The server that failed on its own, for example by panicking. Clients are numbered after the servers.
    pub by: Option<ServerId>,
    /// A one-line summary, if the first line of `seen` is not suitable.
    pub summary: Option<String>,
    /// True if the lines of `seen` are laid out in columns.
    pub is_laid_out: bool,
    /// What the violation is about. A report takes its events from the trace by this.
    pub witness: Option<Witness>,
    /// Another leader of the same term, and that term.
    pub rival: Option<(ServerId, u64)>,
}

impl Violation {
    /// Creates a violation without a timestamp. The timestamp is set when the violation ends the run.
    #[cold]
    pub fn new(rule: Rule, expected: impl Display, seen: impl Display) -> Violation {
        Violation {
            rule,
            expected: abbreviated(&expected.to_string()).into(),
            seen: abbreviated(&seen.to_string()).into(),
            at: Duration::ZERO,
            details: Box::default(),
        }
    }

    /// Attaches the source line to blame.
    pub fn at_line(self, line: Option<&str>) -> Violation {
        self.with(Details { line: line.map(str::to_owned), ..Details::default() })
    }

    /// Attaches the witness.
    #[doc(hidden)]
    pub fn about(mut self, witness: Witness) -> Violation {
        self.details.witness = Some(witness);
        self
    }

    /// Returns the violation with its details replaced.
    pub fn with(self, details: Details) -> Violation {
        Violation { details: Box::new(details), ..self }
    }

    /// Translates the violation's server names and numbers from the cluster on `nodes` to the global ones.
    pub(crate) fn on(mut self, nodes: Nodes) -> Violation {
        let Details { by, rival, .. } = &mut *self.details;
        by.iter_mut()
            .chain(rival.as_mut().map(|(server, _)| server))
            .for_each(|server| *server += nodes.offset);
        Violation { expected: nodes.renamed(&self.expected), seen: nodes.renamed(&self.seen), ..self }
    }

    /// The cause in a few words: the source line if there is one, otherwise the rule. Failures are grouped by it.
    pub(crate) fn cause(&self) -> String {
        self.details.line.clone().unwrap_or_else(|| self.rule.to_string())
    }

    /// A one-line summary of the failure.
    pub(crate) fn summary(&self) -> String {
        let first_line = || self.seen.lines().next().unwrap_or_default().to_owned();
        self.details.summary.clone().unwrap_or_else(first_line)
    }

    /// The violation as a warning from `test`, which does not own the rule.
    pub(crate) fn to_warning(&self, test: &Test, seed: u64) -> Warning {
        let owner = self.rule.charged_by(test.lab()).unwrap_or_default().to_owned();
        let rule_id = self.rule.id().map(String::from);
        Warning { rule: self.rule.to_string(), rule_id, owner, seed, seen: self.seen.clone() }
    }

    /// The kind of evidence. Reports with weaker evidence are shown later.
    pub(crate) fn shows(&self) -> Evidence {
        match self.rule.class {
            _ if self.details.line.is_some() => Evidence::Line,
            Class::Liveness | Class::Stuck if !self.rule.is_about_action() => Evidence::Silence,
            _ => Evidence::Act,
        }
    }
}

/// The source line that is blocking these threads. If one of them is waiting for a lock, this is the line at which
/// that lock was acquired; otherwise, it is the line at which the first thread is blocked.
pub fn blocking_line(waiting: &[Stuck]) -> Option<&str> {
    let taken = waiting.iter().filter_map(|stuck| stuck.holder.as_ref()).map(|holder| holder.line.as_str());
    // The order of the threads depends on the run, so take the minimum line.
    taken.min().or_else(|| waiting.first().map(|stuck| stuck.place.line.as_str()))
}
