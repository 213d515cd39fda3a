//! Builds the excerpt for a piece of evidence: one call's values and changes, by line. It has no source text yet.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::evidence::Evidence;
use super::positions::{Position, step_of_update, steps_of};
use super::stack::call;
use crate::execution::{function_at, split};
use crate::report::{Annotation, Excerpt, Row, Section, SectionKind};
use crate::steps::{Step, Value};
use crate::trace::Trace;
use crate::variables::summarize;

/// The number of lines on either side of a statement whose function is unknown.
const CONTEXT: usize = 3;

/// The number of changes that are shown for one statement.
const CHANGES_MAX: usize = 2;

/// The width to which a changed value is abridged.
const VALUE_WIDTH: usize = 28;

pub(super) fn section(trace: &Trace, evidence: &Evidence) -> Option<Section> {
    let (execution, (file, line)) = (&trace.execution, split(&evidence.location)?);
    let function = function_at(&execution.functions, &evidence.location);
    let mut excerpt = Excerpt {
        file: file.into(),
        hash: execution.files.iter().find(|known| known.path == file).and_then(|known| known.hash),
        statement: line..=line,
        context: match function {
            Some(function) => (function.lines.start() + 1).min(line)..=*function.lines.end(),
            None => line.saturating_sub(CONTEXT).max(1)..=line + CONTEXT,
        },
        call: function.map(|function| function.name.clone()),
        skipped: Vec::new(),
        values: Vec::new(),
        changes: Vec::new(),
        source: Vec::new(),
    };
    // A panic may be in a helper that is not traced.
    let is_here = |at: &Position| {
        Some(&execution.functions[steps_of(trace, at.activation)[at.step].frame.function]) == function
    };
    if let Some(position) = evidence.position.filter(is_here) {
        add_steps(trace, position, &mut excerpt);
    }
    Some(Section::new(SectionKind::Code, &evidence.title, vec![Row::Excerpt(excerpt.into())]))
}

fn lines_of(trace: &Trace, statement: usize) -> RangeInclusive<usize> {
    let statement = &trace.execution.statements[statement];
    split(&statement.line).map_or(0, |(_, line)| line)..=statement.end_line
}

fn add_steps(trace: &Trace, position: Position, excerpt: &mut Excerpt) {
    let (execution, steps) = (&trace.execution, steps_of(trace, position.activation));
    let anchor = &steps[position.step];
    let (pass, end) = last_pass(steps, position.step);
    let lines = lines_of(trace, anchor.statement);
    if lines.start() == excerpt.statement.start() {
        excerpt.statement = lines;
    }
    excerpt.call = Some(call(trace, &anchor.frame));
    let annotation =
        |(site, text): &Value| Annotation { site: execution.sites[*site].clone(), text: text.to_string() };
    excerpt.values = pass.iter().flat_map(|&step| &steps[step].values).map(annotation).collect();
    excerpt.skipped = skipped(trace, steps, anchor);

    let mut changes: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for update in trace.updates.iter().filter(|update| update.activation == Some(position.activation)) {
        // A change that a callee has made belongs to the call.
        let Some(write) = step_of_update(trace, update).filter(|write| write.step < end) else { continue };
        let own = steps[..=write.step].iter().rposition(|step| Arc::ptr_eq(&step.frame, &anchor.frame));
        let is_below = |own: &usize| {
            *own == write.step
                || steps[write.step].frame.callers().any(|(frame, _)| Arc::ptr_eq(frame, &anchor.frame))
        };
        if let Some(own) = own.filter(is_below).filter(|own| pass.contains(own)) {
            let line = *lines_of(trace, steps[own].statement).end();
            changes
                .entry(line)
                .or_default()
                .extend(update.by_field().map(|writes| summarize(writes, VALUE_WIDTH)));
        }
    }
    for (line, mut texts) in changes {
        let omitted = texts.len().saturating_sub(CHANGES_MAX);
        texts.truncate(CHANGES_MAX);
        let more = if omitted > 0 { format!("; and {omitted} more") } else { String::new() };
        excerpt.changes.push((line, texts.join("; ") + &more));
    }
}

/// The steps of the anchor's call, without those of other iterations of a loop, and the index at which they end.
fn last_pass(steps: &[Step], anchor: usize) -> (Vec<usize>, usize) {
    let mut pass: Vec<usize> = Vec::new();
    for (index, step) in
        steps.iter().enumerate().filter(|(_, step)| Arc::ptr_eq(&step.frame, &steps[anchor].frame))
    {
        // A `let` has a second step for its value, after the statements inside it.
        let is_repeated = |&earlier: &usize| {
            let (old, new) = (&steps[earlier].values, &step.values);
            steps[earlier].statement == step.statement
                && (new.is_empty() || old.iter().any(|(site, _)| new.iter().any(|(other, _)| other == site)))
        };
        match pass.iter().position(is_repeated) {
            Some(_) if index > anchor => return (pass, index),
            Some(start) => pass.truncate(start),
            None => {}
        }
        pass.push(index);
    }
    (pass, steps.len())
}

/// The statements of the anchor's function that its activation passed over.
fn skipped(trace: &Trace, steps: &[Step], anchor: &Step) -> Vec<RangeInclusive<usize>> {
    let own = steps.iter().filter(|step| step.frame.function == anchor.frame.function);
    let ran = BTreeSet::from_iter(own.map(|step| step.statement));
    let (Some(&first), Some(&last)) = (ran.first(), ran.last()) else { return Vec::new() };
    // Statements are numbered in source order. Those after the last one that ran count only if its condition guards them.
    let is_guarded = |&statement: &usize| {
        statement <= last || trace.execution.statements[last].nested.contains(&statement)
    };
    let shares_line = |lines: &RangeInclusive<usize>| {
        ran.iter().any(|&other| lines_of(trace, other).contains(lines.start()))
    };
    let passed_over = (first..trace.execution.statements.len())
        .take_while(is_guarded)
        .filter(|statement| !ran.contains(statement));
    passed_over.map(|statement| lines_of(trace, statement)).filter(|lines| !shares_line(lines)).collect()
}
