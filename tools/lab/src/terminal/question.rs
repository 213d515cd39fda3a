//! Asks the user before a command does something drastic.

use std::io::{self, IsTerminal};

use super::read_line;
use crate::error::Error;

/// True if someone can answer a question.
pub fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks whether to continue.
///
/// # Errors
///
/// If the user declines.
pub fn ask_to_continue() -> Result<(), Error> {
    eprint!("Continue? [y/N] ");
    match read_line().map(|answer| answer.to_lowercase()).as_deref() {
        Some("y" | "yes") => Ok(()),
        _ => Err(Error::Interrupted("cancelled; nothing was written".into())),
    }
}
