//! Records what the threads of a recorded run do between its events. It never runs the student's code.

mod calls;
mod statements;
mod tables;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic;
use std::time::Duration;

use labrpc::ThreadRole;
use labrpc::watching::{self, Provenance, ThreadAt, ThreadEvent, source_file, source_line};
use labtrace::execution::{Execution, Location, Origin, SourceFile, Thread, Wait, WaitKind, Waker};
use labtrace::requests::message_name;

pub(crate) use self::statements::{Assignment, Mark, Now};
use crate::source_files::{Part, hash_of, is_in_module, is_students, part_of};

/// At this many waits, or activations, the older half is dropped.
const RECORDS_MAX: usize = 1 << 18;

pub(crate) type CallSite = &'static panic::Location<'static>;

#[derive(Default)]
pub(crate) struct ExecutionRecorder {
    execution: Execution,
    /// The text of each location that is the student's, by line and file.
    lines: BTreeMap<(u32, &'static str), Option<Location>>,
    /// By the address of a function's table.
    offsets: BTreeMap<usize, statements::Offsets>,
    /// The last of those that was looked up. Most probes are in the same function as the one before.
    last_offsets: Option<(usize, statements::Offsets)>,
    path_numbers: BTreeMap<Vec<usize>, usize>,
    /// The activations in progress, by thread.
    open: BTreeMap<usize, statements::Open>,
    /// The calls in progress, by thread. No stack is empty.
    stacks: BTreeMap<usize, Vec<calls::Call>>,
    /// For each thread that is in a call of the test, that call's latest activation.
    test_calls: BTreeMap<usize, Option<usize>>,
    /// The activations whose steps are recorded.
    pub(crate) selected: BTreeSet<usize>,
    /// The latest statements that write a field.
    assignments: VecDeque<Assignment>,
    /// The call ID of each thread's latest request.
    pub(crate) latest_calls: BTreeMap<usize, u64>,
}

impl ExecutionRecorder {
    pub(crate) fn finish(mut self) -> Execution {
        while let Some(&thread) = self.open.keys().next() {
            self.end_activation(thread);
        }
        self.execution
    }

    /// `None` unless the line is the student's.
    pub(crate) fn line(&mut self, at: CallSite) -> Option<Location> {
        if let Some(known) = self.lines.get(&(at.line(), at.file())) {
            return known.clone();
        }
        let line = is_students(at.file()).then(|| {
            self.note_file(at.file());
            source_line(at).into()
        });
        self.lines.entry((at.line(), at.file())).or_insert(line).clone()
    }

    fn note_file(&mut self, path: &str) {
        let path = source_file(path);
        if self.execution.files.iter().all(|file| file.path != path) {
            self.execution.files.push(SourceFile {
                hash: hash_of(&path),
                is_rafts: part_of(&path) == Part::Raft,
                is_kv_clients: is_in_module(&path, "client"),
                path,
            });
        }
    }

    pub(crate) fn title(&mut self, thread: usize) -> String {
        self.thread(thread).title()
    }

    /// A thread that is older than the recording counts as the tester's.
    fn thread(&mut self, serial: usize) -> &mut Thread {
        let threads = &mut self.execution.threads;
        if threads.len() <= serial {
            threads.resize_with(serial + 1, Thread::default);
        }
        &mut threads[serial]
    }

    fn last_wait(&mut self, thread: usize) -> Option<&mut Wait> {
        let id = self.thread(thread).last_wait?;
        let place = self.execution.waits.binary_search_by_key(&id, |wait| wait.id).ok()?;
        Some(&mut self.execution.waits[place])
    }

    fn waker(&mut self, (thread, at): ThreadAt) -> Waker {
        let thread = thread as usize;
        Waker {
            thread,
            wait: self.thread(thread).last_wait,
            activation: self.activation_of(thread),
            line: self.line(at),
        }
    }

    /// Records an event of `thread`, which need not be the running one. `cause` is what the running thread is handling.
    pub(crate) fn thread_event(&mut self, Now { thread, cause, at: now }: Now, event: ThreadEvent) {
        match event {
            ThreadEvent::Spawned(node, role, parent) => {
                let waker = parent.map(|parent| self.waker(parent));
                let name = match role {
                    ThreadRole::Named(name) => Some(name.into()),
                    ThreadRole::Handler(kind) => Some(format!("{} handler", message_name(kind)).into()),
                    _ => None,
                };
                let spawned_at = waker.as_ref().and_then(|parent| parent.line.clone());
                *self.thread(thread) =
                    Thread { node: node.0 as usize, name, spawned_at, began: now, ..Thread::default() };
                self.add_wait(Wait { thread, since: now, until: Some(now), waker, ..Wait::default() });
            }
            _ if self.thread(thread).node == 0 => {}
            ThreadEvent::Blocked(kind, at) => self.blocked(thread, kind, at, now),
            ThreadEvent::Woken(by) => {
                let waker = self.waker(by);
                if let Some(wait) = self.last_wait(thread).filter(|wait| wait.until.is_none()) {
                    wait.waker.get_or_insert(waker);
                }
            }
            ThreadEvent::Resumed(has_timed_out) => {
                if let Some(wait) = self.last_wait(thread) {
                    (wait.until, wait.has_timed_out) = (Some(now), has_timed_out);
                    wait.waker.take_if(|_| has_timed_out);
                }
            }
            ThreadEvent::Panicked => self.panicked(Now { thread, cause, at: now }),
            ThreadEvent::Exited => {
                self.end_activation(thread);
                let thread = self.thread(thread);
                (thread.ended, thread.has_exited) = (Some(now), true);
            }
        }
    }

    fn blocked(&mut self, thread: usize, kind: watching::WaitKind, at: CallSite, since: Duration) {
        let mut wait = Wait { thread, since, line: self.line(at), ..Wait::default() };
        wait.kind = match kind {
            watching::WaitKind::Lock(holder) => {
                wait.holder =
                    holder.map(|holder| self.waker(holder)).map(|holder| (holder.thread, holder.line));
                WaitKind::Lock
            }
            watching::WaitKind::Reply(node) => {
                wait.callee = Some(node.0 as usize);
                WaitKind::Reply
            }
            watching::WaitKind::FullChannel => WaitKind::FullChannel,
            watching::WaitKind::Message => WaitKind::Message,
            watching::WaitKind::Select => WaitKind::Select,
            watching::WaitKind::Notification => WaitKind::Notification,
            watching::WaitKind::Join => WaitKind::Join,
            watching::WaitKind::Sleep => WaitKind::Sleep,
            watching::WaitKind::Disk => WaitKind::Disk,
            watching::WaitKind::Stall => WaitKind::Stall,
        };
        if !wait.kind.keeps_activation() {
            self.end_activation(thread);
        }
        if wait.line.is_some() {
            self.execution.nodes.insert(self.execution.threads[thread].node);
        }
        self.add_wait(wait);
    }

    fn add_wait(&mut self, wait: Wait) {
        let Execution { waits, threads, complete_from, .. } = &mut self.execution;
        let id = waits.last().map_or(0, |last| last.id + 1);
        if waits.len() == RECORDS_MAX {
            let Wait { id: middle, since, .. } = waits[RECORDS_MAX / 2];
            waits.retain(|old| {
                old.id >= middle || old.until.or(threads[old.thread].ended).is_none_or(|end| end > since)
            });
            *complete_from = since;
        }
        waits.push(Wait { id, previous: threads[wait.thread].last_wait.replace(id), ..wait });
    }

    /// Records the thread on which the event with this serial number has occurred.
    pub(crate) fn event(&mut self, serial: usize, thread: usize, provenance: Provenance, is_receipt: bool) {
        if let Some(wait) = self
            .last_wait(thread)
            .filter(|wait| is_receipt && matches!(wait.kind, WaitKind::Start | WaitKind::Reply))
        {
            wait.receipt = Some(serial);
        }
        let origin = Origin {
            wait: self.thread(thread).last_wait,
            activation: self.activation_of(thread),
            cause: provenance.cause.filter(|_| thread > 0 && !is_receipt).map(|cause| cause as usize),
            sender: provenance.sending_thread as usize,
        };
        self.execution.origins.resize(serial, Origin::default());
        self.execution.origins.push(origin);
    }

    /// Records the line that sent the handler behind the reply with this serial number its last message.
    pub(crate) fn result_sender(&mut self, serial: usize, at: CallSite) {
        if let Some(line) = self.line(at) {
            self.execution.result_senders.insert(serial, line);
        }
    }

    pub(crate) fn crashed(&mut self, node: usize, now: Duration) {
        let own = self.execution.threads.iter_mut().filter(|thread| thread.node == node);
        own.for_each(|thread| _ = thread.ended.get_or_insert(now));
    }
}
