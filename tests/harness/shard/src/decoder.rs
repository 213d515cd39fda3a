//! Decodes the requests and replies of lab 4 for the trace.

use std::any::Any;

use harness_kv::decoder::operation;
use labtrace::requests::{self, Action, Attempt, Reply, Request, ServiceMessage};
use shard_types::transactions::{
    DecideArgs, Decision, LockHolderArgs, Operation, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use shard_types::{
    Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome, Write, WrongLeader, shard_of,
};

pub fn decode(body: &dyn Any) -> Option<ServiceMessage> {
    let own = request(body).map(ServiceMessage::Request).or_else(|| reply(body).map(ServiceMessage::Reply));
    // The configuration store speaks the protocol of lab 3.
    own.or_else(|| harness_kv::decoder::decode(body))
}

fn request(body: &dyn Any) -> Option<Request> {
    if let Some(ExecuteArgs { key, action, client, number }) = body.downcast_ref() {
        let write = if let shard_types::Action::Write(write) = action { Some(write) } else { None };
        return Some(Request { shard: Some(shard_of(key)), ..operation(key, write, *client, *number) });
    }
    if let Some(LockHolderArgs { key }) = body.downcast_ref() {
        return Some(Request {
            action: Action::LockHolder,
            key: Some(key.clone()),
            shard: Some(shard_of(key)),
            session: None,
        });
    }
    let (shard, action) = if let Some(FreezeArgs { shard, number }) = body.downcast_ref() {
        (*shard, Action::Freeze(*number))
    } else if let Some(InstallArgs { shard, number, content }) = body.downcast_ref() {
        (*shard, Action::Install(*number, content.0.clone()))
    } else if let Some(DeleteArgs { shard, number }) = body.downcast_ref() {
        (*shard, Action::Delete(*number))
    } else if let Some(PrepareArgs { id, shard, operations, one_phase }) = body.downcast_ref() {
        let operations = operations.iter().map(|one| (one.key().into(), to_action(one))).collect();
        (*shard, Action::Prepare { attempt: to_attempt(*id), operations, one_phase: *one_phase })
    } else if let Some(ResolveArgs { id, shard, decision }) = body.downcast_ref() {
        (*shard, Action::Resolve(to_attempt(*id), to_decision(*decision)))
    } else {
        let DecideArgs { id, proposal } = body.downcast_ref()?;
        (id.primary, Action::Decide(to_attempt(*id), to_decision(*proposal)))
    };
    Some(Request { action, key: None, shard: Some(shard), session: None })
}

fn to_action(operation: &Operation) -> Action {
    match operation {
        Operation::Get(_) => Action::Get,
        Operation::Expect(_, value) => Action::Expect(value.clone()),
        Operation::Write(_, Write::Put(value)) => Action::Put(value.clone()),
        Operation::Write(_, Write::Append(value)) => Action::Append(value.clone()),
    }
}

pub(crate) fn to_attempt(id: TransactionId) -> Attempt {
    Attempt { client: id.client.0, number: id.number }
}

fn to_decision(decision: Decision) -> requests::Decision {
    if decision == Decision::Commit { requests::Decision::Commit } else { requests::Decision::Abort }
}

fn reply(body: &dyn Any) -> Option<Reply> {
    fn of<T: 'static>(body: &dyn Any, decode: fn(&T) -> Reply) -> Option<Reply> {
        Some(body.downcast_ref::<Result<T, WrongLeader>>()?.as_ref().map_or(Reply::WrongLeader, decode))
    }
    fn served<T>(reply: &Served<T>, decode: fn(&T) -> Reply) -> Reply {
        if let Served::Here(value) = reply { decode(value) } else { Reply::NotHere }
    }
    fn vote(vote: &Vote) -> Reply {
        match vote {
            Vote::Yes(values) => Reply::Yes(values.clone()),
            Vote::No(_) => Reply::No,
            Vote::Locked(holder) => Reply::Locked(to_attempt(*holder)),
            Vote::Stale => Reply::Ok,
        }
    }
    let outcome = |outcome: &Outcome| match outcome {
        Outcome::Executed(value) => Reply::Value(value.clone()),
        Outcome::NotHere => Reply::NotHere,
    };
    of(body, outcome)
        .or(of(body, |data: &Option<Content>| {
            data.clone().map_or(Reply::Ok, |data| Reply::ShardData(data.0))
        }))
        .or(of(body, |reply| served(reply, vote)))
        .or(of(body, |reply| served(reply, |decision| Reply::Decided(to_decision(*decision)))))
        .or(of(body, |reply| served(reply, |()| Reply::Ok)))
        .or(of(body, |holder: &Option<TransactionId>| {
            holder.map_or(Reply::Unlocked, |id| Reply::Locked(to_attempt(id)))
        }))
}
