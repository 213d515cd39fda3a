//! Reports an excessive cost only once.

use std::cell::Cell;

use harness_core::Violation;

/// Remembers whether a cost has been reported. A cost that exceeds its limit tends to do so on every later event, and
/// a run keeps only the first violation of each rule, so describing the others would be wasted work.
#[derive(Clone, Debug, Default)]
pub(super) struct Reported(Cell<bool>);

impl Reported {
    /// Returns the violation on the first call, and `Ok` afterwards.
    pub(super) fn once(&self, violation: impl FnOnce() -> Violation) -> Result<(), Violation> {
        if self.0.replace(true) { Ok(()) } else { Err(violation()) }
    }
}
