//! The events of a trace file, stored as one list per property.
//!
//! A long run has a hundred thousand events, so anything that can be derived from another event is omitted, and
//! increasing numbers are delta-encoded, which compresses well.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::facts::Facts;
use super::legacy;
use super::string_table::{Reader, StringTable};
use crate::event::{Direction, EventKind, Term, micros};
use crate::row::{Kind, Row};
use crate::trace::Trace;

/// See the table in `mod.rs`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Columns {
    at: Vec<u64>,
    node: Vec<u32>,
    kind: Vec<u8>,
    other: Vec<u32>,
    name: Vec<u32>,
    text: Vec<u32>,
    link: Vec<u32>,
    cause: Vec<u32>,
    first: Vec<i64>,
    count: Vec<usize>,
    /// The request kinds that `name` refers to.
    requests: Vec<String>,
    /// The replies that reject an `AppendEntries` request, in ascending order. Older files lack this list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    rejections: Vec<usize>,
    /// The nodes on each side of a partition, by event. Older files lack this list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    partitions: Vec<(usize, Vec<Vec<usize>>)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    facts: Option<Facts>,
}

/// The fields of a send event that later events about the message inherit.
#[derive(Clone, Copy, Debug, Default)]
struct Sent<'a> {
    node: usize,
    other: usize,
    name: &'a str,
    call: u64,
    is_reply: bool,
    is_rejection: bool,
    election_term: Option<Term>,
    text: &'a str,
    entries: (usize, usize),
}

impl Columns {
    pub(super) fn of(trace: &Trace, texts: &mut StringTable) -> Columns {
        let mut columns = Columns { facts: Some(Facts::of(trace)), ..Columns::default() };
        let (mut before, mut first_before) = (0, 0);
        for (place, cause) in trace.causes().into_iter().enumerate() {
            let (event, row) = (&trace.events[place], trace.row(place));
            let (at, is_request) = (micros(event.at), row.kind == Kind::Request);
            columns.at.push(at - before);
            before = at;
            columns.node.push(event.node as u32);
            columns.kind.push(row.kind as u8);
            columns.other.push(if is_request { row.other as u32 } else { 0 });
            let name = if is_request { columns.place_of(row.name) } else { 0 };
            columns.name.push(name);
            columns.text.push(texts.add(&event.text));
            let link = match &event.deed {
                EventKind::Sent(message) => match message.way {
                    Direction::Reply { to } => to,
                    Direction::Request => None,
                },
                _ => event.sending(),
            };
            let ago = |earlier: Option<usize>| earlier.map_or(0, |earlier| (place - earlier) as u32);
            columns.link.push(ago(link));
            columns.cause.push(if cause == link { 0 } else { ago(cause) });
            let (first, last) = row.entries;
            // A reply refers either to its request's entries or to no entries.
            let is_derived = row.kind == Kind::Reply && link.is_some();
            columns.first.push(match (first as i64, is_derived) {
                (0, _) => 0,
                (_, true) => 1,
                (first, false) => first - std::mem::replace(&mut first_before, first),
            });
            columns.count.push(if is_derived || last == 0 { 0 } else { last + 1 - first });
            if row.kind == Kind::Reply && row.is_rejection {
                columns.rejections.push(place);
            }
            if !row.sides.is_empty() {
                columns.partitions.push((place, row.sides.to_vec()));
            }
        }
        columns
    }

    /// True if the reply at `event` rejects an `AppendEntries` request. Older files record this only in its text.
    fn is_rejection(&self, event: usize, request: &str, text: &str) -> bool {
        if self.rejections.is_empty() {
            return legacy::is_rejection(request, text);
        }
        self.rejections.binary_search(&event).is_ok()
    }

    /// The term of the request at `event`, if it is a `RequestVote`.
    fn election_term(&self, event: usize, request: &str, text: &str) -> Option<Term> {
        match &self.facts {
            Some(facts) => facts.election_term(event),
            None => legacy::election_term(request, text),
        }
    }

    fn sides(&self, event: usize) -> &[Vec<usize>] {
        let found = self.partitions.binary_search_by_key(&event, |(event, _)| *event);
        found.map_or(&[], |index| &self.partitions[index].1)
    }

    /// See [`TraceFile::partition`](super::TraceFile::partition).
    pub(super) fn partition(&self, row: &Row<'_>, names: &[String]) -> Option<Vec<Vec<String>>> {
        if self.partitions.is_empty() && row.kind == Kind::Network {
            return legacy::partition(row.text);
        }
        let names_of = |side: &Vec<usize>| side.iter().map(|&node| names[node].clone()).collect();
        (!row.sides.is_empty()).then(|| row.sides.iter().map(names_of).collect())
    }

    /// The 1-based index of a request kind.
    fn place_of(&mut self, name: &str) -> u32 {
        let known = self.requests.iter().position(|request| request == name);
        let place = known.unwrap_or_else(|| {
            self.requests.push(name.into());
            self.requests.len() - 1
        });
        place as u32 + 1
    }

    pub(super) fn len(&self) -> usize {
        self.at.len()
    }

    /// All events. The columns must have passed [`Columns::is_whole`].
    pub(super) fn rows<'a>(&'a self, texts: &'a [String]) -> Vec<Row<'a>> {
        let mut reader = Reader::new(texts);
        let mut sent: Vec<Sent<'a>> = Vec::with_capacity(self.len());
        let (mut at, mut calls, mut first_before) = (0, 0, 0);
        let row = |event: usize| {
            at += self.at[event];
            let kind = Kind::ALL[self.kind[event] as usize];
            let node = self.node[event] as usize;
            let name = (self.name[event] as usize).checked_sub(1).map_or("", |place| &self.requests[place]);
            let text = reader.read(self.text[event]);
            let link = (self.link[event] > 0).then(|| event - self.link[event] as usize);
            let (first, count) = (self.first[event], self.count[event]);
            // A stall has no first entry and stores its duration in `count`.
            let own = match (first, count) {
                (_, 0) => (0, 0),
                (0, count) if kind == Kind::Stalled => (0, count - 1),
                _ => {
                    first_before += first;
                    (first_before as usize, first_before as usize + count - 1)
                }
            };
            let message = match (kind, link) {
                (Kind::Request, _) => {
                    calls += 1;
                    let other = self.other[event] as usize;
                    let election_term = self.election_term(event, name, text);
                    Sent {
                        node,
                        other,
                        name,
                        call: calls,
                        election_term,
                        text,
                        entries: own,
                        ..Sent::default()
                    }
                }
                (Kind::Reply, Some(arrival)) => {
                    let request = sent[arrival];
                    let entries = if first > 0 { request.entries } else { (0, 0) };
                    let is_rejection = self.is_rejection(event, request.name, text);
                    Sent { node, other: request.node, is_reply: true, is_rejection, text, entries, ..request }
                }
                (_, Some(sending)) => sent[sending],
                (_, None) => Sent { text, ..Sent::default() },
            };
            sent.push(message);
            let is_sending = matches!(kind, Kind::Request | Kind::Reply);
            Row {
                at: Duration::from_micros(at),
                node,
                kind,
                other: if kind == Kind::Received { message.node } else { message.other },
                sent: link.filter(|_| !is_sending),
                entries: if is_sending { message.entries } else { own },
                name: message.name,
                call: message.call,
                is_reply: message.is_reply,
                is_rejection: message.is_rejection,
                election_term: message.election_term.filter(|_| !message.is_reply),
                sides: self.sides(event),
                text: message.text,
                why: text,
            }
        };
        (0..self.len()).map(row).collect()
    }

    /// True if all lists have the same length, and all indices are in range.
    pub(super) fn is_whole(&self, nodes: usize, texts: usize) -> bool {
        let lengths = [
            self.node.len(),
            self.kind.len(),
            self.other.len(),
            self.name.len(),
            self.text.len(),
            self.link.len(),
            self.cause.len(),
            self.first.len(),
            self.count.len(),
        ];
        let are_below = |list: &[u32], limit: usize| list.iter().all(|&value| (value as usize) < limit);
        let are_before = |list: &[u32]| list.iter().enumerate().all(|(event, &ago)| ago as usize <= event);
        let firsts = self.first.iter().zip(&self.count).filter(|(_, count)| **count > 0);
        let firsts = firsts.scan(0_i64, |first, (step, _)| {
            *first = first.checked_add(*step)?;
            Some(*first)
        });
        lengths.iter().all(|&length| length == self.len())
            && are_below(&self.node, nodes)
            && are_below(&self.other, nodes)
            && self.partitions.iter().flat_map(|(_, sides)| sides).flatten().all(|&node| node < nodes)
            && are_before(&self.link)
            && are_before(&self.cause)
            && self.kind.iter().all(|&kind| (kind as usize) < Kind::ALL.len())
            && are_below(&self.name, self.requests.len() + 1)
            && { firsts }.all(|first| first >= 0)
            && self.count.iter().all(|&count| count < crate::row::ENTRIES_MAX)
            && Reader::are_there(self.text.iter().copied(), texts)
    }
}
