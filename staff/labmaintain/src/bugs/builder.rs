//! Builds tests with a bug, a variant or a step in place of the reference.

use std::io::Write;
use std::path::Path;

use lab::Error;
use lab::build::{self, Binaries};
use lab::kit::Kit;
use labgrading::{Catalog, Test};
use lablauncher::code::SOLUTION;
use labtrace::report::{Layout, Report, source_lines};
use labworktree::{Overlay, WorkTree};

use super::bundle::Bundle;
use super::habits::Habit;
use crate::profile::Profile;

/// An implementation, and where and how to build it.
pub(super) struct Builder<'a> {
    pub(super) catalog: &'a Catalog,
    /// The checkout, without any patch.
    pub(super) kit: &'a Kit,
    pub(super) tree: &'a WorkTree,
    pub(super) profile: Profile,
    pub(super) overlay: &'a Overlay,
    /// A bundle to build instead of `overlay`, and this implementation's name in it.
    pub(super) bundle: Option<(&'a Bundle, &'a str)>,
    pub(super) habit: Option<Habit>,
    /// The option appended to replay commands in reports to select this implementation.
    pub(super) replay_suffix: String,
}

impl Builder<'_> {
    /// Builds the binaries that contain `tests`. Compiler output is shown only if the build fails.
    pub(super) fn build(&self, tests: &[&Test]) -> Result<Binaries, Error> {
        let binaries = match self.bundle {
            Some((bundle, name)) => bundle.binaries(name, tests, || self.compile(&bundle.overlay, tests)),
            None => self.compile(self.overlay, tests),
        };
        Ok(binaries?.replayed_with(&self.replay_suffix))
    }

    fn compile(&self, overlay: &Overlay, tests: &[&Test]) -> Result<Binaries, Error> {
        match self.habit {
            Some(habit) => self.tree.lay_over(&habit.added_to(overlay, self.tree))?,
            None => self.tree.lay_over(overlay)?,
        }
        let (kit, mut log) = (self.profile.configure(self.tree.kit()), String::new());
        build::stages_unchecked(self.catalog, &kit, tests, SOLUTION, Some(&mut log))
            // If standard error is closed, the exit code still reports the result.
            .inspect_err(|_| _ = std::io::stderr().write_all(log.as_bytes()))
    }

    /// The text of a file of the kit with `overlay` and the habit applied; empty if there is no such file.
    pub(super) fn source(&self, overlay: &Overlay, file: &str) -> String {
        let overlaid = overlay.files.iter().find(|(path, _)| path == Path::new(file));
        let content = overlaid.map(|(_, content)| content).or(self.tree.files().get(Path::new(file)));
        let code = content.map(|content| String::from_utf8_lossy(content)).unwrap_or_default();
        match self.habit {
            Some(habit) => habit.substituted(Path::new(file), &code),
            None => code.into(),
        }
    }

    /// Adds the code to a report's excerpts, and renders it. A bundle compiles copies, whose hashes the trace lacks.
    pub(super) fn render(&self, report: &mut Report, layout: Layout) -> String {
        for excerpt in report.excerpts() {
            excerpt.file = self.with_original_paths(&excerpt.file);
        }
        for file in report.files() {
            file.path = self.with_original_paths(&file.path);
            file.source = source_lines(&self.source(self.overlay, &file.path));
        }
        self.with_original_paths(&report.render(layout))
    }

    /// A report of this implementation, as it reads without a bundle.
    pub(super) fn with_original_paths(&self, report: &str) -> String {
        self.bundle.map_or_else(|| report.into(), |(bundle, name)| bundle.with_original_paths(name, report))
    }
}
