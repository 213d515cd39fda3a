//! One reason for each event: an earlier event without which it would not have happened.
//!
//! The trace does not show a server's memory, so the reason for what a server does by itself is inferred from
//! the rules of Raft: it answers a request because that arrived, leads because of the last vote, and sends an
//! entry because a client asked for it. Timeouts, clients' commands and faults have no reason.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::event::{Deed, EntryId, Event, Said, Term, Way};
use crate::outline::Outline;
use crate::trace::Trace;

/// A thread that has stalled acts this soon after it can run again, if it acts on what it knew before.
const AFTER_STALL: Duration = Duration::from_micros(50);

/// What is remembered about a node.
#[derive(Default)]
struct Memory {
    /// The last event that can have changed what the node does.
    news: Option<usize>,
    /// The last request of a client that arrived.
    asked: Option<usize>,
    /// The last granted vote that arrived.
    vote: Option<usize>,
    /// The latest term that it has saved.
    saved: Term,
    /// The term that the node leads, and the vote that made it leader.
    leads: Option<(Term, Option<usize>)>,
    /// Where it took each entry from a client.
    took: BTreeMap<EntryId, usize>,
    /// The commit index that it has sent last.
    commit: usize,
    /// The last stall during which something changed on the node, and when it ended.
    stall: Option<(usize, Duration)>,
    crashed: Option<usize>,
}

impl Trace {
    /// The reason for each event, by its place; `None` where the trace shows none.
    pub(crate) fn causes(&self) -> Vec<Option<usize>> {
        let mut nodes: BTreeMap<usize, Memory> = BTreeMap::new();
        let mut causes = Vec::with_capacity(self.events.len());
        let mut open_stalls: Vec<usize> = Vec::new();
        for (place, event) in self.events.iter().enumerate() {
            open_stalls.retain(|&stall| {
                let (node, from) = (self.events[stall].node, stall);
                let Deed::Stalled(stall) = &self.events[stall].deed else { return false };
                if stall.until > event.at {
                    return true;
                }
                let memory = nodes.entry(node).or_default();
                if memory.news.is_some_and(|news| news > from) {
                    memory.stall = Some((from, stall.until));
                }
                false
            });
            let memory = nodes.entry(event.node).or_default();
            let cause = memory.cause(event, self);
            memory.note(place, event, self);
            if matches!(event.deed, Deed::Stalled(_)) {
                open_stalls.push(place);
            }
            causes.push(cause);
        }
        causes
    }

    /// The chain of reasons that ends with the event at `place`, oldest first.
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
        let acts = matches!(event.deed, Deed::Sent(_) | Deed::Saved(_) | Deed::Applied { .. });
        let stall = if acts { self.stall.take() } else { None };
        if let Some((stall, since)) = stall
            && event.at.saturating_sub(since) <= AFTER_STALL
        {
            return Some(stall);
        }
        match &event.deed {
            Deed::Sent(parcel) => match (parcel.way, &parcel.said) {
                (Way::Reply { to }, _) => to,
                (Way::Request, Said::Request(request)) => self.cause_of_request(request, trace),
                _ => self.news,
            },
            // It begins a term with a vote for itself when its election timeout runs out.
            Deed::Saved(saved) if saved.vote == trace.number_of(event.node) && saved.term > self.saved => {
                None
            }
            Deed::Saved(_) | Deed::Applied { .. } | Deed::AppliedSnapshot(_) | Deed::Returned { .. } => {
                self.news
            }
            Deed::Started(life) if *life > 1 => self.crashed,
            _ => None,
        }
    }

    fn cause_of_request(&mut self, request: &Outline, trace: &Trace) -> Option<usize> {
        let term = request.term();
        if !request.is_leaders() {
            return None;
        }
        if self.leads.is_none_or(|(led, _)| led != term) {
            // It may be a vote from an earlier term that a server counts by mistake.
            self.leads = Some((term, self.vote));
            self.commit = 0;
        }
        let won = self.leads.and_then(|(_, vote)| vote);
        match request {
            Outline::Append { entries, commit, .. } => {
                let is_later = std::mem::replace(&mut self.commit, *commit) < *commit;
                let taken = self.took.get(&entries.last()).copied();
                if entries.is_empty() {
                    // The commit index rose with an answer that has arrived.
                    let last = self.news.filter(|&news| is_later && trace.events[news].sending().is_some());
                    return last.or(won);
                }
                // A service passes a client's request on to its server unseen.
                taken.or(self.asked).or(won)
            }
            // It answers a follower whose log ends before the leader's begins.
            _ => self.news.or(won),
        }
    }

    fn note(&mut self, place: usize, event: &Event, trace: &Trace) {
        match &event.deed {
            Deed::Received { sent } => {
                self.news = Some(place);
                match trace.events[*sent].parcel().map(|parcel| (&parcel.said, parcel.way)) {
                    Some((Said::Reply { to, is_positive: true, .. }, _)) if !to.is_leaders() => {
                        self.vote = Some(place);
                    }
                    Some((Said::Other, Way::Request)) => self.asked = Some(place),
                    _ => {}
                }
            }
            Deed::Took(entry) => {
                self.news = Some(place);
                self.took.insert(*entry, place);
            }
            Deed::Started(_) => {
                let (crashed, saved) = (self.crashed, self.saved);
                *self = Memory { news: Some(place), crashed, saved, ..Memory::default() };
            }
            Deed::Called(_) => self.news = Some(place),
            Deed::Crashed => self.crashed = Some(place),
            Deed::Saved(saved) => self.saved = saved.term,
            _ => {}
        }
    }
}
