//! Which task a checkpoint belongs to. Every screen, hint, answer and feedback names this one.
//!
//! It may differ from `Test::task`, after which the checkpoint can first pass. For example, "a re-elected leader resets its
//! match indexes" holds while a leader replicates nothing, but tests the code of the task that adds replication.

use labgrading::Test;

use crate::students::full_catalog;

/// The task whose code a test checks. `None` if it may need the whole stage.
pub fn owning_task(test: &Test) -> Option<u32> {
    full_catalog().owning_task(test)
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
