//! The client-facing side of a server, which speaks the Redis protocol.
//!
//! `request.rs` and `reply.rs` implement the protocol, and `commands.rs` the commands. `read_modify_write.rs` defines
//! the commands that depend on the old value, and `coalesce.rs` executes them. `connection.rs` decides which
//! pipelined requests may overlap, `parking.rs` times them out, and `thread_pool.rs` provides the threads. The
//! student's clients execute the operations: see `clients.rs` in the parent folder.

mod coalesce;
mod commands;
mod connection;
mod parking;
mod read_modify_write;
mod reply;
mod request;
mod thread_pool;

use std::net::TcpListener;
use std::sync::{Arc, Weak};
use std::thread;

use parking_lot::Mutex;

use self::coalesce::Coalescer;
use self::connection::Connection;
use self::parking::Parking;
use self::thread_pool::ThreadPool;
use crate::accept::accept_each;
use crate::node::Node;

/// The maximum number of client connections.
const CONNECTIONS_MAX: usize = 1000;

/// The state shared by all connections.
struct Service {
    node: Arc<Node>,
    threads: ThreadPool,
    coalescer: Coalescer,
    /// The slots in which connections are parked while their operations run.
    places: Mutex<Vec<Weak<Parking>>>,
}

/// Starts serving clients in the background.
pub(crate) fn listen(listener: TcpListener, node: Arc<Node>) {
    let service = Arc::new(Service {
        node,
        threads: ThreadPool::new(),
        coalescer: Coalescer::default(),
        places: Mutex::default(),
    });
    let watched = service.clone();
    let watch = move || {
        parking::watch(&watched.places, |connection, replies| {
            watched.threads.run(move || connection.serve(replies));
        });
    };
    thread::Builder::new().name("waiting clients".into()).spawn(watch).expect("a thread can be started");
    let full = b"-ERR this server cannot accept any more connections\r\n";
    accept_each("client", listener, CONNECTIONS_MAX, full, move |stream, permit| {
        match Connection::new(&service, stream, permit) {
            Ok(connection) => connection.serve(Vec::new()),
            Err(error) => tracing::info!(%error, "a client disconnected"),
        }
    });
}
