//! Finds out why a build has ended without an error: from an interruption, from cargo's own message, or by asking the machine.

use std::fmt::{self, Display};
use std::sync::Mutex;
use std::thread;

use labgrading::early_exit::Shortage;

use crate::error::Error;
use crate::os::process_group;
use crate::terminal::interrupt;
use crate::threads;

/// The signals that end a compiler when it exceeds its CPU time limit, and when an allocation fails.
const SIGXCPU: i32 = 24;
const SIGABRT: i32 = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    CpuTime,
    Memory,
    Signal(i32),
    Silence,
}

impl Ending {
    pub(super) fn shortage(self) -> Option<Shortage> {
        match self {
            Ending::Memory => Some(Shortage::Memory),
            Ending::Signal(signal) => Shortage::of_signal(signal),
            Ending::CpuTime | Ending::Silence => None,
        }
    }
}

impl Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::CpuTime => write!(f, "used up its {} s of CPU time", process_group::cpu_seconds()),
            Ending::Memory => f.write_str("ran out of memory"),
            Ending::Signal(signal) => write!(f, "was killed by signal {signal}"),
            Ending::Silence => f.write_str("exited without an error message"),
        }
    }
}

/// Fails if the build has been interrupted.
pub(super) fn check_interrupt() -> Result<(), Error> {
    match interrupt::requested() {
        true => Err(Error::Interrupted("interrupted while building; nothing was graded".into())),
        false => Ok(()),
    }
}

pub(super) fn cannot_run(error: std::io::Error) -> Error {
    Error::of_io(format!("cannot run cargo: {error}"), &error)
}

/// Finds the package whose compiler died, and how. Cargo prints "could not compile `labraft` (lib)", followed by
/// "(signal: 6, SIGABRT: process abort signal)" or "(signal: 24)".
pub(super) fn compiler_that_ended(said: &str) -> Option<(&str, Ending)> {
    let (_, rest) = said.split_once("could not compile `")?;
    let (package, rest) = rest.split_once('`')?;
    let signal =
        rest.rsplit_once("(signal: ").and_then(|(_, ending)| ending.split([',', ')']).next()?.parse().ok());
    let ending = match signal {
        Some(SIGXCPU) => Ending::CpuTime,
        Some(SIGABRT) => Ending::Memory,
        Some(signal) => Ending::Signal(signal),
        None if said.contains("memory allocation of") => Ending::Memory,
        None => Ending::Silence,
    };
    Some((package, ending))
}

/// Asks the machine for what cargo and one compiler need, and returns what it refuses.
pub(super) fn shortage_for_compiler() -> Option<Shortage> {
    const BYTES: usize = 1 << 30;
    const THREADS: usize = 16;
    if let Some(shortage) = Shortage::of_memory(BYTES) {
        return Some(shortage);
    }
    let gate = Mutex::new(());
    thread::scope(|scope| {
        // The threads must all exist at once.
        let _closed = gate.lock();
        let is_refused = (0..THREADS).any(|_| threads::spawn_scoped(scope, || drop(gate.lock())).is_err());
        is_refused.then_some(Shortage::Threads)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn how_a_compiler_ended_is_told() {
        for (how, ending, shortage) in [
            ("signal: 11, SIGSEGV: invalid memory reference", Ending::Signal(11), None),
            ("signal: 9, SIGKILL: kill", Ending::Signal(9), Some(Shortage::Killed)),
            ("signal: 24", Ending::CpuTime, None),
            ("signal: 24, SIGXCPU: cpu time limit exceeded", Ending::CpuTime, None),
            ("signal: 6, SIGABRT: process abort signal", Ending::Memory, Some(Shortage::Memory)),
            ("exit status: 101", Ending::Silence, None),
        ] {
            let said = format!(
                "error: could not compile `labraft` (lib)\n\nCaused by:\n  process didn't exit \
                 successfully: `rustc --crate-name labraft --cfg 'feature=\"a\"'` ({how})\n"
            );
            assert_eq!(compiler_that_ended(&said), Some(("labraft", ending)));
            assert_eq!(ending.shortage(), shortage);
        }
        assert_eq!(compiler_that_ended("error: no space left on device"), None);
    }
}
