//! The rules of lab 2.

use labtrace::analysis::{Input, Symptom};

use super::{
    COMMITS, DELIVERY, ELECTIONS, FOLLOWING, Kind, LOGS, PROGRESS, REPLICATION, RESTRICTION, Rule, SAVES,
    SNAPSHOTS, TERMS, TIMERS, VOTING, contract, liveness, performance, safety,
};

rules! {
    // Terms.
    FIRST_TERM = contract("the first election starts term 1", "Raft 5.1")
        .owned_by(&["2a::initial_election"]).about(TERMS);
    TERM_NEVER_FALLS = safety("a server's term never decreases", "Raft 5.1").about(TERMS);
    OLD_TERM_REJECTED = safety("a server rejects requests with a stale term", "Raft 5.1").about(TERMS);
    REPLY_CARRIES_TERM = contract("a reply carries the server's current term", "Raft 5.1, Figure 2")
        .owned_by(&["2a::old_leader_rejected"]).about(TERMS);
    VOTE_REPLY_CARRIES_TERM = contract(
        "a reply to RequestVote carries the server's term after it has adopted the candidate's",
        "Raft 5.1, Figure 2",
    ).owned_by(&["2a::vote_table"]).about(TERMS);
    LATER_TERM_ADOPTED = safety("a server that sees a higher term adopts it", "Raft 5.1").about(TERMS)
        .after(Input::HigherTerm);
    LATER_TERM_FOLLOWED =
        safety("a server that sees a higher term adopts it and becomes a follower", "Raft 5.1").about(TERMS)
            .after(Input::HigherTerm);
    LATER_TERM_IN_REPLY_ADOPTED =
        liveness("a server adopts any higher term that it sees in a request or a reply", "Raft 5.1")
            .about(TERMS).after(Input::HigherTerm);
    LEADER_STEPS_DOWN = liveness("a leader that sees a higher term steps down", "Raft 5.1").about(TERMS)
        .after(Input::HigherTerm);
    LEADER_STEPS_DOWN_AT_ONCE =
        liveness("a leader that sees a higher term steps down immediately", "Raft 5.1").about(TERMS)
            .after(Input::HigherTerm);
    REFUSING_LEADER_STEPS_DOWN =
        liveness("a leader steps down on any higher term, even in a request that it rejects", "Raft 5.1")
            .about(TERMS).after(Input::HigherTerm);
    HIGHER_TERM_REQUEST_HANDLED = contract(
        "a server that adopts the term of a request goes on to handle that request",
        "Raft 5.1, Figure 2",
    ).owned_by(&["2a::old_leader_rejected"]).about(TERMS);
    LEADER_STAYS =
        liveness("a leader steps down only when it sees a higher term", "Raft 5.1, Figure 2").about(TERMS);

    // Votes and leaders.
    ONE_VOTE = safety("a server votes for at most one candidate per term", "Raft 5.2").about(VOTING);
    ONLY_CANDIDATES_ASK =
        contract("a server requests votes only in a term in which it votes for itself", "Raft 5.2")
            .owned_by(&["2a::stalled_elections"]).about(VOTING);
    VOTES_FOR_FIRST =
        liveness("in each term, a server votes for the first candidate that requests its vote", "Raft 5.2")
            .about(VOTING).after(Input::VoteRequest);
    UP_TO_DATE_VOTE = safety(
        "a server votes only for a candidate whose log is at least as up to date as its own",
        "Raft 5.4.1",
    ).about(RESTRICTION);
    CANDIDATES_HEARD = liveness(
        "a server handles every vote request, even while it is hearing from its leader",
        "Raft 5.1, 5.2; contract of `request_vote`",
    ).about(VOTING).after(Input::VoteRequest);
    CANDIDATE_NAMES_LAST = safety(
        "RequestVote carries the index and term of the candidate's last entry",
        "Raft 5.4.1, Figure 2",
    ).about(RESTRICTION);
    NEW_TERM_FOR_EACH =
        liveness("a candidate starts each election in a new term", "Raft 5.2").about(ELECTIONS);
    OWN_NAME = safety("a candidate requests votes for itself", "Raft 5.2");
    ASKS_ALL = liveness("a candidate requests a vote from every other server", "Raft 5.2").about(ELECTIONS);
    VOTE_COUNTS_IN_ITS_TERM =
        safety("a vote counts only in the term for which it was requested", "Raft 5.2").about(ELECTIONS);
    VOTES_COME_BY_MESSAGES =
        safety("a candidate counts only votes that it received in messages", "Raft 5.2").about(ELECTIONS);
    MAJORITY_OF_VOTES =
        safety("a leader has won votes from a majority of all servers in its term", "Raft 5.2")
            .about(ELECTIONS);
    MAJORITY_WINS =
        liveness("a candidate with a majority of votes becomes leader", "Raft 5.2").about(ELECTIONS)
            .after(Input::GrantedVote);
    SINGLE_SERVER_WINS =
        liveness("a single server is a majority, so it elects itself", "Raft 5.2").about(ELECTIONS);
    WINNER_SPEAKS = liveness(
        "a candidate with a majority of votes becomes leader and notifies the other servers",
        "Raft 5.2",
    ).about(ELECTIONS).after(Input::GrantedVote);
    WINS_ONCE = performance(
        "a candidate becomes leader only once per term; surplus votes have no effect",
        "Raft 5.2",
    ).owned_by(&["2a::wins_once"]).about(ELECTIONS);
    CANDIDATE_FOLLOWS =
        liveness("a candidate that hears from the leader of its term becomes a follower", "Raft 5.2")
            .about(ELECTIONS).after(Input::Append);
    CANDIDATE_STAYS = performance("a candidate that rejects a stale request still wins with its votes", "Raft 5.2")
        .owned_by(&["2a::leader_stays"]).about(ELECTIONS).shows_as(Symptom::Timeout);
    ONE_LEADER = safety("a term has at most one leader", "Raft 5.2, Election Safety").about(ELECTIONS);
    NO_LEADER_IN_MINORITY =
        safety("no server becomes leader without a majority", "Raft 5.2").about(ELECTIONS);
    LEADER_ELECTED =
        liveness("servers that can reach each other elect a leader", "Raft 5.2").about(ELECTIONS);
    LEADER_ELECTED_SOON = performance("a leader is elected quickly", "median over all seeds")
        .owned_by(&["2a::many_elections"]).about(ELECTIONS);
    LEADERS_TERM_SHARED = liveness("servers that hear from a leader adopt its term", "Raft 5.1").about(TERMS)
        .after(Input::Append);
    LEADER_FOLLOWED = liveness("servers that hear from a leader follow it", "Raft 5.1").about(TERMS)
        .after(Input::Append);
    LEADERSHIP_ENDS = performance("a server stops acting as leader when its term ends", "Raft 5.1, 5.2")
        .owned_by(&["2a::leadership_ends"]).about(TERMS);

    // The election timer and heartbeats.
    STANDS_WITHOUT_LEADER =
        liveness("a server that does not hear from a leader starts an election", "Raft 5.2").about(TIMERS);
    TIMEOUTS_ARE_RANDOM =
        liveness("election timeouts are randomized to avoid repeated split votes", "Raft 5.2").about(TIMERS);
    TIMEOUT_DOES_NOT_GROW =
        performance("a follower's election timeout does not grow with past elections", "Raft 5.2")
            .owned_by(&["2a::leadership_ends"]).about(TIMERS);
    NO_NEEDLESS_ELECTION =
        performance("no server starts an election while the leader is healthy", "Raft 5.2")
            .owned_by(&["2a::quiet_cluster"]).about(TIMERS);
    STABLE_UNDER_LOAD = performance("a burst of commands causes no election", "Raft 5.2")
        .owned_by(&["2b::concurrent_starts"]).about(TIMERS);
    STABLE_WITH_DEAD_PEERS = performance("an unreachable minority causes no election", "Raft 5.2")
        .owned_by(&["2b::dead_peers"]).about(TIMERS);
    WAITS_AFTER_STEPPING_DOWN =
        performance("a leader that steps down gives its successor time before it starts an election", "")
            .of_kind(Kind::Advisory).about(TIMERS);
    HEARTBEAT_HOLDS_OFF =
        liveness("a server that hears from its leader does not start an election", "Raft 5.2").about(TIMERS)
            .after(Input::Append);
    MISMATCH_HOLDS_OFF = liveness(
        "AppendEntries from the current leader resets the election timer, even if the logs do not match",
        "Raft 5.2",
    ).about(TIMERS).after(Input::Append);
    SNAPSHOT_HOLDS_OFF =
        liveness("a snapshot from the current leader resets the election timer", "Raft 5.2, 7").about(TIMERS)
            .after(Input::Snapshot);
    OLD_LEADER_KEEPS_TIMER =
        liveness("a message from a stale leader does not reset the election timer", "Raft 5.2").about(TIMERS)
            .after(Input::Append);
    GRANT_RESETS_TIMER =
        liveness("granting a vote resets the election timer", "Raft 5.2, Figure 2").about(TIMERS)
            .after(Input::VoteRequest);
    REFUSAL_KEEPS_TIMER =
        liveness("denying a vote does not reset the election timer", "Raft 5.2, Figure 2").about(TIMERS)
            .after(Input::VoteRequest);
    CALLS_KEEP_TIMER =
        liveness("neither `get_state` nor a refused `start` resets the election timer", "Raft 5.2, Figure 2")
            .about(TIMERS);
    REPLY_KEEPS_TIMER = contract(
        "a reply that denies a vote does not reset the candidate's election timer",
        "Raft 5.2, Figure 2",
    ).owned_by(&["2a::refused_candidate_adopts"]).about(TIMERS);
    HEARTBEATS_GO_ON =
        performance("a leader keeps sending heartbeats to a follower that has not replied", "Raft 5.2")
            .owned_by(&["2b::dead_peers"]).about(TIMERS).shows_as(Symptom::Timeout);
    HEARTBEATS_FOR_ALL =
        liveness("a leader sends heartbeats to every other server", "Raft 5.2").about(TIMERS);
    FIRST_HEARTBEAT_AT_ONCE =
        performance("a new leader sends heartbeats immediately", "Raft 5.2; median over all seeds")
            .owned_by(&["2a::first_heartbeat"]).about(TIMERS);
    FEW_MESSAGES = performance(
        "a leader sends about ten heartbeats per second, and each new entry once",
        "Raft 5.2, 5.3",
    ).owned_by(&["2b::count"]).about(REPLICATION);

    // Submitting commands.
    ONLY_LEADER_STARTS = safety("only a leader accepts commands", "Raft 5.3").about(LOGS).judging(&"start");
    LEADER_STARTS = liveness("`start` on a leader appends the command to its log", "Raft 5.3").about(LOGS)
        .judging(&"start");
    CALLS_DO_NOT_WAIT = performance(
        "`make`, `start` and `get_state` wait for neither a peer nor a timer",
        "contract of `RaftServer`",
    ).owned_by(&["2b::follower_failure"]).about(LOGS).shows_as(Symptom::Latency);
    START_TELLS_PLACE =
        safety("`start` returns the index and term of the command's entry", "Raft 5.3").about(LOGS);
    INDEX_AFTER_LAST = safety("a leader appends directly after its last entry", "Raft 5.3").about(LOGS);
    INDEXES_COUNT_COMMANDS =
        safety("log indexes start at 1, and only commands become entries", "Raft 5.3").about(LOGS);
    COMMAND_COMES_BY_MESSAGE = safety(
        "a server learns of a command only from a client, a message or its disk",
        "Raft 5.3, Figure 2",
    ).about(LOGS);

    // Log replication.
    APPEND_NAMES_PREVIOUS = safety(
        "AppendEntries carries the leader's term and ID, and the index and term of the preceding entry",
        "Raft Figure 2",
    ).about(LOGS);
    CONSISTENCY_CHECK = safety(
        "a server accepts entries only if it has the entry that precedes them",
        "Raft 5.3, AppendEntries consistency check",
    ).about(LOGS);
    REFUSAL_CHANGES_NOTHING =
        safety("a rejected AppendEntries neither appends nor commits entries", "Raft 5.1, 5.3, Figure 2")
            .about(LOGS);
    CONFLICT_REPLACED =
        safety("a server replaces an entry that conflicts with the leader's", "Raft 5.3").about(LOGS);
    ONLY_CONFLICTS_GO = safety(
        "a server truncates its log only from an entry that conflicts with the leader's",
        "Raft Figure 2, AppendEntries 3",
    ).about(LOGS);
    ACKNOWLEDGED_MATCHES =
        safety("within a term, a follower's log matches at every entry that it has acknowledged", "Raft 5.3")
            .about(LOGS);
    HINT_IN_RANGE = contract(
        "the index in a conflict hint is between 1 and the index of the mismatch",
        "end of Raft 5.3",
    ).owned_by(&["2b::hints_are_in_range"]).about(LOGS);
    HINT_MATCHES_LOG =
        contract("a conflict hint with a term names an entry in the follower's log", "end of Raft 5.3")
            .owned_by(&["2b::hints_are_in_range"]).about(LOGS);
    LEADER_BACKS_UP = liveness("a leader backtracks until the two logs match", "Raft 5.3").about(REPLICATION)
        .after(Input::Rejection);
    LEADER_BACKS_UP_SOON = performance(
        "a leader repairs a follower's log without delay",
        "end of Raft 5.3; median over all seeds",
    ).owned_by(&["2b::backup_time"]).about(REPLICATION);
    NO_ENTRY_OF_LATER_TERM =
        safety("AppendEntries carries no entry of a later term than its own", "Raft 5.3").about(LOGS);
    TERMS_RISE_ALONG_LOG = safety("terms never decrease along a log", "Raft 5.3").about(LOGS);
    LOG_MATCHING = safety(
        "if two logs contain an entry with the same index and term, they are identical up to that entry",
        "Raft 5.3, Log Matching",
    ).about(LOGS);
    ENTRIES_COME_FROM_LEADER = safety(
        "only the leader of a term creates entries in that term; other servers receive them from it",
        "Raft 5.3",
    ).about(LOGS);
    SENT_UNTIL_STORED =
        liveness("a leader resends each entry until every follower has stored it", "Raft 5.3")
            .about(REPLICATION);
    SENT_ABOUT_ONCE = performance("a leader sends each command to each follower about once", "Raft 5.3")
        .owned_by(&["2b::rpc_bytes"]).about(REPLICATION);
    ACKNOWLEDGED_ONCE =
        performance("a leader does not resend entries that a follower has acknowledged", "Raft 5.3")
            .owned_by(&["2b::acknowledged_once"]).about(REPLICATION);
    IDLE_CATCH_UP =
        performance("a leader brings every follower up to date without waiting for a command", "Raft 5.3")
            .owned_by(&["2b::random_peers"]).about(REPLICATION).shows_as(Symptom::Timeout);
    IDLE_TRAFFIC =
        performance("an idle leader sends only heartbeats to a follower that is up to date", "Raft 5.2, 5.3")
            .owned_by(&["2b::random_peers"]).about(REPLICATION);
    COMMANDS_REACH_FOLLOWER =
        liveness("new commands reach every follower, even if no new snapshot is taken", "Raft 5.3")
            .about(REPLICATION);
    SILENT_FOLLOWER = performance(
        "a leader sends no more requests to an unresponsive follower than to any other",
        "Raft 5.3",
    ).owned_by(&["2b::silent_follower"]).about(REPLICATION);

    // Acknowledgements and commits.
    ANSWER_COUNTS_FOR_WHAT_WAS_SENT =
        safety("a reply acknowledges only the entries in its request, not those appended since", "Raft 5.3")
            .about(COMMITS);
    ANSWER_COUNTS_IN_ITS_TERM =
        safety("a reply counts only in the term of its request", "Raft 5.3").about(COMMITS);
    MATCH_INDEX_BEGINS_AT_0 = safety(
        "a new leader initializes match_index to 0 for every other server",
        "Raft Figure 2, \"reinitialized after election\"",
    ).about(COMMITS);
    COMMITTED_BY_MAJORITY =
        safety("an entry is committed only after a majority of all servers has stored it", "Raft 5.3")
            .about(COMMITS);
    COMMITTED_ONCE_STORED = safety(
        "an entry is committed only after a majority has stored an entry from the leader's term at or after its index",
        "Raft 5.3, 5.4.2",
    ).about(COMMITS);
    COMMITTED_IN_LEADERS_TERM = safety(
        "a leader counts replicas only for entries from its own term; earlier entries are committed indirectly",
        "Raft 5.3, 5.4.2, Figure 8",
    ).about(COMMITS);
    FIGURE_8 = safety(
        "a leader never commits an entry from a previous term by counting replicas",
        "Raft 5.4.2, Figure 8",
    ).about(COMMITS);
    ONLY_STARTED_IS_COMMITTED =
        safety("only commands passed to `start` are committed, and only by a majority", "Raft 5.3")
            .about(COMMITS);
    LEADER_COMMITS = liveness(
        "a leader commits an entry from its own term once a majority, including itself, has stored it",
        "Raft 5.3",
    ).about(COMMITS).after(Input::Acknowledgement);
    SINGLE_SERVER_COMMITS =
        liveness("a single server is a majority, so it commits its entries without any reply", "Raft 5.3")
            .about(COMMITS).after(Input::Command);
    COMMIT_INDEX_TRAVELS =
        liveness("the leader's next message carries the commit index to its followers", "Raft 5.3")
            .about(COMMITS);
    FOLLOWER_COMMITS = liveness(
        "a follower commits and applies the entries that its leader has committed",
        "Raft 5.3, Figure 2, AppendEntries 5",
    ).about(FOLLOWING).after(Input::Append);
    FOLLOWER_ACCEPTS_AND_COMMITS = liveness(
        "a follower accepts entries if it has the preceding one, and commits them when its leader does",
        "Raft 5.3",
    ).about(FOLLOWING).after(Input::Append);
    FOLLOWER_COMMITS_LEADERS_ENTRIES = safety(
        "a follower commits only entries that are known to match the leader's log",
        "Raft Figure 2, AppendEntries 5",
    ).about(FOLLOWING);
    COMMIT_INDEX_NEVER_FALLS = safety(
        "`commit_index` never decreases",
        "Raft Figure 2, AppendEntries 5: only if leaderCommit > commitIndex",
    ).about(FOLLOWING);
    LEADER_COMMIT_NEVER_FALLS = contract(
        "a server's commit index never decreases, so `leader_commit` covers what it has applied",
        "Raft Figure 2",
    ).owned_by(&["2b::commit_travels"]).about(FOLLOWING);
    COMMITTED_STAYS =
        safety("a committed entry stays in the log of every later leader", "Raft 5.4, Leader Completeness")
            .about(FOLLOWING);
    LEADER_COMPLETENESS = safety(
        "every leader's log contains all entries committed in previous terms",
        "Raft 5.4, Leader Completeness",
    ).about(FOLLOWING);
    AGREEMENT = liveness("servers that can reach each other agree on commands", "Raft 5.3").about(PROGRESS);
    AGREEMENT_ON_SLOW_NETWORK =
        liveness("servers elect a leader and agree on commands over a slow network", "Raft 5.6")
            .owned_by(&["2b::reordered_appends"]).about(PROGRESS);
    COMMAND_APPLIED_EVERYWHERE = liveness(
        "a command that a leader accepts is committed, and every reachable server applies it",
        "Raft 5.3",
    ).about(PROGRESS);
    COMMITTED_SOON = performance(
        "a leader sends a command immediately and commits it as soon as a majority has replied",
        "Raft 5.3; median over all seeds",
    ).owned_by(&["2b::commit_time"]).about(PROGRESS).shows_as(Symptom::Latency);
    EACH_COMMITTED_SOON =
        performance("under a stable leader, no command waits for the next heartbeat", "Raft 5.3")
            .owned_by(&["2b::commit_time"]).about(PROGRESS).shows_as(Symptom::Timeout);

    // Applying entries.
    APPLIED_IN_ORDER =
        safety("a service receives every committed command exactly once, in log order", "Raft 5.3")
            .about(DELIVERY).shows_as(Symptom::Misorder);
    STATE_MACHINE_SAFETY =
        safety("all servers apply the same command at the same index", "Raft 5.4.3, State Machine Safety")
            .about(FOLLOWING);
    COMMITTED_IS_APPLIED =
        liveness("every committed command reaches the service", "Raft 5.3").about(DELIVERY);
    COMMITTED_IS_APPLIED_ALONE =
        liveness("a committed command is applied without waiting for the next command", "Raft 5.3")
            .about(DELIVERY);

    // Persistence and crashes.
    SAVED_BEFORE_ANSWER =
        safety("a server persists its state before it replies", "Raft Figure 2, persistent state")
            .precaution().about(SAVES);
    VOTE_SAVED_WITH_TERM =
        contract("a server saves a vote together with its term", "Raft Figure 2, persistent state")
            .owned_by(&["2c::vote_is_saved"]).about(SAVES);
    VOTE_STAYS_SAVED = safety(
        "a server keeps its vote on disk until it saves a higher term",
        "Raft Figure 2, persistent state",
    ).precaution().about(VOTING);
    SAVED_BEFORE_LEADING = safety(
        "a server persists its term and its own vote before it sends anything as leader",
        "Raft Figure 2, persistent state",
    ).precaution().about(SAVES);
    SAVED_BEFORE_COMMIT = safety(
        "a leader counts its own replica of an entry only after persisting it",
        "Raft 5.3, thesis 10.2.1",
    ).precaution().about(SAVES);
    STORED_IS_KEPT =
        safety("a server keeps the entries that it has acknowledged", "Raft 5.3, 5.4, Figure 2").about(SAVES);
    BEGINS_AS_FOLLOWER = safety("a server always starts as a follower", "Raft 5.2").about(ELECTIONS);
    SAVES_FOR_CHANGES =
        performance("a server saves only when its state has changed", "Raft Figure 2, persistent state")
            .owned_by(&["2c::reliable_churn"]).about(SAVES);
    APPLIED_AGAIN =
        safety("after a restart without a snapshot, the service receives every command again", "Raft 5.3")
            .about(DELIVERY);

    // Snapshots.
    LOG_IS_CUT =
        liveness("a server discards the log entries that its snapshot covers", "Raft 7").about(SNAPSHOTS);
    INDEXES_AFTER_CUT =
        safety("entries keep their indexes when the log is compacted", "Raft 7").about(SNAPSHOTS);
    HINT_AFTER_COMPACTION = performance(
        "the hint for a conflict after the snapshot points into the remaining log",
        "Raft 5.3, 7",
    ).owned_by(&["2d::indexes_after_cut"]).about(SNAPSHOTS);
    OWN_INDEXES = safety("every entry is stored at its own index", "Raft 5.3, 7").about(SNAPSHOTS);
    NO_HOLE = safety("the snapshot and the log together cover every entry, with no gap", "Raft 7")
        .of_kind(Kind::SnapshotPrecaution).about(SNAPSHOTS);
    SNAPSHOT_SAVED_WITH_INDEX =
        safety("a server saves a snapshot together with its index", "contract of `save_with_snapshot`")
            .of_kind(Kind::SnapshotPrecaution).about(SNAPSHOTS);
    SNAPSHOT_TERM = safety("a snapshot carries the term of the last entry it covers", "Raft 7, Figure 13")
        .about(SNAPSHOTS);
    SNAPSHOT_INDEX = safety("a snapshot carries the index of the last entry it covers", "Raft 7, Figure 13")
        .about(SNAPSHOTS);
    SNAPSHOT_OF_SERVICE =
        safety("a server delivers only snapshots that a service has taken", "Raft 7").about(SNAPSHOTS);
    SNAPSHOT_COMES_BY_MESSAGE =
        safety("a server obtains a snapshot only from its service, a message or its disk", "Raft 7")
            .about(SNAPSHOTS);
    SNAPSHOT_SENT =
        liveness("a leader that has discarded the entries a follower needs sends its snapshot", "Raft 7")
            .about(REPLICATION);
    SNAPSHOT_SENT_WHOLE = safety(
        "a leader sends its whole snapshot, with the index and term of its last entry",
        "Raft 7, Figure 13",
    ).about(SNAPSHOTS);
    HEARTBEATS_DURING_SNAPSHOT = performance(
        "a leader keeps sending heartbeats to a follower while a snapshot is in flight",
        "Raft 5.2, 7",
    ).owned_by(&["2d::snapshot_install_crash"]).about(SNAPSHOTS).shows_as(Symptom::Timeout);
    HEARTBEATS_BESIDE_SNAPSHOT = performance(
        "a follower that needs the snapshot does not stop the heartbeats to the others",
        "Raft 5.2, 7",
    ).owned_by(&["2d::snapshot_install_crash"]).about(SNAPSHOTS).shows_as(Symptom::Timeout);
    SNAPSHOT_DOES_NOT_WAIT = performance("`snapshot` waits for neither a peer nor a timer", "Raft 7")
        .owned_by(&["2d::snapshot_install"]).about(SNAPSHOTS).shows_as(Symptom::Latency);
    LEADER_NAMES_ITSELF =
        contract("`leader_id` is the ID of the server that sends the request", "Raft Figures 2 and 13")
            .owned_by(&["2d::snapshot_install"]).about(SNAPSHOTS);
    SNAPSHOT_REPLY_CARRIES_TERM = contract(
        "a reply to InstallSnapshot carries the server's term after it has adopted the leader's",
        "Raft 5.1, Figure 13",
    ).owned_by(&["2d::leader_sends_snapshot"]).about(TERMS);
    SENT_AFTER_SNAPSHOT =
        liveness("after sending its snapshot, a leader sends the entries that follow it", "Raft 7")
            .about(REPLICATION).after(Input::SnapshotReply);
    OLD_TERMS_SNAPSHOT_REJECTED =
        safety("a server rejects requests with a stale term", "Raft 5.1, Figure 13, 1")
        .about(SNAPSHOTS).after(Input::Snapshot);
    SNAPSHOT_INSTALLED =
        safety("a follower installs a snapshot that is ahead of its own state", "Raft 7, Figure 13")
        .about(SNAPSHOTS).after(Input::Snapshot);
    SNAPSHOT_DELIVERED_AT_ONCE = performance(
        "an installed snapshot reaches the service without waiting for another message",
        "Raft Figure 13, 8",
    ).owned_by(&["2d::snapshot_is_installed"]).about(DELIVERY).shows_as(Symptom::Timeout)
    .after(Input::Snapshot);
    DELIVERED_SNAPSHOT_TERM =
        contract("the service receives a snapshot with the term of its last entry", "contract of `ApplyMsg`")
            .owned_by(&["2d::snapshot_is_installed"]).about(DELIVERY);
    SUFFIX_STAYS = safety(
        "a follower keeps the entries after a snapshot if its log contains the snapshot's last entry",
        "Raft 7, Figure 13, 6",
    ).about(SNAPSHOTS);
    CONFLICTING_LOG_REPLACED = safety(
        "a follower discards its whole log if the log conflicts with the snapshot's last entry",
        "Raft 7, Figure 13, 7",
    ).about(SNAPSHOTS);
    NEWER_SNAPSHOT_STAYS =
        safety("a server replaces its saved snapshot only with a newer one", "Raft 7").about(SNAPSHOTS);
    SNAPSHOT_WRITTEN_ONCE =
        performance("a server writes each snapshot to disk once, not with every save", "Raft 7")
            .owned_by(&["2d::snapshot_basic"]).about(SNAPSHOTS);
    SERVICE_NEVER_GOES_BACK = safety("a service is never rolled back to an older snapshot", "Raft 7")
        .about(DELIVERY).shows_as(Symptom::Misorder);
    SNAPSHOT_IN_ORDER =
        safety("after a snapshot, the service receives no entry that the snapshot covers", "Raft 7")
            .about(DELIVERY).shows_as(Symptom::Misorder);
    APPLIED_AFTER_SNAPSHOT =
        safety("after a restart, the service receives the entries that follow its snapshot", "Raft 7")
            .about(DELIVERY);
    COMMITTED_OR_COVERED_IS_APPLIED =
        liveness("every committed command reaches the service, individually or in a snapshot", "Raft 5.3, 7")
            .about(DELIVERY);
    COVERED_MATCHES =
        liveness("a snapshot covers only committed entries, so it matches every leader's log", "Raft 7")
            .about(SNAPSHOTS).after(Input::Append);

    // Linearizable reads.
    READ_COVERS_WRITES = safety(
        "`read_index` covers every command that any service had received before the call",
        "Raft 8; contract of `read_index`",
    ).about(COMMITS).judging(&"read_index");
    READ_INDEX_IS_COMMITTED =
        contract("`read_index` returns the index of a committed entry", "Raft 8; contract of `read_index`")
            .owned_by(&["2e::tells_commit_index"]).about(COMMITS).judging(&"read_index");
    READ_NEEDS_OWN_TERM = safety(
        "a new leader does not know which entries are committed until it commits one from its own term",
        "Raft 8",
    ).about(COMMITS).judging(&"read_index");
    READ_NEEDS_MAJORITY =
        safety("after a read begins, a majority must confirm that the server is still leader", "Raft 8")
            .about(COMMITS).judging(&"read_index");
    READ_IS_CONFIRMED = liveness(
        "a leader that has committed an entry in its term returns a read index once a majority has replied",
        "Raft 8",
    ).about(COMMITS).judging(&"read_index");
    READ_LETS_GO = liveness(
        "`read_index` returns within 5 s, even if the term has ended or no majority replies",
        "contract of `read_index`",
    ).about(COMMITS);
    READ_ASKS_AT_ONCE = performance(
        "`read_index` contacts the followers immediately instead of waiting for the next heartbeat",
        "median over all seeds",
    ).owned_by(&["2e::asks_at_once"]).about(COMMITS);
    EACH_READ_SOON = performance("under a stable leader, no read waits for the next heartbeat", "Raft 8")
        .owned_by(&["2e::asks_at_once"]).about(COMMITS).shows_as(Symptom::Timeout);
    READS_SHARE_MESSAGES = performance("concurrent reads share the same messages", "median over all seeds")
        .owned_by(&["2e::reads_share"]).about(COMMITS);
}
