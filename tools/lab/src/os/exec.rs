//! Hands this process over to another program.

use std::path::Path;
use std::process::Command;

use crate::error::Error;

/// Replaces this process with `program`, so that signals reach it directly. Where that is impossible, runs the program
/// to completion and returns its exit code.
///
/// # Errors
///
/// If the program cannot be started.
pub fn exec(program: &mut Command) -> Result<u8, Error> {
    hand_over(program).map_err(|error| Error::file("run", Path::new(program.get_program()), &error))
}

#[cfg(unix)]
fn hand_over(program: &mut Command) -> std::io::Result<u8> {
    Err(std::os::unix::process::CommandExt::exec(program))
}

#[cfg(not(unix))]
fn hand_over(program: &mut Command) -> std::io::Result<u8> {
    // Ctrl-C reaches the whole console. This process must outlive the program, which cleans up first. If the call
    // fails, a handler is already installed.
    let _ = ctrlc::set_handler(|| {});
    let code = program.status()?.code().and_then(|code| u8::try_from(code).ok());
    Ok(code.unwrap_or(crate::exit::KIT_FAILED))
}
