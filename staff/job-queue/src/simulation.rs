//! Tests the queue in the simulator, while messages are lost and servers crash.

use std::time::Duration;

use labraft::{Peer, Persister};
use labrpc::{Config, Disk, NodeId, World, rng, thread, unreliable};

use crate::queue::Operation;
use crate::replica::{self, Client};

const SECOND: Duration = Duration::from_secs(1);

fn peers(nodes: &[NodeId]) -> Vec<Peer> {
    nodes.iter().map(|&node| Peer::simulated(node)).collect()
}

/// Starts a server from what it has saved.
fn start(world: &World, nodes: &[NodeId], me: usize) {
    let node = nodes[me];
    let peers = peers(nodes);
    let started =
        world.start(node, SECOND, move || replica::start(peers, me, Persister::new(Disk::simulated(node))));
    started.expect("`make` does not block");
}

/// A client's operations, and the outputs that it must get.
fn workload(client: &mut Client) {
    for job in 0..30 {
        client.execute(Operation::Push(job.to_string()));
    }
    for job in 0..30 {
        assert_eq!(client.execute(Operation::Pop), Some(job.to_string()));
    }
    assert_eq!(client.execute(Operation::Pop), None);
}

#[test]
fn no_operation_is_lost_or_repeated() {
    for seed in 1..=20 {
        let report = labrpc::run(&Config::new(seed), |world| {
            let nodes = ["S0", "S1", "S2"].map(|name| world.add_node(name));
            for me in 0..nodes.len() {
                start(&world, &nodes, me);
            }
            for rule in unreliable() {
                world.add_rule(rule);
            }
            let client = thread::spawn(move || workload(&mut Client::new(peers(&nodes))));
            while !client.is_finished() {
                thread::sleep(2 * SECOND);
                let victim = rng::range(0..3) as usize;
                world.crash(nodes[victim]);
                thread::sleep(SECOND);
                start(&world, &nodes, victim);
            }
        });
        if let Err(failure) = report.outcome {
            panic!("seed {seed}: {failure}");
        }
    }
}
