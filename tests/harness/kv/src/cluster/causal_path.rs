//! The path of an operation through the service: which server received it, where it entered the log, which server
//! applied it, and which one replied.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use harness_core::Timeline;
use labcheck::{KvInput, OpId};
use labraft::ServerId;
use labtrace::{
    Direction, EntryId, Event, EventKind, Index, Line, Outline, Payload, Saved, Term, Trace, has_marks,
    in_columns,
};

use super::diagnosis::Requested;
use super::request_log::SentRequest;
use crate::fingerprint::fingerprint;

/// The number of lines that a report shows, and how many of them come from the start of the path.
const LINES: usize = 14;
const FIRST_LINES: usize = 4;

/// If more state changes than this occur between two steps of an operation, only the first few and the last are
/// shown.
const CHANGES: usize = 3;

/// Identical events on several servers within this interval share a line.
const TOGETHER: Duration = Duration::from_millis(20);

/// An operation to trace.
struct TracedOperation {
    id: OpId,
    client: u64,
    /// The IDs of the RPCs that the client sent for it.
    calls: BTreeSet<u64>,
    /// The bytes that its command contains.
    marks: Vec<Vec<u8>>,
}

impl TracedOperation {
    fn new(Requested { id, operation, expected, asked }: &Requested<'_>) -> TracedOperation {
        let written = match &operation.input {
            KvInput::Get => None,
            KvInput::Put(value) | KvInput::Append(value) => Some(value.as_str()),
        };
        let marks = match (written, expected, asked.first()) {
            (Some(value), None, _) => fingerprint(None, [value]),
            (new, expected, Some(SentRequest { by: Some(by), number, .. })) => {
                let texts = [Some(operation.key.as_str()), *expected, new];
                fingerprint(Some((by.0, *number)), texts.into_iter().flatten())
            }
            _ => Vec::new(),
        };
        TracedOperation {
            id: *id,
            client: operation.client,
            calls: asked.iter().map(|asked| asked.call).collect(),
            marks,
        }
    }

    fn is_in(&self, command: &[u8]) -> bool {
        has_marks(command, &self.marks)
    }
}

/// Returns the path of these operations in chronological order. Empty if no trace was recorded.
pub(super) fn causal_path(trace: &Trace, end: Duration, requested: &[Requested<'_>]) -> Timeline {
    let traced_operations = &Vec::from_iter(requested.iter().map(TracedOperation::new));
    let mut steps = Steps { traced_operations, servers: trace.servers, ..Steps::default() };
    let events = trace.events.iter().enumerate();
    events.take_while(|(_, event)| event.at <= end).for_each(|(place, event)| steps.see(place, event));
    let mut steps = steps.without_long_runs();
    steps.sort_by_key(|step| step.line.at);
    let left_out = steps.len().saturating_sub(LINES);
    let first = FIRST_LINES.min(steps.len());
    steps.drain(first..first + left_out);
    let told = steps.iter().map(|step| (step.place, step.line.without_time())).collect();
    let lines: Vec<Line> = steps.into_iter().map(|step| step.line).collect();
    let mut lines = in_columns(&lines);
    if left_out > 0 {
        lines.insert(FIRST_LINES, format!("... {left_out} lines omitted; see the trace"));
    }
    Timeline { title: None, lines, told }
}

/// A timeline line, and whether it describes a server's state change rather than an operation.
#[derive(Clone)]
struct Step {
    /// The event's position in the trace.
    place: usize,
    line: Line,
    is_change: bool,
}

#[derive(Default)]
struct Steps<'a> {
    traced_operations: &'a [TracedOperation],
    servers: usize,
    steps: Vec<Step>,
    /// Each operation's last request to each server, retained until a step is added for that request.
    asked: BTreeMap<(OpId, ServerId), (usize, Duration)>,
    /// The entries that contain each operation.
    entries: BTreeSet<(OpId, EntryId)>,
    /// The servers that have each operation in their logs, and at which index.
    held: BTreeSet<(OpId, Index, ServerId)>,
    executed: BTreeSet<(OpId, Index)>,
    /// The servers that received each operation on the apply channel, or a snapshot that may cover it.
    informed: BTreeSet<(OpId, ServerId)>,
    covered: BTreeSet<(OpId, Index)>,
    term: Term,
}

impl Steps<'_> {
    fn see(&mut self, place: usize, event: &Event) {
        let is_server = event.node <= self.servers;
        match &event.deed {
            EventKind::Sent(parcel) => match &parcel.said {
                Payload::Request(request) => self.led(place, event, request),
                Payload::Reply { .. } => {}
                Payload::Other => {
                    let Some(traced) =
                        self.traced_operations.iter().find(|traced| traced.calls.contains(&parcel.call))
                    else {
                        return;
                    };
                    if parcel.way == Direction::Request {
                        self.asked.insert((traced.id, parcel.to - 1), (place, event.at));
                    } else if event.text.starts_with("Ok") {
                        let server = event.node - 1;
                        self.tell_request(traced, server);
                        let who = format!("S{server} -> C{}", traced.client);
                        let is_early = !self.informed.contains(&(traced.id, server));
                        let early = if is_early { " without having applied it" } else { "" };
                        let what = format!("replies to {}{early}: {}", traced.id, event.text);
                        self.tell(place, event.at, who, what);
                    }
                }
            },
            EventKind::Saved(saved) => self.saved(place, event, saved),
            EventKind::AppliedSnapshot(_) => {
                let informed = self.traced_operations.iter().map(|traced| (traced.id, event.node - 1));
                self.informed.extend(informed);
            }
            EventKind::Applied { index, command } => {
                let server = event.node - 1;
                for traced in self.traced_operations {
                    let (is_its, has_it) = (traced.is_in(command), (traced.id, *index, server));
                    let what = if is_its {
                        self.informed.insert((traced.id, server));
                        format!("receives {} on the apply channel, at index {index}", traced.id)
                    } else {
                        format!("receives an operation other than {} at index {index}", traced.id)
                    };
                    if (is_its && self.executed.insert((traced.id, *index)))
                        || (!is_its && self.held.remove(&has_it))
                    {
                        self.tell(place, event.at, format!("S{server}"), what);
                    }
                }
            }
            EventKind::Crashed if is_server => self.tell_change(place, event, "crashes", "crash"),
            EventKind::Started(incarnation) if is_server && *incarnation > 1 => {
                self.tell_change(place, event, "restarts", "restart");
            }
            _ => {}
        }
    }

    /// Adds a step for a new leader.
    fn led(&mut self, place: usize, event: &Event, request: &Outline) {
        if request.is_leaders() && request.term() > self.term {
            self.term = request.term();
            let leads = format!("becomes leader of term {}", self.term);
            self.tell_change(place, event, &leads, &leads);
        }
    }

    fn saved(&mut self, place: usize, event: &Event, saved: &Saved) {
        let (at, server, covered) = (event.at, event.node - 1, saved.covered.index);
        for (index, (term, command)) in (covered + saved.kept + 1..).zip(&saved.log) {
            let id = EntryId { index, term: *term };
            for traced in self.traced_operations.iter().filter(|traced| traced.is_in(command)) {
                self.held.insert((traced.id, index, server));
                if self.entries.insert((traced.id, id)) {
                    self.tell_request(traced, server);
                    let what = format!("appends {} to its log as entry {id}", traced.id);
                    self.tell(place, at, format!("S{server}"), what);
                }
            }
        }
        let under = |(_, entry): &&(OpId, EntryId)| entry.index <= covered;
        let under: Vec<(OpId, EntryId)> = self.entries.iter().filter(under).copied().collect();
        for (id, entry) in under {
            if self.covered.insert((id, entry.index)) {
                let what = format!("has a snapshot that covers {id}, at index {}", entry.index);
                self.tell(place, at, format!("S{server}"), what);
            }
        }
    }

    /// Adds a step for an operation's last request to a server, unless one was already added.
    fn tell_request(&mut self, traced: &TracedOperation, server: ServerId) {
        if let Some((place, at)) = self.asked.remove(&(traced.id, server)) {
            self.tell(
                place,
                at,
                format!("C{} -> S{server}", traced.client),
                format!("requests {}", traced.id),
            );
        }
    }

    /// Adds a step for a server's state change, if an operation was already in progress. `several` is the plural form
    /// of `what`.
    fn tell_change(&mut self, place: usize, event: &Event, what: &str, several: &str) {
        let who = format!("S{}", event.node - 1);
        match self.steps.last_mut() {
            None => {}
            Some(Step { line, is_change: true, .. })
                if [what, several].contains(&line.what.as_str()) && event.at - line.at <= TOGETHER =>
            {
                line.who.push_str(&format!(" {who}"));
                line.what = several.into();
            }
            Some(_) => {
                self.steps.push(Step { place, line: line(event.at, who, what.into()), is_change: true })
            }
        }
    }

    fn tell(&mut self, place: usize, at: Duration, who: String, what: String) {
        self.steps.push(Step { place, line: line(at, who, what), is_change: false });
    }

    /// Returns all steps, omitting the middle of long runs of state changes.
    fn without_long_runs(self) -> Vec<Step> {
        let runs = self.steps.chunk_by(|one, next| one.is_change && next.is_change);
        let shown = runs.flat_map(|run| {
            let left_out = if run.len() > CHANGES { CHANGES - 1..run.len() - 1 } else { 0..0 };
            run.iter().enumerate().filter(move |(place, _)| !left_out.contains(place)).map(|(_, step)| step)
        });
        shown.cloned().collect()
    }
}

fn line(at: Duration, who: String, what: String) -> Line {
    Line { at, who, what, end: String::new(), is_marked: false }
}
