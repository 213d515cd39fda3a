//! Describes each event in one line that fits in 80 columns.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::{EventKind, Payload, WITHOUT_SNAPSHOT};
use crate::groups::PLAIN;
use crate::outline::{Entries, Outline};
use crate::shorten::abridged;
use crate::trace::Trace;

/// The length at which a line is truncated. The trace has the full text.
pub(crate) const LINE_MAX: usize = 110;

/// A line of a report: when, who, and what.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// Virtual time.
    pub at: Duration,
    /// The node, or both ends of a message.
    pub who: String,
    /// What happened.
    pub what: String,
    /// A suffix that is kept even if the line is truncated.
    pub end: String,
    /// True if this line is part of the causal chain.
    pub is_marked: bool,
}

impl Line {
    /// The whole line except for the timestamp.
    pub fn without_time(&self) -> String {
        format!("{}  {}{}", self.who, self.what, self.end)
    }
}

pub(crate) fn cut_to(line: &str, end: &str, limit: usize) -> String {
    abridged(line, limit.saturating_sub(end.len())) + end
}

/// Formats a time in seconds, as in traces.
pub fn seconds(time: Duration) -> String {
    format!("{:.6}", time.as_secs_f64())
}

impl Trace {
    /// Formats an event as a report line.
    pub(crate) fn line(&self, place: usize) -> Line {
        self.line_with(place, &self.names)
    }

    /// Formats an event as a report line, using `names` for the nodes.
    pub(crate) fn line_with(&self, place: usize, names: &[String]) -> Line {
        let event = &self.events[place];
        let name = |node: usize| names[node].as_str();
        let me = name(event.node);
        let (who, what) = match &event.deed {
            EventKind::Sent(message) => {
                let lost = message.lost.as_ref().map(|why| format!(", {why}")).unwrap_or_default();
                (
                    format!("{me} -> {}", name(message.to)),
                    format!("{}{lost}", said(&message.said, &event.text)),
                )
            }
            EventKind::Received { sent } => {
                let sending = &self.events[*sent];
                let message = sending.message().map(|message| said(&message.said, &sending.text));
                let what = format!("{}, sent at {}", message.unwrap_or_default(), seconds(sending.at));
                (format!("{me} <- {}", name(sending.node)), what)
            }
            EventKind::Saved(saved) => {
                let letter = self.group_of(event.node).map_or(PLAIN, |group| group.letter);
                let vote = saved.vote.map_or("no vote".into(), |of| format!("vote for {letter}{of}"));
                let last = saved.last_index();
                let log = if last == 0 { "no entries".into() } else { format!("entries up to {last}") };
                let gap = if event.leaves_gap() { WITHOUT_SNAPSHOT } else { "" };
                (me.into(), format!("saves term {}, {vote}, {log}{gap}", saved.term))
            }
            EventKind::Started(1) => (me.into(), "starts".into()),
            EventKind::Started(_) => (me.into(), "restarts from disk".into()),
            EventKind::Crashed => (me.into(), "CRASHES".into()),
            EventKind::Network => ("network".into(), event.text.to_string()),
            _ => (me.into(), event.text.to_string()),
        };
        Line { at: event.at, who, what, end: String::new(), is_marked: false }
    }
}

fn said(said: &Payload, text: &str) -> String {
    match said {
        Payload::Request(request) => requested(request),
        Payload::Reply { to, term, is_positive, .. } => replied(to, *term, *is_positive, text),
        Payload::Other => text.to_owned(),
    }
}

fn requested(request: &Outline) -> String {
    match request {
        Outline::Vote { term, last } => {
            let last = if last.index == 0 { "no entries".into() } else { format!("last entry {last}") };
            format!("RequestVote term {term}, {last}")
        }
        Outline::Append { term, entries, commit } => {
            let (previous, listed) = (entries.previous, listed(entries));
            format!("AppendEntries term {term}, prev {previous}, {listed}, commit {commit}")
        }
        Outline::Snapshot { term, covered } => format!("InstallSnapshot term {term}, up to {covered}"),
    }
}

/// Formats entries. A single entry is shown with its command; a long list is abbreviated to its first and last.
fn listed(entries: &Entries) -> String {
    const SHOWN: usize = 4;
    let ids: Vec<String> = entries.ids().take(SHOWN + 1).map(|id| id.to_string()).collect();
    match (&ids[..], &entries.command) {
        ([only], Some(command)) => format!("[{only} {command}]"),
        ([first, ..], _) if ids.len() > SHOWN => format!("[{first} .. {}]", entries.last()),
        _ => format!("[{}]", ids.join(" ")),
    }
}

fn replied(to: &Outline, term: u64, is_positive: bool, text: &str) -> String {
    match to {
        Outline::Append { entries, .. } if is_positive && entries.is_empty() => {
            format!("accepted, term {term}")
        }
        Outline::Append { entries, .. } if is_positive => {
            format!("stored up to {}, term {term}", entries.last())
        }
        Outline::Append { .. } => crate::append_reply::outcome(text).to_owned(),
        _ => text.to_owned(),
    }
}
