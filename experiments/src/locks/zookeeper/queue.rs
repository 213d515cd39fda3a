//! The lock's queue on the server, and how a client waits for its turn.

use std::time::Duration;

use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::{Handlers, NodeId, Peer, Request, World};
use serde::{Deserialize, Serialize};
use tracing::info;

use crate::support::Done;

/// How long a client works while holding the lock.
pub(super) const WORK: Duration = Duration::from_secs(1);

/// The time limit for each step of the example.
pub(super) const STEP: Duration = Duration::from_secs(60);

/// The message that the holder logs before releasing the lock.
pub(crate) const RELEASES: &str = "releases the lock";

/// Which client a waiting client watches.
#[derive(Clone, Copy)]
pub(super) enum Watched {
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
pub(super) struct Leave(pub(super) u64);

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
pub(super) struct Line {
    pub(super) last: u64,
    numbers: Vec<u64>,
    /// The sequence number that each waiting client watches.
    watched: Vec<u64>,
    /// The number of requests that have concerned the queue.
    pub(super) requests: usize,
}

#[derive(Default)]
pub(super) struct Server {
    pub(super) line: Mutex<Line>,
    pub(super) changed: Condvar,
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

    pub(super) fn leave(&self, number: u64) -> Done {
        let mut line = self.line.lock();
        line.numbers.retain(|&other| other != number);
        line.watched.retain(|&other| other != number);
        info!("queue: {:?}", line.numbers);
        self.changed.notify_all();
        Done
    }

    /// Waits until `count` clients have set a watch.
    pub(super) fn wait_for_watchers(&self, count: usize) {
        self.changed.wait_while(&mut self.line.lock(), |line| line.watched.len() != count);
    }
}

/// Starts the server, with any further handlers that `extra` returns.
pub(super) fn start(world: &World, node: NodeId, extra: fn(&Arc<Server>) -> Handlers) -> Arc<Server> {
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
pub(super) fn acquire(server: &Peer, watched: Watched) -> u64 {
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
