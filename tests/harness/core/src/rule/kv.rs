//! The rules of lab 3.

use labtrace::Symptom;

use super::{CLIENT, END_TO_END, Rule, SERVICE, contract, liveness, performance, safety};

// The key-value service.
pub const LINEARIZABLE: Rule =
    safety("to its clients, the service behaves like a single copy of the store", "linearizability")
        .about(SERVICE);
pub const EXECUTED_ONCE: Rule =
    safety("each operation takes effect exactly once, even if it is retried", "linearizability; Raft 8")
        .about(SERVICE);
pub const READS_WHAT_WAS_WRITTEN: Rule =
    safety("a get reflects every write that completed before the get was invoked", "linearizability; Raft 8")
        .about(SERVICE);
pub const WRITES_STAY: Rule = safety("a completed write is never lost", "linearizability").about(SERVICE);
pub const WRITE_NEEDS_MAJORITY: Rule =
    safety("a write takes effect only after a majority of the servers has stored it", "Raft 5.3, 8")
        .about(SERVICE);
pub const OPERATION_NEEDS_MAJORITY: Rule =
    safety("without a majority, the service executes no operation, not even a get", "Raft 8").about(SERVICE);
pub const OPERATION_NEEDS_ANSWER: Rule =
    safety("an operation returns only after a server has confirmed it", "Raft 8").about(CLIENT);
pub const OPERATION_RETURNS: Rule =
    liveness("an operation returns if its client can reach a connected majority", "Raft 8").about(END_TO_END);
pub const RETURNS_ON_SLOW_NETWORK: Rule =
    liveness("an operation returns even if the network is slow", "Raft 8")
        .owned_by(&["3a::late_duplicates"])
        .about(END_TO_END);
pub const OPERATION_RETURNS_SOON: Rule =
    performance("an operation does not wait for the next heartbeat", "median over all seeds")
        .owned_by(&["3a::speed", "4a::speed"])
        .about(END_TO_END)
        .shows_as(Symptom::Latency);
pub const EACH_REQUEST_ANSWERED_SOON: Rule =
    performance("under a stable leader, no request waits for a timeout or for the next request", "")
        .owned_by(&["3a::speed", "4a::speed"])
        .about(SERVICE)
        .shows_as(Symptom::Latency);
pub const SERVICE_MAKE_DOES_NOT_WAIT: Rule =
    performance("a service's `make` waits for neither an election nor a commit", "contract of `make`")
        .owned_by(&["3a::persist_one_client", "4a::unreliable"])
        .about(SERVICE)
        .shows_as(Symptom::Latency);
pub const FAST_WITH_SNAPSHOTS: Rule =
    performance("operations stay fast while servers take snapshots", "median over all seeds")
        .owned_by(&["3b::speed"])
        .about(SERVICE)
        .shows_as(Symptom::Latency);
pub const FAST_WITH_MANY_READERS: Rule =
    performance("gets stay fast with many concurrent readers", "median over all seeds")
        .owned_by(&["3c::read_speed"])
        .about(SERVICE)
        .shows_as(Symptom::Latency);
pub const CLIENTS_DELAY_NOBODY: Rule =
    performance("clients do not delay each other's operations", "median over all seeds")
        .owned_by(&["3a::concurrent", "4b::under_load"])
        .about(SERVICE)
        .shows_as(Symptom::Latency);
pub const CLIENT_KEEPS_ASKING: Rule =
    liveness("a client tries each server in turn until one executes the operation", "Raft 8").about(CLIENT);
pub const REPEATED_WITH_ITS_NUMBER: Rule =
    safety("every retry of an operation has the same client ID and sequence number", "Raft 8").about(CLIENT);
pub const OWN_NUMBER: Rule =
    safety("no two operations have the same client ID and sequence number", "Raft 8").about(CLIENT);
pub const NUMBERS_INCREASE: Rule =
    contract("a client's sequence numbers increase with each write", "Raft 8; contract of `number`")
        .owned_by(&["3a::requests_keep_their_number", "4a::number_goes_along"])
        .about(CLIENT);
pub const LEADER_REMEMBERED: Rule = performance("a client tries the last known leader first", "Raft 8")
    .owned_by(&["3a::client_remembers_leader"])
    .about(CLIENT);
pub const OPERATION_IS_LOGGED: Rule =
    liveness("a leader appends each write to its log and replicates it", "Raft 5.3, 8").about(SERVICE);
pub const LEADER_ANSWERS: Rule =
    liveness("a leader replies once the operation is committed and applied", "Raft 5.3, 8").about(SERVICE);
pub const ANSWERED_AFTER_COMMIT: Rule =
    safety("a server replies Ok only after the operation is committed and applied", "Raft 5.3, 8")
        .about(SERVICE);
pub const READS_WHAT_IS_WRITTEN: Rule =
    safety("a get returns the value produced by the preceding writes", "linearizability").about(SERVICE);
pub const GETS_LEAVE_NO_ENTRY: Rule =
    performance("a get appends no log entry unless Raft cannot provide a read index", "Raft 8; handout 3C")
        .owned_by(&["3c::gets_leave_no_entry"])
        .about(SERVICE);
pub const SWAPS_THE_EXPECTED: Rule = safety(
    "a swap replaces the value only if it equals the expected value, and returns the previous value",
    "contract of `swap`",
)
.about(SERVICE);
pub const REPEATED_SWAP: Rule =
    safety("a duplicate swap gets the original reply and is not executed again", "Raft 8").about(SERVICE);
pub const ANSWERS_FOR_ITS_OWN: Rule =
    safety("a handler replies Ok only if its own operation was applied", "Raft 5.3, 8").about(SERVICE);
pub const STARTS_FROM_SNAPSHOT: Rule =
    safety("after a restart, a server restores its state from its snapshot", "Raft 7").about(SERVICE);
pub const SNAPSHOT_BECOMES_STATE: Rule =
    safety("an installed snapshot replaces the state of the service", "Raft 7").about(SERVICE);
pub const SESSIONS_IN_SNAPSHOT: Rule =
    safety("a snapshot contains each client's session", "Raft 7, 8").about(SERVICE);
pub const HANDLER_LETS_GO: Rule = liveness(
    "a handler times out after a few hundred milliseconds, even if its server still considers itself leader",
    "handout 3A, waiting",
)
.about(SERVICE);
pub const SNAPSHOT_AT_LIMIT: Rule =
    liveness("every server, leader or not, takes a snapshot when its log reaches the limit", "")
        .about(SERVICE);
pub const SNAPSHOT_NOT_BEFORE_LIMIT: Rule =
    performance("a server does not take a snapshot before its log reaches the limit", "")
        .owned_by(&["3b::snapshot_size", "4c::content_deleted"])
        .about(SERVICE);
pub const SNAPSHOT_FREES_LOG: Rule =
    performance("a snapshot frees enough log to be worth its cost", "Raft 7")
        .owned_by(&["3b::snapshot_size", "4c::content_deleted"])
        .about(SERVICE);
pub const ONE_SNAPSHOT_AT_A_TIME: Rule = performance("a service takes one snapshot at a time", "")
    .owned_by(&["3b::starts_from_snapshot", "4c::numbers_after_restart"])
    .about(SERVICE);
pub const NO_SNAPSHOT_WITHOUT_LIMIT: Rule =
    performance("a server whose `limit` is `None` never takes a snapshot", "")
        .owned_by(&["3a::basic", "4a::unreliable"])
        .about(SERVICE);
pub const SNAPSHOT_IS_SMALL: Rule =
    performance("a snapshot contains only the current data and each client's last operation", "")
        .owned_by(&["3b::snapshot_size"])
        .about(SERVICE);

// The lock.
pub const GUARD_ADMITS_THE_LATEST: Rule = safety(
    "the fencing check accepts the highest token seen so far and rejects all lower tokens",
    "contract of `KvGuard`",
)
.about(CLIENT);
pub const TOKENS_GROW: Rule =
    safety("each holder's fencing token is higher than all previous tokens", "contract of `acquire`")
        .about(CLIENT);
pub const HELD_BY_ONE: Rule =
    safety("`is_held` returns true only while no other client can hold the lock", "contract of `is_held`")
        .about(CLIENT);
pub const HOLDER_KNOWS: Rule =
    liveness("`is_held` returns true while the client holds the lock", "contract of `is_held`").about(CLIENT);
pub const IS_HELD_RETURNS: Rule =
    liveness("`is_held` returns immediately, even if the store is unreachable", "contract of `is_held`")
        .about(CLIENT);
pub const STORED_UNDER_ITS_NAME: Rule =
    contract("a lock's state is stored under the key `name`", "contract of `make`")
        .owned_by(&["3e::takes_turns"])
        .about(CLIENT);
pub const ONE_HOLDER: Rule = safety("a lock has one holder at a time", "contract of `acquire`").about(CLIENT);
pub const ACQUIRES_IN_TIME: Rule =
    safety("`acquire` does not return a lock whose lease may already have expired", "contract of `acquire`")
        .about(CLIENT);
pub const LOCK_IS_KEPT: Rule =
    safety("a holder keeps the lock until it releases it, however long that takes", "contract of `acquire`")
        .about(CLIENT);
pub const EACH_HOLDER_COUNTS: Rule = safety(
    "a holder loses the lock only after a full lease without renewal, however long other clients have waited",
    "contract of `KvLock`",
)
.about(CLIENT);
pub const RELEASES_ITS_OWN: Rule =
    safety("`release` has no effect if the lock has already been lost", "contract of `release`")
        .about(CLIENT);
pub const RELEASE_RETURNS: Rule =
    liveness("`release` returns after a few store operations", "contract of `release`").about(CLIENT);
pub const LOCK_IS_TAKEN: Rule = liveness(
    "a waiting client acquires the lock once it is free or its holder's lease has expired",
    "contract of `acquire`",
)
.about(CLIENT);
pub const UPDATES_STAY: Rule = safety("no update to the protected resource is lost", "").about(CLIENT);
pub const RENEWED_SPARINGLY: Rule = performance(
    "a holder renews its lease only a few times per lease period, even after many acquisitions",
    "",
)
.owned_by(&["3e::renews"])
.about(CLIENT);
pub const HERD_STAYS_CALM: Rule = performance("releasing a lock does not cause a thundering herd", "")
    .owned_by(&["3e::herd"])
    .about(CLIENT);
