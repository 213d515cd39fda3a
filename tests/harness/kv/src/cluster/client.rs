//! A client of the service, on its own node, and its operations.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use crate::handles::{ClientHandle, make_client};
use harness_core::limits::ANSWER_WITHIN;
use harness_core::{Context, Fact, Task, node_of, rule};
use labcheck::KvInput;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Handlers, NodeId, Peer};

use super::request_log::RequestLog;
use crate::history::{History, Invocation};
use crate::service::ServiceChecks;

/// A client of a [`KvCluster`](super::KvCluster), identified by its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Client(pub(super) usize);

/// A slot for a student's client, which is created on its own node.
pub(crate) type Slot = Arc<Mutex<Option<Arc<ClientHandle>>>>;

/// Starts the student's client with the given `number` on a new node that is connected to all servers. Fails the run if its
/// `make` does not return.
pub(crate) fn start_client(context: &Context, number: usize, servers: usize) -> (NodeId, Slot) {
    let world = context.world();
    let node = world.add_node(&format!("C{number}"));
    let peers = (0..servers).map(|server| Peer::simulated(node_of(server))).collect();
    let slot = Slot::default();
    let made = slot.clone();
    let started = world.start(node, ANSWER_WITHIN, move || {
        *made.lock() = Some(Arc::new(make_client(peers)));
        Handlers::new()
    });
    let expected = format!("C{number}'s `make` returns");
    if started.is_err() {
        let seen = format!("C{number}'s `make` has not returned after {} s", ANSWER_WITHIN.as_secs());
        context.involve(rule::MAKE_RETURNS, [node]);
        context.fail(rule::MAKE_RETURNS, expected, seen);
    }
    world.note_fact(NodeId::TESTER, || Fact::Checked(expected));
    (node, slot)
}

/// An operation that a client has invoked. A get or a swap returns a value.
pub type Pending = Task<Option<String>, Invocation>;

/// The node on which a client runs.
#[derive(Clone)]
pub(super) struct ClientNode {
    pub(super) node: NodeId,
    pub(super) context: Context,
    pub(super) checks: Rc<ServiceChecks>,
    pub(super) calls: Rc<RequestLog>,
    /// The student's client; `None` until it has started.
    pub(super) code: Slot,
    /// A scenario's operations that have not returned. The first one is running.
    pub(super) queue: Rc<RefCell<VecDeque<Invocation>>>,
    /// True if it can reach a majority of the servers, in which case its operations must return.
    pub(super) reaches_majority: bool,
}

impl ClientNode {
    /// Runs an operation on the current thread, which must belong to the client, and records it.
    pub(super) fn perform(&self, history: &RefCell<History>, operation: &Invocation) -> Option<String> {
        let world = self.context.world();
        let code = self.code.lock().clone().expect("a client that was started has code");
        self.context.world().note_operation(operation.bytes());
        let begun = self.checks.invoked(self.node);
        let called = world.now();
        let id = history.borrow_mut().invoked(operation, self.node, called);
        let method = operation.name();
        let value = match (&operation.input, &operation.expected) {
            (KvInput::Get, _) => Some(self.context.call(method, || code.get(&operation.key))),
            (KvInput::Put(new), Some(expected)) => {
                Some(self.context.call(method, || code.swap(&operation.key, expected, new)))
            }
            (KvInput::Put(value), None) => {
                self.context.call(method, || code.put(&operation.key, value));
                None
            }
            (KvInput::Append(value), _) => {
                self.context.call(method, || code.append(&operation.key, value));
                None
            }
        };
        history.borrow_mut().returned(id, value.clone(), world.now());
        if let Some(violation) = self.calls.check_client_ids() {
            self.context.end_run(violation);
        }
        // A swap whose comparison failed wrote nothing.
        let is_write = value == operation.expected && !operation.is_empty_append();
        self.checks.returned(self.node, called, is_write);
        if is_write {
            self.checks.check_replicated(self.node, begun, operation);
        }
        history.borrow().show_returned(id, operation, value.as_ref());
        value
    }
}
