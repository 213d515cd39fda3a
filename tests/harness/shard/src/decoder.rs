//! Decodes the requests and replies of lab 4 for the trace.

use std::any::Any;

use harness_kv::decoder::operation;
use labshard::transactions::{
    DecideArgs, Decision, LockHolderArgs, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use labshard::{Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome, WrongLeader, shard_of};
use labtrace::requests::{Action, Reply, Request, ServiceMessage};

pub fn decode(body: &dyn Any) -> Option<ServiceMessage> {
    let own = request(body).map(ServiceMessage::Request).or_else(|| reply(body).map(ServiceMessage::Reply));
    // The configuration store speaks the protocol of lab 3.
    own.or_else(|| harness_kv::decoder::decode(body))
}

fn request(body: &dyn Any) -> Option<Request> {
    if let Some(ExecuteArgs { key, action, client, number }) = body.downcast_ref() {
        let write = if let labshard::Action::Write(write) = action { Some(write) } else { None };
        return Some(Request { shard: Some(shard_of(key)), ..operation(key, write, *client, *number) });
    }
    let (shard, action) = body
        .downcast_ref()
        .map(|args: &FreezeArgs| (args.shard, Action::Freeze(args.number)))
        .or(body
            .downcast_ref()
            .map(|args: &InstallArgs| (args.shard, Action::Install(args.number, args.content.0.clone()))))
        .or(body.downcast_ref().map(|args: &DeleteArgs| (args.shard, Action::Delete(args.number))))
        .or(body.downcast_ref().map(|args: &PrepareArgs| (args.shard, Action::Transaction)))
        .or(body.downcast_ref().map(|args: &ResolveArgs| (args.shard, Action::Transaction)))
        .or(body.downcast_ref().map(|args: &DecideArgs| (args.id.primary, Action::Transaction)))
        .or(body.downcast_ref().map(|args: &LockHolderArgs| (shard_of(&args.key), Action::Get)))?;
    Some(Request { action, key: None, shard: Some(shard), session: None })
}

fn reply(body: &dyn Any) -> Option<Reply> {
    fn of<T: 'static>(body: &dyn Any, decode: fn(&T) -> Reply) -> Option<Reply> {
        Some(body.downcast_ref::<Result<T, WrongLeader>>()?.as_ref().map_or(Reply::WrongLeader, decode))
    }
    fn served<T>(reply: &Served<T>) -> Reply {
        if matches!(reply, Served::NotHere) { Reply::NotHere } else { Reply::Ok }
    }
    let outcome = |outcome: &Outcome| match outcome {
        Outcome::Executed(value) => Reply::Value(value.clone()),
        Outcome::NotHere => Reply::NotHere,
    };
    of(body, outcome)
        .or(of(body, |data: &Option<Content>| {
            data.clone().map_or(Reply::Ok, |data| Reply::ShardData(data.0))
        }))
        .or(of(body, served::<Vote>))
        .or(of(body, served::<Decision>))
        .or(of(body, served::<()>))
        .or(of(body, |_: &Option<TransactionId>| Reply::Ok))
}
