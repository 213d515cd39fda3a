//! The events of a run.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;
use std::time::Duration;

use crate::outline::Outline;

/// A Raft term.
pub(crate) type Term = u64;

/// A 1-based log index; 0 means none.
pub type Index = usize;

/// A shared byte string, such as a command.
pub type Bytes = Arc<[u8]>;

/// Ends the text of a save that leaves a compacted log on disk without the matching snapshot.
pub(crate) const WITHOUT_SNAPSHOT: &str = "; the snapshot is not on disk";

/// Identifies a log entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    /// Its index.
    pub index: Index,
    /// The term in which a leader created it.
    pub term: Term,
}

impl Display for EntryId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}

/// An event. It refers to other events by their indices in [`Trace::events`](crate::Trace::events).
#[derive(Clone, Debug)]
pub struct Event {
    /// Virtual time.
    pub at: Duration,
    /// The node on which it occurred: 0 for the tester, then the servers, then the clients.
    pub node: usize,
    /// The full description. Empty if the message's send event has the text.
    pub text: Box<str>,
    /// The kind of event.
    pub deed: EventKind,
}

/// The event kinds.
#[derive(Clone, Debug)]
pub enum EventKind {
    /// The node sent a message.
    Sent(Message),
    /// The node received a message.
    Received {
        /// The index of the send event.
        sent: usize,
    },
    /// A message that the node sent was lost.
    Lost {
        /// The index of the send event.
        sent: usize,
    },
    /// The network holds a message that the node sent, until the test releases or drops it.
    Held {
        /// The index of the send event.
        sent: usize,
    },
    /// One of the node's calls returned without a reply.
    Unanswered {
        /// The index of the request's send event.
        sent: usize,
    },
    /// A save became durable.
    Saved(Box<Saved>),
    /// `start` returned: the server accepted a command as this entry.
    Took(EntryId),
    /// `get_state` returned a new value.
    State {
        /// The server's term.
        term: Term,
        /// True if it claims to be leader.
        is_leader: bool,
    },
    /// The service received the command at this index.
    Applied {
        /// The index.
        index: Index,
        /// The command.
        command: Bytes,
    },
    /// The service received a snapshot that covers the log up to this entry.
    AppliedSnapshot(EntryId),
    /// A client invoked an operation.
    Called(Box<Call>),
    /// An operation returned.
    Returned {
        /// The operation's number.
        operation: usize,
    },
    /// One of the test's checks passed.
    Checked,
    /// The test recorded the metric with this name.
    Measured(String),
    /// The node started a new incarnation (numbered from 1).
    Started(u32),
    /// The node crashed.
    Crashed,
    /// A fault on the node, such as a pause, began or ended.
    Fault,
    /// The test changed the network.
    Network,
    /// The node is now partitioned from exactly these servers, numbered within its group.
    CutOffFrom(Vec<usize>),
    /// The node's code, or the test, logged a line.
    Note,
    /// One of the node's threads stalled.
    Stalled(Box<Stall>),
}

/// A message that was sent.
#[derive(Clone, Debug)]
pub struct Message {
    /// The call ID, shared by the request and all its replies.
    pub call: u64,
    /// The receiver.
    pub to: usize,
    /// The kind of request, such as `AppendEntries`; also set on replies.
    pub kind: &'static str,
    /// Whether it is the request or a reply.
    pub way: Direction,
    /// Its contents.
    pub said: Payload,
    /// Why it did not arrive, if it was lost.
    pub lost: Option<Box<str>>,
}

/// The direction of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// From the caller.
    Request,
    /// Back to the caller.
    Reply {
        /// The index of the event at which the request arrived; `None` if that event was dropped from the trace.
        to: Option<usize>,
    },
}

/// The contents of a message, if it is one of the paper's RPCs.
#[derive(Clone, Debug)]
pub enum Payload {
    /// A request between servers.
    Request(Arc<Outline>),
    /// The reply to such a request.
    Reply {
        /// The request.
        to: Arc<Outline>,
        /// The replying server's term.
        term: Term,
        /// True if a vote was granted or entries were accepted.
        is_positive: bool,
        /// The server's last log index, if it reports that its log is too short.
        log_end: Option<Index>,
    },
    /// Anything else.
    Other,
}

/// A server's persisted state.
#[derive(Clone, Debug)]
pub struct Saved {
    /// The server's term.
    pub term: Term,
    /// The server it voted for in this term, numbered within the group.
    pub vote: Option<usize>,
    /// The last entry that the snapshot covers.
    pub covered: EntryId,
    /// The number of entries after the snapshot that were already on disk.
    pub kept: usize,
    /// The terms and commands of the entries that follow the `kept` entries.
    pub log: Vec<(Term, Bytes)>,
}

impl Saved {
    /// The index of the first entry of `log`. A buggy server may save any index, so the addition saturates.
    pub(crate) fn first_new(&self) -> Index {
        self.covered.index.saturating_add(self.kept + 1)
    }

    /// The index of the last entry on disk.
    pub(crate) fn last_index(&self) -> Index {
        self.covered.index.saturating_add(self.kept + self.log.len())
    }

    /// The entries of `log`, with their indexes.
    pub(crate) fn new_entries(&self) -> impl Iterator<Item = (Index, &(Term, Bytes))> {
        (self.first_new()..=Index::MAX).zip(&self.log)
    }
}

/// An operation invoked by a client.
#[derive(Clone, Debug)]
pub struct Call {
    /// Its 1-based number in the history.
    pub operation: usize,
    /// The key that it accesses.
    pub key: String,
    /// The value that it writes, followed by the value that it expects if it is a swap. Empty for a get.
    pub marks: Vec<Vec<u8>>,
}

/// A stall of a thread, as if the operating system had descheduled it.
#[derive(Clone, Debug)]
pub struct Stall {
    /// The thread's name, such as `'ticker'` or `spawned at labraft/src/raft.rs:41:9`.
    pub thread: String,
    /// The point at which it stalled, such as `after it released the lock it took at`.
    pub after: &'static str,
    /// The source location that completes the phrase in `after`.
    pub line: String,
    /// The virtual time at which the thread became runnable again.
    pub until: Duration,
    /// The source location of the thread's next operation; `None` if there was none.
    pub then: Option<String>,
}

impl Event {
    /// The message, if this is a send event.
    pub fn message(&self) -> Option<&Message> {
        match &self.deed {
            EventKind::Sent(message) => Some(message),
            _ => None,
        }
    }

    /// If this event concerns a message, the index of its send event.
    pub(crate) fn sending(&self) -> Option<usize> {
        match self.deed {
            EventKind::Received { sent }
            | EventKind::Lost { sent }
            | EventKind::Held { sent }
            | EventKind::Unanswered { sent } => Some(sent),
            _ => None,
        }
    }

    /// True for a save that leaves a gap between the snapshot and the log.
    pub(crate) fn leaves_gap(&self) -> bool {
        self.text.ends_with(WITHOUT_SNAPSHOT)
    }

    /// True if the event can change the node's state.
    pub(crate) fn is_change(&self) -> bool {
        matches!(
            self.deed,
            EventKind::Received { .. } | EventKind::Saved(_) | EventKind::Started(_) | EventKind::Crashed
        )
    }
}

/// Converts a time to microseconds, with the same rounding as in reports.
pub fn micros(time: Duration) -> u64 {
    (time + Duration::from_nanos(500)).as_micros() as u64
}
