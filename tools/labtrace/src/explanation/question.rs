//! What the harness knows about a failure, from its rule and its check.

use crate::causal_history::FailurePoint;
use crate::groups::Group;
use crate::meaning::Subject;

/// How a violation shows, which decides what a report says about threads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Symptom {
    /// Threads probably have no part in it.
    #[default]
    Other,
    /// Something has not happened in time.
    Timeout,
    /// An operation has finished, but took too long.
    Latency,
    /// A service received messages in the wrong order.
    Misorder,
}

/// A failure to explain.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The group in which it occurred, if there are several.
    pub group: Option<Group>,
    /// When and where it occurred.
    pub moment: FailurePoint,
    /// What the rule is about, most relevant first; empty if that is not known.
    pub subjects: &'a [Subject],
    /// How it shows.
    pub symptom: Symptom,
    /// The number of source lines to aim for.
    pub source_lines: usize,
}

impl Question<'_> {
    /// True if the rule is about a service or its clients, so that Raft would only distract.
    pub fn is_above_raft(&self) -> bool {
        self.subjects.first().is_some_and(|subject| !subject.is_rafts())
    }
}
