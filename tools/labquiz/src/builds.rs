//! Builds the scenario runner in the copy of the kit: with all changes, with one, or with none.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::Error;
use lab::build::scenario::{self, Subject};
use lab::kit::{Code, Kit};
use lab::os::disk;
use lab::run::scenario::Runner;
use labgrading::Stage;
use labgrading::scenario::StageRules;
use labquiz::{Part, Solution};
use labworktree::{Overlay, WorkTree};

pub(crate) struct Builds<'a> {
    solution: &'a Solution<'a>,
    /// The learner's code as it is, once a puzzle has needed it.
    own: RefCell<BTreeMap<Subject, Runner>>,
}

/// Builds the harness for `parts` in the learner's own `kit`, and links it into the copy, once for each lab. The copy then
/// compiles only the learner's crates, and `cargo lab play` needs no second build of the harness.
pub(crate) fn share_harness(kit: &Kit, tree: &WorkTree, parts: &[Part<'_>]) -> Result<(), Error> {
    let marker = |part: &Part<'_>| tree.kit().root().with_file_name(format!("has-lab-{}", part.lab.id));
    if parts.iter().all(|part| marker(part).exists()) {
        return Ok(());
    }
    for part in parts {
        match scenario::build_unchecked(
            kit,
            Code::STUDENT,
            subject_of(part.stages[0]),
            Some(&mut String::new()),
        ) {
            Err(error @ Error::Interrupted(_)) => return Err(error),
            // The build in the copy reports the error.
            Err(_) => return Ok(()),
            Ok(_) => {}
        }
    }
    tree.link_libraries_again(kit)?;
    for part in parts {
        disk::write(&marker(part), "")?;
    }
    Ok(())
}

impl<'a> Builds<'a> {
    pub(crate) fn new(solution: &'a Solution<'a>) -> Builds<'a> {
        Builds { solution, own: RefCell::default() }
    }

    /// The copy of the kit, which has the source of the last build.
    pub(crate) fn root(&self) -> &'a Path {
        self.solution.kit.root()
    }

    /// A lab with as many of the `wanted` mutants as compile, and their numbers.
    pub(crate) fn with_mutants(
        &self,
        part: &Part<'_>,
        wanted: BTreeSet<usize>,
    ) -> Result<(Runner, BTreeSet<usize>), Error> {
        let Solution { catalog, kit, code, .. } = *self.solution;
        let subject = subject_of(part.stages[0]);
        self.solution.lay_over(Overlay::default())?;
        let tests: Vec<_> = catalog.tests_of(&part.stages[0].id).collect();
        lab::build::lint(kit, &tests, code)?;
        let errors = || scenario::compile_errors(kit, code, subject);
        let mutants =
            self.solution.lay_over_mutants(&part.mutated, wanted, errors, || self.build(subject))?;
        Ok((self.build(subject)?, mutants))
    }

    /// The code with one change, as plain text. `None` if that does not compile: a deleted statement may have determined
    /// a type.
    pub(crate) fn changed(&self, stage: &Stage, change: &Overlay) -> Result<Option<Runner>, Error> {
        self.solution.lay_over(change.clone())?;
        match self.build(subject_of(stage)) {
            Err(Error::DoesNotCompile { .. }) => Ok(None),
            built => built.map(Some),
        }
    }

    /// The code without a change.
    pub(crate) fn own(&self, stage: &Stage) -> Result<Runner, Error> {
        let subject = subject_of(stage);
        let mut own = self.own.borrow_mut();
        if let Some(runner) = own.get(&subject) {
            return Ok(runner.clone());
        }
        self.solution.lay_over(Overlay::default())?;
        let runner = self.build(subject)?;
        own.insert(subject, runner.clone());
        Ok(runner)
    }

    /// The result is a copy, so a later build never touches an open puzzle.
    fn build(&self, subject: Subject) -> Result<Runner, Error> {
        let Solution { kit, code, .. } = *self.solution;
        Runner::install(kit, &scenario::build_unchecked(kit, code, subject, Some(&mut String::new()))?, "")
    }
}

impl Drop for Builds<'_> {
    fn drop(&mut self) {
        // Only this quiz uses the copy of the kit, and a leftover does no harm.
        let _ = std::fs::remove_dir_all(Runner::folder(self.solution.kit));
    }
}

fn subject_of(stage: &Stage) -> Subject {
    Subject::of_stage(StageRules::named(&stage.id).expect("each stage of the quiz has scenarios"))
}
