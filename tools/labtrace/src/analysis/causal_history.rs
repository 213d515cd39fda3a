//! The causal history of a failure: the events that happened before it, in Lamport's sense.
//!
//! An event can depend only on earlier events on the same server, and on what other servers did before sending the
//! messages that this server has received. Reports show the latest of these events, and omit routine ones. The chain of
//! causes that ends with the failure is only inferred, so it helps to choose the events, but no report states it.

use std::time::Duration;

use super::focus::{concerns, first_act_as_leader};
use super::question::FailurePoint;
use super::relevance::{HistoryBuilder, ReportedEvent, Weight};
use crate::describe::Line;
use crate::event::{Event, EventKind};
use crate::groups::Group;
use crate::trace::Trace;

/// The maximum number of lines in a report.
const LINES: usize = 12;

/// Routine events are shown only to pad a report to this many lines.
const LINES_MIN: usize = 6;

/// The maximum number of events shown from a causal chain. Each message counts twice: once when sent and once when
/// received.
const CHAIN_MAX: usize = 12;

/// An event that a report can show.
pub(super) struct RankedEvent {
    pub(super) index: usize,
    pub(super) line: Line,
    /// True if a report shows it however little room there is.
    pub(super) is_essential: bool,
}

/// The events that led to the failure at `moment`, least relevant first, and the causal chain. They concern `group`, if
/// given.
pub(super) fn ranked_events(
    trace: &Trace,
    group: Option<Group>,
    moment: FailurePoint,
) -> (Vec<RankedEvent>, Vec<usize>) {
    let is_foreign = |index: usize| group.is_some_and(|group| !concerns(trace, group, index));
    let end = trace.events.partition_point(|event| event.at <= moment.at);
    let is_meant = |event: &Event| match moment.node.filter(|_| !moment.is_silence) {
        Some(node) => {
            event.node == node && !matches!(event.deed, EventKind::Fault | EventKind::CutOffFrom(_))
        }
        None => group.map_or(event.node > 0, |group| group.has(event.node)),
    };
    let is_meant = |event: &Event| match event.deed {
        EventKind::Stalled(_) => false,
        // A script may crash its server at the instant of the violation.
        EventKind::Crashed if trace.is_scripted => false,
        _ => is_meant(event),
    };
    let is_printed = |index: usize| trace.sources.get(index).is_some_and(|source| source.is_output);
    let Some(last) = (0..end).rfind(|&index| is_meant(&trace.events[index]) && !is_printed(index)) else {
        return Default::default();
    };
    let culprit = (!moment.is_silence).then_some(last);
    let causes = trace.causes();
    let chain_to = |index: Option<usize>| {
        let mut chain = index.map(|index| trace.chain(&causes, index)).unwrap_or_default();
        let own = chain.iter().rev().take_while(|&&index| !is_foreign(index)).count();
        chain.drain(..chain.len() - own.min(CHAIN_MAX));
        chain
    };
    let chain = chain_to(culprit);
    let rivals = chain_to(moment.rival.and_then(|(node, term)| first_act_as_leader(trace, node, term)));
    let mut builder =
        HistoryBuilder::new(trace, end, culprit, chain, rivals, &causes, moment.is_about_clients);
    builder.focus(group, moment);
    let mut reported = builder.reported();
    reported
        .retain(|event| !is_foreign(event.index) && (!moment.is_silence || is_awaited(trace, event.index)));
    reported.sort_by_key(|event| (event.weight, event.index));
    let notable_events = reported.iter().filter(|event| event.weight >= Weight::News).count();
    let shown = notable_events.clamp(LINES_MIN, LINES).min(reported.len());
    reported.drain(..reported.len() - shown);
    let ranked = |event: &ReportedEvent| RankedEvent {
        index: event.index,
        line: builder.line(event),
        is_essential: event.weight >= Weight::Pinned,
    };
    (reported.iter().map(ranked).collect(), builder.chain)
}

/// False for an event outside the servers that the check is waiting for. Only changing members need this filter: a removed
/// server may start elections for ever, and a learner's messages are few among the voters'.
fn is_awaited(trace: &Trace, index: usize) -> bool {
    let awaited = trace.involved();
    let event = &trace.events[trace.send_event(index)];
    let ends = [event.node, event.message().map_or(event.node, |message| message.to)];
    trace.voters.is_empty()
        || awaited.len() < 2
        || ends.iter().all(|node| *node == 0 || awaited.contains(node))
}

/// The events up to `end` that may change a server's behaviour, excluding the test's own actions. Only the
/// first of several equivalent events is included.
pub(super) fn notable_events(trace: &Trace, end: Duration) -> Vec<usize> {
    let end = trace.events.partition_point(|event| event.at <= end);
    let reported = HistoryBuilder::new(trace, end, None, Vec::new(), Vec::new(), &[], false).reported();
    let is_tests =
        |deed: &EventKind| matches!(deed, EventKind::Network | EventKind::Crashed | EventKind::Started(_));
    let notable_events =
        reported.iter().filter(|event| event.weight >= Weight::News).map(|event| event.first);
    notable_events.filter(|&index| !is_tests(&trace.events[index].deed)).collect()
}
