//! Makes each kind of request lose its log index to each kind, and checks that its handler does not reply Ok.
//!
//! For example, S0 logs an append at index 2, and hears nothing from its peers. A new leader then commits a get of a
//! missing key at index 2. S0 must not take that get's result for the append's.
//!
//! Only the student's server can encode a command, so an earlier S0 executes the get. Both begin empty and get the same
//! requests, so a counter in memory gives both entries the same identifier, as it would on two servers.

use std::time::Duration;

use harness_core::limits::SCRIPT_POLL;
use harness_core::{cases, rule};
use harness_raft::heartbeat;
use raft_types::{AppendEntriesArgs, Command, Entry, Index};

use super::entries::LOGGED_WITHIN;
use super::leaders::Majority;
use super::requests::{append_of, get_of, put_of, swap_of};
use super::server::RETRY_INTERVAL;
use super::{RequestCase, ServiceScript};

/// Longer than a new leader takes to save and replicate an entry of its own.
const SETTLED_AFTER: Duration = Duration::from_millis(300);

/// The clients of the request that loses its index, of the one that takes it, and of the write that comes first.
const LOSER: u64 = 0xc1;
const WINNER: u64 = 0xc2;
const FIRST: u64 = 0xc3;

impl ServiceScript {
    /// Like [`ServiceScript::check_displaced`], for lab 3's requests on a key that exists and on one that does not.
    pub fn check_displaced_operations(&mut self, with_swaps: bool) {
        self.check_displaced(&[RequestCase::any_reply(put_of(FIRST, 1, "k", "a"))], |client| {
            let mut requests = Vec::new();
            for (key, value) in [("k", "a"), ("missing", "")] {
                requests.push(RequestCase::rejected(append_of(client, 1, key, "b")));
                requests.push(RequestCase::rejected(put_of(client, 1, key, "b")));
                requests.push(RequestCase::rejected(get_of(client, 1, key)));
                if with_swaps {
                    requests.push(RequestCase::rejected(swap_of(client, 1, key, value, "b")));
                    requests.push(RequestCase::rejected(swap_of(client, 1, key, "other", "b")));
                }
            }
            requests
        });
    }

    /// Runs this seed's share of the pairs of `requests`, which builds one of each kind for a client. In each case, a new
    /// S0 executes the writes in `setup`. A request then loses its index to another, or to a duplicate of the last write.
    ///
    /// S0 must be new: see [`ServiceScript::start_over`].
    pub fn check_displaced(&mut self, setup: &[RequestCase], requests: impl Fn(u64) -> Vec<RequestCase>) {
        let losers = requests(LOSER);
        let winners = requests(WINNER);
        let mut pairs = Vec::new();
        for winner in [None].into_iter().chain(winners.iter().map(Some)) {
            pairs.extend(losers.iter().map(|loser| (loser, winner)));
        }
        let context = self.context.clone();
        let for_every_seed = pairs.iter().cycle().take(pairs.len().max(cases::SEEDS));
        for (round, &(loser, winner)) in cases::share(&context, for_every_seed).enumerate() {
            if round > 0 {
                self.start_over();
            }
            self.displace(setup, loser, winner);
        }
    }

    /// Ends all faults, and replaces S0 with an empty server in a higher term.
    pub fn start_over(&self) {
        let term = self.raft.depose();
        self.raft.crash();
        self.raft.release();
        // The messages in flight are lost.
        self.raft.sleep(SETTLED_AFTER);
        self.replace();
        self.context.note_setup(|| "S0 was replaced with an empty server before this case".into());
        self.raft.append_entries(1, heartbeat(term + 10, 1));
    }

    fn displace(&mut self, setup: &[RequestCase], loser: &RequestCase, winner: Option<&RequestCase>) {
        let mut other = None;
        if let Some(winner) = winner {
            let Some(command) = self.command_of(setup, winner) else { return };
            other = Some((command, winner.text.clone()));
            self.start_over();
        }
        let (majority, done, previous) = self.lead_after(setup, winner.is_some());
        let last_write = &setup.last().expect("a case begins with a write").text;
        let (command, text) = other.unwrap_or((previous.command, format!("a duplicate of {last_write}")));
        self.raft.silence(1);
        self.raft.silence(2);
        let sent = self.send_case(loser);
        // A leader that is waiting for the reply to a heartbeat may only save the entry.
        let last_index = |script: &ServiceScript| majority.last_index().max(script.raft.disk().log.len());
        self.raft.wait_until(LOGGED_WITHIN, SCRIPT_POLL, || last_index(self) > done || sent.is_over());
        // A get may need no entry, and other checkpoints judge a reply that is too early.
        if sent.is_over() {
            return;
        }
        let taken = match last_index(self) {
            index if index > done => index,
            _ => self.next_logged("request", done).0,
        };
        self.context.probe(format_args!("displaced requests: {} by {text}", loser.text));
        let term = majority.take_over(&self.raft);
        let committed = AppendEntriesArgs {
            prev_log_index: done,
            prev_log_term: previous.term,
            entries: vec![Entry { term, command }; taken - done],
            leader_commit: taken,
            ..heartbeat(term, 1)
        };
        self.raft.append_entries(1, committed);
        let reply = self.wait_let_go(&sent, "a new leader has committed another entry at its index");
        self.expect_of_reply(
            &sent,
            rule::ANSWERS_FOR_ITS_OWN,
            "S0 replies WrongLeader, because the request's entry was overwritten",
            !matches!(reply, Ok(Some(_))),
            format_args!("S0 replied Ok to {}, but a new leader committed {text} at its index", loser.text),
        );
    }

    /// The command that S0 logs for `request`; `None` if the request needs no entry.
    fn command_of(&mut self, setup: &[RequestCase], request: &RequestCase) -> Option<Command> {
        let (majority, done, _) = self.lead_after(setup, true);
        self.retry(RETRY_INTERVAL, || self.send_case(request));
        majority.entry(done + 1).map(|entry| entry.command)
    }

    /// Elects S0, which executes `setup`. Returns the peers' log, and its last entry with that entry's index.
    ///
    /// With `is_reelected`, S0 then wins another term. A new leader has no read index, so it logs even a get.
    fn lead_after(&mut self, setup: &[RequestCase], is_reelected: bool) -> (Majority, Index, Entry) {
        let majority = Majority::of(&self.raft);
        self.raft.elect();
        self.raft.sleep(SETTLED_AFTER);
        for write in setup {
            self.retry(RETRY_INTERVAL, || self.send_case(write));
        }
        if is_reelected {
            let term = self.raft.depose();
            self.raft.elect_after(term);
            self.raft.sleep(SETTLED_AFTER);
        }
        let index = majority.last_index();
        let (index, entry) = match majority.entry(index) {
            Some(entry) => (index, entry),
            None => self.next_logged("write", 0),
        };
        (majority, index, entry)
    }
}
