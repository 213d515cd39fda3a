//! Finds the section of the book that teaches a rule or a task.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use lab::internal::owning_task;
use labgrading::{Catalog, Hints, Test};

use crate::folder::{entries, file_name};

pub(crate) struct Book<'a> {
    pub(super) catalog: &'a Catalog,
    hints: Option<Hints>,
    /// The text of each page, by file name. Empty if the kit has no book, as on Gradescope.
    pages: BTreeMap<String, String>,
    folder: Option<PathBuf>,
}

pub(super) struct Section {
    pub(super) title: String,
    /// The page's file name.
    pub(super) page: String,
}

impl<'a> Book<'a> {
    /// The book of the kit in `root`.
    pub(crate) fn open(catalog: &'a Catalog, root: Option<&Path>) -> Book<'a> {
        let folder = root.map(|root| root.join("handouts/src"));
        let files = folder.as_ref().and_then(|folder| entries(folder).ok()).unwrap_or_default();
        let pages = files.iter().filter_map(|file| Some((file_name(file), fs::read_to_string(file).ok()?)));
        Book { catalog, hints: Hints::load().ok(), pages: pages.collect(), folder }
    }

    /// The file of a page, if the kit has it.
    pub(super) fn file(&self, page: &str) -> Option<PathBuf> {
        self.pages.get(page)?;
        std::path::absolute(self.folder.as_ref()?.join(page)).ok()
    }

    /// The task of a checkpoint, or the chapter of any other test.
    pub(super) fn of_test(&self, test: &Test) -> Option<Section> {
        let stage = self.catalog.stage(test.stage())?;
        let (id, page) = (stage.id.to_uppercase(), file_name(Path::new(&stage.chapter)));
        let Some(task) = owning_task(test) else {
            return Some(Section { title: format!("{id}: {}", stage.title), page });
        };
        let (text, heading) = (self.pages.get(&page).map_or("", String::as_str), format!("## Task {task}:"));
        let name = text.lines().find_map(|line| line.strip_prefix(&heading)).map(|name| format!(":{name}"));
        Some(Section { title: format!("{id}, task {task}{}", name.unwrap_or_default()), page })
    }

    /// The task that teaches a rule, or else the section that states it, or else that of a test that found it violated.
    pub(super) fn of_rule(&self, id: Option<&str>, has_failed: impl Fn(&Test) -> bool) -> Option<Section> {
        let teaches = |test: &&Test| {
            let rules = self.hints.as_ref().and_then(|hints| hints.rules_of(test)).unwrap_or_default();
            rules.iter().any(|rule| Some(&**rule) == id)
        };
        let tests = || self.catalog.tests.iter();
        let mut teacher = tests().filter(teaches).min_by_key(|test| !has_failed(test));
        // If nobody has failed where the rule is taught, the mistake is in the task whose checkpoint found it.
        if teacher.is_some_and(|test| !has_failed(test)) {
            teacher = tests().find(|test| test.is_checkpoint && has_failed(test)).or(teacher);
        }
        (teacher.and_then(|test| self.of_test(test)))
            .or_else(|| self.stating(id?))
            .or_else(|| self.of_test(tests().find(|test| has_failed(test))?))
    }

    /// The section with a comment such as `<!-- rules: NO_PANIC -->`.
    fn stating(&self, id: &str) -> Option<Section> {
        let states = |line: &str| {
            line.split_once("<!-- rules:").is_some_and(|(_, ids)| ids.split(' ').any(|it| it == id))
        };
        self.pages.iter().find_map(|(page, text)| {
            let section = text.split("\n## ").skip(1).find(|section| section.lines().any(states))?;
            Some(Section { title: section.lines().next()?.into(), page: page.clone() })
        })
    }
}
