//! Linearizable reads: requesting the index that a service must reach before it serves a read.
//!
//! `checks/read_index.rs` checks every result, so a test only has to call `read_index` at the right moments.

use std::time::Duration;

use harness_core::limits::{AGREED_POLL, AGREED_WITHIN};
use harness_core::{Violation, rule};
use labrpc::{Purpose, World};
use raft_types::{Index, ServerId, Term};

use super::Cluster;
use crate::server::Read;

/// The number of concurrent reader threads per server.
const READERS: u64 = 3;

/// The longest pause between two reads by the same thread, in milliseconds.
const PAUSE_MAX: u64 = 30;

impl Cluster {
    /// Calls `read_index` on a running server without waiting for the result.
    pub fn begin_read(&self, server: ServerId) -> Read {
        let (of, monitor, received) =
            (self.incarnation(server), self.monitor.clone(), self.services.received());
        self.monitor.reads(server);
        self.members[server]
            .server
            .begin_read(self.world(), move |index| monitor.read_index(of, received, index))
    }

    /// Waits for a read to complete, and returns its index; `None` if the read must go through the log or the server
    /// has crashed. Fails the run if `read_index` does not return.
    pub fn wait_read(&self, read: &Read) -> Option<Index> {
        let index = self.members[read.call].server.wait_read(self.world(), read);
        index.unwrap_or_else(|violation| self.end_run(violation))
    }

    /// Calls `read_index` on a running server, and returns the index; `None` if the read must go through the log.
    pub fn read_index(&self, server: ServerId) -> Option<Index> {
        self.wait_read(&self.begin_read(server))
    }

    /// Checks that a leader returns a read index once it has committed an entry in its term. Returns that leader.
    pub fn check_reads(&mut self) -> ServerId {
        loop {
            let leader = self.check_settled();
            let Some(started) = self.start_many(leader, 1) else { continue };
            self.wait_in_term(started.index, started.term, self.connected().len());
            let asked = self.now();
            while self.get_state(leader) == Some((started.term, true)) {
                if self.read_index(leader).is_some() {
                    return leader;
                }
                if self.fault_free_since().is_some_and(|since| self.now() - since.max(asked) > AGREED_WITHIN)
                {
                    self.about(rule::READ_IS_CONFIRMED, [leader]);
                    self.end_run(never_read(leader, started.term));
                }
                self.sleep(AGREED_POLL);
            }
        }
    }

    /// Starts threads that call `read_index` repeatedly on every server, including future incarnations.
    pub fn keep_reading(&mut self) {
        self.has_readers = true;
        (0..self.len()).filter(|&server| self.is_up(server)).for_each(|server| self.start_readers(server));
    }

    /// Makes the workload of a storm include reads.
    pub fn read_in_storms(&mut self) {
        self.storm_reads = true;
    }

    pub(super) fn start_readers(&self, server: ServerId) {
        let of = self.incarnation(server);
        for reader in 0..READERS {
            let mut pauses = stream_of(self.world(), of.number, server as u64 * READERS + reader);
            let (monitor, services) = (self.monitor.clone(), self.services.clone());
            let begin = move || {
                monitor.reads(server);
                services.received()
            };
            let monitor = self.monitor.clone();
            self.members[server].server.keep_reading(
                self.world(),
                move || Duration::from_millis(pauses.below(PAUSE_MAX)),
                begin,
                move |received, index| monitor.read_index(of, received, index),
            );
        }
    }
}

/// The violation for a leader that never returns a read index.
fn never_read(leader: ServerId, term: Term) -> Violation {
    Violation::new(
        rule::READ_IS_CONFIRMED,
        format!("S{leader}'s `read_index` returns an index"),
        format!(
            "S{leader} is leader in term {term} and has committed an entry in that term, but `read_index` \
             returned only errors for {} s",
            AGREED_WITHIN.as_secs()
        ),
    )
}

/// The random stream of a reader thread.
fn stream_of(world: &World, incarnation: u32, reader: u64) -> labrpc::Stream {
    /// All other workload streams have lower numbers.
    const FIRST: u64 = 1 << 32;
    world.stream(Purpose::Workload, FIRST + (u64::from(incarnation) << 8) + reader)
}
