//! The protected resource: a counter on a node outside the store.
//!
//! Clients read the counter, wait, and write back the incremented value, passing their fencing token with each
//! access. If two clients do this concurrently, an update is lost unless the resource checks the tokens with the
//! student's `Guard`.

use std::fmt::{self, Debug, Formatter};

use crate::handles::{GuardHandle, code, make_guard};
use harness_core::limits::ANSWER_WITHIN;
use harness_core::rule;
use kv_types::Token;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Handlers, NodeId, Request, World};
use labtrace::LockStep;
use serde::{Deserialize, Serialize};

use super::history::LockHistory;

/// A request to read or write the counter.
#[derive(Serialize, Deserialize)]
pub(super) struct Access {
    pub(super) program: usize,
    pub(super) token: u64,
    /// The value to write; `None` to read.
    pub(super) write: Option<u64>,
}

/// The fencing check rejected the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused;

impl Request for Access {
    /// The counter's value, after the write if there is one.
    type Reply = Result<u64, Refused>;
    const KIND: &'static str = "Resource";
}

impl Debug for Access {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.write {
            Some(number) => write!(f, "write {number} with token {}", self.token),
            None => write!(f, "read with token {}", self.token),
        }
    }
}

struct Resource {
    node: NodeId,
    number: u64,
    /// `None` if the resource accepts every token.
    guard: Option<GuardHandle>,
    /// The most recent writer, and the client with the highest accepted token.
    last_writer: Option<(usize, Token)>,
    highest: Option<(usize, Token)>,
}

/// Starts a resource on its own node.
pub(super) fn start_resource(world: &World, name: &str, history: &LockHistory, is_guarded: bool) -> NodeId {
    let node = world.add_node(name);
    let history = history.clone();
    let started = world.start(node, ANSWER_WITHIN, move || {
        // Until `Guard` is implemented, the resource accepts every token; the paused-writer test shows the
        // consequence.
        let guard = (is_guarded && code().has_guard).then(make_guard);
        let resource = Resource { node, number: 0, guard, last_writer: None, highest: None };
        let resource = Arc::new(Mutex::new(resource));
        Handlers::new().with(move |access: Access| {
            let mut resource = resource.lock();
            resource.handle(&access, &history)
        })
    });
    assert_eq!(started, Ok(()), "the resource starts immediately");
    node
}

impl Resource {
    fn handle(&mut self, access: &Access, history: &LockHistory) -> Result<u64, Refused> {
        let &Access { program, token, write } = access;
        let token = Token(token);
        let is_admitted =
            self.guard.as_mut().is_none_or(|guard| history.context.call("admits", || guard.admits(token)));
        let step = if is_admitted { LockStep::Accepted } else { LockStep::Rejected };
        history.record(program, self.node, step, Some(token));
        // No client sees the fate of a request that the network has duplicated.
        if !is_admitted || self.highest.is_some_and(|(_, highest)| token < highest) {
            let verb = if is_admitted { "accepts" } else { "rejects" };
            history.remark(self.node, format!("{verb} C{program}'s {access:?}"));
        }
        if !is_admitted {
            self.check_refusal(program, token, history);
            return Err(Refused);
        }
        if let Some(number) = write {
            self.check_write(program, token, number, history);
            self.number = number;
            self.last_writer = Some((program, token));
        }
        if self.highest.is_none_or(|(_, highest)| highest < token) {
            self.highest = Some((program, token));
        }
        Ok(self.number)
    }

    /// Checks that a token is rejected only after a higher token has been accepted.
    fn check_refusal(&self, program: usize, token: Token, history: &LockHistory) {
        if self.highest.is_none_or(|(_, highest)| highest <= token) {
            history.fail(
                rule::GUARD_ADMITS_THE_LATEST.with_class(labgrading::Class::Liveness).by_action(),
                format!("the fencing check accepts C{program}'s token"),
                format!(
                    "the fencing check rejected C{program}, whose token {} is the highest so far",
                    token.0
                ),
            );
        }
    }

    /// Checks that the writer read the current value and has the highest token.
    fn check_write(&self, program: usize, token: Token, number: u64, history: &LockHistory) {
        // The network can deliver a message twice, even after the same holder's next write.
        if self.last_writer == Some((program, token)) && number <= self.number {
            return;
        }
        let lost = match self.last_writer {
            Some((last, _)) if number <= self.number => {
                format!("This overwrites the {} that C{last} wrote, so that update is lost.", self.number)
            }
            _ => String::new(),
        };
        if let Some((other, highest)) = self.highest.filter(|&(_, highest)| token < highest) {
            let summary = match lost.is_empty() {
                true => "a write with a stale token was accepted",
                false => "a write with a stale token overwrote an update",
            };
            history.fail(
                rule::GUARD_ADMITS_THE_LATEST,
                format!("the fencing check rejects token {}", token.0),
                format!(
                    "{summary}\nThe fencing check accepted C{other} with token {}, and then C{program} \
                     with token {}.\nC{program} wrote {number}. {lost}",
                    highest.0, token.0
                ),
            );
        }
        if !lost.is_empty() {
            history.fail(
                rule::UPDATES_STAY,
                format!("C{program} writes {}", self.number + 1),
                format!("two clients held the lock at the same time\nC{program} wrote {number}. {lost}"),
            );
        }
    }
}
