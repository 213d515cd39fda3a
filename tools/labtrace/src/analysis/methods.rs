//! The released methods of [`Trace`] that return an analysis as lines of text.

use std::ops::Range;
use std::time::Duration;

use super::{
    CausalHistory, Divergence, FailurePoint, anomalies, causal_history, group_table, server_table, stalls,
    wake_ups,
};
use crate::groups::{Group, PLAIN};
use crate::report::{Row, in_columns, lines_of};
use crate::trace::Trace;

impl Trace {
    /// Describes, in full sentences, how the servers on `nodes` deviated from Raft up to time `at`. If `is_silence`
    /// is set, this includes behaviour that merely delays the cluster.
    pub fn anomalies(&self, nodes: Range<usize>, at: Duration, is_silence: bool) -> Vec<String> {
        anomalies::anomalies(self, nodes, at, is_silence)
    }

    /// The events that led to the failure at `moment`, oldest first.
    pub fn events_before(&self, moment: FailurePoint) -> CausalHistory {
        self.events_in(None, moment)
    }

    /// Like [`Trace::events_before`], but restricted to the events that concern `group`, if given. Each group's terms
    /// and logs are independent of the other groups'.
    pub fn events_in(&self, group: Option<Group>, moment: FailurePoint) -> CausalHistory {
        causal_history::history(self, group, moment)
    }

    /// Compares the causal history of a failure with a passing run that is identical up to `from`. Timestamps are
    /// ignored. Returns `None` if the other run has the same events or the node behaves no differently in it.
    pub fn divergence(&self, other: &Trace, from: Duration, past: &CausalHistory) -> Option<Divergence> {
        let (event, lines) = super::divergence(self, other, from, &past.told)?;
        Some(Divergence { event, lines: in_columns(&lines).try_into().ok()? })
    }

    /// The stalls that [`Trace::stalls_behind`] shows for a failure without a causal history.
    pub fn stalls_before(&self, end: Duration, except: &str) -> Vec<String> {
        self.stalls_behind(end, except, &[])
    }

    /// The last stalls up to `end` during which something changed on the thread's server, in chronological order.
    /// Each shows where the thread stalled, what happened in the meantime, and what the thread did next. Stalls at
    /// source locations under the folder `except` are ignored.
    ///
    /// Stale state is harmful only when a thread acts on it. If there are `events` (by index), a stall is therefore
    /// shown only if it has a part in one of them. Those whose thread immediately sent or saved anything rank first.
    pub fn stalls_behind(&self, end: Duration, except: &str, events: &[usize]) -> Vec<String> {
        self.stalls_in(None, end, except, events)
    }

    /// Like [`Trace::stalls_behind`], but only for the servers of `group`, if given.
    pub fn stalls_in(
        &self,
        group: Option<Group>,
        end: Duration,
        except: &str,
        events: &[usize],
    ) -> Vec<String> {
        lines_of(&stalls::stalls(self, group, end, except, events))
    }

    /// Formats the state of the first `shown` servers at time `at`. Returns no lines if nothing is known. Watched
    /// variables have their real values. The others are inferred, and `?` marks those that the run has not revealed,
    /// or on which its events disagree.
    pub fn state_table(&self, at: Duration, shown: usize) -> Vec<String> {
        self.state_table_in(Group { letter: PLAIN, first: 1, servers: shown }, at)
    }

    /// Like [`Trace::state_table`], for the servers of one group.
    pub fn state_table_in(&self, group: Group, at: Duration) -> Vec<String> {
        self.titled_table(group, at).1
    }

    /// Formats one line per group at time `at`. Empty columns, such as the leaders of scripted groups, are omitted.
    /// Returns no lines if nothing is known.
    pub fn groups_at(&self, at: Duration) -> Vec<String> {
        group_table::group_table(self, at).map(|section| lines_of(&section.rows)).unwrap_or_default()
    }
}

#[doc(hidden)]
impl Trace {
    /// The lines of [`Trace::state_table_in`], after a phrase that says where the values come from.
    pub fn titled_table(&self, group: Group, at: Duration) -> (String, Vec<String>) {
        let table = server_table::server_table(self, group, at);
        table.map(|(origin, table)| (origin, lines_of(&[Row::Servers(table)]))).unwrap_or_default()
    }

    /// The threads that wait on a condition variable at time `at`, each with the times at which to wake it.
    pub fn wake_ups_to_try(&self, at: Duration) -> Vec<(usize, Duration)> {
        wake_ups::wake_ups_to_try(self, at)
    }

    /// Records the wake-up with which a `rerun` got past the failure at time `at`.
    pub fn note_lost_wake_up(&mut self, rerun: &Trace, at: Duration) {
        self.spurious_wake_up = wake_ups::effective_wake_up(rerun, at);
    }
}
