//! The reference lock: a lease, kept as a record in the store.
//!
//! The holder renews its record every third of a lease. A waiter polls the record, and takes over the lock once the
//! record has been unchanged for a full lease by the waiter's own clock. No two clocks are ever compared.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{Client, KvClient, KvGuard, KvLock, Peer, Token};

/// A client's handle for a lock.
pub struct Lock {
    name: String,
    lease: Duration,
    servers: Vec<Peer>,
    /// This handle's ID in the record.
    me: u64,
    /// For `acquire` and `release`.
    client: Client,
    /// The lease, while this handle holds the lock.
    held: Mutex<Option<Held>>,
}

#[derive(Clone, Copy)]
struct Held {
    record: Record,
    /// The earliest time at which another client can hold the lock.
    until: Instant,
}

/// The value of the lock's key. Every update produces a new value, which rules out ABA problems.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Record {
    token: u64,
    /// The handle that holds the lock; 0 if it is free.
    holder: u64,
    /// How many times the holder has renewed its lease.
    beats: u64,
}

#[labrpc::traced]
impl Display for Record {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.token, self.holder, self.beats)
    }
}

#[labrpc::traced]
impl Record {
    /// Parses a record. The value is empty if the lock has never been held.
    fn parse(text: &str) -> Record {
        let mut numbers = text.split(' ').map(|number| number.parse().unwrap_or_default());
        let mut next = || numbers.next().unwrap_or_default();
        Record { token: next(), holder: next(), beats: next() }
    }
}

#[labrpc::traced]
impl KvLock for Lock {
    fn make(servers: Vec<Peer>, name: &str, lease: Duration) -> Arc<Lock> {
        let client = Client::make(servers.clone());
        let (name, me) = (name.into(), rng::range(1..1_000_000_000));
        Arc::new(Lock { name, lease, servers, me, client, held: Mutex::new(None) })
    }

    fn acquire(self: &Arc<Lock>) -> Token {
        let mut seen = String::new();
        let mut seen_at = Instant::now();
        loop {
            let value = self.client.get(&self.name);
            if value != seen {
                (seen, seen_at) = (value, Instant::now());
            }
            let record = Record::parse(&seen);
            // A record with this handle's ID is left over from an attempt whose reply arrived too late.
            let is_free = record.holder == 0 || record.holder == self.me;
            if (is_free || seen_at.elapsed() >= self.lease)
                && let Some(token) = self.take(record, &seen)
            {
                return token;
            }
            thread::sleep(rng::duration(self.lease / 20..self.lease / 10));
        }
    }

    fn is_held(&self) -> bool {
        self.held.lock().is_some_and(|held| Instant::now() < held.until)
    }

    fn release(&self) {
        let Some(Held { mut record, .. }) = self.held.lock().take() else { return };
        // A renewal may still be in flight, so the stored record can be newer than this one.
        while record.holder == self.me {
            let free = Record { holder: 0, beats: 0, ..record };
            let found = self.client.swap(&self.name, &record.to_string(), &free.to_string());
            if found == record.to_string() {
                return;
            }
            record = Record::parse(&found);
        }
    }
}

#[labrpc::traced]
impl Lock {
    /// Swaps this handle into `record`, which was parsed from `value`. Returns `None` if another client won the race,
    /// or if the reply took so long that the lease may have expired.
    fn take(self: &Arc<Lock>, record: Record, value: &str) -> Option<Token> {
        let record = Record { token: record.token + 1, holder: self.me, beats: 0 };
        let until = self.end_of_lease();
        if self.client.swap(&self.name, value, &record.to_string()) != value || until <= Instant::now() {
            return None;
        }
        *self.held.lock() = Some(Held { record, until });
        let keeper = self.clone();
        thread::spawn(move || keeper.keep(record));
        Some(Token(record.token))
    }

    /// The time until which the lock is safe if the record changes after now. A third of the lease is a margin for
    /// clock drift.
    fn end_of_lease(&self) -> Instant {
        Instant::now() + self.lease * 2 / 3
    }

    /// Renews the lease until the lock is released or lost.
    fn keep(&self, mut record: Record) {
        // A client runs one operation at a time, and the handle's client may be busy.
        let client = Client::make(self.servers.clone());
        loop {
            thread::sleep(self.lease / 3);
            if !self.holds(record) {
                return;
            }
            let next = Record { beats: record.beats + 1, ..record };
            let until = self.end_of_lease();
            let found = client.swap(&self.name, &record.to_string(), &next.to_string());
            let mut held = self.held.lock();
            if held.is_none_or(|held| held.record != record) {
                return;
            }
            *held = (found == record.to_string()).then_some(Held { record: next, until });
            record = next;
        }
    }

    /// True if the lock has been neither released nor lost since `record` was written.
    fn holds(&self, record: Record) -> bool {
        self.held.lock().is_some_and(|held| held.record == record)
    }
}

/// Tracks the highest fencing token that it has accepted.
#[derive(Default)]
pub struct Guard {
    latest: Token,
}

#[labrpc::traced]
impl KvGuard for Guard {
    fn admits(&mut self, token: Token) -> bool {
        self.latest = self.latest.max(token);
        self.latest == token
    }
}
