//! The stub service on top of each server in lab 2. It reads the apply channel and takes snapshots.
//!
//! Its state is the last index that it has received; the checks verify that it receives the right messages. A
//! snapshot contains that index, plus padding proportional to the index so that snapshots consume bandwidth.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use crate::handle::RaftHandle;
use harness_core::thread_dump::SERVICE;
use harness_core::{Incarnation, node_of, rule};
use labrpc::channel::Receiver;
use labrpc::{Disk, World};
use raft_types::{ApplyMsg, Bytes, Command, Configuration, Index, ServerId};

use crate::call_timer::CallTimer;
use crate::monitor::Monitor;

/// The services of a cluster: the messages that they have received, and when they take snapshots.
#[derive(Debug)]
pub(crate) struct Services {
    /// For each server, the last index that its service has received.
    applied: RefCell<Vec<Index>>,
    /// See [`Services::snapshotted`].
    snapshotted: RefCell<Vec<Index>>,
    commands: RefCell<BTreeMap<Index, Command>>,
    /// The last configuration that any service has received, and its index.
    configuration: Cell<Option<(Index, Configuration)>>,
    /// When a service first received that configuration.
    pub(super) changed_at: Cell<Duration>,
    /// The number of commands between snapshots; 0 disables snapshots.
    snapshot_every: Cell<usize>,
    /// The only server whose service takes snapshots; `None` if all of them do.
    snapshot_on: Cell<Option<ServerId>>,
    /// See [`Services::stagger_snapshots`].
    is_staggered: Cell<bool>,
    /// True if a service calls `get_state` on its server after each message.
    calls_back: Cell<bool>,
    /// The servers whose services take a snapshot at one particular index.
    pub(super) snapshot_at: RefCell<BTreeMap<ServerId, Index>>,
    /// See [`Services::keep_busy`].
    busy_for: Cell<Option<Duration>>,
}

/// The number of padding bytes that a snapshot contains for each entry it covers.
const BYTES_PER_COMMAND: usize = 8;

impl Services {
    pub(crate) fn new(servers: usize) -> Services {
        Services {
            applied: RefCell::new(vec![0; servers]),
            snapshotted: RefCell::new(vec![0; servers]),
            commands: RefCell::default(),
            configuration: Cell::new(None),
            changed_at: Cell::default(),
            snapshot_every: Cell::new(0),
            snapshot_on: Cell::new(None),
            is_staggered: Cell::new(false),
            calls_back: Cell::new(false),
            snapshot_at: RefCell::default(),
            busy_for: Cell::new(None),
        }
    }

    pub(crate) fn snapshot_every(&self, commands: usize, on: Option<ServerId>) {
        self.snapshot_every.set(commands);
        self.snapshot_on.set(on);
    }

    /// Runs `work` while no service takes a snapshot.
    pub(crate) fn without_snapshots<T>(&self, work: impl FnOnce() -> T) -> T {
        let every = self.snapshot_every.replace(0);
        let result = work();
        self.snapshot_every.set(every);
        result
    }

    /// Makes the services take snapshots like those of lab 3, which go by the size of their own logs.
    pub(super) fn stagger_snapshots(&self) {
        self.is_staggered.set(true);
    }

    /// The number of snapshots that `server`'s service takes once it has received `index`.
    fn snapshots_due(&self, server: ServerId, index: Index) -> usize {
        let every = self.snapshot_every.get();
        if every == 0 || self.snapshot_on.get().is_some_and(|only| only != server) {
            return usize::from(self.snapshot_at.borrow().get(&server) == Some(&index));
        }
        if !self.is_staggered.get() {
            return usize::from(index.is_multiple_of(every));
        }
        // Each server has its own interval. A log that stays too long makes a service repeat its snapshot.
        match index - self.snapshotted.borrow()[server].min(index) >= every + 3 * server {
            true => 1 + index % 2,
            false => 0,
        }
    }

    /// Makes the next message take this long, so that the following ones queue up.
    pub(crate) fn keep_busy(&self, span: Duration) {
        self.busy_for.set(Some(span));
    }

    pub(crate) fn call_back(&self) {
        self.calls_back.set(true);
    }

    /// The last index that the server's service has received.
    pub(crate) fn applied(&self, server: ServerId) -> Index {
        self.applied.borrow()[server]
    }

    /// For each server, the index of the last snapshot that its service has passed to it since it started.
    pub(crate) fn snapshotted(&self) -> Vec<Index> {
        self.snapshotted.borrow().clone()
    }

    /// The command that services have received at `index`.
    pub(crate) fn command(&self, index: Index) -> Option<Command> {
        self.commands.borrow().get(&index).cloned()
    }

    /// The last configuration that any service has received.
    pub(crate) fn configuration(&self) -> Option<Configuration> {
        self.configuration.get().map(|(_, configuration)| configuration)
    }

    /// The last index that any service has received.
    pub(crate) fn last(&self) -> Index {
        self.applied.borrow().iter().copied().max().unwrap_or(0)
    }

    /// The last index that any service has received so far, in any of its incarnations.
    pub(crate) fn received(&self) -> Index {
        self.commands.borrow().last_key_value().map_or(0, |(&index, _)| index)
    }

    /// Starts a service from the snapshot on its server's disk.
    pub(crate) fn boot(&self, incarnation: Incarnation) {
        let snapshot = Configuration::detach(&Disk::simulated(node_of(incarnation.server)).read_blob());
        self.applied.borrow_mut()[incarnation.server] = index_of(&snapshot).unwrap_or(0);
        self.snapshotted.borrow_mut()[incarnation.server] = 0;
    }

    /// Receives messages until the server crashes.
    pub(crate) fn run(
        &self,
        monitor: &Monitor,
        incarnation: Incarnation,
        raft: &RaftHandle,
        messages: &Receiver<ApplyMsg>,
    ) {
        for message in messages.iter() {
            monitor.applied(incarnation, &message);
            let index = match message {
                ApplyMsg::Command { index, command } => {
                    let change = command.configuration().map(|configuration| (index, configuration));
                    if change > self.configuration.get() {
                        self.configuration.set(change);
                        self.changed_at.set(monitor.context().world().now());
                    }
                    self.commands.borrow_mut().insert(index, command);
                    index
                }
                ApplyMsg::Snapshot { index, .. } => index,
            };
            self.applied.borrow_mut()[incarnation.server] = index;
            if let Some(span) = self.busy_for.take() {
                labrpc::thread::sleep(span);
            }
            if self.calls_back.get() {
                raft.get_state();
            }
            for _ in 0..self.snapshots_due(incarnation.server, index) {
                let snapshot = snapshot_of(index);
                monitor.snapshotted(Some(incarnation), index, &snapshot);
                let timer = CallTimer::start(monitor.context(), incarnation.server);
                raft.snapshot(index, snapshot);
                timer.check(rule::SNAPSHOT_DOES_NOT_WAIT, "snapshot");
                self.snapshotted.borrow_mut()[incarnation.server] = index;
            }
        }
    }
}

pub(crate) fn snapshot_of(index: Index) -> Bytes {
    let mut snapshot = index.to_le_bytes().to_vec();
    snapshot.resize(size_of_snapshot(index), 0);
    snapshot.into()
}

/// The index stored in a snapshot; `None` if no service produced these bytes.
fn index_of(snapshot: &Bytes) -> Option<Index> {
    let index = Index::from_le_bytes(*snapshot.first_chunk()?);
    (snapshot.len() == size_of_snapshot(index)).then_some(index)
}

fn size_of_snapshot(index: Index) -> usize {
    size_of::<Index>().saturating_add(index.saturating_mul(BYTES_PER_COMMAND))
}

/// Starts a server's service on that server's node.
pub(crate) fn start(
    world: &World,
    services: &Rc<Services>,
    monitor: &Rc<Monitor>,
    incarnation: Incarnation,
    raft: &RaftHandle,
    messages: Receiver<ApplyMsg>,
) {
    let (services, monitor, raft) = (services.clone(), monitor.clone(), raft.clone());
    services.boot(incarnation);
    world.spawn_on(node_of(incarnation.server), SERVICE, move || {
        services.run(&monitor, incarnation, &raft, &messages)
    });
}
