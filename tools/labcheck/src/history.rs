//! The history of a key-value store: each client's operations, their outcomes and their order.
//!
//! Read this file first. The rest of the crate checks what is recorded here.

use std::collections::BTreeMap;
use std::fmt;

/// Records the operations that clients perform on a key-value store.
///
/// Each call to [`invoke`](KvHistory::invoke), [`ok`](KvHistory::ok), [`fail`](KvHistory::fail) or
/// [`unknown`](KvHistory::unknown) records one event. Events are numbered from 0 in recording order. That order alone
/// defines the happens-before relation; no clock is involved. An operation whose outcome is never recorded is treated
/// as having an unknown outcome.
///
/// A client may have several pending operations at a time. They count as concurrent.
///
/// ```
/// use labcheck::{KvHistory, KvInput, check_kv};
///
/// let mut history = KvHistory::new();
/// let write = history.invoke(1, "x", KvInput::Put("new".into()));
/// history.ok(write, None);
/// let read = history.invoke(2, "x", KvInput::Get);
/// history.ok(read, Some("".into()));
/// assert!(check_kv(&history).is_illegal());
/// ```
#[derive(Clone, Debug, Default)]
pub struct KvHistory {
    operations: Vec<KvOperation>,
    /// The value that each swap expects. A swap is a put that takes effect only if the key holds that value.
    expected: BTreeMap<OpId, String>,
    /// The number of events.
    events: u64,
    /// Labels in event order, each with the first event that it applies to.
    stamps: Vec<(u64, String)>,
}

/// Identifies an operation of a [`KvHistory`]. Operations are numbered from 1 in the order of invocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OpId(u32);

/// A request to read or write a key. A key that was never written holds the empty string.
///
/// `V` is the type of values: [`String`] in a history, `&str` in a [`KvModel`](crate::KvModel).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KvInput<V = String> {
    /// Reads the value.
    Get,
    /// Replaces the value.
    Put(V),
    /// Appends to the value.
    Append(V),
}

/// An operation of a [`KvHistory`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KvOperation {
    /// The client that invoked it.
    pub client: u64,
    /// The key that it reads or writes.
    pub key: String,
    /// The request.
    pub input: KvInput,
    /// Its outcome, if known.
    pub outcome: KvOutcome,
    /// The event number of its invocation.
    pub invocation: u64,
    /// The event number of its outcome; `None` while it is pending.
    pub response: Option<u64>,
}

/// The recorded outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KvOutcome {
    /// Nothing has been recorded yet. Treated like [`KvOutcome::Unknown`].
    Open,
    /// It took effect between its invocation and its response. Gets carry the value they returned.
    Ok(Option<String>),
    /// It did not take effect, and never will.
    Failed,
    /// It may have taken effect, may still do so at any later time, or may never do so.
    Unknown,
}

impl KvHistory {
    /// Creates an empty history.
    pub fn new() -> KvHistory {
        KvHistory::default()
    }

    /// Records that `client` invokes an operation on `key`.
    pub fn invoke(&mut self, client: u64, key: &str, input: KvInput) -> OpId {
        let invocation = self.next_event();
        self.operations.push(KvOperation {
            client,
            key: key.to_owned(),
            input,
            outcome: KvOutcome::Open,
            invocation,
            response: None,
        });
        OpId(self.operations.len() as u32)
    }

    /// Records that `client` invokes a swap on `key`: a put of `new` that takes effect only if the value is `expected`.
    ///
    /// The operation completes in either case and returns the value it found.
    ///
    /// ```
    /// use labcheck::{KvHistory, check_kv};
    ///
    /// let mut history = KvHistory::new();
    /// for client in [1, 2] {
    ///     let swap = history.invoke_swap(client, "lock", "", &format!("held by {client}"));
    ///     history.ok(swap, Some("".into()));
    /// }
    /// assert!(check_kv(&history).is_illegal(), "the second swap must observe the first");
    /// ```
    pub fn invoke_swap(&mut self, client: u64, key: &str, expected: &str, new: &str) -> OpId {
        let id = self.invoke(client, key, KvInput::Put(new.to_owned()));
        self.expected.insert(id, expected.to_owned());
        id
    }

    /// Records that an operation succeeded.
    ///
    /// Pass `Some(value)` for a get or a swap. For a missing key, the value is the empty string; `None` is
    /// equivalent. The results of other writes are ignored. Only an operation's first outcome is recorded: later
    /// outcomes are ignored, as are outcomes for an `id` that is not in this history.
    pub fn ok(&mut self, id: OpId, value: Option<String>) {
        let value = match self.get(id).map(|operation| &operation.input) {
            Some(KvInput::Get) => Some(value.unwrap_or_default()),
            _ if self.expected.contains_key(&id) => Some(value.unwrap_or_default()),
            _ => None,
        };
        self.end(id, KvOutcome::Ok(value));
    }

    /// Records that an operation did not take effect, and never will. As with [`ok`](KvHistory::ok), only the
    /// first outcome counts.
    pub fn fail(&mut self, id: OpId) {
        self.end(id, KvOutcome::Failed);
    }

    /// Records that an operation's outcome is indeterminate. As with [`ok`](KvHistory::ok), only the first outcome
    /// counts.
    pub fn unknown(&mut self, id: OpId) {
        self.end(id, KvOutcome::Unknown);
    }

    /// Sets the label (a timestamp such as `1.234 s`) for all subsequent events, until the next call.
    ///
    /// Reports show the label instead of the event's number. Verdicts do not depend on it.
    pub fn stamp(&mut self, time: String) {
        match self.stamps.last_mut() {
            Some((from, label)) if *from == self.events => *label = time,
            Some((_, label)) if *label == time => {}
            _ => self.stamps.push((self.events, time)),
        }
    }

    /// The number of operations.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Returns true if there are no operations.
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    /// Iterates over all operations in invocation order, starting with number 1.
    pub fn operations(&self) -> impl Iterator<Item = &KvOperation> {
        self.operations.iter()
    }

    /// Returns an operation, or `None` if it is not in this history.
    pub fn get(&self, id: OpId) -> Option<&KvOperation> {
        self.operations.get(id.index())
    }

    /// Returns the value that a swap expects; `None` for all other operations.
    pub fn expected_by(&self, id: OpId) -> Option<&str> {
        self.expected.get(&id).map(String::as_str)
    }

    pub(crate) fn has_swaps(&self) -> bool {
        !self.expected.is_empty()
    }

    /// Returns the value that an operation writes; `None` for a get, or for a swap whose comparison failed, which is
    /// equivalent to a get.
    pub(crate) fn written_by(&self, id: OpId) -> Option<&str> {
        let has_found_another = |expected| self.found_by(id).is_some_and(|found| found != expected);
        let is_get = self.expected_by(id).is_some_and(has_found_another);
        self.get(id)?.input.written().filter(|_| !is_get).map(String::as_str)
    }

    /// Returns the value that a get or a swap returned.
    pub(crate) fn found_by(&self, id: OpId) -> Option<&str> {
        match &self.get(id)?.outcome {
            KvOutcome::Ok(found) => found.as_deref(),
            _ => None,
        }
    }

    /// Returns the label of an event, if it has one.
    pub fn stamp_of(&self, event: u64) -> Option<&str> {
        let after = self.stamps.partition_point(|(from, _)| *from <= event);
        let (_, label) = self.stamps.get(after.checked_sub(1)?)?;
        Some(label)
    }

    /// The number of events.
    pub(crate) fn events(&self) -> u64 {
        self.events
    }

    fn end(&mut self, id: OpId, outcome: KvOutcome) {
        let Some(operation) = self.operations.get(id.index()) else { return };
        if operation.outcome == KvOutcome::Open {
            let event = self.next_event();
            let operation = &mut self.operations[id.index()];
            operation.outcome = outcome;
            operation.response = Some(event);
        }
    }

    fn next_event(&mut self) -> u64 {
        self.events += 1;
        self.events - 1
    }
}

impl OpId {
    /// The operation's number, starting at 1.
    pub fn number(self) -> usize {
        self.0 as usize
    }

    /// The ID of the operation at this index of [`KvHistory::operations`].
    pub(crate) fn at(index: usize) -> OpId {
        OpId(index as u32 + 1)
    }

    /// The index in [`KvHistory::operations`].
    pub(crate) fn index(self) -> usize {
        (self.0 as usize).wrapping_sub(1)
    }
}

impl fmt::Display for OpId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "#{}", self.0)
    }
}

impl<V> KvInput<V> {
    /// The value that it writes; `None` for a get.
    pub(crate) fn written(&self) -> Option<&V> {
        match self {
            KvInput::Get => None,
            KvInput::Put(value) | KvInput::Append(value) => Some(value),
        }
    }

    /// Returns this request with a different value to write.
    pub(crate) fn with<W>(&self, value: W) -> KvInput<W> {
        match self {
            KvInput::Get => KvInput::Get,
            KvInput::Put(_) => KvInput::Put(value),
            KvInput::Append(_) => KvInput::Append(value),
        }
    }
}
