//! Gives a student's server, client and controller of lab 4 to the harness.

use std::collections::BTreeSet;

use harness_raft::Holds;
use harness_shard::{AnyClient, AnyController, Code};
use labrpc::sync::Arc;
use labshard::transactions::{Mismatch, Operation};
use labshard::{
    Client, Config, Controller, GroupId, ShardClient, ShardController, ShardServer, ShardService,
};

pub(crate) fn link() {
    harness_shard::link(Code {
        make_server: |raft, applied, storage, limit| {
            ShardServer::make(Arc::clone(raft.raft()), applied, storage.into(), limit).handlers()
        },
        make_client: |store, groups| Box::new(Linked(Client::make(store, groups))),
        make_controller: |store, groups| Box::new(Linked(Controller::make(store, groups))),
        divide: Controller::divide,
        source_hash: labshard::SOURCE_HASH,
    });
}

/// This crate may implement the harness's traits only for a type of its own.
struct Linked<T>(T);

impl AnyClient for Linked<Client> {
    fn get(&self, key: &str) -> String {
        self.0.get(key)
    }

    fn put(&self, key: &str, value: &str) {
        self.0.put(key, value);
    }

    fn append(&self, key: &str, value: &str) {
        self.0.append(key, value);
    }

    fn transact(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch> {
        self.0.transact(operations)
    }
}

impl AnyController for Linked<Controller> {
    fn newest(&self) -> Option<Config> {
        self.0.newest()
    }

    fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        self.0.change(among)
    }

    fn finish(&self) {
        self.0.finish();
    }
}
