//! Compares labrpc, in both modes, with the libraries that it replaces.
//!
//! The code in `shared` is compiled twice, with different imports: once for crossbeam-channel, parking_lot and `std`,
//! and once for labrpc.

#![expect(clippy::duplicate_mod)]

#[cfg(target_os = "linux")]
mod table;

#[path = "."]
mod original {
    use std::{thread, time};

    use {crossbeam_channel as channel, parking_lot as sync};

    #[path = "shared/mod.rs"]
    pub(crate) mod shared;
}

#[path = "."]
mod replacement {
    use labrpc::{channel, sync, thread, time};

    #[path = "shared/mod.rs"]
    pub(crate) mod shared;
}

use labrpc::limits::Limits;
use labrpc::{Config, WarningKind};

/// Runs `code` in a simulation, and returns its result or the run's failure, with the warnings.
fn simulate<T: Send + 'static>(
    seed: u64,
    code: impl FnOnce() -> T + Send + 'static,
) -> (Result<T, String>, Vec<WarningKind>) {
    let (report, diagnostics) = labrpc::run_with_limits(&Config::new(seed), Limits::NONE, |_| code());
    let warnings = diagnostics.warnings.iter().map(|warning| warning.kind).collect();
    (report.outcome.map_err(|failure| failure.to_string()), warnings)
}

#[test]
fn random_programs_of_one_thread_have_the_libraries_results() {
    for seed in 1..=500 {
        let expected = original::shared::programs::run(seed);
        let real = replacement::shared::programs::run(seed);
        let (simulated, warnings) = simulate(seed, move || replacement::shared::programs::run(seed));
        for (mode, results) in [("real", real), ("simulated", simulated.unwrap())] {
            for (step, result) in expected.iter().enumerate() {
                assert_eq!(&results[step], result, "{mode}, seed {seed}, after {:#?}", &expected[..step]);
            }
        }
        assert_eq!(warnings, [], "seed {seed}");
    }
}

#[test]
fn idioms_compile_and_mean_the_same() {
    original::shared::idioms::check();
    replacement::shared::idioms::check();
    for seed in 1..=20 {
        assert_eq!(simulate(seed, replacement::shared::idioms::check), (Ok(()), Vec::new()));
    }
}
