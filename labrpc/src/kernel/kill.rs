//! Destroys threads when their node crashes, and at the end of a run.
//!
//! Each thread unwinds from wherever it is: its destructors run and release its locks, and none of its other
//! code runs again. To unwind a thread, the kernel resumes it with [`Resume::Kill`]. The operation in which
//! the thread was suspended then throws a [`KillToken`]. This unwinds like a panic, but without calling a hook or
//! printing a message, and is caught at the bottom of the thread's stack.
//!
//! Unwinding is slow. With [`Config::leaves_threads`], most threads are *spared*: they end without unwinding.
//!
//! [`Config::leaves_threads`]: crate::Config::leaves_threads

use std::panic;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::Kernel;
use super::context::{Resume, Yielded};
use super::running::Mode;
use super::threads::{Holder, SimThread, ThreadId};
use crate::constants::{BUSY_MAX, LEFT_BEHIND_MAX, SPARED_MAX, SWALLOWED_CRASHES_MAX};
use crate::failure::Cause;
use crate::ids::NodeId;
use crate::location::{CallSite, Place};

/// The payload with which a killed thread unwinds.
pub(super) struct KillToken;

/// The number of threads that this process has leaked.
static LEFT_BEHIND: AtomicUsize = AtomicUsize::new(0);

impl Kernel {
    /// Destroys all threads, leaving the tester's threads until last. Call this once the run has ended.
    /// Unless `may_leak` is set, none is spared.
    pub(crate) fn destroy_all(&self, may_leak: bool) {
        for is_meant in [|node| node != NodeId::TESTER, |_| true] {
            let (spared, others) = self.kill(|thread| is_meant(thread.node));
            self.unwind(others);
            if !may_leak
                || self.watcher().is_some_and(|watcher| watcher.awaits_release())
                || !self.leave_behind(&spared)
            {
                self.unwind(spared);
            }
        }
        // Timer actions can own references to this kernel, which would keep it alive.
        drop(self.timers.take());
    }

    /// Destroys a node's threads. Must not be called from a simulated thread.
    ///
    /// Spared threads simply stop. If the process has reached its leak limit, they are unwound after the run ends, so
    /// that a run never depends on earlier runs.
    pub(crate) fn destroy_threads_of(&self, node: NodeId) {
        let (spared, others) = self.kill(|thread| thread.node == node && !thread.is_killed());
        self.unwind(others);
        if self.spared.get() + spared.len() > SPARED_MAX {
            self.unwind(spared);
            return;
        }
        self.spared.set(self.spared.get() + spared.len());
        self.leave_behind(&spared);
    }

    /// Marks threads as killed, and partitions them into those that can be spared and those that cannot.
    ///
    /// All threads are marked before any unwinds, so that one thread's destructors cannot wake the others.
    fn kill(&self, is_meant: impl Fn(&SimThread) -> bool) -> (Vec<ThreadId>, Vec<ThreadId>) {
        let mut threads = self.threads.borrow_mut();
        // The test's own threads must unwind: other threads join them, and they own everything the test has
        // collected, which is too much to leak.
        let can_be_spared = |thread: &&SimThread| self.leaves_threads && thread.origin.is_some();
        let (spared, others): (Vec<&SimThread>, Vec<&SimThread>) =
            threads.by_age().into_iter().filter(|thread| is_meant(thread)).partition(can_be_spared);
        let ids = |threads: Vec<&SimThread>| threads.into_iter().map(|thread| thread.id).collect::<Vec<_>>();
        let killed = (ids(spared), ids(others));
        killed.0.iter().chain(&killed.1).for_each(|&thread| threads.kill(thread));
        self.ready.borrow_mut().retain(|&thread| threads.is_alive(thread));
        killed
    }

    fn unwind(&self, killed: Vec<ThreadId>) {
        for thread in killed {
            self.resume(thread, Resume::Kill);
        }
    }

    /// Ends threads without unwinding them, except those that were already unwound to release a lock. Returns
    /// false, and does nothing, if this process has already leaked too many threads.
    fn leave_behind(&self, killed: &[ThreadId]) -> bool {
        if LEFT_BEHIND.load(Ordering::Relaxed) >= LEFT_BEHIND_MAX {
            return false;
        }
        for &thread in killed {
            let left = self.threads.borrow_mut().remove(thread);
            if let Some(context) = left {
                LEFT_BEHIND.fetch_add(1, Ordering::Relaxed);
                context.leave_behind(&self.stacks);
            }
        }
        true
    }

    /// Makes `thread` run `task` when it is killed, while its stack is still intact.
    pub(crate) fn before_kill(&self, thread: ThreadId, task: impl FnOnce() + 'static) {
        self.before_kill.set(Some((thread, Box::new(task))));
    }

    /// Unwinds the running thread, which is being killed.
    pub(super) fn raise_kill(&self) -> ! {
        match self.before_kill.take() {
            Some((thread, task)) if thread == self.me() => task(),
            other => self.before_kill.set(other),
        }
        let raised = self.running.swallowed.get() + 1;
        self.running.swallowed.set(raised);
        if raised > SWALLOWED_CRASHES_MAX {
            self.fail(Cause::SwallowedCrash { place: self.place_of_last_operation(), times: raised - 1 });
            self.abandon();
        }
        panic::resume_unwind(Box::new(KillToken));
    }

    /// Handles an operation by a thread that is being killed. The operation comes either from a destructor or from
    /// code that caught the unwind and continued. In the latter case, the thread is unwound again.
    pub(super) fn step_while_killed(&self) -> Mode {
        if !std::thread::panicking() {
            self.raise_kill();
        }
        // Nothing waits in a destructor, and no other thread runs, so a loop there may never end.
        if self.count_busy(1) > BUSY_MAX {
            self.fail(Cause::Polling { place: self.place_of_last_operation() });
            self.abandon();
        }
        Mode::Unwinding
    }

    /// Handles an unwinding thread whose destructor needs a lock that another thread holds. Returns when the thread
    /// should retry the lock.
    ///
    /// In a crash, the holder may be another thread of the node that has yet to unwind, so it is unwound first.
    /// Otherwise, the holder is alive, and the run fails because an unwinding thread cannot wait for it.
    pub(crate) fn clear_the_way(&self, holder: Option<Holder>, at: CallSite) {
        let my_node = self.my_node();
        let is_killed_too = |holder: &Holder| {
            self.threads.borrow().get(holder.thread).is_some_and(|thread| {
                thread.node == my_node && thread.context.is_some() && thread.is_killed()
            })
        };
        if let Some(holder) = holder.filter(|holder| self.is_killed() && is_killed_too(holder)) {
            self.resume(holder.thread, Resume::Kill);
            return;
        }
        let place = Place::new(self.describe_me(), at);
        let holder = holder.map(|holder| self.place_of_holder(holder));
        self.fail(Cause::LockNeededByDrop { place, holder });
        self.abandon();
    }

    /// Ends the run and leaks the running thread, which can neither wait nor unwind any further.
    fn abandon(&self) -> ! {
        self.termination.over.set(true);
        loop {
            self.running.gate.suspend(Yielded::Abandoned);
        }
    }
}
