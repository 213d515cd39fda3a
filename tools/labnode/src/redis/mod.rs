//! The client-facing side of a server, which speaks the Redis protocol.
//!
//! `request.rs` and `reply.rs` implement the protocol, and `commands.rs` the commands. `read_modify_write.rs` defines
//! the commands that depend on the old value, and `coalesce.rs` executes them. `info.rs` describes the server, and
//! `unsupported.rs` explains what it lacks. `socket.rs` queues pipelined requests, `connection.rs` decides which may
//! overlap, `parking.rs` times them out, and `thread_pool.rs` provides the threads. The student's clients execute the
//! operations: see `clients.rs` in the parent folder.

mod coalesce;
mod commands;
mod connection;
mod info;
mod parking;
mod read_modify_write;
mod reply;
mod request;
mod socket;
mod thread_pool;
mod unsupported;

use std::net::TcpListener;
use std::sync::{Arc, Weak};
use std::thread;

use parking_lot::Mutex;

use self::coalesce::Coalescer;
use self::connection::Connection;
use self::parking::Parking;
use self::thread_pool::ThreadPool;
use crate::node::Node;
use crate::os::accept::accept_each;
use crate::os::open_files::CONNECTIONS_MAX;

/// The state shared by all connections.
struct Service {
    node: Arc<Node>,
    threads: ThreadPool,
    coalescer: Coalescer,
    /// The slots in which connections are parked while their operations run.
    places: Mutex<Vec<Weak<Parking>>>,
    /// Each read that runs alongside another operation of its connection holds a clone.
    extra_reads: Arc<()>,
}

/// Starts serving clients in the background.
pub(crate) fn listen(listener: TcpListener, node: Arc<Node>) {
    let service = Arc::new(Service {
        node,
        threads: ThreadPool::new(),
        coalescer: Coalescer::default(),
        places: Mutex::default(),
        extra_reads: Arc::default(),
    });
    let watched = service.clone();
    let watch = move || {
        parking::watch(&watched.places, |connection, replies| {
            watched.threads.run(move || connection.serve_after_timeout(replies));
        });
    };
    thread::Builder::new().name("waiting clients".into()).spawn(watch).expect("a thread can be started");
    let most = service.node.clients.budget.connections;
    let advice = if most < CONNECTIONS_MAX { "; to allow more, raise its `ulimit -Hn`" } else { "" };
    let full =
        format!("-ERR this server cannot accept any more connections: its limit is {most}{advice}\r\n");
    accept_each("client", listener, most, full.as_bytes(), move |stream, permit| {
        match Connection::new(&service, stream, permit) {
            Ok(connection) => connection.serve(Vec::new()),
            Err(error) => tracing::info!(%error, "a client disconnected"),
        }
    });
}
