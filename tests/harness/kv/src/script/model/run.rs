//! Executes a plan: sends its requests to S0, and has the oracle judge the replies.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use harness_core::limits::{POLL_INTERVAL, SCRIPT_POLL};
use harness_core::{Task, rule};
use kv_types::WrongLeader;
use labrpc::Purpose;

use super::moves::{DiskImage, Fill};
use super::oracle::Oracle;
use super::plan::{self, Step};
use super::{FIRST_GROUP, Group, Model, Workload};
use crate::{Sent, ServiceScript};

/// Longer than it takes to commit and apply an entry.
pub(super) const APPLIED_WITHIN: Duration = Duration::from_millis(50);

/// Longer than a handler's usual timeout. Other tests report a handler that never gives up.
const GIVES_UP_WITHIN: Duration = Duration::from_secs(3);

/// How often a reply may be outdated before it counts as wrong.
const OUTDATED_MAX: usize = 2;

/// Long enough for a server to catch up. It also keeps a run cheap to shrink if S0 rejects a request for ever.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Each request with an unknown outcome multiplies the oracle's states.
const UNANSWERED_MAX: usize = 2;

pub(super) struct Run<'a, M: Model, W> {
    pub(super) script: &'a mut ServiceScript,
    pub(super) workload: W,
    pub(super) oracle: Oracle<M>,
    /// The group whose leader S0 is now.
    pub(super) group: Group,
    /// The disks of the other groups.
    pub(super) parked: BTreeMap<Group, DiskImage>,
    /// The disk of a group after a step's request; step 0 is the setup.
    pub(super) images: BTreeMap<(Group, usize), DiskImage>,
    /// The first of the large puts that have filled each group's log.
    pub(super) first_fillers: BTreeMap<Group, M::Request>,
    /// Each group's last fill.
    pub(super) fills: BTreeMap<Group, Fill>,
    /// For coverage: how the previous step has moved the state.
    pub(super) last_move: Option<String>,
    /// The request of each step.
    requests: BTreeMap<(Group, usize), M::Request>,
}

/// Runs the model-based test on a new script, whose snapshot limit is [`plan::limit_for`] its seed.
pub fn run_service_model<M: Model, W: Workload<M>>(script: &mut ServiceScript, workload: W) {
    let context = script.context.clone();
    let seed = context.world().seed();
    let steps = plan::draw(&workload, script.raft.random(), seed);
    let steps = plan::add_fills(steps, &workload, &mut context.world().stream(Purpose::Workload, 0), seed);
    script.raft.elect();
    let mut run = Run {
        script,
        workload,
        oracle: Oracle::new(),
        group: FIRST_GROUP,
        parked: BTreeMap::new(),
        images: BTreeMap::new(),
        first_fillers: BTreeMap::new(),
        fills: BTreeMap::new(),
        last_move: None,
        requests: BTreeMap::new(),
    };
    for request in run.workload.setup() {
        run.ask(&request);
    }
    run.images.insert((FIRST_GROUP, 0), run.disk_image());
    for (number, step) in (1..).zip(&steps) {
        if context.begin_step(number) {
            run.execute(number, step);
        }
    }
}

impl<M: Model, W: Workload<M>> Run<'_, M, W> {
    fn execute(&mut self, number: usize, step: &Step<W::Step>) {
        let last_move = self.last_move.take();
        match step {
            Step::Send(action) | Step::SendLate(action) | Step::SendAfterFill(action, _) => {
                let Some((group, request)) = self.workload.request(action, self.group, self.oracle.state())
                else {
                    return;
                };
                self.switch_to(group);
                if let Step::SendAfterFill(_, filler) = step {
                    self.fill_log(*filler, "other requests");
                }
                let is_late = matches!(step, Step::SendLate(_)) && self.oracle.unanswered() < UNANSWERED_MAX;
                self.deliver(&request, is_late);
                self.requests.insert((group, number), request);
                self.images.insert((group, number), self.disk_image());
            }
            Step::Duplicate(earlier) => {
                if let Some(request) = self.requests.get(&(self.group, *earlier)).cloned() {
                    self.deliver(&request, false);
                }
            }
            Step::Move(how) => self.move_state(*how),
            Step::Fill(filler) => self.fill_log(*filler, last_move.as_deref().unwrap_or("a migration step")),
            Step::Visit(group) => {
                if self.parked.contains_key(group) {
                    self.switch_to(*group);
                }
            }
        }
    }

    fn deliver(&mut self, request: &M::Request, is_late: bool) {
        let context = self.script.context.clone();
        if context.world().is_recording() {
            let is_repeated = self.requests.values().any(|earlier| earlier == request);
            self.describe(format_args!("{}{request:?}", if is_repeated { "again: " } else { "" }));
        }
        if context.is_probing() {
            for situation in self.oracle.state().situations(self.group, request) {
                context.probe(situation);
            }
        }
        if self.oracle.is_stale(self.group, request) {
            self.send_stale(request);
        } else if is_late {
            self.commit_late(request);
        } else {
            let reply = self.ask(request);
            self.describe(format_args!("S0 replies {reply:?}"));
        }
    }

    /// Sends a request that may get any reply, or none.
    pub(super) fn send_stale(&self, request: &M::Request) {
        let sent = self.send(request);
        self.script.raft.wait_until(APPLIED_WITHIN, SCRIPT_POLL, || sent.is_over());
    }

    /// Holds the peers' acknowledgements until the handler has given up. The client retries in a later step.
    fn commit_late(&mut self, request: &M::Request) {
        let raft = &self.script.raft;
        raft.hold_all_replies();
        let sent = self.send(request);
        raft.wait_until(GIVES_UP_WITHIN, POLL_INTERVAL, || sent.is_over());
        if sent.answer() == Some(Err(WrongLeader)) {
            self.describe("the peers' replies are held until S0 has replied WrongLeader");
            self.script
                .context
                .probe(format_args!("{} acknowledged after its handler gave up", M::kind_of(request)));
        } else {
            self.describe("the peers' replies are delayed, and the client misses S0's reply");
        }
        raft.release();
        raft.sleep(APPLIED_WITHIN);
        self.oracle.note_unanswered(self.group, request);
    }

    /// Retries `request` until S0 replies Ok, and fails the run unless the contract allows that reply.
    pub(super) fn ask(&mut self, request: &M::Request) -> M::Reply {
        let mut outdated = 0;
        loop {
            let (sent, reply) = self.script.retry(RETRY_INTERVAL, || self.send(request));
            let Err(allowed) = self.oracle.judge(self.group, request, &reply) else {
                self.workload.receive(request, &reply);
                return reply;
            };
            if !M::may_be_outdated(&reply) || outdated == OUTDATED_MAX {
                let allowed: Vec<String> = allowed.iter().map(|reply| format!("{reply:?}")).collect();
                self.script.fail_on_reply(
                    &sent,
                    rule::STATE_SURVIVES,
                    format_args!("the reply {}, after the steps below", allowed.join(" or ")),
                    format_args!("S0 replied {reply:?} to {request:?}"),
                );
            }
            outdated += 1;
            // A new leader catches up only once it commits an entry of its own term.
            if let Some(logged) = self.workload.catch_up(self.group, request) {
                self.script.retry(RETRY_INTERVAL, || self.send(&logged));
            }
            self.script.raft.sleep(RETRY_INTERVAL);
        }
    }

    fn send(&self, request: &M::Request) -> Sent<Result<M::Reply, WrongLeader>> {
        let text = format!("{request:?}");
        let request = request.clone();
        Task::spawn_polled(self.script.raft.world(), self.script.clients, "client", text, move || {
            M::call(&request)
        })
    }

    pub(super) fn describe(&self, action: impl Display) {
        self.script.context.describe_step(&action);
    }
}
