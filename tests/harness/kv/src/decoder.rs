//! Decodes the requests and replies of lab 3 for the trace.

use std::any::Any;

use kv_types::{ClientId, GetArgs, GetReply, PutAppendArgs, PutAppendReply, SwapArgs, Write};
use labtrace::requests::{Action, Reply, Request, ServiceMessage};

pub fn decode(body: &dyn Any) -> Option<ServiceMessage> {
    request(body).map(ServiceMessage::Request).or_else(|| reply(body).map(ServiceMessage::Reply))
}

/// An operation that reads a key unless it has a `write`.
pub fn operation(key: &str, write: Option<&Write>, client: ClientId, number: u64) -> Request {
    let action = match write.cloned() {
        None => Action::Get,
        Some(Write::Put(value)) => Action::Put(value),
        Some(Write::Append(value)) => Action::Append(value),
    };
    Request { action, key: Some(key.into()), shard: None, session: Some((client.0, number)) }
}

fn request(body: &dyn Any) -> Option<Request> {
    if let Some(GetArgs { key, client, number }) = body.downcast_ref() {
        return Some(operation(key, None, *client, *number));
    }
    if let Some(PutAppendArgs { key, write, client, number }) = body.downcast_ref() {
        return Some(operation(key, Some(write), *client, *number));
    }
    let SwapArgs { key, expected, new, client, number } = body.downcast_ref().cloned()?;
    Some(Request { action: Action::Swap { expected, new }, ..operation(&key, None, client, number) })
}

fn reply(body: &dyn Any) -> Option<Reply> {
    let reply = match body.downcast_ref::<GetReply>() {
        Some(reply) => reply.clone().map(Reply::Value),
        None => body.downcast_ref::<PutAppendReply>()?.map(|()| Reply::Ok),
    };
    Some(reply.unwrap_or(Reply::WrongLeader))
}
