//! Finds one cause for each event: an earlier event without which it would not have happened.
//!
//! Most causes are inferred from the rules of Raft: a server replies because
//! a request arrived, becomes leader because of the last vote, and sends an entry because a client submitted it.
//! Timeouts, client commands, faults and scripted peers' requests have no cause. If the commit index is watched, the cause
//! of applying an entry is exact.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::event::{Direction, EntryId, Event, EventKind, Payload, Term};
use crate::outline::Outline;
use crate::trace::Trace;

/// A thread that acts this soon after a stall is assumed to be using state that it read before the stall.
const AFTER_STALL: Duration = Duration::from_micros(50);

/// The state tracked for each node.
#[derive(Default)]
struct Memory {
    /// The last event that may have changed the node's behaviour.
    notable_events: Option<usize>,
    /// The last client request received.
    asked: Option<usize>,
    /// The last granted vote received.
    vote: Option<usize>,
    /// The term that it last persisted.
    saved: Term,
    /// The term in which the node is leader, and the vote that elected it.
    leads: Option<(Term, Option<usize>)>,
    /// The event at which it accepted each entry from a client.
    took: BTreeMap<EntryId, usize>,
    /// The event at which it last received a snapshot up to each index.
    snapshots: BTreeMap<usize, usize>,
    /// The commit index that it last sent.
    commit: usize,
    /// The last stall during which something changed on the node, and when it ended.
    stall: Option<(usize, Duration)>,
    crashed: Option<usize>,
    /// Each value of its watched commit index, and the event that caused it.
    commits: BTreeMap<usize, Option<usize>>,
}

impl Trace {
    /// The cause of each event, by index; `None` if the trace shows none.
    pub(crate) fn causes(&self) -> Vec<Option<usize>> {
        let mut nodes: BTreeMap<usize, Memory> = BTreeMap::new();
        let mut causes = Vec::with_capacity(self.events.len());
        let mut open_stalls: BTreeSet<(Duration, usize)> = BTreeSet::new();
        let mut updates = self.updates.iter().peekable();
        for (place, event) in self.events.iter().enumerate() {
            while let Some(update) = updates.next_if(|update| update.after <= place) {
                let commits = update.writes.iter().filter(|write| write.field.name == "commit_index");
                for index in commits.filter_map(|write| write.new.as_ref()?.parse().ok()) {
                    nodes.entry(update.node).or_default().commits.entry(index).or_insert(update.cause);
                }
            }
            while let Some(&(until, from)) = open_stalls.first().filter(|stall| stall.0 <= event.at) {
                open_stalls.pop_first();
                let memory = nodes.entry(self.events[from].node).or_default();
                if memory.notable_events.is_some_and(|notable_events| notable_events > from) {
                    memory.stall = Some((from, until));
                }
            }
            let memory = nodes.entry(event.node).or_default();
            let cause = memory.cause(event, self);
            memory.note(place, event, self);
            if let EventKind::Stalled(stall) = &event.deed {
                open_stalls.insert((stall.until, place));
            }
            causes.push(cause);
        }
        causes
    }

    /// The causal chain that ends with the event at `place`, oldest first.
    pub(crate) fn chain(&self, causes: &[Option<usize>], place: usize) -> Vec<usize> {
        let mut chain: Vec<usize> = std::iter::successors(Some(place), |&event| causes[event]).collect();
        chain.reverse();
        chain
    }
}

impl Memory {
    fn cause(&mut self, event: &Event, trace: &Trace) -> Option<usize> {
        if let Some(sent) = event.sending() {
            return Some(sent);
        }
        let stall = match event.deed {
            EventKind::Sent(_) | EventKind::Saved(_) => self.stall.take(),
            // One commit can cover several entries.
            EventKind::Applied { .. } => self.stall,
            _ => None,
        };
        if let Some((stall, since)) = stall
            && event.at.saturating_sub(since) <= AFTER_STALL
        {
            return Some(stall);
        }
        match &event.deed {
            EventKind::Sent(message) => match (message.way, &message.said) {
                (Direction::Reply { to }, _) => to,
                (Direction::Request, Payload::Request(_)) if trace.is_scripted && event.node != 1 => None,
                (Direction::Request, Payload::Request(request)) => self.cause_of_request(request, trace),
                _ => self.notable_events,
            },
            // It starts a new term and votes for itself when its election timeout expires.
            EventKind::Saved(saved)
                if saved.vote == trace.number_of(event.node) && saved.term > self.saved =>
            {
                None
            }
            EventKind::AppliedSnapshot(last) => {
                self.snapshots.get(&last.index).copied().or(self.notable_events)
            }
            // A thread that stalls right after a message has arrived is handling that message.
            EventKind::Stalled(_) => {
                self.notable_events.filter(|&last| event.at - trace.events[last].at <= AFTER_STALL)
            }
            EventKind::Applied { index, .. } => {
                self.commits.range(index..).next().and_then(|(_, cause)| *cause).or(self.notable_events)
            }
            EventKind::Saved(_) | EventKind::Returned { .. } => self.notable_events,
            EventKind::Started(life) if *life > 1 => self.crashed,
            _ => None,
        }
    }

    fn cause_of_request(&mut self, request: &Outline, trace: &Trace) -> Option<usize> {
        let term = request.term();
        if !request.is_leaders() {
            return None;
        }
        if self.leads.is_none_or(|(led, _)| led != term) {
            // This may be a vote from a previous term that the server counted by mistake.
            self.leads = Some((term, self.vote));
            self.commit = 0;
        }
        let won = self.leads.and_then(|(_, vote)| vote);
        match request {
            Outline::Append { entries, commit, .. } => {
                let is_later = std::mem::replace(&mut self.commit, *commit) < *commit;
                let taken = self.took.get(&entries.last()).copied();
                if entries.is_empty() {
                    // The commit index advanced because of a reply.
                    let last = self.notable_events.filter(|&notable_events| {
                        is_later && trace.events[notable_events].sending().is_some()
                    });
                    return last.or(won);
                }
                // A service passes a client's request to its Raft server without a trace event.
                taken.or(self.asked).or(won)
            }
            // A leader sends a snapshot after learning that a follower's log ends before its own log begins.
            _ => self.notable_events.or(won),
        }
    }

    fn note(&mut self, place: usize, event: &Event, trace: &Trace) {
        match &event.deed {
            EventKind::Received { sent } => {
                self.notable_events = Some(place);
                match trace.events[*sent].message().map(|message| (&message.said, message.way)) {
                    Some((Payload::Reply { to, is_positive: true, .. }, _)) if !to.is_leaders() => {
                        self.vote = Some(place);
                    }
                    Some((Payload::Request(request), _)) => {
                        if let Outline::Snapshot { covered, .. } = **request {
                            self.snapshots.insert(covered.index, place);
                        }
                    }
                    Some((Payload::Other, Direction::Request)) => self.asked = Some(place),
                    _ => {}
                }
            }
            EventKind::Took(entry) => {
                self.notable_events = Some(place);
                self.took.insert(*entry, place);
            }
            EventKind::Started(_) => {
                let (crashed, saved) = (self.crashed, self.saved);
                *self = Memory { notable_events: Some(place), crashed, saved, ..Memory::default() };
            }
            EventKind::Called(_) => self.notable_events = Some(place),
            EventKind::Crashed => self.crashed = Some(place),
            EventKind::Saved(saved) => self.saved = saved.term,
            _ => {}
        }
    }
}
