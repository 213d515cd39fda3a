//! Membership changes on S0.

use harness_core::node_of;
use harness_core::rule::Rule;
use labrpc::Disk;
use raft_types::{ChangeError, Configuration, EntryId, ServerId};

use super::{S0, Script};

impl Script {
    /// The result of S0's `configuration`.
    pub fn configuration(&self) -> Configuration {
        let used = self.awaited(|| self.server.configuration(self.world()));
        used.expect("scripts query S0 only while it is up")
    }

    /// Calls S0's `change_configuration`.
    pub fn change_configuration(&self, new: Configuration) -> Result<EntryId, ChangeError> {
        self.waiting_since.set(None);
        self.awaited(|| self.server.change_configuration(self.world(), new))
    }

    /// Makes the report on a violation of `rule` show only the events of S0 and of a `learner` that it must catch up.
    pub fn involve_learner(&self, rule: Rule, learner: ServerId) {
        self.context.involve(rule, [node_of(S0), node_of(learner)]);
    }

    /// The configuration that is attached to the snapshot on S0's disk.
    pub fn disk_configuration(&self) -> Option<Configuration> {
        Configuration::attached_to(&Disk::simulated(node_of(S0)).read_blob())
    }

    /// The configuration that was attached to the last snapshot that a peer has received from S0.
    pub fn sent_configuration(&self) -> Option<Configuration> {
        self.peers.lock().snapshot_configuration
    }
}
