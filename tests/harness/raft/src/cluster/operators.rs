//! Operators: threads that request random membership changes on every server, for storms and stalls.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use crate::handle::RaftHandle;
use harness_core::Incarnation;
use labrpc::{Purpose, Stream, thread};
use raft_types::{ChangeError, Configuration, EntryId, ServerId};

use super::Cluster;
use crate::monitor::Monitor;
use crate::ranges::note_taken;

/// All other workload streams, including the readers', have lower numbers.
const FIRST_STREAM: u64 = 1 << 48;

/// The most calls that an operator makes for one change. That is enough for a learner to catch up.
const CALLS_MAX: u64 = 30;

/// The longest pause before a call, in milliseconds.
const PAUSE_MAX: u64 = 40;

/// A cluster's operators.
pub(super) struct Operators {
    per_server: u64,
    is_over: Rc<Cell<bool>>,
}

/// One thread on one incarnation of a server.
struct Operator {
    of: Incarnation,
    monitor: Rc<Monitor>,
    random: Stream,
    is_over: Rc<Cell<bool>>,
}

impl Cluster {
    /// Starts `per_server` threads that keep requesting changes on every server, including future incarnations. They
    /// run until [`Cluster::stop_changing`], or the end of a storm.
    pub fn keep_changing(&mut self, per_server: u64) {
        self.operators = Some(Operators { per_server, is_over: Rc::default() });
        (0..self.len()).filter(|&server| self.is_up(server)).for_each(|server| self.start_operators(server));
    }

    /// Stops the threads of [`Cluster::keep_changing`], and waits until the last change is committed or lost. All
    /// faults must have ended.
    pub fn stop_changing(&mut self) {
        if self.stop_operators().is_some() {
            self.wait_for_last_change();
        }
    }

    /// Waits until the last change of the stopped operators is committed or lost.
    pub(super) fn wait_for_last_change(&mut self) {
        // A stalled operator may still be about to make its last call.
        self.wait_until_fault_free();
        self.one(1);
        self.check_agreement();
    }

    /// Tells the operators to stop, if there are any, and returns their number per server.
    pub(super) fn stop_operators(&mut self) -> Option<u64> {
        let operators = self.operators.take()?;
        operators.is_over.set(true);
        Some(operators.per_server)
    }

    pub(super) fn start_operators(&self, server: ServerId) {
        let Some(Operators { per_server, is_over }) = &self.operators else { return };
        let of = self.incarnation(server);
        for number in 0..*per_server {
            let stream = FIRST_STREAM + (u64::from(of.number) << 8) + server as u64 * per_server + number;
            let random = self.world().stream(Purpose::Workload, stream);
            let operator = Operator { of, monitor: self.monitor.clone(), random, is_over: is_over.clone() };
            self.members[server].server.spawn_operator(self.world(), move |raft| operator.run(raft));
        }
    }
}

impl Operator {
    fn run(mut self, raft: &RaftHandle) {
        while !self.is_over.get() {
            let (added, removed) = self.choose(raft.configuration());
            for _ in 0..self.random.range(1..CALLS_MAX) {
                thread::sleep(Duration::from_millis(self.random.below(PAUSE_MAX)));
                let old = raft.configuration();
                let new = removed
                    .into_iter()
                    .fold(added.into_iter().fold(old, Configuration::with), Configuration::without);
                if new.is_empty()
                    || self.is_over.get()
                    || request_change(&self.monitor, self.of, raft, [old, new]).is_some()
                {
                    break;
                }
            }
            // Most changes follow each other at once, but a configuration must also last through a fault.
            if self.random.chance(0.3) {
                thread::sleep(Duration::from_millis(self.random.below(2_000)));
            }
        }
    }

    /// Picks a server to add, or one to remove, or rarely both, which is invalid. Adding is more likely, because it
    /// succeeds less often.
    fn choose(&mut self, current: Configuration) -> (Option<ServerId>, Option<ServerId>) {
        let servers = self.monitor.nodes().servers;
        let mut pick = |is_voter: bool| {
            let candidates =
                Vec::from_iter((0..servers).filter(|&server| current.contains(server) == is_voter));
            candidates.get(self.random.below(candidates.len().max(1) as u64) as usize).copied()
        };
        let (added, removed) = (pick(false), pick(true));
        if self.random.chance(0.05) {
            (added, removed)
        } else if added.is_none() || self.random.below(servers as u64 + 1) + 1 < current.len() as u64 {
            (None, removed)
        } else {
            (added, None)
        }
    }
}

/// Asks a server to change from `old` to `new`, on the current thread. Returns its entry if it accepts.
pub(crate) fn request_change(
    monitor: &Monitor,
    of: Incarnation,
    raft: &RaftHandle,
    [old, new]: [Configuration; 2],
) -> Option<EntryId> {
    let (context, command) = (monitor.context(), new.to_command());
    let asked = monitor.offered(of.server, &command);
    let changed = context.call("change_configuration", || raft.change_configuration(new));
    if changed != Err(ChangeError::NotLeader) {
        context.probe_operation("change");
    }
    let entry = changed.inspect_err(|error| context.probe(format_args!("change refused: {error:?}"))).ok()?;
    context.probe(format_args!("change from {} to {} voters", old.len(), new.len()));
    note_taken(context, monitor.nodes().of(of.server), entry, command.clone());
    monitor.started(of, asked, entry, &command);
    Some(entry)
}
