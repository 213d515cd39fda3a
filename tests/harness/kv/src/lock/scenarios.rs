//! The lock as a scenario drives it. A scenario queues calls on the clients, and waits for none until it finishes.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

use kv_types::Token;
use labrpc::InFlight;

use super::history::LockHistory;
use super::settings::Settings;
use super::{POLL, Program, Programs, STORE_RECOVERS_WITHIN};
use crate::cluster::KvCluster;

/// What a scenario can ask of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockCall {
    /// Calls `acquire`.
    Acquire,
    /// Increments the resource's counter with the client's last token, whether or not the client still holds the lock.
    Write,
    /// Calls `release`.
    Release,
}

/// The calls of one incarnation of a client.
#[derive(Default)]
struct Queue {
    /// The calls that have not returned. The first one is running.
    calls: RefCell<VecDeque<LockCall>>,
    /// The last `Acquire` or `Release` that was queued.
    last: Cell<Option<LockCall>>,
    token: Cell<Token>,
}

impl Queue {
    fn run(&self, by: &Program) {
        let next = || self.calls.borrow().front().copied();
        while let Some(call) = next() {
            match call {
                LockCall::Acquire => self.token.set(by.acquire()),
                LockCall::Release => by.release(),
                LockCall::Write => {
                    // The trace shows a rejection, which is no failure.
                    _ = by.read(self.token.get()).and_then(|number| by.write(self.token.get(), number + 1));
                }
            }
            self.calls.borrow_mut().pop_front();
        }
    }
}

/// The clients of a scenario, their lock, and its resource.
pub struct ScenarioLock {
    clients: Vec<Program>,
    queues: Vec<Rc<Queue>>,
    history: LockHistory,
}

impl ScenarioLock {
    /// Starts the clients, which poll `is_held`, and the resource.
    pub fn start(kv: &mut KvCluster, clients: usize) -> ScenarioLock {
        let mut programs = Programs::start_at_once(kv, [clients, 0], Settings::FIXED, true);
        programs.ask_all_the_time();
        let queues = (0..clients).map(|_| Rc::default()).collect();
        ScenarioLock { clients: programs.all, queues, history: programs.history }
    }

    /// Queues a call. Returns false if the lock's contract does not allow it after the client's earlier ones.
    pub fn enqueue(&self, client: usize, call: LockCall) -> bool {
        let queue = self.queues[client].clone();
        match (call, queue.last.get()) {
            (LockCall::Write, Some(_)) => {}
            (LockCall::Acquire, None | Some(LockCall::Release))
            | (LockCall::Release, Some(LockCall::Acquire)) => {
                queue.last.set(Some(call));
            }
            _ => return false,
        }
        queue.calls.borrow_mut().push_back(call);
        if queue.calls.borrow().len() == 1 {
            self.clients[client].begin(move |by| queue.run(by));
        }
        true
    }

    /// Suspends a client's threads.
    pub fn pause(&self, client: usize) {
        self.clients[client].pause();
    }

    /// Ends a pause.
    pub fn resume(&self, client: usize) {
        self.clients[client].resume();
    }

    /// Crashes a client, unless it is down. Its queued calls never begin.
    pub fn crash(&mut self, client: usize) {
        let program = &self.clients[client];
        if program.world.is_up(program.node) {
            program.crash_with(InFlight::Delivered);
        }
        self.queues[client] = Rc::default();
    }

    /// Crashes a client, and starts a new one on its node.
    pub fn restart(&mut self, client: usize) {
        self.crash(client);
        self.clients[client].restart();
    }

    /// Checks that no call of `make` or `is_held` blocks.
    pub fn check_calls(&self) {
        for client in &self.clients {
            client.nonblocking.check();
        }
    }

    /// Checks that each client finishes its calls and releases the lock, and can then use the lock again. There must be
    /// no faults.
    pub fn check_progress(&mut self, kv: &mut KvCluster) {
        for client in 0..self.clients.len() {
            if !kv.servers.world().is_up(self.clients[client].node) {
                self.restart(client);
            }
            self.enqueue(client, LockCall::Release);
        }
        self.wait_for_calls(kv);
        for client in 0..self.clients.len() {
            for call in [LockCall::Acquire, LockCall::Write, LockCall::Release] {
                self.enqueue(client, call);
            }
        }
        self.wait_for_calls(kv);
    }

    fn wait_for_calls(&self, kv: &mut KvCluster) {
        while self.queues.iter().any(|queue| !queue.calls.borrow().is_empty()) {
            self.check_calls();
            if let Some(since) = kv.servers.fault_free_since() {
                self.history.check_progress(since + STORE_RECOVERS_WITHIN, String::new);
            }
            kv.servers.sleep(POLL);
        }
    }
}
