//! Reads the files of a kit.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use walkdir::DirEntry;

use crate::walk::{below, readable};

/// Folders under the kit's root that are not part of the kit.
const NOT_COPIED: [&str; 3] = ["target", ".git", ".raftlab"];

/// The entries of a student kit's root that a build reads, apart from the crates.
const BUILT: [&str; 8] = [
    ".cargo",
    "Cargo.lock",
    "Cargo.toml",
    "handouts",
    "rust-toolchain",
    "rust-toolchain.toml",
    "tests",
    "tools",
];

/// In a student kit, a larger file is no input of a build, unless it is source code.
const DATA_SIZE_MAX: u64 = 4 << 20;

/// The folder of a course's hidden tests, which may be a link to a private repository.
const HIDDEN: &str = "staff/hidden";

/// Reads a kit's files, keyed by relative path, except the files and folders in `without`. A link is followed only if it is a
/// source file or part of the hidden tests, because any other may lead to submissions or results.
pub fn read_kit(kit: &Kit, without: &[PathBuf]) -> Result<BTreeMap<PathBuf, Vec<u8>>, Error> {
    let is_part = |entry: &DirEntry| {
        let inside = path_in(kit, entry.path());
        entry.path() != kit.target()
            && entry.file_name() != ".git"
            && !NOT_COPIED.map(Path::new).contains(&&*inside)
            && !without.contains(&inside)
    };
    let mut files = BTreeMap::new();
    let mut folders = vec![kit.root().to_owned()];
    let mut followed = BTreeSet::new();
    while let Some(folder) = folders.pop() {
        for entry in below(&folder).into_iter().filter_entry(is_part) {
            let entry = readable(entry)?;
            let path = entry.path();
            let inside = path_in(kit, path);
            let is_followed = entry.path_is_symlink()
                && (inside.starts_with(HIDDEN) || path.extension() == Some("rs".as_ref()));
            if entry.file_type().is_file() || (is_followed && path.is_file()) {
                files.insert(inside, fs::read(path).map_err(|error| Error::file("read", path, &error))?);
            } else if is_followed && path.is_dir() && followed.insert(path.canonicalize().ok()) {
                folders.push(path.to_owned());
            }
        }
    }
    Ok(files)
}

/// Reads what a build needs of a student's own kit, which may hold anything else too. Links are followed.
pub(crate) fn read_sources(kit: &Kit) -> Result<BTreeMap<PathBuf, Vec<u8>>, Error> {
    let manifest = fs::read_to_string(kit.root().join("Cargo.toml")).unwrap_or_default();
    let is_part = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        let is_member =
            || manifest.contains(&format!("\"{name}/")) || entry.path().join("Cargo.toml").is_file();
        match entry.depth() {
            1 => BUILT.contains(&&*name) || is_member(),
            _ => !name.starts_with('.') && !entry.path().join("CACHEDIR.TAG").exists(),
        }
    };
    let mut files = BTreeMap::new();
    // The kit's own build cannot have needed a broken link or an unreadable folder.
    for entry in below(kit.root()).follow_links(true).into_iter().filter_entry(is_part).flatten() {
        let (path, is_code) = (entry.path(), entry.path().extension() == Some("rs".as_ref()));
        if entry.metadata().is_ok_and(|file| file.is_file() && (is_code || file.len() <= DATA_SIZE_MAX)) {
            match fs::read(path) {
                Err(error) if is_code => return Err(Error::file("read", path, &error)),
                content => files.extend(content.map(|content| (path_in(kit, path), content))),
            }
        }
    }
    Ok(files)
}

fn path_in(kit: &Kit, path: &Path) -> PathBuf {
    path.strip_prefix(kit.root()).expect("it is in the kit").to_owned()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_hidden_tests_may_be_a_link_but_other_links_are_not_followed() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for name in ["private/exam.rs", "private/.git/HEAD", "results/secret.txt", "kit/staff/a"] {
            lab::os::disk::write(&path(name), name).unwrap();
        }
        for (link, target) in [
            ("kit/staff/hidden", "private"),
            ("private/cycle", "private"),
            ("private/.#exam.rs", "none"),
            ("kit/results", "results"),
            ("kit/own.rs", "private/exam.rs"),
        ] {
            std::os::unix::fs::symlink(path(target), path(link)).unwrap();
        }
        let files = read_kit(&Kit::at(path("kit"), path("kit/target")), &[]).unwrap();
        assert_eq!(
            Vec::from_iter(files.keys()),
            ["own.rs", "staff/a", "staff/hidden/exam.rs"].map(Path::new)
        );
    }

    #[test]
    fn a_students_links_are_followed_and_their_other_files_are_not_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for name in ["mine.rs", "kit/lab/Cargo.toml", "kit/paper.pdf", "kit/videos/a", "kit/tests/.venv/a"] {
            lab::os::disk::write(&path(name), name).unwrap();
        }
        fs::File::create(path("kit/lab/log")).unwrap().set_len(1 << 30).unwrap();
        for (link, target) in
            [("kit/lab/raft.rs", "mine.rs"), ("kit/lab/broken", "none"), ("kit/lab/cycle", "kit")]
        {
            std::os::unix::fs::symlink(path(target), path(link)).unwrap();
        }
        let files = read_sources(&Kit::at(path("kit"), path("kit/target"))).unwrap();
        assert_eq!(Vec::from_iter(files.keys()), ["lab/Cargo.toml", "lab/raft.rs"].map(Path::new));
        assert_eq!(files[Path::new("lab/raft.rs")], b"mine.rs");
    }
}
