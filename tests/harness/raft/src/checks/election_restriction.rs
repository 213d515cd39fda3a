//! Votes go only to candidates whose log is at least as up to date as the voter's (Raft 5.4.1).
//!
//! The voter's log is the log on its disk. In stages that do not check disks, it consists of the entries seen in the
//! voter's messages and acknowledgements. The result of `start` proves nothing: a leader may append the entry later,
//! or not at all if it is deposed first.
//!
//! The check reads the log both when the request arrives and when the vote is sent, because the log may have grown or
//! been truncated in between. It skips a voter that heard from a leader in between, or that had yet to reply to a
//! leader's message.
//!
//! The check also skips the duplicate of a request that was up to date at first, once that term has a leader. The voter
//! may have decided on the first copy, and then have crashed or stalled before its reply.

use std::cmp::min_by_key;

use harness_core::{Incarnation, Violation, rule};
use raft_types::{EntryId, ServerId, Term};

use super::cluster_state::ClusterState;
use super::dense_maps::{Recent, place_of};
use super::raft_event::RaftEvent;
use crate::entry_id::{NO_ENTRY, last_log_entry, last_sent_entry, up_to_date};
use crate::message::{RaftReply, RaftRequest};

#[derive(Default)]
pub(super) struct ElectionRestriction {
    /// Delivered vote requests that have no reply yet.
    asked: Vec<Asked>,
    /// Delivered leader messages that have no reply yet, by delivery number.
    unanswered: Vec<(Incarnation, u64)>,
    shown: Vec<Shown>,
    /// The term, the voter and the candidate of each request that was up to date when it arrived.
    deserving: Recent<(Term, ServerId, ServerId)>,
}

/// A vote request whose candidate was behind the voter when the request arrived.
struct Asked {
    delivery: u64,
    voter: Incarnation,
    /// The voter's last entry at the time of delivery.
    last: EntryId,
}

/// The last log entry observed on a server.
#[derive(Clone, Copy, Default)]
struct Shown {
    /// The term in which the entry was observed. The leader of a higher term may truncate the entry.
    term: Term,
    last: EntryId,
}

impl ElectionRestriction {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestDelivered { to, request, delivery } if request.is_leaders() => {
                self.asked.retain(|asked| asked.voter != to);
                self.unanswered.push((to, delivery));
            }
            RaftEvent::RequestDelivered { to, request: RaftRequest::Vote(args), delivery } => {
                let last = self.last_of(to.server, cluster);
                let request = (args.term, to.server, args.candidate_id);
                let is_settled = self.unanswered.iter().all(|(voter, _)| *voter != to);
                let is_decided = self.deserving.contains(request) && cluster.heard_by(to.server) >= args.term;
                if up_to_date(last_log_entry(args)) >= up_to_date(last) {
                    self.deserving.add(request);
                } else if is_settled && !is_decided {
                    self.asked.push(Asked { delivery, voter: to, last });
                }
            }
            RaftEvent::ReplyLeft { from, asker, request, reply, delivery } => {
                self.unanswered.retain(|(_, unanswered)| *unanswered != delivery);
                if reply.grants_vote() {
                    self.check(delivery, from, asker, request, cluster)?;
                }
                self.asked.retain(|asked| asked.delivery != delivery);
                if let (RaftRequest::Append(args), RaftReply::Append(reply)) = (request, reply)
                    && reply.success
                {
                    self.show(from.server, args.term, last_sent_entry(args));
                }
            }
            RaftEvent::RequestLeft { from, request: RaftRequest::Append(args), .. } => {
                self.show(from.server, args.term, last_sent_entry(args));
            }
            RaftEvent::Crashed { incarnation } => {
                *place_of(&mut self.shown, incarnation.server) = Shown::default();
                self.unanswered.retain(|(voter, _)| *voter != incarnation);
                self.asked.retain(|asked| asked.voter != incarnation);
            }
            _ => {}
        }
        Ok(())
    }

    fn last_of(&self, voter: ServerId, cluster: &ClusterState) -> EntryId {
        if cluster.knows_logs() {
            return cluster.disks[voter].last();
        }
        match self.shown.get(voter) {
            Some(shown) if !cluster.has_lapsed(voter, shown.term) => shown.last,
            _ => NO_ENTRY,
        }
    }

    fn show(&mut self, server: ServerId, term: Term, last: EntryId) {
        let shown = place_of(&mut self.shown, server);
        if term > shown.term {
            *shown = Shown { term, last };
        } else if term == shown.term && up_to_date(last) > up_to_date(shown.last) {
            shown.last = last;
        }
    }

    fn check(
        &self,
        delivery: u64,
        voter: Incarnation,
        candidate: ServerId,
        request: &RaftRequest,
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        let asked = self.asked.iter().find(|asked| asked.delivery == delivery);
        let (RaftRequest::Vote(args), Some(&Asked { last: at_delivery, .. })) = (request, asked) else {
            return Ok(());
        };
        let now = self.last_of(voter.server, cluster);
        if up_to_date(last_log_entry(args)) >= up_to_date(now) {
            return Ok(());
        }
        let ours = min_by_key(at_delivery, now, |&last| up_to_date(last));
        Err(Violation::new(
            rule::UP_TO_DATE_VOTE,
            format!(
                "S{} denies its vote to S{candidate}, because its own last entry is {} of term {}",
                voter.server, ours.index, ours.term
            ),
            format!(
                "S{} voted in term {} for S{candidate}, whose last entry is {} of term {}",
                voter.server, args.term, args.last_log_index, args.last_log_term
            ),
        ))
    }
}
