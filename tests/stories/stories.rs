//! Keeps a command of earlier releases working: `cargo run --example stories -- DESIGN [FILE]` prints the events of a
//! run, or writes its trace to a file. `cargo lab experiment` supersedes it.
//!
//! The programs are in `experiments/src`. This example runs that package through cargo, because a dependency on it would
//! be built along with every test.

use std::env;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo
        .args(["run", "--quiet", "--package", "labexperiment", "--", "--story"])
        .args(env::args_os().skip(1));
    match cargo.status() {
        Ok(status) => ExitCode::from(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(3)),
        Err(error) => {
            eprintln!("cannot run cargo: {error}");
            ExitCode::from(3)
        }
    }
}
