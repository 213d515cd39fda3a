//! The errors of `cargo lab`: why a command could not be completed.
//!
//! A failed test is a result, not an error.

use std::fmt::{self, Display};
use std::io;
use std::path::Path;

use labgrading::{CatalogError, UnknownName};
use laboutput::shown;

use crate::exit;
use crate::lint::{self, Finding};
use crate::students::is_students_crate;

/// What Windows means by error 4551.
const SMART_APP_CONTROL: &str = "Windows has blocked a program because it is not signed, and no program that Cargo builds \
    is. Work in WSL, or turn off Smart App Control: see \"Requirements\" in handouts/src/0-setup.md.";

/// The reason a command could not be completed.
#[derive(Debug)]
pub enum Error {
    /// Invalid usage, such as an unknown name.
    Usage(String),
    /// A crate does not compile; the compiler has printed the reason.
    DoesNotCompile {
        /// The name of the crate.
        package: String,
        /// True if it is one of the student's crates.
        is_students: bool,
    },
    /// The student's code uses unseeded randomness, so it is not run.
    NotRepeatable(String),
    /// The student's code uses a forbidden construct, or has a file that the grader would not find.
    Refused(Vec<Finding>),
    /// The compiler exceeded its limits, crashed, was killed, or reported an error that has no place in the code.
    CompilerEnded {
        /// The crate that it was compiling.
        package: String,
        /// A description of what happened.
        text: String,
        /// True if the failure is deterministic. Otherwise the machine may be the cause.
        is_certain: bool,
    },
    /// A binary containing student code never started its tests, or died in a scenario.
    NeverStarts(String),
    /// The kit, the toolchain or the machine is at fault.
    Kit(String),
    /// The user interrupted the command.
    Interrupted(String),
}

impl Error {
    /// The exit code of a command that ends with this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Error::DoesNotCompile { is_students: true, .. }
            | Error::NotRepeatable(_)
            | Error::Refused(_)
            | Error::NeverStarts(_) => exit::FAILED,
            Error::CompilerEnded { package, is_certain: true, .. } if is_students_crate(package) => {
                exit::FAILED
            }
            Error::Usage(_) => exit::WRONG_USAGE,
            Error::Kit(_)
            | Error::DoesNotCompile { is_students: false, .. }
            | Error::CompilerEnded { .. } => exit::KIT_FAILED,
            Error::Interrupted(_) => exit::UNDECIDED,
        }
    }

    /// The test with this id failed because of a bug in the kit.
    pub(crate) fn kit_fault(test: &str) -> Error {
        Error::Kit(format!("{test} failed because of a bug in the kit itself"))
    }

    /// The failure in this report killed the process, and the trace with it.
    pub(crate) fn no_trace(report: &str) -> Error {
        Error::Usage(format!("the kit could not record this run:\n{report}"))
    }

    /// An operation on a file or folder failed; `what` is the verb, such as "read".
    pub fn file(what: &str, path: &Path, error: &io::Error) -> Error {
        Error::of_system(format!("cannot {what} {}: {error}", shown(path)))
    }

    /// An error whose `text` quotes the operating system, directly or through cargo.
    pub(crate) fn of_system(text: String) -> Error {
        if text.contains("(os error 4551)") {
            return Error::Kit(format!("{text}\n{SMART_APP_CONTROL}"));
        }
        Error::Kit(text)
    }
}

impl From<laboutput::Error> for Error {
    fn from(error: laboutput::Error) -> Error {
        Error::Kit(error.to_string())
    }
}

impl From<CatalogError> for Error {
    fn from(mistake: CatalogError) -> Error {
        Error::Kit(mistake.to_string())
    }
}

impl From<UnknownName> for Error {
    fn from(unknown: UnknownName) -> Error {
        let unknown = unknown.to_string().replacen("; did you mean", "\ndid you mean", 1);
        Error::Usage(format!(
            "{unknown}\n`cargo lab` lists the stages, and tests/catalog.toml lists their tests"
        ))
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Usage(text) | Error::Kit(text) | Error::Interrupted(text) => f.write_str(text),
            Error::NotRepeatable(why) => write!(f, "nothing was graded: {why}"),
            Error::CompilerEnded { text, is_certain, .. } => {
                let next = if *is_certain {
                    ""
                } else {
                    "\nIf the machine has enough disk space and memory, and it happens again, this\ncode is the cause."
                };
                write!(f, "{text}, so nothing was graded{next}")
            }
            Error::NeverStarts(text) => f.write_str(text),
            Error::Refused(refusals) => {
                let words = lint::describe(refusals);
                write!(f, "this code cannot be graded, so nothing was built:\n{}", words.trim_end())
            }
            Error::DoesNotCompile { package, is_students: true } => {
                write!(
                    f,
                    "{package} does not compile, so nothing was graded; the compiler's errors are above"
                )
            }
            Error::DoesNotCompile { package, is_students: false } => {
                write!(
                    f,
                    "{package}, which is part of the kit, does not compile; `cargo lab doctor` shows which \
                     files changed"
                )
            }
        }
    }
}
