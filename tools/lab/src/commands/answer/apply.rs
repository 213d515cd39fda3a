//! `cargo lab answer --apply` and `--undo`: decides which labs get the model solution, and says what changes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use labgrading::{Catalog, Lab, Stage, Test};
use laboutput::shown;

use super::history::{History, Labs, changes};
use super::scope::Scope;
use crate::build;
use crate::commands::test::verdict;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::answers::Answers;
use crate::kit::applied::{self, hashes, read_lab};
use crate::kit::choice::Choice;
use crate::kit::prerequisites::builds_on;
use crate::kit::todos::was_shipped_complete;
use crate::kit::{Code, Kit, backups, pristine};
use crate::os::archive::Files;
use crate::run::next_step::{Work, write_shown};
use crate::run::{runner, saved_grades};
use crate::students::{is_of_lab, up_to_lab};
use crate::terminal::question::{ask_to_continue, can_ask};
use crate::terminal::{self, put};

struct Apply<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    answers: &'a Answers,
    scope: &'a Scope<'a>,
    /// The kit's files as they were released.
    released: &'a Files,
    history: History<'a>,
}

pub(super) fn run(catalog: &Catalog, kit: &Kit, answers: &Answers, scope: &Scope<'_>) -> Result<(), Error> {
    let released = &pristine::read(kit.root())?;
    let apply = Apply { catalog, kit, answers, scope, released, history: History::open(kit, released) };
    let mut due = Vec::new();
    for lab in up_to_lab(scope.stage.lab()) {
        if lab.id == scope.stage.lab() {
            due.push(lab);
        } else if !apply.is_edited(lab)? {
            // A kit may come with a finished lab instead of its skeleton.
            if !apply.is_given(lab) {
                due.push(lab);
            }
        } else {
            // This lab cannot be graded until those below it work.
            if !due.is_empty() {
                apply.replace(&std::mem::take(&mut due), Choice::read(kit)?)?;
            }
            if !apply.passes(lab)? {
                due.push(lab);
            }
        }
    }
    let next = scope.next_stage(|lab| apply.is_given(lab));
    apply.replace(&due, Choice::read(kit)?.with_stage(next.map(|stage| stage.id.as_str())))?;
    write_shown(kit, None)?;
    apply.name_other_labs()?;
    put(Work::read(catalog, kit, &[Code::STUDENT])?.cluster_and_quiz("").replace("      ", "  "));
    put("To go on from here:\n  cargo lab watch\n");
    Ok(())
}

pub(super) fn undo(kit: &Kit) -> Result<(), Error> {
    // Without the skeletons, the backup merely has more files.
    let released = pristine::read(kit.root()).unwrap_or_default();
    let outcome = History::open(kit, &released).undo(|own| {
        if !can_ask() {
            return Ok(());
        }
        tell(&format!("This sets aside your work since the last --apply, in {}:", backups::BACKUPS));
        list(own.iter().map(|&path| (path.to_owned(), false)));
        ask_to_continue()
    })?;
    write_shown(kit, None)?;
    tell(match outcome.changed.is_empty() {
        true => "Your files are already as they were before the last --apply.",
        false => "Restored your files from before the last --apply.",
    });
    list(outcome.changed);
    if let Some(folder) = outcome.backup {
        tell(&format!("What you had written there since is in {}.", relative(kit, &folder)));
    }
    Ok(())
}

impl Apply<'_> {
    /// True if a lab's files are neither the released ones nor an applied answer.
    fn is_edited(&self, lab: &Lab) -> Result<bool, Error> {
        let files = hashes(&read_lab(self.kit, lab)?);
        let records = applied::read(self.kit)?;
        let answer = records.get(&lab.id).and_then(|record| record.files.get(&lab.id));
        Ok(answer != Some(&files) && files != hashes(&applied::skeletons(self.released, lab)))
    }

    fn is_given(&self, lab: &Lab) -> bool {
        was_shipped_complete(self.kit, lab, &[])
    }

    /// Grades the stages of an earlier lab on which the named stage builds, until one fails.
    fn passes(&self, lab: &Lab) -> Result<bool, Error> {
        let is_needed = |stage: &&Stage| stage.lab() == lab.id && builds_on(&self.scope.stage.id, &stage.id);
        let stages: Vec<&Stage> = self.catalog.stages.iter().filter(is_needed).collect();
        tell(&format!("You have edited lab {}. Grading it on {}.", lab.id, names(&stages)));
        for stage in stages {
            let tests: Vec<&Test> = self.catalog.tests_of(&stage.id).collect();
            let seeds = |test: &Test| test.default_seeds();
            let binaries = match build::stages(
                self.catalog,
                self.kit,
                &tests,
                Code::STUDENT,
                Some(&mut String::new()),
            ) {
                Ok(binaries) => binaries.verdicts_only(),
                Err(error) if error.exit_code() == FAILED => {
                    tell(&format!("It cannot be built. `cargo lab test {}` shows why.", stage.id));
                    return Ok(false);
                }
                Err(error) => return Err(error),
            };
            let grades = runner::all(&tests, &binaries, seeds, |_| {})?;
            if verdict(&grades)? != PASSED {
                tell(&format!(
                    "It does not pass {}. `cargo lab test {}` shows why.",
                    names(&[stage]),
                    stage.id
                ));
                return Ok(false);
            }
            saved_grades::store(self.kit, &saved_grades::of_run(&binaries, &grades))?;
        }
        tell("It passes, so it stays as it is.");
        Ok(true)
    }

    /// All files that a lab has after the answer is applied.
    fn answer_for(&self, lab: &Lab) -> Result<Files, Error> {
        if self.is_given(lab) {
            return Err(Error::Usage(format!(
                "this kit came with lab {} finished, so it has no skeleton to fill in",
                lab.id
            )));
        }
        let mut files = applied::skeletons(self.released, lab);
        for (path, content) in &mut files {
            let skeleton = String::from_utf8_lossy(content);
            *content = self.answers.file(path, &skeleton, |task| self.scope.has(task))?.into_bytes();
        }
        Ok(files)
    }

    /// Says what replacing `labs` would do, asks, and does it.
    fn replace(&self, labs: &[&Lab], choice: Choice) -> Result<(), Error> {
        let mut files = Labs::new();
        let mut changed = BTreeMap::new();
        for lab in labs {
            let answer = self.answer_for(lab)?;
            for (path, content) in changes(&read_lab(self.kit, lab)?, &answer) {
                changed.insert(path.to_owned(), content.is_none());
            }
            files.insert(lab.id.clone(), answer);
        }
        let work = Work::read(self.catalog, self.kit, &[Code::STUDENT])?;
        let passing = self.scope.passing_tests(labs, &work);
        let write = || self.history.apply(files, &passing, choice);
        if changed.is_empty() {
            // The files may be from another clone, or from a release that kept no record.
            write()?;
            tell(&format!("Your files already have {}.", self.what(labs)));
            return Ok(());
        }
        tell(&format!("This puts {} into your kit. It replaces:", self.what(labs)));
        list(changed);
        self.name_lost_stages(labs, &work);
        if can_ask() {
            // An earlier lab may have been replaced already.
            ask_to_continue()
                .map_err(|_| Error::Interrupted("cancelled; these files were not replaced".into()))?;
        }

        match write()? {
            Some(folder) => tell(&format!("Done. Your versions are in {}.", relative(self.kit, &folder))),
            None => tell("Done."),
        }
        put("To go back:\n  cargo lab answer --undo\n");
        Ok(())
    }

    /// What `labs` get, such as `the model solution up to task 3 of 2B`.
    fn what(&self, labs: &[&Lab]) -> String {
        let stage = self.scope.stage;
        match labs.last() {
            Some(lab) if lab.id != stage.lab() => format!("the model solution of lab {}", lab.id),
            _ if self.scope.has_stage(&stage.id) => {
                format!("the model solution up to the end of {}", names(&[stage]))
            }
            _ => format!("the model solution up to {}", self.scope.last),
        }
    }

    fn name_lost_stages(&self, labs: &[&Lab], work: &Work<'_>) {
        let is_affected = |stage: &&Stage| {
            work.latest.is_done(self.catalog, &stage.id)
                && self.catalog.tests_of(&stage.id).any(|test| self.scope.undoes(test, labs))
        };
        let affected = self.catalog.stages.iter().filter(is_affected);
        let (lost, kept): (Vec<&Stage>, Vec<&Stage>) =
            affected.partition(|stage| labs.iter().any(|lab| lab.id == stage.lab()));
        if !lost.is_empty() {
            tell(&format!("You lose the code of these finished stages: {}.", names(&lost)));
        }
        if !kept.is_empty() {
            tell(&format!(
                "Your code for {} stays, but cannot pass until the stages before it do.",
                names(&kept)
            ));
        }
    }

    /// Points out the tasks of this stage that also change a later lab, which is never replaced.
    fn name_other_labs(&self) -> Result<(), Error> {
        let labs = up_to_lab(self.scope.stage.lab());
        let mut tasks = self.answers.tasks();
        tasks.retain(|task| task.stage == self.scope.stage.id && self.scope.has(task));
        for task in tasks {
            let paths: BTreeSet<&str> =
                self.answers.of(task, task, |_| true)?.iter().map(|answer| answer.path).collect();
            for path in paths.iter().filter(|path| !labs.iter().any(|lab| is_of_lab(path, lab))) {
                tell(&format!("{path} stays as it is, although {task} changes it too. To see how:"));
                put(format_args!("  cargo lab answer {} {}\n", task.stage, task.number));
            }
        }
        Ok(())
    }
}

/// Lists changed files, each with whether it is removed.
fn list(changed: impl IntoIterator<Item = (String, bool)>) {
    for (path, is_removed) in changed {
        put(format_args!("  {path}{}\n", if is_removed { " (removed)" } else { "" }));
    }
}

fn relative(kit: &Kit, folder: &Path) -> String {
    shown(folder.strip_prefix(kit.root()).unwrap_or(folder)).to_string()
}

fn names(stages: &[&Stage]) -> String {
    stages.iter().map(|stage| stage.id.to_uppercase()).collect::<Vec<_>>().join(", ")
}

fn tell(sentence: &str) {
    for line in labtrace::report::wrap(sentence, terminal::width()) {
        put(format_args!("{line}\n"));
    }
}
