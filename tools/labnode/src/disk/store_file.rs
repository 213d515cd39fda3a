//! Detects a store that is deleted, moved or replaced while its server runs.
//!
//! On Unix, writes to an open file still succeed after it has been unlinked, but the next start would not find them.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use crate::error::{Error, stop};
use crate::os::files::is_at;

/// The file that stores the server's persistent state.
pub(crate) const STORE: &str = "saved.redb";

/// How often a server checks its store even if it has nothing to save.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A store's path, and the file that was there when this value was created.
pub(crate) struct StoreFile {
    pub(super) path: PathBuf,
    file: Option<File>,
}

impl StoreFile {
    pub(crate) fn in_folder(folder: &Path) -> StoreFile {
        let path = folder.join(STORE);
        StoreFile { file: File::open(&path).ok(), path }
    }

    /// Stops the server unless the file is still at its path.
    pub(super) fn check(&self) {
        if !self.file.as_ref().is_some_and(|file| is_at(file, &self.path)) {
            stop(&Error::failed(format!(
                "this server is stopping because its store was deleted, moved or replaced:\n  {}\n\
                 If you still have that file, put it back, and start the server again.",
                self.path.display()
            )));
        }
    }

    /// Keeps checking in the background, so that an idle server without a store does not count as healthy.
    pub(crate) fn watch(self) {
        thread::spawn(move || {
            loop {
                thread::sleep(CHECK_INTERVAL);
                self.check();
            }
        });
    }
}
