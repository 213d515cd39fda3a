//! The students to interview: a graded class, or the author of one submission.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::{Code, Kit};
use lab::os::output::{check_folder, resolved};
use labgrading::{Catalog, Stage, Test};
use lablauncher::code::{self, code, of_course};

use super::args::SheetArguments;
use crate::class::intake::discover::{self, Submissions};
use crate::class::intake::submission::Submission;
use crate::class::results_folder::plan::{Assignment, Plan};
use crate::class::verdicts::hidden_seeds::KEPT;
use crate::folder::{file_name, stem};
use crate::stderr::folded;

/// The subfolders of the output: one to print for the students, and one that must stay with the staff.
pub(super) const FOLDERS: [&str; 2] = ["sheets", "keys"];

/// The students, and what their questions are about.
pub(super) struct Students<'a> {
    pub(super) submissions: Submissions,
    /// The stages to ask about.
    pub(super) stages: Vec<&'a Stage>,
    pub(super) code: Code,
    /// The file with the secret; `None` if one must be generated.
    pub(super) secret: Option<PathBuf>,
    /// The folders that the command only reads.
    pub(super) inputs: Vec<PathBuf>,
    /// The modules to take from each submission.
    needed: BTreeSet<&'static str>,
    /// What was graded, if that is recorded.
    assignment: Option<Assignment>,
}

fn refuse<T>(why: String) -> Result<T, Error> {
    Err(Error::Usage(folded(&why)))
}

impl<'a> Students<'a> {
    /// Finds the students of the results folder or the submission at `path`.
    pub(super) fn at(
        catalog: &'a Catalog,
        path: &Path,
        stage: Option<&str>,
        arguments: &SheetArguments,
    ) -> Result<Students<'a>, Error> {
        if !path.exists() {
            return refuse(format!("there is no results folder or submission '{}'", path.display()));
        }
        let plan = if path.is_dir() { Plan::read(path)? } else { None };
        let assignment = plan.as_ref().and_then(|plan| plan.assignment.clone());
        let code = match &plan {
            Some(plan) if arguments.raft.is_none() => plan.code(),
            None if arguments.raft.is_none() => of_course(catalog, stage.map(String::from).as_slice()),
            _ => code(false, arguments.raft, None),
        };
        let graded: Option<Vec<&Test>> =
            assignment.as_ref().map(|graded| graded.tests.iter().filter_map(|id| catalog.test(id)).collect());
        let mut stages = labquiz::stages(catalog, stage)?;
        stages.retain(|stage| catalog.tests_of(&stage.id).all(|test| code::check(code, test).is_ok()));
        if let Some(graded) = &graded {
            stages.retain(|stage| graded.iter().any(|test| test.stage() == stage.id));
        }
        if stages.is_empty() {
            let stages = stage.map_or("any of 2A to 3B".into(), str::to_uppercase);
            return refuse(format!(
                "the students' own code was not graded on {stages}, so there is nothing to ask about"
            ));
        }
        let tests =
            graded.unwrap_or_else(|| stages.iter().flat_map(|stage| catalog.tests_of(&stage.id)).collect());
        let mut students = Students {
            submissions: Submissions::new(),
            stages,
            code,
            secret: arguments.secret.clone(),
            inputs: vec![resolved(path)?],
            needed: code.needed_modules(catalog, &tests),
            assignment,
        };
        match plan {
            Some(plan) => students.add_class(path, plan, arguments.submissions.as_deref())?,
            None if arguments.submissions.is_some() => {
                return refuse(format!(
                    "--submissions needs a results folder, and '{}' is none",
                    path.display()
                ));
            }
            None => {
                let name = file_name(&students.inputs[0]);
                let name = if path.is_dir() { &name } else { stem(&name) };
                students
                    .submissions
                    .insert(discover::checked(name.into(), path)?, discover::submission_at(path)?);
            }
        }
        Ok(students)
    }

    /// Adds the students of the results folder at `path`.
    fn add_class(&mut self, path: &Path, plan: Plan, moved: Option<&Path>) -> Result<(), Error> {
        let recorded = self.assignment.as_ref().map(|assignment| Path::new(&assignment.folder));
        let Some(folder) = moved.or(recorded).filter(|folder| folder.is_dir()) else {
            let location =
                moved.or(recorded).map(|folder| format!(" in '{}'", folder.display())).unwrap_or_default();
            return refuse(format!(
                "cannot find the submissions{location}; name their folder with --submissions"
            ));
        };
        let mut found = discover::submissions_in(folder)?;
        self.inputs.push(resolved(folder)?);
        // A submission that has gone has no files, and is reported along with the others.
        let with_files = |name: String| (name.clone(), found.remove(&name).unwrap_or_default());
        self.submissions = plan.submissions.into_iter().map(with_files).collect();
        let secret = self.secret.take().or(plan.secret).unwrap_or_else(|| path.join(KEPT));
        if !secret.is_file() {
            return refuse(format!(
                "cannot find the secret '{}'; name its file with --secret",
                secret.display()
            ));
        }
        self.secret = Some(secret);
        Ok(())
    }

    /// Checks that `out` is apart from the submissions, and from every results folder, which students get to see.
    pub(super) fn check_output(&self, out: &Path) -> Result<(), Error> {
        check_folder(out)?;
        let whole = resolved(out)?;
        let is_results = |folder: &Path| Plan::read(folder).is_ok_and(|plan| plan.is_some());
        let written = FOLDERS.map(|name| whole.join(name));
        let clash =
            whole.ancestors().chain(written.iter().map(PathBuf::as_path)).find(|folder| is_results(folder));
        let input = || {
            let overlaps = |input: &&PathBuf| {
                whole.starts_with(input) || written.iter().any(|own| input.starts_with(own))
            };
            self.inputs.iter().find(overlaps).map(PathBuf::as_path)
        };
        match clash.or_else(input) {
            Some(folder) => refuse(format!(
                "the keys must stay out of the results and the submissions; choose an --out folder outside '{}'",
                folder.display()
            )),
            None => Ok(()),
        }
    }

    /// A student's submission, or the reason why it cannot be used.
    pub(super) fn read(&self, kit: &Kit, name: &str) -> Result<Submission, String> {
        let files = &self.submissions[name];
        if files.is_empty() {
            return Err("the submission is no longer in its folder".into());
        }
        let submission = Submission::read(kit, files, &self.needed).map_err(|error| error.to_string())?;
        let is_graded =
            |graded: &Assignment| graded.inputs.get(name) == Some(&graded.hash(Some(&submission)));
        if !self.assignment.as_ref().is_none_or(is_graded) {
            return Err("these are not the files that were graded; grade the class again".into());
        }
        if submission.files.is_empty() {
            return Err(submission.doubt.unwrap_or_else(|| "the submission has no code".into()));
        }
        Ok(submission)
    }
}
