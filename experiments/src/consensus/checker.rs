//! The agreement checker. It knows nothing about the protocols: it only compares what the servers decide.

use std::fmt;
use std::time::Duration;

use labrpc::World;
use serde::{Deserialize, Serialize};

use crate::support::{Shared, shared};

/// A value to agree on. `4.2` is the second value that was created in ballot or epoch 4; ZAB calls this a zxid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Value(pub(super) u64, pub(super) usize);

pub(super) const NO_OP: Value = Value(0, 0);

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == NO_OP { f.write_str("no-op") } else { write!(f, "{}.{}", self.0, self.1) }
    }
}

/// The first report of a slot's value.
#[derive(Clone, Copy)]
pub(super) struct Decision {
    pub(super) value: Value,
    pub(super) time: Duration,
    server: usize,
}

/// Lives outside the servers, so it survives their crashes. No protocol bases a choice on it.
#[derive(Clone)]
pub(super) struct Checker {
    world: World,
    log: Shared<Vec<Decision>>,
    /// The number of slots that each server has decided.
    lengths: Shared<Vec<usize>>,
    events: Shared<Vec<(&'static str, Duration)>>,
}

impl Checker {
    pub(super) fn new(world: &World, servers: usize) -> Checker {
        let lengths = shared(vec![0; servers]);
        Checker { world: world.clone(), log: shared(Vec::new()), lengths, events: shared(Vec::new()) }
    }

    /// Ends the run if the slot already has another value. A server reports its slots in order, and may repeat them.
    pub(super) fn decide(&self, server: usize, slot: usize, value: Value) {
        let mut log = self.log.lock();
        if slot == log.len() {
            log.push(Decision { value, time: self.world.now(), server });
        }
        let Decision { value: first, server: other, .. } = log[slot];
        if value != first {
            tracing::info!("slot {slot} = {value:?}");
            self.world
                .fail(format!("in slot {slot}, S{other} decided {first:?}, but S{server} decided {value:?}"));
        }
        let length = &mut self.lengths.lock()[server];
        *length = (slot + 1).max(*length);
    }

    pub(super) fn decisions(&self) -> Vec<Decision> {
        self.log.lock().clone()
    }

    pub(super) fn all_have_decided(&self, slot: usize) -> bool {
        self.lengths.lock().iter().all(|&length| length > slot)
    }

    /// Counts the decided values that break primary order: each leader's values must form one unbroken sequence
    /// from its first value on, after those of all earlier leaders.
    pub(super) fn out_of_order(&self) -> usize {
        let values =
            self.decisions().into_iter().map(|decision| decision.value).filter(|&value| value != NO_OP);
        let follows =
            |last: Value, next: Value| next == Value(last.0, last.1 + 1) || (next.0 > last.0 && next.1 == 1);
        let mut last = NO_OP;
        values.filter(|&next| !follows(std::mem::replace(&mut last, next), next)).count()
    }

    /// Records `number` events of one kind, for the table.
    pub(super) fn record(&self, kind: &'static str, number: usize) {
        self.events.lock().extend(std::iter::repeat_n((kind, self.world.now()), number));
    }

    /// The number of events of one kind up to `end`.
    pub(super) fn count(&self, kind: &str, end: Duration) -> f64 {
        self.events.lock().iter().filter(|&&(other, time)| other == kind && time <= end).count() as f64
    }
}
