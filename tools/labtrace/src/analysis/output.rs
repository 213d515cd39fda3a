//! The last lines that the student's code has printed or logged.

use std::time::Duration;

use crate::report::{Row, Section, SectionKind};
use crate::trace::Trace;

const LINES_MAX: usize = 3;

pub(super) fn output(trace: &Trace, at: Duration) -> Section {
    let is_output = |&index: &usize| {
        trace.sources.get(index).is_some_and(|source| source.is_output) && trace.events[index].at <= at
    };
    let lines = Vec::from_iter((0..trace.events.len()).filter(is_output));
    let omitted = lines.len().saturating_sub(LINES_MAX);
    let title = match omitted {
        0 => "of your code".into(),
        _ => {
            format!("of your code: the last {LINES_MAX} of {} lines; `cargo lab trace` has all", lines.len())
        }
    };
    let rows =
        lines[omitted..].iter().map(|&index| Row::Event { index: Some(index), line: trace.line(index) });
    Section::new(SectionKind::Output, title, rows.collect())
}
