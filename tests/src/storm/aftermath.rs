//! What a cluster has to do after a storm.

use std::time::Duration;

use labraft::ServerId;

use crate::cluster::Cluster;
use crate::limits::{BURST_TIME, POLL_INTERVAL};

/// After this time, a server that no other can prevent from winning an election leads, unless its log lacks
/// something.
const LEADS_WITHIN: Duration = Duration::from_secs(5);

/// The commands that a leader gets one after the other when nothing is wrong any more, and the time between two of them.
/// Together they take longer than the shortest election timeout.
const STREAM: (usize, Duration) = (400, Duration::from_millis(1));

/// The commands that it gets at once then.
const BURST: usize = 150;

/// One seed in this many has such a load, because it costs more than the storm.
const LOADED: u64 = 4;

/// Several election timeouts.
const CALM: Duration = Duration::from_secs(2);

impl Cluster {
    /// Has each server that has recovered from something lead, one after the other, and the cluster agree on a
    /// command. Then no server stands for election, though the leader is busy for a moment.
    pub(super) fn check_aftermath(&mut self, recovered: &[ServerId]) {
        for &server in recovered {
            self.have_lead(server);
            if self.has_commands() {
                self.one(self.len());
            }
        }
        self.wait_until_fair();
        let is_loaded = self.has_commands() && self.world().seed().is_multiple_of(LOADED);
        self.check_quiet_while(CALM, |cluster, leader| {
            if is_loaded {
                cluster.keep_busy(leader);
            }
        });
    }

    /// Gives a leader many commands, and measures how long the last of them take.
    fn keep_busy(&mut self, leader: ServerId) {
        for _ in 0..STREAM.0 {
            let command = self.fresh_command();
            self.begin_start(leader, &command);
            self.sleep(STREAM.1);
        }
        let begun = self.now();
        if let Some(last) = self.start_many(leader, BURST) {
            self.wait_in_term(last.index, last.term, self.len());
            self.measure(BURST_TIME, (self.now() - begun).as_secs_f64());
        }
    }

    /// Waits until all faults and their consequences are over.
    fn wait_until_fair(&mut self) {
        while self.fair_window().is_none() {
            self.sleep(POLL_INTERVAL);
        }
    }

    /// Helps a server to lead: until it does, the requests of all others are lost. Gives up after some time,
    /// as the others refuse their votes if they have more in their logs.
    pub fn have_lead(&mut self, server: ServerId) {
        if !self.is_readable() {
            return;
        }
        let rules = self.favour(&[server]);
        let begun = self.now();
        while self.now() - begun < LEADS_WITHIN && !matches!(self.get_state(server), Some((_, true))) {
            self.sleep(POLL_INTERVAL);
        }
        rules.into_iter().for_each(|rule| self.remove_rule(rule));
    }
}
