//! Fault storms on a Raft cluster, and the recovery checks that follow them.

use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::{AGREED_WITHIN, BURST_TIME, POLL_INTERVAL, SILENCE_MAX};
use harness_core::nemesis::{self, Mix, Storm};
use raft_types::ServerId;

use super::Cluster;
use super::recoveries::Recoveries;

/// An unopposed server becomes leader within this time, unless its log is out of date.
const LEADS_WITHIN: Duration = Duration::from_secs(5);

/// The number of commands streamed to the leader after the faults end, and the interval between them. The stream
/// lasts longer than the shortest election timeout.
const STREAM: (usize, Duration) = (400, Duration::from_millis(1));

/// The number of commands in the burst that follows the stream.
const BURST: usize = 150;

/// The stream and burst run on only one in this many seeds, because they cost more than the storm itself.
const LOADED: u64 = 4;

/// Long enough for several election timeouts.
const QUIET_FOR: Duration = Duration::from_secs(2);

impl Cluster {
    /// Injects up to `count` random faults that begin within `span`, and submits commands if the stage uses them.
    /// Then ends all faults, and checks that the cluster recovers.
    pub fn storm(&mut self, span: Duration, count: usize, mix: Mix) {
        let mut recovered = self.run_nemesis(Storm::new(span, count, mix));
        let had_operators = self.stop_operators().is_some();
        // This comes first, because a command can repair a follower's log by accident.
        self.check_idle();
        if had_operators {
            self.wait_for_last_change();
        }
        recovered.retain(|&server| self.is_voter(server));
        // Few seeds have a single server, so its recovery from disk is not left to chance.
        if self.len() == 1 && mix >= Mix::Crashes {
            self.restart(0);
        }
        self.check_recovery(&recovered);
    }

    /// False for a single server that cannot elect itself, commit a command or, if the storm reads, confirm a read.
    /// Checkpoints charge for that, so a storm does not run such a server.
    pub fn can_be_stormed(&mut self) -> bool {
        if self.len() > 1 {
            return true;
        }
        let context = self.context().clone();
        context.wait_until(SILENCE_MAX, POLL_INTERVAL, || self.start_many(0, 1).is_some())
            && context.wait_until(AGREED_WITHIN, POLL_INTERVAL, || self.applied(0) > 0)
            && (!self.storm_reads
                || context.wait_until(AGREED_WITHIN, POLL_INTERVAL, || self.read_index(0).is_some()))
    }

    /// Runs a storm without the checks that follow it: see [`nemesis::run`].
    pub fn run_nemesis(&mut self, storm: Storm) -> Vec<ServerId> {
        self.track_recoveries();
        nemesis::run(self, storm)
    }

    /// Starts to record which servers restore their state, for a lab that calls [`nemesis::run`] itself.
    pub fn track_recoveries(&mut self) {
        let recoveries = Rc::new(Recoveries::new(self.monitor.nodes()));
        self.monitor.observe_before(recoveries.clone());
        self.recoveries = Some(recoveries);
    }

    /// Makes each recovered server leader in turn, and commits a command each time. Then checks that no server starts
    /// an election, even while the leader is briefly under load.
    fn check_recovery(&mut self, recovered: &[ServerId]) {
        for &server in recovered {
            self.have_lead(server);
            if self.has_commands() {
                self.one(self.len());
            }
        }
        self.wait_until_fault_free();
        let is_loaded = self.has_commands() && self.world().seed().is_multiple_of(LOADED);
        self.check_quiet_while(harness_core::rule::NO_NEEDLESS_ELECTION, QUIET_FOR, |cluster, leader| {
            if is_loaded {
                cluster.keep_busy(leader);
            }
        });
    }

    /// Submits many commands to a leader, and measures how long the final burst takes.
    fn keep_busy(&mut self, leader: ServerId) {
        for _ in 0..STREAM.0 {
            let command = self.fresh_command();
            self.begin_start(leader, &command);
            self.sleep(STREAM.1);
        }
        self.time_burst(leader);
    }

    /// Submits a burst of commands to a leader, and measures the time until every server has applied them.
    pub fn time_burst(&mut self, leader: ServerId) {
        let begun = self.now();
        if let Some(last) = self.start_many(leader, BURST) {
            self.wait_in_term(last.index, last.term, self.len());
            self.measure(BURST_TIME, (self.now() - begun).as_secs_f64());
        }
    }

    /// Waits until all faults and their effects have ended.
    pub(super) fn wait_until_fault_free(&mut self) {
        while self.fault_free_since().is_none() {
            self.sleep(POLL_INTERVAL);
        }
    }

    /// Helps a server become leader by dropping all other servers' requests until it wins. Eventually gives up,
    /// because servers with more up-to-date logs will not vote for it.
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
