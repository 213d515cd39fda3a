//! Disks: storage that survives node crashes.
//!
//! A disk holds a header, a sequence of records and a blob. A write replaces the header, can drop records at
//! either end and append others, and can replace the blob. Writes are atomic: a crash leaves either the old state or
//! the new one. Retained records are not touched, so the cost of a write depends only on what it changes.

mod content;
mod simulated;

pub(crate) use self::content::Stored;
pub use self::content::{Content, DiskWrite, Sizes};
pub(crate) use self::simulated::Disks;
