//! The errors of `cargo lab`: why a command could not be completed.
//!
//! A failed test is a result, not an error.

use std::fmt::{self, Display};
use std::io;
use std::path::Path;

use labgrading::early_exit::Shortage;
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
        /// The compiler's errors, which may be coloured.
        errors: String,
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
    /// The student's code has ended the process of a scenario. This is the report.
    ScenarioDied(String),
    /// The machine lacks threads, memory or disk space, or has killed a process.
    Machine(String),
    /// The kit or the toolchain is at fault, or a file cannot be used.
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
            | Error::ScenarioDied(_) => exit::FAILED,
            Error::CompilerEnded { package, is_certain: true, .. } if is_students_crate(package) => {
                exit::FAILED
            }
            Error::Usage(_) => exit::WRONG_USAGE,
            Error::Kit(_)
            | Error::Machine(_)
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

    /// The machine has had this shortage. `effect` says what could not be done.
    pub(crate) fn shortage(effect: impl Display, shortage: Shortage) -> Error {
        let limits = if cfg!(unix) { "\n`ulimit -a` shows your limits." } else { "" };
        Error::Machine(format!(
            "{effect}\n{shortage}\n\
             This says nothing about your code. Close other programs, and try again.\n\
             To run one test at a time, set RUST_TEST_THREADS=1.{limits}"
        ))
    }

    /// The disk is full. `effect` says what could not be done.
    pub(crate) fn full_disk(effect: impl Display) -> Error {
        Error::Machine(format!(
            "{effect}\n\
             The disk is full, or your quota is used up. Free some space, and try again.\n\
             The kit's folder target/debug/incremental is safe to delete."
        ))
    }

    /// An operation on a file or folder failed; `what` is the verb, such as "read".
    pub fn file(what: &str, path: &Path, error: &io::Error) -> Error {
        Error::of_io(format!("cannot {what} {}: {error}", shown(path)), error)
    }

    /// An error with this `text` and this cause, to which the remedy is added.
    pub(crate) fn of_io(text: String, cause: &io::Error) -> Error {
        if matches!(cause.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
            return Error::full_disk(text);
        }
        match Shortage::of_spawn(cause) {
            Some(shortage) => Error::shortage(text, shortage),
            None => Error::of_system(text),
        }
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
        Error::of_io(error.to_string(), error.cause())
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
            Error::Usage(text)
            | Error::ScenarioDied(text)
            | Error::Machine(text)
            | Error::Kit(text)
            | Error::Interrupted(text) => f.write_str(text),
            Error::NotRepeatable(why) => write!(f, "nothing was graded: {why}"),
            Error::CompilerEnded { text, is_certain, .. } => {
                let next = if *is_certain {
                    ""
                } else {
                    "\nThe machine may be short of memory or threads: close other programs, and try\n\
                     again. `cargo lab doctor` checks the compiler and the linker."
                };
                write!(f, "{text}, so nothing was graded{next}")
            }
            Error::Refused(refusals) => {
                let words = lint::describe(refusals);
                write!(f, "this code cannot be graded, so nothing was built:\n{}", words.trim_end())
            }
            Error::DoesNotCompile { package, is_students: true, .. } => {
                write!(
                    f,
                    "{package} does not compile, so nothing was graded; the compiler's errors are above"
                )
            }
            Error::DoesNotCompile { package, is_students: false, .. } => {
                write!(
                    f,
                    "{package}, which is part of the kit, does not compile; `cargo lab doctor` shows which \
                     files changed"
                )
            }
        }
    }
}
