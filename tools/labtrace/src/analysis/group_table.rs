//! The state of the groups at one point in time: their shards, their leaders, and the servers that are down.

use std::time::Duration;

use crate::groups::Group;
use crate::report::{Row, Section, SectionKind};
use crate::server_state::{Role, ServerStates};
use crate::shards::{ShardChange, ShardOwnership};
use crate::trace::Trace;

const HEADINGS: [&str; 6] = ["group", "serving", "frozen", "awaiting", "leader", "down"];

/// One row per group at time `at`. Empty columns, such as the leaders of scripted groups, are omitted. `None` if
/// nothing is known.
pub(super) fn group_table(trace: &Trace, at: Duration) -> Option<Section> {
    let (stays, then) = (ShardOwnership::all(&trace.shards), trace.states_at(at).unwrap_or_default());
    let row = |group: Group| {
        let shards = |step| {
            let here =
                stays.iter().filter(|stay| stay.group == group.letter && stay.step_at(at) == Some(step));
            in_ranges(here.map(|stay| stay.shard).collect())
        };
        let down = group.nodes().filter(|&node| then.get(node).is_some_and(|server| !server.known.is_up));
        [
            group.letter.to_string(),
            shards(ShardChange::Installed),
            shards(ShardChange::Frozen),
            shards(ShardChange::Assigned),
            leader(trace, group, &then).unwrap_or_default(),
            Vec::from_iter(down.map(|node| trace.names[node].as_str())).join(" "),
        ]
    };
    let rows: Vec<_> = trace.groups().map(row).collect();
    if rows.iter().all(|row| row[1..].iter().all(String::is_empty)) {
        return None;
    }
    let mut table = vec![Vec::new(); rows.len() + 1];
    for (column, heading) in HEADINGS.into_iter().enumerate() {
        let cells = rows.iter().map(|row| row[column].as_str());
        if cells.clone().any(|cell| !cell.is_empty()) {
            for (row, cell) in table.iter_mut().zip([heading].into_iter().chain(cells)) {
                row.push(if cell.is_empty() { "-" } else { cell }.to_owned());
            }
        }
    }
    Some(Section::new(
        SectionKind::Groups,
        "at the failure, inferred from their messages",
        vec![Row::Table(table)],
    ))
}

/// The leader with the highest term, since an isolated leader may be unaware of its successor.
fn leader(trace: &Trace, group: Group, then: &ServerStates) -> Option<String> {
    let leaders = group.nodes().filter_map(|node| {
        let known = then.get(node)?.known;
        (known.is_up && known.role == Role::Leader).then_some((known.term?, node))
    });
    leaders.max().map(|(term, node)| format!("{}, term {term}", trace.names[node]))
}

/// Formats shard IDs compactly, as in `0-3 6 7`.
fn in_ranges(mut shards: Vec<usize>) -> String {
    shards.sort_unstable();
    let ranges = shards.chunk_by(|one, next| one + 1 == *next).map(|range| match range {
        [first, _, .., last] => format!("{first}-{last}"),
        few => Vec::from_iter(few.iter().map(usize::to_string)).join(" "),
    });
    Vec::from_iter(ranges).join(" ")
}
