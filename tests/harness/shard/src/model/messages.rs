//! One type for all of a group's requests, and one for its replies.

use std::fmt::{self, Debug, Formatter};

use harness_core::node_of;
use labrpc::Peer;
use shard_types::transactions::{
    DecideArgs, Decision, LockHolderArgs, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use shard_types::{
    Action, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome, ShardId, WrongLeader,
    shard_of,
};

/// A request of lab 4.
#[derive(Clone, PartialEq)]
pub enum Request {
    Execute(ExecuteArgs),
    Freeze(FreezeArgs),
    Install(InstallArgs),
    Delete(DeleteArgs),
    Prepare(PrepareArgs),
    Decide(DecideArgs),
    Resolve(ResolveArgs),
    LockHolder(LockHolderArgs),
}

/// A reply of lab 4.
#[derive(Clone, PartialEq)]
pub enum Reply {
    NotHere,
    Done,
    Value(String),
    Frozen(Option<Opaque>),
    Vote(Vote),
    Decision(Decision),
    Holder(Option<TransactionId>),
}

/// Shard data. The model cannot decode it, so all of it compares equal; the next owner's replies show what it held.
#[derive(Clone, Default)]
pub struct Opaque(pub(super) Content);

impl PartialEq for Opaque {
    fn eq(&self, _: &Opaque) -> bool {
        true
    }
}

impl Request {
    pub(super) fn shard(&self) -> ShardId {
        match self {
            Request::Execute(args) => shard_of(&args.key),
            Request::Freeze(args) => args.shard,
            Request::Install(args) => args.shard,
            Request::Delete(args) => args.shard,
            Request::Prepare(args) => args.shard,
            Request::Decide(args) => args.id.primary,
            Request::Resolve(args) => args.shard,
            Request::LockHolder(args) => shard_of(&args.key),
        }
    }

    pub(super) fn call(&self) -> Option<Result<Reply, WrongLeader>> {
        let server = Peer::simulated(node_of(0));
        Some(match self {
            Request::Execute(args) => server.call(args)?.map(|outcome| match outcome {
                Outcome::NotHere => Reply::NotHere,
                Outcome::Executed(value) if args.action == Action::Get => Reply::Value(value),
                Outcome::Executed(_) => Reply::Done,
            }),
            Request::Freeze(args) => server.call(args)?.map(|content| Reply::Frozen(content.map(Opaque))),
            Request::Install(args) => server.call(args)?.map(|()| Reply::Done),
            Request::Delete(args) => server.call(args)?.map(|()| Reply::Done),
            Request::Prepare(args) => server.call(args)?.map(|served| reply_of(served, Reply::Vote)),
            Request::Decide(args) => server.call(args)?.map(|served| reply_of(served, Reply::Decision)),
            Request::Resolve(args) => server.call(args)?.map(|served| reply_of(served, |()| Reply::Done)),
            Request::LockHolder(args) => server.call(args)?.map(Reply::Holder),
        })
    }
}

fn reply_of<T>(served: Served<T>, here: fn(T) -> Reply) -> Reply {
    match served {
        Served::Here(value) => here(value),
        Served::NotHere => Reply::NotHere,
    }
}

impl Debug for Request {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Request::Execute(args) => args.fmt(f),
            Request::Freeze(args) => args.fmt(f),
            Request::Install(args) => args.fmt(f),
            Request::Delete(args) => args.fmt(f),
            Request::Prepare(args) => args.fmt(f),
            Request::Decide(args) => args.fmt(f),
            Request::Resolve(args) => args.fmt(f),
            Request::LockHolder(args) => args.fmt(f),
        }
    }
}

impl Debug for Reply {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Reply::NotHere => f.write_str("NotHere"),
            Reply::Done => f.write_str("Ok"),
            Reply::Value(value) => value.fmt(f),
            Reply::Frozen(Some(_)) => f.write_str("Some(shard data)"),
            Reply::Frozen(None) => f.write_str("None"),
            Reply::Vote(vote) => vote.fmt(f),
            Reply::Decision(decision) => decision.fmt(f),
            Reply::Holder(holder) => holder.fmt(f),
        }
    }
}
