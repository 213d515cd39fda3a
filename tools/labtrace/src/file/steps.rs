//! The optional `steps` section of a trace file: values and call stacks. It has spans, but no source text.
//!
//! Statements are indices into `execution.lines`, and functions into `execution.functions`. A list of values alternates
//! between an index into `sites` and one into `texts`.
//!
//! | field | content |
//! |---|---|
//! | `last_lines` | for each statement, the last line of its own code, before any block; older files lack it |
//! | `frames` | for each call: its function; whether it is a closure; its caller's frame and statement, or null; its arguments |
//! | `activations` | what a thread ran between two waits, in order; see [`Activation`] |
//! | `is_partial` | true if the run was too large, so that only the part before its failure or its end is complete |
//! | `focus` | the activation and the step that the debugger opens at, or null |

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::interner::Interner;
use crate::analysis::{Position, step_of_event, step_of_update};
use crate::event::micros;
use crate::execution;
use crate::steps::{self, Site, Value};
use crate::trace::Trace;
use crate::variables::Update;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Steps {
    pub sites: Vec<Site>,
    pub texts: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) last_lines: Vec<usize>,
    pub frames: Vec<Frame>,
    pub activations: Vec<Activation>,
    pub is_partial: bool,
    pub focus: Option<(usize, usize)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Frame(pub usize, pub bool, pub Option<(usize, usize)>, pub Vec<usize>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Activation {
    pub(crate) node: usize,
    pub thread: String,
    pub(crate) at_us: u64,
    /// The event that it handles.
    pub cause: Option<usize>,
    /// The index of the activation that spawned or woke its thread.
    pub trigger: Option<usize>,
    /// For each step: its statement, its frame, and then its values.
    pub steps: Vec<Vec<usize>>,
    /// The indices of the steps that only add values to a statement that began earlier. Older files lack them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) resumed: Option<Vec<usize>>,
    /// Where its steps stand among the events and the writes. Each row has a step, the numbers of events and of writes before it
    /// began, and the microseconds since `at_us`. A step without a row has that of the previous step. Older files lack them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) order: Vec<[usize; 4]>,
    /// The number of steps that are missing after the first 1,000.
    pub omitted: usize,
    /// Each event that it produced, after the index of the step that did.
    pub events: Vec<(usize, usize)>,
    /// The same for its writes, by their index in `variables.writes`.
    pub(crate) writes: Vec<(usize, usize)>,
}

/// Numbers texts and frames in the order of their first use.
struct Encoder {
    texts: Interner<String>,
    /// By address, which affects only lookups.
    numbers: BTreeMap<*const steps::Frame, usize>,
    frames: Vec<Frame>,
}

impl Encoder {
    fn values(&mut self, values: &[Value]) -> Vec<usize> {
        values.iter().flat_map(|(site, text)| [*site, self.texts.number(&**text) as usize]).collect()
    }

    fn frame(&mut self, frame: &Arc<steps::Frame>) -> usize {
        let stack = std::iter::once(frame).chain(frame.callers().map(|(caller, _)| caller));
        let new = Vec::from_iter(stack.take_while(|frame| !self.numbers.contains_key(&Arc::as_ptr(frame))));
        for frame in new.into_iter().rev() {
            let caller = frame
                .caller
                .as_ref()
                .map(|(caller, statement)| (self.numbers[&Arc::as_ptr(caller)], *statement));
            let arguments = self.values(&frame.arguments);
            self.numbers.insert(Arc::as_ptr(frame), self.frames.len());
            self.frames.push(Frame(frame.function, frame.is_closure, caller, arguments));
        }
        self.numbers[&Arc::as_ptr(frame)]
    }
}

/// See [`Activation::order`]. `writes_before` has the number of writes before each update, and then that of all.
fn order(
    trace: &Trace,
    activation: &execution::Activation,
    steps: &[steps::Step],
    writes_before: &[usize],
) -> Vec<[usize; 4]> {
    let mut rows: Vec<[usize; 4]> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let events = trace.sources.partition_point(|source| source.serial < step.after);
        let earlier = trace.updates.partition_point(|update| (update.after, update.at) < (events, step.at));
        // Without an event or a tick between them, activations run in the order of their IDs.
        let is_tied_and_earlier = |update: &&Update| {
            (update.after, update.at) == (events, step.at) && update.activation < Some(activation.id)
        };
        let updates = earlier + trace.updates[earlier..].iter().take_while(is_tied_and_earlier).count();
        let delay = micros(step.at).saturating_sub(micros(activation.at)) as usize;
        let row = [index, events, writes_before[updates], delay];
        if rows.last().is_none_or(|last| last[1..] != row[1..]) {
            rows.push(row);
        }
    }
    rows
}

impl Steps {
    /// `None` if the trace has no steps.
    pub(super) fn of(trace: &Trace, focus: Option<Position>) -> Option<Steps> {
        let execution = Some(&trace.execution).filter(|execution| !execution.steps.is_empty())?;
        let recorded = Vec::from_iter(
            execution.steps.iter().filter_map(|(&id, steps)| Some((execution.activation(Some(id))?, steps))),
        );
        let number = |id: usize| recorded.binary_search_by_key(&id, |(activation, _)| activation.id).ok();
        let mut encoder = Encoder { texts: Interner::new(), numbers: BTreeMap::new(), frames: Vec::new() };
        let mut writes_before = vec![0];
        for update in &trace.updates {
            writes_before.push(writes_before[writes_before.len() - 1] + update.writes.len());
        }
        let mut activations = Vec::from_iter(recorded.iter().map(|(activation, steps)| {
            let encode = |step: &steps::Step| {
                [vec![step.statement, encoder.frame(&step.frame)], encoder.values(&step.values)].concat()
            };
            let thread = &execution.threads[activation.thread];
            Activation {
                node: thread.node,
                thread: thread.title(),
                at_us: micros(activation.at),
                cause: trace.index_of(activation.cause),
                trigger: activation.trigger.and_then(number),
                steps: steps.list.iter().map(encode).collect(),
                resumed: Some((0..steps.list.len()).filter(|&step| steps.list[step].is_resumed).collect()),
                order: order(trace, activation, &steps.list, &writes_before),
                omitted: steps.omitted,
                ..Activation::default()
            }
        }));
        let numbered =
            |position: Option<Position>| position.and_then(|at| Some((number(at.activation)?, at.step)));
        for event in 0..trace.events.len() {
            if let Some((activation, step)) = numbered(step_of_event(trace, event)) {
                activations[activation].events.push((step, event));
            }
        }
        for (update, &first) in trace.updates.iter().zip(&writes_before) {
            if let Some((activation, step)) = numbered(step_of_update(trace, update)) {
                activations[activation]
                    .writes
                    .extend((first..first + update.writes.len()).map(|write| (step, write)));
            }
        }
        Some(Steps {
            sites: execution.sites.clone(),
            texts: encoder.texts.1,
            last_lines: execution
                .statements
                .iter()
                .map(|statement| statement.syntax.last_own_line())
                .collect(),
            frames: encoder.frames,
            activations,
            // IDs count from 0.
            is_partial: recorded.last().is_some_and(|(last, _)| last.id >= recorded.len()),
            focus: numbered(focus),
        })
    }

    /// True if every index is below the number of such items.
    pub(super) fn is_whole(&self, statements: usize, functions: usize, events: usize, nodes: usize) -> bool {
        let are_values = |values: &[usize]| {
            values.chunks(2).all(
                |value| matches!(*value, [site, text] if site < self.sites.len() && text < self.texts.len()),
            )
        };
        let is_frame = |(index, Frame(function, _, caller, arguments)): (usize, &Frame)| {
            *function < functions
                && caller.is_none_or(|(frame, statement)| frame < index && statement < statements)
                && are_values(arguments)
        };
        let is_step = |step: &Vec<usize>| matches!(&step[..], [statement, frame, values @ ..] if *statement < statements && *frame < self.frames.len() && are_values(values));
        let is_activation = |one: &Activation| {
            one.node < nodes
                && one
                    .cause
                    .iter()
                    .chain(one.events.iter().map(|(_, event)| event))
                    .all(|&event| event < events)
                && one.trigger.is_none_or(|trigger| trigger < self.activations.len())
                && one.events.iter().chain(&one.writes).all(|&(step, _)| step < one.steps.len())
                && one.order.iter().all(|row| row[1] <= events)
                && one.steps.iter().all(is_step)
        };
        self.frames.iter().enumerate().all(is_frame)
            && self.activations.iter().all(is_activation)
            && self.focus.is_none_or(|(activation, step)| {
                self.activations.get(activation).is_some_and(|one| step < one.steps.len())
            })
    }
}
