//! Printing that does not panic when the reader closes the pipe, as `head` does.

use std::fmt::Display;
use std::io::Write;

/// Prints to standard output.
pub(crate) fn put(text: impl Display) {
    let mut stdout = std::io::stdout().lock();
    _ = write!(stdout, "{text}").and_then(|()| stdout.flush());
}

/// Prints a line to standard error.
pub(crate) fn warn(text: impl Display) {
    _ = writeln!(std::io::stderr(), "{text}");
}
