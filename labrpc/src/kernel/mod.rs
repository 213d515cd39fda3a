//! The kernel: simulated threads and virtual time.
//!
//! The kernel decides which thread runs. It preempts, wakes and destroys threads, and advances time when no
//! thread can run. It is independent of networks, disks and tests. It stores only the ID of each thread's node, and
//! queries the [`NodeModel`], implemented by the layer above, for everything else. Start with `scheduler.rs`, then
//! read `kill.rs` (how threads are destroyed) and `failures.rs` (how a run fails).
//!
//! A run must depend only on its seed, so nothing here iterates over a hash map, compares addresses or
//! reads a real clock. Threads are visited in the order in which they were spawned, and timers due at the
//! same instant fire in the order in which they were set. Random numbers are drawn only where the simulation has a
//! choice to make.

mod budget;
mod context;
mod describe;
mod failures;
mod kill;
mod node_model;
mod node_time;
mod priorities;
mod progress;
mod running;
mod scheduler;
mod termination;
mod threads;
mod timers;
mod wait_queue;
mod watching;
mod work;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::Arc;

use self::context::StackPool;
use self::node_time::NodeTime;
use self::priorities::Priorities;
use self::running::Running;
use self::termination::Termination;
use self::threads::ThreadTable;
use self::timers::Timers;
use self::work::Work;
use crate::constants::PREEMPTION_MEANS;
use crate::current::{Current, Entered, Slot};
use crate::hash::RunHash;
use crate::ids::NodeId;
use crate::location::{self, CallSite};
use crate::streams::{Purpose, Stream};
use crate::units::Nanos;
use crate::warning::{Warning, WarningKind};
use crate::watcher::Watcher;

pub(crate) use self::failures::install_panic_hook;
pub use self::failures::take_caught_panic;
pub(crate) use self::node_model::{NodeModel, StallPoint};
pub(crate) use self::progress::ProgressCounter;
pub(crate) use self::running::Mode;
pub(crate) use self::threads::{Holder, ThreadId, ThreadName, Waiting, Woken};
pub(crate) use self::wait_queue::WaitQueue;
pub(crate) use self::watching::Probing;
pub(crate) use self::work::Activity;

/// The run settings that are relevant to the kernel.
pub(crate) struct Settings {
    pub(crate) seed: u64,
    /// The `at` and `way` of a pending [`Turn`](crate::Turn).
    pub(crate) turn: Option<(Nanos, u64)>,
    /// Fails the run once this much virtual time has passed.
    pub(crate) time_limit: Nanos,
    /// Fails the run after this many operations.
    pub(crate) step_limit: u64,
    /// Mean number of operations between preemptions; `None` lets the seed choose.
    pub(crate) preemption_mean: Option<u32>,
    /// Picks the next thread by priority instead of at random.
    pub(crate) by_priorities: bool,
    /// Makes a `todo!` end only the thread that reaches it.
    pub(crate) allow_unwritten: bool,
    /// Destroys threads that were spawned by a node's code without unwinding them.
    pub(crate) leaves_threads: bool,
}

/// The threads and virtual time of one simulation. Only one OS thread ever uses the kernel.
pub(crate) struct Kernel {
    time_limit: Nanos,
    step_limit: u64,
    leaves_threads: bool,
    preemption_mean: u32,
    now: Cell<Nanos>,
    running: Running,
    threads: RefCell<ThreadTable>,
    /// The ready queue, from which the next thread is picked.
    ready: RefCell<Vec<ThreadId>>,
    timers: RefCell<Timers<Action>>,
    node_times: RefCell<BTreeMap<NodeId, NodeTime>>,
    stacks: StackPool,
    random: RefCell<Stream>,
    /// `None` if threads are picked at random.
    priorities: Option<Priorities>,
    /// True if threads run in the order in which they became ready. This overrides `priorities`.
    is_fifo: Cell<bool>,
    node_model: OnceCell<Weak<dyn NodeModel>>,
    watcher: OnceCell<Rc<dyn Watcher>>,
    probing: OnceCell<Probing>,
    /// True while any node is paused or slow, in which case threads that become ready may have to wait.
    may_delay: Cell<bool>,
    /// True while a running thread can stall.
    may_stall: Cell<bool>,
    /// True once any node's clock may differ from the global clock.
    may_drift: Cell<bool>,
    /// The latest end time of any stall so far.
    stalled_until: Cell<Nanos>,
    /// A task queued by the thread that just yielded. Runs before the next thread.
    errand: Cell<Option<Errand>>,
    termination: Termination,
    /// The first warning of each kind.
    warnings: RefCell<Vec<Warning>>,
    /// A task that a thread runs on its own stack when it is killed.
    before_kill: Cell<Option<(ThreadId, Errand)>>,
    /// Number of crashed threads that were destroyed without unwinding.
    spared: Cell<usize>,
    work: Work,
    steps: Cell<u64>,
    switches: Cell<u64>,
    /// The `at` and `way` of a pending [`Turn`](crate::Turn).
    turn: Cell<Option<(Nanos, u64)>>,
    hash: Rc<RunHash>,
    pulse: Arc<ProgressCounter>,
}

thread_local! {
    static CURRENT: Slot<Kernel> = const { Slot::empty() };
}

/// Returns the kernel of the simulation that this OS thread is running, or `None` outside a simulation.
///
/// Not `#[inline]`: in another crate, reading this thread-local would take two calls instead of one.
pub(crate) fn current() -> Option<Current<Kernel>> {
    CURRENT.with(Slot::get)
}

/// A task that must run outside any simulated thread.
type Errand = Box<dyn FnOnce()>;

/// The action to take when a timer fires.
enum Action {
    /// Times out the wait with serial number `wait`. Has no effect if the thread is no longer in that wait.
    Wake { thread: ThreadId, wait: u32 },
    /// Makes a delayed or stalled thread ready.
    Ready(ThreadId),
    /// Runs a callback from another layer, such as a message delivery.
    Run(Errand),
}

impl Kernel {
    /// Creates a kernel with no threads. It mixes its decisions into `hash`.
    pub(crate) fn new(settings: &Settings, hash: Rc<RunHash>) -> Kernel {
        let mut random = Stream::new(settings.seed, Purpose::Scheduler, 0);
        let mean =
            settings.preemption_mean.unwrap_or_else(|| *random.pick(&PREEMPTION_MEANS).expect("not empty"));
        let preemption_mean = mean.max(1);
        Kernel {
            time_limit: settings.time_limit,
            step_limit: settings.step_limit,
            leaves_threads: settings.leaves_threads,
            preemption_mean,
            now: Cell::new(0),
            running: Running::nobody(preemption_mean),
            threads: RefCell::default(),
            ready: RefCell::default(),
            timers: RefCell::default(),
            node_times: RefCell::default(),
            stacks: StackPool::new(),
            random: RefCell::new(random),
            priorities: settings.by_priorities.then(|| Priorities::new(settings.seed)),
            is_fifo: Cell::new(false),
            node_model: OnceCell::new(),
            watcher: OnceCell::new(),
            probing: OnceCell::new(),
            may_delay: Cell::new(false),
            may_stall: Cell::new(false),
            may_drift: Cell::new(false),
            stalled_until: Cell::new(0),
            errand: Cell::new(None),
            termination: Termination::new(settings.allow_unwritten),
            warnings: RefCell::default(),
            before_kill: Cell::new(None),
            spared: Cell::new(0),
            work: Work::unlimited(),
            steps: Cell::new(0),
            switches: Cell::new(0),
            turn: Cell::new(settings.turn),
            hash,
            pulse: Arc::default(),
        }
    }

    /// Makes this the current kernel on this OS thread.
    pub(crate) fn enter(&self) -> Entered<'_, Kernel> {
        Slot::enter(&CURRENT, self)
    }

    /// Sets the node model. Call this once, before the first thread starts.
    pub(crate) fn set_node_model(&self, model: Weak<dyn NodeModel>) {
        assert!(self.node_model.set(model).is_ok(), "a kernel has only one node model");
    }

    /// Sets whether threads that become ready may have to wait because a node is paused or slow.
    pub(crate) fn set_may_delay(&self, may_delay: bool) {
        self.may_delay.set(may_delay);
    }

    /// Switches to FIFO scheduling for the rest of the run.
    pub(crate) fn schedule_fifo(&self) {
        self.is_fifo.set(true);
    }

    /// Sets whether running threads can stall.
    pub(crate) fn set_may_stall(&self, may_stall: bool) {
        self.may_stall.set(may_stall);
    }

    /// Records that a node's clock may differ from the global clock from now on.
    pub(crate) fn note_drift(&self) {
        self.may_drift.set(true);
    }

    /// Returns the virtual time since the simulation began, on the global clock.
    #[inline]
    pub(crate) fn now(&self) -> Nanos {
        self.now.get()
    }

    /// Returns the time on the clock of the running thread's node.
    pub(crate) fn local_now(&self) -> Nanos {
        if self.may_drift.get() {
            self.node_model().local_time(self.my_node(), self.node_now(self.my_node()))
        } else {
            self.now()
        }
    }

    /// Returns the node time at which the running thread's node clock will have advanced by `span`.
    pub(crate) fn deadline(&self, span: std::time::Duration) -> Nanos {
        let span = crate::units::nanos(span);
        if !self.may_drift.get() {
            return self.now().saturating_add(span);
        }
        let node = self.my_node();
        self.node_now(node).saturating_add(self.node_model().world_span(node, span))
    }

    /// Returns the running thread.
    ///
    /// # Panics
    ///
    /// If no simulated thread is running.
    #[inline]
    pub(crate) fn me(&self) -> ThreadId {
        self.running.thread.get().expect("a simulated thread is running")
    }

    /// Returns the node of the running thread.
    #[inline]
    pub(crate) fn my_node(&self) -> NodeId {
        self.running.node.get()
    }

    /// Returns true while no simulated thread is running.
    pub(crate) fn is_outside(&self) -> bool {
        self.running.gate.is_closed()
    }

    /// Returns true while the running thread is being killed.
    pub(crate) fn is_killed(&self) -> bool {
        self.running.killed.get()
    }

    /// Returns the lowest address of the running thread's stack, where its guard page is, or 0 if no thread is
    /// running.
    #[cfg(target_os = "linux")]
    pub(crate) fn stack_limit(&self) -> usize {
        self.running.stack_limit.get()
    }

    /// Returns true until the thread has ended or is being killed.
    pub(crate) fn is_alive(&self, thread: ThreadId) -> bool {
        self.threads.borrow().is_alive(thread)
    }

    /// Returns true if the thread is waiting, and nothing has woken it yet.
    pub(crate) fn is_blocked(&self, thread: ThreadId) -> bool {
        self.threads
            .borrow()
            .get(thread)
            .is_some_and(|found| matches!(found.state, threads::State::Blocked { .. }))
    }

    /// Notes that the operation at `at` would fail on real threads, because of the one at `earlier`.
    #[cold]
    pub(crate) fn warn(&self, kind: WarningKind, at: CallSite, earlier: CallSite) {
        let mut warnings = self.warnings.borrow_mut();
        // On real threads, a crash runs no destructors.
        if !self.is_killed() && warnings.iter().all(|warning| warning.kind != kind) {
            warnings.push(Warning {
                kind,
                at: std::time::Duration::from_nanos(self.now()),
                line: location::line(at),
                earlier_line: location::line(earlier),
            });
        }
    }

    pub(crate) fn take_warnings(&self) -> Vec<Warning> {
        self.warnings.take()
    }

    /// Returns the threads of `node` that are handling a request of this kind, oldest first.
    pub(crate) fn handlers_of(&self, node: NodeId, kind: &'static str) -> Vec<ThreadId> {
        let name = ThreadName::Handler(kind);
        let threads = self.threads.borrow();
        let handlers =
            threads.by_age().into_iter().filter(|thread| thread.node == node && thread.name == name);
        handlers.map(|thread| thread.id).collect()
    }

    /// Returns the number of threads spawned by the code on `node`, excluding those waiting for a reply.
    pub(crate) fn started_on(&self, node: NodeId) -> usize {
        let is_at_work = |thread: &threads::SimThread| match thread.state {
            threads::State::Blocked { waiting: Waiting::Reply { .. }, .. } => true,
            _ => matches!(thread.name, ThreadName::Handler(_)),
        };
        let threads = self.threads.borrow();
        let own = threads.iter().filter(|thread| thread.node == node && thread.origin.is_some());
        own.filter(|thread| !thread.is_killed() && !is_at_work(thread)).count()
    }

    /// Returns the number of currently stalled threads on `node`.
    pub(crate) fn stalled_on(&self, node: NodeId) -> usize {
        if self.now() > self.stalled_until.get() {
            return 0;
        }
        let threads = self.threads.borrow();
        threads
            .iter()
            .filter(|thread| thread.node == node && matches!(thread.state, threads::State::Stalled { .. }))
            .count()
    }

    /// Returns the number of operations so far, to within one preemption interval.
    pub(crate) fn steps(&self) -> u64 {
        self.steps.get()
    }

    /// Returns the number of thread switches so far.
    pub(crate) fn switches(&self) -> u64 {
        self.switches.get()
    }

    /// Returns the number of threads spawned so far.
    pub(crate) fn spawned(&self) -> u32 {
        self.threads.borrow().spawned()
    }

    /// Returns the progress counter, which other OS threads can monitor.
    pub(crate) fn pulse(&self) -> &Arc<ProgressCounter> {
        &self.pulse
    }

    /// Returns a random number below `bound` from the scheduler's stream, or 0 under FIFO scheduling.
    pub(crate) fn choose(&self, bound: usize) -> usize {
        if bound == 1 || self.is_fifo.get() {
            0
        } else {
            self.random.borrow_mut().below(bound as u64) as usize
        }
    }

    fn node_model(&self) -> Rc<dyn NodeModel> {
        let model = self.node_model.get().and_then(Weak::upgrade);
        model.expect("the node model lives as long as the simulation")
    }
}
