//! A test's handle to its simulation.

use std::any::Any;
use std::borrow::Cow;
use std::ops::Range;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use super::{Sim, here};
use crate::config::Stalls;
use crate::current::Current;
use crate::failure::{Cause, Stuck};
use crate::handlers::Handlers;
use crate::ids::NodeId;
use crate::kernel::{Mode, NodeModel, ThreadName};
use crate::location::CallSite;
use crate::message::Body;
use crate::nodes::{Aim, InFlight, Moment};
use crate::record::{Observer, What};
use crate::streams::{Purpose, Stream};
use crate::thread::{Completion, Progress};
use crate::thread_info::WaitingThread;
use crate::units::{Nanos, nanos};

/// The shortest extension of a wait. Without it, a node that is paused just before its limit would be polled every
/// few nanoseconds.
const EXTENSION_MIN: Nanos = 1_000_000;

/// The handle through which a test inspects and controls its simulation.
///
/// All methods panic outside a simulation.
#[derive(Clone, Debug)]
pub struct World {
    _private: (),
}

impl World {
    pub(super) fn new() -> World {
        World { _private: () }
    }

    pub(super) fn sim(&self) -> Current<Sim> {
        here().expect("a World can only be used inside its simulation")
    }

    /// Returns the seed of the run.
    pub fn seed(&self) -> u64 {
        self.sim().seed
    }

    /// Creates a stream of random numbers for the test. The stream is identical in every run with this seed.
    pub fn stream(&self, purpose: Purpose, index: u64) -> Stream {
        Stream::new(self.seed(), purpose, index)
    }

    /// Returns the virtual time on the global clock, which never drifts.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.sim().kernel.now())
    }

    /// From now on, runs threads in the order in which they become ready, and preempts only those that spin. A fault
    /// then changes only the events that depend on it.
    pub fn schedule_fifo(&self) {
        self.sim().kernel.schedule_fifo();
    }

    /// Yields until every other thread is waiting.
    pub fn wait_until_idle(&self) {
        let sim = self.sim();
        while sim.kernel.has_other_work() {
            sim.kernel.fall_behind();
            sim.kernel.give_way();
        }
    }

    /// Passes every subsequent event to `observer`.
    ///
    /// # Panics
    ///
    /// If the run already has an observer.
    pub fn observe(&self, observer: Rc<dyn Observer>) {
        self.sim().record.observe(observer);
    }

    /// Fails the run with `message` and never returns. An [`Observer`] may also call this.
    pub fn fail(&self, message: impl Into<String>) -> ! {
        let sim = self.sim();
        sim.kernel.fail(Cause::Stopped { message: message.into() });
        sim.kernel.wait_for_the_end();
    }

    /// Adds a note to the trace, attributed to the tester.
    pub fn note(&self, text: &str) {
        self.note_of(NodeId::TESTER, text);
    }

    /// Adds a note to the trace, attributed to the node.
    pub fn note_of(&self, node: NodeId, text: &str) {
        self.sim().tell(&What::Note { node, text });
    }

    /// Adds a fact about a node to the record, for observers to read. Does not call `fact` if the run is not
    /// recorded.
    pub fn note_fact<B: Body>(&self, node: NodeId, fact: impl FnOnce() -> B) {
        if self.is_recording() {
            self.sim().tell(&What::Fact { node, body: &fact() });
        }
    }

    /// Returns true if the run is being recorded.
    pub fn is_recording(&self) -> bool {
        self.sim().record.is_recording()
    }
}

/// Nodes.
impl World {
    /// Adds a node called `name`, which is down until it is started.
    pub fn add_node(&self, name: &str) -> NodeId {
        self.sim().add_node(name)
    }

    /// Returns the names of all nodes, indexed by ID.
    pub fn names(&self) -> Vec<String> {
        self.sim().nodes.names()
    }

    /// Starts a node, for the first time or after a crash.
    ///
    /// `main` runs on one of the node's threads and returns the node's request handlers. This call waits up to
    /// `limit` of the node's [running time](World::running_time) for it to return. Threads that `main` spawns belong to
    /// the node.
    ///
    /// # Errors
    ///
    /// If `main` takes longer than `limit`, or the node crashes in the meantime.
    ///
    /// # Panics
    ///
    /// If the node is already up.
    #[track_caller]
    pub fn start(
        &self,
        node: NodeId,
        limit: Duration,
        main: impl FnOnce() -> Handlers + 'static,
    ) -> Result<(), NoResult> {
        self.sim().nodes.start(node);
        self.run_on(node, "main", (limit, node), Location::caller(), move || {
            let handlers = Rc::new(main());
            here().expect("a node runs in its simulation").nodes.offer(node, handlers);
        })
    }

    /// Returns the number of threads spawned by the code on the node, excluding those waiting for a reply.
    pub fn started_threads(&self, node: NodeId) -> usize {
        self.sim().kernel.started_on(node)
    }

    /// Counts an operation of the workload that writes this many `bytes`. It raises the run's [budget](crate::limits::Limits).
    pub fn note_operation(&self, bytes: usize) {
        self.sim().kernel.note_operation(bytes);
    }

    /// Returns the node's waiting threads, oldest first.
    pub fn waiting_threads(&self, node: NodeId) -> Vec<Stuck> {
        self.thread_dump(node).into_iter().map(|thread| thread.stuck).collect()
    }

    /// Like [`World::waiting_threads`], but with each thread's role and the reason for its wait.
    pub fn thread_dump(&self, node: NodeId) -> Vec<WaitingThread> {
        self.sim().kernel.waiting_on(node)
    }

    /// Crashes a node immediately. All of its threads are destroyed, wherever they are, and all of its in-flight
    /// messages are lost. Only its disk survives. Does nothing if the node is down.
    pub fn crash(&self, node: NodeId) {
        self.crash_with(node, InFlight::Lost);
    }

    /// Crashes a node like [`World::crash`], but lets you choose what happens to its in-flight messages.
    pub fn crash_with(&self, node: NodeId, in_flight: InFlight) {
        self.sim().nodes.crash(node, in_flight);
    }

    /// Makes a node crash when it reaches `moment` for the `nth` time from now, counting from 1.
    pub fn crash_at(&self, node: NodeId, moment: Moment, nth: u32, in_flight: InFlight) {
        self.sim().nodes.crash_at(node, moment, nth, in_flight);
    }

    /// Cancels all crashes that [`World::crash_at`] has scheduled for the node.
    pub fn forget_crashes(&self, node: NodeId) {
        self.sim().nodes.forget_crashes(node);
    }

    /// Returns the node's incarnation number, starting at 1, or 0 before its first start.
    pub fn incarnation(&self, node: NodeId) -> u32 {
        self.sim().nodes.incarnation(node).number
    }

    /// Returns true if the node is up.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.sim().nodes.is_up(node)
    }

    /// Pauses all of a node's threads until [`World::resume`] is called. Messages to the node still arrive and are
    /// queued.
    pub fn pause(&self, node: NodeId) {
        self.sim().nodes.set_paused(node, true);
    }

    /// Returns true while a node is paused.
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.sim().nodes.paused().contains(&node)
    }

    /// Resumes the threads of a paused node.
    pub fn resume(&self, node: NodeId) {
        self.sim().nodes.set_paused(node, false);
    }

    /// Delays every wake-up of the node's threads by a random duration in `lateness`. An empty range disables the
    /// delay.
    pub fn slow(&self, node: NodeId, lateness: Range<Duration>) {
        self.sim().nodes.set_lateness(node, lateness);
    }

    /// Makes the node's threads stall at random, as if the operating system had descheduled them. `None` disables
    /// stalls, but a stall in progress runs to completion.
    pub fn stall(&self, node: NodeId, stalls: Option<Stalls>) {
        self.sim().nodes.set_stalls(node, stalls, Aim::Anywhere);
    }

    /// Like [`World::stall`], which it replaces, but a thread stalls only when one of its timed waits has just
    /// expired, before it can act on the timeout. Each millisecond of the wait counts as a stall point, so long
    /// timeouts are hit more often than polling loops.
    pub fn stall_at_timeouts(&self, node: NodeId, stalls: Stalls) {
        self.sim().nodes.set_stalls(node, Some(stalls), Aim::Timeouts);
    }

    /// Stalls the node's running handlers for this kind of request. Each stalls for `span` at its next operation;
    /// [`World::stalled_threads`] does not count it until then.
    pub fn stall_handlers(&self, node: NodeId, kind: &'static str, span: Duration) {
        self.sim().nodes.stall_handlers(node, kind, span);
    }

    /// Stalls the running thread for `span` at its `nth` operation from now, counting from 1. An [`Observer`]
    /// runs on the thread that caused an event, so it can stall the handler of a request that has just arrived.
    pub fn stall_here(&self, nth: u32, span: Duration) {
        self.sim().nodes.stall_here(nth, span);
    }

    /// Like [`World::stall_here`], for the next other thread of this node to perform an operation, such as one to which
    /// the running thread passes a reply. If none does so within a millisecond, nothing stalls.
    #[doc(hidden)]
    pub fn stall_next_thread(&self, nth: u32, span: Duration) {
        self.sim().nodes.stall_next_thread(nth, span);
    }

    /// Calls `hook` whenever a thread has released a lock, with its node and the line that took the lock. If `hook`
    /// returns a duration, the thread stalls for that long. It replaces any earlier hook, and must not use simulated
    /// locks or channels.
    pub fn stall_after_unlocks(
        &self,
        hook: impl Fn(NodeId, &'static Location<'static>) -> Option<Duration> + 'static,
    ) {
        self.sim().nodes.stall_after_unlocks(Box::new(hook));
    }

    /// Like [`World::stall_after_unlocks`], but calls `hook` when a thread begins, with the line that spawned it.
    pub fn stall_new_threads(
        &self,
        hook: impl Fn(NodeId, &'static Location<'static>) -> Option<Duration> + 'static,
    ) {
        self.sim().nodes.stall_new_threads(Box::new(hook));
    }

    /// Returns true if random stalls are enabled on the node, or one of its threads is still stalled.
    pub fn has_stalls(&self, node: NodeId) -> bool {
        self.sim().nodes.has_stalls(node) || self.stalled_threads(node) > 0
    }

    /// Returns the number of currently stalled threads on the node.
    pub fn stalled_threads(&self, node: NodeId) -> usize {
        self.sim().nodes.stalled_threads(node)
    }

    /// Returns the virtual time so far, less the time that faults have taken from the node: while it was paused, or
    /// while any of its threads was stalled, waking late, or waiting for a slow disk.
    pub fn running_time(&self, node: NodeId) -> Duration {
        Duration::from_nanos(self.sim().nodes.running_time(node))
    }

    /// Makes the node's clock advance by `rate` nanoseconds per millisecond of global time. A rate of
    /// 1,000,000 is exact, and 1,010,000 is 1% fast.
    pub fn set_clock_rate(&self, node: NodeId, rate: u64) {
        self.sim().nodes.set_clock_rate(node, rate);
    }

    /// Delays every write to the node's disk by a random duration in `delay`. An empty range disables the delay.
    pub fn set_disk_delay(&self, node: NodeId, delay: Range<Duration>) {
        self.sim().disks.set_delay(node, delay);
    }

    /// Starts a thread on the node without waiting for it. Does nothing if the node is down.
    pub fn spawn_on(&self, node: NodeId, name: impl Into<Cow<'static, str>>, f: impl FnOnce() + 'static) {
        self.spawn_boxed(node, name.into(), Box::new(f));
    }

    fn spawn_boxed(&self, node: NodeId, name: Cow<'static, str>, f: Box<dyn FnOnce()>) {
        if self.is_up(node) {
            self.sim().kernel.spawn(node, ThreadName::Given(name), f);
        }
    }

    /// Runs `f` on one of the node's threads and waits up to `limit` for its result. If `f` takes longer,
    /// its thread keeps running.
    ///
    /// # Errors
    ///
    /// If `f` takes longer than `limit`, or the node is down or crashes in the meantime.
    #[track_caller]
    pub fn on<T: 'static>(
        &self,
        node: NodeId,
        limit: Duration,
        f: impl FnOnce() -> T + 'static,
    ) -> Result<T, NoResult> {
        self.run_on(node, "test", (limit, NodeId::TESTER), Location::caller(), f)
    }

    /// Like [`World::on`], but the thread is named `name` in reports and traces.
    ///
    /// # Errors
    ///
    /// See [`World::on`].
    #[track_caller]
    pub fn on_named<T: 'static>(
        &self,
        node: NodeId,
        name: impl Into<Cow<'static, str>>,
        limit: Duration,
        f: impl FnOnce() -> T + 'static,
    ) -> Result<T, NoResult> {
        self.run_on(node, name, (limit, NodeId::TESTER), Location::caller(), f)
    }

    /// Like [`World::on_named`], but `limit` is in the [running time](World::running_time) of `timed`, the node
    /// whose work `f` waits for.
    ///
    /// # Errors
    ///
    /// See [`World::on`].
    #[track_caller]
    pub fn on_timing<T: 'static>(
        &self,
        node: NodeId,
        name: impl Into<Cow<'static, str>>,
        limit: Duration,
        timed: NodeId,
        f: impl FnOnce() -> T + 'static,
    ) -> Result<T, NoResult> {
        self.run_on(node, name, (limit, timed), Location::caller(), f)
    }

    /// The limit is in the running time of `timed`. Faults spare the tester, so its running time is virtual time.
    fn run_on<T: 'static>(
        &self,
        node: NodeId,
        name: impl Into<Cow<'static, str>>,
        limit: (Duration, NodeId),
        at: CallSite,
        f: impl FnOnce() -> T + 'static,
    ) -> Result<T, NoResult> {
        // The boxes let all callers share one compiled copy of the thread's code.
        let result = self.run_boxed(node, name.into(), limit, at, Box::new(move || Box::new(f())))?;
        Ok(*result.downcast().expect("`f` returns a `T`"))
    }

    fn run_boxed(
        &self,
        node: NodeId,
        name: Cow<'static, str>,
        (limit, timed): (Duration, NodeId),
        at: CallSite,
        f: Box<dyn FnOnce() -> Box<dyn Any>>,
    ) -> Result<Box<dyn Any>, NoResult> {
        let sim = self.sim();
        let kernel = &sim.kernel;
        if kernel.step(at) == Mode::Unwinding || !self.is_up(node) {
            return Err(NoResult::Down);
        }
        let (main, completion) = Completion::of(f);
        kernel.spawn(node, ThreadName::Given(name), main);
        let end = sim.nodes.running_time(timed).saturating_add(nanos(limit));
        let mut left = nanos(limit);
        loop {
            // `f` may depend on a timer, so a stopped clock advances while it is blocked.
            let span = if kernel.is_time_stopped(node) { left.min(EXTENSION_MIN) } else { left };
            match completion.wait(kernel, at, Some(kernel.node_now(kernel.my_node()).saturating_add(span))) {
                Progress::Returned(value) => return Ok(value),
                Progress::Destroyed => return Err(NoResult::Down),
                Progress::Running => match end.saturating_sub(sim.nodes.running_time(timed)) {
                    0 => return Err(NoResult::TimedOut),
                    rest => left = rest.max(EXTENSION_MIN),
                },
            }
            kernel.advance_time(node, span);
        }
    }
}

/// Manual control of a node's clock.
impl World {
    /// Stops the node's clock, even across restarts. Its threads still run, but no sleep or timeout expires, except
    /// while a call such as [`World::on`] is blocked on the node.
    pub fn stop_clock(&self, node: NodeId) {
        self.sim().kernel.stop_time(node);
    }

    /// Lets the node's clock continue from where it stopped.
    pub fn start_clock(&self, node: NodeId) {
        self.sim().kernel.start_time(node);
    }

    /// Returns true if the node's clock is stopped.
    pub fn is_clock_stopped(&self, node: NodeId) -> bool {
        self.sim().kernel.is_time_stopped(node)
    }

    /// Advances a stopped clock as if `span` had passed, and fires the timers that expire.
    pub fn advance_clock(&self, node: NodeId, span: Duration) {
        self.sim().kernel.advance_time(node, nanos(span));
    }

    /// Returns the time left on the node's next timer; `None` if it has none, or its clock is running.
    pub fn next_timer(&self, node: NodeId) -> Option<Duration> {
        self.sim().kernel.next_timer(node).map(Duration::from_nanos)
    }

    /// Returns the time on the node's clock.
    pub fn local_time(&self, node: NodeId) -> Duration {
        let sim = self.sim();
        Duration::from_nanos(sim.nodes.local_time(node, sim.kernel.node_now(node)))
    }
}

/// The reason [`World::on`] or [`World::start`] returned no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoResult {
    /// The node is down.
    Down,
    /// The timeout expired first.
    TimedOut,
}
