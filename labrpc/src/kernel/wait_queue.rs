//! Queues of simulated threads waiting on a lock, a condition variable or a channel.

use std::sync::atomic::{AtomicBool, Ordering};

use super::Kernel;
use super::threads::{ThreadId, Waiting, Woken};
use crate::location::CallSite;
use crate::units::Nanos;

/// A queue of waiting threads. Outside a simulation it stays empty and unused.
#[derive(Debug)]
pub(crate) struct WaitQueue {
    /// True if `threads` is not empty. This can be read without taking the lock.
    occupied: AtomicBool,
    threads: parking_lot::Mutex<Vec<ThreadId>>,
}

impl Default for WaitQueue {
    fn default() -> WaitQueue {
        WaitQueue::new()
    }
}

impl WaitQueue {
    pub(crate) const fn new() -> WaitQueue {
        WaitQueue { occupied: AtomicBool::new(false), threads: parking_lot::Mutex::new(Vec::new()) }
    }

    #[inline]
    pub(crate) fn is_occupied(&self) -> bool {
        self.occupied.load(Ordering::Relaxed)
    }

    /// Waits until woken through this queue, or until `deadline`.
    pub(crate) fn wait(
        &self,
        kernel: &Kernel,
        waiting: Waiting,
        at: CallSite,
        deadline: Option<Nanos>,
    ) -> Woken {
        let _place = self.join(kernel.me());
        kernel.block(waiting, at, deadline)
    }

    /// Adds a thread to the queue until the returned guard is dropped. [`crate::channel::Select`] joins several
    /// queues at once.
    pub(crate) fn join(&self, thread: ThreadId) -> PlaceInQueue<'_> {
        self.threads.lock().push(thread);
        self.occupied.store(true, Ordering::Relaxed);
        PlaceInQueue { queue: self, thread }
    }

    /// Wakes every thread in the queue.
    ///
    /// Locks and channels wake all waiters, because a single chosen thread could crash before it runs.
    pub(crate) fn wake_all(&self, kernel: &Kernel) {
        if self.is_occupied() {
            self.occupied.store(false, Ordering::Relaxed);
            self.threads.lock().drain(..).for_each(|thread| kernel.wake(thread));
        }
    }

    /// Wakes one thread in the queue, chosen at random.
    pub(crate) fn wake_one(&self, kernel: &Kernel) {
        let chosen = {
            let mut threads = self.threads.lock();
            if threads.is_empty() {
                return;
            }
            let index = kernel.choose(threads.len());
            let chosen = threads.remove(index);
            self.occupied.store(!threads.is_empty(), Ordering::Relaxed);
            chosen
        };
        kernel.wake(chosen);
    }
}

/// A thread's entry in a queue. A wake-up removes the entry. If the wait ends with a timeout or a node crash instead,
/// dropping this guard removes it.
pub(crate) struct PlaceInQueue<'a> {
    queue: &'a WaitQueue,
    thread: ThreadId,
}

impl Drop for PlaceInQueue<'_> {
    fn drop(&mut self) {
        if !self.queue.is_occupied() {
            return;
        }
        let mut threads = self.queue.threads.lock();
        if let Some(index) = threads.iter().position(|&thread| thread == self.thread) {
            threads.remove(index);
            self.queue.occupied.store(!threads.is_empty(), Ordering::Relaxed);
        }
    }
}
