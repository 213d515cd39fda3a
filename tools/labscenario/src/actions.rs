//! Performs a single action on a cluster.

use std::ops::Range;
use std::rc::Rc;

use harness_core::{SystemUnderTest, node_of};
use harness_raft::Cluster;
use labraft::{Command, ServerId};
use labrpc::{InFlight, Interception, Leg, NodeId, World};

use crate::events::Events;
use crate::outcome::{ClockReading, Outcome, Skip};
use crate::scenario::{Action, MessageId, Target};
use crate::stalls::{Stall, Stalls};
use crate::system::System;
use crate::timers;

/// Performs the action of a step and adds its results to `outcome`, or returns the reason for skipping it.
pub(crate) fn perform(
    system: &mut dyn System,
    events: &Events,
    stalls: &Rc<Stalls>,
    step: usize,
    action: &Action<ServerId>,
    outcome: &mut Outcome,
) -> Result<(), Skip> {
    let cluster = system.cluster();
    let servers = cluster.len();
    let name = |number| Target::numbered(number, servers);
    match *action {
        Action::Submit(server, _)
        | Action::Crash(server)
        | Action::Pause(server)
        | Action::Resume(server)
        | Action::Timeout(server)
            if !cluster.is_up(server) =>
        {
            return Err(Skip::Down(server));
        }
        Action::Submit(server, _) | Action::Pause(server) | Action::Timeout(server)
            if cluster.control().is_paused(server) =>
        {
            return Err(Skip::Paused(server));
        }
        Action::Resume(server) if !cluster.control().is_paused(server) => {
            return Err(Skip::NotPaused(server));
        }
        Action::Cut(one, other) | Action::HealLink(one, other) if one == other => {
            return Err(Skip::IsLeader(one));
        }
        // If `start` stalls, the next command must be able to overtake it.
        Action::Submit(server, ref command) if stalls.is_armed(server) => {
            cluster.begin_start(server, &Command(command.as_bytes().into()));
        }
        Action::Submit(server, ref command) => {
            outcome.accepted = cluster.start(server, &Command(command.as_bytes().into()));
            // A server may accept the command, and crash at its save.
            if outcome.accepted.is_none() && cluster.is_up(server) {
                return Err(Skip::NotLeader(server));
            }
        }
        Action::Crash(server) => crash(cluster, events, server),
        Action::Restart(server) => {
            crash(cluster, events, server);
            cluster.start1(server);
        }
        Action::Pause(server) => cluster.pause(server),
        Action::Resume(server) => cluster.resume(server),
        Action::Isolate(one) => {
            set_links(cluster, one..one + 1, 0..servers, World::cut, &format!("{} is isolated", name(one)))
        }
        Action::Cut(one, other) => {
            let note = format!("{} and {} are partitioned", name(one), name(other));
            set_links(cluster, one..one + 1, other..other + 1, World::cut, &note);
        }
        Action::HealLink(one, other) => {
            let note = format!("{} and {} are reconnected", name(one), name(other));
            set_links(cluster, one..one + 1, other..other + 1, World::mend, &note);
        }
        Action::HealServer(one) => {
            set_links(
                cluster,
                one..one + 1,
                everyone(cluster),
                World::mend,
                &format!("{} is reconnected", name(one)),
            );
        }
        Action::HealAll => {
            set_links(cluster, everyone(cluster), 0..servers, World::mend, "all partitions healed")
        }
        Action::Drop(ref message) => intercept(cluster, events, message, Interception::Drop)?,
        Action::Hold(ref message) => intercept(cluster, events, message, Interception::Hold)?,
        Action::Duplicate(ref message) => intercept(cluster, events, message, Interception::Duplicate)?,
        Action::Deliver(ref message) => intercept(cluster, events, message, Interception::Deliver)?,
        Action::Timeout(server) => {
            let result = timers::time_out(cluster, events, server);
            outcome.clocks.push(timers::read_clock(cluster, server));
            result?;
        }
        Action::HoldTimers(only) => outcome.clocks = timers::set_held(cluster, only, true),
        Action::ReleaseTimers(only) => outcome.clocks = timers::set_held(cluster, only, false),
        Action::Invoke(client, ref key, ref operation) => system.invoke(client, key, operation),
        Action::Stall(server, ref unlock, span) => {
            stalls.arm(Stall { step, server, unlock: unlock.clone(), span });
            // Until it happens.
            return Err(Skip::DidNotUnlock(server));
        }
        Action::Finish => outcome.clocks = end_faults(cluster, events, stalls),
    }
    Ok(())
}

/// Calls `get_state` on every running server, which also checks and records the results. Returns the leader with the
/// highest term.
pub(crate) fn poll(cluster: &mut Cluster) -> Option<ServerId> {
    let leaders = (0..cluster.len()).filter_map(|server| {
        if cluster.control().is_paused(server) {
            return None;
        }
        let (term, is_leader) = cluster.get_state(server)?;
        is_leader.then_some((term, server))
    });
    leaders.max().map(|(_, server)| server)
}

/// True if a server has links to a majority of running servers, counting itself.
pub(crate) fn reaches_majority(cluster: &mut Cluster, server: ServerId) -> bool {
    let reached = (0..cluster.len()).filter(|&peer| {
        cluster.is_up(peer)
            && !cluster.control().is_paused(peer)
            && !cluster.world().is_cut(node_of(server), node_of(peer))
    });
    reached.count() > cluster.len() / 2
}

fn crash(cluster: &mut Cluster, events: &Events, server: ServerId) {
    events.cancel_crashes(server);
    cluster.crash_with(server, InFlight::Delivered);
}

/// Restores the conditions of a graded test without faults, including its message delays.
fn end_faults(cluster: &mut Cluster, events: &Events, stalls: &Stalls) -> Vec<ClockReading> {
    events.disarm();
    stalls.disarm();
    let clocks = timers::set_held(cluster, None, false);
    set_links(cluster, everyone(cluster), 0..cluster.len(), World::mend, "all faults end");
    cluster.recover();
    clocks
}

/// The numbers of all servers and clients, which are all nodes but the tester's.
fn everyone(cluster: &Cluster) -> Range<usize> {
    0..cluster.world().names().len() - 1
}

/// Applies `set` to the links between two groups, in both directions.
fn set_links(
    cluster: &mut Cluster,
    ones: Range<usize>,
    others: Range<usize>,
    set: fn(&World, NodeId, NodeId),
    note: &str,
) {
    let all = everyone(cluster);
    let joins = |one, other| ones.contains(&one) && others.contains(&other);
    for from in all.clone() {
        for to in all.clone().filter(|&to| to != from && (joins(from, to) || joins(to, from))) {
            set(cluster.world(), node_of(from), node_of(to));
        }
    }
    cluster.world().note_network(note);
    cluster.control().note_change();
}

fn intercept(cluster: &Cluster, events: &Events, message: &MessageId, how: Interception) -> Result<(), Skip> {
    let call = events.call_of(message).ok_or(Skip::NotSent)?;
    let leg = if message.is_reply { Leg::Reply } else { Leg::Request };
    cluster.world().intercept(call, leg, how).then_some(()).ok_or(Skip::NotInFlight)
}
