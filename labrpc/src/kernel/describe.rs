//! Describes threads and what they are waiting for, for use in reports.

use std::fmt::{self, Display};
use std::time::Duration;

use super::node_model::NodeModel;
use super::threads::{Holder, SimThread, State, ThreadId, ThreadName, ThreadTable, Waiting};
use crate::failure::Stuck;
use crate::location::{Place, line};

/// Describes threads for reports.
pub(super) struct Describer<'a> {
    pub(super) threads: &'a ThreadTable,
    pub(super) nodes: &'a dyn NodeModel,
}

impl Describer<'_> {
    /// Describes a thread and its node, such as `node S1 thread 'ticker'`.
    pub(super) fn thread(&self, thread: ThreadId) -> String {
        match self.threads.get(thread) {
            Some(thread) => self.described(thread),
            None => "a thread that has ended".into(),
        }
    }

    /// Describes the thread that holds a lock, and the line at which it took the lock.
    pub(super) fn holder(&self, holder: Holder) -> Place {
        Place::new(self.thread(holder.thread), holder.at)
    }

    /// Describes what a thread is waiting for, and where. Returns `None` if it is not waiting.
    pub(super) fn stuck(&self, thread: &SimThread) -> Option<Stuck> {
        let (waiting_for, holder, at, since) = match thread.state {
            State::Blocked { waiting: Waiting::Lock { holder }, at, since } => {
                ("a lock".into(), holder, at, since)
            }
            State::Blocked { waiting: Waiting::Event(event), at, since } => (event.into(), None, at, since),
            State::Blocked { waiting: Waiting::Reply { request, from }, at, since } => {
                let reply = format!("the reply to its {request} call to {}", self.nodes.name(from));
                (reply, None, at, since)
            }
            State::Stalled { at, since } => {
                ("a CPU core (stalled by the operating system)".into(), None, at, since)
            }
            State::Ready | State::Killed => return None,
        };
        Some(Stuck {
            place: Place::new(self.described(thread), at),
            waiting_for,
            holder: holder.map(|holder| self.holder(holder)),
            since: Duration::from_nanos(since),
        })
    }

    fn described(&self, thread: &SimThread) -> String {
        format!("node {} thread {}", self.nodes.name(thread.node), thread.name)
    }
}

impl Display for ThreadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ThreadName::Given(name) => write!(f, "'{name}'"),
            ThreadName::Handler(kind) => write!(f, "'{kind} handler'"),
            ThreadName::SpawnedAt(at) => write!(f, "spawned at {}", line(at)),
        }
    }
}
