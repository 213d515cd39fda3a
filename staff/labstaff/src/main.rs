//! The staff's `cargo lab`. It extends the `lab` library with commands and options that need the reference or student
//! submissions. `lablauncher` builds and starts it.
//!
//! Start with `commands/`, which has one module per command. `submissions/`, `bugs/` and `mutants/` grade code that
//! is overlaid on a copy of the kit (`labworktree`), and `roster/` reads class lists and gradebooks.

mod bugs;
mod chapters;
mod class;
mod commands;
mod folder;
mod journal;
mod mutants;
mod pool;
mod profile;
mod release;
mod stderr;
mod zip;

use std::process::ExitCode;

fn main() -> ExitCode {
    lab::commands::exit_code(commands::run(&commands::args::Invocation::read()))
}
