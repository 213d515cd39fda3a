//! Builds `labnode`, the server of a real cluster, together with the code that it runs.

use std::path::PathBuf;

use super::cargo::{message_format, program, with_recovery};
use super::current;
use crate::error::Error;
use crate::kit::{Code, Kit, PROFILE};

/// The name of the package, and of its program.
pub(crate) const PROGRAM: &str = "labnode";

/// Builds the program, and returns its path. Compiler errors go to standard error.
pub(crate) fn build(kit: &Kit, code: Code) -> Result<PathBuf, Error> {
    let command = || {
        let mut cargo = kit.cargo();
        cargo.args(["build", PROFILE, "--package", PROGRAM, "--bin", PROGRAM, message_format(true)]);
        cargo.args(code.feature.iter().flat_map(|feature| ["--features", feature]));
        cargo
    };
    let output = current::build(kit, None, |builder| {
        with_recovery(builder, "a real cluster", command, &[]).map_err(|failed| failed.error)
    })?;
    program(&output.programs, PROGRAM)
}
