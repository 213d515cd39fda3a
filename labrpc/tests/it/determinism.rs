//! Programs that would normally depend on more than their seed. labrpc either makes them deterministic or
//! detects that they are not.
#![cfg_attr(target_os = "linux", expect(clippy::disallowed_types, reason = "it tests those keys"))]

use std::collections::BTreeSet;

use labrpc::{Config, Disk, DiskWrite};
#[cfg(target_os = "linux")]
use {
    crate::{failure, ms, run},
    insta::assert_snapshot,
    labrpc::thread,
    std::collections::HashSet,
};

use crate::start_plain;

/// A program whose result may depend on something other than its seed.
type Program = fn() -> Vec<u64>;

/// Returns the hash of a run that saves the result of `program` to disk, so that the hash covers it.
fn hash_of(seed: u64, program: Program) -> u64 {
    let report = labrpc::run(&Config::new(seed), move |world| {
        let node = world.add_node("S0");
        start_plain(&world, node, move || {
            let header: Vec<u8> = program().iter().flat_map(|number| number.to_le_bytes()).collect();
            Disk::simulated(node).write(DiskWrite { header, ..DiskWrite::default() }, &());
        });
    });
    assert_eq!(report.outcome, Ok(()));
    report.trace_hash
}

/// Returns the iteration order of a hash set, which std seeds from the operating system.
#[cfg(target_os = "linux")]
fn hash_order() -> Vec<u64> {
    (0..20).collect::<HashSet<u64>>().into_iter().collect()
}

/// Returns times from both of std's clocks.
#[cfg(target_os = "linux")]
fn real_clock() -> Vec<u64> {
    let start = std::time::Instant::now();
    thread::sleep(ms(7));
    let today = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    vec![start.elapsed().as_nanos() as u64, today.expect("time does not run backwards").as_nanos() as u64]
}

/// Returns numbers that depend on random bytes from the operating system, through std's hash keys.
#[cfg(target_os = "linux")]
fn system_randomness() -> Vec<u64> {
    use std::hash::{BuildHasher, RandomState};
    (0..4).map(|_| RandomState::new().hash_one(1)).collect()
}

#[cfg(target_os = "linux")]
#[test]
fn hash_order_clocks_and_randomness_depend_only_on_the_seed() {
    for program in [hash_order as Program, real_clock, system_randomness] {
        for seed in 0..20 {
            assert_eq!(hash_of(seed, program), hash_of(seed, program), "seed {seed}");
        }
    }
    for program in [hash_order as Program, system_randomness] {
        assert_ne!(hash_of(1, program), hash_of(2, program));
    }
    run(1, |_| assert!((7_000_000..7_010_000).contains(&real_clock()[0])));
}

#[cfg(target_os = "linux")]
#[test]
fn a_real_thread_fails_the_run() {
    let text = failure(1, |world| {
        let node = world.add_node("S0");
        start_plain(&world, node, || drop(std::thread::spawn(|| ())));
    });
    assert_snapshot!(text);
}

#[cfg(target_os = "linux")]
#[test]
fn a_real_sleep_fails_the_run() {
    let text = failure(1, |world| {
        let node = world.add_node("S0");
        start_plain(&world, node, || std::thread::sleep(std::time::Duration::from_secs(3600)));
    });
    assert_snapshot!(text);
}

/// Addresses cannot be hidden. A program that orders values by address runs differently when it is repeated,
/// which is how the grader detects it.
#[test]
fn ordering_by_address_differs_between_runs() {
    fn by_address() -> Vec<u64> {
        let boxes: BTreeSet<*const u64> =
            (0..8_u64).map(|n| Box::into_raw(Box::new(n)).cast_const()).collect();
        boxes.into_iter().map(|address| address as u64).collect()
    }
    let hashes: BTreeSet<u64> = (0..5).map(|_| hash_of(1, by_address)).collect();
    assert!(hashes.len() > 1);
}
