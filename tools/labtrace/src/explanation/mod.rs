//! A report's events, together with the few changes to variables that concern the violated rule.
//!
//! Each change follows the event that caused it, and names its source line. Every line is a recorded fact; only their
//! selection is heuristic.

mod ranking;
mod subject;
mod timeline;

use std::collections::BTreeMap;

use self::ranking::{Candidate, Fact, Ranking};
use self::subject::Subject;
use crate::causal_history::{CausalHistory, FailurePoint, LATE, RankedEvent};
use crate::describe::{Line, in_columns};
use crate::event::{Direction, EventKind, Payload};
use crate::groups::Group;
use crate::trace::Trace;
use crate::variables::{Update, summarize};

/// The number of rows up to which further events are shown for context.
const ROWS: usize = 14;

/// The width of a row. A report indents it by 4, for a total of 80 columns.
const WIDTH: usize = 76;

/// The indentation of a change below its event.
const INDENT: usize = 6;

/// The width to which a value is abridged.
const VALUE_WIDTH: usize = 24;

/// A failure to explain.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The group in which it occurred, if there are several.
    pub group: Option<Group>,
    /// When and where it occurred.
    pub moment: FailurePoint,
    /// The violated rule.
    pub rule: &'a str,
    /// The observed behaviour.
    pub seen: &'a str,
    /// The maximum number of source lines.
    pub source_lines: usize,
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, Default)]
pub struct Explanation {
    /// The events, with the changes among its lines.
    pub history: CausalHistory,
    /// True if it shows a service's variables, which then say more than Raft's would.
    pub shows_service: bool,
}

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
    #[doc(hidden)]
    pub fn explain(&self, question: Question<'_>) -> Explanation {
        let (mut events, chain) = self.ranked_events(question.group, question.moment);
        let ranking = self.ranking(question, &chain);
        let mut facts = ranking.best(question.source_lines);
        facts.sort_by_key(|candidate| self.position(&candidate.fact));
        let mut blocks = BTreeMap::new();
        facts.iter().for_each(|candidate| self.add_fact(candidate, &mut blocks));
        events.retain(|event| event.is_essential || !ranking.is_incidental(event.place));
        self.add_context(events, &mut blocks);

        let headings = in_columns(&Vec::from_iter(blocks.values().map(|block| block.heading.clone())));
        let told =
            blocks.values().filter_map(|block| Some((block.event?, block.heading.without_time()))).collect();
        let lines = headings
            .into_iter()
            .zip(blocks.into_values())
            .flat_map(|(heading, block)| [vec![heading], block.rows]);
        Explanation {
            history: CausalHistory { lines: lines.flatten().collect(), told, chain },
            shows_service: ranking.subjects == [Subject::Service]
                && facts.iter().any(|candidate| matches!(candidate.fact, Fact::Update(..))),
        }
    }

    fn ranking(&self, question: Question<'_>, chain: &[usize]) -> Ranking<'_> {
        let FailurePoint { at, node, is_silence, .. } = question.moment;
        let events = self.events.partition_point(|event| event.at <= at);
        let is_between_groups = question.group.is_none() && self.groups().next().is_some();
        let leader = self.events[..events].iter().rev().find(|event| {
            event.message().is_some_and(
                |message| matches!(&message.said, Payload::Request(request) if request.is_leaders()),
            )
        });
        let mut suspects = node
            .into_iter()
            .chain(chain.iter().rev().map(|&place| self.events[place].node))
            .chain(self.nodes_named_in(question.seen))
            .chain(leader.map(|event| event.node));
        Ranking {
            trace: self,
            subjects: if is_between_groups {
                &[Subject::Service]
            } else {
                Subject::of_violation(question.rule, question.seen)
            },
            node: suspects.find(|&node| self.is_server(node) && !self.is_scripted).unwrap_or(1),
            chain: chain.iter().map(|&place| self.send_event(place)).collect(),
            events,
            updates: self.updates.partition_point(|update| update.at <= at),
            is_silence,
        }
    }

    /// When a fact occurred. The handling of a receipt ends after the changes that it made.
    fn position(&self, fact: &Fact<'_>) -> Position {
        match *fact {
            Fact::Update(place, _) => (self.updates[place].after, place),
            Fact::Event(place) if self.events[place].sending().is_some() => (EVENT, place),
            Fact::Event(place) => (place, EVENT),
        }
    }

    fn add_fact(&self, candidate: &Candidate<'_>, blocks: &mut BTreeMap<Position, Block>) {
        let of_event = |place| ((place, EVENT), Some(place), self.heading(place));
        let ((position, event, heading), texts) = match &candidate.fact {
            Fact::Event(place) => (of_event(*place), vec![self.action(*place).to_owned()]),
            Fact::Update(place, fields) => {
                let update = &self.updates[*place];
                let mut texts = Vec::from_iter(fields.iter().map(|writes| summarize(writes, VALUE_WIDTH)));
                let Some(cause) = update.cause.or_else(|| self.start_of(update)) else {
                    let position = self.position(&candidate.fact);
                    return self.add_uncaused(update, position, located(texts, candidate.line), blocks);
                };
                let delay = update.at - self.events[cause].at;
                if delay.as_millis() > 0 {
                    texts[0] = format!("{} ms later, {}", delay.as_millis(), texts[0]);
                }
                (of_event(cause), texts)
            }
        };
        let block = blocks.entry(position).or_insert(Block { event, heading, rows: Vec::new() });
        block.rows.extend(located(texts, candidate.line));
    }

    /// Adds a change that no event caused, such as one after a timeout, below its thread.
    fn add_uncaused(
        &self,
        update: &Update,
        position: Position,
        rows: Vec<String>,
        blocks: &mut BTreeMap<Position, Block>,
    ) {
        let what = match update.thread.starts_with("spawned at ") {
            true => "in a background thread".into(),
            false => format!("in thread '{}'", update.thread),
        };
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
    fn start_of(&self, update: &Update) -> Option<usize> {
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
    fn action(&self, place: usize) -> &'static str {
        match &self.events[place].deed {
            EventKind::Sent(message) if message.way == Direction::Request => "sent at",
            EventKind::Sent(_) => "replied after reaching",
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

/// The rows for the facts of one source line, which is right-aligned in the last of them.
fn located(texts: Vec<String>, line: &str) -> Vec<String> {
    let mut rows = Vec::from_iter(texts.iter().map(|text| format!("{:INDENT$}{text}", "")));
    let room = WIDTH.saturating_sub(line.chars().count() + 2);
    let last = rows.pop_if(|last| last.chars().count() <= room).unwrap_or_default();
    rows.push(format!("{last:<room$}  {line}"));
    rows
}
