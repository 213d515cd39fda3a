//! Finds the results that may be lower than the student's work deserves. It never changes points.

use std::path::Path;

use labgrading::Class;
use laboutput::{quoted, quoted_word};

use super::report::Report;
use crate::class::intake::branches;
use crate::class::results_folder::plan::{EVERYTHING, Plan};
use crate::class::verdicts::build_doubt::{BuildDoubt, newer};
use crate::class::verdicts::hidden_seeds::KEPT;
use crate::class::verdicts::outcome::Status;
use crate::stderr::{folded, near, shortened};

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
    } else if report.facts.status == Status::KitTrouble {
        let faults: Vec<&str> =
            report.tests.iter().filter(|test| test.is_kit_fault()).map(|test| &*test.id).collect();
        if faults.is_empty() {
            add("the machine or the kit failed. To grade it again, run:".into(), regrade.in_place("cargo"));
        } else {
            add(
                format!(
                    "the kit fails in {}, each time. With an adjustment for this student, even of 0, such a test \
                     earns nothing, and the others count. Or waive it for the whole class:",
                    shortened(&faults)
                ),
                regrade.with_waivers(&faults),
            );
        }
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

    fn with_waivers(&self, tests: &[&str]) -> String {
        let weights: String = tests.iter().map(|test| format!(" --weight {test}=full")).collect();
        format!("    cargo lab collect {}{weights}", quoted(self.out))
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
