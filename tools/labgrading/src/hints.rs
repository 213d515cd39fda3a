//! Hints for students, read from `handouts/hints.toml`.
//!
//! The file is compiled into the binary, so the two are always in sync.

use std::collections::BTreeMap;

use crate::Test;

/// The hints for one task or checkpoint, from least to most specific: where to look, the rule, a code outline and,
/// for a task, a failing run.
pub type HintLevels = Vec<String>;

/// The hints of all stages.
#[derive(Clone, Debug)]
pub struct Hints {
    /// For each stage, the hints for its checkpoints, keyed by name, and for its tasks, keyed by `task_1`, `task_2`
    /// and so on.
    stages: BTreeMap<String, BTreeMap<String, HintLevels>>,
}

impl Hints {
    /// The kit's hints.
    ///
    /// # Errors
    ///
    /// Returns a description of the first error in the built-in file.
    pub fn load() -> Result<Hints, String> {
        Hints::read(include_str!(concat!(env!("OUT_DIR"), "/hints.toml")))
            .map_err(|error| format!("handouts/hints.toml: {error}"))
    }

    /// Parses the text of a hints file, in any language.
    ///
    /// # Errors
    ///
    /// Returns a description of the first error in the text.
    pub fn read(text: &str) -> Result<Hints, String> {
        toml::from_str(text).map(|stages| Hints { stages }).map_err(|error| error.to_string())
    }

    /// The hints for a task in a stage's chapter. Tasks are numbered from 1.
    pub fn of_task(&self, stage: &str, task: u32) -> Option<&HintLevels> {
        self.stages.get(stage)?.get(&format!("task_{task}"))
    }

    /// The hints for a test. All checkpoints have hints; other tests do not.
    pub fn of_test(&self, test: &Test) -> Option<&HintLevels> {
        self.stages.get(test.stage())?.get(test.function())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::Catalog;

    #[test]
    fn every_task_and_every_checkpoint_has_hints_and_nothing_else() {
        let (catalog, hints) = (Catalog::load().unwrap(), Hints::load().unwrap());
        assert!(hints.stages.keys().all(|stage| catalog.stage(stage).is_some()));
        for stage in &catalog.stages {
            let checkpoints = catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint);
            let keys =
                |test: &Test| [Some(test.function().into()), test.task.map(|task| format!("task_{task}"))];
            let expected: BTreeSet<String> = checkpoints.flat_map(keys).flatten().collect();
            let hinted: BTreeSet<String> = hints.stages[&stage.id].keys().cloned().collect();
            assert_eq!(hinted, expected, "stage {}", stage.id);
        }
        for (name, levels) in hints.stages.values().flatten() {
            assert_eq!(levels.len(), if name.starts_with("task_") { 4 } else { 3 }, "{name}");
        }
    }

    #[test]
    fn chapters_have_the_tasks_that_the_catalogue_counts() {
        let catalog = Catalog::load().unwrap();
        let kit = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        for stage in &catalog.stages {
            let chapter = fs::read_to_string(kit.join(&stage.chapter)).unwrap();
            let last = catalog.tests_of(&stage.id).filter_map(|test| test.task).max();
            assert_eq!(chapter.matches("\n## Task ").count() as u32, last.unwrap_or(0), "{}", stage.chapter);
        }
    }
}
