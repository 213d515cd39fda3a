//! Describes threads and what they are waiting for, for use in reports.

use std::time::Duration;

use super::node_model::NodeModel;
use super::threads::{Holder, SimThread, State, ThreadId, ThreadName, ThreadTable, Waiting};
use crate::failure::Stuck;
use crate::location::{Place, line};
use crate::thread_info::{ThreadRole, WaitReason, WaitingThread};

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
    pub(super) fn waiting(&self, thread: &SimThread) -> Option<WaitingThread> {
        let (waiting, at, since) = match thread.state {
            State::Blocked { waiting, at, since } => (waiting, at, since),
            State::Stalled { at, since } => (Waiting::Stall, at, since),
            State::Ready | State::Killed => return None,
        };
        let other = |what: &str| (WaitReason::Other, what.to_owned(), None);
        let (reason, waiting_for, holder) = match waiting {
            Waiting::Lock { holder } => (WaitReason::Lock, "a lock".into(), holder),
            Waiting::FullChannel => (WaitReason::FullChannel, "room in a channel".into(), None),
            Waiting::Disk => other("its disk write to finish"),
            Waiting::Message => other("a message on a channel"),
            Waiting::Select => other("one of several channels to be ready"),
            Waiting::Notification => other("a notification on a condition variable"),
            Waiting::Join => other("another thread to end"),
            Waiting::Sleep => other("its sleep to end"),
            Waiting::Stall => other("a CPU core (stalled by the operating system)"),
            Waiting::Reply { request, from } => {
                let reply = format!("the reply to its {request} call to {}", self.nodes.name(from));
                (WaitReason::Reply(from), reply, None)
            }
        };
        let stuck = Stuck {
            place: Place::new(self.described(thread), at),
            waiting_for,
            holder: holder.map(|holder| self.holder(holder)),
            since: Duration::from_nanos(since),
        };
        Some(WaitingThread { role: thread.name.role(), reason, stuck })
    }

    fn described(&self, thread: &SimThread) -> String {
        format!("node {} thread {}", self.nodes.name(thread.node), thread.name.role())
    }
}

impl ThreadName {
    pub(super) fn role(&self) -> ThreadRole {
        match self {
            ThreadName::Given(name) => ThreadRole::Named(name.to_string()),
            ThreadName::Handler(kind) => ThreadRole::Handler(kind),
            ThreadName::SpawnedAt(at) => ThreadRole::Unnamed(line(at)),
        }
    }
}
