//! What grading records about a submission, besides the verdicts of its tests.

use lab::commands::submit::File;
use lab::lint;
use lab::students::SourceFile;
use labgrading::bytes_hash;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::build_doubt::BuildDoubt;
use super::note::{fault_in, note};
use super::outcome::{Status, SubmissionOutcome};
use crate::class::intake::files::{Moved, NOT_GRADED};
use crate::class::intake::submission::Submission;

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Facts {
    pub(crate) name: String,
    pub(crate) status: Status,
    pub(crate) note: String,
    /// The hash of everything that was built.
    source: Option<String>,
    #[serde(flatten)]
    pub(crate) protection: Protection,
    /// A hash of everything that determines the result. Regrading is unnecessary as long as it is unchanged.
    pub(crate) graded_as: String,
    /// A hash of the submission and the tests; see `Assignment::hash`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) input: String,
    pub(crate) files: Vec<File>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) moved: Vec<Moved>,
    pub(crate) ignored: Vec<Left>,
    /// The ignored files that are other versions of a graded module.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_versions: Vec<String>,
    /// The branches of its Git repository that were not checked out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_branches: Vec<String>,
    /// The ignored files that are changed versions of the kit's own files in a lab's crate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) changed_kit_files: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) build_doubts: Vec<BuildDoubt>,
    /// The version of the student's compiler, if the submission records it.
    pub(crate) students_compiler: Option<String>,
    #[serde(flatten)]
    pub(crate) provenance: Provenance,
    pub(crate) look_at: Vec<Line>,
}

/// What a submission was graded with. Results of earlier releases lack it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Provenance {
    /// The kit's commit, if it is in a Git repository.
    pub(crate) commit: Option<String>,
    /// The version of the grader's compiler.
    pub(crate) compiler: Option<String>,
    /// A sentence that says whose earlier labs the tests ran on, if they need any.
    pub(crate) ran_on: Option<String>,
}

/// The protection that a submission ran under.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Protection {
    /// False if its code had the same access to the machine as any other program.
    pub(crate) sandboxed: bool,
    /// False if its code could read the harness's memory and thus forge its verdict.
    pub(crate) proven: bool,
    /// True if it was confined only by Landlock and seccomp, without bubblewrap.
    #[serde(default)]
    pub(crate) only_walls: bool,
}

/// A file that was not graded.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Left {
    pub(crate) path: String,
    pub(crate) why: String,
}

/// A line flagged for instructor review.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Line {
    pub(crate) path: String,
    pub(crate) line: usize,
    pub(crate) what: String,
}

impl Left {
    /// The file name, plus the reason if it is not obvious.
    pub(crate) fn describe(&self) -> String {
        if self.why == NOT_GRADED { self.path.clone() } else { format!("{} ({})", self.path, self.why) }
    }
}

impl Facts {
    pub(super) fn of(name: &str, submission: &Submission, outcome: &SubmissionOutcome) -> Facts {
        let status = match outcome {
            _ if outcome.extends_foreign_type() => Status::Skipped,
            SubmissionOutcome::Graded { grades, .. } if fault_in(grades).is_none() => Status::Graded,
            SubmissionOutcome::Graded { .. } | SubmissionOutcome::KitTrouble(_) => Status::KitTrouble,
            SubmissionOutcome::Refused(refused) => refused.status,
            SubmissionOutcome::NothingToGrade if submission.doubt.is_some() => Status::Skipped,
            SubmissionOutcome::NothingToGrade => Status::NothingToGrade,
        };
        let source = match outcome {
            SubmissionOutcome::Graded { source, .. } => Some(source.clone()),
            _ => None,
        };
        let mut facts = Facts {
            name: name.chars().map(|letter| if letter.is_control() { '?' } else { letter }).collect(),
            status,
            note: note(submission, outcome),
            source,
            protection: Protection::default(),
            graded_as: String::new(),
            input: String::new(),
            files: submission.files.iter().map(|file| File::of(&file.path, &file.content)).collect(),
            moved: Vec::new(),
            ignored: Vec::new(),
            other_versions: Vec::new(),
            other_branches: Vec::new(),
            changed_kit_files: Vec::new(),
            build_doubts: Vec::new(),
            students_compiler: None,
            provenance: Provenance::default(),
            look_at: lines_to_look_at(submission),
        };
        facts.annotate(submission);
        facts
    }

    /// A hash of the graded files alone, which stays the same when the kit changes.
    pub(crate) fn files_hash(&self) -> String {
        let files: Vec<_> = self.files.iter().map(|file| (&file.path, &file.hash)).collect();
        bytes_hash(json!(files).to_string().as_bytes())
    }

    /// Records the facts about a submission that can change without affecting its grade.
    pub(crate) fn annotate(&mut self, submission: &Submission) {
        self.moved = submission.files.iter().filter_map(Moved::of).collect();
        self.other_versions.clone_from(&submission.other_versions);
        self.other_branches.clone_from(&submission.other_branches);
        self.changed_kit_files.clone_from(&submission.changed_kit_files);
        self.students_compiler.clone_from(&submission.compiler);
        let ignored = submission.ignored.iter();
        self.ignored = ignored.map(|file| Left { path: file.path.clone(), why: file.why.into() }).collect();
    }
}

/// The lines of a submission that reach outside the graded code. They do not affect its grade.
fn lines_to_look_at(submission: &Submission) -> Vec<Line> {
    let text = |content: &[u8]| String::from_utf8_lossy(content).into_owned();
    let files = submission.files.iter();
    let files: Vec<SourceFile> =
        files.map(|file| SourceFile { path: file.path.clone(), text: text(&file.content) }).collect();
    let line =
        |note: &lint::Finding| Line { path: note.path.clone(), line: note.line, what: note.problem().into() };
    lint::notes(&files).iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::super::outcome::Refused;
    use super::*;

    #[test]
    fn an_impl_that_an_earlier_kit_allowed_gives_no_score() {
        let status = |errors: &str| {
            let refused = Refused { status: Status::DoesNotCompile, errors: errors.into() };
            Facts::of("ann", &Submission::default(), &SubmissionOutcome::Refused(refused)).status
        };
        assert_eq!(status("hint: a fix\nerror[E0116]: cannot define inherent `impl`"), Status::Skipped);
        assert_eq!(status("error[E0117]: only traits defined in the current crate"), Status::Skipped);
        assert_eq!(status("error[E0308]: mismatched types\n9 | // error[E0116]"), Status::DoesNotCompile);
    }
}
