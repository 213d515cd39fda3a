//! Leader changes between the steps of migrations. No server restarts, so whatever a handler has kept in memory is
//! still there when its server leads again.
//!
//! A shard goes from X to Y, back, and to Y again. Each group thus handles five steps or writes in a row, and the
//! four low bits of the seed say between which of them its leader changes. Any 16 consecutive seeds include every case.

use std::collections::BTreeMap;

use harness_core::limits::{AGREED_POLL, HEARTBEAT_GAP_MAX};
use raft_types::ServerId;
use shard_types::{GroupId, ShardId};

use crate::{SERVERS, ShardCluster, X, Y};

const SHARD: ShardId = 1;

/// The owners of all shards after each migration, with the owner of [`SHARD`].
const ROUTE: [(&str, GroupId); 3] = [("XYXXXXXX", Y), ("XXXXXXXX", X), ("XYXXXXXX", Y)];

const CASES: u64 = 16;

/// The two servers of a group that take turns as leader.
struct Turns {
    leader: ServerId,
    other: ServerId,
    /// The lowest bit says whether the leader changes before the next step.
    changes: u64,
    /// False once an election has had another result. Only coverage depends on that.
    is_as_planned: bool,
}

impl ShardCluster {
    /// Migrates a shard away, back and away again, and writes to it after each migration. The seed decides which
    /// server handles each step. X must own all shards, in a configuration that is done.
    pub fn migrate_across_leader_changes(&mut self) {
        self.heal();
        let case = self.seed() % CASES;
        let client = self.new_client();
        let mut groups = BTreeMap::new();
        for group in [X, Y] {
            let leader = self.group(group).check_one_leader();
            let other = (leader + self.random().range(1..SERVERS as u64) as usize) % SERVERS;
            groups.insert(group, Turns { leader, other, changes: case << 1, is_as_planned: true });
        }
        for (owners, owner) in ROUTE {
            let number = self.listed().expect("there is a configuration").number + 1;
            self.add_line(&format!("{number} {owners}"));
            let requests = self.call_log.migrations().requests(number);
            for request in requests {
                self.take_turn(request.group, &mut groups);
                self.send(request);
            }
            self.add_line(&format!("{number} done"));
            self.take_turn(owner, &mut groups);
            self.append(&client, [SHARD]);
        }
        if groups[&X].is_as_planned {
            self.call_log.context.probe(format_args!("leader changes between steps: {case:04b}"));
        }
    }

    /// Changes the leader of `group`, if that is due before its next step.
    fn take_turn(&self, group: GroupId, groups: &mut BTreeMap<GroupId, Turns>) {
        let turns = groups.get_mut(&group).expect("only X and Y take part");
        let mut cluster = self.group(group);
        if turns.changes & 1 == 1 {
            // A server that lacks the last entry cannot win.
            let deadline = self.now() + HEARTBEAT_GAP_MAX;
            while cluster.n_committed(cluster.last_applied()) < SERVERS && self.now() < deadline {
                cluster.sleep(AGREED_POLL);
            }
            std::mem::swap(&mut turns.leader, &mut turns.other);
            cluster.have_lead(turns.leader);
        }
        turns.changes >>= 1;
        turns.is_as_planned &= matches!(cluster.get_state(turns.leader), Some((_, true)));
    }
}
