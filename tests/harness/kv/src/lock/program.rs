//! A lock client. Its methods run on threads on the client's own node.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::ANSWER_WITHIN;
use harness_core::{Task, node_of};
use labkv::{GetArgs, KvLock, Lock, Token};
use labrpc::sync::Arc;
use labrpc::{Handlers, NodeId, Peer, Request, World, thread};

use super::history::LockHistory;
use super::resource::{Access, Refused};
use crate::cluster::{Outcome, RequestLog, SentRequest};

/// The name of the lock, which is its key in the store.
const NAME: &str = "lock";

/// The interval between calls to `is_held`, and between attempts to reach the resource.
const PAUSE: Duration = Duration::from_millis(10);

/// The lease duration of every lock: hundreds of times the latency of a store operation.
pub const LEASE: Duration = Duration::from_secs(2);

/// A lock client on its own node.
#[derive(Clone)]
pub struct Program {
    pub(super) number: usize,
    pub(super) node: NodeId,
    pub(super) resource: NodeId,
    pub(super) world: World,
    pub(super) history: LockHistory,
    pub(super) calls: Rc<RequestLog>,
    /// The number of servers in the store.
    pub(super) servers: usize,
    /// True if a background thread polls `is_held` continuously.
    pub(super) asks_all_the_time: Rc<Cell<bool>>,
    /// The student's lock; `None` until the client first uses it.
    pub(super) lock: Rc<RefCell<Option<Arc<Lock>>>>,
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
    fn lock(&self) -> Arc<Lock> {
        if let Some(lock) = &*self.lock.borrow() {
            return lock.clone();
        }
        let servers = (0..self.servers).map(|server| Peer::simulated(node_of(server))).collect();
        let lock = Lock::make(servers, NAME, LEASE);
        *self.lock.borrow_mut() = Some(lock.clone());
        if self.asks_all_the_time.get() {
            let by = self.clone();
            self.world.spawn_on(self.node, "onlooker", move || by.keep_asking());
        }
        lock
    }

    /// Acquires the lock.
    pub fn acquire(&self) -> Token {
        self.note("requests the lock");
        let before = self.history.acquires(self.number);
        let first_call = self.world.calls_made() + 1;
        let token = self.lock().acquire();
        if self.world.is_recording()
            && let Some(wait) = self.describe_wait(first_call)
        {
            self.history.note_wait(token, wait);
        }
        self.note(format!("acquires the lock with token {}", token.0));
        self.history.acquired(self.number, before, token);
        token
    }

    /// Describes the store reads made since call `first_call` by an `acquire` that has just returned. If two clients
    /// hold the lock, this shows whether the second one waited long enough.
    fn describe_wait(&self, first_call: u64) -> Option<String> {
        let requests = self.calls.of_client(self.node, first_call..u64::MAX);
        let gets = requests.iter().filter(|request| request.kind == GetArgs::KIND);
        let replies = gets.filter_map(|request| match &request.end {
            Outcome::Ok { value, at } => Some((request, value, *at)),
            _ => None,
        });
        let (_, last, _) = replies.clone().next_back()?;
        let (get, _, at) = replies.rev().take_while(|(_, value, _)| *value == last).last()?;
        let is_attempt = |request: &&SentRequest| (request.by, request.number) == (get.by, get.number);
        let sent = requests.iter().find(is_attempt)?.at;
        Some(format!(
            "When C{}'s `acquire` returned, its gets had been returning the same value for {:.3} s of simulated \
             time; a lease lasts {} s by its own clock. The first of those gets took {:.3} s.",
            self.number,
            (self.world.now() - at).as_secs_f64(),
            LEASE.as_secs(),
            (at - sent).as_secs_f64()
        ))
    }

    /// Releases the lock.
    pub fn release(&self) {
        self.history.releases(self.number);
        self.note("releases the lock");
        self.lock().release();
        self.history.released(self.number);
    }

    /// Calls the lock's `is_held` and checks the result.
    pub fn is_held(&self) -> bool {
        let before = self.history.before(self.number);
        let is_held = self.lock().is_held();
        self.history.is_held_returned(self.number, before, is_held);
        is_held
    }

    /// Reads the resource's counter.
    pub fn read(&self, token: Token) -> Result<u64, Refused> {
        let number = self.access(token, None);
        self.note(match number {
            Ok(number) => format!("reads {number} from the resource"),
            Err(Refused) => format!("is rejected by the resource: token {}", token.0),
        });
        number
    }

    /// Writes the resource's counter.
    pub fn write(&self, token: Token, number: u64) -> Result<u64, Refused> {
        self.note(format!("writes {number} to the resource"));
        let result = self.access(token, Some(number));
        if result.is_err() {
            self.note(format!("is rejected by the resource: token {}", token.0));
        }
        result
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

    /// Polls `is_held` forever.
    pub(super) fn keep_asking(&self) {
        loop {
            self.is_held();
            thread::sleep(PAUSE);
        }
    }

    pub(super) fn note(&self, what: impl Into<String>) {
        self.history.note(self.node, self.number, what);
    }
}

/// Faults.
impl Program {
    pub(super) fn pause(&self) {
        self.history.record(self.number, "is paused", || self.world.pause(self.node));
        self.history.set_unreachable(self.number, true);
    }

    pub(super) fn resume(&self) {
        self.history.set_unreachable(self.number, false);
        self.history.record(self.number, "is resumed", || self.world.resume(self.node));
    }

    pub(super) fn crash(&self) {
        self.history.record(self.number, "crashes", || self.world.crash(self.node));
        self.lock.take();
        self.history.set_unreachable(self.number, true);
    }

    pub(super) fn restart(&self) {
        self.history.record(self.number, "restarts", || {
            let started = self.world.start(self.node, ANSWER_WITHIN, Handlers::new);
            assert_eq!(started, Ok(()), "a node without a server starts immediately");
        });
        self.history.restarts(self.number);
    }

    /// Makes the client's clock run `percent` per cent fast, or slow if negative.
    pub(super) fn drift(&self, percent: i64) {
        self.world.set_clock_rate(self.node, 1_000_000_u64.saturating_add_signed(percent * 10_000));
    }
}
