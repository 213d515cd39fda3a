//! The test binaries that a build produces.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use labgrading::Test;

use crate::os::sandbox::Sandbox;

/// The test binary of each stage.
#[derive(Clone, Debug)]
pub struct Binaries {
    /// Keyed by stage ID.
    pub(crate) programs: BTreeMap<String, PathBuf>,
    /// The labs that were requested but could not be built, each with the reason.
    pub(crate) unbuilt: BTreeMap<String, String>,
    /// For each lab, the hash of the files that its binaries must have been built from.
    pub(crate) sources: BTreeMap<String, String>,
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

    /// The hash of the files that a test's binary must have been built from.
    pub fn source(&self, test: &Test) -> &str {
        &self.sources[test.lab()]
    }
}
