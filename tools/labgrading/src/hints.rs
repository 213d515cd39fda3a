//! Hints for students, read from `handouts/hints.toml`.

use std::collections::BTreeMap;

use crate::Test;
use crate::kit_files::{self, HINTS_FILE};

/// The hints for one task or checkpoint, from least to most specific: where to look, the rule, a code outline and,
/// for a task, a failing run.
pub type HintLevels = Vec<String>;

/// The hints of all stages.
#[derive(Clone, Debug)]
pub struct Hints {
    /// For each stage, the hints for its checkpoints, keyed by name, and for its tasks, keyed by `task_1`, `task_2`
    /// and so on.
    stages: BTreeMap<String, BTreeMap<String, HintLevels>>,
    /// The hints for failures that any test can have, keyed by name. Empty in the files of earlier releases.
    general: BTreeMap<String, HintLevels>,
    /// The IDs of the rules that each set of hints explains, keyed by `STAGE::NAME` or `general::NAME`. Empty in the
    /// files of earlier releases.
    teaches: BTreeMap<String, Vec<String>>,
}

impl Hints {
    /// The hints of the kit around the current folder.
    ///
    /// # Errors
    ///
    /// Says why the file cannot be read, or describes its first error.
    pub fn load() -> Result<Hints, String> {
        let text = kit_files::read(HINTS_FILE).map_err(|why| format!("{HINTS_FILE}: {why}"))?;
        Hints::read(&text).map_err(|error| format!("{HINTS_FILE}: {error}"))
    }

    /// Parses the text of a hints file, in any language.
    ///
    /// # Errors
    ///
    /// Returns a description of the first error in the text.
    pub fn read(text: &str) -> Result<Hints, String> {
        let mut stages: BTreeMap<String, BTreeMap<String, Vec<String>>> =
            toml::from_str(text).map_err(|error| error.to_string())?;
        let [general, teaches] = ["general", "teaches"].map(|table| stages.remove(table).unwrap_or_default());
        Ok(Hints { stages, general, teaches })
    }

    /// The hints for a task in a stage's chapter. Tasks are numbered from 1.
    pub fn of_task(&self, stage: &str, task: u32) -> Option<&HintLevels> {
        self.stages.get(stage)?.get(&format!("task_{task}"))
    }

    /// The hints for a test. All checkpoints have hints, and a course may give some to any other test.
    pub fn of_test(&self, test: &Test) -> Option<&HintLevels> {
        self.stages.get(test.stage())?.get(test.function())
    }

    /// True if the file has anything for this test.
    pub fn mention(&self, test: &Test) -> bool {
        self.of_test(test).is_some() || self.rules_of(test).is_some()
    }

    /// The IDs of the rules that a checkpoint's hints explain; `None` if the file does not list them.
    pub fn rules_of(&self, test: &Test) -> Option<&[String]> {
        self.teaches.get(&test.id).map(Vec::as_slice)
    }

    /// The hints for a failure in a test's race phase.
    pub fn of_races(&self) -> Option<&HintLevels> {
        self.general.get("race")
    }

    /// The name and the hints of a failure that any test can have, such as a panic, by the ID of its rule.
    pub fn general(&self, rule: &str) -> Option<(&str, &HintLevels)> {
        self.general.iter().find_map(|(name, levels)| {
            let rules = self.teaches.get(&format!("general::{name}"))?;
            rules.iter().any(|id| id == rule).then_some((name.as_str(), levels))
        })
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
    fn every_task_and_every_checkpoint_has_hints_and_all_hints_have_a_test() {
        let (catalog, hints) = (Catalog::load().unwrap(), Hints::load().unwrap());
        assert!(hints.stages.keys().all(|stage| catalog.stage(stage).is_some()));
        for stage in &catalog.stages {
            let checkpoints = catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint);
            let keys =
                |test: &Test| [Some(test.function().into()), test.task.map(|task| format!("task_{task}"))];
            let expected: BTreeSet<String> = checkpoints.flat_map(keys).flatten().collect();
            let mut hinted: BTreeSet<String> = hints.stages[&stage.id].keys().cloned().collect();
            for test in catalog.tests_of(&stage.id).filter(|test| !test.is_checkpoint) {
                hinted.remove(test.function());
            }
            assert_eq!(hinted, expected, "stage {}", stage.id);
        }
        for (name, levels) in hints.stages.values().flatten() {
            let is_optional = catalog.tests.iter().any(|test| !test.is_checkpoint && test.function() == name);
            let counts = if name.starts_with("task_") {
                4..=4
            } else if is_optional {
                1..=3
            } else {
                3..=3
            };
            assert!(counts.contains(&levels.len()), "{name}");
        }
    }

    #[test]
    fn a_file_need_not_say_which_rules_its_hints_explain() {
        let catalog = Catalog::load().unwrap();
        let test = &catalog.tests[0];
        let hints = Hints::read(&format!("[{}]\n{} = ['Look.']", test.stage(), test.function())).unwrap();
        assert_eq!(hints.of_test(test).unwrap(), &["Look."]);
        assert_eq!((hints.rules_of(test), hints.general("NO_PANIC")), (None, None));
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
