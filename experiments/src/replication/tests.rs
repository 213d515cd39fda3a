//! Asserts each effect that the book claims, on ten seeds.

use super::{failover, replica_reads, split_brain, two_regions};
use crate::experiment::test_seeds;

#[test]
fn a_session_token_trades_latency_for_reading_your_own_writes() {
    let experiment = replica_reads::EXPERIMENT;
    for seed in test_seeds() {
        let run = |design, apply| {
            let settings = experiment.defaults().with("apply-ms", apply);
            experiment.cells(design, &settings, seed, ["misses own %", "misses any %", "read p99 ms"])
        };
        let [replica, token, primary] =
            ["replica", "session-token", "primary"].map(|design| run(design, 100));
        assert!(replica[0] > 25.0, "seed {seed}: {replica:?}");
        assert!(token[0] == 0.0 && token[1] > 75.0 && token[2] > 20.0 * replica[2], "seed {seed}: {token:?}");
        assert_eq!(primary[..2], [0.0, 0.0], "seed {seed}");
        let [replica, token] = ["replica", "session-token"].map(|design| run(design, 1000));
        assert!(
            replica[0] > 99.0 && token[0] == 0.0 && token[2] > 1000.0,
            "seed {seed}: {replica:?} {token:?}"
        );
    }
}

#[test]
fn min_replicas_bounds_the_loss_and_a_majority_prevents_it() {
    let experiment = failover::EXPERIMENT;
    for seed in test_seeds() {
        let run = |design, partition| {
            let settings = experiment.defaults().with("partition-ms", partition);
            experiment.cells(design, &settings, seed, ["lost", "failed", "p50 ms"])
        };
        let [plain, bounded, majority] =
            ["async", "min-replicas", "majority"].map(|design| run(design, 5000));
        assert!(plain[0] > 3.0 * bounded[0] && bounded[0] > 50.0, "seed {seed}: {plain:?} {bounded:?}");
        assert!(plain[1] < bounded[1] && bounded[1] < majority[1], "seed {seed}");
        assert!(majority[0] == 0.0 && majority[2] > 2.0 * plain[2], "seed {seed}: {majority:?} {plain:?}");
        assert!(run("async", 2500)[0] < 0.6 * plain[0], "seed {seed}");
        assert_eq!(run("min-replicas", 2500)[0], bounded[0], "seed {seed}");
        assert_eq!(run("async", 500)[0], 0.0, "seed {seed}");
        // This partition heals at about the time of the failover.
        assert_eq!(run("majority", 900 + 20 * seed)[0], 0.0, "seed {seed}");
    }
}

#[test]
fn two_writers_stay_available_and_lose_updates() {
    let experiment = two_regions::EXPERIMENT;
    for seed in test_seeds() {
        let run = |design, partition| {
            let settings = experiment.defaults().with("partition-ms", partition);
            experiment.cells(design, &settings, seed, ["lost", "failed", "p75 ms", "p99 ms"])
        };
        let [one, two, home] = ["one-writer", "two-writers", "home-region"].map(|design| run(design, 3000));
        assert!(one[0] == 0.0 && one[2] > 76.0, "seed {seed}: {one:?}");
        assert!(two[0] > 50.0 && two[1] == 0.0 && two[3] < 5.0, "seed {seed}: {two:?}");
        assert!(home[0] == 0.0 && home[2] < 5.0 && home[3] > 76.0, "seed {seed}: {home:?}");
        assert!(home[1] > 0.0 && one[1] > 3.0 * home[1], "seed {seed}: {one:?} {home:?}");
        let [lost, ..] = run("two-writers", 0);
        assert!(lost > 0.0 && lost < two[0], "seed {seed}: {lost}");
    }
}

#[test]
fn only_a_majority_is_safe_and_survives_each_fault() {
    let (experiment, columns) =
        (split_brain::EXPERIMENT, ["sold twice", "S2 down %", "partition %", "S0 down %"]);
    for seed in test_seeds() {
        let row = |design| experiment.cells(design, &experiment.defaults(), seed, columns);
        assert_eq!(row("wait-for-both"), [0.0, 100.0, 0.0, 0.0], "seed {seed}");
        assert_eq!(row("use-either"), [10.0, 100.0, 100.0, 100.0], "seed {seed}");
        assert_eq!(row("arbiter"), [0.0, 0.0, 50.0, 100.0], "seed {seed}");
        assert_eq!(row("majority"), [0.0, 100.0, 50.0, 100.0], "seed {seed}");
    }
}
