//! Simulation events, as delivered to tests and traces.
//!
//! `net/calls.rs` shows when each of the message events occurs.

use std::time::Duration;

use crate::config::Stalls;
use crate::hash::RunHash;
use crate::ids::{Incarnation, NodeId};
use crate::message::{Body, Bytes, LossReason, Message};
use crate::record::Stall;
use crate::units::nanos;

/// Receives every event of a run as it happens.
///
/// An observer runs on the stack of the thread that caused the event, or on the kernel's. It may read the
/// simulation's state, add notes and call [`crate::World::fail`], but it must not block.
pub trait Observer {
    /// Called once for each event, in order.
    fn observe(&self, event: &Event<'_>);
}

/// An event and its timestamp.
#[derive(Debug)]
pub struct Event<'a> {
    /// Virtual time on the global clock.
    pub at: Duration,
    /// The event itself.
    pub what: &'a What<'a>,
}

/// The kinds of event.
#[derive(Debug)]
pub enum What<'a> {
    /// A node sent a request or a reply.
    Sent(&'a Message<'a>),
    /// A request reached its handler, or a reply reached its caller.
    Delivered(&'a Message<'a>),
    /// A message was lost and will not arrive.
    Lost(&'a Message<'a>, LossReason),
    /// The network is holding a message until the test releases or drops it.
    Held(&'a Message<'a>),
    /// A call returned `None`.
    Unanswered {
        /// The caller.
        from: Incarnation,
        /// The callee.
        to: NodeId,
        /// The call ID.
        call: u64,
        /// The kind of the request.
        kind: &'static str,
    },
    /// A disk write became durable.
    Saved {
        /// The node that owns the disk.
        node: NodeId,
        /// The node's incarnation, counting from 1.
        incarnation: u32,
        /// Number of bytes written.
        bytes: usize,
        /// Number of old records retained.
        kept: usize,
        /// The saved value, before encoding.
        body: &'a dyn Body,
        /// The new blob, if the write replaced it.
        blob: Option<&'a Bytes>,
    },
    /// A node started.
    NodeStarted {
        /// The node.
        node: NodeId,
        /// The incarnation that began, counting from 1.
        incarnation: u32,
    },
    /// A node crashed.
    NodeCrashed {
        /// The node.
        node: NodeId,
        /// The incarnation that ended, counting from 1.
        incarnation: u32,
    },
    /// A node was paused: its threads stop running.
    NodePaused {
        /// The node.
        node: NodeId,
    },
    /// A paused node was resumed.
    NodeResumed {
        /// The node.
        node: NodeId,
    },
    /// A node became slow (its threads wake up late) or returned to normal speed.
    NodeSlowed {
        /// The node.
        node: NodeId,
        /// The maximum delay; zero if the node is no longer slow.
        lateness: Duration,
    },
    /// Random stalls were enabled or disabled on a node.
    NodeStalls {
        /// The node.
        node: NodeId,
        /// How often the node's threads stall, and for how long; `None` if stalls were disabled.
        stalls: Option<&'a Stalls>,
    },
    /// The rate of a node's clock changed.
    ClockRate {
        /// The node.
        node: NodeId,
        /// Nanoseconds that the clock advances per millisecond of global time.
        rate: u64,
    },
    /// The test changed the network.
    Network {
        /// The test's description of the change.
        text: &'a str,
    },
    /// A log line written by the test or by the code on a node.
    Note {
        /// The node whose code wrote the line; [`NodeId::TESTER`] for the test.
        node: NodeId,
        /// The line.
        text: &'a str,
    },
    /// A fact about a node that the test learned from a source other than a message. Like a note, it is reported only
    /// when recording is enabled.
    Fact {
        /// The node.
        node: NodeId,
        /// The fact.
        body: &'a dyn Body,
    },
    /// A thread stalled. Reported only when recording is enabled.
    Stalled(&'a Stall),
    /// A stalled thread resumed. Reported only when recording is enabled.
    WentOn {
        /// The stall's index, counting from 0 in the order in which stalls began.
        stall: usize,
        /// The line of the thread's next operation.
        line: &'a str,
    },
}

/// A fact indicating that a thread is about to send or save for the first time since it stalled. The next event is
/// that send or save.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acted {
    /// The stall's index, as in [`What::WentOn`].
    pub stall: usize,
}

impl What<'_> {
    /// Returns true for events that are reported only when recording is enabled.
    pub(super) fn is_detail(&self) -> bool {
        matches!(self, What::Note { .. } | What::Fact { .. } | What::Stalled(_) | What::WentOn { .. })
    }

    /// Mixes the event into the run's hash.
    pub(super) fn mix_into(&self, hash: &RunHash) {
        let message = |tag: u64, message: &Message<'_>| {
            hash.mix(tag << 56 | (message.leg as u64) << 48 | message.call);
            hash.mix(u64::from(message.from.node.0) << 32 | u64::from(message.to.0));
        };
        let node = |tag: u64, node: NodeId, detail: u64| {
            hash.mix(tag << 56 | u64::from(node.0));
            hash.mix(detail);
        };
        match *self {
            What::Sent(sent) => {
                message(1, sent);
                hash.mix_bytes(sent.bytes);
            }
            What::Delivered(delivered) => message(2, delivered),
            What::Lost(lost, why) => message(3 + ((why as u64) << 4), lost),
            What::Held(held) => message(4, held),
            What::Unanswered { from, call, .. } => node(5, from.node, call),
            What::Saved { node: saver, bytes, .. } => node(6, saver, bytes as u64),
            What::NodeStarted { node: started, incarnation } => node(7, started, u64::from(incarnation)),
            What::NodeCrashed { node: crashed, incarnation } => node(8, crashed, u64::from(incarnation)),
            What::NodePaused { node: paused } => node(9, paused, 0),
            What::NodeResumed { node: resumed } => node(10, resumed, 0),
            What::NodeSlowed { node: slow, lateness } => node(11, slow, lateness.as_nanos() as u64),
            What::NodeStalls { node: stalling, stalls } => {
                node(13, stalling, stalls.map_or(0, |stalls| u64::from(stalls.one_in)));
                let span = stalls.map(|stalls| stalls.span.clone()).unwrap_or_default();
                hash.mix(nanos(span.start) ^ nanos(span.end).rotate_left(32));
            }
            What::ClockRate { node: drifting, rate } => node(12, drifting, rate),
            What::Network { text } => hash.mix_bytes(text.as_bytes()),
            What::Note { .. } | What::Fact { .. } | What::Stalled(_) | What::WentOn { .. } => {}
        }
    }
}
