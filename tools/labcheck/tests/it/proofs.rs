//! Tests that every proof is valid on its own, regardless of what the omitted operations did.
//!
//! This test shares no code with the checker. It tries everything that the omitted operations may have done: a read may
//! have returned anything; a write may have taken effect at any time between its invocation and its response, any
//! number of times, or never.

use std::collections::BTreeSet;

use labcheck::{KvModel, KvOperation, KvOutcome, Limits, RegisterModel, check_model};

use crate::common::brute::{Action, actions_on, register_actions};
use crate::common::register::{self, RegisterPlan};
use crate::common::store::{FAULTS, Plan, Values};
use crate::common::{Rng, store};

/// Returns true if the operations in `kept` are consistent. `may_matter` is false for states that no kept read can
/// follow, which are pruned.
fn fits<S: Clone + Ord>(
    actions: &[Action<S>],
    kept: &[usize],
    initial: S,
    may_matter: impl Fn(&S) -> bool,
) -> bool {
    // Each possible state, with the kept operations that have taken effect.
    let mut possible = BTreeSet::from([(0_u32, initial)]);
    let end = actions.iter().map(|action| action.response.unwrap_or(action.invocation)).max();
    for time in 0..=end.unwrap_or_default() {
        let open = |action: &Action<S>| {
            action.invocation <= time && action.response.is_none_or(|response| time <= response)
        };
        let mut next: Vec<_> = possible.iter().cloned().collect();
        while let Some((placed, state)) = next.pop() {
            for (index, action) in actions.iter().enumerate().filter(|(_, action)| open(action)) {
                let Some(after) = (action.apply)(&state) else { continue };
                let after = match kept.iter().position(|&op| op == index) {
                    Some(bit) if placed & 1 << bit != 0 => continue,
                    Some(bit) => (placed | 1 << bit, after),
                    None if action.is_read || !may_matter(&after) => continue,
                    None => (placed, after),
                };
                if possible.insert(after.clone()) {
                    next.push(after);
                }
            }
        }
        for (bit, _) in kept.iter().enumerate().filter(|(_, op)| actions[**op].response == Some(time)) {
            possible.retain(|(placed, _)| placed & 1 << bit != 0);
        }
    }
    !possible.is_empty()
}

#[test]
fn proofs_about_registers_hold_by_themselves() {
    let (mut illegal, mut small) = (0, 0);
    for seed in 0..20_000 {
        let mut rng = Rng::new(seed);
        let plan = RegisterPlan {
            clients: 2 + rng.below(5),
            operations: 5 + rng.below(30),
            rests: 1 + rng.below(4),
            unknown: *rng.pick(&[0, 5, 20]),
            wrong_reads: 1 + rng.below(8),
        };
        let history = register::run(&mut rng, plan);
        let verdict = check_model(&history, &RegisterModel, Limits::default());
        let Some(witness) = verdict.witness() else { continue };
        illegal += 1;
        small += usize::from(witness.operations.len() <= 4);
        let fits = fits(&register_actions(&history), &witness.operations, None, |_| true);
        assert!(!fits, "seed {seed}: {witness:?} {history:#?}");
    }
    println!("{illegal} illegal, {small} of them with up to 4 operations");
    assert!(illegal > 5_000 && small * 10 > illegal * 9, "{illegal} {small}");
}

#[test]
fn proofs_about_repeated_values_hold_by_themselves() {
    let (mut illegal, mut small) = (0, 0);
    for seed in 0..20_000 {
        let mut rng = Rng::new(seed);
        let plan = Plan {
            clients: 2 + rng.below(3),
            operations: 5 + rng.below(12),
            rests: 1 + rng.below(3),
            values: Values::Few,
            puts: *rng.pick(&[3, 6, 10]),
            unknown: *rng.pick(&[0, 8]),
            fault: Some(*rng.pick(&FAULTS)),
            ..Plan::CORRECT
        };
        let history = store::run(&mut rng, plan);
        let verdict =
            check_model(&store::operations_on(&history, "0"), &KvModel::default(), Limits::default());
        let Some(witness) = verdict.witness() else { continue };
        illegal += 1;
        small += usize::from(witness.operations.len() <= 4);
        let kept = &witness.operations;
        let all: Vec<&KvOperation> = history.operations().collect();
        let read = |index: &usize| match &all[*index].outcome {
            KvOutcome::Ok(value) => value.clone(),
            _ => None,
        };
        let reads: Vec<String> = kept.iter().filter_map(read).collect();
        let may_matter = |state: &String| reads.iter().any(|value| value.starts_with(state.as_str()));
        let fits = fits(&actions_on(&history, "0"), kept, String::new(), may_matter);
        assert!(!fits, "seed {seed}: {witness:?} {history:#?}");
    }
    println!("{illegal} illegal, {small} of them with up to 4 operations");
    assert!(illegal > 5_000 && small * 10 > illegal * 9, "{illegal} {small}");
}
