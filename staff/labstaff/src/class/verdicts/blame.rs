//! Decides whether a submission or the machine caused a failure that has no place in the submission's code.
//!
//! A full disk fails a build, and a shortage of memory kills a test. A submission can cause the same symptoms.

use lab::Error;

/// How often a failure must occur, each time followed by a success of the reference, to be the submission's.
const OCCURRENCES: usize = 2;

/// Repeats `attempt` while its result `is_doubtful`, and runs the `control` after each such result.
///
/// # Errors
///
/// If the control fails: then the machine is at fault, and the submission gets no result.
pub(super) fn confirmed<T>(
    mut attempt: impl FnMut() -> Result<T, Error>,
    is_doubtful: impl Fn(&T) -> bool,
    mut control: impl FnMut(&T) -> Result<(), Error>,
) -> Result<T, Error> {
    let mut occurrences = 0;
    loop {
        let result = attempt()?;
        if !is_doubtful(&result) {
            return Ok(result);
        }
        control(&result)?;
        occurrences += 1;
        if occurrences == OCCURRENCES {
            return Ok(result);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    /// Whether the submission's last attempt worked, if the machine works at these steps; `None` without a result.
    fn outcome(is_correct: bool, machine: [bool; 2 * OCCURRENCES]) -> Option<bool> {
        let steps = RefCell::new(machine.into_iter());
        let works = || steps.borrow_mut().next().expect("no further step is taken");
        let control = |_: &bool| if works() { Ok(()) } else { Err(Error::Kit("no space".into())) };
        confirmed(|| Ok(works() && is_correct), |has_worked| !has_worked, control).ok()
    }

    #[test]
    fn one_outage_never_costs_a_correct_submission_its_points() {
        for start in 0..2 * OCCURRENCES {
            for end in start..=2 * OCCURRENCES {
                let machine = std::array::from_fn(|step| !(start..end).contains(&step));
                assert_ne!(outcome(true, machine), Some(false), "{machine:?}");
            }
        }
        assert_eq!(outcome(true, [false, true, true, true]), Some(true));
        assert_eq!(outcome(true, [false; 4]), None);
    }

    #[test]
    fn a_failure_that_recurs_on_a_working_machine_is_the_submissions() {
        assert_eq!(outcome(false, [true; 4]), Some(false));
    }
}
