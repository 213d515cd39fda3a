//! Printing that does not panic when the reader closes the pipe, as `head` does.

use std::fmt::Display;
use std::io::{ErrorKind, Write};

/// Prints to standard output.
pub(crate) fn put(text: impl Display) {
    let mut stdout = std::io::stdout().lock();
    if let Err(error) = write!(stdout, "{text}").and_then(|()| stdout.flush())
        && error.kind() != ErrorKind::BrokenPipe
    {
        warn(format_args!("cannot write the output: {error}"));
    }
}

/// Prints a line to standard error.
pub(crate) fn warn(text: impl Display) {
    _ = writeln!(std::io::stderr(), "{text}");
}
