//! The methods for scenarios, which choose their own values and never wait for a client.

use harness_core::limits::{AGREED_POLL, AGREED_WITHIN, APPLIED_WITHIN};
use harness_core::{OperationKind, Step, rule};
use labcheck::check_kv;

use super::{Client, KvCluster};
use crate::history::Invocation;
use crate::service::{LOG_FACTOR_MAX, SNAPSHOT_WITHIN};

/// The key that [`KvCluster::check_progress`] writes.
const PROGRESS_KEY: &str = "progress";

impl KvCluster {
    /// Invokes `operation` once the earlier operations of its client have returned.
    pub fn enqueue(&mut self, operation: Invocation) {
        let (client, history) = (self.clients[operation.client].clone(), self.history.clone());
        history.borrow_mut().note_key(&operation.key);
        client.queue.borrow_mut().push_back(operation);
        if client.queue.borrow().len() > 1 {
            return;
        }
        self.world().spawn_on(client.node, "client", move || {
            let next = || client.queue.borrow().front().cloned();
            while let Some(operation) = next() {
                client.perform(&history, &operation);
                client.queue.borrow_mut().pop_front();
            }
        });
    }

    /// The number of operations that have returned.
    pub fn n_returned(&self) -> usize {
        self.history.borrow().n_returned()
    }

    /// Fails the run if the history so far is not linearizable.
    pub fn check_history(&self) {
        if check_kv(self.history.borrow().operations()).witness().is_some() {
            self.check_results();
        }
    }

    /// Checks that all queued operations return, that every key can be read, and that every server applies a new
    /// write. There must be a client, and no faults.
    pub fn check_progress(&mut self) {
        while self.clients.iter().any(|client| !client.queue.borrow().is_empty()) {
            self.check_operations();
            self.servers.sleep(AGREED_POLL);
        }
        // The write comes first, so that the reads also see the effects of any late duplicates.
        self.put(Client(0), PROGRESS_KEY);
        self.read_all(Client(0));
        self.check_history();
        self.check_applied_everywhere();
        if let Some(limit) = self.checks.limit() {
            self.fill_logs(limit);
        }
    }

    /// Writes so much that a server which no longer takes snapshots fails [`KvCluster::check_results`].
    fn fill_logs(&mut self, limit: usize) {
        let step = Step { kind: OperationKind::Put, key: 0, size: Some(limit) };
        for _ in 0..=LOG_FACTOR_MAX {
            let operation = self.history.borrow_mut().new_step(0, PROGRESS_KEY, step);
            let pending = self.begin_operation(Client(0), operation);
            self.wait(&pending);
        }
        self.context().wait_until(2 * SNAPSHOT_WITHIN, AGREED_POLL, || !self.checks.has_long_log());
    }

    fn check_applied_everywhere(&mut self) {
        let (checks, servers) = (self.checks.clone(), 0..self.servers.len());
        let index = servers.clone().map(|server| checks.last_applied(server)).max().unwrap_or(0);
        let lagging = || servers.clone().find(|&server| checks.last_applied(server) < index);
        for _ in 0..APPLIED_WITHIN.as_secs() / AGREED_WITHIN.as_secs() {
            if self.context().wait_until(AGREED_WITHIN, AGREED_POLL, || lagging().is_none()) {
                return;
            }
            // A new leader need not know the commit index until it has committed an entry of its own.
            self.put(Client(0), PROGRESS_KEY);
        }
        if let Some(server) = lagging() {
            self.servers.fail(
                rule::COMMAND_APPLIED_EVERYWHERE,
                format_args!("every server applies entry {index} within {APPLIED_WITHIN:?}"),
                format_args!(
                    "S{server} has applied entries only up to {}, although entry {index} was committed over {} s ago",
                    checks.last_applied(server),
                    APPLIED_WITHIN.as_secs()
                ),
            );
        }
    }
}
