//! Compares a service's state with its copy after a restart, an installed snapshot or a shard move.

use std::collections::BTreeSet;

use super::lineage::Link;
use crate::analysis::replicas::{Input, Replicas};
use crate::report::{Detail, Level, Section, SectionKind};
use crate::shorten::distinct;
use crate::variables::{Field, abridged};

const FIELDS_MAX: usize = 2;
const VALUE_WIDTH: usize = 20;

pub(super) struct Difference<'a> {
    pub(super) field: &'a Field,
    pub(super) key: Option<&'a str>,
    source: Option<&'a str>,
    copy: Option<&'a str>,
}

/// What differs across a link. It is empty unless the link is a copy, and both states are known.
pub(super) fn differences<'a>(replicas: &'a Replicas<'a>, link: &Link<'a>) -> Vec<Difference<'a>> {
    let Some(source) = link.source.filter(|source| source.is_exact && link.delivery.is_exact) else {
        return Vec::new();
    };
    let shard = replicas.request_of(link.delivery).and_then(|install| install.shard);
    let (old, new) = (replicas.state_after(source), replicas.state_after(link.delivery));
    let mut found = Vec::new();
    for &field in BTreeSet::from_iter(old.keys().chain(new.keys())) {
        let (old, new) = (old.get(field), new.get(field));
        // A move changes a shard's number and status, but not its collections. Freeze may have emptied those.
        let is_compared = |key: Option<&str>, source: Option<&str>| {
            shard.is_none() || (field.shard() == shard && key.is_some() && source.is_some() && new.is_some())
        };
        for &key in BTreeSet::from_iter(old.into_iter().chain(new).flat_map(|elements| elements.keys())) {
            // An empty value reads like a missing one.
            let [source, copy] =
                [old, new].map(|elements| elements?.get(&key).copied().filter(|text| *text != "\"\""));
            if source != copy && is_compared(key, source) && !replicas.is_local(field) {
                found.push(Difference { field, key, source, copy });
            }
        }
    }
    found
}

/// The section for some `differences`, most relevant first.
pub(super) fn section(
    replicas: &Replicas<'_>,
    link: &Link<'_>,
    differences: &[Difference<'_>],
) -> Option<Section> {
    let (names, index) = (&replicas.trace.names, link.delivery.index);
    let (from, to) = (&names[link.source?.node], &names[link.delivery.node]);
    let title = match link.delivery.input {
        Input::Start => format!("{from}'s state at entry {index} -> {to}'s after its restart"),
        Input::Snapshot => format!("{from}'s state at entry {index} -> {to}'s after that snapshot"),
        Input::Entry(_) => format!("{from}'s shard at Freeze -> {to}'s after Install"),
    };
    let mut fields = BTreeSet::new();
    let firsts = Vec::from_iter(differences.iter().filter(|difference| fields.insert(difference.field)));
    let row = |(number, Difference { field, key, source, copy }): (usize, &Difference<'_>)| {
        let key = key.map(|key| format!("[{}]", abridged(key, VALUE_WIDTH))).unwrap_or_default();
        let sides = [source, copy].map(|text| match *text {
            None => "missing",
            Some("") => "present",
            Some(text) => text,
        });
        let [source, copy] = distinct(sides, VALUE_WIDTH);
        let mut text = format!("{}{key}: {source} -> {copy}", field.name);
        let more = differences.iter().filter(|other| other.field == *field).count() - 1;
        text.extend((more > 0).then(|| format!(", and {more} more")));
        text.extend(
            (number == FIELDS_MAX && fields.len() > number)
                .then(|| format!("; {} fields differ", fields.len())),
        );
        Detail::new(Level::Top, text).into()
    };
    Some(Section::new(SectionKind::Copy, title, (1..=FIELDS_MAX).zip(firsts).map(row).collect()))
}
