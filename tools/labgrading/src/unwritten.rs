//! The summary of a [`Class::NotStarted`](crate::Class::NotStarted) failure.
//!
//! Verdicts and saved grades store it as one string. The wording is therefore a stored format,
//! which only this file knows.

use std::fmt::{self, Display};

const PREFIX: &str = "write this next, in ";

/// Code that a test needs, but that the student has not written yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unwritten<'a> {
    /// The file, with the line and column if they are known.
    pub place: &'a str,
    /// The message of the `todo!`, such as `2A: count the votes`.
    pub task: &'a str,
}

impl<'a> Unwritten<'a> {
    /// The task of a `todo!()` without a message, as labrpc words it.
    pub const NO_MESSAGE: &'static str = "the missing code";

    /// The `task` that remains to be done at `place`.
    pub fn new(place: &'a str, task: &'a str) -> Unwritten<'a> {
        Unwritten { place, task }
    }

    /// The inverse of `to_string`; `None` for the summary of any other failure.
    pub fn parse(summary: &'a str) -> Option<Unwritten<'a>> {
        let (place, task) = summary.strip_prefix(PREFIX)?.split_once(": ")?;
        Some(Unwritten { place, task })
    }

    /// True if the task is labelled with this stage ID.
    pub fn is_of(&self, stage: &str) -> bool {
        self.task.split_once(':').is_some_and(|(label, _)| label.eq_ignore_ascii_case(stage))
    }
}

impl Display for Unwritten<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}: {}", self.place, self.task)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_round_trips_and_only_its_label_names_a_stage() {
        let unwritten = Unwritten::new("raft.rs:7:9", "2B: as before: 2A: votes");
        assert_eq!(Unwritten::parse(&unwritten.to_string()), Some(unwritten));
        assert!(unwritten.is_of("2b") && !unwritten.is_of("2a"));
        assert_eq!(Unwritten::parse("S0 panicked: 2B: votes"), None);
    }
}
