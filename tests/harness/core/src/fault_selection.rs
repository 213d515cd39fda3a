//! Selects which faults of a storm are injected, so that a failure can be replayed with fewer.

use std::sync::Arc;

use parking_lot::Mutex;

/// The faults of a storm to inject, and their descriptions for the report.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultSelection {
    /// Their numbers, counted from 1; `None` keeps all.
    pub(crate) numbers: Option<Vec<usize>>,
    /// Written by the run: each fault with its number. Outlives the run.
    pub(crate) listed: Arc<Mutex<Vec<(usize, String)>>>,
}

impl FaultSelection {
    /// Adds faults to the list for the report.
    pub(crate) fn list(&self, faults: impl Iterator<Item = (usize, String)>) {
        let mut listed = self.listed.lock();
        listed.extend(faults);
        listed.sort();
    }

    /// True if the fault with this number is injected.
    pub(crate) fn has(&self, number: usize) -> bool {
        self.numbers.as_ref().is_none_or(|numbers| numbers.contains(&number))
    }
}
