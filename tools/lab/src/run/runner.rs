//! Runs many tests in parallel, each in its own process, and collects their grades.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZero;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use labgrading::{SeedRange, Test, parallelism};

use crate::error::Error;
use crate::run::binaries::Binaries;
use crate::run::grade::{self, Grade, Grades};
use crate::run::process::{self, HUNG_MAX, TestRun};
use crate::terminal::interrupt;
use crate::terminal::progress::Progress;
use crate::threads;

/// Runs all `tests`, and passes each grade to `tell` in order, as soon as it and all earlier grades are available.
///
/// If several tests of a stage hang, the remaining tests of that stage are skipped and fail.
///
/// # Errors
///
/// If a test cannot be run, or if the user interrupts the run.
pub fn all(
    tests: &[&Test],
    binaries: &Binaries,
    seeds: impl Fn(&Test) -> SeedRange + Sync,
    tell: impl FnMut(&Grade),
) -> Result<Grades, Error> {
    all_with_early_failures(tests, binaries, |test| vec![seeds(test)], None, tell, |_| {})
}

/// Like [`all`], but also passes a failure to `on_early_failure` if other tests are still running a second later.
/// A test runs its ranges of `seeds` in turn, until one fails.
pub(crate) fn all_with_early_failures(
    tests: &[&Test],
    binaries: &Binaries,
    seeds: impl Fn(&Test) -> Vec<SeedRange> + Sync,
    max_parallel: Option<NonZero<usize>>,
    mut tell: impl FnMut(&Grade),
    on_early_failure: impl FnMut(&Grade),
) -> Result<Grades, Error> {
    let tally = Tally::new(tests.iter().flat_map(|test| seeds(test)).map(|range| range.count()).sum());
    let workers = workers(binaries, max_parallel)?.min(tests.len());
    let queue = Mutex::new(Queue::new(tests));
    let hung = Hung::default();
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        for started in 0..workers {
            let (sender, queue, seeds, tally) = (sender.clone(), &queue, &seeds, &tally);
            let hung = &hung;
            let worker = threads::spawn_scoped(scope, move || {
                loop {
                    let next = lock(queue).next(hung.has_any());
                    let Some(index) = next else { return };
                    let test = tests[index];
                    if interrupt::requested() {
                        return;
                    }
                    let ranges = seeds(test);
                    let mut left: u64 = ranges.iter().map(SeedRange::count).sum();
                    tally.note(|counts| drop(counts.running.insert(index, test.id.clone())));
                    let mut count = || {
                        left -= 1;
                        tally.note(|counts| counts.ran += 1);
                    };
                    let grade =
                        until_failure(test, &ranges, |range| match binaries.unbuilt.get(test.lab()) {
                            Some(reason) => Ok(TestRun::not_run(test, reason)),
                            None if hung.ends(test) => Ok(TestRun::skipped(test)),
                            None => process::run(
                                test,
                                binaries,
                                &process::order(range, &binaries.replay_suffix),
                                &mut count,
                            ),
                        });
                    match &grade {
                        Ok(grade) if grade.run.has_hung() => hung.has_any.store(true, Ordering::Relaxed),
                        Ok(_) => {}
                        // The command fails, so the other tests need not run.
                        Err(_) => *lock(queue) = Queue::new(&[]),
                    }
                    tally.note(|counts| {
                        // The seeds after a failure are not run.
                        counts.ran += left;
                        counts.running.remove(&index);
                    });
                    if sender.send((index, grade)).is_err() {
                        return;
                    }
                }
            });
            match worker {
                Ok(_) => {}
                Err(refused) if started == 0 => return Err(refused),
                Err(_) => break,
            }
        }
        drop(sender);
        let early = EarlyFailure { failure: None, due: Instant::now(), told: None, tell: on_early_failure };
        collect(tests.len(), &receiver, &hung, &tally.progress, &mut tell, early)
    })
}

fn until_failure(
    test: &Test,
    ranges: &[SeedRange],
    mut run: impl FnMut(SeedRange) -> Result<TestRun, Error>,
) -> Result<Grade, Error> {
    let mut graded = |range| -> Result<Grade, Error> {
        Ok(Grade { test: test.clone(), seeds: vec![range], run: run(range)?, partial: None })
    };
    let mut grade = graded(ranges[0])?;
    for &range in &ranges[1..] {
        if grade.class().is_none() {
            grade.add(graded(range)?);
        }
    }
    Ok(grade)
}

/// The number of tests that run at a time. `max_parallel` overrides `RUST_TEST_THREADS`, as in `cargo test`.
///
/// # Errors
///
/// If that variable is invalid.
pub fn workers(binaries: &Binaries, max_parallel: Option<NonZero<usize>>) -> Result<usize, Error> {
    if let Some(limit) = max_parallel {
        return Ok(parallelism::cores().min(limit.get()));
    }
    let default_limit = if binaries.is_submission { usize::MAX } else { parallelism::LEARNERS_LIMIT };
    parallelism::workers(default_limit).map_err(Error::Usage)
}

/// Replaces the brief reports of `grades` with full ones, by running their failing seeds again. Recording takes more
/// memory, so a report stays brief if the machine is short of it.
///
/// # Errors
///
/// If a test cannot be run, or if the user interrupts it.
pub(crate) fn explain(grades: Vec<&mut Grade>, binaries: &Binaries) -> Result<(), Error> {
    let names = Vec::from_iter(grades.iter().map(|grade| &*grade.test.id)).join(", ");
    let _progress = Progress::new(format!("recording the failure of {names}"));
    let rerun = |grade: &mut Grade| {
        let Some(seed) = grade.failed_seed() else { return Ok(()) };
        // Code that is not deterministic may pass this time. Its verdict stands.
        if let Some(Grade { mut run, .. }) = failure_of(&grade.test, binaries, SeedRange::only(seed))? {
            (grade.run.outcome, grade.run.report) = (run.outcome, run.report);
            if let Some((brief, full)) = grade.run.seeds.last_mut().zip(run.seeds.pop()) {
                *brief = full;
            }
        }
        Ok(())
    };
    thread::scope(|scope| {
        let reruns: Vec<_> =
            grades.into_iter().map(|grade| threads::spawn_scoped(scope, || rerun(grade))).collect();
        for rerun in reruns {
            match rerun.and_then(|thread| thread.join().expect("a rerun does not panic")) {
                Ok(()) | Err(Error::Machine(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    })
}

/// Runs a single test, and returns its grade if it fails.
///
/// # Errors
///
/// If it cannot be run, or if the user interrupts it.
pub fn failure_of(test: &Test, binaries: &Binaries, seeds: SeedRange) -> Result<Option<Grade>, Error> {
    let run = process::run(test, binaries, &process::order(seeds, &binaries.replay_suffix), &mut || ())?;
    let grade = Grade { test: test.clone(), seeds: vec![seeds], run, partial: None };
    Ok(grade.class().is_some().then_some(grade))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The tests still to run, by index in the catalogue. Single-rule tests and cluster tests alternate, because some
/// bugs show up in only one kind, and neither kind should have to wait for the other to finish.
struct Queue {
    rules: VecDeque<usize>,
    clusters: VecDeque<usize>,
    is_turn_of_rules: bool,
}

impl Queue {
    fn new(tests: &[&Test]) -> Queue {
        let (rules, clusters) = (0..tests.len()).partition(|&index| tests[index].task.is_some());
        Queue { rules, clusters, is_turn_of_rules: true }
    }

    /// Takes the next test; with `in_order`, the first remaining one.
    fn next(&mut self, in_order: bool) -> Option<usize> {
        let (rule, cluster) = (self.rules.front(), self.clusters.front());
        let is_rule = match (rule, cluster) {
            (Some(rule), Some(cluster)) if in_order => rule < cluster,
            (Some(_), Some(_)) => self.is_turn_of_rules,
            _ => rule.is_some(),
        };
        self.is_turn_of_rules = !is_rule;
        if is_rule { self.rules.pop_front() } else { self.clusters.pop_front() }
    }
}

/// The number of tests per stage that hung. They are counted in test order, so that the same
/// tests are skipped every time.
#[derive(Default)]
struct Hung {
    stages: Mutex<BTreeMap<String, usize>>,
    has_any: AtomicBool,
}

impl Hung {
    fn note(&self, test: &Test) {
        *lock(&self.stages).entry(test.stage().into()).or_default() += 1;
    }

    /// True if `test` is skipped because too many tests of its stage have hung.
    fn ends(&self, test: &Test) -> bool {
        lock(&self.stages).get(test.stage()).is_some_and(|&count| count >= HUNG_MAX)
    }

    /// True once any test has hung. From then on, tests run in order, so that no time is wasted on tests that would
    /// be skipped.
    fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Relaxed)
    }
}

/// Shows the progress of the tests.
struct Tally {
    progress: Progress,
    seeds: u64,
    counts: Mutex<Counts>,
}

#[derive(Default)]
struct Counts {
    /// The number of seeds that have run.
    ran: u64,
    /// The running tests, by index.
    running: BTreeMap<usize, String>,
}

impl Tally {
    fn new(seeds: u64) -> Tally {
        Tally { progress: Progress::new("running the tests"), seeds, counts: Mutex::default() }
    }

    /// Updates the counts, and displays them along with the longest-running test.
    fn note(&self, change: impl FnOnce(&mut Counts)) {
        let mut counts = lock(&self.counts);
        change(&mut counts);
        if let Some(test) = counts.running.values().next() {
            self.progress.say(format!("{} of {} seeds, running {test}", counts.ran, self.seeds));
        }
    }
}

/// A failure worth reporting while other tests are still running.
struct EarlyFailure<T> {
    failure: Option<Grade>,
    /// When to report it.
    due: Instant,
    /// The last failure reported.
    told: Option<Grade>,
    tell: T,
}

impl<T: FnMut(&Grade)> EarlyFailure<T> {
    /// How long a failure is held back; usually all tests have finished by then.
    const DELAY: Duration = Duration::from_secs(1);

    /// Considers a new grade. A second failure is reported only if it is more specific than the first.
    fn consider(&mut self, grade: &Grade) {
        let is_better = match (&self.failure, &self.told) {
            (Some(failure), _) => grade::comes_before(grade, failure),
            (None, Some(told)) => grade::is_more_specific(grade, told),
            (None, None) => true,
        };
        if grade::is_reportable(grade) && is_better {
            if self.failure.is_none() {
                self.due = Instant::now() + Self::DELAY;
            }
            self.failure = Some(grade.clone());
        }
    }

    /// Waits for the next message, reporting the failure in the meantime if it is due. Returns `None` once all
    /// senders have been dropped.
    fn next<M>(&mut self, receiver: &mpsc::Receiver<M>, progress: &Progress) -> Option<M> {
        if let Some(failure) = &self.failure {
            match receiver.recv_timeout(self.due.saturating_duration_since(Instant::now())) {
                Ok(message) => return Some(message),
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => progress.make_room(|| (self.tell)(failure)),
            }
            self.told = self.failure.take();
        }
        receiver.recv().ok()
    }
}

fn collect(
    expected: usize,
    receiver: &mpsc::Receiver<(usize, Result<Grade, Error>)>,
    hung: &Hung,
    progress: &Progress,
    tell: &mut impl FnMut(&Grade),
    mut early: EarlyFailure<impl FnMut(&Grade)>,
) -> Result<Grades, Error> {
    let mut waiting = BTreeMap::new();
    let mut grades = Vec::new();
    while let Some((index, grade)) = early.next(receiver, progress) {
        if interrupt::requested() {
            continue;
        }
        let grade = grade?;
        early.consider(&grade);
        waiting.insert(index, grade);
        while let Some(mut grade) = waiting.remove(&grades.len()) {
            // The test may already have been running when the limit on hung tests was reached.
            if hung.ends(&grade.test) {
                grade.run = TestRun::skipped(&grade.test);
                grade.seeds.truncate(1);
            } else if grade.run.has_hung() && !grade.run.is_skipped {
                hung.note(&grade.test);
            }
            progress.make_room(|| tell(&grade));
            grades.push(grade);
        }
    }
    if grades.len() < expected {
        let done = grades.len() + waiting.len();
        return Err(Error::Interrupted(format!(
            "interrupted after {done} of {expected} tests; no result was saved"
        )));
    }
    Ok(Grades(grades))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    #[test]
    fn single_rules_and_whole_clusters_take_turns_until_a_test_hangs() {
        let catalog = sample_catalog();
        let tests: Vec<&Test> = catalog.tests_of("2a").collect();
        let first_cluster = tests.iter().position(|test| test.task.is_none()).unwrap();
        let mut queue = Queue::new(&tests);
        let taken: Vec<usize> = (0..4).filter_map(|_| queue.next(false)).collect();
        assert_eq!(taken, [0, first_cluster, 1, first_cluster + 1]);
        assert_eq!((queue.next(true), queue.next(true)), (Some(2), Some(3)));
        let mut rest: Vec<usize> =
            std::iter::from_fn(|| queue.next(false)).chain(taken).chain([2, 3]).collect();
        rest.sort_unstable();
        assert!(rest.into_iter().eq(0..tests.len()));
    }

    #[test]
    fn a_failure_is_told_while_others_are_awaited() {
        let catalog = sample_catalog();
        let test = catalog.tests[0].clone();
        let run = TestRun::skipped(&test);
        let failed = Grade { test, seeds: Vec::new(), run, partial: None };
        let (sender, receiver) = mpsc::channel();
        let tell = |grade: &Grade| sender.send(grade.test.id.clone()).unwrap();
        let mut early = EarlyFailure { failure: Some(failed), due: Instant::now(), told: None, tell };
        let next = early.next(&receiver, &Progress::new("testing"));
        assert_eq!(next, Some(catalog.tests[0].id.clone()));
        assert!(early.failure.is_none() && early.told.is_some());
    }
}
