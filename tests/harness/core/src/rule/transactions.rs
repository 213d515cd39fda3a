//! The rules of transactions, in stages 4D to 4F.

use labtrace::analysis::Symptom;

use super::{CLIENT, END_TO_END, Rule, SERVICE, contract, liveness, performance, safety};

rules! {
    // Histories.
    STRICTLY_SERIALIZABLE = safety(
        "each transaction takes effect once, at a single instant during its call",
        "contract of `transact`",
    ).about(END_TO_END);
    TRANSACTION_RESULT = safety(
        "`transact` returns the values of a committed attempt's gets, or a failed `Expect`",
        "contract of `transact`",
    ).about(CLIENT).judging(&"transact");
    TRANSACTION_RETURNS =
        liveness("locks are released, so every call returns", "handouts 4D, 4E").about(END_TO_END);
    TRANSACTION_RETURNS_SOON = performance(
        "a transaction without conflicts takes only a few log entries' time",
        "median over all seeds",
    ).owned_by(&["4d::speed"]).about(END_TO_END).shows_as(Symptom::Latency);

    // Participants.
    VOTE_IS_EVALUATED =
        safety("a vote is the result of the shard's operations, evaluated in order", "contract of `prepare`")
            .about(SERVICE);
    KEYS_ARE_LOCKED =
        safety("a Yes vote locks every key of the attempt until it is resolved", "contract of `prepare`")
            .about(SERVICE);
    ONLY_KEYS_ARE_LOCKED = performance("only the keys of a Yes vote are locked", "contract of `Vote`")
        .owned_by(&["4d::other_keys_stay_free"]).by_action().about(SERVICE);
    SAME_VOTE = contract("a duplicate Prepare gets the same Yes vote", "contract of `prepare`")
        .owned_by(&["4d::duplicate_prepare"]).about(SERVICE);
    WRITES_AT_COMMIT =
        safety("an attempt's writes take effect once, and only if it commits", "contract of `resolve`")
            .about(SERVICE);
    RESOLVE_UNLOCKS = liveness("Resolve releases the locks of its attempt", "contract of `resolve`")
        .by_action().about(SERVICE);
    LATE_PREPARE_IS_STALE =
        liveness("a Prepare that arrives after its Resolve locks nothing", "contract of `resolve`")
            .by_action().about(SERVICE);
    FIRST_PROPOSAL_WINS =
        safety("the first proposal that the primary shard records is the decision", "contract of `decide`")
            .about(SERVICE);
    LOCK_HOLDER_IS_NAMED =
        liveness("a group names the attempt that has locked a key", "contract of `lock_holder`")
            .by_action().about(SERVICE);
    TRANSACTIONS_MOVE = safety(
        "prepared attempts, resolved attempt numbers and decisions move with their shard",
        "handout 4F",
    ).about(SERVICE);
    TRANSACTIONS_IN_SNAPSHOT =
        safety("a snapshot contains prepared attempts, resolved attempt numbers and decisions", "handout 4F")
            .about(SERVICE);
    ATTEMPTS_DROPPED = performance("a group discards the prepared attempts of a deleted shard", "handout 4F")
        .owned_by(&["4f::restart_keeps_transactions"]).about(SERVICE);
    RESOLVED_DROPPED = performance("of a client's resolved attempts, a shard keeps only the highest number", "handout 4F")
        .owned_by(&["4f::snapshot_replaces_state"]).about(SERVICE);

    // Coordinators.
    ALL_VOTE_YES =
        safety("an attempt commits only if every participant voted Yes", "handout 4D").about(CLIENT);
    NEW_ATTEMPT_NUMBER =
        liveness("each attempt has a higher number than the last", "contract of `TransactionId`")
            .by_action().about(CLIENT);
    ATTEMPT_IS_RESOLVED =
        liveness("a coordinator resolves an attempt on every shard that it asked to prepare", "handout 4D")
            .about(CLIENT).judging(&"transact");
    NO_DEADLOCK =
        liveness("coordinators never wait for each other's locks in a cycle", "handout 4D").about(CLIENT);
    DECIDED_BEFORE_RESOLVED =
        safety("Resolve carries the decision that the primary shard has recorded", "handout 4E")
            .about(CLIENT);
    RESOLVED_BEFORE_NEXT = safety(
        "a coordinator resolves a committed attempt everywhere before it starts the next",
        "handout 4E",
    ).about(CLIENT);
    RECOVERY_WAITS =
        performance("a client recovers an attempt only after `LOCK_TIMEOUT`", "contract of `LOCK_TIMEOUT`")
            .owned_by(&["4e::waits_before_recovery"]).by_action().about(CLIENT);
    TIMER_PER_HOLDER = performance("a holder's timer keeps running while other attempts block the call", "handout 4E")
        .owned_by(&["4e::waits_before_recovery"]).about(CLIENT).shows_as(Symptom::Timeout);
}
