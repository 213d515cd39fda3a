//! Evidence of what a server has saved, kept outside its store.
//!
//! Raft assumes that a server never forgets a vote or an entry. A store that was deleted, or replaced with an older
//! copy, breaks that assumption, and looks sound from the inside. So each server records its own [`Progress`] in a
//! witness file, along with the progress that its peers report in their messages. A server whose store lacks progress
//! that anyone has recorded does not start, or stops.
//!
//! Progress is recorded only after it is durable, so a crash never causes a false alarm. The file is written without
//! a sync: it survives `kill -9`, but a power failure may cost it the last half minute or so.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Once;

use parking_lot::Mutex;

use super::progress::{History, Progress};
use super::refusal::lost_state;
use crate::error::Error;
use crate::membership::IDS;

/// The size of a server's slot in the file: its progress, and then the complement as a check. It divides a sector.
const SLOT_BYTES: usize = 2 * Progress::BYTES;

/// What is known about a starting server from outside its store.
pub(crate) struct Evidence {
    /// The server's witness file.
    pub(crate) file: PathBuf,
    /// The peers that have answered, and the progress that they have seen from this server.
    pub(crate) from_peers: Vec<(usize, Progress)>,
}

impl Evidence {
    /// Returns the name of a witness that has seen progress from server `me` that is not in its store.
    pub(super) fn against(&self, me: usize, history: &History, writes: u64) -> Result<Option<String>, Error> {
        let own = read(&self.file, me + 1)?[me].map(|seen| ("its witness file".to_owned(), seen));
        let peers = self.from_peers.iter().map(|(peer, seen)| (format!("server {peer}"), *seen));
        let mut all = own.into_iter().chain(peers);
        Ok(all.find(|(_, seen)| !history.contains(*seen, writes)).map(|(witness, _)| witness))
    }
}

/// A running server's record of its own progress and that of its peers.
pub(crate) struct Witness {
    me: usize,
    /// The path of this server's store.
    store: PathBuf,
    history: History,
    own: Mutex<Progress>,
    /// The furthest progress seen from each server.
    seen: Vec<Mutex<Option<Progress>>>,
    file: io::Result<File>,
    warning: Once,
}

impl Witness {
    /// Opens or creates the witness file of a server that has just begun the last incarnation in `history`.
    pub(super) fn open(
        path: &Path,
        store: &Path,
        me: usize,
        servers: usize,
        history: History,
    ) -> Result<Witness, Error> {
        let own = *history.0.last().expect("an incarnation has begun");
        let witness = Witness {
            me,
            store: store.into(),
            history,
            own: Mutex::new(own),
            seen: read(path, servers)?.into_iter().map(Mutex::new).collect(),
            file: File::options().write(true).create(true).truncate(false).open(path),
            warning: Once::new(),
        };
        witness.record(me, own);
        Ok(witness)
    }

    /// This server's durable progress.
    pub(crate) fn own(&self) -> Progress {
        *self.own.lock()
    }

    /// Records that this server's store has made `writes` writes durable.
    pub(super) fn advance(&self, writes: u64) {
        self.own.lock().writes = writes;
        self.record(self.me, self.own());
    }

    /// The furthest progress seen from a server.
    pub(crate) fn seen(&self, server: usize) -> Option<Progress> {
        *self.seen.get(server)?.lock()
    }

    /// Records a server's durable progress.
    pub(crate) fn record(&self, server: usize, progress: Progress) {
        let Some(mut seen) = self.seen.get(server).map(Mutex::lock) else { return };
        if seen.is_some_and(|seen| seen.writes >= progress.writes) {
            return;
        }
        *seen = Some(progress);
        let bytes = Progress::to_bytes(*seen);
        let slot = [bytes, bytes.map(|byte| !byte)];
        let written = match &self.file {
            Ok(file) => file.write_all_at(slot.as_flattened(), (server * SLOT_BYTES) as u64),
            Err(error) => Err(error.kind().into()),
        };
        // Old evidence is still true, so a full disk is no reason to stop.
        if let Err(error) = written {
            self.warning.call_once(|| {
                tracing::warn!(%error, "cannot write the witness file, so lost state may go unnoticed");
            });
        }
    }

    /// Compares this server's store with the progress that `peer` has seen from it.
    ///
    /// # Errors
    ///
    /// If this server has lost state.
    pub(crate) fn check(&self, peer: usize, seen: Progress) -> Result<(), Error> {
        match self.history.contains(seen, self.own().writes) {
            true => Ok(()),
            false => Err(lost_state(self.me, &self.store, &is_behind(&format!("server {peer}")))),
        }
    }
}

/// Describes a store that lacks what `witness` has seen.
pub(super) fn is_behind(witness: &str) -> String {
    format!("lacks state that the server had saved, according to {witness}")
}

/// The highest ID of a server whose progress is in this witness file.
pub(crate) fn highest_id_seen(path: &Path) -> Option<usize> {
    read(path, IDS).ok()?.iter().rposition(Option::is_some)
}

/// Backs up the file at `path` unless it is an intact witness file, whose slots are all either valid or unused.
pub(crate) fn back_up_unless_witness(path: &Path) -> Result<(), Error> {
    let Ok(bytes) = fs::read(path) else { return Ok(()) };
    let is_intact =
        |slot: &[u8]| slot.len() == SLOT_BYTES && (decode(slot).is_some() || slot == [0; SLOT_BYTES]);
    if !bytes.chunks(SLOT_BYTES).all(is_intact) {
        laboutput::back_up(path)?;
    }
    Ok(())
}

/// Reads the first `servers` slots of a witness file. A missing or corrupt slot is no evidence.
fn read(path: &Path, servers: usize) -> Result<Vec<Option<Progress>>, Error> {
    let mut bytes = match fs::read(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(Error::file("read", path, &error)),
        bytes => bytes.unwrap_or_default(),
    };
    bytes.resize(servers * SLOT_BYTES, 0);
    Ok(bytes.chunks(SLOT_BYTES).map(decode).collect())
}

fn decode(slot: &[u8]) -> Option<Progress> {
    let (bytes, check) = slot.split_first_chunk()?;
    Progress::from_bytes(*bytes).filter(|_| bytes.map(|byte| !byte) == check)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(incarnation: u64, writes: u64) -> Progress {
        Progress { incarnation, writes }
    }

    #[test]
    fn a_damaged_witness_file_accuses_nobody() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let path = folder.path().join("witness");
        let witness = Witness::open(&path, &path, 0, 1, History(vec![at(7, 3)])).expect("it is new");
        witness.record(0, at(6, 2));
        assert_eq!(read(&path, 2).expect("it exists"), [Some(at(7, 3)), None]);
        let sound = fs::read(&path).expect("it exists");
        for byte in 0..SLOT_BYTES {
            let mut damaged = sound.clone();
            damaged[byte] ^= 4;
            for content in [&damaged[..], &sound[..byte]] {
                fs::write(&path, content).expect("the disk has space");
                assert_eq!(read(&path, 1).expect("it exists"), [None], "byte {byte}");
            }
        }
    }
}
