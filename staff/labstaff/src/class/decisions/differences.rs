//! Compares two versions of an assignment's decisions by their effect, so that the layout of a table does not matter.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::setting::Setting;
use super::{Decisions, policy_lines};
use crate::class::roster::authors::Author;

/// The lines of a setting, by their meaning.
type Lines = BTreeMap<Vec<String>, String>;

pub(crate) struct Difference {
    pub(crate) setting: Setting,
    /// The lines that the other has added.
    pub(crate) only_other: Vec<String>,
    /// The lines that it has removed.
    pub(crate) only_current: Vec<String>,
}

/// The changes that `other` has made since the common `base`, and that `current` lacks. If the base is unknown, every
/// difference counts.
pub(crate) fn differences(
    current: &Decisions,
    other: &Decisions,
    base: Option<&Decisions>,
    authors: &[Author],
) -> Vec<Difference> {
    let base = settings(base.unwrap_or(current), authors);
    let current = settings(current, authors);
    let other = settings(other, authors);
    let none = Lines::new();
    let mut differences = Vec::new();
    for setting in current.keys().chain(other.keys()).collect::<BTreeSet<_>>() {
        let ours = current.get(setting).unwrap_or(&none);
        let theirs = other.get(setting).unwrap_or(&none);
        let common = base.get(setting).unwrap_or(&none);
        let mut difference =
            Difference { setting: setting.clone(), only_other: Vec::new(), only_current: Vec::new() };
        for (meaning, line) in theirs {
            if !common.contains_key(meaning) && !ours.contains_key(meaning) {
                difference.only_other.push(line.clone());
            }
        }
        for (meaning, line) in ours {
            if common.contains_key(meaning) && !theirs.contains_key(meaning) {
                difference.only_current.push(line.clone());
            }
        }
        if !difference.only_other.is_empty() || !difference.only_current.is_empty() {
            differences.push(difference);
        }
    }
    differences
}

fn settings(decisions: &Decisions, authors: &[Author]) -> BTreeMap<Setting, Lines> {
    let mut settings: BTreeMap<Setting, Lines> = BTreeMap::new();
    let mut add = |setting, meaning, line| settings.entry(setting).or_default().insert(meaning, line);
    for (key, value) in decisions.policy.into_iter().flat_map(policy_lines) {
        add(Setting::Policy, vec![key.into(), value.clone()], format!("{key} = {value}"));
    }
    for (test, points) in decisions.weights.values() {
        add(Setting::Weight(test.into()), vec![points.clone()], format!("--weight {test}={points}"));
    }
    for (name, settlement) in decisions.settlements.iter() {
        let line = format!("--settle {name}={}", settlement.earns.word());
        add(Setting::Settlement(name.clone()), vec![json!(settlement).to_string()], line);
    }
    for (setting, rows) in decisions.rows(authors) {
        for row in rows {
            add(setting.clone(), row.meaning, row.quote);
        }
    }
    settings
}
