//! One event of a trace, as text.

use std::time::Duration;

use crate::describe::seconds;
use crate::event::{Direction, EntryId, Event, EventKind, Payload, Term};
use crate::outline::Outline;
use crate::trace::Trace;

/// The kind of event, stored as a number in a trace file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// A request was sent.
    Request,
    /// A reply was sent.
    Reply,
    /// A message was received.
    Received,
    /// A message was lost.
    Lost,
    /// The network holds a message.
    Held,
    /// A call returned without a reply.
    Unanswered,
    /// A save became durable.
    Saved,
    /// A server accepted a command in `start`.
    Took,
    /// `get_state` returned a new value.
    State,
    /// A service received a command or a snapshot.
    Applied,
    /// A client invoked an operation.
    Called,
    /// An operation returned.
    Returned,
    /// One of the test's checks passed.
    Checked,
    /// The test recorded a metric.
    Measured,
    /// A node started.
    Started,
    /// A node crashed.
    Crashed,
    /// A fault on a node, such as a pause, began or ended.
    Fault,
    /// The test changed the network.
    Network,
    /// A node's code, or the test, logged a line.
    Note,
    /// A thread stalled.
    Stalled,
}

impl Kind {
    /// All kinds, indexed by their numbers.
    pub(crate) const ALL: [Kind; 20] = [
        Kind::Request,
        Kind::Reply,
        Kind::Received,
        Kind::Lost,
        Kind::Held,
        Kind::Unanswered,
        Kind::Saved,
        Kind::Took,
        Kind::State,
        Kind::Applied,
        Kind::Called,
        Kind::Returned,
        Kind::Checked,
        Kind::Measured,
        Kind::Started,
        Kind::Crashed,
        Kind::Fault,
        Kind::Network,
        Kind::Note,
        Kind::Stalled,
    ];

    pub(crate) fn of(deed: &EventKind) -> Kind {
        match deed {
            EventKind::Sent(message) if message.way == Direction::Request => Kind::Request,
            EventKind::Sent(_) => Kind::Reply,
            EventKind::Received { .. } => Kind::Received,
            EventKind::Lost { .. } => Kind::Lost,
            EventKind::Held { .. } => Kind::Held,
            EventKind::Unanswered { .. } => Kind::Unanswered,
            EventKind::Saved(_) => Kind::Saved,
            EventKind::Took(_) => Kind::Took,
            EventKind::State { .. } => Kind::State,
            EventKind::Applied { .. } | EventKind::AppliedSnapshot(_) => Kind::Applied,
            EventKind::Called(_) => Kind::Called,
            EventKind::Returned { .. } => Kind::Returned,
            EventKind::Checked => Kind::Checked,
            EventKind::Measured(_) => Kind::Measured,
            EventKind::Started(_) => Kind::Started,
            EventKind::Crashed => Kind::Crashed,
            EventKind::Fault => Kind::Fault,
            EventKind::Network | EventKind::CutOffFrom(_) => Kind::Network,
            EventKind::Note => Kind::Note,
            EventKind::Stalled(_) => Kind::Stalled,
        }
    }

    /// A one-word name for an event that does not concern a message.
    fn word(self) -> &'static str {
        match self {
            Kind::Saved => "save",
            Kind::Applied => "apply",
            Kind::Started => "start",
            Kind::Crashed => "crash",
            Kind::Fault => "fault",
            Kind::Network => "network",
            Kind::Checked => "check",
            Kind::Stalled => "stall",
            _ => "note",
        }
    }
}

/// An event. An event that concerns a message inherits the name, call and text of the send event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row<'a> {
    /// Virtual time.
    pub at: Duration,
    /// The node on which it occurred.
    pub node: usize,
    /// The kind of event.
    pub kind: Kind,
    /// The other end of a message or call.
    pub other: usize,
    /// For a message's outcome, such as receipt or loss, the index of its send event.
    pub sent: Option<usize>,
    /// The first and last index of the log entries that it concerns; 0 if there are none.
    pub entries: (usize, usize),
    /// The request kind.
    pub(crate) name: &'a str,
    /// The call ID.
    pub(crate) call: u64,
    /// True if the message is a reply.
    pub(crate) is_reply: bool,
    pub(crate) is_rejection: bool,
    /// The term of a `RequestVote` request.
    pub(crate) election_term: Option<Term>,
    /// The nodes on each side of a partition; empty for any other event.
    pub(crate) sides: &'a [Vec<usize>],
    /// The text of the message, or a description of the event.
    pub text: &'a str,
    /// Why the message was lost.
    pub(crate) why: &'a str,
}

impl Row<'_> {
    /// For a message, the request kind; for anything else, a word such as `save` or `crash`.
    pub fn word(&self) -> &str {
        if self.name.is_empty() { self.kind.word() } else { self.name }
    }

    /// True if the message is a reply that rejects an `AppendEntries` request.
    pub fn is_rejection(&self) -> bool {
        self.is_rejection
    }

    /// A two- or three-word label for a message in a diagram.
    pub fn label(&self) -> String {
        const LONG: usize = 24;
        match (self.is_reply, self.name, self.entries) {
            (true, ..) if self.text.len() <= LONG => self.text.to_owned(),
            (true, ..) => self.text.split(',').next().unwrap_or_default().to_owned(),
            (_, "AppendEntries", (0, _)) => "heartbeat".into(),
            (_, "AppendEntries", (first, last)) if first == last => format!("AppendEntries {first}"),
            (_, "AppendEntries", (first, last)) => format!("AppendEntries {first}\u{2013}{last}"),
            (_, name, _) => {
                self.election_term.map_or_else(|| name.to_owned(), |term| format!("{name}, term {term}"))
            }
        }
    }

    /// The whole event except for its time and node, as `cargo lab trace` shows it.
    pub fn describe(&self, names: &[String]) -> String {
        let Row { name, call, text, .. } = self;
        let other = &names[self.other];
        let message = || {
            let of = if self.is_reply { "reply to " } else { "" };
            format!("{of}{name} #{call}")
        };
        match self.kind {
            Kind::Request | Kind::Reply => format!("-> {other} #{call} {text}"),
            Kind::Received => format!("<- {other} #{call} {text}"),
            Kind::Lost => format!("-x {other} {} {}", message(), self.why),
            Kind::Held => format!("-| {other} {} held", message()),
            Kind::Unanswered => format!("no reply from {other} to {name} #{call}"),
            Kind::Network if self.node == 0 => format!("network: {text}"),
            _ => (*text).to_owned(),
        }
    }
}

/// A trace file holds fewer log entries than this for one event.
pub(crate) const ENTRIES_MAX: usize = 1 << 40;

impl Event {
    /// The first and last index of the log entries that it concerns, or 0 if there are none; for a stall, 0 and its
    /// duration in microseconds.
    pub(crate) fn entries(&self) -> (usize, usize) {
        let range = |outline: &Outline| match outline {
            Outline::Append { entries, .. } if !entries.is_empty() => {
                (entries.previous.index.saturating_add(1), entries.last().index)
            }
            Outline::Snapshot { covered, .. } => (1, covered.index),
            _ => (0, 0),
        };
        let (first, last) = match &self.deed {
            EventKind::Sent(message) => match &message.said {
                Payload::Request(request) => range(request),
                Payload::Reply { to, is_positive: true, .. } => range(to),
                _ => (0, 0),
            },
            EventKind::Saved(saved) if !saved.log.is_empty() => (saved.first_new(), saved.last_index()),
            EventKind::Took(EntryId { index, .. }) | EventKind::Applied { index, .. } => (*index, *index),
            EventKind::AppliedSnapshot(EntryId { index, .. }) => (1, *index),
            EventKind::Stalled(stall) => (0, (stall.until - self.at).as_micros() as usize),
            _ => (0, 0),
        };
        // A buggy server may name any index. The event's text still shows it.
        if last < ENTRIES_MAX - 1 { (first, last) } else { (0, 0) }
    }
}

impl Trace {
    /// An event as it appears in a trace file.
    pub(crate) fn row(&self, place: usize) -> Row<'_> {
        let event = &self.events[place];
        let sending = event.sending().map_or(event, |sent| &self.events[sent]);
        let kind = Kind::of(&event.deed);
        let mut row = Row {
            at: event.at,
            node: event.node,
            kind,
            other: 0,
            sent: event.sending(),
            entries: event.entries(),
            name: "",
            call: 0,
            is_reply: false,
            is_rejection: false,
            election_term: None,
            sides: &[],
            text: &sending.text,
            why: &event.text,
        };
        if let Some(message) = sending.message() {
            let arrives = kind == Kind::Received;
            row.other = if arrives { sending.node } else { message.to };
            (row.name, row.call, row.is_reply) =
                (message.kind, message.call, message.way != Direction::Request);
            if let Payload::Reply { to, is_positive: false, .. } = &message.said {
                row.is_rejection = matches!(**to, Outline::Append { .. });
            }
            if let Payload::Request(request) = &message.said
                && let Outline::Vote { term, .. } = **request
            {
                row.election_term = Some(term);
            }
        } else if let Some(sides) =
            self.sources.get(place).and_then(|source| self.partitions.get(&source.serial))
        {
            row.sides = sides;
        }
        row
    }

    /// Every event as one line.
    pub fn lines(&self) -> Vec<String> {
        let line = |place: usize| {
            let row = self.row(place);
            let name = &self.names[row.node];
            format!("t={}  {name}  {}", seconds(row.at), row.describe(&self.names))
        };
        (0..self.events.len()).map(line).collect()
    }
}
