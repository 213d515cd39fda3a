//! Raft alone, as the system of a scenario, with its reads and its changes of membership.

use std::collections::BTreeMap;
use std::mem;
use std::ops::DerefMut;
use std::rc::Rc;

use harness_core::SystemUnderTest;
use harness_raft::{Cluster, Monitor, Read};
use labgrading::scenario::Settings;
use raft_types::{ChangeError, ServerId};

use crate::nodes::Target;
use crate::outcome::Skip;
use crate::scenario::{Action, Membership};
use crate::system::System;

pub(super) struct Raft {
    cluster: Cluster,
    is_reconfigurable: bool,
    reads: Vec<Read>,
    /// By leader: the last change that it was asked for, if it has returned `NotReady`.
    changes: BTreeMap<ServerId, (Membership, ServerId)>,
}

impl Raft {
    pub(super) fn start(monitor: Rc<Monitor>, settings: &Settings) -> Raft {
        let cluster = Cluster::new(monitor, None, None);
        cluster.snapshot_every(settings.snapshots);
        Raft {
            cluster,
            is_reconfigurable: settings.voters.is_some(),
            reads: Vec::new(),
            changes: BTreeMap::new(),
        }
    }

    fn ask_for_change(&mut self, leader: ServerId, change: Membership, server: ServerId) -> Result<(), Skip> {
        let asked = Target::Server(leader);
        let old = self.cluster.configuration_of(leader).ok_or(Skip::Down(asked))?;
        let new = match (change, old.contains(server)) {
            (Membership::Add, false) => old.with(server),
            (Membership::Remove, true) => old.without(server),
            (Membership::Add, true) => return Err(Skip::IsVoter(Target::Server(server))),
            (Membership::Remove, false) => return Err(Skip::NotVoter(Target::Server(server))),
        };
        self.changes.remove(&leader);
        match self.cluster.change_configuration(leader, new) {
            Ok(_) => {}
            Err(ChangeError::NotReady) => _ = self.changes.insert(leader, (change, server)),
            Err(ChangeError::NotLeader) => return Err(Skip::NotLeader(asked)),
            Err(ChangeError::RemovesLeader) => return Err(Skip::RemovesLeader(asked)),
            Err(ChangeError::Invalid) => return Err(Skip::InvalidChange(asked)),
        }
        Ok(())
    }
}

impl System for Raft {
    fn cluster(&mut self, _: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(&mut self.cluster)
    }

    fn perform(&mut self, action: &Action<usize>) -> Result<(), Skip> {
        match *action {
            Action::Read(server) => self.reads.push(self.cluster.begin_read(server)),
            Action::Reconfigure(leader, change, server) => self.ask_for_change(leader, change, server)?,
            _ => unreachable!("the parser has refused any other action"),
        }
        Ok(())
    }

    fn tick(&mut self) {
        for (leader, (change, server)) in mem::take(&mut self.changes) {
            if self.cluster.control().is_paused(leader) {
                self.changes.insert(leader, (change, server));
            } else {
                // The action has already fired, and the trace shows a refusal.
                _ = self.ask_for_change(leader, change, server);
            }
        }
    }

    fn check_progress(&mut self) {
        for read in &self.reads {
            self.cluster.wait_read(read);
        }
        if self.is_reconfigurable {
            // The first command settles whether the last change is committed or lost.
            self.cluster.one(1);
            self.cluster.check_agreement();
        } else if self.cluster.n_taken() > 0 {
            self.cluster.one(self.cluster.connected().len());
        } else {
            // A run without commands must not depend on stage 2B.
            self.cluster.check_one_leader();
        }
        if !self.reads.is_empty() {
            self.cluster.check_reads();
        }
    }
}
