//! The fields that the deciding statements of an outline name.
//!
//! For example, `if is_free` decided a vote, and `let is_free = state.voted_for.is_none()` defined it. So `voted_for` was read.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::calls::Steps;
use super::piece::Evidence;
use super::positions::{Position, step};
use super::question::Question;
use crate::execution::Statement;
use crate::report::CallOutline;
use crate::steps::SiteKind;
use crate::trace::Trace;

pub(super) struct Deciding<'a> {
    /// Most decisive first.
    pub(super) reads: Vec<Read<'a>>,
    /// The steps of the call, whose changes the outline has.
    pub(super) steps: BTreeSet<Position>,
}

/// A field that a step has named.
pub(super) struct Read<'a> {
    pub(super) field: &'a str,
    /// The other fields that the code on the way to that step names, such as `shards` for `shard.number`.
    pub(super) context: BTreeSet<&'a str>,
    pub(super) at: Position,
    /// The least number of fields that the field lies within.
    pub(super) nesting: usize,
    /// The number of helpers between a deciding statement and that step.
    pub(super) depth: usize,
    /// True if the step has selected one element.
    pub(super) selects: bool,
    /// The value of the variable with which it did so, if that was recorded.
    pub(super) key: Option<&'a str>,
    /// The time of the failure, if the thread is still waiting then. What it waits for may have changed since it last looked.
    pub(super) waits_until: Option<Duration>,
}

impl<'a> Deciding<'a> {
    /// `rows` has the steps of each row of the `outline`, which is that of the call with these `steps`.
    pub(super) fn new(
        trace: &'a Trace,
        question: Question<'_>,
        evidence: &Evidence,
        steps: &Steps<'a>,
        outline: &CallOutline,
        rows: &[&[Position]],
    ) -> Deciding<'a> {
        let statement =
            |at: &Position| -> &'a Statement { &trace.execution.statements[step(trace, *at).statement] };
        let named =
            |row: usize| rows[row].iter().flat_map(|at| &statement(at).reads).map(|read| read.field.as_str());
        let panic = outline.key.filter(|_| question.is_panic);
        let first = panic.map(|key| outline.stack(key).collect()).unwrap_or_default();
        // Any condition of its loop can keep a thread waiting.
        let further = if evidence.is_waiting { outline.decisions() } else { Vec::new() };
        let feeds = |writer: usize, reader: usize| {
            let mut written = rows[writer].iter().flat_map(|at| &statement(at).writes);
            written.any(|field| named(reader).any(|read| read == field))
        };
        let waits_until = evidence.is_waiting.then_some(question.moment.at);
        let mut reads = Vec::new();
        for (row, depth) in outline.deciding_statements(first, further, feeds) {
            for &at in rows[row] {
                for read in &statement(&at).reads {
                    reads.push(Read {
                        field: &read.field,
                        context: outline.context(row).into_iter().flat_map(named).collect(),
                        at,
                        nesting: read.nesting,
                        depth,
                        selects: read.key.is_some(),
                        key: read.key.as_deref().and_then(|variable| value_of(trace, steps, at, variable)),
                        waits_until,
                    });
                }
            }
        }
        Deciding { reads, steps: steps.iter().map(|(at, _)| *at).collect() }
    }
}

/// The recorded value of a variable at the step `at`. `None` if it has been assigned since it was recorded.
fn value_of<'a>(trace: &'a Trace, steps: &Steps<'a>, at: Position, variable: &str) -> Option<&'a str> {
    let execution = &trace.execution;
    let frame = &step(trace, at).frame;
    let among = |values: &'a [(usize, Arc<str>)]| {
        let is_its = |site: usize| {
            matches!(execution.sites[site].kind, SiteKind::Local | SiteKind::Argument)
                && execution.sites[site].name == variable
        };
        values.iter().find(|(site, _)| is_its(*site)).map(|(_, text)| &**text)
    };
    let mut earlier = steps.iter().rev().filter(|(other, step)| *other <= at && step.is_in(frame));
    match earlier.find(|(_, step)| {
        execution.statements[step.statement].syntax.binds.iter().any(|name| name == variable)
    }) {
        Some((_, binding)) => among(&binding.values),
        None => among(&frame.arguments),
    }
}
