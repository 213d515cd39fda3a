//! Builds the kit's helper binaries, such as `labcheck` and `labplay`, on first use.

use std::env::consts::EXE_SUFFIX;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;

use serde::Deserialize;

use super::ending::{cannot_run, check_interrupt};
use crate::error::Error;
use crate::kit::{Kit, PROFILE};
use crate::os::process_group::Group;
use crate::terminal::progress::Progress;

/// Cargo's message about a program that it has built. The path depends on settings such as `build.target`.
#[derive(Deserialize)]
struct Artifact {
    executable: PathBuf,
}

/// Builds `package`'s binary, which has no student's code, and returns its path. `what` names it in messages.
///
/// # Errors
///
/// If cargo fails, or is interrupted.
pub fn build(kit: &Kit, package: &str, what: &str) -> Result<PathBuf, Error> {
    let progress = Progress::new(format!("building {what}"));
    let mut cargo = kit.cargo();
    cargo.args(["build", PROFILE, "--quiet", "--package", package, "--bin", package]);
    cargo.arg("--message-format=json-render-diagnostics").stdin(Stdio::null()).stdout(Stdio::piped());
    let mut group = Group::start(cargo, false).map_err(cannot_run)?;
    let output = group.cargo.stdout.take().expect("its output is piped");
    let messages = io::read_to_string(output).map_err(cannot_run)?;
    let status = group.cargo.wait().map_err(cannot_run)?;
    drop(progress);
    check_interrupt()?;
    match messages.lines().rev().find_map(|line| serde_json::from_str::<Artifact>(line).ok()) {
        Some(artifact) if status.success() => Ok(artifact.executable),
        _ => Err(Error::Kit(format!("cargo could not build {what}; see its output above"))),
    }
}

/// The last build of `package`'s binary, if there is one. Under the same settings, it is beside this program.
pub(crate) fn last_build(kit: &Kit, package: &str) -> Option<PathBuf> {
    let name = format!("{package}{EXE_SUFFIX}");
    let program = match std::env::current_exe() {
        Ok(own) if own.starts_with(kit.target()) => own.with_file_name(name),
        _ => kit.target().join("debug").join(name),
    };
    program.is_file().then_some(program)
}
