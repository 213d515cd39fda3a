//! Checks the size of the log across restarts, and the work spent on snapshots while the disk is slow.

use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use harness_core::{node_of, rule};
use harness_raft::{append, entry_id};
use kv_types::WrongLeader;
use labrpc::{Request, WaitReason};

use super::ServiceScript;

/// With one write of 650 bytes after each, the entries add up to more than eight times the limit.
const RESTARTS: u64 = 14;

/// The number of short entries that the service receives while its first snapshot is due or being saved.
const BACKLOG: u64 = 40;

/// This many threads may wait for a lock during a save. Raft's own account for only a few.
const PILED_UP_MAX: usize = 20;

/// The minimum duration of a slow save.
const SLOW_SAVE: Duration = Duration::from_millis(20);

impl ServiceScript {
    /// Replaces S0, and delivers a long committed log to its service one entry at a time. No snapshot may cover an
    /// entry that the service has not received. `write` makes a request from a client ID and a value.
    pub fn check_snapshot_index<R: Request + Clone>(&mut self, write: impl Fn(u64, &str) -> R) {
        const WRITES: usize = 10;
        let gate = self.gate.borrow_mut().get_or_insert_default().clone();
        gate.limit.set(Some(0));
        self.replace();
        self.raft.elect();
        // The entries are committed together, so that Raft has no reason to refuse any of their indexes.
        self.raft.hold_all_replies();
        (0..WRITES).for_each(|client| _ = self.send(&write(0xe0 + client as u64, &"x".repeat(400))));
        self.raft.sleep(Duration::from_millis(50));
        self.raft.release();
        for received in 0..WRITES {
            gate.limit.set(Some(received));
            self.raft.sleep(Duration::from_millis(100));
            let covered = self.raft.disk().last_included.index;
            self.raft.expect_of_save(
                rule::SNAPSHOT_COVERS_RECEIVED,
                "the snapshot's index is that of the last entry that the service has applied",
                covered <= received,
                format_args!(
                    "S0 saved a snapshot up to entry {covered}, but its service had received only entry \
                     {received}"
                ),
            );
        }
        gate.limit.set(None);
    }

    /// Checks that S0 also takes snapshots as a follower, where no handler waits for its entries. `put` is as below.
    pub fn check_follower_compacts<T: Clone + 'static, R>(&mut self, put: impl Fn(u64, &str) -> R)
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        self.limit.set(Some(1_000_000));
        self.restart_as_leader();
        for number in 1..=RESTARTS {
            self.ask(&put(number, &"x".repeat(650)));
        }
        self.limit.set(Some(1_000));
        self.raft.restart();
        let saved = self.raft.disk();
        let index = saved.last_included.index + saved.log.len();
        let last = entry_id(index, saved.log.last().map_or(saved.last_included.term, |entry| entry.term));
        self.raft.append_entries(1, append(saved.current_term + 10, 1, last, &[], index));
        self.check_log_is_short(&format!("it was told to commit {RESTARTS} writes as a follower"));
    }

    /// Checks that the log stays short if S0 restarts often, and that snapshots do not pile up behind a slow save.
    /// `put` builds a write from a sequence number and a value. This changes S0's limit and term, so call it last.
    pub fn check_compaction<T: Clone + 'static, R>(&mut self, put: impl Fn(u64, &str) -> R)
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        let mut number = 0;
        let mut write = |bytes| {
            number += 1;
            put(number, &"x".repeat(bytes))
        };
        self.limit.set(Some(1_000));
        for _ in 0..RESTARTS {
            self.restart_as_leader();
            self.ask(&write(650));
        }
        self.check_log_is_short(&format!("{RESTARTS} restarts with one write each"));

        self.limit.set(Some(1_000_000));
        self.restart_as_leader();
        let covered = self.raft.disk().last_included;
        // A snapshot that covers this entry takes the log far below the next limit.
        self.ask(&write(30_000));
        (0..BACKLOG).for_each(|_| _ = self.ask(&write(1)));
        // Another test charges a service that ignores its limit.
        if self.raft.disk().last_included == covered {
            self.limit.set(Some(20_000));
            self.hold_service();
            self.restart_as_leader();
            // This write commits the backlog.
            self.send(&write(1));
            self.raft.sleep(4 * POLL_INTERVAL);
            self.check_no_pile_up();
        }
    }

    /// Releases the backlog to the service while S0's disk is slow. This counts threads rather than saves, because even a
    /// correct service requests a snapshot for each entry if Raft's `snapshot` returns before it has saved.
    fn check_no_pile_up(&self) {
        let (world, node) = (self.raft.world(), node_of(0));
        world.set_disk_delay(node, SLOW_SAVE..SLOW_SAVE * 5 / 4);
        self.release_service();
        let blocked =
            || world.thread_dump(node).iter().filter(|thread| thread.reason == WaitReason::Lock).count();
        let has_piled_up = self.context.wait_until(SLOW_SAVE * 5, SLOW_SAVE / 2, || blocked() > PILED_UP_MAX);
        self.raft.expect(
            rule::ONE_SNAPSHOT_AT_A_TIME,
            "S0 starts no snapshot while the previous one is being saved",
            !has_piled_up,
            format_args!(
                "work piles up behind a slow save: {} of S0's threads are waiting for a lock.\nOne snapshot was due, \
                 and {BACKLOG} short entries followed.",
                blocked()
            ),
        );
    }
}
