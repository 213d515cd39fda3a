//! Ends a test process with an exit code of its own if the machine refuses it a thread or memory.
//!
//! A panic or an abort would look like a failure of the code under test.

use std::sync::OnceLock;
use std::{io, process};

struct ExitCodes {
    threads: i32,
    memory: i32,
}

static EXIT_CODES: OnceLock<ExitCodes> = OnceLock::new();

/// Sets the exit codes for a refused thread and for refused memory. Only the first call has an effect.
pub fn exit_on_shortage(threads: i32, memory: i32) {
    let _ = EXIT_CODES.set(ExitCodes { threads, memory });
}

/// Unwraps the result of spawning an OS thread.
pub(crate) fn expect_thread<T>(spawned: io::Result<T>) -> T {
    if spawned.is_err()
        && let Some(codes) = EXIT_CODES.get()
    {
        process::exit(codes.threads);
    }
    spawned.expect("the operating system can start one more thread")
}

/// Called when the machine has refused memory. Returns only if [`exit_on_shortage`] has not been called.
#[cold]
pub(crate) fn note_refused_memory() {
    if let Some(codes) = EXIT_CODES.get() {
        process::exit(codes.memory);
    }
}
