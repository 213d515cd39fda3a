//! The checksums of a student kit's files, in `kit-files.txt`.
//!
//! The file contains a hash of every file that affects grading, and of the student's files as shipped. It is written
//! by `cargo lab release`. The staff kit has no checksums, because it is meant to be edited.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use labgrading::{bytes_hash, file_hash, sources_under};

use crate::error::Error;
use crate::kit::Kit;
use crate::os::disk;
use crate::students::{is_students, labs};

/// The checksum file, in a student kit's folder.
pub(crate) const LIST: &str = "kit-files.txt";

/// The folders and files that affect grading, apart from the student's crates.
const KIT_OWNED: [&str; 15] = [
    ".cargo",
    ".clippy.toml",
    ".rustfmt.toml",
    "Cargo.lock",
    "Cargo.toml",
    "experiments/Cargo.toml",
    "labrpc/Cargo.toml",
    "labrpc/src",
    "tests",
    "tools/lab",
    "tools/labcheck",
    "tools/labgrading",
    "tools/laboutput",
    "tools/labtrace",
    "tools/labtxn",
];

/// The prefix that marks the student's files in the checksum file.
const SKELETON: &str = "skeleton ";

/// Regenerates the checksum file from the kit's current files.
pub(crate) fn write(kit: &Kit) -> Result<(), Error> {
    disk::write(&kit.root().join(LIST), list(&hashes(kit)?))
}

/// The text of the checksum file for a kit that consists of `files`.
pub(crate) fn list_of(files: &BTreeMap<String, Vec<u8>>) -> String {
    let listed = files.iter().filter(|(path, _)| is_listed(path));
    list(&listed.map(|(path, content)| (path.clone(), bytes_hash(content))).collect())
}

fn list(hashes: &BTreeMap<String, String>) -> String {
    let mut text = String::new();
    for (file, hash) in hashes {
        let what = if is_students(file) { SKELETON } else { "" };
        writeln!(text, "{hash} {what}{file}").expect("writing to a String cannot fail");
    }
    text
}

/// Reads the checksum file: the hash of each shipped file except the student's, keyed by name.
pub(crate) fn shipped(kit: &Kit) -> Result<BTreeMap<String, String>, Error> {
    let path = kit.root().join(LIST);
    let list = fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?;
    let entries =
        list.lines().filter_map(|line| line.split_once(' ')).filter(|(_, name)| !name.starts_with(SKELETON));
    Ok(entries.map(|(hash, name)| (name.to_owned(), hash.to_owned())).collect())
}

/// A file that does not match the kit's checksums.
pub(crate) struct Change {
    pub(crate) what: &'static str,
    /// Its path in the kit.
    pub(crate) file: String,
}

/// Finds the kit's files that do not match their checksums.
pub(crate) fn changes(kit: &Kit) -> Result<Vec<Change>, Error> {
    let shipped = shipped(kit)?;
    let mut present = hashes(kit)?;
    present.retain(|file, _| !is_students(file));
    let mut changes = Vec::new();
    let mut note = |what, file: &String| changes.push(Change { what, file: file.clone() });
    for (file, hash) in &shipped {
        match present.get(file) {
            None => note("missing", file),
            Some(now) if now != hash && hash_with_lf(kit, file).as_ref() != Some(hash) => {
                note("changed", file)
            }
            Some(_) => {}
        }
    }
    // Any other file in the student's crates belongs to the student.
    let is_added = |file: &&String| {
        !shipped.contains_key(*file) && !is_in_students_crate(file) && !is_own_test(file, &shipped)
    };
    present.keys().filter(is_added).for_each(|file| note("added", file));
    Ok(changes)
}

/// The hash of a text file with Unix line endings. An editor on Windows may have converted them, which is harmless.
fn hash_with_lf(kit: &Kit, file: &str) -> Option<String> {
    Some(bytes_hash(fs::read_to_string(kit.root().join(file)).ok()?.replace("\r\n", "\n").as_bytes()))
}

/// True if a file affects grading and therefore has a checksum.
pub(crate) fn is_listed(file: &str) -> bool {
    owned().any(|owned| file.strip_prefix(owned).is_some_and(|rest| rest.is_empty() || rest.starts_with('/')))
}

/// The folders and files that have checksums.
fn owned() -> impl Iterator<Item = &'static str> {
    KIT_OWNED.into_iter().chain(labs().iter().map(|lab| lab.package.as_str()))
}

fn is_in_students_crate(file: &str) -> bool {
    labs().iter().any(|lab| file.starts_with(&format!("{}/", lab.package)))
}

/// True for a file of a test program that the kit does not have, such as `tests/mine.rs` or `tests/mine/main.rs`.
fn is_own_test(file: &str, shipped: &BTreeMap<String, String>) -> bool {
    fn program(path: &str) -> Option<&str> {
        let path = path.strip_prefix("tests/")?;
        path.split_once('/').map(|(folder, _)| folder).or_else(|| path.strip_suffix(".rs"))
    }
    program(file).is_some_and(|name| shipped.keys().all(|path| program(path) != Some(name)))
}

/// Hashes every file that needs a checksum, keyed by its path in the kit.
fn hashes(kit: &Kit) -> Result<BTreeMap<String, String>, Error> {
    let mut hashes = BTreeMap::new();
    for owned in owned() {
        let path = kit.root().join(owned);
        let files = if path.is_dir() { sources_under(&path) } else { Ok(vec![path.clone()]) };
        for file in files.map_err(|error| Error::file("read", &path, &error))? {
            let name = file.strip_prefix(kit.root()).unwrap_or(&file).to_string_lossy().replace('\\', "/");
            // Missing files are detected later, by the comparison.
            if file.is_file() {
                let hash = file_hash(&file).map_err(|error| Error::file("read", &file, &error))?;
                hashes.insert(name, hash);
            }
        }
    }
    Ok(hashes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_students_own_test_program_is_no_change_to_the_kit() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let add = |path: &str| disk::write(&kit.root().join(path), "").unwrap();
        add("tests/raft_2a/main.rs");
        write(&kit).unwrap();
        ["tests/mine.rs", "tests/more/main.rs", "tests/raft_2a.rs", "tests/raft_2a/mine.rs"]
            .into_iter()
            .for_each(add);
        let added = Vec::from_iter(changes(&kit).unwrap().into_iter().map(|change| change.file));
        assert_eq!(added, ["tests/raft_2a.rs", "tests/raft_2a/mine.rs"]);
    }
}
