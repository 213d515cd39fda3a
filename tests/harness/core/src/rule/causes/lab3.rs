//! The usual causes of failures in lab 3.

use super::cause::Cause;

pub(super) const CAUSES: &[Cause] = causes! {
    "3a" {
        READS_WHAT_WAS_WRITTEN:
            "a get was served from memory, or returned a value read before its entry was applied";
        EXECUTED_ONCE:
            "there are no sessions"
            | "the comparison misses an equal or a lower sequence number"
            | "sessions are checked or updated only before `start`";
        EXECUTED_ONCE: "the client retries with a new sequence number";
        WRITES_STAY:
            "the server replied Ok before the entry was applied, after a timeout, or for another entry at the same index"
            | "two clients share an ID";
        LINEARIZABLE:
            "before task 5: a retried operation was executed twice; after task 5: execution depends on something outside the log";
        OPERATION_RETURNS, LEADER_ANSWERS [Blocked]:
            "check the threads in the report: a handler waits without a timeout or is never woken, a handler holds the lock that the apply thread needs, or the apply thread sends to a handler that has given up";
        OPERATION_NEEDS_MAJORITY: "the server replied from memory, or before the entry was applied";
        OPERATION_NEEDS_MAJORITY:
            "the server skips the log if its own copy already has the value, but that copy may be stale";
        OPERATION_NEEDS_ANSWER: "the client gave up; it must keep retrying";
        OPERATION_RETURNS_SOON:
            "a handler polls with sleeps, the client does not try the last known leader first, or Raft sends entries only with the next heartbeat";
        CLIENTS_DELAY_NOBODY: "an operation wakes the wrong handler: `notify_one` wakes an arbitrary waiter";
        EACH_REQUEST_ANSWERED_SOON:
            "a handler misses its wake-up and waits for its timeout, or an operation stays in a queue until the next one arrives";
        HANDLER_LETS_GO:
            "a handler waits until it is woken, or for as long as `get_state` reports that its server is leader; it needs a timeout";
        HANDLER_LETS_GO:
            "the apply thread holds the lock while it sends to a handler, and that handler needs the lock to give up";
        NO_SNAPSHOT_WITHOUT_LIMIT: "`limit` is `None`, and the server treats that as 0 or ignores it";
        CLUSTER_GOES_ON [Blocked]: "a thread acquires the service's lock twice, or holds it across a call into Raft";
    }
    "3b" {
        SNAPSHOT_AT_LIMIT:
            "snapshots are never taken, or only on the leader, in a handler or after a write"
            | "the limit is compared with the wrong quantity"
            | "entries from before a restart are not counted";
        SNAPSHOT_IS_SMALL:
            "the snapshot contains old operations or their replies, or one session per operation instead of one per client";
        SNAPSHOT_NOT_BEFORE_LIMIT:
            "a snapshot is taken after every entry"
            | "the limit is compared with the wrong quantity";
        SNAPSHOT_FREES_LOG: "the snapshot is taken at an old index, so the log stays above the limit";
        ONE_SNAPSHOT_AT_A_TIME:
            "snapshots are taken in the background, and each entry starts another, because `log_bytes()` falls only once the first is saved";
        STATE_SURVIVES: "part of the state is missing from the snapshot, or is not replaced when a snapshot is installed";
        STATE_SURVIVES: "the state is changed by a handler, or only while a handler is waiting";
        EXECUTED_ONCE, SESSIONS_IN_SNAPSHOT:
            "the snapshot omits the sessions, or they are not restored on both restart and install";
        READS_WHAT_WAS_WRITTEN, WRITES_STAY:
            "a snapshot is not loaded after a restart, or is merged into the old state"
            | "a snapshot's state and index do not match"
            | "sessions differ between servers";
        OPERATION_RETURNS: "a handler is waiting at an index covered by a snapshot, and is never woken";
        NO_HOLE: "a bug in your Raft: see chapter 2D";
        NO_PANIC [DecodePanic]: "you decode an empty snapshot, or decode a different type from the one you encoded";
        CLUSTER_GOES_ON [SelfDeadlock]:
            "`make_snapshot_if_due` acquires the service's lock, which its caller still holds";
        CLUSTER_GOES_ON [Blocked, NoSelfDeadlock]:
            "the service's lock and Raft's lock are acquired in inconsistent order: one layer holds its lock while calling the other";
    }
    "3c" {
        READS_WHAT_WAS_WRITTEN: "`get` does not wait for the read index, or reads the value before waiting, or after its wait has timed out";
        READS_WHAT_WAS_WRITTEN:
            "the read index is too low, which is easier to diagnose with the tests of 2E";
        GETS_LEAVE_NO_ENTRY: "`get` does not call `read_index`, or your Raft always returns an error";
        GETS_LEAVE_NO_ENTRY: "a get waits for `last_applied` to equal the read index, but it may already be higher";
        OPERATION_NEEDS_MAJORITY: "a get shares the result of a `read_index` call that was already in progress";
        LEADER_ANSWERS:
            "an error from `read_index` is turned into `WrongLeader`, so the new leader never commits an entry in its term";
        FAST_WITH_MANY_READERS: "the service's lock is held during `read_index`, which serializes the gets";
    }
    "3d" {
        SWAPS_THE_EXPECTED: "the reply contains the new value, or the value is read after it was replaced";
        REPEATED_SWAP: "the session does not cache the swap's reply, or swaps are not deduplicated";
        OLD_REPLIES_DROPPED: "the cached replies are keyed by sequence number, and none is removed";
        STATE_SURVIVES: "a cached reply is missing from the snapshot, is not installed with it, or is changed by a duplicate";
        REPEATED_SWAP: "the snapshot contains the sequence numbers, but not the cached replies";
        SWAPS_THE_EXPECTED:
            "the comparison happens in the handler, or the client implements the swap as a get and a put"
            | "a key with an empty value is treated differently from a missing key";
        REPEATED_SWAP, EXECUTED_ONCE:
            "a duplicate swap is executed again, or the client retries with a new sequence number";
    }
    "3e" {
        EACH_HOLDER_COUNTS:
            "a waiter waits for less than `lease`"
            | "a waiter does not restart its timer when the record changes"
            | "a waiter notes the time before its get, not after it";
        LOCK_IS_KEPT:
            "the renewal thread is late or has exited"
            | "a handle that acquires again starts no renewal thread"
            | "the renewal thread of an earlier acquisition clears the state";
        LOCK_IS_KEPT, ONE_HOLDER, RELEASES_ITS_OWN [NotOnlyHolder]:
            "the record is written with a put instead of a swap"
            | "two handles have the same ID"
            | "a waiter takes over too early, or the holder renews too late";
        HELD_BY_ONE:
            "`is_held` returns a flag"
            | "`is_held` times the lease from the reply, or allows the full lease period"
            | "the lease is renewed with a put"
            | "`release` clears the state only after its swap"
            | "the other client took over too early";
        HELD_BY_ONE: "`acquire` updates the state before its swap has succeeded";
        IS_HELD_RETURNS:
            "another thread holds the mutex during a store operation"
            | "`is_held` queries the store";
        MAKE_RETURNS: "`make` queries the store";
        STORED_UNDER_ITS_NAME: "the record's key is not exactly `name`";
        HELD_BY_ONE:
            "the reply to a renewal arrived after `release`, and the renewal thread wrote the old state back";
        ACQUIRES_IN_TIME: "`acquire` does not check the clock after its swap";
        TOKENS_GROW:
            "`release` deletes the record or resets its token"
            | "the record is written with a put instead of a swap"
            | "two handles have the same ID";
        LOCK_IS_TAKEN:
            "the expected value passed to `swap` is not the exact string that was read"
            | "the renewal thread of task 4 keeps running after `release`, or `release` gives up when it races with a renewal"
            | "locks with different names share a key";
        LOCK_IS_TAKEN: "waiters never take over an expired lease, or restart their timer on every poll";
        RENEWED_SPARINGLY:
            "the renewal thread from an earlier acquisition is still running"
            | "the renewal thread shares a client with `release`";
        HERD_STAYS_CALM: "waiters swap without reading first, or all poll at the same moment";
        RELEASE_RETURNS:
            "`release` and the renewal thread share a client"
            | "`release` keeps retrying with the same expected record";
        HOLDER_KNOWS: "renewals are sent, but do not extend the deadline that `is_held` checks";
        HOLDER_KNOWS: "`acquire` does not set the deadline that `is_held` checks";
        UPDATES_STAY: "the fencing check accepts every token; see task 6";
        GUARD_ADMITS_THE_LATEST:
            "the fencing check requires a *strictly higher* token, but a holder uses the same token more than once";
    }
};
