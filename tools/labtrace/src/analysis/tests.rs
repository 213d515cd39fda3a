//! Single analyses as lines of text, for the tests in `crate::tests` to compare.

use std::ops::Range;
use std::time::Duration;

use super::{FailurePoint, anomalies, causal_history, group_table, server_table, stalls};
use crate::describe::Line;
use crate::groups::Group;
use crate::report::{Row, in_columns, lines_of};
use crate::trace::Trace;

/// The events that led to a failure.
pub(crate) struct CausalHistory {
    pub(crate) lines: Vec<String>,
    /// Each event's index and description.
    pub(crate) told: Vec<(usize, String)>,
    /// The failing event, after its inferred causes.
    pub(crate) chain: Vec<usize>,
}

impl Trace {
    pub(crate) fn anomalies(&self, nodes: Range<usize>, at: Duration, is_silence: bool) -> Vec<String> {
        anomalies::anomalies(self, nodes, at, is_silence)
    }

    pub(crate) fn events_before(&self, moment: FailurePoint) -> CausalHistory {
        self.events_in(None, moment)
    }

    pub(crate) fn events_in(&self, group: Option<Group>, moment: FailurePoint) -> CausalHistory {
        let (mut events, chain) = causal_history::ranked_events(self, group, moment);
        events.sort_by_key(|event| event.index);
        let told = events.iter().map(|event| (event.index, event.line.without_time())).collect();
        let lines: Vec<Line> = events.into_iter().map(|event| event.line).collect();
        CausalHistory { lines: in_columns(&lines), told, chain }
    }

    pub(crate) fn stalls_behind(&self, end: Duration, except: &str, events: &[usize]) -> Vec<String> {
        let mut question = crate::tests::question(0);
        question.moment.at = end;
        let nodes: Vec<usize> = (1..self.names.len()).collect();
        lines_of(&stalls::stalls(self, question, &nodes, |line| line.starts_with(except), events))
    }

    /// The table of a group's servers, after the phrase that says where its values come from.
    pub(crate) fn titled_table(&self, group: Group, at: Duration) -> (String, Vec<String>) {
        let (origin, table) = server_table::server_table(self, group, at).expect("something is known");
        (origin, lines_of(&[Row::Servers(table)]))
    }

    pub(crate) fn groups_at(&self, at: Duration) -> Vec<String> {
        lines_of(&group_table::group_table(self, at).expect("something is known").rows)
    }
}
