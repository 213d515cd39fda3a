//! The service with clients that share a lock, as the system of a scenario.

use std::ops::DerefMut;
use std::rc::Rc;

use harness_kv::{KvCluster, LockCall, ScenarioLock};
use harness_raft::{Cluster, Monitor};
use labgrading::scenario::Settings;

use crate::nodes::Target;
use crate::outcome::Skip;
use crate::scenario::{Action, LockUse};
use crate::system::System;

pub(super) struct Lock {
    kv: KvCluster,
    lock: ScenarioLock,
}

impl Lock {
    pub(super) fn start(monitor: Rc<Monitor>, settings: &Settings) -> Lock {
        let mut kv = KvCluster::start(monitor, settings.limit);
        let lock = ScenarioLock::start(&mut kv, settings.clients);
        Lock { kv, lock }
    }
}

impl System for Lock {
    fn cluster(&mut self, _: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(&mut self.kv.servers)
    }

    fn perform(&mut self, action: &Action<usize>) -> Result<(), Skip> {
        let servers = self.kv.servers.len();
        match *action {
            Action::UseLock(client, wanted) => {
                let name = Target::Client(client);
                let (call, refusal) = match wanted {
                    LockUse::Acquire => (LockCall::Acquire, Skip::NotReleased(name)),
                    LockUse::Write => (LockCall::Write, Skip::NotAcquired(name)),
                    LockUse::Release => (LockCall::Release, Skip::NotAcquired(name)),
                };
                if !self.lock.enqueue(client, call) {
                    return Err(refusal);
                }
            }
            Action::Pause(node) => self.lock.pause(node - servers),
            Action::Resume(node) => self.lock.resume(node - servers),
            Action::Crash(node) => self.lock.crash(node - servers),
            Action::Restart(node) => self.lock.restart(node - servers),
            _ => unreachable!("the parser has refused any other action"),
        }
        Ok(())
    }

    fn tick(&mut self) {
        self.lock.check_calls();
    }

    fn check_progress(&mut self) {
        self.lock.check_progress(&mut self.kv);
    }

    fn check_at_end(&mut self) {
        self.kv.check_results();
    }
}
