//! Everything that a catalogue file says. The released types cannot gain fields, so later settings are kept beside them.

use std::collections::{BTreeMap, BTreeSet};

use super::file::{self, CatalogError};
use super::{Catalog, Faults, Precautions, Test, released};

/// A catalogue file, parsed.
#[derive(Clone, Debug)]
pub struct FullCatalog {
    /// The labs, stages and tests.
    pub catalog: Catalog,
    /// The `extensions` of the labs that state them, by ID.
    pub(super) extensions: BTreeMap<String, Vec<String>>,
    /// For each stage, all that it builds on, directly or not.
    pub(super) prerequisites: BTreeMap<String, BTreeSet<String>>,
    /// The `belongs_to` of the tests that state it, by ID.
    pub(super) owning_tasks: BTreeMap<String, u32>,
    /// The `faults` of the tests that state them, by ID.
    pub faults: BTreeMap<String, Faults>,
    /// The setting of each test, by ID.
    pub precautions: BTreeMap<String, Precautions>,
}

impl FullCatalog {
    /// Parses the text of a catalogue file.
    ///
    /// # Errors
    ///
    /// Returns the first error in the text.
    pub fn read(text: &str) -> Result<FullCatalog, CatalogError> {
        file::parse(text)
    }

    /// The stages that stay optional in a course that starts at `lab`. The course may have deleted some of them.
    pub fn extensions(&self, lab: &str) -> Vec<String> {
        self.extensions.get(lab).cloned().unwrap_or_else(|| released::extensions(lab))
    }

    /// True if `stage` builds on `earlier`, directly or not.
    pub fn builds_on(&self, stage: &str, earlier: &str) -> bool {
        match self.prerequisites.get(stage) {
            Some(prerequisites) => prerequisites.contains(earlier),
            None => released::builds_on(stage, earlier),
        }
    }

    /// The task whose code a test checks. `None` if it may need the whole stage.
    pub fn owning_task(&self, test: &Test) -> Option<u32> {
        self.owning_tasks.get(&test.id).copied().or(test.task)
    }
}
