//! Builds the rows that name a line of the student's code.

use crate::execution::function_at;
use crate::report::{Detail, Level, Row, Source};
use crate::trace::Trace;
use crate::variables::{Update, Write, summarize};

/// The width to which a value is abridged.
const VALUE_WIDTH: usize = 24;

pub(super) fn source(trace: &Trace, location: &str) -> Source {
    let function = function_at(&trace.execution.functions, location).map(|function| function.name.clone());
    Source { location: location.into(), function, ..Source::default() }
}

pub(super) fn located(trace: &Trace, level: Level, text: impl Into<String>, location: &str) -> Detail {
    Detail::new(level, text).at(source(trace, location))
}

/// The statements that may have made an update.
pub(super) fn source_of(trace: &Trace, update: &Update) -> Option<Source> {
    let line = update.line.as_deref()?;
    let others = update.statements.iter().filter(|other| ***other != *line);
    Some(Source {
        alternatives: others.map(|other| other.to_string()).collect(),
        is_borrow: update.statements.is_empty() && !update.is_initial,
        ..source(trace, line)
    })
}

/// A row for the writes to each of some `fields`. The last names the statements that may have made the update.
pub(super) fn changes(trace: &Trace, update: &Update, fields: &[&[Write]]) -> Vec<Row> {
    let row = |(number, writes): (usize, &&[Write])| Row::Change {
        text: summarize(writes, VALUE_WIDTH),
        source: source_of(trace, update).filter(|_| number == fields.len()),
    };
    (1..).zip(fields).map(row).collect()
}
