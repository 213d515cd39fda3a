//! The usual causes of failures in lab 4.

use super::cause::Cause;

pub(super) const CAUSES: &[Cause] = causes! {
    "4a" {
        DIVIDED_EVENLY: "all leftover shards go to one group";
        FEWEST_MOVES: "`divide` ignores the previous owners, or gives the extra shards to the wrong groups";
        SAME_DIVISION: "the result depends on a hash table's iteration order";
        ANSWERS_FOR_ITS_OWN: "replies are matched by index instead of by tag, or tags repeat after a restart";
        HANDLER_LETS_GO: "`apply_all` blocks while it sends a reply to a handler that has timed out";
        REFUSES_AT_ONCE: "`submit` waits for a reply although `start` has failed";
        EACH_REQUEST_ANSWERED_SOON:
            "a handler misses its wake-up and waits for its timeout"
            | "a request stays in a queue until the next one arrives";
        ONE_OWNER: "a new group serves shards before they are installed";
        EXECUTED_ONCE, READS_WHAT_WAS_WRITTEN, WRITES_STAY:
            "only appends are deduplicated, but a late duplicate of a put overwrites later writes";
        REFUSAL_HAS_NO_EFFECT: "a rejected write is recorded in the session";
        OLD_NUMBER_IGNORED, WRITES_STAY: "an Install with an equal configuration number resets the shard";
        FIRST_LINE_COUNTS: "a later line overrides the first line with the same configuration number";
        REPEATED_WITH_ITS_NUMBER, OWN_NUMBER:
            "the client retries with a new sequence number, or reuses one for a new write";
        OPERATION_NEEDS_ANSWER: "the client treats `NotHere` as a result";
        CLIENT_FINDS_GROUP: "the client keeps sending to a group that rejects the request or has been shut down";
        CLIENT_FINDS_GROUP:
            "the client ignores a configuration until it is done, or one blocked shard blocks the whole group";
        LIST_READ_SELDOM: "the client does not cache the configuration";
        CLIENT_FINDS_GROUP, OWNER_SERVES:
            "a handler replies `NotHere` from memory, so a restarted group logs nothing and never reapplies its log"
            | "the client keeps asking an isolated former leader";
    }
    "4b" {
        ONE_OWNER: "a frozen shard is still served, or a stale Install has resurrected the shard";
        ONE_OWNER: "Freeze does not go through the log";
        CONTENT_KEPT: "the first Freeze moves the data out of the shard, so the second has nothing to return";
        OWNER_SERVES:
            "the shard is installed as frozen, a stale Freeze freezes it, or one frozen shard blocks the whole group";
        CONTENT_IS_WHOLE:
            "the status is checked, or the shard data encoded, in the handler instead of the state machine";
        READS_WHAT_WAS_WRITTEN, WRITES_STAY:
            "the shard data is missing a write, or a frozen shard is still served; fix the checkpoints first";
        SESSIONS_MOVE, EXECUTED_ONCE: "the shard data does not include the sessions";
        CONTENT_IS_WHOLE:
            "the encoding of the shard data mishandles an empty string, a large value or a special character";
        SESSIONS_MOVE: "a shard without values migrates as empty data, which loses its sessions";
        OTHER_SHARDS_STAY: "the installed sessions overwrite those of other shards";
        OTHER_SHARDS_STAY: "Delete also removes the keys of other shards";
        OLD_NUMBER_IGNORED: "Install ignores the shard's configuration number, or Delete resets it";
        OLD_NUMBER_IGNORED, MISMATCHED_STEP_IGNORED:
            "Delete ignores the shard's configuration number or status; if `4b::frozen_again_same_content` also fails, fix that first";
        MISMATCHED_STEP_IGNORED: "Freeze checks only the status, or only the configuration number";
        CONTENT_KEPT: "the first Freeze, or a stale Delete from an earlier migration, discarded the shard data";
        INSTALL_BEFORE_DELETE: "Delete is sent before Install is acknowledged";
        LIST_DECIDES:
            "the controller also migrates shards that keep their owner, or `change` still installs all shards, as in 4A";
        LIST_DECIDES: "a step is sent to the wrong group, or `change` reads the previous owner from the wrong line";
        OLD_COPY_DELETED, DONE_COMES_LAST: "a step is missing, or is not retried";
        RETURNS_WHEN_DONE: "`change` does not wait for its migrations to finish";
        MOVED_SOON: "the controller sleeps between steps, or the client sleeps too long after `NotHere`";
        CLIENTS_DELAY_NOBODY: "a handler does not wake up as soon as its own request has been applied";
    }
    "4c" {
        ONE_CHANGE_AT_A_TIME: "`change` builds on a configuration that it has not finished";
        DONE_COMES_LAST: "`done` is appended before the migrations have finished";
        RETURNS_WHEN_DONE:
            "`change` sees that the latest configuration has the requested groups, and returns without finishing it";
        NO_INSTALL_WITHOUT_DATA: "the controller sends Install after Freeze returned `None`";
        LIST_DECIDES: "the controller acts on its own line without checking that it won";
        FIRST_LINE_COUNTS: "a controller whose line lost returns instead of retrying";
        CHANGE_IS_BALANCED: "the controller retries with its old assignment under a new configuration number";
        CONTROLLER_RETURNS: "the retry loop never checks whether the configuration is done";
        CONTROLLER_RETURNS:
            "the controller uses the last `done` instead of the highest, or checks only for an equal configuration number";
        CONTROLLER_RETURNS:
            "`change` starts over although its own configuration is done, because a newer one has other groups";
        SNAPSHOT_AT_LIMIT: "`apply_all` does not call `make_snapshot_if_due`";
        SNAPSHOT_AT_LIMIT: "only the leader takes snapshots, or only a server with a waiting handler";
        SNAPSHOT_AT_LIMIT:
            "`apply_all` checks the log size only after a request that changed the state, or does not count the entries from before a restart";
        SNAPSHOT_FREES_LOG: "the snapshot is taken at an old index, so the log stays above the limit";
        ONE_SNAPSHOT_AT_A_TIME:
            "snapshots are taken in the background, and each entry starts another, because `log_bytes()` falls only once the first is saved";
        SHARDS_IN_SNAPSHOT: "the snapshot and its index are not read together, so a write is lost or applied twice";
        SHARDS_IN_SNAPSHOT: "an installed snapshot is merged into the state instead of replacing it";
        SHARDS_IN_SNAPSHOT: "the snapshot omits each shard's status";
        SHARDS_IN_SNAPSHOT: "the snapshot omits the configuration numbers of deleted shards";
        STATE_SURVIVES: "part of a shard's state is missing from its data or from the snapshot, or an older copy is kept";
        CONTENT_DROPPED: "Delete marks the shard as absent, but keeps its data";
        HISTORY_DROPPED: "the state machine keeps old requests, their tags or their replies";
    }
    "4d" {
        VOTE_IS_EVALUATED:
            "an operation does not see the writes before it, or the shards of a group share one table of attempts";
        KEYS_ARE_LOCKED:
            "keys that are only read are not locked, or an `Expect` is evaluated before the locks are checked";
        KEYS_ARE_LOCKED: "locks are compared by client instead of by the whole ID";
        SAME_VOTE: "an attempt conflicts with its own locks, or Prepare changes the stored values";
        KEYS_ARE_LOCKED: "`execute` ignores locks";
        ONLY_KEYS_ARE_LOCKED: "the whole shard is locked, or a No or Locked vote leaves locks behind";
        RESOLVE_UNLOCKS: "Resolve does not release every key of the attempt";
        WRITES_AT_COMMIT: "a duplicate applies the writes again";
        LATE_PREPARE_IS_STALE: "Resolve records the attempt number only if the attempt is prepared";
        LATE_PREPARE_IS_STALE: "a late Resolve lowers the recorded attempt number";
        ALL_VOTE_YES: "the coordinator commits after a timeout, or ignores a vote";
        NEW_ATTEMPT_NUMBER: "a retry reuses the attempt number";
        ATTEMPT_IS_RESOLVED: "Resolve is sent only once, or only to the shards that voted Yes";
        NO_DEADLOCK: "after a Locked vote, the coordinator repeats the Prepare instead of aborting";
        TRANSACTION_RETURNS: "an attempt was never resolved, or a late Prepare locked its keys again";
        TRANSACTION_RETURNS_SOON: "the coordinator pauses between requests, or before its first attempt";
        STRICTLY_SERIALIZABLE: "keys that are only read are not locked";
        STRICTLY_SERIALIZABLE: "a get ignores a lock, or a commit misses a participant";
        STRICTLY_SERIALIZABLE: "locks are released before Resolve";
        STRICTLY_SERIALIZABLE: "writes take effect at Prepare";
        STRICTLY_SERIALIZABLE: "the values are returned in the order of the shards, not of the gets";
        STRICTLY_SERIALIZABLE:
            "a committed attempt is prepared again, or the transaction is retried after a commit";
    }
    "4e" {
        FIRST_PROPOSAL_WINS: "`decide` requires a Prepare, or does not keep a separate decision for each client";
        FIRST_PROPOSAL_WINS:
            "a later proposal overwrites the decision, an Abort is not recorded, or Decide bypasses the log";
        FIRST_PROPOSAL_WINS: "`resolve`, a timer or another client's Decide removes the decision";
        FIRST_PROPOSAL_WINS: "the decision is stored without its attempt number";
        FIRST_PROPOSAL_WINS: "a lower attempt number replaces a higher one";
        FIRST_PROPOSAL_WINS: "the primary shard has overwritten or forgotten a decision";
        DECIDED_BEFORE_RESOLVED:
            "a coordinator skips Decide or stops waiting for its reply, or a recovery aborts without asking";
        DECIDED_BEFORE_RESOLVED: "a client resolves with its own proposal instead of the reply";
        TRANSACTION_RESULT: "`transact` returns the values of an attempt that a recovery has aborted";
        RESOLVED_BEFORE_NEXT:
            "the coordinator gives up on a Resolve, or starts its next attempt without waiting for it";
        TRANSACTION_RETURNS:
            "the client never recovers, restarts its timer on every retry, or recovers an attempt on only one shard";
        RECOVERY_WAITS:
            "the client recovers immediately, or uses one timer for all holders; the test allows half of `LOCK_TIMEOUT`";
        TIMER_PER_HOLDER, WORK_IS_BOUNDED: "the client remembers only the last holder, so other attempts keep resetting its timer";
        LOCK_HOLDER_IS_NAMED: "`lock_holder` overlooks keys that are only read, or looks in the wrong shard";
    }
    "4f" {
        ONE_OWNER: "a request checks only that the shard's data is present, or a Resolve skips the check";
        ONE_OWNER: "a request is executed for an absent shard";
        TRANSACTIONS_MOVE:
            "the shard data omits the prepared attempts or some of their locks, or is empty if the shard has no values";
        TRANSACTIONS_MOVE: "the shard data omits the decisions";
        TRANSACTIONS_MOVE: "the shard data omits the resolved attempt numbers";
        STATE_SURVIVES: "the shard data or the snapshot omits some locks, decisions or resolved attempt numbers";
        TRANSACTIONS_IN_SNAPSHOT: "some of the transaction state is outside the state machine, or is not encoded";
        FIRST_PROPOSAL_WINS: "a frozen shard recorded a decision, or a migration or restart lost one";
        RESOLVED_BEFORE_NEXT, ATTEMPT_IS_RESOLVED: "the coordinator treats `NotHere` as an acknowledgement";
        TRANSACTION_RETURNS: "a retry loop rereads the configuration log only after `NotHere`, or never";
        RESOLVED_DROPPED: "the shard keeps the ID of every resolved attempt, or the attempt itself";
    }
};
