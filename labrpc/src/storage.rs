//! The handle through which a node reads and writes its disk.
//!
//! The labs wrap it in a typed interface for students. A disk is simulated, in-memory, or real; a real disk is
//! written by a [`Storage`] outside this crate.

use std::fmt::{self, Debug};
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
    stored: parking_lot::Mutex<Stored>,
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
            stored: parking_lot::Mutex::new(Stored::new(content)),
        })))
    }

    /// Returns the contents of the disk.
    ///
    /// # Panics
    ///
    /// If the disk belongs to a simulation and the caller runs outside one.
    #[track_caller]
    pub fn read(&self) -> Content {
        self.with(|stored| stored.content.clone())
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
            Backend::Real(disk) => {
                let sizes = disk.stored.lock().sizes();
                disk.storage.reported_bytes(&sizes)
            }
            _ => self.with(|stored| stored.sizes().without_blob),
        }
    }

    #[track_caller]
    fn with<R>(&self, f: impl FnOnce(&Stored) -> R) -> R {
        match &self.0 {
            Backend::Simulated(node) => sim_of(*node).disks.read(*node, Location::caller(), f),
            Backend::Memory(stored) => f(&stored.lock()),
            Backend::Real(disk) => f(&disk.stored.lock()),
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
                disk.stored.lock().apply(write);
            }
        }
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
