//! Builds the kit's helper binaries, such as `labcheck` and `labnode`, on first use.

use std::env::consts::EXE_SUFFIX;
use std::path::PathBuf;

use crate::error::Error;
use crate::kit::Kit;
use crate::terminal::progress::Progress;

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
    let built = cargo.status();
    drop(progress);
    if !built.map_err(|error| Error::Kit(format!("cannot run cargo: {error}")))?.success() {
        return Err(Error::Kit(format!("cargo could not build {what}; see its output above")));
    }
    Ok(place(kit, package))
}

/// The path to `package`'s binary.
pub(crate) fn place(kit: &Kit, package: &str) -> PathBuf {
    kit.target().join("debug").join(format!("{package}{EXE_SUFFIX}"))
}
