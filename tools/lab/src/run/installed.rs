//! Copies of the scenario runner. A search keeps starting workers from its copy, so a copy is never replaced, and is
//! deleted only when no command holds a lock on it.

use std::env::consts::EXE_SUFFIX;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::os::nonce;

/// Keeps `program` from being deleted until the result is dropped. Where locks do not work, nothing is deleted.
pub(super) fn mark_in_use(program: &Path) -> Option<File> {
    File::open(program).ok().filter(|file| file.lock_shared().is_ok())
}

/// Finds or makes a copy of `built` in `folder`, marks it as in use, and deletes the unused copies of other builds.
pub(super) fn install(built: &Path, folder: &Path) -> io::Result<(PathBuf, Option<File>)> {
    fs::create_dir_all(folder)?;
    let installing = File::create(folder.with_extension("lock"))?;
    let may_delete = installing.lock().is_ok();
    let content = fs::read(built)?;
    let mut program = folder.join(format!("labscenario-{}{EXE_SUFFIX}", nonce()));
    for entry in fs::read_dir(folder)? {
        let copy = entry?.path();
        if fs::read(&copy).is_ok_and(|copied| copied == content) {
            program = copy;
        } else if may_delete && File::open(&copy).is_ok_and(|file| file.try_lock().is_ok()) {
            // If this fails, the next installation tries again.
            let _ = fs::remove_file(&copy);
        }
    }
    if !program.exists() {
        fs::copy(built, &program)?;
    }
    let in_use = mark_in_use(&program);
    Ok((program, in_use))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_stays_unchanged_for_as_long_as_it_is_in_use() {
        let root = tempfile::tempdir().unwrap();
        let build = |content: &str| {
            let built = root.path().join("built");
            fs::write(&built, content).unwrap();
            install(&built, &root.path().join("copies")).unwrap()
        };
        let (first, searching) = build("one");
        let (again, checking) = build("one");
        assert_eq!(again, first);
        checking.unwrap().unlock().unwrap();
        let (second, _playing) = build("two");
        assert_eq!(fs::read(&first).unwrap(), b"one");
        searching.unwrap().unlock().unwrap();
        build("three");
        assert!(!first.exists() && second.exists());
    }
}
