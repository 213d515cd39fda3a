//! Failover: a partition isolates the primary together with one of two clients.
//!
//! Unlike in Redis Sentinel, one sentinel decides alone, ignores priorities, and detaches both replicas first.

use std::time::Duration;

use labrpc::{Handlers, NodeId, Peer, Stream, World, thread};

use super::scenario::{SPAN, partition, partition_period};
use super::server::{Ack, Become, Fetch, Read, Role, TIMEOUT, Write, start_server};
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{call_within, ms, open_loop, percentile, requests, shared, start};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "failover",
    summary: "a failover that loses acknowledged writes",
    parameters: &[
        Parameter::new("partition-ms", 5000, [0, 7000], "how long the primary is isolated"),
        Parameter::new("down-after-ms", 1000, [200, 10_000], "the silence that triggers a failover"),
        Parameter::new("max-lag-ms", 1000, [100, 10_000], "the silence that stops min-replicas"),
    ],
    designs: &[
        ("async", |world, settings| run(world, settings, Ack::Immediately)),
        ("min-replicas", |world, settings| {
            run(world, settings, Ack::IfReplicaSeen(settings.millis("max-lag-ms")))
        }),
        ("majority", |world, settings| run(world, settings, Ack::Majority)),
    ],
    columns: &[("acknowledged", 0), ("lost", 0), ("failed", 0), ("p50 ms", 1)],
    runs: 1,
    view: View::Timeline { period: partition_period, y: "acknowledged writes that are lost, in total" },
};

requests! {
    /// Tells a client which server is the primary.
    Switch(u32) -> ();
}

/// The sentinel: waits until the primary has been silent for `down_after`, and then replaces it.
fn monitor(old: NodeId, replicas: [NodeId; 2], clients: [NodeId; 2], down_after: Duration) {
    while (0..down_after.as_millis() / TIMEOUT.as_millis())
        .any(|_| call_within(old, Read(0), TIMEOUT).is_some())
    {
        thread::sleep(TIMEOUT);
    }
    let assign = |server, role| Peer::simulated(server).call(&Become(role)).expect("a replica is reachable");
    // Once both replicas are detached, the old primary cannot reach a majority, even if the partition heals.
    let [a, b] = replicas;
    let (new, other) = if assign(a, Role::Detached) > assign(b, Role::Detached) { (a, b) } else { (b, a) };
    assign(new, Role::Primary);
    assign(other, Role::ReplicaOf(new.0));
    for client in clients {
        thread::spawn(move || while call_within(client, Switch(new.0), TIMEOUT).is_none() {});
    }
    while call_within(old, Become(Role::ReplicaOf(new.0)), TIMEOUT).is_none() {}
}

fn run(world: &World, settings: &Settings, ack: Ack) -> Outcome {
    let old = start_server(world, "S0", Role::Primary, ack, ms(1));
    // S2 lags behind S1, so it matters which one is promoted.
    let replicas = [("S1", ms(1)), ("S2", ms(50))]
        .map(|(name, apply)| start_server(world, name, Role::ReplicaOf(old.0), ack, apply));
    let primaries = [shared(old), shared(old)];
    let clients = [0, 1].map(|client| {
        let primary = primaries[client].clone();
        start(world, &format!("C{client}"), || {
            Handlers::new().with(move |Switch(new)| *primary.lock() = NodeId(new))
        })
    });
    let (sentinel, down_after) = (start(world, "sentinel", Handlers::new), settings.millis("down-after-ms"));
    world.spawn_on(sentinel, "monitor", move || monitor(old, replicas, clients, down_after));
    let others = [replicas[0], replicas[1], sentinel, clients[1]];
    partition(world, &[old, clients[0]], &others, settings.millis("partition-ms"));

    let (sim, last_primary) = (world.clone(), primaries[1].clone());
    let write = move |random: &mut Stream| {
        let (client, value, begun) = (random.below(2) as usize, random.next_u64(), sim.now());
        let primary = *primaries[client].lock();
        let reply = sim.on(clients[client], SPAN, move || call_within(primary, Write(value), TIMEOUT));
        matches!(reply, Ok(Some(Some(_)))).then(|| (value, sim.now() - begun))
    };
    let writes = open_loop(world, SPAN, |_| 200.0, write);
    let primary = *last_primary.lock();
    let log = Peer::simulated(primary).call(&Fetch(0)).expect("the partition has healed");

    let acked = Vec::from_iter(writes.iter().filter_map(|&(time, reply)| Some((time, reply?))));
    let lost = Vec::from_iter(acked.iter().filter(|(_, (value, _))| !log.contains(value)));
    let lost_by = |end: Duration| (end.as_secs_f64(), lost.partition_point(|(time, _)| *time < end) as f64);
    let p50 = percentile(acked.iter().map(|&(_, (_, latency))| latency), 50);
    Outcome {
        cells: vec![acked.len() as f64, lost.len() as f64, (writes.len() - acked.len()) as f64, p50],
        series: (0..=50).map(|step| lost_by(SPAN * step / 50)).collect(),
    }
}
