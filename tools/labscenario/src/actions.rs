//! Performs a single action on a cluster.

use harness_core::{SystemUnderTest, node_of};
use harness_raft::Cluster;
use labraft::{Command, ServerId};
use labrpc::{InFlight, Interception, Leg, NodeId, World};

use crate::events::Events;
use crate::outcome::{Outcome, Skip};
use crate::scenario::{Action, MessageId};
use crate::timers;

/// Performs an action and adds its results to `outcome`, or returns the reason for skipping it.
pub(crate) fn perform(
    cluster: &mut Cluster,
    events: &Events,
    action: &Action<ServerId>,
    outcome: &mut Outcome,
) -> Result<(), Skip> {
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
        Action::Isolate(server) => {
            set_links(cluster, &[server], World::cut, &format!("S{server} is isolated"))
        }
        Action::Cut(one, other) => {
            set_links(cluster, &[one, other], World::cut, &format!("S{one} and S{other} are partitioned"));
        }
        Action::HealLink(one, other) => {
            set_links(cluster, &[one, other], World::mend, &format!("S{one} and S{other} are reconnected"));
        }
        Action::HealServer(server) => {
            set_links(cluster, &[server], World::mend, &format!("S{server} is reconnected"))
        }
        Action::HealAll => set_links(cluster, &[], World::mend, "all partitions healed"),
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

/// Applies `set` to every link whose ends include all of `ends`.
fn set_links(cluster: &mut Cluster, ends: &[ServerId], set: fn(&World, NodeId, NodeId), note: &str) {
    for from in 0..cluster.len() {
        for to in (0..cluster.len()).filter(|&to| to != from) {
            if ends.iter().all(|end| [from, to].contains(end)) {
                set(cluster.world(), node_of(from), node_of(to));
            }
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
