//! Random stalls whose length scales with the operation under test.
//!
//! A stall that is shorter than an operation reorders the steps of concurrent operations. A longer one lets whole
//! operations run between two steps of a thread. Each exposes different races.

use std::time::Duration;

use labrpc::Stalls;

use crate::context::Context;

/// Stalls for a test of an operation that takes `operation` without faults. Their scale rotates with the seed. The
/// shortest hit one in `one_in` stall points; longer ones are rarer, so that the servers still make progress.
pub fn scaled_stalls(context: &Context, one_in: u32, operation: Duration) -> Stalls {
    let (situation, rarity, span) = match context.world().seed() % 3 {
        0 => ("stalls shorter than the operation", 1, operation / 8..operation),
        1 => ("stalls about as long as the operation", 2, operation / 2..operation * 4),
        _ => ("stalls longer than the operation", 4, operation * 2..operation * 16),
    };
    context.probe(situation);
    Stalls { one_in: one_in * rarity, span }
}
