//! Executes a scenario.
//!
//! A step must not change earlier events, yet every operation of the tester takes virtual time. The tester therefore
//! does nothing for a step until it is due: later steps and the duration only determine when its current wait ends.

use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use harness_core::Context;
use harness_core::runner::{Finished, Standalone};
use harness_raft::{Cluster, DECODER, Monitor};
use labraft::ServerId;
use labrpc::channel::{self, Receiver};
use labrpc::{Config, Effect, Fatal, Kinds, LinkRule, Links, Recording, World};
use labtrace::{TraceFile, Verdict};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::actions::{perform, poll, reaches_majority};
use crate::events::{Armed, Events, Site, Sites};
use crate::outcome::{Outcome, Skip};
use crate::scenario::{Action, Point, Scenario, Step, Target, Trigger};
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
    /// The same run with results of its own, which supplies the watched variables.
    twin: Option<Standalone>,
    outcomes: Outcomes,
    sites: Sites,
    reached_bound: Arc<AtomicBool>,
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
    /// The messages and saves, with their times.
    pub sites: Vec<(Duration, Site)>,
    /// True if the run ended at [`Bounds::end`].
    pub(crate) reached_bound: bool,
}

/// Shortens a run without changing its events. Both times are as in [`Trigger::Leadership`].
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Bounds {
    /// Later sites are not reported.
    pub(crate) sites: Duration,
    /// The run ends here.
    pub(crate) end: Duration,
}

impl Bounds {
    pub(crate) const NONE: Bounds = Bounds { sites: Duration::MAX, end: Duration::MAX };
}

/// Shared, because the tester does not return from a run that fails.
type Outcomes = Arc<Mutex<Vec<Outcome>>>;

impl Runner {
    /// Prepares a run, which reports will call `name`.
    pub fn new(name: &str, scenario: &Scenario, support: Support, record: Recording) -> Runner {
        let runner = || Runner::bounded(name, scenario, support, record, Bounds::NONE);
        Runner { twin: Some(runner().run), ..runner() }
    }

    pub(crate) fn bounded(
        name: &str,
        scenario: &Scenario,
        support: Support,
        record: Recording,
        bounds: Bounds,
    ) -> Runner {
        let config =
            Config { label: name.into(), record, step_limit: STEP_LIMIT, ..Config::new(scenario.seed) };
        let outcomes = Arc::new(Mutex::new(vec![Outcome::pending(); scenario.steps.len()]));
        let sites = Sites::default();
        let reached_bound = Arc::new(AtomicBool::new(false));
        let run = Standalone::new(config, scenario.servers, support.scope(scenario), &DECODER, {
            let (scenario, outcomes, sites) = (scenario.clone(), outcomes.clone(), sites.clone());
            let reached_bound = reached_bound.clone();
            move |context| {
                remove_randomness(context.world(), scenario.latency);
                let mut tester = Tester::start(context, support, bounds, outcomes.clone(), sites.clone());
                tester.run(&scenario);
                reached_bound.store(tester.leadership >= bounds.end, Ordering::Relaxed);
            }
        });
        Runner { run, twin: None, outcomes, sites, reached_bound }
    }

    /// Runs the scenario.
    pub fn run(self) -> Execution {
        self.execution(self.twin.as_ref().map_or_else(|| self.run.run(), |twin| self.run.run_watched(twin)))
    }

    /// The result of a run that cannot return. Call this on a clone, from the hook of [`labrpc::on_fatal`].
    pub fn after_fatal(&self, fatal: &Fatal) -> Execution {
        self.execution(self.run.after_fatal(fatal))
    }

    fn execution(&self, Finished { hash, failure, trace, .. }: Finished) -> Execution {
        let (outcomes, sites) = (self.outcomes.lock().clone(), mem::take(&mut *self.sites.lock()));
        Execution {
            hash,
            failure,
            trace,
            outcomes,
            sites,
            reached_bound: self.reached_bound.load(Ordering::Relaxed),
        }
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
    bounds: Bounds,
    /// The leader at the last poll, if it could reach a majority.
    leader: Option<ServerId>,
    /// The total time with such a leader.
    leadership: Duration,
    /// The actions that wait until `leadership` reaches a value, with the indexes of their steps.
    waiting: Vec<(Duration, usize, Action)>,
}

impl Tester {
    fn start(
        context: &Context,
        support: Support,
        bounds: Bounds,
        outcomes: Outcomes,
        sites: Sites,
    ) -> Tester {
        context.world().enable_interception();
        let (sender, triggered) = channel::unbounded();
        let events = Rc::new(Events::new(context.world().clone(), sender, sites));
        let monitor = Monitor::install_for_safety(context);
        monitor.observe_after(events.clone());
        let cluster = Cluster::new(monitor, None, None);
        Tester {
            cluster,
            support,
            events,
            triggered,
            outcomes,
            next_poll: Duration::ZERO,
            bounds,
            leader: None,
            leadership: Duration::ZERO,
            waiting: Vec::new(),
        }
    }

    fn run(&mut self, scenario: &Scenario) {
        self.cluster.snapshot_every(scenario.snapshots);
        let mut steps: Vec<(usize, &Step)> = scenario.steps.iter().enumerate().collect();
        steps.retain(|(_, step)| step.at < scenario.duration);
        steps.sort_by_key(|(_, step)| step.at);
        for (index, step) in steps {
            self.advance_to(step.at);
            self.begin(index, step.trigger, &step.action);
        }
        self.advance_to(scenario.duration);
    }

    /// Polls the servers and fires triggered actions until `end`.
    fn advance_to(&mut self, end: Duration) {
        while self.cluster.now() < end && self.leadership < self.bounds.end {
            let now = self.cluster.now();
            if self.next_poll <= now {
                self.track_leadership();
                while self.next_poll <= self.cluster.now() {
                    self.next_poll += POLL;
                }
            } else if let Ok(armed) = self.triggered.recv_timeout(self.next_poll.min(end) - now) {
                self.fire_triggered(&armed);
            }
        }
    }

    /// Polls the servers, and fires the actions that have waited for enough leadership.
    fn track_leadership(&mut self) {
        let leader = poll(&mut self.cluster).filter(|&leader| reaches_majority(&mut self.cluster, leader));
        if mem::replace(&mut self.leader, leader) == leader && leader.is_some() {
            self.leadership += POLL;
        }
        if self.leadership >= self.bounds.sites {
            self.events.ignore_further_sites();
        }
        let due: Vec<_> = self.waiting.extract_if(.., |(due, ..)| *due <= self.leadership).collect();
        for (_, index, action) in due {
            self.begin(index, None, &action);
        }
    }

    /// Fires, arms or skips a step that is due.
    fn begin(&mut self, index: usize, trigger: Option<Trigger>, action: &Action) {
        let point = match trigger {
            None => None,
            Some(Trigger::Server(server, point)) => Some((server, point)),
            Some(Trigger::Leadership(span)) => {
                return self.waiting.push((self.leadership + span, index, action.clone()));
            }
        };
        if let Err(reason) = self.fire_or_arm(index, point, action) {
            self.note(index, Err(reason));
        }
    }

    fn fire_or_arm(
        &mut self,
        index: usize,
        point: Option<(Target, Point)>,
        action: &Action,
    ) -> Result<(), Skip> {
        self.support.check(action)?;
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
        let resolved = action.resolve(find).ok_or(Skip::NoLeader)?;
        self.outcomes.lock()[index].servers = action.targets().into_iter().filter_map(find).collect();
        if action.targets().contains(&Target::Leader) || matches!(point, Some((Target::Leader, _))) {
            self.outcomes.lock()[index].leader = leader;
        }
        match point {
            None => self.fire(index, &resolved),
            Some((server, point)) => {
                let server = find(server).ok_or(Skip::NoLeader)?;
                let skip = if point == Point::AfterSend { Skip::DidNotSend } else { Skip::DidNotSave };
                self.note(index, Err(skip(server)));
                self.events.arm(Armed { step: index, server, point, action: resolved });
            }
        }
        Ok(())
    }

    fn fire_triggered(&mut self, armed: &Armed) {
        if armed.action == Action::Crash(armed.server) {
            // The server has already crashed, at the point itself.
            return self.note(armed.step, Ok(self.cluster.now()));
        }
        self.cluster.world().wait_until_idle();
        self.fire(armed.step, &armed.action);
    }

    fn fire(&mut self, index: usize, action: &Action<ServerId>) {
        // Noted first, because the action may end the run.
        self.note(index, Ok(self.cluster.now()));
        let mut outcome = self.outcomes.lock()[index].clone();
        if let Err(reason) = perform(&mut self.cluster, &self.events, action, &mut outcome) {
            outcome.set(Err(reason));
        }
        self.outcomes.lock()[index] = outcome;
    }

    fn note(&self, index: usize, fired: Result<Duration, Skip>) {
        self.outcomes.lock()[index].set(fired);
    }
}
