//! The student's clients and their operations. The key `k3` belongs to shard 3.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use crate::handles::{ClientHandle, code};
use harness_core::limits::{OPERATION_TIME, SHARD_CALL_WITHIN};
use harness_core::{Violation, rule};
use harness_kv::{History, Invocation, ServiceChecks};
use labcheck::KvInput;
use labrpc::NodeId;
use shard_types::{GroupId, ShardId, shard_of};

use crate::call_log::{Asked, CallLog};
use crate::{Job, ShardCluster};

/// A client, on its own node.
#[derive(Clone)]
pub struct Client {
    /// Its node.
    pub node: NodeId,
    pub(super) number: usize,
    pub(super) code: Rc<ClientHandle>,
    history: Rc<RefCell<History>>,
    pub(super) call_log: Rc<CallLog>,
    checks: Rc<BTreeMap<GroupId, Rc<ServiceChecks>>>,
}

impl Client {
    /// Runs an operation on the current thread and records it. Returns its value and latency.
    pub(super) fn perform(&self, operation: &Invocation) -> (Option<String>, Duration) {
        let (world, key) = (self.call_log.context.world(), &operation.key);
        let begun = world.now();
        self.call_log.context.probe_operation(operation.name());
        let has_transactions = self.call_log.transactions.is_some();
        self.call_log.context.world().note_operation(operation.bytes());
        let id = (!has_transactions).then(|| self.history.borrow_mut().invoked(operation, self.node, begun));
        let invoked: BTreeMap<GroupId, _> =
            self.checks.iter().map(|(&group, checks)| (group, checks.invoked(self.node))).collect();
        let (first_call, settled) = (world.calls_made() + 1, self.call_log.migrations().settled());
        let value = match id {
            Some(id) => {
                let value = self.call(operation);
                self.history.borrow().show_returned(id, operation, value.as_ref());
                self.history.borrow_mut().returned(id, value.clone(), world.now());
                value
            }
            None => self.call_log.record_plain(self.node, operation, || self.call(operation)),
        };
        if !self.call_log.take_confirmation(self.node) {
            let seen = format!("{operation} returned, but no group executed it");
            let violation = Violation::new(
                rule::OPERATION_NEEDS_ANSWER,
                "the client retries until the reply is `Executed`",
                seen,
            );
            self.call_log.context.reject_call(violation.rule, self.node, operation.name());
            self.call_log.fail(violation, Some(shard_of(key)));
        }
        // If the client tried several groups, the group that replied may not be the one that executed the operation.
        let asked = self.call_log.groups_asked(self.node, first_call);
        if let Some(group) = asked.first().filter(|first| asked.iter().all(|group| group == *first))
            && let Some(checks) = self.checks.get(group)
        {
            let is_write = value.is_none() && !operation.is_empty_append();
            let is_undisturbed =
                asked.len() == 1 && settled.is_some() && settled == self.call_log.migrations().settled();
            // A write may wait for a transaction's lock.
            checks.returned(self.node, begun, is_write && is_undisturbed && !has_transactions);
            if is_write {
                checks.check_replicated(self.node, invoked[group], operation);
            }
        }
        (value, world.now() - begun)
    }

    fn call(&self, Invocation { key, input, .. }: &Invocation) -> Option<String> {
        let context = &self.call_log.context;
        match input {
            KvInput::Get => return Some(context.call("get", || self.code.get(key))),
            KvInput::Put(new) => context.call("put", || self.code.put(key, new)),
            KvInput::Append(more) => context.call("append", || self.code.append(key, more)),
        }
        None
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
        let node = self.world.add_node(&format!("C{number}"));
        Client {
            node,
            number,
            code: self.make(node, code().make_client),
            history: self.history.clone(),
            call_log: self.call_log.clone(),
            checks: self.checks.clone(),
        }
    }

    /// Starts a new client on the node of one that has crashed.
    pub fn restart_client(&self, client: &Client) -> Client {
        self.world.forget_crashes(client.node);
        Client { code: self.make(client.node, code().make_client), ..client.clone() }
    }

    /// Has thousands of clients write once each, so that `sequence_numbers.rs` compares their IDs. The history omits them.
    pub fn check_client_ids(&self) {
        const NODES: usize = 20;
        const CLIENTS_PER_NODE: usize = 100;
        for _ in 0..NODES {
            let Client { node, number, .. } = self.new_client();
            let (store, groups) = self.addresses();
            // A timeout only makes the sample smaller.
            let _ = self.world.on_named(node, "caller", SHARD_CALL_WITHIN, move || {
                for client in 0..CLIENTS_PER_NODE {
                    (code().make_client)(store.clone(), groups.clone())
                        .put("ids0", &format!("{number}.{client}"));
                }
            });
            // This stops any threads that the clients have spawned.
            self.world.crash(node);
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

    /// Reads the key that [`ShardCluster::begin_append`] writes on a shard.
    pub fn get(&self, client: &Client, shard: ShardId) {
        self.wait(self.begin_operation(client, &format!("k{shard}"), KvInput::Get));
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

    /// Runs one kind of operation on a shard until the entries add up to more than eight times a limit of 1,000 bytes.
    /// The kind rotates with the seed. The key is long, so that gets fill the log as quickly as writes.
    pub fn fill_log(&self, client: &Client, shard: ShardId) {
        let kinds = [("gets", KvInput::Get), ("puts", KvInput::Put(())), ("appends", KvInput::Append(()))];
        let (name, input) = &kinds[self.seed() as usize % kinds.len()];
        self.call_log.context.probe(format_args!("log filled by {name}"));
        let key = format!("{}{shard}", "k".repeat(400));
        (0..25).for_each(|_| _ = self.wait(self.begin_operation(client, &key, *input)));
    }

    /// Uses a new client to run an operation on every key used in the run.
    pub(super) fn run_on_all_keys(&self, input: KvInput<()>) {
        let (keys, mut client) = (self.history.borrow().keys(), None);
        for key in keys {
            self.wait(self.begin_operation(client.get_or_insert_with(|| self.new_client()), &key, input));
        }
    }

    pub(super) fn begin_operation(&self, client: &Client, key: &str, input: KvInput<()>) -> Job<Duration> {
        let operation = self.history.borrow_mut().new_operation(client.number, key, input);
        self.begin_invocation(client, operation)
    }

    pub(super) fn begin_invocation(&self, client: &Client, operation: Invocation) -> Job<Duration> {
        let client = client.clone();
        self.begin(client.node, &operation.call(), rule::CLIENT_FINDS_GROUP, move || {
            client.perform(&operation).1
        })
    }
}
