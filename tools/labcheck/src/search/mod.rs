//! Engine B: a search-based checker for histories of any model.
//!
//! Read `model.rs` first, then `engine.rs`, then `shrink.rs`, which finds the witness.

mod anchors;
mod conflict;
mod engine;
mod longest_orders;
mod lookahead;
mod model;
mod models;
mod shrink;
mod states;
mod sweep;
mod timeline;
mod visited;

pub(crate) use longest_orders::longest_orders;
pub use model::{Model, Operation};
pub use models::{KvModel, RegisterInput, RegisterModel};

use crate::certify::certify;
use crate::verdict::{Limits, Undecided, Verdict};
use engine::{Progress, Search, SearchOp};

/// Operations of an illegal history that contradict each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// Their indices in the history, in ascending order. No ordering explains them, even if every other write may
    /// take effect any number of times (including zero) between its invocation and its response, and every other read
    /// may return anything.
    ///
    /// Usually there are two. If a small proof takes too long to find, this lists all operations up to the offending
    /// one.
    pub operations: Vec<usize>,
}

/// Decides whether the history of an object is linearizable.
///
/// The order of the slice does not matter. If a history involves several independent objects, check each separately:
/// the whole history is linearizable if every part is.
///
/// See [`Model`] for an example.
pub fn check_model<M: Model>(
    history: &[Operation<M::Input, M::Output>],
    model: &M,
    limits: Limits,
) -> Verdict<Witness> {
    check_in_turn(&[history], model, limits).map(|(_, witness)| witness)
}

/// Checks several histories round-robin, with a larger step budget in each round, so that a hard history does not
/// hide a violation in another.
///
/// Stops at the first illegal history and returns its index with the witness.
pub(crate) fn check_in_turn<M: Model>(
    histories: &[&[Operation<M::Input, M::Output>]],
    model: &M,
    limits: Limits,
) -> Verdict<(usize, Witness)> {
    let mut open: Vec<_> = histories.iter().map(|history| Check::new(history, model)).enumerate().collect();
    let (mut spent, mut slice) = (0, FIRST_SLICE);
    let mut undecided = None;
    while !open.is_empty() {
        let mut still_open = Vec::new();
        for (number, mut check) in open {
            let before = check.search.steps;
            let verdict = check.proceed(slice.min(limits.steps - spent), limits.bytes);
            spent += check.search.steps - before;
            match verdict {
                Some(Verdict::Linearizable) => {}
                Some(Verdict::Illegal(witness)) => return Verdict::Illegal(Box::new((number, *witness))),
                Some(Verdict::Undecided(reason)) => undecided = Some(reason),
                None if spent >= limits.steps => undecided = Some(Undecided::LimitReached { steps: spent }),
                None => still_open.push((number, check)),
            }
        }
        open = still_open;
        slice = (slice * 2).min(LAST_SLICE);
    }
    undecided.map_or(Verdict::Linearizable, Verdict::Undecided)
}

/// The step budgets of a search's first and longest time slices. Memory is measured between slices.
const FIRST_SLICE: u64 = 1 << 10;
const LAST_SLICE: u64 = 1 << 15;

/// A check that can be paused and resumed.
struct Check<'a, M: Model> {
    model: &'a M,
    ops: Vec<SearchOp<'a, M>>,
    /// The index of each operation in the history.
    indices: Vec<usize>,
    search: Search<'a, M>,
}

impl<'a, M: Model> Check<'a, M> {
    fn new(history: &'a [Operation<M::Input, M::Output>], model: &'a M) -> Check<'a, M> {
        let (mut ops, mut indices) = (Vec::new(), Vec::new());
        for (index, Operation { input, invocation, response }) in history.iter().enumerate() {
            // A read without a response provides no information.
            if response.is_some() || !model.is_read(input) {
                ops.push(SearchOp {
                    exchange: (input, response.as_ref().map(|(_, output)| output)),
                    invocation: *invocation,
                    response: response.as_ref().map(|(time, _)| *time.max(invocation)),
                });
                indices.push(index);
            }
        }
        let search = Search::new(model, &ops);
        Check { model, ops, indices, search }
    }

    /// Runs for at most `steps` more steps. Returns `None` if the check is still unfinished.
    fn proceed(&mut self, steps: u64, bytes: u64) -> Option<Verdict<Witness>> {
        match self.search.run(steps) {
            Progress::Found => Some(match self.certify() {
                Ok(()) => Verdict::Linearizable,
                Err(reason) => Verdict::Undecided(Undecided::NotCertified { reason }),
            }),
            Progress::Impossible => {
                let witness = shrink::find(
                    self.model,
                    &self.ops,
                    self.search.blocker(),
                    2 * self.search.steps + 20_000,
                );
                let operations = witness.into_iter().map(|op| self.indices[op]).collect();
                Some(Verdict::Illegal(Box::new(Witness { operations })))
            }
            Progress::Paused if self.search.bytes() as u64 > bytes => {
                Some(Verdict::Undecided(Undecided::LimitReached { steps: self.search.steps }))
            }
            Progress::Paused => None,
        }
    }

    /// Replays the linearization that was found.
    fn certify(&self) -> Result<(), String> {
        let mut state = self.model.initial();
        let execute = |op: &SearchOp<'_, M>| {
            let (input, output) = op.exchange;
            match self.model.step(&state, input, output) {
                Some(next) => state = next,
                None => return false,
            }
            true
        };
        certify(&self.ops, &self.search.linearization(), |op| (op.invocation, op.response), execute)
    }
}
