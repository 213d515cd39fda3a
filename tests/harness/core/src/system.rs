//! The interface between a lab's cluster and fault injection.

use labrpc::InFlight;

use crate::fault_control::FaultControl;
use crate::nodes::ServerId;
use crate::profile::Step;
use crate::workload::OperationKind;

/// The trait that a lab's cluster implements to support crashes, restarts and the [nemesis](crate::nemesis).
pub trait SystemUnderTest {
    /// The cluster's fault control.
    fn control(&mut self) -> &mut FaultControl;

    /// Starts a stopped server from its persisted state.
    fn boot(&mut self, server: ServerId);

    /// Drops any state that the harness still holds for a crashed server.
    fn forget(&mut self, _server: ServerId) {}

    /// The current leader, if any. Must return promptly, whatever state the servers are in.
    fn leader(&self) -> Option<ServerId> {
        None
    }

    /// The servers that have restored their state during the storm, most recent first.
    fn recovered(&self) -> Vec<ServerId> {
        Vec::new()
    }

    /// True if the servers do not use the messages of the [`Protocol`](crate::Protocol).
    fn has_custom_messages(&self) -> bool {
        true
    }

    /// Submits a command without waiting, for systems that have no clients.
    fn submit(&mut self) {}

    /// Starts one step of a storm's workload without waiting, for systems that have no clients. By default, a write
    /// of any size [submits](SystemUnderTest::submit) a command, and a read does nothing.
    fn submit_step(&mut self, step: Step) {
        if step.kind != OperationKind::Get {
            self.submit();
        }
    }

    /// Sets the log size in bytes at which a server takes a snapshot, effective from its next start. `None` disables
    /// snapshots.
    fn set_snapshot_limit(&mut self, _server: ServerId, _limit: Option<usize>) {}

    /// True if a storm should call [`SystemUnderTest::check_liveness`].
    fn has_liveness_check(&self) -> bool {
        false
    }

    /// Checks that a bare majority makes progress. A storm calls this at a random moment, right after it has suspended
    /// its faults, and resumes them afterwards.
    fn check_liveness(&mut self) {}

    /// Crashes a server. `in_flight` determines whether its in-flight messages are still delivered.
    fn crash_server(&mut self, server: ServerId, in_flight: InFlight) {
        let control = self.control();
        control.world().forget_crashes(control.node(server));
        control.world().crash_with(control.node(server), in_flight);
        self.forget(server);
        self.control().note_change();
    }

    /// Starts a server if it is down, and cancels any crash that is scheduled for it.
    fn start_server(&mut self, server: ServerId) {
        let control = self.control();
        control.world().forget_crashes(control.node(server));
        if !control.is_up(server) {
            if control.is_paused(server) {
                // A pause affects only the process that crashed, not the restarted one.
                control.resume(server);
            }
            self.forget(server);
            self.boot(server);
            self.control().note_change();
        }
    }

    /// Ends all faults, starts the servers that are down, and releases held messages.
    fn recover(&mut self) {
        self.control().heal();
        (0..self.control().len()).for_each(|server| self.start_server(server));
        self.control().release(|_| true);
    }
}
