//! Lists the tests in a program that a student has written, and judges those that fail outside a simulation.

use std::process::{Command, ExitStatus};

use labgrading::{Class, Evidence, FailureReport, Outcome, Test};

use super::binaries::Binaries;
use crate::error::Error;

/// The tests that `wanted` names: one, or all of its program that are not ignored.
pub(crate) fn select(binaries: &Binaries, wanted: &Test) -> Result<Vec<Test>, Error> {
    let program = wanted.stage();
    let ignored = list(binaries, program, &["--ignored"])?;
    let mut ids = list(binaries, program, &[])?;
    ids.retain(|id| !ignored.contains(id));
    if ids.is_empty() {
        return Err(Error::Usage(format!("{program} has no test to run; mark a function with #[test]")));
    }
    if wanted.id == program {
        return Ok(ids.iter().map(|id| Test::own(id)).collect());
    }
    if !ids.contains(&wanted.id) {
        let others = ids.join("\n  ");
        return Err(Error::Usage(format!(
            "{} does not exist, or is ignored; these can run:\n  {others}",
            wanted.id
        )));
    }
    Ok(vec![wanted.clone()])
}

fn list(binaries: &Binaries, program: &str, options: &[&str]) -> Result<Vec<String>, Error> {
    let mut command = Command::new(binaries.program(program));
    let output = command.args(["--list", "--format=terse"]).args(options).output();
    let output = output.map_err(|error| Error::of_io(format!("cannot run {program}: {error}"), &error))?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().filter_map(|line| Some(format!("{program}::{}", line.strip_suffix(": test")?))).collect())
}

/// The outcome of a test that has no failed simulation. As in any Rust test, its exit status decides.
pub(super) fn outcome(test: &Test, status: ExitStatus, errors: &str) -> Outcome {
    if status.success() {
        return Outcome::Passed;
    }
    let summary = "the test failed outside a simulation, so there is no run to replay".to_owned();
    let mut report = format!("FAIL {}\n  {summary}\n", test.id);
    for line in errors.lines().filter(|line| !line.is_empty()) {
        report += &format!("  {line}\n");
    }
    let cause = test.id.clone();
    Outcome::Failed(FailureReport { class: Class::Safety, cause, evidence: Evidence::Line, summary, report })
}
