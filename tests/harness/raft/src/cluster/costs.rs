//! The cost of agreement in messages, bytes and time.

use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use harness_core::rule;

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
            rule::FEW_MESSAGES,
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
}
