//! In-memory state transitions for incoming messages, snapshots and deliveries.
//!
//! Part of `../raft.rs`. Nothing here waits for the disk.

use super::{Follower, OnDisk, Role, State, next_election};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, ConflictHint, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, PersistentState, RequestVoteArgs, RequestVoteReply, Term,
};

/// Incoming messages.
#[labrpc::traced]
impl State {
    /// Adopts `term` if it is higher. Returns whether the term changed.
    pub(super) fn observe(&mut self, term: Term) -> bool {
        let is_higher = term > self.memory.current_term;
        if is_higher {
            if let Role::Leader { .. } = self.role {
                self.election_due = next_election();
            }
            self.memory.current_term = term;
            self.memory.voted_for = None;
            self.version += 1;
            self.role = Role::Follower;
        }
        is_higher
    }

    pub(super) fn request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.observe(args.term);
        let term = self.memory.current_term;
        let is_free = self.memory.voted_for.is_none_or(|candidate| candidate == args.candidate_id);
        let is_complete = (args.last_log_term, args.last_log_index) >= (self.last_term(), self.last_index());
        let vote_granted = args.term == term && is_free && is_complete;
        if vote_granted {
            self.memory.voted_for = Some(args.candidate_id);
            self.version += 1;
            self.election_due = next_election();
        }
        RequestVoteReply { term, vote_granted }
    }

    pub(super) fn append_entries(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let is_current = self.follow(args.term);
        let (term, prev) = (self.memory.current_term, args.prev_log_index);
        let found = self.term_at(prev);
        if !is_current {
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        // Entries in the snapshot are committed, so every leader has them.
        if prev > self.memory.last_included.index && found != Some(args.prev_log_term) {
            let before = |index: &Index| self.term_at(*index) == found;
            let index = match found {
                Some(_) => prev - (1..prev).rev().take_while(before).count(),
                None => self.last_index() + 1,
            };
            let conflict = Some(ConflictHint { term: found, index });
            return AppendEntriesReply { term, success: false, conflict };
        }
        let end = prev + args.entries.len();
        for (index, entry) in (prev + 1..).zip(args.entries) {
            // Only a conflicting entry invalidates the entries after it.
            if index > self.memory.last_included.index && self.term_at(index) != Some(entry.term) {
                self.memory.log.truncate(index - self.memory.last_included.index - 1);
                self.memory.log.push(entry);
                self.version += 1;
            }
        }
        self.commit_index = self.commit_index.max(args.leader_commit.min(end));
        AppendEntriesReply { term, success: true, conflict: None }
    }

    pub(super) fn install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        if self.follow(args.term) && args.last_included_index > self.commit_index {
            self.commit_index = args.last_included_index;
            let last = EntryId { index: args.last_included_index, term: args.last_included_term };
            self.adopt_snapshot(last, args.snapshot);
        }
        InstallSnapshotReply { term: self.memory.current_term }
    }

    /// Handles a message from the leader of `term`. Returns whether to follow it.
    fn follow(&mut self, term: Term) -> bool {
        self.observe(term);
        let is_current = term == self.memory.current_term;
        if is_current {
            self.role = Role::Follower;
            self.election_due = next_election();
        }
        is_current
    }
}

/// The log and its applied prefix.
#[labrpc::traced]
impl State {
    pub(super) fn last_index(&self) -> Index {
        self.memory.last_included.index + self.memory.log.len()
    }

    pub(super) fn last_term(&self) -> Term {
        self.memory.log.last().map_or(self.memory.last_included.term, |entry| entry.term)
    }

    /// The term at `index`, if it is in the log or is the snapshot's last index.
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        let EntryId { index: covered, term } = self.memory.last_included;
        match index.checked_sub(covered)? {
            0 => Some(term),
            place => self.memory.log.get(place - 1).map(|entry| entry.term),
        }
    }

    /// Replaces the log up to `last` with a snapshot. Discards the whole log if it does not match the snapshot.
    pub(super) fn adopt_snapshot(&mut self, last: EntryId, snapshot: Bytes) {
        let covered = match self.term_at(last.index) == Some(last.term) {
            true => last.index - self.memory.last_included.index,
            false => self.memory.log.len(),
        };
        self.memory.log.drain(..covered);
        self.memory.last_included = last;
        self.snapshot = snapshot;
        self.is_snapshot_new = true;
        self.version += 1;
    }

    /// The next message to deliver to the service. Call this only if a committed entry has yet to be delivered.
    pub(super) fn next_delivery(&mut self) -> ApplyMsg {
        let EntryId { index: covered, term } = self.memory.last_included;
        if self.applied < covered {
            self.applied = covered;
            return ApplyMsg::Snapshot { index: covered, term, snapshot: self.snapshot.clone() };
        }
        let command = self.memory.log[self.applied - covered].command.clone();
        self.applied += 1;
        ApplyMsg::Command { index: self.applied, command }
    }

    /// The progress of a peer, if this server is still leader in `term`.
    pub(super) fn follower(&mut self, peer: usize, term: Term) -> Option<&mut Follower> {
        match &mut self.role {
            Role::Leader { followers, .. } if self.memory.current_term == term => Some(&mut followers[peer]),
            _ => None,
        }
    }
}

#[labrpc::traced]
impl Follower {
    /// Handles a lost message: restarts from the last index at which the logs are known to match.
    pub(super) fn lose_track(&mut self) {
        self.is_pipelined = false;
        self.next = self.matched + 1;
    }
}

#[labrpc::traced]
impl OnDisk {
    pub(super) fn of(memory: &PersistentState, version: u64) -> OnDisk {
        OnDisk {
            version,
            vote: (memory.current_term, memory.voted_for),
            last_index: memory.last_included.index + memory.log.len(),
        }
    }
}
