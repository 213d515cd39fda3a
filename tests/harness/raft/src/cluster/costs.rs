//! The cost of agreement in messages, bytes and time.

use std::time::Duration;

use harness_core::limits::{EACH_WITHIN, HEARTBEAT_GAP_MAX, POLL_INTERVAL};
use harness_core::rule;
use raft_types::ServerId;

use super::Cluster;

impl Cluster {
    /// The number of messages that the servers have sent so far. Requests and replies both count, because a
    /// server may respond with a request. Empty messages are not counted.
    pub fn messages_sent(&self) -> u64 {
        (0..self.len()).map(|server| self.world().traffic(self.node(server)).messages_sent).sum()
    }

    /// The number of bytes that the servers have sent so far.
    pub fn bytes_sent(&self) -> u64 {
        (0..self.len()).map(|server| self.world().traffic(self.node(server)).bytes_sent).sum()
    }

    /// Fails the run if the servers have sent more than `limit` messages since the count was `before`.
    pub fn check_messages(&mut self, before: u64, limit: u64, what: &str) {
        let sent = self.messages_sent() - before;
        self.expect(
            self.about(rule::FEW_MESSAGES, self.last_leader()),
            format_args!("at most {limit} messages (requests and replies) for {what}"),
            sent <= limit,
            format_args!("too many messages: {sent} for {what}"),
        );
    }

    /// Submits a command, and returns the virtual time until `servers` services have received it. Fails the
    /// run if a correct cluster would have been faster.
    pub fn time_commit(&mut self, servers: usize) -> Duration {
        let (begun, started) = loop {
            let leader = self.check_one_leader();
            let command = self.fresh_command();
            let begun = self.now();
            if let Some(started) = self.start(leader, &command) {
                break (begun, started);
            }
            // The leader was just deposed. Wait for the next leader, and fail the run if it also rejects commands.
            self.one(servers);
        };
        while self.n_committed(started.index) < servers {
            if self.now() - begun > POLL_INTERVAL * 4 {
                self.wait_in_term(started.index, started.term, servers);
                break;
            }
            self.sleep(Duration::from_micros(500));
        }
        self.now() - begun
    }

    /// Submits a few commands at random intervals of less than a round trip, so that some arrive while a request is in
    /// flight. Checks that the last one commits promptly, although no command follows it. There must be no faults.
    pub fn check_commits_promptly(&mut self) {
        let leader = self.check_one_leader();
        let commands = self.faults.range(1..5);
        let mut last = None;
        for _ in 0..commands {
            let pause = self.faults.duration(&(Duration::ZERO..Duration::from_millis(3)));
            self.sleep(pause);
            last = self.start_many(leader, 1);
        }
        let Some(last) = last else { return };
        let is_applied = self
            .context()
            .wait_until(EACH_WITHIN, Duration::from_millis(2), || self.applied(leader) >= last.index);
        self.expect(
            self.about(rule::EACH_COMMITTED_SOON, [leader]),
            format_args!("S{leader} applies entry {} within {} ms", last.index, EACH_WITHIN.as_millis()),
            is_applied || self.get_state(leader) != Some((last.term, true)),
            format_args!(
                "S{leader} has not applied entry {} after {} ms, although there were no failures",
                last.index,
                EACH_WITHIN.as_millis()
            ),
        );
    }

    /// Keeps the other servers from deposing `leader` for long enough that the checks notice any follower to which it
    /// sends nothing. Does nothing if the servers use custom messages.
    pub fn watch_heartbeats(&mut self, leader: ServerId) {
        if !self.is_readable() {
            return;
        }
        let rules = self.favour(&[leader]);
        let end = self.now() + 2 * HEARTBEAT_GAP_MAX;
        while self.now() < end && matches!(self.get_state(leader), Some((_, true))) {
            self.sleep(2 * POLL_INTERVAL);
        }
        rules.into_iter().for_each(|rule| self.remove_rule(rule));
    }
}
