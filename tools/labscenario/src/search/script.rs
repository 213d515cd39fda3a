//! The parts from which workloads are written.

use std::time::Duration;

use labgrading::scenario::StageRules;

use crate::nodes::Target;
use crate::scenario::{Action, Operation};

/// The stage whose features a search uses.
pub(super) type Stage = &'static StageRules;

pub(super) const MS: Duration = Duration::from_millis(1);

/// The time after which a run stops waiting for leadership.
pub(super) const DURATION: Duration = Duration::from_secs(30);

/// Actions, by milliseconds. No fault comes after the last of them.
pub(super) type Script = Vec<(u32, Vec<Action>)>;

/// One command for each letter.
pub(super) fn submit(letters: &str) -> Vec<Action> {
    letters.chars().map(|letter| Action::Submit(Target::Leader, letter.into())).collect()
}

/// Heals first, because a second isolated server might leave no majority.
pub(super) fn isolate_leader() -> Vec<Action> {
    vec![Action::HealAll, Action::Isolate(Target::Leader)]
}

/// Reports can trace values of this form, which the tests use too, through logs and snapshots.
pub(super) fn value(client: usize, number: u32) -> String {
    format!("x {client} {number} y")
}

/// An operation on the only key.
pub(super) fn invoke(client: usize, operation: Operation) -> Action {
    Action::Invoke(client, "k".into(), operation)
}

pub(super) fn get(client: usize) -> Action {
    invoke(client, Operation::Get)
}

pub(super) fn put(client: usize, number: u32) -> Action {
    invoke(client, Operation::Put(value(client, number)))
}

pub(super) fn append(client: usize, number: u32) -> Action {
    invoke(client, Operation::Append(value(client, number)))
}
