//! The section `state`: the watched fields that the deciding statements of a report's code read, with their last changes.

use std::collections::{BTreeMap, BTreeSet};

use super::deciding::{Deciding, Read};
use super::field_history::{Change, Histories};
use super::piece::for_input;
use super::positions::{Position, step, step_of_update};
use super::question::Question;
use super::replicas::Replicas;
use super::rows::source_of;
use crate::describe::seconds;
use crate::event::EventKind;
use crate::meaning::Subject;
use crate::report::{Detail, Level, Row, Section, SectionKind};
use crate::requests::Action;
use crate::shorten::abridged;
use crate::trace::Trace;
use crate::variables::{Field, LIST, MAP, Update, Watching, Write, summarize};

/// The number of fields that a report shows.
const FIELDS_MAX: usize = 4;

/// The number of changes that stand for a collection, if the element that was used is unknown.
const CHANGES_MAX: usize = 2;

/// A field that has never changed is left out if it was read through more helpers than this. Most of those are settings.
const UNCHANGED_DEPTH_MAX: usize = 1;

const VALUE_WIDTH: usize = 32;

/// What a report's code has read.
pub(super) struct Reads<'a> {
    trace: &'a Trace,
    replicas: Option<&'a Replicas<'a>>,
    /// What the violated rule is about above all.
    subject: Option<Subject>,
    /// The fields that were read, each with its node.
    fields: BTreeSet<(&'a Field, usize)>,
    /// The writes that the rows show.
    shown: Vec<&'a Write>,
    /// By node.
    listings: BTreeMap<usize, Listing>,
}

/// What is shown of one node.
#[derive(Default)]
struct Listing {
    changes: Vec<Row>,
    /// The values that have not changed since the run began.
    unchanged: Vec<String>,
    /// True if they are those at the failure.
    is_waiting: bool,
}

impl<'a> Reads<'a> {
    pub(super) fn of(
        trace: &'a Trace,
        question: Question<'_>,
        replicas: Option<&'a Replicas<'a>>,
        outlines: &[Deciding<'a>],
    ) -> Reads<'a> {
        let mut reads = Reads {
            trace,
            replicas,
            subject: question.subjects.first().copied(),
            fields: BTreeSet::new(),
            shown: Vec::new(),
            listings: BTreeMap::new(),
        };
        let mut all: Vec<&Read<'a>> = outlines.iter().flat_map(|outline| &outline.reads).collect();
        all.sort_by_key(|read| read.depth);
        let histories = Histories::of(trace, replicas, &all);
        let outlined: BTreeSet<Position> =
            outlines.iter().flat_map(|outline| &outline.steps).copied().collect();
        let mut count = 0;
        for read in all {
            let Some(node) = trace.execution.node_of(read.at.activation) else { continue };
            for field in histories.fields_named(read) {
                if reads.fields.insert((field, node)) && count < FIELDS_MAX {
                    count += usize::from(reads.add(&histories, read, field, node, &outlined).is_some());
                }
            }
        }
        reads
    }

    /// The number of rows with changes, which take the place of as many among the events.
    pub(super) fn change_rows(&self) -> usize {
        self.listings.values().map(|listing| listing.changes.len()).sum()
    }

    /// True if a row here has one of these writes.
    pub(super) fn shows(&self, writes: &[Write]) -> bool {
        writes.iter().any(|write| self.shown.iter().any(|&shown| std::ptr::eq(shown, write)))
    }

    pub(super) fn has_read(&self, update: &Update, writes: &[Write]) -> bool {
        self.fields.contains(&(&*writes[0].field, update.node))
    }

    /// True if the events may show a change. Beside changes here, it must be another, to a field that was read or that the rule
    /// is about.
    pub(super) fn admits(&self, update: &Update, writes: &[Write]) -> bool {
        let is_subject = self.subject.is_some() && writes[0].field.standard() == self.subject;
        self.change_rows() == 0 || (!self.shows(writes) && (is_subject || self.has_read(update, writes)))
    }

    pub(super) fn sections(self) -> Vec<Section> {
        let mut sections = Vec::new();
        for (node, Listing { changes, unchanged, is_waiting }) in self.listings {
            // Changes that were made together share the row that says when.
            let kept = (0..changes.len()).filter(|&index| changes.get(index + 2) != Some(&changes[index]));
            let mut rows: Vec<Row> = kept.map(|index| changes[index].clone()).collect();
            if !unchanged.is_empty() {
                let text = format!("unchanged since the start: {}", unchanged.join("; "));
                rows.push(Row::Sentence { indent: 0, text });
            }
            let when =
                if is_waiting { "that this code reads, at the failure" } else { "as this code read it" };
            sections.push(Section::new(
                SectionKind::State,
                format!("of {} {when}", self.trace.names[node]),
                rows,
            ));
        }
        sections
    }

    /// Adds the rows for a field, unless its value is unknown, or an `outlined` step has made its last change.
    fn add(
        &mut self,
        histories: &Histories<'a>,
        read: &Read<'_>,
        field: &Field,
        node: usize,
        outlined: &BTreeSet<Position>,
    ) -> Option<()> {
        let element = histories.element(field, read);
        let changes = histories.changes_before(field, node, read, element)?;
        let whole = &changes.iter().rfind(|(_, writes)| writes[0].key.is_none())?.1[0];
        // A struct has only its name as its value.
        if histories.has_parts(field) && whole.old.is_none() {
            return None;
        }
        let is_collection = element.is_none() && matches!(whole.new.as_deref()?, LIST | MAP);
        let earliest = changes.len().saturating_sub(if is_collection { CHANGES_MAX } else { 1 });
        // A collection's first value is no change.
        let last = &changes[earliest.max(1).min(changes.len() - 1)..];
        let is_outlined = |&(update, _): &Change<'_>| {
            step_of_update(self.trace, update).is_some_and(|write| outlined.contains(&write))
        };
        let has_never_changed = last[0].0.is_initial && !self.has_restarted(last[0].0);
        if last.iter().any(is_outlined) || (has_never_changed && read.depth > UNCHANGED_DEPTH_MAX) {
            return None;
        }
        for &(update, mut writes) in last {
            let text = match (element, writes.iter().position(|write| write.key.as_deref() == element)) {
                (Some(key), None) => format!("{}[{}] is missing", field.name, abridged(key, VALUE_WIDTH)),
                (Some(_), Some(own)) => {
                    writes = &writes[own..=own];
                    writes[0].describe(VALUE_WIDTH)
                }
                (None, _) => summarize(writes, VALUE_WIDTH),
            };
            self.shown.extend(writes);
            self.list(text, update, field, read);
        }
        Some(())
    }

    fn has_restarted(&self, update: &Update) -> bool {
        let mut before = self.trace.events[..update.after].iter();
        before.any(|event| event.node == update.node && matches!(event.deed, EventKind::Crashed))
    }

    /// Adds a change with this `text`, and says where, when and why it was made.
    fn list(&mut self, text: String, update: &Update, field: &Field, read: &Read<'_>) {
        let trace = self.trace;
        let now = read.waits_until.unwrap_or(step(trace, read.at).at);
        let is_complete =
            trace.watching == Watching::On && (!field.is_rafts() || trace.has_no_gap(update.at, now));
        let copy = self.copy_between(update, field, read).filter(|_| is_complete);
        let at = seconds(update.at);
        let when = match (update.is_initial, self.has_restarted(update)) {
            (false, _) if update.line.is_none() => Some(format!("recorded late, at {at}")),
            (false, _) => Some(format!("at {at}{}", self.cause(update))),
            (true, _) if !is_complete => {
                Some(format!("at the start at {at}; later changes may not be recorded"))
            }
            (true, true) => Some(format!("unchanged since the restart at {at}")),
            (true, false) => copy.is_some().then(|| "unchanged since the start".into()),
        };
        let listing = self.listings.entry(update.node).or_default();
        listing.is_waiting |= read.waits_until.is_some();
        let Some(mut when) = when else { return listing.unchanged.push(text) };
        when.extend(copy.map(|copy| format!("; not changed by {copy}")));
        let change =
            Detail { source: source_of(trace, update), ..Detail::new(Level::Top, text).about(update.node) };
        listing.changes.extend([change.into(), Detail::new(Level::Continuation, when).into()]);
    }

    /// Such as `, for entry 6, Put("k", "v")`, or `, in thread 'ticker'`.
    fn cause(&self, update: &Update) -> String {
        let input = for_input(self.trace, update.cause);
        if input.is_empty() {
            return format!(", in thread '{}'", update.thread);
        }
        let Some(replicas) = self.replicas else { return input };
        let Some(delivery) = update.cause.and_then(|cause| replicas.deliveries.get(&cause)) else {
            return input;
        };
        match delivery.request() {
            Some(_) if replicas.ends_batch(delivery) => format!("{input} or an earlier one"),
            Some(id) => format!("{input}, {}", self.trace.requests.list[id].text),
            None => input,
        }
    }

    /// The last snapshot or Install that a service has received between `update` and the activation of `read`.
    fn copy_between(&self, update: &Update, field: &Field, read: &Read<'_>) -> Option<String> {
        let trace = self.trace;
        let replicas = self.replicas.filter(|_| !field.is_rafts())?;
        let now = step(trace, read.at).at;
        let later = replicas.deliveries.range(update.after..).map(|(_, delivery)| delivery);
        let own = later.filter(|one| one.node == update.node && trace.events[one.event].at < now);
        // The service may still be working on the last one.
        own.rev().skip(1).find_map(|delivery| match replicas.request_of(delivery) {
            Some(request)
                if matches!(request.action, Action::Install(..)) && request.shard == field.shard() =>
            {
                Some(format!("the Install at entry {}", delivery.index))
            }
            _ => matches!(trace.events[delivery.event].deed, EventKind::AppliedSnapshot(_))
                .then(|| format!("the snapshot up to entry {}", delivery.index)),
        })
    }
}
