//! Shrinks the plan of a storm to the faults needed to reproduce the failure.
//!
//! Each smaller plan costs a run. The budget is counted in runs and simulation steps, never in real time, so that a
//! failure produces the same report on every machine.

/// The maximum cost of shrinking a plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    /// The number of runs.
    pub(super) runs: usize,
    /// The total number of steps after which no further runs are started.
    pub(super) steps: u64,
}

impl Budget {
    /// The budget for one failure. The run limit is enough for most plans, and the step limit for most storms.
    /// Longer runs get fewer attempts, but the first few remove most of the faults.
    pub(super) const OF_A_FAILURE: Budget = Budget { runs: 80, steps: 6_000_000 };

    /// The budget for a model-based test. Its plan is far longer than a storm's, but its runs get shorter as it shrinks.
    pub(super) const OF_A_MODEL: Budget = Budget { runs: 2_000, steps: 10_000_000 };
}

/// The result of a run with a smaller plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    /// True if it violated the same rule.
    pub(super) fails_alike: bool,
    /// The number of steps that it took.
    pub(super) steps: u64,
}

/// Removes faults, first in large chunks and then one by one, while the run still fails in the same way and the
/// budget allows. Returns the remaining faults, which are not necessarily a minimal set.
pub(super) fn shrink(
    faults: Vec<usize>,
    mut budget: Budget,
    mut try_plan: impl FnMut(&[usize]) -> Attempt,
) -> Vec<usize> {
    let mut kept = faults;
    let mut at_once = kept.len().div_ceil(2);
    while at_once > 0 {
        let before = kept.len();
        let mut start = 0;
        while start < kept.len() {
            if budget.runs == 0 || budget.steps == 0 {
                return kept;
            }
            let end = kept.len().min(start + at_once);
            let fewer = [&kept[..start], &kept[end..]].concat();
            let attempt = try_plan(&fewer);
            budget.runs -= 1;
            budget.steps = budget.steps.saturating_sub(attempt.steps);
            if attempt.fails_alike {
                kept = fewer;
            } else {
                start = end;
            }
        }
        if at_once > 1 || kept.len() == before {
            at_once /= 2;
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Shrinks a plan of 64 faults that fails if it contains all of `needed`. Each run takes `steps` steps. Returns
    /// the remaining faults and the number of runs.
    fn shrunk(needed: &[usize], steps: u64, budget: Budget) -> (Vec<usize>, usize) {
        let mut runs = 0;
        let kept = shrink((1..=64).collect(), budget, |plan| {
            runs += 1;
            Attempt { fails_alike: needed.iter().all(|fault| plan.contains(fault)), steps }
        });
        (kept, runs)
    }

    #[test]
    fn only_the_faults_that_it_takes_are_left() {
        let needed = [7, 8, 50];
        let (kept, runs) = shrunk(&needed, 100_000, Budget::OF_A_FAILURE);
        assert_eq!(kept, needed);
        assert!(runs < Budget::OF_A_FAILURE.runs, "it took {runs} runs");
        assert!(shrunk(&[], 100_000, Budget::OF_A_FAILURE).0.is_empty());
    }

    #[test]
    fn no_run_is_begun_once_the_steps_are_spent() {
        let budget = Budget { runs: 80, steps: 60 };
        assert_eq!(shrunk(&[50], 20, budget), ((49..=64).collect(), 3));
        // The run that exceeds the budget still counts.
        assert_eq!(shrunk(&[50], 50, budget), ((33..=64).collect(), 2));
        assert_eq!(shrunk(&[50], u64::MAX, budget), ((33..=64).collect(), 1));
    }

    #[test]
    fn no_run_is_begun_once_the_runs_are_spent() {
        let (kept, runs) = shrunk(&[64], 0, Budget { runs: 2, steps: 60 });
        assert_eq!(runs, 2);
        assert_eq!(kept, (33..=64).collect::<Vec<_>>());
    }

    #[test]
    fn an_empty_plan_takes_no_run() {
        let attempt = |_: &[usize]| -> Attempt { unreachable!("there is nothing to leave out") };
        assert!(shrink(Vec::new(), Budget::OF_A_FAILURE, attempt).is_empty());
    }
}
