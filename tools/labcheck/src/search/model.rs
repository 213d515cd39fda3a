//! The trait that describes an object to engine B.
//!
//! Read this file first, then `models.rs` for two examples, then `engine.rs`.

use std::fmt::Debug;
use std::hash::Hash;

/// The sequential specification of a deterministic object: its initial state and its transitions.
///
/// Only [`initial`](Model::initial) and [`step`](Model::step) are required. The other methods let the search prune
/// branches; without them, it reaches the same verdicts but takes longer.
///
/// ```
/// use labcheck::{Limits, Model, Operation, check_model};
///
/// /// A counter that issues consecutive numbers, starting at 1.
/// struct Tickets;
///
/// impl Model for Tickets {
///     type State = u64;
///     type Input = ();
///     type Output = u64;
///
///     fn initial(&self) -> u64 {
///         0
///     }
///
///     fn step(&self, last: &u64, _: &(), ticket: Option<&u64>) -> Option<u64> {
///         let next = last + 1;
///         ticket.is_none_or(|ticket| *ticket == next).then_some(next)
///     }
/// }
///
/// let draw = |invocation, response, ticket| Operation {
///     input: (),
///     invocation,
///     response: Some((response, ticket)),
/// };
/// // Concurrent operations may take effect in either order.
/// let history = [draw(0, 3, 2), draw(1, 2, 1)];
/// assert!(check_model(&history, &Tickets, Limits::default()).is_linearizable());
/// // Here the second was invoked after the first completed.
/// let history = [draw(0, 1, 2), draw(2, 3, 1)];
/// assert!(check_model(&history, &Tickets, Limits::default()).is_illegal());
/// ```
pub trait Model {
    /// The state of the object.
    type State: Clone + Eq + Hash;
    /// A client request.
    type Input: Eq + Hash + Debug;
    /// The result returned to the client.
    type Output: Eq + Hash + Debug;

    /// Returns the state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the state after an operation, or `None` if it cannot return `output` in this state.
    ///
    /// If `output` is `None`, the outcome is unknown: return the next state as long as the operation is allowed in
    /// this state.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State>;

    /// Returns true if this operation leaves every state unchanged.
    ///
    /// Leaving only some states unchanged is not enough: a write of the current value is not a read.
    fn is_read(&self, input: &Self::Input) -> bool {
        let _ = input;
        false
    }

    /// Returns the state after an operation if that state is independent of the previous one. For a register, this is
    /// the value written or read.
    ///
    /// Without this method, the proof that a history is illegal may contain more operations than necessary.
    fn state_after(&self, input: &Self::Input, output: Option<&Self::Output>) -> Option<Self::State> {
        let _ = (input, output);
        None
    }

    /// Returns true if an operation may still return `output` after `state`, with no intervening operation for which
    /// [`may_start`](Model::may_start) holds.
    fn may_follow(&self, state: &Self::State, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (state, input, output);
        true
    }

    /// Returns true if `write`, which is not a read, may lead to a state in which an operation returns `output`, even
    /// if [`may_follow`](Model::may_follow) does not hold for the state before the write.
    fn may_start(&self, write: &Self::Input, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (write, input, output);
        true
    }

    /// Returns true if `read` may still return `output` after `write` in `state`, with no intervening operation for
    /// which [`may_start`](Model::may_start) holds. The search calls this before it computes the state after `write`.
    fn may_lead(
        &self,
        state: &Self::State,
        write: &Self::Input,
        read: &Self::Input,
        output: &Self::Output,
    ) -> bool {
        let _ = (state, write, read, output);
        true
    }

    /// Returns true if this write is valid in every state, regardless of its output.
    fn always_succeeds(&self, input: &Self::Input) -> bool {
        let _ = input;
        false
    }

    /// Returns true if some of these writes, each used any number of times, may lead to a state in which
    /// `read` returns `output`. The sequence starts from `state` or, if that is `None`, with a write for which
    /// [`may_start`](Model::may_start) holds.
    ///
    /// The search calls this only if [`may_follow`](Model::may_follow) or [`may_start`](Model::may_start) holds.
    fn may_build(
        &self,
        state: Option<&Self::State>,
        writes: &[&Self::Input],
        read: &Self::Input,
        output: &Self::Output,
    ) -> bool {
        let _ = (state, writes, read, output);
        true
    }

    /// Returns true if an operation for which [`may_start`](Model::may_start) holds replaces the state completely, so
    /// that operations that depend on the previous state can no longer follow.
    fn writes_overwrite(&self) -> bool {
        false
    }

    /// Estimates the size of a state, in bytes.
    fn size(&self, state: &Self::State) -> usize {
        size_of_val(state)
    }
}

/// An operation on an object.
///
/// All invocations and responses are timestamped by the same clock. Two operations are concurrent unless one's
/// response has a lower timestamp than the other's invocation. Omit operations that are known not to have taken
/// effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<I, O> {
    /// The request.
    pub input: I,
    /// The invocation time.
    pub invocation: u64,
    /// The response time and the result. A response time earlier than the invocation is clamped to the invocation.
    ///
    /// `None` if the outcome is unknown: the operation may have taken effect at any time since its invocation, may
    /// still do so, or may never do so.
    pub response: Option<(u64, O)>,
}
