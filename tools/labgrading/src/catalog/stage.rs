//! A stage: the tests of one chapter, and what the harness needs to run them.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::lab::lab_of;
use super::released::standard_stages;
use crate::source::{FLAGS, scan};

/// One stage of a lab.
#[derive(Clone, Debug)]
pub struct Stage {
    /// The stage's id, such as `2a`.
    pub id: String,
    /// The stage's title.
    pub title: String,
    /// The path of the stage's handout chapter, relative to the kit.
    pub chapter: String,
    /// The file in which the student starts, relative to the kit.
    pub file: String,
    /// The binary that contains its tests.
    pub binary: String,
    /// The package that contains the binary.
    pub package: String,
    /// True for an optional stage: unless it is requested by name, it is neither built nor graded, and its points do
    /// not count.
    pub is_optional: bool,
    /// The IDs of all stages that it builds on, directly or not.
    pub(crate) prerequisites: BTreeSet<String>,
    /// How much of Raft its tests may check.
    pub scope: Scope,
    /// Code that must exist; otherwise the stage is reported as not started.
    pub(crate) requires: Vec<Requirement>,
}

impl Stage {
    /// The number of the stage's lab, such as `2`.
    pub fn lab(&self) -> &str {
        lab_of(&self.id)
    }

    /// The feature of `harness-stages` that compiles this stage; `None` for a stage that a course has added.
    pub fn library_feature(&self) -> Option<&'static str> {
        let feature = match self.lab() {
            "2" => "raft",
            "3" => "kv",
            _ => "shard",
        };
        let is_kits = standard_stages().any(|id| id == self.id)
            && self.package == "harness"
            && self.binary == format!("{feature}_{}", self.id);
        is_kits.then_some(feature)
    }

    /// True if the student's `files` define a function or a flag that this stage requires, and no earlier one does. `None`
    /// if there is no such requirement. `contract` is the lab's `lib.rs`, where those functions have a `todo!` by default.
    pub fn is_defined_in(&self, files: &[&str], contract: &str) -> Option<bool> {
        let name = self.id.to_uppercase();
        let functions = scan::stubs(contract, &name);
        let mut flags = FLAGS.to_vec();
        flags.retain(|(flag, _)| {
            self.requires.iter().any(|required| required.flag == *flag && required.todo.starts_with(&name))
        });
        let defines = |code: &&str| {
            functions.iter().any(|function| code.contains(function) && scan::implements(code, function))
                || flags.iter().any(|(_, is_in)| is_in(code))
        };
        (!functions.is_empty() || !flags.is_empty()).then(|| files.iter().any(defines))
    }
}

/// How much of Raft a stage may check: everything that its chapter and the earlier ones require.
// The order is part of every storm's seed.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// Votes, terms and leaders.
    Elections,
    /// Adds logs and commits, as observed in messages. Servers do not crash.
    Logs,
    /// Adds persistent state.
    Disk,
    /// Adds snapshots.
    Snapshots,
    /// All of Raft, underneath a student's service. The tests do not submit commands directly.
    Service,
}

/// Code that a stage requires but that has no `todo!` placeholder, such as a method with a default body.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub(crate) struct Requirement {
    /// The path of a constant that is true once the code is written, such as `labraft::HAS_READ_INDEX`.
    pub(crate) flag: String,
    /// The student's file in which the code belongs.
    pub(crate) file: String,
    /// A description of the missing code, worded like a `todo!` message.
    pub(crate) todo: String,
}
