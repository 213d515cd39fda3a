//! A server persists its promises before it replies, and keeps them on disk (Raft 5, Figure 2: "updated on
//! stable storage before responding to RPCs").
//!
//! Only replies are checked, never the state between them: one save may cover several handlers, and a reply may rely
//! on a much earlier save. A vote is binding forever. An acknowledgement is binding until the leader of a higher term
//! contacts the server, or forever once the acknowledged entries are committed.
//!
//! A disk proves only what a crash would lose, so every violation of [`Durability`] is a precaution or harmless.
//! Otherwise a server that saves something wrong would lose more points than one that saves nothing.

use harness_core::{Incarnation, Scope, Violation, rule};
use raft_types::{AppendEntriesArgs, EntryId, Index, SavedState, ServerId, Term};

use super::cluster_state::{ClusterState, holds};
use super::dense_maps::{Few, PerIncarnation, place_of};
use super::raft_event::RaftEvent;
use super::terms::fallen;
use crate::entry_id::{entry_id, last_sent_entry, previous_entry, up_to_date};
use crate::message::{RaftReply, RaftRequest};

/// Votes and acknowledged entries are persisted before the reply is sent, and retained by every later save.
#[derive(Default)]
pub(super) struct Durability {
    /// For each server, the highest term in which it voted for another server, and that vote.
    votes: Vec<Option<(Term, ServerId)>>,
    /// For each server, the last entry that it acknowledged, in the highest term with a binding acknowledgement.
    stored: Vec<Option<EntryId>>,
}

impl Durability {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::ReplyLeft { from, asker, request, reply, .. } if reply.grants_vote() => {
                let (server, vote) = (from.server, (request.term(), asker));
                Self::check_vote(server, vote, cluster)?;
                let latest = place_of(&mut self.votes, server).get_or_insert(vote);
                if vote.0 > latest.0 {
                    *latest = vote;
                }
                Ok(())
            }
            RaftEvent::ReplyLeft {
                from,
                request: RaftRequest::Append(args),
                reply: RaftReply::Append(reply),
                ..
            } if reply.success && cluster.binds(from.server, args) => {
                Self::check_entries(from.server, cluster, args)?;
                let promise = last_sent_entry(args);
                let latest = place_of(&mut self.stored, from.server).get_or_insert(promise);
                if up_to_date(promise) > up_to_date(*latest) {
                    *latest = promise;
                }
                Ok(())
            }
            RaftEvent::Saved { by, state, .. } => self.check_save(by.server, state, cluster),
            _ => Ok(()),
        }
    }

    fn check_vote(server: ServerId, vote: (Term, ServerId), cluster: &ClusterState) -> Result<(), Violation> {
        let ((term, candidate), state) = (vote, &cluster.disks[server].state);
        if keeps_vote(state, vote) || (state.current_term == term && has_void_vote(server, state, cluster)) {
            return Ok(());
        }
        Err(Violation::new(
            rule::SAVED_BEFORE_ANSWER,
            format!("S{server} keeps its vote for S{candidate} in term {term} on disk"),
            format!(
                "S{server} voted for S{candidate} in term {term}, but when it replied, its disk had {}",
                term_and_vote(state)
            ),
        ))
    }

    fn check_entries(
        server: ServerId,
        cluster: &ClusterState,
        args: &AppendEntriesArgs,
    ) -> Result<(), Violation> {
        let disk = &cluster.disks[server];
        let missing = |what: String| {
            Err(Violation::new(
                rule::SAVED_BEFORE_ANSWER,
                format!("S{server} persists {what} before it replies with success"),
                format!(
                    "S{server} accepted AppendEntries of term {} up to entry {}, but its disk has {:?}",
                    args.term,
                    args.prev_log_index + args.entries.len(),
                    disk.state
                ),
            ))
        };
        if disk.state.current_term < args.term {
            return missing(format!("term {}", args.term));
        }
        let carried =
            (args.prev_log_index + 1..).zip(&args.entries).map(|(index, entry)| entry_id(index, entry.term));
        let absent = [previous_entry(args)].into_iter().chain(carried).find(|&entry| !disk.holds(entry));
        let Some(EntryId { index, term }) = absent else { return Ok(()) };
        let Some(other) = cluster.term_on_disk(server, index) else {
            return missing(format!("entry {index} of term {term}"));
        };
        let rule =
            if index == args.prev_log_index { rule::CONSISTENCY_CHECK } else { rule::CONFLICT_REPLACED };
        Err(Violation::new(
            // The disk proves no more than a missing save.
            rule.precaution(),
            format!("S{server} replies with success only if it has stored entry {index} of term {term}"),
            format!(
                "S{server} acknowledged entry {index} of term {term}, but its disk has a conflicting entry of \
                 term {other}"
            ),
        ))
    }

    fn check_save(
        &self,
        server: ServerId,
        state: &SavedState,
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        let vote = self.votes.get(server).copied().flatten();
        let stored = self.stored.get(server).copied().flatten();
        let stored = stored.filter(|stored| !cluster.has_lapsed(server, stored.term));
        let promised = vote.map(|(term, _)| term).max(stored.map(|stored| stored.term));
        if promised.is_some_and(|term| state.current_term < term) {
            let fallen =
                fallen(server, cluster.disks[server].state.current_term, state.current_term, "saved");
            return Err(Violation { rule: fallen.rule.precaution(), ..fallen });
        }
        if let Some(stored) = stored.filter(|&stored| !holds(state, stored)) {
            return Err(lost(server, stored, state, "the server has acknowledged it"));
        }
        let index = cluster.commits.kept_by(server);
        let kept = cluster.commits.at(index).map(|committed| entry_id(index, committed.term));
        if let Some(kept) = kept.filter(|&kept| !holds(state, kept)) {
            return Err(lost(server, kept, state, "this replica counted towards committing it"));
        }
        let Some((term, candidate)) = vote.filter(|&vote| !keeps_vote(state, vote)) else { return Ok(()) };
        Err(Violation::new(
            if has_void_vote(server, state, cluster) {
                rule::VOTE_SAVED_WITH_TERM
            } else {
                rule::VOTE_STAYS_SAVED
            },
            format!("S{server} keeps its vote for S{candidate} on disk until it saves a term above {term}"),
            format!(
                "S{server} voted for S{candidate} in term {term}, but then saved {}",
                term_and_vote(state)
            ),
        ))
    }
}

fn keeps_vote(state: &SavedState, (term, candidate): (Term, ServerId)) -> bool {
    state.current_term > term || (state.current_term == term && state.voted_for == Some(candidate))
}

/// True if a server that restarts from `state` can help nobody win that term: it restarts as a follower, and its vote
/// is for itself or for a server that has left the term.
fn has_void_vote(server: ServerId, state: &SavedState, cluster: &ClusterState) -> bool {
    state.voted_for.is_some_and(|vote| vote == server || cluster.has_left(vote, state.current_term))
}

fn term_and_vote(state: &SavedState) -> String {
    let vote = state.voted_for.map_or("no vote".into(), |vote| format!("a vote for S{vote}"));
    format!("term {} and {vote}", state.current_term)
}

fn lost(server: ServerId, entry: EntryId, state: &SavedState, why: &str) -> Violation {
    let EntryId { index, term } = entry;
    Violation::new(
        rule::STORED_IS_KEPT.precaution(),
        format!("entry {index} of term {term} stays on S{server}'s disk: {why}"),
        format!("S{server} saved a state without entry {index} of term {term}: {state:?}"),
    )
}

/// A server that reports a match at `prev_log_index` must have that entry (Raft 5.3): the entry was on disk at some
/// point after the request arrived, was received in a leader's message, or was sent or created by the server itself.
#[derive(Default)]
pub(super) struct TrueMatch {
    /// Delivered AppendEntries requests that have no reply yet.
    asked: Vec<Asked>,
    /// The entries that each incarnation has received or sent, stored as the set of terms at each index.
    carried: PerIncarnation<Vec<Few<Term>>>,
    /// The highest snapshot index sent to each incarnation.
    covered: PerIncarnation<Index>,
}

struct Asked {
    delivery: u64,
    to: Incarnation,
    /// The entry that precedes those in the message.
    previous: EntryId,
    /// True if that entry has been on disk at some point since the request was delivered.
    on_disk: bool,
}

impl TrueMatch {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestLeft { from, request: RaftRequest::Append(args), .. } => {
                self.carry_all(from, args)
            }
            RaftEvent::Started { of, started, .. } => {
                self.carry(of, started.index, [started.term].into_iter());
            }
            RaftEvent::RequestDelivered { to, request: RaftRequest::Append(args), delivery } => {
                self.carry_all(to, args);
                let previous = previous_entry(args);
                let on_disk = cluster.scope >= Scope::Disk && cluster.disks[to.server].holds(previous);
                if previous.index > 0 {
                    self.asked.push(Asked { delivery, to, previous, on_disk });
                }
            }
            RaftEvent::RequestDelivered { to, request: RaftRequest::Snapshot(args), .. } => {
                let covered = self.covered.of(to);
                *covered = args.last_included_index.max(*covered);
            }
            RaftEvent::Saved { by, state, .. } if cluster.scope >= Scope::Disk => {
                for asked in self.asked.iter_mut().filter(|asked| asked.to == by) {
                    asked.on_disk |= holds(state, asked.previous);
                }
            }
            RaftEvent::Crashed { incarnation } => self.asked.retain(|asked| asked.to != incarnation),
            RaftEvent::ReplyLeft { from, request: RaftRequest::Append(args), reply, delivery, .. } => {
                let Some(place) = self.asked.iter().position(|asked| asked.delivery == delivery) else {
                    return Ok(());
                };
                let Asked { previous, on_disk, .. } = self.asked.swap_remove(place);
                let is_true = !reply.is_positive()
                    || cluster.has_lapsed(from.server, args.term)
                    || on_disk
                    || self.has_carried(from, previous)
                    || self.covered.get(from).is_some_and(|&covered| covered >= previous.index);
                if !is_true {
                    return Err(false_match(from.server, args));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Records that the incarnation received or sent entries with these terms, starting at `index`.
    fn carry(&mut self, incarnation: Incarnation, index: Index, terms: impl ExactSizeIterator<Item = Term>) {
        if terms.len() == 0 || index == 0 {
            return;
        }
        let carried = self.carried.of(incarnation);
        let end = index - 1 + terms.len();
        if carried.len() < end {
            carried.resize_with(end, Few::default);
        }
        carried[index - 1..end].iter_mut().zip(terms).for_each(|(here, term)| here.add(term));
    }

    fn carry_all(&mut self, incarnation: Incarnation, args: &AppendEntriesArgs) {
        self.carry(incarnation, args.prev_log_index + 1, args.entries.iter().map(|entry| entry.term));
    }

    fn has_carried(&self, incarnation: Incarnation, entry: EntryId) -> bool {
        let of_index = self.carried.get(incarnation).and_then(|carried| carried.get(entry.index - 1));
        of_index.is_some_and(|terms| terms.contains(&entry.term))
    }
}

/// The violation for a server that has accepted `args` without its preceding entry.
pub(super) fn false_match(server: ServerId, args: &AppendEntriesArgs) -> Violation {
    let EntryId { index, term } = previous_entry(args);
    Violation::new(
        rule::CONSISTENCY_CHECK,
        format!("S{server} rejects the request, because it has no entry {index} of term {term}"),
        format!(
            "S{server} accepted AppendEntries of term {} with preceding entry {index} of term {term}",
            args.term
        ),
    )
}
