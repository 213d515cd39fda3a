//! Records the statements of traced code, and finds those that may have changed a variable.

use std::ptr;
use std::time::Duration;

use labrpc::watching::{self, source_file};
use labtrace::execution::{Activation, Function, Location, Statement};

use super::{CallSite, ExecutionRecorder, RECORDS_MAX};

/// An activation is truncated at this many statements, once its loops are collapsed.
const PATH_MAX: usize = 2_000;

/// The longest iteration of a loop that is collapsed.
const ITERATION_MAX: usize = 32;

/// The number of [`Assignment`]s that are kept.
const ASSIGNMENTS_MAX: usize = 10_000;

/// An activation in progress.
pub(super) struct Open {
    id: usize,
    cause: Option<usize>,
    path: Vec<usize>,
}

/// One execution of a statement that writes a field.
#[derive(Clone)]
pub(crate) struct Assignment {
    pub(crate) number: usize,
    thread: usize,
    file: &'static str,
    pub(crate) statement: &'static watching::Statement,
    pub(crate) line: Location,
    pub(crate) at: Duration,
    /// The number of events before it.
    pub(crate) after: usize,
    pub(crate) activation: usize,
    pub(crate) cause: Option<usize>,
}

/// How far a thread had come when it accessed a watched value.
#[derive(Clone, Copy, Default)]
pub(crate) struct Mark {
    thread: usize,
    /// The number of the next assignment.
    next: usize,
    /// The assignment that made the access, which has not written anything yet.
    current: Option<usize>,
}

impl ExecutionRecorder {
    pub(crate) fn statement(
        &mut self,
        thread: usize,
        function: &'static watching::Function,
        index: usize,
        cause: Option<usize>,
        at: Duration,
    ) {
        let number = self.offset_of(function) + index;
        if self.open.get(&thread).is_none_or(|open| open.cause != cause) {
            self.begin_activation(thread, cause, at);
            self.thread(thread).name.get_or_insert_with(|| {
                if index == 0 { function.name.into() } else { format!("closure in {}", function.name).into() }
            });
        }
        let Open { id, path, .. } = self.open.get_mut(&thread).expect("it has begun");
        if path.len() < PATH_MAX {
            path.push(number);
            collapse(path);
        }
        let statement = &function.statements[index];
        if !statement.writes.is_empty() {
            let (line, after) =
                (self.execution.statements[number].line.clone(), self.execution.origins.len());
            let number = self.assignments.back().map_or(0, |last| last.number + 1);
            self.assignments.drain(..self.assignments.len().saturating_sub(ASSIGNMENTS_MAX));
            self.assignments.push_back(Assignment {
                number,
                thread,
                file: function.file,
                statement,
                line,
                at,
                after,
                activation: *id,
                cause,
            });
        }
    }

    fn offset_of(&mut self, function: &'static watching::Function) -> usize {
        let offset = self.execution.statements.len();
        let known = *self.offsets.entry(ptr::from_ref(function).addr()).or_insert(offset);
        if known == offset {
            self.note_file(function.file);
            let file = source_file(function.file);
            let statements = function.statements.iter();
            self.execution
                .statements
                .extend(statements.map(|own| Statement { line: format!("{file}:{}", own.line).into() }));
            let lines = function.statements[0].line..=function.last_line;
            self.execution.functions.push(Function { name: function.name.into(), file, lines });
        }
        known
    }

    fn begin_activation(&mut self, thread: usize, cause: Option<usize>, at: Duration) {
        self.end_activation(thread);
        let node = self.thread(thread).node;
        self.execution.nodes.insert(node);
        let activations = &mut self.execution.activations;
        if activations.len() == RECORDS_MAX {
            activations.drain(..RECORDS_MAX / 2);
        }
        let id = activations.last().map_or(0, |last| last.id + 1);
        activations.push(Activation { id, thread, at, cause, ..Activation::default() });
        self.open.insert(thread, Open { id, cause, path: Vec::new() });
    }

    pub(super) fn end_activation(&mut self, thread: usize) {
        let Some(Open { id, path, .. }) = self.open.remove(&thread) else { return };
        let Some(place) = id.checked_sub(self.execution.activations[0].id) else { return };
        let (activation, paths) = (&mut self.execution.activations[place], &mut self.execution.paths);
        activation.is_truncated = path.len() == PATH_MAX;
        activation.path = *self.path_numbers.entry(path).or_insert_with_key(|path| {
            paths.push(path.clone());
            paths.len() - 1
        });
    }

    pub(crate) fn activation_of(&self, thread: usize) -> Option<usize> {
        self.open.get(&thread).map(|open| open.id)
    }

    /// The mark for an access at this line.
    pub(crate) fn mark(&self, thread: usize, at: CallSite) -> Mark {
        /// A statement waits for its lock while other threads run.
        const SEARCHED: usize = 200;
        let is_current = |assignment: &&Assignment| {
            assignment.thread == thread
                && (assignment.statement.line..=assignment.statement.last_line)
                    .contains(&(at.line() as usize))
                && assignment.file == at.file()
        };
        let current =
            self.assignments.iter().rev().take(SEARCHED).find(is_current).map(|assignment| assignment.number);
        Mark { thread, next: self.assignments.back().map_or(0, |last| last.number + 1), current }
    }

    /// The assignments that a thread has finished between two accesses; none if some of them have been dropped.
    pub(crate) fn assignments_between(&self, from: Mark, to: Mark) -> Vec<Assignment> {
        let first = from.current.unwrap_or(from.next);
        let Some(skipped) = self.assignments.front().and_then(|oldest| first.checked_sub(oldest.number))
        else {
            return Vec::new();
        };
        let is_between =
            |number| Some(number) == from.current || (number >= from.next && Some(number) != to.current);
        self.assignments
            .range(skipped..)
            .filter(|assignment| assignment.thread == from.thread && is_between(assignment.number))
            .cloned()
            .collect()
    }
}

/// Removes the end of a path if it repeats the statements right before it.
fn collapse(path: &mut Vec<usize>) {
    let end = path.len();
    let repeats = |&length: &usize| {
        path[end - 1] == path[end - 1 - length]
            && path[end - length..] == path[end - 2 * length..end - length]
    };
    if let Some(length) = (1..=ITERATION_MAX.min(end / 2)).find(repeats) {
        path.truncate(end - length);
    }
}
