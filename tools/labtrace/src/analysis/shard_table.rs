//! The shards of lab 4 as the servers' own variables have them.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::report::{Row, Section, SectionKind};
use crate::trace::Trace;
use crate::variables::{Field, LIST, MAP, abridged};

/// The number of rows.
const ROWS_MAX: usize = 4;

/// A field's value, or the number of its elements.
#[derive(Default)]
struct Cell<'a> {
    value: Option<&'a str>,
    elements: usize,
}

/// The failed shard on each server or, with a single server, the shards that it has changed. Equal rows are merged.
pub(super) fn shard_table(trace: &Trace, at: Duration) -> Section {
    let mut shards: BTreeMap<(usize, usize), BTreeMap<&Field, Cell<'_>>> = BTreeMap::new();
    let mut changed = Vec::from_iter(trace.failed_shard);
    for update in trace.updates.iter().take_while(|update| update.at <= at) {
        for (shard, write) in update.writes.iter().filter_map(|write| Some((write.field.shard()?, write))) {
            let cell = shards.entry((shard, update.node)).or_default().entry(&write.field).or_default();
            match write.key {
                None => *cell = Cell { value: write.new.as_deref(), elements: 0 },
                Some(_) => {
                    cell.elements = (cell.elements + usize::from(write.new.is_some()))
                        .saturating_sub(usize::from(write.old.is_some()))
                }
            }
            if trace.is_scripted && !update.is_initial && !changed.contains(&shard) {
                changed.push(shard);
            }
        }
    }
    let mut rows: Vec<(String, String)> = Vec::new();
    for ((shard, node), cells) in shards.iter().filter(|((shard, _), _)| changed.contains(shard)) {
        let cells = cells.iter().filter_map(|(field, cell)| match cell.value? {
            LIST | MAP => (cell.elements > 0).then(|| format!("{} in {}", cell.elements, field.short_name())),
            value => Some(format!("{} {}", field.short_name(), abridged(value, 16))),
        });
        let text = format!("shard {shard}: {}", Vec::from_iter(cells).join(", "));
        match rows.iter_mut().find(|(_, other)| *other == text) {
            Some((servers, _)) => *servers += &format!(" {}", trace.names[*node]),
            None => rows.push((trace.names[*node].clone(), text)),
        }
    }
    let cells = Vec::from_iter(rows.into_iter().take(ROWS_MAX).map(|(servers, text)| vec![servers, text]));
    let table = (!cells.is_empty()).then_some(Row::Table(cells));
    Section::new(SectionKind::Shards, "at the failure, from the servers' variables", Vec::from_iter(table))
}
