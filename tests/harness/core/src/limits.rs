//! The limits that tests enforce, and why a correct implementation stays within them.
//!
//! All times are virtual. Time that a test takes from a server never counts against a limit: a limit either applies
//! only in a [`FaultFreePeriod`](crate::FaultFreePeriod), or is a [`Deadline`](crate::Deadline).

use std::ops::Range;
use std::time::Duration;

/// A new leader is expected within this time. The limit applies to the median over a test's seeds, in the
/// *performance* class, because any correct Raft may need several rounds for a single election. With long timeouts,
/// about one election in a thousand takes longer.
pub const LEADER_WITHIN: Duration = Duration::from_secs(5);

/// The metric limited by [`LEADER_WITHIN`]: the longest wait for a leader in a run, in seconds.
pub const LEADER_WAIT: &str = "leader_wait_s";

/// The metric limited by [`FIRST_HEARTBEAT_SHARE`]: the time from the deciding vote to the first
/// AppendEntries, as a fraction of the heartbeat interval.
pub const FIRST_HEARTBEAT: &str = "first_heartbeat_share";

/// A leader that sends its first heartbeat on the next tick takes half an interval on average. One that sends it
/// immediately takes almost no time. Applies to the median over the seeds.
pub const FIRST_HEARTBEAT_SHARE: f64 = 0.25;

/// The metric limited by [`COMMIT_WITHIN`]: the longest time in a run from `start` until the leader's service
/// receives the command, in seconds.
pub const COMMIT_TIME: &str = "commit_s";

/// A leader that replicates entries immediately and commits once a majority has replied takes two or three message
/// delays (3 to 6 ms). One that waits for a tick takes 50 ms or more. Applies to the median over the seeds.
pub const COMMIT_WITHIN: Duration = Duration::from_millis(25);

/// Applies to every single command and read under a stable leader. One that arrives while a request is in flight needs
/// two round trips, or 8 ms, and a design that polls every 10 ms needs up to 40 ms. One that is forgotten until the next
/// heartbeat takes up to 100 ms.
pub const EACH_WITHIN: Duration = Duration::from_millis(60);

/// The longest time, in its own running time, for which a leader may send nothing to a reachable follower. This is more
/// than three heartbeat intervals at the slowest rate in use, and longer than most election timeouts.
pub const HEARTBEAT_GAP_MAX: Duration = Duration::from_millis(600);

/// The running time within which a Raft server's `make`, `start`, `get_state` and `snapshot` return. They take
/// microseconds, or one tick if they hand the call to an event loop that polls.
pub const RAFT_CALL_WITHIN: Duration = Duration::from_millis(50);

/// The metric limited by [`BACKUP_WITHIN`]: the time a follower with forty conflicting entries takes to catch up, in
/// seconds.
pub const BACKUP_TIME: &str = "backup_s";

/// Backtracking one entry at a time takes forty round trips of 2.5 ms each, starting once a heartbeat has reached the
/// follower or the election that the follower triggers has finished. A leader that waits for a heartbeat at each step
/// takes four seconds. Applies to the median over the seeds.
pub const BACKUP_WITHIN: Duration = Duration::from_millis(2_500);

/// This many consecutive terms without a winner count as a failure. Even in a poor implementation, where half of all
/// rounds end in a split vote, this happens in only one election in 30 million.
pub const FAILED_ELECTIONS_MAX: usize = 25;

/// A cluster is considered dead if no server starts an election or acts as leader for this long.
pub const SILENCE_MAX: Duration = Duration::from_secs(10);

/// A cluster that has no leader for this long is assumed to be unable to elect one. The limit allows for twenty-five
/// rounds of more than two seconds each.
pub const LEADER_AT_LAST: Duration = Duration::from_secs(60);

/// Late messages from earlier elections may disturb servers for this long after they all agree on a leader.
pub const QUIET_AFTER: Duration = Duration::from_secs(1);

/// A reachable deposed leader must start following the new leader within this time, which is thirty heartbeats at the
/// slowest rate in use.
pub const DEPOSED_WITHIN: Duration = Duration::from_secs(5);

/// `make`, `start` and `get_state` should not block. If they take this long, they are assumed to hang.
pub const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// The interval at which the harness polls the servers while waiting.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A call that was in flight when the network changed returns within this time, unless its handler hangs. This is the
/// maximum duration of a call to an unreachable server, plus a margin.
pub const CALLS_RETURN_WITHIN: Duration = Duration::from_secs(8);

/// Once a leader accepts a command, all servers must apply it within this time, plus [`PER_ENTRY_OF_CONFLICT`] for
/// each entry in which the logs may differ. This is one heartbeat interval at the slowest rate in use, plus a margin.
pub const AGREED_WITHIN: Duration = Duration::from_secs(2);

/// Four round trips on a fault-free network, where a message takes up to 2 ms, plus processing time.
pub const PER_ENTRY_OF_CONFLICT: Duration = Duration::from_millis(40);

/// A cluster must agree on a command within this time, however often its leader changes. The limit allows for far
/// more elections than [`FAILED_ELECTIONS_MAX`].
pub const AGREED_AT_LAST: Duration = Duration::from_secs(120);

/// A client's operation must return within this time on a fault-free network. The limit allows for the longest
/// permitted election, a hundred 0.1 s calls to unresponsive servers, and 20 s for a server or client that waits
/// before retrying.
pub const OPERATION_WITHIN: Duration = Duration::from_secs(90);

/// An isolated leader must reply to its client within this time. The limit allows for a handler that times out after
/// a few hundred milliseconds, and for a client that backs off for a few seconds before it finds the new leader.
pub const LET_GO_WITHIN: Duration = Duration::from_secs(30);

/// A server that is not the leader replies within this time, which is shorter than a handler's usual timeout.
pub const REFUSAL_WITHIN: Duration = Duration::from_millis(200);

/// The metric limited by [`BURST_WITHIN`]: the time until all servers have applied a burst of 150 commands, in
/// seconds.
pub const BURST_TIME: &str = "burst_s";

/// Three heartbeat intervals. Applies to the median over the seeds.
pub const BURST_WITHIN: Duration = Duration::from_millis(300);

/// The metric limited by [`OPERATION_TIME_MAX`]: the mean latency of an operation with a single client, in seconds.
pub const OPERATION_TIME: &str = "operation_s";

/// A third of a heartbeat interval, as in the classic test. A service that completes one operation per
/// heartbeat takes three times as long. Applies to the median over the seeds.
pub const OPERATION_TIME_MAX: Duration = Duration::from_millis(33);

/// The running time within which a stable leader replies to every single request of a client. A design that replicates
/// only with its heartbeats needs 110 ms. A handler that misses its wake-up waits for its timeout, usually 500 ms.
pub const HANDLER_WITHIN: Duration = Duration::from_millis(200);

/// The running time within which a service's `make` returns. It takes microseconds, or a few ticks if it calls a Raft
/// that polls. One that waits for an election takes 150 ms or more.
pub const SERVICE_MAKE_WITHIN: Duration = Duration::from_millis(100);

/// The metric limited by [`READ_WITHIN`]: a leader's `read_index` latency between two heartbeats, in seconds.
pub const READ_TIME: &str = "read_s";

/// A leader that confirms its leadership immediately receives the replies within about 3 ms. One that waits for the
/// next heartbeat takes 50 ms on average. Applies to the median over the seeds.
pub const READ_WITHIN: Duration = Duration::from_millis(20);

/// The metric limited by [`READ_CALLS_MAX`]: the number of AppendEntries that a leader with two followers sends for
/// 100 concurrent reads.
pub const READ_CALLS: &str = "read_calls";

/// A leader with one message in flight per follower needs 2 to 4 calls, and one that starts a round on each wake-up
/// needs about 12. One that confirms each read separately needs 200. Applies to the median over the seeds.
pub const READ_CALLS_MAX: f64 = 40.0;

/// Once a leader commits an entry of its own term, all servers it can reach must apply the entry within this time,
/// even if no more commands arrive. This is tens of heartbeats at the slowest rate in use.
pub const APPLIED_WITHIN: Duration = Duration::from_secs(10);

/// Without faults or commands, every follower must store the leader's log within this time. The limit allows for a call
/// that was lost, and then for a hundred rejections, one per heartbeat.
pub const IDLE_CATCH_UP_WITHIN: Duration = Duration::from_secs(20);

/// Once every follower stores its log, an idle leader may go on sending entries for this long, because their
/// acknowledgements may have been lost.
pub const IDLE_QUIET_WITHIN: Duration = Duration::from_secs(2);

/// The delay of every message on a slow network. A round trip takes longer than the usual heartbeat interval, but less
/// than the shortest election timeout in use, 150 ms.
pub const SLOW_DELAY: Range<Duration> = Duration::from_millis(60)..Duration::from_millis(65);

/// On a slow network, a command is applied or an operation returns within this time, including any elections. Split
/// votes are common there only with short timeouts, for which the limit allows two hundred rounds.
pub const SLOW_PROGRESS_WITHIN: Duration = Duration::from_secs(60);

/// The factor by which a follower's election timeout may grow over its lifetime. It compares the shortest of twenty
/// late samples with the longest of six early ones. Even timeouts of 150 to 1,500 ms exceed it by chance in fewer than
/// one run in a million.
pub const TIMEOUT_GROWTH_MAX: u32 = 2;

/// How often a follower may reject a position that it has acknowledged in the same term. No correct design does so at
/// all, but rejecting a few outdated requests does no harm.
pub const CONTRADICTIONS_MAX: usize = 100;

/// How often a leader may resend a position after another rejection of it has arrived. A design that ignores the
/// replies to its heartbeats resends it up to 140 times while one lost call delays the repair.
pub const REJECTED_RETRIES_MAX: usize = 1_000;

/// A new server may lack this many entries when it becomes a voter.
pub const LEARNER_LAG_MAX: usize = 1_000;

/// The interval at which the harness polls for a command to be applied.
pub const AGREED_POLL: Duration = Duration::from_millis(10);

/// The interval at which a script polls the server.
pub const SCRIPT_POLL: Duration = Duration::from_millis(1);

// Cost limits that `raft/src/checks/costs` enforces in every run. The figures quoted for each limit are the highest
// measured for any correct design, including servers that do everything twice, and some that save and spawn a thread
// for every message. `cargo lab test --json` lists the metrics of each run.

/// The maximum number of heartbeats from one server to another within [`BURST_SPAN`], excluding those prompted by a
/// command, a rejection, a late reply or a lost message. Correct designs send up to 4, or 7 if they send each heartbeat
/// twice, every 50 ms. A leader that makes up for missed heartbeats sends ten for each second that it was paused.
pub const BURST_MAX: u64 = 10;

/// The usual heartbeat interval.
pub const BURST_SPAN: Duration = Duration::from_millis(100);

/// Like [`BURST_MAX`], but within [`RATE_SPAN`]. Most designs send ten heartbeats, and none sends more than 24,
/// except that a leader that sends each heartbeat twice, every 50 ms, reaches 62.
pub const RATE_MAX: u64 = 80;

/// Long enough for about ten heartbeats.
pub const RATE_SPAN: Duration = Duration::from_secs(1);

/// Within [`RATE_SPAN`], a server may send a peer this many messages carrying entries or snapshots, plus
/// [`LOADS_PER_REASON`] for each command, rejection or lost message. A server that accumulates threads that all send
/// the same entries sends hundreds of messages per command.
pub const LOADS_MAX: u64 = 200;

/// The extra messages allowed per command, rejection or lost message. Correct designs send one or two.
pub const LOADS_PER_REASON: u64 = 10;

/// The number of threads that a server may have, excluding handlers, threads waiting for a reply, and one per recent
/// call. Correct designs have up to 7, but a large thread pool is not a bug.
pub const THREADS_MAX: usize = 200;

/// The number of redundant saves allowed per state change and per call. A server that saves after every message
/// averages fewer than one.
pub const IDLE_SAVES_MAX: u64 = 4;

/// The number of redundant saves that are always allowed.
pub const IDLE_SAVES_FREE: u64 = 100;

/// The maximum number of saves between two messages that a server sends or receives, excluding one per command and
/// one per request being handled.
pub const SAVES_IN_A_ROW_MAX: u64 = 16;

/// For each new byte on its disk, a server may rewrite this many bytes of an existing snapshot. The ratio stays below
/// 1 for a server that saves everything twice. It reaches 5 for a server that rewrites the snapshot with every save,
/// even with the small snapshots in 2D.
pub const SNAPSHOT_AGAIN_MAX: u64 = 3;

/// A leader may reject this many writes per run during fault-free periods. No correct design rejects any.
pub const REFUSALS_MAX: u64 = 9;

/// The mean latency of clients' writes during fault-free periods, in seconds. [`OPERATION_TIME_MAX`] limits its
/// median over the seeds.
pub const WRITE_TIME: &str = "write_s";

/// The metric limited by [`WRITE_SPREAD_MAX`]: the mean latency of these writes, as a multiple of their 25th
/// percentile.
pub const WRITE_SPREAD: &str = "write_spread";

/// If writes do not delay each other, the ratio is 1.1 to 1.2, regardless of the design's speed or the number of
/// clients; the highest seen in a single run was 1.8. A server that wakes the wrong handler reaches 3 with five
/// clients. Applies to the median over the seeds.
pub const WRITE_SPREAD_MAX: f64 = 2.5;

/// [`WRITE_TIME`] and [`WRITE_SPREAD`] are measured only in runs with at least this many such writes.
pub const TIMED_WRITES_MIN: usize = 30;

/// In lab 4, a call by a client or controller must return within this time if the groups it needs are available.
/// The limit allows for several elections in each group.
pub const SHARD_CALL_WITHIN: Duration = Duration::from_secs(30);

/// Like [`SHARD_CALL_WITHIN`], while the network drops messages or threads stall.
pub const HINDERED_CALL_WITHIN: Duration = Duration::from_secs(120);

/// The metric limited by [`MOVE_PAUSE_MAX`]: the longest operation while four shards migrate without faults.
pub const MOVE_PAUSE: &str = "move_pause_s";

/// The limit on the median. It allows for all twelve migration steps, and a client that backs off for 200 ms. It is not
/// a multiple of the heartbeat interval, or jitter would decide the verdict for a Raft that waits for its heartbeats.
pub const MOVE_PAUSE_MAX: Duration = Duration::from_millis(450);

/// The metric limited by [`TRANSACTION_TIME_MAX`]: the mean latency of a transaction on two shards, without conflicts.
pub const TRANSACTION_TIME: &str = "transaction_s";

/// The limit on the median. It allows [`OPERATION_TIME_MAX`] for each of five log entries: two Prepares, a Decide and two
/// Resolves.
pub const TRANSACTION_TIME_MAX: Duration = Duration::from_millis(165);

/// The work that any run may do, in the units of [`labrpc::limits::Limits`].
pub const WORK_BASE: u64 = 100_000;

/// The further work for each second of virtual time, which covers heartbeats.
pub const WORK_PER_SECOND: u64 = 600;

/// The further work for each command or client operation.
pub const WORK_PER_OPERATION: u64 = 200;

/// The heap memory that a run may hold, in megabytes.
pub const MEMORY_MAX_MB: u64 = 400;

/// The most by which stalls and slow disks extend a time limit. An overloaded server always has a stalled thread.
pub const EXTENSION_MAX: Duration = Duration::from_secs(180);
