//! Builds tests with a bug, a variant or a step in place of the reference.

use std::io::Write;

use lab::Error;
use lab::build::{self, Binaries};
use labgrading::{Catalog, Test};
use lablauncher::code::SOLUTION;

use super::bundle;
use crate::profile::Profile;
use crate::work_tree::{Overlay, WorkTree};

/// An implementation, and where and how to build it.
pub(super) struct Builder<'a> {
    pub(super) catalog: &'a Catalog,
    pub(super) tree: &'a WorkTree,
    pub(super) profile: Profile,
    pub(super) overlay: &'a Overlay,
    /// A bundle to build instead of `overlay`, and this implementation's name in it.
    pub(super) bundle: Option<(&'a Overlay, &'a str)>,
    /// The option appended to replay commands in reports to select this implementation.
    pub(super) replay_suffix: String,
}

impl Builder<'_> {
    /// Builds the binaries that contain `tests`. Compiler output is shown only if the build fails.
    pub(super) fn build(&self, tests: &[&Test]) -> Result<Binaries, Error> {
        self.tree.lay_over(self.bundle.map_or(self.overlay, |(bundle, _)| bundle))?;
        let (kit, mut log) = (self.profile.configure(self.tree.kit()), String::new());
        let binaries = build::stages_unchecked(self.catalog, &kit, tests, SOLUTION, Some(&mut log))
            // If standard error is closed, the exit code still reports the result.
            .inspect_err(|_| _ = std::io::stderr().write_all(log.as_bytes()))?;
        let binaries = binaries.replayed_with(&self.replay_suffix);
        Ok(match self.bundle {
            Some((_, name)) => binaries.with_variable(bundle::VARIABLE, name),
            None => binaries,
        })
    }
}
