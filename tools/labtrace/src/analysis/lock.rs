//! The code of the lock's clients that a check has named.

use std::time::Duration;

use super::evidence::{exit, waiting_thread};
use super::piece::{Evidence, method_call};
use super::question::LockParty;
use crate::execution::{Activation, MethodCall};
use crate::trace::Trace;

/// The code of these parties, up to time `at`. Of two parties, each gets one outline.
pub(super) fn evidence(trace: &Trace, parties: &[LockParty], at: Duration) -> Vec<Evidence> {
    let mut evidence = Vec::new();
    for &party in parties {
        let Some(call) = last_call(trace, party, at) else { continue };
        let thread = renewal(trace, party, call, at).map(|last| last.thread);
        // Unless this `acquire` has spawned the thread, the call itself may have failed to.
        let is_its_own =
            thread.is_some_and(|thread| trace.execution.threads[thread].began >= call.invoked_at);
        if !is_its_own {
            evidence.extend(method_call(trace, call));
        }
        if let Some(thread) = thread.filter(|_| is_its_own || parties.len() == 1) {
            evidence.extend(match trace.execution.waits_at(at).find(|wait| wait.thread == thread) {
                Some(wait) => waiting_thread(trace, wait),
                None => exit(trace, thread),
            });
        }
    }
    evidence
}

/// The activations with which that code ends.
pub(super) fn activations(trace: &Trace, parties: &[LockParty], at: Duration) -> Vec<usize> {
    let mut activations = Vec::new();
    for &party in parties {
        let Some(call) = last_call(trace, party, at) else { continue };
        activations.extend(call.activation);
        activations.extend(renewal(trace, party, call, at).map(|last| last.id));
    }
    activations
}

fn last_call(trace: &Trace, party: LockParty, at: Duration) -> Option<&MethodCall> {
    let method = if matches!(party, LockParty::Claimant(_)) { "is_held" } else { "acquire" };
    let node = party.node();
    trace
        .execution
        .calls
        .iter()
        .rfind(|call| call.method == method && call.node == node && call.returned_at <= at)
}

/// For a holder that had to renew its lease: the last activation of any thread that it has spawned, if one has run since
/// `acquire` returned.
fn renewal<'a>(
    trace: &'a Trace,
    party: LockParty,
    acquire: &MethodCall,
    at: Duration,
) -> Option<&'a Activation> {
    let LockParty::Renewer(node) = party else { return None };
    let execution = &trace.execution;
    let mut since = execution.activations.iter().rev().take_while(|one| one.at >= acquire.returned_at);
    since.find(|one| {
        let thread = &execution.threads[one.thread];
        one.at <= at && thread.node == node && thread.spawned_at.is_some()
    })
}
