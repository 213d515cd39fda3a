//! The rules of lab 3.

use labtrace::analysis::{Input, Symptom};

use super::{CLIENT, END_TO_END, Rule, SERVICE, Subject, contract, liveness, performance, safety};

rules! {
    // The key-value service.
    LINEARIZABLE =
        safety("to its clients, the service behaves like a single copy of the store", "linearizability")
            .about(SERVICE);
    EXECUTED_ONCE =
        safety("each operation takes effect exactly once, even if it is retried", "linearizability; Raft 8")
            .about(SERVICE);
    READS_WHAT_WAS_WRITTEN = safety(
        "a get reflects every write that completed before the get was invoked",
        "linearizability; Raft 8",
    ).about(SERVICE);
    WRITES_STAY = safety("a completed write is never lost", "linearizability").about(SERVICE);
    WRITE_NEEDS_MAJORITY =
        safety("a write takes effect only after a majority of the servers has stored it", "Raft 5.3, 8")
            .about(SERVICE);
    OPERATION_NEEDS_MAJORITY =
        safety("without a majority, the service executes no operation, not even a get", "Raft 8")
            .about(SERVICE);
    OPERATION_NEEDS_ANSWER =
        safety("an operation returns only after a server has confirmed it", "Raft 8").about(CLIENT);
    OPERATION_RETURNS =
        liveness("an operation returns if its client can reach a connected majority", "Raft 8")
            .about(END_TO_END);
    RETURNS_ON_SLOW_NETWORK = liveness("an operation returns even if the network is slow", "Raft 8")
        .owned_by(&["3a::late_duplicates"]).about(END_TO_END);
    OPERATION_RETURNS_SOON =
        performance("an operation does not wait for the next heartbeat", "median over all seeds")
            .owned_by(&["3a::speed", "4a::speed"]).about(END_TO_END).shows_as(Symptom::Latency);
    EACH_REQUEST_ANSWERED_SOON =
        performance("under a stable leader, no request waits for a timeout or for the next request", "")
            .owned_by(&["3a::speed", "4a::speed"]).about(SERVICE).shows_as(Symptom::Latency);
    SERVICE_MAKE_DOES_NOT_WAIT =
        performance("a service's `make` waits for neither an election nor a commit", "contract of `make`")
            .owned_by(&["3a::persist_one_client", "4a::unreliable"])
            .about(SERVICE)
            .shows_as(Symptom::Latency);
    FAST_WITH_SNAPSHOTS =
        performance("operations stay fast while servers take snapshots", "median over all seeds")
            .owned_by(&["3b::speed"]).about(SERVICE).shows_as(Symptom::Latency);
    FAST_WITH_MANY_READERS =
        performance("gets stay fast with many concurrent readers", "median over all seeds")
            .owned_by(&["3c::read_speed"]).about(SERVICE).shows_as(Symptom::Latency);
    CLIENTS_DELAY_NOBODY =
        performance("concurrent writes take about equally long", "median over all seeds")
            .owned_by(&["3a::concurrent", "4b::under_load"]).about(SERVICE).shows_as(Symptom::Latency);
    CLIENT_KEEPS_ASKING =
        liveness("a client tries each server in turn until one executes the operation", "Raft 8")
            .about(CLIENT);
    REPEATED_WITH_ITS_NUMBER =
        safety("every retry of an operation has the same client ID and sequence number", "Raft 8")
            .about(CLIENT);
    OWN_NUMBER =
        safety("no two operations have the same client ID and sequence number", "Raft 8").about(CLIENT);
    NUMBERS_INCREASE =
        contract("a client's sequence numbers increase with each write", "Raft 8; contract of `number`")
            .owned_by(&["3a::requests_keep_their_number", "4a::number_goes_along"]).about(CLIENT);
    LEADER_REMEMBERED = performance("a client tries the last known leader first", "Raft 8")
        .owned_by(&["3a::client_remembers_leader"]).about(CLIENT);
    OPERATION_IS_LOGGED =
        liveness("a leader appends each write to its log and replicates it", "Raft 5.3, 8").about(SERVICE)
            .after(Input::ClientRequest);
    LEADER_ANSWERS = liveness("a leader replies once the operation is committed and applied", "Raft 5.3, 8")
        .about(SERVICE).after(Input::AppliedEntry);
    ANSWERED_AFTER_COMMIT =
        safety("a server replies Ok only after the operation is committed and applied", "Raft 5.3, 8")
            .about(SERVICE);
    READS_WHAT_IS_WRITTEN =
        safety("a get returns the value produced by the preceding writes", "linearizability").about(SERVICE);
    GETS_LEAVE_NO_ENTRY = performance(
        "a get appends no log entry unless Raft cannot provide a read index",
        "Raft 8; handout 3C",
    ).owned_by(&["3c::gets_leave_no_entry"]).about(SERVICE);
    SWAPS_THE_EXPECTED = safety(
        "a swap replaces the value only if it equals the expected value, and returns the previous value",
        "contract of `swap`",
    ).about(SERVICE);
    REPEATED_SWAP =
        safety("a duplicate swap gets the original reply and is not executed again", "Raft 8").about(SERVICE);
    ANSWERS_FOR_ITS_OWN =
        safety("a handler replies Ok only if its own operation was applied", "Raft 5.3, 8").about(SERVICE);
    STARTS_FROM_SNAPSHOT =
        safety("after a restart, a server restores its state from its snapshot", "Raft 7").about(SERVICE);
    SNAPSHOT_BECOMES_STATE =
        safety("an installed snapshot replaces the state of the service", "Raft 7").about(SERVICE);
    SESSIONS_IN_SNAPSHOT = safety("a snapshot contains each client's session", "Raft 7, 8").about(SERVICE);
    STATE_SURVIVES = safety(
        "every reply reflects each earlier request exactly once, however the state has reached this server",
        "Raft 7, 8",
    ).about(SERVICE);
    HANDLER_LETS_GO = liveness(
        "a handler times out after a few hundred milliseconds, even if its server still considers itself leader",
        "handout 3A, waiting",
    ).about(SERVICE);
    REFUSES_AT_ONCE = performance("a server that is not the leader replies WrongLeader at once", "handouts 3A, 4A")
        .owned_by(&["3a::only_leader_answers", "4a::lone_leader_lets_go"]).about(SERVICE).shows_as(Symptom::Timeout);
    SNAPSHOT_AT_LIMIT =
        liveness("every server, leader or not, takes a snapshot when its log reaches the limit", "")
            .about(SERVICE).after(Input::AppliedEntry);
    SNAPSHOT_NOT_BEFORE_LIMIT =
        performance("a server does not take a snapshot before its log reaches the limit", "")
            .owned_by(&["3b::snapshot_size", "4c::content_deleted"]).about(SERVICE);
    SNAPSHOT_COVERS_RECEIVED =
        safety("a snapshot covers only entries that the service has applied", "Raft 7")
            .about(&[Subject::Service, Subject::Snapshot]);
    SNAPSHOT_FREES_LOG = performance("a snapshot frees enough log to be worth its cost", "Raft 7")
        .owned_by(&["3b::snapshot_size", "4c::content_deleted"]).about(SERVICE);
    ONE_SNAPSHOT_AT_A_TIME = performance("a service takes one snapshot at a time", "")
        .owned_by(&["3b::starts_from_snapshot", "4c::numbers_after_restart"]).about(SERVICE);
    NO_SNAPSHOT_WITHOUT_LIMIT = performance("a server whose `limit` is `None` never takes a snapshot", "")
        .owned_by(&["3a::basic", "4a::unreliable"]).about(SERVICE);
    SNAPSHOT_IS_SMALL =
        performance("a snapshot contains only the current data and each client's last operation", "")
            .owned_by(&["3b::snapshot_size"]).about(SERVICE);
    OLD_REPLIES_DROPPED = performance("a session keeps only the reply to its client's last swap", "handout 3D")
        .owned_by(&["3d::repeated_swap"]).about(SERVICE);

    // The lock.
    GUARD_ADMITS_THE_LATEST = safety(
        "the fencing check accepts the highest token seen so far and rejects all lower tokens",
        "contract of `KvGuard`",
    ).about(CLIENT).judging(&"admits");
    TOKENS_GROW =
        safety("each holder's fencing token is higher than all previous tokens", "contract of `acquire`")
            .about(CLIENT).judging(&"acquire");
    HELD_BY_ONE = safety(
        "`is_held` returns true only while no other client can hold the lock",
        "contract of `is_held`",
    ).about(CLIENT).judging(&"is_held");
    HOLDER_KNOWS =
        liveness("`is_held` returns true while the client holds the lock", "contract of `is_held`")
            .about(CLIENT).judging(&"is_held");
    IS_HELD_RETURNS =
        liveness("`is_held` returns immediately, even if the store is unreachable", "contract of `is_held`")
            .about(CLIENT);
    STORED_UNDER_ITS_NAME = contract("a lock's state is stored under the key `name`", "contract of `make`")
        .owned_by(&["3e::takes_turns"]).about(CLIENT);
    ONE_HOLDER = safety("a lock has one holder at a time", "contract of `acquire`").about(CLIENT)
        .judging(&"acquire");
    ACQUIRES_IN_TIME = safety(
        "`acquire` does not return a lock whose lease may already have expired",
        "contract of `acquire`",
    ).about(CLIENT).judging(&"acquire");
    LOCK_IS_KEPT = safety(
        "a holder keeps the lock until it releases it, however long that takes",
        "contract of `acquire`",
    ).about(CLIENT).judging(&"acquire");
    EACH_HOLDER_COUNTS = safety(
        "a holder loses the lock only after a full lease without renewal, however long other clients have waited",
        "contract of `KvLock`",
    ).about(CLIENT).judging(&"acquire");
    RELEASES_ITS_OWN =
        safety("`release` has no effect if the lock has already been lost", "contract of `release`")
            .about(CLIENT).judging(&"release");
    RELEASE_RETURNS =
        liveness("`release` returns after a few store operations", "contract of `release`").about(CLIENT);
    LOCK_IS_TAKEN = liveness(
        "a waiting client acquires the lock once it is free or its holder's lease has expired",
        "contract of `acquire`",
    ).about(CLIENT);
    UPDATES_STAY = safety("no update to the protected resource is lost", "").about(CLIENT);
    RENEWED_SPARINGLY = performance(
        "a holder renews its lease only a few times per lease period, even after many acquisitions",
        "",
    ).owned_by(&["3e::renews"]).about(CLIENT);
    HERD_STAYS_CALM = performance("releasing a lock does not cause a thundering herd", "")
        .owned_by(&["3e::herd"]).about(CLIENT);
}
