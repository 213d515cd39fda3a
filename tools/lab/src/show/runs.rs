//! Runs without a grade: a replayed seed, and a student's own test.

use std::fmt::Write as _;

use super::{trace, warnings};
use crate::error::Error;
use crate::run::grade::Grade;
use crate::run::process::{SeedRun, TestRun};
use crate::terminal::{BAD, GOOD, fitted, painted, rendered};

/// The number of trailing trace events that a replay shows.
const EVENTS_SHOWN: usize = 30;

/// Formats the result of a student's own test, with its warnings.
pub(crate) fn own_test(grade: &Grade, width: usize) -> String {
    let id = &grade.test.id;
    let mut text = match (grade.failure(), grade.last_seeds()) {
        (Some(_), _) => format!("{}  {id}\n", painted(BAD, "FAIL")),
        (None, Some(seeds)) if !grade.run.seeds.is_empty() => {
            format!("{}    {id}  {seeds}\n", painted(GOOD, "ok"))
        }
        (None, _) => format!("{}    {id}\n", painted(GOOD, "ok")),
    };
    for warning in grade.warnings() {
        text += &fitted(&format!("      warning, on seed {}: {}", warning.seed, warning.seen), width);
    }
    text
}

/// Formats a replayed seed for a terminal of this width.
///
/// # Errors
///
/// If its trace cannot be read.
pub(crate) fn replay(run: &TestRun, width: usize) -> Result<String, Error> {
    let whole = run.opened_trace()?;
    // On Linux, the trace already includes the code's output.
    let printed = if cfg!(target_os = "linux") && whole.is_some() { &[][..] } else { &run.printed };
    let mut text: String = printed.iter().map(|line| format!("{line}\n")).collect();
    if let Some(whole) = whole {
        let rows = Vec::from_iter(trace::events(&whole));
        let skipped = rows.len().saturating_sub(EVENTS_SHOWN);
        if skipped > 0 {
            text.push_str(&format!("... {skipped} earlier events; `cargo lab trace` shows them all\n"));
        }
        text.push_str(&trace::table(&whole, &rows[skipped..], width));
    }
    if let Some(SeedRun { seed, trace_hash, virtual_ms, measures, .. }) = run.seeds.last() {
        let time = *virtual_ms as f64 / 1000.0;
        text.push_str(&format!("\n{}  seed {seed}  {time:.3} virtual s  trace {trace_hash}\n", run.id));
        for (name, value) in measures {
            writeln!(text, "  {name} = {value:.3}").expect("writing to a String cannot fail");
        }
    }
    text.push_str(&warnings::of_replay(run, width));
    match run.report() {
        None => text.push_str(&format!("{}\n", painted(GOOD, "passed"))),
        Some(report) => text.push_str(&rendered(&report, width)),
    }
    Ok(text)
}
