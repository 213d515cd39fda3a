//! Stalls: a server's threads are descheduled at random, as on a heavily loaded machine.
//!
//! Most locking bugs surface only when one thread runs between two steps of another. The tests named `stalled_...`
//! target these bugs, and storms also inject stalls.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::{AGREED_AT_LAST, AGREED_POLL, APPLIED_WITHIN};
use harness_core::nemesis::scaled_stalls;
use harness_core::{Violation, rule};
use labrpc::Stalls;
use raft_types::{Command, EntryId, ServerId};

use super::Cluster;

/// The longest round trip without faults. An election, a commit and a read each take one.
const ROUND_TRIP: Duration = Duration::from_millis(4);

/// Keeps polling the servers until dropped: see [`Cluster::keep_asking`].
pub struct Asking(Rc<Cell<bool>>);

impl Drop for Asking {
    fn drop(&mut self) {
        self.0.set(true);
    }
}

impl Cluster {
    /// The stalls for each round of a test: `usual` in the first `rounds`, and then one round of frequent stalls whose
    /// length the seed chooses relative to a round trip.
    pub fn stalls_by_round(&self, rounds: usize, usual: Stalls) -> Vec<Stalls> {
        let mut stalls = vec![usual; rounds];
        stalls.push(scaled_stalls(self.context(), 8, ROUND_TRIP));
        stalls
    }

    /// Calls `get_state` on every server repeatedly, until the returned value is dropped. No two servers may ever
    /// claim to be leader in the same term.
    pub fn keep_asking(&mut self) -> Asking {
        let is_over = Rc::new(Cell::new(false));
        for server in 0..self.len() {
            let (of, monitor) = (self.incarnation(server), self.monitor.clone());
            let tell = move |term| monitor.claimed(of, term);
            self.members[server].server.keep_asking(self.world(), is_over.clone(), tell);
        }
        Asking(is_over)
    }

    /// Calls `start` on a server with `command`, without waiting for it to return.
    pub fn begin_start(&mut self, server: ServerId, command: &Command) {
        self.spawn_start(server, command);
    }

    /// Like [`Cluster::begin_start`]. The returned cell gets the entry if the server accepts the command.
    pub(super) fn spawn_start(&mut self, server: ServerId, command: &Command) -> Rc<Cell<Option<EntryId>>> {
        let (of, monitor, given) = (self.incarnation(server), self.monitor.clone(), command.clone());
        let (asked, entry) = (self.monitor.offered(server, command), Rc::new(Cell::new(None)));
        let result = entry.clone();
        let on_start = move |started| {
            monitor.started(of, asked, started, &given);
            entry.set(Some(started));
        };
        self.members[server].server.begin_start(self.world(), command.clone(), || (), on_start);
        result
    }

    /// Waits until every connected server has applied everything committed so far. No command is submitted in the
    /// meantime, which exposes a server that makes progress only when the next command arrives.
    ///
    /// Only a leader that has committed an entry in its own term is guaranteed to propagate its commit index. If
    /// there is no such leader, this method commits a fresh command instead.
    pub fn check_committed_is_applied(&mut self) {
        let deadline = self.deadline(AGREED_AT_LAST);
        loop {
            let leader = self.check_settled();
            let Some((term, true)) = self.get_state(leader) else { continue };
            let Some(index) = self.monitor.last_committed_in(term) else {
                let servers = self.connected().len();
                self.one(servers);
                return;
            };
            if self.is_applied_in_term(index, leader, term) {
                return;
            }
            if deadline.has_passed() {
                // The leader keeps changing. `one` decides whether that is a failure.
                self.one(self.connected().len());
                return;
            }
        }
    }

    /// Waits until every connected server has applied `index`. Returns false once `leader` is no longer leader in
    /// `term`.
    fn is_applied_in_term(&mut self, index: usize, leader: ServerId, term: u64) -> bool {
        let begun = self.now();
        loop {
            let connected = self.connected();
            let late = connected.iter().copied().find(|&server| self.applied(server) < index);
            let Some(late) = late else { return true };
            if self.get_state(leader) != Some((term, true)) {
                return false;
            }
            let fair = self.fault_free_since();
            if fair.is_some_and(|fair| self.now() - fair.max(begun) > APPLIED_WITHIN) {
                self.end_run(self.never_applied(late, index, leader, term));
            }
            self.sleep(AGREED_POLL);
        }
    }

    fn never_applied(&self, late: ServerId, index: usize, leader: ServerId, term: u64) -> Violation {
        let applied = self.applied(late);
        Violation::new(
            self.about(rule::COMMITTED_IS_APPLIED_ALONE, [late]),
            format!("S{late}'s service receives entry {index}, which S{leader} committed in term {term}"),
            format!(
                "S{late} has applied nothing after entry {applied}, although entry {index} has been committed for \
                 at least {} s.\nS{leader} is still leader in term {term}.",
                APPLIED_WITHIN.as_secs()
            ),
        )
    }
}
