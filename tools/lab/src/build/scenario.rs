//! Builds `labscenario`, which runs scenarios, together with an implementation of Raft.

use std::path::PathBuf;
use std::process::Command;

use super::{check_statically, force_rebuild, message_format, with_recovery};
use crate::error::Error;
use crate::kit::{Code, Kit, ungraded};

const PACKAGE: &str = "labscenario";

/// The lab whose code it runs.
const LAB: &str = "2";

/// Hashes the files of `code` that the binary is built from.
///
/// # Errors
///
/// If they cannot be read.
pub fn source(kit: &Kit, code: Code) -> Result<String, Error> {
    kit.source(code, LAB)
}

/// Builds the binary and returns its path. Compiler errors go to `log` if given, and otherwise to standard error.
/// Warnings about unrepeatable code are always printed, because every action reruns the scenario.
///
/// # Errors
///
/// As for [`super::stages`].
pub fn build(kit: &Kit, code: Code, mut log: Option<&mut String>) -> Result<PathBuf, Error> {
    if code.is_students() {
        ungraded::warn(kit);
    }
    check_statically(kit, &code.students_modules(LAB).collect(), true)?;
    let program = compile(kit, code, log.as_deref_mut())?;
    let built_from = Command::new(&program).arg("source").output();
    let built_from = built_from.map_err(|error| Error::file("run", &program, &error))?.stdout;
    if built_from.trim_ascii() == source(kit, code)?.as_bytes() {
        return Ok(program);
    }
    force_rebuild(kit)?;
    compile(kit, code, log)
}

fn compile(kit: &Kit, code: Code, log: Option<&mut String>) -> Result<PathBuf, Error> {
    let format = message_format(log.is_none());
    let command = || {
        let mut cargo = kit.cargo();
        cargo.args(["build", "--package", PACKAGE, "--bin", PACKAGE, format]);
        cargo.args(code.feature.iter().flat_map(|feature| ["--features", feature]));
        cargo
    };
    let program = with_recovery(kit, "the cluster", command, log)?.remove(PACKAGE);
    program.ok_or_else(|| Error::Kit(format!("cargo did not build the binary {PACKAGE}")))
}
