//! A ticket lock: each client takes a ticket and waits for all earlier tickets.
//!
//! The lock's key contains the list of all tickets, which is extended with `append`. A ticket's list position is its
//! fencing token. Each ticket has its own key, which its client updates every third of a lease, whether it is waiting
//! or holding the lock. The next client in line watches only that key, and declares the ticket dead if the key does
//! not change for a full lease.

use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{Client, KvClient, KvGuard, KvLock, Peer, Token};

/// The client held the lock and released it, so all earlier tickets have also ended.
const DONE: &str = "done";

/// The client stopped renewing. Earlier tickets may still be waiting or holding the lock.
const DEAD: &str = "dead";

pub struct Lock {
    name: String,
    lease: Duration,
    servers: Vec<Peer>,
    client: Client,
    ticket: Mutex<Option<Ticket>>,
}

#[derive(Clone, Copy)]
struct Ticket {
    number: u64,
    /// The ticket cannot be declared dead before this time.
    until: Instant,
    is_first: bool,
}

#[labrpc::traced]
impl KvLock for Lock {
    fn make(servers: Vec<Peer>, name: &str, lease: Duration) -> Arc<Lock> {
        let client = Client::make(servers.clone());
        Arc::new(Lock { name: name.into(), lease, servers, client, ticket: Mutex::new(None) })
    }

    fn acquire(self: &Arc<Lock>) -> Token {
        loop {
            let number = self.draw();
            if self.wait_for_those_before(number) && self.come_first(number) {
                return Token(number);
            }
        }
    }

    fn is_held(&self) -> bool {
        self.ticket.lock().is_some_and(|ticket| ticket.is_first && Instant::now() < ticket.until)
    }

    fn release(&self) {
        let Some(ticket) = self.ticket.lock().take() else { return };
        self.close(ticket.number, DONE);
    }
}

#[labrpc::traced]
impl Lock {
    fn key(&self, number: u64) -> String {
        format!("{}/{number}", self.name)
    }

    /// Takes a ticket and keeps it alive.
    fn draw(self: &Arc<Lock>) -> u64 {
        let mark = format!("{:x}", rng::next_u64());
        let until = self.end_of_lease();
        self.client.append(&self.name, &format!(" {mark}"));
        let all = self.client.get(&self.name);
        let number = all.split(' ').position(|other| other == mark).expect("it was appended") as u64;
        *self.ticket.lock() = Some(Ticket { number, until, is_first: false });
        let keeper = self.clone();
        thread::spawn(move || keeper.keep(number));
        number
    }

    /// Waits until all earlier tickets have ended. Returns false if this ticket is dead.
    fn wait_for_those_before(&self, number: u64) -> bool {
        let mut before = number - 1;
        let (mut seen, mut seen_at) = (String::new(), Instant::now());
        while before > 0 {
            if self.ticket.lock().is_none_or(|ticket| ticket.number != number) {
                return false;
            }
            let value = self.client.get(&self.key(before));
            if value == DONE {
                break;
            } else if value == DEAD {
                before -= 1;
                (seen, seen_at) = (String::new(), Instant::now());
                continue;
            } else if value != seen {
                (seen, seen_at) = (value, Instant::now());
            } else if seen_at.elapsed() >= self.lease {
                self.client.swap(&self.key(before), &seen, DEAD);
                continue;
            }
            thread::sleep(rng::duration(self.lease / 20..self.lease / 10));
        }
        true
    }

    /// Acquires the lock if this ticket is still alive.
    fn come_first(&self, number: u64) -> bool {
        let mut ticket = self.ticket.lock();
        match &mut *ticket {
            Some(ticket) if ticket.number == number && Instant::now() < ticket.until => {
                ticket.is_first = true;
                true
            }
            _ => {
                *ticket = None;
                drop(ticket);
                self.close(number, DEAD);
                false
            }
        }
    }

    /// Ends a ticket, unless it has already ended.
    fn close(&self, number: u64, end: &str) {
        let mut value = self.client.get(&self.key(number));
        while value != DEAD && value != DONE {
            let found = self.client.swap(&self.key(number), &value, end);
            if found == value {
                return;
            }
            value = found;
        }
    }

    fn end_of_lease(&self) -> Instant {
        Instant::now() + self.lease * 2 / 3
    }

    /// Renews the ticket periodically until it ends.
    fn keep(&self, number: u64) {
        let client = Client::make(self.servers.clone());
        let mut value = String::new();
        for beat in 1_u64.. {
            let next = beat.to_string();
            let until = self.end_of_lease();
            let found = client.swap(&self.key(number), &value, &next);
            let mut ticket = self.ticket.lock();
            match &mut *ticket {
                Some(ticket) if ticket.number == number && found == value => ticket.until = until,
                Some(other) if other.number == number => return *ticket = None,
                _ => return,
            }
            drop(ticket);
            value = next;
            thread::sleep(self.lease / 3);
        }
    }
}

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
