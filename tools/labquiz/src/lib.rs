//! Small changes to a solution, for the quiz and for interview sheets.
//!
//! All changes are tried in one build. A report or the page needs the chosen one built alone, as plain text, so that
//! it shows only the student's code. The program of this package is the quiz; `labstaff` prints the sheets.
//!
//! ```text
//! changes     the changes that may become questions
//! diff        a change, with the code around it
//! solution    the code that the questions are about
//! scope       the stages that questions use
//! mutation/   the mutation engine
//! ```

mod changes;
mod diff;
pub mod mutation;
mod scope;
mod solution;

pub use self::changes::{Changes, Part, SmallChange, shuffled};
pub use self::diff::{DiffLine, Excerpt, LineKind};
pub use self::scope::stages;
pub use self::solution::Solution;
