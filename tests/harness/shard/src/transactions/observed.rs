//! The part of the call log that exists only in runs with transactions.

use std::cell::RefCell;

use super::attempts::{Attempts, Decisions};
use super::history::History;

/// What the harness has observed of a run's transactions.
pub(crate) struct Transactions {
    pub(super) history: RefCell<History>,
    pub(super) attempts: RefCell<Attempts>,
}

impl Transactions {
    pub(crate) fn new(decisions: Decisions) -> Transactions {
        Transactions { history: RefCell::default(), attempts: RefCell::new(Attempts::new(decisions)) }
    }

    /// The number of calls that have returned.
    pub(crate) fn n_returned(&self) -> usize {
        self.history.borrow().records.iter().filter(|record| record.returned.is_some()).count()
    }
}
