//! The grading suite's harness.
//!
//! The tests are one directory up, one file per stage. Read `raft_2a.rs` first, then `cluster/mod.rs`, which
//! has the methods that they call. The modules below form layers: each uses only those before it.

// Vocabulary: the rules and limits that servers must keep, and names for servers, messages and faults.
mod entry_id;
mod fact;
mod finding;
mod hold_ups;
mod ids;
mod kept_faults;
mod limits;
mod message;
pub mod rule;
mod threads;

// Records what happens in a run.
mod recorder;

// Every run is watched: `watch.rs` translates the world's events into Raft's terms, and the checks judge
// them.
mod checks;
mod watch;

// A student's Raft on its node, and a cluster of them.
mod cluster;
mod reads;
mod server;

// Fault storms over a cluster, a service with its clients above one, programs that share a lock on top of that, and
// one server or client among scripted ones.
#[cfg(feature = "kv")]
mod kv;
#[cfg(feature = "kv")]
mod kv_script;
#[cfg(feature = "kv")]
mod lock;
mod script;
mod storm;

// Several clusters in one world, as the groups of a sharded store.
#[cfg(feature = "shard")]
pub mod shard;

// One run of a test on a seed (`run.rs`), a test over all its seeds (`grader.rs`), with its report, and the
// entry point for `cargo test` and `cargo lab` (`graded.rs`).
mod comparison;
mod graded;
mod grader;
mod kit_faults;
mod medians;
mod play;
mod report;
mod run;
mod shorten;

// Small programs that the book tells of.
mod story;

pub use self::cluster::{Cluster, Everywhere};
pub use self::entry_id::{NO_ENTRY, entry_id, last_log_entry};
pub use self::finding::Finding;
pub use self::graded::{Graded, repeat_report};
pub use self::ids::{node_of, server_of};
#[cfg(feature = "kv")]
pub use self::kv::{Busy, Client, KvCluster, Load, Pending, Use};
#[cfg(feature = "kv")]
pub use self::kv_script::{
    Answer, ClientScript, Sent, ServiceScript, Tried, append_of, get_of, put_of, swap_of,
};
pub use self::limits::*;
#[cfg(feature = "kv")]
pub use self::lock::{Doing, LEASE, Program, Programs, Refused, Turn};
pub use self::message::{RaftReply, RaftRequest};
#[cfg(feature = "kv")]
pub use self::play::{ClientScriptBody, KvBody, ServiceScriptBody};
pub use self::play::{ClusterBody, ScriptBody};
pub use self::reads::Read;
pub use self::rule::Rule;
pub use self::run::{Onlookers, run_unjudged};
pub use self::script::{
    Arrived, FollowerLog, HeardOften, Script, Timeouts, append, command, entries, heartbeat, index_of,
    snapshot, terms_of, vote_request, vote_request_with,
};
pub use self::storm::Mix;
pub use self::story::record_story;
