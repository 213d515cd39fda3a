//! The state of the groups at one point in time: their shards, their leaders, and the servers that are down.

use std::time::Duration;

use crate::groups::Group;
use crate::server_state::{Role, ServerStates};
use crate::shards::{ShardChange, ShardOwnership};
use crate::trace::Trace;

const HEADINGS: [&str; 6] = ["group", "serving", "frozen", "awaiting", "leader", "down"];

impl Trace {
    /// Formats one line per group at time `at`. Empty columns, such as the leaders of scripted groups, are omitted.
    /// Returns no lines if nothing is known.
    pub fn groups_at(&self, at: Duration) -> Vec<String> {
        let (stays, then) = (ShardOwnership::all(&self.shards), self.states_at(at).unwrap_or_default());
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
                self.leader(group, &then).unwrap_or_default(),
                Vec::from_iter(down.map(|node| self.names[node].as_str())).join(" "),
            ]
        };
        let rows: Vec<_> = self.groups().map(row).collect();
        if rows.iter().all(|row| row[1..].iter().all(String::is_empty)) {
            return Vec::new();
        }
        let mut lines = vec![String::new(); rows.len() + 1];
        for (column, heading) in HEADINGS.into_iter().enumerate() {
            let cells = rows.iter().map(|row| row[column].as_str());
            let Some(widest @ 1..) = cells.clone().map(str::len).max() else { continue };
            let width = widest.max(heading.len()) + 2;
            for (line, cell) in lines.iter_mut().zip([heading].into_iter().chain(cells)) {
                line.push_str(&format!("{:width$}", if cell.is_empty() { "-" } else { cell }));
            }
        }
        lines.iter().map(|line| line.trim_end().to_owned()).collect()
    }

    /// The leader with the highest term, since an isolated leader may be unaware of its successor.
    fn leader(&self, group: Group, then: &ServerStates) -> Option<String> {
        let leaders = group.nodes().filter_map(|node| {
            let known = then.get(node)?.known;
            (known.is_up && known.role == Role::Leader).then_some((known.term?, node))
        });
        leaders.max().map(|(term, node)| format!("{}, term {term}", self.names[node]))
    }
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
