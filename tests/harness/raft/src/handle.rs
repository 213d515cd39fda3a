//! The harness's calls into a student's Raft.
//!
//! This crate does not depend on `labraft`, so that no edit of a Raft compiles the harness again. The crate `harness`
//! names the student's type, and supplies it at run time, through [`link`].

use std::any::Any;
use std::ops::Deref;
use std::sync::OnceLock;

use labrpc::channel::Sender;
use labrpc::sync::Arc;
use labrpc::{Bytes, Handlers, Peer};
use raft_types::{ApplyMsg, ChangeError, Command, Configuration, EntryId, Index, ServerId, Storage, Term};

/// The methods of `RaftServer` and `RaftHandlers` that the harness calls.
#[allow(missing_docs)]
pub trait AnyRaft: Any + Send + Sync {
    fn handlers(&self) -> Handlers;
    fn get_state(&self) -> (Term, bool);
    fn start(&self, command: Command) -> Option<EntryId>;
    fn read_index(&self) -> Option<Index>;
    fn snapshot(&self, index: Index, snapshot: Bytes);
    fn configuration(&self) -> Configuration;
    fn change_configuration(&self, new: Configuration) -> Result<EntryId, ChangeError>;
}

/// One incarnation of a student's Raft.
#[derive(Clone)]
pub struct RaftHandle(pub Arc<dyn AnyRaft>);

impl Deref for RaftHandle {
    type Target = dyn AnyRaft;

    fn deref(&self) -> &dyn AnyRaft {
        &*self.0
    }
}

/// Recovers the student's type from a [`RaftHandle`]. Only the crate `harness` implements this, for a `Linked` of its
/// own, so the compiler infers both types.
pub trait Holds<Linked> {
    /// The student's `Raft`.
    type Raft;

    /// The Raft itself.
    fn raft(&self) -> &Arc<Self::Raft>;
}

/// Calls `make`, or `make_reconfigurable` if there is an initial configuration.
type MakeRaft = fn(Vec<Peer>, ServerId, Option<Configuration>, Storage, Sender<ApplyMsg>) -> RaftHandle;

/// The student's code of lab 2. The other fields are the constants of `labraft`.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Code {
    pub make: MakeRaft,
    pub source_hash: &'static str,
    pub has_read_index: bool,
    pub has_membership: bool,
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
    CODE.get().expect("call `harness::link()` before starting a Raft")
}
