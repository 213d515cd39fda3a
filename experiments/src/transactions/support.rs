//! What the programs share: messages, calls with a timeout, and servers that restart after a crash.

use std::cell::Cell;
use std::fmt::Display;
use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::{
    Effect, Handlers, InFlight, Kinds, Leg, LinkRule, Links, Moment, NodeId, Peer, Request, World, channel,
    thread,
};
use serde::{Deserialize, Serialize};

use super::database::{Database, State};
use crate::support::{delay, ms};

/// How long a caller waits for a reply.
pub(super) const TIMEOUT: Duration = Duration::from_millis(500);

/// How long a crashed server stays down by default.
pub(super) const OUTAGE: Duration = Duration::from_secs(10);

thread_local! {
    /// How long a crashed server stays down in this run. A whole simulation runs on one OS thread.
    pub(super) static RESTART_DELAY: Cell<Duration> = const { Cell::new(OUTAGE) };
}

/// How long a run goes on after its fault. Every timer and bounded retry in these programs ends sooner.
pub(super) const OBSERVATION: Duration = Duration::from_secs(120);

/// The time between a program's setup and its first step.
const SETUP: Duration = Duration::from_secs(1);

/// Displays a state that is a plain enum as the name of its variant.
macro_rules! display_as_debug {
    ($state:ty) => {
        impl std::fmt::Display for $state {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                write!(f, "{self:?}")
            }
        }
    };
}
pub(super) use display_as_debug;

/// The result of a run. It is displayed as one line.
pub(super) trait Outcome: Display {
    /// The run's row in the table.
    fn cells(&self) -> Vec<f64>;

    /// True if the run broke the application's invariant, or showed a client a state that does.
    fn is_anomaly(&self) -> bool;
}

/// An empty acknowledgement.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Ack;

/// A reply that accepts or rejects a request.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Answer {
    Yes,
    No,
}

/// Sends a request once. `None` means that no reply arrived in time; the request may still be executed.
pub(super) fn call<R: Request>(to: NodeId, request: R) -> Option<R::Reply> {
    let (reply, replies) = channel::unbounded();
    thread::spawn(move || {
        if let Some(received) = Peer::simulated(to).call(&request) {
            // The receiver is dropped at the timeout.
            let _ = reply.send(received);
        } else {
            // Keeps the channel open, so that a lost message also costs a whole timeout.
            thread::sleep(TIMEOUT);
        }
    });
    replies.recv_timeout(TIMEOUT).ok()
}

/// Repeats a request until it is answered, so its handler must be idempotent.
pub(super) fn retry<R: Request + Clone>(to: NodeId, request: R) -> R::Reply {
    loop {
        if let Some(reply) = call(to, request.clone()) {
            return reply;
        }
    }
}

/// Adds the nodes of a program, in the order of their lanes in a diagram.
pub(super) fn add_nodes<const N: usize>(world: &World, names: [&str; N]) -> [NodeId; N] {
    // Diagrams need slanted arrows and an empty lane between two nodes to have room for the messages' names.
    delay(world, Links::All, ms(4)..ms(6));
    names.map(|name| {
        if name != names[0] {
            world.add_node("");
        }
        world.add_node(name)
    })
}

/// A fault that affects the requests of type `R` on some links.
pub(super) fn on_requests<R: Request>(links: Links, effect: Effect) -> LinkRule {
    LinkRule { links, kinds: Kinds::Only(R::KIND), leg: Some(Leg::Request), effect }
}

/// Makes a node crash just after it sends its `nth` request of type `R` from now.
pub(super) fn crash_on_sending<R: Request>(world: &World, node: NodeId, nth: u32, in_flight: InFlight) {
    world.crash_at(node, Moment::Sent { leg: Leg::Request, kind: R::KIND }, nth, in_flight);
}

/// Starts a node that has no database and serves no requests.
pub(super) fn start_client(world: &World, node: NodeId) {
    world.start(node, SETUP, Handlers::new).expect("a client starts immediately");
}

/// A node with a database. After each crash, it is down for [`RESTART_DELAY`] and then restarts.
#[derive(Clone)]
pub(super) struct Server<S> {
    world: World,
    node: NodeId,
    /// The database of the current incarnation.
    database: Arc<Mutex<Database<S>>>,
}

impl<S: State> Server<S> {
    /// Starts a server. Each incarnation calls `main`, which may spawn threads and returns the handlers.
    pub(super) fn start(
        world: &World,
        node: NodeId,
        main: impl Fn(Database<S>) -> Handlers + Clone + Send + 'static,
    ) -> Server<S> {
        let database = Arc::new(Mutex::new(Database::open(node)));
        let server = Server { world: world.clone(), node, database };
        server.boot(main.clone());
        let supervised = server.clone();
        thread::spawn(move || {
            loop {
                supervised.wait_out_crash();
                supervised.boot(main.clone());
            }
        });
        server
    }

    fn boot(&self, main: impl FnOnce(Database<S>) -> Handlers + 'static) {
        let database = Database::<S>::open(self.node);
        *self.database.lock() = database.clone();
        // This fails only if the node crashes again immediately, and then it is restarted again.
        let _ = self.world.start(self.node, SETUP, move || {
            // A log macro evaluates its arguments only in a recorded run, so take the lock outside it.
            let state = database.read();
            tracing::info!("{state}");
            main(database)
        });
    }

    fn wait_out_crash(&self) {
        while self.world.is_up(self.node) {
            // A call on a node returns as soon as the node crashes.
            let _ = self.world.on(self.node, OBSERVATION, || thread::sleep(OBSERVATION));
        }
        self.world.note_network(&format!("{} crashes", self.world.names()[self.node.0 as usize]));
        self.world.note_of(self.node, &format!("down: {}", self.saved()));
        thread::sleep(RESTART_DELAY.get());
    }

    /// Starts `work` on the server after a pause. It is lost if the server is down, and ends if the server crashes.
    pub(super) fn begin(&self, work: impl FnOnce(Database<S>) + 'static) {
        thread::sleep(SETUP);
        let database = self.database.lock().clone();
        self.world.spawn_on(self.node, "work", move || work(database));
    }

    /// The state on the server's disk.
    pub(super) fn saved(&self) -> S {
        Database::<S>::open(self.node).read()
    }
}
