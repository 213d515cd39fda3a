//! The history of a run: the operations of all clients, and what they returned.
//!
//! Events are recorded in the order in which the simulation runs them, so two events at the same virtual time
//! are still ordered. Every written value except the empty one is unique in the run, so the checker can tell from a
//! read's result which writes preceded it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use harness_core::rule::{self, Rule};
use harness_core::{Context, Details, Fact, OpenTrace, OperationKind, Step, Timeline, Violation};
use labcheck::{
    Anomaly, Background, Explained, KvHistory, KvInput, KvOperation, KvVerdict, KvWitness, OpId, Verdict,
    check_kv, explain_kv,
};
use labgrading::Class;
use labrpc::{NodeId, World};

use crate::report::report;
use crate::values::{padded, value_of};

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

/// The history of a run, with the additional data that reports need.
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
    /// When each operation was invoked, in invocation order.
    invoked: Vec<Duration>,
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
            invoked: Vec::new(),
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
        self.invoked.push(now);
        self.calls.insert(id, (node, self.world.calls_made() + 1..u64::MAX));
        self.world.note_fact(node, || Fact::Called {
            operation: id.number(),
            key,
            value: operation.value().cloned(),
            text: operation.call(),
        });
        if let Some(expected) = operation.expected.as_deref().filter(|_| self.world.is_recording()) {
            let marks = self.written(id).into_iter().chain([expected]).map(Vec::from).collect();
            self.trace.lock().mark_operation(node.0 as usize, marks);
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

    /// Checks the history. Returns `None` if it is linearizable. Otherwise calls `explain` with the witness and the
    /// time at which its last operation returned. `explain` returns what it observed, one fact per line, and the
    /// events that led to the failure. It leaves the cause empty unless the run proves it.
    pub fn judge(
        &self,
        explain: impl FnOnce(&History, &KvWitness, Duration) -> (Option<Background>, Timeline),
    ) -> Option<Violation> {
        let verdict = check_kv(&self.operations);
        if self.world.is_recording() {
            self.trace.lock().judged(orders(&self.operations), proof(&verdict));
        }
        let expected = "results that a single copy of the store could have returned";
        match &verdict {
            Verdict::Linearizable => None,
            Verdict::Illegal(witness) => {
                let end = self.seen_at(witness);
                let (known, timeline) = explain(self, witness, end);
                let report = report(&self.operations, witness, known.as_ref());
                let (rule, what) = broken_by(witness.anomaly);
                let violation = Violation::new(rule, expected, report);
                let summary = Some(format!("{}: {what}", witness.anomaly));
                Some(Violation {
                    at: end,
                    ..violation.with(Details { is_laid_out: true, timeline, summary, ..Details::default() })
                })
            }
            // Histories in which all values are unique are decided without a search, except for swaps.
            Verdict::Undecided(why) => {
                let seen = format!("the checker reached no verdict: {why}");
                Some(Violation::new(rule::LINEARIZABLE.with_class(Class::KitFault), "a verdict", seen))
            }
        }
    }

    /// The time at which the last operation of the witness returned.
    fn seen_at(&self, witness: &KvWitness) -> Duration {
        let times = witness.operations.iter().filter_map(|id| self.returned.get(id));
        times.max().copied().unwrap_or_default()
    }
}

/// Queries for reports.
impl History {
    /// When an operation was invoked.
    pub fn invoked_at(&self, id: OpId) -> Duration {
        self.invoked[id.number() - 1]
    }

    /// All operations, in invocation order.
    pub fn ids(&self) -> impl Iterator<Item = OpId> + '_ {
        self.calls.keys().copied()
    }

    /// The value that a put, an append or a swap writes.
    pub fn written(&self, id: OpId) -> Option<&str> {
        match &self.operations.get(id)?.input {
            KvInput::Get => None,
            KvInput::Put(value) | KvInput::Append(value) => Some(value),
        }
    }

    /// The value written by a put or an append, and the earliest time at which it could have been overwritten.
    pub fn lasting_value(&self, id: OpId) -> Option<(&str, Duration)> {
        let value = self.written(id).filter(|_| self.operations.expected_by(id).is_none())?;
        let write = self.operations.get(id)?;
        let may_overwrite = |other: &KvOperation| {
            other.key == write.key
                && matches!(other.input, KvInput::Put(_))
                && other.response.is_none_or(|response| response > write.invocation)
        };
        let first =
            self.ids().find(|&other| other != id && self.operations.get(other).is_some_and(may_overwrite));
        Some((value, first.map_or(Duration::MAX, |other| self.invoked_at(other))))
    }

    /// Labels an operation with the sequence numbers of its requests: `#7 (seq 1, C2's first operation)`.
    pub fn label(&self, id: OpId, numbers: impl IntoIterator<Item = u64>) -> String {
        let numbers = Vec::from_iter(BTreeSet::from_iter(numbers).iter().map(u64::to_string));
        let client_of = |id| self.operations.get(id).map(|operation| operation.client);
        let is_first = self.ids().find(|&other| client_of(other) == client_of(id)) == Some(id);
        let first = client_of(id).filter(|_| is_first).map(|client| format!(", C{client}'s first operation"));
        match &numbers[..] {
            [] => id.to_string(),
            [low, _, _, .., high] => format!("{id} ({} sequence numbers, {low} to {high})", numbers.len()),
            _ => format!("{id} (seq {}{})", numbers.join(" and "), first.unwrap_or_default()),
        }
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

/// The rule that this anomaly violates, and a short description of it.
fn broken_by(anomaly: Anomaly) -> (Rule, &'static str) {
    match anomaly {
        Anomaly::DuplicateAppend | Anomaly::ExecutedAgain => {
            (rule::EXECUTED_ONCE, "an operation was executed twice")
        }
        Anomaly::StaleRead => {
            (rule::READS_WHAT_WAS_WRITTEN, "a get missed a write that had already completed")
        }
        Anomaly::DeniedSwap => (rule::SWAPS_THE_EXPECTED, "a swap took effect but reported failure"),
        Anomaly::WrongSwap => {
            (rule::SWAPS_THE_EXPECTED, "a swap reported success, but the value did not match")
        }
        Anomaly::LostWrite => (rule::WRITES_STAY, "an acknowledged write was lost"),
        _ => (rule::LINEARIZABLE, "no order of the operations explains their results"),
    }
}

fn stamp(now: Duration) -> String {
    let ms = (now.as_nanos() + 500_000) / 1_000_000;
    format!("{}.{:03} s", ms / 1_000, ms % 1_000)
}
