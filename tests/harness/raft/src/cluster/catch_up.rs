//! Catch-up: a lagging follower receives the entries that all other servers have.

use harness_core::limits::{
    AGREED_AT_LAST, AGREED_POLL, IDLE_CATCH_UP_WITHIN, IDLE_QUIET_WITHIN, POLL_INTERVAL, SILENCE_MAX,
};
use harness_core::{Violation, rule};
use raft_types::{EntryId, Index, ServerId};

use super::Cluster;
use crate::idle;

/// The outcome of waiting for a follower.
enum Waited {
    Reached,
    /// The leader was deposed, and may not have sent the entry.
    LeaderChanged,
    /// All other servers have the entry, so the follower should also have it.
    Behind,
    /// Other servers also lack the entry, so the follower is not at fault.
    NotCommitted,
}

impl Cluster {
    /// Commits fresh commands until `follower` has applied one of them. Fails the run if only the follower lags;
    /// `explain` then builds the violation from the follower's and the other servers' last applied indexes.
    pub fn check_catches_up(&mut self, follower: ServerId, explain: impl Fn(Index, Index) -> Violation) {
        let deadline = self.deadline(AGREED_AT_LAST);
        while !deadline.has_passed() {
            let connected = self.connected();
            let command = self.fresh_command();
            let leader = self.latest_leader_of(&connected);
            let Some(started) = leader.and_then(|leader| self.start(leader, &command)) else {
                self.check_progress_of(&connected);
                self.sleep(POLL_INTERVAL);
                continue;
            };
            let leader = leader.expect("it accepted a command");
            match self.wait_for_follower(follower, leader, started) {
                Waited::Reached => return,
                Waited::LeaderChanged => {}
                Waited::Behind => {
                    let violation = explain(self.applied(follower), started.index);
                    self.about(violation.rule, [follower, leader]);
                    self.end_run(violation)
                }
                Waited::NotCommitted => break,
            }
        }
        // This fails the run and reports why the cluster cannot reach agreement.
        self.one(self.len());
    }

    fn wait_for_follower(&mut self, follower: ServerId, leader: ServerId, started: EntryId) -> Waited {
        let EntryId { index, term } = started;
        let begun = self.now();
        loop {
            if self.applied(follower) >= index {
                return Waited::Reached;
            }
            if self.get_state(leader) != Some((term, true)) {
                return Waited::LeaderChanged;
            }
            let fair = self.fault_free_since().map(|fair| fair.max(begun));
            if fair.is_some_and(|since| self.now() - since > self.bound_for(index)) {
                let others = self.n_committed(index);
                return if others + 1 == self.len() { Waited::Behind } else { Waited::NotCommitted };
            }
            self.sleep(AGREED_POLL);
        }
    }

    /// Checks that the connected voters come to store the leader's log without a new command, and then get only
    /// heartbeats. All faults among them must have ended.
    pub(super) fn check_idle(&mut self) {
        if !self.is_readable() || !self.has_commands() || self.watch_idle_leader().is_ok() {
            return;
        }
        // The limits apply only once the calls from before have returned. That takes seconds, which most runs can skip.
        self.wait_until_fault_free();
        if let Err(violation) = self.watch_idle_leader() {
            let at = self.now();
            if self.context().tolerates(violation.rule) {
                self.check_commands_arrive();
            }
            self.context().report(Violation { at, ..violation });
        }
    }

    fn check_commands_arrive(&mut self) {
        let Some((leader, _)) = self.followed_leader_within(SILENCE_MAX) else { return };
        let (services, monitor, followers) =
            (self.services.clone(), self.monitor.clone(), self.followers_of(leader));
        let deadline = self.deadline(IDLE_CATCH_UP_WITHIN);
        let lacking = |entry| {
            let lacks = |&server: &ServerId| monitor.replication(|seen| seen.of(server)).lacks(entry);
            let follower = followers.iter().copied().find(lacks)?;
            monitor.context().about(rule::COMMANDS_REACH_FOLLOWER, [leader, follower]);
            Some(follower)
        };
        let submit = || self.start_many(leader, 1);
        let verdict =
            services.without_snapshots(|| idle::check_commands_arrive(leader, &deadline, submit, lacking));
        verdict.unwrap_or_else(|violation| self.end_run(violation));
    }

    /// The connected servers to which `leader` must replicate.
    fn followers_of(&self, leader: ServerId) -> Vec<ServerId> {
        let used = self.configuration_of(leader).unwrap_or_else(|| self.voters()).without(leader);
        self.connected().into_iter().filter(|&server| used.contains(server)).collect()
    }

    /// Passes if there is no stable leader, which other checks report.
    fn watch_idle_leader(&self) -> Result<(), Violation> {
        let Some((leader, term)) = self.followed_leader_within(SILENCE_MAX) else { return Ok(()) };
        let is_deposed = || self.get_state(leader) != Some((term, true));
        let followers = self.followers_of(leader);
        let progress = |server| self.monitor.replication(|seen| seen.of(server));
        let transfers = |server| self.monitor.replication(|seen| seen.transfers(leader, server));
        let behind = || {
            let last = progress(leader).last_in(term)?;
            followers.iter().find(|&&server| progress(server).lacks(last)).map(|&server| (server, last))
        };
        self.deadline(IDLE_CATCH_UP_WITHIN).wait_until(POLL_INTERVAL, || behind().is_none() || is_deposed());
        let verdict = match behind() {
            Some((follower, last)) => Err(idle::still_behind(leader, term, follower, last)),
            None => idle::check_traffic(leader, &followers, &self.deadline(IDLE_QUIET_WITHIN), transfers),
        };
        if let Err(violation) = &verdict {
            self.about(violation.rule, [leader].into_iter().chain(behind().map(|(follower, _)| follower)));
        }
        if is_deposed() { Ok(()) } else { verdict }
    }
}
