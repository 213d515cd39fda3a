//! Log replication (5.3), and when an entry is committed (5.4.2).

use std::time::Duration;

use labrpc::sync::Arc;
use labrpc::time::Instant;

use super::{Raft, Role, State, spawn};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, Command, Entry, EntryId, Index, InstallSnapshotArgs, NotLeader,
    ServerId, Term,
};

/// The time between two heartbeats: a third of the shortest election timeout.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

#[labrpc::traced]
impl Raft {
    /// Brings all followers up to date: immediately, whenever there are new entries, and with every heartbeat. Runs
    /// until the term ends.
    pub(super) fn replicate(self: Arc<Self>, term: Term) {
        let mut heartbeat_due = Instant::now();
        while let Some(mut state) = self.lock_in_term(term, Role::Leader) {
            let is_due = heartbeat_due <= Instant::now();
            if is_due {
                heartbeat_due = Instant::now() + HEARTBEAT_INTERVAL;
            }
            for follower in state.followers(self.me).voters() {
                if is_due || state.has_news_for(follower) {
                    state.sent[follower] += 1;
                    let (raft, number) = (self.clone(), state.sent[follower]);
                    spawn("replication", move || raft.replicate_to(follower, term, number));
                }
            }
            state.wait_for(&self.appended, heartbeat_due - Instant::now());
        }
    }

    /// Sends `follower` its missing entries, or the snapshot that has replaced them, as message `number`.
    fn replicate_to(&self, follower: ServerId, term: Term, number: u64) {
        let Some(state) = self.lock_in_term(term, Role::Leader) else { return };
        if !state.followers(self.me).contains(follower) {
            return;
        }
        if state.next_index[follower] <= state.persistent.last_included.index {
            let args = state.install_snapshot_args(self.me);
            drop(state);
            self.send_snapshot(follower, &args, number);
        } else {
            let args = state.append_entries_args(follower, self.me);
            drop(state);
            self.send_entries(follower, &args, number);
        }
    }

    fn send_entries(&self, follower: ServerId, args: &AppendEntriesArgs, number: u64) {
        let Some(reply) = self.peers[follower].call(args) else { return };
        self.observe_reply(reply.term);
        // A reply counts only in the term of its request.
        let Some(mut state) = self.lock_in_term(args.term, Role::Leader) else { return };
        if reply.success {
            // The log may have grown since, so only what the request contained counts.
            state.note_match(follower, args.prev_log_index + args.entries.len());
            self.advance_commit_index(&mut state);
        } else {
            state.back_up(follower, args, &reply);
        }
        self.note_answer(&mut state, follower, number);
    }

    fn send_snapshot(&self, follower: ServerId, args: &InstallSnapshotArgs, number: u64) {
        let Some(reply) = self.peers[follower].call(args) else { return };
        self.observe_reply(reply.term);
        let Some(mut state) = self.lock_in_term(args.term, Role::Leader) else { return };
        state.note_match(follower, args.last_included_index);
        self.note_answer(&mut state, follower, number);
    }

    /// Records that `follower` has replied to message `number`, so that its next batch can be sent.
    fn note_answer(&self, state: &mut State, follower: ServerId, number: u64) {
        state.answered[follower] = state.answered[follower].max(number);
        state.membership.note_reply(follower);
        self.answered.notify_all();
        self.appended.notify_all();
    }

    /// Commits what a majority has stored, and wakes the applier.
    pub(super) fn advance_commit_index(&self, state: &mut State) {
        let before = state.commit_index;
        state.advance_commit_index();
        if state.commit_index > before {
            self.committed.notify_all();
        }
    }
}

#[labrpc::traced]
impl State {
    /// Appends a command to a leader's log.
    pub(super) fn append(&mut self, me: ServerId, command: Command) -> Result<EntryId, NotLeader> {
        if self.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = self.persistent.current_term;
        self.persistent.log.push(Entry { term, command });
        let index = self.persistent.last_index();
        self.match_index[me] = index;
        Ok(EntryId { index, term })
    }

    /// True if no request to `follower` is in flight, and it lacks entries or must confirm a read.
    fn has_news_for(&self, follower: ServerId) -> bool {
        let (sent, answered) = (self.sent[follower], self.answered[follower]);
        let lacks_entries = self.next_index[follower] <= self.persistent.last_index();
        answered == sent && (lacks_entries || self.confirming[follower] > sent)
    }

    /// Builds the AppendEntries request for `follower`: all entries from `next_index` on. Without any, it is
    /// a heartbeat.
    fn append_entries_args(&self, follower: ServerId, me: ServerId) -> AppendEntriesArgs {
        assert!(self.role == Role::Leader, "only a leader sends entries");
        let prev_log_index = self.next_index[follower] - 1;
        AppendEntriesArgs {
            term: self.persistent.current_term,
            leader_id: me,
            prev_log_index,
            prev_log_term: self.persistent.term_at(prev_log_index).expect("the log reaches back that far"),
            entries: self.persistent.entries_from(prev_log_index + 1).to_vec(),
            leader_commit: self.commit_index,
        }
    }

    /// Records that `follower` has stored everything up to `index`. Replies may arrive out of order, so a
    /// success never lowers either index.
    fn note_match(&mut self, follower: ServerId, index: Index) {
        assert!(index <= self.persistent.last_index(), "a follower stores only what its leader has sent");
        let match_index = self.match_index[follower].max(index);
        self.match_index[follower] = match_index;
        self.next_index[follower] = self.next_index[follower].max(match_index + 1);
    }

    /// Handles a rejection: the logs differ at `prev_log_index`, so the leader backtracks to where they may match
    /// (end of 5.3).
    fn back_up(&mut self, follower: ServerId, args: &AppendEntriesArgs, reply: &AppendEntriesReply) {
        let (next_index, match_index) = (self.next_index[follower], self.match_index[follower]);
        if next_index != args.prev_log_index + 1 || args.prev_log_index <= match_index {
            // The reply is stale: another one has already moved the index.
            return;
        }
        let suggested = match reply.conflict {
            None => args.prev_log_index,
            Some(hint) => match hint.term.and_then(|term| self.persistent.last_index_of(term)) {
                Some(last) => last + 1,
                None => hint.index,
            },
        };
        self.next_index[follower] = suggested.min(args.prev_log_index).max(match_index + 1);
    }

    /// Commits the highest index that a majority has stored, if its entry is from the current term. An older
    /// entry can be stored by a majority and still be overwritten (5.4.2, Figure 8).
    fn advance_commit_index(&mut self) {
        let mut stored = Vec::from_iter(self.configuration().voters().map(|voter| self.match_index[voter]));
        stored.sort_unstable();
        // More than half of the voters are at or after this position, so they have stored at least as much.
        let by_majority = stored[(stored.len() - 1) / 2];
        let is_of_term = self.persistent.term_at(by_majority) == Some(self.persistent.current_term);
        if by_majority > self.commit_index && is_of_term {
            self.commit_index = by_majority;
        }
    }
}
