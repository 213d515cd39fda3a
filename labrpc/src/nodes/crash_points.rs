//! Crash points: crashes that a test schedules for a specific point in a node's execution.

use crate::ids::NodeId;
use crate::message::Leg;

/// What happens to a node's in-flight messages when it crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InFlight {
    /// They are lost.
    Lost,
    /// They arrive as if the node had not crashed.
    Delivered,
}

/// A point in a node's execution at which a test can crash it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Moment {
    /// When a disk write begins, so the write is lost.
    BeforeSave,
    /// Just after a disk write becomes durable, but before the call that issued it returns.
    AfterSave,
    /// Just after the node sends a message of a given kind, before the sending thread does anything else.
    Sent {
        /// Whether the message is a request or a reply.
        leg: Leg,
        /// The kind of the request.
        kind: &'static str,
    },
    /// Just after the node sends any message, whether a request or a reply.
    SentAny,
    /// Just after the node sends its first message following a disk write. The message may reveal the saved state
    /// to other nodes.
    SentAfterSave,
}

/// A scheduled crash.
struct CrashPoint {
    node: NodeId,
    moment: Moment,
    /// How many more times the node must pass this point before it crashes there.
    to_pass: u32,
    in_flight: InFlight,
}

/// All scheduled crashes that have not happened yet.
#[derive(Default)]
pub(super) struct CrashPoints(Vec<CrashPoint>);

impl CrashPoints {
    /// Schedules a crash for the `nth` time that `node` reaches `moment`, counting from 1.
    pub(super) fn order(&mut self, node: NodeId, moment: Moment, nth: u32, in_flight: InFlight) {
        assert!(nth > 0, "moments are counted from 1");
        self.0.push(CrashPoint { node, moment, to_pass: nth - 1, in_flight });
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.retain(|point| point.node != node);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records that `node` reached `moment`. If a crash is due, removes and returns it.
    pub(super) fn take_due(&mut self, node: NodeId, moment: &Moment) -> Option<InFlight> {
        let mut due = None;
        self.0.retain_mut(|point| {
            if point.node != node || point.moment != *moment || due.is_some() {
                return true;
            }
            if point.to_pass > 0 {
                point.to_pass -= 1;
                return true;
            }
            due = Some(point.in_flight);
            false
        });
        due
    }
}
