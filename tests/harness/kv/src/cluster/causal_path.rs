//! The path of an operation through the service: which server received it, where it entered the log, which server
//! applied it, and which one replied.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use harness_core::{Timeline, node_of};
use labcheck::{KvInput, OpId};
use labraft::ServerId;
use labtrace::{
    Bytes, Direction, EntryId, Event, EventKind, Index, Line, Message, Outline, Payload, Saved, Term, Trace,
    in_columns,
};

use super::diagnosis::Requested;
use crate::service::SnapshotHistory;
use crate::values::has_value;

/// The number of lines that a report shows, and how many of them come from the start of the path.
const LINES: usize = 14;
const FIRST_LINES: usize = 4;

/// If more state changes than this occur between two steps of an operation, only the first few and the last are
/// shown.
const CHANGES: usize = 3;

/// Identical events on several servers within this interval share a line.
const TOGETHER: Duration = Duration::from_millis(20);

/// Returns the path of these operations in chronological order. Empty if no trace was recorded.
pub(super) fn causal_path(trace: &Trace, end: Duration, requested: &[Requested<'_>]) -> Timeline {
    let mut steps = Steps { requested, servers: trace.servers, ..Steps::default() };
    let events = trace.events.iter().enumerate();
    events.take_while(|(_, event)| event.at <= end).for_each(|(place, event)| steps.see(place, event));
    let mut steps = steps.without_long_runs();
    let replies = requested.iter().filter_map(|one| one.replied).map(|(server, at)| (node_of(server), at));
    let snapshots = SnapshotHistory::of(trace).lines(replies);
    steps.extend(snapshots.into_iter().map(|(place, line)| Step { place, line, is_change: true }));
    steps.sort_by_key(|step| step.place);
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
    requested: &'a [Requested<'a>],
    servers: usize,
    steps: Vec<Step>,
    /// The position, time and sequence number of each operation's last request to each server, until added as a step.
    asked: BTreeMap<(OpId, ServerId), (usize, Duration, u64)>,
    /// The entries that contain each operation.
    entries: BTreeSet<(OpId, EntryId)>,
    /// The servers that have each operation in their logs, and at which index.
    held: BTreeSet<(OpId, Index, ServerId)>,
    executed: BTreeSet<(OpId, Index)>,
    /// The servers that may have applied each write: they received its value on the apply channel, or have a snapshot.
    informed: BTreeSet<(OpId, ServerId)>,
    term: Term,
}

impl Steps<'_> {
    fn see(&mut self, place: usize, event: &Event) {
        let is_server = event.node <= self.servers;
        match &event.deed {
            EventKind::Sent(parcel) => match &parcel.said {
                Payload::Request(request) => self.led(place, event, request),
                Payload::Reply { .. } => {}
                Payload::Other => self.sent(place, event, parcel),
            },
            EventKind::Saved(saved) => self.saved(place, event, saved),
            EventKind::AppliedSnapshot(_) => self.has_snapshot(event.node - 1),
            EventKind::Applied { index, command } => self.applied(place, event, *index, command),
            EventKind::Crashed if is_server => self.tell_change(place, event, "crashes", "crash"),
            EventKind::Started(incarnation) if is_server && *incarnation > 1 => {
                self.tell_change(place, event, "restarts", "restart");
            }
            _ => {}
        }
    }

    /// Handles a message between a client and a server.
    fn sent(&mut self, place: usize, event: &Event, message: &Message) {
        let mut requests =
            self.requested.iter().flat_map(|one| one.asked.iter().map(move |asked| (one, asked)));
        let Some((one, asked)) = requests.find(|(_, asked)| asked.call == message.call) else { return };
        let (id, server) = (one.id, asked.server);
        if message.way == Direction::Request {
            self.asked.insert((id, server), (place, event.at, asked.number));
        } else if asked.ok_sent_at.contains(&event.at) {
            // A reply to a late duplicate has no effect: the client already has its result.
            if one.replied.is_some_and(|(_, at)| at < event.at) {
                return;
            }
            self.tell_request(one, server);
            // If the operation was not found in any log, its encoding is unknown, so no conclusion can be drawn.
            let is_logged = self.entries.iter().any(|(logged, _)| *logged == id);
            let is_early = is_logged && !self.informed.contains(&(id, server));
            let early = if is_early { " without having applied it" } else { "" };
            let who = format!("S{server} -> C{}", one.operation.client);
            self.tell(place, event.at, who, format!("replies to {id}{early}: {}", event.text));
        }
    }

    fn applied(&mut self, place: usize, event: &Event, index: Index, command: &Bytes) {
        let server = event.node - 1;
        for one in self.requested.iter().filter(|one| !one.commands.is_empty()) {
            let (KvInput::Put(value) | KvInput::Append(value)) = &one.operation.input else { continue };
            let (id, who) = (one.id, format!("S{server}"));
            if has_value(command, value) {
                self.informed.insert((id, server));
                if one.commands.contains(command) && self.executed.insert((id, index)) {
                    self.tell(
                        place,
                        event.at,
                        who,
                        format!("receives {id} on the apply channel, at index {index}"),
                    );
                }
            } else if self.held.remove(&(id, index, server)) {
                self.tell(
                    place,
                    event.at,
                    who,
                    format!("receives an operation other than {id} at index {index}"),
                );
            }
        }
    }

    fn has_snapshot(&mut self, server: ServerId) {
        self.informed.extend(self.requested.iter().map(|one| (one.id, server)));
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
            for one in self.requested.iter().filter(|one| one.commands.contains(command)) {
                self.held.insert((one.id, index, server));
                if self.entries.insert((one.id, id)) {
                    self.tell_request(one, server);
                    let what = format!("appends {} to its log as entry {id}", one.id);
                    self.tell(place, at, format!("S{server}"), what);
                }
            }
        }
        if covered > 0 {
            self.has_snapshot(server);
        }
    }

    /// Adds a step for an operation's last request to a server, unless one was already added.
    fn tell_request(&mut self, one: &Requested<'_>, server: ServerId) {
        if let Some((place, at, number)) = self.asked.remove(&(one.id, server)) {
            let who = format!("C{} -> S{server}", one.operation.client);
            self.tell(place, at, who, format!("requests {}, seq {number}", one.id));
        }
    }

    /// Adds a step for a server's state change, if an operation was already in progress. `several` is the plural form
    /// of `what`.
    fn tell_change(&mut self, place: usize, event: &Event, what: &str, several: &str) {
        let who = format!("S{}", event.node - 1);
        match self.steps.last_mut() {
            None if self.asked.is_empty() => {}
            Some(Step { line, is_change: true, .. })
                if [what, several].contains(&line.what.as_str()) && event.at - line.at <= TOGETHER =>
            {
                line.who.push_str(&format!(" {who}"));
                line.what = several.into();
            }
            _ => self.steps.push(Step { place, line: line(event.at, who, what.into()), is_change: true }),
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
