//! Builds the excerpt for a piece of evidence: one call's values and changes, by line. It has no source text yet.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::time::Duration;

use super::decisions::is_within;
use super::evidence::Evidence;
use super::positions::{Position, history, step, step_of_update, steps_of};
use super::stack::call;
use crate::execution::{Statement, WaitKind, function_at, split};
use crate::meaning::Subject;
use crate::memory::Memories;
use crate::report::{Annotation, Excerpt, Row, Section, SectionKind};
use crate::steps::{SiteKind, Step, Value};
use crate::trace::Trace;
use crate::variables::{Update, Write, summarize};

/// The number of lines on either side of a statement whose function is unknown.
const CONTEXT: usize = 3;

/// The number of changes that are shown for one statement.
const CHANGES_MAX: usize = 2;

/// The width to which a changed value is abridged.
const VALUE_WIDTH: usize = 28;

/// The section for a failure at time `end`.
pub(super) fn section(trace: &Trace, evidence: &Evidence, end: Duration) -> Option<Section> {
    let (execution, (file, line)) = (&trace.execution, split(&evidence.location)?);
    let function = function_at(&execution.functions, &evidence.location);
    let mut excerpt = Excerpt {
        file: file.into(),
        hash: execution.files.iter().find(|known| known.path == file).and_then(|known| known.hash),
        statement: line..=line,
        context: match function {
            Some(function) => {
                let lines = execution.statements.iter().filter_map(|statement| split(&statement.line));
                let body = lines.filter(|(path, first)| *path == file && function.lines.contains(first));
                body.map(|(_, first)| first).fold(line, usize::min)..=*function.lines.end()
            }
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
        add_steps(trace, position, end, &mut excerpt);
        excerpt.call = Some(call(trace, &step(trace, position).frame, &evidence.title));
    }
    excerpt.changes.extend(evidence.remark.clone().map(|remark| (*excerpt.statement.end(), remark)));
    Some(Section::new(SectionKind::Code, &evidence.title, vec![Row::Excerpt(excerpt.into())]))
}

fn lines_of(trace: &Trace, statement: usize) -> RangeInclusive<usize> {
    let statement = &trace.execution.statements[statement];
    split(&statement.line).map_or(0, |(_, line)| line)..=statement.end_line
}

fn add_steps(trace: &Trace, position: Position, end: Duration, excerpt: &mut Excerpt) {
    let execution = &trace.execution;
    let has_run = |(at, _): &(Position, &Step)| {
        at.activation <= position.activation
            || execution.activation(Some(at.activation)).is_some_and(|one| one.at <= end)
    };
    let (positions, steps): (Vec<_>, Vec<_>) = history(trace, position).into_iter().filter(has_run).unzip();
    let index = positions.partition_point(|other| *other < position);
    let (anchor, (pass, end)) = (steps[index], last_pass(trace, &steps, index));
    let lines = lines_of(trace, anchor.statement);
    if lines.start() == excerpt.statement.start() {
        excerpt.statement = lines;
    }

    let own = Vec::from_iter(pass.iter().flat_map(|&step| with_closures(&steps[step..end])));
    let mut values = BTreeMap::new();
    values.extend(own.iter().flat_map(|step| step.values.iter().cloned()));
    excerpt.values = values
        .into_iter()
        .map(|(site, text)| Annotation { site: execution.sites[site].clone(), text: text.to_string() })
        .collect();
    let ran = BTreeSet::from_iter(own.iter().map(|step| step.statement));
    let has_panicked = execution.panic.is_some_and(|panic| panic.activation == position.activation);
    let is_over = steps[index..end].iter().any(|step| !is_within(step, &anchor.frame))
        || (end == steps.len() && is_finished(trace, positions[end - 1]));
    let has_returned = !anchor.frame.is_closure && !has_panicked && is_over;
    if let Some(last) = last_known(trace, &own, has_returned) {
        excerpt.skipped = skipped(trace, &ran, last);
        let ends = ran.iter().chain([&last]).map(|&known| *lines_of(trace, known).end());
        if !has_returned {
            excerpt.context = *excerpt.context.start()..=ends.fold(*excerpt.statement.end(), usize::max);
        }
    }
    add_changes(trace, (&positions[..end], &steps), &pass, excerpt);
}

/// True if a thread exited after the step at `last`, or went back to the head of its loop to wait for more work.
fn is_finished(trace: &Trace, last: Position) -> bool {
    let (execution, statement) = (&trace.execution, step(trace, last).statement);
    let Some(activation) = execution.activation(Some(last.activation)) else { return false };
    let next = execution.waits.iter().find(|wait| {
        wait.thread == activation.thread
            && wait.since >= activation.at
            && wait.until != Some(activation.at)
            && !matches!(wait.kind, WaitKind::Start | WaitKind::Lock | WaitKind::Disk | WaitKind::Stall)
    });
    next.map_or(execution.threads[activation.thread].has_exited, |wait| {
        execution
            .statements
            .iter()
            .any(|head| Some(&head.line) == wait.line.as_ref() && head.nested.contains(&statement))
    })
}

/// The first of `steps`, and the steps of the closures in its statement, unless one ran repeatedly.
fn with_closures<'a>(steps: &[&'a Step]) -> Vec<&'a Step> {
    let frame = &steps[0].frame;
    let below =
        steps[1..].iter().take_while(|step| !Arc::ptr_eq(&step.frame, frame) && is_within(step, frame));
    let mut own = Vec::from_iter(
        below.filter(|step| step.frame.is_closure && step.frame.function == frame.function).copied(),
    );
    if own.iter().any(|step| !Arc::ptr_eq(&step.frame, &own[0].frame)) {
        own.clear();
    }
    own.insert(0, steps[0]);
    own
}

/// Adds the changes that the steps in `pass` have made.
fn add_changes(
    trace: &Trace,
    (positions, steps): (&[Position], &[&Step]),
    pass: &[usize],
    excerpt: &mut Excerpt,
) {
    let (memories, frame) = (Memories::new(trace), &steps[pass[0]].frame);
    let activations = BTreeSet::from_iter(positions[pass[0]..].iter().map(|at| Some(at.activation)));
    let mut changes: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for update in
        trace.updates.iter().filter(|update| activations.contains(&update.activation) && !update.is_initial)
    {
        let write = step_of_update(trace, update).and_then(|write| positions.binary_search(&write).ok());
        let Some(write) = write.filter(|&write| is_within(steps[write], frame)) else { continue };
        // A change that a callee has made belongs to the call.
        let own = steps[..=write].iter().rposition(|step| Arc::ptr_eq(&step.frame, frame));
        let is_same_layer = update.writes[0].field.is_rafts() == trace.execution.is_rafts(&excerpt.file);
        if let Some(own) = own.filter(|own| pass.contains(own) && is_same_layer) {
            let (line, doubt) =
                (*lines_of(trace, steps[own].statement).end(), other_lines(trace, update, steps[own]));
            let is_news = |writes: &&[Write]| {
                writes[0].field.subject(memories.interprets(&writes[0].field)) != Subject::Bookkeeping
            };
            let texts =
                update.by_field().filter(is_news).map(|writes| summarize(writes, VALUE_WIDTH) + &doubt);
            changes.entry(line).or_default().extend(texts);
        }
    }
    changes.retain(|_, texts| !texts.is_empty());
    for (line, mut texts) in changes {
        let omitted = texts.len().saturating_sub(CHANGES_MAX);
        texts.truncate(CHANGES_MAX);
        let more = if omitted > 0 { format!("; and {omitted} more") } else { String::new() };
        excerpt.changes.push((line, texts.join("; ") + &more));
    }
}

/// Names the other statements beside `step` that may have made an update, because nothing was sampled between them.
fn other_lines(trace: &Trace, update: &Update, step: &Step) -> String {
    let execution = &trace.execution;
    let own = &execution.statements[step.statement].line;
    let is_rival = |line: &&Arc<str>| {
        let encloses = |other: &Statement| other.line == **line && other.nested.contains(&step.statement);
        *line != own
            && function_at(&execution.functions, line) == function_at(&execution.functions, own)
            && !execution.statements.iter().any(encloses)
    };
    let lines = update.statements.iter().filter(is_rival).filter_map(|line| Some(split(line)?.1));
    lines.map(|line| format!(" (or at line {line})")).take(2).collect()
}

/// The steps of the anchor's call, without those of other iterations of a loop, and the index at which they end.
fn last_pass(trace: &Trace, steps: &[&Step], anchor: usize) -> (Vec<usize>, usize) {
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
        let is_enclosed =
            |statement: usize| trace.execution.statements[step.statement].nested.contains(&statement);
        let is_later = |&earlier: &usize| {
            steps[earlier].statement > step.statement && !is_enclosed(steps[earlier].statement)
        };
        // Either means that a loop has begun another iteration.
        match pass.iter().position(|earlier| is_repeated(earlier) || is_later(earlier)) {
            Some(_) if index > anchor => return (pass, index),
            Some(start) => pass.truncate(start),
            None => {}
        }
        pass.push(index);
    }
    (pass, steps.len())
}

/// The last statement of a function of which it is known whether it ran among these `steps`. Statements are numbered
/// in source order. Until a call returns, those after the last one that ran may still run.
fn last_known(trace: &Trace, steps: &[&Step], has_returned: bool) -> Option<usize> {
    let (execution, step) = (&trace.execution, steps.iter().max_by_key(|step| step.statement)?);
    let (frame, last) = (&step.frame, step.statement);
    let is_condition = |(site, _): &Value| execution.sites[*site].kind == SiteKind::Condition;
    let is_decided = step.values.iter().any(is_condition);
    let is_known = |&statement: &usize| match has_returned {
        true => {
            function_at(&execution.functions, &execution.statements[statement].line)
                == Some(&execution.functions[frame.function])
        }
        false => is_decided && execution.statements[last].nested.contains(&statement),
    };
    (last + 1..execution.statements.len()).take_while(is_known).last().or(Some(last))
}

/// The lines of the statements, from the first that `ran` up to `last`, that were passed over.
fn skipped(trace: &Trace, ran: &BTreeSet<usize>, last: usize) -> Vec<RangeInclusive<usize>> {
    let shares_line = |lines: &RangeInclusive<usize>| {
        ran.iter().any(|&other| lines_of(trace, other).contains(lines.start()))
    };
    // A closure may run later, or on another thread.
    let statements = &trace.execution.statements;
    let closures = ran.iter().map(|&statement| &statements[statement].nested).filter(|nested| {
        !Range::is_empty(nested) && statements[nested.start].is_in_closure && !ran.contains(&nested.start)
    });
    let is_skipped = |statement: &usize| {
        !ran.contains(statement) && !closures.clone().any(|nested| nested.contains(statement))
    };
    let passed_over = (ran.first().copied().unwrap_or(last)..=last).filter(is_skipped);
    let with_nested = |statement: usize| {
        let nested = trace.execution.statements[statement].nested.clone();
        let last =
            nested.clone().next_back().filter(|_| ran.range(nested).next().is_none()).unwrap_or(statement);
        *lines_of(trace, statement).start()..=*lines_of(trace, last).end()
    };
    passed_over.map(with_nested).filter(|lines| !shares_line(lines)).collect()
}
