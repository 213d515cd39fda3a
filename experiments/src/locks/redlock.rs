//! RedLock (Redis's lock algorithm for five independent stores) and two faults that let two clients hold the lock.

use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::time::Instant;
use labrpc::{Handlers, NodeId, Peer, Request, World, channel, rng, thread};
use serde::{Deserialize, Serialize};
use tracing::info;

use crate::experiment::{Experiment, Outcome, Parameter, View};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "redlock",
    summary: "A clock jump or a restart lets two clients hold a lock",
    parameters: &[Parameter::new("restart-ms", 11_000, [0, 60_000], "M2's downtime in redlock-stays-down")],
    designs: &[
        ("redlock-clock", |world, _| run(world, clock_jumps)),
        ("redlock-restart", |world, _| run(world, |world, node, _| restart(world, node, Duration::ZERO))),
        ("redlock-stays-down", |world, settings| {
            run(world, |world, node, _| restart(world, node, settings.millis("restart-ms")))
        }),
        ("redlock-monotonic", |world, _| {
            run(world, |world, node, store| {
                store.lock().is_monotonic = true;
                clock_jumps(world, node, store);
            })
        }),
    ],
    columns: &[("clients that hold the lock", 0)],
    runs: 1,
    view: View::Trace,
};

/// A client holds the lock for this long unless it renews its lease.
const LEASE: Duration = Duration::from_secs(10);

/// How long a client works while holding the lock; much shorter than a lease.
const WORK: Duration = Duration::from_secs(1);

/// The time limit for each step of the example.
const STEP: Duration = Duration::from_secs(60);

const STORES: usize = 5;
const MAJORITY: usize = STORES / 2 + 1;

/// Sets the lock key to a value if the key does not exist. The key expires after one lease.
#[derive(Debug, Serialize, Deserialize)]
struct SetIfAbsent {
    /// Random, so that a release could never delete the key of another request.
    value: u64,
    /// Only for the diagram.
    client: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Answer {
    Yes,
    No,
}

impl Request for SetIfAbsent {
    type Reply = Answer;
    const KIND: &'static str = "SET";
}

/// An in-memory store with a single key.
#[derive(Default)]
struct Store {
    /// The value of the key, and its expiry time.
    lock: Option<(u64, Instant)>,
    /// How far this machine's clock has been set forward.
    ahead: Duration,
    /// Whether expiry ignores the wall clock. In Redis, it does not.
    is_monotonic: bool,
}

impl Store {
    /// The time by which keys expire.
    fn now(&self) -> Instant {
        Instant::now() + if self.is_monotonic { Duration::ZERO } else { self.ahead }
    }

    fn set_if_absent(&mut self, SetIfAbsent { value, client }: SetIfAbsent) -> Answer {
        self.expire();
        if self.lock.is_some() {
            return Answer::No;
        }
        info!("locked by {client}");
        self.lock = Some((value, self.now() + LEASE));
        Answer::Yes
    }

    fn expire(&mut self) {
        if self.lock.as_ref().is_some_and(|(_, end)| *end <= self.now()) {
            info!("free");
            self.lock = None;
        }
    }

    fn set_clock_ahead(&mut self, by: Duration) {
        self.ahead += by;
        self.expire();
    }
}

/// Starts a store, for the first time or after a crash. Returns its state.
fn start(world: &World, node: NodeId) -> Arc<Mutex<Store>> {
    let store = Arc::new(Mutex::new(Store::default()));
    let shared = store.clone();
    let started = world.start(node, STEP, move || {
        info!("free");
        Handlers::new().with(move |ask: SetIfAbsent| shared.lock().set_if_absent(ask))
    });
    started.expect("a store starts immediately");
    store
}

/// Requests the lock from all stores. The client holds the lock if a majority grants it before the lease expires.
/// Otherwise the full algorithm also releases any partial grants, which this example omits.
fn acquire(client: &str, stores: Vec<NodeId>) -> bool {
    info!("requests the lock");
    let (asked, value) = (Instant::now(), rng::next_u64());
    let (answer, answers) = channel::unbounded();
    for (number, store) in stores.into_iter().enumerate() {
        let (answer, client) = (answer.clone(), client.to_owned());
        thread::spawn(move || {
            let said = Peer::simulated(store).call(&SetIfAbsent { value, client });
            // The receiver is dropped once a majority is reached.
            let _ = answer.send((said == Some(Answer::Yes)).then(|| format!("M{number}")));
        });
    }
    let mut agreed = Vec::new();
    for _ in 0..STORES {
        let Ok(said) = answers.recv_timeout(LEASE.saturating_sub(asked.elapsed())) else { break };
        agreed.extend(said);
        if agreed.len() == MAJORITY {
            agreed.sort();
            info!("holds the lock: {}", agreed.join(", "));
            return true;
        }
    }
    info!("fails to acquire the lock");
    false
}

/// C1 acquires the lock from M0, M1 and M2. Then a fault hits M2, and C2 requests the lock.
fn run(world: &World, fault: impl FnOnce(&World, NodeId, Arc<Mutex<Store>>)) -> Outcome {
    let first = world.add_node("C1");
    let nodes: Vec<NodeId> = (0..STORES).map(|number| world.add_node(&format!("M{number}"))).collect();
    let second = world.add_node("C2");
    let stores: Vec<_> = nodes.iter().map(|&node| start(world, node)).collect();
    for client in [first, second] {
        world.start(client, STEP, Handlers::new).expect("a client starts immediately");
    }
    for &node in &nodes[MAJORITY..] {
        world.cut(first, node);
    }
    let ask = |client, name: &'static str| {
        let nodes = nodes.clone();
        world.on(client, STEP, move || acquire(name, nodes)).expect("`acquire` returns")
    };
    let valid_until = world.now() + LEASE;
    let has_first = ask(first, "C1");
    thread::sleep(WORK);
    fault(world, nodes[2], stores[2].clone());
    let has_second = ask(second, "C2");
    let has_first = has_first && world.now() < valid_until;
    thread::sleep(WORK);
    // Only a trace ends with the violation. The table shows the number of holders instead.
    if has_first && has_second && world.is_recording() {
        world.fail("C1 and C2 hold the lock at the same time");
    }
    Outcome { cells: vec![f64::from(has_first) + f64::from(has_second)], series: Vec::new() }
}

/// M2's clock jumps forward by one lease period.
fn clock_jumps(world: &World, node: NodeId, store: Arc<Mutex<Store>>) {
    world.note_network("M2's clock jumps 10 s ahead");
    world.on(node, STEP, move || store.lock().set_clock_ahead(LEASE)).expect("the store is up");
}

/// M2 crashes and restarts without the key.
fn restart(world: &World, node: NodeId, delay: Duration) {
    world.note_network("M2 crashes and loses its state");
    world.crash(node);
    thread::sleep(delay);
    start(world, node);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiment::Program;
    use crate::record::record;

    #[test]
    fn two_clients_hold_the_lock_only_after_an_accident() {
        let no_fault: Program = |world, _| run(world, |_, _, _| ());
        let programs = EXPERIMENT.designs.iter().map(|(_, program)| *program).chain([no_fault]);
        for (program, holders) in programs.zip([2.0, 2.0, 1.0, 1.0, 1.0]) {
            for seed in 1..=50 {
                let row = EXPERIMENT.measure(program, &EXPERIMENT.defaults(), seed).unwrap();
                assert_eq!(row.outcome.unwrap().cells, [holders], "seed {seed}");
                let verdict = record("redlock", program, &EXPERIMENT.defaults(), seed).verdict;
                assert_eq!(verdict.is_some(), holders > 1.0, "seed {seed}");
            }
        }
    }
}
