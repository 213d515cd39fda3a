//! The handle through which a node reads and writes its disk.
//!
//! The labs wrap it in a typed interface for students. A disk is simulated, in-memory, or real; a real disk is
//! written by a [`Storage`] outside this crate.

use std::collections::VecDeque;
use std::fmt::{self, Debug};
use std::mem;
use std::panic::Location;
use std::sync::Arc;

use crate::current::Current;
use crate::disk::{Content, DiskWrite, Sizes, Stored};
use crate::ids::NodeId;
use crate::message::{Body, Bytes};
use crate::sim::{Sim, here};

/// Writes to a real disk, outside a simulation.
pub trait Storage: Send + Sync {
    /// Makes `write` durable before returning. Writes never overlap.
    ///
    /// The server continues as soon as this returns, so on failure an implementation must terminate the process
    /// instead of returning.
    fn write(&self, write: &DiskWrite);

    /// Returns the size that [`Disk::bytes_without_blob`] reports. When this size reaches a limit, a service replaces
    /// the records with a new blob. Rewriting a large blob costs more than keeping a few records, so an
    /// implementation may under-report the records' size.
    fn reported_bytes(&self, sizes: &Sizes) -> usize {
        sizes.without_blob
    }

    /// Whether the [`Disk`] keeps a copy of the records in memory. If not, the first [`Disk::read`] hands them over,
    /// and later ones return none. This saves memory if the reader keeps the records anyway.
    fn keeps_records(&self) -> bool {
        true
    }
}

/// A handle to a disk.
#[derive(Clone, Debug)]
pub struct Disk(Backend);

#[derive(Clone, Debug)]
enum Backend {
    Simulated(NodeId),
    Memory(Arc<parking_lot::Mutex<Stored>>),
    Real(Arc<RealDisk>),
}

/// A real disk, with an in-memory copy of its contents that serves all reads.
struct RealDisk {
    storage: Box<dyn Storage>,
    /// Held during a write. Reads do not wait for it.
    writing: parking_lot::Mutex<()>,
    copy: parking_lot::Mutex<InMemory>,
}

/// What a real disk keeps in memory.
struct InMemory {
    stored: Stored,
    /// Replaces the records in `stored` once they have been handed over.
    lengths: Option<Lengths>,
}

/// The length of each record, and their sum.
struct Lengths {
    each: VecDeque<usize>,
    sum: usize,
}

impl Disk {
    /// Creates a handle to the disk of `node`, for use inside its simulation.
    pub fn simulated(node: NodeId) -> Disk {
        Disk(Backend::Simulated(node))
    }

    /// Creates a disk that exists only in memory, for use outside a simulation.
    pub fn in_memory() -> Disk {
        Disk(Backend::Memory(Arc::default()))
    }

    /// Creates a handle to a real disk, for use outside a simulation. The disk currently holds `content`, and
    /// `storage` writes to it.
    pub fn real(content: Content, storage: impl Storage + 'static) -> Disk {
        Disk(Backend::Real(Arc::new(RealDisk {
            storage: Box::new(storage),
            writing: parking_lot::Mutex::default(),
            copy: parking_lot::Mutex::new(InMemory { stored: Stored::new(content), lengths: None }),
        })))
    }

    /// Returns false if only the first [`Disk::read`] returns the records; see [`Storage::keeps_records`].
    pub fn keeps_records(&self) -> bool {
        !matches!(&self.0, Backend::Real(disk) if !disk.storage.keeps_records())
    }

    /// Returns the contents of the disk.
    ///
    /// # Panics
    ///
    /// If the disk belongs to a simulation and the caller runs outside one.
    #[track_caller]
    pub fn read(&self) -> Content {
        match &self.0 {
            Backend::Real(disk) if !self.keeps_records() => disk.copy.lock().hand_over(),
            _ => self.with(|stored| stored.content.clone()),
        }
    }

    /// Returns only the blob. Unlike [`Disk::read`], this does not get slower as the number of records grows.
    ///
    /// # Panics
    ///
    /// See [`Disk::read`].
    #[track_caller]
    pub fn read_blob(&self) -> Bytes {
        self.with(|stored| stored.content.blob.clone())
    }

    /// Returns the combined size of the header and records, in bytes. For a real disk, returns the size reported by
    /// its [`Storage`].
    ///
    /// # Panics
    ///
    /// See [`Disk::read`].
    #[track_caller]
    pub fn bytes_without_blob(&self) -> usize {
        match &self.0 {
            Backend::Real(disk) => disk.storage.reported_bytes(&self.sizes()),
            _ => self.sizes().without_blob,
        }
    }

    /// Returns the actual sizes of the contents, whatever a [`Storage`] reports.
    ///
    /// # Panics
    ///
    /// See [`Disk::read`].
    #[track_caller]
    pub fn sizes(&self) -> Sizes {
        match &self.0 {
            Backend::Real(disk) => disk.copy.lock().sizes(),
            _ => self.with(Stored::sizes),
        }
    }

    #[track_caller]
    fn with<R>(&self, f: impl FnOnce(&Stored) -> R) -> R {
        match &self.0 {
            Backend::Simulated(node) => sim_of(*node).disks.read(*node, Location::caller(), f),
            Backend::Memory(stored) => f(&stored.lock()),
            Backend::Real(disk) => f(&disk.copy.lock().stored),
        }
    }

    /// Performs `write` and returns once it is durable. Tests and traces see `body`, the saved value
    /// before encoding.
    ///
    /// # Panics
    ///
    /// If the write drops more records than there are, or if the disk belongs to a simulation and the caller
    /// runs outside one.
    #[track_caller]
    pub fn write(&self, write: DiskWrite, body: &dyn Body) {
        match &self.0 {
            Backend::Simulated(node) => sim_of(*node).disks.write(*node, write, body, Location::caller()),
            Backend::Memory(stored) => _ = stored.lock().apply(write),
            Backend::Real(disk) => {
                let _writing = disk.writing.lock();
                disk.storage.write(&write);
                disk.copy.lock().apply(write);
            }
        }
    }
}

impl InMemory {
    /// Returns the contents, and keeps only the lengths of the records from now on.
    fn hand_over(&mut self) -> Content {
        let content = mem::take(&mut self.stored).content;
        let (header, blob) = (content.header.clone(), content.blob.clone());
        self.stored = Stored::new(Content { header, blob, ..Content::default() });
        self.lengths.get_or_insert_with(|| {
            let each: VecDeque<usize> = content.records.iter().map(|record| record.len()).collect();
            Lengths { sum: each.iter().sum(), each }
        });
        content
    }

    fn sizes(&self) -> Sizes {
        let sizes = self.stored.sizes();
        let Some(Lengths { each, sum }) = &self.lengths else { return sizes };
        Sizes { records: each.len(), without_blob: sizes.without_blob + sum, ..sizes }
    }

    fn apply(&mut self, mut write: DiskWrite) {
        if let Some(lengths) = &mut self.lengths {
            lengths.apply(&write);
            write = DiskWrite { header: write.header, blob: write.blob, ..DiskWrite::default() };
        }
        self.stored.apply(write);
    }
}

impl Lengths {
    fn apply(&mut self, write: &DiskWrite) {
        let kept = write.kept_of(self.each.len());
        self.sum -= self.each.drain(..write.drop_front).sum::<usize>();
        self.sum -= self.each.drain(kept..).sum::<usize>();
        self.each.extend(write.append.iter().map(|record| record.len()));
        self.sum += self.each.range(kept..).sum::<usize>();
    }
}

impl Debug for RealDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RealDisk { .. }")
    }
}

/// Returns the simulation that the disk of `node` belongs to.
fn sim_of(node: NodeId) -> Current<Sim> {
    here().unwrap_or_else(|| panic!("the disk of node {} can only be used inside its simulation", node.0))
}
