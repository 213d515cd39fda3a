//! Lets `watch` pause its long run while another command works in the same kit.
//!
//! Such a command holds a shared lock on a file that `watch` has created. Without locks, both simply run.

use std::fs::{File, TryLockError};
use std::path::PathBuf;

use crate::kit::Kit;

/// Marks the kit as busy, until the result is dropped or this process becomes another program.
pub fn announce(kit: &Kit) -> Option<File> {
    let file = File::open(path(kit)).ok()?;
    file.lock_shared().ok()?;
    Some(file)
}

/// True while another command has announced itself.
pub(crate) fn is_busy(kit: &Kit) -> bool {
    let file = File::options().write(true).create(true).truncate(false).open(path(kit));
    file.is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}

fn path(kit: &Kit) -> PathBuf {
    kit.target().join("lab/busy.lock")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kit_is_busy_while_any_command_is_announced() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        std::fs::create_dir_all(kit.target().join("lab")).unwrap();
        assert!(!is_busy(&kit));
        let first = announce(&kit).unwrap();
        let second = announce(&kit).unwrap();
        // Dropping would not do: another test's child process may hold a copy until it has started.
        first.unlock().unwrap();
        assert!(is_busy(&kit));
        second.unlock().unwrap();
        assert!(!is_busy(&kit));
    }
}
