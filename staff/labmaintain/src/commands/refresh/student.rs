//! A simulated student: a copy of the kit with partial work in the student's files. Commands run there exactly as a
//! student would type them.

use std::fs;
use std::io::ErrorKind;
use std::process::{Command, Output};

use lab::Error;
use lab::build::scenario::{self, Subject};
use lab::kit::sources::HIDE_SOURCE;
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use lab::students::{labs, up_to_lab};
use labgrading::{Catalog, Stage};
use labstaff::class::as_students;
use labworktree::{Overlay, WorkTree};

use crate::bugs;

/// The work of a student who has not started yet.
pub(super) const SKELETON: &str = "skeleton";

/// The work of a student who has finished everything.
pub(super) const COMPLETE: &str = "complete";

/// The width of terminal output in the book.
const COLUMNS: &str = "80";

/// A simulated student, whose progress can be changed.
pub(super) struct Student<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    /// Created on first use, because a chapter may contain no outputs at all.
    tree: Option<WorkTree>,
    work: String,
    /// The text of the student's files, unless they are the skeleton.
    code: String,
    /// Whether commands may print source text. It is the reference's, which the book must not reveal.
    pub(super) shows_source: bool,
}

impl<'a> Student<'a> {
    pub(super) fn new(catalog: &'a Catalog, kit: &'a Kit) -> Student<'a> {
        Student { catalog, kit, tree: None, work: String::new(), code: String::new(), shows_source: false }
    }

    /// Runs `cargo ARGUMENTS` with `work` in the student's files: `skeleton`, `complete`, a step such as
    /// `2a-4-leader`, or a bug such as `E01`. Returns the command's output.
    ///
    /// # Errors
    ///
    /// If `work` is unknown, or if the command does not end with a verdict.
    pub(super) fn cargo(&mut self, work: &str, arguments: &[&str]) -> Result<String, Error> {
        self.get_to(work)?;
        let kit = self.tree()?.kit().clone();
        let mut command = match arguments {
            // This program supports every student kit command.
            ["lab", arguments @ ..] => {
                let program = std::env::current_exe()
                    .map_err(|error| Error::Kit(format!("cannot find this program: {error}")))?;
                let mut command = Command::new(program);
                command.args(arguments).current_dir(kit.root()).env("CARGO_TARGET_DIR", kit.target());
                command
            }
            _ => {
                let mut command = kit.cargo();
                command.args(arguments);
                command
            }
        };
        command.env("NO_COLOR", "1").env("COLUMNS", COLUMNS);
        command.envs((!self.shows_source).then_some((HIDE_SOURCE, "1")));
        let said = |output: &Output| String::from_utf8_lossy(&output.stderr).into_owned();
        match command.output() {
            Ok(output) if matches!(output.status.code(), Some(0 | 1)) => {
                Ok(String::from_utf8_lossy(&output.stdout).into_owned())
            }
            Ok(output) => Err(Error::Kit(format!(
                "cargo {} with {work}: {}\n{}",
                arguments.join(" "),
                output.status,
                said(&output)
            ))),
            Err(error) => Err(Error::Kit(format!("cannot run cargo: {error}"))),
        }
    }

    /// A test that `output` names, and that the `released` catalogue lacks. Commands run with the staff's catalogue.
    pub(super) fn hidden_test_in(&self, output: &str, released: &Catalog) -> Option<&str> {
        let mut ids = self.catalog.tests.iter().map(|test| test.id.as_str());
        ids.find(|id| released.test(id).is_none() && output.contains(id))
    }

    /// The text of the files with which the last command ran.
    pub(super) fn code(&self) -> &str {
        &self.code
    }

    /// Builds the scenario runner with `work` in the student's files. It is valid until the next build.
    pub(super) fn runner(&mut self, work: &str, subject: Subject) -> Result<Runner, Error> {
        self.get_to(work)?;
        Ok(Runner::new(
            scenario::build(self.tree()?.kit(), Code::STUDENT, subject, None)?,
            Code::STUDENT.suffix,
        ))
    }

    /// Deletes all earlier grades, so that no output depends on what ran before.
    ///
    /// # Errors
    ///
    /// If they cannot be removed.
    pub(super) fn forget(&mut self) -> Result<(), Error> {
        let grades = self.tree()?.kit().target().join("lab");
        match fs::remove_dir_all(&grades) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", &grades, &error)),
            _ => Ok(()),
        }
    }

    /// Writes the given work into the student's files.
    fn get_to(&mut self, work: &str) -> Result<(), Error> {
        if self.work == work {
            return Ok(());
        }
        let overlay = match work {
            SKELETON => Overlay::default(),
            COMPLETE => as_students(self.kit, Overlay::default(), &labs().iter().collect::<Vec<_>>())?,
            _ => {
                let (changed, stage) = bugs::changed_reference(self.catalog, self.kit, work)?;
                as_students(self.kit, changed, &up_to_lab(self.catalog.stage(&stage).map_or("", Stage::lab)))?
            }
        };
        self.tree()?.lay_over(&overlay)?;
        self.work = work.into();
        self.code = overlay.files.iter().map(|(_, content)| String::from_utf8_lossy(content)).collect();
        Ok(())
    }

    fn tree(&mut self) -> Result<&WorkTree, Error> {
        if self.tree.is_none() {
            self.tree = Some(WorkTree::of(self.kit, &[])?);
        }
        Ok(self.tree.as_ref().expect("it was just made"))
    }
}
