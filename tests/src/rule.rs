//! The rules that reports name, in one table.
//!
//! A check or a checkpoint refers to a broken rule by its constant here. So a rule reads the same wherever it is
//! checked, and two failures are alike when they break the same rule.

// The text of each rule is its documentation.
#![allow(missing_docs)]

mod shards;

use std::fmt::{self, Display, Formatter};

use labgrading::Class;

pub use self::shards::*;

/// A rule that every correct server, service or client follows. Reports print it in the line `checked`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The kind of failure when the rule is broken.
    pub class: Class,
    words: &'static str,
    /// Its section in the Raft paper, or another source; empty for the kit's own rules.
    source: &'static str,
}

impl Rule {
    const fn new(class: Class, words: &'static str, source: &'static str) -> Rule {
        Rule { class, words, source }
    }

    /// The same rule where breaking it causes another kind of failure. For example, a vote refused without need breaks
    /// the rule of one vote per term, but harms only liveness.
    pub const fn with_class(self, class: Class) -> Rule {
        Rule { class, ..self }
    }
}

impl Display for Rule {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.words)?;
        if self.source.is_empty() { Ok(()) } else { write!(f, " ({})", self.source) }
    }
}

// Terms.
pub const FIRST_TERM: Rule = safety("the first election starts term 1", "Raft 5.1");
pub const TERM_NEVER_FALLS: Rule = safety("a server's term never decreases", "Raft 5.1");
pub const OLD_TERM_REJECTED: Rule = safety("a server rejects requests from earlier terms", "Raft 5.1");
pub const REPLY_CARRIES_TERM: Rule =
    safety("a reply carries the server's current term", "Raft 5.1, Figure 2");
pub const LATER_TERM_ADOPTED: Rule = safety("a server that learns of a later term adopts it", "Raft 5.1");
pub const LATER_TERM_FOLLOWED: Rule =
    safety("a server that learns of a later term adopts it and becomes a follower", "Raft 5.1");
pub const LATER_TERM_IN_REPLY_ADOPTED: Rule =
    liveness("a server adopts any later term that a request or a reply brings", "Raft 5.1");
pub const LEADER_STEPS_DOWN: Rule = liveness("a leader that learns of a later term steps down", "Raft 5.1");
pub const LEADER_STEPS_DOWN_AT_ONCE: Rule =
    liveness("a leader that learns of a later term steps down at once", "Raft 5.1");
pub const REFUSING_LEADER_STEPS_DOWN: Rule =
    liveness("a leader steps down for any later term, even in a request that it refuses", "Raft 5.1");
pub const LEADER_STAYS: Rule = liveness("a leader steps down only for a later term", "Raft 5.1, Figure 2");

// Votes and leaders.
pub const ONE_VOTE: Rule = safety("a server votes for at most one candidate in a term", "Raft 5.2");
pub const VOTES_FOR_FIRST: Rule =
    liveness("a server votes for the first candidate that asks it in a term", "Raft 5.2");
pub const UP_TO_DATE_VOTE: Rule = safety(
    "a server votes only for a candidate whose log is at least as up to date as its own",
    "Raft 5.4.1",
);
pub const CANDIDATES_HEARD: Rule = liveness(
    "a server handles every vote request, even while it hears from its leader",
    "Raft 5.1, 5.2; contract of `request_vote`",
);
pub const CANDIDATE_NAMES_LAST: Rule =
    safety("RequestVote carries the index and term of the candidate's last entry", "Raft 5.4.1, Figure 2");
pub const NEW_TERM_FOR_EACH: Rule = liveness("a candidate begins each election in a new term", "Raft 5.2");
pub const OWN_NAME: Rule = safety("a candidate asks for votes for itself", "Raft 5.2");
pub const ASKS_ALL: Rule = liveness("a candidate asks every other server for its vote", "Raft 5.2");
pub const VOTE_COUNTS_IN_ITS_TERM: Rule =
    safety("a vote counts only in the term for which it was requested", "Raft 5.2");
pub const VOTES_COME_BY_MESSAGES: Rule =
    safety("a candidate wins only with votes that messages have brought it", "Raft 5.2");
pub const MAJORITY_OF_VOTES: Rule =
    safety("a leader has the votes of a majority of all servers in its term", "Raft 5.2");
pub const MAJORITY_WINS: Rule = liveness("a candidate with a majority of votes becomes leader", "Raft 5.2");
pub const WINNER_SPEAKS: Rule =
    liveness("a candidate with a majority of votes becomes leader and tells the others", "Raft 5.2");
pub const WINS_ONCE: Rule =
    performance("a candidate becomes leader once; votes beyond the majority change nothing", "Raft 5.2");
pub const CANDIDATE_FOLLOWS: Rule =
    liveness("a candidate that hears from its term's leader becomes a follower", "Raft 5.2");
pub const ONE_LEADER: Rule = safety("a term has at most one leader", "Raft 5.2, Election Safety");
pub const NO_LEADER_IN_MINORITY: Rule = safety("no server becomes leader without a majority", "Raft 5.2");
pub const LEADER_ELECTED: Rule = liveness("servers that can reach each other elect a leader", "Raft 5.2");
pub const LEADER_ELECTED_SOON: Rule = performance("a leader is elected quickly", "median over all seeds");
pub const LEADERS_TERM_SHARED: Rule = liveness("servers that hear from a leader adopt its term", "Raft 5.1");
pub const LEADER_FOLLOWED: Rule = liveness("servers that hear from a leader follow it", "Raft 5.1");
pub const LEADERSHIP_ENDS: Rule =
    performance("a leader's work for a term ends with that term", "Raft 5.1, 5.2");

// The election timer, and heartbeats.
pub const STANDS_WITHOUT_LEADER: Rule =
    liveness("a server that hears from no leader stands for election", "Raft 5.2");
pub const TIMEOUTS_ARE_RANDOM: Rule =
    liveness("election timeouts are random; otherwise votes split again and again", "Raft 5.2");
pub const NO_NEEDLESS_ELECTION: Rule =
    liveness("no server stands for election while the leader is healthy", "Raft 5.2");
pub const HEARTBEAT_HOLDS_OFF: Rule =
    liveness("a server that hears from its leader does not stand for election", "Raft 5.2");
pub const MISMATCH_HOLDS_OFF: Rule = liveness(
    "AppendEntries from the current leader resets the election timer, even if the logs do not match",
    "Raft 5.2",
);
pub const SNAPSHOT_HOLDS_OFF: Rule =
    liveness("a snapshot from the current leader resets the election timer", "Raft 5.2, 7");
pub const OLD_LEADER_KEEPS_TIMER: Rule =
    liveness("a leader of an earlier term does not reset the election timer", "Raft 5.2");
pub const GRANT_RESETS_TIMER: Rule =
    liveness("granting a vote resets the election timer", "Raft 5.2, Figure 2");
pub const REFUSAL_KEEPS_TIMER: Rule =
    liveness("refusing a vote does not reset the election timer", "Raft 5.2, Figure 2");
pub const HEARTBEATS_FOR_ALL: Rule = liveness("a leader sends heartbeats to every other server", "Raft 5.2");
pub const FIRST_HEARTBEAT_AT_ONCE: Rule =
    performance("a new leader sends heartbeats at once", "Raft 5.2; median over all seeds");
pub const FEW_MESSAGES: Rule =
    performance("a leader sends about ten heartbeats a second, and each new entry once", "Raft 5.2, 5.3");

// Starting commands.
pub const ONLY_LEADER_STARTS: Rule = safety("only a leader accepts commands", "Raft 5.3");
pub const LEADER_STARTS: Rule = liveness("`start` on a leader appends the command to its log", "Raft 5.3");
pub const START_TELLS_PLACE: Rule =
    safety("`start` returns the index and term of the command's entry", "Raft 5.3");
pub const INDEX_AFTER_LAST: Rule = safety("a leader appends right after its last entry", "Raft 5.3");
pub const INDEXES_COUNT_COMMANDS: Rule =
    safety("log indexes start at 1, and only commands become entries", "Raft 5.3");
pub const COMMAND_COMES_BY_MESSAGE: Rule =
    safety("a server learns of a command only from a client, a message or its disk", "Raft 5.3, Figure 2");

// Spreading entries.
pub const APPEND_NAMES_PREVIOUS: Rule = safety(
    "AppendEntries carries term, leader, and the index and term of the preceding entry",
    "Raft Figure 2",
);
pub const CONSISTENCY_CHECK: Rule = safety(
    "a server accepts entries only if it has the entry that precedes them",
    "Raft 5.3, AppendEntries consistency check",
);
pub const REFUSAL_CHANGES_NOTHING: Rule =
    safety("a refused AppendEntries adds no entry and commits nothing", "Raft 5.1, 5.3, Figure 2");
pub const CONFLICT_REPLACED: Rule =
    safety("a server replaces an entry that conflicts with the leader's", "Raft 5.3");
pub const ONLY_CONFLICTS_GO: Rule = safety(
    "a server deletes only an entry that conflicts with the leader's, and all that follow it",
    "Raft Figure 2, AppendEntries 3",
);
pub const HINT_IN_RANGE: Rule =
    safety("a hint names an index from 1 to the one at which the logs did not match", "end of Raft 5.3");
pub const LEADER_BACKS_UP: Rule = liveness("a leader backs up until the two logs match", "Raft 5.3");
pub const LEADER_BACKS_UP_SOON: Rule = performance(
    "a leader that backs up tries again at once after each refusal",
    "end of Raft 5.3; median over all seeds",
);
pub const TERMS_RISE_ALONG_LOG: Rule = safety("terms never decrease along a log", "Raft 5.3");
pub const LOG_MATCHING: Rule = safety(
    "if two logs have an entry with the same index and term, they are identical up to it",
    "Raft 5.3, Log Matching",
);
pub const ENTRIES_COME_FROM_LEADER: Rule =
    safety("only the leader of a term creates its entries; other servers get them from it", "Raft 5.3");
pub const SENT_AT_ONCE: Rule = liveness("a leader sends each new entry at once", "Raft 5.3");
pub const SENT_UNTIL_STORED: Rule =
    liveness("a leader resends each entry until every follower has stored it", "Raft 5.3");
pub const SENT_ABOUT_ONCE: Rule =
    performance("a leader sends each command to each follower about once", "Raft 5.3");
pub const ACKNOWLEDGED_ONCE: Rule =
    performance("a leader does not resend entries that a follower has acknowledged", "Raft 5.3");
pub const SILENT_FOLLOWER: Rule =
    performance("a leader sends a silent follower no more than any other", "Raft 5.3");

// Counting answers, and committing.
pub const ANSWER_COUNTS_FOR_WHAT_WAS_SENT: Rule =
    safety("a reply acknowledges the entries of its request, and none added since", "Raft 5.3");
pub const ANSWER_COUNTS_IN_ITS_TERM: Rule =
    safety("a reply counts only in the term of its request", "Raft 5.3");
pub const MATCH_INDEX_BEGINS_AT_0: Rule = safety(
    "a new leader starts with match_index 0 for every other server",
    "Raft Figure 2, \"reinitialized after election\"",
);
pub const COMMITTED_BY_MAJORITY: Rule =
    safety("an entry is committed once a majority of all servers has stored it", "Raft 5.3");
pub const COMMITTED_ONLY_BY_MAJORITY: Rule =
    safety("an entry is committed only if a majority of all servers has stored it", "Raft 5.3");
pub const COMMITTED_ONCE_MAJORITY_HAS_IT: Rule =
    safety("an entry is committed once a majority has stored it", "Raft 5.3");
pub const COMMITTED_ONCE_STORED: Rule =
    safety("an entry is committed once a majority of all servers has stored it or a later one", "Raft 5.3");
pub const COMMITTED_IN_LEADERS_TERM: Rule = safety(
    "a leader counts copies only of entries from its own term; earlier entries are committed with them",
    "Raft 5.3, 5.4.2, Figure 8",
);
pub const FIGURE_8: Rule =
    safety("counting copies does not commit an entry from an earlier term", "Raft 5.4.2, Figure 8");
pub const ONLY_STARTED_IS_COMMITTED: Rule =
    safety("only commands given to `start` are committed, and only by a majority", "Raft 5.3");
pub const LEADER_COMMITS: Rule = liveness(
    "a leader commits an entry of its own term once a majority, itself included, has stored it",
    "Raft 5.3",
);
pub const COMMIT_INDEX_TRAVELS: Rule =
    liveness("the leader's next message tells followers what is committed", "Raft 5.3");
pub const FOLLOWER_COMMITS: Rule = liveness(
    "a follower commits and applies what its leader has committed",
    "Raft 5.3, Figure 2, AppendEntries 5",
);
pub const FOLLOWER_ACCEPTS_AND_COMMITS: Rule =
    liveness("a server accepts entries that follow one it has, and commits them with its leader", "Raft 5.3");
pub const FOLLOWER_COMMITS_LEADERS_ENTRIES: Rule = safety(
    "a follower commits only entries that it knows to match the leader's log",
    "Raft Figure 2, AppendEntries 5",
);
pub const COMMIT_INDEX_NEVER_FALLS: Rule = safety(
    "`commit_index` never decreases",
    "Raft Figure 2, AppendEntries 5: only if leaderCommit > commitIndex",
);
pub const COMMITTED_STAYS: Rule =
    safety("a committed entry stays in the log of every later leader", "Raft 5.4, Leader Completeness");
pub const LEADER_COMPLETENESS: Rule = safety(
    "every leader's log holds all entries committed in earlier terms",
    "Raft 5.4, Leader Completeness",
);
pub const AGREEMENT: Rule = liveness("servers that can reach each other agree on commands", "Raft 5.3");
pub const COMMAND_APPLIED_EVERYWHERE: Rule = liveness(
    "a command that a leader accepts is committed, and every server it reaches applies it",
    "Raft 5.3",
);
pub const COMMITTED_SOON: Rule = performance(
    "a leader sends a command at once and commits it when a majority has answered",
    "Raft 5.3; median over all seeds",
);

// Applying.
pub const APPLIED_IN_ORDER: Rule =
    safety("a service receives every committed command once, in log order", "Raft 5.3");
pub const STATE_MACHINE_SAFETY: Rule =
    safety("all servers apply the same command at the same index", "Raft 5.4.3, State Machine Safety");
pub const COMMITTED_IS_APPLIED: Rule = liveness("every committed command reaches the service", "Raft 5.3");
pub const COMMITTED_IS_APPLIED_ALONE: Rule =
    liveness("a committed command is applied without waiting for another one", "Raft 5.3");

// Disks and crashes.
pub const SAVED_BEFORE_ANSWER: Rule =
    safety("a server saves its state to disk before it answers", "Raft Figure 2, persistent state");
pub const SAVED_BEFORE_LEADING: Rule =
    safety("a leader saves its term before it sends anything as leader", "Raft Figure 2, persistent state");
pub const STORED_IS_KEPT: Rule =
    safety("a server keeps the entries that it has acknowledged", "Raft 5.3, 5.4, Figure 2");
pub const BEGINS_AS_FOLLOWER: Rule = safety("a server always starts as a follower", "Raft 5.2");
pub const SAVES_FOR_CHANGES: Rule =
    performance("a server saves when something has changed", "Raft Figure 2, persistent state");
pub const APPLIED_AGAIN: Rule =
    safety("after a restart without a snapshot, the service receives every command again", "Raft 5.3");

// Snapshots.
pub const LOG_IS_CUT: Rule = safety("a server discards the log entries that its snapshot covers", "Raft 7");
pub const INDEXES_AFTER_CUT: Rule =
    safety("entries keep their indexes when the beginning of the log is discarded", "Raft 7");
pub const OWN_INDEXES: Rule = safety("every entry is stored at its own index", "Raft 5.3, 7");
pub const NO_HOLE: Rule =
    safety("snapshot and log together cover every entry from the first one on", "Raft 7");
pub const SNAPSHOT_TERM: Rule =
    safety("a snapshot carries the term of the last entry it covers", "Raft 7, Figure 13");
pub const SNAPSHOT_INDEX: Rule =
    safety("a snapshot carries the index of the last entry it covers", "Raft 7, Figure 13");
pub const SNAPSHOT_OF_SERVICE: Rule =
    safety("a server delivers only snapshots that a service has made", "Raft 7");
pub const SNAPSHOT_COMES_BY_MESSAGE: Rule =
    safety("a server gets a snapshot only from its service, a message or its disk", "Raft 7");
pub const SNAPSHOT_SENT: Rule =
    liveness("a leader that has discarded the entries a follower needs sends its snapshot", "Raft 7");
pub const SNAPSHOT_SENT_WHOLE: Rule = safety(
    "a leader sends its whole snapshot, with the index and term of its last entry",
    "Raft 7, Figure 13",
);
pub const SENT_AFTER_SNAPSHOT: Rule =
    liveness("after its snapshot, a leader sends the entries that follow", "Raft 7");
pub const OLD_TERMS_SNAPSHOT_REJECTED: Rule =
    safety("a server rejects requests from earlier terms", "Raft 5.1, Figure 13, 1");
pub const SNAPSHOT_INSTALLED: Rule =
    safety("a follower installs a snapshot that is ahead of it", "Raft 7, Figure 13");
pub const SUFFIX_STAYS: Rule =
    safety("a follower keeps the entries after a snapshot if its log matches there", "Raft 7, Figure 13, 6");
pub const CONFLICTING_LOG_REPLACED: Rule =
    safety("a snapshot replaces the whole log if that conflicts with its last entry", "Raft 7, Figure 13, 7");
pub const NEWER_SNAPSHOT_STAYS: Rule =
    safety("a server replaces its saved snapshot only with a newer one", "Raft 7");
pub const SNAPSHOT_WRITTEN_ONCE: Rule =
    performance("a server writes each snapshot to disk once, not with every save", "Raft 7");
pub const SERVICE_NEVER_GOES_BACK: Rule = safety("a service never goes back to an older snapshot", "Raft 7");
pub const SNAPSHOT_IN_ORDER: Rule =
    safety("after a snapshot, the service receives no entry that it covers", "Raft 7");
pub const APPLIED_AFTER_SNAPSHOT: Rule =
    safety("after a restart, the service receives the entries that follow its snapshot", "Raft 7");
pub const COMMITTED_OR_COVERED_IS_APPLIED: Rule =
    liveness("every committed command reaches the service, by itself or in a snapshot", "Raft 5.3, 7");
pub const COVERED_MATCHES: Rule =
    liveness("a snapshot covers only committed entries, so it matches every leader's log", "Raft 7");

// Reads without the log.
pub const READ_COVERS_WRITES: Rule = safety(
    "`read_index` covers every command that any service had received before the call",
    "Raft 8; contract of `read_index`",
);
pub const READ_INDEX_IS_COMMITTED: Rule =
    safety("`read_index` returns the index of a committed entry", "Raft 8; contract of `read_index`");
pub const READ_NEEDS_OWN_TERM: Rule = safety(
    "a new leader does not know what is committed until it has committed an entry of its own term",
    "Raft 8",
);
pub const READ_NEEDS_MAJORITY: Rule =
    safety("a majority has to show, after a read has begun, that it still follows the leader", "Raft 8");
pub const READ_IS_CONFIRMED: Rule = liveness(
    "a leader that has committed an entry of its term answers `read_index` once a majority has answered it",
    "Raft 8",
);
pub const READ_LETS_GO: Rule = liveness(
    "`read_index` gives up when the term is over, or no majority answers for some hundred milliseconds",
    "contract of `read_index`",
);
pub const READ_ASKS_AT_ONCE: Rule = performance(
    "`read_index` asks the others at once, and does not wait for a heartbeat",
    "median over all seeds",
);
pub const READS_SHARE_MESSAGES: Rule =
    performance("reads that wait at the same time share their messages", "median over all seeds");

// The key-value service.
pub const LINEARIZABLE: Rule =
    safety("to its clients, the service behaves like a single copy of the store", "linearizability");
pub const EXECUTED_ONCE: Rule =
    safety("each operation takes effect once, however often its request is sent", "linearizability; Raft 8");
pub const READS_WHAT_WAS_WRITTEN: Rule = safety(
    "a get returns every write that had returned before the get was called",
    "linearizability; Raft 8",
);
pub const WRITES_STAY: Rule = safety("a write that has returned is never lost", "linearizability");
pub const WRITE_NEEDS_MAJORITY: Rule =
    safety("a write takes effect once a majority of the servers has stored it", "Raft 5.3, 8");
pub const OPERATION_NEEDS_MAJORITY: Rule =
    safety("without a majority, the service executes nothing and answers no get", "Raft 8");
pub const OPERATION_NEEDS_ANSWER: Rule =
    safety("an operation returns only after a server has confirmed it", "Raft 8");
pub const OPERATION_RETURNS: Rule =
    liveness("an operation returns if its client can reach a majority that is connected", "Raft 8");
pub const OPERATION_RETURNS_SOON: Rule =
    performance("an operation waits for messages, not for the next heartbeat", "median over all seeds");
pub const CLIENTS_DELAY_NOBODY: Rule =
    performance("clients do not delay each other's operations", "median over all seeds");
pub const CLIENT_KEEPS_ASKING: Rule =
    liveness("a client asks one server after another until one has executed the operation", "Raft 8");
pub const REPEATED_WITH_ITS_NUMBER: Rule =
    safety("an operation keeps its client and number, however often it is sent", "Raft 8");
pub const OWN_NUMBER: Rule = safety("no two operations have the same client and number", "Raft 8");
pub const LEADER_REMEMBERED: Rule =
    performance("a client first asks the server that answered last", "Raft 8");
pub const OPERATION_IS_LOGGED: Rule =
    liveness("a leader puts each write into the log, and sends it to the others", "Raft 5.3, 8");
pub const LEADER_ANSWERS: Rule =
    liveness("a leader answers once the operation is committed and executed", "Raft 5.3, 8");
pub const ANSWERED_AFTER_COMMIT: Rule =
    safety("a server answers Ok only after the operation is committed and executed", "Raft 5.3, 8");
pub const READS_WHAT_IS_WRITTEN: Rule =
    safety("a get returns what the operations before it have written", "linearizability");
pub const GETS_LEAVE_NO_ENTRY: Rule =
    performance("a get leaves no entry in the log, unless Raft can tell no read index", "Raft 8; handout 3C");
pub const SWAPS_THE_EXPECTED: Rule = safety(
    "a swap replaces the value only if it is the expected one, and returns the value that was there",
    "contract of `swap`",
);
pub const REPEATED_SWAP: Rule =
    safety("a swap that arrives again gets the same answer, and is not executed again", "Raft 8");
pub const GUARD_ADMITS_THE_LATEST: Rule = safety(
    "a guard admits the holder with the highest token so far, and refuses all earlier ones",
    "contract of `KvGuard`",
);
pub const TOKENS_GROW: Rule =
    safety("each holder's token is higher than that of every holder before", "contract of `acquire`");
pub const HELD_BY_ONE: Rule =
    safety("`is_held` is true only while nobody else can hold the lock", "contract of `is_held`");
pub const HOLDER_KNOWS: Rule =
    liveness("`is_held` is true while the holder keeps the lock", "contract of `is_held`");
pub const ONE_HOLDER: Rule = safety("a lock has one holder at a time", "contract of `acquire`");
pub const ACQUIRES_IN_TIME: Rule =
    safety("`acquire` returns only with a lock that cannot be lost again already", "contract of `acquire`");
pub const LOCK_IS_KEPT: Rule =
    safety("a holder keeps the lock until it releases it, however long that takes", "contract of `acquire`");
pub const EACH_HOLDER_COUNTS: Rule = safety(
    "a holder loses the lock once it has been silent for a lease, however long others have waited",
    "contract of `KvLock`",
);
pub const RELEASES_ITS_OWN: Rule =
    safety("`release` does nothing if the lock is lost already", "contract of `release`");
pub const RELEASE_RETURNS: Rule =
    liveness("`release` returns after a few operations of the store", "contract of `release`");
pub const LOCK_IS_TAKEN: Rule = liveness(
    "whoever waits gets the lock once it is free, or its holder has been silent for a lease",
    "contract of `acquire`",
);
pub const UPDATES_STAY: Rule = safety("no update of what the lock protects is lost", "");
pub const RENEWED_SPARINGLY: Rule =
    performance("a holder renews its lock a few times in each lease, whatever it has done before", "");
pub const HERD_STAYS_CALM: Rule =
    performance("when a lock is released, few of those who wait try to take it", "");
pub const ANSWERS_FOR_ITS_OWN: Rule =
    safety("a handler answers Ok only if its own operation was executed", "Raft 5.3, 8");
pub const STARTS_FROM_SNAPSHOT: Rule =
    safety("after a restart, a server continues from its snapshot", "Raft 7");
pub const SNAPSHOT_BECOMES_STATE: Rule =
    safety("a snapshot that arrives replaces the state of the service", "Raft 7");
pub const SESSIONS_IN_SNAPSHOT: Rule =
    safety("a snapshot holds the last operation of each client", "Raft 7, 8");
pub const HANDLER_LETS_GO: Rule = liveness(
    "a handler gives up after a few hundred milliseconds, whatever its server believes",
    "handout 3A, waiting",
);
pub const SNAPSHOT_AT_LIMIT: Rule =
    safety("every server, leader or not, makes a snapshot when its log reaches the limit", "");
pub const SNAPSHOT_NOT_BEFORE_LIMIT: Rule =
    performance("a server makes no snapshot before its log reaches the limit", "");
pub const NO_SNAPSHOT_WITHOUT_LIMIT: Rule =
    performance("a server whose `limit` is `None` never makes a snapshot", "");
pub const SNAPSHOT_IS_SMALL: Rule =
    safety("a snapshot holds the current store and each client's last operation, and no more", "");

// Programs.
pub const MAKE_RETURNS: Rule = liveness("`make` returns at once", "");
pub const START_RETURNS: Rule = liveness("`start` returns at once", "");
pub const GET_STATE_RETURNS: Rule = liveness("`get_state` returns at once", "");
pub const READ_INDEX_RETURNS: Rule = liveness("`read_index` returns", "contract of `read_index`");
pub const REQUEST_ANSWERED: Rule = liveness("a server answers every request", "");
pub const NO_PANIC: Rule = safety("no thread panics", "");
pub const NO_OVERFLOW: Rule = safety("no thread panics or overflows", "");
pub const CLUSTER_GOES_ON: Rule = liveness("the cluster makes progress", "");
pub const THREADS_GO_ON: Rule =
    Rule::new(Class::Stuck, "every thread makes progress, waits through labrpc, or ends", "");
pub const THREADS_END: Rule = performance("threads come to an end", "");
pub const NO_POLLING: Rule = performance("threads wait without polling", "");
pub const CRASH_AT_ANY_MOMENT: Rule = safety("a server can crash at any moment", "");
pub const REPEATABLE: Rule = safety("a run is a function of its seed", "");
pub const STAGE_WRITTEN: Rule = Rule::new(Class::NotStarted, "every function of the stage is written", "");
pub const PAPERS_MESSAGES: Rule =
    Rule::new(Class::NotJudged, "scripted peers speak only the messages of the paper", "");
pub const KIT: Rule = Rule::new(Class::KitFault, "the kit itself", "");

/// Breaking the rule lets something happen that must never happen.
const fn safety(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Safety, words, source)
}

/// Breaking the rule keeps something from happening that must happen eventually.
const fn liveness(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Liveness, words, source)
}

/// Breaking the rule leaves a cluster that works, but at too high a cost.
const fn performance(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Performance, words, source)
}
