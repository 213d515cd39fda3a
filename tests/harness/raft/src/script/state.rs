//! A script's access to S0's log, service and disk.

use std::time::Duration;

use harness_core::limits::{AGREED_WITHIN, SCRIPT_POLL};
use harness_core::{node_of, rule};
use labrpc::{Disk, InFlight, Moment};
use raft_types::{ApplyMsg, Bytes, Command, Configuration, EntryId, Index, SavedState, Storage, Term};

use super::message_log::Reason;
use super::{HEARTBEAT, S0, Script, index_of};

impl Script {
    /// Submits `command` to S0. Returns `None` if S0 reports that it is not the leader.
    pub fn start(&self, command: &Command) -> Option<EntryId> {
        self.waiting_since.set(None);
        let start = || self.awaited(|| self.server.start_command(self.world(), command.clone()));
        let started = self.sent_entries.during_start(start);
        if let Some(entry) = started {
            self.started_in.set(Some(entry.term));
        }
        started
    }

    /// Submits `command` to S0, which must be leader. Fails the run if S0 reports that it is not.
    pub fn start_as_leader(&self, command: &Command) -> EntryId {
        self.start(command).unwrap_or_else(|| self.fail_as_not_leader(command))
    }

    /// States that S0's log has exactly these terms, from index 1. The previous entry of each AppendEntries must then be in
    /// that log, or have been added by [`Script::start`]. The check ends when a peer sends a request, or S0 crashes.
    pub fn check_previous_entries(&self, terms: &[Term]) {
        self.sent_entries.set_log(terms);
    }

    pub(super) fn fail_as_not_leader(&self, command: &Command) -> ! {
        self.fail(
            rule::LEADER_STARTS,
            format_args!("S0, the leader, accepts {command:?}"),
            "S0's `start` reported that S0 is not the leader",
        )
    }

    /// The messages that S0's service has received in S0's current incarnation.
    pub fn applied(&self) -> Vec<ApplyMsg> {
        self.service.applied.borrow().clone()
    }

    /// Makes the service take a snapshot once it has received entry `index`.
    pub fn snapshot_at(&self, index: Index) {
        self.service.snapshot_at.set(index);
    }

    /// Makes the service sleep for `span` after receiving entry `index`, before it takes a snapshot at that index or
    /// receives anything else.
    pub fn slow_at(&self, index: Index, span: Duration) {
        self.service.slow_at.set((index, span));
    }

    /// Like [`Script::wait_until`], for something that S0's service should receive. If S0 has just installed a
    /// snapshot, its leader goes on sending heartbeats, so that only one test charges for relying on them.
    pub fn wait_for_service(&self, poll: Duration, mut condition: impl FnMut() -> bool) -> bool {
        let (heartbeat, mut sent) = (self.message_log.heartbeat_after_snapshot(), self.now());
        self.wait_until(AGREED_WITHIN, poll, || {
            if let Some(args) = heartbeat.as_ref().filter(|_| self.now() >= sent + HEARTBEAT) {
                sent = self.now();
                self.send(args.leader_id, args.clone());
            }
            condition()
        })
    }

    /// Waits until S0's service has received this many messages, and returns everything that it has received. Fails
    /// the run if that takes longer than it should on a fault-free network.
    pub fn wait_applied(&self, messages: usize) -> Vec<ApplyMsg> {
        let all_come = || self.service.applied.borrow().len() >= messages;
        let come = || self.wait_for_service(SCRIPT_POLL, all_come);
        if come() || self.leads_again() && come() {
            return self.applied();
        }
        let applied = self.applied();
        let last = applied.last().map_or(0, index_of);
        let has = match applied.len() {
            0 => "Its service has received nothing".into(),
            _ => format!("Its service has received entries only up to {last}"),
        };
        let Reason { rule, seen } = self.message_log.reason(last);
        let seconds = AGREED_WITHIN.as_secs();
        let expected = match messages {
            1 => "S0's service receives a message".into(),
            _ => format!("S0's service receives {messages} messages"),
        };
        self.fail(rule, format_args!("{expected} within {seconds} s"), format_args!("{seen}.\n{has}."));
    }

    /// Waits until the log on S0's disk begins after entry `index`. Fails the run if that takes longer than it should
    /// on a fault-free network.
    pub fn wait_for_cut(&self, index: Index) {
        let mut disk = self.disk();
        let term = disk.current_term;
        let is_cut = self.wait_until(AGREED_WITHIN, Duration::from_millis(5), || {
            disk = self.disk();
            disk.last_included.index == index
        });
        let service = match self.service.applied.borrow().iter().rfind(|message| index_of(message) == index) {
            Some(ApplyMsg::Command { .. }) => "took a snapshot up to",
            Some(ApplyMsg::Snapshot { .. }) => "received a snapshot up to",
            None => "has not received",
        };
        self.expect(
            rule::LOG_IS_CUT,
            format_args!("S0 saves a state whose snapshot covers entries up to {index}"),
            is_cut,
            format_args!(
                "S0's service {service} entry {index}, and after {} s S0's disk still has {disk:?}",
                AGREED_WITHIN.as_secs()
            ),
        );
        let has_stood = disk.current_term > term && disk.voted_for == Some(S0);
        if has_stood && self.message_log.has_acknowledged_snapshot(index) {
            self.expect(
                rule::SAVED_BEFORE_ANSWER,
                format_args!("S0 saves the snapshot up to entry {index} as it installs it"),
                false,
                format_args!(
                    "S0 acknowledged a snapshot up to entry {index}, but saved it only when it started an election"
                ),
            );
        }
    }

    /// The state on S0's disk.
    pub fn disk(&self) -> SavedState {
        Storage::new(Disk::simulated(node_of(S0))).load()
    }

    /// The state on S0's disk when S0 last replied to a request.
    pub fn disk_when_answered(&self) -> SavedState {
        self.reject_last_reply(rule::SAVED_BEFORE_ANSWER);
        self.message_log.disk_when_answered()
    }

    /// The service's snapshot on S0's disk.
    pub fn disk_snapshot(&self) -> Bytes {
        Configuration::detach(&Disk::simulated(node_of(S0)).read_blob())
    }

    /// Crashes S0 the `nth` time from now (counting from 1) that it reaches `moment`. Messages that it has already
    /// sent still arrive.
    pub fn crash_at(&self, moment: Moment, nth: u32) {
        self.world().crash_at(node_of(S0), moment, nth, InFlight::Delivered);
    }

    /// Crashes S0, unless it is already down.
    pub fn crash(&self) {
        self.world().forget_crashes(node_of(S0));
        self.world().crash(node_of(S0));
    }

    /// Restarts S0 from its persisted state, crashing it first if it is up.
    pub fn restart(&self) {
        self.crash();
        self.server.forget();
        self.contacted_in.set(0);
        self.service.applied.borrow_mut().clear();
        self.boot();
    }

    /// True unless S0 has crashed.
    pub fn is_up(&self) -> bool {
        self.world().is_up(node_of(S0))
    }
}
