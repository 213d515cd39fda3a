//! One version of the student's code, as far as the next step depends on it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use labgrading::text::decode_lossily;
use labgrading::{Catalog, Lab, Stage};

use crate::error::Error;
use crate::kit::applied::{self, hashes};
use crate::kit::todos::{self, Todo, was_shipped_complete};
use crate::kit::{Code, Kit, answers, pristine};
use crate::os::archive::Files;
use crate::run::saved_grades::SavedGrade;
use crate::students::SourceFile;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version {
    /// For each lab, the hashes of its files: one for each choice of code.
    pub(crate) sources: BTreeMap<String, Vec<String>>,
    /// The hash of the kit's tests.
    pub(crate) tests: String,
    /// The `todo!`s of all stages.
    pub(crate) todos: Vec<Todo>,
    /// Whether a stage has fewer of them than its skeleton, or has a function or a flag that it requires. A stage that
    /// needs none of these, like 4F, is missing.
    pub(crate) begun: BTreeMap<String, bool>,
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
    pub(crate) git: Git,
}

/// What it takes to commit the labs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Git {
    NoRepository,
    #[default]
    Uncommitted,
    Clean,
}

impl Git {
    fn read(catalog: &Catalog, kit: &Kit) -> Git {
        if !kit.root().ancestors().any(|folder| folder.join(".git").exists()) {
            return Git::NoRepository;
        }
        let mut command = Command::new("git");
        // Its lock could fail the learner's own commands.
        command.current_dir(kit.root()).args(["--no-optional-locks", "status", "--porcelain", "--"]);
        let output = command.args(catalog.labs.iter().map(Lab::source)).output();
        let is_clean = output.is_ok_and(|output| output.status.success() && output.stdout.is_empty());
        if is_clean { Git::Clean } else { Git::Uncommitted }
    }
}

impl Version {
    /// Reads the current files. `tests` is the hash of the kit's tests.
    pub(crate) fn read(
        catalog: &Catalog,
        kit: &Kit,
        codes: &[Code],
        tests: String,
    ) -> Result<Version, Error> {
        let released = pristine::read(kit.root()).ok();
        let mut version = Version {
            todos: todos::remaining(kit)?,
            answers: answers::stages(kit),
            tests,
            git: Git::read(catalog, kit),
            ..Version::default()
        };
        let mut files = BTreeMap::new();
        for lab in &catalog.labs {
            let id = &lab.id;
            let sources = codes.iter().map(|&code| kit.source(code, id)).collect::<Result<_, Error>>()?;
            version.sources.insert(id.clone(), sources);
            let contents = applied::read_lab(kit, lab)?;
            files.insert(id, hashes(&contents));
            let is_replaced = codes.iter().all(|code| code.given_for(lab).is_some());
            if is_replaced || was_shipped_complete(kit, lab, &version.todos) {
                version.given.insert(id.clone());
                continue;
            }
            let skeletons = released.as_ref().map(|released| applied::skeletons(released, lab));
            if let Some(skeletons) = &skeletons {
                let is_skeleton = files[id] == hashes(skeletons);
                version.skeletons.get_or_insert_default().extend(is_skeleton.then(|| id.clone()));
            }
            // A missing contract is the compiler's to report.
            let contract =
                fs::read_to_string(kit.root().join(lab.source()).join("lib.rs")).unwrap_or_default();
            let stages = catalog.stages.iter().filter(|stage| stage.lab() == id);
            version.begun.extend(begun(stages, &contents, skeletons.as_ref(), &contract));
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
        grade.tests == self.tests
            && self.sources.get(lab).is_some_and(|sources| sources.contains(&grade.source))
    }
}

/// Whether a lab's `files` show that each of its stages is begun. Without the `skeletons`, a stage is begun once its last
/// `todo!` is gone.
fn begun<'a>(
    stages: impl Iterator<Item = &'a Stage>,
    files: &Files,
    skeletons: Option<&Files>,
    contract: &str,
) -> BTreeMap<String, bool> {
    let shipped: Vec<Todo> = decoded(skeletons.unwrap_or(files)).iter().flat_map(todos::todos_in).collect();
    let files = decoded(files);
    let remaining: Vec<Todo> = files.iter().flat_map(todos::todos_in).collect();
    let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).collect();
    let mut begun = BTreeMap::new();
    for stage in stages {
        let count = |todos: &[Todo]| todos.iter().filter(|todo| todo.is_of(stage)).count();
        let has_lost_todo = (count(&shipped) > 0).then(|| count(&remaining) < count(&shipped));
        if let Some(is_begun) = has_lost_todo.max(stage.is_defined_in(&texts, contract)) {
            begun.insert(stage.id.clone(), is_begun);
        }
    }
    begun
}

fn decoded(files: &Files) -> Vec<SourceFile> {
    files
        .iter()
        .map(|(path, content)| SourceFile { path: path.clone(), text: decode_lossily(content) })
        .collect()
}
