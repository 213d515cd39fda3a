//! The threads that stalled before a failure, and what happened on their servers in the meantime.
//!
//! For example, a handler stalls as `start` returns, its entry is applied meanwhile, and the handler resumes to wait for that entry.

use std::collections::BTreeMap;
use std::time::Duration;

use super::focus::Exchange;
use super::focus::failed_exchange;
use super::question::{Question, Symptom};
use crate::describe::seconds;
use crate::event::{Event, EventKind, Stall};
use crate::execution::{Wait, WaitKind};
use crate::report::{Detail, Level, Row};
use crate::trace::{Act, Trace};

/// The maximum number of stalls that a report shows.
const STALLS_MAX: usize = 2;

/// The maximum number of events that a report shows per stall.
const MEANWHILE_MAX: usize = 2;

/// A thread that sends or saves something within this time after a stall is assumed to act on stale state.
const ACTS_WITHIN: Duration = Duration::from_millis(5);

/// The thread on which the harness calls `get_state`.
const GET_STATE: &str = "'get_state'";

/// The rows for the stalls on `nodes`. One at a line that `is_ignored` counts only in the failed request's own handler.
/// `events` are those that the report shows.
pub(super) fn stalls(
    trace: &Trace,
    question: Question<'_>,
    nodes: &[usize],
    is_ignored: impl Fn(&str) -> bool,
    events: &[usize],
) -> Vec<Row> {
    let end = question.moment.at;
    // A thread that is still stalled has done no harm yet.
    let counts = |stall: &Stall| stall.until <= end && stall.then.is_some();
    let mut stalls: Vec<(&Event, &Stall)> = trace
        .events
        .iter()
        .filter(|event| {
            nodes.contains(&event.node) && question.group.is_none_or(|group| group.has(event.node))
        })
        .filter_map(|event| match &event.deed {
            EventKind::Stalled(stall) if counts(stall) => Some((event, &**stall)),
            _ => None,
        })
        .collect();
    // If the last event is the result of a `get_state` call that stalled, other threads' stalls only distract.
    let is_last_call = |(event, stall): &(&Event, &Stall)| {
        stall.thread == GET_STATE
            && next_act(trace, event.node, stall).is_some_and(|act| events.last() == Some(&act))
    };
    if stalls.iter().any(is_last_call) {
        stalls.retain(is_last_call);
    }
    let exchange = events.last().and_then(|&last| failed_exchange(trace, last, end));
    let handler = exchange.and_then(|exchange| trace.execution.wait(trace.origin(exchange.reply).wait));
    let is_handlers = |(event, stall): &(&Event, &Stall)| {
        let mut waits = trace.execution.waits_of(handler.map(|last| last.id));
        waits.any(|wait| is_wait_of(wait, event, stall))
    };
    stalls.retain(|one| !is_ignored(&one.1.line) || is_handlers(one));
    if stalls.iter().any(is_handlers) {
        stalls.retain(is_handlers);
    } else if let Some(Exchange { arrival, reply, .. }) = exchange {
        // Another request's handler may have changed the result, but a stall in it delays no other.
        let is_rival = |(event, stall): &(&Event, &Stall)| {
            question.symptom != Symptom::Latency || !is_in_a_handler(trace, event, stall)
        };
        let is_during = |(event, stall): &(&Event, &Stall)| {
            event.node == trace.events[reply].node && stall.until >= trace.events[arrival].at
        };
        stalls.retain(|one| is_during(one) && is_rival(one));
    } else if !events.is_empty() {
        stalls.retain(|(event, stall)| events.iter().any(|&index| is_affected(trace, index, event, stall)));
    }
    stalls.sort_by_cached_key(|(event, stall)| {
        let act = next_act(trace, event.node, stall).filter(|&act| trace.events[act].at <= end);
        (
            act.is_some_and(|act| events.contains(&act)),
            act.is_some() && stall.thread != GET_STATE,
            stall.until,
        )
    });
    let changes = changes_by_node(trace);
    let mut shown: Vec<(&Event, Vec<Row>)> = Vec::new();
    for (event, stall) in stalls.into_iter().rev() {
        if shown.len() == STALLS_MAX {
            break;
        }
        let meanwhile =
            changes.get(&event.node).map(|all| changes_during(trace, all, event, stall)).unwrap_or_default();
        if !meanwhile.is_empty() {
            shown.push((event, rows_of(trace, event, stall, meanwhile)));
        }
    }
    shown.sort_by_key(|(event, _)| event.at);
    shown.into_iter().flat_map(|(_, rows)| rows).collect()
}

/// True if the stall at `event` has a part in the event at `index`: it is that event, its thread went on to cause
/// it, or it delayed the handling of it.
fn is_affected(trace: &Trace, index: usize, event: &Event, stall: &Stall) -> bool {
    let resumed = &trace.updates[trace.updates.partition_point(|update| update.at < stall.until)..];
    let mut changes = resumed.iter().take_while(|update| update.at <= stall.until + ACTS_WITHIN);
    std::ptr::eq(&trace.events[index], event)
        || next_act(trace, event.node, stall) == Some(trace.send_event(index))
        || changes.any(|update| {
            update.cause == Some(index)
                && trace.events[index].at <= event.at
                && update.node == event.node
                && update.thread == stall.thread.trim_matches('\'')
        })
}

/// True if `wait` is how the execution records this stall.
fn is_wait_of(wait: &Wait, event: &Event, stall: &Stall) -> bool {
    wait.kind == WaitKind::Stall && wait.since == event.at && wait.until == Some(stall.until)
}

fn is_in_a_handler(trace: &Trace, event: &Event, stall: &Stall) -> bool {
    let wait = trace.execution.waits.iter().rfind(|wait| is_wait_of(wait, event, stall));
    wait.is_some_and(|wait| trace.execution.threads[wait.thread].spawned_at.is_none())
}

fn rows_of(trace: &Trace, event: &Event, stall: &Stall, meanwhile: &[usize]) -> Vec<Row> {
    let (name, span) = (&trace.names[event.node], stall.until - event.at);
    let nested = |text: String| Detail::new(Level::Nested, text);
    let heading =
        Detail::new(Level::Top, format!("{} stalled for {span:.1?}", stall.thread)).about(event.node);
    let mut rows =
        vec![heading.after([name, &seconds(event.at)]), nested(format!("{} {}", stall.after, stall.line))];
    let describe = |when: &str, index: usize| {
        let row = trace.row(index);
        nested(row.describe(&trace.names)).after([when, &seconds(row.at)])
    };
    rows.extend(meanwhile.iter().map(|&index| describe("meanwhile", index)));
    rows.extend(stall.then.iter().map(|line| nested(format!("resumed at {line}"))));
    rows.extend(next_act(trace, event.node, stall).map(|index| describe("and then ", index)));
    rows.into_iter().map(Row::from).collect()
}

/// The thread's first message, save or result after a stall, if it followed immediately.
fn next_act(trace: &Trace, node: usize, stall: &Stall) -> Option<usize> {
    if stall.thread == GET_STATE {
        let first = trace.events.partition_point(|event| event.at < stall.until);
        let mut soon = trace.events[first..].iter().take_while(|event| event.at <= stall.until + ACTS_WITHIN);
        let is_result = |event: &Event| event.node == node && matches!(event.deed, EventKind::State { .. });
        return soon.position(is_result).map(|after| first + after);
    }
    let later = &trace.acts[trace.acts.partition_point(|act| act.at < stall.until)..];
    let mut soon = later.iter().take_while(|act| act.at <= stall.until + ACTS_WITHIN);
    let at = soon.find(|act| act.follows(stall))?.at;
    let is_act = |event: &Event| {
        event.at == at && event.node == node && matches!(event.deed, EventKind::Sent(_) | EventKind::Saved(_))
    };
    let first = trace.events.partition_point(|event| event.at < at);
    let position = trace.events[first..].iter().take_while(|event| event.at == at).position(is_act);
    position.map(|after| first + after)
}

/// For each node, the events that can change its state.
fn changes_by_node(trace: &Trace) -> BTreeMap<usize, Vec<usize>> {
    let mut changes: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (index, event) in trace.events.iter().enumerate().filter(|(_, event)| event.is_change()) {
        changes.entry(event.node).or_default().push(index);
    }
    changes
}

/// The last of a server's `changes` during a stall.
fn changes_during<'a>(trace: &Trace, changes: &'a [usize], of: &Event, stall: &Stall) -> &'a [usize] {
    let up_to = |at: Duration| changes.partition_point(|&index| trace.events[index].at <= at);
    let during = &changes[up_to(of.at)..up_to(stall.until)];
    &during[during.len().saturating_sub(MEANWHILE_MAX)..]
}

impl Act {
    fn follows(&self, stall: &Stall) -> bool {
        self.until == stall.until && self.thread == stall.thread
    }
}
