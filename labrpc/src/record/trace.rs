//! The trace of a run: one line of text for each event.

use std::fmt::{self, Display};
use std::time::Duration;

use super::event::{Acted, Event, What};
use crate::ids::NodeId;
use crate::message::{Leg, Message};

/// The maximum number of rows in a trace. At this limit, the older half is dropped, because a server that sends
/// messages in an endless loop would otherwise exhaust memory.
const ROWS_MAX: usize = 1 << 20;

/// One stall of a thread; see [`crate::Stalls`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The thread's node.
    pub node: NodeId,
    /// The thread's name, such as `'ticker'` or `spawned at labraft/src/raft.rs:41:9`.
    pub thread: String,
    /// The point at which the thread stalled, such as `after it released the lock it took at`.
    pub after: &'static str,
    /// The source line that completes `after`, such as `labraft/src/raft.rs:41:9`.
    pub line: String,
    /// Virtual time at which the stall began.
    pub from: Duration,
    /// Virtual time at which the thread could run again.
    pub until: Duration,
    /// The line of the thread's next operation after the stall; `None` if there was none.
    pub then: Option<String>,
}

/// All events in a run, in order, for testing the simulator itself. Past a million events, the oldest are dropped
/// (at least half a million are kept), and the first line reports how many.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trace {
    names: Vec<String>,
    rows: Vec<Row>,
    /// The number of rows that were dropped.
    gone: usize,
    stalls: Vec<Stall>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Row {
    at: Duration,
    node: NodeId,
    text: Text,
}

/// The text of a row. If it names another node, that name is filled in when the row is written out.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Text {
    Plain(String),
    /// The text before the other node's name, the node, and the text after its name.
    Other(&'static str, NodeId, String),
}

impl Trace {
    /// Returns all stalls, in the order in which they began.
    pub fn stalls(&self) -> &[Stall] {
        &self.stalls
    }

    pub(super) fn add(&mut self, event: &Event<'_>) {
        match event.what {
            What::Stalled(stall) => self.stalls.push((*stall).clone()),
            What::WentOn { stall, line } => {
                self.stalls[*stall].then = Some((*line).to_owned());
                return;
            }
            // This fact is meant for observers, and does not appear in this trace.
            What::Fact { body, .. } if body.as_any().is::<Acted>() => return,
            _ => {}
        }
        if self.rows.len() == ROWS_MAX {
            self.rows.drain(..ROWS_MAX / 2);
            self.gone += ROWS_MAX / 2;
        }
        let (node, text) = text_of(event.what);
        self.rows.push(Row { at: event.at, node, text });
    }

    pub(super) fn with_names(self, names: &[String]) -> Trace {
        Trace { names: names.to_vec(), ..self }
    }
}

impl Display for Trace {
    /// Writes one line per row, containing the time, node and text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.gone > 0 {
            writeln!(f, "{} earlier rows omitted: a trace keeps only the latest rows", self.gone)?;
        }
        self.rows.iter().try_for_each(|row| {
            write!(f, "{:>12.6}  {:<6}  ", row.at.as_secs_f64(), self.names[row.node.index()])?;
            match &row.text {
                Text::Plain(text) => writeln!(f, "{text}"),
                Text::Other(before, node, after) => {
                    writeln!(f, "{before}{}{after}", self.names[node.index()])
                }
            }
        })
    }
}

fn text_of(what: &What<'_>) -> (NodeId, Text) {
    let plain = |node, text: String| (node, Text::Plain(text));
    match *what {
        What::Sent(message) => {
            (message.from.node, Text::Other("-> ", message.to, format!(" {}", described(message))))
        }
        What::Delivered(message) => {
            (message.to, Text::Other("<- ", message.from.node, format!(" {}", described(message))))
        }
        What::Lost(message, why) => {
            (message.from.node, Text::Other("-x ", message.to, format!(" {} {why}", named(message))))
        }
        What::Held(message) => {
            (message.from.node, Text::Other("-| ", message.to, format!(" {} held", named(message))))
        }
        What::Unanswered { from, to, call, kind } => {
            (from.node, Text::Other("no reply from ", to, format!(" to {kind} #{call}")))
        }
        What::Saved { node, body, .. } => plain(node, format!("saved {body:?}")),
        What::Network { text } => plain(NodeId::TESTER, format!("network: {text}")),
        What::Note { node, text } => plain(node, text.to_owned()),
        What::Fact { node, body } => plain(node, format!("{body:?}")),
        What::Stalled(stall) => plain(stall.node, stall.to_string()),
        What::WentOn { line, .. } => plain(NodeId::TESTER, line.to_owned()),
        What::NodeStarted { node, .. }
        | What::NodeCrashed { node, .. }
        | What::NodePaused { node }
        | What::NodeResumed { node }
        | What::NodeSlowed { node, .. }
        | What::NodeStalls { node, .. }
        | What::ClockRate { node, .. } => plain(node, what.describe()),
    }
}

impl What<'_> {
    /// Describes an event that affects a whole node. Returns an empty string for all other events.
    pub fn describe(&self) -> String {
        match *self {
            What::NodeStarted { incarnation: 1, .. } => "started".into(),
            What::NodeStarted { incarnation, .. } => format!("restarted (incarnation {incarnation})"),
            What::NodeCrashed { .. } => "CRASHED".into(),
            What::NodePaused { .. } => "paused".into(),
            What::NodeResumed { .. } => "resumed".into(),
            What::NodeSlowed { lateness: Duration::ZERO, .. } => "no longer slow".into(),
            What::NodeSlowed { lateness, .. } => format!("slow: threads wake up to {lateness:?} late"),
            What::NodeStalls { stalls: None, .. } => "threads no longer stall".into(),
            What::NodeStalls { stalls: Some(stalls), .. } => {
                let (start, end) = (stalls.span.start, stalls.span.end);
                format!("threads stall at random for {start:?} to {end:?}")
            }
            What::ClockRate { rate, .. } => format!("clock advances {rate} ns per ms"),
            _ => String::new(),
        }
    }
}

impl Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stall { thread, after, line, from, until, .. } = self;
        write!(f, "{thread} stalls for {:.1?} {after} {line}", *until - *from)
    }
}

fn named(message: &Message<'_>) -> String {
    match message.leg {
        Leg::Request => format!("{} #{}", message.kind, message.call),
        Leg::Reply => format!("reply to {} #{}", message.kind, message.call),
    }
}

fn described(message: &Message<'_>) -> String {
    match message.body {
        Some(body) => format!("#{} {body:?}", message.call),
        None => named(message),
    }
}
