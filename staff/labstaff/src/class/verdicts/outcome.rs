//! The outcome of a submission: its grades, or the reason it was not graded.

use std::path::PathBuf;

use lab::run::grade::Grades;
use serde::{Deserialize, Serialize};

use super::partial_credit::Shares;

/// The outcome of a submission.
pub(crate) enum SubmissionOutcome {
    /// It was built and run.
    Graded {
        grades: Grades,
        /// The hash of the compiled source.
        source: String,
        /// The first lab that could not be built, if any. Earlier labs are still graded.
        not_built: Option<NotBuilt>,
        /// A kit file that changed during the run.
        changed: Option<PathBuf>,
        /// Empty unless tests give partial credit.
        shares: Shares,
    },
    /// It was not built.
    Refused(Refused),
    /// It contains no file that can be graded, or it is unclear which.
    NothingToGrade,
    /// The kit or the machine failed, not the submission.
    KitTrouble(String),
}

impl SubmissionOutcome {
    /// The compiler's errors, if a lab does not compile.
    pub(crate) fn compile_errors(&self) -> Option<&str> {
        match self {
            SubmissionOutcome::Refused(Refused { status: Status::DoesNotCompile, errors })
            | SubmissionOutcome::Graded { not_built: Some(NotBuilt { errors, .. }), .. } => Some(errors),
            _ => None,
        }
    }

    /// True if the code has an `impl` for another crate's type. The student's own, earlier kit may have allowed that.
    pub(crate) fn extends_foreign_type(&self) -> bool {
        let is_meant = |line: &str| line.starts_with("error[E0116]") || line.starts_with("error[E0117]");
        self.compile_errors().is_some_and(|errors| errors.lines().any(is_meant))
    }
}

/// A lab in a submission that failed to build.
pub(crate) struct NotBuilt {
    /// The lab ID.
    pub(crate) lab: String,
    /// The compiler's errors, or another explanation.
    pub(crate) errors: String,
}

/// The reason a submission was not built.
pub(crate) struct Refused {
    /// `DoesNotCompile` if the compiler rejected it or never finished; `NotAllowed` if it uses a forbidden feature.
    pub(crate) status: Status,
    /// The compiler's errors, or another explanation.
    pub(crate) errors: String,
}

/// The status of a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    Graded,
    DoesNotCompile,
    NotAllowed,
    NothingToGrade,
    /// It is unclear which files to grade, or they may need an earlier kit.
    Skipped,
    /// The kit or the machine has left tests without a verdict, and no decision settles them.
    KitTrouble,
    /// Likewise, because of the submission's own messages. Only scoring gives this status.
    Unchecked,
}

impl Status {
    /// False if exports give the submission no score.
    pub(crate) fn has_score(self) -> bool {
        matches!(self, Status::Graded | Status::DoesNotCompile | Status::NotAllowed)
    }

    /// True if the submission gets a score once the staff decide what its tests without a verdict earn.
    pub(crate) fn awaits_decision(self) -> bool {
        matches!(self, Status::KitTrouble | Status::Unchecked)
    }

    pub(crate) fn describe(self) -> &'static str {
        match self {
            Status::Graded => "graded",
            Status::DoesNotCompile => "does not compile",
            Status::NotAllowed => "not allowed",
            Status::NothingToGrade => "nothing to grade",
            Status::Skipped => "skipped",
            Status::KitTrouble => "kit error",
            Status::Unchecked => "not checked",
        }
    }
}
