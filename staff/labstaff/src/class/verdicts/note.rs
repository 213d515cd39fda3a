//! The note that summarizes a submission's outcome in a few words.

use lab::run::grade::{Grade, Grades};
use labgrading::{Class, Unwritten};

use super::outcome::{NotBuilt, SubmissionOutcome};
use crate::class::intake::submission::Submission;

/// The test that failed because of a fault in the kit, if any.
pub(crate) fn fault_in(grades: &Grades) -> Option<&Grade> {
    grades.0.iter().find(|grade| grade.class() == Some(Class::KitFault))
}

/// True if a test reached an unimplemented Raft function.
fn has_unwritten_raft(grades: &Grades) -> bool {
    let failures =
        grades.0.iter().filter_map(Grade::failure).filter(|failure| failure.class == Class::NotStarted);
    failures
        .filter_map(|failure| Unwritten::parse(&failure.summary))
        .any(|todo| todo.place.starts_with("labraft"))
}

/// A short note on the outcome.
pub(crate) fn note(submission: &Submission, outcome: &SubmissionOutcome) -> String {
    match outcome {
        _ if outcome.extends_foreign_type() => {
            "an `impl` for one of the kit's types does not compile, though earlier kits allowed it; replace it with \
             functions, and grade again"
                .into()
        }
        SubmissionOutcome::Graded { grades, not_built, changed, .. } => {
            let mut note = match fault_in(grades) {
                Some(grade) if !grade.has_verdict() => {
                    format!("{} has no verdict, because its process died at random", grade.test.id)
                }
                Some(grade) => format!("{} failed because of a fault in the kit itself", grade.test.id),
                None if submission.lacks_raft() && has_unwritten_raft(grades) => {
                    "no raft.rs was handed in; --raft reference grades the service alone".into()
                }
                None => match not_built {
                    Some(NotBuilt { lab, errors }) => {
                        format!("lab {lab} was not built: {}", first_error(errors))
                    }
                    None => count_failures(grades.0.iter().filter_map(Grade::class).collect()),
                },
            };
            if let Some(file) = changed {
                let file = file.file_name().unwrap_or_default().to_string_lossy();
                let separator = if note.is_empty() { "" } else { "; " };
                note.push_str(&format!("{separator}the kit's {file} changed during the run"));
            }
            note
        }
        SubmissionOutcome::Refused(refused) => first_error(&refused.errors),
        SubmissionOutcome::NothingToGrade => {
            submission.doubt.as_ref().map(|doubt| format!("{doubt}, and grade again")).unwrap_or_default()
        }
        SubmissionOutcome::KitTrouble(text) => text.lines().next().unwrap_or_default().into(),
    }
}

/// The number of failed tests in each failure class.
pub(crate) fn count_failures(mut classes: Vec<Class>) -> String {
    classes.retain(|&class| class != Class::NotJudged);
    classes.sort();
    let of_class = |some: &[Class]| format!("{} {}", some.len(), some[0]);
    classes.chunk_by(|a, b| a == b).map(of_class).collect::<Vec<_>>().join(", ")
}

/// The first error in a compiler's output, with its location.
fn first_error(errors: &str) -> String {
    let mut lines = errors.lines().skip_while(|line| !line.starts_with("error"));
    let Some(what) = lines.next() else {
        // The code was rejected before the compiler saw it.
        return errors.lines().next().unwrap_or("the compiler gave no reason").trim().into();
    };
    match lines.find_map(|line| line.trim_start().strip_prefix("--> ")) {
        Some(place) => format!("{what} ({place})"),
        None => what.into(),
    }
}
