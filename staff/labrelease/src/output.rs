//! Atomically writes a kit to a new or empty folder.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::executables;
use lab::os::nonce;
use lab::terminal::interrupt;
use laboutput::rename;

use crate::Files;

/// Checks that a kit can be written to `place`.
///
/// # Errors
///
/// If `place` exists and is not an empty folder, or if its parent does not exist.
pub fn check_place(place: &Path) -> Result<(), Error> {
    let named = place.display();
    let usage = |why: String| Err(Error::Usage(format!("{why}; nothing was written")));
    match fs::symlink_metadata(place) {
        Err(_) => match place.parent() {
            Some(parent) if !parent.is_dir() => {
                usage(format!("there is no folder {} to put it in; create that first", parent.display()))
            }
            _ => Ok(()),
        },
        Ok(_) if !place.is_dir() => usage(format!("{named} already exists and is not a folder")),
        Ok(_) => {
            let mut inside = fs::read_dir(place).map_err(|error| Error::file("read", place, &error))?;
            match inside.next() {
                Some(_) => usage(format!("{named} is not empty; name a new folder")),
                None => Ok(()),
            }
        }
    }
}

/// Writes a kit to the folder `place`, which must be new or empty.
///
/// # Errors
///
/// If a file cannot be written, or if the user interrupts the operation. In either case, nothing is left behind.
pub fn write(place: &Path, files: &Files) -> Result<(), Error> {
    check_place(place)?;
    // Keep an existing empty folder, because it may be a shell's working directory.
    let is_there = place.is_dir();
    let parent = if is_there { place } else { place.parent().unwrap_or(place) };
    let draft = Draft(parent.join(format!(".raftlab-{}", nonce())));
    for (path, content) in files {
        let file = draft.0.join(path);
        let folder = file.parent().unwrap_or(&draft.0);
        fs::create_dir_all(folder).map_err(|error| Error::file("create", folder, &error))?;
        fs::write(&file, content).map_err(|error| Error::file("write", &file, &error))?;
    }
    executables::apply(&draft.0, files, files)?;
    if interrupt::requested() {
        return Err(Error::Interrupted("interrupted; nothing was written".into()));
    }
    let moved = if is_there { move_content(&draft.0, place) } else { rename(&draft.0, place) };
    moved.map_err(|error| Error::file("create", place, &error))
}

/// Moves a folder's contents into another folder. On failure, the move is rolled back.
fn move_content(from: &Path, to: &Path) -> io::Result<()> {
    let mut moved = Vec::new();
    let mut move_all = || {
        for entry in fs::read_dir(from)? {
            let entry = entry?;
            rename(&entry.path(), &to.join(entry.file_name()))?;
            moved.push(entry.file_name());
        }
        Ok(())
    };
    let result = move_all();
    if result.is_err() {
        // Move them back into the draft, which is then removed.
        for name in &moved {
            let _ = rename(&to.join(name), &from.join(name));
        }
    }
    result
}

/// A temporary folder that is removed on drop unless it has been moved.
struct Draft(PathBuf);

impl Drop for Draft {
    fn drop(&mut self) {
        // After a successful write, the folder is empty or no longer exists.
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).unwrap();
        let mut names: Vec<String> =
            entries.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn a_kit_is_written_whole_or_not_at_all() {
        let files = Files::from([("a/b".to_owned(), b"1".to_vec()), ("c".to_owned(), b"2".to_vec())]);
        let folder = tempfile::tempdir().unwrap();
        let (new, empty) = (folder.path().join("new"), folder.path().join("empty"));
        fs::create_dir(&empty).unwrap();
        for place in [&new, &empty] {
            write(place, &files).unwrap();
            assert_eq!(names(place), ["a", "c"]);
            assert_eq!(fs::read(place.join("a/b")).unwrap(), b"1");
            assert!(write(place, &files).unwrap_err().to_string().contains("is not empty"));
        }
        // `a` cannot be both a file and a folder.
        let wrong = Files::from([("a".to_owned(), Vec::new()), ("a/b".to_owned(), Vec::new())]);
        let never = folder.path().join("never");
        assert!(write(&never, &wrong).is_err());
        assert!(write(&never.join("deeper"), &files).unwrap_err().to_string().contains("there is no folder"));
        assert_eq!(names(folder.path()), ["empty", "new"]);
    }
}
