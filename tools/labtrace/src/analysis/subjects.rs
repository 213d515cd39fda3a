//! The nodes that a failure is about. A report shows code, state and threads only for those, and for the senders of the messages
//! that led to the failure.
//!
//! For example, a check that waits for S2 to catch up names S2 and its leader. A check that names nobody has no subject, so its
//! report has only events and the table of servers.

use super::evidence::{rejected_call, without_column};
use super::latency::slow_node;
use super::question::{Question, Symptom};
use super::witness;
use crate::event::EventKind;
use crate::execution::Wait;
use crate::meaning::Subject;
use crate::trace::Trace;

/// The subjects, most relevant first.
pub(super) fn subjects(trace: &Trace, question: Question<'_>) -> Vec<usize> {
    let mut named = Vec::new();
    for node in question.moment.node.into_iter().chain(trace.involved.nodes.iter().copied()) {
        if is_real(trace, node) && !named.contains(&node) {
            named.push(node);
        }
    }
    if !named.is_empty() {
        return named;
    }
    let implied = last_of_witness(trace, question)
        .or_else(|| rejected_call(trace, question.moment.at).map(|call| call.node))
        .or_else(|| under_script(trace, question))
        .or_else(|| slow_node(trace, question))
        .or_else(|| last_of_proof(trace, question))
        .or_else(|| at_named_line(trace, question));
    implied.into_iter().collect()
}

/// The node of the last event that the check has cited: a client for a rule about clients, and otherwise a server.
fn last_of_witness(trace: &Trace, question: Question<'_>) -> Option<usize> {
    let is_about_client = question.subjects == [Subject::Client];
    let cited = witness::select(trace, question, question.witness?);
    let mut nodes = cited.lines.keys().map(|&event| trace.events[event].node);
    nodes.rfind(|&node| is_real(trace, node) && trace.is_client(node) == is_about_client)
}

/// False for the tester, and for a server that it plays.
fn is_real(trace: &Trace, node: usize) -> bool {
    node > 0 && (node == 1 || !trace.is_scripted || trace.execution.nodes.contains(&node))
}

/// The real server of a script, or the real client that it has served last.
fn under_script(trace: &Trace, question: Question<'_>) -> Option<usize> {
    if !question.is_scripted {
        return None;
    }
    let is_client = |node: &usize| trace.is_client(*node) && trace.execution.nodes.contains(node);
    let events = trace.events.iter().rev().filter(|event| event.at <= question.moment.at);
    let client = events.map(|event| event.node).find(is_client);
    let has_server = trace.is_scripted || trace.execution.nodes.contains(&1);
    match client {
        Some(_) if !has_server || question.subjects == [Subject::Client] => client,
        _ => has_server.then_some(1),
    }
}

/// The client of the operation that completes a checker's proof. The violation is dated to its return.
fn last_of_proof(trace: &Trace, question: Question<'_>) -> Option<usize> {
    let mut returns = trace.events.iter().filter(|event| matches!(event.deed, EventKind::Returned { .. }));
    let last = returns.rfind(|event| event.at == question.moment.at)?;
    (!trace.proof.is_empty()).then_some(last.node)
}

/// The node of the thread that the simulator has found at a line: one that waits there or took its lock there, or else the
/// one that was running.
fn at_named_line(trace: &Trace, question: Question<'_>) -> Option<usize> {
    let line = without_column(question.line?);
    let execution = &trace.execution;
    let is_there = |wait: &&Wait| {
        let taken = wait.holder.as_ref().and_then(|(_, taken)| taken.as_deref());
        wait.line.as_deref() == Some(line) || taken == Some(line)
    };
    let waiting = execution.waits_at(question.moment.at).filter(is_there).last().map(|wait| wait.thread);
    let running =
        execution.activations.iter().rfind(|one| one.at <= question.moment.at).map(|one| one.thread);
    let thread = if question.symptom == Symptom::Timeout { waiting.or(running) } else { running.or(waiting) };
    Some(execution.threads[thread?].node)
}
