//! What `cargo lab bugs` has recorded: the test that first caught each bug, and the rule that its report cites.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::{Definition, definitions, in_kit};

const TABLE: &str = "staff/bugs/TABLE.md";
const REPORTS: &str = "staff/bugs/REPORTS.md";

/// The indentation of a continued line in a report.
const CONTINUED: &str = "            ";

pub(super) struct Evidence {
    /// For each bug, the test that caught it first; empty if none did.
    pub(super) first_tests: BTreeMap<String, String>,
    /// For each rule, the bugs whose reports cite it.
    pub(super) caught: BTreeMap<String, BTreeSet<String>>,
}

impl Evidence {
    pub(super) fn read() -> Evidence {
        let read = |file| fs::read_to_string(in_kit(file)).expect("`cargo lab bugs` has written it");
        let (table, reports, definitions) = (read(TABLE), read(REPORTS), definitions());
        let rows = table.lines().filter_map(|line| line.strip_prefix("| ")).skip(1);
        let first_tests = rows.map(|row| (first_word(row), row.split('`').nth(1).unwrap_or_default().into()));
        let cited: Vec<_> =
            reports.split("\n## ").skip(1).map(|report| (first_word(report), cited_in(report))).collect();
        let caught = definitions.iter().map(|(name, definition)| {
            let text =
                as_printed(definition.alias_of.as_ref().map_or(definition, |other| &definitions[other]));
            let bugs = cited.iter().filter(|(_, rule)| *rule == text).map(|(bug, _)| bug.clone());
            (name.clone(), bugs.collect())
        });
        Evidence { first_tests: first_tests.collect(), caught: caught.collect() }
    }

    /// The bugs whose reports cite one of `rules`.
    pub(super) fn caught_by_rules(&self, rules: &[&str]) -> BTreeSet<&str> {
        rules.iter().filter_map(|&rule| self.caught.get(rule)).flatten().map(String::as_str).collect()
    }

    /// The bugs that one of `tests` caught first.
    pub(super) fn caught_by_tests(&self, tests: &[&str]) -> BTreeSet<&str> {
        let caught = self.first_tests.iter().filter(|(_, test)| tests.contains(&test.as_str()));
        caught.map(|(bug, _)| bug.as_str()).collect()
    }
}

fn first_word(text: &str) -> String {
    text.split(' ').next().unwrap_or_default().into()
}

/// The text of a report's `checked` line.
fn cited_in(report: &str) -> String {
    let (_, rest) = report.split_once("\n  checked ").expect("every report cites a rule");
    let lines =
        rest.lines().enumerate().take_while(|(number, line)| *number == 0 || line.starts_with(CONTINUED));
    lines.flat_map(|(_, line)| line.split_whitespace()).collect::<Vec<_>>().join(" ")
}

/// A rule as reports print it.
fn as_printed(rule: &Definition) -> String {
    match rule.words.as_slice() {
        [text, source] if !source.is_empty() => format!("{text} ({source})"),
        words => words.concat(),
    }
}
