//! The error type, and the exit codes, which match those of `cargo lab`.

use std::fmt::{self, Display};
use std::io::{self, Write};
use std::path::Path;
use std::process;

/// Success.
pub(crate) const PASSED: u8 = 0;

/// The cluster lost a write, the history is not linearizable, or a student's server crashed.
pub(crate) const FAILED: u8 = 1;

/// The arguments are invalid.
pub(crate) const WRONG_USAGE: u8 = 2;

/// The machine or the kit failed.
pub(crate) const KIT_FAILED: u8 = 3;

/// There is no verdict.
pub(crate) const UNDECIDED: u8 = 4;

/// Why a server or a command cannot go on. Its text says what to do.
pub struct Error {
    /// The exit code.
    pub(crate) code: u8,
    /// What went wrong, and what to do.
    pub(crate) text: String,
}

impl Error {
    /// A usage error.
    pub(crate) fn usage(text: impl Into<String>) -> Error {
        Error { code: WRONG_USAGE, text: text.into() }
    }

    /// A failure of the machine or the kit.
    pub(crate) fn failed(text: impl Into<String>) -> Error {
        Error { code: KIT_FAILED, text: text.into() }
    }

    /// Returns a function that wraps an error from the operation `what`, such as "handle signals".
    pub(crate) fn cannot<E: Display>(what: impl Display) -> impl FnOnce(E) -> Error {
        move |error| Error::failed(format!("cannot {what}: {error}"))
    }

    /// An operation on a file or folder failed; `what` is its verb, such as "read".
    pub(crate) fn file(what: &str, path: &Path, error: &io::Error) -> Error {
        Error::failed(format!("cannot {what} {}: {error}", path.display()))
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A `main` that returns an error prints it in this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for Error {}

impl From<laboutput::Error> for Error {
    fn from(error: laboutput::Error) -> Error {
        Error::failed(error.to_string())
    }
}

/// Prints the error and exits immediately, before the server can send another message.
pub(crate) fn stop(error: &Error) -> ! {
    let mut stderr = io::stderr().lock();
    // The parent process may have exited.
    _ = writeln!(stderr, "{error}");
    // Holding the lock prevents other threads from printing.
    process::exit(error.code.into())
}
