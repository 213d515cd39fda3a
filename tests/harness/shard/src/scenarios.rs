//! The store as a scenario drives it. A scenario queues calls on clients and controllers, and waits for none until it
//! finishes.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use harness_core::Context;
use harness_core::limits::POLL_INTERVAL;
use harness_kv::Invocation;
use harness_raft::Cluster;
use labcheck::{KvInput, check_kv};
use labrpc::{InFlight, NodeId, Observer};
use shard_types::transactions::Operation;
use shard_types::{GroupId, Write};

use crate::transactions::Transactions;
use crate::{Client, Controller, Decisions, Job, Setup, ShardCluster};

/// A call that has yet to begin. It returns when the student's code does.
type Call = Box<dyn FnOnce(&Queue)>;

/// The calls of one incarnation of a client or a controller.
struct Queue {
    store: Rc<ShardCluster>,
    calls: RefCell<VecDeque<Call>>,
    is_busy: Cell<bool>,
    has_crashed: Cell<bool>,
    /// True once all faults have ended, so that each call must return in time.
    is_timed: Cell<bool>,
}

impl Queue {
    fn wait<T>(&self, job: Job<T>) {
        while !self.has_crashed.get() {
            if self.is_timed.get() {
                self.store.wait(job);
                return;
            }
            if job.wait_timeout(POLL_INTERVAL).is_ok() {
                return;
            }
        }
    }

    fn run(&self) {
        let next = || self.calls.borrow_mut().pop_front();
        while let Some(call) = next() {
            call(self);
        }
        self.is_busy.set(false);
    }
}

/// A running store, with the clients and the controllers of a scenario.
pub struct ScenarioStore {
    store: Rc<ShardCluster>,
    clients: Vec<Client>,
    controllers: Vec<Controller>,
    queues: BTreeMap<NodeId, Rc<Queue>>,
    has_controller_crashed: bool,
    /// The number of results at the last check of the history.
    checked: usize,
}

impl ScenarioStore {
    /// Starts the groups. `observer` gets every event, and `decisions` is `None` before stage 4D.
    pub fn start(
        context: &Context,
        setup: Setup,
        decisions: Option<Decisions>,
        observer: Rc<dyn Observer>,
    ) -> ScenarioStore {
        ScenarioStore {
            store: Rc::new(ShardCluster::new(
                context,
                setup,
                decisions.map(Transactions::new),
                Some(observer),
            )),
            clients: Vec::new(),
            controllers: Vec::new(),
            queues: BTreeMap::new(),
            has_controller_crashed: false,
            checked: 0,
        }
    }

    /// Starts the clients and then the controllers, and installs the first configuration, such as `XXXXYYYY`.
    pub fn open(&mut self, clients: usize, controllers: usize, owners: &str) {
        self.clients = self.store.new_clients(clients);
        self.controllers = (0..controllers).map(|_| self.store.new_controller()).collect();
        self.store.configure(&format!("1 {owners}"));
    }

    /// The servers of a group.
    pub fn group(&self, group: GroupId) -> RefMut<'_, Cluster> {
        self.store.group(group)
    }

    /// A value that is unique in the run, and that the checker of transactions can tell from its neighbours.
    pub fn unique_value(&self, client: usize) -> String {
        self.store.history.borrow_mut().new_value(client)
    }

    /// Queues a get, a put or an append.
    pub fn invoke(&mut self, client: usize, key: &str, input: KvInput) {
        self.store.history.borrow_mut().note_key(key);
        let invocation = Invocation { client, key: key.into(), input, expected: None };
        let client = self.clients[client].clone();
        self.enqueue(client.node, move |queue| {
            queue.store.call_log.sequence_numbers.borrow_mut().invoked(client.node);
            queue.wait(queue.store.begin_invocation(&client, invocation));
        });
    }

    /// Queues a transaction. Its writes must be appends of [unique values](ScenarioStore::unique_value).
    pub fn transact(&mut self, client: usize, operations: Vec<Operation>) {
        for operation in &operations {
            assert!(!matches!(operation, Operation::Write(_, Write::Put(_))), "a put would erase the order");
            self.store.history.borrow_mut().note_key(operation.key());
        }
        let client = self.clients[client].clone();
        self.enqueue(client.node, move |queue| {
            queue.wait(queue.store.begin_transaction(&client, operations))
        });
    }

    /// Queues a controller's `change`.
    pub fn change(&mut self, controller: usize, among: Vec<GroupId>) {
        let controller = self.controllers[controller].clone();
        self.enqueue(controller.node, move |queue| queue.wait(queue.store.begin_change(&controller, &among)));
    }

    /// Queues a controller's `finish`.
    pub fn recover(&mut self, controller: usize) {
        let controller = self.controllers[controller].clone();
        self.enqueue(controller.node, move |queue| queue.wait(queue.store.begin_finish(&controller)));
    }

    fn enqueue(&mut self, node: NodeId, call: impl FnOnce(&Queue) + 'static) {
        let queue = self.queues.entry(node).or_insert_with(|| {
            Rc::new(Queue {
                store: self.store.clone(),
                calls: RefCell::default(),
                is_busy: Cell::new(false),
                has_crashed: Cell::new(false),
                is_timed: Cell::new(false),
            })
        });
        queue.calls.borrow_mut().push_back(Box::new(call));
        if !queue.is_busy.replace(true) {
            let queue = queue.clone();
            self.store.world.spawn_on(NodeId::TESTER, "calls", move || queue.run());
        }
    }

    /// Crashes a client or a controller, unless it is down. Its queued calls never begin.
    pub fn crash(&mut self, node: NodeId) {
        if let Some(queue) = self.queues.remove(&node) {
            queue.has_crashed.set(true);
            queue.calls.borrow_mut().clear();
        }
        self.has_controller_crashed |= self.controllers.iter().any(|controller| controller.node == node);
        if self.store.world.is_up(node) {
            self.store.world.crash_with(node, InFlight::Delivered);
        }
    }

    /// Crashes a client or a controller, and starts a new one on its node.
    pub fn restart(&mut self, node: NodeId) {
        self.crash(node);
        if let Some(client) = self.clients.iter_mut().find(|client| client.node == node) {
            *client = self.store.restart_client(client);
        }
        if let Some(controller) = self.controllers.iter_mut().find(|controller| controller.node == node) {
            *controller = self.store.controller_on(node);
        }
    }

    /// Fails the run if no order explains the results so far.
    pub fn check_history(&mut self) {
        let call_log = &self.store.call_log;
        let history = self.store.history.borrow();
        let returned = call_log.transactions.as_ref().map_or(history.n_returned(), Transactions::n_returned);
        if returned == self.checked {
            return;
        }
        self.checked = returned;
        let is_refuted = match call_log.transactions {
            Some(_) => call_log.is_refuted(),
            None => check_kv(history.operations()).witness().is_some(),
        };
        drop(history);
        if is_refuted {
            self.store.check_history();
        }
    }

    /// Checks that every queued call returns, and then concludes like a graded test. There must be no faults.
    pub fn check_progress(&self) {
        for queue in self.queues.values() {
            queue.is_timed.set(true);
        }
        if self.has_controller_crashed {
            self.store.wait_for_orphaned_lines();
            self.store.wait(self.store.begin_finish(&self.store.new_controller()));
        }
        while self.queues.values().any(|queue| queue.is_busy.get()) {
            self.store.sleep_ms(10);
        }
        self.store.read_and_judge();
    }
}
