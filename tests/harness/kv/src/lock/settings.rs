//! The arguments of `KvLock::make`: the lease and the names of the locks, either fixed or chosen by the seed.

use std::time::Duration;

use harness_core::Context;

/// The lease duration, unless the seed chooses it: hundreds of times the latency of a store operation.
pub const LEASE: Duration = Duration::from_secs(2);

/// The leases in milliseconds. The shortest leaves room for a store that commits only with its heartbeats. Long ones
/// are rare, because they make a run longer.
const LEASES: [u64; 7] = [1_200, 2_000, 1_250, 3_300, 1_300, 1_500, 1_200];

/// Pairs of names that are easy to confuse, with their names in coverage reports.
const NAMES: [([&str; 2], &str); 5] = [
    (["", " "], "empty lock name"),
    (["lock", "locks"], "plain lock name"),
    (["job 7 0", "job 7 1"], "lock name with spaces"),
    (["Größe:锁", "größe:锁"], "lock name outside ASCII"),
    (
        [
            "/services/billing/regions/eu-west/databases/invoices/migrations/primary",
            "/services/billing/regions/eu-west/databases/invoices/migrations/standby",
        ],
        "long lock name",
    ),
];

/// The settings of a run's locks.
#[derive(Clone, Copy)]
pub(super) struct Settings {
    pub(super) lease: Duration,
    /// The name of the main lock, and that of a second one.
    pub(super) names: [&'static str; 2],
}

impl Settings {
    pub(super) const FIXED: Settings = Settings { lease: LEASE, names: NAMES[1].0 };

    /// Both settings rotate with the seed, so that any twenty consecutive seeds cover each value. Seed 1 has the
    /// fixed settings, which the book's diagrams show.
    pub(super) fn draw(context: &Context) -> Settings {
        let turn = |count: usize| (context.world().seed() % count as u64) as usize;
        let lease = Duration::from_millis(LEASES[turn(LEASES.len())]);
        let (names, situation) = NAMES[turn(NAMES.len())];
        context.probe(situation);
        context.probe(format_args!("lease of {} s", lease.as_secs_f64()));
        context.note_setup(|| format!("the lock {:?} has a lease of {} s", names[0], lease.as_secs_f64()));
        Settings { lease, names }
    }
}
