//! The rules of transactions, in stages 4D to 4F.

use labtrace::Symptom;

use super::{CLIENT, END_TO_END, Rule, SERVICE, contract, liveness, performance, safety};

// Histories.
pub const STRICTLY_SERIALIZABLE: Rule = safety(
    "each transaction takes effect once, at a single instant during its call",
    "contract of `transact`",
)
.about(END_TO_END);
pub const TRANSACTION_RESULT: Rule = safety(
    "`transact` returns the values of a committed attempt's gets, or a failed `Expect`",
    "contract of `transact`",
)
.about(CLIENT);
pub const TRANSACTION_RETURNS: Rule =
    liveness("locks are released, so every call returns", "handouts 4D, 4E").about(END_TO_END);
pub const TRANSACTION_RETURNS_SOON: Rule = performance(
    "a transaction without conflicts takes only a few log entries' time",
    "median over all seeds",
)
.owned_by(&["4d::speed"])
.about(END_TO_END)
.shows_as(Symptom::Latency);

// Participants.
pub const VOTE_IS_EVALUATED: Rule =
    safety("a vote is the result of the shard's operations, evaluated in order", "contract of `prepare`")
        .about(SERVICE);
pub const KEYS_ARE_LOCKED: Rule =
    safety("a Yes vote locks every key of the attempt until it is resolved", "contract of `prepare`")
        .about(SERVICE);
pub const ONLY_KEYS_ARE_LOCKED: Rule =
    performance("only the keys of a Yes vote are locked", "contract of `Vote`")
        .owned_by(&["4d::other_keys_stay_free"])
        .about(SERVICE);
pub const SAME_VOTE: Rule = contract("a duplicate Prepare gets the same Yes vote", "contract of `prepare`")
    .owned_by(&["4d::duplicate_prepare"])
    .about(SERVICE);
pub const WRITES_AT_COMMIT: Rule =
    safety("an attempt's writes take effect once, and only if it commits", "contract of `resolve`")
        .about(SERVICE);
pub const RESOLVE_UNLOCKS: Rule =
    liveness("Resolve releases the locks of its attempt", "contract of `resolve`").by_action().about(SERVICE);
pub const LATE_PREPARE_IS_STALE: Rule =
    liveness("a Prepare that arrives after its Resolve locks nothing", "contract of `resolve`")
        .by_action()
        .about(SERVICE);
pub const FIRST_PROPOSAL_WINS: Rule =
    safety("the first proposal that the primary shard records is the decision", "contract of `decide`")
        .about(SERVICE);
pub const LOCK_HOLDER_IS_NAMED: Rule =
    liveness("a group names the attempt that has locked a key", "contract of `lock_holder`")
        .by_action()
        .about(SERVICE);
pub const TRANSACTIONS_MOVE: Rule =
    safety("prepared attempts, resolved attempt numbers and decisions move with their shard", "handout 4F")
        .about(SERVICE);
pub const TRANSACTIONS_IN_SNAPSHOT: Rule =
    safety("a snapshot contains prepared attempts, resolved attempt numbers and decisions", "handout 4F")
        .about(SERVICE);

// Coordinators.
pub const ALL_VOTE_YES: Rule =
    safety("an attempt commits only if every participant voted Yes", "handout 4D").about(CLIENT);
pub const NEW_ATTEMPT_NUMBER: Rule =
    liveness("each attempt has a higher number than the last", "contract of `TransactionId`")
        .by_action()
        .about(CLIENT);
pub const ATTEMPT_IS_RESOLVED: Rule =
    liveness("a coordinator resolves an attempt on every shard that it asked to prepare", "handout 4D")
        .about(CLIENT);
pub const NO_DEADLOCK: Rule =
    liveness("coordinators never wait for each other's locks in a cycle", "handout 4D").about(CLIENT);
pub const DECIDED_BEFORE_RESOLVED: Rule =
    safety("Resolve carries the decision that the primary shard has recorded", "handout 4E").about(CLIENT);
pub const RESOLVED_BEFORE_NEXT: Rule =
    safety("a coordinator resolves a committed attempt everywhere before it starts the next", "handout 4E")
        .about(CLIENT);
pub const RECOVERY_WAITS: Rule =
    performance("a client recovers an attempt only after `LOCK_TIMEOUT`", "contract of `LOCK_TIMEOUT`")
        .owned_by(&["4e::waits_before_recovery"])
        .about(CLIENT);
