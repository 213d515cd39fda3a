//! The threads that a timeout or a misordered delivery involves.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::question::Question;
use super::rows::Rows;
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::{Thread, Wait, WaitKind};
use crate::meaning::Subject;
use crate::memory::{Memories, Memory};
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

fn is_blocked(wait: &Wait, at: Duration) -> bool {
    matches!(wait.kind, WaitKind::Lock | WaitKind::FullChannel) && wait.since + LONG <= at
}

pub(super) fn span(length: Duration) -> String {
    match length.as_millis() {
        1_000.. => format!("{:.1} s", length.as_secs_f64()),
        10.. => format!("{} ms", length.as_millis()),
        _ => format!("{:.1} ms", length.as_secs_f64() * 1e3),
    }
}

impl Trace {
    /// Such as `S0 'applier'`.
    pub(super) fn thread_name(&self, thread: usize) -> String {
        let thread = &self.execution.threads[thread];
        format!("{} '{}'", self.names[thread.node], thread.title())
    }

    /// Such as `waited 2.0 s for a lock`.
    pub(super) fn waited(&self, wait: &Wait, length: Duration) -> String {
        let what = match (wait.kind, wait.callee) {
            (WaitKind::Sleep, _) => return format!("slept for {}", span(length)),
            (WaitKind::Stall | WaitKind::Start, _) => return format!("stalled for {}", span(length)),
            (WaitKind::Reply, callee) => &format!("{}'s reply", self.names[callee.unwrap_or_default()]),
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
    pub(super) fn waiting_threads(
        &self,
        question: Question<'_>,
        nodes: &[usize],
        rows: &mut Rows<'_>,
    ) -> (String, Vec<String>) {
        let (at, execution) = (question.moment.at, &self.execution);
        let open = Vec::from_iter(execution.waits_at(at));
        let node_of = |wait: &Wait| execution.threads[wait.thread].node;
        let mut nodes = nodes[..nodes.len().min(NODES_MAX)].to_vec();
        let calls = execution.waits.iter().rev().filter(|wait| wait.since <= at && node_of(wait) == nodes[0]);
        let callee = calls.filter_map(|wait| wait.callee).find(|callee| execution.nodes.contains(callee));
        let blocked = open.iter().find(|wait| is_blocked(wait, at)).map(|wait| node_of(wait));
        nodes.extend(
            blocked.or(callee.filter(|_| self.is_client(nodes[0]))).filter(|node| !nodes.contains(node)),
        );
        let mut lines = Vec::new();
        for node in nodes {
            let memory = self.memory_at(node, at);
            let urgency = |wait: &Wait| self.urgency(question, wait, &memory);
            let mut alike: BTreeMap<_, Vec<&Wait>> = BTreeMap::new();
            open.iter()
                .filter(|wait| node_of(wait) == node)
                .for_each(|wait| alike.entry(&wait.line).or_default().push(wait));
            let mut groups = Vec::from_iter(alike.into_values());
            groups.sort_by_cached_key(|waits| (Reverse(urgency(waits[0])), waits[0].since));
            if groups.is_empty() {
                lines.push(format!("{} has no thread that is waiting in your code", self.names[node]));
            }
            let mut listed = Vec::new();
            for (rank, waits) in groups.iter().take(WAITS_MAX).enumerate() {
                // A second waiter for the same holder adds nothing.
                let is_known = listed.contains(&waits[0].thread)
                    || waits[0].holder.as_ref().is_some_and(|(holder, _)| listed.contains(holder));
                if !is_known && (rank == 0 || urgency(waits[0]) >= Urgency::Ordinary) {
                    lines.extend(self.wait_chain(waits, &open, at, &mut listed, rows));
                }
            }
            // A full channel's receiver is not recorded, but it is usually one of the service's own threads.
            if open.iter().any(|wait| wait.kind == WaitKind::FullChannel && listed.contains(&wait.thread))
                && let Some(waits) = groups
                    .iter()
                    .find(|waits| !listed.contains(&waits[0].thread) && self.is_services(waits[0]))
            {
                lines.extend(self.wait_chain(waits, &open, at, &mut listed, rows));
            }
            lines.extend(self.exited_thread(node, at, rows));
            lines.extend(self.backlog(node, &memory).filter(|_| question.is_above_raft()));
        }
        ("threads   at the failure".into(), lines)
    }

    /// True for the wait of a thread that a service has spawned.
    fn is_services(&self, wait: &Wait) -> bool {
        self.execution.threads[wait.thread]
            .spawned_at
            .as_ref()
            .is_some_and(|line| !self.execution.is_rafts(line))
    }

    fn urgency(&self, question: Question<'_>, wait: &Wait, memory: &Memory) -> Urgency {
        let (execution, thread) = (&self.execution, &self.execution.threads[wait.thread]);
        let is_rafts = wait.line.as_ref().is_some_and(|line| execution.is_rafts(line));
        let job = thread.name.as_deref().and_then(Subject::of_thread).filter(|_| is_rafts);
        let is_about_elections = question.subjects.first().is_none_or(|&first| first <= Subject::Timer);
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
            (.., Some(Subject::Timer)) if !is_about_elections || memory.role == Some(Role::Leader) => {
                Urgency::Routine
            }
            _ => Urgency::Ordinary,
        }
    }

    /// Describes the first of some `alike` waits, and then the holder of its lock, and so on.
    fn wait_chain(
        &self,
        alike: &[&Wait],
        open: &[&Wait],
        at: Duration,
        listed: &mut Vec<usize>,
        rows: &mut Rows<'_>,
    ) -> Vec<String> {
        let (mut lines, mut next, mut others) = (Vec::new(), Some(alike[0]), alike.len() - 1);
        while let Some(wait) = next.take().filter(|wait| !listed.contains(&wait.thread)) {
            listed.push(wait.thread);
            let more = match std::mem::take(&mut others) {
                0 => String::new(),
                others => format!(" ({} such threads)", others + 1),
            };
            let text =
                format!("{} has {}{more}", self.thread_name(wait.thread), self.waited(wait, at - wait.since));
            lines.extend(rows.located(&text, wait.line.as_deref().unwrap_or_default()));
            if let Some((holder, Some(line))) = &wait.holder {
                lines.extend(rows.located(
                    &format!("  held by '{}', locked at", self.execution.threads[*holder].title()),
                    line,
                ));
                next = open.iter().copied().find(|other| other.thread == *holder);
            }
        }
        lines
    }

    /// A thread that the node started at its own start, and that has returned although it used to wait for work.
    fn exited_thread(&self, node: usize, at: Duration, rows: &mut Rows<'_>) -> Vec<String> {
        let start = self.events.iter().rfind(|event| {
            event.node == node && event.at <= at && matches!(event.deed, EventKind::Started(_))
        });
        let is_meant = |thread: &Thread| {
            thread.node == node
                && thread.has_exited
                && thread.ended <= Some(at)
                && thread.spawned_at.is_some()
                && start.is_some_and(|start| thread.began.abs_diff(start.at) < LONG)
                && self.execution.waits_of(thread.last_wait).all(|wait| wait.kind != WaitKind::Reply)
        };
        let Some(serial) = self.execution.threads.iter().position(is_meant) else { return Vec::new() };
        let thread = &self.execution.threads[serial];
        let text =
            format!("{} exited at {}", self.thread_name(serial), seconds(thread.ended.unwrap_or_default()));
        let path = self
            .execution
            .activations
            .iter()
            .rfind(|one| one.thread == serial)
            .filter(|one| !one.is_truncated);
        match path.and_then(|activation| self.execution.paths[activation.path].last()) {
            Some(&last) => rows.located(&format!("{text}, after"), &self.execution.statements[last].line),
            None => {
                rows.located(&format!("{text}; spawned by"), thread.spawned_at.as_deref().unwrap_or_default())
            }
        }
    }

    fn memory_at(&self, node: usize, at: Duration) -> Memory {
        let mut memories = Memories::new(self);
        self.updates
            .iter()
            .take_while(|update| update.at <= at)
            .filter(|update| update.node == node)
            .for_each(|update| memories.apply(update));
        std::mem::take(memories.of(node))
    }

    /// Says so if a server's Raft has entries that its service has not received.
    fn backlog(&self, node: usize, memory: &Memory) -> Option<String> {
        let (applied, last) = (memory.applied?, memory.log.as_ref()?.last());
        (applied < last)
            .then(|| format!("{} has applied {applied} of its {last} log entries", self.names[node]))
    }

    /// The section with the threads that sent a service its last two messages, and one that is still trying.
    pub(super) fn delivering_threads(
        &self,
        question: Question<'_>,
        node: usize,
        rows: &mut Rows<'_>,
    ) -> Option<(String, Vec<String>)> {
        let (at, execution) = (question.moment.at, &self.execution);
        let mut deliveries = (0..self.events.len()).rev().filter(|&place| {
            let event = &self.events[place];
            event.node == node
                && event.at <= at
                && matches!(event.deed, EventKind::Applied { .. } | EventKind::AppliedSnapshot(_))
        });
        let (last, previous) = (deliveries.next()?, deliveries.next());
        let sender = self.origin(last).sender;
        let thread = execution.threads.get(sender)?;
        let mut lines = Vec::new();
        for place in previous.into_iter().chain([last]) {
            let serial = self.origin(place).sender;
            let began = seconds(execution.threads.get(serial)?.began);
            let text = format!(
                "{}, started at {began}, sent the one at {}",
                self.thread_name(serial),
                seconds(self.events[place].at)
            );
            if place == last || serial != sender {
                lines.extend(rows.located(&text, self.line_of(place)?));
            }
        }
        let is_rival = |wait: &&Wait| {
            let other = &execution.threads[wait.thread];
            wait.thread != sender
                && other.node == node
                && (wait.kind == WaitKind::FullChannel || other.title() == thread.title())
        };
        let rivals = Vec::from_iter(execution.waits_at(at).filter(is_rival));
        if !rivals.is_empty() {
            lines.extend(self.wait_chain(&rivals[..1], &[], at, &mut Vec::new(), rows));
        }
        Some(("threads   that sent the service its last messages".into(), lines))
    }
}
