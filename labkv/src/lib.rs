//! Lab 3: the contract of a key-value service on top of Raft, and of its client.
//!
//! Read this file, then edit `server.rs` and `client.rs`. The first two traits define the server and the client, and
//! `labkv/types/src/messages.rs` defines the messages between them. The tests use only these interfaces.
//!
//! The other two traits define the optional distributed lock (3E), which you write in `lock.rs`.
//!
//! Read first: the chapter on your stage in `handouts/`, then section 8 of the Raft paper.

// A service needs no unsafe code, and could use it to tamper with a test's memory.
#![forbid(unsafe_code)]
// `cargo lab` reports unused variables itself, but only in functions without a `todo!`.
#![cfg_attr(all(has_todo, not(feature = "traced")), allow(unused_variables))]

// The skeletons have imports and functions that only later stages use. How students organize and document their code
// is up to them.
#[cfg_attr(has_todo, allow(dead_code, unused_imports, unreachable_code))]
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/kv/client.rs")]
// release: omit end
mod client;
#[cfg_attr(has_todo, allow(dead_code, unused_imports, unreachable_code))]
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/kv/lock.rs")]
// release: omit end
mod lock;
#[cfg_attr(has_todo, allow(dead_code, unused_imports, unreachable_code))]
#[allow(missing_docs, unreachable_pub)]
// release: omit begin
#[cfg_attr(feature = "solution", path = "../../staff/solutions/kv/server.rs")]
// release: omit end
mod server;

use std::time::Duration;

use kv_types::messages;
use labrpc::Handlers;
use labrpc::channel::Receiver;
use labrpc::sync::Arc;

pub use kv_types::Token;
pub use labraft::{
    ApplyMsg, Bytes, Command, EntryId, Index, NotLeader, Peer, Persister, Raft, RaftServer, Term,
};

pub use self::client::Client;
pub use self::lock::{Guard, Lock};
pub use self::messages::{
    ClientId, GetArgs, GetReply, PutAppendArgs, PutAppendReply, SwapArgs, SwapReply, Write, WrongLeader,
};
pub use self::server::KvServer;

/// One server of the service, on top of one Raft server. To clients, the servers together behave like a single store
/// that never fails.
pub trait KvService: Send + Sync + Sized + 'static {
    /// Creates the server on top of `raft` and starts its threads. Must not block.
    ///
    /// Committed commands arrive on `applied`, in log order, and the server must keep receiving them for as long as
    /// it runs. After a crash, `make` is called again: `persister` has the last snapshot, and the commands that
    /// follow it are redelivered on `applied`.
    ///
    /// With `Some(limit)`, the server takes a snapshot whenever [`Persister::log_bytes`] reaches `limit` bytes. With
    /// `None`, it takes no snapshots (3B).
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Self>;

    /// Handles a read, on its own thread. Blocks until the operation has been applied, or fails with [`WrongLeader`].
    fn get(&self, args: GetArgs) -> GetReply;

    /// Handles a write, like [`KvService::get`].
    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply;

    /// Registers the RPC handlers.
    fn handlers(self: &Arc<Self>) -> Handlers {
        let (reader, writer, swapper) = (self.clone(), self.clone(), self.clone());
        Handlers::new()
            .with(move |args: GetArgs| reader.get(args))
            .with(move |args: PutAppendArgs| writer.put_append(args))
            .with(move |args: SwapArgs| swapper.swap(args))
    }

    // ---- Optional stage 3D. ----

    /// Handles a compare-and-swap, like [`KvService::get`] (3D).
    #[allow(unused_variables)]
    fn swap(&self, args: SwapArgs) -> SwapReply {
        todo!("3D: `swap`, in labkv/src/server.rs")
    }
}

/// A client of the service. It runs one operation at a time. Operations never fail: each retries until it
/// succeeds.
pub trait KvClient: Send + Sync + Sized + 'static {
    /// Creates a client. `servers[i]` calls server `i`; the client does not know which one is the leader.
    fn make(servers: Vec<Peer>) -> Self;

    /// Returns the value of `key`, or an empty string if the key does not exist.
    fn get(&self, key: &str) -> String;

    /// Sets the value of `key`.
    fn put(&self, key: &str, value: &str);

    /// Appends `value` to the value of `key`. A missing key counts as empty.
    fn append(&self, key: &str, value: &str);

    // ---- Optional stage 3D. ----

    /// Compare-and-swap: atomically sets `key` to `new` if its value is `expected`, and returns the previous value. A
    /// missing key counts as empty (3D).
    #[allow(unused_variables)]
    fn swap(&self, key: &str, expected: &str, new: &str) -> String {
        todo!("3D: `swap`, in labkv/src/client.rs")
    }
}

// ---- Optional stage 3E. ----

/// A distributed lock, which clients on different machines share through the store (3E).
///
/// Only one thread at a time uses a handle, but any thread may call [`KvLock::is_held`] at any time.
///
/// The lock is a *lease*: a holder that stops renewing it loses the lock without being notified. The protected
/// resource must therefore check the fencing token ([`KvGuard`]).
pub trait KvLock: Send + Sync + Sized + 'static {
    /// Creates a handle for the lock `name`, whose state is stored under that key. Must not block. `servers` are the
    /// store's servers, and all clients use the same `lease`.
    fn make(servers: Vec<Peer>, name: &str, lease: Duration) -> Arc<Self>;

    /// Blocks until this handle holds the lock, and keeps renewing it until [`KvLock::release`]. The fencing token is
    /// higher than any previous holder's.
    fn acquire(self: &Arc<Self>) -> Token;

    /// True if, by this machine's clock, no other client can hold the lock now. Clocks run up to 20 % fast or slow.
    /// Must not block.
    fn is_held(&self) -> bool;

    /// Releases the lock. Does nothing if the lock is already lost.
    fn release(&self);
}

/// The fencing check at the resource that a lock protects (3E).
pub trait KvGuard: Default + Send + 'static {
    /// True if the holder of this token may access the resource: no higher token has been accepted.
    fn admits(&mut self, token: Token) -> bool;
}

// ---- For the kit. Your code needs none of these. ----

/// The hash of the files this crate was built from.
pub const SOURCE_HASH: &str = env!("LABKV_SOURCE");

#[doc(hidden)]
pub const SOURCE_FILES: &str = env!("LABKV_FILES");

/// True if the student's service calls Raft's `read_index` (3C).
pub const HAS_READ_INDEX: bool = cfg!(has_read_index);

/// False while the student's `Guard::admits` is still a stub (3E).
pub const HAS_GUARD: bool = cfg!(has_guard);
