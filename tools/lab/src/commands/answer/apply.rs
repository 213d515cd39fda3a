//! `cargo lab answer --apply`: replaces the student's files with the model solution, and keeps copies of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use labgrading::{Catalog, Lab, SeedRange, Stage, Test, text_hash};
use laboutput::internal::shown;

use super::scope::Scope;
use crate::build;
use crate::commands::test::verdict;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::answers::Answers;
use crate::kit::prerequisites::builds_on;
use crate::kit::todos::was_shipped_complete;
use crate::kit::{Code, Kit, backups, pristine};
use crate::os::archive::Files;
use crate::os::transaction::Change;
use crate::run::next_step::set_focus;
use crate::run::{runner, saved_grades};
use crate::students::{is_graded, is_of_lab, up_to_lab};
use crate::terminal::question::{ask_to_continue, can_ask};
use crate::terminal::{self, put};

struct Apply<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    answers: &'a Answers,
    scope: &'a Scope<'a>,
    /// The kit's files as they were released.
    released: Files,
}

pub(super) fn run(catalog: &Catalog, kit: &Kit, answers: &Answers, scope: &Scope<'_>) -> Result<(), Error> {
    let apply = Apply { catalog, kit, answers, scope, released: pristine::read(kit.root())? };
    let mut due = Vec::new();
    for lab in up_to_lab(scope.stage.lab()) {
        if lab.id == scope.stage.lab() {
            due.push(lab);
        } else if apply.files_of(lab)? == apply.released_files_of(lab) {
            // A kit may come with a finished lab instead of its skeleton.
            if !apply.is_given(lab) {
                due.push(lab);
            }
        } else {
            // This lab cannot be graded until those below it work.
            if !due.is_empty() {
                apply.replace(&std::mem::take(&mut due))?;
            }
            if !apply.passes(lab)? {
                due.push(lab);
            }
        }
    }
    apply.replace(&due)?;
    apply.name_other_labs()?;
    // `watch` enters an optional stage only on request.
    let stage = if scope.stage.is_further { format!(" {}", scope.stage.id) } else { String::new() };
    put(format_args!("To go on from here:\n  cargo lab watch{stage}\n"));
    Ok(())
}

impl Apply<'_> {
    /// The paths of the student's files in a lab, each with a hash that ignores line ends.
    fn files_of(&self, lab: &Lab) -> Result<BTreeMap<String, u32>, Error> {
        let mut hashes = BTreeMap::new();
        for path in self.kit.paths_of(&lab.modules.iter().map(String::as_str).collect())? {
            let file = self.kit.root().join(&path);
            let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
            hashes.insert(path, text_hash(&content));
        }
        Ok(hashes)
    }

    /// Like [`Apply::files_of`], for the kit as it was released.
    fn released_files_of(&self, lab: &Lab) -> BTreeMap<String, u32> {
        let files = self.released.iter().filter(|(path, _)| is_of_lab(path, lab) && is_graded(path));
        files.map(|(path, content)| (path.clone(), text_hash(content))).collect()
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
            let seeds = |test: &Test| SeedRange { first: 1, last: test.seeds };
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
            saved_grades::update(self.catalog, self.kit, &binaries, &grades)?;
        }
        tell("It passes, so it stays as it is.");
        Ok(true)
    }

    /// The new content of each file of a lab that changes. `None` removes a file of a module that has grown into a folder.
    fn changes_to(&self, lab: &Lab) -> Result<BTreeMap<String, Option<String>>, Error> {
        if self.is_given(lab) {
            return Err(Error::Usage(format!(
                "this kit came with lab {} finished, so it has no skeleton to fill in",
                lab.id
            )));
        }
        let present = self.files_of(lab)?;
        let mut changes: BTreeMap<_, _> = present.keys().map(|path| (path.clone(), None)).collect();
        for path in self.released_files_of(lab).into_keys() {
            let skeleton = String::from_utf8_lossy(&self.released[&path]);
            let text = self.answers.file(&path, &skeleton, |task| self.scope.has(task))?;
            if present.get(&path) == Some(&text_hash(text.as_bytes())) {
                changes.remove(&path);
            } else {
                changes.insert(path, Some(text));
            }
        }
        Ok(changes)
    }

    /// Says what replacing `labs` would do, asks, and does it.
    fn replace(&self, labs: &[&Lab]) -> Result<(), Error> {
        let mut files = BTreeMap::new();
        for lab in labs {
            files.extend(self.changes_to(lab)?);
        }
        if files.is_empty() {
            tell(&format!("Your files already have {}.", self.what(labs)));
            return Ok(());
        }
        tell(&format!("This puts {} into your kit. It replaces:", self.what(labs)));
        for (path, text) in &files {
            put(format_args!("  {path}{}\n", if text.is_none() { " (removed)" } else { "" }));
        }
        self.name_lost_stages(labs)?;
        if can_ask() {
            // An earlier lab may have been replaced already.
            ask_to_continue()
                .map_err(|_| Error::Interrupted("cancelled; these files were not replaced".into()))?;
        }

        let root = self.kit.root();
        let (existing, new): (Vec<&str>, Vec<&str>) =
            files.keys().map(String::as_str).partition(|path| root.join(path).is_file());
        let changes: Vec<Change<'_>> =
            files.iter().map(|(path, text)| (path.as_str(), text.as_deref().map(str::as_bytes))).collect();
        // An open `watch` reads the grades as soon as the files change.
        let is_undone = |id: &str| self.catalog.test(id).is_some_and(|test| self.scope.undoes(test, labs));
        saved_grades::forget(self.kit, is_undone)?;
        set_focus(self.kit, None)?;
        if let Some(backup) = backups::apply(root, &changes, &existing)? {
            explain_backup(backup.strip_prefix(root).unwrap_or(&backup), &new);
        }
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

    fn name_lost_stages(&self, labs: &[&Lab]) -> Result<(), Error> {
        let saved = saved_grades::read(self.kit)?;
        let is_affected = |stage: &&Stage| {
            self.catalog.tests_of(&stage.id).all(|test| saved.has_ever_passed(&test.id))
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
        Ok(())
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

/// Says how to undo a replacement. The `new` files did not exist before it.
fn explain_backup(folder: &Path, new: &[&str]) {
    let deletion = if new.is_empty() { String::new() } else { format!(", and delete {}", new.join(" and ")) };
    tell(&format!(
        "Done. Your versions are in {}. To get them back, copy each file from there to the same path in the kit{deletion}.",
        shown(folder)
    ));
}

fn names(stages: &[&Stage]) -> String {
    stages.iter().map(|stage| stage.id.to_uppercase()).collect::<Vec<_>>().join(", ")
}

fn tell(sentence: &str) {
    for line in terminal::wrapped(sentence, terminal::width()) {
        put(format_args!("{line}\n"));
    }
}
