//! The faults that a test can inject into a cluster. The core's `FaultControl` implements them.

use std::ops::Range;
use std::time::Duration;

use harness_core::{Scope, SystemUnderTest, sent_opaque};
use labrpc::{HeldMessage, InFlight, Kinds, Leg, LinkRule, LinkRuleId, Moment, Stalls};
use raft_types::ServerId;

use super::Cluster;

/// Network faults.
impl Cluster {
    /// Isolates a server from all others, in both directions.
    pub fn disconnect(&mut self, server: ServerId) {
        self.require_server(server);
        self.control.disconnect(server);
    }

    /// Reconnects a server to all others that are not isolated.
    pub fn connect(&mut self, server: ServerId) {
        self.require_server(server);
        self.control.connect(server);
    }

    /// The servers that are up and not isolated.
    pub fn connected(&self) -> Vec<ServerId> {
        self.control.connected()
    }

    /// Partitions the cluster into groups. A server that is not in any group is isolated.
    ///
    /// All servers still count as connected, so read the preconditions of helpers such as [`Cluster::one`].
    pub fn partition(&mut self, groups: &[&[ServerId]]) {
        self.control.partition(groups);
    }

    /// Ends all faults. Held messages stay held, and crashed servers stay down.
    pub fn heal(&mut self) {
        self.control.heal();
    }

    /// Cuts the one-way link from `from` to `to`.
    pub fn cut(&mut self, from: ServerId, to: ServerId) {
        self.control.cut(from, to);
    }

    /// Restores the one-way link from `from` to `to`.
    pub fn mend(&mut self, from: ServerId, to: ServerId) {
        self.control.mend(from, to);
    }

    /// Adds a network rule, which decides what happens to the messages that it matches.
    pub fn add_rule(&mut self, rule: LinkRule) -> LinkRuleId {
        self.control.add_rule(rule)
    }

    /// Removes a rule. Messages that the rule is holding are not released.
    pub fn remove_rule(&mut self, rule: LinkRuleId) {
        self.control.remove_rule(rule);
    }

    /// Makes every link unreliable: requests take up to 26 ms, and 10% of messages are lost in each direction.
    pub fn make_unreliable(&mut self) {
        self.control.make_unreliable();
    }

    /// Drops requests from all servers except `servers`, so that only they can win elections.
    pub fn favour(&mut self, servers: &[ServerId]) -> Vec<LinkRuleId> {
        self.control.favour(servers)
    }

    /// Releases the held messages that match `select`, and returns how many there were.
    pub fn release(&mut self, select: impl Fn(&HeldMessage) -> bool) -> usize {
        self.control.release(select)
    }

    /// Matches messages of this kind, or of any kind if the servers use custom messages.
    pub fn kinds(&self, kind: &'static str) -> Kinds {
        if self.is_readable() { Kinds::Only(kind) } else { Kinds::All }
    }

    /// Matches this leg, or both legs if the servers use custom messages, where a response may itself be a request.
    pub fn leg(&self, leg: Leg) -> Option<Leg> {
        self.is_readable().then_some(leg)
    }

    /// The moment after a server sends a message of this leg and kind. Custom messages are identified by behaviour:
    /// a reply is the first message after a save, and a request is any message.
    pub fn sent(&self, leg: Leg, kind: &'static str) -> Moment {
        if self.is_readable() { Moment::Sent { leg, kind } } else { sent_opaque(leg) }
    }
}

/// Server faults.
impl Cluster {
    /// Crashes a server. It loses everything that it has not saved, and its messages in transit are lost.
    pub fn crash1(&mut self, server: ServerId) {
        self.crash_with(server, InFlight::Lost);
    }

    /// Crashes a server. `in_flight` determines whether its messages in transit still arrive.
    pub fn crash_with(&mut self, server: ServerId, in_flight: InFlight) {
        self.require_server(server);
        self.require_stage(Scope::Disk, "2c", "crashes a server");
        self.crash_server(server, in_flight);
    }

    /// Starts a server from its persisted state, if it is down.
    pub fn start1(&mut self, server: ServerId) {
        self.require_server(server);
        self.start_server(server);
    }

    /// Crashes a server and restarts it immediately.
    pub fn restart(&mut self, server: ServerId) {
        self.crash1(server);
        self.start1(server);
    }

    /// True unless the server has crashed.
    pub fn is_up(&self, server: ServerId) -> bool {
        self.control.is_up(server)
    }

    /// Schedules a crash for the `nth` time from now (counting from 1) that the server reaches `moment`.
    pub fn crash_at(&mut self, server: ServerId, moment: Moment, nth: u32, in_flight: InFlight) {
        self.control.crash_at(server, moment, nth, in_flight);
    }

    /// Suspends a server's threads until [`Cluster::resume`].
    pub fn pause(&mut self, server: ServerId) {
        self.require_server(server);
        self.control.pause(server);
    }

    /// Resumes a paused server.
    pub fn resume(&mut self, server: ServerId) {
        self.require_server(server);
        self.control.resume(server);
    }

    /// Pauses all servers for `span`, as if the computer were suspended. The leader resumes first, so it briefly
    /// remains leader.
    pub fn suspend_all(&mut self, span: Duration) {
        let leader = self.check_one_leader();
        self.pause_all(leader, span);
    }

    pub(super) fn pause_all(&mut self, leader: ServerId, span: Duration) {
        let all = 0..self.len();
        all.clone().for_each(|server| self.pause(server));
        self.sleep(span);
        self.resume(leader);
        self.sleep(Duration::from_millis(1));
        all.filter(|&server| server != leader).for_each(|server| self.resume(server));
    }

    /// Delays each thread wake-up on a server by a random duration in `lateness`. An empty range disables this.
    pub fn slow(&mut self, server: ServerId, lateness: Range<Duration>) {
        self.control.slow(server, lateness);
    }

    /// Delays each save on a server by a random duration in `delay`. An empty range disables this.
    pub fn slow_disk(&mut self, server: ServerId, delay: Range<Duration>) {
        self.control.slow_disk(server, delay);
    }

    /// Makes a server's clock run fast by this many parts per million, or slow if negative.
    pub fn drift(&mut self, server: ServerId, parts_per_million: i64) {
        self.control.drift(server, parts_per_million);
    }

    /// Stalls a server's threads at random, until [`Cluster::end_stalls`] or a crash.
    pub fn stall(&mut self, server: ServerId, stalls: Stalls) {
        self.control.stall(server, stalls);
    }

    /// Applies [`Cluster::stall`] to every server.
    pub fn stall_all(&mut self, stalls: &Stalls) {
        (0..self.len()).for_each(|server| self.stall(server, stalls.clone()));
    }

    /// Stops stalling threads. Threads that are already stalled resume when their stall expires.
    pub fn end_stalls(&mut self) {
        (0..self.len()).for_each(|server| self.control.end_stalls(server));
    }
}
