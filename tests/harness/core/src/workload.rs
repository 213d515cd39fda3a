//! Workloads: concurrent clients, each of which runs one generated operation after another.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{Stream, thread};

use crate::task::Task;

/// Generates the operations of one client.
pub trait Generator {
    /// An operation.
    type Operation;
    /// What an operation returns.
    type Output;

    /// Generates the next operation.
    fn next(&mut self, random: &mut Stream) -> Self::Operation;

    /// Receives the result of an operation, for generators whose next operation depends on it.
    fn completed(&mut self, _operation: Self::Operation, _output: Self::Output) {}

    /// The mean pause between two operations, in virtual time.
    fn think_time(&self) -> Duration;

    /// Generates the pause before the next operation.
    fn pause(&mut self, random: &mut Stream) -> Duration {
        random.duration(&(Duration::ZERO..self.think_time() * 2))
    }
}

/// A running workload. Each client's task returns a `T`, and is described by a `C`.
pub struct Workload<T = (), C = ()> {
    is_stopped: Rc<Cell<bool>>,
    /// The clients' tasks, each of which runs a [`Driver`].
    pub clients: Vec<Task<T, C>>,
}

impl<T, C> Default for Workload<T, C> {
    fn default() -> Workload<T, C> {
        Workload { is_stopped: Rc::default(), clients: Vec::new() }
    }
}

impl<T, C> Workload<T, C> {
    /// Creates a driver for another client, whose operations and pauses are generated from `random`.
    pub fn driver(&self, random: Stream) -> Driver {
        Driver { is_stopped: self.is_stopped.clone(), random }
    }

    /// Stops the workload. Each client finishes its current operation but does not start another.
    pub fn stop(&self) {
        self.is_stopped.set(true);
    }

    /// True until every client has stopped or crashed.
    pub fn is_running(&self) -> bool {
        self.clients.iter().any(Task::is_running)
    }
}

/// Drives one client of a [`Workload`].
pub struct Driver {
    is_stopped: Rc<Cell<bool>>,
    random: Stream,
}

impl Driver {
    /// Runs operations on the current thread until the workload is stopped.
    pub fn run<G: Generator>(
        mut self,
        mut generator: G,
        mut perform: impl FnMut(&G::Operation) -> G::Output,
    ) {
        while !self.is_stopped.get() {
            let operation = generator.next(&mut self.random);
            let output = perform(&operation);
            generator.completed(operation, output);
            thread::sleep(generator.pause(&mut self.random));
        }
    }
}

/// A random mix of reads and writes on a set of keys.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The number of keys.
    pub keys: u64,
    /// The fraction of operations that are gets.
    pub gets: f64,
    /// The fraction of writes that are puts; the rest are appends.
    pub puts: f64,
    /// A client's mean pause between operations, in virtual time.
    pub rest: Duration,
}

/// An operation of a [`Load`]. The lab decides what it means, and which value it writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The kind of operation.
    pub kind: OperationKind,
    /// The zero-based index of its key.
    pub key: u64,
}

/// The kinds of operation in a [`Load`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// Reads a value.
    Get,
    /// Replaces a value.
    Put,
    /// Extends a value.
    Append,
}

impl Default for Load {
    fn default() -> Load {
        Load { keys: 3, gets: 0.4, puts: 0.15, rest: Duration::from_millis(30) }
    }
}

impl Load {
    /// Picks a random number of clients, from 1 to 12, and their load: about 10 to 300 operations per second in
    /// total.
    pub fn draw(random: &mut Stream) -> (usize, Load) {
        let clients = random.range(1..13);
        let share = |random: &mut Stream| random.range(1..10) as f64 / 10.0;
        let (gets, puts) = (share(random), share(random) / 2.0);
        // A put overwrites the evidence of a corrupt value, so some runs have no puts. Those runs use more keys to
        // keep values short.
        let (puts, keys, quickest) =
            if random.chance(0.5) { (0.0, 16, 12) } else { (puts, 1 << random.below(5), 3) };
        let interval = Duration::from_millis((3 << random.below(6)).max(quickest));
        (clients as usize, Load { keys, gets, puts, rest: interval * clients as u32 })
    }
}

impl Generator for Load {
    type Operation = Operation;
    type Output = ();

    fn next(&mut self, random: &mut Stream) -> Operation {
        let kind = if random.chance(self.gets) {
            OperationKind::Get
        } else if random.chance(self.puts) {
            OperationKind::Put
        } else {
            OperationKind::Append
        };
        Operation { kind, key: random.below(self.keys) }
    }

    fn think_time(&self) -> Duration {
        self.rest
    }
}
