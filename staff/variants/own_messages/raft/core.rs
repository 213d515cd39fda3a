//! Raft as a state machine: it consumes events and produces state to save, messages to send and entries to deliver.
//!
//! Part of `../raft.rs`, which performs these actions before it feeds in the next event.

mod membership;
mod reads;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use labrpc::rng;
use labrpc::time::Instant;

pub(super) use self::membership::Membership;
pub(super) use self::reads::Round;
use super::{Agreement, Ballot, Install, Outgoing, PreVote, Replicate, Vote};
use crate::{
    ApplyMsg, Bytes, Command, Configuration, Entry, EntryId, Index, NotLeader, PersistentState, ServerId,
    Term,
};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(90);
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(300)..Duration::from_millis(600);

/// In a fixed cluster, a server denies pre-votes within this interval of hearing from a leader.
const LOYALTY: Duration = Duration::from_millis(250);

/// The minimum delay before a snapshot is resent.
const INSTALL_INTERVAL: Duration = Duration::from_millis(300);

/// The maximum number of entries per message.
const MESSAGE_LIMIT: usize = 64;

pub(super) struct Core {
    me: ServerId,
    servers: usize,
    membership: Membership,
    /// On a leader: the server that it replicates to without counting it.
    learner: Option<ServerId>,
    /// The term, vote and log, and the corresponding snapshot.
    kept: PersistentState,
    snapshot: Bytes,
    is_unsaved: bool,
    is_snapshot_unsaved: bool,
    role: Role,
    /// When the next heartbeat (on a leader) or the next election attempt (on any other server) is due.
    due: Instant,
    heard_of_leader: Option<Instant>,
    commit: Index,
    delivered: Index,
    /// The latest round of heartbeats, and the round that the latest read waits for.
    round: Round,
    awaited_round: Round,
    outgoing: Vec<(ServerId, Outgoing)>,
}

enum Role {
    Follower,
    /// In the PreVote phase for the next term, with the servers that have granted a pre-vote so far.
    Asking(BTreeSet<ServerId>),
    Candidate(BTreeSet<ServerId>),
    Leader(Vec<Progress>),
}

#[derive(Clone, Default)]
struct Progress {
    /// The highest index up to which the logs are known to match.
    agreed: Index,
    /// The index of the next entry to send.
    next: Index,
    installed_at: Option<Instant>,
    replied_at: Option<Instant>,
    /// The latest round in which a message was sent that the follower has replied to.
    round: Round,
}

/// The state machine's interface to the rest of the server.
#[labrpc::traced]
impl Core {
    pub(super) fn new(
        me: ServerId,
        servers: usize,
        membership: Membership,
        kept: PersistentState,
        snapshot: Bytes,
    ) -> Core {
        Core {
            me,
            servers,
            membership,
            learner: None,
            commit: kept.last_included.index,
            delivered: kept.last_included.index,
            kept,
            snapshot,
            is_unsaved: false,
            is_snapshot_unsaved: false,
            role: Role::Follower,
            due: Instant::now() + rng::duration(ELECTION_TIMEOUT),
            heard_of_leader: None,
            round: 0,
            awaited_round: 0,
            outgoing: Vec::new(),
        }
    }

    pub(super) fn state(&self) -> (Term, bool) {
        (self.kept.current_term, matches!(self.role, Role::Leader(_)))
    }

    pub(super) fn start(&mut self, command: Command) -> Result<EntryId, NotLeader> {
        let Role::Leader(_) = self.role else { return Err(NotLeader) };
        let term = self.kept.current_term;
        self.kept.log.push(Entry { term, command });
        self.is_unsaved = true;
        self.followers().for_each(|follower| self.feed(follower));
        self.advance_commit();
        Ok(EntryId { index: self.last().index, term })
    }

    pub(super) fn compact(&mut self, index: Index, snapshot: Bytes) {
        if self.kept.last_included.index < index && index <= self.delivered {
            let term = self.term_at(index).expect("what was delivered is in the log");
            self.cover(EntryId { index, term }, self.with_configuration(index, snapshot));
        }
    }

    pub(super) fn tick(&mut self) {
        let now = Instant::now();
        if now < self.due {
            return;
        }
        if let Role::Leader(_) = self.role {
            self.send_heartbeats();
            return;
        }
        self.due = now + rng::duration(ELECTION_TIMEOUT);
        if !self.configuration().contains(self.me) {
            return;
        }
        self.role = Role::Asking(BTreeSet::from([self.me]));
        let question = PreVote { term: self.kept.current_term + 1, last: self.last() };
        self.send_all(|| Outgoing::PreVote(question.clone()));
        self.count();
    }

    /// The state to save before any other action.
    pub(super) fn take_unsaved(&mut self) -> Option<(&PersistentState, Option<Bytes>)> {
        let is_snapshot_unsaved = std::mem::take(&mut self.is_snapshot_unsaved);
        let is_unsaved = std::mem::take(&mut self.is_unsaved) || is_snapshot_unsaved;
        is_unsaved.then(|| (&self.kept, is_snapshot_unsaved.then(|| self.snapshot.clone())))
    }

    /// The messages to send after the save, and whether there is something to deliver.
    pub(super) fn take_outgoing(&mut self) -> (Vec<(ServerId, Outgoing)>, bool) {
        (std::mem::take(&mut self.outgoing), self.delivered < self.commit)
    }

    pub(super) fn next_delivery(&mut self) -> Option<ApplyMsg> {
        let EntryId { index: covered, term } = self.kept.last_included;
        if self.delivered < covered {
            self.delivered = covered;
            let snapshot = Configuration::detach(&self.snapshot);
            return Some(ApplyMsg::Snapshot { index: covered, term, snapshot });
        }
        if self.delivered == self.commit {
            return None;
        }
        let command = self.kept.log[self.delivered - covered].command.clone();
        self.delivered += 1;
        Some(ApplyMsg::Command { index: self.delivered, command })
    }
}

/// Elections.
#[labrpc::traced]
impl Core {
    pub(super) fn pre_vote(&self, question: &PreVote) -> Ballot {
        let has_leader = match self.membership {
            Membership::Fixed(_) => {
                matches!(self.role, Role::Leader(_)) || is_within(self.heard_of_leader, LOYALTY)
            }
            Membership::Initially(_) => self.is_sticky(),
        };
        let is_granted =
            question.term > self.kept.current_term && self.is_up_to_date(question.last) && !has_leader;
        Ballot { term: self.kept.current_term, is_granted }
    }

    pub(super) fn vote(&mut self, question: &Vote) -> Ballot {
        if self.is_sticky() {
            return Ballot { term: self.kept.current_term, is_granted: false };
        }
        self.observe(question.term);
        let term = self.kept.current_term;
        let is_free = [None, Some(question.candidate)].contains(&self.kept.voted_for);
        let is_granted = question.term == term && is_free && self.is_up_to_date(question.last);
        if is_granted {
            self.kept.voted_for = Some(question.candidate);
            self.is_unsaved = true;
            self.due = Instant::now() + rng::duration(ELECTION_TIMEOUT);
        }
        Ballot { term, is_granted }
    }

    pub(super) fn pre_voted(&mut self, voter: ServerId, term: Term, ballot: &Ballot) {
        self.observe(ballot.term);
        if let Role::Asking(voters) = &mut self.role
            && term == self.kept.current_term + 1
            && ballot.is_granted
        {
            voters.insert(voter);
            self.count();
        }
    }

    pub(super) fn voted(&mut self, voter: ServerId, term: Term, ballot: &Ballot) {
        self.observe(ballot.term);
        if let Role::Candidate(voters) = &mut self.role
            && term == self.kept.current_term
            && ballot.is_granted
        {
            voters.insert(voter);
            self.count();
        }
    }

    /// Advances to the next election phase if a majority has agreed.
    fn count(&mut self) {
        let has_won = |granted: &BTreeSet<ServerId>| self.is_majority(|voter| granted.contains(&voter));
        match &self.role {
            Role::Asking(voters) if has_won(voters) => self.stand(),
            Role::Candidate(voters) if has_won(voters) => {
                let progress = Progress { next: self.last().index + 1, ..Progress::default() };
                self.role = Role::Leader(vec![progress; self.servers]);
                self.learner = None;
                self.send_heartbeats();
            }
            _ => {}
        }
    }

    fn stand(&mut self) {
        self.kept.current_term += 1;
        self.kept.voted_for = Some(self.me);
        self.is_unsaved = true;
        self.role = Role::Candidate(BTreeSet::from([self.me]));
        self.due = Instant::now() + rng::duration(ELECTION_TIMEOUT);
        let question = Vote { term: self.kept.current_term, candidate: self.me, last: self.last() };
        self.send_all(|| Outgoing::Vote(question.clone()));
        self.count();
    }

    fn observe(&mut self, term: Term) {
        if term > self.kept.current_term {
            self.kept.current_term = term;
            self.kept.voted_for = None;
            self.is_unsaved = true;
            if let Role::Leader(_) = self.role {
                self.due = Instant::now() + rng::duration(ELECTION_TIMEOUT);
            }
            self.role = Role::Follower;
        }
    }

    /// Whether a log that ends with `last` is at least as up to date as this one.
    fn is_up_to_date(&self, last: EntryId) -> bool {
        let ours = self.last();
        (last.term, last.index) >= (ours.term, ours.index)
    }
}

/// The follower.
#[labrpc::traced]
impl Core {
    pub(super) fn replicate(&mut self, message: Replicate) -> Agreement {
        if !self.follow(message.term) {
            return Agreement { term: self.kept.current_term, is_reached: false, index: 0 };
        }
        let (prev, covered) = (message.prev.index, self.kept.last_included.index);
        // Every later leader has all committed entries, so there is no need to search below the commit position.
        let is_reached = prev <= self.commit || self.term_at(prev) == Some(message.prev.term);
        let index = if is_reached {
            let end = prev + message.entries.len();
            let fresh = message.entries.into_iter().zip(prev + 1..);
            for (entry, index) in fresh.skip_while(|(_, index)| *index <= covered) {
                // The message may be stale, so keep matching entries and those that follow them.
                if self.term_at(index) != Some(entry.term) {
                    self.kept.log.truncate(index - covered - 1);
                    self.kept.log.push(entry);
                    self.is_unsaved = true;
                }
            }
            self.commit = self.commit.max(message.commit.min(end));
            self.commit.max(end)
        } else {
            let highest = self.last().index.min(prev - 1);
            let differing = self.term_at(prev);
            let differs = |index: &Index| differing.is_some() && self.term_at(*index) == differing;
            highest - (self.commit + 1..highest + 1).rev().take_while(differs).count()
        };
        Agreement { term: self.kept.current_term, is_reached, index }
    }

    pub(super) fn install(&mut self, message: Install) -> Agreement {
        let is_reached = self.follow(message.term);
        if is_reached && message.last.index > self.commit {
            self.commit = message.last.index;
            self.cover(message.last, message.snapshot);
        }
        Agreement { term: self.kept.current_term, is_reached, index: self.commit }
    }

    /// Handles a message from the leader of `term`. Returns whether this server follows it.
    fn follow(&mut self, term: Term) -> bool {
        self.observe(term);
        let is_current = term == self.kept.current_term;
        if is_current {
            let now = Instant::now();
            self.role = Role::Follower;
            self.heard_of_leader = Some(now);
            self.due = now + rng::duration(ELECTION_TIMEOUT);
        }
        is_current
    }
}

/// The leader.
#[labrpc::traced]
impl Core {
    fn send_heartbeats(&mut self) {
        self.due = Instant::now() + HEARTBEAT_INTERVAL;
        self.round += 1;
        self.followers().for_each(|follower| self.feed(follower));
    }

    /// Sends a follower its unacknowledged entries, or the snapshot if they have been compacted.
    fn feed(&mut self, follower: ServerId) {
        let (covered, term) = (self.kept.last_included.index, self.kept.current_term);
        let Role::Leader(progress) = &mut self.role else { return };
        let Progress { next, installed_at, .. } = &mut progress[follower];
        let next = *next;
        if next <= covered && installed_at.is_none_or(|at| at.elapsed() >= INSTALL_INTERVAL) {
            *installed_at = Some(Instant::now());
            let message = Install { term, last: self.kept.last_included, snapshot: self.snapshot.clone() };
            self.outgoing.push((follower, Outgoing::Install(message, self.round)));
            return;
        }
        // A follower that is busy with a snapshot still needs heartbeats.
        let limit = if next <= covered { 0 } else { MESSAGE_LIMIT };
        let prev = covered.max(next - 1);
        let entries = self.kept.log[prev - covered..].iter().take(limit).cloned().collect();
        let prev_term = self.term_at(prev).expect("it is in the log or just before it");
        let prev = EntryId { index: prev, term: prev_term };
        let message = Replicate { term, prev, entries, commit: self.commit };
        self.outgoing.push((follower, Outgoing::Replicate(message, self.round)));
    }

    /// Handles a follower's reply to a message sent in `term` and `round`; `prev` is 0 for a snapshot.
    pub(super) fn agreed(
        &mut self,
        follower: ServerId,
        term: Term,
        prev: Index,
        round: Round,
        agreement: &Agreement,
    ) {
        self.observe(agreement.term);
        let last = self.last().index;
        let Role::Leader(progress) = &mut self.role else { return };
        if term != self.kept.current_term {
            return;
        }
        let Progress { agreed, next, replied_at, round: replied_round, .. } = &mut progress[follower];
        *replied_at = Some(Instant::now());
        *replied_round = round.max(*replied_round);
        let before = *next;
        if agreement.is_reached {
            *agreed = (*agreed).max(agreement.index.min(last));
            *next = (*next).max(*agreed + 1);
        } else if prev + 1 == *next && prev > *agreed {
            *next = (agreement.index + 1).clamp(*agreed + 1, prev);
        }
        let next = *next;
        self.advance_commit();
        // Continue immediately if the reply brought new information; the next heartbeat resends anything lost.
        if next != before && next <= last && self.followers().any(|server| server == follower) {
            self.feed(follower);
        }
        self.start_awaited_round();
    }

    /// Commits entries of this term that are stored on a majority. Earlier entries are committed only indirectly.
    fn advance_commit(&mut self) {
        let Role::Leader(progress) = &self.role else { return };
        let has =
            |server: ServerId| if server == self.me { self.last().index } else { progress[server].agreed };
        let is_stored = |index: &Index| self.is_majority(|voter| has(voter) >= *index);
        let reached = (0..self.servers).map(has).filter(|&index| index > self.commit).filter(is_stored).max();
        if let Some(index) = reached
            && self.term_at(index) == Some(self.kept.current_term)
        {
            self.commit = index;
        }
    }

    fn send_all(&mut self, message: impl Fn() -> Outgoing) {
        let others = self.configuration().without(self.me);
        self.outgoing.extend(others.voters().map(|voter| (voter, message())));
    }
}

/// The log.
#[labrpc::traced]
impl Core {
    /// The last position in the log, which may be in the snapshot.
    fn last(&self) -> EntryId {
        let EntryId { index: covered, term } = self.kept.last_included;
        let term = self.kept.log.last().map_or(term, |entry| entry.term);
        EntryId { index: covered + self.kept.log.len(), term }
    }

    /// The term at `index`, if it is in the log or is the snapshot's last index.
    fn term_at(&self, index: Index) -> Option<Term> {
        let EntryId { index: covered, term } = self.kept.last_included;
        match index.checked_sub(covered)? {
            0 => Some(term),
            place => self.kept.log.get(place - 1).map(|entry| entry.term),
        }
    }

    /// Replaces the log up to `last` with a snapshot. Keeps the suffix if it is known to match.
    fn cover(&mut self, last: EntryId, snapshot: Bytes) {
        if self.term_at(last.index) == Some(last.term) {
            self.kept.log.drain(..last.index - self.kept.last_included.index);
        } else {
            self.kept.log.clear();
        }
        self.kept.last_included = last;
        self.snapshot = snapshot;
        self.is_snapshot_unsaved = true;
    }
}

#[labrpc::traced]
fn is_within(time: Option<Instant>, span: Duration) -> bool {
    time.is_some_and(|time| time.elapsed() < span)
}
