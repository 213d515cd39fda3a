//! Where the time of a slow operation went: the waits on its critical path.
//!
//! For example, a get took 511 ms. Its handler stalled for 11 ms, and then waited 499 ms for a message until it timed out.
//!
//! The path is followed backwards from the operation's end. A wait that another thread or a message has ended leads to
//! that thread or to the sender. Any other wait, such as a sleep or a timeout, accounts for its own time.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::question::{Question, Symptom};
use super::rows::located;
use super::threads::{span, thread_row};
use super::threads::{thread_name, waited};
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::{Wait, WaitKind};
use crate::report::{Detail, Level, Row, Section, SectionKind};
use crate::trace::Trace;

/// The slowest of this many operations before the failure is shown.
const OPERATIONS: usize = 20;

/// The number of waits that are listed.
const WAITS_MAX: usize = 3;

/// An operation's last wait, its start and its end.
type Operation<'a> = (&'a Wait, Duration, Duration);

/// The waits of one thread at one line.
struct Share<'a> {
    first: &'a Wait,
    count: usize,
    total: Duration,
    /// A wait for a lock that the thread held meanwhile.
    blocked: Option<&'a Wait>,
}

pub(super) fn slow_operation(trace: &Trace, question: Question<'_>) -> Option<Section> {
    let (last, begun, end) = failed_call(trace, question).or_else(|| slowest(trace, question))?;
    let ((mut shares, network), took) = (critical_path(trace, last, begun), end - begun);
    // Even a short stall can be what made a thread miss its wake-up.
    shares.retain(|share| {
        share.first.line.is_some() && (share.total > took / 10 || share.first.kind == WaitKind::Stall)
    });
    shares.sort_by_key(|share| Reverse(share.total));
    shares.truncate(WAITS_MAX);
    shares.sort_by_key(|share| share.first.since);
    let mut rows = Vec::new();
    for Share { first: wait, count, total, blocked } in shares {
        let is_timeout =
            wait.has_timed_out && !matches!(wait.kind, WaitKind::Sleep | WaitKind::Disk | WaitKind::Stall);
        let ending = if is_timeout { ", and timed out" } else { "" };
        let times = if count > 1 { format!(" ({count} waits)") } else { String::new() };
        let text =
            format!("{} {}{ending}{times}", thread_name(trace, wait.thread), waited(trace, wait, total));
        rows.push(thread_row(trace, wait.thread, text, wait.line.as_deref()));
        if let Some((_, Some(line))) = blocked.and_then(|blocked| blocked.holder.as_ref()) {
            rows.push(located(trace, Level::Continuation, "before it released the lock from", line).into());
        }
        rows.extend(applies_around(trace, wait, begun).filter(|_| is_timeout));
    }
    if network > took / 10 {
        rows.push(Detail::new(Level::Top, format!("messages were in transit for {}", span(network))).into());
    }
    let title = format!(
        "of an operation on {} that began at {} and took {}",
        trace.names[trace.execution.threads[last.thread].node],
        seconds(begun),
        span(took)
    );
    (!rows.is_empty()).then(|| Section::new(SectionKind::Time, title, rows))
}

/// The node of the slowest operation that a limit on latency has measured.
pub(super) fn slow_node(trace: &Trace, question: Question<'_>) -> Option<usize> {
    if question.symptom != Symptom::Latency {
        return None;
    }
    let (last, ..) = slowest(trace, question)?;
    Some(trace.execution.threads[last.thread].node)
}

/// The handler or the call of the test at whose end the check has failed.
fn failed_call<'a>(trace: &'a Trace, question: Question<'_>) -> Option<Operation<'a>> {
    let thread = trace.execution.threads.get(trace.involved.thread).filter(|thread| thread.node > 0)?;
    let is_before = |wait: &&Wait| {
        wait.kind == WaitKind::Start || (wait.kind == WaitKind::Message && wait.line.is_none())
    };
    let begun = trace.execution.waits_of(thread.last_wait).find(is_before)?.until?;
    Some((trace.execution.wait(thread.last_wait)?, begun.min(question.moment.at), question.moment.at))
}

/// The slowest recent operation of a client or, in lab 2, commit.
fn slowest<'a>(trace: &'a Trace, question: Question<'_>) -> Option<Operation<'a>> {
    let end = trace.events.partition_point(|event| event.at <= question.moment.at);
    let (mut begun, mut finished) = (BTreeMap::new(), Vec::new());
    for (index, event) in trace.events[..end].iter().enumerate() {
        let key = |log_index| (event.node, log_index);
        match (&event.deed, question.is_above_raft()) {
            (EventKind::Called(_), true) => _ = begun.insert(key(0), index),
            (EventKind::Took(entry), false) => _ = begun.insert(key(entry.index), index),
            (EventKind::Returned { .. }, true) => finished.extend(begun.remove(&key(0)).zip(Some(index))),
            (EventKind::Applied { index: applied, .. }, false) => {
                finished.extend(begun.remove(&key(*applied)).zip(Some(index)))
            }
            _ => {}
        }
    }
    let operation = |(first, last): (usize, usize)| {
        Some((trace.execution.wait(trace.origin(last).wait)?, trace.events[first].at, trace.events[last].at))
    };
    finished
        .into_iter()
        .rev()
        .take(OPERATIONS)
        .filter_map(operation)
        .max_by_key(|&(_, begun, end)| end - begun)
}

/// The waits that led up to `last` since time `begun`, and the time that messages took.
fn critical_path<'a>(trace: &'a Trace, last: &Wait, begun: Duration) -> (Vec<Share<'a>>, Duration) {
    let execution = &trace.execution;
    let (mut shares, mut network, mut blocked) = (BTreeMap::new(), Duration::ZERO, None);
    let mut next = Some(last.id);
    for _ in 0..execution.waits.len() {
        let Some((wait, until)) =
            execution.wait(next).and_then(|wait| Some((wait, wait.until.filter(|&until| until > begun)?)))
        else {
            break;
        };
        if let Some(sent) = trace.index_of(wait.receipt).map(|receipt| trace.send_event(receipt)) {
            network += until.saturating_sub(trace.events[sent].at.max(begun));
            next = trace.origin(sent).wait;
        } else if let Some(waker) = &wait.waker {
            (next, blocked) = (waker.wait, Some(wait).filter(|wait| wait.holder.is_some()));
        } else {
            let key = (&wait.line, wait.kind, thread_name(trace, wait.thread));
            let share = shares.entry(key).or_insert(Share {
                first: wait,
                count: 0,
                total: Duration::ZERO,
                blocked: None,
            });
            (share.first, share.count) = (wait, share.count + 1);
            share.total += until - wait.since.max(begun);
            let is_holder = |lock: &&Wait| {
                lock.since < until && lock.holder.as_ref().is_some_and(|(holder, _)| *holder == wait.thread)
            };
            share.blocked = share.blocked.or(blocked.filter(is_holder));
            next = wait.previous;
        }
    }
    (shares.into_values().collect(), network)
}

/// How many entries a waiter's service received before and during its wait, since the operation began.
fn applies_around(trace: &Trace, wait: &Wait, begun: Duration) -> Option<Row> {
    let node = trace.execution.threads[wait.thread].node;
    let applies = trace.events.iter().filter(|event| {
        event.node == node
            && event.at >= begun
            && Some(event.at) < wait.until
            && matches!(event.deed, EventKind::Applied { .. })
    });
    let (before, during): (Vec<_>, Vec<_>) = applies.partition(|event| event.at < wait.since);
    let (before, during) = (before.len(), during.len());
    let text = format!("entries applied: {before} just before this wait, and {during} during it");
    (before + during > 0).then(|| Detail::new(Level::Continuation, text).into())
}
