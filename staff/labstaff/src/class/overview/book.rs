//! Finds the section of the book that teaches a rule or a task.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use labgrading::{Catalog, Hints, Test};
use labrelease::student_kit::{find_markers, for_students};

use crate::folder::{entries, file_name};

pub(crate) struct Book<'a> {
    pub(super) catalog: &'a Catalog,
    hints: Option<Hints>,
    /// The students' text of each page, by file name. Empty if the kit has no book, as on Gradescope.
    pages: BTreeMap<String, String>,
}

#[derive(PartialEq)]
pub(super) struct Section {
    pub(super) title: String,
    /// The page's file name.
    pub(super) page: String,
    /// Its Markdown, without the heading. Empty if the book lacks it.
    pub(super) text: String,
}

impl<'a> Book<'a> {
    /// The book of the kit in `root`.
    pub(crate) fn open(catalog: &'a Catalog, root: Option<&Path>) -> Book<'a> {
        let files = root.and_then(|root| entries(&root.join("handouts/src")).ok()).unwrap_or_default();
        // A page with a misspelled marker may still have its hidden text.
        let read = |file: &Path| {
            let released = for_students(&fs::read(file).ok()?).ok()?;
            if find_markers(&released).is_empty() { String::from_utf8(released).ok() } else { None }
        };
        let pages = files.iter().filter_map(|file| Some((file_name(file), read(file)?)));
        Book { catalog, hints: Hints::load().ok(), pages: pages.collect() }
    }

    /// The heading and the text of each section of a page, beginning with its introduction.
    fn sections(&self, page: &str) -> Vec<(&str, &str)> {
        let text = self.pages.get(page).map_or("", String::as_str);
        text.split("\n## ").map(|section| section.split_once('\n').unwrap_or((section, ""))).collect()
    }

    /// The task of a checkpoint, or the chapter of any other test.
    pub(super) fn of_test(&self, test: &Test) -> Option<Section> {
        let stage = self.catalog.stage(test.stage())?;
        let (id, page) = (stage.id.to_uppercase(), file_name(Path::new(&stage.chapter)));
        let sections = self.sections(&page);
        let Some(task) = test.owning_task else {
            return Some(Section {
                title: format!("{id}: {}", stage.title),
                page,
                text: sections[0].1.into(),
            });
        };
        let start = format!("Task {task}");
        let mut tasks =
            sections.into_iter().filter_map(|(heading, text)| Some((heading.strip_prefix(&start)?, text)));
        let (name, text) = tasks.find(|(name, _)| name.starts_with(':')).unwrap_or_default();
        Some(Section { title: format!("{id}, task {task}{}", name.trim_end()), page, text: text.into() })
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
        self.pages.keys().find_map(|page| {
            let (title, text) =
                self.sections(page).into_iter().skip(1).find(|(_, text)| text.lines().any(states))?;
            Some(Section { title: title.trim_end().into(), page: page.clone(), text: text.into() })
        })
    }
}
