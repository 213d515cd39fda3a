//! Detects an interrupted build and removes its incomplete artifacts.
//!
//! A marker file exists in cargo's target folder from the start of a build until it ends normally. A later build that
//! finds the marker can tell that a build was interrupted, and that files written since it began may be incomplete.
//! Cargo rebuilds most such files automatically, so everything is kept at first. If the build then fails in a way
//! that the student's code does not explain, those that it has reused are removed and rebuilt. Cargo itself names them,
//! because the folder may also hold other projects and personal files.
//!
//! A build also holds a file lock, which ends with its process. So the marker of a live build is never taken for that of a
//! dead one: the next build waits for the lock before it looks.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::error::Error;
use crate::os::disk::TIME_RESOLUTION;
use crate::os::process_group;
use crate::terminal::file_lock::wait_for_lock;

/// The name of the marker file in cargo's target folder.
const MARK: &str = "lab-building";

/// The name of the lock file beside it. It is never removed, because two builds could then lock different files.
pub(super) const LOCK: &str = "lab-building.lock";

/// The marker for a build in progress.
pub(super) struct Mark {
    target: PathBuf,
    since: SystemTime,
    /// True if the marker already existed, because an earlier build was interrupted.
    pub(super) was_found: bool,
}

impl Mark {
    /// Creates the marker, under the [`lock`]. If an interrupted build has left one, keeps its timestamp.
    pub(super) fn set(target: &Path) -> Result<Mark, Error> {
        let left = read(target);
        let since = left.map_or_else(SystemTime::now, |(since, _)| since);
        let mark = Mark { target: target.to_owned(), since, was_found: left.is_some() };
        mark.write("")?;
        Ok(mark)
    }

    /// Records the process group of the build.
    pub(super) fn note_group(&self, group: u32) -> Result<(), Error> {
        self.write(&group.to_string())
    }

    /// Records that the next build need not wait for this one's process group.
    pub(super) fn forget_group(&self) -> Result<(), Error> {
        self.write("")
    }

    /// Removes the marker after the build has ended normally.
    pub(super) fn clear(&self) -> Result<(), Error> {
        remove(&self.path())
    }

    /// Removes those of a build's `reused` artifacts that were written since the first interrupted build began.
    /// Returns false if there are none.
    pub(super) fn remove_suspects(&self, reused: &[PathBuf]) -> Result<bool, Error> {
        let target = self.target.canonicalize().map_err(|error| Error::file("read", &self.target, &error))?;
        let mut has_removed = false;
        for file in reused {
            let modified = file.symlink_metadata().and_then(|metadata| metadata.modified());
            let is_recent = modified.is_ok_and(|modified| modified >= self.since - TIME_RESOLUTION);
            if is_recent && file.canonicalize().is_ok_and(|file| file.starts_with(&target)) {
                remove(file)?;
                has_removed = true;
            }
        }
        Ok(has_removed)
    }

    fn write(&self, group: &str) -> Result<(), Error> {
        let since = self.since.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        let path = self.path();
        fs::write(&path, format!("{since} {group}\n")).map_err(|error| Error::file("write", &path, &error))
    }

    fn path(&self) -> PathBuf {
        self.target.join(MARK)
    }
}

/// Returns true if a build was interrupted. Its compilers can outlive its lock, so this waits for them.
pub(super) fn wait_for_interrupted_build(target: &Path) -> bool {
    let left = read(target);
    if let Some((_, Some(group))) = left {
        process_group::wait_for(group);
    }
    left.is_some()
}

/// Waits for any other build, and takes the lock, unless the file system has no locks.
pub(super) fn lock(target: &Path) -> Result<File, Error> {
    if target.is_file() {
        let target = target.display();
        return Err(Error::Kit(format!(
            "{target} is a file, but cargo needs a folder there; move or delete the file"
        )));
    }
    fs::create_dir_all(target).map_err(|error| Error::file("create", target, &error))?;
    let path = &target.join(LOCK);
    let file = File::options().write(true).create(true).truncate(false).open(path);
    let file = file.map_err(|error| Error::file("create", path, &error))?;
    wait_for_lock(|| file.try_lock(), "waiting for the build of another `cargo lab` command")
        .map_err(|_| Error::Interrupted("interrupted while waiting to build; nothing was graded".into()))?;
    Ok(file)
}

/// Reads the marker: the start time and the process group of the build. If the marker is only partly written, falls
/// back to its modification time.
fn read(target: &Path) -> Option<(SystemTime, Option<u32>)> {
    let path = target.join(MARK);
    let text = fs::read_to_string(&path).ok()?;
    let mut words = text.split_whitespace();
    let since = words.next().and_then(|nanos| nanos.parse().ok()).map(Duration::from_nanos);
    let written = || fs::metadata(&path).and_then(|metadata| metadata.modified()).ok();
    let since = since.map(|since| UNIX_EPOCH + since).or_else(written)?;
    Some((since, words.next().and_then(|group| group.parse().ok())))
}

fn remove(path: &Path) -> Result<(), Error> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", path, &error)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::fs::TryLockError;
    use std::thread;

    use super::*;

    fn write(path: &Path, age: Duration) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
        File::options().append(true).open(path).unwrap().set_modified(SystemTime::now() - age).unwrap();
    }

    #[test]
    fn only_reused_artifacts_from_after_the_first_interruption_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("scratch");
        let old = target.join("debug/deps/libold.rlib");
        let new = target.join("debug/deps/libnew.rlib");
        let outside = folder.path().join("liboutside.rlib");
        let others = [target.join("debug/deps/libother.rlib"), target.join("thesis/new.csv")];
        let minute = Duration::from_secs(60);
        write(&old, 2 * minute);
        let _lock = lock(&target).unwrap();
        let mut first = Mark::set(&target).unwrap();
        first.since -= minute;
        assert!(!first.was_found);
        first.note_group(u32::MAX).unwrap();
        drop(first);
        for file in [&new, &outside].into_iter().chain(&others) {
            write(file, minute / 2);
        }

        let second = Mark::set(&target).unwrap();
        assert!(second.was_found);
        assert!(!second.remove_suspects(&[]).unwrap());
        assert!(second.remove_suspects(&[old.clone(), new.clone(), outside.clone()]).unwrap());
        assert!(!new.exists());
        assert!([&old, &outside].into_iter().chain(&others).all(|file| file.exists()));
        second.clear().unwrap();
        drop(second);
        assert!(!Mark::set(&target).unwrap().was_found);
    }

    #[test]
    fn a_live_build_is_not_taken_for_an_interrupted_one() {
        const BUILDS: usize = 8;
        let target = tempfile::tempdir().unwrap();
        let start = std::sync::Barrier::new(BUILDS);
        let build = || {
            start.wait();
            let _lock = lock(target.path()).unwrap();
            let mark = Mark::set(target.path()).unwrap();
            assert!(!mark.was_found);
            let other = File::open(target.path().join(LOCK)).unwrap();
            assert!(matches!(other.try_lock(), Err(TryLockError::WouldBlock)));
            mark.clear().unwrap();
        };
        thread::scope(|scope| {
            for _ in 0..BUILDS {
                scope.spawn(build);
            }
        });
    }
}
