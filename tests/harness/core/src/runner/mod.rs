//! Runs a graded test once per seed. If a run fails, shrinks the failure and writes a report.

mod entry;
mod example;
mod grader;
mod kit_panics;
mod medians;
mod passing_run;
mod question;
mod report;
mod reruns;
mod run;
mod scenario;
mod shrink;
mod simulator_failure;
mod standalone;
mod unwritten;

pub use self::entry::{Entry, repeat_report};
pub use self::example::{record_example, run_benchmark};
pub use self::scenario::{Scenario, Servers, Style};
pub use self::standalone::{Finished, Standalone};
