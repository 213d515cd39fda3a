//! Grades mutants like submissions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use lab::Error;
use lab::build::{self, Binaries};
use lab::kit::Kit;
use lab::run::grade::Grade;
use lab::run::runner;
use lab::terminal::progress::Progress;
use lab::terminal::put;
use labgrading::{Catalog, Class, Lab, SeedRange, Test};
use lablauncher::code::{SOLUTION, reference_of, uses_file};
use labquiz::mutation::{Kind, Mutant, Mutated, VARIABLE};
use labstaff::class::Shard;
use labworktree::{Overlay, WorkTree};

use super::reference::mutate;
use super::survivors::{REASONS, Survivors};
use super::table;
use super::verdict::Verdict;
use crate::pool;

/// The seeds for each round. Most mutants fail on the first seed, which is cheap to run.
const ROUNDS: [SeedRange; 3] =
    [SeedRange { first: 1, last: 1 }, SeedRange { first: 2, last: 5 }, SeedRange { first: 6, last: 20 }];

/// The seeds over which metrics are checked.
pub(super) const ALL: SeedRange = SeedRange { first: 1, last: 20 };

/// Grades one shard of the mutants in the given labs (all labs by default) and prints how many were killed. Returns
/// false if a verdict contradicts the list of known survivors. A full run also writes the table.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, lab_ids: &[String], shard: Shard) -> Result<bool, Error> {
    if let Some(unknown) = lab_ids.iter().find(|id| catalog.lab(id).is_none()) {
        return Err(Error::Usage(format!("there is no lab {unknown}; `cargo lab` lists the labs")));
    }
    let mut mutated = mutate(kit)?;
    let survivors = Survivors::read(kit, &mutated.mutants)?;
    let labs: Vec<&Lab> =
        catalog.labs.iter().filter(|lab| lab_ids.is_empty() || lab_ids.contains(&lab.id)).collect();
    let is_selected = |file: &Path| labs.iter().any(|lab| file.starts_with(reference_of(lab)));
    mutated.retain(is_selected);

    let tree = WorkTree::of(kit, &[])?;
    let progress = Progress::exclusive("compiling the mutants");
    let is_needed = |test: &&Test| mutated.mutants.iter().any(|mutant| judges(catalog, test, mutant));
    let tests = Vec::from_iter(catalog.tests.iter().filter(is_needed));
    let wanted = mutated.mutants.iter().map(|mutant| mutant.number).collect();
    let overlay = |wanted: &BTreeSet<usize>| mutated.overlay(tree.files(), wanted, 0);
    let compiling = compiling(catalog, &tree, &tests, &mutated, wanted, overlay)?;
    let mutants: Vec<&Mutant> = compiling.iter().copied().skip(shard.number - 1).step_by(shard.of).collect();
    if mutants.is_empty() {
        return Err(Error::Usage(format!("no mutant is selected; these labs have {}", compiling.len())));
    }
    let suite = Suite::build(catalog, &tree, &mutants)?;
    let done = AtomicUsize::new(0);
    let results = pool::map(&vec![(); pool::cores()], &mutants, |(), &mutant| {
        let verdict = suite.grade(mutant, survivors.is_equivalent(mutant))?;
        if let Some(why) = surprise(mutant, &verdict, &survivors) {
            let Mutant { number, name, line, .. } = mutant;
            progress.make_room(|| put(format_args!("mutant-{number} (line {line}) {name}\n    {why}\n")));
        }
        progress.say(format!(
            "grading mutants: {} of {}",
            done.fetch_add(1, Ordering::Relaxed) + 1,
            mutants.len()
        ));
        Ok((mutant, verdict))
    })?;
    drop(progress);
    put(table::table(&results));
    if shard.of == 1 && lab_ids.is_empty() {
        table::write(kit, &results, &survivors)?;
    }
    Ok(results.iter().all(|(mutant, verdict)| surprise(mutant, verdict, &survivors).is_none()))
}

/// Those of the `wanted` mutants that compile. `overlay` embeds a set of them, and `tree` is left with the result.
pub(super) fn compiling<'a>(
    catalog: &Catalog,
    tree: &WorkTree,
    tests: &[&Test],
    mutated: &'a Mutated,
    wanted: BTreeSet<usize>,
    overlay: impl Fn(&BTreeSet<usize>) -> Overlay,
) -> Result<Vec<&'a Mutant>, Error> {
    let numbers = mutated.compiling(wanted, |wanted| {
        tree.lay_over(&overlay(wanted))?;
        build::compile_errors(catalog, tree.kit(), tests, SOLUTION)
    })?;
    Ok(mutated.mutants.iter().filter(|mutant| numbers.contains(&mutant.number)).collect())
}

/// The mutant with this number.
pub(super) fn numbered(mutated: &Mutated, number: usize) -> Result<&Mutant, Error> {
    let last = mutated.mutants.len();
    let missing =
        || Error::Usage(format!("there is no mutant-{number}; there are mutant-1 to mutant-{last}"));
    mutated.mutants.iter().find(|mutant| mutant.number == number).ok_or_else(missing)
}

/// Describes how a verdict contradicts the list of known survivors, if it does.
fn surprise(mutant: &Mutant, verdict: &Verdict, survivors: &Survivors) -> Option<String> {
    match verdict {
        Verdict::Killed { test, summary, .. } if survivors.is_equivalent(mutant) => {
            Some(format!("{REASONS} calls it equivalent, but {test} fails: {summary}"))
        }
        Verdict::Survived if !survivors.is_open(mutant) => Some("not caught".into()),
        _ => None,
    }
}

/// True if `test` counts against a mutant. Tests of a higher, optional lab do not, because a course may skip that
/// lab.
fn judges(catalog: &Catalog, test: &Test, mutant: &Mutant) -> bool {
    let is_own_lab = catalog.lab(test.lab()).is_some_and(|lab| mutant.file.starts_with(reference_of(lab)));
    uses_file(catalog, test, &mutant.file) && (is_own_lab || !catalog.is_optional_lab(test.lab()))
}

/// The tests that grade the mutants.
struct Suite<'a> {
    catalog: &'a Catalog,
    tests: Vec<&'a Test>,
    /// The tests that check metrics over all seeds.
    with_metrics: BTreeSet<&'a str>,
    binaries: Binaries,
    /// How many mutants each test has killed. Tests with many kills run first, which saves time without changing any
    /// result.
    kills: Mutex<BTreeMap<&'a str, usize>>,
}

impl<'a> Suite<'a> {
    /// Builds the tests that apply to `mutants`, and checks that the reference passes them with no mutant enabled.
    fn build(catalog: &'a Catalog, tree: &WorkTree, mutants: &[&Mutant]) -> Result<Suite<'a>, Error> {
        let is_needed = |test: &&Test| mutants.iter().any(|mutant| judges(catalog, test, mutant));
        let tests: Vec<&Test> = catalog.tests.iter().filter(is_needed).collect();
        let mut log = String::new();
        let binaries = build::stages_unchecked(catalog, tree.kit(), &tests, SOLUTION, Some(&mut log))
            .inspect_err(|_| eprint!("{log}"))?;
        let grades = runner::all(&tests, &binaries, |_| ALL, |_| {})?;
        if let Some(failed) = grades.0.iter().find(|grade| grade.class().is_some()) {
            return Err(Error::Kit(format!("the reference without any mutant fails {}", failed.test.id)));
        }
        let with_metrics = tests.iter().zip(&grades.0).filter(|(_, grade)| grade.has_measures());
        let with_metrics = with_metrics.map(|(test, _)| test.id.as_str()).collect();
        Ok(Suite {
            catalog,
            tests,
            with_metrics,
            binaries: binaries.verdicts_only(),
            kills: Mutex::default(),
        })
    }

    /// Runs tests until one kills the mutant. A mutant that is known to be equivalent runs on a single seed.
    fn grade(&self, mutant: &Mutant, is_equivalent: bool) -> Result<Verdict, Error> {
        let binaries = self.binaries.with_variable(VARIABLE, mutant.number.to_string());
        // Time passes while the lock is released. That slowdown alone is not a bug.
        let counts =
            |grade: &Grade| mutant.kind != Kind::Unlocked || grade.class() != Some(Class::Performance);
        let tests = self.tests_for(mutant);
        let rounds = if is_equivalent { &ROUNDS[..1] } else { &ROUNDS };
        for &seeds in rounds {
            for test in &tests {
                let failed = runner::failure_of(test, &binaries, seeds)?;
                // Metrics need all seeds.
                if let Some(grade) = failed.filter(|grade| grade.failed_seed().is_some() && counts(grade)) {
                    return Ok(self.killed_by(test, &grade, seeds));
                }
            }
        }
        if is_equivalent {
            return Ok(Verdict::Equivalent);
        }
        for test in tests.iter().filter(|test| self.with_metrics.contains(&*test.id)) {
            if let Some(grade) = runner::failure_of(test, &binaries, ALL)?.filter(counts) {
                return Ok(self.killed_by(test, &grade, ALL));
            }
        }
        Ok(Verdict::Survived)
    }

    /// The tests that apply to a mutant, in execution order.
    fn tests_for(&self, mutant: &Mutant) -> Vec<&'a Test> {
        let mut tests = self.tests.clone();
        tests.retain(|test| judges(self.catalog, test, mutant));
        let kills = self.kills.lock().unwrap_or_else(PoisonError::into_inner);
        tests.sort_by_key(|test| Reverse(kills.get(&*test.id).copied().unwrap_or(0)));
        tests
    }

    fn killed_by(&self, test: &'a Test, grade: &Grade, seeds: SeedRange) -> Verdict {
        *self.kills.lock().unwrap_or_else(PoisonError::into_inner).entry(&test.id).or_default() += 1;
        let summary = grade.failure().map_or_else(String::new, |failure| failure.summary.clone());
        Verdict::Killed { by_seed: seeds.last, test: test.id.clone(), summary }
    }
}
