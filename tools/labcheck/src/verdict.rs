//! The outcomes of a check: linearizable, illegal or undecided.

use std::fmt;

/// The verdict on a history. `W` is the type of the witness that proves a history illegal.
///
/// [`Verdict::Undecided`] is neither a pass nor a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict<W> {
    /// A linearization was found and verified by replaying it step by step.
    Linearizable,
    /// No linearization exists.
    Illegal(Box<W>),
    /// The check ended without a verdict.
    Undecided(Undecided),
}

/// Why a check ended without a verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Undecided {
    /// The search reached its [`Limits`].
    LimitReached {
        /// The number of steps taken.
        steps: u64,
    },
    /// A linearization was found, but replaying it did not reproduce the history. This is a bug in this
    /// crate: please report it with the history.
    NotCertified {
        /// Which operation was invalid, and why.
        reason: String,
    },
}

/// Search limits. They count steps and bytes, never seconds, so that verdicts do not depend on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of attempts to linearize an operation, across all keys. Each such step takes about a
    /// microsecond, or about ten microseconds if many long values overlap.
    pub steps: u64,
    /// The memory limit for each key's search, in bytes.
    pub bytes: u64,
}

impl<W> Verdict<W> {
    /// Returns true if the history is linearizable.
    pub fn is_linearizable(&self) -> bool {
        matches!(self, Verdict::Linearizable)
    }

    /// Returns true if the history is not linearizable.
    pub fn is_illegal(&self) -> bool {
        matches!(self, Verdict::Illegal(_))
    }

    /// Returns true if the check ended without a verdict.
    pub fn is_undecided(&self) -> bool {
        matches!(self, Verdict::Undecided(_))
    }

    /// Returns the proof if the history is illegal.
    pub fn witness(&self) -> Option<&W> {
        match self {
            Verdict::Illegal(witness) => Some(witness),
            _ => None,
        }
    }

    /// Converts the witness.
    pub(crate) fn map<V>(self, convert: impl FnOnce(W) -> V) -> Verdict<V> {
        match self {
            Verdict::Linearizable => Verdict::Linearizable,
            Verdict::Illegal(witness) => Verdict::Illegal(Box::new(convert(*witness))),
            Verdict::Undecided(reason) => Verdict::Undecided(reason),
        }
    }
}

impl Default for Limits {
    /// One million steps and 256 MiB.
    fn default() -> Limits {
        Limits { steps: 1_000_000, bytes: 256 << 20 }
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Undecided::LimitReached { steps } => {
                write!(formatter, "the search reached its limit after {steps} steps")
            }
            Undecided::NotCertified { reason } => {
                write!(
                    formatter,
                    "replaying the linearization failed ({reason}), which is a bug in the checker"
                )
            }
        }
    }
}
