//! `cargo lab sweep`: runs many seeds, on one machine or on many.
//!
//! Each shard writes one file when it finishes, and `cargo lab collect` combines the files. Rerunning a shard
//! overwrites its file.

use std::path::PathBuf;

use clap::Args;
use lab::Error;
use lab::build::{self, Binaries};
use lab::commands::parse_count;
use lab::kit::Kit;
use lab::run::grade::Grade;
use lab::run::runner;
use labgrading::{Catalog, Class, SeedRange, Test};
use lablauncher::{WhichCode, code};
use laboutput::Folder;
use labstaff::class::Shard;
use labstaff::commands::sweep_results::{Failed, Part, tell};
use labworktree::read_kit;

use crate::bugs;
use crate::journal::Journal;
use crate::profile::Profile;

/// The text of `cargo lab sweep --help`.
pub(crate) const HELP: &str = "\
Run many seeds against a Raft implementation and its service, in shards that can be distributed across machines.

  cargo lab sweep --solution --seeds 1000000 --shard 3/50 --out OUT
runs the third of fifty shards, seeds 40001 to 60000 of every test, and writes OUT/sweep-3.json. Afterwards, \
`cargo lab collect OUT` lists the seeds that failed, or the shards that are missing. A test stops at its first failure \
in each shard. `staff/labstaff/engines/slurm.sh` shows how to launch the shards that grade a class; a sweep is \
launched the same way.

Shards of 200 seeds or more use an optimized build, which compiles more slowly and runs faster. After an interruption, \
--resume skips the tests that passed, unless the code has changed. Shards with --variant that share a target folder run \
one at a time.

Exit codes: 0 every seed passed; 1 some seeds failed; 2 usage error; 3 the kit itself failed; 4 interrupted.";

#[derive(Args, Debug)]
pub(crate) struct SweepArguments {
    /// Stages (2a) or tests (2a::initial_election); all required stages by default.
    #[arg(value_name = "STAGE or ID")]
    names: Vec<String>,
    /// Run seeds 1 to N, in total across all shards.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    seeds: u64,
    /// Run only one of N shards, such as 3/50.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// The folder for the results.
    #[arg(long, value_name = "OUT")]
    out: PathBuf,
    /// Skip the tests that have already passed these seeds with the same code.
    #[arg(long)]
    resume: bool,
    /// Run this correct variant, such as event_loop, in the stages that use its files.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["solution", "raft", "kv"])]
    variant: Option<String>,
    #[command(flatten)]
    which: WhichCode,
}

/// Runs a shard. Returns true if every seed passed.
pub(crate) fn sweep(catalog: &Catalog, kit: &Kit, arguments: &SweepArguments) -> Result<bool, Error> {
    lab::os::output::check_folder(&arguments.out)?;
    let shard = arguments.shard.unwrap_or(Shard::WHOLE);
    let Some(seeds) = part_of(arguments.seeds, shard) else {
        return Err(Error::Usage(format!(
            "{} seeds are not enough for {} shards",
            arguments.seeds, shard.of
        )));
    };
    let (names, profile) = (&arguments.names, Profile::for_seeds(seeds.count()));
    let (tests, failures) = if let Some(name) = &arguments.variant {
        let built = bugs::build_variant(catalog, kit, name, names, profile)?;
        let journal = Journal::open(kit, built.tree.files(), arguments.resume);
        let mut failures = run_tests(&built.tests, &built.binaries, seeds, &journal)?;
        failures.retain(|grade| match grade.class() {
            Some(Class::NotStarted) => !built.optional_stages.contains(&grade.test.stage()),
            class => class != Some(Class::NotJudged),
        });
        (built.tests.len(), failures)
    } else {
        let code = arguments.which.code();
        let tests = code::select(catalog, code, names)?;
        let journal = Journal::open(kit, &read_kit(kit, &[])?, arguments.resume);
        let binaries = build::stages(catalog, &profile.configure(kit), &tests, code, None)?;
        (tests.len(), run_tests(&tests, &binaries, seeds, &journal)?)
    };
    let has_passed = failures.is_empty();
    let failures = failures.iter().filter_map(|grade| {
        let summary = grade.failure()?.summary.clone();
        Some(Failed { test: grade.test.id.clone(), seed: grade.failed_seed(), summary })
    });
    let part = Part {
        shard: shard.number,
        of: shard.of,
        first_seed: seeds.first,
        last_seed: seeds.last,
        tests,
        failures: failures.collect(),
    };
    let text = serde_json::to_string_pretty(&part).expect("a part is plain data");
    Folder::new(&arguments.out).write(&format!("sweep-{}.json", shard.number), text + "\n")?;
    tell(&[part]);
    Ok(has_passed)
}

/// Runs the tests that the journal does not list as passed, and returns the grades of those that fail.
fn run_tests(
    tests: &[&Test],
    binaries: &Binaries,
    seeds: SeedRange,
    journal: &Journal,
) -> Result<Vec<Grade>, Error> {
    let inputs = |test: &Test| format!("sweep {} {seeds} {}", test.id, binaries.source(test));
    let left: Vec<&Test> =
        tests.iter().copied().filter(|test| journal.lookup::<()>(&inputs(test)).is_none()).collect();
    if left.len() < tests.len() {
        eprintln!("resuming: {} of {} tests have passed already", tests.len() - left.len(), tests.len());
    }
    let mut recorded = Ok(());
    let mut grades = runner::all(
        &left,
        binaries,
        |_| seeds,
        |grade| {
            if grade.failure().is_none() && recorded.is_ok() {
                recorded = journal.record(&inputs(&grade.test), &());
            }
        },
    )?;
    grades.0.retain(|grade| grade.failure().is_some());
    recorded.map(|()| grades.0)
}

/// The seeds of a shard. All shards but the last are the same size. `None` if no seeds are left for this shard.
fn part_of(seeds: u64, shard: Shard) -> Option<SeedRange> {
    let (number, of) = (shard.number as u64, shard.of as u64);
    let each = seeds.div_ceil(of);
    let range = SeedRange { first: (number - 1) * each + 1, last: (number * each).min(seeds) };
    (range.first <= range.last).then_some(range)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seed_belongs_to_one_part() {
        let parts = |seeds, of| (1..=of).filter_map(move |number| part_of(seeds, Shard { number, of }));
        let ranges: Vec<(u64, u64)> = parts(10, 3).map(|range| (range.first, range.last)).collect();
        assert_eq!(ranges, [(1, 4), (5, 8), (9, 10)]);
        assert_eq!(parts(1_000_000, 50).map(|range| range.count()).sum::<u64>(), 1_000_000);
        assert_eq!(part_of(2, Shard { number: 3, of: 3 }), None);
    }
}
