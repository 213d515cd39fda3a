//! Optional limits on a run's work and memory, for running code that may be wrong.
//!
//! A run has none unless it is started with [`run_with_limits`](crate::run_with_limits).

use std::fmt::{self, Display};

use crate::ids::NodeId;
use crate::location::Place;

/// The limits of a run.
///
/// Each call and each disk write is one unit of work, plus one for every 1,000 bytes. Those 1,000 grow by a twentieth of
/// the bytes that the workload has written, so sending all of its data costs at most 20 units, however large it is.
/// A record that a disk write keeps counts as one byte. Every 64 waits for a lock are one more unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The work that any run may do.
    pub work: u64,
    /// The further work for each second of virtual time.
    pub work_per_second: u64,
    /// The further work for each call to [`World::note_operation`](crate::World::note_operation).
    pub work_per_operation: u64,
    /// The heap memory that a run may hold, in bytes. It is enforced only by a
    /// [`CachingAllocator`](crate::CachingAllocator), and exceeding it [terminates the process](crate::on_fatal).
    pub memory: usize,
}

impl Limits {
    /// No limits.
    pub const NONE: Limits =
        Limits { work: u64::MAX, work_per_second: 0, work_per_operation: 0, memory: usize::MAX };
}

/// A limit that a run has exceeded. The run fails with [`Cause::Stopped`](crate::Cause::Stopped) and this text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Overrun {
    /// The run did too much work.
    Work {
        /// The budget at that moment.
        budget: u64,
        /// The costliest activities at the end of the run, in descending order.
        repeated: Vec<Repeated>,
    },
    /// The run allocated too much memory.
    Memory {
        /// The limit, in bytes.
        limit: usize,
        /// The thread whose allocation exceeded it, and its last call into labrpc.
        place: Place,
        /// That thread's stack frames in the code under test, if available, innermost first.
        frames: Vec<String>,
    },
}

/// Calls of one kind to one node, or disk writes, that a node made from one line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Repeated {
    /// The node.
    pub node: NodeId,
    /// The line.
    pub line: String,
    pub(crate) description: String,
}

impl Display for Overrun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Overrun::Work { budget, repeated } => {
                write!(f, "the run exceeded its work budget of {budget} units")?;
                repeated.iter().try_for_each(|one| write!(f, "\n  {}, at {}", one.description, one.line))
            }
            Overrun::Memory { limit, place, frames } => write!(
                f,
                "the run exceeded its memory limit of {} MB\n  the last allocation was in {}{}\n  its last call into labrpc was at {}",
                limit / 1_000_000,
                place.thread,
                crate::failure::at_frames(frames),
                place.line
            ),
        }
    }
}
