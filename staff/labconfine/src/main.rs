//! Runs a program in the sandbox: `labconfine [--read PATH]... [--write PATH]... -- PROGRAM [ARGUMENT]...`.
//!
//! `cargo lab grade` uses it to compile submissions when bubblewrap is unavailable.

use std::ffi::OsString;
use std::process::{Command, ExitCode};

use labconfine::{Permissions, confine};

fn main() -> ExitCode {
    let Some((permissions, mut program)) = read(std::env::args_os().skip(1)) else {
        eprintln!("labconfine: [--read PATH]... [--write PATH]... -- PROGRAM [ARGUMENT]...");
        return ExitCode::from(2);
    };
    let why = match confine(&permissions) {
        Ok(()) => run(&mut program),
        Err(why) => why,
    };
    eprintln!("labconfine: {why}");
    ExitCode::from(3)
}

/// Parses the command line; `None` if it is invalid.
fn read(mut arguments: impl Iterator<Item = OsString>) -> Option<(Permissions, Command)> {
    let mut permissions = Permissions { programs: true, ..Permissions::default() };
    loop {
        let option = arguments.next()?;
        match option.to_str()? {
            "--read" => permissions.read.push(arguments.next()?.into()),
            "--write" => permissions.write.push(arguments.next()?.into()),
            "--" => break,
            _ => return None,
        }
    }
    let mut program = Command::new(arguments.next()?);
    program.args(arguments);
    Some((permissions, program))
}

/// Replaces this process with the program. Returns only on failure, with the reason.
#[cfg(unix)]
fn run(program: &mut Command) -> String {
    std::os::unix::process::CommandExt::exec(program).to_string()
}

#[cfg(not(unix))]
fn run(_program: &mut Command) -> String {
    unreachable!("confinement always fails on this system")
}
