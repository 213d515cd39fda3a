//! Questions about a solution, with answers that were run.
//!
//! A question is one small change to the solution that passes the tests without faults, and fails a test with faults.
//! The program of this package asks a learner such questions, and `labstaff` prints them as interview sheets.
//!
//! All changes are tried in one build. The chosen one is then built alone, as plain text, so that its report and the debugger
//! show only the student's code.
//!
//! ```text
//! quiz        chooses the next question
//! suite       builds a lab with all its mutants, and classifies each one
//! question    a question, and the run that answers it
//! diff        the change, with the code around it
//! solution    the code that the questions are about
//! scope       the stages and tests that questions use
//! mutation/   the mutation engine
//! ```

mod diff;
pub mod mutation;
mod question;
mod quiz;
mod scope;
mod solution;
mod suite;

pub use self::diff::{DiffLine, LineKind};
pub use self::question::{ALTERNATIVES, PROMPT, Question};
pub use self::quiz::Quiz;
pub use self::scope::stages;
pub use self::solution::Solution;
