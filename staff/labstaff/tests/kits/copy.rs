//! The copy of the kit that tests edit and build.
//!
//! It stays in the target folder, and only files that differ from the kit's are rewritten, so cargo rebuilds only what a
//! test has changed.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::support::{target, workspace};

/// Exclusive access to the copy.
pub(crate) struct KitCopy {
    path: PathBuf,
    _lock: MutexGuard<'static, ()>,
}

impl KitCopy {
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

/// Waits until no other test is using the copy, then resets it to match the kit.
pub(crate) fn copy_of_the_kit() -> KitCopy {
    static LOCK: Mutex<()> = Mutex::new(());
    let lock = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let path = target().join("kit-copy");
    mirror(&workspace(), &path);
    KitCopy { path, _lock: lock }
}

/// Mirrors `from` into `to`, excluding build artefacts and history.
fn mirror(from: &Path, to: &Path) {
    let entries =
        |folder| fs::read_dir(folder).expect("it can be read").map(|entry| entry.expect("it can be read"));
    let is_copied = |path: &Path| {
        path.exists() && !["target", ".git", ".raftlab"].iter().any(|name| path.ends_with(name))
    };
    fs::create_dir_all(to).expect("a folder can be created");
    for entry in entries(to) {
        let (original, copy) = (from.join(entry.file_name()), entry.path());
        if !is_copied(&original) || original.is_dir() != copy.is_dir() {
            let removed = if copy.is_dir() { fs::remove_dir_all(copy) } else { fs::remove_file(copy) };
            removed.expect("it can be removed");
        }
    }
    for entry in entries(from).filter(|entry| is_copied(&entry.path()) && entry.path() != target()) {
        let (original, copy) = (entry.path(), to.join(entry.file_name()));
        if original.is_dir() {
            mirror(&original, &copy);
            continue;
        }
        let content = fs::read(original).expect("it can be read");
        if !fs::read(&copy).is_ok_and(|present| present == content) {
            fs::write(copy, content).expect("it can be written");
        }
    }
}
