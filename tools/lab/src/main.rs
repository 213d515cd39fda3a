//! The `cargo lab` binary shipped in student kits.

use std::process::ExitCode;

use lab::commands::{self, Arguments};
use lab::{Error, students};

fn main() -> ExitCode {
    commands::exit_code(run())
}

fn run() -> Result<u8, Error> {
    let arguments = Arguments::read()?;
    commands::watch_for_interrupts()?;
    commands::run(students::catalog()?, &arguments)
}
