//! The lanes of a static diagram. From top to bottom: the test, the clients, the servers or groups, and the shards.

use std::collections::{BTreeMap, BTreeSet};

use labtrace::{Group, Kind, Row, ShardTimeline, TraceFile};

use super::wording::LINE;
use crate::picture::theme;

/// The height of a client's lane, which holds two lines of text.
const CLIENT: f64 = 2.0 * LINE + 6.0;

/// The space for the labels of messages, below a client's lane and below a server's.
const CLIENT_GAP: f64 = 60.0;
const SERVER_GAP: f64 = 20.0;

/// The maximum number of rows for the labels of network changes.
const NETWORK_ROWS_MAX: usize = 4;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lane {
    pub(super) top: f64,
    pub(super) height: f64,
}

impl Lane {
    pub(super) fn middle(self) -> f64 {
        self.top + self.height / 2.0
    }

    /// The SVG element that covers this lane between two edges.
    pub(super) fn rectangle(self, (left, right): (f64, f64), attributes: &str) -> String {
        let (top, width, height) = (self.top + 1.0, right - left, self.height - 2.0);
        format!("<rect x=\"{left:.1}\" y=\"{top}\" width=\"{width:.1}\" height=\"{height}\" {attributes}/>")
    }
}

pub(super) struct Layout {
    /// The height of the labels above the lanes.
    pub(super) header: f64,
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
        network_changes: usize,
    ) -> Layout {
        let (mut top, mut bottom) = (0.0, 0.0);
        let mut next = |height: f64, gap: f64| {
            let lane = Lane { top, height };
            (bottom, top) = (top + height, top + height + gap);
            lane
        };
        let mut nodes = vec![Lane::default(); trace.names.len()];
        let header_rows = network_changes.min(NETWORK_ROWS_MAX) + usize::from(trace.verdict.is_some());
        let header = next(header_rows as f64 * LINE, 8.0).height;
        if rows.iter().any(|row| row.node == 0 && row.kind == Kind::Request) {
            nodes[0] = next(CLIENT, CLIENT_GAP);
        }
        let cast = timeline.map(|timeline| participants(trace, rows, timeline));
        for (node, lane) in nodes.iter_mut().enumerate().skip(trace.servers + 1) {
            if !trace.names[node].trim().is_empty() && cast.as_ref().is_none_or(|cast| cast.contains(&node)) {
                *lane = next(CLIENT, CLIENT_GAP);
            }
        }
        if trace.groups.is_empty() {
            nodes[1..=trace.servers].fill_with(|| next(sizes.server, SERVER_GAP));
        }
        let mut groups = Vec::new();
        for &group in &trace.groups {
            let is_unfolded = fails_within(trace, rows, group);
            let lane = next(if is_unfolded { sizes.client } else { sizes.group }, 0.0);
            for (number, node) in group.nodes().enumerate() {
                let top = lane.middle() + (number as f64 - (group.servers - 1) as f64 / 2.0) * sizes.folded;
                nodes[node] =
                    if is_unfolded { next(sizes.server, SERVER_GAP) } else { Lane { top, height: 0.0 } };
            }
            groups.push((group, lane));
        }
        let shards = BTreeSet::from_iter(trace.stays.iter().map(|stay| stay.shard));
        let shards = shards.into_iter().map(|shard| (shard, next(sizes.shard, 0.0))).collect();
        Layout { header, nodes, groups, shards, bottom: bottom + 8.0 }
    }

    /// Where a lost message ends on its way between two heights: just outside the receiver's lane.
    pub(super) fn last_gap(&self, from: f64, to: f64) -> f64 {
        let lane = self.nodes.iter().find(|lane| (lane.top..=lane.top + lane.height).contains(&to));
        let Lane { top, height } = lane.copied().unwrap_or(Lane { top: to, height: 0.0 });
        if from < to { top - SERVER_GAP / 2.0 } else { top + height + SERVER_GAP / 2.0 }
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
