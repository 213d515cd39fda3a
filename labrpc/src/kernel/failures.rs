//! Detects and reports failures that end a run early, such as panics and deadlocks.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic;
use std::sync::Once;
use std::time::Duration;

use super::describe::Describer;
use super::threads::{Holder, State, ThreadId, Waiting};
use super::{Kernel, current};
use crate::failure::{Cause, Failure, Stuck};
use crate::ids::NodeId;
use crate::location::{CallSite, Place, line};
use crate::thread_info::{ThreadInfo, ThreadPanic, WaitingThread};
use crate::watcher::ThreadEvent;

impl ThreadInfo {
    /// The running simulated thread, if there is one. In an [`on_fatal`](crate::on_fatal) hook, this is the thread
    /// that failed.
    pub fn current() -> Option<ThreadInfo> {
        current()?.running_thread()
    }
}

impl Kernel {
    /// Marks the run as failed. Only the first failure in a run is kept. This function returns normally, so the
    /// caller decides what its thread does next.
    pub(crate) fn fail(&self, cause: Cause) {
        self.termination.over.set(true);
        let at = Duration::from_nanos(self.now());
        self.termination.failure.borrow_mut().get_or_insert(Failure { at, cause });
    }

    /// Handles a panic that has unwound a thread. Called at the bottom of the thread's stack.
    pub(super) fn fail_by_panic(&self, payload: &(dyn Any + Send)) {
        let panicked = self.termination.panicked.take();
        let (mut place, mut message) =
            panicked.unwrap_or_else(|| (self.place_of_last_operation(), message_of(payload)));
        if let Some((what, line)) = self.termination.refused.take() {
            (place.line, message) = (line, what.into());
        }
        let failure =
            Failure { at: Duration::from_nanos(self.now()), cause: Cause::Panic { place, message } };
        let panic = self.running_thread().map(|thread| ThreadPanic { thread, failure: failure.clone() });
        self.termination.panics.borrow_mut().extend(panic);
        match &self.termination.unwritten {
            Some(unwritten) if failure.cause.unwritten().is_some() => unwritten.borrow_mut().push(failure),
            _ => self.fail(failure.cause),
        }
    }

    /// Takes the list of panics that have ended a thread.
    pub(crate) fn take_panics(&self) -> Vec<ThreadPanic> {
        self.termination.panics.take()
    }

    /// Takes the failure that ended the run, if any.
    pub(crate) fn take_failure(&self) -> Option<Failure> {
        self.termination.failure.borrow_mut().take()
    }

    /// Takes the list of `todo!`s that threads reached. Empty if the run is configured to fail on a `todo!`.
    pub(crate) fn take_unwritten(&self) -> Vec<Failure> {
        self.termination.unwritten.as_ref().map(std::cell::RefCell::take).unwrap_or_default()
    }

    /// Records that simulated code made a forbidden operating system call at `line`. std is about to panic as a
    /// result, and `what` replaces the panic message.
    #[cfg(any(target_os = "linux", target_os = "macos", windows))]
    pub(crate) fn note_refused(&self, what: &'static str, line: String) {
        *self.termination.refused.borrow_mut() = Some((what, line));
    }

    /// Fails the run for a forbidden call after which std does not panic, with the same report as if it did. The call
    /// cannot unwind, so the thread stops at its next operation.
    #[cfg(windows)]
    pub(crate) fn fail_by_refusal(&self, what: &'static str, line: String) {
        self.note_refused(what, line);
        self.fail_by_panic(&what);
        self.termination.has_refused.set(true);
        self.running.until_preempted.set(1);
    }

    /// True after [`Kernel::fail_by_refusal`].
    #[cfg(windows)]
    pub(crate) fn has_refused(&self) -> bool {
        self.termination.has_refused.get()
    }

    /// Describes a run in which no thread can ever run again.
    pub(super) fn deadlock(&self) -> Cause {
        Cause::Deadlock { cycle: false, waiting: self.stuck() }
    }

    /// Describes a run that has too many threads by reporting where most of them are blocked.
    pub(super) fn too_many_threads(&self) -> Cause {
        let mut alike: BTreeMap<(String, String), Vec<Stuck>> = BTreeMap::new();
        for stuck in self.stuck() {
            alike.entry((stuck.place.line.clone(), stuck.waiting_for.clone())).or_default().push(stuck);
        }
        let most = alike.into_values().max_by_key(Vec::len).unwrap_or_default();
        Cause::TooManyThreads { alike: most.len(), like: most.into_iter().next().map(Box::new) }
    }

    /// Lists the waiting threads of `node`, oldest first.
    pub(crate) fn waiting_on(&self, node: NodeId) -> Vec<WaitingThread> {
        self.waiting(|candidate| candidate == node)
    }

    /// Fails the run if waiting for a lock held by `holders` would put the running thread in a wait cycle. The cycle
    /// may consist of that thread alone.
    ///
    /// Checking only when no thread can run would miss the deadlock, because the test keeps sleeping or polling.
    pub(crate) fn check_for_cycle(&self, holders: &[Holder], at: CallSite) {
        let me = self.me();
        let mut cycle = Vec::new();
        if !holders.iter().any(|holder| self.leads_to(holder.thread, me, &mut cycle)) {
            return;
        }
        let first = cycle.last().copied().unwrap_or(me);
        let entry = holders.iter().find(|holder| holder.thread == first);
        let waiting = self.describe(|words| {
            let mut waiting = vec![Stuck {
                place: Place::new(words.thread(me), at),
                waiting_for: "a lock".into(),
                holder: entry.map(|holder| words.holder(*holder)),
                since: Duration::from_nanos(self.now()),
            }];
            let others = cycle.iter().rev().filter_map(|&id| words.threads.get(id));
            waiting.extend(others.filter_map(|thread| words.waiting(thread)).map(|thread| thread.stuck));
            waiting
        });
        self.tell_watcher(|| (me, Waiting::Lock { holder: entry.copied() }.begins(at)));
        self.fail(Cause::Deadlock { cycle: true, waiting });
        self.wait_for_the_end();
    }

    /// Returns true if `from` is `target` or waits for it through a chain of held locks. Adds the threads of
    /// that chain to `way`, in reverse order.
    fn leads_to(&self, from: ThreadId, target: ThreadId, way: &mut Vec<ThreadId>) -> bool {
        if from == target {
            return true;
        }
        let holder = match self.threads.borrow().get(from).map(|thread| thread.state) {
            Some(State::Blocked { waiting: Waiting::Lock { holder: Some(holder) }, .. }) => holder,
            _ => return false,
        };
        let found = self.leads_to(holder.thread, target, way);
        if found {
            way.push(from);
        }
        found
    }

    fn stuck(&self) -> Vec<Stuck> {
        self.waiting(|_| true).into_iter().map(|thread| thread.stuck).collect()
    }

    fn waiting(&self, is_meant: impl Fn(NodeId) -> bool) -> Vec<WaitingThread> {
        self.describe(|words| {
            let threads = words.threads.by_age().into_iter().filter(|thread| is_meant(thread.node));
            threads.filter_map(|thread| words.waiting(thread)).collect()
        })
    }

    fn running_thread(&self) -> Option<ThreadInfo> {
        let id = self.running.thread.get()?;
        self.threads.borrow().get(id).map(|thread| ThreadInfo {
            node: thread.node,
            role: thread.name.role(),
            origin: thread.origin,
        })
    }

    /// False if the caller has interrupted the kernel in the middle of a change to its threads.
    pub(crate) fn can_describe(&self) -> bool {
        !self.is_outside() && self.threads.try_borrow().is_ok()
    }

    /// Describes the running thread for a report.
    pub(crate) fn describe_me(&self) -> String {
        self.describe(|words| words.thread(self.me()))
    }

    /// Returns the running thread and its last operation.
    pub(crate) fn place_of_last_operation(&self) -> Place {
        Place::new(self.describe_me(), self.running.at.get())
    }

    /// Returns the thread that holds a lock, and the line at which it took the lock.
    pub(super) fn place_of_holder(&self, holder: Holder) -> Place {
        self.describe(|words| words.holder(holder))
    }

    /// Returns the name of the running thread, without its node.
    pub(crate) fn my_name(&self) -> String {
        self.threads.borrow().get(self.me()).map(|found| found.name.role().to_string()).unwrap_or_default()
    }

    fn describe<R>(&self, tell: impl FnOnce(Describer<'_>) -> R) -> R {
        let nodes = self.node_model();
        tell(Describer { threads: &self.threads.borrow(), nodes: &*nodes })
    }
}

/// Installs a panic hook that records panics inside simulations instead of printing them, and forwards all others to
/// the previous hook.
pub(crate) fn install_panic_hook() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| match current() {
            Some(kernel) if !kernel.is_outside() => {
                let here = info.location().map_or_else(|| "an unknown line".into(), line);
                let place = Place { thread: kernel.describe_me(), line: here };
                let message = message_of(info.payload());
                kernel.termination.panicked.borrow_mut().get_or_insert((place, message));
                kernel.running.note_unwinding();
                kernel.tell_watcher(|| (kernel.me(), ThreadEvent::Panicked));
            }
            _ => previous(info),
        }));
    });
}

/// The source line of the panic that this simulated thread has just caught. The run then forgets that panic.
pub fn take_caught_panic() -> Option<String> {
    let (place, _) = current()?.termination.panicked.take()?;
    Some(place.line)
}

fn message_of(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| payload.downcast_ref::<String>().cloned()).unwrap_or_else(|| "(no message)".into())
}
