//! Each effect that the book claims for the cache experiments, on ten seeds.

use super::{aside, avalanche, expiry, penetration, stampede};
use crate::experiment::{Experiment, test_seeds};

/// Returns a function that runs a design, with some parameters changed, and returns the cells of `columns`.
fn table<const N: usize>(
    experiment: Experiment,
    seed: u64,
    columns: [&str; N],
) -> impl Fn(&str, &[(&str, u64)]) -> [f64; N] {
    move |design, changes| {
        let settings =
            changes.iter().fold(experiment.defaults(), |old, (name, value)| old.with(name, *value));
        experiment.cells(design, &settings, seed, columns)
    }
}

#[test]
fn only_warm_up_and_jitter_together_prevent_an_avalanche() {
    for seed in test_seeds() {
        let row = table(avalanche::EXPERIMENT, seed, ["peak queries/s", "peak at s", "p99 ms"]);
        for (design, times) in [("cold", 0.0..1.0), ("jitter", 0.0..1.0), ("warm-up", 5.0..6.0)] {
            let [peak, time, p99] = row(design, &[]);
            assert!(peak > 1_500.0 && times.contains(&time) && p99 > 2_000.0, "{design}, seed {seed}");
        }
        let [peak, _, p99] = row("both", &[]);
        assert!(peak < 500.0 && p99 < 50.0, "seed {seed}");
        assert!(row("warm-up", &[("ttl-ms", 10_000)])[0] > 1_500.0, "seed {seed}");
        assert!(row("both", &[("jitter-percent", 5)])[0] > 1_000.0, "seed {seed}");
    }
}

#[test]
fn negative_caching_helps_only_if_keys_repeat() {
    for seed in test_seeds() {
        let row = table(
            penetration::EXPERIMENT,
            seed,
            ["repeated: queries/s", "random: queries/s", "cache entries"],
        );
        let ([repeated, random, entries], negative) = (row("rows-only", &[]), row("negative", &[]));
        assert!(negative[0] < repeated / 20.0 && negative[1] > 0.99 * random, "seed {seed}");
        assert!(negative[2] > 2.0 * entries, "seed {seed}");
        let bloom = row("bloom", &[]);
        assert!(bloom[0] < repeated / 20.0 && bloom[1] < random / 50.0, "seed {seed}");
        assert!(row("bloom", &[("bits-per-key", 2)])[1] > random / 3.0, "seed {seed}");
    }
}

#[test]
fn single_flight_sends_one_query_per_server() {
    for seed in test_seeds() {
        let row = table(stampede::EXPERIMENT, seed, ["queries", "database busy ms", "p99 ms"]);
        let ([queries, busy, p99], single) = (row("naive", &[]), row("single-flight", &[]));
        assert!((150.0..260.0).contains(&queries) && busy > 1_500.0, "seed {seed}");
        assert!(single[0] == 4.0 && single[2] < p99 / 10.0, "seed {seed}");
        assert!((70.0..=100.0).contains(&row("single-flight", &[("servers", 100)])[0]), "seed {seed}");
    }
}

#[test]
fn a_double_delete_narrows_the_race_and_a_lease_closes_it() {
    for seed in test_seeds() {
        let (row, slow) = (table(aside::EXPERIMENT, seed, ["stale", "fresh"]), [("pause-ms", 100)]);
        let [first, second, double] =
            ["delete-first", "update-first", "double-delete"].map(|name| row(name, &[])[0]);
        assert!(first > 2.0 * second && second > 3.0 * double && double > 0.0, "seed {seed}");
        assert!(row("double-delete", &slow)[0] > 5.0 * double, "seed {seed}");
        // A cache that rejected every Set would never be stale either.
        for [stale, fresh] in [row("lease", &[]), row("lease", &slow)] {
            assert!(stale == 0.0 && fresh > 200.0, "seed {seed}");
        }
    }
    // The book draws this run.
    assert_eq!(table(aside::EXPERIMENT, 39, ["stale"])("double-delete", &[("rounds", 1)]), [1.0]);
}

#[test]
fn expiry_trades_memory_for_work() {
    for seed in test_seeds() {
        let row = table(expiry::EXPERIMENT, seed, ["peak entries", "checks/s", "longest pass"]);
        let [lazy, sweep, sample] = ["on-access", "sweep", "sample"].map(|design| row(design, &[]));
        assert!(lazy[0] > 4.0 * sweep[0] && lazy[1] < sample[1], "seed {seed}");
        assert!((1.5..2.0).contains(&(sample[0] / sweep[0])) && sample[1] < sweep[1] / 10.0, "seed {seed}");
        let rare = row("sweep", &[("period-ms", 1_000)]);
        assert!(rare[1] < sweep[1] / 5.0 && rare[0] < sample[0] && rare[2] > sweep[2], "seed {seed}");
        assert!(sample[2] < sweep[2] / 2.0, "seed {seed}");
    }
}
