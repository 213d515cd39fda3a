//! Lab 4: the contract of a store whose keys are divided among several Raft groups.
//!
//! Keys belong to shards, and each shard to one group. A controller decides which, writes that into a list, and moves
//! the shards. Clients read the list to find a key's group. The list is a value in a store of lab 3.
//!
//! Read this file, `config.rs` and `messages.rs`, and edit the other five. The three traits list what a server, a
//! client and a controller must be able to do. The tests know nothing else about your code.
//!
//! Read first: the chapter on your stage in `handouts/`.

// A store needs no unsafe code, and could use it to change what a test holds in memory.
#![forbid(unsafe_code)]
// Until they are complete, the skeletons have imports and parameters for later stages.
#![cfg_attr(has_todo, allow(dead_code, unused_imports, unused_variables, unreachable_code))]

mod config;
mod messages;

// How students divide and document their code is up to them.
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

pub use labkv::{ClientId, KvClient, Write, WrongLeader};
pub use labraft::{ApplyMsg, Bytes, Command, EntryId, Index, Peer, Persister, Raft, RaftServer};

pub use self::config::{CONFIGURATIONS, Config, Directory, GroupId, Line, SHARDS, ShardId, shard_of};
pub use self::controller::Controller;
pub use self::messages::{Action, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome};
pub use self::shard_client::Client;
pub use self::shards::ShardServer;

/// The hash of the files this crate was built from.
pub const SOURCE_HASH: &str = env!("LABSHARD_SOURCE");

/// One server of a group. It serves the shards that were installed, and knows neither the list nor other groups.
///
/// Each handler runs on its own thread. It returns once its request has been executed in log order, or else
/// [`WrongLeader`]. Any request may arrive late, or again. So a group remembers, for each shard, the highest number with
/// which it has installed or frozen it: the shard's number, at first 0.
pub trait ShardService: Send + Sync + Sized + 'static {
    /// Creates the server, as [`labkv::KvService::make`] does. A new group serves nothing. Before 4C, `limit` is `None`.
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Self>;

    /// Executes a client's operation if the group serves the key's shard. A write takes effect once, even if it is
    /// sent again to the shard's next group.
    fn execute(&self, args: ExecuteArgs) -> Result<Outcome, WrongLeader>;

    /// Takes a shard over and serves it, if the request's number is higher than the shard's. Otherwise does nothing.
    fn install(&self, args: InstallArgs) -> Result<(), WrongLeader>;

    /// Freezes a shard, if it is served and the request's number is higher than the shard's. Returns the content as long
    /// as the shard is frozen with that number, and otherwise `None`: that move is over (4B).
    fn freeze(&self, args: FreezeArgs) -> Result<Option<Content>, WrongLeader>;

    /// Drops the content of a shard that is frozen with the request's number. Otherwise does nothing (4B).
    fn delete(&self, args: DeleteArgs) -> Result<(), WrongLeader>;

    /// Offers the four handlers above to clients and controllers.
    fn handlers(self: &Arc<Self>) -> Handlers {
        let [executor, installer, freezer, deleter] = [(); 4].map(|()| self.clone());
        Handlers::new()
            .with(move |args: ExecuteArgs| executor.execute(args))
            .with(move |args: InstallArgs| installer.install(args))
            .with(move |args: FreezeArgs| freezer.freeze(args))
            .with(move |args: DeleteArgs| deleter.delete(args))
    }
}

/// A client. It runs one operation at a time. Operations never fail: each retries until it succeeds.
pub trait ShardClient: Send + Sync + Sized + 'static {
    /// Creates a client, without waiting for anything. `store` are the servers of the lab 3 store that holds the list,
    /// which may still be empty.
    fn make(store: Vec<Peer>, groups: Directory) -> Self;

    /// Returns the value of `key`; empty if it has none.
    fn get(&self, key: &str) -> String;

    /// Sets the value of `key`.
    fn put(&self, key: &str, value: &str);

    /// Appends `value` to the value of `key`, which is empty if it has none.
    fn append(&self, key: &str, value: &str);
}

/// Decides which group serves which shard, and moves shards. It runs one call at a time.
///
/// From 4C on, it may crash at any moment, and other controllers may work at the same time.
pub trait ShardController: Send + Sync + Sized + 'static {
    /// Creates a controller, as [`ShardClient::make`] creates a client.
    fn make(store: Vec<Peer>, groups: Directory) -> Self;

    /// Returns the configuration after `last`, or the first one. It divides the shards among 1 to [`SHARDS`] groups, so
    /// that none has two more than another, and moves as few as possible. The result depends only on the arguments.
    fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config;

    /// Returns the newest configuration in the list, done or not.
    fn newest(&self) -> Option<Config>;

    /// Divides the shards among these groups, and returns that configuration once the list says that it is done. Groups
    /// without a shard may then be switched off for good. Adds no configuration if the newest one has these groups.
    fn change(&self, among: &BTreeSet<GroupId>) -> Config;

    /// Finishes the newest configuration, if a controller has left it unfinished (4C).
    fn finish(&self);
}
