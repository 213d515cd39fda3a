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

/// Under a limit on address space, replaces this process with the same command and one arena. By default, glibc reserves
/// 64 MB for each thread, and a failed allocation aborts. It reads the setting only when a process starts: see mallopt(3).
#[cfg(target_os = "linux")]
pub(crate) fn use_one_arena() -> Result<(), Error> {
    use std::env;

    use rustix::process::{Resource, getrlimit};

    const VARIABLE: &str = "MALLOC_ARENA_MAX";
    if getrlimit(Resource::As).current.is_some()
        && env::var_os(VARIABLE).is_none_or(|arenas| arenas != "1")
        && let Ok(program) = env::current_exe()
    {
        exec(Command::new(program).args(env::args_os().skip(1)).env(VARIABLE, "1"))?;
    }
    Ok(())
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
