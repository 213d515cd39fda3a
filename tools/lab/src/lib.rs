//! The `cargo lab` command: shows a student's progress, and grades, replays and traces tests.
//!
//! Nothing here depends on student code. That code is built and run in child processes, so compile errors and crashes
//! are ordinary results. The staff binary, `labplay`, `labquiz` and the experiments build on this library; items are public only
//! if they need them.
//!
//! Start with `commands/`. No module imports one that is listed above it:
//!
//! ```text
//! commands/        the command line, and one module per command
//! picture/         interactive and static diagrams of a run
//! show/            formats results for the terminal
//! build/           builds the tests with the code to be graded
//! run/             runs the tests, and stores their grades and traces
//! kit/             the kit's folder, its checksums, its pristine copy, and updates
//! os/              files, archives, process groups and the sandbox
//! terminal/        output, the progress line, and Ctrl-C
//! threads          starts threads, which the machine may refuse
//! error  exit      errors and exit codes
//! lint/            static checks of student code
//! students         the files that students write, from the catalogue
//! ```

pub mod build;
pub mod commands;
mod error;
pub mod exit;
pub mod kit;
pub mod lint;
pub mod os;
pub mod picture;
pub mod run;
pub mod show;
pub mod students;
pub mod terminal;
pub mod threads;

// Without this, cargo would warn that the dependency is unused. The manifest explains it.
#[cfg(windows)]
use windows_sys as _;

pub use self::error::Error;
