//! What a simulated learner's files contain, and how a test fares on them.
//!
//! Each lab's file has the `todo!`s of the tasks that are not written. Like the real ones, some stages have a function to
//! define instead.

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Catalog, Class, Evidence, SeedRange, Test, Unwritten};

use crate::commands::answer::history::Labs;
use crate::kit::prerequisites::builds_on;
use crate::run::saved_grades::SavedFailure;

pub(super) const FILES: [(&str, &str); 3] =
    [("2", "labraft/src/raft.rs"), ("3", "labkv/src/server.rs"), ("4", "labshard/src/shards.rs")];

/// The part of lab 3's contract that 3D requires.
pub(super) const CONTRACT: (&str, &str) =
    ("labkv/src/lib.rs", "mod server; trait Kv { fn swap() { todo!(\"3D: `swap`\") } }");

/// The stages without `todo!`s, and the code of their first task.
const DEFINITIONS: [(&str, &str); 3] = [
    ("2e", "impl RaftServer for Raft { fn read_index() {} }"),
    ("3c", "fn get() { raft.read_index(); }"),
    ("3d", "impl Kv for Server { fn swap() {} }"),
];

/// The only seed on which a rare bug shows.
pub(super) const RARE_SEED: u64 = 922;

/// Nothing calls the `todo!` of these stages, so their tests fail with a report until they are written.
const WITHOUT_A_STOP: [&str; 3] = ["2c", "3b", "4b"];

/// A stage, and the number of one of its tasks.
pub(super) type Task<'a> = (&'a str, u32);

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    /// The number of tasks that are written, in the order of [`tasks`].
    pub(super) written: usize,
    /// The ID of the checkpoint that those tasks fail.
    pub(super) bug: Option<String>,
    /// The ID of a checkpoint that they fail only on [`RARE_SEED`].
    pub(super) rare_bug: Option<String>,
    /// The ID of a checkpoint that passes, although its task may not be written.
    pub(super) accident: Option<String>,
    /// For each lab that the learner has edited since its skeleton or answer, the number of the last edit.
    pub(super) edits: BTreeMap<String, usize>,
}

/// All tasks, in the order of the catalogue: the required stages, and then the optional ones.
pub(super) fn tasks(catalog: &Catalog) -> Vec<Task<'_>> {
    let mut tasks = Vec::new();
    for stage in &catalog.stages {
        let numbers: BTreeSet<u32> = catalog.tests_of(&stage.id).filter_map(Test::due_task).collect();
        tasks.extend(numbers.into_iter().map(|number| (stage.id.as_str(), number)));
    }
    tasks
}

/// The position among `tasks` of the last one that a test needs.
pub(super) fn task_of(tasks: &[Task<'_>], test: &Test) -> usize {
    let last = test.due_task().unwrap_or(u32::MAX);
    tasks.iter().rposition(|&(stage, number)| stage == test.stage() && number <= last).unwrap()
}

impl Model {
    pub(super) fn has_begun(&self, tasks: &[Task<'_>], stage: &str) -> bool {
        tasks[..self.written].iter().any(|task| task.0 == stage)
    }

    pub(super) fn labs(&self, tasks: &[Task<'_>]) -> Labs {
        let mut labs = Labs::new();
        for (lab, path) in FILES {
            let of_lab = |id: &Option<String>| id.clone().filter(|id| id.starts_with(lab));
            let Model { written, bug, rare_bug, accident, edits } = self;
            let mut text = format!("// {:?} {:?}\n", edits.get(lab), [bug, rare_bug, accident].map(of_lab));
            for (index, (stage, task)) in tasks.iter().enumerate().filter(|(_, task)| task.0.starts_with(lab))
            {
                match DEFINITIONS.iter().find(|(id, _)| id == stage) {
                    Some((_, code)) if index < *written => text += &format!("{code}\n"),
                    None if index >= *written => {
                        text += &format!("todo!(\"{}: task {task}\");\n", stage.to_uppercase())
                    }
                    _ => {}
                }
            }
            labs.insert(lab.into(), [(path.into(), text.into_bytes())].into());
        }
        labs
    }

    /// How a test fails on these seeds, if it does.
    pub(super) fn failure(&self, tasks: &[Task<'_>], test: &Test, seeds: SeedRange) -> Option<SavedFailure> {
        let on = |seed, failure| SavedFailure { seed: Some(seed), ..failure };
        let is_found =
            self.rare_bug.as_ref() == Some(&test.id) && (seeds.first..=seeds.last).contains(&RARE_SEED);
        let common = self.common_failure(tasks, test).map(|failure| on(seeds.first, failure));
        common.or_else(|| is_found.then(|| on(RARE_SEED, wrong())))
    }

    fn common_failure(&self, tasks: &[Task<'_>], test: &Test) -> Option<SavedFailure> {
        let is_lucky = self.accident.as_ref() == Some(&test.id);
        if task_of(tasks, test) < self.written || is_lucky {
            return (self.bug.as_ref() == Some(&test.id)).then(wrong);
        }
        let is_needed = |task: &&Task<'_>| task.0 == test.stage() || builds_on(test.stage(), task.0);
        let (stage, task) = tasks[self.written..].iter().find(is_needed).unwrap();
        let todo = format!("{}: task {task}", stage.to_uppercase());
        let stopped =
            SavedFailure::saying(Class::NotStarted, &Unwritten::new("raft.rs:1", &todo).to_string());
        Some(if WITHOUT_A_STOP.contains(stage) { wrong() } else { stopped })
    }
}

pub(super) fn wrong() -> SavedFailure {
    SavedFailure { evidence: Some(Evidence::Act), ..SavedFailure::saying(Class::Safety, "S0 went wrong") }
}
