//! Checks that a group acknowledges a migration step only after committing it, or a step that supersedes it.
//!
//! Commands are opaque, so this proves a violation only if the group has committed nothing since any such step arrived.

use std::cell::RefCell;
use std::collections::BTreeMap;

use harness_core::rule;
use harness_raft::Monitor;
use labrpc::{Event, Leg, What};
use raft_types::Index;
use shard_types::{Content, GroupId, WrongLeader};

use crate::migrations::{MoveRequest, move_request_in};

#[derive(Default)]
pub(super) struct StepCommits {
    /// The group's commit index when each step was first sent to it.
    sent_at: RefCell<BTreeMap<MoveRequest, Index>>,
    /// The steps in flight, by call.
    calls: RefCell<BTreeMap<u64, MoveRequest>>,
}

impl StepCommits {
    /// Takes an event between a caller and the group that `monitor` watches.
    pub(super) fn observe(&self, group: GroupId, monitor: &Monitor, event: &Event<'_>) {
        let What::Sent(message) = event.what else { return };
        let (Some(body), Some(committed)) =
            (message.body.map(|body| body.as_any()), monitor.last_committed())
        else {
            return;
        };
        if message.leg == Leg::Request {
            if let Some((request, _)) = move_request_in(body, group) {
                self.sent_at.borrow_mut().entry(request).or_insert(committed);
                self.calls.borrow_mut().insert(message.call, request);
            }
            return;
        }
        let Some(request) = self.calls.borrow_mut().remove(&message.call) else { return };
        let is_ok = matches!(body.downcast_ref::<Result<(), WrongLeader>>(), Some(Ok(())))
            || matches!(body.downcast_ref::<Result<Option<Content>, WrongLeader>>(), Some(Ok(Some(_))));
        let may_be_committed =
            self.sent_at.borrow().range(request..).any(|(later, &index)| {
                (later.group, later.shard) == (group, request.shard) && index < committed
            });
        if let Some(server) =
            monitor.nodes().server_on(message.from.node).filter(|_| is_ok && !may_be_committed)
        {
            monitor.context().fail(
                rule::ANSWERED_AFTER_COMMIT,
                "the step goes through the log, and its handler waits until it is applied",
                format_args!(
                    "S{server} replied Ok to {request}, but its group has committed nothing since that \
                     was first sent"
                ),
            );
        }
    }
}
