//! Runs one real service replica, S0, on top of a Raft instance with scripted peers.
//!
//! The script also simulates the clients. They talk only to S0 and choose their own sequence numbers, so a script can
//! send duplicate or delayed requests.

use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use crate::handles::MakeService;
use harness_core::limits::{
    ANSWER_WITHIN, LET_GO_WITHIN, OPERATION_WITHIN, POLL_INTERVAL, REFUSAL_WITHIN, SCRIPT_POLL,
};
use harness_core::{Context, Task, node_of, rule};
use harness_raft::{Script, heartbeat, snapshot};
use kv_types::WrongLeader;
use labrpc::{Disk, Handlers, NodeId, Peer, Request};
use raft_types::{Bytes, InstallSnapshotArgs, SavedState, Storage, Term};

use super::gate::Gate;
use super::requests::{number_of, put_of};

/// The retry interval of a scripted client.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The student's service on S0, with scripted peers and clients.
pub struct ServiceScript {
    /// S0's Raft instance and its peers.
    pub raft: Script,
    pub(super) context: Context,
    /// The node that all scripted clients share.
    pub(super) clients: NodeId,
    /// The log size at which S0 takes a snapshot. A change takes effect at the next restart.
    pub limit: Rc<Cell<Option<usize>>>,
    /// The gate between Raft and the service on S0. Set once a script calls `hold_service`.
    pub(super) gate: Rc<RefCell<Option<Gate>>>,
}

/// A request that was sent once, labelled with its text. The call may return without a reply.
pub type Sent<T> = Task<Option<T>, String>;

impl ServiceScript {
    /// Starts S0, the service on top of it, and its scripted peers.
    pub fn new(context: &Context, make: MakeService, limit: Option<usize>) -> ServiceScript {
        let limit = Rc::new(Cell::new(limit));
        let gate: Rc<RefCell<Option<Gate>>> = Rc::default();
        let (of_start, before, told) = (limit.clone(), gate.clone(), context.world().clone());
        let (run, first_limit) = (context.clone(), limit.get());
        let above = Rc::new(move |raft: &_, applied, persister| {
            if of_start.get() != first_limit {
                run.note_setup(|| match of_start.get() {
                    None => "S0 was restarted without a snapshot limit".into(),
                    Some(limit) => format!("S0 was restarted with a snapshot limit of {limit} bytes"),
                });
            }
            let applied = match &*before.borrow() {
                Some(gate) => gate.behind(&told, applied),
                None => applied,
            };
            harness_raft::record_deliveries(&told, node_of(0), &applied);
            make(raft, applied, persister, of_start.get())
        });
        context.decode_requests(crate::decoder::decode);
        let raft = Script::new(context, Some(above));
        if number_of(1) != 1 {
            context.note_setup(|| format!("sequence numbers begin at {}, like your client's", number_of(1)));
        }
        let clients = raft.world().add_node("clients");
        let started = raft.world().start(clients, ANSWER_WITHIN, Handlers::new);
        assert_eq!(started, Ok(()), "a node without a server starts immediately");
        ServiceScript { raft, context: context.clone(), clients, limit, gate }
    }

    /// Notes that the run has reached `situation`: see [`Context::probe`].
    pub fn probe(&self, situation: &str) {
        self.context.probe(situation);
    }

    /// Sends `args` to S0 once, without waiting.
    pub fn send<R: Request + Clone + Debug>(&self, args: &R) -> Sent<R::Reply> {
        let (args, text) = (args.clone(), format!("{args:?}"));
        Task::spawn_polled(self.raft.world(), self.clients, "client", text, move || {
            Peer::simulated(node_of(0)).call(&args)
        })
    }

    /// Retries `args` until S0 replies Ok, and returns the value. Fails the run if that takes longer than an election
    /// and a few attempts.
    pub fn ask<T: Clone + 'static, R>(&self, args: &R) -> T
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
    {
        self.retry(RETRY_INTERVAL, || self.send(args)).1
    }

    /// Like [`ServiceScript::ask`], for any way to send a request. Also returns the attempt that succeeded.
    pub(super) fn retry<T: Clone>(
        &self,
        interval: Duration,
        send: impl Fn() -> Sent<Result<T, WrongLeader>>,
    ) -> (Sent<Result<T, WrongLeader>>, T) {
        let began = self.raft.now();
        let deadline = self.raft.deadline(OPERATION_WITHIN);
        let mut refusals = 0;
        loop {
            let sent = send();
            deadline.wait_until(SCRIPT_POLL, || sent.is_over());
            match sent.answer() {
                Some(Ok(value)) => return (sent, value),
                Some(Err(WrongLeader)) => refusals += 1,
                None => {}
            }
            if deadline.has_passed() {
                let call = &sent.call;
                self.raft.note_wait(began);
                self.raft.fail(
                    rule::LEADER_ANSWERS,
                    format_args!("S0, which was elected and can reach its peers, executes {call}"),
                    format_args!(
                        "S0 has not replied Ok to {call} after {} s; it replied WrongLeader \
                         {refusals} times",
                        OPERATION_WITHIN.as_secs()
                    ),
                );
            }
            self.raft.sleep(interval);
        }
    }

    /// Waits for S0's reply and returns it. Fails the run if S0 keeps the client waiting even though S0 cannot
    /// execute the operation; `why` gives the reason.
    pub fn wait_let_go<T: Clone>(&self, sent: &Sent<T>, why: &str) -> T {
        self.raft.wait_until(LET_GO_WITHIN, POLL_INTERVAL, || sent.is_over());
        sent.answer().unwrap_or_else(|| {
            self.raft.fail(
                rule::HANDLER_LETS_GO,
                "S0 replies WrongLeader, so that the client can try another server",
                format_args!(
                    "S0 has not replied to {} after {} s, although {why}",
                    sent.call,
                    LET_GO_WITHIN.as_secs()
                ),
            )
        })
    }

    /// Checks that S0, which is not the leader, replies to `args` without waiting for a timeout.
    pub fn check_refuses_at_once<R: Request + Clone + Debug>(&self, args: &R) {
        let sent = self.send(args);
        self.raft.expect(
            rule::REFUSES_AT_ONCE,
            "S0 replies WrongLeader as soon as `start` has failed",
            self.raft.wait_until(REFUSAL_WITHIN, SCRIPT_POLL, || sent.is_over()),
            format_args!(
                "S0 is not the leader, but has not replied to {} after {} ms",
                sent.call,
                REFUSAL_WITHIN.as_millis()
            ),
        );
    }

    /// Blocks S0's apply channel, starting with S0's next restart: Raft commits entries, but the service receives
    /// none.
    pub fn hold_service(&self) {
        self.gate.borrow_mut().get_or_insert_default().close();
    }

    /// Unblocks S0's apply channel.
    pub fn release_service(&self) {
        self.gate.borrow().iter().for_each(Gate::open);
    }

    /// Writes as `client` until S0 takes a snapshot that covers all earlier writes. The limit must be 1,000 bytes.
    pub fn make_snapshot(&self, client: u64) {
        /// These writes add up to more than eight times the limit.
        const WRITES: u64 = 50;
        let (value, mut saved) = ("x".repeat(200), self.raft.disk());
        let end = saved.last_included.index + saved.log.len();
        for number in 1..=WRITES {
            self.ask(&put_of(client, number, "busy", &value));
            saved = self.raft.disk();
            if saved.last_included.index > end && !self.raft.disk_snapshot().is_empty() {
                return;
            }
        }
        self.fail_without_snapshot(WRITES as usize, end, &saved);
    }

    /// Checks that requests which change nothing do not make the log grow without bound. `request` builds one from a
    /// sequence number and a long key, and `what` names them. The limit must be 1,000 bytes.
    pub fn check_log_stays_short<T: Clone + 'static, R>(&self, what: &str, request: impl Fn(u64, &str) -> R)
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
    {
        let key = long_key();
        self.fill_log(what, |number| _ = self.ask(&request(number, &key)));
    }

    /// Like [`ServiceScript::check_log_stays_short`], for duplicates of a request whose client has moved on. A server
    /// may log those even if it answers the latest request from the session, and it need not reply.
    pub fn check_log_stays_short_with_old<T: Clone + 'static, R>(&self, request: impl Fn(u64, &str) -> R)
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
    {
        let key = long_key();
        let old = request(1, &key);
        self.ask(&old);
        self.ask(&request(2, &key));
        self.fill_log("old duplicates", |_| {
            let late = self.send(&old);
            self.raft.wait_until(Duration::from_secs(2), SCRIPT_POLL, || late.is_over());
        });
    }

    /// Calls `send` with sequence numbers from 1, and checks that the log stays short.
    fn fill_log(&self, what: &str, send: impl Fn(u64)) {
        /// With [`long_key`], the requests add up to more than eight times the limit.
        const REQUESTS: u64 = 20;
        self.context.probe(format_args!("log filled by {what}"));
        for number in 1..=REQUESTS {
            send(number);
        }
        self.check_log_is_short(&format!("{REQUESTS} {what}, which change no value"));
    }

    /// Checks that the log shrinks to eight times a limit of 1,000 bytes. `after` describes what has filled it.
    pub(super) fn check_log_is_short(&self, after: &str) {
        self.raft.expect(
            rule::SNAPSHOT_AT_LIMIT,
            "S0 takes a snapshot once `log_bytes()` reaches `limit`, 1,000 bytes, whatever its entries do",
            self.raft.wait_until(Duration::from_secs(2), POLL_INTERVAL, || self.log_bytes() <= 8_000),
            format_args!(
                "log size too large: S0 has {} bytes of log on disk after {after}",
                self.log_bytes()
            ),
        );
    }

    /// The size of the log on S0's disk, in bytes.
    pub fn log_bytes(&self) -> usize {
        Storage::new(Disk::simulated(node_of(0))).log_bytes()
    }

    /// Restarts S0 and elects it again.
    pub fn restart_as_leader(&mut self) {
        let (term, _) = self.raft.get_state();
        self.raft.restart();
        self.raft.elect_after(term);
    }

    /// Replaces S0 with an empty server that receives its snapshot and is elected. Returns the new term. Only the student's
    /// service knows its snapshot format, so a test cannot make one up.
    pub fn install_own_snapshot(&mut self) -> Term {
        let term = self.raft.get_state().0 + 10;
        self.raft.crash();
        let last = self.raft.disk().last_included;
        let args = InstallSnapshotArgs { snapshot: self.raft.disk_snapshot(), ..snapshot(term, 1, last) };
        self.replace();
        self.raft.append_entries(1, heartbeat(term, 1));
        self.raft.install_snapshot(1, args);
        self.raft.elect_after(term)
    }

    /// Replaces S0 with a new server that has an empty disk.
    pub fn replace(&self) {
        self.raft.crash();
        Storage::new(Disk::simulated(node_of(0))).write(SavedState::default().view(), Some(Bytes::from([])));
        self.raft.restart();
    }
}

/// A key with which a few requests fill a log.
fn long_key() -> String {
    "k".repeat(500)
}
