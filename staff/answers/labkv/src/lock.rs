//! The model solution of the lock in stage 3E. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 3e.1
//! A client polls the lock's record until the lock is free. It then swaps in its
//! own record, with the next fencing token. Only one waiter's swap can succeed,
//! and the others go on polling.
//!
//! ## 3e.2
//! `release` swaps the holder's own record for a free one. That keeps the
//! fencing token, so that the next holder gets a higher one.
//!
//! ## 3e.3
//! A waiter takes the lock over once the record has not changed for a whole
//! lease, by its own clock. Any change starts that period again.
//!
//! Not safe yet: a live holder loses the lock without knowing. Tasks 4 to 6
//! renew the lease, detect the loss, and fence the holder.
//!
//! ## 3e.4
//! A thread renews the lease with a swap, several times per lease, until the
//! lock is released or lost. `release` must still work if a renewal gets there
//! first.
//!
//! Not safe yet: a holder can lose the lock without knowing. Tasks 5 and 6
//! detect the loss, and fence the holder.
//!
//! ## 3e.5
//! The holder counts its lease from when it sent its last successful swap, less
//! a margin for clock drift. `is_held` compares that deadline with the clock,
//! because a paused machine cannot clear a flag.
//!
//! Not safe yet: a holder may pause just after that check. Task 6 fences it.
//!
//! ## 3e.6
//! The protected resource remembers the highest fencing token that it has
//! accepted, and rejects any lower one. An equal token is accepted, because a
//! holder may use the resource more than once.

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
    //@ 3e.1 adds
    /// This handle's ID in the record.
    id: u64,
    //@ 3e.1 adds
    /// The client with which `acquire` and `release` use the store.
    client: Client,
    /// All mutable state. Reports show its changes, because the mutex is watched.
    state: Mutex<State>,
}

/// The state of a handle.
#[derive(Debug, Default)]
//@ 3e.2 replaces: struct State {}
struct State {
    //@ 3e.2 adds
    /// `None` once the lock is released, or known to be lost.
    held: Option<Held>,
    //@ 3e.2 adds
}

//@ 3e.2 adds
/// What a handle knows while it holds the lock.
#[derive(Clone, Copy, Debug)]
struct Held {
    /// The record that this handle last wrote.
    record: Record,
    //@ 3e.5 adds
    /// The earliest time at which another client can take over that record.
    expires: Instant,
}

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
        //@ 3e.1 adds
        let (id, client) = (rng::range(1..1_000_000_000), Client::make(servers.clone()));
        //@ 3e.1 adds
        let state = Mutex::watched(State::default());
        //@ 3e.1 replaces: Arc::new(Lock { name: name.into(), lease, servers, state: Mutex::watched(State::default()) })
        Arc::new(Lock { name: name.into(), lease, servers, id, client, state })
    }

    //@ 3e.1 adds
    fn acquire(self: &Arc<Lock>) -> Token {
        //@ 3e.3 adds
        let (mut seen, mut seen_at) = (String::new(), Instant::now());
        loop {
            // Read before swapping: there may be many waiters, and all but one of their swaps would fail.
            let value = self.client.get(&self.name);
            //@ 3e.3 adds
            // Any change starts a new lease period: a new holder, and also a renewal.
            if value != seen {
                (seen, seen_at) = (value.clone(), Instant::now());
            }
            let holder = Record::parse(&value).holder;
            //@ 3e.5 adds
            // This handle's own ID is left over from a swap whose reply came too late.
            let is_abandoned = holder == self.id;
            //@ 3e.3 replaces: let is_free = holder == 0;
            //@ 3e.5 replaces: let is_free = holder == 0 || seen_at.elapsed() >= self.lease;
            let is_free = holder == 0 || is_abandoned || seen_at.elapsed() >= self.lease;
            if is_free && let Some(token) = self.take(&value) {
                return token;
            }
            // A random delay keeps the waiters from all polling at the same moment.
            thread::sleep(rng::duration(self.lease / 20..self.lease / 10));
        }
    }

    //@ 3e.5 adds
    fn is_held(&self) -> bool {
        // A flag would not do: a paused machine has no chance to clear it.
        self.state.lock().held.is_some_and(|held| Instant::now() < held.expires)
    }

    //@ 3e.2 adds
    fn release(&self) {
        // Clear the state first: another client may hold the lock before the swap's reply arrives.
        let Some(held) = self.state.lock().held.take() else { return };
        //@ 3e.4 replaces: let record = held.record;
        let mut record = held.record;
        // The token stays, so that the next holder gets a higher one.
        let free = Record { token: record.token, holder: 0, beats: 0 };
        //@ 3e.4 removes: // If the lease has expired, the swap fails, and leaves the new holder alone.
        //@ 3e.4 removes: self.client.swap(&self.name, &record.to_string(), &free.to_string());
        //@ 3e.4 adds
        // A renewal may get there first. Any other holder's record is left alone.
        while record.holder == self.id {
            let found = self.client.swap(&self.name, &record.to_string(), &free.to_string());
            if found == record.to_string() {
                return;
            }
            record = Record::parse(&found);
        }
    }
}

//@ 3e.1 adds
#[labrpc::traced]
impl Lock {
    /// Tries to replace `value` with a record of this handle, and returns the new token.
    fn take(self: &Arc<Lock>, value: &str) -> Option<Token> {
        let record = Record { token: Record::parse(value).token + 1, holder: self.id, beats: 0 };
        //@ 3e.5 adds
        let expires = self.expiry();
        // Of all waiters that have read `value`, only the first one finds it still there.
        if self.client.swap(&self.name, value, &record.to_string()) != value {
            return None;
        }
        //@ 3e.5 adds
        // The reply may have taken so long that another client has taken over since.
        if Instant::now() >= expires {
            return None;
        }
        //@ 3e.2 adds
        //@ 3e.5 replaces: self.state.lock().held = Some(Held { record });
        self.state.lock().held = Some(Held { record, expires });
        //@ 3e.4 adds
        let lock = self.clone();
        //@ 3e.4 adds
        thread::spawn(move || lock.renew(record));
        Some(Token(record.token))
    }

    //@ 3e.4 adds
    /// Renews the lease until the lock is released or lost. Runs on its own thread.
    fn renew(&self, mut record: Record) {
        // A client runs one operation at a time, and `release` may be using the handle's.
        let client = Client::make(self.servers.clone());
        loop {
            thread::sleep(self.lease / 3);
            if self.state.lock().held.is_none_or(|held| held.record != record) {
                return;
            }
            let renewed = Record { beats: record.beats + 1, ..record };
            //@ 3e.5 adds
            let expires = self.expiry();
            // A put would steal the lock back from a client that has taken it over.
            let found = client.swap(&self.name, &record.to_string(), &renewed.to_string());
            let mut state = self.state.lock();
            // During the swap, the lock may have been released, and even acquired again.
            if state.held.is_none_or(|held| held.record != record) {
                return;
            }
            if found != record.to_string() {
                state.held = None;
                return;
            }
            //@ 3e.5 replaces: state.held = Some(Held { record: renewed });
            state.held = Some(Held { record: renewed, expires });
            record = renewed;
        }
    }

    //@ 3e.5 adds
    /// When the lease ends for a swap that is sent now. Waiters may see its record long before its reply arrives.
    fn expiry(&self) -> Instant {
        // A third of the lease is a margin for clock drift.
        Instant::now() + self.lease * 2 / 3
    }
}

/// The state of the fencing check at the protected resource.
#[derive(Debug, Default)]
//@ 3e.6 replaces: pub struct Guard {}
pub struct Guard {
    //@ 3e.6 adds
    /// The highest token that has been accepted.
    highest: Token,
    //@ 3e.6 adds
}

#[labrpc::traced]
impl KvGuard for Guard {
    //@ 3e.6 adds
    fn admits(&mut self, token: Token) -> bool {
        // An equal token is accepted, because a holder may use the resource more than once.
        if token < self.highest {
            return false;
        }
        self.highest = token;
        true
    }
}
