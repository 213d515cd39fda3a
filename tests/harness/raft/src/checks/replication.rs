//! How far replication has got, for the checks on an idle cluster. Servers need not save, so this works from 2B on.

use raft_types::{EntryId, Index, ServerId, Term};

use super::raft_event::RaftEvent;
use crate::entry_id::{entry_id, last_saved_entry, last_sent_entry};
use crate::message::{RaftReply, RaftRequest};

/// The observed progress of every server.
pub(crate) struct Replication {
    servers: Vec<Progress>,
    /// The number of requests with entries or a snapshot, by sender and receiver.
    transfers: Vec<Vec<usize>>,
    /// For each server, the replies that it has sent since it last stored a new entry, while it lacked one.
    futile: Vec<Option<FutileReplies>>,
}

/// A follower's consecutive replies to one leader, after each of which it still lacked that leader's last entry.
#[derive(Clone, Copy)]
pub(crate) struct FutileReplies {
    pub(crate) leader: ServerId,
    pub(crate) lacked: EntryId,
    pub(crate) count: usize,
    /// The leader's term, and the follower's highest entry.
    state: (Term, (Term, Index)),
}

/// The observed progress of one server. Its entries are ordered by term and then by index.
#[derive(Clone, Copy, Default)]
pub(crate) struct Progress {
    /// The last term in which it was leader, and the last entry that it appended or sent in that term.
    led: (Term, (Term, Index)),
    /// The highest entry that it has ever appended, saved or acknowledged.
    highest: (Term, Index),
}

impl Progress {
    /// The last entry that the server has revealed as the leader of `term`.
    pub(crate) fn last_in(self, term: Term) -> Option<EntryId> {
        let (led, (last_term, index)) = self.led;
        (led == term && index > 0).then(|| entry_id(index, last_term))
    }

    /// True if the server has never got as far as `entry`.
    pub(crate) fn lacks(self, entry: EntryId) -> bool {
        self.highest < (entry.term, entry.index)
    }

    fn note_entry(&mut self, entry: EntryId) {
        self.highest = self.highest.max((entry.term, entry.index));
    }

    fn note_leaders_entry(&mut self, term: Term, entry: EntryId) {
        self.led = self.led.max((term, (entry.term, entry.index)));
        self.note_entry(entry);
    }
}

impl Replication {
    pub(crate) fn new(servers: usize) -> Replication {
        Replication {
            servers: vec![Progress::default(); servers],
            transfers: vec![vec![0; servers]; servers],
            futile: vec![None; servers],
        }
    }

    pub(crate) fn of(&self, server: ServerId) -> Progress {
        self.servers[server]
    }

    pub(crate) fn transfers(&self, from: ServerId, to: ServerId) -> usize {
        self.transfers[from][to]
    }

    /// The highest entry that any server has had.
    pub(crate) fn highest(&self) -> EntryId {
        let (term, index) = self.servers.iter().map(|progress| progress.highest).max().unwrap_or_default();
        entry_id(index, term)
    }

    pub(crate) fn futile_replies(&self, server: ServerId) -> Option<FutileReplies> {
        self.futile[server]
    }

    fn note_reply(&mut self, follower: ServerId, leader: ServerId, term: Term) {
        let progress = self.servers[follower];
        let state = (term, progress.highest);
        let before =
            self.futile[follower].filter(|futile| futile.state == state).map_or(0, |futile| futile.count);
        let lacked = self.servers[leader].last_in(term).filter(|&last| progress.lacks(last));
        self.futile[follower] =
            lacked.map(|lacked| FutileReplies { leader, lacked, count: before + 1, state });
    }

    #[inline]
    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) {
        match *seen {
            RaftEvent::Started { of, started, .. } => {
                self.servers[of.server].note_leaders_entry(started.term, started)
            }
            RaftEvent::RequestLeft { from, to: Some(to), request } => {
                let Some(last) = last_of(request) else { return };
                self.servers[from.server].note_leaders_entry(request.term(), last);
                let is_heartbeat = matches!(request, RaftRequest::Append(args) if args.entries.is_empty());
                self.transfers[from.server][to] += usize::from(!is_heartbeat);
            }
            RaftEvent::ReplyLeft { from, request, reply, .. } => {
                if let Some(last) = last_of(request)
                    && (reply.is_positive() || matches!(reply, RaftReply::Snapshot(_)))
                {
                    self.servers[from.server].note_entry(last);
                }
            }
            RaftEvent::ReplyDelivered { from, to, request, .. } if request.is_leaders() => {
                self.note_reply(from.server, to.server, request.term())
            }
            // A server may crash between a save and its reply.
            RaftEvent::Saved { by, state, .. } => self.servers[by.server].note_entry(last_saved_entry(state)),
            _ => {}
        }
    }
}

/// The entry with which a leader's request ends.
fn last_of(request: &RaftRequest) -> Option<EntryId> {
    match request {
        RaftRequest::Vote(_) => None,
        RaftRequest::Append(args) => Some(last_sent_entry(args)),
        RaftRequest::Snapshot(args) => Some(entry_id(args.last_included_index, args.last_included_term)),
    }
}
