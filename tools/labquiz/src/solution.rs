//! The code that the questions are about, and the copy of the kit in which it is changed.

use std::collections::BTreeSet;

use lab::Error;
use lab::build::LocatedError;
use lab::kit::{Code, Kit};
use lab::students::{SourceFile, is_of_lab};
use labgrading::{Catalog, Lab, Test};
use labworktree::{Overlay, WorkTree};

use crate::mutation::Mutated;

/// A solution in a work tree.
#[derive(Debug)]
pub struct Solution<'a> {
    /// The kit's catalogue.
    pub catalog: &'a Catalog,
    /// The work tree. Nothing outside it is written.
    pub tree: &'a WorkTree,
    /// The work tree's kit, with its sandbox if it has one.
    pub kit: &'a Kit,
    /// Which labs are the student's.
    pub code: Code,
    /// The solution's files, unless the work tree has them already.
    pub files: Overlay,
    /// The tests that questions may use.
    pub tests: Vec<&'a Test>,
}

impl Solution<'_> {
    /// Puts the solution into the work tree, with `changes` on top of it.
    ///
    /// # Errors
    ///
    /// If the work tree cannot be written.
    pub fn lay_over(&self, changes: Overlay) -> Result<(), Error> {
        let mut overlay = self.files.clone();
        overlay.files.extend(changes.files);
        self.tree.lay_over(&overlay)
    }

    /// Puts as many of the `wanted` mutants as compile into the work tree, and returns them. `errors` runs the compiler.
    ///
    /// # Errors
    ///
    /// If the solution itself does not compile, the error of `build`.
    pub fn lay_over_mutants<T>(
        &self,
        mutated: &Mutated,
        wanted: BTreeSet<usize>,
        errors: impl Fn() -> Result<Vec<LocatedError>, Error>,
        build: impl Fn() -> Result<T, Error>,
    ) -> Result<BTreeSet<usize>, Error> {
        let compiling = mutated.compiling(wanted, |wanted| {
            self.lay_over(mutated.overlay(self.tree.files(), wanted, 0))?;
            errors()
        });
        if let Err(Error::Kit(_)) = compiling {
            self.lay_over(Overlay::default())?;
            build()?;
        }
        compiling
    }

    /// The student's files of `lab` that `tests` use. The solution must be in the work tree, without changes.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    pub fn files_of(&self, lab: &Lab, tests: &[&Test]) -> Result<Vec<SourceFile>, Error> {
        let mut modules = self.code.needed_modules(self.catalog, tests);
        modules.retain(|module| is_of_lab(&format!("{module}.rs"), lab));
        self.kit.files_of(&modules)
    }
}
