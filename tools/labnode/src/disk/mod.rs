//! A server's disk: a folder owned by a single server in a single cluster.
//!
//! `store.rs` keeps the server's persistent state in a file, and `records.rs` lays out the log in it.
//! `commit_marker.rs` distinguishes corruption from a torn write. Next to that file, `server.json` identifies the
//! server that owns it (`owner.rs`). `incremental.rs` writes large snapshots incrementally, and `group_commit.rs` makes many
//! writes durable with one sync, which `synced_file.rs` makes.
//!
//! `witness.rs` detects a store that was deleted or rolled back. A refused start changes nothing on disk
//! (`staged_file.rs`), and `refusal.rs` explains it. `store_file.rs` detects a deletion while the server runs.

mod commit_marker;
mod group_commit;
mod incremental;
mod owner;
mod progress;
mod records;
mod refusal;
mod snapshot_policy;
mod snapshots;
mod staged_file;
mod store;
mod store_error;
mod store_file;
mod synced_file;
mod witness;

use std::fs::{self, DirEntry, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::panic;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use labraft::{Index, Term};
use labrpc::{Content, Disk};

use crate::error::Error;
use crate::membership::IDS;
use crate::os::files::{create_folder, sync_path};

use self::commit_marker::MarkedFile;
use self::group_commit::{Batch, LARGE_BYTES, OnDisk, ToBatch};
use self::progress::History;
use self::refusal::{belongs_to_another, no_owner, unusable};
use self::synced_file::SyncedFile;
use self::witness::{Witness, is_behind};

pub(crate) use self::owner::{OWNER, Owner, owner, write_owner};
pub(crate) use self::progress::Progress;
pub(crate) use self::refusal::lost_state;
pub(crate) use self::witness::{Evidence, back_up_unless_witness, highest_id_seen};

pub use self::incremental::IncrementalStore;
pub(crate) use self::snapshots::Snapshots;
pub use self::store::Store;
pub use self::store_error::StoreError;
pub(crate) use self::store_file::{STORE, StoreFile};

/// How long a killed process may take to release its files, and how often to check.
const RELEASE_TIME: Duration = Duration::from_secs(3);
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// Lets a server wait until everything it has saved is durable, which it must do before sending a message.
#[derive(Clone)]
pub(crate) struct Durable {
    /// `None` if writes are synchronous.
    batch: Option<Arc<Batch>>,
    witness: Option<Arc<Witness>>,
}

impl Durable {
    /// Creates a handle that never waits, for a process that saves nothing.
    pub(crate) fn at_once() -> Durable {
        Durable { batch: None, witness: None }
    }

    /// The record of what this server and its peers have saved; `None` for a process that saves nothing.
    pub(crate) fn witness(&self) -> Option<&Witness> {
        self.witness.as_deref()
    }

    /// Waits until everything that the server has saved so far is durable. Returns immediately if writes are
    /// synchronous.
    pub(crate) fn wait(&self) {
        if let Some(batch) = &self.batch {
            batch.wait();
        }
    }

    /// True if `term` and the log up to `index` are known to be durable, whatever has been saved since.
    pub(crate) fn includes(&self, term: Term, index: Index) -> bool {
        self.batch.as_ref().is_some_and(|batch| batch.has_written(term, index))
    }
}

/// Opens the disk in `folder`, or creates it if there is none. Temporarily replaces the panic hook. With
/// `returns_early`, writes return before they are durable. If `owner` is [reconfigured](Owner::reconfigured), its
/// original folder is accepted too. A new folder is always marked as the original.
///
/// # Errors
///
/// If another process is using the folder, if it belongs to another server, if it is damaged, or if `evidence` shows
/// that it has lost state. In these cases, nothing on disk changes.
pub(crate) fn open(
    folder: &Path,
    owner: &Owner,
    evidence: &Evidence,
    returns_early: bool,
) -> Result<(Disk, Durable, Snapshots), Error> {
    let path = folder.join(STORE);
    let (file, (store, content)) = if is_blank(folder) {
        let store = create(folder, owner, evidence)?;
        (StoreFile::in_folder(folder), (store, Content::default()))
    } else {
        (StoreFile::in_folder(folder), inspect(folder, owner, evidence)?)
    };
    // An earlier start may have created the store, and then failed to sync its name.
    sync_path(folder).map_err(|error| Error::file("use", folder, &error))?;
    let history = store.begin_incarnation().and_then(|()| store.history());
    let history = history.map_err(|error| unusable(&path, &error))?;
    let servers = owner.servers.max(IDS);
    let witness = Arc::new(Witness::open(&evidence.file, &path, owner.server, servers, history)?);
    // The folder may be open to others, and a restored file may be too. Some file systems have no permissions.
    for file in [&path, &folder.join(OWNER), &evidence.file] {
        _ = fs::set_permissions(file, Permissions::from_mode(0o600));
    }
    let store = IncrementalStore::new(store, content.header.clone(), LARGE_BYTES);
    let batch = Batch::start(OnDisk { store, witness: witness.clone(), file }, content.records.len());
    let durable = Durable { batch: returns_early.then(|| batch.clone()), witness: Some(witness) };
    let disk = Disk::real(content, ToBatch { batch: batch.clone(), returns_early });
    Ok((disk.clone(), durable, Snapshots { disk, batch }))
}

/// Creates the store of a server that has never run.
fn create(folder: &Path, owner: &Owner, evidence: &Evidence) -> Result<Store<SyncedFile>, Error> {
    let path = folder.join(STORE);
    if let Some(witness) = evidence.against(owner.server, &History::default(), 0)? {
        let how = format!("is missing or empty, but the server has run before, according to\n{witness}");
        return Err(lost_state(owner.server, &path, &how));
    }
    create_folder(folder).map_err(|error| Error::file("create", folder, &error))?;
    let file = claim(&path, true)?;
    // Another process may have set up the folder while this one waited for the lock.
    if folder.join(OWNER).exists() {
        return Err(unusable(&path, &StoreError::InUse));
    }
    back_up_unless_witness(&evidence.file)?;
    let store = Store::create(file).map_err(|error| unusable(&path, &error))?;
    write_owner(folder, &owner.original())?;
    Ok(store)
}

/// Opens and verifies an existing store, without changing it.
fn inspect(folder: &Path, owner: &Owner, evidence: &Evidence) -> Result<(Store<SyncedFile>, Content), Error> {
    let path = folder.join(STORE);
    let refuse = |error: StoreError| unusable(&path, &error);
    let file = path.try_exists().unwrap_or(true).then(|| claim(&path, false)).transpose()?;
    let file = match (self::owner(folder)?, file) {
        (Some(found), _) if found != *owner && found != owner.original() => {
            return Err(belongs_to_another(folder, &found, owner));
        }
        (_, None) => return Err(lost_state(owner.server, &path, "is missing")),
        (None, _) => return Err(no_owner(&folder.join(OWNER), &owner.original())),
        (Some(_), Some(file)) => file,
    };
    // Report corruption with our own message, even if the database panics.
    panic::set_hook(Box::new(|_| {}));
    let opened = Store::inspect(file);
    _ = panic::take_hook();
    let (store, content) = opened.map_err(refuse)?;
    match evidence.against(owner.server, &store.history().map_err(refuse)?, store.writes())? {
        Some(witness) => Err(lost_state(owner.server, &path, &is_behind(&witness))),
        None => Ok((store, content)),
    }
}

/// Opens a file for exclusive use.
fn claim(path: &Path, may_create: bool) -> Result<SyncedFile, Error> {
    let end = Instant::now() + RELEASE_TIME;
    loop {
        let file =
            File::options().read(true).write(true).create(may_create).truncate(false).mode(0o600).open(path);
        let file = file.map_err(|error| Error::file("open", path, &error))?;
        match SyncedFile::lock(file) {
            Err(StoreError::InUse) if Instant::now() < end => thread::sleep(LOOK_INTERVAL),
            claimed => return claimed.map_err(|error| unusable(path, &error)),
        }
    }
}

/// True if a server that starts in this folder would get a new, empty store.
pub(crate) fn is_blank(folder: &Path) -> bool {
    let has_no_writes = || match File::open(folder.join(STORE)) {
        Ok(file) => {
            SyncedFile::lock(file).is_ok_and(|file| MarkedFile::new(file).is_blank().unwrap_or(false))
        }
        Err(error) => matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
    };
    !folder.join(OWNER).exists() && has_no_writes()
}

/// True if a server has saved something in this folder.
pub(crate) fn is_data(folder: &Path) -> bool {
    [OWNER, STORE].iter().any(|file| folder.join(file).exists())
}

/// True if a folder names its server, and contains only the files that a supervised server writes there.
pub(crate) fn has_only_data(folder: &Path) -> bool {
    let is_ours = |entry: io::Result<DirEntry>| {
        entry.is_ok_and(|entry| [OWNER, STORE].iter().any(|name| entry.file_name() == *name))
    };
    owner(folder).is_ok_and(|owner| owner.is_some())
        && fs::read_dir(folder).is_ok_and(|mut entries| entries.all(is_ours))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use labkv::{EntryId, Persister};
    use labraft::{Command, Entry, PersistentState};

    use super::*;

    /// Opens a new disk whose writes return before they are durable.
    fn batched(folder: &Path) -> (Persister, Durable) {
        let owner = Owner::fixed("a", 0, 1);
        let evidence = Evidence { file: folder.join("witness"), from_peers: Vec::new() };
        let (disk, durable, _) = open(folder, &owner, &evidence, true).expect("the folder is empty");
        (Persister::new(disk), durable)
    }

    #[test]
    fn a_wait_ends_only_when_all_earlier_writes_are_durable() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let (persister, durable) = batched(folder.path());
        let file = File::open(folder.path().join(STORE)).expect("it was created");
        let mut state = PersistentState::default();
        // The longer bursts are spread over several batches.
        for burst in 1..=40 {
            for _ in 0..burst {
                state.current_term += 1;
                persister.save(&state);
            }
            durable.wait();
            // The commit marker counts the writes that have been synced.
            let mut mark = [0; 8];
            file.read_exact_at(&mut mark, 0).expect("it has a mark");
            assert_eq!(u64::from_le_bytes(mark), state.current_term);
        }
    }

    #[test]
    fn only_the_saved_term_and_entries_count_as_durable() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let (persister, durable) = batched(folder.path());
        assert!(!durable.includes(0, 0));
        let log = vec![Entry { term: 1, command: Command([7].into()) }; 5];
        let mut state = PersistentState { current_term: 2, log, ..PersistentState::default() };
        persister.save(&state);
        // A snapshot replaces two entries, and the last entry is removed.
        state.log.truncate(2);
        state.last_included = EntryId { index: 2, term: 1 };
        persister.save_with_snapshot(&state, [7].into());
        durable.wait();
        assert!(durable.includes(2, 4));
        assert!(!durable.includes(2, 5) && !durable.includes(3, 4));
        assert!(persister.load() == state, "the log is served from memory");
    }

    #[test]
    fn a_service_that_catches_up_makes_few_large_snapshots() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let (persister, durable) = batched(folder.path());
        let entry = |_| Entry { term: 1, command: Command(vec![7; 64 << 10].into()) };
        let mut state = PersistentState { log: (0..200).map(entry).collect(), ..PersistentState::default() };
        persister.save(&state);
        let mut snapshots = 0;
        for index in 1..=200 {
            // Every service does this after each command.
            if persister.log_bytes() >= 128 << 10 {
                state.log.drain(..index - state.last_included.index);
                state.last_included = EntryId { index, term: 1 };
                persister.save_with_snapshot(&state, vec![7; LARGE_BYTES].into());
                snapshots += 1;
            }
        }
        // A write after the folder is deleted would end the process.
        durable.wait();
        assert!((1..50).contains(&snapshots), "{snapshots} snapshots for 200 commands");
    }
}
