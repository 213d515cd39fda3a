//! Ranks the source lines that a report could name, and selects the best few.
//!
//! A line scores for changing a variable that the rule concerns, for doing so last, for running on the causal chain, and
//! for a change that Raft never makes. A missing write has no line, so the lines at which the failed server last handled
//! or sent a message compete as well.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::focus::last_outage;
use super::question::Question;
use super::reads::Reads;
use crate::event::{EventKind, Payload, Term};
use crate::execution::{function_at, split};
use crate::meaning::Subject;
use crate::raft_fields::Memories;
use crate::trace::Trace;
use crate::variables::{Update, Write, number};

/// The score of a change to the rule's first subject. Each further subject scores one less.
const RELEVANT: i32 = 10;
/// The scores of other changes: under a rule without subjects, to the student's own fields, and to the rest.
const GENERAL: i32 = 6;
const OWN: i32 = 4;
const UNRELATED: i32 = 3;
/// Added, if something failed to happen, for one of the student's own flags, which may have been left set.
const FLAG: i32 = 3;
/// Added if the change was made while handling an event that led to the failure.
const ON_CHAIN: i32 = 3;
/// Added if an index or a term decreases, a vote is replaced, or a message from an old term has an effect.
const UNUSUAL: i32 = 8;
/// Added if the log is truncated, or a next index decreases.
const SETBACK: i32 = 3;
/// Subtracted for each other line that has changed the same subject since.
const SUPERSEDED: i32 = 3;
/// Subtracted on any server but the one that failed.
const ELSEWHERE: i32 = 5;
/// Subtracted for each selected line in the same function or within [`NEAR`] lines, which leads to the same code.
const REDUNDANT: i32 = 3;
const NEAR: usize = 10;
/// Lines with a lower score are not shown.
const THRESHOLD: i32 = 6;

/// The number of updates before the failure that are ranked.
const UPDATES_MAX: usize = 5_000;

/// A change without a cause, such as one after a timeout, belongs to an event that follows within this time.
const AT_ONCE: Duration = Duration::from_micros(100);

/// The number of fields shown for one line.
const FIELDS_MAX: usize = 2;

/// A fact with a source line.
pub(super) enum Fact<'a> {
    /// An update, by index, and its relevant writes by field.
    Update(usize, Vec<&'a [Write]>),
    /// The event at this index.
    Event(usize),
}

pub(super) struct Candidate<'a> {
    pub(super) line: &'a str,
    pub(super) fact: Fact<'a>,
    score: i32,
}

/// What a failure concerns.
pub(super) struct Ranking<'a> {
    trace: &'a Trace,
    subjects: &'a [Subject],
    is_above_raft: bool,
    /// The node that failed, if the check has named one.
    node: Option<usize>,
    /// The send events of the messages that led to the failure, and the other events that did.
    chain: BTreeSet<usize>,
    /// The numbers of events and of updates up to the failure.
    events: usize,
    updates: usize,
    is_silence: bool,
    reads: &'a Reads<'a>,
}

impl<'a> Ranking<'a> {
    pub(super) fn new(
        trace: &'a Trace,
        question: Question<'a>,
        node: Option<usize>,
        chain: &[usize],
        reads: &'a Reads<'a>,
    ) -> Ranking<'a> {
        Ranking {
            trace,
            subjects: question.subjects,
            is_above_raft: question.is_above_raft(),
            node,
            chain: chain.iter().map(|&index| trace.send_event(index)).collect(),
            events: trace.events.partition_point(|event| event.at <= question.moment.at),
            updates: trace.updates.partition_point(|update| update.at <= question.moment.at),
            is_silence: question.moment.is_silence,
            reads,
        }
    }

    /// At most `count` facts, each with a different line.
    pub(super) fn best(&self, count: usize) -> Vec<Candidate<'a>> {
        if self.node.is_none() {
            return Vec::new();
        }
        let mut rest = self.changes();
        rest.extend(self.actions());
        let mut best = Vec::new();
        while best.len() < count {
            // The first of equals is the most recent.
            let top = (0..rest.len()).rev().max_by_key(|&index| rest[index].score);
            // In traced code, further lines must do more than change a relevant variable.
            let threshold = if best.len() < 2 || self.trace.execution.paths.is_empty() {
                THRESHOLD
            } else {
                RELEVANT + 1
            };
            let Some(top) = top.filter(|&top| rest[top].score >= threshold) else { break };
            let top = rest.remove(top);
            rest.retain(|other| other.line != top.line && !self.is_implied(&other.fact, &top.fact));
            rest.iter_mut()
                .filter(|other| are_near(self.trace, other.line, top.line))
                .for_each(|other| other.score -= REDUNDANT);
            best.push(top);
        }
        best
    }

    /// True if `fact` says only that a message was handled, which the change `shown` already does.
    fn is_implied(&self, fact: &Fact<'_>, shown: &Fact<'_>) -> bool {
        matches!((fact, shown), (Fact::Event(event), Fact::Update(update, _)) if self.trace.updates[*update].cause == Some(*event))
    }

    /// True for the elections that a server starts while a script waits for something else.
    pub(super) fn is_incidental(&self, index: usize) -> bool {
        let message = self.trace.events[self.trace.send_event(index)].message();
        self.trace.is_scripted
            && self.is_silence
            && self.subjects.first().is_some_and(|&first| first > Subject::Timer)
            && message.is_some_and(|message| message.kind == "RequestVote")
    }

    /// The candidates among the updates, most recent first.
    fn changes(&self) -> Vec<Candidate<'a>> {
        let trace = self.trace;
        let first = self.updates.saturating_sub(UPDATES_MAX);
        let (mut subjects, memories) = (BTreeMap::new(), Memories::new(trace));
        let mut subject = |write: &'a Write| {
            *subjects
                .entry(&write.field)
                .or_insert_with(|| write.field.subject(memories.interprets(&write.field)))
        };
        let mut histories: BTreeMap<usize, History> = BTreeMap::new();
        let mut scored = Vec::new();
        for (index, update) in trace.updates[..self.updates].iter().enumerate().skip(first) {
            let history = histories.entry(update.node).or_default();
            let fields = Vec::from_iter(update.by_field().map(|writes| (subject(&writes[0]), writes)));
            // One borrow can yield an update for each of its statements.
            let is_simultaneous = |other: &&Update| (other.at, other.node) == (update.at, update.node);
            let (earlier, later) = trace.updates.split_at(index);
            let together = earlier
                .iter()
                .rev()
                .take_while(is_simultaneous)
                .chain(later.iter().take_while(is_simultaneous));
            history.see(&Vec::from_iter(
                together.flat_map(Update::by_field).map(|writes| (subject(&writes[0]), writes)),
            ));
            let score = |(subject, writes)| {
                (
                    self.score(update, subject, writes) + history.surprise(trace, update, subject, writes),
                    subject,
                    writes,
                )
            };
            if trace.group_of(update.node) == self.node.and_then(|node| trace.group_of(node)) {
                scored.push((index, update, Vec::from_iter(fields.into_iter().map(score))));
            }
        }
        let mut later: BTreeMap<(usize, Subject, &str), BTreeSet<&str>> = BTreeMap::new();
        let mut best: BTreeMap<&str, i32> = BTreeMap::new();
        let mut candidates = Vec::new();
        for (index, update, mut fields) in scored.into_iter().rev() {
            let Some(line) = update.line.as_deref() else { continue };
            let is_first_start =
                update.is_initial && last_outage(trace, update.after, |node| node == update.node).is_empty();
            for (score, subject, writes) in &mut fields {
                let name = if *subject >= Subject::Service { writes[0].field.name.as_str() } else { "" };
                let lines = later.entry((update.node, *subject, name)).or_default();
                lines.insert(line);
                *score -= SUPERSEDED * (lines.len() as i32 - 1);
                // A first value matters only if it has never changed, and something failed to happen.
                if is_first_start && (lines.len() > 1 || !self.is_silence) {
                    *score = 0;
                }
            }
            fields.retain(|(.., writes)| self.reads.admits(update, writes));
            fields.sort_by_key(|(score, ..)| -score);
            let Some(&(score, ..)) = fields.first() else { continue };
            if best.get(line).is_none_or(|&best| best < score) {
                best.insert(line, score);
                let shown = fields
                    .iter()
                    .take(FIELDS_MAX)
                    .filter(|(other, ..)| *other >= THRESHOLD.max(score - SUPERSEDED));
                let fact = Fact::Update(index, shown.map(|(.., writes)| *writes).collect());
                candidates.push(Candidate { line, fact, score });
            }
        }
        candidates
    }

    fn score(&self, update: &Update, subject: Subject, writes: &[Write]) -> i32 {
        let last = &writes[writes.len() - 1];
        let is_flag = !update.is_initial && last.new.as_ref().is_some_and(|value| value.contains("true"));
        let relevance = match self.subjects.iter().position(|&other| other == subject) {
            // Such a field has gone with the enum variant that held it.
            _ if last.key.is_none() && last.new.is_none() => return 0,
            Some(rank) => RELEVANT - rank as i32,
            None if subject == Subject::Service && self.is_above_raft => GENERAL,
            None if self.is_above_raft || subject == Subject::Bookkeeping => 0,
            // Counters change all the time.
            None if subject == Subject::Other && number(&last.new).is_some() => 0,
            None if self.subjects.is_empty() => GENERAL,
            None if subject == Subject::Other => OWN + i32::from(self.is_silence && is_flag) * FLAG,
            None => UNRELATED,
        };
        let is_on_chain = match update.cause {
            Some(cause) => self.chain.contains(&self.trace.send_event(cause)),
            None => self.chain.range(update.after..).next().is_some_and(|&next| {
                let next = &self.trace.events[next];
                next.node == update.node && next.at <= update.at + AT_ONCE
            }),
        };
        relevance + i32::from(is_on_chain) * ON_CHAIN - i32::from(Some(update.node) != self.node) * ELSEWHERE
    }

    /// The failed server's last action of each kind, most recent first, and then the lines along the causal chain.
    fn actions(&self) -> Vec<Candidate<'a>> {
        let (trace, mut kinds) = (self.trace, BTreeSet::new());
        let is_service = self.is_above_raft;
        let mut candidates = Vec::new();
        for index in (self.events.saturating_sub(UPDATES_MAX)..self.events).rev() {
            let (Some(line), event) = (trace.line_of(index), &trace.events[index]) else { continue };
            let sent = trace.send_event(index);
            let message = trace.events[sent].message();
            let is_relevant = match (message, &event.deed) {
                // The statements say more than the line at which a handler stopped.
                _ if trace.origin(index).activation.is_some()
                    || (sent != index && !trace.execution.paths.is_empty()) =>
                {
                    false
                }
                _ if is_service && trace.execution.is_rafts(line) => false,
                // Where a handler stopped matters only if something failed to happen.
                _ if sent != index && !self.is_silence => false,
                (Some(message), _) => {
                    is_service == (trace.is_client(message.to) || trace.is_client(trace.events[sent].node))
                }
                (_, EventKind::Saved(_)) => !is_service && self.chain.contains(&index),
                _ => self.subjects.contains(&Subject::Applied),
            };
            let is_last = is_relevant
                && !self.is_incidental(index)
                && Some(event.node) == self.node
                && kinds.insert(line);
            let score = match (is_last, is_relevant && self.chain.contains(&sent)) {
                (true, true) => (RELEVANT + 1 - kinds.len() as i32).max(THRESHOLD),
                (true, false) if self.is_silence => RELEVANT - 1 - kinds.len() as i32,
                (false, true) => THRESHOLD,
                _ => continue,
            };
            candidates.push(Candidate { line, fact: Fact::Event(index), score });
        }
        candidates
    }
}

/// What is needed to recognize an unusual change on one server.
#[derive(Default)]
struct History {
    term: Term,
    /// The term in which it last voted.
    voted_in: Option<Term>,
    /// True if the current update changes the snapshot.
    is_compacting: bool,
}

impl History {
    fn see(&mut self, fields: &[(Subject, &[Write])]) {
        self.is_compacting = fields.iter().any(|(subject, _)| *subject == Subject::Snapshot);
        let mut terms =
            fields.iter().filter(|(subject, _)| *subject == Subject::Term).map(|(_, writes)| &writes[0]);
        if let Some(write) = terms.find(|write| write.field.standard() == Some(Subject::Term)) {
            self.term = number(&write.new).unwrap_or_default();
        }
    }

    fn surprise(&mut self, trace: &Trace, update: &Update, subject: Subject, writes: &[Write]) -> i32 {
        let last = &writes[writes.len() - 1];
        let falls = last.is_decrease();
        let message = update.cause.and_then(|cause| trace.events[trace.send_event(cause)].message());
        let is_stale = message.is_some_and(|message| match &message.said {
            Payload::Request(request) => request.term() < self.term,
            // A reply with a higher term rightly makes a server step down.
            Payload::Reply { to, term, .. } => to.term() < self.term && *term < self.term,
            Payload::Other => false,
        });
        let is_unusual = match subject {
            // A service's numbers are mostly sequence and configuration numbers.
            Subject::Service => return i32::from(falls) * UNUSUAL,
            Subject::Bookkeeping | Subject::Other => return 0,
            _ if subject.is_monotonic() => falls,
            Subject::Match => falls && number(&last.new) != Some(0),
            Subject::Vote if last.field.standard() == Some(Subject::Vote) => {
                let voted_in = (last.new.as_deref() != Some("None")).then_some(self.term);
                std::mem::replace(&mut self.voted_in, voted_in) == Some(self.term)
                    && self.term > 0
                    && !update.is_initial
            }
            _ => false,
        };
        let truncates =
            subject == Subject::Log && !self.is_compacting && writes.iter().any(|write| write.old.is_some());
        i32::from(is_unusual || is_stale) * UNUSUAL
            + i32::from(truncates || (subject == Subject::Next && falls)) * SETBACK
    }
}

fn are_near(trace: &Trace, one: &str, other: &str) -> bool {
    match [one, other].map(|line| function_at(&trace.execution.functions, line)) {
        [None, None] => split(one)
            .zip(split(other))
            .is_some_and(|(one, other)| one.0 == other.0 && one.1.abs_diff(other.1) <= NEAR),
        [one, other] => one == other,
    }
}
