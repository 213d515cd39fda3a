//! Messages between nodes, as seen by the network, by traces and by tests.

use std::any::Any;
use std::fmt::{self, Debug, Display};
use std::sync::Arc;

use crate::ids::{Incarnation, NodeId};

/// Shared, immutable bytes.
pub type Bytes = Arc<[u8]>;

/// The unencoded form of a value that is sent or saved, which lets tests inspect it without decoding.
pub trait Body: Any + Debug {
    /// Returns the value for downcasting.
    fn as_any(&self) -> &dyn Any;
}

impl<T: Any + Debug> Body for T {
    fn as_any(&self) -> &dyn Any {
        self
    }
}

/// One half of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leg {
    /// From the caller to the handler.
    Request,
    /// From the handler back to the caller.
    Reply,
}

/// A request or a reply.
#[derive(Debug)]
pub struct Message<'a> {
    /// The call ID, starting at 1. The request, the reply and all duplicates share it.
    pub call: u64,
    /// Whether this is the request or the reply.
    pub leg: Leg,
    /// The request's kind, which its reply shares.
    pub kind: &'static str,
    /// The sender.
    pub from: Incarnation,
    /// The receiver.
    pub to: NodeId,
    /// For a delivered request, the delivery ID, starting at 1 and unique within the run. A reply carries the
    /// delivery ID of its request. The ID is 0 for an undelivered request.
    pub delivery: u64,
    /// The encoded message.
    pub bytes: &'a [u8],
    /// The message before encoding or after decoding; `None` in events that happen inside the network, which
    /// handles only bytes.
    pub body: Option<&'a dyn Body>,
}

/// Why a message did not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossReason {
    /// An unreliable link dropped it.
    Chance,
    /// The link was cut.
    Cut,
    /// The receiver was down, or had no handler for this kind of request.
    Down,
    /// The sender crashed while the message was in flight.
    SenderCrashed,
    /// No caller was waiting for this reply: the call had already returned, or its caller no longer existed.
    NobodyWaits,
    /// The network held the message, and the test then dropped it.
    Dropped,
}

impl Display for LossReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LossReason::Chance => "lost",
            LossReason::Cut => "lost: the link is cut",
            LossReason::Down => "lost: the receiver is down",
            LossReason::SenderCrashed => "lost: the sender crashed",
            LossReason::NobodyWaits => "ignored: the call has ended",
            LossReason::Dropped => "dropped by the test",
        })
    }
}
