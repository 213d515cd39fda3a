//! One version of the student's code, as far as the next step depends on it.

use std::collections::{BTreeMap, BTreeSet};

use labgrading::Catalog;

use crate::error::Error;
use crate::kit::applied::{self, hashes};
use crate::kit::todos::{self, Todo, was_shipped_complete};
use crate::kit::{Code, Kit, answers, pristine};
use crate::run::saved_grades::SavedGrade;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version {
    /// For each lab, the hashes of its files: one for each choice of code.
    pub(crate) sources: BTreeMap<String, Vec<String>>,
    /// The `todo!`s of all stages.
    pub(crate) todos: Vec<Todo>,
    /// The labs whose code came with the kit, or is replaced, as with `--raft reference`.
    pub(crate) given: BTreeSet<String>,
    /// The labs that are just their skeletons. `None` if the kit has no copy of those, as in the staff's repository.
    pub(crate) skeletons: Option<BTreeSet<String>>,
    /// The labs that are just as `answer --apply` left them, like those below.
    pub(crate) applied: BTreeSet<String>,
    /// The tests that the last answer to each lab passed. That is outdated unless the lab is in `applied`.
    pub(crate) answered: BTreeSet<String>,
    /// The stages for which the kit has answers. A kit with any is for self-study.
    pub(crate) answers: BTreeSet<String>,
    /// True if the kit is in no Git repository.
    pub(crate) needs_git_init: bool,
}

impl Version {
    /// Reads the current files.
    pub(crate) fn read(catalog: &Catalog, kit: &Kit, codes: &[Code]) -> Result<Version, Error> {
        let released = pristine::read(kit.root()).ok();
        let mut version = Version {
            todos: todos::remaining(kit)?,
            answers: answers::stages(kit),
            needs_git_init: !kit.root().ancestors().any(|folder| folder.join(".git").exists()),
            ..Version::default()
        };
        let mut files = BTreeMap::new();
        for lab in &catalog.labs {
            let id = &lab.id;
            let sources = codes.iter().map(|&code| kit.source(code, id)).collect::<Result<_, Error>>()?;
            version.sources.insert(id.clone(), sources);
            files.insert(id, hashes(&applied::read_lab(kit, lab)?));
            let is_replaced = codes.iter().all(|code| code.given_for(lab).is_some());
            if is_replaced || was_shipped_complete(kit, lab, &version.todos) {
                version.given.insert(id.clone());
            } else if let Some(released) = &released {
                let is_skeleton = files[id] == hashes(&applied::skeletons(released, lab));
                version.skeletons.get_or_insert_default().extend(is_skeleton.then(|| id.clone()));
            }
        }
        for (lab, record) in applied::read(kit)? {
            if record.files.iter().all(|(lab, hashes)| files.get(lab) == Some(hashes)) {
                version.applied.insert(lab);
            }
            version.answered.extend(record.tests);
        }
        Ok(version)
    }

    /// True if a test of `lab` got this grade on this version.
    pub(crate) fn produced(&self, lab: &str, grade: &SavedGrade) -> bool {
        self.sources.get(lab).is_some_and(|sources| sources.contains(&grade.source))
    }
}
