//! The lanes of a static diagram. From top to bottom: the test, the clients, the servers or groups, and the shards.

use std::collections::{BTreeMap, BTreeSet};

use labtrace::{Group, Row, ShardTimeline, TraceFile};

use crate::picture::theme;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lane {
    pub(super) top: f64,
    pub(super) height: f64,
}

impl Lane {
    pub(super) fn middle(self) -> f64 {
        self.top + self.height / 2.0
    }
}

pub(super) struct Layout {
    /// Indexed by node. Servers of collapsed groups and omitted clients have lanes of height 0.
    pub(super) nodes: Vec<Lane>,
    pub(super) groups: Vec<(Group, Lane)>,
    pub(super) shards: BTreeMap<usize, Lane>,
    pub(super) bottom: f64,
}

impl Layout {
    /// Lays out the lanes of a run. If there is a timeline, clients that are not involved in it are omitted.
    pub(super) fn new(
        sizes: &theme::Lane,
        trace: &TraceFile,
        rows: &[Row<'_>],
        timeline: Option<&ShardTimeline>,
    ) -> Layout {
        let mut bottom = 0.0;
        let mut next = |height: f64| {
            bottom += height;
            Lane { top: bottom - height, height }
        };
        let mut nodes = vec![Lane::default(); trace.names.len()];
        nodes[0] = next(sizes.test);
        let cast = timeline.map(|timeline| participants(trace, rows, timeline));
        for (node, lane) in nodes.iter_mut().enumerate().skip(trace.servers + 1) {
            if cast.as_ref().is_none_or(|cast| cast.contains(&node)) {
                *lane = next(sizes.client);
            }
        }
        if trace.groups.is_empty() {
            nodes[1..=trace.servers].fill_with(|| next(sizes.server));
        }
        let mut groups = Vec::new();
        for &group in &trace.groups {
            let is_unfolded = fails_within(trace, rows, group);
            let lane = next(if is_unfolded { sizes.client } else { sizes.group });
            for (number, node) in group.nodes().enumerate() {
                let top = lane.middle() + (number as f64 - (group.servers - 1) as f64 / 2.0) * sizes.folded;
                nodes[node] = if is_unfolded { next(sizes.server) } else { Lane { top, height: 0.0 } };
            }
            groups.push((group, lane));
        }
        let shards = BTreeSet::from_iter(trace.stays.iter().map(|stay| stay.shard));
        let shards = shards.into_iter().map(|shard| (shard, next(sizes.shard))).collect();
        Layout { nodes, groups, shards, bottom }
    }

    pub(super) fn has_lane(&self, node: usize) -> bool {
        self.nodes[node].height > 0.0
    }
}

/// The nodes involved in a timeline.
fn participants(trace: &TraceFile, rows: &[Row<'_>], timeline: &ShardTimeline) -> BTreeSet<usize> {
    let operations =
        trace.operations.iter().filter(|operation| timeline.operations.contains(&operation.number));
    let events = told(trace)
        .chain(timeline.messages.iter().copied())
        .chain(operations.map(|operation| operation.called));
    events.flat_map(|event| [rows[event].node, rows[event].other]).collect()
}

/// True if the report lists a message between the servers of a group.
fn fails_within(trace: &TraceFile, rows: &[Row<'_>], group: Group) -> bool {
    trace.shard_story.is_none()
        && told(trace).any(|event| group.has(rows[event].node) && group.has(rows[event].other))
}

fn told(trace: &TraceFile) -> impl Iterator<Item = usize> {
    trace.verdict.iter().flat_map(|verdict| &verdict.told).map(|(event, _)| *event)
}
