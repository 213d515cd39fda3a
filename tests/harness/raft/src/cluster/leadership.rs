//! Elections: waiting for a leader and checking that the cluster elects one.
//!
//! With membership changes, these methods consider only the voters. A removed server may be in any term.

use std::time::Duration;

use harness_core::limits::{
    FAILED_ELECTIONS_MAX, LEADER_AT_LAST, LEADER_WAIT, POLL_INTERVAL, QUIET_AFTER, SILENCE_MAX,
};
use harness_core::{Violation, rule};
use raft_types::{ServerId, Term};

use super::Cluster;

/// The results of `get_state` on all connected servers.
struct Poll {
    highest_term: Term,
    leaders: Vec<(Term, ServerId)>,
}

impl Cluster {
    /// Waits until a connected server is leader and no connected server has a higher term. Returns the leader.
    ///
    /// # Preconditions
    ///
    /// The connected servers must be a majority, and able to reach each other.
    pub fn check_one_leader(&mut self) -> ServerId {
        // This stops a student's test that has left no majority.
        self.possible_leaders(0);
        let leader = self.wait_for_leader();
        self.context().note_checked(format_args!("S{leader} is leader"));
        leader
    }

    fn wait_for_leader(&mut self) -> ServerId {
        let asked = self.now();
        loop {
            let poll = self.poll();
            if let Some(&(_, leader)) = poll.leaders.iter().find(|(term, _)| *term == poll.highest_term) {
                let waited = (self.now() - asked).as_secs_f64();
                self.measure(LEADER_WAIT, waited);
                return leader;
            }
            let connected = self.connected();
            self.check_progress_of(&connected);
            self.sleep(POLL_INTERVAL);
        }
    }

    /// Checks that all connected servers are in the same term, and returns it.
    ///
    /// # Preconditions
    ///
    /// A leader must have been elected, and be able to reach all connected servers.
    pub fn check_terms(&mut self) -> Term {
        let mut common: Option<(Term, ServerId)> = None;
        for server in self.connected_voters() {
            let Some((term, _)) = self.get_state(server) else { continue };
            match common {
                Some((other, earlier)) if other != term => self.fail(
                    self.about(
                        rule::LEADERS_TERM_SHARED,
                        if term < other { [server, earlier] } else { [earlier, server] },
                    ),
                    "all connected servers are in the same term",
                    format_args!(
                        "servers disagree on term: S{earlier} is in term {other}, S{server} in term {term}"
                    ),
                ),
                _ => common = Some((term, server)),
            }
        }
        let (term, _) = common.expect("at least one server is connected");
        self.context().note_checked(format_args!("all connected servers are in term {term}"));
        term
    }

    /// Checks that no connected server claims to be leader.
    ///
    /// # Preconditions
    ///
    /// The connected servers must be a minority without the last leader, which need not step down.
    pub fn check_no_leader(&mut self) {
        for server in self.connected() {
            if let Some((term, true)) = self.get_state(server) {
                self.fail(
                    self.about(rule::NO_LEADER_IN_MINORITY, [server]),
                    "no leader among the connected servers",
                    format_args!("S{server} claims to be leader in term {term}"),
                );
            }
        }
        self.context().note_checked("no connected server is leader");
    }

    /// Waits until all connected servers follow one leader and delayed messages have arrived. Then checks that
    /// no server starts an election within `span`.
    pub fn check_quiet(&mut self, span: Duration) {
        self.check_quiet_while(rule::NO_NEEDLESS_ELECTION, span, |_, _| ());
    }

    /// Like [`Cluster::check_quiet`], but calls `work` with the leader before `span`, and cites `rule`.
    pub fn check_quiet_while(
        &mut self,
        rule: rule::Rule,
        span: Duration,
        work: impl FnOnce(&mut Cluster, ServerId),
    ) {
        let leader = self.check_settled();
        self.sleep(QUIET_AFTER);
        let start = self.now();
        // A needless election may have begun in the meantime, so the terms can differ.
        let states = self.connected_voters().into_iter().filter_map(|server| self.get_state(server));
        let term = states.map(|(term, _)| term).min().unwrap_or(0);
        work(self, leader);
        self.sleep(span);
        let connected = self.connected_voters();
        let stand = self.monitor.elections(|elections| elections.election_after(start, &connected));
        if let Some((at, server, new_term)) = stand {
            let violation = Violation::new(
                self.about(rule, [server].into_iter().chain(self.last_leader())),
                format_args!("the cluster stays in term {term}, because there were no failures"),
                format_args!(
                    "S{server} started an election in term {new_term} at t={:.3}s, although there were no \
                     failures",
                    at.as_secs_f64()
                ),
            );
            return self.context().report(Violation { at, ..violation });
        }
        self.context().note_checked(format_args!("term {term} is stable"));
    }

    /// Waits until one connected server is leader and all others are in its term, and returns the leader.
    ///
    /// # Preconditions
    ///
    /// As for [`Cluster::check_one_leader`].
    pub fn check_settled(&mut self) -> ServerId {
        let deadline = self.deadline(LEADER_AT_LAST);
        loop {
            let leader = self.wait_for_leader();
            let states: Vec<_> =
                self.connected_voters().iter().filter_map(|&server| self.get_state(server)).collect();
            let one_term = states.iter().all(|state| state.0 == states[0].0);
            if one_term && states.iter().filter(|state| state.1).count() == 1 {
                self.context()
                    .note_checked(format_args!("S{leader} is leader, and the others are in its term"));
                return leader;
            }
            if deadline.has_passed() {
                self.fail(
                    self.about(
                        rule::LEADER_FOLLOWED,
                        self.connected().into_iter().filter(|&server| server != leader).chain([leader]),
                    ),
                    "all connected servers are in the leader's term",
                    format_args!(
                        "S{leader} is leader, but the connected servers do not converge on one term"
                    ),
                );
            }
            self.sleep(POLL_INTERVAL);
        }
    }

    /// Waits until all connected voters are in the term of a connected leader. Returns that leader and its term.
    pub(super) fn followed_leader_within(&self, limit: Duration) -> Option<(ServerId, Term)> {
        let followed = || {
            let leader = self.latest_leader_of(&self.connected())?;
            let (term, _) = self.get_state(leader)?;
            let follows = |voter| self.get_state(voter) == Some((term, voter == leader));
            self.connected_voters().into_iter().all(follows).then_some((leader, term))
        };
        let mut found = None;
        self.deadline(limit).wait_until(POLL_INTERVAL, || {
            found = followed();
            found.is_some()
        });
        found
    }

    /// The leader with the highest term among `servers`.
    pub(crate) fn latest_leader_of(&self, servers: &[ServerId]) -> Option<ServerId> {
        latest_leader(servers, |server| self.get_state(server))
    }

    /// The leader with the highest term among all servers that are not paused and respond promptly.
    pub(crate) fn probe_leader(&self) -> Option<ServerId> {
        let is_asked = |server: &ServerId| !self.control.is_paused(*server);
        let asked: Vec<ServerId> = (0..self.len()).filter(is_asked).collect();
        latest_leader(&asked, |server| self.probe(server))
    }

    fn poll(&mut self) -> Poll {
        let mut poll = Poll { highest_term: 0, leaders: Vec::new() };
        for server in self.connected_voters() {
            if let Some((term, is_leader)) = self.get_state(server) {
                poll.highest_term = term.max(poll.highest_term);
                if is_leader {
                    poll.leaders.push((term, server));
                }
            }
        }
        poll
    }

    /// Fails the run if correct servers would have elected a leader by now. `servers` must be a majority whose
    /// members can reach each other. Call this repeatedly while waiting for a leader.
    pub fn check_progress_of(&mut self, servers: &[ServerId]) {
        let Some(start) = self.fault_free_since() else { return };
        // A leader that removes itself leaves the cluster without one, although there is no fault.
        let start = start.max(self.services.changed_at.get());
        let servers = &Vec::from_iter(servers.iter().copied().filter(|&server| self.is_voter(server)));
        let (failed, last_sign) = self
            .monitor
            .elections(|elections| (elections.failed_since(start, servers), elections.last_sign_of(servers)));
        let now = self.now();
        let is_heard = self.monitor.is_readable();
        let reason = if is_heard && failed.len() >= FAILED_ELECTIONS_MAX {
            let outsider = self.describe_outsider(servers);
            format!("elections in {} consecutive terms had no winner{outsider}", failed.len())
        } else if is_heard && now - last_sign.max(start) >= SILENCE_MAX {
            // Only requests are observed. A server may start an election without sending any.
            match self.len() {
                1 => format!("S0 has not become leader in {} s", SILENCE_MAX.as_secs()),
                _ => format!("no connected server has requested votes for {} s", SILENCE_MAX.as_secs()),
            }
        } else if now - start >= LEADER_AT_LAST {
            format!("{} s have passed", LEADER_AT_LAST.as_secs())
        } else {
            return;
        };
        let expected = match self.len() {
            1 => "S0 becomes leader: it is the only server, so its own vote is a majority",
            _ => "one leader among the connected servers",
        };
        self.fail(
            self.about(rule::LEADER_ELECTED, servers.iter().copied()),
            expected,
            format_args!("expected one leader, got none: {reason}"),
        );
    }
}

/// Of the `servers` that claim to be leader, returns the one with the highest term.
fn latest_leader(servers: &[ServerId], state: impl Fn(ServerId) -> Option<(Term, bool)>) -> Option<ServerId> {
    let leads =
        |&server: &ServerId| state(server).filter(|(_, leads)| *leads).map(|(term, _)| (term, server));
    servers.iter().filter_map(leads).max().map(|(_, leader)| leader)
}
