//! Checks the client IDs and sequence numbers of the writes that clients send.
//!
//! Gets are exempt, because they need no deduplication.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use harness_core::{Violation, rule};
use labrpc::NodeId;
use shard_types::{Action, ClientId, ExecuteArgs, ShardId, Write, shard_of};

/// The first request of a write, and its sender.
type FirstRequest = (NodeId, Rc<ExecuteArgs>);

/// The writes that clients have sent.
#[derive(Default)]
pub(super) struct SequenceNumbers {
    /// Each shard may have its own sessions, so a number that recurs on another shard need not lose a write.
    writes: BTreeMap<(ClientId, u64, ShardId), FirstRequest>,
    /// The latest write from each node.
    latest: BTreeMap<NodeId, Rc<ExecuteArgs>>,
    /// The nodes whose next write is known to belong to a new operation.
    invoked: BTreeSet<NodeId>,
}

impl SequenceNumbers {
    /// Notes that a client begins an operation, whose value may equal that of its previous one.
    pub(super) fn invoked(&mut self, by: NodeId) {
        self.invoked.insert(by);
    }

    /// Checks and records a request. `name` gives a node's name.
    pub(super) fn sent(
        &mut self,
        by: NodeId,
        args: &Rc<ExecuteArgs>,
        name: impl Fn(NodeId) -> String,
    ) -> Result<(), Violation> {
        let Action::Write(Write::Put(value) | Write::Append(value)) = &args.action else { return Ok(()) };
        let broken = |rule, expected: &str, other: NodeId, earlier: &ExecuteArgs| {
            let seen = format!("{} sent {earlier:?}, and then {} sent {args:?}", name(other), name(by));
            Err(Violation::new(rule, expected, seen))
        };
        let id = (args.client, args.number, shard_of(&args.key));
        if let Some((other, first)) = self.writes.get(&id) {
            if (*other, first) == (by, args) {
                return Ok(());
            }
            let expected = "a unique ID for each client, and a new sequence number for each operation";
            return broken(rule::OWN_NUMBER, expected, *other, first);
        }
        self.writes.insert(id, (by, args.clone()));
        let is_new_operation = self.invoked.remove(&by);
        match self.latest.insert(by, args.clone()) {
            // A graded test writes unique values, except for the empty one.
            Some(last) if !is_new_operation && last.action == args.action && !value.is_empty() => {
                let expected = match last.client == args.client {
                    true => "the same sequence number in every retry, to any group",
                    false => "the same client ID in every retry, to any group",
                };
                broken(rule::REPEATED_WITH_ITS_NUMBER, expected, by, &last)
            }
            Some(last) if last.client == args.client && last.number >= args.number => {
                let expected = "a higher sequence number for each new operation, whatever its shard";
                broken(rule::NUMBERS_INCREASE, expected, by, &last)
            }
            _ => Ok(()),
        }
    }
}
