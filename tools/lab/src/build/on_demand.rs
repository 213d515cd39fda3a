//! Builds the kit's helper binaries, such as `labcheck` and `labnode`, on first use.

use std::env::consts::EXE_SUFFIX;
use std::path::PathBuf;
use std::process::Stdio;

use serde::Deserialize;

use crate::error::Error;
use crate::kit::Kit;
use crate::terminal::progress::Progress;

/// Cargo's message about a program that it has built. The path depends on settings such as `build.target`.
#[derive(Deserialize)]
struct Artifact {
    executable: PathBuf,
}

/// Builds `package`'s binary, with `feature` if given, and returns its path. `what` names it in error messages.
///
/// # Errors
///
/// If cargo fails.
pub fn build(
    kit: &Kit,
    package: &str,
    feature: Option<&str>,
    what: &str,
    progress: &'static str,
) -> Result<PathBuf, Error> {
    let progress = Progress::new(progress);
    let mut cargo = kit.cargo();
    cargo.args(["build", "--quiet", "--package", package, "--bin", package]);
    if let Some(feature) = feature {
        cargo.args(["--features", feature]);
    }
    let built = cargo.arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit()).output();
    drop(progress);
    let built = built.map_err(|error| Error::Kit(format!("cannot run cargo: {error}")))?;
    let mut messages = built.stdout.rsplit(|&byte| byte == b'\n');
    match messages.find_map(|line| serde_json::from_slice::<Artifact>(line).ok()) {
        Some(artifact) if built.status.success() => Ok(artifact.executable),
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
