//! Coalesces concurrent read-modify-write commands on the same key.
//!
//! Each such command is a compare-and-swap loop. Under contention only one would succeed at a time, and some would
//! starve. So while one is in progress the others queue up, and a single swap then applies all of them.
#![expect(clippy::disallowed_types, reason = "this never runs in a simulation")]

use std::collections::HashMap;
use std::mem;
use std::sync::mpsc::{self, Sender};

use parking_lot::Mutex;

use super::read_modify_write::Rule;
use super::reply::Reply;
use crate::service::clients::{PooledClient, Refusal};

/// The pending changes, by key. A key is present while a change to its value is in progress.
#[derive(Default)]
pub(super) struct Coalescer(Mutex<HashMap<String, Vec<Waiting>>>);

struct Waiting {
    rule: Rule,
    told: Sender<Wakeup>,
}

/// The reason a waiting thread is woken.
enum Wakeup {
    Done(Result<Reply, Refusal>),
    /// This thread must execute all pending changes.
    YourTurn,
}

impl Coalescer {
    /// Changes a value, without a timeout.
    pub(super) fn change(&self, client: &PooledClient<'_>, key: &str, rule: &Rule) -> Result<Reply, Refusal> {
        let (told, heard) = mpsc::channel();
        let mut is_my_turn = {
            let mut waiting = self.0.lock();
            let is_first = !waiting.contains_key(key);
            waiting.entry(key.into()).or_default().push(Waiting { rule: rule.clone(), told });
            is_first
        };
        loop {
            if is_my_turn {
                self.change_all(client, key);
            }
            match heard.recv().expect("every waiter is woken") {
                Wakeup::Done(reply) => return reply,
                Wakeup::YourTurn => is_my_turn = true,
            }
        }
    }

    /// Executes the pending changes, then hands over to the first waiter that arrived in the meantime.
    fn change_all(&self, client: &PooledClient<'_>, key: &str) {
        // Changes that arrive later must not use the value read here, because the read may precede their invocation.
        let all = self.0.lock().get_mut(key).map(mem::take).unwrap_or_default();
        let replies = match swap(client, key, &all) {
            Ok(replies) => replies.into_iter().map(Ok).collect(),
            Err(refusal) => vec![Err(refusal); all.len()],
        };
        for (change, reply) in all.iter().zip(replies) {
            // The receiver is either waiting or is this thread.
            _ = change.told.send(Wakeup::Done(reply));
        }
        let mut waiting = self.0.lock();
        match waiting.get(key).and_then(|later| later.first()) {
            Some(next) => _ = next.told.send(Wakeup::YourTurn),
            None => _ = waiting.remove(key),
        }
    }
}

/// Applies changes in order as a single swap, and returns their replies.
fn swap(client: &PooledClient<'_>, key: &str, all: &[Waiting]) -> Result<Vec<Reply>, Refusal> {
    let mut old = client.get(key)?;
    loop {
        let mut new: Option<String> = None;
        let mut replies = Vec::new();
        for Waiting { rule, .. } in all {
            let (reply, changed) = rule(new.as_deref().unwrap_or(&old));
            new = changed.or(new);
            replies.push(reply);
        }
        let Some(new) = new else { return Ok(replies) };
        let found = client.swap(key, &old, &new)?;
        if found == old {
            return Ok(replies);
        }
        old = found;
    }
}
