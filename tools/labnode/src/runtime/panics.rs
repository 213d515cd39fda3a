//! What a server does when one of its threads panics.
//!
//! In a simulation, a panic in any thread of a server ends the run. Here it terminates the process: with one thread
//! missing, the others would no longer behave as the student intended.

use std::panic;

use crate::console::suggest::NEW_CLUSTER;
use crate::error::{Error, FAILED, stop};
use crate::service::optional_ops;

/// Parts of the panic messages for a thread that cannot be started: `EAGAIN`, `ENOMEM`, and no signal stack.
const NO_THREAD: [&str; 3] = ["kind: WouldBlock", "kind: OutOfMemory", "alternative stack"];

/// Installs a hook that exits on a panic in any thread, unless the panic comes from an unimplemented optional stage.
pub(crate) fn exit_on_panic() {
    panic::set_hook(Box::new(|panic| {
        if !optional_ops::is_expected(panic.payload()) {
            let message = optional_ops::message(panic.payload()).unwrap_or("(no panic message)");
            let place =
                panic.location().map_or_else(String::new, |at| format!("{}:{}", at.file(), at.line()));
            stop(&Error { code: FAILED, text: describe(message, &place) });
        }
    }));
}

fn describe(message: &str, place: &str) -> String {
    match message.strip_prefix("not yet implemented: ") {
        Some(task) => format!(
            "this server needs code that is not implemented yet: {place}: {task}\nA real cluster requires labs 2 and 3; \
             `cargo lab` shows your next step."
        ),
        None if NO_THREAD.iter().any(|part| message.contains(part)) => format!(
            "this server has run out of memory or threads:\n  {message}\n\
             Its data is intact. Free some memory, or raise `ulimit -v` and `ulimit -u`."
        ),
        None => format!(
            "this server panicked at {place}:\n  {message}\n\
             If its data was written by different code, that code can still read it.\n{NEW_CLUSTER}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn a_lack_of_memory_is_named_and_no_advice_deletes_data() {
        let error =
            thread::Builder::new().stack_size(1 << 60).spawn(|| {}).expect_err("no stack is so large");
        let no_memory = describe(&format!("failed to spawn thread: {error:?}"), "raft.rs:7");
        assert!(no_memory.contains("out of memory") && !no_memory.contains("--"), "{no_memory}");
        let bug = describe("index out of bounds", "raft.rs:7");
        assert!(bug.contains("panicked at raft.rs:7") && !bug.contains("--fresh"), "{bug}");
    }
}
