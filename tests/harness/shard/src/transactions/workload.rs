//! Concurrent coordinators. The seed's profile chooses each call's kind, first key and size; this file adds more keys.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::{Generator, Load, OperationKind, Profile, Step, Workload, rule};
use harness_kv::{History, Invocation};
use labrpc::{NodeId, Purpose, Stream};
use shard_types::transactions::Operation;

use super::script::{append, expect, get, put};
use crate::keys::draw_keys;
use crate::{Busy, Client, ShardCluster};

/// The fraction of gets and appends that run outside a transaction.
const PLAIN: f64 = 0.3;

/// The size in bytes of the largest value if servers take snapshots. No write ever shortens a value.
const SIZE_WITH_SNAPSHOTS: usize = 2_000;

/// A running workload of transactions: see [`ShardCluster::coordinate`].
pub struct Coordinators {
    pub(super) busy: Busy,
    pub(super) clients: Vec<Client>,
    /// The clients that the nemesis has paused.
    pub(super) paused: Vec<NodeId>,
    generator: Calls,
}

enum Call {
    Plain(Invocation),
    Transaction(Vec<Operation>),
}

/// Generates one client's calls.
#[derive(Clone)]
struct Calls {
    client: usize,
    profile: Profile,
    /// The names of the load's keys, followed by the key for unusual sizes.
    keys: Rc<[String]>,
    largest: usize,
    history: Rc<RefCell<History>>,
    /// True if the pending call is the read of a read-modify-write.
    is_updating: bool,
    /// The keys and values that such a read has returned.
    read: Vec<(String, String)>,
}

impl Calls {
    /// An operation on its own. A write is always an append.
    fn invocation(&self, key: &str, kind: OperationKind, size: Option<usize>) -> Invocation {
        let kind = if kind == OperationKind::Get { kind } else { OperationKind::Append };
        let step = Step { kind, key: 0, size: size.map(|size| size.min(self.largest)) };
        self.history.borrow_mut().new_step(self.client, key, step)
    }

    fn element(&self, key: &str, size: Option<usize>) -> String {
        self.invocation(key, OperationKind::Append, size).value().cloned().unwrap_or_default()
    }

    /// Expects all the values that were read, and overwrites some of them. Without read locks, this causes write skew.
    fn update(&mut self, random: &mut Stream) -> Vec<Operation> {
        let read = std::mem::take(&mut self.read);
        let mut operations = Vec::from_iter(read.iter().map(|(key, value)| expect(key, value)));
        let written = read.iter().enumerate().filter(|(place, _)| *place == 0 || random.chance(0.3));
        operations
            .extend(written.map(|(_, (key, value))| put(key, &(value.clone() + &self.element(key, None)))));
        operations
    }
}

impl Generator for Calls {
    type Operation = Call;
    type Output = Vec<String>;

    fn next(&mut self, random: &mut Stream) -> Call {
        if !self.read.is_empty() {
            return Call::Transaction(self.update(random));
        }
        let Step { kind, key, size } = self.profile.next(random);
        let (first, usual) = (&self.keys[key as usize], &self.keys[..self.keys.len() - 1]);
        self.is_updating = kind == OperationKind::Put && usual.contains(first);
        if !self.is_updating && random.chance(PLAIN) {
            return Call::Plain(self.invocation(first, kind, size));
        }
        let mut others = Vec::from_iter(usual.iter().filter(|other| *other != first));
        random.shuffle(&mut others);
        others.truncate([0, 1, 1, 1, 1, 1, 2, 2, 2, 4][random.below(10) as usize]);
        let is_read_only = kind == OperationKind::Get || self.is_updating;
        let mut operations = Vec::new();
        for key in [first].into_iter().chain(others) {
            let writes = !is_read_only && (key == first || random.chance(0.6));
            if writes {
                operations.push(append(key, &self.element(key, size.filter(|_| key == first))));
            }
            if !writes || random.chance(0.2) {
                operations.push(get(&self.invocation(key, OperationKind::Get, None).key));
            }
        }
        random.shuffle(&mut operations);
        Call::Transaction(operations)
    }

    fn completed(&mut self, call: Call, values: Vec<String>) {
        if let (true, Call::Transaction(gets)) = (std::mem::take(&mut self.is_updating), call) {
            self.read = gets.iter().map(|get| get.key().into()).zip(values).collect();
        }
    }

    fn think_time(&self) -> Duration {
        self.profile.think_time()
    }

    fn pause(&mut self, random: &mut Stream) -> Duration {
        if self.read.is_empty() { self.profile.pause(random) } else { Duration::ZERO }
    }
}

impl ShardCluster {
    /// Starts `count` clients, which run the seed's profile of `load` for about `span`, until
    /// [`ShardCluster::stop_coordinators`]. The load's puts are read-modify-write transactions.
    pub fn coordinate(&self, count: usize, load: Load, span: Duration) -> Coordinators {
        let mut random = self.world.stream(Purpose::Workload, self.random().next_u64());
        let generator = Calls {
            client: 0,
            profile: Profile::draw(&self.call_log.context, &mut random, load, span),
            keys: draw_keys(&mut random, load.keys as usize, load.keys > 2 && self.seed() / 2 % 2 == 1)
                .into(),
            largest: if self.has_limits() { SIZE_WITH_SNAPSHOTS } else { usize::MAX },
            history: self.history.clone(),
            is_updating: false,
            read: Vec::new(),
        };
        let clients = self.new_clients(count);
        let mut coordinators =
            Coordinators { busy: Workload::default(), clients, paused: Vec::new(), generator };
        (0..count).for_each(|place| self.start_coordinator(&mut coordinators, place));
        coordinators
    }

    pub(super) fn start_coordinator(&self, coordinators: &mut Coordinators, place: usize) {
        let client = coordinators.clients[place].clone();
        let generator = Calls { client: client.number, ..coordinators.generator.clone() };
        let driver = coordinators.busy.driver(self.world.stream(Purpose::Workload, self.random().next_u64()));
        coordinators.busy.clients.push(self.begin(
            client.node,
            "work",
            rule::TRANSACTION_RETURNS,
            move || {
                driver.run(generator, |call| match call {
                    Call::Plain(operation) => Vec::from_iter(client.perform(operation).0),
                    Call::Transaction(operations) => client.transact(operations).unwrap_or_default(),
                });
                Duration::ZERO
            },
        ));
    }

    /// Ends the faults of the clients, and waits for each to finish its current call.
    pub fn stop_coordinators(&self, mut coordinators: Coordinators) {
        coordinators.paused.drain(..).for_each(|node| self.world.resume(node));
        coordinators.clients.iter().for_each(|client| self.world.forget_crashes(client.node));
        self.stop_work(coordinators.busy);
    }
}
