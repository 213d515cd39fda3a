//! A lab's tests, built with all its mutants, and the search for a run that kills one.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::thread;

use lab::Error;
use lab::build::{self, Binaries};
use lab::kit::todos::has_todo;
use lab::run::grade::Grade;
use lab::run::runner::{failure_of, workers};
use lab::students::{labs, up_to_lab};
use lab::threads;
use labgrading::{Faults, SeedRange, Stage, Test};
use labquiz::Solution;
use labquiz::mutation::{Mutated, VARIABLE};
use labworktree::Overlay;

use super::question::Kill;

/// The number of seeds for each test without faults.
const HEALTHY_SEEDS: u64 = 3;

/// The number of seeds for each test with faults. A failure that needs more is too rare to predict.
pub(super) const FAULTY_SEEDS: u64 = 2;

/// The maximum number of tests that run at once. All those after the first failure are wasted.
const PARALLEL_MAX: usize = 4;

/// What the tests say about a mutant, on one seed.
pub(super) enum Trial<'a> {
    /// It works without faults, and violates safety or liveness with them.
    Killed(Kill<'a>),
    /// Every test passes.
    Survived,
    /// It fails without faults, or in a way that is worth no question, such as a panic.
    Unsuitable,
}

/// The tests of one lab.
pub(super) struct Suite<'a> {
    binaries: Binaries,
    /// The folder with all its binaries.
    folder: PathBuf,
    /// The mutants that compile.
    pub(super) mutants: BTreeSet<usize>,
    /// The tests without faults that the solution passes.
    healthy: Vec<&'a Test>,
    /// The tests without faults of later stages, with the binaries of each lab.
    later: Vec<(Binaries, Vec<&'a Test>)>,
    /// The tests with faults, in course order.
    faulty: Vec<&'a Test>,
    /// Whether the solution passes each of those, as far as that has mattered.
    passes: RefCell<BTreeMap<&'a str, bool>>,
    /// Why some stages have no questions.
    pub(super) obstacle: Option<String>,
}

impl Drop for Suite<'_> {
    fn drop(&mut self) {
        // No later run can use them, and a leftover does no harm.
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

impl<'a> Suite<'a> {
    /// Builds the tests of `stages`, which are a lab's first ones, with as many of the `wanted` mutants as compile.
    pub(super) fn build(
        solution: &Solution<'a>,
        stages: &[&Stage],
        mutated: &Mutated,
        wanted: BTreeSet<usize>,
    ) -> Result<Suite<'a>, Error> {
        let Solution { catalog, kit, code, .. } = *solution;
        let tests_of = |stage: &Stage| {
            Vec::from_iter(solution.tests.iter().copied().filter(|test| test.stage() == stage.id))
        };
        let tests = Vec::from_iter(stages.iter().flat_map(|stage| tests_of(stage)));
        solution.lay_over(Overlay::default())?;
        build::lint(kit, &tests, code)?;
        let later = later_tests(solution, stages);
        let errors = || build::compile_errors(catalog, kit, &tests, code);
        let alone = || build::stages(catalog, kit, &tests, code, Some(&mut String::new()));
        let mutants = solution.lay_over_mutants(mutated, wanted, errors, alone)?;
        let built = build::stages_unchecked(catalog, kit, &tests, code, Some(&mut String::new()))?;
        let binaries = built.copied_to(&folder(solution, stages))?.verdicts_only();
        let mut suite = Suite {
            binaries,
            folder: folder(solution, stages),
            mutants,
            healthy: Vec::new(),
            later: Vec::new(),
            faulty: Vec::new(),
            passes: RefCell::default(),
            obstacle: None,
        };
        for stage in stages {
            if !suite.add(stage, tests_of(stage))? {
                break;
            }
        }
        suite.add_later_stages(solution, later)?;
        Ok(suite)
    }

    /// Adds a stage's tests. Returns false if no test can show that the stage works without faults.
    fn add(&mut self, stage: &Stage, tests: Vec<&'a Test>) -> Result<bool, Error> {
        let with = |kind| Vec::from_iter(tests.iter().copied().filter(|test| test.faults == kind));
        let (healthy, mut faulty, before) = (with(Faults::None), with(Faults::Injected), self.healthy.len());
        let mut reason = None;
        for &test in &healthy {
            match failure_of(test, &self.mutant(0), seeds(test, HEALTHY_SEEDS))?
                .as_ref()
                .and_then(Grade::failure)
            {
                None => self.healthy.push(test),
                Some(failure) => _ = reason.get_or_insert_with(|| failure.summary.clone()),
            }
        }
        // A stage without such tests relies on those of the earlier stages.
        let needs_own = !healthy.is_empty() || before == 0;
        if needs_own && self.healthy.len() == before {
            let name = stage.id.to_uppercase();
            self.obstacle = Some(match healthy.first().zip(reason) {
                Some((test, reason)) => {
                    format!("questions about {name} need code that passes {}: {reason}", test.id)
                }
                None => format!("this course has no test of {name} that runs without faults"),
            });
            return Ok(false);
        }
        faulty.sort_by_key(|test| test.is_checkpoint);
        self.faulty.extend(faulty);
        Ok(true)
    }

    /// True if it has a test with faults in one of these stages.
    pub(super) fn covers_any(&self, stages: &[&Stage]) -> bool {
        self.faulty.iter().any(|test| stages.iter().any(|stage| stage.id == test.stage()))
    }

    /// The binaries with this mutant enabled; none has the number 0.
    fn mutant(&self, number: usize) -> Binaries {
        self.binaries.with_variable(VARIABLE, number.to_string())
    }

    /// Runs a mutant on `seed`, which it reaches only if it has survived the earlier ones.
    pub(super) fn try_mutant(&self, number: usize, seed: u64) -> Result<Trial<'a>, Error> {
        let binaries = self.mutant(number);
        let is_healthy = |first, last| {
            let failure = first_failure(&self.healthy, &binaries, SeedRange { first, last }, |_, _| Ok(true));
            failure.map(|failure| failure.is_none())
        };
        if seed == 1 && !is_healthy(1, 1)? {
            return Ok(Trial::Unsuitable);
        }
        // A median over one seed proves nothing.
        let counts = |test: &'a Test, grade: &Grade| Ok(grade.failed_seed().is_some() && self.passes(test)?);
        let seeds = SeedRange { first: seed, last: seed };
        let Some((test, grade)) = first_failure(&self.faulty, &binaries, seeds, counts)? else {
            return Ok(Trial::Survived);
        };
        let Some(rule_id) = grade.report().and_then(|report| report.harm.and(report.rule)) else {
            return Ok(Trial::Unsuitable);
        };
        Ok(match is_healthy(2, HEALTHY_SEEDS)? && self.spares_later_stages(number)? {
            true => Trial::Killed(Kill { test, seed, rule_id }),
            false => Trial::Unsuitable,
        })
    }

    /// Builds the tests without faults of the later finished stages. A service, for example, calls `start` on
    /// followers, which no healthy test of lab 2 does.
    fn add_later_stages(&mut self, solution: &Solution<'a>, later: Vec<Vec<&'a Test>>) -> Result<(), Error> {
        let Solution { catalog, kit, code, .. } = *solution;
        for tests in later {
            match build::stages_unchecked(catalog, kit, &tests, code, Some(&mut String::new())) {
                Ok(built) => self.later.push((built.copied_to(&self.folder)?.verdicts_only(), tests)),
                Err(error @ (Error::Kit(_) | Error::Machine(_) | Error::Interrupted(_))) => {
                    return Err(error);
                }
                // The student has not passed that lab.
                Err(_) => {}
            }
        }
        Ok(())
    }

    /// True if a mutant passes each of those tests that the solution passes.
    fn spares_later_stages(&self, number: usize) -> Result<bool, Error> {
        for (binaries, tests) in &self.later {
            let [original, mutant] =
                [0, number].map(|number| binaries.with_variable(VARIABLE, number.to_string()));
            let counts = |test: &Test, _: &Grade| {
                Ok(failure_of(test, &original, seeds(test, HEALTHY_SEEDS))?.is_none())
            };
            if first_failure(tests, &mutant, SeedRange { first: 1, last: HEALTHY_SEEDS }, counts)?.is_some() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// True if the solution passes a test on all its public seeds. Otherwise, a failure may be the solution's own.
    fn passes(&self, test: &'a Test) -> Result<bool, Error> {
        if let Some(&passes) = self.passes.borrow().get(&*test.id) {
            return Ok(passes);
        }
        let passes = failure_of(test, &self.mutant(0), seeds(test, test.seeds))?.is_none();
        self.passes.borrow_mut().insert(&test.id, passes);
        Ok(passes)
    }
}

/// The folder for the binaries with the mutants of these stages' lab.
fn folder(solution: &Solution<'_>, stages: &[&Stage]) -> PathBuf {
    solution.kit.target().join("mutants").join(stages[0].lab())
}

/// For each lab that runs the code of `stages`, the tests without faults of its other finished stages.
fn later_tests<'a>(solution: &Solution<'a>, stages: &[&Stage]) -> Vec<Vec<&'a Test>> {
    let mut later = Vec::new();
    for lab in labs().iter().filter(|lab| up_to_lab(&lab.id).iter().any(|lower| lower.id == stages[0].lab()))
    {
        let mut tests = solution.tests.clone();
        tests.retain(|test| {
            test.lab() == lab.id
                && test.faults == Faults::None
                && stages.iter().all(|stage| stage.id != test.stage())
        });
        let Ok(files) =
            build::lint(solution.kit, &tests, solution.code).and_then(|()| solution.files_of(lab, &tests))
        else {
            continue;
        };
        tests.retain(|test| {
            solution.catalog.stage(test.stage()).is_some_and(|stage| !has_todo(&files, stage))
        });
        later.extend((!tests.is_empty()).then_some(tests));
    }
    later
}

/// Up to `count` of a test's public seeds.
fn seeds(test: &Test, count: u64) -> SeedRange {
    SeedRange { first: 1, last: count.min(test.seeds) }
}

/// The first of `tests` with a failure that `counts`, whatever the number of cores. Only public seeds are run.
fn first_failure<'a>(
    tests: &[&'a Test],
    binaries: &Binaries,
    wanted: SeedRange,
    counts: impl Fn(&'a Test, &Grade) -> Result<bool, Error>,
) -> Result<Option<(&'a Test, Grade)>, Error> {
    let workers = workers(binaries, None)?;
    let tests = Vec::from_iter(tests.iter().copied().filter(|test| test.seeds >= wanted.first));
    for batch in tests.chunks(workers.min(PARALLEL_MAX)) {
        let results = thread::scope(|scope| {
            let run = |&test: &&'a Test| {
                let seeds = SeedRange { first: wanted.first, ..seeds(test, wanted.last) };
                threads::spawn_scoped(scope, move || failure_of(test, binaries, seeds))
            };
            let threads = Vec::from_iter(batch.iter().map(run));
            Vec::from_iter(
                threads.into_iter().map(|thread| thread?.join().expect("running a test does not panic")),
            )
        });
        for (&test, result) in batch.iter().zip(results) {
            if let Some(grade) = result?
                && counts(test, &grade)?
            {
                return Ok(Some((test, grade)));
            }
        }
    }
    Ok(None)
}
