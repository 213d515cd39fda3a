//! A lab's tests, built with all its mutants, and the search for a run that kills one.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::thread;

use lab::Error;
use lab::build::{self, Binaries};
use lab::run::grade::Grade;
use lab::run::runner::failure_of;
use lab::students::builds_on_another;
use labgrading::{Class, SeedRange, Stage, Test};
use labworktree::Overlay;

use crate::mutation::{Mutated, VARIABLE};
use crate::question::Kill;
use crate::scope::{HEALTHY_TESTS, PANIC_RULES};
use crate::solution::Solution;

/// The number of seeds for each test without faults.
const HEALTHY_SEEDS: u64 = 3;

/// The number of seeds for each test with faults. A failure that needs more is too rare to predict.
pub(crate) const FAULTY_SEEDS: u64 = 2;

/// The maximum number of tests that run at once. All those after the first failure are wasted.
const PARALLEL_MAX: usize = 4;

/// What the tests say about a mutant, on one seed.
pub(crate) enum Trial<'a> {
    /// It works without faults, and violates safety or liveness with them.
    Killed(Kill<'a>),
    /// Every test passes.
    Survived,
    /// It fails without faults, or in a way that is worth no question, such as a panic.
    Unsuitable,
}

/// The tests of one lab.
pub(crate) struct Suite<'a> {
    binaries: Binaries,
    /// The mutants that compile.
    pub(crate) mutants: BTreeSet<usize>,
    /// The tests without faults that the solution passes.
    healthy: Vec<&'a Test>,
    /// The other tests, in course order.
    faulty: Vec<&'a Test>,
    /// Whether the solution passes each of those, as far as that has mattered.
    passes: RefCell<BTreeMap<&'a str, bool>>,
    /// Why some stages have no questions.
    pub(crate) obstacle: Option<String>,
}

impl<'a> Suite<'a> {
    /// Builds the tests of `stages`, which are a lab's first ones, with as many of the `wanted` mutants as compile.
    pub(crate) fn build(
        solution: &Solution<'a>,
        stages: &[&Stage],
        mutated: &Mutated,
        wanted: BTreeSet<usize>,
    ) -> Result<Suite<'a>, Error> {
        let Solution { catalog, kit, code, tree, .. } = *solution;
        let tests_of = |stage: &Stage| {
            Vec::from_iter(solution.tests.iter().copied().filter(|test| test.stage() == stage.id))
        };
        let tests = Vec::from_iter(stages.iter().flat_map(|stage| tests_of(stage)));
        solution.lay_over(Overlay::default())?;
        build::lint(kit, &tests, code)?;
        let compiling = mutated.compiling(wanted, |wanted| {
            solution.lay_over(mutated.overlay(tree.files(), wanted, 0))?;
            build::compile_errors(catalog, kit, &tests, code)
        });
        if let Err(Error::Kit(_)) = compiling {
            // If the solution itself does not compile, that is the error to report.
            solution.lay_over(Overlay::default())?;
            build::stages(catalog, kit, &tests, code, Some(&mut String::new()))?;
        }
        let mutants = compiling?;
        let built = build::stages_unchecked(catalog, kit, &tests, code, Some(&mut String::new()))?;
        let binaries = built.copied_to(&kit.target().join("mutants"))?.verdicts_only();
        let mut suite = Suite {
            binaries,
            mutants,
            healthy: Vec::new(),
            faulty: Vec::new(),
            passes: RefCell::default(),
            obstacle: None,
        };
        for stage in stages {
            if !suite.add(stage, tests_of(stage))? {
                break;
            }
        }
        Ok(suite)
    }

    /// Adds a stage's tests. Returns false if no test can show that the stage works without faults.
    fn add(&mut self, stage: &Stage, tests: Vec<&'a Test>) -> Result<bool, Error> {
        let (healthy, mut faulty): (Vec<_>, Vec<_>) =
            tests.into_iter().partition(|test| HEALTHY_TESTS.contains(&&*test.id));
        let before = self.healthy.len();
        for &test in &healthy {
            if failure_of(test, &self.mutant(0), seeds(test, HEALTHY_SEEDS))?.is_none() {
                self.healthy.push(test);
            }
        }
        let needs_own = HEALTHY_TESTS.iter().any(|id| id.starts_with(&stage.id));
        if needs_own && self.healthy.len() == before {
            let name = stage.id.to_uppercase();
            self.obstacle = Some(match healthy.first() {
                Some(test) => format!("questions about {name} need code that passes {}", test.id),
                None => format!("this course has no test of {name} that runs without faults"),
            });
            return Ok(false);
        }
        // Lab 2's checkpoints and its model-based tests script one server's peers, so they show no harm to a cluster.
        faulty.retain(|test| {
            test.function() != "random_peers" && (!test.is_checkpoint || builds_on_another(test.lab()))
        });
        faulty.sort_by_key(|test| test.is_checkpoint);
        self.faulty.extend(faulty);
        Ok(true)
    }

    /// True if it has a test with faults in one of these stages.
    pub(crate) fn covers_any(&self, stages: &[&Stage]) -> bool {
        self.faulty.iter().any(|test| stages.iter().any(|stage| stage.id == test.stage()))
    }

    /// The binaries with this mutant enabled; none has the number 0.
    fn mutant(&self, number: usize) -> Binaries {
        self.binaries.with_variable(VARIABLE, number.to_string())
    }

    /// Runs a mutant on `seed`, which it reaches only if it has survived the earlier ones.
    pub(crate) fn try_mutant(&self, number: usize, seed: u64) -> Result<Trial<'a>, Error> {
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
        let rule = grade.report().and_then(|report| report.rule);
        let is_harm = matches!(grade.class(), Some(Class::Safety | Class::Liveness));
        Ok(match rule.filter(|rule| is_harm && !PANIC_RULES.contains(&&**rule)) {
            Some(rule_id) if is_healthy(2, HEALTHY_SEEDS)? => Trial::Killed(Kill { test, seed, rule_id }),
            _ => Trial::Unsuitable,
        })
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
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let tests = Vec::from_iter(tests.iter().copied().filter(|test| test.seeds >= wanted.first));
    for batch in tests.chunks(cores.min(PARALLEL_MAX)) {
        let results = thread::scope(|scope| {
            let run = |&test: &&'a Test| {
                let seeds = SeedRange { first: wanted.first, ..seeds(test, wanted.last) };
                scope.spawn(move || failure_of(test, binaries, seeds))
            };
            let threads = Vec::from_iter(batch.iter().map(run));
            Vec::from_iter(
                threads.into_iter().map(|thread| thread.join().expect("running a test does not panic")),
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
