//! Waits for operations that may not return, and checks that clients make progress while servers are isolated.

use std::time::Duration;

use harness_core::limits::{LET_GO_WITHIN, POLL_INTERVAL};
use harness_core::{Deadline, node_of, rule};
use labrpc::WaitReason;
use raft_types::ServerId;

use super::{KvCluster, Pending};

impl KvCluster {
    /// Checks that an operation returns even though it was sent to `server`, an isolated leader. The client can now
    /// reach the other servers.
    pub fn check_let_go(&mut self, pending: &Pending, server: ServerId) {
        let begun = self.servers.now();
        let deadline = Deadline::new(self.world(), [node_of(server)], LET_GO_WITHIN);
        while !pending.is_over() {
            let waited = self.servers.now() - begun;
            if deadline.has_passed() {
                // If the client is now waiting on a later call, `server` did fail the request.
                let reply = WaitReason::Reply(node_of(server));
                let threads = self.threads_of(&pending.call);
                if !threads.iter().any(|thread| thread.reason == reply && thread.stuck.since <= begun) {
                    break;
                }
                self.context().involve(rule::HANDLER_LETS_GO, [node_of(server)]);
                self.servers.fail(
                    rule::HANDLER_LETS_GO,
                    format_args!(
                        "S{server} eventually replies WrongLeader, and the other servers execute {}",
                        pending.call
                    ),
                    format_args!(
                        "{} was sent to S{server}, an isolated server that still considers itself leader; \
                         that server has not replied after {} s",
                        pending.call,
                        waited.as_secs()
                    ),
                );
            }
            self.servers.sleep(POLL_INTERVAL);
        }
        self.wait(pending);
    }

    /// Waits up to `limit` for an operation to return. A timeout does not fail the run.
    pub fn give_time(&mut self, pending: &Pending, limit: Duration) {
        let deadline = self.servers.now() + limit;
        while !pending.is_over() && self.servers.now() < deadline {
            self.servers.sleep(POLL_INTERVAL);
        }
    }
}
