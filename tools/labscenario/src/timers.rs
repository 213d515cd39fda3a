//! The actions on a server's timers. The kit cannot tell which one is the election timer, so they act on its clock.

use std::time::Duration;

use harness_core::node_of;
use harness_raft::Cluster;
use labraft::ServerId;
use labtrace::micros;

use crate::events::Events;
use crate::outcome::{ClockReading, Skip};

/// `timeout` gives up after this much of the server's time, or this many timers.
const ADVANCE_MAX: Duration = Duration::from_secs(10);
const TIMERS_MAX: usize = 20_000;

/// A real timer fires slightly late, and code that tests `now > deadline` relies on that.
const LATENESS: Duration = Duration::from_micros(1);

/// Makes a running server start an election.
pub(crate) fn time_out(cluster: &Cluster, events: &Events, server: ServerId) -> Result<(), Skip> {
    if is_leader(cluster, server) {
        return Err(Skip::IsLeader(server));
    }
    let (world, node) = (cluster.world(), node_of(server));
    world.note_of(node, "its clock jumps to its election timeout");
    let was_held = world.is_clock_stopped(node);
    world.stop_clock(node);
    let result = fire_until_election(cluster, events, server);
    if !was_held {
        world.start_clock(node);
    }
    result
}

fn fire_until_election(cluster: &Cluster, events: &Events, server: ServerId) -> Result<(), Skip> {
    let (world, node) = (cluster.world(), node_of(server));
    let (requests, end) = (events.vote_requests(server), world.local_time(node) + ADVANCE_MAX);
    for _ in 0..TIMERS_MAX {
        world.wait_until_idle();
        // A trigger may crash the candidate at its save, and a single server needs no votes.
        if events.vote_requests(server) > requests
            || !cluster.is_up(server)
            || (cluster.len() == 1 && is_leader(cluster, server))
        {
            return Ok(());
        }
        match world.next_timer(node) {
            Some(left) if world.local_time(node) + left <= end => world.advance_clock(node, left + LATENESS),
            _ => break,
        }
    }
    Err(Skip::NoElection(server))
}

fn is_leader(cluster: &Cluster, server: ServerId) -> bool {
    cluster.get_state(server).is_some_and(|(_, is_leader)| is_leader)
}

/// Holds or releases the timers of one server, or of all.
pub(crate) fn set_held(cluster: &Cluster, only: Option<ServerId>, held: bool) -> Vec<ClockReading> {
    let world = cluster.world();
    let mut readings = Vec::new();
    for server in only.map_or(0..cluster.len(), |server| server..server + 1) {
        let node = node_of(server);
        match (world.is_clock_stopped(node), held) {
            (false, true) => world.stop_clock(node),
            (true, false) => world.start_clock(node),
            _ => continue,
        }
        world.note_of(node, if held { "its timers are held" } else { "its timers are released" });
        readings.push(read_clock(cluster, server));
    }
    readings
}

pub(crate) fn read_clock(cluster: &Cluster, server: ServerId) -> ClockReading {
    let (world, node) = (cluster.world(), node_of(server));
    let (at_us, local_us) = (micros(world.now()), micros(world.local_time(node)));
    ClockReading { server, at_us, local_us, held: world.is_clock_stopped(node) }
}
