//! Benchmarks the linearizability checker on short runs, long runs, a hot key, and histories that require search.
//!
//! `cargo bench -p labbench --bench check` measures a release build; add `--profile dev` for the build that `cargo
//! lab` runs. The numbers are CPU times: the median and the best of several rounds. They include finding the witness,
//! but not formatting the report.

#[path = "../../../tools/labcheck/tests/it/common/mod.rs"]
mod common;

use std::hint::black_box;

use common::register::{self, RegisterPlan};
use common::store::{Fault, Plan, Values};
use common::{Rng, store};
use labbench::cpu_time;
use labcheck::{KvHistory, Limits, RegisterModel, Verdict, check_kv, check_model, report_kv};

const ROUNDS: usize = 9;

fn main() {
    println!(
        "{:<52} {:>5} {:>8} {:>10} {:>10} {:>9}",
        "", "ok", "illegal", "undecided", "median ms", "best ms"
    );
    let short = Plan { operations: 150, keys: 2, ..PLAN };
    kv("1,000 runs of 150 operations", &runs(1_000, short));
    kv("  with stale reads", &runs(1_000, Plan { fault: Some(Fault::StaleRead), ..short }));
    let long = Plan { clients: 20, operations: 100_000, keys: 10, ..PLAN };
    kv("100,000 operations on 10 keys", &runs(1, long));
    kv("  with a stale read", &[with_stale_read(long)]);
    let hot = Plan { clients: 15, operations: 2_000, puts: 0, ..PLAN };
    kv("one key, appends only, 15 clients, 2,000 operations", &runs(1, hot));
    kv("  with a stale read", &[with_stale_read(hot)]);
    let wide = Plan { clients: 50, operations: 1_700, ..PLAN };
    let restarting = Plan { values: Values::Restarting(300), rests: 6, ..wide };
    kv_each("50 clients, 1,700 operations, repeated values", restarting);
    kv_each("  with a stale read", late(Fault::StaleRead, restarting));
    kv_each("  with a duplicate append", late(Fault::DuplicateAppend, restarting));
    let few = Plan { values: Values::Few, puts: 10, ..wide };
    kv_each("50 clients, 1,700 operations, puts of 4 values", few);
    kv_each("  with a stale read", late(Fault::StaleRead, few));
    for (name, rests, unknown, faulty) in [
        ("register, 50 clients, 1,700 operations", 6, 0, false),
        ("  with 1 in 50 outcomes unknown", 6, 50, false),
        ("  with 1 in 10 outcomes unknown", 6, 10, false),
        ("  with wrong reads", 6, 0, true),
        ("  with 1 in 50 outcomes unknown and wrong reads", 6, 50, true),
        ("register, 50 clients that are never idle", 1, 0, false),
        ("  with 1 in 50 outcomes unknown", 1, 50, false),
    ] {
        registers(
            name,
            RegisterPlan { rests, unknown, wrong_reads: if faulty { 8 } else { 0 }, ..RegisterPlan::LONG },
        );
    }
    report(&with_stale_read(long));
}

/// One operation in 50 has an unknown outcome.
const PLAN: Plan = Plan { unknown: 50, ..Plan::CORRECT };

fn runs(count: u64, plan: Plan) -> Vec<KvHistory> {
    (0..count).map(|seed| store::run(&mut Rng::new(seed), plan)).collect()
}

/// Adds a fault that occurs once, near the end.
fn late(fault: Fault, plan: Plan) -> Plan {
    Plan { fault: Some(fault), late_fault: true, ..plan }
}

fn with_stale_read(plan: Plan) -> KvHistory {
    store::run(&mut Rng::new(7), late(Fault::StaleRead, plan))
}

/// Measures all histories together.
fn kv(name: &str, histories: &[KvHistory]) {
    let verdicts: Vec<_> = histories.iter().map(check_kv).collect();
    let ok = verdicts.iter().filter(|verdict| verdict.is_linearizable()).count();
    let illegal = verdicts.iter().filter(|verdict| verdict.is_illegal()).count();
    let times = rounds(|| histories.iter().map(check_kv).filter(Verdict::is_illegal).count());
    row(name, [ok, illegal, histories.len() - ok - illegal], &times);
}

/// Measures each history separately, because their costs vary.
fn kv_each(name: &str, plan: Plan) {
    each(name, &runs(20, plan), check_kv);
}

fn registers(name: &str, plan: RegisterPlan) {
    let histories: Vec<_> = (0..20).map(|seed| register::run(&mut Rng::new(seed), plan)).collect();
    each(name, &histories, |history| check_model(history, &RegisterModel, Limits::default()));
}

fn each<T, W>(name: &str, histories: &[T], check: impl Fn(&T) -> Verdict<W>) {
    let (mut ok, mut illegal, mut times) = (0, 0, Vec::new());
    for history in histories {
        let before = cpu_time();
        let verdict = check(history);
        times.push((cpu_time() - before).as_secs_f64() * 1e3);
        ok += usize::from(verdict.is_linearizable());
        illegal += usize::from(verdict.is_illegal());
    }
    times.sort_by(f64::total_cmp);
    row(name, [ok, illegal, histories.len() - ok - illegal], &times);
    println!("{:<52} {:>36.2}", "    slowest", times[times.len() - 1]);
}

fn report(history: &KvHistory) {
    let verdict = check_kv(history);
    let times = rounds(|| report_kv(history, &verdict).len());
    row("report on 100,000 operations", [0, 1, 0], &times);
}

fn rounds<T>(run: impl Fn() -> T) -> Vec<f64> {
    let mut times = Vec::new();
    for _ in 0..ROUNDS {
        let before = cpu_time();
        black_box(run());
        times.push((cpu_time() - before).as_secs_f64() * 1e3);
    }
    times.sort_by(f64::total_cmp);
    times
}

/// Prints how many histories are linearizable, illegal and undecided, and how long the checks took.
fn row(name: &str, [ok, illegal, undecided]: [usize; 3], times: &[f64]) {
    let (median, best) = (times[times.len() / 2], times[0]);
    println!("{name:<52} {ok:>5} {illegal:>8} {undecided:>10} {median:>10.2} {best:>9.2}");
}
