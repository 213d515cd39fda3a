//! Model-based tests: one real server, S0, runs against a model of its four peers.
//!
//! A cluster of identical servers produces few of the message sequences that Raft allows, and a script produces one.
//! The model draws them at random. Its peers are a majority, so whole terms can pass without S0.
//!
//! `plan.rs` draws the steps, and `peers.rs` is the model. The monitor checks S0's safety as in any cluster.
//! `follower.rs` and `leader.rs` execute the steps for S0's two roles, and check that it makes progress.
//! After the random plan, `races.rs` preempts S0 at every point of the short `episodes.rs`, while one of the
//! `rivals.rs` runs. `interruptions.rs` executes the steps that only they take.

mod episodes;
mod follower;
mod interruptions;
mod leader;
mod peers;
mod plan;
mod races;
mod rivals;

use std::cell::{Cell, RefCell};
use std::fmt::Display;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

use crate::handle::RaftHandle;
use harness_core::limits::ANSWER_WITHIN;
use harness_core::{Context, Deadline, Scope, Violation, node_of};
use labrpc::{
    Effect, Event, Handlers, Kinds, Leg, LinkRule, LinkRuleId, Links, Observer, Purpose, What, World, thread,
};
use parking_lot::Mutex;
use raft_types::{
    AppendEntriesArgs, Configuration, EntryId, InstallSnapshotArgs, RequestVoteArgs, SavedState, ServerId,
    Term,
};

use self::follower::Requests;
pub use self::peers::MODEL_SERVERS;
use self::peers::{Log, PEERS, Peers};
use self::plan::Step;
pub use self::races::{run_membership_races, run_read_races};
use crate::cluster::stub_service::{self, Services};
use crate::entry_id::{NO_ENTRY, last_log_entry};
use crate::monitor::Monitor;
use crate::own_requests::{OwnRequests, not_judged};
use crate::script::{S0, incarnation};
use crate::server::{Messages, Server};

/// The delay of the peers' requests. It is fixed, so that removing a step does not reorder the others.
const LATENCY: Duration = Duration::from_millis(1);

/// Long enough for several requests to overtake a thread, and far below any election timeout.
const STALL: Duration = Duration::from_millis(10);

/// Runs a model-based test with [`MODEL_SERVERS`] servers. The context's scope determines what S0 must support.
pub fn run_model(context: &Context) {
    let mut model = Model::in_empty_world(context, None);
    let plan = plan::draw(context.world().stream(Purpose::Faults, 0), context.scope());
    for (number, &step) in (1..).zip(&plan) {
        if context.begin_step(number) {
            model.execute(step);
        }
    }
    model.await_replies();
    // S0 may still be applying entries.
    thread::sleep(2 * STALL);
    model.enumerate_races(plan.len() + 1, &episodes::core());
}

struct Model {
    context: Context,
    monitor: Rc<Monitor>,
    server: Server,
    services: Rc<Services>,
    /// The simulator does not know this lock, so it is never held across a call that can switch threads.
    peers: Arc<Mutex<Peers>>,
    watcher: Rc<Watcher>,
    requests: Requests,
    /// S0's log if it has handled every request in order. It only aims requests; no check relies on it.
    estimate: Log,
    /// The most up-to-date entry that S0 has been sent or has created.
    newest: EntryId,
    /// The number of commands submitted to S0.
    commands: usize,
    /// The faults on S0's link to each peer. S0's own place has the one that holds votes.
    links: [Vec<LinkRuleId>; MODEL_SERVERS],
    /// True while the steps are part of a race, which has one description for all of them.
    is_racing: bool,
}

impl Model {
    /// Starts S0 and its peers in an empty simulation. `initial` is `None` if the membership is fixed.
    fn in_empty_world(context: &Context, initial: Option<Configuration>) -> Model {
        let monitor = Monitor::for_model(context, initial);
        context.observe(monitor.clone());
        context.nodes().add_to(context.world());
        Model::new(monitor)
    }

    fn new(monitor: Rc<Monitor>) -> Model {
        let context = &monitor.context().clone();
        let world = context.world();
        let peers = Arc::new(Mutex::new(Peers::default()));
        peers.lock().sends_hints = world.seed().is_multiple_of(2);
        // Only the stage that teaches the follower's commit rule charges for it.
        peers.lock().bounds_commit = context.scope() > Scope::Logs;
        peers.lock().is_reconfigurable = monitor.initial().is_some();
        let watcher = Rc::new(Watcher {
            monitor: Rc::downgrade(&monitor),
            peers: peers.clone(),
            own_log: Cell::default(),
            stall: Cell::default(),
            disks: RefCell::default(),
            own_requests: OwnRequests::default(),
        });
        monitor.observe_before(watcher.clone());
        PEERS.into_iter().for_each(|peer| start_peer(world, peer, &peers));
        let (links, effect) = (Links::To(node_of(S0)), Effect::Delay(exactly(LATENCY)));
        world.add_rule(LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Request), effect });
        let model = Model {
            context: context.clone(),
            server: Server::new(context, S0, monitor.initial()),
            monitor,
            services: Rc::new(Services::new(1)),
            peers,
            watcher,
            requests: Requests::default(),
            estimate: Log::default(),
            newest: NO_ENTRY,
            commands: 0,
            links: Default::default(),
            is_racing: false,
        };
        model.boot();
        model
    }

    fn execute(&mut self, step: Step) {
        match step {
            _ if step.scope() > self.context.scope() => {}
            Step::Elect(peer) => _ = self.elect(peer),
            Step::RequestVote { is_rival } => self.request_vote(is_rival),
            Step::SplitVote => self.split_vote(),
            Step::Append(count) => self.append(count),
            Step::Replicate(peer) => self.replicate(|other| other == peer),
            Step::Commit { without } => self.replicate(|other| other != without),
            Step::SendEntries { after, back, count, is_lost } => {
                self.send_entries(after, back, count, is_lost)
            }
            Step::SendSnapshot { back } => self.send_snapshot(back),
            Step::Repeat(age) => self.repeat(age),
            Step::AwaitReplies => {
                self.describe("the peers wait for S0's replies");
                self.await_replies();
            }
            Step::CatchUp => self.catch_up(),
            Step::Lead(commands) => self.submit(commands),
            Step::Submit => self.begin_start(),
            Step::Query => self.begin_query(),
            Step::BusyService(span) => self.services.keep_busy(span),
            Step::Link(peer, fault) => self.set_link(peer, fault),
            Step::Release(peer) => {
                self.describe(format_args!("the held messages between S0 and S{peer} arrive"));
                self.world().release(|message| [message.from.node, message.to].contains(&node_of(peer)));
            }
            Step::Idle => self.idle(),
            Step::Sleep(span) => {
                self.describe(format_args!("the test waits {} ms", span.as_millis()));
                thread::sleep(span);
            }
            Step::Stall(nth) => {
                self.describe("the thread that receives S0's next message may stall");
                self.watcher.stall.set(Some(nth));
            }
            Step::DiskDelay(delay) => {
                self.describe(format_args!("S0's saves now take {} ms", delay.as_millis()));
                self.world().set_disk_delay(node_of(S0), exactly(delay));
            }
            Step::Restart => self.restart(),
            Step::SnapshotEvery(interval) => {
                self.describe(format_args!("S0's service now takes snapshots at multiples of {interval}"));
                self.services.snapshot_every(interval, None);
            }
            Step::Contest(contest) => self.peers.lock().contest = contest,
            Step::InOwnTerm(kind) => self.send_in_own_term(kind),
            Step::HoldVotes => self.hold_votes(),
            Step::ReleaseVotes => self.release_votes(),
            Step::Read => self.begin_read(),
            Step::Change(peer, is_voter) => self.begin_change(peer, is_voter),
            Step::Configure(peer, is_voter) => self.configure(peer, is_voter),
        }
    }

    fn boot(&self) {
        let (world, services, monitor) = (self.world().clone(), self.services.clone(), self.monitor.clone());
        let serve = move |raft: &RaftHandle, messages, _| {
            stub_service::start(&world, &services, &monitor, incarnation(&world), raft, messages);
            Handlers::new()
        };
        if self.awaited(|| self.server.start(self.world(), serve)) == Messages::Custom {
            self.context.end_run(not_judged("uses its own messages"));
        }
    }

    fn restart(&mut self) {
        self.describe("S0 crashes and restarts");
        self.world().crash(node_of(S0));
        self.server.forget();
        self.requests.note_crash();
        // The requests in flight are lost.
        thread::sleep(2 * LATENCY);
        self.boot();
    }

    fn world(&self) -> &World {
        self.context.world()
    }

    fn deadline(&self, limit: Duration) -> Deadline {
        Deadline::new(self.world(), [node_of(S0)], limit)
    }

    fn describe(&self, action: impl Display) {
        if !self.is_racing {
            self.context.describe_step(&action);
        }
    }

    /// Waits for S0, and fails the run if it does not act.
    fn awaited<T>(&self, wait: impl FnOnce() -> Result<T, Violation>) -> T {
        let began = self.world().now();
        wait().unwrap_or_else(|violation| self.time_out(began, violation))
    }

    /// Ends the run, because the test has waited in vain since `began`.
    fn time_out(&self, began: Duration, violation: Violation) -> ! {
        self.context.end_run(self.watcher.own_requests.after_wait(began, violation))
    }

    /// Ends the run without a verdict if S0 may need a reply from its peers to start the election that a race has awaited
    /// since `began`. The race would otherwise pass without having taken place.
    fn check_can_stand(&self, began: Duration) {
        if let Some(excuse) = self.watcher.own_requests.excuse(began) {
            self.context.end_run(excuse);
        }
    }
}

/// Sees every event before the monitor does.
struct Watcher {
    monitor: Weak<Monitor>,
    peers: Arc<Mutex<Peers>>,
    /// The last term in which S0 was a candidate, and its last entry as candidate or leader of that term.
    own_log: Cell<(Term, EntryId)>,
    /// A pending [`Step::Stall`].
    stall: Cell<Option<u32>>,
    /// The peers' states, as far as the monitor has seen them.
    disks: RefCell<[SavedState; MODEL_SERVERS]>,
    own_requests: OwnRequests,
}

impl Observer for Watcher {
    fn observe(&self, event: &Event<'_>) {
        let Some(monitor) = self.monitor.upgrade() else { return };
        self.own_requests.observe(event);
        match event.what {
            What::Sent(message) => {
                let saves = std::mem::take(&mut self.peers.lock().saves);
                for (peer, term, kept, entries) in saves {
                    let disk = &mut self.disks.borrow_mut()[peer];
                    disk.current_term = term;
                    disk.log.splice(kept.., entries);
                    monitor.model_saved(peer, disk, kept);
                }
                let body = message.body.filter(|_| message.from.node == node_of(S0));
                if let Some(args) = body.and_then(|body| body.as_any().downcast_ref::<RequestVoteArgs>()) {
                    self.own_log.set(self.own_log.get().max((args.term, last_log_entry(args))));
                }
            }
            What::Delivered(message) if message.to == node_of(S0) => {
                if let Some(nth) = self.stall.take() {
                    monitor.context().world().stall_here(nth, STALL);
                }
            }
            _ => {}
        }
    }
}

fn start_peer(world: &World, id: ServerId, peers: &Arc<Mutex<Peers>>) {
    let (votes, appends, snapshots) = (peers.clone(), peers.clone(), peers.clone());
    let started = world.start(node_of(id), ANSWER_WITHIN, move || {
        Handlers::new()
            .with(move |args: RequestVoteArgs| votes.lock().request_vote(id, &args))
            .with(move |args: AppendEntriesArgs| appends.lock().append_entries(id, &args))
            .with(move |args: InstallSnapshotArgs| snapshots.lock().install_snapshot(id, &args))
    });
    assert_eq!(started, Ok(()), "a modelled peer starts immediately");
}

fn exactly(span: Duration) -> std::ops::Range<Duration> {
    span..span + Duration::from_nanos(1)
}
