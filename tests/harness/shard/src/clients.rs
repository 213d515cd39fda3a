//! The student's clients and their operations. The key `k3` belongs to shard 3.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::OPERATION_TIME;
use harness_core::{Load, Violation, Workload, rule};
use harness_kv::{ClientLoad, History, Invocation, ServiceChecks};
use labcheck::KvInput;
use labrpc::{NodeId, Purpose};
use labshard::{GroupId, SHARDS, ShardClient, ShardId, shard_of};

use crate::call_log::{Asked, CallLog};
use crate::{Description, Job, ShardCluster};

/// A client, on its own node.
#[derive(Clone)]
pub struct Client {
    /// Its node.
    pub node: NodeId,
    number: usize,
    code: Rc<labshard::Client>,
    history: Rc<RefCell<History>>,
    call_log: Rc<CallLog>,
    checks: Rc<BTreeMap<GroupId, Rc<ServiceChecks>>>,
}

/// A running workload: see [`ShardCluster::work`]. Each client returns its maximum latency.
pub type Busy = Workload<Duration, Description>;

impl Client {
    /// Runs an operation on the current thread and records it. Returns its value and latency.
    fn perform(&self, operation: &Invocation) -> (Option<String>, Duration) {
        let (world, key) = (self.call_log.context.world(), &operation.key);
        let begun = world.now();
        let id = self.history.borrow_mut().invoked(operation, self.node, begun);
        let invoked: BTreeMap<GroupId, _> =
            self.checks.iter().map(|(&group, checks)| (group, checks.invoked(self.node))).collect();
        let (first_call, settled) = (world.calls_made() + 1, self.call_log.migrations().settled());
        let mut value = None;
        match &operation.input {
            KvInput::Get => value = Some(self.code.get(key)),
            KvInput::Put(new) => self.code.put(key, new),
            KvInput::Append(more) => self.code.append(key, more),
        }
        self.history.borrow().show_returned(id, operation, value.as_ref());
        self.history.borrow_mut().returned(id, value.clone(), world.now());
        if !self.call_log.take_confirmation(self.node) {
            let (attempts, _) = self.call_log.attempts(self.node, first_call);
            let seen = format!("{operation} returned, but no group executed it.{attempts}");
            let violation = Violation::new(
                rule::OPERATION_NEEDS_ANSWER,
                "the client retries until the reply is `Executed`",
                seen,
            );
            self.call_log.fail(violation, Some(shard_of(key)));
        }
        // If the client tried several groups, the group that replied may not be the one that executed the operation.
        let asked = self.call_log.groups_asked(self.node, first_call);
        if let Some(group) = asked.first().filter(|first| asked.iter().all(|group| group == *first))
            && let Some(checks) = self.checks.get(group)
        {
            let is_write = value.is_none();
            let is_undisturbed =
                asked.len() == 1 && settled.is_some() && settled == self.call_log.migrations().settled();
            checks.returned(self.node, begun, is_write && is_undisturbed);
            if is_write {
                checks.check_replicated(self.node, invoked[group], operation);
            }
        }
        (value, world.now() - begun)
    }

    /// The number of requests that this client has sent to read the configuration log.
    pub fn list_reads(&self) -> usize {
        let calls = self.call_log.calls.borrow();
        calls.values().filter(|call| call.by == self.node && matches!(call.asked, Asked::List(_))).count()
    }
}

impl ShardCluster {
    /// Starts a client.
    pub fn new_client(&self) -> Client {
        let number = self.clients.replace(self.clients.get() + 1);
        let (node, code) = self.make(&format!("C{number}"), labshard::Client::make);
        Client {
            node,
            number,
            code,
            history: self.history.clone(),
            call_log: self.call_log.clone(),
            checks: self.checks.clone(),
        }
    }

    /// Starts `count` clients.
    pub fn new_clients(&self, count: usize) -> Vec<Client> {
        (0..count).map(|_| self.new_client()).collect()
    }

    /// Starts appending a unique value through a client, without waiting. The job returns the append's latency.
    pub fn begin_append(&self, client: &Client, shard: ShardId) -> Job<Duration> {
        self.begin_operation(client, &format!("k{shard}"), KvInput::Append(()))
    }

    /// Appends to each of these shards in turn through a client. Returns the total latency.
    pub fn append(&self, client: &Client, shards: impl IntoIterator<Item = ShardId>) -> Duration {
        shards.into_iter().map(|shard| self.wait(self.begin_append(client, shard))).sum()
    }

    /// Measures a client's mean write latency on these shards, after it has found the leaders of their groups.
    pub fn measure_speed(&mut self, client: &Client, shards: &[ShardId]) {
        const WRITES: usize = 24;
        self.append(client, shards.iter().copied());
        let took = self.append(client, shards.iter().copied().cycle().take(WRITES));
        self.measure(OPERATION_TIME, took / WRITES as u32);
    }

    /// Runs gets and appends on all shards from each client until [`ShardCluster::stop_work`]. A put would mask a
    /// write that a migration lost or duplicated.
    pub fn work(&self, clients: &[Client]) -> Busy {
        self.work_with(
            clients,
            Load { keys: SHARDS as u64, gets: 0.3, puts: 0.0, rest: Duration::from_millis(50) },
        )
    }

    /// Like [`ShardCluster::work`], with a custom load.
    pub fn work_with(&self, clients: &[Client], load: Load) -> Busy {
        let mut workload = Workload::default();
        for client in clients.iter().cloned() {
            let driver = workload.driver(self.world.stream(Purpose::Workload, self.random().next_u64()));
            let generator = ClientLoad { client: client.number, load, history: client.history.clone() };
            workload.clients.push(self.begin(client.node, "work", rule::CLIENT_FINDS_GROUP, move || {
                let mut longest = Duration::ZERO;
                driver.run(generator, |operation| {
                    let (value, took) = client.perform(operation);
                    longest = longest.max(took);
                    value
                });
                longest
            }));
        }
        workload
    }

    /// Waits for each client to finish its current operation. Returns the maximum latency of the workload.
    pub fn stop_work(&self, workload: Busy) -> Duration {
        workload.stop();
        workload.clients.into_iter().filter_map(|job| self.wait_or_crash(job)).max().unwrap_or_default()
    }

    /// Uses a new client to read every key used in the run.
    pub(super) fn read_all(&self) {
        let keys = self.history.borrow().keys();
        let mut reader = None;
        for key in keys {
            self.wait(self.begin_operation(
                reader.get_or_insert_with(|| self.new_client()),
                &key,
                KvInput::Get,
            ));
        }
    }

    fn begin_operation(&self, client: &Client, key: &str, input: KvInput<()>) -> Job<Duration> {
        let operation = self.history.borrow_mut().new_operation(client.number, key, input);
        let client = client.clone();
        self.begin(client.node, &operation.call(), rule::CLIENT_FINDS_GROUP, move || {
            client.perform(&operation).1
        })
    }
}
