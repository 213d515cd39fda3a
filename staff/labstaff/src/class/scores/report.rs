//! The report on one submission: its points, and notes for the instructor.

use lab::commands::submit::File;
use lab::lint;
use lab::run::grade::{Grade, Grades, NotJudged};
use lab::students::SourceFile;
use labgrading::{Catalog, Class, Policy, Test};
use serde::{Deserialize, Serialize};

use super::corrections::{Adjustment, Corrections};
use crate::class::decisions::late_days::HandedIn;
use crate::class::intake::files::{Moved, NOT_GRADED};
use crate::class::intake::submission::Submission;
use crate::class::verdicts::build_doubt::BuildDoubt;
use crate::class::verdicts::note::{fault_in, note};
use crate::class::verdicts::outcome::{Status, SubmissionOutcome};
use crate::class::verdicts::partial_credit::Share;
use crate::stderr::shortened;

/// The summary's entry for one submission.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Report {
    pub(crate) name: String,
    pub(crate) status: Status,
    pub(crate) note: String,
    /// The grade, from which every screen and export derives. `None` if it was skipped, or if the kit failed.
    pub(crate) points: Option<u32>,
    /// The percentage of points deducted, and the reason.
    #[serde(default)]
    pub(crate) percent_off: u32,
    #[serde(default)]
    taken_off: String,
    /// The parts of `percent_off`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    penalties: Vec<Penalty>,
    #[serde(default, skip_serializing_if = "Corrections::is_empty")]
    pub(crate) corrections: Corrections,
    /// The maximum points across all applicable tests.
    pub(crate) max_points: u32,
    /// The tests that do not apply, because the servers use their own message types.
    pub(crate) not_judged: NotJudged,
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
    /// The policy from which `points` were computed.
    pub(crate) policy: Option<Policy>,
    pub(crate) look_at: Vec<Line>,
    pub(crate) stages: Vec<Score>,
    pub(crate) tests: Vec<Score>,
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

/// The points for a stage or test.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Score {
    pub(crate) id: String,
    pub(crate) points: Option<u32>,
    pub(crate) max_points: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) class: Option<Class>,
    /// `None` if the test was not built.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) passed: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failed_seed: Option<u64>,
    /// For a failed test with partial credit: how many seeds passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) share: Option<Share>,
}

/// A deduction, as a percentage of the points earned.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Penalty {
    pub(crate) reason: String,
    pub(crate) percent: u32,
}

/// The whole points that a penalty takes from those `earned`.
pub(crate) fn penalty(earned: u32, percent: u32) -> u32 {
    earned * percent / 100
}

/// The stage in a test's ID: `2a` for `2a::vote_table`.
pub(crate) fn stage_of(test: &str) -> &str {
    test.split("::").next().unwrap_or_default()
}

impl Score {
    pub(crate) fn stage(&self) -> &str {
        stage_of(&self.id)
    }

    pub(crate) fn is_judged(&self) -> bool {
        self.class != Some(Class::NotJudged)
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.passed == Some(true)
    }

    pub(crate) fn lost(&self) -> u32 {
        self.points.map_or(0, |points| self.max_points.saturating_sub(points))
    }
}

impl Left {
    /// The file name, plus the reason if it is not obvious.
    pub(crate) fn describe(&self) -> String {
        if self.why == NOT_GRADED { self.path.clone() } else { format!("{} ({})", self.path, self.why) }
    }
}

impl Report {
    /// Summarizes the outcome of the submission called `name`.
    pub(crate) fn of(
        catalog: &Catalog,
        tests: &[&Test],
        name: &str,
        submission: &Submission,
        outcome: &SubmissionOutcome,
    ) -> Report {
        let status = match outcome {
            SubmissionOutcome::Graded { grades, .. } if fault_in(grades).is_none() => Status::Graded,
            SubmissionOutcome::Graded { .. } | SubmissionOutcome::KitTrouble(_) => Status::KitTrouble,
            SubmissionOutcome::Refused(refused) => refused.status,
            SubmissionOutcome::NothingToGrade if submission.doubt.is_some() => Status::Skipped,
            SubmissionOutcome::NothingToGrade => Status::NothingToGrade,
        };
        let (grades, shares, source) = match outcome {
            SubmissionOutcome::Graded { grades, shares, source, .. } => {
                (Some(grades), Some(shares), Some(source.clone()))
            }
            _ => (None, None, None),
        };
        let score = |test: &&Test| {
            let grade = grades.and_then(|grades| grades.0.iter().find(|grade| grade.test.id == test.id));
            let class = grade.and_then(Grade::class);
            let points = match status {
                Status::Skipped | Status::KitTrouble => None,
                _ => Some(grade.map_or(0, Grade::points)),
            };
            Score {
                id: test.id.clone(),
                points,
                max_points: grade.map_or(test.points, Grade::max_points),
                class,
                passed: grade.map(|_| class.is_none()),
                failed_seed: grade.and_then(Grade::failed_seed),
                share: class.and(shares).and_then(|shares| shares.get(&test.id)).copied(),
            }
        };
        let tests: Vec<Score> = tests.iter().map(score).collect();
        let stages = catalog.stages.iter().filter_map(|stage| sum(&stage.id, &tests)).collect();
        let mut report = Report {
            name: name.chars().map(|letter| if letter.is_control() { '?' } else { letter }).collect(),
            status,
            note: note(submission, outcome),
            points: tests.iter().map(|test| test.points).sum(),
            percent_off: 0,
            taken_off: String::new(),
            penalties: Vec::new(),
            corrections: Corrections::default(),
            max_points: tests.iter().map(|test| test.max_points).sum(),
            not_judged: grades.map(Grades::not_judged).unwrap_or_default(),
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
            policy: Some(catalog.policy),
            look_at: lines_to_look_at(submission),
            stages,
            tests,
        };
        report.annotate(submission);
        report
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

    /// Deducts points for late days and extra attempts, replacing any earlier deduction.
    pub(crate) fn deduct(&mut self, policy: &Policy, handed_in: HandedIn) {
        let HandedIn { days_late, attempts } = handed_in;
        // Only a regrade changes how tests give credit.
        self.policy = Some(Policy { credit: self.policy.unwrap_or(*policy).credit, ..*policy });
        self.percent_off = policy.percent_off(days_late, attempts);
        self.update_grade();
        let for_lateness = policy.percent_off(days_late, 0);
        self.penalties = vec![
            Penalty {
                reason: format!("Late days ({days_late}, with {} free)", policy.free_late_days),
                percent: for_lateness,
            },
            Penalty {
                reason: format!("Attempts ({attempts}, with {} free)", policy.free_attempts),
                percent: self.percent_off - for_lateness,
            },
        ];
        self.penalties.retain(|penalty| penalty.percent > 0);
        self.taken_off = match self.percent_off {
            0 => String::new(),
            percent if attempts == 0 => format!("{percent} % off (days late: {days_late})"),
            percent => format!("{percent} % off (days late: {days_late}, attempts: {attempts})"),
        };
    }

    /// Replaces the adjustments.
    pub(crate) fn adjust(&mut self, adjustments: Vec<Adjustment>) {
        self.corrections.adjustments = if self.has_score() { adjustments } else { Vec::new() };
        self.update_grade();
    }

    fn update_grade(&mut self) {
        self.points = self.adjusted().map(|points| points.clamp(0, self.max_points.into()) as u32);
    }

    /// The points after penalties and adjustments.
    fn adjusted(&self) -> Option<i64> {
        let adjustments = self.corrections.adjustments.iter().map(|adjustment| i64::from(adjustment.points));
        self.earned()
            .map(|points| i64::from(points - penalty(points, self.percent_off)) + adjustments.sum::<i64>())
    }

    /// How far the adjustments lead above the maximum or, if negative, below zero.
    pub(crate) fn excess(&self) -> i64 {
        self.adjusted().map_or(0, |points| points - points.clamp(0, self.max_points.into()))
    }

    /// False if exports give it no score.
    pub(crate) fn has_score(&self) -> bool {
        self.points.is_some() && self.status != Status::NothingToGrade
    }

    pub(crate) fn test(&self, id: &str) -> Option<&Score> {
        self.tests.iter().find(|test| test.id == id)
    }

    /// The points before penalties.
    pub(crate) fn earned(&self) -> Option<u32> {
        self.tests.iter().map(|test| test.points).sum()
    }

    /// The penalties. Earlier releases recorded only their sum.
    pub(crate) fn penalties(&self) -> Vec<Penalty> {
        match self.penalties[..] {
            [] if self.percent_off > 0 => {
                vec![Penalty { reason: "Late days and attempts".into(), percent: self.percent_off }]
            }
            _ => self.penalties.clone(),
        }
    }

    /// The points of all tests, including those that do not apply to the submission.
    pub(crate) fn full_points(&self) -> u32 {
        self.max_points + self.not_judged.points
    }

    /// The status and the note.
    pub(crate) fn describe(&self) -> String {
        format!("{}{}", self.status.describe(), self.remarks())
    }

    /// The score, as points out of the maximum.
    pub(crate) fn out_of(&self) -> String {
        out_of(self.points, self.max_points)
    }

    pub(crate) fn grade(&self) -> String {
        grade_text(self.status, self.points, self.max_points)
    }

    /// False if the kit or the machine failed, so the submission must be regraded.
    pub(crate) fn is_final(&self) -> bool {
        self.status != Status::KitTrouble
    }

    /// Describes the submission in one line.
    pub(crate) fn line(&self) -> String {
        let points = out_of(self.points, self.max_points);
        format!("{}: {points} points, {}{}", self.name, self.status.describe(), self.short_remarks())
    }

    /// The remarks for a row of the table. The reasons for skipping are too long, and follow below it.
    pub(crate) fn short_remarks(&self) -> String {
        if self.status == Status::Skipped { String::new() } else { self.remarks() }
    }

    /// The note and the ignored files, for display after the status.
    fn remarks(&self) -> String {
        let corrections = self.corrections.describe();
        let failures = self.tests.iter().filter_map(|test| Some((&*test.id, test.class?)));
        let note = self.corrections.shown_note(&self.note, failures);
        let notes: Vec<&str> =
            [&*note, &*self.taken_off, &corrections].into_iter().filter(|note| !note.is_empty()).collect();
        let mut remarks = if notes.is_empty() { String::new() } else { format!(": {}", notes.join("; ")) };
        if let Some(said) = self.not_judged.describe() {
            remarks.push_str(&format!("; {said}"));
        }
        if !self.look_at.is_empty() {
            let lines: Vec<String> = self
                .look_at
                .iter()
                .map(|look| format!("{}:{} ({})", look.path, look.line, look.what))
                .collect();
            remarks.push_str(&format!("; look at {}", shortened(&lines)));
        }
        let moved: Vec<String> = self.moved.iter().filter_map(Moved::remark).collect();
        if !moved.is_empty() {
            remarks.push_str(&format!("; used {}", shortened(&moved)));
        }
        if !self.ignored.is_empty() {
            let names: Vec<String> = self.ignored.iter().map(Left::describe).collect();
            remarks.push_str(&format!("; ignored {}", shortened(&names)));
        }
        remarks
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

/// Sums the points for a stage; `None` if none of its tests were requested.
fn sum(stage: &str, tests: &[Score]) -> Option<Score> {
    let of_stage = || tests.iter().filter(|test| test.stage() == stage);
    of_stage().next()?;
    Some(Score {
        id: stage.into(),
        points: of_stage().map(|test| test.points).sum(),
        max_points: of_stage().map(|test| test.max_points).sum(),
        ..Score::default()
    })
}

/// Converts a grade to a scale that ends at `maximum`, rounded to two decimals.
pub(crate) fn scale(points: u32, max_points: u32, maximum: f64) -> f64 {
    (f64::from(points) / f64::from(max_points) * maximum * 100.0).round() / 100.0
}

/// A grade, for comparisons. Exports give no score to a submission with nothing to grade, which differs from 0.
pub(crate) fn grade_text(status: Status, points: Option<u32>, max_points: u32) -> String {
    match status {
        Status::NothingToGrade => status.describe().into(),
        _ => out_of(points, max_points),
    }
}

pub(crate) fn out_of(points: Option<u32>, max_points: u32) -> String {
    match points {
        Some(points) => format!("{points}/{max_points}"),
        None => format!("?/{max_points}"),
    }
}
