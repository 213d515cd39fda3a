//! The client-facing side of a server, which speaks the Redis protocol.
//!
//! `request.rs` and `reply.rs` implement the protocol, and `commands.rs` the commands. `read_modify_write.rs` defines
//! the commands that depend on the old value, and `coalesce.rs` executes them. `info.rs` describes the server, and
//! `unsupported.rs` explains what it lacks. `guard.rs` refuses other users. `socket.rs` queues pipelined requests, `connection.rs` decides which may
//! overlap, `parking.rs` times them out, and `thread_pool.rs` provides the threads. The student's clients execute the
//! operations: see `service/clients.rs`.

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
use std::sync::Arc;
use std::thread;

use parking_lot::Mutex;

use self::coalesce::Coalescer;
use self::connection::{Connection, Service};
use labloopback::{Guard, refuse};

use self::thread_pool::ThreadPool;
use crate::node::Node;
use crate::os::accept::accept_each;
use crate::os::open_files::CONNECTIONS_MAX;

/// Starts serving clients in the background: those that the `guard` admits, or all.
pub(crate) fn listen(listener: TcpListener, node: Arc<Node>, guard: Option<Guard>) {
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
    let clients = service.node.clients.clone();
    let most = move || clients.budget().connections;
    let full = |most| {
        let advice = if most < CONNECTIONS_MAX { "; to allow more, raise its `ulimit -Hn`" } else { "" };
        format!("-ERR this server cannot accept any more connections: its limit is {most}{advice}\r\n").into()
    };
    accept_each("client", listener, most, full, move |stream, permit| {
        // On a department's server, all users type the book's port.
        if let Some(guard) = guard.filter(|guard| !guard.admits(&stream)) {
            let advice = "use the port that your own `cargo lab cluster` has printed";
            let reply =
                format!("-DENIED this cluster belongs to {}; {advice}\r\n", guard.owner().escape_debug());
            return refuse(&stream, reply.as_bytes());
        }
        match Connection::new(&service, stream, permit) {
            Ok(connection) => connection.serve(Vec::new()),
            Err(error) => tracing::info!(%error, "a client disconnected"),
        }
    });
}
