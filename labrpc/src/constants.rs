//! Simulator constants: delays, loss rates and limits.
//!
//! The network parameters match the original labs, so existing advice still applies.

use std::ops::Range;
use std::time::Duration;

/// One-way delay of a message on a reliable link: 0.5 to 2 ms.
pub const RELIABLE_DELAY: Range<Duration> = Duration::from_micros(500)..Duration::from_millis(2);

/// One-way delay of a request on an unreliable link: 0 to 26 ms. Replies take [`RELIABLE_DELAY`].
pub const UNRELIABLE_DELAY: Range<Duration> = Duration::ZERO..Duration::from_millis(26);

/// Probability that an unreliable link drops a request or a reply.
pub const UNRELIABLE_LOSS: f64 = 0.10;

/// Probability that long reordering delays a message.
pub const LONG_REORDERING_CHANCE: f64 = 2.0 / 3.0;

/// Extra delay that long reordering adds to a message: 200 to 2,200 ms.
pub const LONG_REORDERING_DELAY: Range<Duration> = Duration::from_millis(200)..Duration::from_millis(2_200);

/// How long a call to an unreachable server takes to return in lab 2: 0 to 7,000 ms.
pub const UNREACHABLE_LAB2: Range<Duration> = Duration::ZERO..Duration::from_millis(7_000);

/// How long a call to an unreachable server takes to return in lab 3: 0 to 100 ms.
pub const UNREACHABLE_LAB3: Range<Duration> = Duration::ZERO..Duration::from_millis(100);

/// Virtual time consumed by one operation, such as a lock acquisition or a send.
///
/// Because every operation takes time, a loop that only polls eventually exceeds the time limit, and no two
/// operations happen at the same instant.
pub const OPERATION_COST: Duration = Duration::from_nanos(200);

/// The number of operations that a thread can perform without waiting for a timer, a message or a signal: 0.2 s of
/// virtual time. A thread that exceeds this limit is considered to be busy-waiting.
pub const BUSY_MAX: u64 = 1_000_000;

/// Spawning a thread counts as this many operations towards [`BUSY_MAX`]: a loop that calls its peers without pausing
/// costs far more than one that only reads the clock.
pub const BUSY_PER_SPAWN: u64 = 50;

/// A timeout this short does not count as waiting: a thread that repeatedly passes it to `recv_timeout` is
/// busy-waiting.
pub const POLL: Duration = Duration::from_micros(10);

/// Mean number of operations between preemptions of a thread; the actual number lies between 1 and twice the mean.
/// The seed selects one of these values for each run, so that some runs switch threads at nearly every operation
/// while others rarely do.
pub const PREEMPTION_MEANS: [u32; 3] = [4, 16, 64];

/// The maximum number of threads alive at once. On Linux, a process has room for about 32,000 stacks.
pub const THREADS_MAX: usize = 30_000;

/// The maximum number of crashed threads per run that are destroyed without unwinding; see
/// [`Config::leaves_threads`](crate::Config::leaves_threads). Such threads may keep their stacks until the run ends.
pub const SPARED_MAX: usize = 1_500;

/// The maximum number of threads that one process leaks, at about two kilobytes each; see
/// [`Config::leaves_threads`](crate::Config::leaves_threads).
pub const LEFT_BEHIND_MAX: usize = 100_000;

/// Stack size of a simulated thread. Only pages that are actually touched consume memory.
pub const STACK_BYTES: usize = 256 * 1024;

/// A thread that uses this much CPU time without calling into labrpc is considered to be in an infinite loop.
pub const STUCK_AFTER: Duration = Duration::from_secs(3);

/// A run fails if a thread catches its own crash with `catch_unwind` more than this many times.
pub const SWALLOWED_CRASHES_MAX: u32 = 64;

/// Virtual time after which a run fails, unless the test sets another limit.
pub const DEFAULT_TIME_LIMIT: Duration = Duration::from_secs(600);

/// Number of operations after which a run fails, unless the test sets another limit.
pub const DEFAULT_STEP_LIMIT: u64 = 200_000_000;
