//! The optional `events.facts` section of a trace file: what the cluster view draws besides the servers' state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::event::{EventKind, Index, Payload, Term, micros};
use crate::outline::Outline;
use crate::trace::Trace;

/// The maximum length of a command's label, in characters.
const LABEL_MAX: usize = 30;

/// The number of a command's bytes that are searched for text.
const SEARCHED: usize = 128;

/// In a binary command, a shorter run of printable characters is probably not text.
const TEXT_MIN: usize = 6;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Facts {
    /// Each `RequestVote` and each reply that grants one: its event, and the term of the election.
    votes: Vec<(usize, Term)>,
    /// The time in microseconds, the node, and true if a pause began or false if it ended.
    pauses: Vec<(u64, usize, bool)>,
    /// The node that first saved an entry or sent it alone, and its index, term and command.
    entries: Vec<(usize, Index, Term, String)>,
    /// An apply event and its command, unless the previous one at that index applied the same.
    applied: Vec<(usize, String)>,
}

impl Facts {
    /// The term of the election that this event belongs to, if it requests or grants a vote.
    pub(super) fn election_term(&self, event: usize) -> Option<Term> {
        let index = self.votes.binary_search_by_key(&event, |&(event, _)| event).ok()?;
        Some(self.votes[index].1)
    }

    pub(super) fn of(trace: &Trace) -> Facts {
        let pauses = trace.pauses.iter().map(|&(at, node, begins)| (micros(at), node, begins)).collect();
        let mut facts = Facts { pauses, ..Facts::default() };
        let (mut entries, mut applied) = (BTreeMap::new(), BTreeMap::new());
        let arrivals = trace.proposals().by_command;
        // A swap contains two values, of which the longer may be the old one.
        let label = |command: &[u8]| {
            let request = arrivals.get(command).and_then(|&arrival| trace.request_id(arrival));
            match request.and_then(|id| trace.request(id).action.written()) {
                Some(value) => value.chars().take(LABEL_MAX).collect(),
                None => text_in(command),
            }
        };
        for (place, event) in trace.events.iter().enumerate() {
            let mut see = |index, term, command: &[u8]| {
                // Each group has its own log.
                entries
                    .entry((trace.first_peer(event.node), index, term))
                    .or_insert_with(|| (event.node, index, term, label(command)));
            };
            match &event.deed {
                EventKind::Sent(message) => {
                    let (Payload::Request(request) | Payload::Reply { to: request, is_positive: true, .. }) =
                        &message.said
                    else {
                        continue;
                    };
                    if let Outline::Vote { term, .. } = **request {
                        facts.votes.push((place, term));
                    } else if let Outline::Append { entries, .. } = &**request
                        && let Some(text) = entries
                            .command
                            .as_ref()
                            .and_then(|text| text.strip_prefix('"')?.strip_suffix('"'))
                    {
                        see(entries.last().index, entries.last().term, text.as_bytes());
                    }
                }
                EventKind::Saved(saved) => {
                    for (index, (term, command)) in saved.new_entries() {
                        see(index, *term, command);
                    }
                }
                EventKind::Applied { index, command } if applied.insert(index, command) != Some(command) => {
                    facts.applied.push((place, label(command)));
                }
                _ => {}
            }
        }
        Facts { entries: entries.into_values().collect(), ..facts }
    }
}

/// The start of a command, or of the longest text in a binary one.
fn text_in(command: &[u8]) -> String {
    let start = String::from_utf8_lossy(&command[..command.len().min(SEARCHED)]);
    let texts = start.split(|letter: char| letter.is_control() || letter == char::REPLACEMENT_CHARACTER);
    let longest =
        texts.max_by_key(|text| text.len()).filter(|text| text.len() >= TEXT_MIN.min(command.len()));
    longest.unwrap_or_default().chars().take(LABEL_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::trace::Writer;

    #[test]
    fn a_server_that_applies_another_command_keeps_its_own() {
        let mut writer = Writer::new(Trace::new(3, false, true));
        for (node, command) in [(1, "a"), (2, "a"), (3, "\u{1}k\u{7}x 0 1 y\0")] {
            writer.add(
                Duration::ZERO,
                node,
                "",
                EventKind::Applied { index: 1, command: command.as_bytes().into() },
            );
        }
        let trace = writer.finish(["tester", "S0", "S1", "S2"].map(String::from).into());
        assert_eq!(Facts::of(&trace).applied, [(0, "a".into()), (2, "x 0 1 y".into())]);
    }
}
