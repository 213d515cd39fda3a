//! A thin layer over the coroutine library: creates, resumes, suspends and recycles stacks.
//!
//! This is one of the few files with `unsafe` code. The scheduler handles simulated threads only through this
//! file, so a different implementation, such as OS threads that take turns, would require no changes elsewhere.
//! With OS threads, a context switch would be 30 to 600 times slower.

#![allow(unsafe_code)]

use std::cell::{Cell, RefCell};
use std::mem::{self, ManuallyDrop};

use corosensei::stack::{DefaultStack, Stack};
use corosensei::{Coroutine, CoroutineResult, Yielder};
use parking_lot::Mutex;

use crate::constants::STACK_BYTES;
use crate::shortage::note_refused_memory;

/// The command passed to a thread when it is resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resume {
    /// Continue.
    Run,
    /// Unwind: the thread's node crashed, or the simulation ended.
    Kill,
}

/// Why a thread gave up control.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Yielded {
    /// It is waiting, or was preempted.
    Paused,
    /// It queued a task that must run outside all threads.
    Errand,
    /// It can neither continue nor unwind. The scheduler must leak its stack and end the run.
    Abandoned,
}

/// A suspended thread: its stack, and the point at which to resume it.
pub(crate) struct Context {
    coroutine: Coroutine<Resume, Yielded, (), DefaultStack>,
    limit: usize,
}

/// The handle through which a running thread yields to the scheduler. Valid only on that thread's stack, while it
/// runs.
#[derive(Clone, Copy)]
pub(crate) struct Door(*const Yielder<Resume, Yielded>);

/// Holds the running thread's [`Door`], if a thread is running.
pub(crate) struct Gate(Cell<Option<Door>>);

impl Context {
    /// Creates a thread that will run `body` on a stack from `pool`. The body receives its [`Door`] and its first
    /// [`Resume`] command.
    pub(crate) fn new(pool: &StackPool, body: impl FnOnce(Door, Resume) + 'static) -> Context {
        let stack = pool.take();
        let limit = stack.limit().get();
        // `leave_behind` must not run the destructors of the body's captures.
        let body = ManuallyDrop::new(body);
        let coroutine = Coroutine::with_stack(stack, move |yielder, first| {
            ManuallyDrop::into_inner(body)(Door(yielder), first)
        });
        Context { coroutine, limit }
    }

    /// Runs the thread until it yields. Returns `None` if it ran to completion.
    pub(crate) fn resume(&mut self, how: Resume) -> Option<Yielded> {
        match self.coroutine.resume(how) {
            CoroutineResult::Yield(yielded) => Some(yielded),
            CoroutineResult::Return(()) => None,
        }
    }

    /// Returns the stack of a finished thread to `pool`.
    pub(crate) fn recycle(self, pool: &StackPool) {
        pool.give_back(self.coroutine.into_stack());
    }

    /// Returns the lowest address of the thread's stack.
    pub(crate) fn stack_limit(&self) -> usize {
        self.limit
    }

    /// Ends the thread without unwinding it. Everything it owns is leaked, but its stack returns to the pool.
    ///
    /// Call this only when no other thread of its node will run again.
    pub(crate) fn leave_behind(mut self, pool: &StackPool) {
        if !self.coroutine.started() {
            // There is nothing to unwind. On Windows, `force_reset` would not preserve the limits of an unused stack.
            self.coroutine.force_unwind();
            return self.recycle(pool);
        }
        // SAFETY: leaking values is safe, as with `mem::forget`, unless other code relies on the destructor of a
        // value on this stack. A scoped thread that borrows from the stack would, but simulated threads are
        // spawned with a `'static` body, so no other stack borrows from this one. So would an intrusive list of
        // pinned values, but no thread of this node will run again, and `Config::leaves_threads` requires that
        // no other node can reach such a list.
        unsafe { self.coroutine.force_reset() };
        self.recycle(pool);
    }

    /// Leaks the thread: its stack stays allocated, and nothing on it is dropped.
    ///
    /// Dropping the coroutine would unwind it, which an abandoned thread cannot do.
    pub(crate) fn abandon(self) {
        mem::forget(self);
    }
}

impl Gate {
    pub(crate) fn closed() -> Gate {
        Gate(Cell::new(None))
    }

    /// Installs the door of a thread that has just started running.
    pub(crate) fn open(&self, door: Door) {
        self.0.set(Some(door));
    }

    /// Clears the gate before the scheduler resumes a thread. Returns the calling thread's door, if any, for
    /// [`Gate::restore`].
    pub(crate) fn close(&self) -> Option<Door> {
        self.0.take()
    }

    /// Undoes [`Gate::close`] once the resumed thread has given up control.
    pub(crate) fn restore(&self, door: Option<Door>) {
        self.0.set(door);
    }

    /// Returns true while no simulated thread is running.
    pub(crate) fn is_closed(&self) -> bool {
        self.0.get().is_none()
    }

    /// Suspends the running thread. Returns when it is resumed, with its door reinstalled.
    ///
    /// # Panics
    ///
    /// If no simulated thread is running, which means that the kernel itself tried to wait.
    pub(crate) fn suspend(&self, why: Yielded) -> Resume {
        let door = self.0.get().expect("only a simulated thread can wait");
        // SAFETY: the gate holds a door only while that door's thread is running. The thread installs it, either
        // here or on startup, and the scheduler removes it before resuming another thread and restores it
        // afterwards. This code therefore runs on the door's own stack, and the yielder is alive at the bottom of
        // that stack.
        let resume = unsafe { (*door.0).suspend(why) };
        self.open(door);
        resume
    }
}

/// A pool of reusable stacks. Mapping a new stack takes 30 times as long as the rest of a spawn.
pub(crate) struct StackPool(RefCell<Vec<DefaultStack>>);

/// Stacks that no simulation is using. A simulation takes a batch whenever its own pool is empty.
static IDLE_STACKS: Mutex<Vec<DefaultStack>> = Mutex::new(Vec::new());

/// The maximum number of idle stacks that a simulation takes at once. If it took them all, a simulation running in
/// parallel would have to map new ones, and the total number of stacks would grow with every run.
const TAKEN_AT_ONCE: usize = 32;

/// Idle stacks beyond this number are unmapped. An idle stack occupies only the few pages that were touched,
/// whereas remapping it costs more than a short run.
const IDLE_STACKS_MAX: usize = 8_192;

impl StackPool {
    /// Creates the pool for a new simulation.
    pub(crate) fn new() -> StackPool {
        StackPool(RefCell::default())
    }

    fn take(&self) -> DefaultStack {
        let mut pool = self.0.borrow_mut();
        if pool.is_empty() {
            let mut idle = IDLE_STACKS.lock();
            let stay = idle.len().saturating_sub(TAKEN_AT_ONCE);
            pool.extend(idle.drain(stay..));
        }
        pool.pop().unwrap_or_else(|| {
            let stack = DefaultStack::new(STACK_BYTES).inspect_err(|_| note_refused_memory());
            stack.expect("cannot allocate a stack for another thread")
        })
    }

    fn give_back(&self, stack: DefaultStack) {
        self.0.borrow_mut().push(stack);
    }
}

impl Drop for StackPool {
    fn drop(&mut self) {
        let mut idle = IDLE_STACKS.lock();
        idle.append(self.0.get_mut());
        idle.truncate(IDLE_STACKS_MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;

    #[test]
    fn a_thread_that_never_ran_drops_nothing_and_leaves_its_stack_intact() {
        let (stack, captured) = (DefaultStack::new(STACK_BYTES).unwrap(), Rc::new(()));
        #[cfg(windows)]
        let limit = stack.teb_fields().StackLimit;
        let (pool, alive) = (StackPool(RefCell::new(vec![stack])), Rc::downgrade(&captured));
        Context::new(&pool, move |_, _| drop(captured)).leave_behind(&pool);
        assert_eq!((alive.strong_count(), pool.0.borrow().len()), (1, 1));
        #[cfg(windows)]
        assert_eq!(pool.take().teb_fields().StackLimit, limit);
    }
}
