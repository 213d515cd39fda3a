//! The harness's calls into a student's server, client and controller of lab 4. `handle.rs` in `harness-raft` explains
//! why they are supplied at run time.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use harness_kv::MakeService;
use harness_raft::RaftHandle;
use labrpc::channel::Receiver;
use labrpc::{Handlers, Peer, Request};
use raft_types::{ApplyMsg, Storage};
use shard_types::transactions::{DecideArgs, LockHolderArgs, Mismatch, Operation, PrepareArgs, ResolveArgs};
use shard_types::{Config, Directory, GroupId};

/// The methods of `ShardClient`.
#[allow(missing_docs)]
pub trait AnyClient {
    fn get(&self, key: &str) -> String;
    fn put(&self, key: &str, value: &str);
    fn append(&self, key: &str, value: &str);
    fn transact(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch>;
}

/// The methods of `ShardController`.
#[allow(missing_docs)]
pub trait AnyController {
    fn newest(&self) -> Option<Config>;
    fn change(&self, among: &BTreeSet<GroupId>) -> Config;
    fn finish(&self);
}

/// A student's client.
pub(crate) type ClientHandle = Box<dyn AnyClient>;

/// A student's controller.
pub(crate) type ControllerHandle = Box<dyn AnyController>;

/// The student's code of lab 4: its functions, and the constant of `labshard`.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Code {
    pub make_server: MakeService,
    pub make_client: fn(Vec<Peer>, Directory) -> ClientHandle,
    pub make_controller: fn(Vec<Peer>, Directory) -> ControllerHandle,
    pub divide: fn(Option<Config>, &BTreeSet<GroupId>) -> Config,
    pub source_hash: &'static str,
}

static CODE: OnceLock<Code> = OnceLock::new();

/// Supplies the code under test. Only the first call has an effect.
pub fn link(code: Code) {
    CODE.get_or_init(|| code);
}

/// The code under test.
///
/// # Panics
///
/// If the program has not called `harness::link`.
pub fn code() -> &'static Code {
    CODE.get().expect("call `harness::link()` before starting a sharded store")
}

/// The [`MakeService`] of lab 4.
pub(crate) fn make_server(
    raft: &RaftHandle,
    applied: Receiver<ApplyMsg>,
    storage: Storage,
    limit: Option<usize>,
) -> Handlers {
    (code().make_server)(raft, applied, storage, limit)
}

/// Like [`make_server`]. A server that overrides `handlers` may lack those for transactions, and would seem to be down,
/// so they are added as `todo!`s.
pub(crate) fn make_participant(
    raft: &RaftHandle,
    applied: Receiver<ApplyMsg>,
    storage: Storage,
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
    let handlers = make_server(raft, applied, storage, limit);
    let handlers = offering::<ResolveArgs>(offering::<PrepareArgs>(handlers, "4D"), "4D");
    offering::<LockHolderArgs>(offering::<DecideArgs>(handlers, "4E"), "4E")
}
