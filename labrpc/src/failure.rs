//! Failures of a run, and the messages that describe them.
//!
//! Students read these messages, so golden tests pin the wording. Each message names the node, the thread,
//! the virtual time and the source line.

use std::fmt::{self, Display};
use std::time::Duration;

use crate::constants::THREADS_MAX;
use crate::location::Place;

/// The failure that ended a run before its test returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The virtual time of the failure.
    pub at: Duration,
    /// The cause of the failure.
    pub cause: Cause,
}

/// The cause of a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A thread panicked.
    Panic {
        /// The thread, and the line that panicked.
        place: Place,
        /// The panic's message.
        message: String,
    },
    /// All threads are blocked and nothing can wake them, or some threads form a cycle of lock waits.
    Deadlock {
        /// True for a lock-wait cycle. Other threads may still have been running.
        cycle: bool,
        /// The waiting threads.
        waiting: Vec<Stuck>,
    },
    /// A thread of a crashed node kept running by repeatedly catching the unwind.
    SwallowedCrash {
        /// The thread, and the last operation from which it was unwound.
        place: Place,
        /// How many times it caught the unwind.
        times: u32,
    },
    /// A destructor running during a crash or a panic needed a lock held by a live thread.
    LockNeededByDrop {
        /// The unwinding thread, and the line at which it requested the lock.
        place: Place,
        /// The thread that holds the lock, and the line at which it acquired it.
        holder: Option<Place>,
    },
    /// The run exceeded its virtual time limit.
    TimeLimit {
        /// The limit.
        limit: Duration,
    },
    /// The run exceeded its operation limit.
    StepLimit {
        /// The limit.
        limit: u64,
        /// The thread that was running, and its last operation.
        place: Place,
    },
    /// A thread performed [`BUSY_MAX`](crate::constants::BUSY_MAX) operations without waiting for a timer, a message
    /// or a signal.
    Polling {
        /// The thread, and its last operation.
        place: Place,
    },
    /// The run reached [`THREADS_MAX`](crate::constants::THREADS_MAX) live threads.
    TooManyThreads {
        /// One of the threads at the most common blocking site; `None` if no thread is blocked.
        like: Option<Box<Stuck>>,
        /// The number of threads blocked at that line for the same reason.
        alike: usize,
    },
    /// A thread neither called into labrpc nor exited. This terminates the process.
    Stuck {
        /// The thread, and its last call into labrpc.
        place: Place,
        /// True if the thread is asleep in the operating system, false if it is computing.
        blocked: bool,
        /// The thread's stack frames in the code under test, if available, innermost first.
        frames: Vec<String>,
    },
    /// A thread overflowed its stack. This terminates the process.
    StackOverflow {
        /// The thread, and its last call into labrpc.
        place: Place,
        /// The size of its stack in KiB.
        kib: usize,
        /// The thread's stack frames in the code under test, if available, innermost first.
        frames: Vec<String>,
    },
    /// The test failed the run by calling [`crate::World::fail`], or the run exceeded [a limit](crate::limits).
    Stopped {
        /// The test's message.
        message: String,
    },
}

/// A waiting thread, and what it is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stuck {
    /// The thread, and the line at which it is waiting.
    pub place: Place,
    /// What it is waiting for, such as `a lock`.
    pub waiting_for: String,
    /// If it is waiting for a lock, the thread that holds the lock and the line at which it was acquired.
    pub holder: Option<Place>,
    /// The virtual time at which the wait began.
    pub since: Duration,
}

impl Cause {
    /// If the cause is a `todo!`, returns its message, which names the unimplemented code. Falls back to
    /// `the missing code` if there is no message.
    pub fn unwritten(&self) -> Option<&str> {
        let Cause::Panic { message, .. } = self else { return None };
        let rest = message.strip_prefix("not yet implemented")?;
        Some(rest.strip_prefix(": ").unwrap_or("the missing code"))
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[t={:.6}s] {}", self.at.as_secs_f64(), self.cause)
    }
}

impl Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Panic { place, message } => {
                write!(f, "{} panicked at {}: {message}", place.thread, place.line)
            }
            Cause::Deadlock { cycle, waiting } => {
                f.write_str(match (cycle, waiting.len()) {
                    (true, 1) => "deadlock: this thread is waiting for a lock that it already holds",
                    (true, _) => "deadlock: these threads are waiting for each other's locks",
                    (false, _) => "deadlock: all threads are waiting, and nothing can wake any of them",
                })?;
                waiting.iter().try_for_each(|stuck| write!(f, "\n  {stuck}"))
            }
            Cause::SwallowedCrash { place, times } => write!(
                f,
                "{} kept running after its node crashed: it caught the unwind {times} times with catch_unwind, most recently at {}",
                place.thread, place.line
            ),
            Cause::LockNeededByDrop { place, holder } => {
                write!(
                    f,
                    "a Drop in {} needs a lock at {}, but a thread cannot block while it is unwinding from a crash or a panic",
                    place.thread, place.line
                )?;
                match holder {
                    Some(holder) => {
                        write!(f, "; the lock is held by {}, which took it at {}", holder.thread, holder.line)
                    }
                    None => Ok(()),
                }
            }
            Cause::TimeLimit { limit } => {
                write!(f, "the run exceeded its limit of {} s of virtual time", limit.as_secs_f64())
            }
            Cause::StepLimit { limit, place } => write!(
                f,
                "the run exceeded its limit of {limit} operations, such as locks and sends; the last one was in {} at {}",
                place.thread, place.line
            ),
            Cause::Polling { place } => {
                write!(
                    f,
                    "{} polls without letting time pass: it is busy-waiting at {}",
                    place.thread, place.line
                )
            }
            Cause::TooManyThreads { like, alike } => {
                write!(f, "the run reached its limit of {THREADS_MAX} live threads")?;
                match like {
                    Some(stuck) => write!(
                        f,
                        "; {alike} of them are waiting for {} at {}, such as {}",
                        stuck.waiting_for, stuck.place.line, stuck.place.thread
                    ),
                    None => Ok(()),
                }
            }
            Cause::Stuck { place, blocked: false, frames } => {
                write!(f, "{} is in an endless loop{}", place.thread, at_frames(frames))?;
                // Elsewhere, the watchdog cannot tell a loop from a blocked thread.
                if frames.is_empty() && !cfg!(any(target_os = "linux", windows)) {
                    f.write_str(", or is blocked on a lock or channel from std")?;
                }
                write!(f, "\n  its last call into labrpc was at {}", place.line)
            }
            Cause::Stuck { place, blocked: true, frames } => {
                let where_blocked = at_frames(frames);
                write!(f, "{} is blocked by something outside the simulation{where_blocked}", place.thread)?;
                write!(f, "\n  its last call into labrpc was at {}", place.line)?;
                f.write_str("\n  is it waiting on a lock, channel or timeout from std or parking_lot? Use labrpc::sync and labrpc::channel instead")
            }
            Cause::StackOverflow { place, kib, frames } => {
                write!(f, "{} overflowed its stack of {kib} KiB{}", place.thread, at_frames(frames))?;
                write!(f, "\n  its last call into labrpc was at {}", place.line)
            }
            Cause::Stopped { message } => f.write_str(message),
        }
    }
}

impl Display for Stuck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stuck { place, waiting_for, holder, since } = self;
        write!(
            f,
            "{} has been waiting for {waiting_for} at {} since t={:.6}s",
            place.thread,
            place.line,
            since.as_secs_f64()
        )?;
        match holder {
            Some(holder) if holder.thread == place.thread => {
                write!(f, " (it already took this lock at {})", holder.line)
            }
            Some(holder) => write!(f, " (held by {}, which took it at {})", holder.thread, holder.line),
            None => Ok(()),
        }
    }
}

pub(crate) fn at_frames(frames: &[String]) -> String {
    match frames {
        [] => String::new(),
        [first, outer @ ..] => {
            let outer: String = outer.iter().map(|frame| format!("\n  called from {frame}")).collect();
            format!(", at {first}{outer}")
        }
    }
}
