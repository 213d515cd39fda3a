//! The `changes` section of a trace file: each change to a server's state, and the reason for it.

use serde::{Deserialize, Serialize};

use crate::event::{Event, EventKind, Index, Payload, Term};
use crate::server_state::{Known, Role, ServerState};
use crate::trace::Trace;

/// The maximum number of entries in one change to a log. The page expands each `term*count`, so a few bytes could
/// otherwise exhaust a browser's memory.
const ENTRIES_MAX: u64 = 1 << 22;

/// See the table in `mod.rs`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Changes {
    event: Vec<u32>,
    server: Vec<u32>,
    what: Vec<u8>,
    value: Vec<i64>,
    rule: Vec<u8>,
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
    pub(super) fn of(trace: &Trace) -> Changes {
        let mut changes = Changes::default();
        let mut now = trace.earlier.clone();
        let mut last = 0;
        // A trace whose oldest events were dropped still records the servers' state before its first event.
        for node in 1..=trace.servers {
            if let Some(state) = trace.earlier.get(node) {
                let new = brief(Some(state));
                changes.add_known(0, node, brief(None), new, |_| Rule::Unknown);
                let terms = state.log.terms.values().copied().collect();
                let first = state.log.covered + 1;
                changes.add_log(0, node, first, terms, Rule::Unknown);
            }
        }
        for (place, event) in trace.events.iter().enumerate() {
            if !trace.is_server(event.node) {
                continue;
            }
            let before = brief(now.get(event.node));
            now.see(event, &trace.events, trace.first_peer(event.node));
            let Some(state) = now.get(event.node) else { continue };
            let after = brief(Some(state));
            let distance = (place - last) as u32;
            let count = changes.event.len();
            let rule = |what| match rule_of(what, event, trace.number_of(event.node), &before.0, &after.0) {
                Rule::Stored if after.1 > before.1 => Rule::Snapshot,
                rule => rule,
            };
            if before != after {
                changes.add_known(distance, event.node, before, after, rule);
            }
            if let Some((first, terms)) = state.log.change() {
                changes.add_log(distance, event.node, first, terms, rule(Part::Log));
            }
            if changes.event.len() > count {
                // Only an event's first change can have a nonzero delta.
                changes.event[count + 1..].fill(0);
                last = place;
            }
        }
        changes
    }

    fn add(&mut self, distance: u32, node: usize, what: Part, value: i64, rule: Rule) {
        self.event.push(distance);
        self.server.push(node as u32);
        self.what.push(what as u8);
        self.value.push(value);
        self.rule.push(rule as u8);
    }

    /// Records that a log now has entries with these terms, starting at index `first`.
    fn add_log(&mut self, distance: u32, node: usize, first: Index, terms: Vec<Term>, rule: Rule) {
        let mut text = first.to_string();
        for run in terms.chunk_by(|one, next| one == next) {
            text.push_str(&match run.len() {
                1 => format!(" {}", run[0]),
                count => format!(" {}*{count}", run[0]),
            });
        }
        self.add(distance, node, Part::Log, 0, rule);
        self.logs.push(text);
    }

    /// Records the differences between `before` and `after`.
    fn add_known(
        &mut self,
        distance: u32,
        node: usize,
        before: (Known, Index),
        after: (Known, Index),
        rule: impl Fn(Part) -> Rule,
    ) {
        let number = |index: Option<usize>| index.map_or(-1, |index| index as i64);
        let values = |(known, covered): (Known, Index)| {
            [
                (Part::Up, i64::from(known.is_up)),
                (Part::Term, known.term.unwrap_or(0) as i64),
                (Part::Role, known.role as i64),
                (Part::Vote, number(known.vote)),
                (Part::Commit, number(known.commit())),
                (Part::Applied, known.applied as i64),
                (Part::Covered, covered as i64),
                (Part::CutOffFrom, i64::from(known.cut_off_from)),
            ]
        };
        for ((what, value), (_, old)) in values(after).into_iter().zip(values(before)) {
            if value != old {
                self.add(distance, node, what, value - old, rule(what));
            }
        }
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

/// A server's known state apart from its entries, and the last index covered by its snapshot.
fn brief(state: Option<&ServerState>) -> (Known, Index) {
    state.map_or_else(|| (ServerState::default().known, 0), |state| (state.known, state.log.covered))
}

/// `me` is the server's index within its group.
fn rule_of(what: Part, event: &Event, me: Option<usize>, before: &Known, after: &Known) -> Rule {
    let votes_for_itself = after.vote == me;
    match (&event.deed, what) {
        (EventKind::Crashed, _) => Rule::Crash,
        (EventKind::Started(_), _) => Rule::Restart,
        (EventKind::Note, _) => Rule::ReportedEvent,
        (_, Part::Up | Part::CutOffFrom) => Rule::Unknown,
        (_, Part::Applied) => Rule::Applied,
        (_, Part::Covered) => Rule::Snapshot,
        // This is merely the first time that the new leader's commit index is visible.
        (_, Part::Commit) if before.commit().is_none() => Rule::Unknown,
        (_, Part::Commit) if after.role == Role::Leader => Rule::Committed,
        (_, Part::Role) if after.role == Role::Leader => Rule::Elected,
        (_, Part::Term | Part::Role | Part::Vote) if votes_for_itself && before.vote != after.vote => {
            Rule::Timeout
        }
        (_, Part::Vote) if after.vote.is_some() => Rule::Vote,
        (_, Part::Role) if before.term == after.term => Rule::OtherLeader,
        (_, Part::Term | Part::Role | Part::Vote | Part::Commit) => Rule::LaterTerm,
        (EventKind::Took(_), Part::Log) => Rule::Command,
        (EventKind::Sent(message), Part::Log) if matches!(message.said, Payload::Request(_)) => Rule::Command,
        (_, Part::Log) if after.role == Role::Leader => Rule::Command,
        (_, Part::Log) => Rule::Stored,
    }
}
