//! The simulated thread that performs a scenario's steps.
//!
//! A step must not change earlier events, yet every operation of the tester takes virtual time. The tester therefore
//! does nothing for a step until it is due: later steps and the duration only determine when its current wait ends.

use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::{Context, node_of};
use harness_raft::Monitor;
use labraft::ServerId;
use labrpc::World;
use labrpc::channel::{self, Receiver};

use crate::actions::{perform, poll, reaches_majority};
use crate::events::{Armed, Events, Sites};
use crate::outcome::{Outcomes, Skip};
use crate::scenario::{Action, Point, Scenario, Step, Target, Trigger};
use crate::stalls::Stalls;
use crate::support::Support;
use crate::system::{self, System};

/// The interval between calls to `get_state`. They reveal changes that no message does, and detect a server that hangs.
const POLL: Duration = Duration::from_millis(50);

pub(crate) struct Tester {
    world: World,
    system: Box<dyn System>,
    support: Support,
    events: Rc<Events>,
    triggered: Receiver<Armed>,
    outcomes: Outcomes,
    next_poll: Duration,
    stalls: Rc<Stalls>,
    sites: Arc<Sites>,
    /// True once `finish` has fired.
    is_finished: bool,
    /// The leader at the last poll, if it could reach a majority.
    leader: Option<ServerId>,
    /// The total time with such a leader.
    leadership: Duration,
    /// The actions that wait until `leadership` reaches a value, with the indexes of their steps.
    waiting: Vec<(Duration, usize, Action)>,
}

impl Tester {
    pub(crate) fn start(
        context: &Context,
        scenario: &Scenario,
        support: Support,
        outcomes: Outcomes,
        sites: Arc<Sites>,
    ) -> Tester {
        context.world().enable_interception();
        let (sender, triggered) = channel::unbounded();
        let events = Rc::new(Events::new(context.world().clone(), scenario.servers, sender, sites.clone()));
        if sites.wanted.for_stalls
            || scenario.steps.iter().any(|step| matches!(step.action, Action::Stall(..)))
        {
            context.world().follow_functions();
        }
        let monitor = Monitor::install_for_safety(context);
        monitor.observe_after(events.clone());
        Tester {
            world: context.world().clone(),
            system: system::start(monitor, scenario),
            stalls: Stalls::new(context, outcomes.clone(), sites.clone()),
            support,
            events,
            triggered,
            outcomes,
            next_poll: Duration::ZERO,
            sites,
            is_finished: false,
            leader: None,
            leadership: Duration::ZERO,
            waiting: Vec::new(),
        }
    }

    pub(crate) fn run(&mut self, scenario: &Scenario) {
        let mut steps: Vec<(usize, &Step)> = scenario.steps.iter().enumerate().collect();
        steps.retain(|(_, step)| step.at < scenario.duration);
        steps.sort_by_key(|(_, step)| step.at);
        for (index, step) in steps {
            self.advance_to(step.at);
            self.begin(index, step.trigger, &step.action);
        }
        self.advance_to(scenario.duration);
        // A cluster that has lost its leader for good must not escape the check.
        if let Some(&(_, index, _)) = self.waiting.iter().find(|(.., action)| *action == Action::Finish) {
            self.begin(index, None, &Action::Finish);
        }
        if self.is_finished {
            self.system.check_progress();
        }
        self.system.check_at_end();
    }

    /// Polls the servers and fires triggered actions until `end`.
    fn advance_to(&mut self, end: Duration) {
        while self.world.now() < end && !self.is_finished {
            let now = self.world.now();
            if self.next_poll <= now {
                self.system.check_so_far();
                self.track_leadership();
                while self.next_poll <= self.world.now() {
                    self.next_poll += POLL;
                }
            } else if let Ok(armed) = self.triggered.recv_timeout(self.next_poll.min(end) - now) {
                self.fire_triggered(&armed);
            }
        }
    }

    /// Polls the servers, and fires the actions that have waited for enough leadership.
    fn track_leadership(&mut self) {
        let leader =
            poll(self.system.cluster()).filter(|&leader| reaches_majority(self.system.cluster(), leader));
        if mem::replace(&mut self.leader, leader) == leader && leader.is_some() {
            self.leadership += POLL;
        }
        if self.leadership >= self.sites.wanted.until {
            self.sites.close();
        }
        let due: Vec<_> = self.waiting.extract_if(.., |(due, ..)| *due <= self.leadership).collect();
        for (_, index, action) in due {
            self.begin(index, None, &action);
        }
    }

    /// Fires, arms or skips a step that is due.
    fn begin(&mut self, index: usize, trigger: Option<Trigger>, action: &Action) {
        let point = match trigger {
            _ if self.is_finished => return,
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
        let leader = match (action, point) {
            // Polling would add unlocks, which the search could not have counted.
            (Action::Stall(Target::Server(_), ..), None) => None,
            _ => self.settle(),
        };
        let servers = self.system.cluster().len();
        let find = |target: Target| target.number(servers).or(leader);
        let resolved = action.resolve(find).ok_or(Skip::NoLeader)?;
        let named = action.targets().into_iter().filter_map(find);
        self.outcomes.lock()[index].nodes = named.clone().map(|number| node_of(number).0).collect();
        self.outcomes.lock()[index].servers = named.filter(|&number| number < servers).collect();
        if action.targets().contains(&Target::Leader) || matches!(point, Some((Target::Leader, _))) {
            self.outcomes.lock()[index].leader = leader;
        }
        match point {
            None => self.fire(index, &resolved),
            Some(_) if self.is_finished => {}
            Some((server, point)) => {
                let server = find(server).ok_or(Skip::NoLeader)?;
                let skip = if point == Point::AfterSend { Skip::DidNotSend } else { Skip::DidNotSave };
                self.note(index, Err(skip(server)));
                self.events.arm(Armed { step: index, server, point, action: resolved });
            }
        }
        Ok(())
    }

    /// Lets a step see the immediate effects of earlier ones, such as the messages that a command causes. Returns the
    /// leader.
    fn settle(&mut self) -> Option<ServerId> {
        self.world.wait_until_idle();
        while let Ok(armed) = self.triggered.try_recv() {
            self.fire_triggered(&armed);
            self.world.wait_until_idle();
        }
        poll(self.system.cluster())
    }

    fn fire_triggered(&mut self, armed: &Armed) {
        if armed.action == Action::Crash(armed.server) {
            // The server has already crashed, at the point itself.
            return self.note(armed.step, Ok(self.world.now()));
        }
        self.world.wait_until_idle();
        self.fire(armed.step, &armed.action);
    }

    fn fire(&mut self, index: usize, action: &Action<ServerId>) {
        if self.is_finished {
            return self.note(index, Err(Skip::RunEnded));
        }
        if *action == Action::Finish {
            let cluster = self.system.cluster();
            if !self.support.restart && (0..cluster.len()).any(|server| !cluster.is_up(server)) {
                return self.note(index, Err(Skip::NeedsPersistence));
            }
            self.is_finished = true;
            self.sites.close();
        }
        // Noted first, because the action may end the run.
        self.note(index, Ok(self.world.now()));
        let mut outcome = self.outcomes.lock()[index].clone();
        if let Err(reason) =
            perform(&mut *self.system, &self.events, &self.stalls, index, action, &mut outcome)
        {
            outcome.set(Err(reason));
        }
        self.outcomes.lock()[index] = outcome;
    }

    fn note(&self, index: usize, fired: Result<Duration, Skip>) {
        self.outcomes.lock()[index].set(fired);
    }
}
