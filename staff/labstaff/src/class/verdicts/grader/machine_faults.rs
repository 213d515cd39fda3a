//! Decides whether a build or a test that has died is the submission's fault, or the machine's.

use lab::Error;
use lab::build::Binaries;
use lab::os::disk;
use lab::run::grade::Death;
use lab::run::runner;
use labgrading::{Credit, Test};
use labworktree::Overlay;

use super::{Grader, Grading, Ran};
use crate::stderr::folded;

const NOT_ATTRIBUTED: &str =
    "its process died, but not when the same seeds ran again; the machine may be short of memory";

impl Ran {
    /// True if the machine may have caused a failure.
    fn is_doubtful(&self) -> bool {
        match self {
            Ran::Graded { died, .. } => !died.is_empty(),
            Ran::Refused(_) | Ran::KitTrouble(_) => false,
            Ran::Failed { .. } => true,
        }
    }
}

impl Grader<'_> {
    /// Like [`Grader::attempt`]. A build or a test that has died counts only if the reference then succeeds at the same,
    /// and a test only if it dies again after that.
    pub(super) fn controlled_attempt(
        &self,
        submission: &Overlay,
        tests: &[&Test],
        credit: Credit,
    ) -> Result<Ran, Error> {
        let ran = self.attempt(submission, tests, credit)?;
        if !ran.is_doubtful() {
            return Ok(ran);
        }
        // A disk can have room again by the time of the control.
        if !matches!(ran, Ran::Failed { is_machine: true, .. }) {
            match self.run_control(tests, &ran).and_then(|()| self.survivors(submission, tests, &ran)) {
                Ok(survivors) if survivors.is_empty() => return Ok(ran),
                Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
                Ok(_) | Err(_) => {}
            }
        }
        // An earlier submission may have filled the disk, or damaged what was built. So may this one.
        self.tree.discard_what_was_built()?;
        let mut ran = self.attempt(submission, tests, credit)?;
        if !ran.is_doubtful() {
            return Ok(ran);
        }
        self.tree.discard_what_was_built()?;
        self.run_control(tests, &ran).map_err(without_control)?;
        match self.survivors(submission, tests, &ran) {
            Ok(survivors) => {
                if let Ran::Graded { grades, .. } = &mut ran {
                    for grade in grades.0.iter_mut().filter(|grade| survivors.contains(&grade.test.id)) {
                        grade.withdraw_verdict(NOT_ATTRIBUTED);
                    }
                }
                Ok(ran)
            }
            Err(interrupted @ Error::Interrupted(_)) => Err(interrupted),
            // The machine has just graded the reference, so the rest of the class can still be graded.
            Err(error) => Ok(Ran::KitTrouble(error.to_string())),
        }
    }

    /// Runs each test whose process has died in `ran` again, and returns the IDs of those that survive.
    ///
    /// The machine's fault may have ended just before the control. Runs are deterministic, so a test that now reaches
    /// a verdict proves that the death was not the submission's.
    ///
    /// # Errors
    ///
    /// If a test cannot be run.
    fn survivors(&self, submission: &Overlay, tests: &[&Test], ran: &Ran) -> Result<Vec<String>, Error> {
        let Ran::Graded { died, .. } = ran else {
            return Ok(Vec::new());
        };
        self.tree.lay_over(submission)?;
        let binaries = self.build(self.work_tree().1, tests, &mut String::new())?;
        // The seal is checked after a failed repeat too.
        let (repeated, _) = self.sealed(|| Ok(repeat(died, &binaries)))?;
        repeated
    }

    /// Builds the reference for `tests`, and runs it on those whose process has died in `ran`.
    fn run_control(&self, tests: &[&Test], ran: &Ran) -> Result<(), Error> {
        let kit = self.work_tree().1;
        let build = |overlay: &Overlay| {
            self.tree.lay_over(overlay)?;
            self.build(kit, tests, &mut String::new())
        };
        let binaries = match build(&self.reference) {
            // A course may have broken its reference.
            Err(Error::DoesNotCompile { .. }) => build(&Overlay::default())?,
            built => built?,
        };
        let Ran::Graded { died, .. } = ran else {
            // A submission that is only a little larger than the reference may not fit.
            return match disk::is_nearly_full(kit.target()) {
                true => Err(Error::Machine(format!("the disk of {} is nearly full", kit.target().display()))),
                false => Ok(()),
            };
        };
        let binaries = binaries.verdicts_only();
        for Death { test, .. } in died {
            for seeds in self.seeds(test) {
                if runner::failure_of(test, &binaries, seeds)?.is_some_and(|grade| !grade.has_verdict()) {
                    return Err(Error::Machine(format!(
                        "the process of {} ended without a verdict",
                        test.id
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Runs the seeds of each death, and returns the IDs of the tests that do not die again.
fn repeat(died: &[Death], binaries: &Binaries) -> Result<Vec<String>, Error> {
    let mut survivors = Vec::new();
    for Death { test, seeds } in died {
        if runner::failure_of(test, binaries, *seeds)?.is_none_or(|grade| grade.has_verdict()) {
            survivors.push(test.id.clone());
        }
    }
    Ok(survivors)
}

/// The error for a control that has failed with `error`.
fn without_control(error: Error) -> Error {
    let cause = match error {
        Error::Interrupted(_) => return error,
        Error::CompilerEnded { text, .. } => text,
        other => other.to_string(),
    };
    Error::Machine(folded(&format!(
        "this machine cannot grade the reference either, so the submission got no score. Free some disk space or \
         memory, and repeat the command.\nThe cause: {cause}"
    )))
}
