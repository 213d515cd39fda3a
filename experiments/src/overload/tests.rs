//! Each effect that the book claims, on ten seeds.

use super::{load_balancing, load_shedding, queue, rate_limit, retry_storm};
use crate::experiment::{Experiment, test_seeds};

/// Checks each seed's table: one row for each design, with the named columns.
fn check<const ROWS: usize, const COLUMNS: usize>(
    experiment: &Experiment,
    change: Option<(&str, u64)>,
    columns: [&str; COLUMNS],
    claim: impl Fn([[f64; COLUMNS]; ROWS]) -> bool,
) {
    let settings = change.into_iter().fold(experiment.defaults(), |all, (name, value)| all.with(name, value));
    for seed in test_seeds() {
        let table =
            std::array::from_fn(|row| experiment.cells(experiment.designs[row].0, &settings, seed, columns));
        assert!(claim(table), "seed {seed}, {change:?}, {columns:?}: {table:.1?}");
    }
}

#[test]
fn retries_sustain_an_outage_unless_they_are_limited() {
    let columns = ["success %", "success %, last 5 s", "calls per request"];
    check(&retry_storm::EXPERIMENT, None, columns, |[retry, backoff, breaker, budget]| {
        [retry, backoff].iter().all(|&[_, finally, calls]| finally == 0.0 && calls > 2.5)
            && [breaker, budget].iter().all(|&[_, finally, calls]| finally > 99.0 && calls < 1.1)
            && breaker[0] > budget[0]
    });
}

#[test]
fn a_server_with_room_for_every_retry_recovers() {
    check(&retry_storm::EXPERIMENT, Some(("load-percent", 25)), ["success %, last 5 s"], |table: [_; 4]| {
        table.iter().all(|&[finally]| finally > 99.0)
    });
}

#[test]
fn shedding_and_degrading_preserve_goodput() {
    check(&load_shedding::EXPERIMENT, None, ["goodput/s", "full %", "late %"], |[all, shed, degrade]| {
        shed[0] > 195.0
            && shed[0] > 5.0 * all[0]
            && degrade[0] > 1.8 * shed[0]
            && degrade[1] < shed[1]
            && shed[2] + degrade[2] == 0.0
    });
}

#[test]
fn degrading_has_a_capacity_too() {
    check(
        &load_shedding::EXPERIMENT,
        Some(("peak-percent", 800)),
        ["goodput/s"],
        |[_, [shed], [degrade]]| shed > 195.0 && degrade < shed / 2.0,
    );
}

#[test]
fn shedding_is_useless_if_the_backlog_outlasts_the_timeout() {
    check(&load_shedding::EXPERIMENT, Some(("backlog", 100)), ["goodput/s"], |[[all], [shed], _]| {
        shed < 1.1 * all
    });
}

#[test]
fn a_fixed_window_admits_twice_its_limit_and_so_does_a_large_bucket() {
    let columns = ["most in any second", "spike admitted %"];
    // The client counts by the time of sending, so network delay can add a request.
    check(&rate_limit::EXPERIMENT, None, columns, |[window, bucket]| {
        window[0] >= 198.0 && window[1] == 100.0 && (118.0..=121.0).contains(&bucket[0]) && bucket[1] < 50.0
    });
    check(&rate_limit::EXPERIMENT, Some(("bucket-size", 100)), columns, |[_, [most, spike]]| {
        most >= 198.0 && spike == 100.0
    });
}

#[test]
fn a_queue_trades_rejections_for_delay_and_adds_no_capacity() {
    let columns = ["handled/s in peak", "rejected %", "max delay ms", "last delay ms"];
    check(&queue::EXPERIMENT, None, columns, |[unbounded, bounded]| {
        [unbounded, bounded].iter().all(|&[rate, .., last]| (195.0..=200.5).contains(&rate) && last < 50.0)
            && unbounded[1] == 0.0
            && bounded[1] > 15.0
            && unbounded[2] > 3000.0
            && bounded[2] < 510.0
    });
}

#[test]
fn an_unbounded_queue_never_drains_under_sustained_overload() {
    check(&queue::EXPERIMENT, Some(("load-percent", 120)), ["last delay ms"], |[[unbounded], [bounded]]| {
        unbounded > 6000.0 && bounded < 510.0
    });
}

#[test]
fn the_best_balancing_policy_depends_on_how_stale_the_counts_are() {
    let experiment = &load_balancing::EXPERIMENT;
    check(experiment, None, ["p90 ms"], |[[round], [least], [two]]| two < round && 1.3 * round < least);
    check(experiment, Some(("balancers", 1)), ["p90 ms"], |[[round], [least], [two]]| {
        least < two && two < round
    });
    check(experiment, Some(("refresh-ms", 2000)), ["p90 ms"], |[[round], [least], [two]]| {
        round < two && two < least
    });
}
