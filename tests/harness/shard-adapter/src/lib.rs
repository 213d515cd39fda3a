//! The harness's calls into a student's server, client and controller of lab 4. `raft-adapter` explains why this is a
//! crate.

use std::any::Any;
use std::collections::BTreeSet;

use labrpc::channel::Receiver;
use labrpc::sync::Arc;
use labrpc::{Handlers, Request};
use labshard::transactions::{DecideArgs, LockHolderArgs, Mismatch, Operation, PrepareArgs, ResolveArgs};
use labshard::{
    ApplyMsg, Client, Config, Controller, Directory, GroupId, Peer, Persister, Raft, ShardClient,
    ShardController, ShardServer, ShardService,
};

/// Creates a student's server on top of a Raft instance, and returns its handlers.
pub fn make_server(
    raft: Arc<Raft>,
    applied: Receiver<ApplyMsg>,
    persister: Persister,
    limit: Option<usize>,
) -> Handlers {
    ShardServer::make(raft, applied, persister, limit).handlers()
}

/// Like [`make_server`]. A server that overrides `handlers` may lack those for transactions, and would seem to be down,
/// so they are added as `todo!`s.
pub fn make_participant(
    raft: Arc<Raft>,
    applied: Receiver<ApplyMsg>,
    persister: Persister,
    limit: Option<usize>,
) -> Handlers {
    fn offering<R: Request>(handlers: Handlers, stage: &'static str) -> Handlers {
        if handlers.offers(R::KIND) {
            return handlers;
        }
        handlers.with(move |_: R| {
            todo!("{stage}: a handler for {} in `handlers`, in labshard/src/shards.rs", R::KIND)
        })
    }
    let handlers = make_server(raft, applied, persister, limit);
    let handlers = offering::<ResolveArgs>(offering::<PrepareArgs>(handlers, "4D"), "4D");
    offering::<LockHolderArgs>(offering::<DecideArgs>(handlers, "4E"), "4E")
}

/// A student's client. The methods are those of [`ShardClient`].
pub struct ClientHandle(Box<dyn Any>);

#[allow(missing_docs)]
impl ClientHandle {
    pub fn make(store: Vec<Peer>, groups: Directory) -> ClientHandle {
        ClientHandle(Box::new(Client::make(store, groups)))
    }

    fn client(&self) -> &Client {
        self.0.downcast_ref().expect("`make` has stored this type")
    }

    pub fn get(&self, key: &str) -> String {
        self.client().get(key)
    }

    pub fn put(&self, key: &str, value: &str) {
        self.client().put(key, value);
    }

    pub fn append(&self, key: &str, value: &str) {
        self.client().append(key, value);
    }

    pub fn transact(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch> {
        self.client().transact(operations)
    }
}

/// A student's controller. The methods are those of [`ShardController`].
pub struct ControllerHandle(Box<dyn Any>);

#[allow(missing_docs)]
impl ControllerHandle {
    pub fn make(store: Vec<Peer>, groups: Directory) -> ControllerHandle {
        ControllerHandle(Box::new(Controller::make(store, groups)))
    }

    fn controller(&self) -> &Controller {
        self.0.downcast_ref().expect("`make` has stored this type")
    }

    pub fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        Controller::divide(last, among)
    }

    pub fn newest(&self) -> Option<Config> {
        self.controller().newest()
    }

    pub fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        self.controller().change(among)
    }

    pub fn finish(&self) {
        self.controller().finish();
    }
}
