//! A client of the service, on its own node, and its operations.

use std::cell::RefCell;
use std::rc::Rc;

use labcheck::KvInput;
use labkv::KvClient;
use labrpc::channel::Receiver;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Handlers, NodeId, Peer, World};

use super::calls::Calls;
use super::history::{History, Invocation};
use crate::fact::Fact;
use crate::finding::Finding;
use crate::ids::node_of;
use crate::limits::ANSWER_WITHIN;
use crate::rule;
use crate::watch::Watch;

/// A client of a [`KvCluster`](super::KvCluster), by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Client(pub(super) usize);

/// A slot for a student's client, which is created on its own node.
pub(crate) type Slot = Arc<Mutex<Option<Arc<labkv::Client>>>>;

/// Starts the student's client with this number on a new node. It reaches all servers.
///
/// # Errors
///
/// If its `make` does not return.
pub(crate) fn start_client(world: &World, number: usize, servers: usize) -> Result<(NodeId, Slot), Finding> {
    let node = world.add_node(&format!("C{number}"));
    let peers = (0..servers).map(|server| Peer::simulated(node_of(server))).collect();
    let slot = Slot::default();
    let made = slot.clone();
    let started = world.start(node, ANSWER_WITHIN, move || {
        *made.lock() = Some(Arc::new(labkv::Client::make(peers)));
        Handlers::new()
    });
    let expected = format!("C{number}'s `make` returns");
    if started.is_err() {
        let seen = format!("C{number}'s `make` has not returned for {} s", ANSWER_WITHIN.as_secs());
        return Err(Finding::new(rule::MAKE_RETURNS, expected, seen));
    }
    world.note_fact(NodeId::TESTER, || Fact::Checked(expected));
    Ok((node, slot))
}

/// An operation that a client has begun.
#[derive(Debug)]
pub struct Pending {
    pub(super) operation: Invocation,
    pub(super) returned: Receiver<Option<String>>,
}

impl Pending {
    /// True once the operation has returned.
    pub(super) fn is_over(&self) -> bool {
        !self.returned.is_empty()
    }
}

/// The node on which a client runs.
#[derive(Clone)]
pub(super) struct ClientNode {
    pub(super) node: NodeId,
    pub(super) watch: Rc<Watch>,
    pub(super) calls: Rc<Calls>,
    pub(super) number: usize,
    /// The student's client; `None` until it has started.
    pub(super) code: Slot,
    /// True if it reaches a majority of the servers, so that its operations must return.
    pub(super) reaches_majority: bool,
}

impl ClientNode {
    /// Carries out an operation on the current thread, which is one of the client's, and records it.
    pub(super) fn perform(
        &self,
        world: &World,
        history: &RefCell<History>,
        operation: &Invocation,
    ) -> Option<String> {
        let code = self.code.lock().clone().expect("a client that was started has code");
        let begun = self.watch.moment_of(self.node).expect("a client works while it is up");
        let called = world.now();
        let id = history.borrow_mut().invoked(operation, self.node, called);
        let value = match (&operation.input, &operation.expected) {
            (KvInput::Get, _) => Some(code.get(&operation.key)),
            (KvInput::Put(new), Some(expected)) => Some(code.swap(&operation.key, expected, new)),
            (KvInput::Put(value), None) => {
                code.put(&operation.key, value);
                None
            }
            (KvInput::Append(value), _) => {
                code.append(&operation.key, value);
                None
            }
        };
        history.borrow_mut().returned(id, value.clone(), world.now());
        if let Some(finding) = self.calls.judge_names() {
            self.watch.end_run(finding);
        }
        // A swap that has found another value than it expects has written nothing.
        let is_write = value == operation.expected;
        self.watch.operated(self.node, called, is_write);
        if is_write {
            self.watch.written(self.node, begun, operation);
        }
        history.borrow().show_returned(id, operation, value.as_ref());
        value
    }
}
