//! The quiz's stages, and the rules that the learner has broken in their puzzles.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::{Kit, backups};
use crate::os::disk;

/// The stages that have puzzles and questions.
pub const QUIZ_STAGES: [&str; 6] = ["2a", "2b", "2c", "2d", "3a", "3b"];

/// Where the record is stored. It is outside the target folder, so `cargo clean` keeps it.
const FILE: &str = ".raftlab/puzzles.json";

/// The learner's progress in the puzzles. No grade depends on it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Solved {
    /// For each stage's ID, the rules as reports cite them.
    pub broken_rules: BTreeMap<String, BTreeSet<String>>,
}

impl Solved {
    /// Reads the record.
    ///
    /// # Errors
    ///
    /// If it exists, but cannot be read.
    pub fn read(kit: &Kit) -> Result<Solved, Error> {
        disk::read_state(&kit.root().join(FILE))
    }

    /// Adds a rule to the record, and returns the number of rules that its stage now has.
    ///
    /// # Errors
    ///
    /// If the record cannot be read or written.
    pub fn add(kit: &Kit, stage: &str, rule: &str) -> Result<usize, Error> {
        let mut solved = Solved::read(kit)?;
        solved.broken_rules.entry(stage.into()).or_default().insert(rule.into());
        backups::write_record(
            kit.root(),
            FILE,
            &serde_json::to_vec(&solved).expect("it consists of strings"),
        )?;
        Ok(solved.broken_rules[stage].len())
    }

    /// True if the learner has broken this rule in this stage.
    pub fn has(&self, stage: &str, rule: &str) -> bool {
        self.broken_rules.get(stage).is_some_and(|rules| rules.contains(rule))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_counts_once_in_each_stage() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        for (stage, rule, count) in [("2a", "one", 1), ("2a", "two", 2), ("2a", "one", 2), ("2b", "one", 1)] {
            assert_eq!(Solved::add(&kit, stage, rule).unwrap(), count);
        }
        let solved = Solved::read(&kit).unwrap();
        assert!(solved.has("2a", "two") && solved.has("2b", "one") && !solved.has("2b", "two"));
    }
}
