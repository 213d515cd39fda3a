//! The part of the staff's `cargo lab` that selects the reference solution, plus the `test` and status commands.
//!
//! It is separate from `labstaff` so that `cargo lab test` does not wait for the class grader, the mutator and their
//! dependencies to compile.

pub mod code;

use clap::Args;
use lab::Error;
use lab::commands::{self, TestArguments};
use lab::kit::{Code, Kit};
use labgrading::Catalog;

use self::code::{Whose, code};

// The options of `cargo lab test` that replace a student's code with the reference. Clap would print a doc comment
// in place of the command's description.
#[allow(missing_docs)]
#[derive(Args, Debug)]
pub struct WhichCode {
    /// Run the reference solution instead of your files.
    #[arg(long, conflicts_with_all = ["raft", "kv"])]
    solution: bool,
    /// Run your lab 3 service on the reference Raft instead of your own.
    #[arg(long, value_name = "WHICH")]
    raft: Option<Whose>,
    /// Run your lab 4 code on the reference for labs 2 and 3 instead of your own.
    #[arg(long, value_name = "WHICH")]
    kv: Option<Whose>,
}

impl WhichCode {
    /// The code selected by these options.
    pub fn code(&self) -> Code {
        code(self.solution, self.raft, self.kv)
    }
}

/// Runs `cargo lab` with no subcommand and returns the exit code.
///
/// # Errors
///
/// If the kit cannot be found or read.
pub fn status(catalog: &Catalog) -> Result<u8, Error> {
    commands::status(catalog, &Kit::find()?, &code::students_codes())
}

/// Runs `cargo lab test`, and returns the exit code.
///
/// # Errors
///
/// If the tests cannot be selected, built or run. A failing test is not an error.
pub fn test(catalog: &Catalog, arguments: &TestArguments, which: &WhichCode) -> Result<u8, Error> {
    let (kit, code) = (Kit::find()?, which.code());
    if let Some(exit_code) = commands::test_own(catalog, &kit, arguments, code)? {
        return Ok(exit_code);
    }
    let tests = code::select(catalog, code, &arguments.names)?;
    commands::test(catalog, &kit, arguments, &tests, code)
}
