//! `cargo lab cluster`: a local cluster with one process per server.
//!
//! The supervisor is a reconciliation loop that never waits for a server or a terminal. In each turn, `process.rs`
//! collects the servers' reports, `reconcile/` decides on one step, and `servers.rs` takes it. `supervisor.rs` runs
//! that loop, with commands from `control.rs` and output through `screen.rs`.

mod action;
mod control;
mod default_folder;
mod description;
mod folder;
mod ports;
mod process;
mod reconcile;
mod screen;
mod servers;
mod supervisor;
mod wording;

pub(crate) use self::action::Action;
pub(crate) use self::folder::{SERVERS_MAX, remove, vacate, witness_file};
pub(crate) use self::reconcile::State;
pub(crate) use self::servers::Cluster;
pub(crate) use self::supervisor::{ClusterArguments, run};
