//! Your distributed lock, on top of the store. This is the file you edit in 3E.
//!
//! Read first: the chapter on 3E in `handouts/`, and the contract of `KvLock` and `KvGuard` in `lib.rs`. You can
//! change anything here except the signatures that the two traits require.
//!
//! Use `thread`, `sync`, `channel`, `time` and `rng` from `labrpc`, never std's.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{Client, KvClient, KvGuard, KvLock, Peer, Token};

/// A client's handle for a lock.
pub struct Lock {
    /// The key under which the lock's record is stored.
    name: String,
    /// How long the lock stays valid without a renewal.
    lease: Duration,
    /// All servers of the store. A `Client` runs one operation at a time, so each thread needs its own.
    servers: Vec<Peer>,
    /// All mutable state. Reports show its changes, because the mutex is watched.
    state: Mutex<State>,
}

/// The state of a handle.
#[derive(Debug, Default)]
struct State {}

/// The value of the lock's key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Record {
    /// The fencing token of the latest holder.
    token: u64,
    /// The random ID of the handle that holds the lock; 0 if the lock is free.
    holder: u64,
    /// How many times the holder has renewed its lease.
    beats: u64,
}

#[labrpc::traced]
impl Display for Record {
    /// Formats the record as a value for the store.
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.token, self.holder, self.beats)
    }
}

#[labrpc::traced]
impl Record {
    /// Parses a value from the store. An empty value means that the lock has never been held.
    fn parse(value: &str) -> Record {
        let mut numbers = value.split(' ').map(|number| number.parse().unwrap_or_default());
        let mut next = || numbers.next().unwrap_or_default();
        Record { token: next(), holder: next(), beats: next() }
    }
}

#[labrpc::traced]
impl KvLock for Lock {
    fn make(servers: Vec<Peer>, name: &str, lease: Duration) -> Arc<Lock> {
        Arc::new(Lock { name: name.into(), lease, servers, state: Mutex::watched(State::default()) })
    }

    fn acquire(self: &Arc<Lock>) -> Token {
        todo!("3E: poll the record until the lock is free, then swap in your own record")
    }

    fn is_held(&self) -> bool {
        todo!("3E: true only while the lease cannot have expired")
    }

    fn release(&self) {
        todo!("3E: swap in a record without a holder, unless the lock is lost")
    }
}

/// The state of the fencing check at the protected resource.
#[derive(Debug, Default)]
pub struct Guard {}

#[labrpc::traced]
impl KvGuard for Guard {
    fn admits(&mut self, token: Token) -> bool {
        todo!("3E: reject a fencing token that is lower than one already accepted")
    }
}
