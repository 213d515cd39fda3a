//! Every leader's log contains all entries committed in previous terms (Raft 5.4, Leader Completeness).
//!
//! A leader is checked when it sends its first message, before it can overwrite anything, and again whenever an entry
//! turns out to have been committed in a previous term.

use harness_core::{Violation, rule};
use raft_types::{EntryId, Index, SavedState, ServerId, Term};

use super::cluster_state::{ClusterState, holds};
use super::commit_history::Committed;
use super::dense_maps::Recent;
use super::raft_event::RaftEvent;
use crate::entry_id::{entry_id, last_log_entry, previous_entry, up_to_date};
use crate::message::RaftRequest;

#[derive(Default)]
pub(super) struct LeaderCompleteness {
    /// Each term's leader, with its log at the time of its first message.
    leaders: Recent<Term, Leader>,
    /// The last entry that a candidate has claimed to have.
    claims: Recent<(Term, ServerId), EntryId>,
    /// The commit index up to which the leaders have been checked.
    judged: Index,
}

struct Leader {
    server: ServerId,
    log: Log,
}

/// The known part of a leader's log.
enum Log {
    /// The whole log.
    Saved(SavedState),
    /// Only the last entry.
    Last(EntryId),
}

impl Leader {
    fn has(&self, entry: EntryId) -> bool {
        match &self.log {
            Log::Saved(state) => holds(state, entry),
            Log::Last(last) => up_to_date(*last) >= up_to_date(entry),
        }
    }

    fn check(
        &self,
        leads: Term,
        cluster: &ClusterState,
        entries: impl Iterator<Item = Index>,
    ) -> Result<(), Violation> {
        for index in entries {
            let committed = cluster.commits.at(index).expect("these entries are committed");
            if committed.in_term.is_some_and(|in_term| in_term < leads)
                && !self.has(entry_id(index, committed.term))
            {
                let by = match self.log {
                    Log::Saved(_) => String::new(),
                    Log::Last(last) => format!(
                        ": its vote request gave entry {} of term {} as its last entry",
                        last.index, last.term
                    ),
                };
                return Err(incomplete(self.server, leads, index, &committed, &by));
            }
        }
        Ok(())
    }
}

impl LeaderCompleteness {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        let RaftEvent::RequestLeft { from, request, .. } = *seen else { return Ok(()) };
        if let RaftRequest::Vote(args) = request {
            self.claims.insert((args.term, from.server), last_log_entry(args));
            return Ok(());
        }
        self.first_message(from.server, request.term(), cluster)?;
        let RaftRequest::Append(args) = request else { return Ok(()) };
        if cluster.knows_logs() {
            return Ok(());
        }
        let carried = (args.prev_log_index + 1..).zip(&args.entries);
        let shown = carried.map(|(index, entry)| entry_id(index, entry.term));
        for EntryId { index, term } in std::iter::once(previous_entry(args)).chain(shown) {
            if let Some(committed) = cluster.commits.at(index)
                && committed.term != term
                && committed.in_term.is_some_and(|in_term| in_term < args.term)
            {
                let by = format!(": its AppendEntries has an entry of term {term} at that index");
                return Err(incomplete(from.server, args.term, index, &committed, &by));
            }
        }
        Ok(())
    }

    /// Checks all leaders again after an event that committed entries.
    pub(super) fn after_commit(&mut self, cluster: &ClusterState) -> Result<(), Violation> {
        let new = self.judged + 1..=cluster.commits.last();
        self.judged = cluster.commits.last();
        // A log that was read from a disk may have lacked unsaved entries.
        let mut known = self
            .leaders
            .iter()
            .filter(|(_, leader)| cluster.knows_logs() || matches!(leader.log, Log::Last(_)));
        known.try_for_each(|(term, leader)| leader.check(*term, cluster, new.clone()))
    }

    fn first_message(
        &mut self,
        leader: ServerId,
        term: Term,
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        if self.leaders.get(term).is_some() {
            return Ok(());
        }
        let log = if cluster.knows_logs() {
            Log::Saved(cluster.disks[leader].state.clone())
        } else {
            // Nothing is known about the log of a leader that has not requested votes, so it may be the most up to
            // date.
            Log::Last(self.claims.get((term, leader)).copied().unwrap_or(entry_id(0, Term::MAX)))
        };
        let leader = Leader { server: leader, log };
        leader.check(term, cluster, 1..=cluster.commits.last())?;
        self.leaders.insert(term, leader);
        Ok(())
    }
}

/// The violation for a `leader` that lacks the `committed` entry; `by` describes the evidence.
fn incomplete(leader: ServerId, leads: Term, index: Index, committed: &Committed, by: &str) -> Violation {
    let term = committed.term;
    let in_term = committed.in_term.unwrap_or(term);
    Violation::new(
        rule::LEADER_COMPLETENESS,
        format!(
            "S{leader}, leader of term {leads}, has entry {index} of term {term}, which was committed in \
             term {in_term}"
        ),
        format!("S{leader} is leader in term {leads} but lacks committed entry {index} of term {term}{by}"),
    )
}
