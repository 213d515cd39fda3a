//! A report's events, together with the few changes to variables that concern the violated rule.
//!
//! Each change follows the event that caused it, and names its source line. Every line is a recorded fact; only their
//! selection is heuristic.

use std::collections::BTreeMap;

use super::ranking::{Candidate, Fact, Ranking};
use super::rows::{Rows, VALUE_WIDTH};
use crate::causal_history::{CausalHistory, LATE, RankedEvent};
use crate::describe::{Line, in_columns, seconds};
use crate::event::{Direction, EventKind};
use crate::trace::Trace;
use crate::variables::{Update, summarize};

/// The number of rows up to which further events are shown for context.
const ROWS: usize = 12;

/// An event or a thread, and the facts below it.
struct Block {
    event: Option<usize>,
    heading: Line,
    rows: Vec<String>,
}

/// Orders blocks: the index of the next event, and then the index of an update before it.
type Position = (usize, usize);

/// The second part of an event's own position.
const EVENT: usize = usize::MAX;

impl Trace {
    /// Lays out `events`, with up to `count` facts that have a source line. The result has no causal chain.
    pub(super) fn with_facts(
        &self,
        mut events: Vec<RankedEvent>,
        ranking: &Ranking<'_>,
        count: usize,
        rows: &mut Rows<'_>,
    ) -> CausalHistory {
        let mut facts = ranking.best(count);
        facts.sort_by_key(|candidate| self.position(&candidate.fact));
        let mut blocks = BTreeMap::new();
        facts.iter().for_each(|candidate| self.add_fact(candidate, &mut blocks, rows));
        events.retain(|event| event.is_essential || !ranking.is_incidental(event.place));
        self.add_context(events, &mut blocks);

        let headings = in_columns(&Vec::from_iter(blocks.values().map(|block| block.heading.clone())));
        let told =
            blocks.values().filter_map(|block| Some((block.event?, block.heading.without_time()))).collect();
        let lines = headings
            .into_iter()
            .zip(blocks.into_values())
            .flat_map(|(heading, block)| [vec![heading], block.rows]);
        CausalHistory { lines: lines.flatten().collect(), told, chain: Vec::new() }
    }

    /// When a fact occurred. The handling of a receipt ends after the changes that it made.
    fn position(&self, fact: &Fact<'_>) -> Position {
        match *fact {
            Fact::Update(place, _) => (self.updates[place].after, place),
            Fact::Event(place) if self.events[place].sending().is_some() => (EVENT, place),
            Fact::Event(place) => (place, EVENT),
        }
    }

    fn add_fact(
        &self,
        candidate: &Candidate<'_>,
        blocks: &mut BTreeMap<Position, Block>,
        rows: &mut Rows<'_>,
    ) {
        let block = |place| Block { event: Some(place), heading: self.heading(place), rows: Vec::new() };
        let (place, added) = match &candidate.fact {
            Fact::Event(place) => (*place, rows.detail(self.action(*place), candidate.line)),
            Fact::Update(place, fields) => {
                let update = &self.updates[*place];
                let added =
                    rows.change(fields.iter().map(|writes| summarize(writes, VALUE_WIDTH)).collect(), update);
                let cause = update.cause.or_else(|| self.start_of(update));
                let is_next = |&cause: &usize| {
                    let between = &self.events[cause + 1..update.after.max(cause + 1)];
                    blocks.keys().all(|&position| position <= (cause, EVENT))
                        && between.iter().all(|event| event.node != update.node)
                        && (update.at - self.events[cause].at).as_millis() == 0
                };
                let Some(cause) = cause.filter(is_next) else {
                    for event in cause.into_iter().chain(self.save_before(update)) {
                        blocks.entry((event, EVENT)).or_insert(block(event));
                    }
                    return self.add_separately(update, self.position(&candidate.fact), added, blocks);
                };
                (cause, added)
            }
        };
        blocks.entry((place, EVENT)).or_insert(block(place)).rows.extend(added);
    }

    /// A save that came between a change and its cause, and so lacks that change.
    fn save_before(&self, update: &Update) -> Option<usize> {
        (update.cause?..update.after).rfind(|&place| {
            matches!(self.events[place].deed, EventKind::Saved(_))
                && self.place_of(self.origin(place).cause) == update.cause
        })
    }

    /// Adds a change below its thread, because no event caused it, or because it did not follow that event at once.
    fn add_separately(
        &self,
        update: &Update,
        position: Position,
        rows: Vec<String>,
        blocks: &mut BTreeMap<Position, Block>,
    ) {
        let handling =
            update.cause.map(|cause| format!(", after the event at {}", seconds(self.events[cause].at)));
        let what = format!("in thread '{}'{}", update.thread, handling.unwrap_or_default());
        let heading = Line {
            at: update.at,
            who: self.names[update.node].clone(),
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
    pub(super) fn start_of(&self, update: &Update) -> Option<usize> {
        let before = &self.events[..update.is_initial.then_some(update.after)?];
        before
            .iter()
            .rposition(|event| event.node == update.node && matches!(event.deed, EventKind::Started(_)))
    }

    /// An event's line. A receipt shows the time of sending only if the message was late.
    fn heading(&self, place: usize) -> Line {
        let (line, sending) = (self.line(place), self.line(self.send_event(place)));
        match self.events[place].deed {
            EventKind::Received { .. } if line.at - sending.at <= LATE => Line { what: sending.what, ..line },
            EventKind::Unanswered { .. } => {
                Line { who: sending.who, what: format!("no reply to {}", sending.what), ..line }
            }
            _ => line,
        }
    }

    /// What the source line of an event stands for.
    pub(super) fn action(&self, place: usize) -> &'static str {
        match &self.events[place].deed {
            EventKind::Sent(message) if message.way == Direction::Request => "sent at",
            EventKind::Saved(_) => "saved at",
            EventKind::Applied { .. } | EventKind::AppliedSnapshot(_) => "sent to the service at",
            _ => "last used the state at",
        }
    }

    /// Adds the most relevant of `events`, as far as there is room. A message is shown once.
    fn add_context(&self, events: Vec<RankedEvent>, blocks: &mut BTreeMap<Position, Block>) {
        let mut rows: usize = blocks.values().map(|block| 1 + block.rows.len()).sum();
        for RankedEvent { place, line, is_essential } in events.into_iter().rev() {
            let is_same = |other: usize| self.send_event(other) == self.send_event(place);
            if let Some(block) = blocks.values_mut().find(|block| block.event.is_some_and(is_same)) {
                (block.heading.is_marked, block.heading.end) = (line.is_marked, line.end);
            } else if is_essential || rows < ROWS {
                blocks.insert((place, EVENT), Block { event: Some(place), heading: line, rows: Vec::new() });
                rows += 1;
            }
        }
    }
}
