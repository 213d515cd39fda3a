//! The programs of `cargo lab experiment`. They use `labrpc` just as your code does, and are not graded, so feel free
//! to change them.
//!
//! Each family is a folder, with one file per experiment. `experiment.rs` defines what an experiment consists of,
//! `support.rs` has shared helpers, `lessons.toml` has the text around each table, and `command/` turns the results
//! into tables and pictures.

mod command;
mod experiment;
mod families;
mod record;
mod support;

mod caches;
mod consensus;
mod locks;
mod overload;
mod replication;
mod transactions;

use std::process::ExitCode;

fn main() -> ExitCode {
    let words = Vec::from_iter(std::env::args_os().skip(1));
    lab::commands::exit_code(command::run(&words).map(|()| lab::exit::PASSED))
}
