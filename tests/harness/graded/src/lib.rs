//! Everything in the crate `harness` that does not name a student's type. `harness-stages` imports this crate under
//! that name.

mod graded;
mod ungraded;

#[doc(hidden)]
pub use harness_core::cases;
pub use harness_core::limits::*;
pub use harness_core::nemesis::{self, Mix};
pub use harness_core::rule::{self, Rule};
#[doc(hidden)]
pub use harness_core::source_files::is_above_raft;
pub use harness_core::{
    BasicCluster, Context, Driver, FaultControl, Generator, Load, Observers, Operation, OperationKind,
    Protocol, Scope, SystemUnderTest, Task, Violation, Workload, node_of, server_of,
};
#[cfg(feature = "kv")]
pub use harness_kv::{
    Answer, Client, ClientScript, Doing, Interruption, KvCluster, LEASE, Pending, Program, Programs, Refused,
    RequestCase, Sent, ServiceScript, Tried, Turn, Use, append_of, get_of, make_guard, put_of, swap_of,
};
pub use harness_raft::{
    Arrived, Cluster, Everywhere, FollowerLog, HeardOften, NO_ENTRY, RaftReply, RaftRequest, Read, Script,
    Timeouts, append, command, entries, entry_id, heartbeat, index_of, last_log_entry, snapshot, terms_of,
    vote_request, vote_request_with,
};
#[cfg(feature = "shard")]
pub use harness_shard as shard;
pub use raft_types::SavedState;

#[cfg(feature = "kv")]
pub use self::graded::{ClientScriptBody, KvBody, ServiceScriptBody};
pub use self::graded::{ClusterBody, Graded, ScriptBody, repeat_report};
#[doc(hidden)]
pub use self::graded::{Settings, configure};
pub use self::ungraded::{Instrumentation, record_example, run_unjudged};
