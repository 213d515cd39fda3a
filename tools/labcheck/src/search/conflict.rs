//! Finds the operations that conflict with the state sequence found for the kept operations.
//!
//! Read `shrink.rs` first. A sequence from `sweep.rs` starts at the first kept operation. Earlier states are taken
//! from a linearization of the longest linearizable prefix.

use std::cmp::Reverse;

use super::model::Model;
use super::sweep::{ANYTHING, Cause, Moment, Span, Sweep};

/// A linearization of the history up to just before an operation's response.
pub(super) struct Prefix {
    /// The event number of that response.
    end: u32,
    steps: Vec<Step>,
}

/// One step of a linearization.
#[derive(Clone, Copy)]
struct Step {
    op: usize,
    /// The resulting state.
    state: u32,
    /// The earliest event after which it may have taken effect, given all earlier steps.
    since: u32,
}

impl Prefix {
    /// Replays a linearization that ends just before the response of `last`.
    pub(super) fn new<M: Model>(sweep: &mut Sweep<'_, M>, last: usize, order: Vec<usize>) -> Prefix {
        let (mut state, mut since) = (0, 0);
        let steps = order.into_iter().map(|op| {
            since = since.max(sweep.spans[op].invocation);
            state = sweep.after(state, op).unwrap_or(state);
            Step { op, state, since }
        });
        let steps = steps.collect();
        Prefix { end: sweep.spans[last].response, steps }
    }

    /// Returns the operations that conflict with `way`, the state sequence that explains `kept`. The most informative
    /// come first: the latest operations, then the writes without a response.
    pub(super) fn conflict<M: Model>(
        &self,
        sweep: &mut Sweep<'_, M>,
        way: &[Moment],
        kept: &[usize],
    ) -> Vec<usize> {
        let mut limit = self.steps.len();
        let mut conflict = Vec::new();
        loop {
            let mut known: Vec<Moment> =
                way.iter().copied().filter(|moment| moment.state != ANYTHING).collect();
            let cut = self.join(sweep, &mut known, kept, limit);
            // An operation that takes effect in `way` cannot also take effect in the prefix. Removing it from the
            // prefix may invalidate other steps.
            let mut needs_kept = false;
            let mut first = cut;
            for (at, step) in self.steps[..cut].iter().enumerate() {
                let is_again = |moment: &Moment| matches!(moment.cause, Cause::Kept(op) if op == step.op);
                if sweep.spans[step.op].is_read || !known.iter().any(is_again) {
                    continue;
                }
                first = first.min(at);
                let is_mended = self.without(sweep, at, cut, &mut conflict);
                needs_kept |= !is_mended && !matches!(known[0].cause, Cause::Free(_));
            }
            if !needs_kept && !conflict.iter().any(|op| kept.contains(op)) {
                self.disagree(sweep, &known, cut, kept, &mut conflict);
                break;
            }
            conflict.clear();
            limit = first;
        }
        conflict.sort_unstable_by_key(|&op| {
            let Span { invocation, response, .. } = sweep.spans[op];
            if response <= self.end { (false, Reverse(response)) } else { (true, Reverse(invocation)) }
        });
        conflict.dedup();
        conflict
    }

    /// Joins the state sequence to the first `limit` steps of the prefix, as late as possible. Adds the state at the
    /// join and returns the number of steps before it.
    fn join<M: Model>(
        &self,
        sweep: &mut Sweep<'_, M>,
        known: &mut Vec<Moment>,
        kept: &[usize],
        limit: usize,
    ) -> usize {
        let steps = &self.steps[..limit];
        let Some(&Moment { from: until, state: first, cause: Cause::Kept(next) }) = known.first() else {
            // The sequence starts in the initial state. The prefix replaces as much of it as possible.
            for index in (1..known.len()).rev() {
                let until = known.get(index + 1).map_or(self.end, |next| next.from);
                let is_same = |step: &Step| step.since <= until && step.state == known[index].state;
                if let Some(at) = steps.iter().rposition(is_same) {
                    known.drain(..index);
                    known[0] = Moment { from: steps[at].since, cause: Cause::Start, ..known[0] };
                    return at + 1;
                }
            }
            return 0;
        };
        let mut joint = Moment { from: 0, state: 0, cause: Cause::Start };
        let leads = |step: &Step| step.since <= until && sweep.after(step.state, next) == Some(first);
        let mut cut = steps.iter().rposition(leads).map_or(0, |at| at + 1);
        if let Some(at) = cut.checked_sub(1) {
            joint = Moment { from: steps[at].since, state: steps[at].state, ..joint };
        }
        // A write that overwrites the whole state may also produce a suitable state for the join.
        for op in 0..sweep.spans.len() {
            let Span { class, invocation, response, always_succeeds, .. } = sweep.spans[op];
            let time = response.min(until);
            if always_succeeds
                && invocation < until
                && time > joint.from
                && !kept.contains(&op)
                && let Some(state) = sweep.shown(op)
                && sweep.after(state, next) == Some(first)
            {
                let at = steps.partition_point(|step| step.since <= time);
                if at > cut {
                    (cut, joint) = (at, Moment { from: time, state, cause: Cause::Free(class) });
                }
            }
        }
        known.insert(0, joint);
        cut
    }

    /// Adds the steps before `cut` that become invalid without the step at `at`. Returns true if the states converge
    /// before `cut`.
    fn without<M: Model>(
        &self,
        sweep: &mut Sweep<'_, M>,
        at: usize,
        cut: usize,
        conflict: &mut Vec<usize>,
    ) -> bool {
        let mut state = at.checked_sub(1).map_or(0, |before| self.steps[before].state);
        for step in &self.steps[at + 1..cut] {
            match sweep.after(state, step.op) {
                Some(next) => state = next,
                None => conflict.push(step.op),
            }
            if state == step.state {
                return true;
            }
        }
        false
    }

    /// Adds the operations after the first `cut` steps that contradict the known states, as well as any writes that
    /// would take effect twice.
    fn disagree<M: Model>(
        &self,
        sweep: &mut Sweep<'_, M>,
        known: &[Moment],
        cut: usize,
        kept: &[usize],
        conflict: &mut Vec<usize>,
    ) {
        let mut is_used = vec![false; sweep.spans.len()];
        self.steps[..cut].iter().for_each(|step| is_used[step.op] = true);
        for (op, &is_used) in is_used.iter().enumerate() {
            if sweep.spans[op].response <= self.end
                && !is_used
                && !kept.contains(&op)
                && !agrees(sweep, known, op)
            {
                conflict.push(op);
            }
        }
        for &Moment { from, cause, .. } in known {
            let Cause::Free(class) = cause else { continue };
            let may_be = |op: &usize| {
                let span = &sweep.spans[*op];
                span.class == class && (span.invocation..=span.response).contains(&from) && !kept.contains(op)
            };
            let writes: Vec<usize> = (0..sweep.spans.len()).filter(may_be).collect();
            match writes.iter().find(|op| !is_used[**op]) {
                Some(&unused) => is_used[unused] = true,
                None => conflict.extend(writes.first()),
            }
        }
    }
}

/// Returns true if an operation is consistent with one of the known states.
fn agrees<M: Model>(sweep: &mut Sweep<'_, M>, known: &[Moment], op: usize) -> bool {
    let Span { invocation, response, always_succeeds, .. } = sweep.spans[op];
    known.iter().enumerate().any(|(index, moment)| {
        let next = known.get(index + 1);
        let until = next.map_or(u32::MAX, |next| next.from);
        if moment.from > response || until < invocation {
            return false;
        }
        let after = sweep.after(moment.state, op);
        // The operation may also have produced the next state, or been overwritten immediately by that state's write.
        let is_change = next.is_some_and(|next| {
            let is_replaced = match next.cause {
                Cause::Start => false,
                Cause::Kept(op) => sweep.states.replaces(sweep.spans[op].class),
                Cause::Free(class) => sweep.states.replaces(class),
            };
            until <= response && (always_succeeds && is_replaced || after == Some(next.state))
        });
        is_change || after == Some(moment.state)
    })
}
