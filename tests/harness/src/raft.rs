//! Gives a student's Raft to the harness.

use std::any::Any;

use harness_raft::{AnyRaft, Code, Holds, RaftHandle};
use labraft::{
    ApplyMsg, Bytes, ChangeError, Command, Configuration, EntryId, Index, Peer, Raft, RaftHandlers,
    RaftServer, ServerId, Term,
};
use labrpc::Handlers;
use labrpc::channel::Sender;
use labrpc::sync::Arc;
use raft_types::Storage;

pub(crate) fn link() {
    harness_raft::link(Code {
        make,
        source_hash: labraft::SOURCE_HASH,
        has_read_index: labraft::HAS_READ_INDEX,
        has_membership: labraft::HAS_MEMBERSHIP,
    });
}

fn make(
    peers: Vec<Peer>,
    me: ServerId,
    initial: Option<Configuration>,
    storage: Storage,
    apply: Sender<ApplyMsg>,
) -> RaftHandle {
    let raft = match initial {
        None => Raft::make(peers, me, storage.into(), apply),
        Some(initial) => Raft::make_reconfigurable(peers, me, initial, storage.into(), apply),
    };
    RaftHandle(Arc::new(Linked(raft)))
}

/// The value in every [`RaftHandle`]. Public, because the compiler infers this type in a test that uses `call`.
#[allow(unreachable_pub)]
pub struct Linked(Arc<Raft>);

impl Holds<Linked> for RaftHandle {
    type Raft = Raft;

    fn raft(&self) -> &Arc<Raft> {
        let any: &dyn Any = &*self.0;
        &any.downcast_ref::<Linked>().expect("`make` has stored this type").0
    }
}

impl AnyRaft for Linked {
    fn handlers(&self) -> Handlers {
        self.0.handlers()
    }

    fn get_state(&self) -> (Term, bool) {
        self.0.get_state()
    }

    fn start(&self, command: Command) -> Option<EntryId> {
        self.0.start(command).ok()
    }

    fn read_index(&self) -> Option<Index> {
        self.0.read_index().ok()
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.0.snapshot(index, snapshot);
    }

    fn configuration(&self) -> Configuration {
        RaftServer::configuration(&*self.0)
    }

    fn change_configuration(&self, new: Configuration) -> Result<EntryId, ChangeError> {
        RaftServer::change_configuration(&self.0, new)
    }
}
