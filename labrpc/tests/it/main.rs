//! Tests of the simulator's public interface, with one module per topic.
//!
//! `golden.rs` pins whole traces, so it fails if random numbers are drawn in a different order.

mod channels;
mod crash;
mod determinism;
mod diagnostics;
mod fifo;
mod golden;
mod hazards;
mod limits;
mod network;
mod nodes;
mod outside;
mod priorities;
mod select;
mod stalls;
mod threads;
mod timers;
mod warnings;

use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::{Config, Handlers, NodeId, Peer, Report, Request, World};
use serde::{Deserialize, Serialize};

#[global_allocator]
static ALLOCATOR: labrpc::CachingAllocator = labrpc::CachingAllocator;

/// A request that carries a number, which the reply echoes.
#[derive(Debug, Serialize, Deserialize)]
struct Echo(u64);

impl Request for Echo {
    type Reply = u64;
    const KIND: &'static str = "Echo";
}

/// Runs `test` on `seed`, expects it to succeed, and returns its result.
fn run<T: Send + 'static>(seed: u64, test: impl FnOnce(World) -> T + Send + 'static) -> T {
    let config = Config { time_limit: Duration::from_secs(100_000), ..Config::new(seed) };
    let report = labrpc::run(&config, test);
    report.outcome.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"))
}

/// Runs `test` on `seed`, expects it to fail, and returns the message.
fn failure(seed: u64, test: impl FnOnce(World) + Send + 'static) -> String {
    let report: Report<()> = labrpc::run(&Config::new(seed), test);
    report.outcome.expect_err("the run fails").to_string()
}

/// Starts a new node that serves [`Echo`].
fn echo_server(world: &World, name: &str) -> NodeId {
    let node = world.add_node(name);
    start_echo(world, node);
    node
}

fn start_echo(world: &World, node: NodeId) {
    let started = world.start(node, Duration::from_secs(1), || Handlers::new().with(|Echo(n)| n));
    assert_eq!(started, Ok(()));
}

/// Starts an echo server that counts the requests it handles.
fn counting_server(world: &World, name: &str) -> (NodeId, Arc<Mutex<u64>>) {
    let handled = Arc::new(Mutex::new(0));
    let count = handled.clone();
    let node = world.add_node(name);
    let started = world.start(node, Duration::from_secs(1), move || {
        Handlers::new().with(move |Echo(n)| {
            *count.lock() += 1;
            n
        })
    });
    assert_eq!(started, Ok(()));
    (node, handled)
}

/// Starts `node` without handlers, and runs `main` on it.
fn start_plain(world: &World, node: NodeId, main: impl FnOnce() + 'static) {
    let started = world.start(node, Duration::from_secs(1), || {
        main();
        Handlers::new()
    });
    assert_eq!(started, Ok(()));
}

fn echo(server: NodeId, n: u64) -> Option<u64> {
    Peer::simulated(server).call(&Echo(n))
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}
