//! Compare-and-swap workloads.
//!
//! Checking a key with swaps requires a search, so these workloads use few clients and few such keys.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use harness_core::{Generator, Load, OperationKind, Profile};
use kv_types::SwapArgs;
use labcheck::KvInput;
use labrpc::{Request, Stream};

use super::{Client, KvCluster, Pending};
use crate::history::{History, Invocation};
use crate::keys::draw_keys;

/// The counter's key.
const COUNTER: &str = "count";

/// The number of keys that the workload swaps. It only reads and appends to as many others.
const KEYS: u64 = 2;

/// Repeatedly increments a counter: reads it, then tries to swap in the next value until a swap succeeds.
struct Increments {
    client: usize,
    history: Rc<RefCell<History>>,
    /// The last value seen; `None` at the start of each increment.
    seen: Option<String>,
    /// The number of successful increments across all clients.
    successes: Rc<Cell<u64>>,
}

impl Generator for Increments {
    type Operation = Invocation;
    type Output = Option<String>;

    fn next(&mut self, _: &mut Stream) -> Invocation {
        let (client, mut history) = (self.client, self.history.borrow_mut());
        match &self.seen {
            None => history.new_operation(client, COUNTER, KvInput::Get),
            // Including the client's name keeps values distinct when two clients increment the same count.
            Some(seen) => {
                history.new_swap(client, COUNTER, seen, &format!("{} by C{client}", count_in(seen) + 1))
            }
        }
    }

    fn completed(&mut self, operation: Invocation, value: Option<String>) {
        let is_added = operation.expected.is_some() && value == operation.expected;
        self.successes.set(self.successes.get() + u64::from(is_added));
        self.seen = value.filter(|_| !is_added);
    }

    fn think_time(&self) -> Duration {
        Duration::from_millis(10)
    }
}

/// Parses the count from a counter value.
fn count_in(value: &str) -> u64 {
    value.split(' ').next().and_then(|count| count.parse().ok()).unwrap_or_default()
}

/// Follows a profile, but turns most of its puts into swaps, as if acquiring and releasing locks. Appends have their own
/// keys.
struct Swaps {
    client: usize,
    profile: Profile,
    /// The keys that are swapped, followed by the key for unusual sizes.
    keys: Rc<[String]>,
    history: Rc<RefCell<History>>,
    /// The last value that the client saw for each key.
    known: BTreeMap<String, String>,
    /// The last value that any client saw for the key for unusual sizes, which a single client rarely uses twice.
    known_sized: Rc<RefCell<String>>,
}

impl Generator for Swaps {
    type Operation = Invocation;
    type Output = Option<String>;

    fn next(&mut self, random: &mut Stream) -> Invocation {
        let (client, step) = (self.client, self.profile.next(random));
        let (key, mut history) = (&self.keys[step.key as usize], self.history.borrow_mut());
        match step.kind {
            OperationKind::Put if step.key == KEYS && step.size.is_some() => {
                let expected = Some(self.known_sized.borrow().clone());
                Invocation { expected, ..history.new_step(client, key, step) }
            }
            _ if step.key == KEYS => history.new_step(client, key, step),
            OperationKind::Put if random.chance(0.875) => {
                let known = self.known.get(key).map_or("", String::as_str);
                // The empty value keeps recurring, so a swap that is executed late can still match it.
                let new = if known.is_empty() { history.new_value(client) } else { String::new() };
                history.new_swap(client, key, known, &new)
            }
            OperationKind::Put => history.new_step(client, key, step),
            OperationKind::Get if random.chance(0.6) => history.new_step(client, key, step),
            OperationKind::Get | OperationKind::Append => {
                history.new_step(client, &format!("a{}", step.key), step)
            }
        }
    }

    fn completed(&mut self, operation: Invocation, value: Option<String>) {
        let Invocation { key, input, expected, .. } = operation;
        let value = match input {
            KvInput::Put(new) if value == expected => new,
            _ => value.unwrap_or_default(),
        };
        if key == self.keys[KEYS as usize] {
            self.known_sized.replace(value);
        } else {
            self.known.insert(key, value);
        }
    }

    fn think_time(&self) -> Duration {
        self.profile.think_time()
    }

    fn pause(&mut self, random: &mut Stream) -> Duration {
        self.profile.pause(random)
    }
}

impl KvCluster {
    /// Runs clients that increment a counter for `span` over an unreliable network. The final count must equal the
    /// number of successful swaps.
    pub fn count_up(&mut self, clients: usize, span: Duration) {
        let clients = self.new_clients(clients);
        let successes = Rc::new(Cell::new(0));
        self.servers.make_unreliable();
        let workload = self.work_with(&clients, |client, history| Increments {
            client,
            history,
            seen: None,
            successes: successes.clone(),
        });
        self.servers.sleep(span);
        self.heal();
        self.stop_work(&workload);
        let (count, successes) = (count_in(&self.get(clients[0], COUNTER)), successes.get());
        if count != successes {
            self.explain(format!(
                "This test increments a counter with get and swap. The counter is {count}, but\n\
                 {successes} increments succeeded."
            ));
        }
    }

    /// Runs a storm of `count` faults over `span` against the servers, network and clients, under a swap workload.
    /// Some clients crash along the way. Afterwards, each server that recovered from a fault is made leader in turn
    /// and every key is read from it.
    pub fn storm_over_swaps(&mut self, span: Duration, count: usize) {
        let random = self.servers.faults();
        let clients = random.range(1..6) as usize;
        let rest = Duration::from_millis(12 << random.below(4)) * clients as u32;
        let profile = self.draw_profile(Load { keys: KEYS, gets: 0.25, puts: 0.87, rest }, span);
        let (keys, known_sized) = (draw_keys(self.context(), KEYS), Rc::<RefCell<String>>::default());
        let swaps = |client, history| Swaps {
            client,
            profile: profile.clone(),
            keys: keys.clone(),
            history,
            known: BTreeMap::new(),
            known_sized: known_sized.clone(),
        };
        self.storm_under((span, count), clients, SwapArgs::KIND, swaps);
    }

    /// Invokes a swap of `key` on `client` without waiting.
    pub fn begin_swap(&mut self, client: Client, key: &str, expected: &str, new: &str) -> Pending {
        let operation = self.history.borrow_mut().new_swap(client.0, key, expected, new);
        self.begin_operation(client, operation)
    }
}
