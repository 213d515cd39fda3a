//! The results of `cargo lab watch`, and their text in a file or a pipe.

use labgrading::Test;

use super::changes;
use crate::run::grade::{Grade, Grades};
use crate::run::saved_grades::Changes;
use crate::terminal::{BAD, DULL, GOOD, STRONG, painted};

/// The maximum number of changed tests to list.
const CHANGES_SHOWN: usize = 4;

/// The content of the screen after a change.
#[derive(Default)]
pub(crate) struct WatchScreen {
    /// Why the code cannot be run: usually the compiler's errors.
    pub(crate) error: String,
    /// Warnings about real clocks, threads and locks.
    pub(crate) warnings: Vec<String>,
    /// The grades so far; `None` if the code cannot be run.
    pub(crate) grades: Option<Grades>,
    /// The number of tests that have yet to run.
    pub(crate) left: usize,
    pub(crate) changes: Changes,
    /// The test to work on.
    pub(crate) chosen: Option<Test>,
    pub(crate) next: String,
}

pub(crate) fn watch_warnings(warnings: &[String]) -> String {
    warnings.iter().map(|warning| format!("{} {warning}\n", painted(DULL, "warning:"))).collect()
}

pub(crate) fn watched(watched: &WatchScreen) -> String {
    let heading = match &watched.grades {
        None => painted(BAD, "cannot be run"),
        Some(Grades(grades)) => {
            let passed = grades.iter().filter(|grade| grade.class().is_none()).count();
            let judged = grades.iter().filter(|grade| grade.is_judged()).count();
            let points: u32 = grades.iter().map(Grade::points).sum();
            let style = if passed == judged { GOOD } else { STRONG };
            let running =
                if watched.left > 0 { format!(", {} still to run", watched.left) } else { String::new() };
            painted(style, format!("{passed} of {judged} tests pass, {points} points{running}"))
        }
    };
    let warnings = watch_warnings(&watched.warnings);
    let above = format!("{heading}\n{warnings}{}", changes(&watched.changes, CHANGES_SHOWN, usize::MAX));
    let below = format!("{}Press q to quit. Saving a file reruns the tests.\n", watched.next);
    let report =
        watched.grades.as_ref().and_then(|grades| grades.reportable(watched.chosen.as_ref())?.failure());
    let report = report.map(|failure| failure.report.as_str());
    let body = String::from_iter(report.unwrap_or(&watched.error).lines().flat_map(|line| [line, "\n"]));
    format!("{above}\n{body}\n{below}")
}
