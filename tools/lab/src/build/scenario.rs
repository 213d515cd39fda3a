//! Builds `labscenario`, which runs scenarios, together with the code that they test.

use std::path::{Path, PathBuf};
use std::process::Command;

use labgrading::scenario::{STAGES, Settings, StageRules};
use labgrading::{Lab, lab_of};

use super::cargo::{LocatedError, errors_of, message_format, program};
use super::current::{self, Builder};
use super::programs::PACKAGES;
use super::{check_statically, tracing};
use crate::error::Error;
use crate::kit::{Code, Kit, PROFILE, ungraded};
use crate::run::scenario::read_scenario;
use crate::students::up_to_lab;

const PROGRAM: &str = "labscenario";

/// What messages call the binary.
const WHAT: &str = "the cluster";

/// The code that a scenario runs: the lab with this ID, and those that it builds on. Later labs need not compile.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subject(&'static str);

impl Subject {
    /// What the scenarios of a stage need.
    pub fn of_stage(stage: &'static StageRules) -> Subject {
        Subject(lab_of(stage.id))
    }

    /// The code that runs any scenario.
    pub fn all() -> Subject {
        STAGES.iter().map(Subject::of_stage).max().unwrap_or_default()
    }

    /// What this scenario needs. If its settings are malformed, the run reports that.
    pub fn of(scenario: &str) -> Subject {
        Settings::read(scenario)
            .map_or(Subject::default(), |(settings, _)| Subject::of_stage(settings.rules()))
    }

    /// Like [`Subject::of`]. If the file cannot be read, the run reports that.
    pub fn of_file(file: &Path) -> Subject {
        // A pipe can be read only once.
        let text = file.is_file().then(|| read_scenario(file).ok()).flatten();
        text.map_or(Subject::default(), |text| Subject::of(&text))
    }

    /// The labs, lowest first; empty if the course does not have this one.
    pub fn labs(self) -> Vec<&'static Lab> {
        up_to_lab(self.0)
    }
}

/// Raft alone.
impl Default for Subject {
    fn default() -> Subject {
        Subject::of_stage(StageRules::implied(false))
    }
}

/// Builds the binary and returns its path. Compiler errors go to `log` if given, and otherwise to standard error.
/// Warnings about unrepeatable code are always printed, because every action reruns the scenario.
///
/// # Errors
///
/// As for [`super::stages`].
pub fn build(kit: &Kit, code: Code, subject: Subject, log: Option<&mut String>) -> Result<PathBuf, Error> {
    if subject.labs().is_empty() {
        return Err(Error::Usage(format!("this needs lab {}, which is not part of this course", subject.0)));
    }
    if code.is_students() {
        ungraded::warn(kit);
    }
    current::build(kit, log, |builder| {
        check_statically(kit, &code.students_modules(subject.0).collect(), true)?;
        compile(builder, code, subject)
    })
}

/// Like [`build`], but skips the static checks.
///
/// # Errors
///
/// As for [`super::stages_unchecked`].
pub fn build_unchecked(
    kit: &Kit,
    code: Code,
    subject: Subject,
    log: Option<&mut String>,
) -> Result<PathBuf, Error> {
    current::build(kit, log, |builder| compile(builder, code, subject))
}

/// Builds like [`build_unchecked`], and returns the compiler's errors; none if the build succeeds.
///
/// # Errors
///
/// If the kit or the machine is at fault.
pub fn compile_errors(kit: &Kit, code: Code, subject: Subject) -> Result<Vec<LocatedError>, Error> {
    let features = tracing::features(&tracing::packages(kit, code, subject.labs()));
    current::build(kit, Some(&mut String::new()), |builder| {
        errors_of(builder, WHAT, || command(kit, code, subject, &features, false))
    })
}

fn compile(builder: &mut Builder<'_>, code: Code, subject: Subject) -> Result<PathBuf, Error> {
    let kit = builder.kit;
    let for_humans = builder.log.is_none();
    let command = |features: &[String]| command(kit, code, subject, features, for_humans);
    program(&tracing::build(builder, code, subject.labs(), WHAT, command)?.programs, PROGRAM)
}

fn command(kit: &Kit, code: Code, subject: Subject, features: &[String], for_humans: bool) -> Command {
    let mut cargo = kit.cargo();
    cargo
        .args(["build", PROFILE, "--bin", PROGRAM, message_format(for_humans)])
        .args(PACKAGES)
        .args(features);
    cargo.args(["--no-default-features", "--features=scenarios"]);
    // The package has a feature for each lab above Raft.
    cargo.args(subject.labs()[1..].iter().map(|lab| format!("--features={}", lab.short_name())));
    cargo.args(code.feature.iter().flat_map(|feature| ["--features", feature]));
    cargo
}

#[cfg(test)]
mod tests {
    use super::Subject;

    #[test]
    fn a_scenario_needs_only_the_labs_that_it_runs() {
        let of = |lines: &str| Subject::of(&format!("raftlab scenario 1\n{lines}")).0;
        assert_eq!(of("Stage 4b\rclients 2"), "4");
        for lines in ["seed 1\r\n  Clients\t2# why\r\n", "stage 3e"] {
            assert_eq!(of(lines), "3", "{lines}");
        }
        for lines in ["", "stage 2f", "clients 0", "# clients 2", "at 1s submit S0 \"clients 2\""] {
            assert_eq!(of(lines), "2", "{lines}");
        }
    }
}
