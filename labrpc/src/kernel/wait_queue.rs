//! Queues of simulated threads waiting on a lock, a condition variable or a channel.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use super::Kernel;
use super::threads::{ThreadId, Waiting, Woken};
use crate::location::CallSite;
use crate::units::Nanos;

/// A queue of waiting threads. Outside a simulation it stays empty and unused.
///
/// Most queues hold at most one thread, which needs neither a lock nor an allocation. Only the simulation's OS thread
/// uses a queue, so the fields need not change atomically together.
#[derive(Debug)]
pub(crate) struct WaitQueue {
    /// The thread that has waited longest, as [`ThreadId::to_bits`]; 0 if the queue is empty.
    first: AtomicU64,
    /// The threads behind it, in order.
    others: parking_lot::Mutex<Vec<ThreadId>>,
    /// The length of `others`, which can be read without taking the lock.
    others_len: AtomicUsize,
    /// How often `others` has been emptied. It spares each of many woken threads a search for its old entry.
    generation: AtomicUsize,
}

impl Default for WaitQueue {
    fn default() -> WaitQueue {
        WaitQueue::new()
    }
}

impl WaitQueue {
    pub(crate) const fn new() -> WaitQueue {
        WaitQueue {
            first: AtomicU64::new(0),
            others: parking_lot::Mutex::new(Vec::new()),
            others_len: AtomicUsize::new(0),
            generation: AtomicUsize::new(0),
        }
    }

    #[inline]
    pub(crate) fn is_occupied(&self) -> bool {
        self.first().is_some()
    }

    /// Waits until woken through this queue, or until `deadline`.
    #[inline]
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
        if self.is_occupied() {
            self.change_others(|others| others.push(thread));
        } else {
            self.first.store(thread.to_bits(), Ordering::Relaxed);
        }
        PlaceInQueue { queue: self, thread, generation: self.generation.load(Ordering::Relaxed) }
    }

    /// Wakes every thread in the queue.
    ///
    /// Locks and channels wake all waiters, because a single chosen thread could crash before it runs.
    #[inline]
    pub(crate) fn wake_all(&self, kernel: &Kernel) {
        if let Some(first) = self.first() {
            self.first.store(0, Ordering::Relaxed);
            kernel.wake(first);
            if self.others_len() > 0 {
                self.wake_others(kernel);
            }
        }
    }

    fn wake_others(&self, kernel: &Kernel) {
        self.generation.fetch_add(1, Ordering::Relaxed);
        self.change_others(|others| others.drain(..).for_each(|thread| kernel.wake(thread)));
    }

    /// Wakes one thread in the queue, chosen at random.
    pub(crate) fn wake_one(&self, kernel: &Kernel) {
        let Some(first) = self.first() else { return };
        let chosen = match kernel.choose(1 + self.others_len()) {
            0 => {
                self.leave(first);
                first
            }
            place => self.change_others(|others| others.remove(place - 1)),
        };
        kernel.wake(chosen);
    }

    /// Removes a thread from the queue, if it is there.
    fn leave(&self, thread: ThreadId) {
        if self.first() == Some(thread) {
            let next = (self.others_len() > 0).then(|| self.change_others(|others| others.remove(0)));
            self.first.store(next.map_or(0, ThreadId::to_bits), Ordering::Relaxed);
        } else if self.others_len() > 0 {
            self.change_others(|others| {
                if let Some(place) = others.iter().position(|&other| other == thread) {
                    others.remove(place);
                }
            });
        }
    }

    #[inline]
    fn first(&self) -> Option<ThreadId> {
        ThreadId::from_bits(self.first.load(Ordering::Relaxed))
    }

    #[inline]
    fn others_len(&self) -> usize {
        self.others_len.load(Ordering::Relaxed)
    }

    fn change_others<R>(&self, change: impl FnOnce(&mut Vec<ThreadId>) -> R) -> R {
        let mut others = self.others.lock();
        let result = change(&mut others);
        self.others_len.store(others.len(), Ordering::Relaxed);
        result
    }
}

/// A thread's entry in a queue. A wake-up removes the entry. If the wait ends with a timeout or a node crash instead,
/// dropping this guard removes it.
pub(crate) struct PlaceInQueue<'a> {
    queue: &'a WaitQueue,
    thread: ThreadId,
    generation: usize,
}

impl Drop for PlaceInQueue<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.queue.is_occupied() && self.queue.generation.load(Ordering::Relaxed) == self.generation {
            self.queue.leave(self.thread);
        }
    }
}
