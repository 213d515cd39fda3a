//! Recognizes the compile errors that the grader's setup may have caused.

use lab::kit::Code;
use serde::{Deserialize, Serialize};

use super::outcome::SubmissionOutcome;
use crate::class::intake::files::{KIT_FILE, may_be_work};
use crate::class::intake::submission::Submission;

/// rustc's codes for a module without a file, for an unstable feature, and for an unresolved path.
const NO_FILE: &str = "E0583";
const UNSTABLE: &str = "E0658";
const UNRESOLVED: [&str; 2] = ["E0432", "E0433"];

/// rustc's codes for a method, a field or a trait that a type lacks, or keeps private.
const NO_MEMBER: [&str; 6] = ["E0061", "E0277", "E0599", "E0609", "E0616", "E0624"];

/// rustc's codes for an unknown trait, type, struct, value, pattern or field, and for a field that is not initialized.
const UNDEFINED: [&str; 7] = ["E0405", "E0412", "E0422", "E0425", "E0531", "E0560", "E0063"];

/// Why code that does not compile here may have compiled for the student.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum BuildDoubt {
    MissingModule,
    /// The student has changed a file such as `lib.rs`, of which the grader uses its own.
    ChangedKitFile,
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
        let Some(errors) = outcome.compile_errors() else { return Vec::new() };
        let has = |codes: &[&str]| codes.iter().any(|code| errors.contains(&format!("error[{code}]")));
        let mut own_files =
            submission.ignored.iter().filter(|file| !submission.changed_kit_files.contains(&file.path));
        let has_other_source =
            own_files.any(|file| file.why != KIT_FILE && may_be_work(&file.path, file.why));
        let lacks_item = has(&UNRESOLVED) || has(&UNDEFINED) || has(&NO_MEMBER);
        let names_given_code = ["Raft", "labraft", "labkv::"].iter().any(|name| errors.contains(name));
        let doubts = [
            (BuildDoubt::MissingModule, has(&[NO_FILE]) || (has(&UNRESOLVED) && has_other_source)),
            (BuildDoubt::ChangedKitFile, lacks_item && !submission.changed_kit_files.is_empty()),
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
pub(crate) fn newer(students: Option<&str>, graders: Option<&str>) -> Option<String> {
    let release = |version: &str| {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        numbers.next()?.zip(numbers.next()?)
    };
    let (major, minor) = release(students?)?;
    ((major, minor) > release(graders?)?).then(|| format!("{major}.{minor}"))
}

#[cfg(test)]
mod tests {
    use super::BuildDoubt::{ChangedKitFile, MissingModule, NewerCompiler, Reference};
    use super::*;
    use crate::class::tests::samples::{RAFT, kit, write};
    use crate::class::verdicts::outcome::{Refused, Status};

    #[test]
    fn a_change_to_the_kits_own_file_is_not_a_missing_module() {
        let (import, path) =
            ("error[E0432]: unresolved import `crate::TICK`", "error[E0425]: cannot find value `TICK`");
        for (file, errors, expected) in [
            ("labraft/src/lib.rs", import, &[ChangedKitFile][..]),
            ("labraft/src/lib.rs", path, &[ChangedKitFile]),
            ("labraft/Cargo.toml", import, &[ChangedKitFile]),
            ("lib.rs", import, &[ChangedKitFile]),
            ("labraft/src/lib.rs", "error[E0308]: mismatched types", &[]),
            ("labraft/src/timing.rs", import, &[MissingModule]),
        ] {
            let folder = tempfile::tempdir().unwrap();
            write(folder.path(), &[(RAFT, b"use crate::TICK;"), (file, b"const TICK: u64 = 1;")]);
            let submission =
                Submission::read(&kit(), &[folder.path().into()], &["labraft/src/raft"].into()).unwrap();
            let outcome =
                SubmissionOutcome::Refused(Refused { status: Status::DoesNotCompile, errors: errors.into() });
            assert_eq!(
                BuildDoubt::of(&outcome, &submission, Code::STUDENT, None),
                expected,
                "{file}: {errors}"
            );
        }
    }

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
