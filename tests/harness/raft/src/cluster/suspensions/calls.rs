//! Lab 2's operations, which are calls to `start`, `read_index` and `change_configuration`.

use std::cell::Cell;
use std::ops::DerefMut;
use std::rc::Rc;

use harness_core::{SystemUnderTest, rule};
use labrpc::NodeId;
use raft_types::{EntryId, ServerId};

use super::change::MANY;
use super::clients::{Access, Clients};
use super::rotation::{re_elections, suspend_across_changes};
use super::round::{DELIVERY, PATIENCE};
use crate::cluster::Cluster;
use crate::server::Read;

struct Calls<'a> {
    cluster: &'a mut Cluster,
    /// The server that was given the latest command, and the entry once it has accepted it.
    latest: (ServerId, Rc<Cell<Option<EntryId>>>),
    /// `None` before 2E.
    reads: Option<Vec<Read>>,
}

impl<'a> Calls<'a> {
    fn new(cluster: &'a mut Cluster, with_reads: bool) -> Calls<'a> {
        Calls { cluster, latest: Default::default(), reads: with_reads.then(Vec::new) }
    }
}

impl Clients for Calls<'_> {
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster> {
        &mut *self.cluster
    }

    fn begin(&mut self, access: Access, server: ServerId) -> Option<NodeId> {
        match access {
            // The call must not block the test if its thread is suspended.
            Access::Write => {
                let command = self.cluster.fresh_command();
                self.latest = (server, self.cluster.spawn_start(server, &command));
            }
            Access::Read => {
                self.reads.iter_mut().for_each(|reads| reads.push(self.cluster.begin_read(server)))
            }
        }
        None
    }

    fn is_done(&mut self) -> bool {
        let (server, entry) = &self.latest;
        entry.get().is_some_and(|entry| self.cluster.applied(*server) >= entry.index)
    }

    fn finish(&mut self) {
        self.cluster.one(self.cluster.len());
        for read in self.reads.iter_mut().flat_map(std::mem::take) {
            self.cluster.wait_read(&read);
        }
    }

    fn reconfiguration(&self) -> Option<&'static str> {
        self.cluster.monitor.initial().map(|_| "a membership change")
    }

    fn begin_reconfiguration(&mut self, leader: ServerId, follower: ServerId) {
        _ = self.cluster.change_configuration(leader, self.cluster.voters().without(follower));
    }

    fn reconfigure(&mut self, leader: ServerId, follower: ServerId) -> bool {
        let (context, new) = (self.cluster.context().clone(), self.cluster.voters().without(follower));
        context.wait_until(PATIENCE, DELIVERY, || self.cluster.change_configuration(leader, new).is_ok())
            && context.wait_until(PATIENCE, DELIVERY, || self.cluster.voters() == new)
    }

    fn restore(&mut self) {
        self.cluster.add_all_servers();
    }
}

impl Cluster {
    /// Re-elects leaders while commands, messages and, `with_reads`, reads from their earlier term are pending.
    pub fn re_elections(&mut self, with_reads: bool) {
        re_elections(&mut Calls::new(self, with_reads));
    }

    /// Like [`Cluster::re_elections`], and then suspends messages and threads across depositions, snapshots,
    /// membership changes and outages.
    pub fn suspensions(&mut self, with_reads: bool) {
        if self.monitor.initial().is_some() {
            self.recover();
            self.add_all_servers();
        }
        suspend_across_changes(&mut Calls::new(self, with_reads));
    }

    fn add_all_servers(&mut self) {
        self.wait_for_last_change();
        while let Some(server) = (0..self.len()).find(|&server| !self.is_voter(server)) {
            self.add_server(server);
        }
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
            self.about(rule::SENT_ABOUT_ONCE, [leader]),
            "a new leader assumes that each follower has its whole log",
            sent < (MANY * BYTES) as u64,
            format_args!(
                "S{leader} sent {sent} bytes after its re-election, although no follower lacked an entry"
            ),
        );
    }
}
