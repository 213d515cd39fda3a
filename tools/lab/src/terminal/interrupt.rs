//! Handles Ctrl-C.
//!
//! An interrupted command kills its test processes and compilers, saves nothing, reports the interruption, and exits
//! with code 4.

use std::io::{self, Read};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, thread};

use crate::error::Error;

/// Set for a command that another has started, and that must end when its standard input closes.
pub(crate) const UNTIL_INPUT_CLOSES: &str = "LAB_UNTIL_INPUT_CLOSES";

/// True if this command belongs to `watch`, which has the keyboard.
#[doc(hidden)]
pub fn is_background_job() -> bool {
    env::var_os(UNTIL_INPUT_CLOSES).is_some()
}

static REQUESTED: AtomicBool = AtomicBool::new(false);

/// Kills the processes that this command has started.
static END_CHILDREN: OnceLock<fn()> = OnceLock::new();

/// Installs a Ctrl-C handler that records the interruption and calls `end_children`, instead of exiting.
///
/// # Errors
///
/// If a handler is already installed.
pub(crate) fn watch(end_children: fn()) -> Result<(), Error> {
    END_CHILDREN.get_or_init(|| end_children);
    if is_background_job() {
        thread::spawn(|| {
            // An error also means that the other command is gone.
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            request();
        });
    }
    ctrlc::set_handler(request).map_err(|error| Error::Kit(format!("cannot handle Ctrl-C: {error}")))
}

/// Interrupts the command when `key` arrives on standard input.
pub(crate) fn on_input(key: u8) {
    thread::spawn(move || {
        io::stdin().lock().bytes().map_while(Result::ok).any(|byte| byte == key).then(request)
    });
}

/// Interrupts the command as if Ctrl-C had been pressed.
pub(crate) fn request() {
    REQUESTED.store(true, Ordering::SeqCst);
    if let Some(end_children) = END_CHILDREN.get() {
        end_children();
    }
}

/// True once the user has pressed Ctrl-C.
pub fn requested() -> bool {
    REQUESTED.load(Ordering::SeqCst)
}
