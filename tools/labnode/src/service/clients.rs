//! A pool of instances of the student's client.
//!
//! A client executes one operation at a time, on the calling thread, and retries forever. An operation therefore
//! blocks while no majority is available; `redis/parking.rs` reports the timeout to the Redis client.
//!
//! All connections share the pool, because a server may have to keep a session for every client it has ever served.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use labkv::{Client, KvClient};
use parking_lot::Mutex;

use super::admission::{Admission, Permit};
use super::directory::Directory;
use super::optional_ops::{Swaps, Unimplemented};
use crate::os::open_files::Budget;

/// How long an operation may wait for admission. Its refusal must precede the timeout in `redis/parking.rs`.
const ADMISSION_TIME: Duration = Duration::from_secs(3);

/// A server's client pool.
pub(crate) struct Clients {
    directory: Arc<Directory>,
    swaps: Swaps,
    admission: Admission,
    /// The idle clients, each with the version of the directory that it was created for.
    idle: Mutex<Vec<(u64, Client)>>,
    /// The number of clients with an operation in progress.
    working: AtomicUsize,
    /// The number of operations that have returned.
    finished: AtomicU64,
}

/// Why an operation has had no effect.
#[derive(Clone)]
pub(crate) enum Refusal {
    /// Too many operations are pending, so this one was not started.
    TooMany,
    /// The operation needs code that the student has not implemented.
    Unimplemented(Unimplemented),
}

impl Clients {
    pub(crate) fn new(directory: Arc<Directory>) -> Arc<Clients> {
        let (idle, working, finished) = Default::default();
        let swaps = Swaps::new(directory.client_peers());
        Arc::new(Clients { directory, swaps, admission: Admission::default(), idle, working, finished })
    }

    /// The limits for the current number of servers.
    pub(crate) fn budget(&self) -> Budget {
        Budget::of_process(self.directory.len())
    }

    /// The number of pending operations.
    pub(crate) fn working(&self) -> usize {
        self.working.load(Ordering::Relaxed)
    }

    /// The number of operations that have returned.
    pub(crate) fn finished(&self) -> u64 {
        self.finished.load(Ordering::Relaxed)
    }

    /// Executes an operation on a pooled client, without a timeout.
    pub(crate) fn execute<T>(
        &self,
        operation: impl FnOnce(&PooledClient<'_>) -> Result<T, Refusal>,
    ) -> Result<T, Refusal> {
        if self.working.fetch_add(1, Ordering::Relaxed) >= self.budget().operations {
            self.working.fetch_sub(1, Ordering::Relaxed);
            return Err(Refusal::TooMany);
        }
        // A client's peers are fixed, so it is replaced after a membership change. Release the lock before that.
        let version = self.directory.version();
        let idle = self.idle.lock().pop().filter(|(created_for, _)| *created_for == version);
        let client = idle.map_or_else(|| Client::make(self.directory.client_peers()), |(_, client)| client);
        let done = operation(&PooledClient { pool: self, client: &client });
        // Reaching unimplemented code aborts the client mid-operation, so it cannot be reused.
        if !matches!(done, Err(Refusal::Unimplemented(_))) {
            self.idle.lock().push((version, client));
        }
        self.working.fetch_sub(1, Ordering::Relaxed);
        self.finished.fetch_add(1, Ordering::Relaxed);
        done
    }
}

/// One of the student's clients, whose operations first wait for admission.
pub(crate) struct PooledClient<'a> {
    pool: &'a Clients,
    client: &'a Client,
}

impl PooledClient<'_> {
    pub(crate) fn get(&self, key: &str) -> Result<String, Refusal> {
        let _permit = self.admit(key.len())?;
        Ok(self.client.get(key))
    }

    pub(crate) fn put(&self, key: &str, value: &str) -> Result<(), Refusal> {
        let _permit = self.admit(key.len() + value.len())?;
        self.client.put(key, value);
        Ok(())
    }

    pub(crate) fn append(&self, key: &str, value: &str) -> Result<(), Refusal> {
        let _permit = self.admit(key.len() + value.len())?;
        self.client.append(key, value);
        Ok(())
    }

    /// Performs a compare-and-swap, and returns the previous value.
    pub(crate) fn swap(&self, key: &str, expected: &str, new: &str) -> Result<String, Refusal> {
        let _permit = self.admit(key.len() + expected.len() + new.len())?;
        self.pool.swaps.swap(self.client, key, expected, new).map_err(Refusal::Unimplemented)
    }

    fn admit(&self, bytes: usize) -> Result<Permit<'_>, Refusal> {
        self.pool.admission.admit(bytes, Instant::now() + ADMISSION_TIME).ok_or(Refusal::TooMany)
    }
}
