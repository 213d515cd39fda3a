//! A store that writes large snapshots incrementally, interleaved with other writes.
//!
//! A local snapshot adds no information, because the old snapshot and the log describe the same state. The store
//! retains both until the new snapshot is complete, so a crash loses only the partial snapshot. A snapshot from
//! another server does add information, and is durable when its write returns, like any other write.

use labkv::{Bytes, EntryId};
use labraft::{Entry, Header};
use labrpc::DiskWrite;
use labrpc::codec::{decode, encode};
use redb::StorageBackend;

use super::store::Store;
use super::store_error::StoreError;

/// A store, and the snapshot that it is writing in the background.
pub struct IncrementalStore<B> {
    store: Store<B>,
    /// The minimum size of a snapshot that is written incrementally.
    large: usize,
    /// The header that the server most recently saved.
    header: Vec<u8>,
    coming: Option<PendingSnapshot>,
}

/// A snapshot that is not fully written yet.
struct PendingSnapshot {
    snapshot: Bytes,
    /// The number of records that it replaces.
    covered: usize,
    /// The last entry of the snapshot that is still current on disk.
    last_included: EntryId,
}

impl<B: StorageBackend> IncrementalStore<B> {
    /// Wraps a store whose current header is `header`. Snapshots of at least `large` bytes are written incrementally.
    pub fn new(store: Store<B>, header: Vec<u8>, large: usize) -> IncrementalStore<B> {
        IncrementalStore { store, large, header, coming: None }
    }

    /// Executes writes in order, and returns once they are durable. A large snapshot that adds no information is
    /// deferred.
    ///
    /// # Errors
    ///
    /// Same as [`Store::write`].
    pub fn write(&mut self, writes: &[DiskWrite]) -> Result<(), StoreError> {
        let mut now = Vec::with_capacity(writes.len());
        for write in writes {
            let is_large = write.blob.as_ref().is_some_and(|blob| blob.len() >= self.large);
            if write.drop_front > 0 || write.blob.is_some() {
                now.extend(self.rest());
            }
            if is_large {
                // Whether the snapshot can be deferred depends on the records, so write those first.
                self.write_now(&std::mem::take(&mut now))?;
                self.coming = self.put_off(write)?;
            }
            self.header.clone_from(&write.header);
            now.push(match &self.coming {
                None => write.clone(),
                Some(coming) => DiskWrite {
                    header: coming.header(&write.header),
                    drop_front: 0,
                    blob: None,
                    ..write.clone()
                },
            });
        }
        self.write_now(&now)
    }

    pub(super) fn store(&self) -> &Store<B> {
        &self.store
    }

    fn write_now(&self, writes: &[DiskWrite]) -> Result<(), StoreError> {
        if writes.is_empty() { Ok(()) } else { self.store.write(writes) }
    }

    /// Writes the next chunk of the snapshot, or removes a chunk of the previous one. Returns true if work remains.
    ///
    /// # Errors
    ///
    /// Same as [`Store::write`].
    pub fn go_on(&mut self) -> Result<bool, StoreError> {
        let Some(coming) = &self.coming else { return self.store.clean_up() };
        if self.store.prepare(&coming.snapshot)? {
            let rest = self.rest();
            self.write_now(rest.as_slice())?;
        }
        Ok(true)
    }

    /// Returns the write that completes the pending snapshot, if any.
    fn rest(&mut self) -> Option<DiskWrite> {
        let PendingSnapshot { snapshot, covered, .. } = self.coming.take()?;
        let header = self.header.clone();
        Some(DiskWrite { header, drop_front: covered, blob: Some(snapshot), ..DiskWrite::default() })
    }

    /// Returns a write's snapshot if it can be deferred, that is, if it replaces only the records that the write
    /// drops.
    fn put_off(&self, write: &DiskWrite) -> Result<Option<PendingSnapshot>, StoreError> {
        let Some(snapshot) = write.blob.clone() else { return Ok(None) };
        let covered = write.drop_front;
        let changes_more = covered == 0 || write.drop_back > 0 || !write.append.is_empty();
        let (Some(old), Some(new)) = (last_included(&self.header), last_included(&write.header)) else {
            return Ok(None);
        };
        if changes_more || old.index + covered != new.index {
            return Ok(None);
        }
        // If the last entry matches, so do all preceding entries (Log Matching Property).
        let last = self.store.record(covered - 1)?.and_then(|record| decode::<Entry>(&record).ok());
        let is_same = last.is_some_and(|entry| entry.term == new.term);
        Ok(is_same.then_some(PendingSnapshot { snapshot, covered, last_included: old }))
    }
}

impl PendingSnapshot {
    /// Returns a header that refers to the snapshot that is still current on disk.
    fn header(&self, header: &[u8]) -> Vec<u8> {
        let (term, vote, _): Header = decode(header).expect("it was decoded before");
        encode(&(term, vote, self.last_included))
    }
}

/// The last entry of a header's snapshot; `None` if this is not a Raft server's header.
fn last_included(header: &[u8]) -> Option<EntryId> {
    if header.is_empty() {
        return Some(EntryId::default());
    }
    decode::<Header>(header).ok().map(|(_, _, last_included)| last_included)
}
