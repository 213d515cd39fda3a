//! The error type.

use std::fmt::{self, Display};
use std::io;
use std::path::{Path, PathBuf};

use crate::paths::shown;

const ROLL_BACK: &str = "undo the change to";

/// A file operation that failed.
#[derive(Debug)]
pub struct Error {
    verb: &'static str,
    path: PathBuf,
    cause: io::Error,
}

impl Error {
    /// Adds the operation and its path to an I/O error.
    pub(crate) fn cannot(verb: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
        move |cause| Error { verb, path: path.into(), cause }
    }

    pub(crate) fn in_rollback(path: &Path, cause: io::Error) -> Error {
        Error::cannot(ROLL_BACK, path)(cause)
    }

    /// False if a failed transaction has left a file changed.
    pub fn is_rolled_back(&self) -> bool {
        self.verb != ROLL_BACK
    }

    /// The operating system's error.
    pub fn cause(&self) -> &io::Error {
        &self.cause
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot {} {}: {}", self.verb, shown(&self.path), self.cause)
    }
}

impl std::error::Error for Error {}
