//! The database's file, with the cluster's own [`sync`]. On macOS, the database's sync fails on any drive that lacks
//! `F_FULLFSYNC`.

use std::fs::File;
use std::io;

use redb::StorageBackend;
use redb::backends::FileBackend;

use super::store_error::StoreError;
use crate::os::files::sync;

/// A file that this process has locked.
#[derive(Debug)]
pub(super) struct SyncedFile {
    backend: FileBackend,
    /// The same open file, which the backend does not lend out.
    file: File,
}

impl SyncedFile {
    pub(super) fn lock(file: File) -> Result<SyncedFile, StoreError> {
        let backend = FileBackend::new(file.try_clone()?).map_err(StoreError::of_lock)?;
        Ok(SyncedFile { backend, file })
    }
}

impl StorageBackend for SyncedFile {
    fn len(&self) -> io::Result<u64> {
        self.backend.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.backend.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.backend.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        sync(&self.file, File::sync_data)
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.backend.write(offset, data)
    }

    fn close(&self) -> io::Result<()> {
        self.backend.close()
    }
}
