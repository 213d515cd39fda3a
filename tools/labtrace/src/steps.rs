//! The steps of traced code, with their values and call stacks. Only a diagnostic rerun records them.
//!
//! A long run has too many, so [`crate::analysis::select`] chooses some from the first recording.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use crate::syntax::{StatementKind, Syntax};

/// An activation keeps at most this many steps: the first and the last.
pub const STEPS_MAX: usize = 2_000;

/// The number of threads through which an activation is followed back to the one that prompted it.
pub(crate) const TRIGGERS_MAX: usize = 3;

/// An expression or a binding whose value is recorded. It has no source text, apart from a variable's name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Site {
    pub kind: SiteKind,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The line and the column at which it begins, and those after its end. All count from 1, and columns in characters.
    pub span: [usize; 4],
    /// True for a condition that stands under a `!`. Its span and its value leave that out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_negated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SiteKind {
    Argument,
    Local,
    /// A part of a condition, or a pattern that may fail to match. Its value is `true` or `false`.
    Condition,
    /// One side of a comparison.
    Operand,
    /// The pattern of an arm, which has a value only if that arm was taken.
    Arm,
    /// The key of an element of the state. Only traces of commit 0418c989 have it.
    Key,
}

/// The index of a site, and the `Debug` text of its value.
pub type Value = (usize, Arc<str>);

/// One call of a function or a closure.
#[derive(Debug, Default)]
pub struct Frame {
    pub function: usize,
    pub is_closure: bool,
    pub first_statement: usize,
    /// The innermost traced caller, and the statement that it is running.
    pub caller: Option<(Arc<Frame>, usize)>,
    pub arguments: Vec<Value>,
}

/// One execution of a statement. A statement that contains others may have a further step after them.
#[derive(Clone, Debug)]
pub struct Step {
    pub statement: usize,
    pub frame: Arc<Frame>,
    /// True if it only records a value of a statement that began earlier.
    pub is_resumed: bool,
    /// The number of probes that its activation had passed.
    pub probe: usize,
    /// When it began.
    pub at: Duration,
    /// The number of events before it, including dropped ones.
    pub after: usize,
    pub values: Vec<Value>,
}

/// The steps of an activation.
#[derive(Clone, Debug, Default)]
pub struct Steps {
    pub list: Vec<Step>,
    /// The number of steps that are missing after the first half of [`STEPS_MAX`].
    pub omitted: usize,
}

/// Where a thread was when it panicked.
#[derive(Clone, Copy, Debug)]
pub struct Panic {
    pub at: Duration,
    pub activation: usize,
    /// `None` unless steps were recorded.
    pub step: Option<usize>,
}

impl Step {
    /// Its frame and those above it, innermost first.
    pub(crate) fn stack(&self) -> impl Iterator<Item = &Arc<Frame>> {
        std::iter::once(&self.frame).chain(self.frame.callers().map(|(caller, _)| caller))
    }

    /// True if it belongs to this call itself.
    pub(crate) fn is_in(&self, frame: &Arc<Frame>) -> bool {
        Arc::ptr_eq(&self.frame, frame)
    }

    /// True if it belongs to this call, or to one that it has made.
    pub(crate) fn is_within(&self, frame: &Arc<Frame>) -> bool {
        self.stack().any(|other| Arc::ptr_eq(other, frame))
    }
}

impl Frame {
    /// The frames above this one, innermost first, each with the statement that it is running.
    pub(crate) fn callers(&self) -> impl Iterator<Item = &(Arc<Frame>, usize)> {
        std::iter::successors(self.caller.as_ref(), |(frame, _)| frame.caller.as_ref())
    }
}
