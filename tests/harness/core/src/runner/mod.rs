//! The ways to run a test: graded on its seeds, once by itself, or as an ungraded example.

mod entry;
mod example;
mod grade;
mod standalone;

pub use self::entry::{Entry, become_worker, call_test, repeat_report};
pub use self::example::{record_example, run_benchmark};
pub use self::standalone::{Finished, Standalone};
pub use crate::judge::scenario::{Scenario, Servers, Style};
