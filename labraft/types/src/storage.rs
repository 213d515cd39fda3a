//! How a server's state is stored on its disk. `Persister` and `PersistentState` are the student's side of this, in
//! `labraft`, where a student can add methods to them.

use labrpc::codec::{decode, encode, encode_shared};
use labrpc::sync::{Arc, Mutex};
use labrpc::{Bytes, Disk, DiskWrite};

use crate::{Configuration, Entry, EntryId, Index, ServerId, Term};

/// A `PersistentState` that has been saved, as the tests see it.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SavedState {
    /// The latest term that the server has seen.
    pub current_term: Term,
    /// The server's vote in `current_term`.
    pub voted_for: Option<ServerId>,
    /// The log after the snapshot.
    pub log: Vec<Entry>,
    /// The last entry that the snapshot covers.
    pub last_included: EntryId,
}

/// The fields of a [`SavedState`] or a `PersistentState`, without a copy of the log.
#[derive(Clone, Copy)]
#[allow(missing_docs)]
pub struct StateView<'a> {
    pub current_term: Term,
    pub voted_for: Option<ServerId>,
    pub log: &'a [Entry],
    pub last_included: EntryId,
}

impl SavedState {
    /// Borrows the fields.
    pub fn view(&self) -> StateView<'_> {
        let SavedState { current_term, voted_for, ref log, last_included } = *self;
        StateView { current_term, voted_for, log, last_included }
    }
}

/// The disk's header: the part of the state that every save rewrites.
pub type Header = (Term, Option<ServerId>, EntryId);

/// A server's disk. `Persister` documents the methods.
#[derive(Clone)]
pub struct Storage {
    disk: Disk,
    /// The state that the disk encodes.
    saved: Arc<Mutex<SavedState>>,
}

#[allow(missing_docs)]
impl Storage {
    pub fn new(disk: Disk) -> Storage {
        let storage = Storage { disk, saved: Arc::default() };
        let state = storage.read();
        *storage.saved.lock() = state;
        storage
    }

    pub fn load(&self) -> SavedState {
        if self.disk.keeps_records() {
            return self.read();
        }
        // The disk has handed its records over. These entries share their bytes with Raft's.
        let saved = self.saved.lock();
        SavedState { log: saved.log.clone(), ..self.read() }
    }

    fn read(&self) -> SavedState {
        let content = self.disk.read();
        if content.header.is_empty() {
            return SavedState::default();
        }
        let (current_term, voted_for, last_included): Header =
            decode(&content.header).expect("the kit itself wrote the header");
        let log =
            content.records.iter().map(|record| decode(record).expect("the kit itself wrote the records"));
        SavedState { current_term, voted_for, log: log.collect(), last_included }
    }

    pub fn snapshot(&self) -> Bytes {
        Configuration::detach(&self.snapshot_with_configuration())
    }

    pub fn snapshot_with_configuration(&self) -> Bytes {
        self.disk.read_blob()
    }

    pub fn log_bytes(&self) -> usize {
        self.disk.bytes_without_blob()
    }

    pub fn last_index(&self) -> Index {
        let saved = self.saved.lock();
        saved.last_included.index + saved.log.len()
    }

    /// Saves `state`. Without a new `snapshot`, the disk keeps the old one.
    #[track_caller]
    pub fn write(&self, state: StateView<'_>, snapshot: Option<Bytes>) {
        let header: Header = (state.current_term, state.voted_for, state.last_included);
        let mut saved = self.saved.lock();
        let drop_front = match state.last_included.index.checked_sub(saved.last_included.index) {
            Some(covered) => covered.min(saved.log.len()),
            // The new log starts before the one on disk, so nothing can be reused.
            None => saved.log.len(),
        };
        let stays_aligned = saved.last_included.index + drop_front == state.last_included.index;
        let kept = if stays_aligned { common_prefix(&mut saved.log[drop_front..], state.log) } else { 0 };
        let write = DiskWrite {
            header: encode(&header),
            drop_front,
            drop_back: saved.log.len() - drop_front - kept,
            append: state.log[kept..].iter().map(encode_shared).collect(),
            blob: snapshot,
        };
        // The checks get the copy, so the copy changes first.
        saved.log.drain(..drop_front);
        saved.log.truncate(kept);
        saved.log.extend_from_slice(&state.log[kept..]);
        (saved.current_term, saved.voted_for, saved.last_included) = header;
        self.disk.write(write, &*saved);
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
