//! A server's stable storage, which Raft and the service share.
//!
//! Each save is atomic: a crash leaves either the state before it or the state after it. A save writes only
//! what has changed since the last one, so saving a long log after a small change is cheap.
//!
//! Tests and the service also read the disk. A service starts from [`Persister::snapshot`] and continues with the
//! command after `last_included`, so both must be exactly what the service passed to Raft. The layout of the rest of
//! the log matters only if the server uses the kit's messages.

use labrpc::codec::{decode, encode, encode_shared};
use labrpc::sync::{Arc, Mutex};
use labrpc::{Bytes, Disk, DiskWrite};

use crate::{Configuration, Entry, EntryId, Index, PersistentState, ServerId, Term};

/// Saves and loads a server's [`PersistentState`] and its service's snapshot. A clone is another handle to
/// the same disk.
#[derive(Clone)]
pub struct Persister {
    disk: Disk,
    /// The log that the disk's records encode.
    saved: Arc<Mutex<Saved>>,
}

#[derive(Default)]
struct Saved {
    log: Vec<Entry>,
    last_included: Index,
}

/// The disk's header: the part of the state that every save rewrites.
pub type Header = (Term, Option<ServerId>, EntryId);

impl Persister {
    /// Creates a persister that saves to `disk`, which may already contain state.
    pub fn new(disk: Disk) -> Persister {
        let persister = Persister { disk, saved: Arc::default() };
        let state = persister.read();
        *persister.saved.lock() = Saved { log: state.log, last_included: state.last_included.index };
        persister
    }

    /// Returns the most recently saved state, or the initial state if there is none.
    pub fn load(&self) -> PersistentState {
        if self.disk.keeps_records() {
            return self.read();
        }
        // The disk has handed its records over. These entries share their bytes with Raft's.
        let saved = self.saved.lock();
        PersistentState { log: saved.log.clone(), ..self.read() }
    }

    fn read(&self) -> PersistentState {
        let content = self.disk.read();
        if content.header.is_empty() {
            return PersistentState::default();
        }
        let (current_term, voted_for, last_included): Header =
            decode(&content.header).expect("the kit itself wrote the header");
        let log =
            content.records.iter().map(|record| decode(record).expect("the kit itself wrote the records"));
        PersistentState { current_term, voted_for, log: log.collect(), last_included }
    }

    /// Returns the most recently saved snapshot, which is empty if there is none.
    pub fn snapshot(&self) -> Bytes {
        Configuration::detach(&self.snapshot_with_configuration())
    }

    /// Like [`Persister::snapshot`], but keeps the [`Configuration`] that Raft has attached to it (2F).
    pub fn snapshot_with_configuration(&self) -> Bytes {
        self.disk.read_blob()
    }

    /// Returns the size of everything on the disk except the snapshot, in bytes. On a real cluster, a log that
    /// is small relative to the snapshot counts as empty, because a new snapshot would not be worth its cost.
    pub fn log_bytes(&self) -> usize {
        self.disk.bytes_without_blob()
    }

    /// Returns the index of the last entry that was saved; 0 if there is none. Unlike
    /// [`Persister::load`], this does not read the log.
    pub fn last_index(&self) -> Index {
        let saved = self.saved.lock();
        saved.last_included + saved.log.len()
    }

    /// Saves `state` and keeps the snapshot. Returns once the state is on disk.
    #[track_caller]
    pub fn save(&self, state: &PersistentState) {
        self.write(state, None);
    }

    /// Saves `state` together with a new snapshot that ends at `state.last_included`. Returns once both are
    /// on disk.
    #[track_caller]
    pub fn save_with_snapshot(&self, state: &PersistentState, snapshot: Bytes) {
        self.write(state, Some(snapshot));
    }

    #[track_caller]
    fn write(&self, state: &PersistentState, snapshot: Option<Bytes>) {
        let header: Header = (state.current_term, state.voted_for, state.last_included);
        let mut saved = self.saved.lock();
        let drop_front = match state.last_included.index.checked_sub(saved.last_included) {
            Some(covered) => covered.min(saved.log.len()),
            // The new log starts before the one on disk, so nothing can be reused.
            None => saved.log.len(),
        };
        let stays_aligned = saved.last_included + drop_front == state.last_included.index;
        let kept = if stays_aligned { common_prefix(&mut saved.log[drop_front..], &state.log) } else { 0 };
        let write = DiskWrite {
            header: encode(&header),
            drop_front,
            drop_back: saved.log.len() - drop_front - kept,
            append: state.log[kept..].iter().map(encode_shared).collect(),
            blob: snapshot,
        };
        self.disk.write(write, state);
        saved.log.drain(..drop_front);
        saved.log.truncate(kept);
        saved.log.extend_from_slice(&state.log[kept..]);
        saved.last_included = state.last_included.index;
    }
}

/// Returns the length of the logs' common prefix, and makes its entries share their bytes.
fn common_prefix(old: &mut [Entry], new: &[Entry]) -> usize {
    let len = old.len().min(new.len());
    // Every save compares the whole log here, and without optimization iterators cost twice as much.
    let mut same = 0;
    while same < len {
        let (old, new) = (&mut old[same], &new[same]);
        if old.term != new.term {
            break;
        }
        // Clones share their bytes, so a pointer comparison usually suffices. Entries loaded from disk are compared
        // by content, once.
        if !Arc::ptr_eq(&old.command.0, &new.command.0) {
            if old.command != new.command {
                break;
            }
            old.command = new.command.clone();
        }
        same += 1;
    }
    same
}
