//! Observes the log entries that S0's service proposes, and simulates a new leader that overwrites an entry.

use std::time::Duration;

use harness_core::rule;
use harness_raft::{Arrived, RaftRequest, heartbeat};
use kv_types::WrongLeader;
use labrpc::Request;
use raft_types::{AppendEntriesArgs, Entry, Index, RequestVoteReply};

use super::ServiceScript;

/// A leader sends a new entry immediately, or at the latest within a few heartbeats.
const LOGGED_WITHIN: Duration = Duration::from_secs(5);

/// Longer than a new leader takes to save and replicate an entry.
const SETTLED_AFTER: Duration = Duration::from_millis(300);

impl ServiceScript {
    /// Waits until S0 sends its peers an entry after index `known`, and returns it with its index. `what` is the kind
    /// of request that S0 received.
    pub fn next_logged(&mut self, what: &str, known: Index) -> (Index, Entry) {
        self.next_sent(LOGGED_WITHIN, known).unwrap_or_else(|| {
            self.raft.fail(
                rule::OPERATION_IS_LOGGED,
                format_args!("S0 passes the {what} to Raft's `start`, and AppendEntries replicates it"),
                format_args!(
                    "S0 was elected and received a {what}, but sent its peers no entry after index {known} \
                     within {} s",
                    LOGGED_WITHIN.as_secs()
                ),
            )
        })
    }

    /// Like [`ServiceScript::next_logged`], while the peers are silent. A leader that is waiting for the reply to a
    /// heartbeat need not send them the entry, so it also counts if S0 has only saved it.
    fn next_appended(&mut self, what: &str, known: Index) -> Index {
        let sent = self.next_sent(SETTLED_AFTER, known);
        let saved = self.raft.disk();
        match (sent, saved.last_included.index + saved.log.len()) {
            (Some((index, _)), _) => index,
            (None, index) if index > known => index,
            (None, _) => self.next_logged(what, known).0,
        }
    }

    /// The last entry of S0's next request that reaches beyond index `known`.
    fn next_sent(&mut self, within: Duration, known: Index) -> Option<(Index, Entry)> {
        let is_new = |arrived: &Arrived| last_entry(arrived).is_some_and(|(index, _)| index > known);
        last_entry(&self.raft.next_request(within, is_new)?)
    }

    /// Elects S0, which executes the request `first`. Then a new leader overwrites the entry for the request
    /// `second`. Returns S0's reply to the second request.
    ///
    /// On even seeds, S0 restarts in between, so a counter in memory would give both entries the same identifier.
    pub fn displace<T: Clone + 'static, R>(&mut self, what: &str, first: &R, second: &R) -> R::Reply
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        let mut led = self.raft.elect();
        // Only the student's server can encode commands, so reuse the first request's command. Duplicates are legal.
        self.ask(first);
        let (mut done, Entry { command, term: first_term }) = self.next_logged(what, 0);
        if self.raft.world().seed().is_multiple_of(2) {
            self.raft.restart();
            led = self.raft.elect_after(led);
            // A new leader's service may append an entry of its own.
            self.raft.sleep(SETTLED_AFTER);
        }
        [1, 2].iter().for_each(|&peer| self.raft.silence(peer));
        // Any entry so far may be committed, so a correct leader would keep it.
        let saved = self.raft.disk();
        done = done.max(saved.last_included.index + saved.log.len());
        let prev_log_term = saved.log.last().map_or(first_term, |entry| entry.term);
        let own = self.send(second);
        let taken = self.next_appended(what, done);
        // S1 is now leader, and its log has a duplicate of the first request at the second request's index.
        self.raft.answer_votes(|_, args| RequestVoteReply { term: args.term, vote_granted: false });
        let term = led + 10;
        let committed = AppendEntriesArgs {
            prev_log_index: taken - 1,
            prev_log_term,
            entries: vec![Entry { term, command }],
            leader_commit: taken,
            ..heartbeat(term, 1)
        };
        self.raft.append_entries(1, committed);
        self.wait_let_go(&own, "a new leader has committed another entry at its index")
    }
}

/// The last entry in a request, with its index.
fn last_entry(arrived: &Arrived) -> Option<(Index, Entry)> {
    let RaftRequest::Append(args) = &arrived.request else { return None };
    args.entries.last().map(|entry| (args.prev_log_index + args.entries.len(), entry.clone()))
}
