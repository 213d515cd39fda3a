//! A follower that its leader fails to bring up to date: the leader's indexes for it, and the exchange that repeats.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::question::{Question, Symptom};
use super::threads::span;
use crate::describe::seconds;
use crate::event::{Direction, Event, EventKind, Index, Payload, Term};
use crate::meaning::Subject;
use crate::outline::Outline;
use crate::report::{Detail, Level, Row, Section, SectionKind};
use crate::trace::Trace;
use crate::variables::abridged;

/// The number of times that an exchange must occur. Fewer can be requests that were in flight together.
const REPEATS_MIN: usize = 4;

/// The most exchanges in a round, such as a rejection and then a snapshot.
const ROUND_MAX: usize = 3;

/// Under a rule that is not about replication, a follower counts as stuck only after this time without progress.
const STUCK_AFTER: Duration = Duration::from_secs(1);

/// A request of the leader's, and the receipt of the follower's reply, by index in the trace.
#[derive(Clone, Copy)]
struct Exchange {
    request: usize,
    receipt: usize,
    /// The request's position in the log, whether it is a snapshot, and whether it was accepted.
    outcome: (Index, bool, bool),
}

/// What a leader has learnt from one follower in its term.
#[derive(Default)]
struct Progress {
    /// The highest index that the follower has acknowledged.
    acknowledged: Index,
    /// The arrival of the request with which it first did so.
    arrival: Option<usize>,
    /// The exchanges since that index last rose.
    since: Vec<Exchange>,
}

pub(super) struct StuckFollower {
    pub(super) section: Section,
    /// If an exchange repeats, the receipts that should have ended that: of a request that the follower has acknowledged
    /// and since denied, and of the round's last reply.
    pub(super) futile: Vec<usize>,
    /// The send events of the requests that the round stands for.
    requests: BTreeSet<usize>,
}

impl StuckFollower {
    /// True if an event concerns a message of the repeated round.
    pub(super) fn includes(&self, trace: &Trace, index: usize) -> bool {
        let sent = trace.send_event(index);
        let request = match trace.events[sent].message().map(|message| message.way) {
            Some(Direction::Reply { to: Some(arrival) }) => trace.send_event(arrival),
            _ => sent,
        };
        self.requests.contains(&request)
    }
}

pub(super) fn stuck_follower(trace: &Trace, question: Question<'_>) -> Option<StuckFollower> {
    let is_about_replication = question.subjects.first() == Some(&Subject::Next);
    let may_depend_on_it = question.subjects.is_empty()
        || question.subjects.contains(&Subject::Next)
        || question.is_above_raft();
    if !(is_about_replication && !question.is_action
        || question.symptom == Symptom::Timeout && may_depend_on_it)
    {
        return None;
    }
    let events = &trace.events[..trace.events.partition_point(|event| event.at <= question.moment.at)];
    let (term, leader) = leader(events, question)?;
    let last_index = last_index(events, leader, term);
    let is_current = |progress: &Progress| {
        let [first, last] =
            [progress.since.first(), progress.since.last()].map(|one| one.map(|one| events[one.receipt].at));
        let is_recent = last.is_some_and(|last| question.moment.at - last < STUCK_AFTER);
        is_recent
            && (is_about_replication
                || last.zip(first).is_some_and(|(last, first)| last - first >= STUCK_AFTER))
    };
    let (follower, progress) = progress(events, leader, term).into_iter().find(|(_, progress)| {
        let is_behind = progress.acknowledged < last_index && progress.since.len() >= REPEATS_MIN;
        is_current(progress)
            && (is_behind
                || round(&progress.since)
                    .is_some_and(|(round, _)| round.iter().any(|one| one.outcome.1 || !one.outcome.2)))
    })?;
    let (leaders, followers) = (&trace.names[leader], &trace.names[follower]);
    let title = match progress.acknowledged {
        0 => format!(
            "{followers} has acknowledged no entry in term {term}; {leaders}'s log reaches {last_index}"
        ),
        index => format!(
            "{followers} has acknowledged entries up to {index}; {leaders}'s log reaches {last_index}"
        ),
    };
    let mut rows = Vec::from_iter(indexes(trace, leader, follower, question.moment.at));
    let (round, repeats) = round(&progress.since).unwrap_or_default();
    if let (Some(first), Some(last)) = (repeats.first(), repeats.last()) {
        let (times, length) =
            (repeats.len() / round.len(), events[last.receipt].at - events[first.request].at);
        rows.push(
            Detail::new(
                Level::Top,
                format!("this round occurred {times} times in {}, without progress:", span(length)),
            )
            .into(),
        );
        let line = |index: usize| Row::Event { index: Some(index), line: trace.line(index) };
        rows.extend(round.iter().flat_map(|one| [one.request, trace.send_event(one.receipt)]).map(line));
    }
    let is_denied = round.iter().any(|one| !one.outcome.2 && one.outcome.0 <= progress.acknowledged);
    Some(StuckFollower {
        section: Section::new(SectionKind::Follower, title, rows),
        futile: progress
            .arrival
            .filter(|_| is_denied)
            .into_iter()
            .chain(round.last().map(|last| last.receipt))
            .collect(),
        requests: repeats.iter().map(|one| one.request).collect(),
    })
}

fn request_of(event: &Event) -> Option<&Outline> {
    match &event.message()?.said {
        Payload::Request(request) if request.is_leaders() => Some(request),
        _ => None,
    }
}

/// The highest term in which a server has acted as leader, and that server, unless it has crashed since.
fn leader(events: &[Event], question: Question<'_>) -> Option<(Term, usize)> {
    let is_meant = |event: &&Event| question.group.is_none_or(|group| group.has(event.node));
    let (term, node, at) = events
        .iter()
        .filter(is_meant)
        .filter_map(|event| Some((request_of(event)?.term(), event.node, event.at)))
        .max()?;
    let has_crashed = events
        .iter()
        .any(|event| event.node == node && event.at >= at && matches!(event.deed, EventKind::Crashed));
    (!has_crashed && (node == 1 || !question.is_scripted)).then_some((term, node))
}

/// The highest index that a leader has shown that it has.
fn last_index(events: &[Event], leader: usize, term: Term) -> Index {
    let shown = |event: &Event| match (&event.deed, request_of(event)) {
        (EventKind::Took(entry), _) if entry.term == term => Some(entry.index),
        (_, Some(Outline::Append { term: own, entries, .. })) if *own == term => Some(entries.last().index),
        (_, Some(Outline::Snapshot { term: own, covered })) if *own == term => Some(covered.index),
        _ => None,
    };
    events.iter().filter(|event| event.node == leader).filter_map(shown).max().unwrap_or(0)
}

/// The progress of each follower, by node.
fn progress(events: &[Event], leader: usize, term: Term) -> BTreeMap<usize, Progress> {
    let mut followers: BTreeMap<usize, Progress> = BTreeMap::new();
    for (receipt, event) in events.iter().enumerate().filter(|(_, event)| event.node == leader) {
        let EventKind::Received { sent } = event.deed else { continue };
        let Some(reply) = events[sent].message() else { continue };
        let (Payload::Reply { to, term: replied, is_positive, .. }, Direction::Reply { to: Some(arrival) }) =
            (&reply.said, reply.way)
        else {
            continue;
        };
        let (outcome, covered) = match &**to {
            _ if (to.term(), *replied) != (term, term) => continue,
            Outline::Append { entries, .. } => {
                ((entries.previous.index, false, *is_positive), entries.last().index)
            }
            Outline::Snapshot { covered, .. } => ((covered.index, true, true), covered.index),
            Outline::Vote { .. } => continue,
        };
        let progress = followers.entry(events[sent].node).or_default();
        if outcome.2 && covered > progress.acknowledged {
            *progress = Progress { acknowledged: covered, arrival: Some(arrival), since: Vec::new() };
        } else {
            progress.since.extend(events[arrival].sending().map(|request| Exchange {
                request,
                receipt,
                outcome,
            }));
        }
    }
    followers
}

/// The last round of exchanges and all of its repetitions, if the exchanges end by cycling through a few outcomes.
fn round(exchanges: &[Exchange]) -> Option<(Vec<Exchange>, &[Exchange])> {
    (1..=ROUND_MAX).find_map(|size| {
        let mut round: Vec<Exchange> = Vec::new();
        let belongs = |one: &&Exchange| {
            let is_new = round.iter().all(|other| other.outcome != one.outcome);
            round.extend((is_new && round.len() < size).then_some(**one));
            round.iter().any(|other| other.outcome == one.outcome)
        };
        let repeats = &exchanges[exchanges.len() - exchanges.iter().rev().take_while(belongs).count()..];
        round.reverse();
        let repeats_enough = |one: &Exchange| {
            repeats.iter().filter(|other| other.outcome == one.outcome).count() >= REPEATS_MIN
        };
        (!round.is_empty() && round.iter().all(repeats_enough)).then_some((round, repeats))
    })
}

/// The leader's next and match indexes for a follower, and when they last changed, if they are watched.
fn indexes(trace: &Trace, leader: usize, follower: usize, at: Duration) -> Option<Row> {
    let (key, mut values) = (trace.number_of(follower)?.to_string(), BTreeMap::new());
    for update in
        trace.updates.iter().take_while(|update| update.at <= at).filter(|update| update.node == leader)
    {
        for write in update
            .writes
            .iter()
            .filter(|write| matches!(write.field.subject(true), Subject::Next | Subject::Match))
        {
            match (write.key.as_deref(), &write.new) {
                (Some(own), Some(value)) if own == key => _ = values.insert(&write.field, (value, update.at)),
                (own, _) if own.is_none_or(|own| own == key) => _ = values.remove(&write.field),
                _ => {}
            }
        }
    }
    let changed = values.values().map(|(_, at)| *at).max()?;
    let texts = values
        .iter()
        .map(|(field, (value, _))| format!("{}[{key}] = {}", field.short_name(), abridged(value, 40)));
    let mut text = format!("{} has {}", trace.names[leader], texts.collect::<Vec<_>>().join(", "));
    if trace.has_no_gap(changed, at) {
        text += &format!(", since {}", seconds(changed));
    }
    Some(Detail::new(Level::Top, text).about(leader).into())
}
