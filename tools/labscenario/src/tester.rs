//! The simulated thread that performs a scenario's steps.
//!
//! A step must not change earlier events, yet every operation of the tester takes virtual time. The tester therefore
//! does nothing for a step until it is due: later steps and the duration only determine when its current wait ends.

use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::{Context, node_of};
use labgrading::scenario::System;
use labrpc::World;
use labrpc::channel::{self, Receiver};

use crate::actions::Injector;
use crate::events::{Armed, Awaited, Events, Sites};
use crate::nodes::{Layout, Target};
use crate::outcome::{Outcomes, Skip};
use crate::scenario::{Action, Point, Scenario, Step, Trigger};
use crate::stalls::Stalls;
use crate::support::Support;
use crate::system::poll;
use crate::{lasting_cuts, systems};

/// The interval between calls to `get_state`. They reveal changes that no message does, and detect a server that hangs.
const POLL: Duration = Duration::from_millis(50);

pub(crate) struct Tester {
    world: World,
    layout: Layout,
    injector: Injector,
    support: Support,
    triggered: Receiver<Armed>,
    outcomes: Outcomes,
    next_poll: Duration,
    sites: Arc<Sites>,
    context: Context,
    /// True without clients and membership changes. Progress then needs only a majority of the servers.
    is_raft_alone: bool,
    /// True if the run has reads that may rely on a lease.
    may_have_leases: bool,
    /// The `finish` that has fired, if any.
    finish: Option<Action<usize>>,
    /// The groups' leaders at the last poll, if each could reach a majority.
    leaders: Option<Vec<usize>>,
    /// The total time with such leaders.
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
        let world = context.world().clone();
        let layout = scenario.layout();
        let events = Rc::new(Events::new(world.clone(), layout, sender, sites.clone()));
        if sites.wanted.for_stalls
            || scenario.steps.iter().any(|step| matches!(step.action, Action::Stall(..)))
        {
            context.world().follow_functions();
        }
        let system = systems::start(context, &scenario.settings, events.clone());
        let stalls = Stalls::new(context, outcomes.clone(), sites.clone());
        if layout.is_sharded() {
            // A whole second is easy to subtract from the times in a trace.
            *sites.start.lock() = Duration::from_secs(world.now().as_secs() + 1);
        }
        Tester {
            injector: Injector {
                world: world.clone(),
                layout,
                system,
                events,
                stalls,
                can_restart: support.restart,
            },
            world,
            layout,
            support,
            triggered,
            outcomes,
            next_poll: Duration::ZERO,
            sites,
            context: context.clone(),
            is_raft_alone: scenario.settings.rules().system == System::Raft
                && scenario.settings.voters.is_none(),
            may_have_leases: harness_raft::code().has_read_index
                && (scenario.settings.clients > 0
                    || scenario.steps.iter().any(|step| matches!(step.action, Action::Read(_)))),
            finish: None,
            leaders: None,
            leadership: Duration::ZERO,
            waiting: Vec::new(),
        }
    }

    pub(crate) fn run(&mut self, scenario: &Scenario) {
        let mut steps: Vec<(usize, &Step)> = scenario.steps.iter().enumerate().collect();
        // Only `finish` has an effect at the very end, because its checks take their own time.
        let end = scenario.settings.duration;
        steps.retain(|(_, step)| step.at < end || (step.at == end && step.action.is_finish()));
        steps.sort_by_key(|(_, step)| step.at);
        let start = *self.sites.start.lock();
        for (index, step) in steps {
            self.advance_to(start + step.at);
            self.begin(index, step.trigger, &step.action);
        }
        self.advance_to(start + end);
        // A cluster that has lost its leader for good must not escape the check.
        for (_, index, action) in mem::take(&mut self.waiting) {
            if action.is_finish() {
                self.begin(index, None, &action);
            }
        }
        match self.finish {
            Some(Action::FinishWithCuts) => lasting_cuts::check(&mut self.injector.system.cluster(0)),
            Some(_) => self.injector.system.check_progress(),
            None => {}
        }
        self.injector.system.check_at_end();
    }

    /// Polls the servers and fires triggered actions until `end`.
    fn advance_to(&mut self, end: Duration) {
        while self.world.now() < end && self.finish.is_none() {
            let now = self.world.now();
            if self.next_poll <= now {
                self.injector.system.tick();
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
        let polled = self.poll_leaders();
        let leaders: Option<Vec<usize>> =
            polled.into_iter().map(|leader| leader.filter(|&leader| self.reaches_majority(leader))).collect();
        if mem::replace(&mut self.leaders, leaders) == self.leaders && self.leaders.is_some() {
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

    /// The number of each group's leader.
    fn poll_leaders(&mut self) -> Vec<Option<usize>> {
        let mut leaders = Vec::new();
        for group in 0..self.layout.groups() {
            let leader = poll(&mut self.injector.system.cluster(group));
            leaders.push(leader.map(|id| group * self.layout.group_size() + id));
        }
        if let Some(protocol) = &mut *self.injector.events.protocol.borrow_mut() {
            protocol.leaders.clone_from(&leaders);
        }
        leaders
    }

    /// True if a server has links to a running majority of its group's voters, counting itself.
    fn reaches_majority(&mut self, server: usize) -> bool {
        let (group, id) = self.layout.split(server);
        let voters = self.injector.system.cluster(group).voters();
        let reached = voters.voters().map(|voter| node_of(server - id + voter)).filter(|&peer| {
            self.world.is_up(peer) && !self.world.is_paused(peer) && !self.world.is_cut(node_of(server), peer)
        });
        reached.count() > voters.len() / 2
    }

    /// Fires, arms or skips a step that is due.
    fn begin(&mut self, index: usize, trigger: Option<Trigger>, action: &Action) {
        if self.finish.is_some() {
            return;
        }
        if let Some(Trigger::Leadership(span)) = trigger {
            self.waiting.push((self.leadership + span, index, action.clone()));
        } else if let Err(reason) = self.fire_or_arm(index, trigger, action) {
            self.note(index, Err(reason));
        }
    }

    fn fire_or_arm(&mut self, index: usize, trigger: Option<Trigger>, action: &Action) -> Result<(), Skip> {
        self.support.check(action)?;
        let leaders = match (action, trigger) {
            // Polling would add unlocks, which the search could not have counted.
            (Action::Stall(Target::Server(_), ..), None) => Vec::new(),
            _ => self.settle(),
        };
        let layout = self.layout;
        let leader = |target: Target| *leaders.get(target.led_group()?)?;
        let find = |target: Target| layout.number(target).or(leader(target));
        let resolved = action.resolve(find).ok_or(Skip::NoLeader)?;
        let named = action.targets().into_iter().filter_map(find);
        self.outcomes.lock()[index].nodes = named.clone().map(|number| node_of(number).0).collect();
        self.outcomes.lock()[index].servers = named.filter(|&number| number < layout.servers).collect();
        let watched = if let Some(Trigger::Server(server, _)) = trigger { Some(server) } else { None };
        self.outcomes.lock()[index].leader = action.targets().into_iter().chain(watched).find_map(leader);
        let (awaited, until_then) = match trigger {
            Some(_) if self.finish.is_some() => return Ok(()),
            Some(Trigger::Message(message)) => (Awaited::Message(message), Skip::NoSuchMessage),
            Some(Trigger::Server(server, point)) => {
                let server = find(server).ok_or(Skip::NoLeader)?;
                let skip = if point == Point::AfterSend { Skip::DidNotSend } else { Skip::DidNotSave };
                (Awaited::Server(server, point), skip(layout.target(server)))
            }
            Some(Trigger::Leadership(_)) | None => {
                self.fire(index, &resolved);
                return Ok(());
            }
        };
        self.note(index, Err(until_then));
        self.injector.events.arm(Armed { step: index, awaited, action: resolved });
        Ok(())
    }

    /// Lets a step see the immediate effects of earlier ones, such as the messages that a command causes. Returns the
    /// leaders.
    fn settle(&mut self) -> Vec<Option<usize>> {
        self.world.wait_until_idle();
        while let Ok(armed) = self.triggered.try_recv() {
            self.fire_triggered(&armed);
            self.world.wait_until_idle();
        }
        self.poll_leaders()
    }

    fn fire_triggered(&mut self, armed: &Armed) {
        if armed.crashes_at_point() && matches!(armed.action, Action::Crash(_)) {
            // The server has already crashed, at the point itself.
            return self.note(armed.step, Ok(self.world.now()));
        }
        self.world.wait_until_idle();
        self.fire(armed.step, &armed.action);
    }

    fn fire(&mut self, index: usize, action: &Action<usize>) {
        if self.finish.is_some() {
            return self.note(index, Err(Skip::RunEnded));
        }
        if action.is_finish() {
            let servers = self.layout.servers;
            let up = (0..servers).filter(|&server| self.world.is_up(node_of(server))).count();
            let needed =
                if *action == Action::Finish && self.is_raft_alone { servers / 2 + 1 } else { servers };
            if !self.support.restart && up < needed {
                return self.note(index, Err(Skip::NeedsPersistence));
            }
            if *action == Action::FinishWithCuts
                && lasting_cuts::connected_majority(&self.world, self.layout.servers).is_none()
            {
                return self.note(index, Err(Skip::NoConnectedMajority));
            }
            self.finish = Some(action.clone());
            self.sites.close();
        }
        if action.moves_a_clock() && self.may_have_leases {
            self.context.note_setup(|| {
                "the scenario has stopped or advanced a clock, which no lease survives".into()
            });
        }
        // Noted first, because the action may end the run.
        self.note(index, Ok(self.world.now()));
        let mut outcome = self.outcomes.lock()[index].clone();
        if let Err(reason) = self.injector.perform(index, action, &mut outcome) {
            outcome.set(Err(reason));
        }
        self.outcomes.lock()[index] = outcome;
    }

    fn note(&self, index: usize, fired: Result<Duration, Skip>) {
        self.outcomes.lock()[index].set(fired);
    }
}
