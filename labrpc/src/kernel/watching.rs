//! The kernel's part of watching: it informs the watcher, and holds the running thread's provenance.

use std::cell::RefCell;
use std::fmt::Debug;
use std::panic::Location;
use std::ptr;
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::Kernel;
use super::threads::{State, ThreadId, Waiting};
use crate::location::CallSite;
use crate::watcher::{
    Access, AccessKind, Function, Probe, Provenance, ThreadAt, ThreadEvent, ValueId, WaitKind, Watcher,
};

/// The number of runs in this process that follow probes.
static PROBING_RUNS: AtomicUsize = AtomicUsize::new(0);

/// Keeps probes enabled, and lists the functions that have run.
pub(crate) struct Probing(RefCell<Vec<&'static Function>>);

impl Probing {
    #[inline(always)]
    pub(crate) fn is_enabled() -> bool {
        PROBING_RUNS.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn enable_until_exit() {
        PROBING_RUNS.fetch_add(1, Ordering::Relaxed);
    }
}

impl Drop for Probing {
    fn drop(&mut self) {
        PROBING_RUNS.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Waiting {
    /// True if the thread has finished with the event that it was handling.
    pub(super) fn is_for_new_work(self) -> bool {
        matches!(
            self,
            Waiting::Message | Waiting::Select | Waiting::Notification | Waiting::Join | Waiting::Sleep
        )
    }

    pub(super) fn begins(self, at: CallSite) -> ThreadEvent {
        let kind = match self {
            Waiting::Lock { holder } => {
                WaitKind::Lock(holder.map(|holder| (holder.thread.serial, holder.at)))
            }
            Waiting::Reply { from, .. } => WaitKind::Reply(from),
            Waiting::FullChannel => WaitKind::FullChannel,
            Waiting::Message => WaitKind::Message,
            Waiting::Select => WaitKind::Select,
            Waiting::Notification => WaitKind::Notification,
            Waiting::Join => WaitKind::Join,
            Waiting::Sleep => WaitKind::Sleep,
            Waiting::Disk => WaitKind::Disk,
            Waiting::Stall => WaitKind::Stall,
        };
        ThreadEvent::Blocked(kind, at)
    }
}

impl Kernel {
    pub(crate) fn set_watcher(&self, watcher: Rc<dyn Watcher>) {
        assert!(self.watcher.set(watcher).is_ok(), "a simulation has at most one watcher");
        self.follow_probes();
    }

    pub(crate) fn follow_probes(&self) {
        self.probing.get_or_init(|| {
            PROBING_RUNS.fetch_add(1, Ordering::Relaxed);
            Probing(RefCell::default())
        });
    }

    /// Called as the running thread passes a probe.
    pub(crate) fn probe(&self, probe: Probe<'_>) {
        let Some(Probing(functions)) = self.probing.get() else { return };
        if let Probe::Enter(function, 0) = probe
            && !functions.borrow().iter().any(|&known| ptr::eq(known, function))
        {
            functions.borrow_mut().push(function);
        }
        // Destructors that run during an unwind are no part of the run, but the calls that it ends must be closed.
        if let Some(watcher) = self.watcher()
            && (!std::thread::panicking() || matches!(probe, Probe::Enter(..) | Probe::Leave))
        {
            watcher.probe(self.running_serial(), probe);
        }
    }

    pub(crate) fn function_at(&self, at: &Location<'_>) -> Option<&'static str> {
        let contains = |function: &&&Function| {
            (function.first_line..=function.last_line).contains(&(at.line() as usize))
                && function.file == at.file()
        };
        self.probing.get()?.0.borrow().iter().find(contains).map(|function| function.name)
    }

    /// The serial number of the running thread, or 0.
    #[inline]
    pub(crate) fn running_serial(&self) -> u32 {
        self.running.thread.get().map_or(0, |thread| thread.serial)
    }

    fn running_at(&self) -> Option<ThreadAt> {
        Some((self.running.thread.get()?.serial, self.last_operation()))
    }

    #[inline]
    pub(super) fn tell_watcher(&self, event: impl FnOnce() -> (ThreadId, ThreadEvent)) {
        #[cold]
        fn tell(watcher: &dyn Watcher, event: impl FnOnce() -> (ThreadId, ThreadEvent)) {
            let (thread, event) = event();
            watcher.thread(thread.serial, event);
        }
        if let Some(watcher) = self.watcher().filter(|_| !self.termination.over.get()) {
            tell(watcher, event);
        }
    }

    pub(super) fn spawn_event(&self, thread: ThreadId) -> ThreadEvent {
        let threads = self.threads.borrow();
        let thread = threads.get(thread).expect("it was just inserted");
        ThreadEvent::Spawned(thread.node, thread.name.role(), self.running_at())
    }

    #[inline]
    pub(super) fn note_wake_up(&self, thread: ThreadId) {
        if let Some(waker) = self.watcher().and_then(|_| self.running_at()) {
            self.tell_watcher(|| (thread, ThreadEvent::Woken(waker)));
        }
    }

    /// Wakes the thread with this serial number, if it is waiting on a condition variable.
    pub(crate) fn wake_spuriously(&self, serial: u32) {
        let found = self
            .threads
            .borrow()
            .iter()
            .find(|thread| thread.id.serial == serial)
            .map(|thread| (thread.id, thread.state));
        if let Some((thread, State::Blocked { waiting: Waiting::Notification, .. })) = found {
            self.wake(thread);
        }
    }

    #[inline]
    pub(crate) fn watcher(&self) -> Option<&dyn Watcher> {
        self.watcher.get().map(|watcher| &**watcher)
    }

    /// Passes an access by the running thread to the watcher, if there is one.
    pub(crate) fn access(&self, id: ValueId, kind: AccessKind, at: CallSite, value: &dyn Debug) {
        if let Some(watcher) = self.watcher().filter(|_| !self.is_outside()) {
            watcher.access(&Access { node: self.my_node(), id, kind, at, value });
        }
    }

    /// The line of the running thread's last operation.
    pub(crate) fn last_operation(&self) -> CallSite {
        self.running.at.get()
    }

    #[inline]
    pub(crate) fn provenance(&self) -> Provenance {
        self.running.provenance.get()
    }

    #[inline]
    pub(crate) fn update_provenance(&self, update: impl FnOnce(&mut Provenance)) {
        let mut provenance = self.provenance();
        update(&mut provenance);
        self.running.provenance.set(provenance);
    }
}
