//! Gives the tests of a long run equal time, in turn. It does no I/O.
//!
//! A turn is one process that runs a range of new seeds. Turns start short, so that every test runs soon.
//! A fast test that has passed many seeds waits for the others, whose next seeds are likelier to fail.

use std::time::Duration;

use labgrading::{SeedRange, Test};

/// The time of all long runs after one save. They use one core, which leaves a margin to three CPU minutes.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(170);

/// The number of seeds after which a test waits until all have had as many.
const MANY_SEEDS: u64 = 1000;

/// The seeds of a test's first turn, which measures its speed.
const FIRST_SEEDS: u64 = 3;

/// The longest time that a turn should take. A cancelled turn is lost.
const TURN_MAX: Duration = Duration::from_secs(2);

/// The seeds that a test is to try.
#[derive(Clone, Copy)]
pub(super) struct Goal<'a> {
    pub(super) test: &'a Test,
    pub(super) seeds: SeedRange,
}

struct Progress<'a> {
    /// What is left.
    goal: Goal<'a>,
    seeds_run: u64,
    time: Duration,
}

pub(super) struct Turns<'a>(Vec<Progress<'a>>);

impl<'a> Turns<'a> {
    pub(super) fn new(goals: &[Goal<'a>]) -> Turns<'a> {
        Turns(goals.iter().map(|&goal| Progress { goal, seeds_run: 0, time: Duration::ZERO }).collect())
    }

    /// The turn of the test that has had the least time, of those that do not wait. `None` once all goals are reached.
    pub(super) fn next(&self) -> Option<Goal<'a>> {
        let unfinished = self.0.iter().filter(|progress| progress.goal.seeds.count() > 0);
        let Progress { goal, seeds_run, time } =
            unfinished.min_by_key(|progress| (progress.goal.seeds.first > MANY_SEEDS, progress.time))?;
        let affordable = *seeds_run as f64 * TURN_MAX.div_duration_f64(*time);
        let count = if *seeds_run == 0 { FIRST_SEEDS } else { (affordable as u64).clamp(1, 4 * seeds_run) };
        let end = if goal.seeds.first > MANY_SEEDS { u64::MAX } else { MANY_SEEDS };
        let last = goal.seeds.first.saturating_add(count - 1).min(goal.seeds.last).min(end);
        Some(Goal { test: goal.test, seeds: SeedRange { first: goal.seeds.first, last } })
    }

    /// Records that a turn has passed.
    pub(super) fn record(&mut self, turn: Goal<'_>, time: Duration) {
        if let Some(progress) = self.0.iter_mut().find(|progress| progress.goal.test.id == turn.test.id) {
            progress.goal.seeds.first = turn.seeds.last.saturating_add(1);
            progress.seeds_run += turn.seeds.count();
            progress.time += time;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    #[test]
    fn tests_get_equal_time_and_skip_no_seed_but_a_fast_one_waits() {
        let catalog = sample_catalog();
        let speeds = [1, 200, 900].map(Duration::from_millis);
        let goal = |test| Goal { test, seeds: SeedRange { first: 21, last: u64::MAX } };
        let goals: Vec<Goal<'_>> = catalog.tests.iter().take(speeds.len()).map(goal).collect();
        let mut turns = Turns::new(&goals);
        let mut next_seeds = [21; 3];
        let mut times = [Duration::ZERO; 3];
        while times.iter().sum::<Duration>() < TIME_LIMIT {
            let turn = turns.next().unwrap();
            let index = goals.iter().position(|goal| goal.test.id == turn.test.id).unwrap();
            assert_eq!(turn.seeds.first, next_seeds[index]);
            next_seeds[index] = turn.seeds.last + 1;
            let time = speeds[index] * u32::try_from(turn.seeds.count()).unwrap();
            times[index] += time;
            turns.record(turn, time);
        }
        assert_eq!(next_seeds[0], MANY_SEEDS + 1);
        assert!(times[1].abs_diff(times[2]) <= TURN_MAX, "{times:?}");
    }

    #[test]
    fn a_run_ends_at_its_goal() {
        let catalog = sample_catalog();
        let mut turns =
            Turns::new(&[Goal { test: &catalog.tests[0], seeds: SeedRange { first: 21, last: 100 } }]);
        let mut last = 0;
        while let Some(turn) = turns.next() {
            last = turn.seeds.last;
            turns.record(turn, Duration::from_millis(1));
        }
        assert_eq!(last, 100);
    }
}
