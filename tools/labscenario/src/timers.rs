//! The actions on a server's timers. The kit cannot tell which one is the election timer, so they act on its clock.

use std::ops::Range;
use std::time::Duration;

use harness_core::node_of;
use harness_raft::Cluster;
use labrpc::World;
use labtrace::micros;
use raft_types::ServerId;

use crate::events::Events;
use crate::nodes::Target;
use crate::outcome::{ClockReading, Skip};

/// `timeout` gives up after this much of the server's time, or this many timers.
const ADVANCE_MAX: Duration = Duration::from_secs(10);
const TIMERS_MAX: usize = 20_000;

/// A real timer fires slightly late, and code that tests `now > deadline` relies on that.
const LATENESS: Duration = Duration::from_micros(1);

/// Makes a running server start an election. It has an `id` in its cluster, and a `number` and a `name` in the run.
pub(crate) fn time_out(
    cluster: &Cluster,
    events: &Events,
    id: ServerId,
    number: usize,
    name: Target,
) -> Result<(), Skip> {
    if is_leader(cluster, id) {
        return Err(Skip::IsLeader(name));
    }
    let world = cluster.world();
    let node = node_of(number);
    world.note_of(node, "its clock jumps to its election timeout");
    let was_held = world.is_clock_stopped(node);
    world.stop_clock(node);
    let has_election = fire_until_election(cluster, events, id, number);
    if !was_held {
        world.start_clock(node);
    }
    has_election.then_some(()).ok_or(Skip::NoElection(name))
}

fn fire_until_election(cluster: &Cluster, events: &Events, id: ServerId, number: usize) -> bool {
    let world = cluster.world();
    let node = node_of(number);
    let requests = events.vote_requests(number);
    let end = world.local_time(node) + ADVANCE_MAX;
    for _ in 0..TIMERS_MAX {
        world.wait_until_idle();
        // A trigger may crash the candidate at its save, and a single server needs no votes.
        if events.vote_requests(number) > requests
            || !cluster.is_up(id)
            || (cluster.len() == 1 && is_leader(cluster, id))
        {
            return true;
        }
        match world.next_timer(node) {
            Some(left) if world.local_time(node) + left <= end => world.advance_clock(node, left + LATENESS),
            _ => break,
        }
    }
    false
}

fn is_leader(cluster: &Cluster, server: ServerId) -> bool {
    cluster.get_state(server).is_some_and(|(_, is_leader)| is_leader)
}

/// Holds or releases the timers of these servers.
pub(crate) fn set_held(world: &World, servers: Range<usize>, held: bool) -> Vec<ClockReading> {
    let mut readings = Vec::new();
    for server in servers {
        let node = node_of(server);
        match (world.is_clock_stopped(node), held) {
            (false, true) => world.stop_clock(node),
            (true, false) => world.start_clock(node),
            _ => continue,
        }
        world.note_of(node, if held { "its timers are held" } else { "its timers are released" });
        readings.push(read_clock(world, server));
    }
    readings
}

pub(crate) fn read_clock(world: &World, server: usize) -> ClockReading {
    let node = node_of(server);
    let (at_us, local_us) = (micros(world.now()), micros(world.local_time(node)));
    ClockReading { server, at_us, local_us, held: world.is_clock_stopped(node) }
}
