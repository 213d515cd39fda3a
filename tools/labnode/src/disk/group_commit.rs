//! Group commit: makes many writes durable with one sync.
//!
//! A server that waits for the disk after every command is limited by disk latency. With group commit, a write
//! returns immediately, but no message leaves the server until all earlier writes are durable. As a result, no other
//! process can depend on a write that a crash undoes: from the outside, the server appears to have crashed just
//! before that write. This is known as output commit, or external synchrony (Nightingale et al., OSDI 2006).
//! The one exception is a leader's new entries, which Raft allows it to send while it writes them: see `rpc/mod.rs`.

use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use labraft::{Header, Index, Term};
use labrpc::codec::decode;
use labrpc::{ClockStop, DiskWrite, Sizes, Storage};
use parking_lot::{Condvar, Mutex};

use super::incremental::IncrementalStore;
use super::snapshot_policy::log_bytes;
use super::store_error::StoreError;
use super::store_file::StoreFile;
use super::synced_file::SyncedFile;
use super::witness::Witness;
use crate::error::{Error, stop};

/// The minimum size of a snapshot that is written incrementally.
pub(super) const LARGE_BYTES: usize = 4 << 20;

/// An upper bound on the duration of a normal disk write.
const WRITE_TIME: Duration = Duration::from_millis(20);

/// Writes that are not durable yet, and the thread that writes them.
#[derive(Default)]
pub(super) struct Batch {
    queue: Mutex<Queue>,
    /// Notified when there is something to write.
    filled: Condvar,
    /// Notified when a snapshot is saved, and when its background work ends.
    snapshot_progress: Condvar,
}

#[derive(Default)]
struct Queue {
    writes: Vec<DiskWrite>,
    /// Set once the latest write is durable. Each batch has its own cell, so setting it wakes exactly the threads
    /// that are waiting for that batch.
    written: Option<Arc<OnceLock<()>>>,
    /// The number of writes since startup.
    made: u64,
    /// The last write with a large snapshot, and the last write after which no background work remained.
    large: u64,
    settled: u64,
    /// While a snapshot is requested, the log size at which the service takes one.
    requested: Option<usize>,
    /// The size of the last snapshot that was saved. The `Disk` learns it only after the waiting threads are woken.
    snapshot_bytes: usize,
    /// The term and the last log index that are durable, once something has been written.
    durable: Option<(Term, Index)>,
}

impl Batch {
    /// Starts the thread that writes to `disk`, which contains this many records.
    pub(super) fn start(disk: OnDisk, records: usize) -> Arc<Batch> {
        let batch = Arc::new(Batch::default());
        let itself = batch.clone();
        let thread = thread::Builder::new().name("disk".into());
        thread.spawn(move || itself.write_all(disk, records)).expect("a thread can be started");
        batch
    }

    /// Waits until everything that the server has saved so far is durable.
    pub(super) fn wait(&self) {
        let written = self.queue.lock().written.clone();
        if let Some(written) = written {
            written.wait();
        }
    }

    /// True if `term` is durable, and so is the log up to `index`.
    pub(super) fn has_written(&self, term: Term, index: Index) -> bool {
        self.queue.lock().durable.is_some_and(|(written, last)| written == term && index <= last)
    }

    /// Reports the log size as at least `threshold` until the next snapshot is saved.
    pub(super) fn request_snapshot(&self, threshold: usize) {
        self.queue.lock().requested = Some(threshold);
    }

    /// Waits until no large snapshot is being written.
    pub(super) fn wait_until_settled(&self) {
        self.snapshot_progress.wait_while(&mut self.queue.lock(), |queue| queue.large > queue.settled);
    }

    /// Waits until the requested snapshot is saved, and returns its size; `None` if that takes longer than `limit`.
    pub(super) fn wait_for_snapshot(&self, limit: Duration) -> Option<usize> {
        let mut queue = self.queue.lock();
        self.snapshot_progress.wait_while_for(&mut queue, |queue| queue.requested.is_some(), limit);
        queue.requested.is_none().then_some(queue.snapshot_bytes)
    }

    fn write_all(&self, mut disk: OnDisk, mut records: usize) {
        let mut has_more = false;
        loop {
            let mut queue = self.queue.lock();
            while queue.writes.is_empty() && !has_more {
                self.filled.wait(&mut queue);
            }
            let (writes, made) = (std::mem::take(&mut queue.writes), queue.made);
            let written = queue.written.clone();
            drop(queue);
            // Messages wait for the write, so the server's timeouts must be suspended as well.
            let _still = ClockStop::after(WRITE_TIME);
            if let (Some(written), Some(last)) = (written, writes.last()) {
                disk.write(&writes);
                for write in &writes {
                    records = records - write.drop_front - write.drop_back + write.append.len();
                }
                let header = decode::<Header>(&last.header).ok();
                self.queue.lock().durable =
                    header.map(|(term, _, snapshot)| (term, snapshot.index + records));
                written.set(()).expect("a batch is written once");
            }
            has_more = disk.go_on();
            if !has_more {
                self.queue.lock().settled = made;
                self.snapshot_progress.notify_all();
            }
        }
    }
}

/// The storage that the server writes to.
pub(super) struct ToBatch {
    pub(super) batch: Arc<Batch>,
    /// Whether writes return before they are durable.
    pub(super) returns_early: bool,
}

impl Storage for ToBatch {
    fn write(&self, write: &DiskWrite) {
        let mut queue = self.batch.queue.lock();
        if queue.writes.is_empty() {
            queue.written = Some(Arc::default());
        }
        queue.writes.push(write.clone());
        queue.made += 1;
        if let Some(blob) = &write.blob {
            if blob.len() >= LARGE_BYTES {
                queue.large = queue.made;
            }
            (queue.requested, queue.snapshot_bytes) = (None, blob.len());
            self.batch.snapshot_progress.notify_all();
        }
        drop(queue);
        self.batch.filled.notify_one();
        if !self.returns_early {
            self.batch.wait();
        }
    }

    fn reported_bytes(&self, sizes: &Sizes) -> usize {
        let queue = self.batch.queue.lock();
        // Otherwise, a service that is catching up would take a large snapshot after every command, until it has
        // applied most of a long log.
        if queue.large > queue.settled { 0 } else { log_bytes(sizes).max(queue.requested.unwrap_or(0)) }
    }

    /// `Persister` keeps the log.
    fn keeps_records(&self) -> bool {
        false
    }
}

/// A store whose errors are fatal to the server.
pub(super) struct OnDisk {
    pub(super) store: IncrementalStore<SyncedFile>,
    pub(super) witness: Arc<Witness>,
    pub(super) file: StoreFile,
}

impl OnDisk {
    fn write(&mut self, writes: &[DiskWrite]) {
        self.store.write(writes).unwrap_or_else(|error| self.stop(&error));
        // After the sync, and before any message can depend on it.
        self.file.check();
        self.witness.advance(self.store.store().writes());
    }

    fn go_on(&mut self) -> bool {
        self.store.go_on().unwrap_or_else(|error| self.stop(&error))
    }

    fn stop(&self, error: &StoreError) -> ! {
        stop(&Error::failed(format!(
            "this server is stopping because it cannot save to {}: {error}\nNo acknowledged write is lost. Fix the \
             disk or free some space, then restart the server.",
            self.file.path.display()
        )))
    }
}
