//! The liveness check: a bare majority must commit a command without the other servers.
//!
//! A fully healed cluster hides some stalls, because the server that can resolve them comes back. The idea is that of
//! the liveness mode in TigerBeetle's simulator.

use std::iter;
use std::time::Duration;

use harness_core::limits::{AGREED_AT_LAST, LEADER_AT_LAST, POLL_INTERVAL, SILENCE_MAX};
use harness_core::{SystemUnderTest, Violation, majority, rule};
use labrpc::Disk;
use raft_types::{Configuration, Index, ServerId, Storage, Term};

use super::Cluster;
use crate::entry_id::{last_saved_entry, up_to_date};

/// The drift of a clock that runs at four times the normal speed, in parts per million.
const FAST_CLOCK: i64 = 3_000_000;

impl Cluster {
    /// Ends all faults, isolates as many servers as the cluster must tolerate, and checks that the rest commit a fresh
    /// command. `first` is isolated if possible, and the others are drawn at random. Finally reconnects them all.
    ///
    /// In a stage whose tests submit no commands directly, the rest need only follow one leader.
    pub fn check_bare_majority(&mut self, first: Option<ServerId>) {
        let operators = self.stop_operators();
        self.recover();
        let rest = self.isolate_all_but_majority(first);
        match self.monitor.initial() {
            Some(_) => self.check_commit_among(rest),
            None => self.check_fixed_majority(rest),
        }
        self.heal();
        if let Some(per_server) = operators {
            self.keep_changing(per_server);
        }
    }

    /// Isolates as many servers as the cluster must tolerate, beginning with `first`. Returns the others.
    pub fn isolate_all_but_majority(&mut self, first: Option<ServerId>) -> Configuration {
        let configurations = self.possible_configurations();
        let mut order = Vec::from_iter(0..self.len());
        order.sort_by_cached_key(|&server| (Some(server) != first, self.faults.below(1 << 32)));
        let mut rest = Configuration::new(0..self.len());
        for server in order {
            if is_majority_of_each(rest.without(server), &configurations) {
                rest = rest.without(server);
                self.disconnect(server);
            }
        }
        rest
    }

    /// The configurations that can still take effect: the last one applied, and that of each log with later entries.
    fn possible_configurations(&self) -> Vec<Configuration> {
        let ahead = (0..self.len()).filter(|&server| self.last_saved(server) > self.last_applied());
        let mut configurations = Vec::from_iter(ahead.filter_map(|server| self.configuration_of(server)));
        configurations.push(self.voters());
        configurations
    }

    /// No clock is sped up here, because the election that follows would replace a leader that is stuck.
    fn check_fixed_majority(&mut self, servers: Configuration) {
        let why = format!("they are a majority of the {} servers", self.len());
        if self.followed_leader_within(LEADER_AT_LAST).is_none() {
            self.fail(
                self.about(rule::LEADER_ELECTED, servers.voters()),
                format_args!("{servers} elect a leader: {why}"),
                format_args!(
                    "on their own, {servers} have not agreed on a leader in {} s",
                    LEADER_AT_LAST.as_secs()
                ),
            );
        }
        self.check_idle();
        if self.has_commands() && !self.try_commit(AGREED_AT_LAST) {
            self.fail(
                self.about(rule::AGREEMENT, self.last_leader().into_iter().chain(servers.voters())),
                format_args!("{servers} commit a command: {why}"),
                nothing_applied(servers, AGREED_AT_LAST),
            );
        }
        self.context().note_checked(format_args!("{servers} have made progress on their own"));
    }

    fn check_commit_among(&mut self, servers: Configuration) {
        let begun = self.now();
        // A candidate that is missing from the others' configurations learns their terms late, and can lose many
        // elections by chance. So if the first attempt fails, each server gets one with a fast clock.
        for fast in iter::once(None).chain(servers.voters().map(Some)) {
            fast.into_iter().for_each(|server| self.drift(server, FAST_CLOCK));
            let longest = servers.voters().map(|server| self.last_saved(server)).max().unwrap_or(0);
            let has_committed = self.try_commit(SILENCE_MAX + self.bound_for(longest));
            fast.into_iter().for_each(|server| self.drift(server, 0));
            if has_committed {
                return self.context().note_checked(format_args!("{servers} have committed a command"));
            }
            // A stalled thread may have appended one more change.
            if !is_majority_of_each(servers, &self.possible_configurations()) {
                return;
            }
        }
        self.context().report(self.no_progress(servers, self.now() - begun));
    }

    /// Submits a command to each new leader among the connected servers. Returns true if one is applied in time.
    fn try_commit(&mut self, limit: Duration) -> bool {
        let servers = self.connected();
        let (mut term, mut submitted) = (None, Vec::new());
        self.deadline(limit).wait_until(POLL_INTERVAL, || {
            for &server in &servers {
                if self.get_state(server).is_some_and(|(now, is_leader)| is_leader && Some(now) > term) {
                    let command = self.fresh_command();
                    let Some(entry) = self.start(server, &command) else { continue };
                    term = Some(entry.term);
                    submitted.push((entry.index, command));
                }
            }
            submitted.iter().any(|(index, command)| self.services.command(*index).as_ref() == Some(command))
        })
    }

    fn no_progress(&self, servers: Configuration, span: Duration) -> Violation {
        let expected =
            format!("{servers} commit a command: they are a majority of every configuration in use");
        let seen = nothing_applied(servers, span);
        let Some((server, used)) = self.non_voter_ahead(servers) else {
            return Violation::new(self.about(rule::VOTERS_SUFFICE, servers.voters()), expected, seen);
        };
        let seen = format!(
            "{seen}. S{server} has the most up-to-date log, but is not a voter in its own configuration, {used}."
        );
        Violation::new(self.about(rule::NON_VOTER_BLOCKS_NO_ELECTION, [server]), expected, seen)
    }

    /// If `servers` have no leader, and only non-voters have the most up-to-date log: one of those, with its
    /// configuration.
    fn non_voter_ahead(&self, servers: Configuration) -> Option<(ServerId, Configuration)> {
        let all = servers.voters().filter_map(|server| Some((server, self.configuration_of(server)?)));
        let (server, used) =
            all.max_by_key(|&(server, used)| (self.end_of_log(server), used.contains(server)))?;
        (!used.contains(server) && self.latest_leader_of(&self.connected()).is_none())
            .then_some((server, used))
    }

    /// The term and index of the last entry on a server's disk.
    fn end_of_log(&self, server: ServerId) -> (Term, Index) {
        up_to_date(last_saved_entry(&Storage::new(Disk::simulated(self.node(server))).load()))
    }
}

fn nothing_applied(servers: Configuration, span: Duration) -> String {
    format!("on their own, {servers} have applied no new command in {} s", span.as_secs())
}

fn is_majority_of_each(servers: Configuration, configurations: &[Configuration]) -> bool {
    configurations.iter().all(|configuration| {
        servers.voters().filter(|&server| configuration.contains(server)).count()
            >= majority(configuration.len())
    })
}
