//! A report's events, together with the few changes to variables that concern the violated rule.
//!
//! Each change follows the event that caused it, and names its source line. Every line is a recorded fact; only their
//! selection is heuristic.

use std::collections::BTreeMap;

use super::causal_history::RankedEvent;
use super::question::Question;
use super::ranking::{Candidate, Fact, Ranking};
use super::relevance::LATE;
use super::rows::{changes, located};
use crate::describe::{Line, seconds};
use crate::event::{Direction, EventKind};
use crate::report::{Level, Row};
use crate::trace::Trace;
use crate::variables::Update;

/// The number of rows up to which further events are shown for context.
const ROWS: usize = 12;

/// An event or a thread, and the facts below it.
struct Block {
    event: Option<usize>,
    heading: Line,
    rows: Vec<Row>,
}

/// Orders blocks: the index of the next event, and then the index of an update before it.
type Position = (usize, usize);

/// The second part of an event's own position.
const EVENT: usize = usize::MAX;

/// The rows of `events`, with up to `count` facts that have a source line. `used` rows are taken by other sections.
pub(super) fn with_facts(
    trace: &Trace,
    mut events: Vec<RankedEvent>,
    ranking: &Ranking<'_>,
    count: usize,
    used: usize,
) -> Vec<Row> {
    let mut facts = ranking.best(count);
    facts.sort_by_key(|candidate| position(trace, &candidate.fact));
    let mut blocks = BTreeMap::new();
    facts.iter().for_each(|candidate| add_fact(trace, candidate, &mut blocks));
    events.retain(|event| event.is_essential || !ranking.is_incidental(event.index));
    add_context(trace, events, &mut blocks, used.min(ROWS / 2));
    let rows =
        |block: Block| [vec![Row::Event { index: block.event, line: block.heading }], block.rows].concat();
    blocks.into_values().flat_map(rows).collect()
}

/// The index and the description of each event among `rows`.
pub(super) fn described(rows: &[Row]) -> Vec<(usize, String)> {
    let describe = |row: &Row| match row {
        Row::Event { index, line } => Some(((*index)?, line.without_time())),
        _ => None,
    };
    rows.iter().filter_map(describe).collect()
}

pub(super) fn title(question: Question<'_>) -> &'static str {
    if question.is_action { "leading to the failure" } else { "before the failure" }
}

/// When a fact occurred. The handling of a receipt ends after the changes that it made.
fn position(trace: &Trace, fact: &Fact<'_>) -> Position {
    match *fact {
        Fact::Update(index, _) => (trace.updates[index].after, index),
        Fact::Event(index) if trace.events[index].sending().is_some() => (EVENT, index),
        Fact::Event(index) => (index, EVENT),
    }
}

fn add_fact(trace: &Trace, candidate: &Candidate<'_>, blocks: &mut BTreeMap<Position, Block>) {
    let block = |index| Block { event: Some(index), heading: heading(trace, index), rows: Vec::new() };
    let (index, added) = match &candidate.fact {
        Fact::Event(index) => {
            (*index, vec![located(trace, Level::Nested, action(trace, *index), candidate.line).into()])
        }
        Fact::Update(index, fields) => {
            let update = &trace.updates[*index];
            let added = changes(trace, update, fields);
            let cause = update.cause.or_else(|| start_of(trace, update));
            let is_next = |&cause: &usize| {
                let between = &trace.events[cause + 1..update.after.max(cause + 1)];
                blocks.keys().all(|&position| position <= (cause, EVENT))
                    && between.iter().all(|event| event.node != update.node)
                    && (update.at - trace.events[cause].at).as_millis() == 0
            };
            let Some(cause) = cause.filter(is_next) else {
                for event in cause.into_iter().chain(save_before(trace, update)) {
                    blocks.entry((event, EVENT)).or_insert(block(event));
                }
                return add_separately(trace, update, position(trace, &candidate.fact), added, blocks);
            };
            (cause, added)
        }
    };
    blocks.entry((index, EVENT)).or_insert(block(index)).rows.extend(added);
}

/// A save that came between a change and its cause, and so lacks that change.
fn save_before(trace: &Trace, update: &Update) -> Option<usize> {
    (update.cause?..update.after).rfind(|&index| {
        matches!(trace.events[index].deed, EventKind::Saved(_))
            && trace.index_of(trace.origin(index).cause) == update.cause
    })
}

/// Adds a change below its thread, because no event caused it, or because it did not follow that event at once.
fn add_separately(
    trace: &Trace,
    update: &Update,
    position: Position,
    rows: Vec<Row>,
    blocks: &mut BTreeMap<Position, Block>,
) {
    let handling =
        update.cause.map(|cause| format!(", after the event at {}", seconds(trace.events[cause].at)));
    let what = format!("in thread '{}'{}", update.thread, handling.unwrap_or_default());
    let heading = Line {
        at: update.at,
        who: trace.names[update.node].clone(),
        what,
        end: String::new(),
        is_marked: false,
    };
    match blocks.range_mut(..position).next_back().filter(|(_, previous)| previous.heading == heading) {
        Some((_, previous)) => previous.rows.extend(rows),
        None => _ = blocks.insert(position, Block { event: None, heading, rows }),
    }
}

/// The event at which a server started with these initial values.
pub(super) fn start_of(trace: &Trace, update: &Update) -> Option<usize> {
    let before = &trace.events[..update.is_initial.then_some(update.after)?];
    before.iter().rposition(|event| event.node == update.node && matches!(event.deed, EventKind::Started(_)))
}

/// An event's line. A receipt shows the time of sending only if the message was late.
fn heading(trace: &Trace, index: usize) -> Line {
    let (line, sending) = (trace.line(index), trace.line(trace.send_event(index)));
    match trace.events[index].deed {
        EventKind::Received { .. } if line.at - sending.at <= LATE => Line { what: sending.what, ..line },
        EventKind::Unanswered { .. } => {
            Line { who: sending.who, what: format!("no reply to {}", sending.what), ..line }
        }
        _ => line,
    }
}

/// What the source line of an event stands for.
pub(super) fn action(trace: &Trace, index: usize) -> &'static str {
    match &trace.events[index].deed {
        EventKind::Sent(message) if message.way == Direction::Request => "sent at",
        EventKind::Saved(_) => "saved at",
        EventKind::Applied { .. } | EventKind::AppliedSnapshot(_) => "sent to the service at",
        _ if trace.execution.result_senders.contains_key(&trace.sources[index].serial) => "result sent at",
        _ => "last used the state at",
    }
}

/// Adds the most relevant of `events`, as far as there is room. A message is shown once.
fn add_context(trace: &Trace, events: Vec<RankedEvent>, blocks: &mut BTreeMap<Position, Block>, used: usize) {
    let mut rows = used + blocks.values().map(|block| 1 + block.rows.len()).sum::<usize>();
    for RankedEvent { index, line, is_essential } in events.into_iter().rev() {
        let is_same = |other: usize| trace.send_event(other) == trace.send_event(index);
        if let Some(block) = blocks.values_mut().find(|block| block.event.is_some_and(is_same)) {
            block.heading.end = line.end;
        } else if is_essential || rows < ROWS {
            blocks.insert((index, EVENT), Block { event: Some(index), heading: line, rows: Vec::new() });
            rows += 1;
        }
    }
}
