//! Finds the results that may be lower than the student's work deserves. It never changes points.

use std::path::Path;

use lab::kit::Code;
use serde::{Deserialize, Serialize};

use super::files::{KIT_FILE, may_be_work};
use super::hidden_seeds::KEPT;
use super::outcome::{Status, SubmissionOutcome};
use super::plan::{EVERYTHING, Plan};
use super::report::Report;
use super::submission::Submission;
use super::summary::near;
use crate::stderr::{folded, quoted, quoted_word, shortened};

/// rustc's codes for a module without a file, for an unstable feature, and for an unresolved path.
const NO_FILE: &str = "E0583";
const UNSTABLE: &str = "E0658";
const UNRESOLVED: [&str; 2] = ["E0432", "E0433"];

/// rustc's codes for a method, a field or a trait that a type lacks, or keeps private.
const NO_MEMBER: [&str; 6] = ["E0061", "E0277", "E0599", "E0609", "E0616", "E0624"];

/// Why code that does not compile here may have compiled for the student.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum BuildDoubt {
    MissingModule,
    /// The reference has replaced a lab to which the student may have added something.
    Reference,
    NewerCompiler,
}

impl BuildDoubt {
    /// The doubts about an outcome of `code` with the grader's `compiler`.
    pub(crate) fn of(
        outcome: &SubmissionOutcome,
        submission: &Submission,
        code: Code,
        compiler: Option<&str>,
    ) -> Vec<BuildDoubt> {
        let errors = match outcome {
            SubmissionOutcome::Refused(refused) if refused.status == Status::DoesNotCompile => {
                &refused.errors
            }
            SubmissionOutcome::Graded { not_built: Some(lab), .. } => &lab.errors,
            _ => return Vec::new(),
        };
        let has = |codes: &[&str]| codes.iter().any(|code| errors.contains(&format!("error[{code}]")));
        let has_other_source =
            submission.ignored.iter().any(|file| file.why != KIT_FILE && may_be_work(&file.path, file.why));
        let names_given_code = ["Raft", "labraft", "labkv::"].iter().any(|name| errors.contains(name));
        let doubts = [
            (BuildDoubt::MissingModule, has(&[NO_FILE]) || (has(&UNRESOLVED) && has_other_source)),
            (
                BuildDoubt::Reference,
                code != Code::STUDENT && (has(&NO_MEMBER) || has(&UNRESOLVED)) && names_given_code,
            ),
            (
                BuildDoubt::NewerCompiler,
                has(&[UNSTABLE]) || newer(submission.compiler.as_deref(), compiler).is_some(),
            ),
        ];
        doubts.into_iter().filter_map(|(doubt, applies)| applies.then_some(doubt)).collect()
    }
}

/// The student's release of Rust, such as `1.97`, if it is later than the grader's.
fn newer(students: Option<&str>, graders: Option<&str>) -> Option<String> {
    let release = |version: &str| {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        numbers.next()?.zip(numbers.next()?)
    };
    let (major, minor) = release(students?)?;
    ((major, minor) > release(graders?)?).then(|| format!("{major}.{minor}"))
}

/// One paragraph for each reason to review the submission `name`, with the command that regrades it.
pub(crate) fn notes(plan: &Plan, out: &Path, name: &str, report: &Report) -> Vec<String> {
    let regrade = Regrade { plan, out: near(out), name };
    let mut notes = Vec::new();
    let mut add = |text: String, command: String| {
        notes.push(format!(
            "{}\n{command}",
            folded(&format!("review: {} ({}): {text}", report.name, report.out_of()))
        ));
    };
    if report.status == Status::Skipped {
        add(format!("skipped: {}:", report.note), regrade.in_place("cargo"));
    } else if !report.other_versions.is_empty()
        && report.tests.iter().any(|test| test.points < Some(test.max_points))
    {
        let others = shortened(&report.other_versions);
        add(
            format!(
                "another version of a graded module was ignored: {others}. If that is the work, put it in place of the graded file, and run:"
            ),
            regrade.in_place("cargo"),
        );
    }
    for doubt in &report.build_doubts {
        match doubt {
            BuildDoubt::MissingModule => add(
                "a module is missing. If its file has another name or folder in the submission, correct that, and run:".into(),
                regrade.in_place("cargo"),
            ),
            BuildDoubt::Reference => add(
                "it does not compile on the reference, and may use additions to the student's earlier labs. To grade it \
                 on those, in a separate folder, run:".into(),
                regrade.on_own_labs(report),
            ),
            BuildDoubt::NewerCompiler => {
                let used = report.provenance.compiler.as_deref();
                let toolchain = newer(report.students_compiler.as_deref(), used).unwrap_or_else(|| "stable".into());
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

    /// Results with other options cannot share a folder.
    fn on_own_labs(&self, report: &Report) -> String {
        let stages = Vec::from_iter(report.stages.iter().map(|stage| stage.id.as_str())).join(" ");
        let asked = self.plan.asked.replacen(EVERYTHING, &stages, 1);
        let mut asked = lablauncher::code::students_codes()
            .iter()
            .fold(asked, |asked, code| asked.replace(code.suffix, ""));
        if !self.plan.late.is_empty() {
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
        format!("    {cargo} lab grade {folder} {options} \\\n      --out {out}{secret} --only={name}")
    }
}

#[cfg(test)]
mod tests {
    use super::BuildDoubt::{MissingModule, NewerCompiler, Reference};
    use super::*;
    use crate::submissions::outcome::Refused;

    #[test]
    fn a_compile_error_is_doubtful_only_if_the_grader_may_have_caused_it() {
        let (own, on_reference) = (Code::STUDENT, lablauncher::code::students_codes()[1]);
        let no_method = "error[E0599]: no method named `me` found for struct `Arc<Raft>`";
        for (errors, code, compiler, expected) in [
            ("error[E0583]: file not found for module `timing`", own, "1.95.0", &[MissingModule][..]),
            ("error[E0658]: use of unstable library feature", own, "", &[NewerCompiler]),
            (no_method, on_reference, "1.89.0", &[Reference]),
            (no_method, own, "1.95.1", &[]),
            (no_method, own, "1.100.0-nightly", &[NewerCompiler]),
            ("error[E0308]: mismatched types in labkv", on_reference, "$(x)", &[]),
        ] {
            let outcome =
                SubmissionOutcome::Refused(Refused { status: Status::DoesNotCompile, errors: errors.into() });
            let submission = Submission { compiler: Some(compiler.into()), ..Submission::default() };
            assert_eq!(BuildDoubt::of(&outcome, &submission, code, Some("1.95.0")), expected, "{errors}");
        }
    }
}
