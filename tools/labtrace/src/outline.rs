//! Summaries of requests, without their payloads.
//!
//! A leader that gets no replies may send its whole log thousands of times. Reports need only the terms of
//! the entries, and the command if there is a single entry.

use crate::event::{EntryId, Index, Term};

/// The parts of a server-to-server request that appear in reports.
#[derive(Clone, Debug)]
pub enum Outline {
    /// RequestVote.
    Vote {
        /// The candidate's term.
        term: Term,
        /// Its last log entry.
        last: EntryId,
    },
    /// AppendEntries.
    Append {
        /// The leader's term.
        term: Term,
        /// The entries.
        entries: Entries,
        /// The leader's commit index.
        commit: Index,
    },
    /// InstallSnapshot.
    Snapshot {
        /// The leader's term.
        term: Term,
        /// The last entry that the snapshot covers.
        covered: EntryId,
    },
}

/// The entries in a message.
#[derive(Clone, Debug)]
pub struct Entries {
    /// The entry that precedes the first one.
    pub(crate) previous: EntryId,
    /// The command as text, if there is only one entry.
    pub(crate) command: Option<Box<str>>,
    /// The terms, run-length encoded.
    runs: Vec<(Term, usize)>,
}

impl Outline {
    /// The sender's term.
    pub(crate) fn term(&self) -> Term {
        match *self {
            Outline::Vote { term, .. } | Outline::Append { term, .. } | Outline::Snapshot { term, .. } => {
                term
            }
        }
    }

    /// True for requests that only a leader sends.
    pub(crate) fn is_leaders(&self) -> bool {
        !matches!(self, Outline::Vote { .. })
    }

    /// True for AppendEntries without entries.
    pub(crate) fn is_heartbeat(&self) -> bool {
        matches!(self, Outline::Append { entries, .. } if entries.is_empty())
    }
}

impl Entries {
    /// Entries with these terms, following `previous`. `command` is set if there is a single entry.
    pub fn new(
        previous: EntryId,
        terms: impl IntoIterator<Item = Term>,
        command: Option<Box<str>>,
    ) -> Entries {
        let mut runs: Vec<(Term, usize)> = Vec::new();
        for term in terms {
            match runs.last_mut() {
                Some((last, count)) if *last == term => *count += 1,
                _ => runs.push((term, 1)),
            }
        }
        Entries { previous, command, runs }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// The entries in order. A buggy implementation may send any previous index, so the addition saturates.
    pub(crate) fn ids(&self) -> impl Iterator<Item = EntryId> {
        let terms = self.runs.iter().flat_map(|&(term, times)| std::iter::repeat_n(term, times));
        terms
            .enumerate()
            .map(|(place, term)| EntryId { index: self.previous.index.saturating_add(place + 1), term })
    }

    /// The last entry, or `previous` if there are none.
    pub(crate) fn last(&self) -> EntryId {
        self.ids().last().unwrap_or(self.previous)
    }
}
