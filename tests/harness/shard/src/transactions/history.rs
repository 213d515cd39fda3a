//! The calls of all clients, and their translation for the strict serializability checker.
//!
//! Every write extends a value by a unique element: it is an append, or a put behind an `Expect` of the old value. A
//! value therefore lists its writers in order, as in Elle's list-append workload. A get or an append outside a
//! transaction counts as a transaction of one operation.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::NodeId;
use labtxn::{Status, Transaction};
use shard_types::Write;
use shard_types::transactions::{Mismatch, Operation};

/// What `transact` returns.
pub type Returned = Result<Vec<String>, Mismatch>;

/// One call of a client.
pub(super) struct Record {
    pub(super) node: NodeId,
    pub(super) operations: Vec<Operation>,
    /// The call as source code, if it is a get or an append outside a transaction.
    pub(super) plain: Option<String>,
    pub(super) invoked: Instant,
    pub(super) returned: Option<(Instant, Returned)>,
}

/// When a call began or returned.
#[derive(Clone, Copy)]
pub(super) struct Instant {
    pub(super) at: Duration,
    /// Orders events that have the same virtual time.
    position: u64,
}

#[derive(Default)]
pub(super) struct History {
    pub(super) records: Vec<Record>,
    events: u64,
    /// The index of each node's latest call.
    pub(super) last: BTreeMap<NodeId, usize>,
}

impl History {
    pub(super) fn last_of(&self, node: NodeId) -> Option<(usize, &Record)> {
        self.last.get(&node).map(|&call| (call, &self.records[call]))
    }

    pub(super) fn tick(&mut self, at: Duration) -> Instant {
        self.events += 1;
        Instant { at, position: self.events }
    }
}

impl Record {
    /// The call as source code, followed by its result.
    pub(super) fn text(&self) -> String {
        let call = self.plain.clone().unwrap_or_else(|| format!("transact({:?})", self.operations));
        match &self.returned {
            None => call,
            Some((_, Ok(values))) if values.is_empty() => format!("{call} done"),
            Some((_, Ok(values))) if self.plain.is_some() => format!("{call} -> {:?}", values[0]),
            Some((_, Ok(values))) => format!("{call} -> {values:?}"),
            Some((_, Err(mismatch))) => format!("{call} -> {mismatch:?}"),
        }
    }

    /// The call as the checker sees it. A mismatch is an aborted transaction, and a read of the key that it names.
    pub(super) fn transactions(&self) -> Vec<Transaction> {
        let (invoked, completed) = (self.invoked.position, self.returned.as_ref().map(|(at, _)| at.position));
        let with = |operations, status| Transaction { operations, status, invoked, completed };
        match self.returned.as_ref().map(|(_, result)| result) {
            None => vec![with(self.list_operations(&[]), Status::Unknown)],
            Some(Ok(values)) => vec![with(self.list_operations(values), Status::Committed)],
            Some(Err(mismatch)) => {
                let stored = self.value_before(mismatch).unwrap_or(&mismatch.value);
                vec![
                    with(self.list_operations(&[]), Status::Aborted),
                    with(vec![read(&mismatch.key, stored)], Status::Committed),
                ]
            }
        }
    }

    /// The value of a mismatch without this call's own writes, which each operation sees. `None` if no `Expect` can have
    /// failed on that value.
    pub(super) fn value_before<'a>(&self, mismatch: &'a Mismatch) -> Option<&'a str> {
        let mut before = None;
        let mut own_writes = String::new();
        let mut expected = "";
        for operation in self.operations.iter().filter(|operation| operation.key() == mismatch.key) {
            match operation {
                Operation::Get(_) => {}
                Operation::Expect(_, value) => {
                    expected = value;
                    if *value != mismatch.value {
                        before = mismatch.value.strip_suffix(&own_writes).or(before);
                    }
                }
                Operation::Write(_, Write::Append(element)) => own_writes += element,
                Operation::Write(_, Write::Put(value)) => own_writes += &value[expected.len()..],
            }
        }
        before
    }

    fn list_operations(&self, values: &[String]) -> Vec<labtxn::Operation> {
        let (mut values, mut expected) = (values.iter(), BTreeMap::new());
        let appended = |key: &str, element: &str| {
            (!element.is_empty())
                .then(|| labtxn::Operation::Append { key: key.into(), element: element.into() })
        };
        let converted = self.operations.iter().filter_map(|operation| match operation {
            Operation::Get(key) => values.next().map(|value| read(key, value)),
            Operation::Expect(key, value) => {
                expected.insert(key, value.len());
                Some(read(key, value))
            }
            Operation::Write(key, Write::Append(element)) => appended(key, element),
            Operation::Write(key, Write::Put(value)) => appended(key, &value[expected[key]..]),
        });
        converted.collect()
    }
}

/// A read of a value. Every generated element starts with its only `x`.
fn read(key: &str, value: &str) -> labtxn::Operation {
    let elements = value.as_bytes().chunk_by(|_, next| *next != b'x');
    labtxn::Operation::Read {
        key: key.into(),
        elements: elements.map(|bytes| String::from_utf8_lossy(bytes).into()).collect(),
    }
}
