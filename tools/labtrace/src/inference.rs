//! What a server's events prove about its current term, role, vote and commit index.
//!
//! A value is unknown if its sources disagree, or if the server has received a message that may have changed it and has
//! not revealed the result. A change that follows no message, such as a timeout, shows with the next save or message.

use std::collections::BTreeSet;

use crate::event::{Event, EventKind, Index, Message, Payload, Term};
use crate::outline::Outline;

/// A server's role in its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The observations of one server.
#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    /// The server's number within its group.
    me: usize,
    /// The highest term that this incarnation has revealed.
    term: Option<Term>,
    in_term: InTerm,
    /// The highest term in any message that this incarnation has received.
    heard: Term,
    /// Likewise, in a leader's request.
    heard_leader: Term,
    /// The number of vote requests that it has yet to answer.
    unanswered: usize,
    /// The term and the vote that it saved last.
    disk: Option<(Term, Option<usize>)>,
    /// True if its disk has a compacted log without the matching snapshot.
    pub(crate) has_gap: bool,
}

/// The observations that hold for one term.
#[derive(Clone, Debug, Default)]
struct InTerm {
    /// True if the server entered the term before any message told it of the term.
    is_own: bool,
    /// True if it found the term on its disk after a crash.
    is_restored: bool,
    /// True if it has since revealed a lower term.
    is_contradicted: bool,
    /// The votes that it has granted, or implied by acting as candidate or leader.
    votes: BTreeSet<usize>,
    has_requested_votes: bool,
    has_received_vote: bool,
    has_accepted_leader: bool,
    has_led: bool,
    /// True if `get_state` has denied that it is leader since it last acted as one.
    has_denied: bool,
    /// True if it has sent its commit index.
    has_sent_commit: bool,
    /// The highest index that any follower has acknowledged to it.
    acknowledged: Index,
}

impl Evidence {
    /// The server's term, if it is known.
    pub(crate) fn term(&self) -> Option<Term> {
        // A server that saves its terms would have revealed a higher one.
        let is_current = |&term: &Term| self.heard <= term || (term > 0 && self.saved_vote().is_some());
        self.term.filter(is_current).filter(|_| !self.in_term.is_contradicted)
    }

    /// The server's vote, if it is known; `Some(None)` if it has not voted.
    pub(crate) fn vote(&self) -> Option<Option<usize>> {
        self.term()?;
        let InTerm { votes, is_own, has_requested_votes, .. } = &self.in_term;
        match (self.saved_vote(), votes.len()) {
            (Some(Some(saved)), count) if count == 0 || votes.contains(&saved) => Some(Some(saved)),
            (None, 1) => Some(votes.first().copied()),
            (_, 0) if self.unanswered == 0 && !is_own && !has_requested_votes => Some(None),
            _ => None,
        }
    }

    /// The server's role, if it is known.
    pub(crate) fn role(&self) -> Option<Role> {
        let (term, seen) = (self.term()?, &self.in_term);
        let has_own_vote = self.vote() == Some(Some(self.me));
        let may_have_stood = seen.is_own || seen.has_requested_votes || has_own_vote;
        if seen.is_restored || seen.has_accepted_leader || !may_have_stood {
            return (!seen.has_led).then_some(Role::Follower);
        }
        if self.heard > term || self.heard_leader >= term || seen.votes.iter().any(|&vote| vote != self.me) {
            return None;
        }
        if seen.has_led {
            let is_elected = seen.has_received_vote || !seen.has_requested_votes;
            return (is_elected && !seen.has_denied).then_some(Role::Leader);
        }
        (has_own_vote && seen.has_requested_votes && !seen.has_received_vote).then_some(Role::Candidate)
    }

    /// True if no message can have advanced the commit index beyond `revealed`. For a server that has not led, that
    /// value comes from its own `tracing` events.
    pub(crate) fn confirms_commit(&self, revealed: Index) -> bool {
        let InTerm { has_led, has_sent_commit, acknowledged, .. } = self.in_term;
        !has_led || (self.role() == Some(Role::Leader) && has_sent_commit && revealed >= acknowledged)
    }

    /// The vote on disk, if the disk has the current term.
    fn saved_vote(&self) -> Option<Option<usize>> {
        self.disk.filter(|&(term, _)| Some(term) == self.term).map(|(_, vote)| vote)
    }

    /// Applies one of `events`. `first_peer` is the node of server 0 in the server's group.
    pub(crate) fn see(&mut self, event: &Event, events: &[Event], first_peer: usize) {
        self.me = event.node - first_peer;
        match &event.deed {
            EventKind::Sent(message) => self.sent(message, first_peer),
            EventKind::Received { sent } => {
                events[*sent].message().into_iter().for_each(|it| self.received(it))
            }
            EventKind::Saved(saved) => {
                self.reveal(saved.term);
                // Either the term has decreased, or an older save has overtaken a newer one.
                self.in_term.is_contradicted |= self.disk.is_some_and(|(term, _)| saved.term < term);
                (self.disk, self.has_gap) = (Some((saved.term, saved.vote)), event.leaves_gap());
            }
            EventKind::Took(entry) if self.reveal(entry.term) => self.lead(),
            EventKind::State { term, is_leader } => match (self.reveal(*term), is_leader) {
                (true, true) => self.lead(),
                (true, false) => self.in_term.has_denied = true,
                (false, _) => self.in_term.is_contradicted |= self.saved_vote().is_none(),
            },
            EventKind::Started(2..) => {
                self.term = Some(self.disk.map_or(0, |(term, _)| term));
                self.in_term = InTerm { is_restored: true, ..InTerm::default() };
                (self.heard, self.heard_leader, self.unanswered) = (0, 0, 0);
            }
            _ => {}
        }
    }

    /// Records that the server has been in `term`. Returns false if it has already revealed a higher one.
    pub(crate) fn reveal(&mut self, term: Term) -> bool {
        if self.term < Some(term) {
            self.term = Some(term);
            self.in_term = InTerm { is_own: self.heard < term, ..InTerm::default() };
        }
        let is_current = self.term == Some(term);
        // A delayed thread may reveal an old term, but not one from before a restart.
        self.in_term.is_contradicted |= !is_current && self.in_term.is_restored;
        is_current
    }

    fn lead(&mut self) {
        (self.in_term.has_led, self.in_term.has_denied) = (true, false);
        self.in_term.votes.insert(self.me);
    }

    fn sent(&mut self, message: &Message, first_peer: usize) {
        match &message.said {
            Payload::Request(request) if self.reveal(request.term()) => {
                if request.is_leaders() {
                    self.lead();
                    self.in_term.has_sent_commit |= matches!(**request, Outline::Append { .. });
                } else {
                    self.in_term.has_requested_votes = true;
                    self.in_term.votes.extend(self.in_term.is_own.then_some(self.me));
                }
            }
            Payload::Reply { to, term, is_positive, .. } => {
                self.unanswered = self.unanswered.saturating_sub(usize::from(!to.is_leaders()));
                self.reveal(*term);
                if *is_positive && self.reveal(to.term()) {
                    match to.is_leaders() {
                        true => self.in_term.has_accepted_leader = true,
                        false => self.in_term.votes.extend(message.to.checked_sub(first_peer)),
                    }
                }
            }
            _ => {}
        }
    }

    fn received(&mut self, message: &Message) {
        match &message.said {
            Payload::Request(request) => {
                self.heard = self.heard.max(request.term());
                self.unanswered += usize::from(!request.is_leaders());
                if request.is_leaders() {
                    self.heard_leader = self.heard_leader.max(request.term());
                }
            }
            Payload::Reply { to, term, is_positive, .. } => {
                self.heard = self.heard.max(*term);
                let seen = &mut self.in_term;
                match &**to {
                    Outline::Vote { .. } => seen.has_received_vote |= is_positive,
                    Outline::Append { entries, .. } if *is_positive => {
                        seen.acknowledged = seen.acknowledged.max(entries.last().index);
                    }
                    _ => {}
                }
            }
            Payload::Other => {}
        }
    }
}
