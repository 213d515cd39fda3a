//! One version of the student's code, as far as the next step depends on it.

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Catalog, Lab};

use crate::error::Error;
use crate::kit::todos::{self, Todo, was_shipped_complete};
use crate::kit::{Code, Kit, answers, applied};
use crate::run::saved_grades::SavedGrade;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version {
    /// For each lab, the hashes of its files: one for each choice of code.
    pub(crate) sources: BTreeMap<String, Vec<String>>,
    /// The `todo!`s of all stages.
    pub(crate) todos: Vec<Todo>,
    /// The labs whose code came with the kit.
    pub(crate) given: BTreeSet<String>,
    /// The labs whose code is entirely replaced, as with `--raft reference`.
    pub(crate) replaced: BTreeSet<String>,
    /// The tests whose code is from `answer --apply`, in the labs that have not been edited since.
    pub(crate) applied: BTreeSet<String>,
    /// Those of them for which the labs below are unchanged too, so that no edit can have broken them.
    pub(crate) unaffected: BTreeSet<String>,
    /// True if the kit is in no Git repository.
    pub(crate) needs_git_init: bool,
    /// True in a kit with answers, whose work nobody collects.
    pub(crate) is_self_study: bool,
}

impl Version {
    /// Reads the current files.
    pub(crate) fn read(catalog: &Catalog, kit: &Kit, codes: &[Code]) -> Result<Version, Error> {
        let todos = todos::remaining(kit)?;
        let sources = |lab: &Lab| {
            let sources =
                codes.iter().map(|&code| kit.source(code, &lab.id)).collect::<Result<_, Error>>()?;
            Ok((lab.id.clone(), sources))
        };
        let labs_where = |condition: &dyn Fn(&Lab) -> bool| {
            catalog.labs.iter().filter(|lab| condition(lab)).map(|lab| lab.id.clone()).collect()
        };
        let records = applied::read(kit)?;
        let mut applied = BTreeSet::new();
        let mut unaffected = BTreeSet::new();
        let mut files = BTreeMap::new();
        for lab in &catalog.labs {
            if records.values().any(|record| record.files.contains_key(&lab.id)) {
                files.insert(&lab.id, applied::hashes(&applied::read_lab(kit, lab)?));
            }
        }
        for (lab, record) in &records {
            let is_unchanged = |lab: &String| record.files.get(lab) == files.get(lab);
            if is_unchanged(lab) {
                applied.extend(record.tests.iter().cloned());
            }
            if record.files.keys().all(is_unchanged) {
                unaffected.extend(record.tests.iter().cloned());
            }
        }
        Ok(Version {
            applied,
            unaffected,
            needs_git_init: !kit.root().ancestors().any(|folder| folder.join(".git").exists()),
            sources: catalog.labs.iter().map(sources).collect::<Result<_, Error>>()?,
            given: labs_where(&|lab| was_shipped_complete(kit, lab, &todos)),
            replaced: labs_where(&|lab| codes.iter().all(|code| code.given_for(lab).is_some())),
            is_self_study: answers::are_in(kit),
            todos,
        })
    }

    /// True if a test of `lab` got this grade on this version.
    pub(crate) fn produced(&self, lab: &str, grade: &SavedGrade) -> bool {
        self.sources.get(lab).is_some_and(|sources| sources.contains(&grade.source))
    }
}
