//! The smallest duel, for a diagram: two proposers, and one acceptor that is a majority by itself.

use std::time::Duration;

use labrpc::{Handlers, Links, Peer, World, thread};
use tracing::info;

use super::protocol::{Accept, Acceptor, Backoff, Design, Prepare, Promise};
use crate::consensus::checker::{Checker, Value};
use crate::consensus::server::Answer;
use crate::support::{delay, ms, shared, start};

/// The time between a proposer's two phases. It is long enough for its rival to be refused and to prepare again.
const PAUSE: Duration = ms(20);

fn propose(acceptor: &Peer, ballot: u64) -> Option<Value> {
    info!("ballot {ballot}");
    let Promise(accepted) = acceptor.call(&Prepare(ballot))?.0?;
    let value = accepted.map_or(Value(ballot, 1), |(_, value)| value);
    thread::sleep(PAUSE);
    acceptor.call(&Accept(ballot, value))?.0.map(|()| value)
}

fn serve(design: Design) -> Handlers {
    let acceptor = shared(Acceptor::default());
    let other = acceptor.clone();
    Handlers::new()
        .with(move |Prepare(ballot)| {
            Answer(acceptor.lock().prepare(ballot).inspect(|_| info!("promised {ballot}")))
        })
        .with(move |Accept(ballot, value)| Answer(other.lock().accept(ballot, value, design)))
}

/// Starts the second proposer between the first one's phases.
pub(super) fn run(world: &World, design: Design) -> Checker {
    delay(world, Links::All, ms(5)..ms(5) + Duration::from_micros(1));
    let first = start(world, "S0", Handlers::new);
    let acceptor = start(world, "acceptor", move || serve(design));
    let second = start(world, "S1", Handlers::new);
    let checker = Checker::new(world, 2);
    for (id, node) in [first, second].into_iter().enumerate() {
        let checker = checker.clone();
        world.spawn_on(node, "proposer", move || {
            let mut backoff = Backoff::new(design);
            for ballot in (id as u64 + 1..).step_by(2) {
                checker.record("ballot", 1);
                if let Some(value) = propose(&Peer::simulated(acceptor), ballot) {
                    info!("decided {value:?}");
                    return checker.decide(id, 0, value);
                }
                backoff.wait();
            }
        });
        thread::sleep(PAUSE);
    }
    checker
}
