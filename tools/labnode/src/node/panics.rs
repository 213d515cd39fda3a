//! What a server does when one of its threads panics.
//!
//! In a simulation, a panic in any thread of a server ends the run. Here it terminates the process: with one thread
//! missing, the others would no longer behave as the student intended.

use std::panic::{self, PanicHookInfo};

use crate::console::suggest::fresh;
use crate::error::{Error, FAILED, stop};
use crate::service::optional_ops;

/// Installs a hook that exits on a panic in any thread, unless the panic comes from an unimplemented optional stage.
pub(crate) fn exit_on_panic() {
    panic::set_hook(Box::new(|panic| {
        if !optional_ops::is_expected(panic.payload()) {
            stop(&Error { code: FAILED, text: describe(panic) });
        }
    }));
}

fn describe(panic: &PanicHookInfo<'_>) -> String {
    let message = optional_ops::message(panic.payload()).unwrap_or("(no panic message)");
    let place = panic.location().map_or_else(String::new, |at| format!("{}:{}", at.file(), at.line()));
    match message.strip_prefix("not yet implemented: ") {
        Some(task) => format!(
            "this server needs code that is not implemented yet: {place}: {task}\nA real cluster requires labs 2 and 3; \
             `cargo lab` shows your next step."
        ),
        None => format!(
            "this server panicked at {place}:\n  {message}\nIf its data was written by different code, start over with a new, \
             empty\ncluster: use {}.",
            fresh()
        ),
    }
}
