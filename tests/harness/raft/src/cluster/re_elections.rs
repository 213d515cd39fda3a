//! Re-elections: a server loses its leadership and regains it, without a restart, while work from its earlier term is
//! pending.
//!
//! The cases rotate with the seed, so that any 20 consecutive seeds include all of them. The old leader gets its last
//! requests only after its successor has been elected. It is then re-elected within one election timeout, while their
//! handlers still wait. The usual checks judge safety and progress.

use std::ops::{DerefMut, RangeInclusive};
use std::time::Duration;

use harness_core::{Scope, SystemUnderTest, rule};
use labraft::{AppendEntriesArgs, EntryId, InstallSnapshotArgs, ServerId};
use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links, NodeId, Request};

use super::Cluster;
use crate::server::Read;

const APPEND: &str = AppendEntriesArgs::KIND;
const SNAPSHOT: &str = InstallSnapshotArgs::KIND;
const LOSE: Effect = Effect::Lose(1.0);

/// How often a case is set up, if the elections do not go as planned.
const ATTEMPTS: usize = 3;

/// Long enough for a request to reach a leader, and for its entry to reach a follower.
const DELIVERY: Duration = Duration::from_millis(15);

/// How long a step waits for what usually happens. No verdict depends on it.
const PATIENCE: Duration = Duration::from_millis(500);

/// The number of commits in [`Interim::ManyCommits`], and the most that are spent on causing a snapshot.
const MANY: usize = 12;
const FILLING_MAX: usize = 80;

/// What the network holds from the earlier term. Handlers and reads are pending in every case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Held {
    Nothing,
    Requests,
    Replies,
    Snapshot,
    SnapshotReply,
}

/// What happens under the successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interim {
    Nothing,
    ReplacedEntries,
    ManyCommits,
    Compaction,
}

#[derive(Clone, Copy)]
struct Case {
    held: Held,
    interim: Interim,
    /// Whether the old leader learns that its successor's last entries are committed.
    learns: bool,
}

impl Case {
    fn all(has_snapshots: bool) -> Vec<Case> {
        let (mut helds, mut interims) = (
            vec![Held::Nothing, Held::Requests, Held::Replies],
            vec![Interim::ReplacedEntries, Interim::ManyCommits],
        );
        if has_snapshots {
            helds.extend([Held::Snapshot, Held::SnapshotReply]);
            interims.push(Interim::Compaction);
        }
        let interims = interims.into_iter().flat_map(|interim| [(interim, false), (interim, true)]);
        let interims = interims.chain([(Interim::Nothing, true)]);
        interims
            .flat_map(|(interim, learns)| helds.iter().map(move |&held| Case { held, interim, learns }))
            .collect()
    }
}

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// It changes nothing.
    Read,
    /// It appends an entry.
    Write,
}

/// A lab's operations on one cluster.
pub trait Clients {
    /// The cluster, which has at least three servers.
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster>;

    /// Starts an operation that is meant for `server`. Returns the client's node, if it has one.
    fn begin(&mut self, access: Access, server: ServerId) -> Option<NodeId>;

    /// True once the latest write has completed.
    fn is_done(&mut self) -> bool;

    /// Waits for all operations, and checks that a new one completes. All faults have ended.
    fn finish(&mut self);
}

/// Runs this seed's cases. It does nothing if the servers use custom messages.
pub fn re_elections(clients: &mut impl Clients) {
    let context = clients.cluster().context().clone();
    if !clients.cluster().is_readable() {
        return;
    }
    clients.cluster().recover();
    clients.finish();
    let has_snapshots = context.scope() >= Scope::Snapshots && clients.cluster().saved_snapshot(0) > 0;
    let cases = Case::all(has_snapshots);
    let count = cases.len().div_ceil(20);
    let first = (context.world().seed() % cases.len() as u64) as usize * count;
    for &case in cases.iter().cycle().skip(first).take(count) {
        if (0..ATTEMPTS).any(|_| Round::new(clients, case).run()) {
            let commits = if case.learns { "" } else { ", commits unknown" };
            context.probe(format_args!(
                "re-election: {:?} held, {:?} in between{commits}",
                case.held, case.interim
            ));
        }
    }
}

/// One attempt at a case.
struct Round<'a, C> {
    clients: &'a mut C,
    case: Case,
    leader: ServerId,
    /// The server whose messages are held.
    follower: ServerId,
    /// The remaining servers.
    others: Vec<ServerId>,
}

impl<'a, C: Clients> Round<'a, C> {
    fn new(clients: &'a mut C, case: Case) -> Self {
        let leader = clients.cluster().check_settled();
        let mut others = Vec::from_iter((0..clients.cluster().len()).filter(|&server| server != leader));
        let place = clients.cluster().faults().below(others.len() as u64);
        Round { clients, case, leader, follower: others.remove(place as usize), others }
    }

    /// Returns true if the case has taken place.
    fn run(mut self) -> bool {
        let (leader, case) = (self.leader, self.case);
        self.leave_work_pending();
        let is_held = case.held == Held::Nothing || self.is_holding();
        let successor = self.clients.cluster().check_one_leader();
        let late_replies = self.lead_in_between(successor);
        self.clients.cluster().favour(&[leader]);
        self.remove(late_replies);
        let node = self.clients.cluster().node(leader);
        self.clients.cluster().release(|held| held.to != node && held.from.node != node);
        let is_re_elected = self.wait(6 * PATIENCE, |round| round.is_latest_leader(leader));
        if is_re_elected {
            self.deliver_held_messages();
        }
        self.clients.cluster().recover();
        self.clients.finish();
        self.clients.cluster().check_idle();
        is_held && is_re_elected
    }

    /// Makes the network hold the case's messages, and isolates the leader.
    fn leave_work_pending(&mut self) {
        let (leader, follower) = (self.leader, self.follower);
        let mut rules = Vec::new();
        if let Held::Snapshot | Held::SnapshotReply = self.case.held {
            // The follower falls behind, and must not depose the leader when it times out.
            rules.extend(self.clients.cluster().favour(&[leader]));
            rules.push(self.rule(leader, follower, APPEND, Leg::Request, LOSE));
            rules.push(match self.case.held {
                Held::Snapshot => self.rule(leader, follower, SNAPSHOT, Leg::Request, Effect::Hold),
                _ => self.rule(follower, leader, SNAPSHOT, Leg::Reply, Effect::Hold),
            });
            self.compact(leader);
            self.wait(PATIENCE / 2, Self::is_holding);
        } else {
            for other in self.others.clone() {
                rules.push(self.rule(leader, other, APPEND, Leg::Request, LOSE));
            }
            match self.case.held {
                Held::Requests => rules.push(self.rule(leader, follower, APPEND, Leg::Request, Effect::Hold)),
                Held::Replies => rules.push(self.rule(follower, leader, APPEND, Leg::Reply, Effect::Hold)),
                _ => {}
            }
            self.begin(leader, 3..=5);
        }
        self.clients.cluster().disconnect(leader);
        self.remove(rules);
        if let Case { held: Held::Snapshot, interim: Interim::Nothing | Interim::ReplacedEntries, .. } =
            self.case
        {
            // The follower must still lack the snapshot when that arrives.
            let links = Links::To(self.clients.cluster().node(follower));
            self.clients.cluster().add_rule(LinkRule {
                links,
                kinds: Kinds::Only(SNAPSHOT),
                leg: None,
                effect: LOSE,
            });
        }
        if self.others.len() > 2 {
            // Only another successor replaces the entries that the follower has acknowledged.
            self.clients.cluster().disconnect(follower);
        }
    }

    /// Lets the successor work, and deposes the old leader. Returns the rules that keep the last entries uncommitted.
    fn lead_in_between(&mut self, successor: ServerId) -> Vec<LinkRuleId> {
        let (leader, follower, Case { interim, learns, .. }) = (self.leader, self.follower, self.case);
        match interim {
            Interim::Compaction => self.compact(successor),
            Interim::ManyCommits => _ = (0..MANY).all(|_| self.commit(successor)),
            Interim::ReplacedEntries | Interim::Nothing => {}
        }
        self.begin(leader, 1..=2);
        let everyone = Vec::from_iter(self.others.iter().copied().chain([leader, follower]));
        let rules = self.clients.cluster().favour(&[successor]);
        everyone.iter().for_each(|&server| self.clients.cluster().connect(server));
        self.wait(PATIENCE, |round| round.has_log_of(successor));
        self.remove(rules);
        if interim == Interim::Nothing {
            return Vec::new();
        }
        let silenced = everyone.iter().filter(|&&server| !learns && server != successor);
        let rules =
            silenced.map(|&server| self.rule(server, successor, APPEND, Leg::Reply, Effect::Hold)).collect();
        self.begin(successor, 1..=3);
        if learns {
            // This entry carries the commit index, without the wait for a heartbeat.
            self.commit(successor);
        }
        self.wait(PATIENCE / 4, |round| round.has_log_of(successor));
        rules
    }

    /// Releases the messages of the earlier term. Meanwhile, new entries lack exactly the follower for a majority.
    fn deliver_held_messages(&mut self) {
        let unreached = self.others.split_off((self.others.len() + 2) / 2 - 1);
        for server in unreached.into_iter().chain([self.follower]) {
            self.rule(self.leader, server, APPEND, Leg::Request, LOSE);
        }
        self.begin(self.leader, 1..=2);
        let mut cluster = self.clients.cluster();
        cluster.release(|_| true);
        cluster.sleep(DELIVERY);
    }

    /// Starts some writes and a read at `server`.
    fn begin(&mut self, server: ServerId, writes: RangeInclusive<u64>) {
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
    fn commit(&mut self, server: ServerId) -> bool {
        let rules = self.steer(Access::Write, server);
        let is_done = self.wait(PATIENCE, |round| round.clients.is_done());
        self.remove(rules);
        is_done
    }

    /// Commits writes until `server`'s snapshot covers one of them.
    fn compact(&mut self, server: ServerId) {
        let end = self.clients.cluster().last_entry(server).map_or(0, |entry| entry.index);
        for _ in 0..FILLING_MAX {
            if !self.commit(server) || self.clients.cluster().saved_snapshot(server) > end {
                return;
            }
        }
    }

    fn wait(&mut self, limit: Duration, mut condition: impl FnMut(&mut Self) -> bool) -> bool {
        let deadline = self.clients.cluster().deadline(limit);
        deadline.wait_until(DELIVERY / 3, || condition(self))
    }

    fn is_holding(&mut self) -> bool {
        !self.clients.cluster().world().held().is_empty()
    }

    fn is_latest_leader(&mut self, server: ServerId) -> bool {
        let cluster = self.clients.cluster();
        cluster.get_state(server).is_some_and(|(_, leads)| leads) && cluster.probe_leader() == Some(server)
    }

    /// True if the old leader follows `successor`, and has acknowledged all that it has sent.
    fn has_log_of(&mut self, successor: ServerId) -> bool {
        let cluster = self.clients.cluster();
        let progress = cluster.monitor.replication(|seen| seen.of(self.leader));
        cluster.get_state(self.leader).is_some_and(|(_, leads)| !leads)
            && cluster.last_entry(successor).is_none_or(|last| !progress.lacks(last))
    }

    fn rule(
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

    fn remove(&mut self, rules: Vec<LinkRuleId>) {
        rules.into_iter().for_each(|rule| self.clients.cluster().remove_rule(rule));
    }
}

/// Lab 2's operations, which are calls to `start` and `read_index`.
struct Calls<'a> {
    cluster: &'a mut Cluster,
    latest: Option<(ServerId, EntryId)>,
    /// `None` before 2E.
    reads: Option<Vec<Read>>,
}

impl Clients for Calls<'_> {
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster> {
        &mut *self.cluster
    }

    fn begin(&mut self, access: Access, server: ServerId) -> Option<NodeId> {
        match access {
            Access::Write => self.latest = self.cluster.start_many(server, 1).map(|entry| (server, entry)),
            Access::Read => {
                self.reads.iter_mut().for_each(|reads| reads.push(self.cluster.begin_read(server)))
            }
        }
        None
    }

    fn is_done(&mut self) -> bool {
        self.latest.is_some_and(|(server, entry)| self.cluster.applied(server) >= entry.index)
    }

    fn finish(&mut self) {
        self.cluster.one(self.cluster.len());
        for read in self.reads.iter_mut().flat_map(std::mem::take) {
            self.cluster.wait_read(&read);
        }
    }
}

impl Cluster {
    /// Re-elects leaders while commands, messages and, `with_reads`, reads from their earlier term are pending.
    pub fn re_elections(&mut self, with_reads: bool) {
        re_elections(&mut Calls { cluster: self, latest: None, reads: with_reads.then(Vec::new) });
    }

    /// Checks that a re-elected leader does not resend the entries that all servers stored under its successor.
    pub fn check_cost_of_re_election(&mut self) {
        const BYTES: usize = 5_000;
        let leader = self.check_settled();
        self.disconnect(leader);
        self.check_one_leader();
        self.connect(leader);
        (0..MANY).for_each(|_| _ = self.one_of_size(self.len(), BYTES));
        let before = self.world().traffic(self.node(leader)).bytes_sent;
        self.have_lead(leader);
        self.one(self.len());
        let sent = self.world().traffic(self.node(leader)).bytes_sent - before;
        self.expect(
            rule::SENT_ABOUT_ONCE,
            "a new leader assumes that each follower has its whole log",
            sent < (MANY * BYTES) as u64,
            format_args!(
                "S{leader} sent {sent} bytes after its re-election, although no follower lacked an entry"
            ),
        );
    }

    fn saved_snapshot(&self, server: ServerId) -> usize {
        self.monitor.saved_snapshot(server).unwrap_or(0)
    }

    /// The last entry that a leader is known to have.
    fn last_entry(&self, leader: ServerId) -> Option<EntryId> {
        let (term, _) = self.get_state(leader)?;
        self.monitor.replication(|seen| seen.of(leader)).last_in(term)
    }
}
