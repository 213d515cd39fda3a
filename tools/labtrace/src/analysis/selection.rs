//! Chooses the activations whose steps are worth recording in a rerun.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::execution::Activation;
use crate::steps::{STEPS_MAX, TRIGGERS_MAX};
use crate::trace::Trace;

/// The number of probes before the failure that are recorded.
const RECENT_PROBES: usize = 50_000;

/// The number of probes for earlier activations, each of which is the last of its path on its node.
const EARLIER_PROBES: usize = 20_000;

/// The IDs of the activations whose steps a rerun should record, for a run that fails or ends at time `focus`.
pub fn activations_to_record(trace: &Trace, focus: Duration) -> BTreeSet<usize> {
    let execution = &trace.execution;
    let before = &execution.activations[..execution.activations.partition_point(|one| one.at <= focus)];
    let (mut recent, mut earlier, mut paths) = (RECENT_PROBES, EARLIER_PROBES, BTreeSet::new());
    let is_affordable = |activation: &&Activation| {
        let is_last = paths.insert((execution.threads[activation.thread].node, activation.path));
        let budget = if recent > 0 {
            &mut recent
        } else if is_last {
            &mut earlier
        } else {
            return false;
        };
        let was_left = *budget > 0;
        *budget = budget.saturating_sub(activation.probes.min(2 * STEPS_MAX));
        was_left
    };
    let mut selected = BTreeSet::from_iter(before.iter().rev().filter(is_affordable).map(|one| one.id));
    // Arguments are recorded where a call begins, and a message is often built by another thread.
    let mut added = selected.clone();
    for _ in 0..=TRIGGERS_MAX {
        let activations = added.iter().filter_map(|&id| execution.activation(Some(id)));
        let needed = activations.flat_map(|one| one.entered_in.iter().chain(&one.trigger).copied());
        added = Vec::from_iter(needed).into_iter().filter(|&id| selected.insert(id)).collect();
    }
    selected
}
