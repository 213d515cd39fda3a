//! ZooKeeper's lock recipe: clients form a queue, and the first one holds the lock. Each of the others watches a
//! client ahead of it. The choice of which client to watch determines the cost of a release.

mod session;

use std::time::Duration;

use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::{Handlers, NodeId, Peer, Request, World, channel, thread};
use serde::{Deserialize, Serialize};
use tracing::info;

use self::session::Token;
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::Done;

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

/// How long a client works while holding the lock.
const WORK: Duration = Duration::from_secs(1);

/// The time limit for each step of the example.
const STEP: Duration = Duration::from_secs(60);

/// The message that the holder logs before releasing the lock.
pub(crate) const RELEASES: &str = "releases the lock";

/// Which client a waiting client watches.
#[derive(Clone, Copy)]
enum Watched {
    /// The lock holder: a naive variant.
    Holder,
    /// Its predecessor in the queue, as the recipe prescribes.
    Neighbour,
}

/// Joins the queue; the reply is the client's sequence number.
#[derive(Debug, Serialize, Deserialize)]
struct Join;

/// Lists the queue.
#[derive(Debug, Serialize, Deserialize)]
struct Who;

/// Waits until the client with this sequence number has left the queue.
#[derive(Debug, Serialize, Deserialize)]
struct Watch(u64);

/// Removes the client with this sequence number from the queue.
#[derive(Debug, Serialize, Deserialize)]
struct Leave(u64);

/// The reply to [`Watch`], which may take a long time to arrive.
#[derive(Debug, Serialize, Deserialize)]
struct Gone(u64);

impl Request for Join {
    type Reply = u64;
    const KIND: &'static str = "join";
}

impl Request for Who {
    type Reply = Vec<u64>;
    const KIND: &'static str = "who?";
}

impl Request for Watch {
    type Reply = Gone;
    const KIND: &'static str = "watch";
}

impl Request for Leave {
    type Reply = Done;
    const KIND: &'static str = "leave";
}

/// The queue on the server.
#[derive(Default)]
struct Line {
    last: u64,
    numbers: Vec<u64>,
    /// The sequence number that each waiting client watches.
    watched: Vec<u64>,
    /// The number of requests that have concerned the queue.
    requests: usize,
}

#[derive(Default)]
struct Server {
    line: Mutex<Line>,
    changed: Condvar,
}

impl Server {
    /// Counts a request.
    fn counted(&self) -> &Server {
        self.line.lock().requests += 1;
        self
    }

    fn join(&self) -> u64 {
        let mut line = self.line.lock();
        line.last += 1;
        let number = line.last;
        line.numbers.push(number);
        info!("queue: {:?}", line.numbers);
        self.changed.notify_all();
        number
    }

    fn watch(&self, number: u64) -> Gone {
        let mut line = self.line.lock();
        if line.numbers.contains(&number) {
            line.watched.push(number);
            self.changed.notify_all();
            self.changed.wait_while(&mut line, |line| line.numbers.contains(&number));
        }
        Gone(number)
    }

    fn leave(&self, number: u64) -> Done {
        let mut line = self.line.lock();
        line.numbers.retain(|&other| other != number);
        line.watched.retain(|&other| other != number);
        info!("queue: {:?}", line.numbers);
        self.changed.notify_all();
        Done
    }

    /// Waits until `count` clients have set a watch.
    fn wait_for_watchers(&self, count: usize) {
        self.changed.wait_while(&mut self.line.lock(), |line| line.watched.len() != count);
    }
}

/// Starts the server, with any further handlers that `extra` returns.
fn start(world: &World, node: NodeId, extra: fn(&Arc<Server>) -> Handlers) -> Arc<Server> {
    let server = Arc::new(Server::default());
    let [joined, asked, watched, left] = [(); 4].map(|()| server.clone());
    let started = world.start(node, STEP, move || {
        extra(&joined)
            .with(move |Join| joined.counted().join())
            .with(move |Who| asked.counted().line.lock().numbers.clone())
            .with(move |Watch(number)| watched.counted().watch(number))
            .with(move |Leave(number)| left.counted().leave(number))
    });
    started.expect("the server starts immediately");
    server
}

/// Joins the queue and waits until this client is first. Returns its sequence number.
fn acquire(server: &Peer, watched: Watched) -> u64 {
    const REACHED: &str = "no message is lost in this example";
    let own = server.call(&Join).expect(REACHED);
    loop {
        let line = server.call(&Who).expect(REACHED);
        let mut in_front = line.into_iter().filter(|&number| number < own);
        let other = match watched {
            Watched::Holder => in_front.next(),
            Watched::Neighbour => in_front.next_back(),
        };
        let Some(other) = other else {
            info!("holds the lock");
            return own;
        };
        info!("watches C{other}");
        server.call(&Watch(other)).expect(REACHED);
    }
}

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
