//! Compares two versions of an assignment's decisions by their effect, so that the layout of a table does not matter.

use std::collections::{BTreeMap, BTreeSet};

use super::setting::Setting;
use super::{Decisions, policy_lines};
use crate::class::roster::authors::Author;

/// The lines of a setting, by their meaning.
type Lines = BTreeMap<Vec<String>, String>;

pub(crate) struct Difference {
    pub(crate) setting: Setting,
    pub(crate) only_other: Vec<String>,
    pub(crate) only_current: Vec<String>,
}

/// The settings that `other` has changed since the common `base`, and that `current` has otherwise.
pub(crate) fn differences(
    current: &Decisions,
    other: &Decisions,
    base: Option<&Decisions>,
    authors: &[Author],
) -> Vec<Difference> {
    let current = settings(current, authors);
    let other = settings(other, authors);
    let base = base.map(|base| settings(base, authors));
    let none = Lines::new();
    let mut differences = Vec::new();
    for setting in current.keys().chain(other.keys()).collect::<BTreeSet<_>>() {
        let ours = current.get(setting).unwrap_or(&none);
        let theirs = other.get(setting).unwrap_or(&none);
        let is_unchanged =
            base.as_ref().is_some_and(|base| base.get(setting).unwrap_or(&none).keys().eq(theirs.keys()));
        if !is_unchanged && !ours.keys().eq(theirs.keys()) {
            differences.push(Difference {
                setting: setting.clone(),
                only_other: only_in(theirs, ours),
                only_current: only_in(ours, theirs),
            });
        }
    }
    differences
}

fn only_in(lines: &Lines, others: &Lines) -> Vec<String> {
    lines.iter().filter(|(meaning, _)| !others.contains_key(*meaning)).map(|(_, line)| line.clone()).collect()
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
    for (setting, rows) in decisions.rows(authors) {
        for row in rows {
            add(setting.clone(), row.meaning, row.quote);
        }
    }
    settings
}
