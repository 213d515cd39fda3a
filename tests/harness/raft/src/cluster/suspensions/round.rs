//! One attempt at a case, and the steps that its two halves share.

use std::ops::RangeInclusive;
use std::time::Duration;

use harness_core::SystemUnderTest;
use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links};
use raft_types::{EntryId, ServerId};

use super::cases::{APPEND, Case, Change, Suspended};
use super::clients::{Access, Clients};
use super::unlocks::Unlocks;
use crate::cluster::Cluster;

pub(super) const LOSE: Effect = Effect::Lose(1.0);

/// Long enough for a request to reach a leader, and for its entry to reach a follower.
pub(super) const DELIVERY: Duration = Duration::from_millis(15);

/// How long a step waits for what usually happens. No verdict depends on it.
pub(super) const PATIENCE: Duration = Duration::from_millis(500);

/// The most commits that are spent on causing a snapshot.
const FILLING_MAX: usize = 80;

pub(super) struct Round<'a, C> {
    pub(super) clients: &'a mut C,
    pub(super) case: Case,
    pub(super) unlocks: &'a Unlocks,
    pub(super) leader: ServerId,
    /// The other server whose messages or threads are suspended.
    pub(super) follower: ServerId,
    /// The remaining servers.
    pub(super) others: Vec<ServerId>,
}

impl<'a, C: Clients> Round<'a, C> {
    pub(super) fn new(clients: &'a mut C, case: Case, unlocks: &'a Unlocks) -> Self {
        let leader = clients.cluster().check_settled();
        let mut others = Vec::from_iter((0..clients.cluster().len()).filter(|&server| server != leader));
        let index = clients.cluster().faults().below(others.len() as u64);
        Round { clients, case, unlocks, leader, follower: others.remove(index as usize), others }
    }

    /// Returns true if the case has taken place.
    pub(super) fn run(mut self) -> bool {
        let (is_suspended, rules) = self.suspend();
        let has_taken_place = is_suspended && self.change(rules) && self.resume();
        if matches!(
            self.case,
            Case { suspended: Suspended::Reconfiguration(_), .. }
                | Case { change: Change::Reconfiguration(_), .. }
        ) {
            self.clients.cluster().heal();
            self.clients.cluster().release(|_| true);
            self.clients.restore();
        }
        self.clients.cluster().recover();
        self.clients.finish();
        self.clients.cluster().check_idle();
        has_taken_place
    }

    /// Resumes what is suspended. Meanwhile, new entries lack exactly the follower for a majority. Returns false if a
    /// thread has resumed too early.
    fn resume(&mut self) -> bool {
        if let Suspended::Thread(_) = self.case.suspended {
            let cluster = self.clients.cluster();
            let left = self.unlocks.resumes_at().and_then(|at| at.checked_sub(cluster.now() + DELIVERY));
            let Some(left) = left else { return false };
            cluster.sleep(left);
        }
        let unreached = self.others.split_off((self.others.len() + 2) / 2 - 1);
        for server in unreached.into_iter().chain([self.follower]) {
            self.rule(self.leader, server, APPEND, Leg::Request, LOSE);
        }
        self.begin(self.leader, 1..=2);
        let mut cluster = self.clients.cluster();
        cluster.release(|_| true);
        cluster.sleep(DELIVERY);
        true
    }

    /// Makes `leader` the leader of the round. Its predecessor takes its role.
    pub(super) fn follow(&mut self, leader: ServerId) {
        let former = std::mem::replace(&mut self.leader, leader);
        let mut roles = self.others.iter_mut().chain([&mut self.follower]);
        roles.find(|server| **server == leader).into_iter().for_each(|server| *server = former);
    }

    /// Starts some writes and a read at `server`.
    pub(super) fn begin(&mut self, server: ServerId, writes: RangeInclusive<u64>) {
        let writes = self.clients.cluster().faults().range(*writes.start()..writes.end() + 1);
        let accesses = (0..writes).map(|_| Access::Write).chain([Access::Read]);
        let rules = accesses.flat_map(|access| self.steer(access, server)).collect();
        self.clients.cluster().sleep(DELIVERY);
        self.remove(rules);
    }

    /// Starts an operation whose client reaches only `server`, and returns the rules that see to that.
    fn steer(&mut self, access: Access, server: ServerId) -> Vec<LinkRuleId> {
        let Some(client) = self.clients.begin(access, server) else { return Vec::new() };
        let mut cluster = self.clients.cluster();
        Vec::from_iter((0..cluster.len()).filter(|&other| other != server).map(|other| {
            let links = Links::One(client, cluster.node(other));
            cluster.add_rule(LinkRule { links, kinds: Kinds::All, leg: None, effect: LOSE })
        }))
    }

    /// Returns false if a write at `server` does not complete promptly.
    pub(super) fn commit(&mut self, server: ServerId) -> bool {
        let rules = self.steer(Access::Write, server);
        let is_done = self.wait(PATIENCE, |round| round.clients.is_done());
        self.remove(rules);
        is_done
    }

    /// Commits writes until `server`'s snapshot covers one of them. Returns false if none does.
    pub(super) fn compact(&mut self, server: ServerId) -> bool {
        let end = self.clients.cluster().last_entry(server).map_or(0, |entry| entry.index);
        for _ in 0..FILLING_MAX {
            if !self.commit(server) {
                break;
            }
            if self.clients.cluster().saved_snapshot(server) > end {
                return true;
            }
        }
        false
    }

    /// Waits for at most `limit` of virtual time, because a suspended thread stops its server's running time.
    pub(super) fn wait(&mut self, limit: Duration, mut condition: impl FnMut(&mut Self) -> bool) -> bool {
        let context = self.clients.cluster().context().clone();
        context.wait_until(limit, DELIVERY / 3, || condition(self))
    }

    pub(super) fn is_latest_leader(&mut self, server: ServerId) -> bool {
        let cluster = self.clients.cluster();
        cluster.get_state(server).is_some_and(|(_, leads)| leads) && cluster.probe_leader() == Some(server)
    }

    pub(super) fn rule(
        &mut self,
        from: ServerId,
        to: ServerId,
        kind: &'static str,
        leg: Leg,
        effect: Effect,
    ) -> LinkRuleId {
        let mut cluster = self.clients.cluster();
        let links = Links::One(cluster.node(from), cluster.node(to));
        cluster.add_rule(LinkRule { links, kinds: Kinds::Only(kind), leg: Some(leg), effect })
    }

    pub(super) fn remove(&mut self, rules: Vec<LinkRuleId>) {
        rules.into_iter().for_each(|rule| self.clients.cluster().remove_rule(rule));
    }
}

impl Cluster {
    pub(super) fn saved_snapshot(&self, server: ServerId) -> usize {
        self.monitor.saved_snapshot(server).unwrap_or(0)
    }

    /// The last entry that a leader is known to have.
    pub(super) fn last_entry(&self, leader: ServerId) -> Option<EntryId> {
        let (term, _) = self.get_state(leader)?;
        self.monitor.replication(|seen| seen.of(leader)).last_in(term)
    }
}
