//! A real cluster: the students' Raft and key-value service, unchanged, as processes that communicate over TCP, save to
//! real disks, and serve any Redis client.
//!
//! The lab code does not depend on the simulator. It uses `labrpc`'s threads, locks, channels and clocks, which are
//! real outside a simulation. It reaches other servers through `Peer` and its disk through `Persister`. This package
//! provides real implementations of both, along with everything else a server needs.
//!
//! To run a service of your own on them, start at [`Cluster`]. The chapter "Using your Raft" has an example.
//!
//! To read the code, start with `node/`, which assembles one server, and `serve.rs`, which runs it. `runtime/` opens its
//! network and its disk. `disk/` stores its data, `rpc/` connects it to the other servers, and `redis/` serves its clients. `cluster/` starts the servers,
//! and `torture/` injects faults into them under load.
//!
//! For example, `redis/` parses a SET, and the student's `Client` executes it on the same thread. Its call reaches the leader
//! through `rpc/`. Raft saves the entry to `disk/`, which returns once it is durable. When the entry is committed, `node/`
//! delivers it to the service.
//!
//! A membership change is driven by `cluster/reconcile/` and carried out by the leader's `node/reconfigure.rs`, provided
//! that the student's code has passed `membership/probe/`.

// On other platforms, the program only reports that it needs Unix.
#![cfg(unix)]

mod args;
mod cluster;
mod console;
#[doc(hidden)]
pub mod disk;
mod error;
mod membership;
mod node;
mod os;
mod redis;
mod rpc;
mod runtime;
mod serve;
mod service;
mod torture;

use std::process::ExitCode;

pub use self::error::Error;
pub use self::runtime::{Cluster, Server};

/// Runs the command given on the command line, and returns the exit code.
#[doc(hidden)]
pub fn run() -> ExitCode {
    os::open_files::raise_limit();
    match args::run() {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            console::print::warn(&error);
            ExitCode::from(error.code)
        }
    }
}
