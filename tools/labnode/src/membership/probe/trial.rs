//! A simulated cluster that goes through what a real one does: servers join and leave, and all of them restart, once
//! with the changes in their logs and once with the changes in their snapshots.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use labkv::{ClientId, GetArgs, KvService, Peer, Persister, PutAppendArgs, Raft, RaftServer, Write};
use labraft::{Configuration, RaftHandlers};
use labrpc::sync::Arc;
use labrpc::{Cause, Config, Disk, NodeId, World, channel, thread};

use crate::membership::{IDS, Step};

/// The number of servers that the cluster starts with.
const INITIAL: usize = 2;

/// The log size at which the service takes a snapshot. Only a large value reaches it.
const SNAPSHOT_AT: usize = 10_000;

/// In virtual time: how long a call may block, how long to retry it, and how often.
const CALL_TIME: Duration = Duration::from_secs(5);
const PATIENCE: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Runs the trial with the service `S`.
///
/// # Errors
///
/// A description of the first thing that went wrong.
pub(super) fn run<S: KvService>() -> Result<(), String> {
    let config = Config { unreachable: RETRY_INTERVAL..2 * RETRY_INTERVAL, ..Config::new(1) };
    let report = labrpc::run(&config, |world| Trial::<S>::new(&world).play());
    report.outcome.unwrap_or_else(|failure| {
        Err(match failure.cause {
            Cause::Panic { place, message } => format!("panic at {}:\n  {message}", place.line),
            cause => cause.to_string(),
        })
    })
}

/// A running server's Raft and service.
type Replica<S> = (Arc<Raft>, Arc<S>);

struct Trial<'a, S> {
    world: &'a World,
    nodes: Vec<NodeId>,
    running: BTreeMap<usize, Replica<S>>,
    /// The acknowledged writes.
    written: Vec<(String, String)>,
    /// The sequence number of the last operation.
    number: u64,
}

impl<'a, S: KvService> Trial<'a, S> {
    fn new(world: &'a World) -> Trial<'a, S> {
        let nodes = (0..IDS).map(|id| world.add_node(&format!("S{id}"))).collect();
        Trial { world, nodes, running: BTreeMap::new(), written: Vec::new(), number: 0 }
    }

    fn play(&mut self) -> Result<(), String> {
        (0..INITIAL).try_for_each(|id| self.start(id))?;
        self.add(INITIAL)?;
        self.remove_follower()?;
        self.restart()?;
        self.write(2 * SNAPSHOT_AT)?;
        // This server catches up from a snapshot.
        self.add(IDS - 1)?;
        self.write(2 * SNAPSHOT_AT)?;
        self.restart()
    }

    fn start(&mut self, id: usize) -> Result<(), String> {
        let (node, made) = (self.nodes[id], Rc::new(RefCell::new(None)));
        let (peers, slot) = (self.nodes.iter().copied().map(Peer::simulated).collect(), made.clone());
        _ = self.world.start(node, CALL_TIME, move || {
            let (persister, initial) =
                (Persister::new(Disk::simulated(node)), Configuration::new(0..INITIAL));
            let (apply, applied) = channel::bounded(1);
            let raft = Raft::make_reconfigurable(peers, id, initial, persister.clone(), apply);
            let service = S::make(raft.clone(), applied, persister, Some(SNAPSHOT_AT));
            slot.replace(Some((raft.clone(), service)));
            raft.handlers()
        });
        self.running.insert(id, made.take().ok_or("a server did not start")?);
        Ok(())
    }

    fn add(&mut self, id: usize) -> Result<(), String> {
        self.start(id)?;
        self.write(1)?;
        self.on_some_server("a new server was not added", move |_, (raft, _)| change(&raft, Step::Add(id)))?;
        self.write(1)
    }

    fn remove_follower(&mut self) -> Result<(), String> {
        let ids: Vec<usize> = self.running.keys().copied().collect();
        let removed = self.on_some_server("a follower was not removed", move |me, (raft, _)| {
            let follower = *ids.iter().find(|&&id| id != me)?;
            change(&raft, Step::Remove(follower)).map(|()| follower)
        })?;
        self.write(1)?;
        self.world.crash(self.nodes[removed]);
        self.running.remove(&removed);
        Ok(())
    }

    /// Crashes and restarts all servers, and checks that they have kept the configuration and the data.
    fn restart(&mut self) -> Result<(), String> {
        // The followers learn of the last commit, and take their snapshots.
        thread::sleep(CALL_TIME);
        let expected = Configuration::new(self.running.keys().copied());
        expected.voters().for_each(|id| self.world.crash(self.nodes[id]));
        expected.voters().try_for_each(|id| self.start(id))?;
        self.write(1)?;
        let found = self.on_some_server("there is no leader", |_, (raft, _)| {
            raft.get_state().1.then(|| raft.configuration())
        })?;
        if found != expected {
            return Err(format!("after a restart, the configuration is {found}, not {expected}"));
        }
        self.written.clone().into_iter().try_for_each(|(key, value)| {
            self.number += 1;
            let args = GetArgs { key, client: ClientId(1), number: self.number };
            let read = move |_, (raft, service): Replica<S>| {
                raft.get_state().1.then(|| service.get(args.clone()).ok()).flatten()
            };
            let is_kept = self.on_some_server("a read did not complete", read)? == value;
            is_kept.then_some(()).ok_or_else(|| "a write was lost in a restart".into())
        })
    }

    /// Puts a value of this size under a new key.
    fn write(&mut self, bytes: usize) -> Result<(), String> {
        self.number += 1;
        let (key, value) = (self.number.to_string(), "x".repeat(bytes));
        self.written.push((key.clone(), value.clone()));
        let args = PutAppendArgs { key, write: Write::Put(value), client: ClientId(1), number: self.number };
        self.on_some_server("a write did not complete", move |_, (_, service)| {
            service.put_append(args.clone()).ok()
        })
    }

    /// Runs `attempt` on each server in turn until it succeeds. On timeout, the error is `failure`.
    fn on_some_server<T: 'static>(
        &self,
        failure: &str,
        attempt: impl Fn(usize, Replica<S>) -> Option<T> + Clone + 'static,
    ) -> Result<T, String> {
        let end = self.world.now() + PATIENCE;
        while self.world.now() < end {
            for (&id, server) in &self.running {
                let (attempt, server) = (attempt.clone(), server.clone());
                if let Ok(Some(result)) =
                    self.world.on(self.nodes[id], CALL_TIME, move || attempt(id, server))
                {
                    return Ok(result);
                }
            }
            thread::sleep(RETRY_INTERVAL);
        }
        Err(format!("{failure} within {} s", PATIENCE.as_secs()))
    }
}

/// Asks a server to append the configuration after `step`.
fn change(raft: &Arc<Raft>, step: Step) -> Option<()> {
    raft.change_configuration(step.apply(raft.configuration())).ok().map(drop)
}
