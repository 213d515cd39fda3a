//! Source locations as they appear in reports.

use std::fmt::{self, Display};
use std::panic::Location;

/// The source line from which an operation was called.
pub(crate) type CallSite = &'static Location<'static>;

/// A thread, and a line of source code that it reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The thread, such as `node S1 thread 'ticker'`.
    pub thread: String,
    /// The line, such as `labraft/src/raft.rs:41:9`.
    pub line: String,
}

impl Place {
    pub(crate) fn new(thread: String, at: &Location<'_>) -> Place {
        Place { thread, line: line(at) }
    }
}

impl Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.thread, self.line)
    }
}

/// Formats a location as `path:line:column`.
pub(crate) fn line(at: &Location<'_>) -> String {
    format!("{}:{}:{}", tidy(at.file()), at.line(), at.column())
}

/// Simplifies a path: `a/../b` becomes `b`.
pub(crate) fn tidy(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split(['/', '\\']) {
        match part {
            ".." if parts.last().is_some_and(|last| *last != "..") => {
                parts.pop();
            }
            part => parts.push(part),
        }
    }
    parts.join("/")
}
