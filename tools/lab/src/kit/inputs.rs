//! The files of the kit that go into a program with the student's code, each with its checksum and its dates.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::path::Path;
use std::time::SystemTime;

use labgrading::kit_files::CATALOG_FILE;
use labgrading::{bytes_hash, can_be_module};

use crate::kit::own_tests::OwnProgram;
use crate::kit::{Kit, checksums};
use crate::students::labs;

/// The inputs outside any package.
const SETTINGS: [&str; 5] =
    [".cargo/config", ".cargo/config.toml", "Cargo.lock", "Cargo.toml", checksums::LIST];

/// The folders that have inputs even if the workspace's manifest does not name them.
#[rustfmt::skip]
const FOLDERS: &[&str] = &[
    "tests",
    // release: omit begin
    "staff/hidden",
    "staff/labconfine",
    "staff/solutions",
    // release: omit end
];

/// These folders are never linked with a student's code.
const TOOLS: [&str; 6] =
    ["experiments", "tests/labtest", "tools/lab", "tools/labplay", "tools/labquiz", "tools/labworktree"];

/// These inputs are not part of the tests.
#[rustfmt::skip]
const OUTSIDE_TESTS: &[&str] = &[
    // release: omit begin
    "staff/solutions/",
    // release: omit end
    "tools/labloopback/",
    "tools/labnode/",
    "tools/labscenario/",
];

/// One version of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Input {
    /// The length and the CRC-32 of its content.
    pub(crate) checksum: u64,
    /// The date that Cargo compares. A copy or an archive can bring an old one.
    pub(crate) modified: SystemTime,
    /// When the file was last written or moved into place. On Windows, when it was created.
    pub(crate) changed: SystemTime,
}

/// The inputs at one moment, by their paths in the kit.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Inputs(pub(crate) BTreeMap<String, Input>);

impl Inputs {
    /// Reads the current files. One that cannot be read is left out, because the compiler cannot read it either.
    pub(crate) fn read(kit: &Kit) -> Inputs {
        let root = kit.root();
        let mut paths = Vec::new();
        for folder in folders(root) {
            list(root, &folder, &mut paths);
        }
        let (code, others): (Vec<String>, Vec<String>) = paths.into_iter().partition(|path| is_code(path));
        let data = included(root, &code, others);
        let mut inputs = Inputs::default();
        for path in code.into_iter().chain(data).chain(SETTINGS.map(String::from)) {
            if let Some(input) = Input::read(&root.join(&path)) {
                inputs.0.insert(path, input);
            }
        }
        inputs
    }

    /// Hashes all that decides a grade, apart from the labs' modules: the tests, the simulator and the manifests.
    pub(crate) fn tests_hash(&self) -> String {
        let sources: Vec<String> = labs().iter().map(|lab| lab.source() + "/").collect();
        let mut outside = own_tests(self.0.keys());
        outside.extend(OUTSIDE_TESTS.iter().map(ToString::to_string));
        let mut bytes = Vec::new();
        for (path, input) in &self.0 {
            let is_module = path.ends_with(".rs") && sources.iter().any(|folder| path.starts_with(folder));
            if !is_module && !outside.iter().any(|start| path.starts_with(start)) {
                bytes.extend_from_slice(path.as_bytes());
                bytes.extend_from_slice(&input.checksum.to_le_bytes());
            }
        }
        bytes_hash(&bytes)
    }
}

impl Input {
    fn read(file: &Path) -> Option<Input> {
        // The dates come first, so that a save in between makes the next reading differ.
        let metadata = fs::metadata(file).ok().filter(Metadata::is_file)?;
        let content = fs::read(file).ok()?;
        let modified = metadata.modified().ok()?;
        let checksum = (content.len() as u64) << 32 | u64::from(crc32fast::hash(&content));
        Some(Input { checksum, modified, changed: changed(&metadata).unwrap_or(modified) })
    }
}

#[cfg(unix)]
fn changed(file: &Metadata) -> Option<SystemTime> {
    use std::os::unix::fs::MetadataExt;

    let since_epoch =
        std::time::Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec().try_into().ok()?);
    SystemTime::UNIX_EPOCH.checked_add(since_epoch)
}

#[cfg(not(unix))]
fn changed(file: &Metadata) -> Option<SystemTime> {
    file.created().ok()
}

/// The folders with inputs. A course may have added its own, which the workspace's manifest then names.
fn folders(root: &Path) -> BTreeSet<String> {
    let manifest = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default().replace('\'', "\"");
    let mut folders: BTreeSet<String> = FOLDERS.iter().map(ToString::to_string).collect();
    for entry in fs::read_dir(root).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_member = || ['"', '/'].iter().any(|end| manifest.contains(&format!("\"{name}{end}")));
        if name != "staff" && entry.path().is_dir() && is_member() {
            folders.insert(name);
        }
    }
    folders
}

/// Adds the paths of the files under `folder`, apart from hidden ones.
fn list(root: &Path, folder: &str, paths: &mut Vec<String>) {
    if TOOLS.contains(&folder) {
        return;
    }
    for entry in fs::read_dir(root.join(folder)).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name == "target" {
            continue;
        }
        let path = format!("{folder}/{name}");
        if entry.file_type().is_ok_and(|kind| kind.is_dir() || (kind.is_symlink() && entry.path().is_dir())) {
            list(root, &path, paths);
        } else {
            paths.push(path);
        }
    }
}

fn is_code(path: &str) -> bool {
    path.ends_with("/Cargo.toml") || path == CATALOG_FILE || can_be_module(file_name(path))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The starts of the paths of the student's own test programs.
fn own_tests<'a>(paths: impl Iterator<Item = &'a String>) -> Vec<String> {
    paths.filter_map(|path| OwnProgram::at(path)).map(|program| program.path).collect()
}

/// Those of the `others` that a lab or a graded test names, as in `include_str!("cases.txt")`. The kit's own libraries
/// include only their documentation.
fn included(root: &Path, code: &[String], mut others: Vec<String>) -> Vec<String> {
    let mut skipped = own_tests(code.iter());
    skipped.extend(["labrpc/", "tests/harness/", "tools/"].map(String::from));
    let can_include = |path: &String| !skipped.iter().any(|start| path.starts_with(start));
    others.retain(|path| can_include(path) && !path.ends_with(".md") && !path.ends_with("/clippy.toml"));
    if others.is_empty() {
        return others;
    }
    let mut text = String::new();
    for path in code.iter().filter(|path| can_include(path)) {
        text += &fs::read_to_string(root.join(path)).unwrap_or_default();
    }
    others.retain(|path| text.contains(&format!("{}\"", file_name(path))));
    others
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::disk;

    #[test]
    fn a_file_counts_if_it_is_compiled_and_decides_grades_if_the_tests_have_it() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let members = r#"members = ["labraft", "labrpc", "course/helpers", "tests/harness", "tools/*"]"#;
        disk::write(&kit.root().join("Cargo.toml"), members).unwrap();
        for (path, is_input, is_of_tests) in [
            ("Cargo.lock", true, true),
            (".cargo/config.toml", true, true),
            ("labraft/Cargo.toml", true, true),
            ("labraft/types/src/messages.rs", true, true),
            ("labrpc/src/lib.rs", true, true),
            ("tests/catalog.toml", true, true),
            ("tests/raft_2a/main.rs", true, true),
            ("tests/raft_2a/cases.txt", true, true),
            ("tests/common/mod.rs", true, true),
            ("tools/labcheck/src/lib.rs", true, true),
            ("course/helpers/src/lib.rs", true, true),
            ("labraft/src/raft.rs", true, false),
            ("tests/mine.rs", true, false),
            ("tests/more/main.rs", true, false),
            ("tests/more/part.rs", true, false),
            ("tools/labnode/src/main.rs", true, false),
            ("labraft/src/submission.tar.gz", false, false),
            ("labraft/src/raft copy.rs", false, false),
            ("labraft-backup/Cargo.toml", false, false),
            ("tests/raft_2a/main.rs.orig", false, false),
            ("tests/output.txt", false, false),
            ("tools/lab/src/main.rs", false, false),
        ] {
            let before = Inputs::read(&kit);
            disk::write(&kit.root().join(path), r#"include_str!("cases.txt")"#).unwrap();
            let after = Inputs::read(&kit);
            assert_eq!(before != after, is_input, "{path}");
            assert_eq!(before.tests_hash() != after.tests_hash(), is_of_tests, "{path}");
        }
        let before = Inputs::read(&kit).tests_hash();
        disk::write(&kit.root().join("tests/mine.rs"), r#"include_str!("output.txt") {"#).unwrap();
        assert_eq!(Inputs::read(&kit).tests_hash(), before);
    }
}
