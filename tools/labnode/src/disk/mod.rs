//! A server's disk: a folder owned by a single server in a single cluster.
//!
//! `store.rs` keeps the server's persistent state in a file, and `records.rs` lays out the log in it.
//! `commit_marker.rs` distinguishes corruption from a torn write. Next to that file, `server.json` identifies the
//! server that owns it. `incremental.rs` writes large snapshots incrementally, and `group_commit.rs` makes many
//! writes durable with one sync.

mod commit_marker;
mod group_commit;
mod incremental;
mod records;
mod snapshot_policy;
mod store;

use std::fs::{self, File};
use std::io::ErrorKind;
use std::panic;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use labraft::{Index, Term};
use labrpc::{Disk, DiskWrite};
use redb::backends::FileBackend;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::fatal::stop;
use crate::files::{create_folder, write_whole};
use crate::suggest::fresh;

use self::group_commit::{Batch, ToBatch};

pub use self::incremental::IncrementalStore;
#[doc(hidden)]
pub use self::incremental::IncrementalStore as Gradual;
pub(crate) use self::snapshot_policy::Snapshots;
pub use self::store::{Store, StoreError};

/// The file that names the owner of a folder. It is written last, so a folder that contains it is complete.
const OWNER: &str = "server.json";

/// The file that stores the server's persistent state.
const STORE: &str = "saved.redb";

/// The minimum size of a snapshot that is written incrementally.
const LARGE_BYTES: usize = 4 << 20;

/// How long a killed process may take to release its files, and how often to check.
const RELEASE_TIME: Duration = Duration::from_secs(3);
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// The server that a folder belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The name of the cluster.
    pub(crate) cluster: String,
    /// The server's ID.
    pub(crate) server: usize,
    /// The number of servers in the cluster.
    pub(crate) servers: usize,
}

/// Lets a server wait until everything it has saved is durable, which it must do before sending a message.
#[derive(Clone)]
pub(crate) struct Durable(Option<Arc<Batch>>);

impl Durable {
    /// Creates a handle that never waits, for servers with synchronous writes and for clients, which save nothing.
    pub(crate) fn at_once() -> Durable {
        Durable(None)
    }

    /// Waits until everything that the server has saved so far is durable. Returns immediately if writes are
    /// synchronous.
    pub(crate) fn wait(&self) {
        if let Some(batch) = &self.0 {
            batch.wait();
        }
    }

    /// True if `term` and the log up to `index` are known to be durable, whatever has been saved since.
    pub(crate) fn includes(&self, term: Term, index: Index) -> bool {
        self.0.as_ref().is_some_and(|batch| batch.has_written(term, index))
    }
}

/// Opens the disk in `folder`, or creates it if there is none. Temporarily replaces the panic hook. With
/// `returns_early`, writes return before they are durable.
///
/// # Errors
///
/// If another process is using the folder, if it belongs to another server, or if it is damaged.
pub(crate) fn open(
    folder: &Path,
    owner: &Owner,
    returns_early: bool,
) -> Result<(Disk, Durable, Snapshots), Error> {
    create_folder(folder).map_err(|error| Error::file("create", folder, &error))?;
    let path = folder.join(STORE);
    let refuse = |error: StoreError| Error::failed(refusal(&path, &error));
    let file = claim(&path)?.map_err(refuse)?;
    let (store, content) = match self::owner(folder)? {
        Some(found) if found == *owner => {
            // Report corruption with our own message, even if the database panics.
            panic::set_hook(Box::new(|_| {}));
            let opened = Store::open(file);
            _ = panic::take_hook();
            opened.map_err(refuse)?
        }
        Some(found) => return Err(Error::usage(belongs_to_another(folder, &found, owner))),
        None => {
            let store = Store::create(file).map_err(refuse)?;
            write_owner(folder, owner)?;
            (store, labrpc::Content::default())
        }
    };
    let batch = Batch::start(
        OnDisk { store: IncrementalStore::new(store, content.header.clone(), LARGE_BYTES), path },
        content.records.len(),
    );
    let durable = Durable(returns_early.then(|| batch.clone()));
    let disk = Disk::real(content, ToBatch { batch: batch.clone(), returns_early });
    Ok((disk.clone(), durable, Snapshots { disk, batch }))
}

/// Opens a file for exclusive use.
fn claim(path: &Path) -> Result<Result<FileBackend, StoreError>, Error> {
    let end = Instant::now() + RELEASE_TIME;
    loop {
        let file = File::options().read(true).write(true).create(true).truncate(false).open(path);
        let file = file.map_err(|error| Error::file("open", path, &error))?;
        match FileBackend::new(file).map_err(StoreError::of_lock) {
            Err(StoreError::InUse) if Instant::now() < end => thread::sleep(LOOK_INTERVAL),
            claimed => return Ok(claimed),
        }
    }
}

fn refusal(path: &Path, error: &StoreError) -> String {
    let next = match error {
        StoreError::InUse => "Stop that process first.".into(),
        StoreError::NoLock(_) => {
            "Network file systems often do not. Use --data to choose a folder on a\nlocal disk.".into()
        }
        // With an empty disk, the server could vote twice in a term and help elect a leader that lacks entries the
        // server had stored.
        StoreError::Damaged(_) => format!(
            "Keep this server down; the others work without it. A server that has\nlost its votes must not \
             rejoin. To start over with a new, empty\ncluster, use {}.",
            fresh()
        ),
        StoreError::Io(_) => "The disk may be full.".into(),
    };
    format!("{} cannot be used: {error}\n{next}", path.display())
}

fn belongs_to_another(folder: &Path, found: &Owner, wanted: &Owner) -> String {
    let name = |owner: &Owner| {
        format!("server {} of {} in cluster {:?}", owner.server, owner.servers, owner.cluster)
    };
    format!("{} belongs to {}, not to {}", folder.display(), name(found), name(wanted))
}

/// Reads the owner of a folder. Returns `None` if it has none yet.
pub(crate) fn owner(folder: &Path) -> Result<Option<Owner>, Error> {
    let path = folder.join(OWNER);
    let text = match fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(Error::file("read", &path, &error)),
    };
    let owner = serde_json::from_slice(&text);
    owner.map(Some).map_err(|error| Error::failed(format!("{} is damaged: {error}", path.display())))
}

/// True if a server has saved something in this folder.
pub(crate) fn is_data(folder: &Path) -> bool {
    [OWNER, STORE].iter().any(|file| folder.join(file).exists())
}

/// Records the owner of a folder.
fn write_owner(folder: &Path, owner: &Owner) -> Result<(), Error> {
    let path = folder.join(OWNER);
    let text = serde_json::to_vec(owner).expect("an owner can be written");
    write_whole(&path, &text).map_err(|error| Error::file("write", &path, &error))
}

/// A store whose errors are fatal to the server.
struct OnDisk {
    store: IncrementalStore<FileBackend>,
    path: PathBuf,
}

impl OnDisk {
    fn write(&mut self, writes: &[DiskWrite]) {
        self.store.write(writes).unwrap_or_else(|error| self.stop(&error));
    }

    fn go_on(&mut self) -> bool {
        self.store.go_on().unwrap_or_else(|error| self.stop(&error))
    }

    fn stop(&self, error: &StoreError) -> ! {
        stop(&Error::failed(format!(
            "this server is stopping because it cannot save to {}: {error}\nNo acknowledged write is lost. Fix the \
             disk or free some space, then restart the server.",
            self.path.display()
        )))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use labkv::{EntryId, Persister};
    use labraft::{Command, Entry, PersistentState};

    use super::*;

    /// Opens a new disk whose writes return before they are durable.
    fn batched(folder: &Path) -> (Persister, Durable) {
        let owner = Owner { cluster: "a".into(), server: 0, servers: 1 };
        let (disk, durable, _) = open(folder, &owner, true).expect("the folder is empty");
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
        let (persister, _durable) = batched(folder.path());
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
        assert!((1..50).contains(&snapshots), "{snapshots} snapshots for 200 commands");
    }
}
