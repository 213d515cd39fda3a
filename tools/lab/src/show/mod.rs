//! What `cargo lab` prints: grades, progress, replays and traces.
//!
//! Each screen is rendered as text for a terminal of a given width, and printed by the caller.

pub(crate) mod answers;
mod compiler_errors;
pub(crate) mod dashboard;
mod fields;
mod grades;
mod json;
pub(crate) mod libtest;
mod paths;
mod runs;
mod stages;
mod trace;
mod warnings;
mod watch;
pub mod xml;

#[cfg(test)]
mod tests;

pub(crate) use self::fields::fields;
pub(crate) use self::grades::grade_line;
pub use self::grades::telling;
pub(crate) use self::grades::{
    Reports, Verdicts, changes, early_failure, reported, results, results_after_verdicts,
};
pub use self::json::tests_json;
pub(crate) use self::json::{unbuilt as json_of_unbuilt, whole as json};
pub(crate) use self::paths::paths;
pub(crate) use self::runs::{own_test, replay};
pub(crate) use self::stages::status;
pub(crate) use self::trace::{Filter, trace};
pub(crate) use self::watch::{LongRun, WatchBody, WatchScreen, watch_warnings, watched};
