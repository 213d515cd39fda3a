//! The `cargo lab` binary shipped in student kits.

use std::process::ExitCode;

use lab::{Error, commands};

fn main() -> ExitCode {
    commands::exit_code(run())
}

fn run() -> Result<u8, Error> {
    if let Some(code) = lab::build::relaunch(&["run", "--package", "lab"])? {
        return Ok(code);
    }
    let arguments = commands::read_command_line()?;
    commands::watch_for_interrupts()?;
    let command = arguments.command.as_ref();
    commands::dispatch(commands::catalog_for(command)?, command)
}
