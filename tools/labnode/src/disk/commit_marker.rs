//! The commit marker at the start of a store's file: the sequence number of the last acknowledged write.
//!
//! If the database finds its newest transaction unreadable, it assumes a torn write and rolls back. That is correct
//! after a crash, but loses an acknowledged write if the transaction was corrupted later. The marker distinguishes
//! between the two cases.
//!
//! The marker is updated after each write without a sync, so it costs almost nothing. A power failure may leave it
//! stale, which is harmless: it is never ahead of the data on disk.

use std::io;
use std::sync::Arc;

use redb::StorageBackend;

/// The size of the area before the database. The marker fills the first 16 bytes, which disks write atomically.
const ROOM: u64 = 4096;

/// A file that starts with a commit marker, followed by a database.
#[derive(Debug)]
pub(super) struct MarkedFile<B>(Arc<B>);

impl<B: StorageBackend> MarkedFile<B> {
    pub(super) fn new(file: B) -> MarkedFile<B> {
        MarkedFile(Arc::new(file))
    }

    /// The underlying file.
    pub(super) fn file(&self) -> &B {
        &self.0
    }

    /// True if no write has ever completed, as after a crash during a server's first start.
    pub(super) fn is_blank(&self) -> io::Result<bool> {
        Ok(self.is_empty()? || self.last()? == Some(0))
    }

    /// True if there is no database yet.
    pub(super) fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// The sequence number in the marker; `None` if the marker is missing or corrupt.
    pub(super) fn last(&self) -> io::Result<Option<u64>> {
        if self.0.len()? < ROOM {
            return Ok(None);
        }
        let mut bytes = [0; 16];
        self.0.read(0, &mut bytes)?;
        let bytes = u128::from_le_bytes(bytes);
        let (number, check) = (bytes as u64, (bytes >> 64) as u64);
        Ok((check == !number).then_some(number))
    }

    /// Records that the write with this sequence number has completed.
    pub(super) fn note(&self, number: u64) -> io::Result<()> {
        let bytes = u128::from(number) | u128::from(!number) << 64;
        self.0.write(0, &bytes.to_le_bytes())
    }
}

impl<B> Clone for MarkedFile<B> {
    fn clone(&self) -> MarkedFile<B> {
        MarkedFile(self.0.clone())
    }
}

impl<B: StorageBackend> StorageBackend for MarkedFile<B> {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.len()?.saturating_sub(ROOM))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(ROOM + offset, out)
    }

    /// The database stores the file length in its header. Without these syncs, a power failure could leave the header
    /// and the file out of step, and the database could not be opened. The length rarely changes.
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.sync_data()?;
        self.0.set_len(ROOM + len)?;
        self.0.sync_data()
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.0.write(ROOM + offset, data)
    }

    fn close(&self) -> io::Result<()> {
        self.0.close()
    }
}
