//! The transactions of a history.

use std::hash::{BuildHasherDefault, DefaultHasher};

/// One step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Adds an element to the end of a list.
    Append {
        /// The list's key.
        key: String,
        /// The element, which should be unique among the appends to this key.
        element: String,
    },
    /// Reads a whole list, including the transaction's own earlier appends.
    Read {
        /// The key of the list.
        key: String,
        /// The result. It is ignored unless the transaction committed.
        elements: Vec<String>,
    },
}

/// The outcome of a transaction, as its client saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It took effect.
    Committed,
    /// It did not take effect.
    Aborted,
    /// It may have taken effect at any time after its invocation. It counts only if one of its elements was read.
    Unknown,
}

/// A transaction. Its invocation and completion are positions in one total order of events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The operations, in program order.
    pub operations: Vec<Operation>,
    /// The outcome.
    pub status: Status,
    /// When it was invoked.
    pub invoked: u64,
    /// When it completed. This is ignored unless it committed. If no transaction has a completion, real time imposes
    /// no order, and plain serializability is checked.
    pub completed: Option<u64>,
}

impl Operation {
    /// The key that the operation accesses.
    pub fn key(&self) -> &str {
        match self {
            Operation::Append { key, .. } | Operation::Read { key, .. } => key,
        }
    }

    /// The elements that the operation appended or read.
    pub fn elements(&self) -> &[String] {
        match self {
            Operation::Append { element, .. } => std::slice::from_ref(element),
            Operation::Read { elements, .. } => elements,
        }
    }
}

impl Transaction {
    /// The time by which the transaction certainly took effect, if there is one.
    pub(crate) fn deadline(&self) -> Option<u64> {
        self.completed.filter(|_| self.status == Status::Committed).map(|time| time.max(self.invoked))
    }
}

/// Identifies an operation by its indexes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OpId {
    pub(crate) transaction: usize,
    pub(crate) operation: usize,
}

impl OpId {
    pub(crate) fn get(self, history: &[Transaction]) -> &Operation {
        &history[self.transaction].operations[self.operation]
    }
}

/// Iterates over all operations of a history.
pub(crate) fn operations(history: &[Transaction]) -> impl Iterator<Item = (OpId, &Operation)> {
    history.iter().enumerate().flat_map(|(transaction, Transaction { operations, .. })| {
        operations.iter().enumerate().map(move |(operation, op)| (OpId { transaction, operation }, op))
    })
}

/// A map for lookups only. It has a fixed seed, so that a check inside a simulation draws no random numbers.
#[expect(clippy::disallowed_types, reason = "its hasher is fixed")]
pub(crate) type Lookup<K, V> = std::collections::HashMap<K, V, BuildHasherDefault<DefaultHasher>>;
