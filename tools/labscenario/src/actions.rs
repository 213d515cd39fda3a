//! Performs a single action on a system.

use std::ops::Range;
use std::rc::Rc;

use harness_core::{SystemUnderTest, node_of};
use harness_raft::Cluster;
use labrpc::{Copies, InFlight, Interception, Leg, NodeId, World};
use raft_types::{Command, ServerId};

use crate::events::Events;
use crate::nodes::{Layout, Target};
use crate::outcome::{Outcome, Skip};
use crate::scenario::{Action, MessageId, Which};
use crate::stalls::{Stall, Stalls};
use crate::system::System;
use crate::timers;

/// A running system, and the means to inject faults into it. Nodes are numbered by `layout`.
pub(crate) struct Injector {
    pub(crate) world: World,
    pub(crate) layout: Layout,
    pub(crate) system: Box<dyn System>,
    pub(crate) events: Rc<Events>,
    pub(crate) stalls: Rc<Stalls>,
    /// False before 2C. A crashed server then stays down when the faults end.
    pub(crate) can_restart: bool,
}

impl Injector {
    /// Performs the action of a step and adds its results to `outcome`, or returns the reason for skipping it.
    pub(crate) fn perform(
        &mut self,
        step: usize,
        action: &Action<usize>,
        outcome: &mut Outcome,
    ) -> Result<(), Skip> {
        self.check_possible(action)?;
        let layout = self.layout;
        let servers = 0..layout.servers;
        let name = |number| layout.target(number);
        match *action {
            // If `start` stalls, the next command must be able to overtake it.
            Action::Submit(server, ref command) if self.stalls.is_armed(server) => {
                self.system.cluster(0).begin_start(server, &Command(command.as_bytes().into()));
            }
            Action::Submit(server, ref command) => {
                outcome.accepted = self.system.cluster(0).start(server, &Command(command.as_bytes().into()));
                // A server may accept the command, and crash at its save.
                if outcome.accepted.is_none() && self.world.is_up(node_of(server)) {
                    return Err(Skip::NotLeader(name(server)));
                }
            }
            Action::Crash(node) | Action::Restart(node) | Action::Pause(node) | Action::Resume(node)
                if node >= layout.servers =>
            {
                self.system.perform(action)?;
            }
            Action::Read(_)
            | Action::Reconfigure(..)
            | Action::Invoke(..)
            | Action::UseLock(..)
            | Action::Transact(..)
            | Action::Change(..)
            | Action::Recover(_) => self.system.perform(action)?,
            Action::Crash(server) => self.crash(server),
            Action::Restart(server) => {
                self.crash(server);
                self.on_server(server, |cluster, id| cluster.start1(id));
            }
            Action::Pause(server) => self.on_server(server, |cluster, id| cluster.pause(id)),
            Action::Resume(server) => self.on_server(server, |cluster, id| cluster.resume(id)),
            Action::Isolate(one) => {
                self.set_links(one..one + 1, servers, World::cut, &format!("{} is isolated", name(one)));
            }
            Action::Cut(one, other) => {
                let note = format!("{} and {} are partitioned", name(one), name(other));
                self.set_links(one..one + 1, other..other + 1, World::cut, &note);
            }
            Action::HealLink(one, other) => {
                let note = format!("{} and {} are reconnected", name(one), name(other));
                self.set_links(one..one + 1, other..other + 1, World::mend, &note);
            }
            Action::HealServer(one) => {
                let note = format!("{} is reconnected", name(one));
                self.set_links(one..one + 1, self.everyone(), World::mend, &note);
            }
            Action::HealAll => self.set_links(self.everyone(), servers, World::mend, "all partitions healed"),
            Action::Drop(ref message) => self.intercept(message, Interception::Drop, None, outcome)?,
            Action::Hold(ref message) => self.intercept(message, Interception::Hold, None, outcome)?,
            Action::Duplicate(ref message) => {
                self.intercept(message, Interception::Duplicate, None, outcome)?
            }
            Action::Deliver(ref message) => self.intercept(message, Interception::Deliver, None, outcome)?,
            Action::DropOne(which, ref message) => {
                self.intercept(message, Interception::Drop, Some(which), outcome)?
            }
            Action::DeliverOne(which, ref message) => {
                self.intercept(message, Interception::Deliver, Some(which), outcome)?
            }
            Action::Intercept(_) => unreachable!("its trigger has named the message"),
            Action::DeliverHeld => {
                if self.world.release(|_| true) == 0 {
                    return Err(Skip::NothingHeld);
                }
            }
            Action::Timeout(server) => {
                let events = self.events.clone();
                let result = self.on_server(server, |cluster, id| {
                    timers::time_out(cluster, &events, id, server, name(server))
                });
                outcome.clocks.push(timers::read_clock(&self.world, server));
                result?;
            }
            Action::HoldTimers(only) | Action::ReleaseTimers(only) => {
                let chosen = only.map_or(servers, |server| server..server + 1);
                outcome.clocks =
                    timers::set_held(&self.world, chosen, matches!(action, Action::HoldTimers(_)));
            }
            Action::Stall(server, ref unlock, span) => {
                self.stalls.arm(Stall { step, server, unlock: unlock.clone(), span });
                // Until it happens.
                return Err(Skip::DidNotUnlock(name(server)));
            }
            Action::Finish => self.end_faults(outcome)?,
            Action::FinishWithCuts => self.end_faults_but_cuts(outcome),
        }
        Ok(())
    }

    fn check_possible(&self, action: &Action<usize>) -> Result<(), Skip> {
        let layout = self.layout;
        let (node, must_run) = match *action {
            Action::Cut(one, other) | Action::HealLink(one, other) if one == other => {
                return Err(Skip::IsLeader(layout.target(one)));
            }
            Action::Submit(node, _)
            | Action::Read(node)
            | Action::Reconfigure(node, ..)
            | Action::Pause(node)
            | Action::Timeout(node) => (Some(node), true),
            Action::Crash(node) | Action::Resume(node) => (Some(node), false),
            Action::Invoke(client, ..) | Action::Transact(client, _) | Action::UseLock(client, _) => {
                (layout.number(Target::Client(client)), false)
            }
            Action::Change(controller, _) | Action::Recover(controller) => {
                (layout.number(Target::Controller(controller)), false)
            }
            _ => (None, false),
        };
        let Some(node) = node else { return Ok(()) };
        let name = layout.target(node);
        match self.world.is_paused(node_of(node)) {
            _ if !self.world.is_up(node_of(node)) => Err(Skip::Down(name)),
            true if must_run => Err(Skip::Paused(name)),
            false if matches!(action, Action::Resume(_)) => Err(Skip::NotPaused(name)),
            _ => Ok(()),
        }
    }

    fn on_server<T>(&mut self, server: usize, act: impl FnOnce(&mut Cluster, ServerId) -> T) -> T {
        let (group, id) = self.layout.split(server);
        act(&mut self.system.cluster(group), id)
    }

    fn crash(&mut self, server: usize) {
        self.events.cancel_crashes(server);
        self.on_server(server, |cluster, id| cluster.crash_with(id, InFlight::Delivered));
    }

    /// Restores the conditions of a graded test without faults, including its message delays.
    fn end_faults(&mut self, outcome: &mut Outcome) -> Result<(), Skip> {
        let servers = 0..self.layout.servers;
        self.disarm(outcome);
        self.set_links(self.everyone(), servers.clone(), World::mend, "all faults end");
        for group in 0..self.layout.groups() {
            let mut cluster = self.system.cluster(group);
            if self.can_restart {
                cluster.recover();
            } else {
                cluster.control().heal();
                cluster.control().release(|_| true);
            }
        }
        for caller in self.everyone().skip(servers.len()) {
            if self.world.is_paused(node_of(caller)) {
                self.system.perform(&Action::Resume(caller))?;
            }
        }
        Ok(())
    }

    /// Like [`Injector::end_faults`], for a single cluster without clients. The links stay as they are.
    fn end_faults_but_cuts(&mut self, outcome: &mut Outcome) {
        self.disarm(outcome);
        self.world.note_network("all faults end, but the cuts stay");
        self.world.clear_rules();
        let mut cluster = self.system.cluster(0);
        for server in 0..self.layout.servers {
            if cluster.control().is_paused(server) {
                cluster.resume(server);
            }
            cluster.start1(server);
        }
        cluster.release(|_| true);
    }

    /// Cancels the faults that are waiting, and releases all timers.
    fn disarm(&self, outcome: &mut Outcome) {
        self.events.disarm();
        self.stalls.disarm();
        outcome.clocks = timers::set_held(&self.world, 0..self.layout.servers, false);
    }

    /// The numbers of all nodes but the tester's.
    fn everyone(&self) -> Range<usize> {
        0..self.world.names().len() - 1
    }

    /// Applies `set` to the links between two sets of nodes, in both directions.
    fn set_links(
        &mut self,
        ones: Range<usize>,
        others: Range<usize>,
        set: fn(&World, NodeId, NodeId),
        note: &str,
    ) {
        let all = self.everyone();
        let joins = |one, other| ones.contains(&one) && others.contains(&other);
        for from in all.clone() {
            for to in all.clone().filter(|&to| to != from && (joins(from, to) || joins(to, from))) {
                set(&self.world, node_of(from), node_of(to));
            }
        }
        self.world.note_network(note);
        for group in 0..self.layout.groups() {
            self.system.cluster(group).control().note_change();
        }
    }

    fn intercept(
        &self,
        message: &MessageId,
        how: Interception,
        only: Option<Which>,
        outcome: &mut Outcome,
    ) -> Result<(), Skip> {
        outcome.message = Some(message.to_string());
        let call = self.events.call_of(message).ok_or(Skip::NotSent)?;
        let leg = if message.is_reply { Leg::Reply } else { Leg::Request };
        let copies = match only {
            None => Copies::All,
            Some(Which::Original) => Copies::InFlight,
            Some(Which::Copy) => Copies::Held,
        };
        self.world.intercept_copies(call, leg, how, copies).then_some(()).ok_or(Skip::NotInFlight)
    }
}
