//! The test binaries that a build produces.

use std::collections::BTreeMap;
use std::env::consts::EXE_EXTENSION;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use labgrading::Test;

use crate::error::Error;
use crate::os::sandbox::Sandbox;
use crate::students::up_to_lab;

/// The test binary of each stage.
#[derive(Clone, Debug)]
pub struct Binaries {
    /// Keyed by stage ID.
    pub(crate) programs: BTreeMap<String, PathBuf>,
    /// The locks that keep those programs from being deleted, if they are copies.
    pub(crate) _in_use: Arc<Vec<File>>,
    /// The labs that were requested but could not be built, each with the reason.
    pub(crate) unbuilt: BTreeMap<String, String>,
    /// The packages that compile only without `#[labrpc::traced]`.
    pub(crate) untraced: Vec<String>,
    /// The compiler's first warning about a function that the student has finished.
    pub(crate) warning: Option<String>,
    /// True if no student's code is under test, so that reports may show the staff's.
    pub(crate) is_staffs: bool,
    /// True if the staff are grading someone else's code.
    pub(crate) is_submission: bool,
    /// For each lab, the hash of the files that its binaries must have been built from.
    pub(crate) sources: BTreeMap<String, String>,
    /// The hash of the rest that they were built from: the tests, the simulator and the manifests.
    pub(crate) tests: String,
    /// The copy of the kit that contains their source.
    pub(crate) root: PathBuf,
    /// The sandbox that they run in, if any.
    pub(crate) sandbox: Option<Sandbox>,
    /// The suffix that selects this code, appended to the replay commands in reports.
    pub(crate) replay_suffix: String,
    /// Additional environment variables.
    pub(crate) variables: Vec<(&'static str, String)>,
}

impl Binaries {
    /// The binary of a stage, which must have been built.
    pub(crate) fn program(&self, stage: &str) -> &Path {
        &self.programs[stage]
    }

    /// Returns the binaries with a different suffix for replay commands.
    pub fn replayed_with(self, suffix: &str) -> Binaries {
        Binaries { replay_suffix: suffix.into(), ..self }
    }

    /// Returns the binaries with an additional environment variable.
    pub fn with_variable(&self, name: &'static str, value: impl Into<String>) -> Binaries {
        let mut binaries = self.clone();
        binaries.variables.push((name, value.into()));
        binaries
    }

    /// Copies the binaries into `folder`, where later builds do not replace them.
    ///
    /// # Errors
    ///
    /// If a binary cannot be copied.
    pub fn copied_to(mut self, folder: &Path) -> Result<Binaries, Error> {
        // Stages may share a program. Its copy is named after the first of them.
        let mut copies = BTreeMap::new();
        for (stage, program) in &mut self.programs {
            if !copies.contains_key(program) {
                let copy = folder.join(stage).with_extension(EXE_EXTENSION);
                // macOS kills a program whose file has been overwritten in place.
                let _ = fs::remove_file(&copy);
                let copied = fs::create_dir_all(folder).and_then(|()| fs::copy(&program, &copy));
                copied.map_err(|error| Error::file("copy", program, &error))?;
                copies.insert(program.clone(), copy);
            }
            *program = copies[program].clone();
        }
        Ok(self)
    }

    /// Returns the binaries, configured not to shrink a failure or write its full report.
    pub fn verdicts_only(&self) -> Binaries {
        self.with_variable("LAB_VERDICT_ONLY", "1")
    }

    /// Returns the binaries, configured to give only a brief report where the full one would take seconds.
    pub(crate) fn with_quick_reports(&self) -> Binaries {
        self.with_variable("LAB_QUICK_REPORTS", "1")
    }

    /// What a test's report lacks because of how these were built.
    pub(crate) fn limitations(&self, test: &Test) -> Vec<String> {
        let packages = up_to_lab(test.lab()).into_iter().map(|lab| &lab.package);
        packages
            .filter(|package| self.untraced.contains(package))
            .map(|package| why_untraced(package))
            .collect()
    }

    /// The hash of the files that a test's binary must have been built from.
    pub fn source(&self, test: &Test) -> &str {
        &self.sources[test.lab()]
    }
}

/// Says that a package was built without the attribute, and what follows from that.
pub(crate) fn why_untraced(package: &str) -> String {
    format!(
        "{package} was built without `#[labrpc::traced]`, which cannot handle some of its code. That is the kit's fault, \
         and costs no points, but reports and the debugger lack this lab's statements, values and call stacks."
    )
}
