//! Group commit: makes many writes durable with one sync.
//!
//! A server that waits for the disk after every command is limited by disk latency. With group commit, a write
//! returns immediately, but no message leaves the server until all earlier writes are durable. As a result, no other
//! process can depend on a write that a crash undoes: from the outside, the server appears to have crashed just
//! before that write. This is known as output commit, or external synchrony (Nightingale et al., OSDI 2006).

use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use labrpc::{ClockStop, DiskWrite, Sizes, Storage};
use parking_lot::{Condvar, Mutex};

use super::snapshot_policy::log_bytes;
use super::{LARGE_BYTES, OnDisk};

/// An upper bound on the duration of a normal disk write.
const WRITE_TIME: Duration = Duration::from_millis(20);

/// Writes that are not durable yet, and the thread that writes them.
#[derive(Default)]
pub(super) struct Batch {
    queue: Mutex<Queue>,
    /// Notified when there is something to write.
    filled: Condvar,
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
}

impl Batch {
    /// Starts the thread that writes to `disk`.
    pub(super) fn start(disk: OnDisk) -> Arc<Batch> {
        let batch = Arc::new(Batch::default());
        let itself = batch.clone();
        let thread = thread::Builder::new().name("disk".into());
        thread.spawn(move || itself.write_all(disk)).expect("a thread can be started");
        batch
    }

    /// Waits until everything that the server has saved so far is durable.
    pub(super) fn wait(&self) {
        let written = self.queue.lock().written.clone();
        if let Some(written) = written {
            written.wait();
        }
    }

    fn write_all(&self, mut disk: OnDisk) {
        let mut has_more = false;
        loop {
            let mut queue = self.queue.lock();
            while queue.writes.is_empty() && !has_more {
                self.filled.wait(&mut queue);
            }
            let (writes, made) = (std::mem::take(&mut queue.writes), queue.made);
            let written = queue.written.clone();
            drop(queue);
            // No message leaves the server during the write, so its timeouts must be suspended as well.
            let _still = ClockStop::after(WRITE_TIME);
            if let Some(written) = written.filter(|_| !writes.is_empty()) {
                disk.write(&writes);
                written.set(()).expect("a batch is written once");
            }
            has_more = disk.go_on();
            if !has_more {
                self.queue.lock().settled = made;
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
        if write.blob.as_ref().is_some_and(|blob| blob.len() >= LARGE_BYTES) {
            queue.large = queue.made;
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
        if queue.large > queue.settled { 0 } else { log_bytes(sizes) }
    }
}
