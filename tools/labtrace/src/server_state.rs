//! Reconstructs each server's state after each event, to the extent that the run has revealed it.
//!
//! Messages, saves, `start`, `get_state`, the services and the servers' own `tracing` events each reveal part of the
//! state. The trace file records every change to the last revealed values, with the rule from the paper that explains
//! it. `state_table.rs` prints a value only if `evidence.rs` shows that it still holds.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::event::{EntryId, Event, EventKind, Index, Message, Payload, Saved, Term};
use crate::inference::Evidence;
pub(crate) use crate::inference::Role;
use crate::outline::{Entries, Outline};

/// What is known about a server, except for its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Known {
    pub(crate) is_up: bool,
    pub(crate) term: Option<Term>,
    pub(crate) role: Role,
    /// The vote in this term.
    pub(crate) vote: Option<usize>,
    /// The commit index that it sent as leader, or reported in its own `tracing` events.
    commit: Option<Index>,
    pub(crate) applied: Index,
    /// A bitmask of the servers with which it cannot exchange messages.
    pub(crate) cut_off_from: u32,
}

/// The terms of a log's entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Log {
    /// The last index that the snapshot covers.
    pub(crate) covered: Index,
    pub(crate) terms: BTreeMap<Index, Term>,
    /// The first index that the last event changed.
    changed_from: Option<Index>,
}

/// The known state of a server.
#[derive(Clone, Debug)]
pub(crate) struct ServerState {
    pub(crate) known: Known,
    pub(crate) log: Log,
    pub(crate) evidence: Evidence,
    /// The term and the vote that it saved last.
    pub(crate) disk: (Term, Option<usize>),
}

/// The state of all servers after an event.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerStates {
    /// True if only persisted logs are tracked, as they are from 2C on.
    pub(crate) has_disks: bool,
    /// True if the harness can observe what servers apply. False if the service under test reads the apply channel
    /// directly.
    pub(crate) sees_applied: bool,
    /// The time of the last event.
    pub(crate) at: Duration,
    /// Keyed by node.
    servers: BTreeMap<usize, ServerState>,
}

impl ServerStates {
    pub(crate) fn new(has_disks: bool, sees_applied: bool) -> ServerStates {
        ServerStates { has_disks, sees_applied, ..ServerStates::default() }
    }

    /// Applies one of `events`. Clients are tracked like servers, but never shown. `first_peer` is the node
    /// of server 0 in the event's group.
    pub(crate) fn see(&mut self, event: &Event, events: &[Event], first_peer: usize) {
        self.at = event.at;
        if event.node > 0 {
            let state = self.servers.entry(event.node).or_default();
            state.log.changed_from = None;
            state.see(event, first_peer, self.has_disks);
            state.evidence.see(event, events, first_peer);
        }
    }

    /// What is known about the server on a node; `None` before its first event.
    pub(crate) fn get(&self, node: usize) -> Option<&ServerState> {
        self.servers.get(&node)
    }
}

impl Known {
    /// The commit index, if it is known: a leader's, or one that the server has reported.
    pub(crate) fn commit(&self) -> Option<Index> {
        match self.role {
            Role::Leader if self.is_up => Some(self.commit.unwrap_or(0).max(self.applied)),
            _ => self.commit,
        }
    }

    /// Records the result of `get_state`.
    fn claims(&mut self, term: Term, is_leader: bool) {
        if self.is_in(term) && (is_leader || self.role == Role::Leader) {
            self.role = if is_leader { Role::Leader } else { Role::Follower };
        }
    }

    /// Records that the server is in `term`. Returns false if it has already been in a higher term, in which case the
    /// information is stale.
    fn is_in(&mut self, term: Term) -> bool {
        if self.term.is_none_or(|known| known < term) {
            let (role, commit) = (Role::Follower, None);
            *self = Known { term: Some(term), role, vote: None, commit, ..*self };
        }
        self.term == Some(term)
    }
}

impl Default for ServerState {
    fn default() -> ServerState {
        let (role, vote, commit) = (Role::Follower, None, None);
        let known = Known { is_up: true, term: None, role, vote, commit, applied: 0, cut_off_from: 0 };
        ServerState { known, log: Log::default(), evidence: Evidence::default(), disk: (0, None) }
    }
}

impl ServerState {
    fn see(&mut self, event: &Event, first_peer: usize, has_disks: bool) {
        let me = event.node - first_peer;
        match &event.deed {
            EventKind::Sent(message) => self.sent(me, first_peer, message, has_disks),
            EventKind::Saved(saved) => self.saved(me, saved, has_disks),
            EventKind::Took(entry) => {
                if self.known.is_in(entry.term) {
                    self.known.role = Role::Leader;
                }
                if !has_disks {
                    self.log.put(*entry);
                }
            }
            EventKind::State { term, is_leader } => self.known.claims(*term, *is_leader),
            EventKind::Applied { index, .. } | EventKind::AppliedSnapshot(EntryId { index, .. }) => {
                self.known.applied = *index;
            }
            EventKind::Crashed => self.known.is_up = false,
            EventKind::Started(life) => {
                self.known.is_up = true;
                if *life > 1 {
                    let (term, vote) = (Some(self.disk.0), self.disk.1);
                    let applied = self.log.covered;
                    self.known =
                        Known { term, vote, role: Role::Follower, commit: None, applied, ..self.known };
                }
            }
            EventKind::CutOffFrom(servers) => {
                self.known.cut_off_from = servers.iter().fold(0, |bits, server| bits | 1 << (server % 32));
            }
            EventKind::Note => self.told(&event.text),
            _ => {}
        }
    }

    /// Parses a line of the server's own `tracing` output, such as `DEBUG: advanced commit_index=7`.
    fn told(&mut self, line: &str) {
        let number = |value: &str| value.parse::<usize>().ok();
        for (name, value) in line.split_whitespace().filter_map(|word| word.split_once('=')) {
            match name {
                "commit_index" => self.known.commit = number(value).or(self.known.commit),
                "last_applied" => self.known.applied = number(value).unwrap_or(self.known.applied),
                "current_term" => {
                    if let Ok(term) = value.parse() {
                        self.known.is_in(term);
                        self.evidence.reveal(term);
                    }
                }
                _ => {}
            }
        }
    }

    fn sent(&mut self, me: usize, first_peer: usize, message: &Message, has_disks: bool) {
        match &message.said {
            Payload::Request(request) => {
                if !self.known.is_in(request.term()) {
                    return;
                }
                match &**request {
                    Outline::Vote { last, .. } => {
                        // A delayed request does not undo a vote or a win.
                        if self.known.vote.is_none() && self.known.role != Role::Leader {
                            (self.known.role, self.known.vote) = (Role::Candidate, Some(me));
                        }
                        if !has_disks {
                            self.log.end_with(*last);
                        }
                    }
                    Outline::Append { entries, commit, .. } => {
                        self.known.role = Role::Leader;
                        self.known.commit = self.known.commit.max(Some(*commit));
                        if !has_disks {
                            self.log.append(entries);
                        }
                    }
                    Outline::Snapshot { .. } => self.known.role = Role::Leader,
                }
            }
            Payload::Reply { to, term, is_positive, log_end } => {
                if !self.known.is_in(*term) || to.term() != *term {
                    return;
                }
                if let (Some(end), false) = (log_end, has_disks) {
                    self.log.drop_from(end + 1);
                }
                if !is_positive {
                    return;
                }
                match &**to {
                    Outline::Vote { .. } => self.known.vote = message.to.checked_sub(first_peer),
                    Outline::Append { entries, .. } => {
                        self.known.role = Role::Follower;
                        if !has_disks {
                            self.log.append(entries);
                        }
                    }
                    Outline::Snapshot { .. } => {}
                }
            }
            Payload::Other => {}
        }
    }

    fn saved(&mut self, me: usize, saved: &Saved, has_disks: bool) {
        self.disk = (saved.term, saved.vote);
        if self.known.is_in(saved.term) {
            let is_new = std::mem::replace(&mut self.known.vote, saved.vote) != saved.vote;
            if is_new && saved.vote == Some(me) && self.known.role == Role::Follower {
                self.known.role = Role::Candidate;
            }
        }
        if has_disks {
            self.log.save(saved);
        }
    }
}

/// No traced log is longer. A buggy server may name any index.
const LENGTH_MAX: usize = 1 << 20;

impl Log {
    /// The change made by the last event: an index, and the terms of the entries from that index on. An unknown term
    /// is 0.
    pub(crate) fn change(&self) -> Option<(Index, Vec<Term>)> {
        let from = self.changed_from?.max(self.covered.saturating_add(1));
        let end = self.terms.last_key_value().map_or(0, |(&last, _)| last);
        Some((from, (from..=end).map(|index| self.terms.get(&index).copied().unwrap_or(0)).collect()))
    }

    /// Like [`Log::change`], but since the previous call.
    pub(crate) fn take_change(&mut self) -> Option<(Index, Vec<Term>)> {
        self.change().inspect(|_| self.changed_from = None)
    }

    /// Sets or removes one entry.
    pub(crate) fn set(&mut self, index: Index, term: Option<Term>) {
        self.terms.remove(&index);
        if index > self.covered {
            self.terms.extend(term.map(|term| (index, term)));
            self.touch(index);
        }
    }

    pub(crate) fn clear(&mut self) {
        self.terms.clear();
        self.touch(self.covered.saturating_add(1));
    }

    /// The last index.
    pub(crate) fn last(&self) -> Index {
        self.terms.last_key_value().map_or(self.covered, |(&index, _)| index)
    }

    fn put(&mut self, entry: EntryId) {
        let known = self.terms.get(&entry.index).copied();
        let is_beyond_any_log = entry.index.saturating_sub(self.covered) > LENGTH_MAX;
        if entry.index == 0 || is_beyond_any_log || known == Some(entry.term) {
            return;
        }
        if known.is_some() {
            self.drop_from(entry.index);
        }
        self.terms.insert(entry.index, entry.term);
        self.touch(entry.index);
    }

    fn append(&mut self, entries: &Entries) {
        self.put(entries.previous);
        entries.ids().for_each(|entry| self.put(entry));
    }

    fn end_with(&mut self, last: EntryId) {
        self.drop_from(last.index.saturating_add(1));
        self.put(last);
    }

    pub(crate) fn save(&mut self, saved: &Saved) {
        let first_new = saved.first_new();
        if self.covered != saved.covered.index {
            self.covered = saved.covered.index;
            self.terms = self.terms.split_off(&self.covered.saturating_add(1));
        }
        self.drop_from(first_new);
        if !saved.log.is_empty() {
            self.terms.extend(saved.new_entries().map(|(index, (term, _))| (index, *term)));
            self.touch(first_new);
        }
    }

    fn drop_from(&mut self, index: Index) {
        if !self.terms.split_off(&index).is_empty() {
            self.touch(index);
        }
    }

    fn touch(&mut self, index: Index) {
        self.changed_from = Some(self.changed_from.map_or(index, |from| from.min(index)));
    }
}
