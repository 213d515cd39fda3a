//! Spreads a small space of cases over the seeds, so that any default range of seeds covers all of it.

use std::time::Duration;

use labgrading::ENUMERATED_PROBE;

use crate::context::Context;

/// Any this many consecutive seeds cover a space of cases.
pub const SEEDS: usize = 20;

/// What must last is checked again after this time, and after [`MANY`] entries.
pub const LONG_TIME: Duration = Duration::from_secs(120);

/// A count far above the usual, and above any likely cap.
pub const MANY: usize = 1_100;

/// This seed's share of `cases`, in order.
pub fn share<T>(context: &Context, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    context.probe(ENUMERATED_PROBE);
    cases.into_iter().skip((context.world().seed() % SEEDS as u64) as usize).step_by(SEEDS)
}

/// This seed's part, from 1 to 20, and a delay of that many sixteenths of `interval`. The last four exceed the interval.
pub fn swept_delay(context: &Context, interval: Duration) -> (u32, Duration) {
    context.probe(ENUMERATED_PROBE);
    let place = (context.world().seed() % SEEDS as u64) as u32;
    // The stride spreads even the three seeds of `cargo test` over the interval.
    let part = place * 7 % SEEDS as u32 + 1;
    (part, interval * part / 16)
}

/// True on one seed in ten. A test then also tries a long time or a large count, which would be slow on every seed.
pub fn is_extreme(seed: u64) -> bool {
    seed % 10 == 3
}
