//! Formats the list of experiments, and the results of one.

use lab::terminal::{STRONG, painted};
use labtrace::report::wrap;

use super::arguments::{Arguments, COMMAND, WIDTH, capitalized};
use super::lesson::Lesson;
use crate::experiment::Row;
use crate::families::{FAMILIES, Family, experiments};

/// Lists the experiments of each family.
pub(super) fn list<'a>(families: impl IntoIterator<Item = &'a Family>) -> String {
    let longest = experiments().map(|experiment| experiment.name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for Family { name, page, experiments } in families {
        text += &format!("{} (handouts/src/{page})\n", painted(STRONG, name));
        for experiment in *experiments {
            text += &hanging(&format!("  {:longest$}  ", experiment.name), &capitalized(experiment.summary));
        }
        text += "\n";
    }
    text + &format!("Run one with `{COMMAND} NAME`; add --help for its parameters.\n")
}

/// The scenario and its settings, a row for each design, the conclusion, and each design's first violation.
pub(super) fn results(arguments: &Arguments, rows: &[(&str, Row)]) -> String {
    let Arguments { experiment, settings, seed, .. } = arguments;
    let values =
        experiment.parameters.iter().map(|one| format!(" --{}={}", one.name, settings.get(one.name)));
    let lesson = Lesson::of(experiment);
    let mut text = hanging("", &lesson.scenario);
    for family in
        FAMILIES.iter().filter(|family| family.experiments.iter().any(|one| one.name == experiment.name))
    {
        text += &format!("book: handouts/src/{}\n", family.page);
    }
    text += &hanging("settings: ", &format!("--seed={seed}{}", String::from_iter(values)));
    let has_violations = rows.iter().any(|(_, row)| !row.violations.is_empty());
    text += &format!("\n{}\n", aligned(&cells(arguments, rows, has_violations)));
    if experiment.runs > 1 {
        let which = if has_violations { "those without a violation" } else { "all of them" };
        text += &format!("{} seeds per design; the means cover {which}.\n", experiment.runs);
    }
    for answer in lesson.questions.iter().filter_map(|question| question.answered(experiment, rows)) {
        text += &hanging("", &answer);
    }
    for (design, row) in rows {
        let Some((seed, message)) = row.violations.first() else { continue };
        let changed = experiment.parameters.iter().filter(|one| settings.get(one.name) != one.default);
        let options =
            String::from_iter(changed.map(|one| format!(" --{} {}", one.name, settings.get(one.name))));
        text += &format!("\n{design}, seed {seed}:\n{}", hanging("  ", message));
        text += &format!("  {COMMAND} {} --design {design} --seed {seed}{options} --view\n", experiment.name);
    }
    text
}

/// The text of each cell, starting with the headings.
fn cells(arguments: &Arguments, rows: &[(&str, Row)], has_violations: bool) -> Vec<Vec<String>> {
    let (columns, counts) = (arguments.experiment.columns, has_violations || arguments.experiment.runs > 1);
    let headings =
        counts.then_some("violations").into_iter().chain(columns.iter().map(|(heading, _)| *heading));
    let mut table = vec![Vec::from_iter(["design"].into_iter().chain(headings).map(String::from))];
    for (design, Row { outcome, violations }) in rows {
        let means = columns.iter().enumerate().map(|(column, &(_, decimals))| {
            outcome.as_ref().map_or("-".into(), |outcome| format!("{:.decimals$}", outcome.cells[column]))
        });
        let count = counts.then(|| violations.len().to_string());
        table.push([(*design).to_owned()].into_iter().chain(count).chain(means).collect());
    }
    table
}

/// Aligns the first column to the left, and the others to the right.
fn aligned(table: &[Vec<String>]) -> String {
    let width = |column: usize| table.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let line = |row: &Vec<String>| {
        let numbers = (1..row.len()).map(|column| format!("  {:>1$}", row[column], width(column)));
        format!("{:1$}", row[0], width(0)) + &String::from_iter(numbers)
    };
    let lines = table[1..].iter().map(|row| line(row) + "\n");
    format!("{}\n{}", painted(STRONG, line(&table[0])), String::from_iter(lines))
}

/// Wraps `text` to the right of `label`.
fn hanging(label: &str, text: &str) -> String {
    let indent = " ".repeat(label.len());
    format!("{label}{}\n", wrap(text, WIDTH - label.len()).join(&format!("\n{indent}")))
}
