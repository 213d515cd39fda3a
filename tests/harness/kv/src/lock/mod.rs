//! Clients that share a lock, and the resource that it protects.
//!
//! Each lock client is a `Program` (`program.rs`) that runs on a client node with its own handle to the student's
//! `Lock`. The resource (`resource.rs`) is a counter outside the store. Every use of the lock is recorded and checked
//! (`history.rs`), so a test only has to set up the contention.

mod history;
mod interruption;
mod leases;
mod nemesis;
mod nonblocking;
mod program;
mod races;
mod resource;
mod scenarios;
mod settings;
mod takeover;
mod workload;

use std::rc::Rc;
use std::time::Duration;

use harness_core::rule::{self, Rule};
use kv_types::Token;
use labrpc::channel::RecvTimeoutError;
use labrpc::{Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, NodeId};

use self::history::{Activity, LockHistory};
pub use self::interruption::Interruption;
use self::nonblocking::NonBlockingCalls;
use self::program::Trigger;
pub use self::program::{Doing, Program};
pub use self::resource::Refused;
use self::resource::start_resource;
pub use self::scenarios::{LockCall, ScenarioLock};
pub use self::settings::LEASE;
use self::settings::Settings;
pub use self::workload::Turn;
use crate::cluster::{Client, KvCluster};

/// How often a waiting test polls the clients.
const POLL: Duration = Duration::from_millis(10);

/// The maximum time allowed, after a store fault, for a leader to be elected and for every client to find it.
const STORE_RECOVERS_WITHIN: Duration = Duration::from_secs(30);

/// The lock clients, by index, and the service that stores their lock.
pub struct Programs<'a> {
    /// The service. Tests inject server faults through this field.
    pub kv: &'a mut KvCluster,
    clients: Vec<Client>,
    all: Vec<Program>,
    /// The history of the main lock.
    history: LockHistory,
    /// The history of the second lock, if any client uses it.
    second_history: Option<LockHistory>,
    settings: Settings,
    begun: Duration,
    /// The start of the fault-free period in which the clients were started.
    fault_free_since: Option<Duration>,
}

impl Programs<'_> {
    /// Starts `count` clients, and a resource that uses the student's fencing check. Each client creates its lock
    /// handle on first use, with a lease of [`LEASE`].
    pub fn new(kv: &mut KvCluster, count: usize) -> Programs<'_> {
        Programs::start(kv, [count, 0], Settings::FIXED, true)
    }

    /// Like [`Programs::new`], but without a fencing check: only the lock protects the resource.
    pub fn without_guard(kv: &mut KvCluster, count: usize) -> Programs<'_> {
        Programs::start(kv, [count, 0], Settings::FIXED, false)
    }

    /// Like [`Programs::new`], but the seed chooses the [lease](Programs::lease) and the lock's name, and all clients
    /// [poll `is_held`](Programs::ask_all_the_time). Another `others` clients, which are numbered last, share a second
    /// lock with a similar name, and a resource of their own.
    pub fn drawn(kv: &mut KvCluster, count: usize, others: usize) -> Programs<'_> {
        Programs::draw(kv, [count, others], true)
    }

    /// Like [`Programs::drawn`], but without a fencing check.
    pub fn drawn_without_guard(kv: &mut KvCluster, count: usize, others: usize) -> Programs<'_> {
        Programs::draw(kv, [count, others], false)
    }

    fn draw(kv: &mut KvCluster, counts: [usize; 2], is_guarded: bool) -> Programs<'_> {
        let settings = Settings::draw(kv.servers.context());
        let mut programs = Programs::start(kv, counts, settings, is_guarded);
        programs.ask_all_the_time();
        programs
    }

    /// Starts `count` clients of the main lock, and `others` of the second.
    fn start(kv: &mut KvCluster, counts: [usize; 2], settings: Settings, is_guarded: bool) -> Programs<'_> {
        kv.servers.check_settled();
        Programs::start_at_once(kv, counts, settings, is_guarded)
    }

    fn start_at_once(
        kv: &mut KvCluster,
        [count, others]: [usize; 2],
        settings: Settings,
        is_guarded: bool,
    ) -> Programs<'_> {
        let clients = kv.new_clients(count + others);
        let (context, world) = (kv.servers.context().clone(), kv.servers.world().clone());
        let start_lock = |name, resource| {
            let history = LockHistory::new(&context, clients.len(), settings.lease);
            (name, start_resource(&world, resource, &history, is_guarded), history)
        };
        let main = start_lock(settings.names[0], "resource");
        let second = (others > 0).then(|| start_lock(settings.names[1], "resource2"));
        let trigger = Trigger::default();
        let program = |(number, &client): (usize, &Client)| {
            let (name, resource, history) =
                second.as_ref().filter(|_| number >= count).unwrap_or(&main).clone();
            let node = kv.node(client);
            Program {
                number,
                node,
                resource,
                world: world.clone(),
                context: context.clone(),
                name,
                lease: settings.lease,
                nonblocking: Rc::new(NonBlockingCalls::new(world.clone(), history.clone(), number, node)),
                history,
                calls: kv.calls.clone(),
                servers: kv.servers.len(),
                trigger: trigger.clone(),
                first_call_as_holder: Rc::default(),
                was_held: Rc::default(),
                lock: Rc::default(),
            }
        };
        let all = clients.iter().enumerate().map(program).collect();
        let (history, second_history) = (main.2, second.map(|(.., history)| history));
        if others > 0 {
            context.probe("two locks");
        }
        let (begun, fault_free_since) = (kv.servers.now(), kv.servers.fault_free_since());
        Programs { kv, clients, all, history, second_history, settings, begun, fault_free_since }
    }

    /// The lease duration of every lock.
    pub fn lease(&self) -> Duration {
        self.settings.lease
    }

    /// The number of clients.
    pub fn len(&self) -> usize {
        self.all.len()
    }

    /// True if there are no clients.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Makes every client poll `is_held` on a separate thread once it has a lock handle. From then on, every takeover
    /// is checked as well.
    pub fn ask_all_the_time(&mut self) {
        self.all.iter().for_each(|program| program.history.set_observed());
    }

    /// Sleeps for `span` of virtual time.
    pub fn sleep(&mut self, span: Duration) {
        let end = self.kv.servers.now() + span;
        while self.kv.servers.now() < end {
            self.check_progress();
            self.kv.servers.sleep(POLL.min(end.saturating_sub(self.kv.servers.now())));
        }
    }
}

/// Client operations.
impl Programs<'_> {
    /// Calls `acquire` on a client and waits for it to return.
    pub fn acquire(&mut self, program: usize) -> Token {
        let doing = self.begin_acquire(program);
        self.wait(&doing)
    }

    /// Calls `acquire` on a client without waiting.
    pub fn begin_acquire(&mut self, program: usize) -> Doing<Token> {
        self.begin(program, Program::acquire)
    }

    /// Calls `acquire` on a client while the lock is free, and holds the reply that confirms the acquisition until
    /// [`Cluster::release`]. Returns `None` if the student's lock learns of the acquisition some other way.
    ///
    /// [`Cluster::release`]: harness_raft::Cluster::release
    pub fn begin_acquire_unanswered(&mut self, program: usize) -> Option<Doing<Token>> {
        // The client may still be finishing its last release.
        self.sleep(self.lease() / 10);
        let rule = self.kv.servers.add_rule(LinkRule {
            links: Links::To(self.node(program)),
            kinds: Kinds::Only("Swap"),
            leg: Some(Leg::Reply),
            effect: Effect::Hold,
        });
        let doing = self.begin_acquire(program);
        while self.kv.servers.world().held().is_empty() && !doing.is_over() {
            self.sleep(POLL);
        }
        self.kv.servers.remove_rule(rule);
        if !doing.is_over() {
            return Some(doing);
        }
        self.kv.servers.release(|_| true);
        None
    }

    /// Drops all held replies. This does not count as a store fault.
    pub fn lose_held_answers(&mut self) {
        self.kv.servers.world().drop_held(|_| true);
        self.fault_free_since = loop {
            match self.kv.servers.fault_free_since() {
                None => self.kv.servers.sleep(POLL),
                fault_free_since => break fault_free_since,
            }
        };
    }

    /// Calls `release` on a client and waits for it to return.
    pub fn release(&mut self, program: usize) {
        let doing = self.begin(program, Program::release);
        self.wait(&doing);
    }

    /// Calls `is_held` on a client.
    pub fn is_held(&mut self, program: usize) -> bool {
        let doing = self.begin(program, Program::is_held);
        self.wait(&doing)
    }

    /// Runs `act` on a new thread on the client's node, without waiting.
    pub fn begin<T: 'static>(
        &mut self,
        program: usize,
        act: impl FnOnce(&Program) -> T + 'static,
    ) -> Doing<T> {
        self.all[program].begin(act)
    }

    /// Waits for a client's task to finish. Fails the run if it stays blocked longer than a correct lock allows.
    ///
    /// # Panics
    ///
    /// If the client crashes in the meantime.
    pub fn wait<T>(&mut self, doing: &Doing<T>) -> T {
        loop {
            match doing.wait_timeout(POLL) {
                Ok(result) => return result,
                Err(RecvTimeoutError::Timeout) => self.check_progress(),
                Err(RecvTimeoutError::Disconnected) => panic!("C{} has crashed", doing.call),
            }
        }
    }

    /// Waits for the first of several tasks to finish and returns its index. Fails the run under the same conditions
    /// as [`Programs::wait`].
    pub fn wait_for_first<'d, T: 'd>(
        &mut self,
        doing: impl IntoIterator<Item = &'d Doing<T>> + Clone,
    ) -> usize {
        loop {
            if let Some(place) = doing.clone().into_iter().position(Doing::is_over) {
                return place;
            }
            self.sleep(POLL);
        }
    }

    /// Checks that no other client acquires the lock for `span`, because `holder` still holds it and is healthy. A
    /// failure is reported as a violation of `rule`.
    pub fn check_keeps(&mut self, holder: usize, span: Duration, rule: Rule) {
        let token = self.history.token_of(holder).expect("the holder has a token");
        let end = self.kv.servers.now() + span;
        while self.kv.servers.now() < end {
            self.kv.servers.sleep(POLL);
            if self.history.latest().is_some_and(|(latest, ..)| latest != holder) {
                self.history.fail_takeover(rule, token);
            }
        }
    }

    /// Checks that an `acquire` call stays blocked for `span`. The calling client acquired the lock, but lost it
    /// before the reply arrived.
    pub fn check_waits(&mut self, doing: &Doing<Token>, span: Duration) {
        self.sleep(span);
        if doing.is_over() {
            let (holder, token, _) = self.history.latest().expect("another client holds the lock");
            let program = doing.call;
            self.history.fail(
                rule::ACQUIRES_IN_TIME,
                format!("C{program}'s `acquire` retries until C{program} holds the lock again"),
                format!(
                    "C{program}'s `acquire` returned a lock that had already expired\nC{holder} has since \
                     acquired it with token {}. The reply that confirmed C{program}'s acquisition was \
                     delayed by more than a lease.",
                    token.0
                ),
            );
        }
    }

    /// Checks that `is_held` returns true for the current holder within one lease.
    pub fn check_knows(&mut self, holder: usize) {
        let begun = self.kv.servers.now();
        while !self.is_held(holder) {
            if self.kv.servers.now() - begun > self.lease() {
                self.history.involve(rule::HOLDER_KNOWS, holder);
                self.history.fail(
                    rule::HOLDER_KNOWS,
                    format!("C{holder}'s `is_held` returns true"),
                    format!(
                        "C{holder} holds the lock, but its `is_held` has returned false for {} s",
                        self.lease().as_secs_f64()
                    ),
                );
            }
            self.kv.servers.sleep(POLL);
        }
    }

    /// Checks that the key with the lock's name has a value while a client holds the lock.
    pub fn check_stored(&mut self, holder: usize) {
        let reading = self.begin(holder, Program::stored_value);
        let (value, name) = (self.wait(&reading), self.all[holder].name);
        self.kv.servers.context().expect(
            rule::STORED_UNDER_ITS_NAME,
            format_args!("the key {name:?} has a value"),
            !value.is_empty(),
            format_args!("the lock is not stored under its name\nC{holder} holds the lock {name:?}, but that key is empty"),
        );
    }

    /// Fails the run if a call is still blocked after a correct implementation would have returned, or if a holder has
    /// lost the lock for no reason.
    fn check_progress(&mut self) {
        self.all.iter().for_each(|program| program.nonblocking.check());
        let Some(fair) = self.kv.servers.fault_free_since() else { return };
        let recovers =
            if self.fault_free_since == Some(fair) { Duration::ZERO } else { STORE_RECOVERS_WITHIN };
        let [main, second] = self.settings.names;
        self.history.check_progress(fair + recovers, || self.describe_holder(second));
        if let Some(history) = &self.second_history {
            history.check_progress(fair + recovers, || self.describe_holder(main));
        }
    }

    /// The end of a report on the other lock, if a client holds the lock `name`; otherwise empty.
    fn describe_holder(&self, name: &str) -> String {
        let holds =
            |by: &&Program| by.name == name && by.history.activity(by.number) == Some(Activity::Holding);
        let describe =
            |by: &Program| format!(".\nC{} holds a different lock, whose `name` is {name:?}.", by.number);
        self.all.iter().find(holds).map(describe).unwrap_or_default()
    }
}

/// Client faults.
impl Programs<'_> {
    /// Suspends all threads of a client until [`Programs::resume`].
    pub fn pause(&mut self, program: usize) {
        self.all[program].pause();
    }

    /// Resumes a paused client.
    pub fn resume(&mut self, program: usize) {
        self.all[program].resume();
    }

    /// Crashes a client, which loses all its state.
    pub fn crash(&mut self, program: usize) {
        self.all[program].crash();
    }

    /// Calls `acquire` on a client, and crashes the client right after it sends its first request of this kind.
    pub fn crash_after_sending(&mut self, program: usize, kind: &'static str) {
        let (world, node) = (self.kv.servers.world().clone(), self.node(program));
        world.crash_at(node, Moment::Sent { leg: Leg::Request, kind }, 1, InFlight::Delivered);
        let doing = self.begin_acquire(program);
        while world.is_up(node) && !doing.is_over() {
            self.sleep(POLL);
        }
        world.forget_crashes(node);
        self.crash(program);
    }

    /// Restarts a crashed client.
    pub fn restart(&mut self, program: usize) {
        self.all[program].restart();
    }

    /// Disconnects a client from the store. It can still reach the resource.
    pub fn cut_off(&mut self, program: usize) {
        self.all[program].note("is disconnected from the store");
        self.kv.connect_client(self.clients[program], &[]);
        self.all[program].history.set_unreachable(program, true);
    }

    /// Reconnects a client to the store.
    pub fn reconnect(&mut self, program: usize) {
        let servers: Vec<usize> = (0..self.kv.servers.len()).collect();
        self.kv.connect_client(self.clients[program], &servers);
        self.all[program].note("is reconnected to the store");
        self.all[program].history.set_unreachable(program, false);
    }

    /// Makes a client's clock run `percent` per cent fast, or slow if negative.
    pub fn drift(&mut self, program: usize, percent: i64) {
        self.all[program].drift(percent);
    }

    /// The node on which a client runs, for use in network rules.
    pub fn node(&self, program: usize) -> NodeId {
        self.all[program].node
    }
}
