//! The interactive screen of `cargo lab watch`: the stage's progress, a pane that scrolls, a status line and the keys.

use std::collections::BTreeSet;
use std::iter;

use labgrading::{Catalog, Class, Stage, Test};
use labtrace::report::wrap;

use super::grades::some;
use super::watch::{WatchBody, WatchScreen};
use crate::run::status::{Status, Statuses};
use crate::terminal::{BAD, DULL, GOOD, STRONG, Size, clipped, fitted, painted};

/// The rows above and below the pane.
const FRAME_ROWS: usize = 5;

/// A horizontal rule shows a fact only if it has more columns than this for it.
const FACT_MIN: usize = 10;

pub(crate) fn pane_height(size: Size) -> usize {
    size.rows.saturating_sub(FRAME_ROWS).max(1)
}

pub(crate) struct Dashboard<'a> {
    pub(crate) catalog: &'a Catalog,
    /// The stage whose progress is shown.
    pub(crate) stage: &'a Stage,
    pub(crate) screen: &'a WatchScreen<'a>,
    /// What the grader is doing, unless it is idle.
    pub(crate) progress: Option<&'a str>,
    pub(crate) is_in_long_run: bool,
    /// The pane, without colours, and its first line that is shown.
    pub(crate) text: &'a str,
    pub(crate) scroll: usize,
    pub(crate) keys: &'a str,
}

impl Dashboard<'_> {
    /// One line for each of the terminal's rows.
    pub(crate) fn draw(&self, size: Size) -> String {
        let (width, height) = (size.columns, pane_height(size));
        // A report can quote the student's text, which must not control the terminal.
        let fit = |line: &str| clipped(&line.replace(char::is_control, " "), width);
        let rule = |style, fact: Option<String>, hidden: usize, side: &str, keys: &str| {
            let label = if hidden > 0 { format!(" {hidden} more {side} ({keys}) --") } else { String::new() };
            let room = width.saturating_sub(label.len());
            let fact = fact
                .filter(|_| room > FACT_MIN)
                .map(|fact| clipped(&format!("{fact} "), room))
                .unwrap_or_default();
            let rest = width - fact.chars().count();
            painted(style, fact) + &fit(&format!("{label:->rest$}"))
        };
        let pane = self.text.lines().skip(self.scroll).chain(iter::repeat("")).take(height).map(fit);
        let below = self.text.lines().count().saturating_sub(self.scroll + height);
        let (style, status) = self.status();
        let top = [
            painted(STRONG, fit(&self.heading())),
            rule(BAD, self.screen.also_failing.clone(), self.scroll, "above", "up arrow"),
        ];
        let bottom = [
            rule(DULL, self.screen.waiting(), below, "below", "down arrow, Space"),
            painted(style, fit(&status)),
            fit(self.keys),
        ];
        top.into_iter().chain(pane).chain(bottom).take(size.rows).map(|line| line + "\n").collect()
    }

    /// Such as `2A leader election   task 2 of 4 [#>..]   3/30 tests   3/42 points`.
    fn heading(&self) -> String {
        let stage = self.stage;
        let grades = &self.screen.expected;
        let all = Vec::from_iter(self.catalog.tests_of(&stage.id).filter(|test| grades.is_judged(&test.id)));
        let passed = Vec::from_iter(all.iter().copied().filter(|test| grades.has_passed(&test.id)));
        let current =
            self.screen.task.filter(|test| test.stage() == stage.id).and_then(|test| test.owning_task);
        let mark = |task| {
            let mut tests = all.iter().filter(|test| test.is_checkpoint && test.owning_task == Some(task));
            if current == Some(task) {
                '>'
            } else if tests.all(|test| test.task > Some(task) || !grades.is_open(&test.id)) {
                '#'
            } else {
                '.'
            }
        };
        let bar = String::from_iter(
            BTreeSet::from_iter(all.iter().filter_map(|test| test.owning_task)).into_iter().map(mark),
        );
        let task = current.map_or("tasks".into(), |task| format!("task {task} of {}", bar.len()));
        let [scored, possible] =
            [&passed, &all].map(|tests| tests.iter().map(|test| test.points).sum::<u32>());
        let (id, title) = (stage.id.to_uppercase(), &stage.title);
        if grades.of_stage(&stage.id).filter(|status| **status == Status::Assumed).count() == all.len() {
            return format!("{id} {title}   from the answer");
        }
        let is_outdated = passed.iter().any(|test| !self.screen.grades.tests.contains_key(&test.id));
        // Long tests that wait have lost no points.
        let waiting = all.iter().filter(|test| !test.is_checkpoint && !grades.has_passed(&test.id)).count();
        let age = match waiting {
            _ if is_outdated => " (old)".into(),
            1.. if self.screen.do_long_tests_wait => format!(", {waiting} not run"),
            _ => String::new(),
        };
        format!(
            "{id} {title}   {task} [{bar}]   {}/{} tests   {scored}/{possible} points{age}",
            passed.len(),
            all.len()
        )
    }

    fn status(&self) -> (anstyle::Style, String) {
        let WatchScreen { body, changes, way_on, long_run, .. } = self.screen;
        let way_on = way_on.map(|way| way.describe("press g"));
        let long_run = long_run.as_ref().map(|long_run| long_run.line(self.is_in_long_run));
        match self.progress {
            Some(progress) => (DULL, format!("Grading... {progress}")),
            None if matches!(body, WatchBody::Error(_)) => {
                (BAD, "Your code cannot be run. Fix the first error (Esc shows it), and save.".into())
            }
            None if way_on.is_some() => (anstyle::Style::new(), way_on.unwrap_or_default()),
            None if long_run.is_some() => (DULL, long_run.unwrap_or_default()),
            None if !changes.red.is_empty() => (BAD, format!("Newly red: {}", some(&changes.red, 1))),
            None if !changes.green.is_empty() => (GOOD, format!("Now passing: {}", some(&changes.green, 1))),
            None if changes.further.is_some() => {
                (GOOD, "Progress: the tests get past another `todo!`.".into())
            }
            None => (anstyle::Style::new(), "Save a file to rerun the tests.".into()),
        }
    }
}

/// A stage's tests in the order of the list: by the task after which they pass.
pub(crate) fn listed<'a>(catalog: &'a Catalog, stage: &'a str) -> impl Iterator<Item = &'a Test> {
    let mut tests: Vec<&Test> = catalog.tests_of(stage).collect();
    tests.sort_by_key(|test| test.task_order());
    tests.into_iter()
}

/// A test's line in the list. It has a result only if `saved` has a grade for it.
pub(crate) fn list_row(test: &Test, saved: &Statuses, has_cursor: bool) -> String {
    let result = match saved.tests.get(&test.id) {
        None | Some(Status::Outdated(_)) => "",
        Some(Status::Passed { unconfirmed: Some(_), .. }) => "ok?",
        Some(Status::Passed { .. } | Status::Assumed) => "ok",
        Some(Status::PartlyRun) => "part",
        Some(Status::Failed(failure)) => match failure.class {
            Class::NotStarted => "todo",
            Class::NotJudged => "-",
            _ => "FAIL",
        },
    };
    let task = test.due_task().map(|task| format!("task {task}: ")).unwrap_or_default();
    format!(
        "{} {result:<4}  {:<26} {task}{}\n",
        if has_cursor { '>' } else { ' ' },
        test.function(),
        test.title
    )
}

/// Lays out the book's Markdown for a terminal: without comments, pictures and link targets, and with paragraphs rewrapped.
pub(crate) fn prose(markdown: &str, width: usize) -> String {
    let without = |text: &str, open: &str, close: &str, rest: &str| {
        let mut parts = text.split(open);
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |kept, part| kept + rest + part.split_once(close).map_or(part, |(_, after)| after))
    };
    let mut text = String::new();
    for (number, part) in without(&markdown.replace('\r', ""), "<!--", "-->", "").split("```").enumerate() {
        if number % 2 == 1 {
            text.extend(
                part.lines().skip(1).map(|line| fitted(&format!("    {line}"), width)).chain(["\n".into()]),
            );
            continue;
        }
        let part = without(part, "](", ")", "]").replace("**", "");
        for paragraph in
            part.split("\n\n").map(str::trim).filter(|text| !text.is_empty() && !text.starts_with(['<', '!']))
        {
            text +=
                &if paragraph.starts_with('|') { table(paragraph, width) } else { flowed(paragraph, width) };
            text.push('\n');
        }
    }
    text.trim_end().into()
}

/// Wraps `text` after `label`, with a hanging indent.
fn hanging(label: &str, text: &str, width: usize) -> String {
    let lines = wrap(text, width.saturating_sub(label.len()).max(1));
    format!("{label}{}\n", lines.join(&format!("\n{}", " ".repeat(label.len()))))
}

/// Rewraps a paragraph or a list.
fn flowed(paragraph: &str, width: usize) -> String {
    let mut items: Vec<(&str, String)> = Vec::new();
    for line in paragraph.lines() {
        let numbered = line.trim_start_matches(char::is_numeric).strip_prefix(". ");
        match (line.strip_prefix("- ").or(numbered), items.last_mut()) {
            (Some(rest), _) => items.push((&line[..line.len() - rest.len()], rest.into())),
            (None, Some((_, text))) => text.extend([" ", line.trim()]),
            (None, None) => items.push(("", line.into())),
        }
    }
    items.iter().map(|(label, text)| hanging(label, text, width)).collect()
}

/// Few tables fit a terminal, so each row becomes a list item, with a line for each cell.
fn table(markdown: &str, width: usize) -> String {
    let rows = Vec::from_iter(
        markdown.lines().map(|row| Vec::from_iter(row.trim_matches('|').split(" |").map(str::trim))),
    );
    let cells = rows
        .iter()
        .skip(2)
        .flat_map(|row| iter::zip(&rows[0], row).filter(|(_, cell)| !cell.is_empty()).enumerate());
    String::from_iter(cells.map(|(column, (heading, cell))| {
        let text = if heading.is_empty() { cell.to_string() } else { format!("{heading}: {cell}") };
        hanging(if column == 0 { "- " } else { "  " }, &text, width)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_tables_stay_readable_in_a_narrow_terminal() {
        let markdown = "1. adopt a **higher**\n   term first\n2. reply\n\n| term | vote |\n|---|---|\n| lower | denied |";
        assert_eq!(
            prose(markdown, 20),
            "1. adopt a higher\n   term first\n2. reply\n\n- term: lower\n  vote: denied"
        );
    }
}
