//! What a scenario may contain at each stage, and the settings at its top. `labscenario` reads its steps.
//!
//! No student's code is linked here, so a command can tell which labs a scenario needs before it builds any.

mod finding;
mod settings;
mod stages;
mod words;

pub use self::finding::{Finding, KnownRun};
pub use self::settings::{BYTES_MAX, GROUP_SIZE, GROUPS, ParseError, SHARDS, Settings};
pub use self::stages::{Feature, STAGES, StageRules, System};
pub use self::words::{Words, expected, within};
