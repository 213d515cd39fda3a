//! The threads that a timeout or a misordered delivery involves.
//!
//! For example, S0's `get_state` has waited 10 s for a lock. The rows name that wait, the line at which 'applier' took the lock,
//! and what 'applier' is waiting for in turn.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::focus::last_outage;
use super::question::Question;
use super::rows::{located, source};
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::{Wait, WaitKind, function_at};
use crate::meaning::Subject;
use crate::raft_fields::{Memories, Memory};
use crate::report::{Detail, Level, Row, Section, SectionKind};
use crate::server_state::Role;
use crate::trace::Trace;

/// The number of nodes whose threads are listed, apart from one that they are calling.
const NODES_MAX: usize = 2;

/// The number of waits that are listed for a node, apart from those of the locks' holders.
const WAITS_MAX: usize = 2;

/// No thread waits this long for a lock, a full channel or a healthy peer while its server makes progress.
const LONG: Duration = Duration::from_millis(50);

/// How likely a wait is to explain a timeout, from least to most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// The thread has no work, or is Raft's under a rule about the service.
    Idle,
    /// It is the election timer under a rule about something else, or a thread that exists for one RPC.
    Routine,
    Ordinary,
    /// It is blocked, or serves a request or a call of the test.
    Pending,
    /// It is both.
    Stuck,
}

/// True for a long wait for a lock or a channel, and for any wait for a lock that the same thread holds.
fn is_blocked(wait: &Wait, at: Duration) -> bool {
    let is_long = matches!(wait.kind, WaitKind::Lock | WaitKind::FullChannel) && wait.since + LONG <= at;
    is_long || holder_of(wait) == Some(wait.thread)
}

fn holder_of(wait: &Wait) -> Option<usize> {
    wait.holder.as_ref().map(|(holder, _)| *holder)
}

fn node_of(trace: &Trace, wait: &Wait) -> usize {
    trace.execution.threads[wait.thread].node
}

/// When the statement of a wait began to wait. A `Timer` may wake up and wait again, without returning to the student's code.
fn waiting_since(trace: &Trace, wait: &Wait) -> Duration {
    let execution = &trace.execution;
    let is_traced = wait.line.as_ref().is_some_and(|line| function_at(&execution.functions, line).is_some());
    let last_run =
        execution.activations.iter().rfind(|one| one.thread == wait.thread && one.at <= wait.since);
    match last_run {
        Some(last_run) if is_traced && wait.kind == WaitKind::Notification => {
            let same = execution
                .waits_of(Some(wait.id))
                .take_while(|earlier| earlier.line == wait.line && earlier.since >= last_run.at);
            same.last().unwrap_or(wait).since
        }
        _ => wait.since,
    }
}

/// The first wait of the thread of `wait`, if that thread handles a request.
fn start_of_handler<'a>(trace: &'a Trace, wait: &Wait) -> Option<&'a Wait> {
    let first = trace.execution.waits_of(Some(wait.id)).last()?;
    (first.kind == WaitKind::Start && first.receipt.is_some()).then_some(first)
}

/// Since when the thread of a wait has kept its caller waiting. A handler that polls has many short waits.
pub(super) fn pending_since(trace: &Trace, wait: &Wait) -> Duration {
    start_of_handler(trace, wait).unwrap_or(wait).since
}

pub(super) fn span(length: Duration) -> String {
    match length.as_millis() {
        1_000.. => format!("{:.1} s", length.as_secs_f64()),
        10.. => format!("{} ms", length.as_millis()),
        _ => format!("{:.1} ms", length.as_secs_f64() * 1e3),
    }
}

/// Such as `S0 'applier'`.
pub(super) fn thread_name(trace: &Trace, thread: usize) -> String {
    let thread = &trace.execution.threads[thread];
    format!("{} '{}'", trace.names[thread.node], thread.title())
}

/// A row about a thread, which is at this source line.
pub(super) fn thread_row(trace: &Trace, thread: usize, text: String, line: Option<&str>) -> Row {
    let detail = Detail::new(Level::Top, text).about(trace.execution.threads[thread].node);
    Detail { source: line.map(|line| source(trace, line)), ..detail }.into()
}

/// Such as `waited 2.0 s for a lock`.
pub(super) fn waited(trace: &Trace, wait: &Wait, length: Duration) -> String {
    let what = match (wait.kind, wait.callee) {
        (WaitKind::Sleep, _) => return format!("slept for {}", span(length)),
        (WaitKind::Stall | WaitKind::Start, _) => return format!("stalled for {}", span(length)),
        (WaitKind::Reply, callee) => &format!("{}'s reply", trace.names[callee.unwrap_or_default()]),
        (WaitKind::Lock, _) => "a lock",
        (WaitKind::FullChannel, _) => "room in a channel",
        (WaitKind::Message | WaitKind::Select, _) => "a message",
        (WaitKind::Notification, _) => "a notification",
        (WaitKind::Join, _) => "a thread to end",
        (WaitKind::Disk, _) => "the disk",
    };
    format!("waited {} for {what}", span(length))
}

/// The section with the threads of `nodes`, and of the server that a client among them has last called.
pub(super) fn waiting_threads(trace: &Trace, question: Question<'_>, nodes: &[usize]) -> Section {
    let at = question.moment.at;
    let open: Vec<&Wait> = trace.execution.waits_at(at).collect();
    let (first, others) = nodes.split_at(nodes.len().min(NODES_MAX));
    let mut shown = first.to_vec();
    if let Some(node) = further_node(trace, &open, nodes, at).filter(|node| !shown.contains(node)) {
        shown.push(node);
    }
    let mut rows = Vec::new();
    for &node in &shown {
        let memory = memory_at(trace, node, at);
        rows.extend(waits_on(trace, question, node, &open, &memory));
        rows.extend(exit_row(trace, node, at));
        if question.is_above_raft() {
            rows.extend(backlog(trace, node, at, &memory));
        }
    }
    for &node in others.iter().filter(|node| !shown.contains(node)) {
        rows.extend(exit_row(trace, node, at));
    }
    Section::new(SectionKind::Threads, "at the failure", rows)
}

/// A node with a blocked thread that is among `nodes`, or whose reply they await. Failing that, the server that the first has
/// last called, if that is a client.
fn further_node(trace: &Trace, open: &[&Wait], nodes: &[usize], at: Duration) -> Option<usize> {
    let suspect = *nodes.first()?;
    let is_involved = |node: usize| {
        let calls = |wait: &&Wait| wait.callee == Some(node) && nodes.contains(&node_of(trace, wait));
        nodes.contains(&node) || trace.is_client(suspect) || open.iter().any(calls)
    };
    if let Some(blocked) = open.iter().find(|wait| is_blocked(wait, at) && is_involved(node_of(trace, wait)))
    {
        return Some(node_of(trace, blocked));
    }
    if !trace.is_client(suspect) {
        return None;
    }
    let own =
        trace.execution.waits.iter().rev().filter(|wait| wait.since <= at && node_of(trace, wait) == suspect);
    own.filter_map(|wait| wait.callee).find(|callee| trace.execution.nodes.contains(callee))
}

/// The rows for a node's most urgent waits among those that are `open`. Threads at the same line share a row.
fn waits_on(trace: &Trace, question: Question<'_>, node: usize, open: &[&Wait], memory: &Memory) -> Vec<Row> {
    let at = question.moment.at;
    let mut by_line: BTreeMap<_, Vec<&Wait>> = BTreeMap::new();
    for &wait in open.iter().filter(|wait| node_of(trace, wait) == node) {
        by_line.entry(&wait.line).or_default().push(wait);
    }
    if by_line.is_empty() {
        return vec![without_waits(trace, node, at)];
    }
    let urgency = |wait: &Wait| urgency(trace, question, wait, memory);
    let mut groups: Vec<Vec<&Wait>> = by_line.into_values().collect();
    // A blocked call of the test goes before the requests that have queued up behind it, even at the same line.
    let is_test_call =
        |wait: &Wait| urgency(wait) == Urgency::Stuck && start_of_handler(trace, wait).is_none();
    for waits in &mut groups {
        waits.sort_by_key(|wait| !is_test_call(wait));
        // An older call to the same server was abandoned, or belongs to an earlier term.
        if let Some(callee) = waits[0].callee
            && !is_test_call(waits[0])
            && let Some(latest) = waits.iter().rposition(|wait| wait.callee == Some(callee))
        {
            waits.swap(0, latest);
        }
    }
    groups.sort_by_cached_key(|waits| {
        let first = waits[0];
        (!is_test_call(first), !is_blocked(first, at), Reverse(urgency(first)), first.since)
    });

    let mut rows = Vec::new();
    let mut listed = Vec::new();
    for (rank, waits) in groups.iter().take(WAITS_MAX).enumerate() {
        // A second waiter for the same holder adds nothing.
        let is_known = holder_of(waits[0]).is_some_and(|holder| listed.contains(&holder));
        if !is_known && (rank == 0 || urgency(waits[0]) >= Urgency::Ordinary) {
            rows.extend(wait_chain(trace, waits, open, at, &mut listed));
        }
    }
    // A full channel's receiver is not recorded, but it is usually one of the service's own threads.
    if open.iter().any(|wait| wait.kind == WaitKind::FullChannel && listed.contains(&wait.thread))
        && let Some(waits) =
            groups.iter().find(|waits| !listed.contains(&waits[0].thread) && is_services(trace, waits[0]))
    {
        rows.extend(wait_chain(trace, waits, open, at, &mut listed));
    }
    rows
}

/// The row for a node on which no thread is waiting.
fn without_waits(trace: &Trace, node: usize, at: Duration) -> Row {
    let end = trace.events.partition_point(|event| event.at <= at);
    // An outage that is over also has a restart.
    let is_down = last_outage(trace, end, |other| other == node).len() == 1;
    let name = &trace.names[node];
    let text = if is_down { format!("{name} is down") } else { describe_idle(name) };
    Detail::new(Level::Top, text).about(node).into()
}

/// What a report says about a running node on which no thread is waiting.
pub fn describe_idle(node: &str) -> String {
    format!("{node} has no thread that is waiting in your code")
}

/// A wait that keeps the test waiting.
#[derive(Clone, Copy)]
pub(super) enum Obstacle<'a> {
    /// Its thread holds a lock that others need, or cannot send.
    Blocking(&'a Wait),
    /// Its thread serves a request or a call of the test.
    Pending(&'a Wait),
}

/// The wait on one of `nodes` that most directly accounts for a timeout, if there is one.
pub(super) fn obstacle<'a>(
    trace: &'a Trace,
    question: Question<'_>,
    nodes: &[usize],
) -> Option<Obstacle<'a>> {
    let at = question.moment.at;
    let open: Vec<&Wait> = trace.execution.waits_at(at).collect();
    let own = || open.iter().copied().filter(|wait| nodes.contains(&node_of(trace, wait)));
    if let Some(mut wait) = own().find(|wait| is_blocked(wait, at)) {
        // The holders may form a cycle.
        for _ in 1..open.len() {
            let Some(holder) = open.iter().find(|other| Some(other.thread) == holder_of(wait)) else { break };
            wait = holder;
        }
        return Some(Obstacle::Blocking(wait));
    }
    let callees = own().filter(|wait| trace.execution.threads[wait.thread].spawned_at.is_none());
    let oldest = callees.min_by_key(|wait| pending_since(trace, wait))?;
    (pending_since(trace, oldest) + LONG <= at).then_some(Obstacle::Pending(oldest))
}

/// True for the wait of a thread that a service has spawned.
fn is_services(trace: &Trace, wait: &Wait) -> bool {
    trace.execution.threads[wait.thread]
        .spawned_at
        .as_ref()
        .is_some_and(|line| !trace.execution.is_rafts(line))
}

fn urgency(trace: &Trace, question: Question<'_>, wait: &Wait, memory: &Memory) -> Urgency {
    let execution = &trace.execution;
    let thread = &execution.threads[wait.thread];
    let is_rafts = wait.line.as_ref().is_some_and(|line| execution.is_rafts(line));
    let job = if is_rafts { thread.name.as_deref().and_then(Subject::of_thread) } else { None };
    let is_first_call = || {
        execution
            .waits_of(wait.previous)
            .all(|earlier| matches!(earlier.kind, WaitKind::Start | WaitKind::Lock))
    };
    match (thread.spawned_at.is_none(), is_blocked(wait, question.moment.at), job) {
        (true, true, _) => Urgency::Stuck,
        (true, false, _) | (false, true, _) => Urgency::Pending,
        _ if is_rafts && question.is_above_raft() => Urgency::Idle,
        _ if wait.kind == WaitKind::Reply && is_first_call() => Urgency::Routine,
        _ if wait.kind == WaitKind::Reply => Urgency::Ordinary,
        (.., Some(Subject::Applied)) if memory.commit.is_some() && memory.applied == memory.commit => {
            Urgency::Idle
        }
        (.., Some(Subject::Timer)) if !question.is_about_elections() || memory.role == Some(Role::Leader) => {
            Urgency::Routine
        }
        _ => Urgency::Ordinary,
    }
}

/// Describes the first of some `alike` waits, and then the holder of its lock, and so on.
fn wait_chain(
    trace: &Trace,
    alike: &[&Wait],
    open: &[&Wait],
    at: Duration,
    listed: &mut Vec<usize>,
) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut next = Some(alike[0]);
    while let Some(wait) = next.take().filter(|wait| !listed.contains(&wait.thread)) {
        listed.push(wait.thread);
        let mut text = match wait.kind {
            // A deadlock ends the run at once.
            WaitKind::Lock if wait.since == at => {
                format!("{} is waiting for a lock", thread_name(trace, wait.thread))
            }
            _ => format!(
                "{} has {}",
                thread_name(trace, wait.thread),
                waited(trace, wait, at - waiting_since(trace, wait))
            ),
        };
        let pending = pending_since(trace, wait);
        if pending + LONG <= waiting_since(trace, wait) {
            text += &format!(", {} after its request arrived", span(at - pending));
        }
        if rows.is_empty() && alike.len() > 1 {
            text += &format!(" ({} threads here)", alike.len());
        }
        rows.push(thread_row(trace, wait.thread, text, wait.line.as_deref()));
        if let Some((holder, Some(line))) = &wait.holder {
            let text = match *holder == wait.thread {
                true => "which it already holds, locked at".into(),
                false => format!("held by '{}', locked at", trace.execution.threads[*holder].title()),
            };
            rows.push(located(trace, Level::Continuation, text, line).into());
            next = open.iter().copied().find(|other| other.thread == *holder);
        }
    }
    rows
}

/// The last thread to run a function that the node began at its own start, if all such threads have returned.
pub(super) fn exited_thread(trace: &Trace, node: usize, at: Duration) -> Option<usize> {
    let threads = &trace.execution.threads;
    let mut own = trace.events.iter().filter(|event| event.node == node && event.at <= at);
    let start = own.rfind(|event| matches!(event.deed, EventKind::Started(_)))?.at;
    let mut by_function: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (serial, thread) in threads.iter().enumerate() {
        if thread.node == node && thread.spawned_at.is_some() && (start..=at).contains(&thread.began) {
            by_function.entry(thread.title()).or_default().push(serial);
        }
    }
    let mut exits = Vec::new();
    for serials in by_function.into_values() {
        let first = &threads[serials[0]];
        let is_for_a_call =
            trace.execution.waits_of(first.last_wait).any(|wait| wait.kind == WaitKind::Reply);
        let have_exited =
            serials.iter().all(|&serial| threads[serial].has_exited && threads[serial].ended <= Some(at));
        if first.began < start + LONG && !is_for_a_call && have_exited {
            exits.extend(serials.into_iter().max_by_key(|&serial| threads[serial].ended));
        }
    }
    // The first function to end closes the channels of the others.
    exits.into_iter().min_by_key(|&serial| (threads[serial].ended, serial))
}

/// The row for a node's [`exited_thread`], with its last statement if that is known.
fn exit_row(trace: &Trace, node: usize, at: Duration) -> Option<Row> {
    let execution = &trace.execution;
    let serial = exited_thread(trace, node, at)?;
    let text =
        format!("{} exited at {}", thread_name(trace, serial), seconds(execution.threads[serial].ended?));
    let activation =
        execution.activations.iter().rfind(|one| one.thread == serial).filter(|one| !one.is_truncated);
    let path = activation.map_or(&[][..], |activation| &execution.paths[activation.path]);
    let mut lines = path.iter().map(|&statement| &*execution.statements[statement].line);
    // A helper or a destructor may run after the thread's own last statement.
    let function = |line: &str| function_at(&execution.functions, line);
    let first = execution
        .activations
        .iter()
        .find(|one| one.thread == serial)
        .and_then(|one| execution.paths[one.path].first());
    let own = first.and_then(|&statement| function(&execution.statements[statement].line));
    Some(thread_row(trace, serial, text, lines.rfind(|line| function(line) == own)))
}

fn memory_at(trace: &Trace, node: usize, at: Duration) -> Memory {
    let mut memories = Memories::new(trace);
    for update in trace.updates.iter().take_while(|update| update.at <= at) {
        if update.node == node {
            memories.apply(update);
        }
    }
    std::mem::take(memories.of(node))
}

/// Says so if a server's Raft has entries that its service has not received.
fn backlog(trace: &Trace, node: usize, at: Duration, memory: &Memory) -> Option<Row> {
    // Raft's own `last_applied` may be a whole batch ahead.
    let mut own = trace.events.iter().rev().filter(|event| event.node == node && event.at <= at);
    let log = memory.log.as_ref()?;
    let delivered = own.find_map(|event| match event.deed {
        EventKind::Applied { index, .. } => Some(Some(index)),
        EventKind::AppliedSnapshot(last) => Some(Some(last.index)),
        EventKind::Started(_) => Some(memory.applied),
        EventKind::Crashed => Some(None),
        _ => None,
    })??;
    let mut text = format!(
        "{} has delivered {delivered} of its {} entries to the service",
        trace.names[node],
        log.last()
    );
    if let Some(commit) = memory.commit {
        text += &format!("; its commit index is {commit}");
    }
    (delivered < log.last()).then(|| Detail::new(Level::Top, text).about(node).into())
}

/// The section with the threads that sent a service its last two messages, and one that is still trying.
pub(super) fn delivering_threads(trace: &Trace, question: Question<'_>, node: usize) -> Option<Section> {
    let at = question.moment.at;
    let execution = &trace.execution;
    let mut deliveries = (0..trace.events.len()).rev().filter(|&index| {
        let event = &trace.events[index];
        event.node == node
            && event.at <= at
            && matches!(event.deed, EventKind::Applied { .. } | EventKind::AppliedSnapshot(_))
    });
    let last = deliveries.next()?;
    let previous = deliveries.next();
    let sender = trace.origin(last).sender;
    let thread = execution.threads.get(sender)?;
    let mut rows = Vec::new();
    for index in previous.into_iter().chain([last]) {
        let serial = trace.origin(index).sender;
        let began = seconds(execution.threads.get(serial)?.began);
        let text = format!(
            "{}, started at {began}, sent the one at {}",
            thread_name(trace, serial),
            seconds(trace.events[index].at)
        );
        if index == last || serial != sender {
            rows.push(thread_row(trace, serial, text, Some(trace.line_of(index)?)));
        }
    }
    let is_rival = |wait: &&Wait| {
        let other = &execution.threads[wait.thread];
        wait.thread != sender
            && other.node == node
            && (wait.kind == WaitKind::FullChannel || other.title() == thread.title())
    };
    if let Some(rival) = execution.waits_at(at).find(is_rival) {
        rows.extend(wait_chain(trace, &[rival], &[], at, &mut Vec::new()));
    }
    Some(Section::new(SectionKind::Threads, "that sent the service its last messages", rows))
}
