//! Turns a failure that the simulator reports, such as a panic or a deadlock, into a violation.

use labgrading::{Owner, Unwritten};
use labrpc::limits::Overrun;
use labrpc::{Cause, Diagnostics, Failure, NodeId, Warning};

use crate::nodes::server_of;
use crate::rule;
use crate::source_files::{is_students, owner_of};
use crate::violation::{Details, Violation, blocking_line};

/// The tolerated violation for code that works only in the simulator.
pub(super) fn violation_of_warning(warning: &Warning) -> Violation {
    let violation =
        Violation::new(rule::WORKS_ON_REAL_THREADS, "the code also works as a real cluster", warning);
    Violation { at: warning.at, ..violation.at_line(Some(&warning.line)) }
}

/// The violation for a failure that the simulator itself reports. `node` is that of the failed thread, if any.
pub(super) fn violation_of(failure: &Failure, node: Option<NodeId>) -> Violation {
    let failure = &with_own_frames(failure);
    let mut said = failure.cause.to_string();
    let (rule, expected) = match &failure.cause {
        Cause::Panic { place, message } => match failure.cause.unwritten() {
            Some(what) => {
                let (what, line) = next_to_write(what, &place.line);
                let seen = Unwritten::new(line, what);
                let violation = Violation::new(rule::STAGE_WRITTEN, "no `todo!` is reached", seen);
                return Violation { at: failure.at, ..violation.at_line(Some(line)) };
            }
            None => match (owner_of(&place.line), node == Some(NodeId::TESTER)) {
                // A course may keep a test anywhere outside the kit's folders.
                (Owner::Test, _) | (Owner::Staff, true) => {
                    return Violation { at: failure.at, ..failed_assertion(&place.line, message) };
                }
                (Owner::Kit, _) | (Owner::Provided, true) => (rule::KIT, "a verdict"),
                _ => {
                    said = format!("panic: {message}\n{} panicked at {}", place.thread, place.line);
                    (rule::NO_PANIC, "the thread keeps running")
                }
            },
        },
        Cause::Deadlock { .. } | Cause::TimeLimit { .. } => (rule::CLUSTER_GOES_ON, "the test finishes"),
        Cause::Stuck { .. } => (rule::THREADS_GO_ON, "the test finishes"),
        Cause::StackOverflow { .. } => (rule::NO_OVERFLOW, "the thread keeps running"),
        Cause::StepLimit { .. } => (rule::NO_POLLING, "the test finishes"),
        Cause::Polling { .. } => {
            (rule::NO_POLLING, "a loop that blocks; a sleep of zero, as until a past deadline, does not")
        }
        Cause::TooManyThreads { .. } => (rule::THREADS_ARE_BOUNDED, "the test finishes"),
        Cause::SwallowedCrash { .. } | Cause::LockNeededByDrop { .. } => {
            (rule::CRASH_AT_ANY_MOMENT, "its threads unwind")
        }
        Cause::Stopped { .. } => (rule::KIT, "a violation"),
    };
    let by = match &failure.cause {
        Cause::Panic { .. } | Cause::StackOverflow { .. } => {
            node.filter(|&node| node != NodeId::TESTER).map(server_of)
        }
        _ => None,
    };
    let line = line_of(&failure.cause).map(str::to_owned);
    let violation = Violation::new(rule, expected, said).with(Details { line, by, ..Details::default() });
    Violation { at: failure.at, ..violation }
}

/// The violation for a panic at `line` of a test's own code.
pub(crate) fn failed_assertion(line: &str, message: &str) -> Violation {
    Violation::new(
        rule::TEST_ASSERTION,
        "the test finishes",
        format!("{message}\nThe test panicked at {line}."),
    )
}

pub(super) fn is_self_deadlock(failure: &Failure) -> bool {
    matches!(&failure.cause, Cause::Deadlock { cycle: true, waiting } if waiting.len() == 1)
}

/// The violation for a run that `failure` has ended at one of its limits. `node` is that of the running thread.
pub(super) fn violation_of_limit(failure: &Failure, overrun: &Overrun, node: Option<NodeId>) -> Violation {
    let (rule, expected, node, line) = match overrun {
        Overrun::Work { repeated, .. } => (
            rule::WORK_IS_BOUNDED,
            "a pause before a retry, and no message or save that keeps growing",
            repeated.first().map(|most| most.node),
            repeated.first().map(|most| &most.line),
        ),
        Overrun::Memory { place, frames, .. } => (
            rule::MEMORY_IS_BOUNDED,
            "no collection or queue that keeps growing",
            node,
            frames.first().or(Some(&place.line)),
        ),
        _ => return violation_of(failure, node),
    };
    let by = node.filter(|&node| node != NodeId::TESTER).map(server_of);
    let details = Details { line: line.cloned(), by, ..Details::default() };
    Violation { at: failure.at, ..Violation::new(rule, expected, overrun).with(details) }
}

/// The violation for a run that has returned with `failure`. `names` are those of its nodes.
pub(super) fn violation_of_run(failure: &Failure, diagnostics: &Diagnostics, names: &[String]) -> Violation {
    let Diagnostics { panics, overrun, test_frames, paused, .. } = diagnostics;
    if let Some(overrun) = overrun {
        return violation_of_limit(failure, overrun, None);
    }
    let node = panics.iter().find(|panic| panic.failure == *failure).map(|panic| panic.thread.node);
    let mut violation = violation_of(failure, node);
    if matches!(failure.cause, Cause::TimeLimit { .. }) {
        let line = test_frames.iter().find(|line| owner_of(line) != Owner::Kit);
        violation.seen.extend(line.map(|line| format!("\n  the test was waiting at {line}")));
        let paused = paused.iter().map(|node| &names[node.0 as usize]);
        violation
            .seen
            .extend(paused.map(|name| format!("\n  the test had paused {name}, and had not resumed it")));
    }
    violation
}

/// Returns what the student must implement for a `todo!` at `line`, and where. An optional function's default body is
/// in the contract, and its `todo!` message names the student's file.
fn next_to_write<'a>(what: &'a str, line: &'a str) -> (&'a str, &'a str) {
    what.rsplit_once(", in ").filter(|_| !is_students(line)).unwrap_or((what, line))
}

/// Returns the failure with only the stack frames in students' files, if there are any. Kit-provided code in
/// students' crates, such as a derived `clone`, never contains the offending loop.
fn with_own_frames(failure: &Failure) -> Failure {
    let mut failure = failure.clone();
    if let Cause::Stuck { frames, .. } | Cause::StackOverflow { frames, .. } = &mut failure.cause {
        let is_own = |frame: &String| owner_of(frame) == Owner::Student;
        if frames.iter().any(is_own) {
            frames.retain(is_own);
        }
    }
    failure
}

/// The source line to which a cause points.
fn line_of(cause: &Cause) -> Option<&str> {
    match cause {
        Cause::Stuck { frames, place, .. } | Cause::StackOverflow { frames, place, .. } => {
            Some(frames.first().unwrap_or(&place.line))
        }
        Cause::Panic { place, .. }
        | Cause::SwallowedCrash { place, .. }
        | Cause::StepLimit { place, .. }
        | Cause::Polling { place }
        | Cause::LockNeededByDrop { place, .. } => Some(&place.line),
        Cause::TooManyThreads { like, .. } => like.as_ref().map(|stuck| stuck.place.line.as_str()),
        Cause::Deadlock { waiting, .. } => blocking_line(waiting),
        Cause::TimeLimit { .. } | Cause::Stopped { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labrpc::Place;

    use super::*;

    #[test]
    fn an_optional_function_is_to_be_written_in_the_students_file() {
        let place =
            Place { thread: "node S0 thread 'Swap handler'".into(), line: "labkv/src/lib.rs:99:9".into() };
        let message = "not yet implemented: 3D: `swap`, in labkv/src/server.rs".into();
        let found =
            violation_of(&Failure { at: Duration::ZERO, cause: Cause::Panic { place, message } }, None);
        assert_eq!(found.seen, "write this next, in labkv/src/server.rs: 3D: `swap`");
    }

    #[test]
    fn a_bare_todo_has_the_task_that_screens_expect() {
        let place = Place { thread: "node S0 thread 'start'".into(), line: "labraft/src/raft.rs:9:9".into() };
        let cause = Cause::Panic { place, message: "not yet implemented".into() };
        assert_eq!(cause.unwritten(), Some(Unwritten::NO_MESSAGE));
    }
}
