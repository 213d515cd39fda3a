//! The longest partial linearizations of a history, for diagrams.
//!
//! This is the unoptimised Wing and Gong search with Lowe's cache. For each operation, it keeps the longest order
//! found that contains that operation. No verdict depends on the result.

use super::model::{Model, Operation};
use super::timeline::Timeline;
use crate::hash::FastSet;

/// The maximum number of search steps, and the maximum size of the cache in 64-bit words.
const STEPS_MAX: usize = 200_000;
const WORDS_MAX: usize = 20_000_000;

/// A subset of a history's operations, in an order in which the object could have executed them.
pub(crate) struct Order<S> {
    /// The indices of the operations in the history.
    pub(crate) operations: Vec<u32>,
    /// The state after each operation.
    pub(crate) states: Vec<S>,
}

/// Returns the longest orders that were found. Each is the longest for at least one of its operations.
pub(crate) fn longest_orders<M: Model>(
    history: &[Operation<M::Input, M::Output>],
    model: &M,
) -> Vec<Order<M::State>> {
    let interval = |operation: &Operation<M::Input, M::Output>| {
        (operation.invocation, operation.response.as_ref().map(|(time, _)| *time))
    };
    let mut timeline = Timeline::new(history.iter().map(interval));
    let step = |state: &M::State, op: u32| {
        let Operation { input, response, .. } = &history[op as usize];
        model.step(state, input, response.as_ref().map(|(_, output)| output))
    };
    let words = history.len().div_ceil(64);
    let mut placed = vec![0_u64; words];
    let mut tried = FastSet::default();
    // The operations linearized so far, each with the preceding state and its invocation's timeline entry.
    let mut stack: Vec<(u32, M::State, u32)> = Vec::new();
    let mut found = Found::new(history.len());
    let (mut state, mut entry, mut steps) = (model.initial(), timeline.first(), 0);
    loop {
        let is_over = steps == STEPS_MAX || steps * words > WORDS_MAX;
        let event = (entry != 0 && !is_over).then(|| timeline.after(entry));
        if let Some((event, next)) = event.filter(|(event, _)| event.is_invocation()) {
            let op = event.op() as u32;
            if let Some(after) = step(&state, op) {
                steps += 1;
                placed[event.op() / 64] |= 1 << (event.op() % 64);
                if tried.insert((placed.clone(), after.clone())) {
                    timeline.lift(op);
                    stack.push((op, std::mem::replace(&mut state, after), entry));
                    entry = timeline.first();
                    continue;
                }
                placed[event.op() / 64] &= !(1 << (event.op() % 64));
            }
            entry = next;
            continue;
        }
        // Nothing more can be linearized: the next event is a response, or no events remain.
        found.note(&stack);
        let is_whole = entry == 0;
        let Some((op, before, invocation)) = stack.pop().filter(|_| !is_whole && !is_over) else { break };
        timeline.unlift(op);
        placed[op as usize / 64] &= !(1 << (op % 64));
        (state, entry) = (before, timeline.after(invocation).1);
    }
    let with_states = |operations: Vec<u32>| {
        let mut state = model.initial();
        let states = operations.iter().map(|&op| {
            state = step(&state, op).expect("the search already took this step");
            state.clone()
        });
        let states = states.collect();
        Order { operations, states }
    };
    found.into_longest().into_iter().map(with_states).collect()
}

/// The orders that were found, and for each operation the longest one that contains it.
struct Found {
    orders: Vec<Vec<u32>>,
    longest: Vec<Option<usize>>,
}

impl Found {
    fn new(operations: usize) -> Found {
        Found { orders: Vec::new(), longest: vec![None; operations] }
    }

    fn note<S>(&mut self, stack: &[(u32, S, u32)]) {
        let is_shorter = |order: &Option<usize>| order.is_none_or(|at| self.orders[at].len() < stack.len());
        let improved: Vec<usize> =
            stack.iter().map(|(op, ..)| *op as usize).filter(|&op| is_shorter(&self.longest[op])).collect();
        if !improved.is_empty() {
            improved.into_iter().for_each(|op| self.longest[op] = Some(self.orders.len()));
            self.orders.push(stack.iter().map(|(op, ..)| *op).collect());
        }
    }

    fn into_longest(self) -> Vec<Vec<u32>> {
        let is_longest = |at: &usize| self.longest.contains(&Some(*at));
        let orders = self.orders.iter().enumerate();
        orders.filter(|(at, _)| is_longest(at)).map(|(_, order)| order.clone()).collect()
    }
}
