//! Builds and runs submissions, one at a time.

mod machine_faults;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use lab::build::{self, Binaries};
use lab::kit::{Code, Kit};
use lab::os::sandbox::Sandbox;
use lab::run::grade::{Death, Grades};
use lab::run::runner;
use lab::students::labs;
use lab::terminal::interrupt;
use lab::{Error, lint};
use labgrading::{Catalog, Credit, SeedRange, Test};
use labworktree::{Overlay, WorkTree};

use super::build_marker::BuildMarker;
use super::control::{self, Request, Run};
use super::facts::Protection;
use super::hidden_seeds::Secret;
use super::outcome::{NotBuilt, Refused, Status, SubmissionOutcome};
use super::partial_credit::{Shares, count_seeds};
use super::sandboxes::{self, Layer, Permission};
use super::unscored::Unscored;
use super::{kit_hash, reference};
use crate::class::intake::submission::Submission;
use crate::class::overview::table;
use crate::class::results_folder::plan::Plan;
use crate::stderr::{folded, say};

/// What to do if the kit builds, but in no sandbox.
const HIDDEN_BY_SANDBOX: &str = "Nothing was graded. The kit does build outside the sandbox, which sees only Cargo's `config.toml` or \
    `config`, and no file that they include or name. Move the settings that the build needs into that file, or set CARGO_HOME to \
    another folder. To run submissions without protection, pass `--without bubblewrap,kernel` to `cargo lab grade`.";

/// The outcome of building a submission and running some of its tests.
enum Ran {
    /// The tests ran.
    Graded {
        grades: Grades,
        shares: Shares,
        /// The hash of the compiled source.
        source: String,
        /// A kit file that changed during the run.
        changed: Option<PathBuf>,
        died: Vec<Death>,
    },
    /// The tests could not be built, because of an error in the code or one of the stated limits.
    Refused(Refused),
    /// The build has failed twice, with errors that have no place in the code.
    Failed {
        errors: String,
        /// True if the kit has itself seen a shortage, such as a full disk.
        is_machine: bool,
    },
    /// The kit could not run the tests that were built.
    KitTrouble(String),
}

/// Grades submissions one at a time.
pub(crate) struct Grader<'a> {
    catalog: &'a Catalog,
    tree: WorkTree,
    tests: Vec<&'a Test>,
    /// The code to grade: the whole submission, or only its higher labs on top of the reference.
    code: Code,
    plan: &'a Plan,
    secret: Secret,
    permission: Permission<'a>,
    /// The reference, which shows whether the machine works.
    reference: Overlay,
    /// A hash of the kit.
    kit_hash: String,
    /// The work tree with its sandbox, if any. Set once the kit itself has been built.
    place: Option<Kit>,
}

/// An overlay that replaces the kit's files with the submission's.
pub(crate) fn overlay(submission: &Submission) -> Overlay {
    let files = submission.files.iter().map(|file| (PathBuf::from(&file.path), file.content.clone()));
    Overlay { files: files.collect(), without: submission.replaces() }
}

/// What grading a class needs from a [`Grader`]. Tests substitute one that compiles nothing.
pub(crate) trait Grading {
    /// A hash of a result's `inputs` and of the kit that is built. It cannot be computed without the secret.
    fn hash(&self, inputs: &str) -> String;

    /// Builds the unmodified kit once. After that, any compile error is the submission's fault.
    ///
    /// # Errors
    ///
    /// If the kit does not compile, or if the user interrupts the build.
    fn prepare(&mut self) -> Result<(), Error>;

    /// Grades a submission.
    ///
    /// # Errors
    ///
    /// If the user interrupts grading, or if the machine cannot grade the reference either.
    fn grade(
        &mut self,
        name: &str,
        submission: &Submission,
        credit: Credit,
    ) -> Result<(Unscored, SubmissionOutcome), Error>;

    /// A test's public seeds, and then its hidden ones, if any.
    fn seeds(&self, test: &Test) -> Vec<SeedRange>;

    /// Runs the reference under the same conditions as a submission.
    ///
    /// # Errors
    ///
    /// If it cannot be built or run.
    fn run_reference(&mut self, reference: &Overlay, requests: Vec<Request<'_>>) -> Result<Vec<Run>, Error>;
}

impl Grading for Grader<'_> {
    fn hash(&self, inputs: &str) -> String {
        self.secret.hash(&format!("{} {inputs}", self.kit_hash))
    }

    fn prepare(&mut self) -> Result<(), Error> {
        if self.place.is_some() {
            return Ok(());
        }
        let kit = self.tree.kit().clone().for_submissions();
        let place = match sandboxes::available(&kit, self.permission.without) {
            Ok(sandboxes) => self.first_that_builds(&kit, sandboxes)?,
            Err(why) => {
                self.permission.check_unsandboxed(&why)?;
                self.build_unconfined(&kit)?;
                say(&format!("{}: {why}", table::NOT_SANDBOXED));
                kit
            }
        };
        self.place = Some(place);
        Ok(())
    }

    fn grade(
        &mut self,
        name: &str,
        submission: &Submission,
        credit: Credit,
    ) -> Result<(Unscored, SubmissionOutcome), Error> {
        let outcome = self.outcome(submission, credit)?;
        let mut unscored = Unscored::of(self.catalog, &self.tests, name, submission, &outcome, credit);
        unscored.facts.protection = self.protection();
        Ok((unscored, outcome))
    }

    fn seeds(&self, test: &Test) -> Vec<SeedRange> {
        let hidden = (self.plan.hidden_seeds > 0).then(|| self.secret.seeds(test, self.plan.hidden_seeds));
        [SeedRange { first: 1, last: self.plan.seeds.unwrap_or(test.seeds) }]
            .into_iter()
            .chain(hidden)
            .collect()
    }

    fn run_reference(&mut self, reference: &Overlay, requests: Vec<Request<'_>>) -> Result<Vec<Run>, Error> {
        self.prepare()?;
        self.tree.lay_over(reference)?;
        let built = self.build(self.work_tree().1, &self.tests, &mut String::new());
        let runs = built.and_then(|binaries| control::run(requests, &binaries));
        self.tree.lay_over(&Overlay::default())?;
        runs
    }
}

impl<'a> Grader<'a> {
    pub(crate) fn new(
        catalog: &'a Catalog,
        kit: &Kit,
        tree: WorkTree,
        tests: Vec<&'a Test>,
        code: Code,
        plan: &'a Plan,
        secret: Secret,
    ) -> Result<Grader<'a>, Error> {
        Ok(Grader {
            catalog,
            reference: reference::in_place_of(kit, code)?,
            kit_hash: kit_hash::of(tree.files()),
            tree,
            tests,
            code,
            plan,
            secret,
            permission: Permission::default(),
            place: None,
        })
    }

    pub(crate) fn permitting(self, permission: Permission<'a>) -> Grader<'a> {
        Grader { permission, ..self }
    }

    fn outcome(&self, submission: &Submission, credit: Credit) -> Result<SubmissionOutcome, Error> {
        if interrupt::requested() {
            return Err(Error::Interrupted(String::new()));
        }
        if submission.files.is_empty() {
            return Ok(SubmissionOutcome::NothingToGrade);
        }
        let overlay = overlay(submission);
        as_far_as_built(self.tests.clone(), |tests| self.controlled_attempt(&overlay, tests, credit))
    }

    /// Everything that determines whether the kit must be rebuilt.
    fn what_is_built(&self, sandbox: &Sandbox) -> String {
        let compiler =
            Command::new("rustc").arg("-vV").output().map(|output| output.stdout).unwrap_or_default();
        let stages: BTreeSet<&str> = self.tests.iter().map(|test| test.stage()).collect();
        let compiler = String::from_utf8_lossy(&compiler);
        let layers = (sandbox.has_bubblewrap(), sandbox.has_kernel_confinement());
        format!(
            "{} {} {stages:?} {:?} {layers:?}\n{compiler}",
            self.kit_hash, self.code.name, self.permission.without
        )
    }

    /// The work tree in the first of the `sandboxes` in which the kit builds.
    fn first_that_builds(&self, kit: &Kit, sandboxes: Vec<Sandbox>) -> Result<Kit, Error> {
        let mut failures = Vec::new();
        for sandbox in sandboxes {
            let marker =
                BuildMarker { file: kit.target().join("kit-was-built"), what: self.what_is_built(&sandbox) };
            let layer = if sandbox.has_bubblewrap() { "Bubblewrap" } else { "Landlock" };
            let inside = kit.clone().inside(sandbox);
            if !marker.is_set() {
                say("building the kit; the first time this takes a few minutes");
                self.tree.lay_over(&Overlay::default())?;
                let mut errors = String::new();
                match self.build(&inside, &self.tests, &mut errors) {
                    Ok(_) => marker.set()?,
                    // The next sandbox is weaker, and must not be chosen because a disk was full.
                    Err(error @ (Error::Interrupted(_) | Error::Machine(_))) => return Err(error),
                    Err(error) => {
                        let errors = if errors.trim().is_empty() { error.to_string() } else { errors };
                        failures.push(format!(
                            "the kit does not build under {layer}. Cargo says:\n{}",
                            errors.trim_end()
                        ));
                        continue;
                    }
                }
            }
            for failure in &failures {
                say(&format!("{failure}\n{}", table::ONLY_LANDLOCK));
            }
            return Ok(inside);
        }
        // If the errors also occur outside the sandbox, the kit is at fault.
        self.build_unconfined(kit)?;
        Err(Error::Usage(format!("{}\n{}", failures[0], folded(HIDDEN_BY_SANDBOX))))
    }

    fn build_unconfined(&self, kit: &Kit) -> Result<(), Error> {
        self.tree.lay_over(&Overlay::default())?;
        build::stages(self.catalog, kit, &self.tests, self.code, None).map(drop).map_err(as_kit_error)
    }

    /// Builds a submission for a replay.
    ///
    /// # Errors
    ///
    /// If the submission does not compile, or if the user interrupts the build.
    pub(crate) fn binaries(
        mut self,
        submission: &Submission,
        replay_suffix: &str,
    ) -> Result<Binaries, Error> {
        self.prepare()?;
        self.tree.lay_over(&overlay(submission))?;
        let (place, mut errors) = (self.place.as_ref().expect("it is prepared"), String::new());
        let built = self.build(place, &self.tests, &mut errors);
        built.map(|binaries| binaries.replayed_with(replay_suffix)).inspect_err(|_| say(errors.trim_end()))
    }

    /// The work tree, and its kit with the sandbox. [`Grading::prepare`] must have been called.
    pub(crate) fn work_tree(&self) -> (&WorkTree, &Kit) {
        (&self.tree, self.place.as_ref().expect("it is prepared"))
    }

    /// The protection that submissions run under.
    fn protection(&self) -> Protection {
        let sandbox = self.place.as_ref().and_then(Kit::sandbox);
        Protection {
            sandboxed: sandbox.is_some(),
            proven: sandbox.is_some_and(Sandbox::has_kernel_confinement),
            only_walls: sandbox.is_some_and(|sandbox| !sandbox.has_bubblewrap()),
        }
    }

    fn build(&self, kit: &Kit, tests: &[&Test], errors: &mut String) -> Result<Binaries, Error> {
        let build = if self.permission.without.contains(&Layer::Lint) {
            build::stages_unchecked
        } else {
            build::stages
        };
        build(self.catalog, kit, tests, self.code, Some(errors))
    }

    /// Builds a submission, and runs `tests` on it.
    fn attempt(&self, submission: &Overlay, tests: &[&Test], credit: Credit) -> Result<Ran, Error> {
        let mut errors = String::new();
        // A submission's paths can be too long for the file system.
        let built =
            self.tree.lay_over(submission).and_then(|()| self.build(self.work_tree().1, tests, &mut errors));
        let refused = |status, errors| Ok(Ran::Refused(Refused { status, errors }));
        match built {
            Ok(binaries) => match self.run(tests, &binaries, credit) {
                Err(Error::Kit(text) | Error::Machine(text)) => {
                    // The next submission must not be affected.
                    self.tree.discard_what_was_built()?;
                    Ok(Ran::KitTrouble(text))
                }
                ran => ran,
            },
            Err(Error::DoesNotCompile { is_students: true, .. }) => refused(Status::DoesNotCompile, errors),
            Err(Error::CompilerEnded { text, is_certain: true, .. }) => {
                refused(Status::DoesNotCompile, format!("error: {text}\n{errors}"))
            }
            Err(Error::Refused(refusals)) => {
                let is_misnamed = refusals.iter().all(lint::Finding::is_about_file_name);
                let status = if is_misnamed { Status::DoesNotCompile } else { Status::NotAllowed };
                refused(status, lint::describe(&refusals))
            }
            Err(Error::NotRepeatable(why)) => refused(Status::NotAllowed, format!("error: {why}\n")),
            Err(Error::DoesNotCompile { .. }) => Ok(Ran::Failed { errors, is_machine: false }),
            Err(Error::CompilerEnded { text, .. } | Error::Kit(text)) => {
                Ok(Ran::Failed { errors: format!("error: {text}\n{errors}"), is_machine: false })
            }
            Err(Error::Machine(text)) => {
                Ok(Ran::Failed { errors: format!("error: {text}\n"), is_machine: true })
            }
            Err(error) => Err(error),
        }
    }

    /// Runs `tests` on a submission that has been built.
    fn run(&self, tests: &[&Test], binaries: &Binaries, credit: Credit) -> Result<Ran, Error> {
        let (results, changed) = self.sealed(|| self.run_tests(tests, binaries, credit))?;
        let (grades, shares, died) = results;
        // The last lab's hash also covers the labs below it.
        let source = tests.last().map(|test| binaries.source(test).to_owned()).unwrap_or_default();
        Ok(Ran::Graded { grades, shares, source, changed, died })
    }

    /// Calls `run`, which runs a submission. If that changes a kit file, also returns its path, and discards the build.
    fn sealed<T>(&self, run: impl FnOnce() -> Result<T, Error>) -> Result<(T, Option<PathBuf>), Error> {
        let seal = self.tree.seal()?;
        let result = run()?;
        let changed = self.tree.seal()?.first_change_since(&seal).map(Path::to_owned);
        if changed.is_some() {
            self.tree.discard_what_was_built()?;
        }
        Ok((result, changed))
    }

    /// Runs the tests on the catalogue's seeds and on hidden seeds. Also returns those whose process died.
    fn run_tests(
        &self,
        tests: &[&Test],
        binaries: &Binaries,
        credit: Credit,
    ) -> Result<(Grades, Shares, Vec<Death>), Error> {
        let counts_seeds = credit == Credit::ShareOfSeeds;
        let mut shares = Shares::new();
        let mut grades = runner::all(tests, binaries, |test| self.seeds(test)[0], |_| {})?;
        let mut died = grades.died();
        if counts_seeds {
            died.extend(count_seeds(&grades, binaries, &mut shares)?);
        }
        if self.plan.hidden_seeds > 0 {
            let (secret, count) = (&self.secret, self.plan.hidden_seeds);
            let has_passed = |test: &Test| {
                grades.0.iter().any(|grade| grade.test.id == test.id && grade.failure().is_none())
            };
            // An all-or-nothing test that has already failed needs no hidden seeds.
            let wanted = |test: &&Test| counts_seeds || has_passed(test);
            let wanted: Vec<&Test> = tests.iter().copied().filter(wanted).collect();
            let mut hidden = runner::all(&wanted, binaries, |test| secret.seeds(test, count), |_| {})?;
            died.extend(hidden.died());
            if counts_seeds {
                died.extend(count_seeds(&hidden, binaries, &mut shares)?);
            }
            // Show only a test's first failure.
            hidden.0.retain(|grade| has_passed(&grade.test));
            grades.add(hidden);
        }
        for grade in &mut grades.0 {
            grade.partial = shares.get(&grade.test.id).map(|share| share.of_points(grade.max_points()));
        }
        Ok((grades, shares, died))
    }
}

/// Grades as many labs as can be built: after each failed build, the highest lab is dropped.
fn as_far_as_built(
    mut tests: Vec<&Test>,
    run: impl Fn(&[&Test]) -> Result<Ran, Error>,
) -> Result<SubmissionOutcome, Error> {
    let mut not_built = None;
    loop {
        let refused = match run(&tests)? {
            Ran::Graded { grades, shares, source, changed, .. } => {
                return Ok(SubmissionOutcome::Graded { grades, shares, source, not_built, changed });
            }
            Ran::KitTrouble(text) => return Ok(SubmissionOutcome::KitTrouble(text)),
            Ran::Refused(refused) => refused,
            Ran::Failed { errors, .. } => Refused { status: Status::DoesNotCompile, errors },
        };
        // Optional stages come late in the catalogue, so the last test may not belong to the highest lab.
        let is_tested = |lab: &&str| tests.iter().any(|test| test.lab() == *lab);
        let last = labs().iter().map(|lab| &*lab.id).rfind(is_tested).unwrap_or_default();
        tests.retain(|test| test.lab() != last);
        if tests.is_empty() {
            return Ok(SubmissionOutcome::Refused(refused));
        }
        not_built = Some(NotBuilt { lab: last.into(), errors: refused.errors });
    }
}

/// The error for a kit that does not compile even without a submission.
fn as_kit_error(error: Error) -> Error {
    match error {
        Error::DoesNotCompile { package, .. } => Error::Kit(format!(
            "{package} does not compile in this kit itself, so nothing was graded; the compiler's errors are above"
        )),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_that_does_not_compile_costs_no_points_of_those_before_it() {
        let catalog = Catalog::load().unwrap();
        let tests = catalog.select(&["3a", "2e", "4a"].map(String::from)).unwrap();
        let not_built = |broken: &str| {
            let run = |tests: &[&Test]| {
                Ok(match tests.iter().any(|test| test.lab() >= broken) {
                    true => Ran::Refused(Refused { status: Status::DoesNotCompile, errors: String::new() }),
                    false => Ran::Graded {
                        grades: Grades(Vec::new()),
                        shares: Shares::new(),
                        source: String::new(),
                        changed: None,
                        died: Vec::new(),
                    },
                })
            };
            match as_far_as_built(tests.clone(), run).unwrap() {
                SubmissionOutcome::Graded { not_built, .. } => {
                    not_built.map_or("none".into(), |first| first.lab)
                }
                _ => "all".into(),
            }
        };
        assert_eq!(["2", "3", "4", "5"].map(not_built), ["all", "3", "4", "none"]);
    }
}
