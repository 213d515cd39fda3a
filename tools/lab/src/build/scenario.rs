//! Builds `labscenario`, which runs scenarios, together with the code that they test.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::{check_statically, force_rebuild, message_format, tracing};
use crate::error::Error;
use crate::kit::{Code, Kit, ungraded};
use crate::run::scenario::read_scenario;
use crate::students::up_to_lab;

const PACKAGE: &str = "labscenario";

/// The code that a scenario runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// Lab 2 only, so lab 3 need not compile.
    Raft,
    /// Labs 2 and 3, so lab 4 need not compile.
    Service,
    /// All labs. Such a binary runs any scenario.
    Sharded,
}

impl Subject {
    /// What this scenario needs. Only the binary can parse it, so this just looks for a stage and for clients.
    pub fn of(scenario: &str) -> Subject {
        let of_line = |line: &str| {
            let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
            match words.next().unwrap_or_default().to_ascii_lowercase().as_str() {
                "stage" => Subject::Sharded,
                "clients"
                    if words
                        .next()
                        .is_some_and(|count| count.parse::<usize>().is_ok_and(|count| count > 0)) =>
                {
                    Subject::Service
                }
                _ => Subject::Raft,
            }
        };
        scenario.split(['\r', '\n']).map(of_line).max().unwrap_or(Subject::Raft)
    }

    /// Like [`Subject::of`]. If the file cannot be read, the run reports that.
    pub fn of_file(file: &Path) -> Subject {
        // A pipe can be read only once.
        let text = file.is_file().then(|| read_scenario(file).ok()).flatten();
        text.map_or(Subject::Raft, |text| Subject::of(&text))
    }

    fn lab(self) -> &'static str {
        match self {
            Subject::Raft => "2",
            Subject::Service => "3",
            Subject::Sharded => "4",
        }
    }
}

/// Builds the binary and returns its path. Compiler errors go to `log` if given, and otherwise to standard error.
/// Warnings about unrepeatable code are always printed, because every action reruns the scenario.
///
/// # Errors
///
/// As for [`super::stages`].
pub fn build(
    kit: &Kit,
    code: Code,
    subject: Subject,
    mut log: Option<&mut String>,
) -> Result<PathBuf, Error> {
    if code.is_students() {
        ungraded::warn(kit);
    }
    check_statically(kit, &code.students_modules(subject.lab()).collect(), true)?;
    let program = compile(kit, code, subject, log.as_deref_mut())?;
    let built_from = Command::new(&program).arg("source").output();
    let built_from = built_from.map_err(|error| Error::file("run", &program, &error))?.stdout;
    if built_from.trim_ascii() == kit.source(code, subject.lab())?.as_bytes() {
        return Ok(program);
    }
    force_rebuild(kit)?;
    compile(kit, code, subject, log)
}

fn compile(kit: &Kit, code: Code, subject: Subject, log: Option<&mut String>) -> Result<PathBuf, Error> {
    let format = message_format(log.is_none());
    let command = |features: &[String]| {
        let mut cargo = kit.cargo();
        cargo.args(["build", "--package", PACKAGE, "--bin", PACKAGE, format]).args(features);
        cargo.args((subject < Subject::Sharded).then_some("--no-default-features"));
        cargo.args((subject == Subject::Service).then_some("--features=kv"));
        cargo.args(code.feature.iter().flat_map(|feature| ["--features", feature]));
        cargo
    };
    let program = tracing::build(kit, code, up_to_lab(subject.lab()), "the cluster", command, log)?
        .programs
        .remove(PACKAGE);
    program.ok_or_else(|| Error::Kit(format!("cargo did not build the binary {PACKAGE}")))
}

#[cfg(test)]
mod tests {
    use super::Subject;

    #[test]
    fn a_scenario_needs_only_the_labs_that_it_runs() {
        assert_eq!(Subject::of("Stage 4b\rclients 2"), Subject::Sharded);
        assert_eq!(Subject::of("seed 1\r\n  Clients\t2# why\r\n"), Subject::Service);
        for text in ["", "clients 0", "# clients 2", "at 1s submit S0 \"clients 2\""] {
            assert_eq!(Subject::of(text), Subject::Raft, "{text}");
        }
    }
}
