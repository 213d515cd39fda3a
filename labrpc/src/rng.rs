//! Random number generation, as a replacement for the `rand` crate.
//!
//! Inside a simulation, each node draws from its own stream, which is derived from the run's seed. Outside,
//! each OS thread has its own stream, seeded by the operating system.

use std::cell::RefCell;
use std::hash::BuildHasher;
use std::ops::Range;
use std::time::Duration;

use crate::sim::here;
use crate::streams::{Purpose, Stream};

/// Returns 64 random bits.
pub fn next_u64() -> u64 {
    with_stream(Stream::next_u64)
}

/// Returns a random number in `range`.
///
/// # Panics
///
/// If `range` is empty.
#[track_caller]
#[doc(alias("random_range", "gen_range"))]
pub fn range(range: Range<u64>) -> u64 {
    assert!(range.start < range.end, "rng::range needs a non-empty range, got {range:?}");
    with_stream(|stream| stream.range(range))
}

/// Returns a random duration in `range`, in whole nanoseconds.
///
/// # Panics
///
/// If `range` is empty.
#[track_caller]
pub fn duration(range: Range<Duration>) -> Duration {
    assert!(range.start < range.end, "rng::duration needs a non-empty range, got {range:?}");
    with_stream(|stream| stream.duration(&range))
}

/// Returns true with probability `p`.
#[doc(alias("random_bool", "gen_bool"))]
pub fn chance(p: f64) -> bool {
    with_stream(|stream| stream.chance(p))
}

#[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
fn random_seed() -> u64 {
    std::hash::RandomState::new().hash_one(())
}

fn with_stream<R>(f: impl FnOnce(&mut Stream) -> R) -> R {
    thread_local! {
        static REAL: RefCell<Stream> = RefCell::new(Stream::new(random_seed(), Purpose::Node, 0));
    }
    match here() {
        Some(sim) => sim.nodes.draw(f),
        None => REAL.with(|stream| f(&mut stream.borrow_mut())),
    }
}
