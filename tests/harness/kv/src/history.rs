//! The history of a run: the operations of all clients, and what they returned.
//!
//! Events are recorded in the order in which the simulation runs them, so two events at the same virtual time
//! are still ordered. Every written value except the empty one is unique in the run, so the checker can tell from a
//! read's result which writes preceded it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use harness_core::rule::{self, Rule};
use harness_core::{Context, Details, Fact, OpenTrace, OperationKind, Step, Violation};
use labcheck::{
    Anomaly, Background, Explained, KvHistory, KvInput, KvVerdict, KvWitness, OpId, Verdict, check_kv,
    explain_kv, report_kv_observed,
};
use labgrading::Class;
use labrpc::{NodeId, World};

use crate::values::{padded, value_of};

/// The width of the checker's proof, without the report's indentation.
const PROOF_WIDTH: usize = 78;

/// An operation for a client to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invocation {
    /// The client's index.
    pub client: usize,
    /// The key.
    pub key: String,
    /// The kind of operation, with the value to write.
    pub input: KvInput,
    /// The expected value of a swap. A swap is represented as a conditional put.
    pub expected: Option<String>,
}

impl Invocation {
    /// The name of the client's method, such as `get`.
    pub fn name(&self) -> &'static str {
        match (&self.input, &self.expected) {
            (KvInput::Get, _) => "get",
            (KvInput::Put(_), Some(_)) => "swap",
            (KvInput::Put(_), None) => "put",
            (KvInput::Append(_), _) => "append",
        }
    }

    /// The size of the key and the values.
    pub fn bytes(&self) -> usize {
        let value = match &self.input {
            KvInput::Get => "",
            KvInput::Put(value) | KvInput::Append(value) => value,
        };
        self.key.len() + value.len() + self.expected.as_ref().map_or(0, String::len)
    }

    /// The call formatted as source code, without the receiver: `get("k1")`.
    pub fn call(&self) -> String {
        let Invocation { key, input, expected, .. } = self;
        match (input, expected) {
            (KvInput::Get, _) => format!("get({key:?})"),
            (KvInput::Put(new), Some(expected)) => format!("swap({key:?}, {expected:?}, {new:?})"),
            (KvInput::Put(value), None) => format!("put({key:?}, {value:?})"),
            (KvInput::Append(value), _) => format!("append({key:?}, {value:?})"),
        }
    }

    /// The value to write, which identifies the operation's command; `None` for a get, a swap or an empty value.
    pub fn value(&self) -> Option<&String> {
        match &self.input {
            KvInput::Get => None,
            _ if self.expected.is_some() => None,
            KvInput::Put(value) | KvInput::Append(value) => Some(value).filter(|value| !value.is_empty()),
        }
    }

    /// True for an append of the empty string. It changes nothing, so it needs no log entry.
    pub fn is_empty_append(&self) -> bool {
        matches!(&self.input, KvInput::Append(value) if value.is_empty())
    }
}

impl Display for Invocation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "C{} {}", self.client, self.call())
    }
}

/// The history of a run.
pub struct History {
    operations: KvHistory,
    world: World,
    /// The run's events, if the run is being recorded.
    trace: OpenTrace,
    /// See [`History::calls_during`].
    calls: BTreeMap<OpId, (NodeId, Range<u64>)>,
    /// The last operation that each client invoked.
    last: BTreeMap<usize, OpId>,
    /// The pending operations, with their invocation times.
    open: BTreeMap<OpId, (Invocation, Duration)>,
    /// When each operation returned.
    returned: BTreeMap<OpId, Duration>,
    /// All keys, in the order of their first use.
    keys: Vec<String>,
    /// The number of values generated so far, used to make each value unique.
    values: u64,
}

impl History {
    /// An empty history.
    pub fn new(context: &Context) -> Rc<RefCell<History>> {
        Rc::new(RefCell::new(History {
            operations: KvHistory::default(),
            world: context.world().clone(),
            trace: context.trace().clone(),
            calls: BTreeMap::new(),
            last: BTreeMap::new(),
            open: BTreeMap::new(),
            returned: BTreeMap::new(),
            keys: Vec::new(),
            values: 0,
        }))
    }

    /// Creates an operation for a client. The value to write is generated here, and is unique in the run.
    pub fn new_operation(&mut self, client: usize, key: &str, input: KvInput<()>) -> Invocation {
        self.note_key(key);
        let input = match input {
            KvInput::Get => KvInput::Get,
            KvInput::Put(()) => KvInput::Put(self.new_value(client)),
            KvInput::Append(()) => KvInput::Append(self.new_value(client)),
        };
        Invocation { client, key: key.into(), input, expected: None }
    }

    /// Creates the operation of a profile's step, on `key`.
    pub fn new_step(&mut self, client: usize, key: &str, step: Step) -> Invocation {
        let input = match step.kind {
            OperationKind::Get => KvInput::Get,
            OperationKind::Put => KvInput::Put(()),
            OperationKind::Append => KvInput::Append(()),
        };
        let mut operation = self.new_operation(client, key, input);
        if let (KvInput::Put(value) | KvInput::Append(value), Some(size)) = (&mut operation.input, step.size)
        {
            *value = if size == 0 { String::new() } else { padded(value, size) };
        }
        operation
    }

    /// Creates a swap for a client.
    pub fn new_swap(&mut self, client: usize, key: &str, expected: &str, new: &str) -> Invocation {
        self.note_key(key);
        Invocation {
            client,
            key: key.into(),
            input: KvInput::Put(new.into()),
            expected: Some(expected.into()),
        }
    }

    /// A value that is unique in the run.
    pub fn new_value(&mut self, client: usize) -> String {
        self.values += 1;
        value_of(client, self.values)
    }

    /// Adds a key to those that are read at the end of the run.
    pub fn note_key(&mut self, key: &str) {
        if !self.keys.iter().any(|known| known == key) {
            self.keys.push(key.into());
        }
    }

    /// All keys, in the order of their first use.
    pub fn keys(&self) -> Vec<String> {
        self.keys.clone()
    }

    /// Records the invocation of an operation by a client on `node`.
    pub fn invoked(&mut self, operation: &Invocation, node: NodeId, now: Duration) -> OpId {
        let Invocation { client, key, input, expected } = operation.clone();
        self.operations.stamp(stamp(now));
        let id = match (expected, &input) {
            (Some(expected), KvInput::Put(new)) => {
                self.operations.invoke_swap(client as u64, &key, &expected, new)
            }
            _ => self.operations.invoke(client as u64, &key, input),
        };
        self.open.insert(id, (operation.clone(), now));
        self.calls.insert(id, (node, self.world.calls_made() + 1..u64::MAX));
        self.world.note_fact(node, || Fact::Called {
            operation: id.number(),
            key,
            value: operation.value().cloned(),
            text: operation.call(),
        });
        if let (Some(expected), KvInput::Put(new)) = (operation.expected.as_deref(), &operation.input)
            && self.world.is_recording()
        {
            self.trace.lock().mark_operation(node.0 as usize, vec![new.as_str().into(), expected.into()]);
        }
        self.last.insert(client, id);
        id
    }

    /// Records the response to an operation, with `value` for a get or a swap.
    pub fn returned(&mut self, id: OpId, value: Option<String>, now: Duration) {
        self.operations.stamp(stamp(now));
        self.operations.ok(id, value);
        self.open.remove(&id);
        self.returned.insert(id, now);
        if let Some((_, calls)) = self.calls.get_mut(&id) {
            calls.end = self.world.calls_made() + 1;
        }
    }

    /// The pending operations, with their invocation times.
    pub fn open(&self) -> impl Iterator<Item = (OpId, Invocation, Duration)> + '_ {
        self.open.iter().map(|(&id, (operation, begun))| (id, operation.clone(), *begun))
    }

    /// The number of operations that have returned.
    pub fn n_returned(&self) -> usize {
        self.returned.len()
    }

    /// The last operation that a client invoked.
    pub fn last_of(&self, client: usize) -> Option<OpId> {
        self.last.get(&client).copied()
    }

    /// The node on which an operation's client runs, and the range of call IDs issued across all nodes while the
    /// operation was pending.
    pub fn calls_during(&self, id: OpId) -> (NodeId, Range<u64>) {
        self.calls[&id].clone()
    }

    /// The operations, as the checker sees them.
    pub fn operations(&self) -> &KvHistory {
        &self.operations
    }

    /// Records in the trace that an operation returned `value`.
    pub fn show_returned(&self, id: OpId, operation: &Invocation, value: Option<&String>) {
        self.world.note_fact(self.calls[&id].0, || {
            let outcome = value.map_or(" done".into(), |value| format!(" -> {value:?}"));
            Fact::Returned { operation: id.number(), text: format!("{}{outcome}", operation.call()) }
        });
    }

    /// Checks the history. Unless it is linearizable, returns the violation and the key that it concerns.
    pub fn judge(&self) -> Option<(Violation, String)> {
        let verdict = check_kv(&self.operations);
        if self.world.is_recording() {
            self.trace.lock().judged(orders(&self.operations), proof(&verdict));
        }
        let expected = "results that a single copy of the store could have returned";
        match &verdict {
            Verdict::Linearizable => None,
            Verdict::Illegal(witness) => {
                let proof =
                    report_kv_observed(&self.operations, witness, &Background::default(), PROOF_WIDTH);
                let rule = broken_by(witness.anomaly);
                let violation = Violation::new(rule, expected, proof);
                let summary = Some(format!("{}: {}", witness.name(), witness.summary()));
                let violation = violation.with(Details { is_laid_out: true, summary, ..Details::default() });
                Some((Violation { at: self.seen_at(witness), ..violation }, witness.key.clone()))
            }
            // Histories in which all values are unique are decided without a search, except for swaps.
            Verdict::Undecided(why) => {
                let seen = format!("the checker reached no verdict: {why}");
                let violation =
                    Violation::new(rule::LINEARIZABLE.with_class(Class::KitFault), "a verdict", seen);
                Some((violation, String::new()))
            }
        }
    }

    /// The time at which the last operation of the witness returned.
    fn seen_at(&self, witness: &KvWitness) -> Duration {
        let times = witness.operations.iter().filter_map(|id| self.returned.get(id));
        times.max().copied().unwrap_or_default()
    }
}

/// Linearizations of the history, for diagrams.
fn orders(history: &KvHistory) -> Vec<labtrace::Linearization> {
    let order = |explained: Explained| labtrace::Linearization {
        operations: explained.operations.iter().map(|id| id.number()).collect(),
        values: explained.values,
    };
    explain_kv(history).into_iter().map(order).collect()
}

/// The IDs of the operations that prove that a history is not linearizable.
fn proof(verdict: &KvVerdict) -> Vec<usize> {
    let operations = verdict.witness().into_iter().flat_map(|witness| &witness.operations);
    operations.map(|id| id.number()).collect()
}

/// The rule that this anomaly violates.
fn broken_by(anomaly: Anomaly) -> Rule {
    match anomaly {
        Anomaly::DuplicateAppend | Anomaly::ExecutedAgain => rule::EXECUTED_ONCE,
        Anomaly::StaleRead => rule::READS_WHAT_WAS_WRITTEN,
        Anomaly::DeniedSwap | Anomaly::WrongSwap => rule::SWAPS_THE_EXPECTED,
        Anomaly::LostWrite => rule::WRITES_STAY,
        _ => rule::LINEARIZABLE,
    }
}

fn stamp(now: Duration) -> String {
    let ms = (now.as_nanos() + 500_000) / 1_000_000;
    format!("{}.{:03} s", ms / 1_000, ms % 1_000)
}
