//! The instructors' commands of `cargo lab`. They extend the `lab` library with what needs the reference or submissions.
//!
//! `release` writes a student kit, and `class` grades a class. `commands` has the command line. It hands the commands that
//! maintain the kit to `labmaintain`, so that an instructor does not wait for those to compile.

mod chapters;
mod class;
mod commands;
mod folder;
mod release;
mod stderr;
mod zip;

/// For the kit's own programs. Any release may change these items.
#[doc(hidden)]
pub mod internal {
    pub use crate::chapters::{markdown, regions, translations};
    pub use crate::class::results_folder::plan::Shard;
    pub use crate::class::verdicts::hidden_tests::{released_catalog, released_text};
    pub use crate::class::verdicts::reference::as_students;
    pub use crate::commands::args::{Invocation, definition};
    pub use crate::commands::groups::STAFF_GROUPS;
    pub use crate::commands::runs::{RunCommand, Source};
    pub use crate::commands::which_run::Implementation;
    pub use crate::commands::{dispatch, main, sweep_results};
    pub use crate::folder::{BUGS, VARIANTS, entries, name_of};
    pub use crate::stderr::{folded, say};
}
