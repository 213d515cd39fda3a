//! Facts that the harness records in a trace besides messages. Labs can add their own types: see [`crate::Decoder`].

use std::fmt::{self, Debug, Formatter};

use labtrace::{Call, EventKind};

use crate::nodes::{ServerId, names};

/// A fact about a node or about the run, for [`labrpc::World::note_fact`].
#[derive(Clone, PartialEq, Eq)]
pub enum Fact {
    /// The network has changed: these are the peers with which the server cannot exchange messages.
    CutOffFrom(Vec<ServerId>),
    /// The test has ended faults of the network, in a way that is not part of the trace hash.
    FaultsEnded(&'static str),
    /// The test has recorded the metric with this name.
    Measured(String),
    /// The test has verified this condition.
    Checked(String),
    /// A client has invoked an operation.
    Called {
        /// The operation's index in the history.
        operation: usize,
        /// The key that it accesses.
        key: String,
        /// The value that it writes.
        value: Option<String>,
        /// The call, as source code.
        text: String,
    },
    /// An operation has returned.
    Returned {
        /// The operation's index in the history.
        operation: usize,
        /// The call and its result.
        text: String,
    },
}

impl Fact {
    /// Returns the trace event that represents this fact.
    pub(crate) fn kind(&self) -> EventKind {
        match self {
            Fact::CutOffFrom(peers) => EventKind::CutOffFrom(peers.clone()),
            Fact::FaultsEnded(_) => EventKind::Network,
            Fact::Measured(name) => EventKind::Measured(name.clone()),
            Fact::Checked(_) => EventKind::Checked,
            Fact::Called { operation, key, value, .. } => {
                let marks = value.iter().map(|value| value.clone().into_bytes()).collect();
                EventKind::Called(Box::new(Call { operation: *operation, key: key.clone(), marks }))
            }
            Fact::Returned { operation, .. } => EventKind::Returned { operation: *operation },
        }
    }
}

impl Debug for Fact {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Fact::CutOffFrom(peers) if peers.is_empty() => f.write_str("can reach all servers again"),
            Fact::CutOffFrom(peers) => write!(f, "is partitioned from {}", names(peers)),
            Fact::FaultsEnded(text) => f.write_str(text),
            Fact::Measured(name) => write!(f, "measured {name}"),
            Fact::Checked(found) => write!(f, "checked: {found}"),
            Fact::Called { text, .. } | Fact::Returned { text, .. } => f.write_str(text),
        }
    }
}
