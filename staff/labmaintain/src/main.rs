//! The commands of `cargo lab` that maintain the kit, on top of all others. `labstaff` builds and starts this program.
//!
//! Start with `commands/`, which has one module per command. `bugs/` grades code that is overlaid on a copy of
//! the kit (`labworktree`).

mod bugs;
mod commands;
mod journal;
mod pool;
mod profile;

use std::process::ExitCode;

fn main() -> ExitCode {
    lab::commands::exit_code(commands::main())
}
