//! Makes sure that a program which Cargo has started is this kit's own, and builds where the user's settings say.
//!
//! Cargo names its artifacts after a package's path *within* the workspace. So in a target folder that two kits share,
//! it may take one kit's code for the other's (<https://github.com/rust-lang/cargo/issues/12516>). The first kit owns
//! such a folder. Once a second one appears, each starts again in a subfolder of its own.
//!
//! Commands delete and replace files in the folder's `lab`. So a kit also takes a subfolder if that is someone else's.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use labgrading::bytes_hash;
use labgrading::kit_files::CATALOG_FILE;

use super::recovery;
use super::workspace::Workspace;
use crate::error::Error;
use crate::kit::{Kit, PROFILE};
use crate::os::{self, disk};
use crate::run::saved_grades;
use crate::terminal::say;

/// The file in a target folder that names the first kit to use it.
const OWNER: &str = "raftlab-owner";

/// The folder in a shared target folder that has a subfolder for each kit.
const KITS: &str = "raftlab-kits";

/// Starts this program again if it must use another target folder, and returns its exit code. With `None`, the caller
/// goes on. `command` has the arguments with which Cargo builds and runs the program.
///
/// # Errors
///
/// If the program cannot be started.
pub fn relaunch(command: &[&str]) -> Result<Option<u8>, Error> {
    let Ok(kit) = Kit::find() else { return Ok(None) };
    let Ok(program) = env::current_exe() else { return Ok(None) };
    let Some(target) = target_of(&kit, &program) else { return Ok(None) };
    let arguments = env::args_os().skip(1);
    let is_owner = claim(&target, kit.root());
    if !is_owner || target.join(KITS).is_dir() {
        let own = target.join(KITS).join(bytes_hash(name_of(kit.root()).as_bytes()));
        let mut cargo = Kit::at(kit.root().into(), own.clone()).cargo();
        cargo.args(command).arg(PROFILE);
        if own.is_dir() {
            cargo.arg("--quiet");
        } else {
            say(format_args!("Cargo's target folder is shared, so this kit builds in\n  {}", own.display()));
            // Without the claim, the grades would look like someone else's files.
            if is_owner && claim(&own, kit.root()) {
                saved_grades::carry(&target, &own)?;
            }
        }
        // The arguments may be relative paths.
        return os::exec(cargo.current_dir(".").arg("--").args(arguments)).map(Some);
    }
    if target == kit.target() {
        return Ok(None);
    }
    // The programs that this one starts find the folder in the same way.
    saved_grades::carry(kit.target(), &target)?;
    os::exec(Command::new(program).env("CARGO_TARGET_DIR", target).args(arguments)).map(Some)
}

/// The target folder that Cargo uses for the kit. `None` if `program` is not from there.
fn target_of(kit: &Kit, program: &Path) -> Option<PathBuf> {
    let program = program.canonicalize().ok()?;
    let has_program = |folder: &Path| folder.canonicalize().is_ok_and(|folder| program.starts_with(folder));
    if has_program(kit.target()) {
        return Some(kit.target().into());
    }
    // A program that Cargo has not started stays with the usual folder.
    env::var_os("CARGO")?;
    // Only Cargo knows all the places where `build.target-dir` can be set.
    let target = Workspace::as_configured(kit).ok()?.target_directory;
    has_program(&target).then_some(target)
}

/// Makes the kit at `root` the owner of a target folder. False if another kit is, or if its `lab` is someone else's.
fn claim(target: &Path, root: &Path) -> bool {
    // A kit's usual folder has no marker, so that the two can be moved or copied together.
    if let Some(kit) = kit_around(target) {
        return name_of(&kit) == name_of(root);
    }
    let file = target.join(OWNER);
    if !file.exists() {
        // Early releases wrote no marker, but each build left its lock.
        let was_used = target.join(recovery::LOCK).exists();
        let created = fs::create_dir(target.join("lab"));
        if !was_used && created.is_err_and(|error| error.kind() == ErrorKind::AlreadyExists) {
            return false;
        }
    }
    // If the folder is read-only, nobody else builds in it.
    let _ = disk::write_first(&file, name_of(root));
    fs::read_to_string(file).ok().is_none_or(|owner| owner == name_of(root))
}

/// The kit whose usual target folder this is. A link called `target` does not count, because it may lead anywhere.
pub(crate) fn kit_around(target: &Path) -> Option<PathBuf> {
    let target = target.canonicalize().ok()?;
    let kit = target.parent()?;
    (target.ends_with("target") && kit.join(CATALOG_FILE).is_file()).then(|| kit.into())
}

fn name_of(root: &Path) -> String {
    root.canonicalize().as_deref().unwrap_or(root).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kit_claims_a_target_folder_unless_its_lab_is_someone_elses() {
        let folder = tempfile::tempdir().unwrap();
        let kit = folder.path().join("kit");
        disk::write(&kit.join("tests/catalog.toml"), "").unwrap();
        let is_claimed = |target: &str, files: &[&str]| {
            let target = folder.path().join(target);
            for file in files {
                disk::write(&target.join(file), "").unwrap();
            }
            claim(&target, &kit) && claim(&target, &kit)
        };
        assert!(is_claimed("kit/target", &["lab/status.json"]));
        assert!(is_claimed("scratch", &["thesis/new.csv"]));
        assert!(is_claimed("of-an-early-release", &["lab/status.json", recovery::LOCK]));
        assert!(!is_claimed("physics", &["lab/work/results.csv"]));
        assert!(!is_claimed("kit/notes", &["lab/work/results.csv"]));
        assert!(!is_claimed("bin", &["lab"]));
        assert!(!claim(&folder.path().join("scratch"), &folder.path().join("another-kit")));
    }

    #[cfg(unix)]
    #[test]
    fn a_link_called_target_is_not_the_kits_own_folder() {
        let folder = tempfile::tempdir().unwrap();
        let kit = folder.path().join("kit");
        disk::write(&kit.join("tests/catalog.toml"), "").unwrap();
        disk::write(&folder.path().join("scratch/lab/work/results.csv"), "").unwrap();
        std::os::unix::fs::symlink("../scratch", kit.join("target")).unwrap();
        assert!(!claim(&kit.join("target"), &kit));
    }
}
