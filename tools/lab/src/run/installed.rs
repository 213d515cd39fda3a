//! Copies of built programs, which later builds neither replace nor have to wait for.
//!
//! A command keeps starting processes from its copy, so a copy is never replaced, and is deleted only when no command
//! holds a lock on it. Each copy has a folder of its own.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::os::nonce;

/// The file beside a program that its users lock. NFS locks a file exclusively only if it is open for writing, which a
/// running program cannot be.
const IN_USE: &str = "in-use";

/// Keeps `program` from being deleted until the result is dropped. Where locks do not work, nothing is deleted.
pub(crate) fn mark_in_use(program: &Path) -> Option<File> {
    // The parent of a bare name, which is looked up in `PATH`, is the empty path.
    let place = program.parent().filter(|place| !place.as_os_str().is_empty())?;
    open_lock(place).ok().filter(|file| file.lock_shared().is_ok())
}

fn open_lock(place: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create(true).truncate(false).open(place.join(IN_USE))
}

/// Finds or makes a copy of `built` in `folder`, marks it as in use, and deletes the unused copies of other builds.
pub(crate) fn install(built: &Path, folder: &Path) -> io::Result<(PathBuf, Option<File>)> {
    fs::create_dir_all(folder)?;
    let installing = File::create(folder.with_extension("lock"))?;
    let may_delete = installing.lock().is_ok();
    let content = fs::read(built)?;
    let mut found = None;
    for entry in fs::read_dir(folder)? {
        let place = entry?.path();
        let program = place.join(built.file_name().unwrap_or_default());
        if has_content(&program, &content) {
            found = Some(program);
        } else if may_delete {
            // If this fails, the next installation tries again.
            let _ = delete_unless_in_use(&place);
        }
    }
    let program = match found {
        Some(program) => program,
        None => copy(built, &folder.join(nonce()))?,
    };
    let in_use = mark_in_use(&program);
    Ok((program, in_use))
}

fn has_content(file: &Path, content: &[u8]) -> bool {
    file.metadata().is_ok_and(|file| file.len() == content.len() as u64)
        && fs::read(file).is_ok_and(|bytes| bytes == content)
}

/// Copies a program into the new folder `place`, and returns its path there.
fn copy(built: &Path, place: &Path) -> io::Result<PathBuf> {
    fs::create_dir(place)?;
    let program = place.join(built.file_name().unwrap_or_default());
    // On Windows, a backtrace takes its lines from this file, which must have the same name and be beside the program.
    let symbols = built.with_extension("pdb");
    if symbols.exists() {
        fs::copy(symbols, program.with_extension("pdb"))?;
    }
    fs::copy(built, &program)?;
    Ok(program)
}

/// Deletes a copy's folder. The copies of earlier releases are plain files.
fn delete_unless_in_use(place: &Path) -> io::Result<()> {
    if place.is_file() {
        File::open(place)?.try_lock()?;
        return fs::remove_file(place);
    }
    open_lock(place)?.try_lock()?;
    fs::remove_dir_all(place)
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

    #[test]
    fn a_copy_keeps_its_name_and_its_debug_information() {
        let root = tempfile::tempdir().unwrap();
        let copies = root.path().join("copies");
        let built = root.path().join("raft_2a-1.exe");
        fs::write(&built, "code").unwrap();
        fs::write(root.path().join("raft_2a-1.pdb"), "lines").unwrap();
        fs::create_dir(&copies).unwrap();
        fs::write(copies.join("of an earlier release"), "old").unwrap();
        let (program, _in_use) = install(&built, &copies).unwrap();
        assert!(program.ends_with("raft_2a-1.exe"));
        assert_eq!(fs::read(program.with_file_name("raft_2a-1.pdb")).unwrap(), b"lines");
        assert_eq!(fs::read_dir(copies).unwrap().count(), 1);
    }
}
