//! Reduces a refutation to a small counterexample: the few operations that contradict each other.
//!
//! Read `engine.rs` first, then this file, then `sweep.rs` and `conflict.rs`.
//!
//! **What is omitted.** A proof keeps a few operations and omits all others. An omitted read may have returned
//! anything. An omitted write may have taken effect at any time between its invocation and its response (or at any time
//! after its invocation, if it never responded), any number of times, or never. This is sound: take any linearization
//! of the whole history, and let each omitted write take effect once, at its position in that linearization. The kept
//! operations then also have a linearization, so if they have none, neither does the whole history. Keeping more
//! operations only adds constraints.
//!
//! **What is kept.** While the kept operations are consistent, `sweep.rs` returns a sequence of states that explains
//! them. Most of the history agrees with that sequence. The operations that disagree form a *conflict*, and every
//! proof must keep at least one operation from each conflict. So the next candidate is a minimum hitting set of the
//! conflicts found so far. The first inconsistent candidate is a minimum proof, or close to one. (A. Ignatiev et al.
//! find smallest unsatisfiable subsets this way: *Smallest MUS Extraction with Minimal Hitting Set Dualization*, CP
//! 2015.)
//!
//! A proof's validity depends only on the final check in `sweep.rs`. Everything else serves only to keep it small.

use super::conflict::Prefix;
use super::engine::{Progress, Search, SearchOp};
use super::model::Model;
use super::sweep::{MOST_KEPT, Outcome, Sweep};

/// Proofs of up to this many operations are the smallest possible. Larger ones only avoid redundant operations.
const MOST_OF_FEW: usize = 5;

/// The maximum number of sets considered for a minimum proof, and the maximum number of operations tried per
/// conflict.
const SETS: u64 = 5_000;
const CHOICES: usize = 64;

/// The maximum number of steps for one check.
const ONE_CHECK: u64 = 20_000;

/// Returns the indices of contradictory operations in ascending order. `ops` must already be non-linearizable at the
/// response of `last`. `steps` is the approximate step budget.
pub(super) fn find<M: Model>(model: &M, ops: &[SearchOp<'_, M>], last: usize, steps: u64) -> Vec<usize> {
    let (last, order) = longest_prefix(model, ops, last, steps);
    let mut sweep = Sweep::new(model, ops);
    let prefix = Prefix::new(&mut sweep, last, order);
    let mut shrinker = Shrinker { sweep, prefix, conflicts: vec![vec![last]], sets: 0, steps };
    let few = shrinker.fewest().or_else(|| shrinker.grown());
    // If there is no small proof, use the whole history up to that point.
    let mut witness = few.unwrap_or_else(|| {
        let end = ops[last].response.unwrap_or(u64::MAX);
        (0..ops.len()).filter(|&op| ops[op].invocation <= end).collect()
    });
    witness.sort_unstable();
    witness
}

/// Finds the operation whose response ruled out every linearization, and a linearization of the history just before
/// it. `last` is that operation or a later one. If the search takes too many steps, returns `last` without a
/// linearization.
fn longest_prefix<M: Model>(
    model: &M,
    ops: &[SearchOp<'_, M>],
    mut last: usize,
    mut steps: u64,
) -> (usize, Vec<usize>) {
    while let Some(end) = ops[last].response {
        let (mut known, mut indices) = (Vec::new(), Vec::new());
        for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.invocation <= end) {
            let response = op.response.filter(|&response| (response, index) < (end, last));
            if response.is_some() || !model.is_read(op.exchange.0) {
                known.push(SearchOp { response, ..op.clone() });
                indices.push(index);
            }
        }
        let mut search = Search::new(model, &known);
        match search.run(steps) {
            Progress::Found => {
                let order = search.linearization();
                return (last, order.into_iter().map(|op| indices[op as usize]).collect());
            }
            Progress::Paused => break,
            Progress::Impossible => {
                steps = steps.saturating_sub(search.steps);
                last = indices[search.blocker()];
            }
        }
    }
    (last, Vec::new())
}

struct Shrinker<'a, M: Model> {
    sweep: Sweep<'a, M>,
    prefix: Prefix,
    /// Sets of operations, each with its most promising operation first. A proof must keep at least one operation
    /// from each set.
    conflicts: Vec<Vec<usize>>,
    /// The number of sets considered.
    sets: u64,
    /// The total step budget for all checks.
    steps: u64,
}

impl<M: Model> Shrinker<'_, M> {
    /// Finds a minimum proof, unless that takes too long or needs too many operations.
    fn fewest(&mut self) -> Option<Vec<usize>> {
        let mut size = 1;
        while self.sweep.steps < self.steps {
            let mut kept = Vec::new();
            while !self.hit_all(&mut kept, size) {
                size += 1;
                if size > MOST_OF_FEW || self.sets > SETS {
                    return None;
                }
            }
            match self.check(&kept) {
                Outcome::Impossible => return Some(kept),
                Outcome::TooHard => return None,
                Outcome::Possible(way) => {
                    let conflict = self.prefix.conflict(&mut self.sweep, &way, &kept);
                    if conflict.is_empty() {
                        return None;
                    }
                    self.conflicts.push(conflict);
                }
            }
        }
        None
    }

    /// Adds operations until `kept` hits every conflict. Returns false if more than `size` are needed.
    fn hit_all(&mut self, kept: &mut Vec<usize>, size: usize) -> bool {
        self.sets += 1;
        let is_open = |conflict: &&Vec<usize>| !conflict.iter().any(|op| kept.contains(op));
        let Some(next) = self.conflicts.iter().filter(is_open).min_by_key(|conflict| conflict.len()) else {
            return true;
        };
        if kept.len() == size || self.sets > SETS {
            return false;
        }
        let choices: Vec<usize> = next.iter().copied().take(CHOICES).collect();
        for op in choices {
            kept.push(op);
            if self.hit_all(kept, size) {
                return true;
            }
            kept.pop();
        }
        false
    }

    /// Finds a proof by adding one operation from each new conflict, then removing redundant ones.
    fn grown(&mut self) -> Option<Vec<usize>> {
        self.steps *= 2;
        let mut kept = self.conflicts[0].clone();
        while let Outcome::Possible(way) = self.check(&kept) {
            let conflict = self.prefix.conflict(&mut self.sweep, &way, &kept);
            kept.extend(conflict.first());
            if conflict.is_empty() || kept.len() > MOST_KEPT || self.sweep.steps > self.steps {
                // A short history can be kept in full.
                kept = (0..self.sweep.spans.len()).collect();
                break;
            }
        }
        if kept.len() > MOST_KEPT || !matches!(self.check(&kept), Outcome::Impossible) {
            return None;
        }
        for index in (0..kept.len()).rev() {
            let op = kept.remove(index);
            if self.sweep.steps > 2 * self.steps || !matches!(self.check(&kept), Outcome::Impossible) {
                kept.insert(index, op);
            }
        }
        Some(kept)
    }

    fn check(&mut self, kept: &[usize]) -> Outcome {
        let outcome = self.sweep.run(kept, false, ONE_CHECK);
        // Operations that are consistent from the wildcard state may still contradict the initial state or earlier
        // writes.
        let is_vague = kept.len() == 1 || kept.iter().any(|&op| self.sweep.shown(op).is_none());
        if !is_vague || !matches!(outcome, Outcome::Possible(_)) {
            return outcome;
        }
        match self.sweep.run(kept, true, ONE_CHECK) {
            Outcome::TooHard => outcome,
            exact if kept.len() > 1 || matches!(exact, Outcome::Impossible) => exact,
            _ => outcome,
        }
    }
}
