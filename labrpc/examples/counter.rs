//! A counter service on a network that drops one message in ten.
//!
//! `cargo run -p labrpc --example counter -- 7` runs it on seed 7. The chapter `handouts/src/tour.md` walks
//! through it. Feel free to change this file: it is not graded.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::{Config, Handlers, Peer, Request, run, unreliable};
use serde::{Deserialize, Serialize};

/// A request to increment the counter.
#[derive(Debug, Serialize, Deserialize)]
struct AddOne {
    client: u64,
    /// The request's sequence number; `None` if this client does not use sequence numbers.
    number: Option<u64>,
}

impl Request for AddOne {
    type Reply = ();
    const KIND: &'static str = "AddOne";
}

/// The server's state.
#[derive(Default)]
struct Counter {
    value: u64,
    /// The sequence number of each client's last executed request.
    last: BTreeMap<u64, u64>,
}

impl Counter {
    fn add_one(&mut self, request: AddOne) {
        if let Some(number) = request.number {
            if self.last.get(&request.client) == Some(&number) {
                return;
            }
            self.last.insert(request.client, number);
        }
        self.value += 1;
    }
}

/// The client's retry strategy.
#[derive(Clone, Copy)]
enum Way {
    Once,
    UntilAnswered,
    UntilAnsweredByNumber,
}

/// Sends 100 increments. Returns how many received a reply, and the counter's final value.
fn add_hundred(seed: u64, way: Way) -> (u64, u64) {
    let report = run(&Config::new(seed), move |world| {
        for rule in unreliable() {
            world.add_rule(rule);
        }
        let counter = Arc::new(Mutex::new(Counter::default()));
        let (server, shared) = (world.add_node("server"), counter.clone());
        let started = world.start(server, Duration::from_secs(1), || {
            Handlers::new().with(move |request: AddOne| shared.lock().add_one(request))
        });
        started.expect("the server starts immediately");

        let mut answered = 0;
        for number in 1..=100 {
            let ask = || {
                let number = matches!(way, Way::UntilAnsweredByNumber).then_some(number);
                Peer::simulated(server).call(&AddOne { client: 1, number })
            };
            let mut answer = ask();
            while answer.is_none() && !matches!(way, Way::Once) {
                answer = ask();
            }
            answered += u64::from(answer.is_some());
        }
        let value = counter.lock().value;
        (answered, value)
    });
    report.outcome.expect("nothing in this run can fail")
}

fn main() {
    let seed = std::env::args()
        .nth(1)
        .map_or(1, |seed| seed.parse().expect("the seed must be a non-negative integer"));
    println!("seed {seed:<18}answered  counted");
    let ways = [
        ("no retries", Way::Once),
        ("retries", Way::UntilAnswered),
        ("retries, deduplicated", Way::UntilAnsweredByNumber),
    ];
    for (name, way) in ways {
        let (answered, counted) = add_hundred(seed, way);
        println!("{name:<23}{answered:>8} {counted:>8}");
    }
}
