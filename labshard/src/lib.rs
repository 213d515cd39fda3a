//! Lab 4: the contract of a store that is sharded across several Raft groups.
//!
//! Each key belongs to a shard, and each shard to one group. A controller assigns shards to groups, records the
//! assignment in the configuration log, and migrates the shards. Clients read the configuration log to find a key's
//! group. That log is a value in a lab 3 store.
//!
//! Read this file, and `config.rs` and `messages.rs` in `labshard/types/src`. Then edit the five files beside this one.
//! The three traits define the server, the client and the controller. The tests use only these interfaces. You need
//! `transactions.rs` only from 4D on.
//!
//! Read first: the chapter on your stage in `handouts/`.

// A store needs no unsafe code, and could use it to tamper with a test's memory.
#![forbid(unsafe_code)]
// `cargo lab` reports unused variables itself, but only in functions without a `todo!`.
#![cfg_attr(all(has_todo, not(feature = "traced")), allow(unused_variables))]
// The skeletons have imports and functions that only later stages use.
#![cfg_attr(has_todo, allow(dead_code, unused_imports, unreachable_code))]

// How students organize and document their code is up to them.
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/shard/controller.rs")]
// release: omit end
mod controller;
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/shard/remote.rs")]
// release: omit end
mod remote;
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/shard/replica.rs")]
// release: omit end
mod replica;
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/shard/shard_client.rs")]
// release: omit end
mod shard_client;
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/shard/shards.rs")]
// release: omit end
mod shards;

use std::collections::BTreeSet;

use labrpc::Handlers;
use labrpc::channel::Receiver;
use labrpc::sync::Arc;
use shard_types::{config, messages};

pub use labkv::{ClientId, KvClient, Write, WrongLeader};
pub use labraft::{ApplyMsg, Bytes, Command, EntryId, Index, Peer, Persister, Raft, RaftServer};
pub use shard_types::transactions;

pub use self::config::{CONFIGURATIONS, Config, Directory, GroupId, Line, SHARDS, ShardId, shard_of};
pub use self::controller::Controller;
pub use self::messages::{Action, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome};
pub use self::shard_client::Client;
pub use self::shards::ShardServer;
use self::transactions::{
    DecideArgs, Decision, LockHolderArgs, Mismatch, Operation, PrepareArgs, ResolveArgs, Served,
    TransactionId, Vote,
};

/// One server of a group. It serves the installed shards, and never reads the configuration log or contacts another
/// group.
///
/// Each handler runs on its own thread. It blocks until its request has been applied in log order, or fails with
/// [`WrongLeader`]. Any request may be delayed or duplicated, so a group keeps a configuration number for each shard:
/// the highest with which it has installed or frozen the shard, initially 0.
pub trait ShardService: Send + Sync + Sized + 'static {
    /// Creates the server, like [`labkv::KvService::make`]. A new group serves no shards. Before 4C, `limit` is
    /// `None`.
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Self>;

    /// Executes a client's operation if the group serves the key's shard. A write takes effect exactly once, even if
    /// it is retried at the shard's next owner.
    fn execute(&self, args: ExecuteArgs) -> Result<Outcome, WrongLeader>;

    /// Installs a shard and starts serving it, if the request's configuration number is higher than the shard's.
    /// Otherwise does nothing.
    fn install(&self, args: InstallArgs) -> Result<(), WrongLeader>;

    /// Freezes a shard, if it is served and the request's configuration number is higher than the shard's. Returns
    /// the shard's data while it is frozen with that number. Otherwise returns `None`: that migration has completed
    /// (4B).
    fn freeze(&self, args: FreezeArgs) -> Result<Option<Content>, WrongLeader>;

    /// Deletes the data of a shard that is frozen with the request's configuration number. Otherwise does nothing
    /// (4B).
    fn delete(&self, args: DeleteArgs) -> Result<(), WrongLeader>;

    /// Registers the RPC handlers.
    fn handlers(self: &Arc<Self>) -> Handlers {
        let [executor, installer, freezer, deleter] = [(); 4].map(|()| self.clone());
        let [preparer, resolver, decider, inspector] = [(); 4].map(|()| self.clone());
        Handlers::new()
            .with(move |args: ExecuteArgs| executor.execute(args))
            .with(move |args: InstallArgs| installer.install(args))
            .with(move |args: FreezeArgs| freezer.freeze(args))
            .with(move |args: DeleteArgs| deleter.delete(args))
            .with(move |args: PrepareArgs| preparer.prepare(args))
            .with(move |args: ResolveArgs| resolver.resolve(args))
            .with(move |args: DecideArgs| decider.decide(args))
            .with(move |args: LockHolderArgs| inspector.lock_holder(args))
    }

    // ---- Transactions: optional stages 4D to 4F. ----

    /// Evaluates a shard's part of a transaction without changing any value, and votes. A Yes vote locks every key that
    /// the operations read or write. A duplicate gets the same Yes vote, unless it is stale (4D).
    #[allow(unused_variables)]
    fn prepare(&self, args: PrepareArgs) -> Result<Served<Vote>, WrongLeader> {
        todo!("4D: `prepare`, in labshard/src/shards.rs")
    }

    /// Releases an attempt's locks on a shard, and applies its writes if it committed. A duplicate has no effect. Any
    /// later Prepare for the attempt is stale, even if none has arrived yet (4D).
    #[allow(unused_variables)]
    fn resolve(&self, args: ResolveArgs) -> Result<Served<()>, WrongLeader> {
        todo!("4D: `resolve`, in labshard/src/shards.rs")
    }

    /// Records the proposal on the attempt's primary shard unless the attempt is already decided, and returns the
    /// decision. The shard need only keep each client's latest decision, and may reply `Abort` for earlier attempts
    /// (4E).
    #[allow(unused_variables)]
    fn decide(&self, args: DecideArgs) -> Result<Served<Decision>, WrongLeader> {
        todo!("4E: `decide`, in labshard/src/shards.rs")
    }

    /// Returns the attempt that has locked a key, if any. The reply is only a hint, and may be out of date (4E).
    #[allow(unused_variables)]
    fn lock_holder(&self, args: LockHolderArgs) -> Result<Option<TransactionId>, WrongLeader> {
        todo!("4E: `lock_holder`, in labshard/src/shards.rs")
    }
}

/// A client. It runs one operation at a time. Operations never fail: each retries until it succeeds.
pub trait ShardClient: Send + Sync + Sized + 'static {
    /// Creates a client. Must not block. `store` lists the servers of the configuration store, a lab 3 store; its
    /// configuration log may still be empty.
    fn make(store: Vec<Peer>, groups: Directory) -> Self;

    /// Returns the value of `key`, or an empty string if the key does not exist.
    fn get(&self, key: &str) -> String;

    /// Sets the value of `key`.
    fn put(&self, key: &str, value: &str);

    /// Appends `value` to the value of `key`. A missing key counts as empty.
    fn append(&self, key: &str, value: &str);

    // ---- Transactions: optional stages 4D to 4F. ----

    /// Runs a transaction: its operations take effect in order, exactly once, at a single instant during the call.
    /// Returns the values of its gets, in order. If an `Expect` fails, returns that mismatch, and nothing is written.
    /// Retries after a conflict with another transaction (4D).
    #[allow(unused_variables)]
    fn transact(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch> {
        todo!("4D: `transact`, in labshard/src/shard_client.rs")
    }
}

/// Assigns shards to groups, and migrates them. It runs one call at a time.
///
/// From 4C on, it may crash at any time, and other controllers may run concurrently.
pub trait ShardController: Send + Sync + Sized + 'static {
    /// Creates a controller. The arguments are the same as for [`ShardClient::make`].
    fn make(store: Vec<Peer>, groups: Directory) -> Self;

    /// Returns the configuration after `last`, or the first one. It assigns the shards to 1 to [`SHARDS`] groups,
    /// with shares that differ by at most one, and moves as few shards as possible. The result depends only on the
    /// arguments.
    fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config;

    /// Returns the newest configuration in the configuration log, whether or not it is done.
    fn newest(&self) -> Option<Config>;

    /// Rebalances the shards across these groups, and returns the configuration once it is marked done. Groups
    /// without a shard may then be decommissioned. Appends no configuration if the newest one already has these
    /// groups.
    fn change(&self, among: &BTreeSet<GroupId>) -> Config;

    /// Finishes the newest configuration, if a controller has left it unfinished (4C).
    fn finish(&self);
}

// ---- For the kit. Your code needs none of these. ----

/// The hash of the files this crate was built from.
pub const SOURCE_HASH: &str = env!("LABSHARD_SOURCE");

#[doc(hidden)]
pub const SOURCE_FILES: &str = env!("LABSHARD_FILES");
