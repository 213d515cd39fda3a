//! The lab 3 harness: a replicated service and its clients, the history of their operations, and the lock.
//!
//! Read `cluster/mod.rs` first: it has the methods that tests call. The groups of modules below are layers; each
//! depends only on the ones listed before it.

// Shared by every lab that runs a service on Raft.
#[doc(hidden)]
pub mod decoder;
mod generators;
mod handles;
mod history;
mod keys;
mod service;
mod values;

// The key-value service with its clients, and a single server or client among scripted peers.
mod cluster;
mod script;

// Clients that share a lock.
mod lock;

pub use self::cluster::{Client, KvCluster, Pending, Use};
pub use self::generators::{ClientLoad, ClientProfile};
#[doc(hidden)]
pub use self::handles::{AnyClient, AnyGuard, AnyLock, Code, code, link};
pub use self::handles::{MakeService, make_guard};
pub use self::history::{History, Invocation};
pub use self::lock::{Doing, Interruption, LEASE, Program, Programs, Refused, Turn};
#[doc(hidden)]
pub use self::lock::{LockCall, ScenarioLock};
pub use self::script::{
    Answer, ClientScript, RequestCase, Sent, ServiceScript, Tried, append_of, get_of, learn_first_number,
    put_of, swap_of,
};
#[doc(hidden)]
pub use self::script::{Register, model};
pub use self::service::{KV_SERVICE, Service, ServiceChecks};
