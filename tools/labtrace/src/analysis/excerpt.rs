//! Builds the excerpt for a piece of evidence: one call's values and changes, by line. It has no source text yet.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::decisions::is_within;
use super::evidence::Evidence;
use super::positions::{Position, includes, step_of_update, steps_of};
use super::stack::call;
use crate::execution::{Statement, function_at, split};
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
    let (pass, end) = last_pass(trace, steps, position.step);
    let lines = lines_of(trace, anchor.statement);
    if lines.start() == excerpt.statement.start() {
        excerpt.statement = lines;
    }
    excerpt.call = Some(call(trace, &anchor.frame));
    let annotation =
        |(site, text): &Value| Annotation { site: execution.sites[*site].clone(), text: text.to_string() };
    excerpt.values = pass.iter().flat_map(|&step| &steps[step].values).map(annotation).collect();
    let ran = ran(trace, position);
    if let Some(last) = last_known(trace, position, &ran) {
        excerpt.skipped = skipped(trace, &ran, last);
        let ends = ran.iter().chain([&last]).map(|&known| *lines_of(trace, known).end());
        excerpt.context = *excerpt.context.start()..=ends.fold(*excerpt.statement.end(), usize::max);
    }

    let memories = Memories::new(trace);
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
            let (line, doubt) =
                (*lines_of(trace, steps[own].statement).end(), other_lines(trace, update, &steps[own]));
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
fn last_pass(trace: &Trace, steps: &[Step], anchor: usize) -> (Vec<usize>, usize) {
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

/// The statements that the anchor's call and its closures ran in this activation, including the one in which it began.
fn ran(trace: &Trace, anchor: Position) -> BTreeSet<usize> {
    let (execution, steps) = (&trace.execution, steps_of(trace, anchor.activation));
    let frame = &steps[anchor.step].frame;
    let is_own = |step: &&Step| step.frame.function == frame.function && is_within(step, frame);
    let mut ran = BTreeSet::from_iter(steps.iter().filter(is_own).map(|step| step.statement));
    let calling = steps[0].frame.callers().filter(|(caller, _)| Arc::ptr_eq(caller, frame));
    ran.extend(calling.map(|&(_, statement)| statement));
    let wait = execution.activation(Some(anchor.activation)).and_then(|one| {
        execution.waits.iter().rfind(|wait| wait.thread == one.thread && wait.until == Some(one.at))
    });
    if let (Some(line), Some(&first), Some(&last)) =
        (wait.and_then(|wait| wait.line.as_ref()), ran.first(), ran.last())
    {
        let end = last.max(execution.statements[last].nested.end.saturating_sub(1));
        ran.extend((first..=end).filter(|&statement| includes(trace, statement, line)));
    }
    ran
}

/// The last statement of the anchor's function of which it is known whether it ran. Statements are numbered in source
/// order. Until a call returns, those after the last one that ran may still run.
fn last_known(trace: &Trace, anchor: Position, ran: &BTreeSet<usize>) -> Option<usize> {
    let (execution, steps) = (&trace.execution, steps_of(trace, anchor.activation));
    let (frame, last) = (&steps[anchor.step].frame, *ran.last()?);
    let has_panicked = execution.panic.is_some_and(|panic| panic.activation == anchor.activation);
    let has_returned =
        !frame.is_closure && !has_panicked && steps[anchor.step..].iter().any(|step| !is_within(step, frame));
    let is_condition = |(site, _): &Value| execution.sites[*site].kind == SiteKind::Condition;
    let is_decided = steps
        .iter()
        .rfind(|step| step.statement == last)
        .is_some_and(|step| step.values.iter().any(is_condition));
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
    let passed_over =
        (ran.first().copied().unwrap_or(last)..=last).filter(|statement| !ran.contains(statement));
    passed_over.map(|statement| lines_of(trace, statement)).filter(|lines| !shares_line(lines)).collect()
}
