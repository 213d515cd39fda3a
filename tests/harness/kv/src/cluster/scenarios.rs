//! The methods for scenarios, which choose their own values and never wait for a client.

use harness_core::limits::{AGREED_POLL, AGREED_WITHIN, APPLIED_WITHIN};
use harness_core::rule;
use labcheck::check_kv;
use raft_types::Index;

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
    /// write and still takes snapshots. There must be a client, and no faults.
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
            self.check_compaction(limit, KvCluster::put);
            self.check_compaction(limit, |kv, client, key| _ = kv.get(client, key));
        }
    }

    /// Repeats an operation until the servers must take a snapshot, and checks that they do.
    fn check_compaction(&mut self, limit: usize, operation: fn(&mut KvCluster, Client, &str)) {
        let key = format!("{PROGRESS_KEY:.<limit$}");
        for _ in 0..=LOG_FACTOR_MAX {
            let before = self.last_applied();
            operation(self, Client(0), &key);
            // From 3C on, a get needs no log entry.
            if self.last_applied() == before {
                return;
            }
        }
        self.context().wait_until(2 * SNAPSHOT_WITHIN, AGREED_POLL, || !self.checks.has_long_log());
        self.checks.check_no_snapshot_overdue();
    }

    /// The last index that any server has applied.
    pub(super) fn last_applied(&self) -> Index {
        (0..self.servers.len()).map(|server| self.checks.last_applied(server)).max().unwrap_or(0)
    }

    fn check_applied_everywhere(&mut self) {
        let (checks, servers) = (self.checks.clone(), 0..self.servers.len());
        let index = self.last_applied();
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
                self.servers.about(rule::COMMAND_APPLIED_EVERYWHERE, [server]),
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
