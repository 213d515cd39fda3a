//! ZooKeeper's lock recipe: clients form a queue, and the first one holds the lock. Each of the others watches a
//! client ahead of it. The choice of which client to watch determines the cost of a release.

mod queue;
mod session;

use labrpc::{Handlers, NodeId, Peer, World, channel, thread};
use tracing::info;

pub(crate) use self::queue::RELEASES;
use self::queue::{Leave, STEP, WORK, Watched, acquire, start};
use self::session::Token;
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};

pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "zookeeper-lock",
    summary: "The thundering herd, and a holder whose session expires",
    parameters: &[
        Parameter::new("waiters", 5, [1, 100], "the waiting clients in lock-herd and lock-line"),
        Parameter::new("pause-ms", 5_000, [0, 30_000], "the holder's pause; a session expires after 3 s"),
    ],
    designs: &[
        ("lock-herd", |world, settings| release(world, settings, Watched::Holder)),
        ("lock-line", |world, settings| release(world, settings, Watched::Neighbour)),
        ("lock-expiry", |world, settings| session::run(world, settings, Token::Ignored)),
        ("lock-fenced", |world, settings| session::run(world, settings, Token::Checked)),
    ],
    columns: &[("requests per release", 0), ("stale writes", 0)],
    runs: 1,
    view: View::Trace,
};

/// C1 holds the lock while other clients wait, and then releases it. The example ends when the next client holds the
/// lock and all others are waiting again.
fn release(world: &World, settings: &Settings, watched: Watched) -> Outcome {
    let waiters = settings.get("waiters") as usize;
    let node = world.add_node("server");
    let server = start(world, node, |_| Handlers::new());
    let (holds, holders) = channel::unbounded();
    let clients: Vec<NodeId> =
        (1..=waiters + 1).map(|number| world.add_node(&format!("C{number}"))).collect();
    for (place, &client) in clients.iter().enumerate() {
        let holds = holds.clone();
        world.start(client, STEP, Handlers::new).expect("a client starts immediately");
        world.spawn_on(client, "client", move || {
            holds.send(acquire(&Peer::simulated(node), watched)).expect("the receiver is alive");
        });
        // The next client joins once this client holds the lock or is waiting.
        if place == 0 {
            holders.recv().expect("the lock is free");
        } else {
            server.wait_for_watchers(place);
        }
    }
    thread::sleep(WORK);
    let before = server.line.lock().requests;
    let left = world.on(clients[0], STEP, move || {
        info!("{RELEASES}");
        Peer::simulated(node).call(&Leave(1))
    });
    left.expect("the server replies").expect("no message is lost");
    holders.recv().expect("a client is waiting");
    server.wait_for_watchers(waiters - 1);
    thread::sleep(WORK);
    let requests = server.line.lock().requests - before;
    Outcome { cells: vec![requests as f64, 0.0], series: Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::EXPERIMENT;

    #[test]
    fn an_expired_session_allows_a_stale_write_unless_it_is_fenced() {
        for seed in 1..=10 {
            for (design, pause, stale) in
                [("lock-expiry", 5_000, 1.0), ("lock-expiry", 2_000, 0.0), ("lock-fenced", 5_000, 0.0)]
            {
                let settings = EXPERIMENT.defaults().with("pause-ms", pause);
                assert_eq!(EXPERIMENT.cells(design, &settings, seed, ["stale writes"]), [stale], "{design}");
            }
        }
    }

    #[test]
    fn a_release_costs_two_requests_for_each_client_that_it_wakes() {
        for (seed, waiters) in (1..=10).flat_map(|seed| [(seed, 2), (seed, 30)]) {
            let settings = EXPERIMENT.defaults().with("waiters", waiters);
            let requests = |design| EXPERIMENT.cells(design, &settings, seed, ["requests per release"]);
            assert_eq!([requests("lock-herd"), requests("lock-line")], [[2.0 * waiters as f64], [2.0]]);
        }
    }
}
