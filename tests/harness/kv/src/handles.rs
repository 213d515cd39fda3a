//! The harness's calls into a student's server, client and lock of lab 3. `handle.rs` in `harness-raft` explains why
//! they are supplied at run time.

use std::sync::OnceLock;
use std::time::Duration;

use harness_raft::RaftHandle;
use kv_types::Token;
use labrpc::channel::Receiver;
use labrpc::sync::Arc;
use labrpc::{Handlers, Peer};
use raft_types::{ApplyMsg, Storage};

/// Creates a student's server on top of a Raft instance, and returns its handlers.
pub type MakeService = fn(&RaftHandle, Receiver<ApplyMsg>, Storage, Option<usize>) -> Handlers;

/// The methods of `KvClient`.
#[allow(missing_docs)]
pub trait AnyClient: Send + Sync {
    fn get(&self, key: &str) -> String;
    fn put(&self, key: &str, value: &str);
    fn append(&self, key: &str, value: &str);
    fn swap(&self, key: &str, expected: &str, new: &str) -> String;
}

/// The methods of `KvLock`.
#[allow(missing_docs)]
pub trait AnyLock: Send + Sync {
    fn acquire(&self) -> Token;
    fn is_held(&self) -> bool;
    fn release(&self);
}

/// The method of `KvGuard`.
#[allow(missing_docs)]
pub trait AnyGuard: Send {
    fn admits(&mut self, token: Token) -> bool;
}

/// A student's client.
pub(crate) type ClientHandle = Box<dyn AnyClient>;

/// A student's lock.
pub(crate) type LockHandle = Arc<dyn AnyLock>;

/// A student's fencing check.
pub(crate) type GuardHandle = Box<dyn AnyGuard>;

/// The student's code of lab 3: its constructors, and the constants of `labkv`.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Code {
    pub make_server: MakeService,
    pub make_client: fn(Vec<Peer>) -> ClientHandle,
    pub make_lock: fn(Vec<Peer>, &str, Duration) -> LockHandle,
    pub make_guard: fn() -> GuardHandle,
    pub source_hash: &'static str,
    pub has_read_index: bool,
    pub has_guard: bool,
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
    CODE.get().expect("call `harness::link()` before starting a service")
}

/// The [`MakeService`] of lab 3.
pub(crate) fn make_server(
    raft: &RaftHandle,
    applied: Receiver<ApplyMsg>,
    storage: Storage,
    limit: Option<usize>,
) -> Handlers {
    (code().make_server)(raft, applied, storage, limit)
}

pub(crate) fn make_client(servers: Vec<Peer>) -> ClientHandle {
    (code().make_client)(servers)
}

/// Creates a student's fencing check.
pub fn make_guard() -> GuardHandle {
    (code().make_guard)()
}
