//! Finds the results that may be lower than the student's work deserves. It never changes points.

use std::path::Path;

use labgrading::Class;
use laboutput::{quoted, quoted_word};

use super::report::{Report, count_tests};
use crate::class::intake::branches;
use crate::class::results_folder::plan::{EVERYTHING, Plan};
use crate::class::verdicts::build_doubt::{BuildDoubt, newer};
use crate::class::verdicts::hidden_seeds::KEPT;
use crate::class::verdicts::outcome::Status;
use crate::stderr::{folded, near, shortened};

/// A review names at most this many tests without a verdict.
const TESTS_NAMED: usize = 20;

/// One paragraph for each reason to review the submission `name`, with the command that regrades it.
pub(crate) fn notes(plan: &Plan, out: &Path, name: &str, report: &Report) -> Vec<String> {
    let regrade = Regrade { plan, out: near(out), name };
    let mut notes = Vec::new();
    let mut add = |text: String, command: String| {
        notes.push(format!(
            "{}\n{command}",
            folded(&format!("review: {} ({}): {text}", report.facts.name, report.out_of()))
        ));
    };
    if report.facts.status == Status::Skipped {
        add(format!("skipped: {}:", report.facts.note), regrade.in_place("cargo"));
    } else if report.facts.status.awaits_decision() {
        add(without_verdict(plan, name, report), regrade.settlement(report.facts.status));
    } else if !report.facts.other_versions.is_empty()
        && report.tests.iter().any(|test| test.points < Some(test.max_points))
    {
        let others = shortened(&report.facts.other_versions);
        add(
            format!(
                "another version of a graded module was ignored: {others}. If that is the work, put it in place of the graded file, and run:"
            ),
            regrade.in_place("cargo"),
        );
    }
    let is_unstarted = report.facts.status == Status::NothingToGrade
        || report.tests.iter().any(|test| test.class == Some(Class::NotStarted));
    if is_unstarted && !report.facts.other_branches.is_empty() {
        let branches = match &report.facts.other_branches[..] {
            [only] if only == branches::UNKNOWN => {
                "and the branches of its Git repository could not be checked".into()
            }
            names => format!("but its Git repository has other branches: {}", shortened(names)),
        };
        add(
            format!(
                "work is not started, {branches}. If the work is on one of \
                 them, replace the submission with the files of that branch, and run:"
            ),
            regrade.in_place("cargo"),
        );
    }
    for doubt in &report.facts.build_doubts {
        match doubt {
            BuildDoubt::MissingModule => add(
                "a module is missing. If its file has another name or folder in the submission, correct that, and run:".into(),
                regrade.in_place("cargo"),
            ),
            BuildDoubt::ChangedKitFile => add(
                format!(
                    "it does not compile, and may need its changes to the kit's own files, which are ignored: {}. To \
                     accept them, move them into the student's module, and run:",
                    shortened(&report.facts.changed_kit_files)
                ),
                regrade.in_place("cargo"),
            ),
            BuildDoubt::Reference => add(
                "it does not compile on the reference, and may use additions to the student's earlier labs. To grade it \
                 on those, in a separate folder, run:".into(),
                regrade.on_own_labs(report),
            ),
            BuildDoubt::NewerCompiler => {
                let used = report.facts.provenance.compiler.as_deref();
                let toolchain = newer(report.facts.students_compiler.as_deref(), used).unwrap_or_else(|| "stable".into());
                add(
                    format!(
                        "it does not compile with Rust {}, and may need a newer compiler. Run `rustup install {toolchain}`, and then:",
                        used.unwrap_or("here")
                    ),
                    regrade.in_place(&format!("cargo +{toolchain}")),
                );
            }
        }
    }
    notes
}

/// A line for each grade that is out of fewer points than the rest of the class has.
pub(crate) fn scaled(reports: &[Report]) -> Vec<String> {
    let mut lines = Vec::new();
    for report in reports.iter().filter(|report| report.is_scaled()) {
        lines.push(folded(&format!(
            "scaled: {} has {}, which exports scale to {} points: {}",
            report.facts.name,
            report.out_of(),
            report.full_points(),
            report.describe_excluded().unwrap_or_default()
        )));
    }
    lines
}

/// Names the tests that keep a submission from having a score, and says why.
fn without_verdict(plan: &Plan, name: &str, report: &Report) -> String {
    let tests = report.undecided();
    let ids: Vec<&str> = tests.iter().take(TESTS_NAMED).map(|test| test.id.as_str()).collect();
    let mut named = ids.join(", ");
    if tests.len() > ids.len() {
        named += &format!(" and {} more", tests.len() - ids.len());
    }
    let cause = match tests.iter().filter(|test| test.is_unchecked()).count() {
        0 => "the kit or the machine failed",
        unchecked if unchecked == tests.len() => "its servers use their own messages",
        _ => "its servers use their own messages, and the kit or the machine failed too",
    };
    let mut text =
        format!("no score, because {cause}. No verdict for {}: {named}.", count_tests(tests.len()));
    let others = report.tests.iter().filter(|test| test.points.is_some());
    let maximum: u32 = others.clone().map(|test| test.max_points).sum();
    if maximum > 0 {
        let earned: u32 = others.filter_map(|test| test.points).sum();
        text += &format!(" The other tests give {earned} of {maximum} points, before any penalty.");
    }
    if plan.decisions.settlements.has(name) {
        text += " Your earlier decision was for other files or other tests.";
    }
    text + &format!(" Read {name}.txt, and decide what the tests without a verdict earn:")
}

/// The commands that regrade one submission, on the seeds of its class.
struct Regrade<'a> {
    plan: &'a Plan,
    out: &'a Path,
    name: &'a str,
}

impl Regrade<'_> {
    fn in_place(&self, cargo: &str) -> String {
        let asked = &self.plan.asked;
        self.command(
            cargo,
            asked.strip_prefix(EVERYTHING).unwrap_or(asked),
            self.out,
            self.plan.secret.as_deref(),
        )
    }

    fn settlement(&self, status: Status) -> String {
        let choice = quoted_word(&format!("{}=CHOICE", self.name));
        let other_way = match status {
            Status::KitTrouble => {
                format!("If the machine was the cause, grade it again instead:\n{}", self.in_place("cargo"))
            }
            _ => "To exclude such tests for everyone, put own_messages = \"welcome\" into the\n  \
                  catalogue's policy, and pass --update-policy instead."
                .into(),
        };
        format!(
            "    cargo lab collect {} --settle={choice}\n  \
             CHOICE is zero, full, or excluded, which scales the score of the others.\n  {other_way}",
            quoted(self.out)
        )
    }

    /// Results with other options cannot share a folder.
    fn on_own_labs(&self, report: &Report) -> String {
        let stages = Vec::from_iter(report.stages.iter().map(|stage| stage.id.as_str())).join(" ");
        let asked = self.plan.asked.replacen(EVERYTHING, &stages, 1);
        let mut asked = lablauncher::code::students_codes()
            .iter()
            .fold(asked, |asked, code| asked.replace(code.suffix, ""));
        if !self.plan.decisions.late.is_empty() {
            asked += " --metadata FILE";
        }
        let secret = self.plan.secret.clone().unwrap_or_else(|| self.out.join(KEPT));
        let out = format!("{}-own", self.out.components().as_path().display());
        self.command("cargo", &asked, Path::new(&out), Some(&secret))
    }

    fn command(&self, cargo: &str, options: &str, out: &Path, secret: Option<&Path>) -> String {
        let folder = self.plan.assignment.as_ref().map_or("DIR".into(), |all| quoted(Path::new(&all.folder)));
        let secret = secret.map(|file| format!(" --secret {}", quoted(file))).unwrap_or_default();
        let (options, out, name) = (options.trim(), quoted(out), quoted_word(self.name));
        format!("    {cargo} lab grade {folder} {options} --out {out}{secret} --only={name}")
    }
}
