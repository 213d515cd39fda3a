//! Keys with swap operations: engine B's model for them, and swap-specific proofs.
//!
//! Read `dispatch.rs` and `search/model.rs` first.

use crate::dispatch::Objects;
use crate::history::{KvHistory, KvInput, OpId};
use crate::key_history::{KeyHistory, Op};
use crate::proof::Proof;
use crate::search::{Model, Operation};

/// The keys in a history that contains swaps.
#[derive(Clone)]
pub(crate) struct Swaps<'a> {
    history: &'a KvHistory,
    model: SwapModel<'a>,
}

/// A single key in a store that supports puts, appends and swaps.
#[derive(Clone)]
pub(crate) struct SwapModel<'a> {
    /// False if there are no appends. Each value then comes from a single write, which speeds up the search.
    has_appends: bool,
    /// All values observed by gets and swaps, sorted. The model merges unobserved values into one state; if this is
    /// `None`, it keeps all values distinct.
    found: Option<Vec<&'a str>>,
}

/// An operation on a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SwapInput<'a> {
    Get,
    Put(&'a str),
    Append(&'a str),
    /// A swap with the expected value and the new value. A swap whose comparison failed is modelled as a get.
    Swap(&'a str, &'a str),
}

impl<'a> Swaps<'a> {
    /// Prepares these keys for a check.
    pub(crate) fn new(history: &'a KvHistory, keys: &[&KeyHistory<'a>]) -> Swaps<'a> {
        let ops = || keys.iter().flat_map(|key| &key.ops);
        let mut swaps = Swaps::drawn(history);
        swaps.model.has_appends = ops().any(Op::is_append);
        let mut found: Vec<&str> = ops().filter_map(|op| swaps.found(op)).collect();
        found.sort_unstable();
        swaps.model.found = Some(found);
        swaps
    }

    /// Prepares keys for a diagram, which shows every value.
    pub(crate) fn drawn(history: &'a KvHistory) -> Swaps<'a> {
        Swaps { history, model: SwapModel { has_appends: true, found: None } }
    }
}

/// Attributes a value to a swap if no other operation could have written it.
pub(crate) fn blame(history: &KvHistory, key: &KeyHistory<'_>, proof: Proof) -> Proof {
    let (Proof::NeverWritten { get, .. } | Proof::FutureRead { get, .. }) = proof else { return proof };
    let value = history.found_by(get);
    let response = history.get(get).and_then(|operation| operation.response);
    // The swap reported a failed comparison, so it claims not to have written its value.
    let denies = |id: &OpId| {
        history.expected_by(*id).is_some()
            && history.written_by(*id).is_none()
            && history.get(*id).is_some_and(|swap| {
                swap.input.written().map(String::as_str) == value && Some(swap.invocation) < response
            })
    };
    let swap = key.ops.iter().map(|op| op.id).find(denies);
    swap.map_or(proof, |swap| Proof::DeniedSwap { swap, get })
}

impl<'a> Objects<'a> for Swaps<'a> {
    type Model = SwapModel<'a>;

    fn model(&self) -> SwapModel<'a> {
        self.model.clone()
    }

    fn operation(&self, op: &Op<'a>) -> Operation<SwapInput<'a>, &'a str> {
        let input = match (op.input, self.found(op)) {
            (KvInput::Get, _) => SwapInput::Get,
            (_, Some(expected)) => SwapInput::Swap(expected, op.value),
            (KvInput::Put(()), None) => SwapInput::Put(op.value),
            (KvInput::Append(()), None) => SwapInput::Append(op.value),
        };
        let output = if op.is_write() { "" } else { op.value };
        let (invocation, response) = op.interval();
        Operation { input, invocation, response: response.map(|event| (event, output)) }
    }

    fn makes(&self, read: &str, written: &str) -> bool {
        read == written || self.model.has_appends && !written.is_empty() && read.ends_with(written)
    }

    fn found(&self, op: &Op<'a>) -> Option<&'a str> {
        if op.is_cas { self.history.expected_by(op.id) } else { (!op.is_write()).then_some(op.value) }
    }
}

impl SwapModel<'_> {
    /// Returns true if `state` may become `value` without a write that replaces it.
    fn may_grow(&self, state: &str, value: &str) -> bool {
        if self.has_appends { value.starts_with(state) } else { value == state }
    }

    /// Maps a value to a state, merging unobserved values. Otherwise a search might append forever.
    fn state(&self, value: &str) -> Option<Box<str>> {
        let is_beginning = |found: &Vec<&str>| {
            let first = found.partition_point(|known| *known < value);
            found.get(first).is_some_and(|known| known.starts_with(value))
        };
        self.found.as_ref().is_none_or(is_beginning).then(|| value.into())
    }
}

impl<'a> SwapInput<'a> {
    /// The value that a key must have for this operation to return `output`, or `None` if any value is acceptable.
    fn needs(self, output: &'a str) -> Option<&'a str> {
        match self {
            SwapInput::Get => Some(output),
            SwapInput::Swap(expected, _) => Some(expected),
            SwapInput::Put(_) | SwapInput::Append(_) => None,
        }
    }
}

impl<'a> Model for SwapModel<'a> {
    /// The value; `None` if it is not a prefix of any observed value.
    type State = Option<Box<str>>;
    type Input = SwapInput<'a>;
    /// Gets return the value; all other operations return the empty string.
    type Output = &'a str;

    fn initial(&self) -> Option<Box<str>> {
        self.state("")
    }

    fn step(
        &self,
        state: &Option<Box<str>>,
        input: &SwapInput<'a>,
        output: Option<&&'a str>,
    ) -> Option<Option<Box<str>>> {
        let is = |value: &str| state.as_deref() == Some(value);
        match *input {
            SwapInput::Get => output.is_none_or(|value| is(value)).then(|| state.clone()),
            SwapInput::Put(new) => Some(self.state(new)),
            SwapInput::Append(more) => {
                Some(state.as_ref().and_then(|state| self.state(&[state, more].concat())))
            }
            SwapInput::Swap(expected, new) => is(expected).then(|| self.state(new)),
        }
    }

    /// A swap that replaces a value with itself changes nothing in the only state that allows it.
    fn is_read(&self, input: &SwapInput<'a>) -> bool {
        match input {
            SwapInput::Get => true,
            SwapInput::Swap(expected, new) => expected == new,
            SwapInput::Put(_) | SwapInput::Append(_) => false,
        }
    }

    fn state_after(&self, input: &SwapInput<'a>, output: Option<&&'a str>) -> Option<Option<Box<str>>> {
        match *input {
            SwapInput::Get => output.map(|value| Some((*value).into())),
            SwapInput::Put(new) | SwapInput::Swap(_, new) => Some(self.state(new)),
            SwapInput::Append(_) => None,
        }
    }

    fn always_succeeds(&self, input: &SwapInput<'a>) -> bool {
        matches!(input, SwapInput::Put(_) | SwapInput::Append(_))
    }

    fn may_follow(&self, state: &Option<Box<str>>, input: &SwapInput<'a>, output: &&'a str) -> bool {
        let may_become = |value| state.as_ref().is_some_and(|state| self.may_grow(state, value));
        input.needs(output).is_none_or(may_become)
    }

    fn may_start(&self, write: &SwapInput<'a>, input: &SwapInput<'a>, output: &&'a str) -> bool {
        match write {
            SwapInput::Get | SwapInput::Append(_) => false,
            SwapInput::Put(new) | SwapInput::Swap(_, new) => {
                input.needs(output).is_none_or(|value| self.may_grow(new, value))
            }
        }
    }

    fn writes_overwrite(&self) -> bool {
        true
    }

    fn size(&self, state: &Option<Box<str>>) -> usize {
        size_of_val(state) + state.as_ref().map_or(0, |value| value.len())
    }
}
