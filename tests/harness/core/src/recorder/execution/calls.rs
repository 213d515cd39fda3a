//! Follows each thread's call stack through traced code, and records the steps of the selected activations.

use std::sync::Arc;
use std::time::Duration;

use labrpc::watching::{Function, SiteKind};
use labtrace::execution::MethodCall;
use labtrace::steps::{Frame, Panic, STEPS_MAX, Step, Steps, Value};

use super::statements::Now;
use super::{ExecutionRecorder, RECORDS_MAX};

/// A call in progress.
pub(super) struct Call {
    function: usize,
    is_closure: bool,
    first_statement: usize,
    /// The activation in which it began.
    pub(super) entered_in: usize,
    /// The statement that it is running.
    statement: Option<usize>,
    last_step: Option<StepNumber>,
    arguments: Vec<Value>,
    /// Created for its first step, when its arguments are complete.
    frame: Option<Arc<Frame>>,
}

/// Identifies a step, even after the middle of its activation has been dropped.
#[derive(Clone, Copy)]
struct StepNumber {
    activation: usize,
    /// The number of earlier steps there, including omitted ones.
    number: usize,
}

impl ExecutionRecorder {
    /// Records a call of `function`, or of the closure in it whose first statement has the index `first`.
    pub(crate) fn enter(&mut self, now: Now, function: &'static Function, first: usize) {
        let is_closure = first > 0;
        let name =
            || if is_closure { format!("closure in {}", function.name).into() } else { function.name.into() };
        self.thread(now.thread).name.get_or_insert_with(name);
        let offsets = self.offsets_of(function);
        let entered_in = self.activation(now).id;
        let call = Call {
            function: offsets.function,
            is_closure,
            first_statement: offsets.statement + first,
            entered_in,
            statement: None,
            last_step: None,
            arguments: Vec::new(),
            frame: None,
        };
        self.stacks.entry(now.thread).or_default().push(call);
    }

    pub(crate) fn leave(&mut self, thread: usize) {
        let Some(stack) = self.stacks.get_mut(&thread) else { return };
        stack.pop();
        if stack.is_empty() {
            self.stacks.remove(&thread);
        }
    }

    /// Records that the test begins a call, which gets activations of its own.
    pub(crate) fn invoked(&mut self, thread: usize) {
        self.end_activation(thread);
        self.test_calls.insert(thread, None);
    }

    /// Records that a call of the test has returned.
    pub(crate) fn returned(
        &mut self,
        thread: usize,
        method: &'static str,
        [invoked_at, returned_at]: [Duration; 2],
        result: Option<String>,
    ) {
        self.end_activation(thread);
        let node = self.thread(thread).node;
        let activation = self.test_calls.remove(&thread).flatten();
        let calls = &mut self.execution.calls;
        if calls.len() == RECORDS_MAX {
            calls.drain(..RECORDS_MAX / 2);
        }
        calls.push(MethodCall { method, node, activation, invoked_at, returned_at, result });
    }

    /// Forgets all calls, because probes have been ignored.
    pub(crate) fn forget_calls(&mut self) {
        self.stacks.clear();
    }

    /// Records that a thread is about to run the statement with this index in `function`.
    pub(crate) fn step(&mut self, now: Now, function: &'static Function, index: usize) {
        self.statement(now, function, index);
        let statement = self.offsets_of(function).statement + index;
        self.add_step(now, function, statement, false);
    }

    /// Records that a thread has passed a site. Returns true if its value is wanted, for [`Self::add_value`].
    pub(crate) fn pass_site(&mut self, now: Now, function: &'static Function, index: usize) -> bool {
        let site = &function.sites[index];
        let offsets = self.offsets_of(function);
        let statement = offsets.statement + site.statement;
        let open = self.activation(now);
        let is_wanted = open.steps.is_some();
        if site.kind == SiteKind::Argument {
            return is_wanted;
        }
        if open.path.is_empty() {
            // The thread has resumed in the middle of this statement.
            open.path.push(statement);
        }
        if !is_wanted || !self.has_room(now.thread, statement, offsets.site + index) {
            self.add_step(now, function, statement, true);
        }
        is_wanted
    }

    /// True if a thread's current step is of this statement, and has no value for this site yet.
    fn has_room(&mut self, thread: usize, statement: usize, site: usize) -> bool {
        let Some((steps, index)) = self.current_step(thread) else { return false };
        let step = &steps.list[index];
        step.statement == statement && step.values.iter().all(|(other, _)| *other != site)
    }

    fn innermost_call(&mut self, thread: usize) -> Option<&mut Call> {
        self.stacks.get_mut(&thread)?.last_mut()
    }

    pub(crate) fn add_value(
        &mut self,
        thread: usize,
        function: &'static Function,
        index: usize,
        text: Arc<str>,
    ) {
        let value = (self.offsets_of(function).site + index, text);
        if function.sites[index].kind == SiteKind::Argument {
            if let Some(call) = self.innermost_call(thread) {
                call.arguments.push(value);
            }
        } else if let Some((steps, step)) = self.current_step(thread) {
            steps.list[step].values.push(value);
        }
    }

    /// Notes where a thread was when it panicked.
    pub(super) fn panicked(&mut self, now: Now) {
        let Some(&mut Call { function, statement: Some(statement), .. }) = self.innermost_call(now.thread)
        else {
            return;
        };
        let activation = self.activation(now).id;
        if self.current_step(now.thread).is_none() {
            self.push_step(now, function, statement, true);
        }
        let step = self.current_step(now.thread).map(|(_, step)| step);
        self.execution.panic = Some(Panic { at: now.at, activation, step });
    }

    /// The steps of a thread's activation, and the index among them of its innermost call's last step.
    fn current_step(&mut self, thread: usize) -> Option<(&mut Steps, usize)> {
        let StepNumber { activation, number } = self.innermost_call(thread)?.last_step?;
        let open = self.open.get_mut(&thread).filter(|open| open.id == activation)?;
        let steps = open.steps.as_mut()?;
        if number < STEPS_MAX / 2 {
            return Some((steps, number));
        }
        // The omitted steps follow the first half, and this one may be among them.
        let index = number.checked_sub(steps.omitted)?;
        (index >= STEPS_MAX / 2).then_some((steps, index))
    }

    fn add_step(&mut self, now: Now, function: &'static Function, statement: usize, is_resumed: bool) {
        // The call began before the recording did.
        if !self.stacks.contains_key(&now.thread) {
            self.enter(now, function, 0);
        }
        let function = self.offsets_of(function).function;
        self.push_step(now, function, statement, is_resumed);
    }

    fn push_step(&mut self, now: Now, function: usize, statement: usize, is_resumed: bool) {
        let Some(stack) = self.stacks.get_mut(&now.thread) else { return };
        let Some(open) = self.open.get_mut(&now.thread) else { return };
        let Some(call) = stack.last_mut().filter(|call| call.function == function) else { return };
        call.statement = Some(statement);
        let Some(steps) = &mut open.steps else { return };
        let step = Step {
            statement,
            frame: frame_of(stack),
            probe: open.probes,
            is_resumed,
            at: now.at,
            after: self.execution.origins.len(),
            values: Vec::new(),
        };
        if steps.list.len() == STEPS_MAX {
            steps.omitted += steps.list.drain(STEPS_MAX / 2..STEPS_MAX * 3 / 4).len();
        }
        stack.last_mut().expect("it has a call").last_step =
            Some(StepNumber { activation: open.id, number: steps.omitted + steps.list.len() });
        steps.list.push(step);
    }
}

/// The frame of the innermost call.
fn frame_of(stack: &mut [Call]) -> Arc<Frame> {
    let first_new = stack.iter().rposition(|call| call.frame.is_some()).map_or(0, |known| known + 1);
    for depth in first_new..stack.len() {
        let caller = stack[..depth].last().and_then(|caller| caller.frame.clone().zip(caller.statement));
        let call = &mut stack[depth];
        let arguments = std::mem::take(&mut call.arguments);
        call.frame = Some(Arc::new(Frame {
            function: call.function,
            is_closure: call.is_closure,
            first_statement: call.first_statement,
            caller,
            arguments,
        }));
    }
    stack.last().and_then(|call| call.frame.clone()).expect("it has a call")
}
