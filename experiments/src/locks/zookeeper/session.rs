//! Session expiry. The holder is paused just before it writes, and its heartbeats stop. The server passes the lock
//! on, but cannot stop the old holder's write.

use std::time::Duration;

use labrpc::sync::Arc;
use labrpc::{Handlers, NodeId, Peer, World, channel, thread};
use tracing::info;

use super::queue::{self, Leave, RELEASES, Server, WORK, Watched, acquire};
use crate::experiment::{Outcome, Settings};
use crate::support::{Done, Shared, ms, requests, shared, start};

const SESSION_TIMEOUT: Duration = ms(3_000);

/// What the storage does with the sequence number that comes with a write.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Token {
    Ignored,
    Checked,
}

requests! {
    /// Keeps alive the session of the client with this sequence number.
    Ping(u64) -> Done;
    /// A write by the client with this sequence number. The reply is true if it is accepted.
    Write(u64) -> bool;
}

/// Removes a client from the queue when its session expires, as ZooKeeper deletes an ephemeral node.
fn sessions(server: &Arc<Server>) -> Handlers {
    let pings = [1, 2].map(|number| {
        let ((ping, pings), server) = (channel::unbounded(), server.clone());
        thread::spawn(move || {
            while pings.recv_timeout(SESSION_TIMEOUT).is_ok() {}
            server.leave(number);
            info!("C{number}'s session has expired");
        });
        ping
    });
    Handlers::new().with(move |Ping(number)| {
        // An expired session stays expired.
        let _ = pings[number as usize - 1].send(());
        Done
    })
}

/// Records the sequence number of each accepted write.
fn storage(writes: Shared<Vec<u64>>, token: Token) -> Handlers {
    Handlers::new().with(move |Write(number)| {
        let mut writes = writes.lock();
        let accepts = token == Token::Ignored || writes.iter().all(|&earlier| earlier <= number);
        info!("{} C{number}'s write", if accepts { "accepts" } else { "rejects" });
        writes.extend(accepts.then_some(number));
        accepts
    })
}

fn keep_alive(server: NodeId, number: u64) {
    loop {
        thread::sleep(SESSION_TIMEOUT / 3);
        Peer::simulated(server).call(&Ping(number)).expect("no message is lost");
    }
}

/// C1 works, writes and releases the lock, but is paused during its work. C2 writes as soon as it holds the lock.
pub(super) fn run(world: &World, settings: &Settings, token: Token) -> Outcome {
    let node = world.add_node("server");
    let server = queue::start(world, node, sessions);
    let [first, second] = ["C1", "C2"].map(|name| start(world, name, Handlers::new));
    let writes = shared(Vec::new());
    let handlers = storage(writes.clone(), token);
    let storage = start(world, "storage", || handlers);
    let (done, finished) = channel::unbounded();
    for (number, client) in [(1, first), (2, second)] {
        let done = done.clone();
        world.spawn_on(client, "heartbeat", move || keep_alive(node, number));
        world.spawn_on(client, "client", move || {
            let own = acquire(&Peer::simulated(node), Watched::Neighbour);
            if client == first {
                thread::sleep(WORK);
            }
            Peer::simulated(storage).call(&Write(own)).expect("no message is lost");
            if client == first {
                info!("{RELEASES}");
                Peer::simulated(node).call(&Leave(own)).expect("no message is lost");
            }
            done.send(()).expect("the receiver is alive");
        });
        server.changed.wait_while(&mut server.line.lock(), |line| line.last < number);
    }
    server.wait_for_watchers(1);
    let before = server.line.lock().requests;
    thread::sleep(WORK / 10);
    world.note_network("C1 is paused");
    world.pause(first);
    thread::sleep(settings.millis("pause-ms"));
    world.note_network("C1 resumes");
    world.resume(first);
    finished.iter().take(2).for_each(drop);

    let is_stale = !writes.lock().is_sorted();
    // Only a trace ends with the violation. The table shows the number instead.
    if is_stale && world.is_recording() {
        world.fail("C1 overwrote C2's write after its session had expired");
    }
    let requests = server.line.lock().requests - before;
    Outcome { cells: vec![requests as f64, f64::from(is_stale)], series: Vec::new() }
}
