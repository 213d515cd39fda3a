//! Calls into a student's client or controller, and how long a test waits for them.

use std::rc::Rc;

use harness_core::limits::{HINDERED_CALL_WITHIN, POLL_INTERVAL, SHARD_CALL_WITHIN};
use harness_core::rule::{self, Rule};
use harness_core::{Deadline, Task, Violation, blocking_line, has_visible_fault};
use labrpc::{Handlers, NodeId, Peer, ThreadRole, WaitReason};
use shard_types::Directory;

use crate::ShardCluster;

/// A pending call into a client or a controller.
pub type Job<T> = Task<T, Description>;

/// How a report describes a call that does not return.
#[derive(Clone, Debug)]
pub struct Description {
    /// The call as source code, with the name of its node.
    what: String,
    /// The rule that requires the call to return.
    rule: Rule,
}

impl ShardCluster {
    /// Starts a node and calls `make` on it to create the student's client or controller.
    pub(super) fn make<T: 'static>(&self, node: NodeId, make: fn(Vec<Peer>, Directory) -> T) -> Rc<T> {
        self.start_node(node, Handlers::new());
        let (store, groups) = self.addresses();
        Rc::new(self.wait(self.begin(node, "make", rule::MAKE_RETURNS, move || make(store, groups))))
    }

    pub(super) fn begin<T: 'static>(
        &self,
        node: NodeId,
        what: &str,
        rule: Rule,
        call: impl FnOnce() -> T + 'static,
    ) -> Job<T> {
        let caller = if node == self.kit { "the test's".into() } else { self.call_log.name(node) };
        let what = format!("{caller} {what}");
        Task::spawn(&self.world, node, "caller", Description { what, rule }, call)
    }

    /// True once a call has returned or its node has crashed.
    pub(super) fn is_over<T>(&self, job: &Job<T>) -> bool {
        job.is_over() || !self.world.is_up(job.node)
    }

    /// Waits for a call whose node does not crash: see [`ShardCluster::wait_or_crash`].
    pub fn wait<T>(&self, job: Job<T>) -> T {
        self.wait_or_crash(job).expect("its node stays up")
    }

    /// Waits until a call returns or its node crashes. Fails the run if that takes too long.
    ///
    /// A test must therefore wait only when progress is guaranteed: the configuration store and the groups that the
    /// call needs have majorities, and a controller is working on any unfinished migration.
    pub fn wait_or_crash<T>(&self, job: Job<T>) -> Option<T> {
        let mut result = None;
        self.keep_waiting(&job, || {
            result = job.wait_timeout(POLL_INTERVAL).ok();
            result.is_some() || !self.world.is_up(job.node)
        });
        result
    }

    /// Waits until `is` returns true, with the same time limit as for `job`.
    pub(super) fn wait_until<T>(&self, job: &Job<T>, is: impl Fn() -> bool) {
        self.keep_waiting(job, || {
            self.sleep_ms(1);
            is()
        });
    }

    fn keep_waiting<T>(&self, job: &Job<T>, mut wait_a_little: impl FnMut() -> bool) {
        let limit = if has_visible_fault(&self.world, self.servers()) {
            HINDERED_CALL_WITHIN
        } else {
            SHARD_CALL_WITHIN
        };
        let (deadline, calls) = (Deadline::new(&self.world, self.servers(), limit), self.world.calls_made());
        while !deadline.has_passed() {
            if wait_a_little() {
                return;
            }
        }
        // If the client is running a workload, report its pending operation.
        let history = self.history.borrow();
        let open = history.open().find(|(id, ..)| history.calls_during(*id).0 == job.node);
        let what = open.map_or(job.call.what.clone(), |(_, operation, _)| operation.to_string());
        drop(history);
        let blocked = self.call_log.blocked_call(job.node).filter(|_| job.node != self.kit);
        let what = blocked.as_ref().map_or(what, |(what, _)| what.clone());
        let shard = self.call_log.awaited_shard(job.node, calls);
        let is_blocked = job.call.rule == rule::CLIENT_FINDS_GROUP
            && blocked.is_none()
            && self.call_log.migrations().settled().is_none();
        let served = shard.filter(|_| is_blocked).and_then(|shard| self.served_by(shard));
        let served = served.map_or(String::new(), |(group, _)| {
            format!("\nThe operation needs only {group}, and need not wait for the rest of the change.")
        });
        let waiting = self.servers().flat_map(|node| self.world.thread_dump(node));
        let blocked_threads = waiting
            .filter(|one| one.reason == WaitReason::Lock || matches!(one.role, ThreadRole::Handler(_)));
        let mut stuck = Vec::from_iter(blocked_threads.map(|one| one.stuck));
        stuck.extend(self.world.waiting_threads(job.node));
        stuck.retain(|one| self.world.now() - one.since > limit / 2);
        let mut seen = format!("{what} has not returned after {} s.{served}", limit.as_secs());
        if let Some((id, shard)) =
            blocked.as_ref().and_then(|(_, attempts)| self.call_log.first_lock(attempts))
        {
            seen +=
                &format!("\nShard {shard} has voted Yes on {id:?}, and has acknowledged no Resolve for it.");
        }
        let rule = if blocked.is_some() { rule::TRANSACTION_RETURNS } else { job.call.rule };
        self.call_log.context.involve(rule, [job.node].into_iter().filter(|&node| node != self.kit));
        let violation = Violation::new(rule, format!("{what} returns"), seen).at_line(blocking_line(&stuck));
        match blocked {
            Some((_, attempts)) if !attempts.is_empty() => {
                self.call_log.fail_transaction(violation, &attempts)
            }
            _ => self.call_log.fail(violation, shard),
        }
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.values().flat_map(|nodes| nodes.all())
    }
}
