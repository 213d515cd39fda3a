//! Chooses the activations whose steps are worth recording in a rerun.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::calls::activations_up_to;
use super::evidence::rejected_call;
use super::replication::stuck_follower;
use super::{Question, Witness, lock, service, subjects};
use crate::execution::{Activation, Rejected};
use crate::steps::{STEPS_MAX, TRIGGERS_MAX};
use crate::trace::Trace;

/// The number of probes before the failure that are recorded.
const RECENT_PROBES: usize = 50_000;

/// The same if the user has asked for a full trace.
const FULL_PROBES: usize = 1_000_000;

/// The number of probes for earlier activations, each of which is the last of its path on its node.
const EARLIER_PROBES: usize = 20_000;

/// The number of probes for the deliveries and replies at which a service's damage may have begun.
const SUSPECT_PROBES: usize = 20_000;

/// What a rerun should record in full.
pub struct Selection {
    /// By ID.
    pub activations: BTreeSet<usize>,
    /// The serial number of the event at which a service's damage has probably begun.
    pub origin: Option<usize>,
}

/// The selection for a run that fails, or without a `question` ends, at time `focus`.
pub fn select(trace: &Trace, question: Option<Question<'_>>, focus: Duration, is_full: bool) -> Selection {
    let explanation = question.and_then(|question| {
        let replicas = service::replicas(trace, question)?;
        service::explain(&replicas, question, *subjects(trace, question).first()?)
    });
    let mut events = explanation.map(|explanation| explanation.suspects).unwrap_or_default();
    let origin = events.first().map(|&event| trace.sources[event].serial);
    if let Some(Rejected::Event(serial)) = trace.involved.rejected {
        events.extend(trace.index_of(Some(serial)));
    }
    events.extend(
        question
            .and_then(|question| stuck_follower(trace, question))
            .into_iter()
            .flat_map(|stuck| stuck.futile),
    );
    let call = rejected_call(trace, focus).and_then(|call| call.activation);
    let mut suspects = handlers_of(trace, &events);
    let is_waiting = |one: &&Activation| {
        one.at <= focus
            && trace.is_client(trace.execution.threads[one.thread].node)
            && trace.involved.nodes.contains(&trace.execution.threads[one.thread].node)
    };
    let client = trace.execution.activations.iter().rfind(is_waiting).map(|one| one.id);
    let parties = match question.and_then(|question| question.witness) {
        Some(Witness::Lock { parties, .. }) => lock::activations(trace, parties, focus),
        _ => Vec::new(),
    };
    let calls = call.into_iter().chain(client).chain(parties);
    suspects.extend(calls.flat_map(|last| activations_up_to(trace, last)));
    let recent = if is_full { FULL_PROBES } else { RECENT_PROBES };
    Selection { activations: activations_to_record(trace, focus, suspects, recent), origin }
}

/// The activations that have handled or produced the first of `events`.
fn handlers_of(trace: &Trace, events: &[usize]) -> Vec<usize> {
    let mut by_cause = BTreeMap::<_, Vec<_>>::new();
    for activation in trace.execution.activations.iter().filter(|_| !events.is_empty()) {
        by_cause.entry(activation.cause).or_default().push(activation);
    }
    let all = events.iter().flat_map(|&event| {
        let handlers = by_cause.remove(&Some(trace.sources[event].serial)).unwrap_or_default();
        handlers.into_iter().chain(trace.execution.activation(trace.origin(event).activation))
    });
    let affordable = all.scan(SUSPECT_PROBES, |left, one| {
        *left = left.checked_sub(one.probes.min(2 * STEPS_MAX))?;
        Some(one.id)
    });
    affordable.collect()
}

/// `recent` is the number of probes before `focus` that are recorded.
fn activations_to_record(
    trace: &Trace,
    focus: Duration,
    suspects: Vec<usize>,
    mut recent: usize,
) -> BTreeSet<usize> {
    let execution = &trace.execution;
    let before = &execution.activations[..execution.activations.partition_point(|one| one.at <= focus)];
    let mut earlier = EARLIER_PROBES;
    let mut paths = BTreeSet::new();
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
    let mut selected =
        BTreeSet::from_iter(before.iter().rev().filter(is_affordable).map(|one| one.id).chain(suspects));
    // Arguments are recorded where a call begins, and a message is often built by another thread.
    let mut added = selected.clone();
    for _ in 0..=TRIGGERS_MAX {
        let activations = added.iter().filter_map(|&id| execution.activation(Some(id)));
        let needed = activations.flat_map(|one| one.entered_in.iter().chain(&one.trigger).copied());
        added = Vec::from_iter(needed).into_iter().filter(|&id| selected.insert(id)).collect();
    }
    selected
}
