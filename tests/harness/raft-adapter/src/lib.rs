//! The harness's calls into a student's Raft.
//!
//! The compiler regenerates all code that depends on the layout of a student's type whenever that type changes. An
//! adapter crate confines that code: its handles erase the types, and its functions are neither generic nor `#[inline]`.
//! The harness may pass on a `&Arc<Raft>`, but must not clone, dereference or drop it. `.ci/run edits` checks this.
//!
//! One dependency remains. rustc shares a few generic functions between crates, such as the one that grows a `Vec`, and
//! regenerates their callers when an upstream crate instantiates them for another type.

use std::any::Any;

use labraft::{
    ApplyMsg, Bytes, ChangeError, Command, Configuration, EntryId, Index, Peer, Persister, Raft,
    RaftHandlers, RaftServer, ServerId, Term,
};
use labrpc::Handlers;
use labrpc::channel::Sender;
use labrpc::sync::Arc;

/// One incarnation of a student's Raft. The methods are those of [`RaftServer`].
#[derive(Clone)]
pub struct RaftHandle(Arc<dyn Any + Send + Sync>);

#[allow(missing_docs)]
impl RaftHandle {
    /// Calls `make`, or `make_reconfigurable` if there is an `initial` configuration.
    pub fn make(
        peers: Vec<Peer>,
        me: ServerId,
        initial: Option<Configuration>,
        persister: Persister,
        apply: Sender<ApplyMsg>,
    ) -> RaftHandle {
        RaftHandle(Arc::new(match initial {
            None => Raft::make(peers, me, persister, apply),
            Some(initial) => Raft::make_reconfigurable(peers, me, initial, persister, apply),
        }))
    }

    /// The Raft itself, for the service on top of it.
    pub fn raft(&self) -> &Arc<Raft> {
        self.0.downcast_ref().expect("`make` has stored this type")
    }

    pub fn handlers(&self) -> Handlers {
        self.raft().handlers()
    }

    pub fn get_state(&self) -> (Term, bool) {
        self.raft().get_state()
    }

    pub fn start(&self, command: Command) -> Option<EntryId> {
        self.raft().start(command).ok()
    }

    pub fn read_index(&self) -> Option<Index> {
        self.raft().read_index().ok()
    }

    pub fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.raft().snapshot(index, snapshot);
    }

    pub fn configuration(&self) -> Configuration {
        RaftServer::configuration(&**self.raft())
    }

    pub fn change_configuration(&self, new: Configuration) -> Result<EntryId, ChangeError> {
        RaftServer::change_configuration(self.raft(), new)
    }
}
