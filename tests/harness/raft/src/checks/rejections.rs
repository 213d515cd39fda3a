//! Log repair terminates (Raft 5.3).
//!
//! A leader retries as soon as it is rejected, and each heartbeat may start another such loop. If the rejections never
//! stop, a run would take millions of steps to fail. This check ends it once the messages show which side is at fault.

use std::collections::BTreeMap;

use harness_core::limits::{CONTRADICTIONS_MAX, REJECTED_RETRIES_MAX};
use harness_core::{Incarnation, Violation, rule};
use raft_types::{AppendEntriesArgs, EntryId, ServerId, Term};

use super::dense_maps::PerIncarnation;
use super::raft_event::RaftEvent;
use crate::entry_id::{NO_ENTRY, last_sent_entry, previous_entry};
use crate::message::{RaftReply, RaftRequest};

/// A leader's term, a follower, and the entry that precedes those of a request.
type Position = (Term, ServerId, EntryId);

#[derive(Default)]
pub(super) struct RejectionLoops {
    /// The number of the latest delivery.
    delivered: u64,
    /// For each follower, the entries up to which it has acknowledged its leader's log, in ascending order.
    acknowledged: PerIncarnation<Vec<Acknowledgement>>,
    /// The positions whose rejection has reached the leader, and that the follower has not accepted since.
    rejected: BTreeMap<Position, Retries>,
}

struct Acknowledgement {
    /// The leader's term, and the entry.
    of: (Term, EntryId),
    /// The latest delivery at that time. A request that arrived earlier may have been handled earlier.
    delivered: u64,
    /// How often the follower has since rejected a request that follows the entry.
    contradictions: usize,
}

#[derive(Default)]
struct Retries {
    /// True if a rejection has arrived since the last request, so that a burst of requests counts once.
    is_rejected: bool,
    count: usize,
}

impl RejectionLoops {
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestDelivered { delivery, .. } => self.delivered = self.delivered.max(delivery),
            RaftEvent::ReplyLeft {
                from,
                request: RaftRequest::Append(args),
                reply: RaftReply::Append(reply),
                delivery,
                ..
            } if reply.term == args.term => match reply.success {
                true => self.note_acknowledgement(from, args),
                false => return self.check_rejection(from, args, delivery),
            },
            RaftEvent::ReplyDelivered { from, request: RaftRequest::Append(args), reply, .. }
                if reply.term() == args.term =>
            {
                let position = (args.term, from.server, previous_entry(args));
                match reply.is_positive() {
                    true => _ = self.rejected.remove(&position),
                    false => self.rejected.entry(position).or_default().is_rejected = true,
                }
            }
            RaftEvent::RequestLeft { from, to: Some(to), request: RaftRequest::Append(args) } => {
                return self.check_retry(from.server, (args.term, to, previous_entry(args)));
            }
            _ => {}
        }
        Ok(())
    }

    fn note_acknowledgement(&mut self, by: Incarnation, args: &AppendEntriesArgs) {
        let (all, of) = (self.acknowledged.of(by), (args.term, last_sent_entry(args)));
        if all.last().is_none_or(|last| last.of < of) {
            all.push(Acknowledgement { of, delivered: self.delivered, contradictions: 0 });
        }
    }

    fn check_rejection(
        &mut self,
        by: Incarnation,
        args: &AppendEntriesArgs,
        delivery: u64,
    ) -> Result<(), Violation> {
        let (all, term, entry) = (self.acknowledged.of(by), args.term, previous_entry(args));
        let Ok(place) = all.binary_search_by_key(&(term, entry), |earlier| earlier.of) else { return Ok(()) };
        let earlier = &mut all[place];
        earlier.contradictions += usize::from(delivery > earlier.delivered);
        if earlier.contradictions <= CONTRADICTIONS_MAX {
            return Ok(());
        }
        let (server, times) = (by.server, earlier.contradictions);
        Err(Violation::new(
            rule::ACKNOWLEDGED_MATCHES,
            format!("S{server} accepts AppendEntries of term {term} whose preceding entry is {entry}"),
            format!(
                "S{server} acknowledged entry {entry} in term {term}, but has since rejected {times} requests of that \
                 term whose preceding entry is {entry}"
            ),
        ))
    }

    fn check_retry(&mut self, leader: ServerId, position: Position) -> Result<(), Violation> {
        let Some(retries) = self.rejected.get_mut(&position) else { return Ok(()) };
        retries.count += usize::from(std::mem::take(&mut retries.is_rejected));
        if retries.count <= REJECTED_RETRIES_MAX {
            return Ok(());
        }
        let ((term, follower, entry), times) = (position, retries.count);
        let (rule, expected) = match entry == NO_ENTRY {
            true => (
                rule::FOLLOWER_ACCEPTS_AND_COMMITS,
                format!("S{follower} accepts it: all logs match at index 0"),
            ),
            false => {
                (rule::LEADER_BACKS_UP, format!("S{leader} goes on from an entry that S{follower} accepts"))
            }
        };
        let seen = format!(
            "S{leader}, leader of term {term}, has resent AppendEntries with the preceding entry {entry} {times} times, \
             although S{follower} keeps rejecting it"
        );
        Err(Violation::new(rule, expected, seen))
    }
}
