//! The committed entries, and the terms in which they were committed (Raft 5.3, 5.4.2).
//!
//! A leader commits an entry, and all entries before it, when a majority of servers has accepted that entry or a
//! later one *in the leader's own term*. Replicas of an entry from a previous term are not enough, as Figure 8 of the
//! paper shows. A committed entry stays committed, whatever happens to the servers.

use harness_core::{Violation, majority, rule};
use raft_types::{EntryId, Index, ServerId, Term};

use super::configurations::Configurations;
use super::dense_maps::Recent;
use super::log_matching::ObservedEntries;
use crate::entry_id::entry_id;

/// A committed entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Committed {
    /// The term of the entry.
    pub(crate) term: Term,
    /// The term in which a majority accepted it; `None` if it counts as committed because all servers store
    /// it.
    pub(crate) in_term: Option<Term>,
}

/// All committed entries, contiguous from index 1.
#[derive(Debug)]
pub(crate) struct CommitHistory {
    entries: Vec<Committed>,
    accepted: Recent<Term, Accepted>,
    /// For each server, the last committed entry that the server accepted in that entry's own term.
    kept: Vec<Index>,
}

/// The entries that the servers have accepted in one term.
#[derive(Debug)]
struct Accepted {
    /// The last entry accepted by each server.
    lasts: Vec<Index>,
    /// The last entry accepted by a majority.
    by_majority: Index,
}

impl CommitHistory {
    pub(crate) fn new(servers: usize) -> CommitHistory {
        CommitHistory { entries: Vec::new(), accepted: Recent::default(), kept: vec![0; servers] }
    }

    /// The last committed index.
    #[inline]
    pub(crate) fn last(&self) -> Index {
        self.entries.len()
    }

    /// The committed entry at `index`.
    #[inline]
    pub(crate) fn at(&self, index: Index) -> Option<Committed> {
        self.entries.get(index.checked_sub(1)?).copied()
    }

    /// True if this exact entry is committed.
    #[inline]
    pub(crate) fn holds(&self, entry: EntryId) -> bool {
        self.at(entry.index).is_some_and(|committed| committed.term == entry.term)
    }

    /// The last committed entry that `server` accepted in the term in which the entry was committed. The server must
    /// never lose this entry.
    pub(crate) fn kept_by(&self, server: ServerId) -> Index {
        self.kept[server]
    }

    /// The servers that have accepted `entry`, or a later entry, in `entry`'s term.
    pub(crate) fn acceptors(&self, entry: EntryId) -> Vec<ServerId> {
        let lasts = self.accepted.get(entry.term).map_or(&[][..], |accepted| &accepted.lasts);
        (0..lasts.len()).filter(|server| lasts[*server] >= entry.index).collect()
    }

    /// The last entry of each term that any server has accepted in that term, the latest term first.
    pub(super) fn last_accepted(&self) -> Vec<EntryId> {
        let last = |(term, accepted): &(Term, Accepted)| Some(entry_id(*accepted.lasts.iter().max()?, *term));
        self.accepted.iter().rev().filter_map(last).collect()
    }

    /// Records that `server` accepted `entry` in the entry's term, and commits the entries that a majority has
    /// accepted. Without `configurations`, all servers vote.
    pub(crate) fn accept(
        &mut self,
        observed: &ObservedEntries,
        configurations: Option<&Configurations>,
        server: ServerId,
        entry: EntryId,
    ) -> Result<(), Violation> {
        let EntryId { index, term } = entry;
        let servers = self.kept.len();
        let new = || Accepted { lasts: vec![0; servers], by_majority: 0 };
        let Accepted { lasts, by_majority: committed } = self.accepted.get_or_insert_with(term, new);
        if lasts[server] >= index {
            return Ok(());
        }
        lasts[server] = index;
        let has_majority =
            |last: &&Index| lasts.iter().filter(|other| other >= last).count() >= majority(servers);
        let by_majority = match configurations {
            None => lasts.iter().filter(has_majority).max().copied().unwrap_or(0),
            Some(configurations) => configurations.committed_in(term, lasts).unwrap_or(0),
        };
        let committed = *committed;
        if by_majority > committed && self.enter(observed, entry_id(by_majority, term), Some(term))? {
            let accepted = self.accepted.get_or_insert_with(term, new);
            accepted.by_majority = by_majority;
            for (kept, last) in self.kept.iter_mut().zip(&accepted.lasts) {
                *kept = by_majority.min(*last).max(*kept);
            }
        } else {
            self.kept[server] = self.kept[server].max(index.min(committed));
        }
        Ok(())
    }

    /// Marks `entry` and all entries before it as committed. Returns false if some of them are still unknown.
    pub(crate) fn enter(
        &mut self,
        observed: &ObservedEntries,
        mut entry: EntryId,
        in_term: Option<Term>,
    ) -> Result<bool, Violation> {
        let mut chain = Vec::new();
        while entry.index > 0 {
            match self.at(entry.index) {
                Some(committed) if committed.term == entry.term => break,
                Some(committed) => return Err(committed_twice(committed, entry)),
                None => chain.push(Committed { term: entry.term, in_term }),
            }
            let Some(term_before) = observed.predecessor(entry) else { return Ok(false) };
            entry = entry_id(entry.index - 1, term_before);
        }
        self.entries.extend(chain.into_iter().rev());
        Ok(true)
    }
}

/// The violation reported when a majority accepts a different entry at a committed index.
fn committed_twice(committed: Committed, other: EntryId) -> Violation {
    let EntryId { index, term } = other;
    let how = match committed.in_term {
        Some(in_term) => format!("a majority had accepted it in term {in_term}"),
        None => "all servers had stored it".into(),
    };
    Violation::new(
        rule::COMMITTED_STAYS,
        format!("entry {index} of term {} stays committed: {how}", committed.term),
        format!("a majority has now accepted a log in which entry {index} has term {term}"),
    )
}
