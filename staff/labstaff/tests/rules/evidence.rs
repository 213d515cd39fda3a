//! What `cargo lab bugs` has recorded: the rules that each bug violates.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::{Definition, definitions, in_kit};

const TABLE: &str = "staff/bugs/TABLE.md";

pub(super) struct Evidence {
    /// For each bug, the text of the rules that it violates.
    pub(super) bugs: BTreeMap<String, Vec<String>>,
    /// For each rule, the bugs that violate it.
    pub(super) caught: BTreeMap<String, BTreeSet<String>>,
}

impl Evidence {
    pub(super) fn read() -> Evidence {
        let table = fs::read_to_string(in_kit(TABLE)).expect("`cargo lab bugs` has written it");
        let rows = table.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |")).skip(1);
        let bugs: BTreeMap<String, Vec<String>> = rows.map(parse_row).collect();
        let definitions = definitions();
        let caught = definitions.iter().map(|(name, definition)| {
            let text =
                as_printed(definition.alias_of.as_ref().map_or(definition, |other| &definitions[other]));
            let violating = bugs.iter().filter(|(_, rules)| rules.contains(&text));
            (name.clone(), violating.map(|(bug, _)| bug.clone()).collect())
        });
        Evidence { caught: caught.collect(), bugs }
    }

    /// The bugs that violate one of `rules`.
    pub(super) fn caught_by_rules(&self, rules: &[&str]) -> BTreeSet<&str> {
        rules.iter().filter_map(|&rule| self.caught.get(rule)).flatten().map(String::as_str).collect()
    }
}

/// A bug's ID, which is the first word of its row, and the rules in the last cell.
fn parse_row(row: &str) -> (String, Vec<String>) {
    let (id, rules) = (row.split(' ').next(), row.rsplit("| ").next());
    (id.unwrap_or_default().into(), rules.unwrap_or_default().split("<br>").map(String::from).collect())
}

/// A rule as reports print it.
fn as_printed(rule: &Definition) -> String {
    match rule.words.as_slice() {
        [text, source] if !source.is_empty() => format!("{text} ({source})"),
        words => words.concat(),
    }
}
