//! Records the statements of traced code, and finds those that may have changed a variable.

use std::ptr;
use std::time::Duration;

use labrpc::watching::{self, source_file};
use labtrace::execution::{Activation, Execution, Function, Location, Statement};
use labtrace::steps::Steps;

use super::{CallSite, ExecutionRecorder, RECORDS_MAX, tables};

/// An activation is truncated at this many statements, once its loops are collapsed.
const PATH_MAX: usize = 2_000;

/// The longest iteration of a loop that is collapsed.
const ITERATION_MAX: usize = 32;

/// The number of [`Assignment`]s that are kept.
const ASSIGNMENTS_MAX: usize = 10_000;

/// An activation in progress.
pub(super) struct Open {
    pub(super) id: usize,
    cause: Option<usize>,
    pub(super) path: Vec<usize>,
    pub(super) probes: usize,
    /// `None` unless its steps are recorded.
    pub(super) steps: Option<Steps>,
}

/// The running thread, the event that it is handling, and the time.
#[derive(Clone, Copy)]
pub(crate) struct Now {
    pub(crate) thread: usize,
    pub(crate) cause: Option<usize>,
    pub(crate) at: Duration,
}

/// Where the parts of a function's table begin in the execution's lists.
#[derive(Clone, Copy)]
pub(super) struct Offsets {
    pub(super) function: usize,
    pub(super) statement: usize,
    pub(super) site: usize,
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
    pub(crate) probe: usize,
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
    /// Records that a thread is about to run a statement.
    pub(super) fn statement(&mut self, now: Now, function: &'static watching::Function, index: usize) {
        let Now { thread, cause, at } = now;
        let number = self.offsets_of(function).statement + index;
        let Open { id, path, probes, .. } = self.activation(now);
        let (id, probe) = (*id, *probes);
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
                activation: id,
                probe,
                cause,
            });
        }
    }

    /// Adds a function's table to the execution, unless it is there.
    pub(super) fn offsets_of(&mut self, function: &'static watching::Function) -> Offsets {
        let address = ptr::from_ref(function).addr();
        if let Some((last, offsets)) = self.last_offsets
            && last == address
        {
            return offsets;
        }
        let Execution { functions, statements, sites, .. } = &self.execution;
        let next = Offsets { function: functions.len(), statement: statements.len(), site: sites.len() };
        let known = *self.offsets.entry(address).or_insert(next);
        self.last_offsets = Some((address, known));
        if known.function == next.function {
            self.note_file(function.file);
            let (Execution { functions, statements, sites, .. }, file) =
                (&mut self.execution, source_file(function.file));
            let statement = |(next, own): (usize, &watching::Statement)| Statement {
                line: format!("{file}:{}", own.line).into(),
                end_line: own.end_line,
                nested: next..next + own.nested,
                writes: own.writes.iter().map(|&field| field.into()).collect(),
                syntax: tables::syntax(&own.syntax),
                reads: tables::reads(&own.syntax),
            };
            statements.extend((known.statement + 1..).zip(function.statements).map(statement));
            sites.extend(function.sites.iter().map(tables::site));
            functions.push(Function {
                name: function.name.into(),
                file,
                lines: function.first_line..=function.last_line,
                returns_value: function.returns_value,
                is_implicit: function.is_implicit,
            });
        }
        known
    }

    /// The activation that a thread is in. It begins now if the thread has waited, or handles another event.
    pub(super) fn activation(&mut self, now: Now) -> &mut Open {
        if self.open.get(&now.thread).is_none_or(|open| open.cause != now.cause) {
            self.begin_activation(now);
        }
        let open = self.open.get_mut(&now.thread).expect("it has begun");
        open.probes += 1;
        open
    }

    fn begin_activation(&mut self, Now { thread, cause, at }: Now) {
        self.end_activation(thread);
        let node = self.thread(thread).node;
        self.execution.nodes.insert(node);
        let trigger = self.last_wait(thread).and_then(|wait| wait.waker.as_ref()?.activation);
        let mut entered_in =
            Vec::from_iter(self.stacks.get(&thread).into_iter().flatten().map(|call| call.entered_in));
        entered_in.dedup();
        let activations = &mut self.execution.activations;
        if activations.len() == RECORDS_MAX {
            activations.drain(..RECORDS_MAX / 2);
        }
        let id = activations.last().map_or(0, |last| last.id + 1);
        activations.push(Activation { id, thread, at, cause, trigger, entered_in, ..Activation::default() });
        self.test_calls.entry(thread).and_modify(|latest| *latest = Some(id));
        let steps = self.selected.contains(&id).then(Steps::default);
        self.open.insert(thread, Open { id, cause, path: Vec::new(), probes: 0, steps });
    }

    pub(super) fn end_activation(&mut self, thread: usize) {
        let Some(Open { id, path, probes, steps, .. }) = self.open.remove(&thread) else { return };
        self.execution.steps.extend(steps.filter(|steps| !steps.list.is_empty()).map(|steps| (id, steps)));
        let Some(index) = id.checked_sub(self.execution.activations[0].id) else { return };
        let (activation, paths) = (&mut self.execution.activations[index], &mut self.execution.paths);
        (activation.is_truncated, activation.probes) = (path.len() == PATH_MAX, probes);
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
                && (assignment.statement.line..=assignment.statement.last_write_line)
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
