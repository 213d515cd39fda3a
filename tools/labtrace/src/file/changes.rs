//! The `changes` section of a trace file: each change to a server's state, and the reason for it.

use std::mem;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::{Event, EventKind, Index, Payload, Term};
use crate::raft_fields::{Memories, Memory};
use crate::server_state::{Role, ServerState, ServerStates};
use crate::trace::Trace;
use crate::variables::Update;

/// The maximum number of entries in one change to a log. The page expands each `term*count`, so a few bytes could
/// otherwise exhaust a browser's memory.
const ENTRIES_MAX: u64 = 1 << 22;

/// The time that a thread takes to handle an event, unless it has to wait.
const IMMEDIATELY: Duration = Duration::from_micros(50);

/// See the table in `mod.rs`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Changes {
    event: Vec<u32>,
    server: Vec<u32>,
    what: Vec<u8>,
    value: Vec<i64>,
    rule: Vec<u8>,
    #[serde(default)]
    write: Vec<u32>,
    logs: Vec<String>,
}

/// A period during which a server's lane is drawn the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateSpan {
    /// True if the server is up.
    pub is_up: bool,
    /// Its term; 0 if that is unknown.
    pub term: Term,
    /// 0 for a follower, 1 for a candidate, 2 for a leader.
    pub role: usize,
    /// True if it is partitioned from at least one server.
    pub is_cut_off: bool,
}

/// The part of a server's state that changed, stored as a number in a trace file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Part {
    Up,
    Term,
    Role,
    Vote,
    Commit,
    Applied,
    Covered,
    CutOffFrom,
    Log,
}

/// By their numbers.
const PARTS: [Part; 9] = [
    Part::Up,
    Part::Term,
    Part::Role,
    Part::Vote,
    Part::Commit,
    Part::Applied,
    Part::Covered,
    Part::CutOffFrom,
    Part::Log,
];

/// The rule from the paper that explains a change, stored as a number in a trace file. The viewer describes each one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Rule {
    Unknown,
    /// The node crashed.
    Crash,
    /// It restarted from its persisted state (5.6, Figure 2: State).
    Restart,
    /// Its election timeout expired, so it started an election (Figure 2: Followers, Candidates).
    Timeout,
    /// A message carried a higher term (Figure 2: All Servers).
    LaterTerm,
    /// A majority voted for it (Figure 2: Candidates).
    Elected,
    /// It received a message from the leader of its term (Figure 2: Candidates).
    OtherLeader,
    /// It had not voted in this term, and the candidate's log was up to date (Figure 2: RequestVote).
    Vote,
    /// A client command arrived (Figure 2: Leaders).
    Command,
    /// It stored a leader's entries (Figure 2: AppendEntries).
    Stored,
    /// A majority has stored the entry, and it is from the leader's term (Figure 2: Leaders).
    Committed,
    /// An entry was committed and not yet applied (Figure 2: All Servers).
    Applied,
    /// A snapshot replaced a prefix of the log (section 7).
    Snapshot,
    /// The server reported it in a `tracing` event.
    ReportedEvent,
}

impl Changes {
    /// The changes in `trace`, and the numbers of the parts whose values are real rather than inferred.
    pub(super) fn of(trace: &Trace) -> (Changes, Vec<u8>) {
        let mut replay = Replay {
            trace,
            changes: Changes::default(),
            last: 0,
            writes: 0,
            last_writes: 0,
            seen: trace.earlier.clone(),
            real: Memories::new(trace),
            shown: vec![Brief::of(None, &Memory::default()); trace.servers + 1],
        };
        // A trace whose oldest events were dropped still records the servers' state before its first event.
        for node in 1..=trace.servers {
            if let Some(ServerState { log, .. }) = trace.earlier.get(node) {
                replay.show(0, node, Source::Earlier);
                replay.changes.add_log(
                    0,
                    node,
                    log.covered.saturating_add(1),
                    log.terms.values().copied().collect(),
                );
            }
        }
        let mut updates = trace.updates.iter().peekable();
        for (place, event) in trace.events.iter().enumerate() {
            let first = replay.changes.event.len();
            let before = replay.shown.get(event.node).copied();
            while let Some(update) = updates.next_if(|update| update.after <= place) {
                replay.write(place, update);
            }
            if trace.is_server(event.node) {
                replay.seen.see(event, &trace.events, trace.first_peer(event.node));
                replay.show(place, event.node, Source::Event);
            }
            // An update belongs to the event that it immediately follows, or else to the next one.
            let is_last = place + 1 == trace.events.len();
            let follows = |update: &&Update| {
                let is_prompt = update.node == event.node && update.at <= event.at + IMMEDIATELY;
                update.after == place + 1 && (is_prompt || is_last || !trace.is_server(update.node))
            };
            while let Some(update) = updates.next_if(follows) {
                replay.write(place, update);
            }
            if let Some(before) = before {
                replay.explain(first, event, &before);
            }
        }
        let Memory { term, role, vote, commit, applied, log } = replay.real.of(1);
        let parts = [
            (Part::Term, term.is_some()),
            (Part::Role, role.is_some()),
            (Part::Vote, vote.is_some()),
            (Part::Commit, commit.is_some()),
            (Part::Applied, applied.is_some() || trace.earlier.sees_applied),
            (Part::Covered, log.is_some()),
            (Part::Log, log.is_some()),
        ];
        (replay.changes, parts.iter().filter(|(_, is_real)| *is_real).map(|(part, _)| *part as u8).collect())
    }

    fn add(&mut self, distance: u32, node: usize, what: Part, value: i64) {
        self.event.push(distance);
        self.server.push(node as u32);
        self.what.push(what as u8);
        self.value.push(value);
        self.rule.push(Rule::Unknown as u8);
        self.write.push(0);
    }

    /// Records that a log now has entries with these terms, starting at index `first`.
    fn add_log(&mut self, distance: u32, node: usize, first: Index, terms: Vec<Term>) {
        let mut text = first.to_string();
        for run in terms.chunk_by(|one, next| one == next) {
            text.push_str(&match run.len() {
                1 => format!(" {}", run[0]),
                count => format!(" {}*{count}", run[0]),
            });
        }
        self.add(distance, node, Part::Log, 0);
        self.logs.push(text);
    }

    /// The spans of a server's lane, each with its first event.
    pub(super) fn stretches(&self, node: usize) -> Vec<(usize, StateSpan)> {
        let mut event = 0;
        let mut now = StateSpan { is_up: true, term: 0, role: 0, is_cut_off: false };
        let mut values = [1, 0, 0, 0, 0, 0, 0, 0];
        let mut stretches: Vec<(usize, StateSpan)> = vec![(0, now)];
        for number in 0..self.event.len() {
            event += self.event[number] as usize;
            if self.server[number] as usize != node {
                continue;
            }
            let what = self.what[number];
            let Some(value) = values.get_mut(what as usize) else { continue };
            *value += self.value[number];
            match what {
                what if what == Part::Up as u8 => now.is_up = *value != 0,
                what if what == Part::Term as u8 => now.term = *value as u64,
                what if what == Part::Role as u8 => now.role = *value as usize,
                what if what == Part::CutOffFrom as u8 => now.is_cut_off = *value != 0,
                _ => continue,
            }
            stretches.retain(|(from, _)| *from < event);
            stretches.push((event, now));
        }
        stretches
    }

    pub(super) fn is_whole(&self, events: usize, servers: usize) -> bool {
        let count = self.event.len();
        let lengths = [self.server.len(), self.what.len(), self.value.len(), self.rule.len()];
        let logs = self.what.iter().filter(|what| **what == Part::Log as u8).count();
        lengths.iter().all(|&length| length == count)
            && (self.write.is_empty() || self.write.len() == count)
            && self.event.iter().map(|&distance| distance as usize).sum::<usize>() < events.max(1)
            && self.server.iter().all(|&node| (1..=servers).contains(&(node as usize)))
            && self.what.iter().all(|&what| what <= Part::Log as u8)
            && self.rule.iter().all(|&rule| rule <= Rule::ReportedEvent as u8)
            && logs == self.logs.len()
            && self.logs.iter().all(|change| entries_in(change).is_some_and(|count| count <= ENTRIES_MAX))
    }
}

/// The number of entries in a change to a log, such as `5 3*2 4`; `None` if a count is malformed.
fn entries_in(change: &str) -> Option<u64> {
    let count = |run: &str| run.split_once('*').map_or(Some(1_u32), |(_, count)| count.parse().ok());
    change.split(' ').skip(1).map(|run| count(run).map(u64::from)).sum()
}

/// Follows the servers through a run.
struct Replay<'a> {
    trace: &'a Trace,
    changes: Changes,
    /// The event of the last change.
    last: usize,
    /// The number of writes to variables so far, and that number at the last change that one of them made.
    writes: usize,
    last_writes: usize,
    seen: ServerStates,
    real: Memories,
    /// By node, the state that the changes so far add up to.
    shown: Vec<Brief>,
}

/// What has made a change.
#[derive(Clone, Copy, PartialEq)]
enum Source {
    /// Events that the trace has dropped.
    Earlier,
    Event,
    Write,
}

impl Replay<'_> {
    /// Applies an update, which belongs to the event at `place`.
    fn write(&mut self, place: usize, update: &Update) {
        self.writes += update.writes.len();
        if self.trace.is_server(update.node) {
            self.real.apply(update);
            self.show(place, update.node, Source::Write);
        }
    }

    /// Records how a server has changed, as part of the event at `place`.
    fn show(&mut self, place: usize, node: usize, source: Source) {
        let first = self.changes.event.len();
        let seen = self.seen.get(node);
        let real = self.real.of(node);
        let after = Brief::of(seen, real);
        let before = mem::replace(&mut self.shown[node], after);
        let mut distance = || (place - mem::replace(&mut self.last, place)) as u32;
        if before != after {
            for ((what, new), (_, old)) in after.parts().into_iter().zip(before.parts()) {
                if new != old {
                    self.changes.add(distance(), node, what, new - old);
                }
            }
        }
        let change = match &mut real.log {
            Some(log) => log.take_change(),
            None if source == Source::Event => seen.and_then(|seen| seen.log.change()),
            None => None,
        };
        if let Some((first, terms)) = change {
            self.changes.add_log(distance(), node, first, terms);
        }
        if source == Source::Write {
            for write in &mut self.changes.write[first..] {
                *write = 1 + (self.writes - mem::replace(&mut self.last_writes, self.writes)) as u32;
            }
        }
    }

    /// Gives a rule to the changes from `first` on that an event has made to its own server, which was in the state `before`.
    fn explain(&mut self, first: usize, event: &Event, before: &Brief) {
        let me = self.trace.number_of(event.node);
        for number in first..self.changes.event.len() {
            if self.changes.server[number] as usize == event.node {
                let what = PARTS[self.changes.what[number] as usize];
                self.changes.rule[number] = rule_of(what, event, me, before, &self.shown[event.node]) as u8;
            }
        }
    }
}

/// A server's state apart from its entries: real where it is watched, and otherwise inferred.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Brief {
    is_up: bool,
    term: Term,
    role: Role,
    vote: Option<usize>,
    commit: Option<Index>,
    applied: Index,
    covered: Index,
    cut_off_from: u32,
}

impl Brief {
    fn of(seen: Option<&ServerState>, real: &Memory) -> Brief {
        let known = seen.map_or_else(|| ServerState::default().known, |seen| seen.known);
        Brief {
            is_up: known.is_up,
            term: real.term.or(known.term).unwrap_or(0),
            role: real.role.unwrap_or(known.role),
            vote: real.vote.unwrap_or(known.vote),
            commit: real.commit.or(known.commit()),
            applied: real.applied.unwrap_or(known.applied),
            covered: real.log.as_ref().or(seen.map(|seen| &seen.log)).map_or(0, |log| log.covered),
            cut_off_from: known.cut_off_from,
        }
    }

    fn parts(self) -> [(Part, i64); 8] {
        // A buggy server can hold any number, but JavaScript's integers have 53 bits.
        let number = |value: u64| value.min(1 << 52) as i64;
        let index = |index: Option<usize>| index.map_or(-1, |index| number(index as u64));
        [
            (Part::Up, i64::from(self.is_up)),
            (Part::Term, number(self.term)),
            (Part::Role, self.role as i64),
            (Part::Vote, index(self.vote)),
            (Part::Commit, index(self.commit)),
            (Part::Applied, index(Some(self.applied))),
            (Part::Covered, index(Some(self.covered))),
            (Part::CutOffFrom, i64::from(self.cut_off_from)),
        ]
    }
}

/// `me` is the server's index within its group.
fn rule_of(what: Part, event: &Event, me: Option<usize>, before: &Brief, after: &Brief) -> Rule {
    let votes_for_itself = after.vote == me;
    match (&event.deed, what) {
        (EventKind::Crashed, _) => Rule::Crash,
        (EventKind::Started(_), _) => Rule::Restart,
        (EventKind::Note, _) => Rule::ReportedEvent,
        (_, Part::Up | Part::CutOffFrom) => Rule::Unknown,
        (_, Part::Applied) => Rule::Applied,
        (_, Part::Covered) => Rule::Snapshot,
        // This is merely the first time that the new leader's commit index is visible.
        (_, Part::Commit) if before.commit.is_none() => Rule::Unknown,
        (_, Part::Commit) if after.role == Role::Leader => Rule::Committed,
        (_, Part::Commit) if after.commit.is_some() => Rule::Unknown,
        (_, Part::Role) if after.role == Role::Leader => Rule::Elected,
        (_, Part::Term | Part::Role | Part::Vote)
            if votes_for_itself && (before.term, before.vote) != (after.term, after.vote) =>
        {
            Rule::Timeout
        }
        (_, Part::Vote) if after.vote.is_some() => Rule::Vote,
        (_, Part::Role) if before.term == after.term => Rule::OtherLeader,
        (_, Part::Term | Part::Role | Part::Vote | Part::Commit) => Rule::LaterTerm,
        (EventKind::Took(_), Part::Log) => Rule::Command,
        (EventKind::Sent(message), Part::Log) if matches!(message.said, Payload::Request(_)) => Rule::Command,
        (_, Part::Log) if after.role == Role::Leader => Rule::Command,
        (_, Part::Log) if after.covered > before.covered => Rule::Snapshot,
        (_, Part::Log) => Rule::Stored,
    }
}
