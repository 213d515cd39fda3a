//! Builds student kits.
//!
//! [`student_kit`] defines their contents, [`check`] and [`answers`] keep answers out of them, and [`write()`] writes one
//! to a new folder. Both `cargo lab release` and the `raftlab` program use this library.

pub mod answers;
mod output;
mod skeleton;
pub mod student_kit;
pub mod tasks;

use lab::Error;
use lab::students::is_students;

pub use self::output::{check_place, write};
pub use self::student_kit::Files;

/// The line on which a token begins. It is not in `student_kit`, because `raftlab`'s build script has no line numbers.
fn line_of(token: proc_macro2::Span) -> usize {
    token.start().line
}

/// The line that says that a kit has answers; empty if it has none.
pub fn note_on_answers(files: &Files) -> &'static str {
    match files.contains_key(lab::kit::answers::ARCHIVE) {
        true => "The kit includes the answers to all stages, for self-study: `cargo lab answer`.\n",
        false => "",
    }
}

/// Checks that the students' files are skeletons.
///
/// # Errors
///
/// If one of them may contain an answer.
pub fn check(files: &Files) -> Result<(), Error> {
    for (path, content) in files {
        if !is_students(path) {
            continue;
        }
        if let Some(function) = skeleton::first_written(path, &String::from_utf8_lossy(content)) {
            return Err(Error::Usage(format!(
                "{path} may contain answers, because `{function}` has no `todo!`\nRestore that file.\nnothing was written"
            )));
        }
    }
    Ok(())
}
