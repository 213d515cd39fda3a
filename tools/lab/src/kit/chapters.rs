//! Finds the part of the book that is about a test.

use std::fs;
use std::path::Path;

use labgrading::{Stage, Test};

use crate::error::Error;
use crate::kit::{FIRST_PAGE, Kit};

/// The heading of the first task, which the book's first page teaches.
const FIRST_TASK: &str = "## Write the voter";

/// The heading above the descriptions of the tests that have no task.
const TESTS: &str = "## What each test does";

/// Markdown from the book, without its folded hints and answers.
pub(crate) struct Passage {
    pub(crate) markdown: String,
    /// The byte offset at which to start reading.
    pub(crate) start: usize,
}

/// What the student wants to read about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Task,
    /// The test's own rule. If another section than its task's teaches that, it has a comment `<!-- teaches ID -->`.
    Rule,
}

/// The page with a stage's rules, tests and usual causes of failure.
fn rules_page(kit: &Kit, stage: &Stage) -> String {
    let page = format!("handouts/src/{}-rules.md", stage.id);
    if kit.root().join(&page).is_file() { page } else { stage.chapter.clone() }
}

/// The page and the anchor of a stage's table of usual causes. A course's own stage may have none.
pub(crate) fn causes_link(kit: &Kit, stage: &Stage) -> Option<String> {
    let page = rules_page(kit, stage);
    let has_table = fs::read_to_string(kit.root().join(&page)).ok()?.contains("\n## Reading a failure");
    has_table.then(|| format!("{page}#reading-a-failure"))
}

/// The section of a test's task or, if it has no task, its description among the stage's rules.
pub(crate) fn passage(kit: &Kit, stage: &Stage, test: &Test, purpose: Purpose) -> Result<Passage, Error> {
    let rules = rules_page(kit, stage);
    let page = Path::new(match (&*stage.id, test.owning_task) {
        ("2a", Some(1)) => FIRST_PAGE,
        (_, None) => &rules,
        _ => &stage.chapter,
    });
    let text =
        fs::read_to_string(kit.root().join(page)).map_err(|error| Error::file("read", page, &error))?;
    let mut passage = find(without_folds(&text), test, purpose);
    passage.markdown += &format!(
        "\n\nThis is from {}. `cargo lab book` opens the whole book, with its pictures.",
        page.display()
    );
    Ok(passage)
}

fn find(page: String, test: &Test, purpose: Purpose) -> Passage {
    let line_at = |from: usize, start: &str| page[from..].find(&format!("\n{start}")).map(|at| from + at + 1);
    let marker = line_at(0, &format!("<!-- teaches {} -->", test.id)).filter(|_| purpose == Purpose::Rule);
    let marked = marker.and_then(|marker| Some(page[..marker].rfind("\n##")? + 1));
    if let Some(start) = marked.or_else(|| line_at(0, &format!("## Task {}:", test.owning_task?))) {
        let end = line_at(start, "## ").unwrap_or(page.len());
        return Passage { markdown: page[start..end].into(), start: 0 };
    }
    let start = match test.owning_task {
        Some(_) => line_at(0, FIRST_TASK),
        None => line_at(0, TESTS).map(|heading| {
            let section = &page[heading..line_at(heading, "## ").unwrap_or(page.len())];
            // An item may describe several tests, or mention one that has an item of its own.
            let name = format!("`{}`", test.id);
            let own = section.find(&format!("\n- {name}"));
            let shared = || section[..section.find(&name)?].rfind("\n- ");
            own.or_else(shared).map_or(heading, |at| heading + at + 1)
        }),
    };
    Passage { markdown: page, start: start.unwrap_or(0) }
}

/// Replaces each outermost `<details>` element with a note. One that is never closed extends to the end.
fn without_folds(page: &str) -> String {
    let (mut text, mut depth) = (String::new(), 0_usize);
    for piece in page.split_inclusive('<') {
        // Each piece ends with the `<` of the tag that starts the next one.
        if piece.starts_with("details") {
            if depth == 0 {
                text.pop();
                text.push_str("(The book has a folded hint or answer here.)");
            }
            depth += 1;
        } else if let Some(rest) = piece.strip_prefix("/details>").filter(|_| depth > 0) {
            depth -= 1;
            text.push_str(if depth == 0 { rest } else { "" });
        } else if depth == 0 {
            text.push_str(piece);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use labgrading::Catalog;

    use super::*;

    #[test]
    fn folds_are_left_out_however_they_are_nested() {
        let folded = |page| without_folds(page).replace("(The book has a folded hint or answer here.)", "*");
        let nested = "a <b> <details><summary>x</summary>1<details open>2</details>3</details> `Vec<u8>` <details>4</details>.";
        assert_eq!(folded(nested), "a <b> * `Vec<u8>` *.");
        assert_eq!(folded("a <details>never closed"), "a *");
    }

    #[test]
    fn every_test_opens_at_its_task_or_among_the_descriptions_and_reveals_no_hint() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let (kit, catalog) = (Kit::at(root.clone(), root.join("target")), Catalog::load().unwrap());
        for test in &catalog.tests {
            let Passage { markdown, start } =
                passage(&kit, catalog.stage(test.stage()).unwrap(), test, Purpose::Task).unwrap();
            let (id, top) = (&test.id, &markdown[start..]);
            let is_right = match test.owning_task {
                Some(1) if test.stage() == "2a" => top.starts_with(FIRST_TASK),
                Some(task) => top.starts_with(&format!("## Task {task}:")),
                None if top.starts_with("- ") => {
                    top.split("\n- ").next().unwrap().contains(&format!("`{id}`"))
                }
                None => top.starts_with(TESTS),
            };
            assert!(is_right, "{id} opens at: {}", top.lines().next().unwrap());
            assert!(!markdown.contains("<summary>") && !markdown.contains("Code outline"), "{id}");
        }
        for (id, heading) in [("2a::late_votes", "### Requesting and"), ("2b::figure_8_rule", "## Figure 8")]
        {
            let test = catalog.test(id).unwrap();
            let passage = passage(&kit, catalog.stage(test.stage()).unwrap(), test, Purpose::Rule).unwrap();
            assert!(passage.markdown.starts_with(heading), "{id}");
        }
    }
}
