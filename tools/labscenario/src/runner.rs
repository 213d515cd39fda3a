//! Executes a scenario.
//!
//! A step must not change earlier events, yet every operation of the tester takes virtual time. The tester therefore
//! does nothing for a step until it is due: later steps and the duration only determine when its current wait ends.

use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::Context;
use harness_core::runner::{Finished, Standalone};
use harness_raft::{Cluster, DECODER, Monitor};
use labraft::ServerId;
use labrpc::channel::{self, Receiver};
use labrpc::{Config, Effect, Fatal, Kinds, LinkRule, Links, Recording, World};
use labtrace::{TraceFile, Verdict};
use parking_lot::Mutex;

use crate::actions::{perform, poll};
use crate::events::{Armed, Events, Site, Sites};
use crate::scenario::{Action, Scenario, Step, Target};
use crate::support::Support;

/// The interval between calls to `get_state`. They reveal changes that no message does, and detect a server that hangs.
const POLL: Duration = Duration::from_millis(50);

/// How long a call takes to return after its request or reply was lost.
const CALL_TIMEOUT: Duration = Duration::from_millis(500);

/// Ends a livelock within seconds.
const STEP_LIMIT: u64 = 30_000_000;

/// Runs one scenario. A process can run any number of them.
#[derive(Clone)]
pub struct Runner {
    run: Standalone,
    outcomes: Outcomes,
    sites: Sites,
}

/// The result of a scenario.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Execution {
    /// The trace hash, which does not depend on recording.
    pub hash: u64,
    /// The failure that ended the run, if any.
    pub failure: Option<Verdict>,
    /// The trace, if the run was recorded.
    pub trace: Option<TraceFile>,
    /// The outcome of each of the scenario's steps.
    pub outcomes: Vec<Outcome>,
    /// Every message and save, with its time.
    pub sites: Vec<(Duration, Site)>,
}

/// What became of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outcome {
    /// When its action fired, or why it was skipped.
    pub fired: Result<Duration, String>,
    /// The servers that its action names; empty if they were never resolved.
    pub servers: Vec<ServerId>,
}

/// Shared, because the tester does not return from a run that fails.
type Outcomes = Arc<Mutex<Vec<Outcome>>>;

impl Runner {
    /// Prepares a run, which reports will call `name`.
    pub fn new(name: &str, scenario: &Scenario, support: Support, record: Recording) -> Runner {
        let config =
            Config { label: name.into(), record, step_limit: STEP_LIMIT, ..Config::new(scenario.seed) };
        let pending = Outcome { fired: Err("the run ended first".into()), servers: Vec::new() };
        let (outcomes, sites) = (Arc::new(Mutex::new(vec![pending; scenario.steps.len()])), Sites::default());
        let run = Standalone::new(config, scenario.servers, support.scope(), &DECODER, {
            let (scenario, outcomes, sites) = (scenario.clone(), outcomes.clone(), sites.clone());
            move |context| {
                remove_randomness(context.world(), scenario.latency);
                Tester::start(context, support, outcomes.clone(), sites.clone()).run(&scenario);
            }
        });
        Runner { run, outcomes, sites }
    }

    /// Runs the scenario.
    pub fn run(self) -> Execution {
        self.execution(self.run.run())
    }

    /// The result of a run that cannot return. Call this on a clone, from the hook of [`labrpc::on_fatal`].
    pub fn after_fatal(&self, fatal: &Fatal) -> Execution {
        self.execution(self.run.after_fatal(fatal))
    }

    fn execution(&self, Finished { hash, failure, trace, .. }: Finished) -> Execution {
        let (outcomes, sites) = (self.outcomes.lock().clone(), mem::take(&mut *self.sites.lock()));
        Execution { hash, failure, trace, outcomes, sites }
    }
}

/// Leaves only the servers' own random numbers, so that one action does not reshuffle the rest of the run.
fn remove_randomness(world: &World, latency: Duration) {
    let effect = Effect::Delay(latency..latency);
    world.add_rule(LinkRule { links: Links::All, kinds: Kinds::All, leg: None, effect });
    world.set_unreachable(CALL_TIMEOUT..CALL_TIMEOUT);
    world.schedule_fifo();
}

/// The state of the thread that performs the steps.
struct Tester {
    cluster: Cluster,
    support: Support,
    events: Rc<Events>,
    triggered: Receiver<Armed>,
    outcomes: Outcomes,
    next_poll: Duration,
}

impl Tester {
    fn start(context: &Context, support: Support, outcomes: Outcomes, sites: Sites) -> Tester {
        context.world().enable_interception();
        let (sender, triggered) = channel::unbounded();
        let events = Rc::new(Events::new(context.world().clone(), sender, sites));
        let monitor = Monitor::install_for_safety(context);
        monitor.observe_after(events.clone());
        let cluster = Cluster::new(monitor, None, None);
        Tester { cluster, support, events, triggered, outcomes, next_poll: Duration::ZERO }
    }

    fn run(&mut self, scenario: &Scenario) {
        let mut steps: Vec<(usize, &Step)> = scenario.steps.iter().enumerate().collect();
        steps.retain(|(_, step)| step.at < scenario.duration);
        steps.sort_by_key(|(_, step)| step.at);
        for (index, step) in steps {
            self.advance_to(step.at);
            if let Err(reason) = self.begin(index, step) {
                self.note(index, Err(reason.into()));
            }
        }
        self.advance_to(scenario.duration);
    }

    /// Polls the servers and fires triggered actions until `end`.
    fn advance_to(&mut self, end: Duration) {
        while self.cluster.now() < end {
            let now = self.cluster.now();
            if self.next_poll <= now {
                poll(&mut self.cluster);
                while self.next_poll <= self.cluster.now() {
                    self.next_poll += POLL;
                }
            } else if let Ok(armed) = self.triggered.recv_timeout(self.next_poll.min(end) - now) {
                self.fire_triggered(&armed);
            }
        }
    }

    /// Fires or arms a step that is due, or returns the reason for skipping it.
    fn begin(&mut self, index: usize, step: &Step) -> Result<(), &'static str> {
        const NO_LEADER: &str = "there is no leader";
        self.support.check(&step.action)?;
        // The step must see the immediate effects of earlier ones, such as the messages that a command causes.
        self.cluster.world().wait_until_idle();
        while let Ok(armed) = self.triggered.try_recv() {
            self.fire_triggered(&armed);
            self.cluster.world().wait_until_idle();
        }
        let leader = poll(&mut self.cluster);
        let find = |target| match target {
            Target::Server(server) => Some(server),
            Target::Leader => leader,
        };
        let action = step.action.resolve(find).ok_or(NO_LEADER)?;
        self.outcomes.lock()[index].servers = step.action.targets().into_iter().filter_map(find).collect();
        match step.after_save {
            None => self.fire(index, &action),
            Some(saver) => {
                let saver = find(saver).ok_or(NO_LEADER)?;
                self.note(index, Err(format!("S{saver} did not save")));
                self.events.arm(Armed { step: index, saver, action });
            }
        }
        Ok(())
    }

    fn fire_triggered(&mut self, armed: &Armed) {
        if armed.action == Action::Crash(armed.saver) {
            // The server has already crashed, inside its save.
            return self.note(armed.step, Ok(self.cluster.now()));
        }
        self.cluster.world().wait_until_idle();
        self.fire(armed.step, &armed.action);
    }

    fn fire(&mut self, index: usize, action: &Action<ServerId>) {
        // Noted first, because the action may end the run.
        self.note(index, Ok(self.cluster.now()));
        if let Err(reason) = perform(&mut self.cluster, &self.events, action) {
            self.note(index, Err(reason));
        }
    }

    fn note(&self, index: usize, fired: Result<Duration, String>) {
        self.outcomes.lock()[index].fired = fired;
    }
}
