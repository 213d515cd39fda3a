//! The functions that the standard skeletons leave to students. A course's own skeletons cannot tell which it has
//! filled in.

use std::collections::BTreeMap;

use labgrading::{find_todos, is_of_module};

use crate::Files;
use crate::skeleton::without_todo;
use crate::student_kit::ascii_text;

/// A module, a stage, and the functions with a `todo!` of that stage.
const TASKS: &[(&str, &str, &str)] = &[
    (
        "labraft/src/raft",
        "2A",
        "make get_state request_vote append_entries election_timer start_election send_heartbeats \
         observe_term",
    ),
    (
        "labraft/src/raft",
        "2B",
        "start apply_committed is_up_to_date store send_entries advance_commit_index back_up",
    ),
    ("labraft/src/raft", "2C", "persist"),
    ("labraft/src/raft", "2D", "snapshot install_snapshot send_snapshot"),
    ("labkv/src/server", "3A", "make get put_append apply_all may_wait_for is_repeated"),
    ("labkv/src/server", "3B", "make_snapshot_if_due restore install"),
    ("labkv/src/client", "3A", "get put append"),
    ("labkv/src/lock", "3E", "acquire is_held release admits"),
    ("labshard/src/shards", "4A", "install execute"),
    ("labshard/src/shards", "4B", "freeze delete"),
    ("labshard/src/replica", "4A", "make submit apply_all"),
    ("labshard/src/replica", "4C", "make_snapshot_if_due restore"),
    ("labshard/src/remote", "4A", "list ask"),
    ("labshard/src/controller", "4A", "divide change"),
    ("labshard/src/controller", "4B", "move_shard"),
    ("labshard/src/controller", "4C", "finish"),
    ("labshard/src/shard_client", "4A", "execute"),
];

/// The module, the stage and the function of each task.
fn all() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    TASKS
        .iter()
        .flat_map(|&(module, stage, functions)| functions.split(' ').map(move |name| (module, stage, name)))
}

/// True for a student's file in one of the standard labs.
pub(crate) fn is_standard(path: &str) -> bool {
    TASKS.iter().any(|(module, ..)| is_of_module(path, module))
}

/// The stage of the task that `function` is named after, such as `2A` for `request_vote` and for `old_request_vote`.
pub(crate) fn stage_of(path: &str, function: &str) -> Option<&'static str> {
    let is_standard = is_standard(path);
    // Outside the students' files, a name such as `get` says nothing.
    let tasks = || {
        all().filter(
            |(module, _, name)| if is_standard { is_of_module(path, module) } else { name.contains('_') },
        )
    };
    let is_variant = |name: &str| {
        name.contains('_') && function.strip_suffix(name).is_some_and(|prefix| prefix.ends_with('_'))
    };
    let task =
        tasks().find(|(.., name)| *name == function).or_else(|| tasks().find(|(.., name)| is_variant(name)));
    task.map(|(_, stage, _)| stage)
}

/// The stages that have fewer `todo!`s in `kit` than in the standard skeletons, each with the number that are gone, and
/// the standard number.
pub fn missing_todos(kit: &Files) -> Vec<(&'static str, usize, usize)> {
    let mut stages: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for (module, stage, functions) in TASKS {
        let files = kit.iter().filter(|(path, _)| is_of_module(path, module));
        let code = String::from_iter(files.map(|(_, content)| ascii_text(content)));
        let left = find_todos(&code)
            .iter()
            .filter(|(_, message)| message.is_some_and(|text| text.starts_with(stage)))
            .count();
        let (standard, counts) = (functions.split(' ').count(), stages.entry(stage).or_default());
        *counts = (counts.0 + standard.saturating_sub(left), counts.1 + standard);
    }
    stages
        .into_iter()
        .filter(|(_, (gone, _))| *gone > 0)
        .map(|(stage, (gone, all))| (stage, gone, all))
        .collect()
}

/// The finished functions that a course has added to the standard skeletons, each after its file.
pub fn helpers(kit: &Files) -> Vec<String> {
    let mut helpers = Vec::new();
    for (path, content) in kit.iter().filter(|(path, _)| is_standard(path)) {
        let text = ascii_text(content);
        let names = without_todo(path, &text).into_iter().filter(|name| stage_of(path, name).is_none());
        helpers.extend(names.map(|name| format!("{path}: {name}")));
    }
    helpers
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_table_agrees_with_the_skeletons() {
        let mut found = BTreeSet::new();
        for module in lab::students::modules() {
            let code =
                std::fs::read_to_string(format!("{}/../../{module}.rs", env!("CARGO_MANIFEST_DIR"))).unwrap();
            for function in code.split("fn ").skip(1) {
                let name = function.split(['(', '<']).next().unwrap();
                found.extend(
                    find_todos(function)
                        .iter()
                        .map(|(_, message)| format!("{module} {} {name}", &message.unwrap()[..2])),
                );
            }
        }
        assert_eq!(found, all().map(|(module, stage, name)| format!("{module} {stage} {name}")).collect());
    }
}
