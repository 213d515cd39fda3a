//! Checks the history of a key-value store.
//!
//! Read `history.rs` first, then `dispatch.rs`.

use crate::dispatch::{Objects, judge};
use crate::history::{KvHistory, KvInput, KvOperation, KvOutcome, OpId};
use crate::key_history::{KeyHistory, NEVER, Op, split_by_key};
use crate::proof::{Anomaly, Proof};
use crate::search::{KvModel, Operation};
use crate::swaps::{Swaps, blame};
use crate::verdict::{Limits, Verdict};

/// The verdict on a [`KvHistory`].
pub type KvVerdict = Verdict<KvWitness>;

/// Operations that prove a key-value history illegal, and the anomaly they exhibit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KvWitness {
    /// The key that the operations access.
    pub key: String,
    /// The kind of violation.
    pub anomaly: Anomaly,
    /// The operations, in invocation order. Usually there are two to four, or one if its value alone proves the
    /// violation. No ordering of them explains what clients observed, regardless of what the other operations did
    /// between their invocations and responses.
    pub operations: Vec<OpId>,
    /// The full proof, for the report.
    pub(crate) proof: Proof,
}

/// Checks a history within the default [`Limits`].
///
/// Keys with unique written values are always decided quickly, regardless of history length and concurrency. Values
/// are unique if none is empty, written twice, or a prefix of another; prefixes matter only on keys with appends. The
/// search interleaves all other keys, so that a hard key does not hide a violation on another.
///
/// ```
/// use labcheck::{Anomaly, KvHistory, KvInput, check_kv, report_kv};
///
/// let mut history = KvHistory::new();
/// let write = history.invoke(1, "x", KvInput::Append("a;".into()));
/// history.ok(write, None);
/// let read = history.invoke(2, "x", KvInput::Get);
/// history.ok(read, Some("a;a;".into()));
///
/// let verdict = check_kv(&history);
/// assert_eq!(verdict.witness().map(|witness| witness.anomaly), Some(Anomaly::DuplicateAppend));
/// println!("{}", report_kv(&history, &verdict));
/// ```
pub fn check_kv(history: &KvHistory) -> KvVerdict {
    check_kv_within(history, Limits::default())
}

/// Like [`check_kv`], but with the given limits.
pub fn check_kv_within(history: &KvHistory, limits: Limits) -> KvVerdict {
    let keys = split(history);
    let (swapped, others): (Vec<_>, Vec<_>) = keys.iter().partition(|(_, key)| key.has_swaps());
    let witness = |(name, key): &(&str, KeyHistory<'_>), proof| {
        let proof = blame(history, key, proof);
        let (anomaly, operations) = (proof.anomaly(), proof.operations());
        KvWitness { key: (*name).to_owned(), anomaly, operations, proof }
    };
    let verdict =
        judge(&histories(&others), &Store, limits).map(|(index, proof)| witness(others[index], proof));
    if swapped.is_empty() || verdict.is_illegal() {
        return verdict;
    }
    let histories = histories(&swapped);
    let swaps = Swaps::new(history, &histories);
    let of_swapped = judge(&histories, &swaps, limits).map(|(index, proof)| witness(swapped[index], proof));
    if of_swapped.is_linearizable() { verdict } else { of_swapped }
}

impl KvWitness {
    /// The headline of the report, such as `STALE READ`. It is the name of the anomaly, unless that would claim more than
    /// this witness proves.
    pub fn name(&self) -> &'static str {
        self.proof.name()
    }

    /// Says in a clause what this witness proves, such as `an append took effect more than once`.
    pub fn summary(&self) -> &'static str {
        self.proof.summary()
    }

    /// Returns the offending operation, if the anomaly identifies one: the stale read or the lost write.
    pub fn culprit(&self) -> Option<OpId> {
        self.proof.culprit()
    }
}

/// Partitions a history by key, in order of first use.
pub(crate) fn split(history: &KvHistory) -> Vec<(&str, KeyHistory<'_>)> {
    let operations = history.operations().enumerate();
    let operations =
        operations.map(|(index, operation)| (&*operation.key, relevant(history, operation, OpId::at(index))));
    split_by_key(operations, history.events() as usize)
}

fn histories<'k, 'a>(keys: &[&'k (&'a str, KeyHistory<'a>)]) -> Vec<&'k KeyHistory<'a>> {
    keys.iter().map(|(_, key)| key).collect()
}

/// Checks all or part of a single key's history.
pub(crate) fn judge_key<'a>(
    history: &'a KvHistory,
    key: &KeyHistory<'a>,
    limits: Limits,
) -> Verdict<(usize, Proof)> {
    match key.has_swaps() {
        true => judge(&[key], &Swaps::new(history, &[key]), limits),
        false => judge(&[key], &Store, limits),
    }
}

/// Returns an operation if it can affect the verdict. Failed operations and gets without a response have no effect.
fn relevant<'a>(history: &'a KvHistory, operation: &'a KvOperation, id: OpId) -> Option<Op<'a>> {
    let response = match (&operation.outcome, operation.response) {
        (KvOutcome::Failed, _) => return None,
        (KvOutcome::Ok(_), Some(event)) => event as u32,
        _ => NEVER,
    };
    let (input, value) = match history.written_by(id) {
        Some(written) => (operation.input.with(()), written),
        None => (KvInput::Get, history.found_by(id)?),
    };
    let is_cas = input != KvInput::Get && history.expected_by(id).is_some();
    Some(Op { input, is_cas, value, invocation: operation.invocation as u32, response, id })
}

/// The keys of a key-value store.
pub(crate) struct Store;

impl<'a> Objects<'a> for Store {
    type Model = KvModel<'a>;

    fn model(&self) -> KvModel<'a> {
        KvModel::default()
    }

    fn operation(&self, op: &Op<'a>) -> Operation<KvInput<&'a str>, &'a str> {
        let output = if op.is_write() { "" } else { op.value };
        let (invocation, response) = op.interval();
        Operation {
            input: op.input.with(op.value),
            invocation,
            response: response.map(|event| (event, output)),
        }
    }

    fn makes(&self, read: &str, written: &str) -> bool {
        !written.is_empty() && read.ends_with(written) || read == written
    }
}
