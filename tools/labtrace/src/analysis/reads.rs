//! Finds who had written the state that a call's decisions have read. A write is named only if the recorded values prove
//! that its field, and its key, were read.

use std::time::Duration;

use super::calls::Steps;
use super::effects::VALUE_WIDTH;
use super::evidence::for_input;
use super::positions::{Position, step, step_of_update};
use crate::describe::seconds;
use crate::execution::{function_at, split};
use crate::report::CallOutline;
use crate::steps::SiteKind;
use crate::syntax::{Read, Segment, encloses};
use crate::trace::Trace;
use crate::variables::{Update, Write, summarize};

/// The number of writes that are named.
const WRITES_MAX: usize = 2;

/// The writes by other calls that the last decision on watched state has read, directly or through its inputs. Each has the
/// row that read it. `positions` has the step of each row.
pub(super) fn last_writes(
    trace: &Trace,
    steps: &Steps<'_>,
    outline: &CallOutline,
    positions: &[Position],
) -> Vec<(usize, String)> {
    let mut found: Vec<(usize, String)> = Vec::new();
    for decision in outline.decisions().into_iter().chain([outline.end]) {
        for row in outline.with_inputs(decision) {
            for read in outline.rows[row].syntax.iter().flat_map(|syntax| &syntax.reads) {
                if let Some(place) = place(outline, row, read)
                    && let Some((update, writes)) = last_write(trace, &place, positions[row], end_of(steps, positions[row]))
// Another thread may have written while the statement waited.
&& update.at <= step(trace, positions[row]).at
                    && steps.iter().all(|(own, _)| Some(own.activation) != update.activation)
                    && let Some(sentence) = sentence(trace, update, writes)
                    && found.iter().all(|(_, known)| *known != sentence)
                {
                    found.push((row, sentence));
                }
            }
        }
        if !found.is_empty() {
            break;
        }
    }
    found.truncate(WRITES_MAX);
    found
}

/// Such as `sessions[c1]`. `None` unless the row has performed this read, with known keys.
fn place(outline: &CallOutline, row: usize, read: &Read) -> Option<String> {
    let values = &outline.rows[row].values;
    if read.part.is_some_and(|part| !values.iter().any(|value| encloses(part, value.site.span))) {
        return None;
    }
    let mut place = String::new();
    for segment in &read.path {
        match *segment {
            Segment::Field(name) if place.is_empty() => place += name,
            Segment::Field(name) => place += &format!(".{name}"),
            Segment::Key(span) => {
                // An earlier row may have borrowed the element.
                let mut known = values
                    .iter()
                    .chain(outline.earlier(row).flat_map(|earlier| &outline.rows[earlier].values));
                let key = known.find(|value| value.site.kind == SiteKind::Key && value.site.span == span)?;
                place += &format!("[{}]", key.text);
            }
        }
    }
    Some(place)
}

/// A time by which the step `at` had ended.
fn end_of(steps: &Steps<'_>, at: Position) -> Duration {
    steps.iter().find(|(next, _)| *next > at).map_or(Duration::MAX, |(_, next)| next.at)
}

/// The last update of a place up to the time `until`, apart from those of the step `at` and its successors, with its writes to that place.
fn last_write<'a>(
    trace: &'a Trace,
    place: &str,
    at: Position,
    until: Duration,
) -> Option<(&'a Update, &'a [Write])> {
    let execution = &trace.execution;
    let reader = step(trace, at);
    let node = execution.threads[execution.activation(Some(at.activation))?.thread].node;
    let is_rafts = execution.is_rafts(&execution.statements[reader.statement].line);
    for update in trace.updates.iter().rev().filter(|update| update.node == node && update.at <= until) {
        if is_rafts && !trace.has_no_gap(update.at, until) {
            return None;
        }
        if update.activation == Some(at.activation) && step_of_update(trace, update) >= Some(at) {
            continue;
        }
        for writes in update.by_field().filter(|writes| writes[0].field.is_rafts() == is_rafts) {
            let Some(rest) = place.strip_prefix(&writes[0].field.name) else { continue };
            let key = rest.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
            if rest.is_empty() {
                return (!update.is_initial).then_some((update, writes));
            }
            // The log's keys are its indexes, whereas the code uses positions.
            let is_read =
                |write: &&Write| key.is_some() && write.key.as_deref() == key && write.entry_id().is_none();
            if let Some(write) = writes.iter().find(is_read) {
                return (!update.is_initial).then_some((update, std::slice::from_ref(write)));
            }
            if key.is_some() && writes[0].key.is_none() {
                return None;
            }
        }
    }
    None
}

/// `None` unless the statement that made the update is known.
fn sentence(trace: &Trace, update: &Update, writes: &[Write]) -> Option<String> {
    let location = update.statements.last()?;
    let function = &function_at(&trace.execution.functions, location)?.name;
    let line = match update.statements[..] {
        [_] => format!(" (line {})", split(location)?.1),
        _ => String::new(),
    };
    let change = summarize(writes, VALUE_WIDTH);
    let input = for_input(trace, update.cause);
    Some(format!(
        "It read what {function}{line} had last changed, at {}{input}: {change}",
        seconds(update.at)
    ))
}
