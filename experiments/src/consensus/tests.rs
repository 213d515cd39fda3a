//! Checks agreement and progress, and the claims of the book's page. Ten rows of 100 runs cover seeds 1 to 1,000.

use super::checker::{Checker, NO_OP, Value};
use super::multi_paxos::EXPERIMENT as MULTI_PAXOS;
use super::paxos::EXPERIMENT as PAXOS;
use super::zab::EXPERIMENT as ZAB;
use crate::experiment::{Experiment, test_seeds};

fn first_seeds() -> impl Iterator<Item = u64> {
    test_seeds().map(|row| 100 * row - 99)
}

#[test]
fn paxos_agrees_and_backoff_ends_the_duel() {
    let (paxos, columns) = (Experiment { runs: 100, ..PAXOS }, ["ballots", "decided ms", "progress %"]);
    let usual = paxos.defaults().with("servers", 5).with("loss-percent", 2).with("uptime-ms", 500);
    for seed in first_seeds() {
        let [duel_ballots, duel_time, duel_progress] = paxos.cells("retry-at-once", &usual, seed, columns);
        let [ballots, time, progress] = paxos.cells("backoff", &usual, seed, columns);
        assert_eq!([duel_progress, progress], [100.0; 2], "seed {seed}");
        assert!(duel_ballots > 4.0 * ballots && duel_time > 3.0 * time, "seed {seed}");

        let lossy = usual.clone().with("loss-percent", 20);
        let [lossy_ballots] = paxos.cells("retry-at-once", &lossy, seed, ["ballots"]);
        assert!(lossy_ballots < 0.75 * duel_ballots, "seed {seed}: {lossy_ballots} and {duel_ballots}");
    }
}

#[test]
fn multi_paxos_agrees_and_only_both_of_rafts_restrictions_leave_nothing_missing() {
    let columns = ["missing", "no-ops", "unordered", "progress %"];
    for seed in first_seeds() {
        let [any, vote, both] = ["any-leader", "raft-vote", "raft-vote-no-gaps"]
            .map(|design| MULTI_PAXOS.cells(design, &MULTI_PAXOS.defaults(), seed, columns));
        assert!(any[0] > vote[0], "seed {seed}: {any:?} and {vote:?}");
        for [missing, no_ops, unordered, progress] in [any, vote] {
            assert!(missing > 0.0 && no_ops > 0.0 && unordered > 0.0 && progress == 100.0, "seed {seed}");
        }
        // Primary order can still break: unlike in Raft, an acceptor keeps an old leader's longer suffix.
        let [missing, no_ops, _, progress] = both;
        assert_eq!([missing, no_ops, progress], [0.0, 0.0, 100.0], "seed {seed}");
    }
}

#[test]
fn without_faults_a_duel_can_outlast_the_run() {
    for seed in first_seeds() {
        let progress = |design, name, value| {
            PAXOS.cells(design, &PAXOS.defaults().with(name, value), seed, ["progress %"])[0]
        };
        assert!(progress("retry-at-once", "scripted", 0) < 90.0, "seed {seed}");
        assert_eq!(progress("retry-at-once", "scripted", 1), 0.0, "seed {seed}");
        assert_eq!(progress("retry-at-once", "loss-percent", 20), 100.0, "seed {seed}");
        assert_eq!([0, 1].map(|value| progress("backoff", "scripted", value)), [100.0; 2], "seed {seed}");
    }
}

#[test]
fn both_of_rafts_restrictions_make_recovery_unnecessary() {
    for seed in first_seeds() {
        let cells = MULTI_PAXOS.cells("raft-rules", &MULTI_PAXOS.defaults(), seed, ["missing", "progress %"]);
        assert_eq!(cells, [0.0, 100.0], "seed {seed}");
    }
}

#[test]
fn crashes_alone_leave_gaps() {
    let reliable = MULTI_PAXOS.defaults().with("loss-percent", 0);
    for seed in first_seeds() {
        assert_ne!(MULTI_PAXOS.row("no-recovery", &reliable, seed).violations, [], "seed {seed}");
    }
}

#[test]
fn zab_agrees_and_keeps_primary_order() {
    for seed in first_seeds() {
        let columns = ["truncated", "unordered", "progress %"];
        let [truncated, unordered, progress] = ZAB.cells("sync", &ZAB.defaults(), seed, columns);
        assert!(truncated > 0.0, "seed {seed}");
        assert_eq!([unordered, progress], [0.0, 100.0], "seed {seed}");
    }
}

#[test]
fn faults_expose_the_missing_synchronization() {
    let calm = ZAB.defaults().with("loss-percent", 0).with("uptime-ms", 1_000_000);
    for seed in first_seeds() {
        let [usual, calm] =
            [&ZAB.defaults(), &calm].map(|settings| ZAB.row("no-sync", settings, seed).violations.len());
        assert!(usual > 50 && calm < 10, "seed {seed}: {usual} and {calm}");
    }
}

#[test]
fn each_removed_rule_is_caught_within_20_seeds() {
    for (experiment, design) in [(PAXOS, "no-promise"), (MULTI_PAXOS, "no-recovery"), (ZAB, "no-sync")] {
        let experiment = Experiment { runs: 20, ..experiment };
        for seed in first_seeds() {
            assert_ne!(
                experiment.row(design, &experiment.defaults(), seed).violations,
                [],
                "{design}, seed {seed}"
            );
        }
    }
}

#[test]
fn the_checker_names_both_values() {
    let report = labrpc::run(&labrpc::Config::new(1), |world| {
        let checker = Checker::new(&world, 3);
        checker.decide(0, 0, Value(4, 1));
        checker.decide(1, 0, Value(4, 1));
        checker.decide(2, 0, NO_OP);
    });
    let message = report.outcome.expect_err("the values conflict").to_string();
    assert!(message.contains("in slot 0, S0 decided 4.1, but S2 decided no-op"), "{message}");
}
