//! A lock client. Its methods run on threads on the client's own node.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use crate::handles::{LockHandle, code, make_client};
use harness_core::limits::ANSWER_WITHIN;
use harness_core::{Context, Task, node_of, rule};
use kv_types::{SwapArgs, Token};
use labrpc::channel::Sender;
use labrpc::{Handlers, InFlight, NodeId, Peer, Request, World, thread};
use labtrace::LockStep;

use super::history::{Activity, LockHistory};
use super::nonblocking::NonBlockingCalls;
use super::resource::{Access, Refused};
use crate::cluster::{Outcome, RequestLog};

/// The interval between attempts to reach the resource.
const PAUSE: Duration = Duration::from_millis(10);

/// How many times per lease the observer calls `is_held` after a result of true. It takes only one call to expose a
/// true that lasts too long, but that call must come in time.
const CALLS_WHILE_HELD: u32 = 100;

/// The same after a result of false.
const CALLS_OTHERWISE: u32 = 15;

/// A request for the index of the next client that begins an activity. All clients share it.
pub(super) type Trigger = Rc<Cell<Option<(Activity, Sender<usize>)>>>;

/// A lock client on its own node.
#[derive(Clone)]
pub struct Program {
    pub(super) number: usize,
    pub(super) node: NodeId,
    pub(super) resource: NodeId,
    pub(super) world: World,
    pub(super) context: Context,
    /// The name of its lock, which is a key in the store.
    pub(super) name: &'static str,
    pub(super) lease: Duration,
    pub(super) history: LockHistory,
    pub(super) calls: Rc<RequestLog>,
    /// The number of servers in the store.
    pub(super) servers: usize,
    pub(super) nonblocking: Rc<NonBlockingCalls>,
    pub(super) trigger: Trigger,
    /// The ID of the first RPC after its last `acquire` returned.
    pub(super) first_call_as_holder: Rc<Cell<u64>>,
    /// The last result of `is_held` since `acquire` returned, so that the trace has only changes.
    pub(super) was_held: Rc<Cell<Option<bool>>>,
    /// The student's lock; `None` until the client first uses it.
    pub(super) lock: Rc<RefCell<Option<LockHandle>>>,
}

/// A task on one of a client's threads, labelled with the client's index.
pub type Doing<T> = Task<T, usize>;

impl Program {
    /// Runs `act` on a new thread on this client's node, without waiting.
    pub(super) fn begin<T: 'static>(&self, act: impl FnOnce(&Program) -> T + 'static) -> Doing<T> {
        let by = self.clone();
        Task::spawn(&self.world, self.node, "program", self.number, move || act(&by))
    }

    /// The client's lock handle, created on first use.
    fn lock(&self) -> LockHandle {
        if let Some(lock) = &*self.lock.borrow() {
            return lock.clone();
        }
        let make = || (code().make_lock)(self.peers(), self.name, self.lease);
        let lock = self.nonblocking.time("make", rule::MAKE_RETURNS, make);
        *self.lock.borrow_mut() = Some(lock.clone());
        if self.history.is_observed() {
            let by = self.clone();
            self.world.spawn_on(self.node, "observer", move || by.observe());
        }
        lock
    }

    fn peers(&self) -> Vec<Peer> {
        (0..self.servers).map(|server| Peer::simulated(node_of(server))).collect()
    }

    /// Reads the lock's key from the store.
    pub(super) fn stored_value(&self) -> String {
        make_client(self.peers()).get(self.name)
    }

    /// Swaps the value of the lock's key, without the student's lock.
    pub(super) fn swap_stored(&self, expected: &str, new: &str) -> String {
        make_client(self.peers()).swap(self.name, expected, new)
    }

    /// Tells the nemesis that this client is beginning `activity`, if it is waiting for that.
    fn announce(&self, activity: Activity) {
        match self.trigger.take() {
            // The nemesis may have stopped waiting.
            Some((awaited, nemesis)) if awaited == activity => _ = nemesis.send(self.number),
            other => self.trigger.set(other),
        }
    }

    /// Acquires the lock.
    pub fn acquire(&self) -> Token {
        self.note("requests the lock");
        self.record(LockStep::Waits, None);
        let before = self.history.acquires(self.number);
        self.context.probe_operation("acquire");
        self.announce(Activity::Acquiring);
        let lock = self.lock();
        let token = self.context.call("acquire", || lock.acquire());
        self.note(format!("acquires the lock with token {}", token.0));
        self.record(LockStep::Acquired, Some(token));
        self.was_held.set(None);
        self.history.acquired(self.number, before, token, self.name, &self.calls);
        self.first_call_as_holder.set(self.world.calls_made() + 1);
        self.announce(Activity::Holding);
        if self.history.is_observed() {
            self.is_held();
        }
        token
    }

    /// Releases the lock.
    pub fn release(&self) {
        self.history.releases(self.number);
        self.note("calls `release`");
        self.record(LockStep::Releases, None);
        self.context.probe_operation("release");
        if self.context.is_probing() {
            self.probe_renewal();
        }
        self.announce(Activity::Releasing);
        let lock = self.lock();
        self.context.call("release", || lock.release());
        self.record(LockStep::Released, None);
        self.history.released(self.number);
        if self.history.is_observed() {
            self.is_held();
        }
    }

    /// Notes for coverage whether a renewal is in flight as `release` is called.
    fn probe_renewal(&self) {
        let mut swaps = self.calls.of_client(self.node, self.first_call_as_holder.get()..u64::MAX);
        swaps.retain(|request| request.kind == SwapArgs::KIND);
        if swaps.last().is_some_and(|swap| swap.end == Outcome::Open) {
            self.context.probe("release during a renewal");
            if swaps.iter().filter(|swap| matches!(swap.end, Outcome::Ok { .. })).count() == 9 {
                self.context.probe("release during the tenth renewal");
            }
        }
    }

    /// Calls the lock's `is_held` and checks the result.
    pub fn is_held(&self) -> bool {
        let lock = self.lock();
        if self.context.is_probing() {
            self.probe_calls();
        }
        let before = self.history.before(self.number);
        let call = || self.context.call("is_held", || lock.is_held());
        let is_held = self.nonblocking.time("is_held", rule::IS_HELD_RETURNS, call);
        if self.was_held.replace(Some(is_held)) != Some(is_held) {
            self.record(if is_held { LockStep::IsHeld } else { LockStep::IsNotHeld }, None);
        }
        self.history.is_held_returned(self.number, before, is_held);
        is_held
    }

    /// Notes a call of `is_held` for coverage, and any other call in progress, which a fault may have hit since it began.
    fn probe_calls(&self) {
        self.context.probe_operation("is_held");
        match self.history.activity(self.number) {
            Some(Activity::Acquiring) => self.context.probe_operation("acquire"),
            Some(Activity::Releasing) => self.context.probe_operation("release"),
            Some(Activity::Holding) | None => {}
        }
    }

    /// Reads the resource's counter.
    pub fn read(&self, token: Token) -> Result<u64, Refused> {
        let number = self.access(token, None);
        match number {
            Ok(number) => self.note(format!("reads {number} from the resource")),
            Err(Refused) => self.note_rejection(token),
        }
        number
    }

    /// Writes the resource's counter.
    pub fn write(&self, token: Token, number: u64) -> Result<u64, Refused> {
        self.note(format!("writes {number} to the resource"));
        let result = self.access(token, Some(number));
        if result.is_err() {
            self.note_rejection(token);
        }
        result
    }

    fn note_rejection(&self, token: Token) {
        self.note(format!("is rejected by the resource: token {}", token.0));
    }

    /// Retries a request to the resource until it gets a reply.
    fn access(&self, Token(token): Token, write: Option<u64>) -> Result<u64, Refused> {
        loop {
            let access = Access { program: self.number, token, write };
            if let Some(answer) = Peer::simulated(self.resource).call(&access) {
                return answer;
            }
            thread::sleep(PAUSE);
        }
    }

    /// Polls `is_held` forever, whatever the client's other threads are doing.
    fn observe(&self) {
        loop {
            thread::sleep(self.lease / if self.is_held() { CALLS_WHILE_HELD } else { CALLS_OTHERWISE });
        }
    }

    /// Records an action, for traces and reports.
    pub(super) fn note(&self, what: impl AsRef<str>) {
        self.world.note_of(self.node, what.as_ref());
    }

    fn record(&self, step: LockStep, token: Option<Token>) {
        self.history.record(self.number, self.resource, step, token);
    }

    pub(super) fn remark(&self, what: impl Into<String>) {
        self.history.remark(self.node, what);
    }
}

/// Faults.
impl Program {
    pub(super) fn pause(&self) {
        self.world.pause(self.node);
        self.history.set_unreachable(self.number, true);
    }

    pub(super) fn resume(&self) {
        self.history.set_unreachable(self.number, false);
        self.world.resume(self.node);
    }

    pub(super) fn crash(&self) {
        self.crash_with(InFlight::Lost);
    }

    pub(super) fn crash_with(&self, in_flight: InFlight) {
        self.world.crash_with(self.node, in_flight);
        self.lock.take();
        self.nonblocking.clear();
        self.history.set_unreachable(self.number, true);
    }

    pub(super) fn restart(&self) {
        let started = self.world.start(self.node, ANSWER_WITHIN, Handlers::new);
        assert_eq!(started, Ok(()), "a node without a server starts immediately");
        self.history.restarts(self.number);
    }

    /// Makes the client's clock run `percent` per cent fast, or slow if negative.
    pub(super) fn drift(&self, percent: i64) {
        self.world.set_clock_rate(self.node, 1_000_000_u64.saturating_add_signed(percent * 10_000));
    }
}
