//! The contract of a sharded store. There is one copy of all data; a migration changes only which group may serve it.

use std::collections::BTreeMap;

use harness_kv::model::{Group, Model, Store};
use shard_types::transactions::Vote;
use shard_types::{Action, ExecuteArgs, ShardId, WrongLeader, shard_of};

use super::KEYS;
use super::messages::{Opaque, Reply, Request};
use super::participant::Transactions;

/// The state of all groups.
#[derive(Clone, Default, PartialEq)]
pub struct Groups {
    pub(super) store: Store,
    pub(super) transactions: Transactions,
    /// A shard's configuration number and status, in each group that has ever had it.
    shards: BTreeMap<(Group, ShardId), (u64, Status)>,
}

#[derive(Clone, Copy, PartialEq)]
enum Status {
    Absent,
    Served,
    Frozen,
}

impl Groups {
    fn shard(&self, group: Group, shard: ShardId) -> (u64, Status) {
        self.shards.get(&(group, shard)).copied().unwrap_or((0, Status::Absent))
    }

    fn execute(mut self, args: &ExecuteArgs, is_served: bool) -> Vec<(Reply, Groups)> {
        let mut outcomes = Vec::new();
        let is_duplicate = self.store.begin(args.client, args.number, &args.key);
        if !is_served || !self.transactions.possible_holders(shard_of(&args.key)).is_empty() {
            outcomes.push((Reply::NotHere, self.clone()));
        }
        let is_locked = self.transactions.is_locked(&args.key, args.action != Action::Get);
        // Any group that knows a duplicate's reply may repeat it.
        if !is_duplicate && (!is_served || is_locked) {
            return outcomes;
        }
        match &args.action {
            Action::Get => {
                for value in self.store.get(args.client, args.number, &args.key) {
                    outcomes.push((Reply::Value(value), self.clone()));
                }
            }
            Action::Write(write) => {
                self.store.write(args.client, args.number, &args.key, write);
                outcomes.push((Reply::Done, self));
            }
        }
        outcomes
    }

    fn kinds_in(&self, shard: ShardId) -> Vec<&'static str> {
        let mut kinds = self.transactions.kinds_in(shard);
        for key in KEYS {
            if shard_of(key) == shard {
                kinds.extend(self.store.kinds_at(key));
            }
        }
        kinds
    }
}

impl Model for Groups {
    type Request = Request;
    type Reply = Reply;

    fn call(request: &Request) -> Option<Result<Reply, WrongLeader>> {
        request.call()
    }

    fn is_stale(&self, group: Group, request: &Request) -> bool {
        let (number, status) = self.shard(group, request.shard());
        match request {
            Request::Execute(args) => self.store.has_moved_on(args.client, args.number),
            Request::Freeze(args) => args.number < number || status == Status::Absent,
            Request::Install(args) => args.number < number,
            Request::Delete(args) => args.number < number,
            Request::Decide(args) => self.transactions.has_moved_on(args.id),
            Request::LockHolder(_) => status != Status::Served,
            Request::Prepare(_) | Request::Resolve(_) => false,
        }
    }

    fn outcomes(&self, group: Group, request: &Request) -> Vec<(Reply, Groups)> {
        let shard = request.shard();
        let is_served = self.shard(group, shard).1 == Status::Served;
        let mut after = self.clone();
        let (reply, number, status) = match request {
            Request::Freeze(args) => (Reply::Frozen(Some(Opaque::default())), args.number, Status::Frozen),
            Request::Install(args) => (Reply::Done, args.number, Status::Served),
            Request::Delete(args) => (Reply::Done, args.number, Status::Absent),
            Request::Execute(args) => return after.execute(args, is_served),
            _ if !is_served => return vec![(Reply::NotHere, after)],
            Request::Prepare(args) => return after.prepare(args),
            Request::Decide(args) => return after.decide(args),
            Request::Resolve(args) => return vec![(Reply::Done, after.resolve(args))],
            Request::LockHolder(args) => return after.lock_holder(&args.key),
        };
        after.shards.insert((group, shard), (number, status));
        vec![(reply, after)]
    }

    fn may_be_outdated(reply: &Reply) -> bool {
        matches!(reply, Reply::NotHere | Reply::Holder(_) | Reply::Vote(Vote::Locked(_)))
    }

    fn after_outdated(&self, request: &Request) -> Groups {
        let mut after = self.clone();
        match request {
            Request::Execute(args) => _ = after.store.begin(args.client, args.number, &args.key),
            Request::Prepare(args) => after.transactions.note_attempt(args.id),
            _ => {}
        }
        after
    }

    fn kind_of(request: &Request) -> &'static str {
        match request {
            Request::Execute(_) => "Execute",
            Request::Freeze(_) => "Freeze",
            Request::Install(_) => "Install",
            Request::Delete(_) => "Delete",
            Request::Prepare(_) => "Prepare",
            Request::Decide(_) => "Decide",
            Request::Resolve(_) => "Resolve",
            Request::LockHolder(_) => "LockHolder",
        }
    }

    fn kinds_of_state(&self, group: Group) -> Vec<&'static str> {
        let mut kinds = Vec::new();
        for (&(_, shard), &(_, status)) in self.shards.range((group, 0)..(group, ShardId::MAX)) {
            match status {
                Status::Served => kinds.extend(self.kinds_in(shard)),
                Status::Frozen => kinds.push("a frozen shard"),
                Status::Absent => kinds.push("a deleted shard's number"),
            }
        }
        kinds
    }

    fn situations(&self, group: Group, request: &Request) -> Vec<String> {
        let Request::Install(args) = request else { return Vec::new() };
        let how = match self.shard(group, args.shard) {
            (0, _) => "a move to another group",
            (number, _) if number < args.number => "a move back",
            _ => return Vec::new(),
        };
        self.kinds_in(args.shard).iter().map(|kind| format!("{kind} across {how}")).collect()
    }
}
