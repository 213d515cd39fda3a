//! Selects which of a storm's faults are injected, so that a failure can be replayed with fewer faults.

use std::sync::Arc;

use parking_lot::Mutex;

/// The faults of a storm to inject, and their descriptions for the report.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultSelection {
    /// The numbers of the faults to inject, starting at 1; `None` injects all of them.
    pub(crate) numbers: Option<Vec<usize>>,
    /// Each fault's number and description. Filled in during the run, and still available after it ends.
    pub(crate) listed: Arc<Mutex<Vec<(usize, String)>>>,
}

impl FaultSelection {
    /// Adds a fault that has begun to the list for the report.
    pub(crate) fn list(&self, number: usize, description: String) {
        let mut listed = self.listed.lock();
        listed.push((number, description));
        listed.sort();
    }

    /// True if the fault with this number is injected.
    pub(crate) fn has(&self, number: usize) -> bool {
        self.numbers.as_ref().is_none_or(|numbers| numbers.contains(&number))
    }
}
