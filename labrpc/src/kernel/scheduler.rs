//! The scheduler: decides which thread runs next, and advances virtual time.
//!
//! A thread runs until it blocks, ends or is preempted. Preemption happens inside an operation, such as a
//! lock or a send, after a random number of operations. The next thread is picked from those that are ready:
//! at random or by priority (`priorities.rs`), depending on the seed. When no thread is ready, time jumps to
//! the next timer. Each operation also takes a little time, so a thread that polls does not stop the clock.
//! A test can switch to FIFO scheduling, which preempts only threads that spin.
//!
//! A thread switch works as follows. An operation calls [`Kernel::step`] or [`Kernel::block`], which suspends the
//! thread. That returns control to [`Kernel::resume`], and from there to [`Kernel::run`]. [`Kernel::run`]
//! fires all timers that are due, picks the next thread and resumes it. A timed wait during which nothing else can
//! happen skips all this, with the same result.

use std::panic::{self, AssertUnwindSafe};
use std::time::Duration;

use super::context::{Context, Door, Resume, Yielded};
use super::kill::KillToken;
use super::node_model::StallPoint;
use super::running::Mode;
use super::threads::{State, ThreadId, ThreadName, Waiting, Woken};
use super::{Action, Kernel, current};
use crate::constants::{BUSY_MAX, BUSY_PER_SPAWN, OPERATION_COST, POLL, THREADS_MAX};
use crate::failure::Cause;
use crate::ids::NodeId;
use crate::location::CallSite;
use crate::streams;
use crate::thread_info::ThreadOrigin;
use crate::units::Nanos;
use crate::watcher::ThreadEvent;

const OPERATION_NANOS: Nanos = OPERATION_COST.as_nanos() as Nanos;
const POLL_NANOS: Nanos = POLL.as_nanos() as Nanos;

/// Under FIFO scheduling, a thread can be preempted after this many operations without waiting. It may be spinning
/// on a condition that only another thread can make true.
const FIFO_SPIN_MAX: u64 = 5_000;

impl Kernel {
    /// Runs threads until the thread `main` has ended or the run has failed.
    pub(crate) fn run(&self, main: ThreadId) {
        while !self.termination.over.get() {
            self.fire_due_timers();
            match self.pick() {
                Some(thread) => {
                    self.resume(thread, Resume::Run);
                    if thread == main && self.threads.borrow().get(main).is_none() {
                        self.termination.over.set(true);
                    }
                }
                None => self.advance(),
            }
        }
    }

    /// Begins an operation invoked by the running thread at `at`. This takes a little virtual time, and the
    /// thread may stall or be preempted before this returns.
    #[inline]
    pub(crate) fn step(&self, at: CallSite) -> Mode {
        self.running.at.set(at);
        #[cfg(not(target_os = "linux"))]
        self.pulse.last_operation.store(Some(at));
        self.now.set(self.now.get() + OPERATION_NANOS);
        self.stall_point(StallPoint::OPERATION, at);
        let left = self.running.until_preempted.get();
        if left > 1 {
            self.running.until_preempted.set(left - 1);
            return Mode::Normal;
        }
        self.step_slowly()
    }

    #[cold]
    fn step_slowly(&self) -> Mode {
        if self.is_killed() {
            return self.step_while_killed();
        }
        if std::thread::panicking() {
            return Mode::Unwinding;
        }
        #[cfg(windows)]
        if self.has_refused() {
            self.wait_for_the_end();
        }
        self.pulse.beat(self.now());
        let interval = self.random.borrow_mut().range(1..u64::from(2 * self.preemption_mean));
        self.running.until_preempted.set(interval as u32);
        self.steps.set(self.steps.get() + interval);
        if self.steps.get() > self.step_limit {
            self.fail(Cause::StepLimit { limit: self.step_limit, place: self.place_of_last_operation() });
            self.wait_for_the_end();
        }
        let busy = self.count_busy(interval);
        if busy > BUSY_MAX {
            self.fail(Cause::Polling { place: self.place_of_last_operation() });
            self.wait_for_the_end();
        }
        if self.now() > self.time_limit {
            self.fail(Cause::TimeLimit { limit: Duration::from_nanos(self.time_limit) });
            self.wait_for_the_end();
        }
        if let Some(priorities) = &self.priorities
            && priorities.is_due(self.steps.get(), self.now(), !self.ready.borrow().is_empty())
        {
            self.fall_behind();
        }
        if !self.is_fifo.get() || busy > FIFO_SPIN_MAX {
            self.give_way();
        }
        Mode::Normal
    }

    /// Counts the running thread's operations. Returns how many it has performed without waiting.
    pub(super) fn count_busy(&self, operations: u64) -> u64 {
        let mut threads = self.threads.borrow_mut();
        threads.get_mut(self.me()).map_or(0, |thread| {
            thread.busy += operations;
            thread.busy
        })
    }

    /// Demotes the running thread below all others under priority scheduling. Called after operations that had no
    /// effect, because a thread that keeps repeating them could otherwise starve the others.
    pub(crate) fn fall_behind(&self) {
        if let Some(priorities) = &self.priorities {
            priorities.demote(self.me(), &mut self.threads.borrow_mut());
        }
    }

    /// Marks a point at which the running thread can stall. Costs almost nothing when stalls are disabled.
    #[inline]
    pub(crate) fn stall_point(&self, point: StallPoint, at: CallSite) {
        if self.may_stall.get() {
            self.reach_stall_point(point, at);
        }
    }

    #[cold]
    fn reach_stall_point(&self, point: StallPoint, at: CallSite) {
        if self.is_outside() || self.is_killed() || std::thread::panicking() {
            return;
        }
        // A stalled thread must not own a reference to the model: a crash can leak the thread and everything it owns.
        let until = self.node_model().stall_at(point, at);
        if let Some(until) = until {
            self.stall(until, at);
        }
    }

    /// Returns true while running threads can stall.
    #[inline]
    pub(crate) fn may_stall(&self) -> bool {
        self.may_stall.get()
    }

    /// Stalls the running thread until `until`. It cannot be woken early.
    fn stall(&self, until: Nanos, at: CallSite) {
        let me = self.me();
        let state = State::Stalled { at, since: self.now() };
        self.threads.borrow_mut().get_mut(me).expect("the thread is running").state = state;
        self.stalled_until.set(until.max(self.stalled_until.get()));
        self.set_timer(until, Action::Ready(me));
        self.tell_watcher(|| (me, Waiting::Stall.begins(at)));
        self.suspend(Yielded::Paused);
        self.tell_watcher(|| (me, ThreadEvent::Resumed(true)));
    }

    /// Returns true if another thread is ready or a timer is due.
    pub(crate) fn has_other_work(&self) -> bool {
        self.timers.borrow().next_due().is_some_and(|due| due <= self.now())
            || !self.ready.borrow().is_empty()
    }

    /// Lets other threads run, if any are ready or a timer is due.
    pub(crate) fn give_way(&self) {
        if self.has_other_work() {
            let me = self.me();
            self.make_ready(me, self.my_node());
            self.suspend(Yielded::Paused);
        }
    }

    /// Blocks the running thread until it is woken or its node time has reached `deadline`.
    ///
    /// Before this call, the caller must check with [`Kernel::step`] that the thread is not unwinding, and
    /// must store the thread's ID where its waker will find it.
    pub(crate) fn block(&self, waiting: Waiting, at: CallSite, deadline: Option<Nanos>) -> Woken {
        let since = self.now();
        let deadline = match deadline {
            Some(due) if self.may_drift.get() => self.convert_or_hold(due),
            deadline => deadline,
        };
        self.tell_watcher(|| (self.me(), waiting.begins(at)));
        let woken = self.wait(waiting, at, deadline);
        self.tell_watcher(|| (self.me(), ThreadEvent::Resumed(woken == Woken::TimedOut)));
        if waiting.is_for_new_work() {
            self.update_provenance(|provenance| provenance.cause = None);
        }
        if woken == Woken::TimedOut && self.may_stall.get() {
            self.node_model().timed_out(self.now() - since);
        }
        woken
    }

    #[inline(always)]
    fn wait(&self, waiting: Waiting, at: CallSite, deadline: Option<Nanos>) -> Woken {
        let me = self.me();
        let wait = {
            let mut threads = self.threads.borrow_mut();
            let thread = threads.get_mut(me).expect("the running thread is in the table");
            thread.waits = thread.waits.wrapping_add(1);
            let is_brief = deadline.is_some_and(|due| due <= self.now() + POLL_NANOS);
            if !is_brief && !matches!(waiting, Waiting::Lock { .. }) {
                thread.busy = 0;
            }
            if let Some(due) = deadline.filter(|due| self.is_idle_until(*due)) {
                // The scheduler would only advance the time and resume this thread, so save the two switches.
                self.now.set(self.now().max(due));
                self.note_switch(me);
                return Woken::TimedOut;
            }
            thread.state = State::Blocked { waiting, at, since: self.now() };
            thread.woken = Woken::Notified;
            thread.waits
        };
        if let Some(due) = deadline {
            self.set_timer(due, Action::Wake { thread: me, wait });
        }
        self.suspend(Yielded::Paused);
        self.threads.borrow().get(me).map_or(Woken::Notified, |thread| thread.woken)
    }

    /// Returns true if nothing would happen before the running thread resumed, were it to wait until `due`.
    fn is_idle_until(&self, due: Nanos) -> bool {
        self.ready.borrow().is_empty()
            && self.timers.borrow().next_due().is_none_or(|next| next > due.max(self.now()))
            && due <= self.time_limit
            && !self.may_delay.get()
            && !self.termination.over.get()
    }

    pub(super) fn set_timer(&self, due: Nanos, action: Action) {
        self.timers.borrow_mut().set(self.now(), due, action);
    }

    /// Makes a blocked thread ready. Does nothing if the thread is not blocked: it may already have been
    /// woken or killed.
    pub(crate) fn wake(&self, thread: ThreadId) {
        self.note_wake_up(thread);
        self.end_wait(thread, Woken::Notified, |_| true);
    }

    /// Runs `action` outside any simulated thread, once `delay` has passed.
    pub(crate) fn after(&self, delay: Nanos, action: impl FnOnce() + 'static) {
        let due = self.now().saturating_add(delay);
        self.set_timer(due, Action::Run(Box::new(action)));
    }

    /// Creates a ready thread on `node`. Fails the run if the thread limit is reached.
    pub(crate) fn spawn(&self, node: NodeId, name: ThreadName, body: impl FnOnce() + 'static) -> ThreadId {
        let context = Context::new(&self.stacks, move |door, first| run_thread(door, first, body));
        self.admit(node, name, context)
    }

    /// The non-generic part of [`Kernel::spawn`], split out so that it is compiled only once.
    fn admit(&self, node: NodeId, name: ThreadName, context: Context) -> ThreadId {
        let thread = self.threads.borrow_mut().insert(node, name, context);
        if let Some(priorities) = &self.priorities {
            self.threads.borrow_mut().get_mut(thread).expect("it was just inserted").priority =
                priorities.draw();
        }
        self.tell_watcher(|| (thread, self.spawn_event(thread)));
        self.hash.mix(u64::from(thread.serial) << 32 | u64::from(node.0));
        self.make_ready(thread, node);
        if self.threads.borrow().living() == THREADS_MAX {
            self.fail(self.too_many_threads());
        }
        thread
    }

    /// Spawns a thread on the current node, on behalf of that node's code.
    pub(crate) fn spawn_here(&self, name: ThreadName, origin: ThreadOrigin, body: impl FnOnce() + 'static) {
        let thread = self.spawn(self.my_node(), name, body);
        let mut threads = self.threads.borrow_mut();
        threads.get_mut(thread).expect("it was just inserted").origin = Some(origin);
        threads.get_mut(self.me()).expect("the thread is running").busy += BUSY_PER_SPAWN;
    }

    /// Adds a thread to the ready queue, either immediately or, if its node is slow, after a delay. If its node is
    /// paused, parks the thread instead.
    pub(crate) fn make_ready(&self, thread: ThreadId, node: NodeId) {
        if self.may_delay.get() {
            let nodes = self.node_model();
            if nodes.park_if_paused(thread, node) {
                return;
            }
            if let Some(lateness) = nodes.draw_lateness(node) {
                let due = self.now().saturating_add(lateness);
                self.set_timer(due, Action::Ready(thread));
                return;
            }
        }
        self.ready.borrow_mut().push(thread);
    }

    /// Makes a delayed or stalled thread ready, unless it was killed or its node is paused.
    fn end_delay(&self, thread: ThreadId) {
        let node = match self.threads.borrow_mut().get_mut(thread) {
            Some(found) if matches!(found.state, State::Ready | State::Stalled { .. }) => {
                found.state = State::Ready;
                found.node
            }
            _ => return,
        };
        if !(self.may_delay.get() && self.node_model().park_if_paused(thread, node)) {
            self.ready.borrow_mut().push(thread);
        }
    }

    /// Removes the threads of `node` from the ready queue, and returns them in the order in which they became ready.
    pub(crate) fn take_ready(&self, node: NodeId) -> Vec<ThreadId> {
        let threads = self.threads.borrow();
        let is_here = |id: &ThreadId| threads.get(*id).is_some_and(|thread| thread.node == node);
        self.ready.borrow_mut().extract_if(.., |id| is_here(id)).collect()
    }

    /// Suspends the running thread and runs `errand` outside any simulated thread. The thread then continues, unless
    /// `errand` has destroyed it.
    pub(crate) fn run_outside(&self, errand: impl FnOnce() + 'static) {
        self.errand.set(Some(Box::new(errand)));
        self.suspend(Yielded::Errand);
    }

    /// Gives up control. Returns when the thread is resumed, or unwinds the thread if it has been killed.
    pub(super) fn suspend(&self, why: Yielded) {
        let (at, provenance) = (self.running.at.get(), self.provenance());
        match self.running.gate.suspend(why) {
            Resume::Run => {
                self.running.at.set(at);
                self.running.provenance.set(provenance);
            }
            Resume::Kill => self.raise_kill(),
        }
    }

    /// Yields permanently. The run has ended, and the thread will be destroyed along with all the others.
    pub(crate) fn wait_for_the_end(&self) -> ! {
        loop {
            self.suspend(Yielded::Paused);
        }
    }

    /// Resumes a thread and handles its next yield. Calls can nest: a thread that is being killed may resume other
    /// threads of its node to unwind them first.
    // The processor mispredicts every return after a stack switch. Inlining saves one of them.
    #[inline(always)]
    pub(super) fn resume(&self, thread: ThreadId, how: Resume) {
        let taken = {
            let mut threads = self.threads.borrow_mut();
            threads
                .get_mut(thread)
                .and_then(|found| found.context.take().map(|context| (context, found.node)))
        };
        let Some((mut context, node)) = taken else { return };
        self.note_switch(thread);
        let outer = self.running.enter(thread, node, how, context.stack_limit());
        let yielded = context.resume(how);
        self.running.leave(outer);

        match yielded {
            Some(yielded) => self.take_back(thread, context, yielded),
            None => {
                context.recycle(&self.stacks);
                self.threads.borrow_mut().remove(thread);
            }
        }
    }

    /// Records that `thread` is about to be resumed.
    #[inline]
    fn note_switch(&self, thread: ThreadId) {
        self.hash.mix(u64::from(thread.serial) ^ self.now() << 20);
        self.switches.set(self.switches.get() + 1);
        self.pulse.beat(self.now());
        if let Some((at, way)) = self.turn.get()
            && at <= self.now()
        {
            self.turn.set(None);
            streams::turn(way);
        }
    }

    #[inline(always)]
    fn take_back(&self, thread: ThreadId, context: Context, yielded: Yielded) {
        if yielded == Yielded::Abandoned {
            context.abandon();
            self.threads.borrow_mut().remove(thread);
            self.termination.over.set(true);
            return;
        }
        if let Some(found) = self.threads.borrow_mut().get_mut(thread) {
            found.context = Some(context);
        }
        if yielded == Yielded::Errand {
            self.run_errand(thread);
        }
    }

    /// Runs the task that `thread` has queued. The thread then continues immediately, unless the task killed it.
    #[cold]
    fn run_errand(&self, thread: ThreadId) {
        self.errand.take().expect("the thread queued a task")();
        if self.is_alive(thread) {
            self.resume(thread, Resume::Run);
        }
    }

    fn fire_due_timers(&self) {
        loop {
            let Some(action) = self.timers.borrow_mut().take_due(self.now()) else { return };
            match action {
                Action::Wake { thread, wait } => {
                    self.end_wait(thread, Woken::TimedOut, |waits| waits == wait)
                }
                Action::Ready(thread) => self.end_delay(thread),
                Action::Run(action) => action(),
            }
        }
    }

    fn end_wait(&self, thread: ThreadId, woken: Woken, applies: impl FnOnce(u32) -> bool) {
        let node = {
            let mut threads = self.threads.borrow_mut();
            let Some(found) = threads.get_mut(thread) else { return };
            if !matches!(found.state, State::Blocked { .. }) || !applies(found.waits) {
                return;
            }
            found.state = State::Ready;
            found.woken = woken;
            found.node
        };
        self.make_ready(thread, node);
    }

    fn pick(&self) -> Option<ThreadId> {
        let mut ready = self.ready.borrow_mut();
        let place = match (ready.len(), &self.priorities) {
            (0, _) => return None,
            _ if self.is_fifo.get() => return Some(ready.remove(0)),
            (_, Some(priorities)) => priorities.pick(&ready, &self.threads.borrow(), self.now()),
            (1, None) => 0,
            (many, None) => self.random.borrow_mut().below(many as u64) as usize,
        };
        Some(ready.swap_remove(place))
    }

    /// Returns true if the timer was set for a wait that has ended.
    pub(super) fn is_stale(&self, action: &Action) -> bool {
        let Action::Wake { thread, wait } = action else { return false };
        let threads = self.threads.borrow();
        threads
            .get(*thread)
            .is_none_or(|found| found.waits != *wait || !matches!(found.state, State::Blocked { .. }))
    }

    /// Advances time to the next timer that still has an effect. If there is none, the run is deadlocked.
    fn advance(&self) {
        let next = {
            let mut timers = self.timers.borrow_mut();
            timers.drop_stale(|action| self.is_stale(action));
            timers.next_due()
        };
        match next {
            None => self.fail(self.deadlock()),
            Some(due) if due > self.time_limit => {
                self.fail(Cause::TimeLimit { limit: Duration::from_nanos(self.time_limit) })
            }
            Some(due) => self.now.set(self.now().max(due)),
        }
    }
}

/// The bottom of every simulated thread's stack.
fn run_thread(door: Door, first: Resume, body: impl FnOnce()) {
    let kernel = current().expect("a simulated thread runs inside its simulation");
    kernel.running.gate.open(door);
    kernel.running.provenance.take();
    if first == Resume::Kill {
        // The thread was killed before it ever ran, so there is nothing to unwind. Just drop the closure and its
        // captures.
        let _ = panic::catch_unwind(AssertUnwindSafe(|| drop(body)));
        return;
    }
    match panic::catch_unwind(AssertUnwindSafe(body)) {
        Ok(()) => kernel.tell_watcher(|| (kernel.me(), ThreadEvent::Exited)),
        Err(payload) if payload.is::<KillToken>() => {}
        Err(payload) => kernel.fail_by_panic(payload.as_ref()),
    }
}
