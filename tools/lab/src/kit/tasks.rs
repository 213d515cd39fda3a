//! Which task a checkpoint belongs to. Every screen, hint, answer and feedback names this one.
//!
//! It may differ from `Test::task`, after which the checkpoint can first pass. For example, "a re-elected leader resets its
//! match indexes" holds while a leader replicates nothing, but tests the code of the task that adds replication.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use labgrading::Test;
use labgrading::internal::owning_tasks;

use crate::students::CATALOG_TEXT;

/// The task whose code a test checks. `None` if it may need the whole stage.
pub fn owning_task(test: &Test) -> Option<u32> {
    // Every command has already refused an invalid catalogue.
    static STATED: LazyLock<BTreeMap<String, u32>> =
        LazyLock::new(|| owning_tasks(CATALOG_TEXT).unwrap_or_default());
    STATED.get(&test.id).copied().or(test.task)
}

/// The task from which on a test's result says something about its own task's code.
pub fn due_task(test: &Test) -> Option<u32> {
    owning_task(test).max(test.task)
}

/// True if a test can pass before its own task is started, because nothing happens yet.
pub(crate) fn can_pass_early(test: &Test) -> bool {
    owning_task(test) > test.task
}

/// Sorts a stage's tests in the order in which they become due. Each task begins with a test that needs just that task,
/// and tests without a task come last.
pub fn task_order(test: &Test) -> (u32, bool) {
    (due_task(test).unwrap_or(u32::MAX), owning_task(test) != test.task)
}
