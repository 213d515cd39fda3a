//! The second half of a round: completes a change while something is suspended.
//!
//! A deposed leader gets its last requests only after its successor has been elected. It is then re-elected within one
//! election timeout, while their handlers still wait.

use std::time::Duration;

use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links};
use raft_types::ServerId;

use super::cases::{APPEND, Change, Interim, SNAPSHOT, Suspended};
use super::clients::Clients;
use super::round::{LOSE, PATIENCE, Round};

/// Longer than the time after which a caller might be tempted to give up, or a server to forget.
pub(super) const OUTAGE: Duration = Duration::from_secs(125);

/// The number of commits in [`Interim::ManyCommits`].
pub(super) const MANY: usize = 12;

impl<C: Clients> Round<'_, C> {
    /// Removes `rules`, and returns true if it has completed the case's change.
    pub(super) fn change(&mut self, rules: Vec<LinkRuleId>) -> bool {
        if matches!(self.case.change, Change::Deposition | Change::ReElection { .. }) {
            self.clients.cluster().disconnect(self.leader);
        }
        self.remove(rules);
        match self.case.change {
            Change::Deposition => {
                let successor = self.elect_successor(Interim::ReplacedEntries);
                self.lead_in_between(successor, Interim::ReplacedEntries, true);
                self.follow(successor);
                true
            }
            Change::ReElection { interim, learns } => self.re_elect(interim, learns),
            Change::Snapshot => self.compact(self.leader),
            Change::Reconfiguration(_) => self.clients.reconfigure(self.leader, self.follower),
            Change::Outage => {
                self.clients.cluster().pause_all(self.leader, OUTAGE);
                // Whatever expires with the outage has gone once the servers have been active again.
                self.commit(self.leader);
                self.clients.cluster().sleep(PATIENCE);
                true
            }
        }
    }

    fn re_elect(&mut self, interim: Interim, learns: bool) -> bool {
        let leader = self.leader;
        let successor = self.elect_successor(interim);
        let late_replies = self.lead_in_between(successor, interim, learns);
        self.clients.cluster().favour(&[leader]);
        self.remove(late_replies);
        let node = self.clients.cluster().node(leader);
        self.clients.cluster().release(|held| held.to != node && held.from.node != node);
        self.wait(6 * PATIENCE, |round| round.is_latest_leader(leader))
    }

    /// Waits until another server has replaced the isolated leader.
    fn elect_successor(&mut self, interim: Interim) -> ServerId {
        let (leader, follower) = (self.leader, self.follower);
        match self.case.suspended {
            Suspended::Message(SNAPSHOT, Leg::Request)
                if matches!(interim, Interim::Nothing | Interim::ReplacedEntries) =>
            {
                // The follower must still lack the snapshot when that arrives.
                let links = Links::To(self.clients.cluster().node(follower));
                let rule = LinkRule { links, kinds: Kinds::Only(SNAPSHOT), leg: None, effect: LOSE };
                self.clients.cluster().add_rule(rule);
            }
            Suspended::Reconfiguration(_) => self.clients.begin_reconfiguration(leader, follower),
            _ => {}
        }
        if self.others.len() > 2 {
            // Only another successor replaces the entries that the follower has acknowledged.
            self.clients.cluster().disconnect(follower);
        }
        if interim == Interim::StaleFollower {
            // Its elections would give it a higher term, with which it would depose the leader on its return.
            self.clients.cluster().pause(follower);
        }
        self.clients.cluster().check_one_leader()
    }

    /// Lets the successor work, and deposes the old leader. Returns the rules that keep the last entries uncommitted.
    fn lead_in_between(&mut self, successor: ServerId, interim: Interim, learns: bool) -> Vec<LinkRuleId> {
        let leader = self.leader;
        match interim {
            Interim::Compaction => _ = self.compact(successor),
            Interim::ManyCommits => _ = (0..MANY).all(|_| self.commit(successor)),
            Interim::ReplacedEntries | Interim::StaleFollower | Interim::Nothing => {}
        }
        self.begin(leader, 1..=2);
        let follower = (interim != Interim::StaleFollower).then_some(self.follower);
        let present = Vec::from_iter(self.others.iter().copied().chain([leader]).chain(follower));
        let rules = self.clients.cluster().favour(&[successor]);
        present.iter().for_each(|&server| self.clients.cluster().connect(server));
        self.wait(PATIENCE, |round| round.has_log_of(successor));
        self.remove(rules);
        if interim == Interim::Nothing {
            return Vec::new();
        }
        let silenced = present.iter().filter(|&&server| !learns && server != successor);
        let rules =
            silenced.map(|&server| self.rule(server, successor, APPEND, Leg::Reply, Effect::Hold)).collect();
        // A stale follower's log must stay the longer one.
        self.begin(successor, if follower.is_some() { 1..=3 } else { 1..=1 });
        if learns {
            // This entry carries the commit index, without the wait for a heartbeat.
            self.commit(successor);
        }
        self.wait(PATIENCE / 4, |round| round.has_log_of(successor));
        rules
    }

    /// True if the old leader follows `successor`, and has acknowledged all that it has sent.
    fn has_log_of(&mut self, successor: ServerId) -> bool {
        let cluster = self.clients.cluster();
        let progress = cluster.monitor.replication(|seen| seen.of(self.leader));
        cluster.get_state(self.leader).is_some_and(|(_, leads)| !leads)
            && cluster.last_entry(successor).is_none_or(|last| !progress.lacks(last))
    }
}
