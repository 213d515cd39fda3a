//! The usual causes of failures in lab 2.

use super::cause::Cause;

pub(super) const CAUSES: &[Cause] = causes! {
    "2a" {
        ONE_VOTE, VOTE_STAYS_SAVED: "`voted_for` is not set, is not checked, or is cleared without a term change";
        ONE_LEADER, MAJORITY_OF_VOTES, VOTE_COUNTS_IN_ITS_TERM:
            "votes from a previous term are counted, the quorum size is wrong, or a thread read the term too late";
        ONE_LEADER: "votes are miscounted, or `get_state` releases the lock between reading the term and the role";
        ONLY_CANDIDATES_ASK:
            "the request is built after the lock was released, or a candidate does not record its own vote";
        CANDIDATES_HEARD:
            "the server follows the rule at the end of section 6 of the paper, which is only for clusters with membership changes";
        LEADER_ELECTED: "`voted_for` is not cleared in a new term, or the election timeouts are nearly identical";
        LEADER_ELECTED, STANDS_WITHOUT_LEADER:
            "the timer thread was never spawned or has exited, or something keeps resetting the timer";
        TIMEOUTS_ARE_RANDOM:
            "starting an election does not reset the timer, or the timeout is not drawn again for each election";
        REPLY_KEEPS_TIMER:
            "a candidate resets its timer on every reply, or draws a new timeout in each turn of its event loop";
        CANDIDATE_STAYS: "a handler changes the role before it has checked the request's term";
        TIMEOUT_DOES_NOT_GROW:
            "the timeout depends on the term, or a backoff is not reset when the server follows a leader";
        SINGLE_SERVER_WINS:
            "votes are counted only when a reply arrives, but a single server gets no replies"
            | "the election timer is not running";
        NO_NEEDLESS_ELECTION:
            "heartbeats are not sent, are too infrequent for your election timeout, or do not reset the timer"
            | "the leader does not reset its own timer";
        WAITS_AFTER_STEPPING_DOWN:
            "the election deadline expires while the server leads, and is not reset when it steps down";
        FEW_MESSAGES:
            "the heartbeat interval is too short"
            | "several threads send heartbeats"
            | "the leader makes up for heartbeats that it missed while paused";
        NO_POLLING: "a busy loop, often the leader's timer thread spinning on an expired deadline";
        LEADER_STEPS_DOWN, LEADER_STEPS_DOWN_AT_ONCE, LATER_TERM_IN_REPLY_ADOPTED:
            "the term in a *reply* is ignored";
        GET_STATE_RETURNS, REQUEST_ANSWERED [Blocked]:
            "a lock is held across an RPC or a sleep, or the thread that owns the state makes an RPC; the report shows where each thread is blocked";
        CLUSTER_GOES_ON [Blocked]:
            "a thread acquires the same lock twice, or two threads acquire two locks in opposite orders; the report gives the source lines";
        NO_PANIC: "your code panicked at the given line";
    }
    "2b" {
        CONSISTENCY_CHECK:
            "heartbeats skip the consistency check, or the check does not handle a log that is too short";
        NO_ENTRY_OF_LATER_TERM: "a thread from an earlier term checks that its server is leader, but not that the term is the same";
        LOG_MATCHING:
            "an entry is at the wrong index, or it was overwritten without truncating the entries after it";
        ONLY_CONFLICTS_GO, ACKNOWLEDGED_MATCHES:
            "the follower truncates its log without a conflict, or at the wrong index"
            | "`append_entries` releases the lock between checking the term and changing the log";
        UP_TO_DATE_VOTE: "logs are not compared, or are compared only by length";
        LEADER_COMPLETENESS, COMMITTED_STAYS:
            "logs are compared wrongly in elections"
            | "a stale request made a voter truncate the entry";
        FIGURE_8, COMMITTED_IN_LEADERS_TERM:
            "Figure 8: an entry from a previous term was committed by counting replicas";
        COMMITTED_BY_MAJORITY, COMMITTED_ONCE_STORED, COMMITTED_IN_LEADERS_TERM:
            "a reply was taken to acknowledge the leader's current log"
            | "a reply from a previous term was counted"
            | "the leader counted itself twice"
            | "exactly half was treated as a majority";
        STATE_MACHINE_SAFETY, FOLLOWER_COMMITS_LEADERS_ENTRIES:
            "a follower commits its whole log, not just the prefix known to match the leader's";
        APPLIED_IN_ORDER: "two threads send to the service, or `last_applied` is updated too late";
        COMMITTED_IS_APPLIED_ALONE:
            "the apply thread misses a notification that is sent before it starts waiting";
        START_TELLS_PLACE: "`start` releases the lock between computing the index and appending";
        ONLY_LEADER_STARTS, ONE_LEADER: "`start` releases the lock between checking the role and appending";
        INDEXES_COUNT_COMMANDS: "indexes start at 0, or a new leader appends a no-op";
        COMMAND_APPLIED_EVERYWHERE:
            "check which servers applied it: if none did, replicas are miscounted; if all but one did, that server's log is never repaired";
        SINGLE_SERVER_COMMITS: "the leader advances its commit index only when a reply arrives";
        SINGLE_SERVER_WINS: "votes are counted only when a reply arrives; fix `2a::single_server` first";
        REFUSAL_KEEPS_TIMER:
            "the election timer is reset when a vote is denied, or whenever a higher term is adopted";
        CALLS_KEEP_TIMER: "a `select!` loop creates its timeout anew in each turn, so every event restarts it";
        GET_STATE_RETURNS, START_RETURNS, REQUEST_ANSWERED [Blocked]:
            "a lock is held while sending to the service, or across an RPC";
        FEW_MESSAGES, SENT_ABOUT_ONCE:
            "the heartbeat interval is too short"
            | "`next_index` never advances, so every request resends the whole log";
        FEW_MESSAGES:
            "several threads send the same requests, or the leader makes up for heartbeats that it missed while paused";
        CALLS_DO_NOT_WAIT: "`start` waits for the commit, or a lock is held across a sleep or an RPC";
        HEARTBEATS_GO_ON:
            "a follower's heartbeats wait for the previous call to return"
            | "heartbeats stop after a call has failed";
        EACH_COMMITTED_SOON: "after a reply, the leader does not check for commands that arrived in the meantime";
        COMMITTED_SOON: "the leader sends a new entry, or the rest of a burst, only with the next heartbeat";
        LEADER_COMMIT_NEVER_FALLS: "a request that ends early lowers `commit_index`, or a new leader resets it";
        IDLE_CATCH_UP: "the leader does not backtrack when a heartbeat is rejected";
        IDLE_TRAFFIC, COMMANDS_REACH_FOLLOWER: "a late reply has lowered `next_index`, and a success does not raise it again";
        NO_POLLING: "a loop busy-waits, or sleeps until a past deadline; use a condition variable";
        NO_PANIC [IndexPanic]: "the leader backtracked below index 1, or indexed past the end of a log";
    }
    "2c" {
        SAVED_BEFORE_ANSWER: "the vote is persisted too late or not at all";
        ONE_VOTE, VOTE_SAVED_WITH_TERM: "the vote is changed and saved before the new term; save both together";
        TERM_NEVER_FALLS:
            "a lower term is assigned to `current_term`, or an older state was saved after a newer one";
        CONFLICT_REPLACED, CONSISTENCY_CHECK:
            "some path replies with success without comparing the entries, or the log is saved only when it grows";
        ONE_VOTE: "the vote is not persisted" | "`make` does not call `load`";
        SAVED_BEFORE_LEADING: "a candidate becomes leader before persisting its new term";
        SAVED_BEFORE_ANSWER: "entries are persisted after the reply, or only when the term changes";
        STORED_IS_KEPT: "a stale request truncated the log (2B), or an older state was saved after a newer one";
        SAVED_BEFORE_ANSWER: "some code path modifies the log without persisting it";
        TERM_NEVER_FALLS: "the term is persisted only when something else changes";
        APPLIED_IN_ORDER:
            "after a restart, entries are treated as applied even though the new service never received them";
        BEGINS_AS_FOLLOWER: "the role was restored after the restart";
        SENT_UNTIL_STORED: "a restarted leader does not replicate the entries it persisted before the crash";
        FIGURE_8, COMMITTED_IN_LEADERS_TERM: "the Figure 8 bug, which crashes make more likely; go back to 2B";
        COMMAND_APPLIED_EVERYWHERE: "often the leader backtracks too slowly (2B) for logs that diverge this much";
        SAVES_FOR_CHANGES: "a thread saves every time it wakes up";
        SAVES_FOR_CHANGES: "the server saves after every event, or saves each entry of a message separately";
    }
    "2d" {
        LOG_IS_CUT: "followers do not compact their logs, or do not persist the compacted log";
        HINT_AFTER_COMPACTION: "the conflict hint has a position in the compacted log instead of an index";
        LOG_IS_CUT:
            "the server ignores its service's snapshots, for example after a restart or after installing one";
        HEARTBEATS_DURING_SNAPSHOT: "the leader sends no heartbeats while a snapshot is in flight";
        HEARTBEATS_BESIDE_SNAPSHOT: "the loop over the followers uses `break` or `return` where it should `continue`";
        NO_HOLE, SNAPSHOT_SAVED_WITH_INDEX: "the state and the snapshot are saved separately, or were captured at different times";
        NO_HOLE: "a save overwrote the snapshot with empty bytes, or `snapshot` calls `save`";
        SNAPSHOT_TERM:
            "the current term was used instead of the term of entry 10; look the term up before you compact";
        STORED_IS_KEPT, SUFFIX_STAYS:
            "installing a snapshot discarded acknowledged entries, or shifted entries to different indexes";
        SERVICE_NEVER_GOES_BACK:
            "a snapshot that is behind the service is not ignored, or two threads send to the service";
        SNAPSHOT_OF_SERVICE: "the snapshot was not reloaded from disk after a restart";
        SNAPSHOT_DELIVERED_AT_ONCE:
            "`install_snapshot` does not advance `commit_index`, or does not wake the applier";
        CONFLICT_REPLACED:
            "a request that starts inside the snapshot is acknowledged without comparing the entries after it";
        APPLIED_IN_ORDER:
            "`last_applied` was not advanced to the snapshot's last index after a restart or an installation";
        OLD_LEADER_KEEPS_TIMER: "`install_snapshot` resets the election timer before it checks the term";
        SNAPSHOT_SENT:
            "`next_index` never backtracks into the snapshot, so the follower keeps receiving entries that it cannot match";
        COVERED_MATCHES:
            "the follower rejects AppendEntries whose `prev_log_index` is inside its snapshot"
            | "the leader gets stuck on such a rejection";
        COMMAND_APPLIED_EVERYWHERE:
            "often a follower never catches up"
            | "the log's length is used as its last index";
        SNAPSHOT_WRITTEN_ONCE: "every save rewrites the snapshot; use `save`, which keeps the existing one";
        SNAPSHOT_DOES_NOT_WAIT: "`snapshot` waits for a reply or a timer, or for a lock whose holder does";
        GET_STATE_RETURNS, REQUEST_ANSWERED [Blocked]:
            "the lock is held while sending to the service, which is calling `snapshot`";
        NO_PANIC [IndexPanic]: "a log index was used as a vector offset, or subtracting the snapshot's index underflowed";
    }
    "2e" {
        READ_COVERS_WRITES:
            "the server is a deposed leader, a new leader, or not a leader at all"
            | "`read_index` returned `last_applied`";
        READ_NEEDS_OWN_TERM:
            "the check from task 2 is missing, or a single server skips it"
            | "the check tests the last log entry instead of the last committed entry"
            | "a flag for the check survives an election";
        READ_NEEDS_MAJORITY: "the leader skips the quorum check, or counts itself twice";
        READ_NEEDS_MAJORITY:
            "stale replies are counted, or a read piggybacks on a request that is already in flight";
        READ_IS_CONFIRMED:
            "only replies to requests that carry entries are counted"
            | "the read holds the lock while it waits, so no reply can be processed"
            | "the quorum is checked only after a reply, and a single server gets none";
        READ_LETS_GO: "the wait has no timeout, or the thread does not recheck the term when it wakes up";
        READ_ASKS_AT_ONCE: "the read waits for the next periodic heartbeat";
        EACH_READ_SOON:
            "after a reply, the leader does not check for reads that started in the meantime"
            | "a reordered reply moves a follower's acknowledged round back";
        READS_SHARE_MESSAGES: "reads are not batched: each sends its own heartbeats";
    }
    "2f" {
        LATEST_CONFIGURATION:
            "the server waits for the commit"
            | "a cached configuration was not updated after a truncation, a snapshot or a restart"
            | "the snapshot was loaded with `Persister::snapshot`"
            | "a snapshot without a configuration is taken to mean no change";
        VOTES_IGNORE_CONFIGURATION: "`request_vote` consults the configuration";
        MAJORITY_OF_VOTERS:
            "votes from servers that are not voters are counted, or the majority is that of an older configuration";
        VOTERS_SUFFICE:
            "the majority is still computed from `peers.len()`, or the commit index is not advanced after the change is appended";
        ONLY_VOTERS_START_ELECTIONS: "the election timer does not check that this server is a voter";
        STANDS_WITHOUT_LEADER:
            "the election timer ends, or is never started, on a server that is not a voter";
        SAVED_BEFORE_ANSWER, COMMITTED_BY_MAJORITY:
            "`change_configuration` does not persist its entry";
        OWN_REMOVAL:
            "the leader replicates to a server until its removal is committed"
            | "a promoted learner is still recorded as the learner";
        LEARNER_WAITS:
            "the learner is recorded before the checks of task 4, or is not cleared in a new term";
        PREVIOUS_CHANGE_COMMITTED:
            "a check from task 4 is missing, or it looks at the last entry instead of the last committed one";
        CHANGE_NEEDS_OWN_TERM: "the leader does not wait for a commit in its own term";
        LEARNER_CATCHES_UP:
            "a server that has never replied counts as caught up, because the log is short"
            | "the progress of another learner or an earlier term is reused";
        REFUSED_CHANGE_IS_DROPPED:
            "the leader promotes the learner when a reply arrives, instead of waiting for the next call";
        CHANGE_IS_ACCEPTED:
            "the leader replicates only to voters, or checks that the learner has caught up before it records it";
        NON_VOTER_BLOCKS_NO_ELECTION:
            "the learner is recorded before the checks of task 4, or outlives its promotion or its term"
            | "a server holds its own uncommitted removal, and starts no election";
        LEADER_ELECTED:
            "the server with the longest log holds its own uncommitted removal, and starts no election"
            | "a server denies its vote because of its configuration"
            | "a server is still sticky after its leader is gone";
        MAJORITY_OF_VOTERS: "a leader that has removed itself still counts itself in `read_index`";
        CHANGE_IS_ACCEPTED:
            "the learner must match the whole log"
            | "an abandoned learner or an overwritten change still blocks the leader"
            | "the own-term check fails on a compacted entry";
        MEMBERSHIP_CALLS_DO_NOT_WAIT:
            "`change_configuration` waits for the learner or for the commit"
            | "a lock is held across a sleep or an RPC";
        LEADER_STICKINESS:
            "stickiness is missing on the leader or on a follower, or the term is adopted before the check";
        STICKINESS_EXPIRES:
            "a leader stays sticky without a majority, or a stale request or the server's own election renews stickiness";
        CANDIDATES_HEARD: "in an earlier stage: a server that `make` has created is sticky";
        SNAPSHOT_HAS_CONFIGURATION, SNAPSHOT_OMITS_LATER_CHANGES:
            "the latest configuration was attached, or the lookup ignores the previous snapshot or runs after the entries are discarded";
        SNAPSHOT_HAS_CONFIGURATION:
            "`send_snapshot` still reads the snapshot with `Persister::snapshot`";
        SNAPSHOT_OF_SERVICE: "the snapshot is delivered to the service without `Configuration::detach`";
    }
};
