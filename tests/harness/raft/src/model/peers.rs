//! The model: four peers that follow Figure 2. Among themselves they act atomically, without messages.

use harness_core::majority;
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, Configuration, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

use crate::entry_id::{entry_id, last_log_entry, last_sent_entry, previous_entry, up_to_date};
use crate::script::{entries, vote_request_with};

/// The number of servers in a model-based test, including S0.
pub const MODEL_SERVERS: usize = 5;

pub(super) const PEERS: [ServerId; 4] = [1, 2, 3, 4];

/// The peers that vote against S0 in a split vote. Changes of membership add and remove only these.
pub(super) const OPPONENTS: [ServerId; 2] = [3, 4];

/// The peers skip this many terms, so that S0 never starts an election in one of theirs.
const TERM_GAP: Term = 10;

/// What the peers have done by the time that S0 starts an election.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Contest {
    #[default]
    None,
    /// The opponents have voted for one of themselves, so S0's own vote decides.
    Split,
    /// A peer has won that term.
    Lost,
}

/// The configuration with which S0 starts, if its membership can change.
pub(super) fn all_voters() -> Configuration {
    Configuration::new(0..MODEL_SERVERS)
}

/// A log that is never compacted.
#[derive(Clone, Default)]
pub(super) struct Log(pub(super) Vec<Entry>);

impl Log {
    /// The entry at `index`, or the last one if the log is shorter.
    pub(super) fn at(&self, index: Index) -> EntryId {
        let index = index.min(self.0.len());
        entry_id(index, self.0[..index].last().map_or(0, |entry| entry.term))
    }

    pub(super) fn last(&self) -> EntryId {
        self.at(Index::MAX)
    }

    pub(super) fn holds(&self, entry: EntryId) -> bool {
        self.at(entry.index) == entry
    }

    /// The configuration as of entry `index`.
    pub(super) fn configuration_at(&self, index: Index) -> Configuration {
        let mut entries = self.0[..self.at(index).index].iter().rev();
        entries.find_map(|entry| entry.command.configuration()).unwrap_or_else(all_voters)
    }

    /// The last index at which both logs have the same entry.
    pub(super) fn shared_with(&self, other: &Log) -> Index {
        self.0.iter().zip(&other.0).take_while(|(ours, theirs)| ours.term == theirs.term).count()
    }

    /// Stores `entries` after index `previous`. If that changes the log, returns how many entries it has kept.
    pub(super) fn merge(&mut self, previous: Index, entries: &[Entry]) -> Option<usize> {
        let is_new = |(index, entry): (Index, &Entry)| !self.holds(entry_id(index, entry.term));
        let first = (previous + 1..).zip(entries).position(is_new)?;
        self.0.truncate(previous + first);
        self.0.extend_from_slice(&entries[first..]);
        Some(previous + first)
    }
}

#[derive(Default)]
pub(super) struct Peer {
    pub(super) term: Term,
    pub(super) log: Log,
    pub(super) commit_index: Index,
    /// The last term in which it accepted a snapshot from S0.
    pub(super) snapshot_term: Option<Term>,
    /// The `prev_log_index` of the last request, if it was rejected, and how often in a row that has happened.
    pub(super) rejected: Option<(Index, usize)>,
    /// The number of requests from S0 that were not heartbeats.
    pub(super) transfers: usize,
    /// The last term in which it voted for a peer.
    voted_in: Term,
}

#[derive(Default)]
pub(super) struct Peers {
    /// Indexed by server ID; S0's place is unused.
    pub(super) all: [Peer; MODEL_SERVERS],
    /// The peer that leads, unless any peer has seen a higher term.
    pub(super) leader: Option<ServerId>,
    /// The vote requests of the peers' last election: the winner's, then its rival's.
    pub(super) candidates: Vec<RequestVoteArgs>,
    pub(super) sends_hints: bool,
    /// True if `leader_commit` never exceeds the last entry of its request, so that S0 need not bound it.
    pub(super) bounds_commit: bool,
    /// The changes that the monitor has yet to see: the peer, its term, how many entries it has kept, and its new ones.
    pub(super) saves: Vec<(ServerId, Term, usize, Vec<Entry>)>,
    pub(super) contest: Contest,
    /// True if the membership can change. Elections and commits then involve all peers, which include a majority of any
    /// configuration that S0 is asked for.
    pub(super) is_reconfigurable: bool,
}

/// The peers among themselves.
impl Peers {
    pub(super) fn term(&self) -> Term {
        self.all.iter().map(|peer| peer.term).max().unwrap_or(0)
    }

    fn rank(&self, peer: ServerId) -> (Term, Index) {
        up_to_date(self.all[peer].log.last())
    }

    /// False for a peer whose own log has removed it.
    pub(super) fn is_voter(&self, peer: ServerId) -> bool {
        !self.is_reconfigurable || self.all[peer].log.configuration_at(Index::MAX).contains(peer)
    }

    /// A term above `after` that is the peers' own.
    pub(super) fn next_term(&self, after: Term) -> Term {
        self.term().max(after).next_multiple_of(TERM_GAP) + TERM_GAP
    }

    /// Moves `peers` to a new term, in which they vote among themselves. Returns the vote request that each would send,
    /// the most up to date last.
    pub(super) fn begin_term<const N: usize>(
        &mut self,
        term: Term,
        mut peers: [ServerId; N],
    ) -> [RequestVoteArgs; N] {
        for id in peers {
            (self.all[id].term, self.all[id].voted_in) = (term, term);
            self.save(id, self.all[id].log.0.len());
        }
        self.leader = None;
        peers.sort_by_key(|&peer| (self.is_voter(peer), self.rank(peer)));
        peers.map(|peer| vote_request_with(term, peer, self.all[peer].log.last()))
    }

    /// True if `candidate` can win without S0's vote.
    pub(super) fn can_win(&self, candidate: ServerId) -> bool {
        let grants = |voter: &ServerId| self.rank(*voter) <= self.rank(candidate);
        match self.is_reconfigurable {
            true => {
                self.is_voter(candidate)
                    && PEERS.into_iter().filter(|&peer| self.is_voter(peer)).all(|voter| grants(&voter))
            }
            false => PEERS.into_iter().filter(grants).count() >= majority(MODEL_SERVERS),
        }
    }

    /// Elects `preferred` in a new term if it can win, and otherwise the most up-to-date peer. Returns the winner.
    pub(super) fn elect(&mut self, preferred: ServerId, term: Term) -> ServerId {
        let mut requests = self.begin_term(term, PEERS);
        requests.reverse();
        if self.can_win(preferred) {
            requests.sort_by_key(|args| args.candidate_id != preferred);
        }
        // The other two have the oldest logs, so they can vote for the winner.
        self.candidates = requests[..2].to_vec();
        *self.leader.insert(requests[0].candidate_id)
    }

    /// Holds the peers' side of an election that S0 has started, unless they know of that term.
    pub(super) fn contest(&mut self, term: Term) {
        match self.contest {
            _ if term <= self.term() => {}
            Contest::None => {}
            Contest::Split => {
                let [_, candidate] = self.begin_term(term, OPPONENTS);
                self.candidates = vec![candidate; 2];
            }
            Contest::Lost => _ = self.elect(PEERS[0], term),
        }
    }

    /// Appends a change that makes `peer` a voter, or removes it, unless that has happened or it is the leader.
    pub(super) fn configure(&mut self, leader: ServerId, peer: ServerId, is_voter: bool) {
        let Peer { term, log, .. } = &self.all[leader];
        let (old, last) = (log.configuration_at(Index::MAX), log.last().index);
        if peer != leader && old.contains(peer) != is_voter {
            let command = if is_voter { old.with(peer) } else { old.without(peer) }.to_command();
            self.store(leader, last, &[Entry { term: *term, command }]);
        }
    }

    pub(super) fn append(&mut self, leader: ServerId, count: usize) {
        let (term, last) = (self.all[leader].term, self.all[leader].log.last().index);
        self.store(leader, last, &entries(last + 1, &vec![term; count]));
    }

    /// Copies the leader's log to `followers`, and commits it if Figure 2 allows.
    pub(super) fn replicate(&mut self, leader: ServerId, followers: &[ServerId]) {
        for &peer in followers {
            let (log, own) = (&self.all[leader].log, &self.all[peer].log);
            // Logs that share an entry share all earlier ones.
            let shared = (0..=own.0.len()).rfind(|&index| log.holds(own.at(index))).unwrap_or(0);
            let missing = log.0[shared..].to_vec();
            self.store(peer, shared, &missing);
        }
        let last = self.all[leader].log.last();
        let replicas = PEERS.iter().filter(|&&peer| self.all[peer].log.holds(last)).count();
        if last.term == self.all[leader].term && replicas >= majority(MODEL_SERVERS) {
            self.all[leader].commit_index = last.index;
        }
        followers.iter().for_each(|&peer| self.commit(peer, self.all[leader].commit_index));
    }

    /// The leader's request with up to `count` entries after index `previous`.
    pub(super) fn request(&self, leader: ServerId, previous: Index, count: usize) -> AppendEntriesArgs {
        let Peer { term, log, commit_index, .. } = &self.all[leader];
        let previous = log.at(previous);
        let bound = if self.bounds_commit { previous.index.saturating_add(count) } else { Index::MAX };
        AppendEntriesArgs {
            term: *term,
            leader_id: leader,
            prev_log_index: previous.index,
            prev_log_term: previous.term,
            entries: log.0[previous.index..].iter().take(count).cloned().collect(),
            leader_commit: bound.min(*commit_index),
        }
    }

    fn store(&mut self, id: ServerId, previous: Index, entries: &[Entry]) {
        if let Some(kept) = self.all[id].log.merge(previous, entries) {
            self.save(id, kept);
        }
    }

    fn save(&mut self, id: ServerId, kept: usize) {
        self.saves.push((id, self.all[id].term, kept, self.all[id].log.0[kept..].to_vec()));
    }

    fn commit(&mut self, id: ServerId, index: Index) {
        self.all[id].commit_index = self.all[id].commit_index.max(index);
    }
}

/// The handlers for S0's requests.
impl Peers {
    /// Returns the peer's term after it has seen `term`.
    pub(super) fn observe_term(&mut self, id: ServerId, term: Term) -> Term {
        if term > self.all[id].term {
            (self.all[id].term, self.leader) = (term, None);
        }
        self.all[id].term
    }

    pub(super) fn request_vote(&mut self, id: ServerId, args: &RequestVoteArgs) -> RequestVoteReply {
        self.contest(args.term);
        let term = self.observe_term(id, args.term);
        let is_free = term > self.all[id].voted_in;
        let is_up_to_date = up_to_date(last_log_entry(args)) >= self.rank(id);
        RequestVoteReply { term, vote_granted: term == args.term && is_free && is_up_to_date }
    }

    pub(super) fn append_entries(&mut self, id: ServerId, args: &AppendEntriesArgs) -> AppendEntriesReply {
        let term = self.observe_term(id, args.term);
        if term > args.term {
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        let (peer, previous) = (&mut self.all[id], args.prev_log_index);
        peer.transfers += usize::from(!args.entries.is_empty());
        let before = peer.rejected.take().filter(|&(index, _)| index == previous);
        if !peer.log.holds(previous_entry(args)) {
            peer.rejected = Some((previous, before.map_or(1, |(_, times)| times + 1)));
            let ours = peer.log.at(previous);
            let first = peer.log.0.partition_point(|entry| entry.term < ours.term) + 1;
            let hint = match ours.index < previous {
                true => ConflictHint { term: None, index: ours.index + 1 },
                false => ConflictHint { term: Some(ours.term), index: first },
            };
            return AppendEntriesReply { term, success: false, conflict: self.sends_hints.then_some(hint) };
        }
        self.store(id, previous, &args.entries);
        self.commit(id, args.leader_commit.min(last_sent_entry(args).index));
        AppendEntriesReply { term, success: true, conflict: None }
    }

    pub(super) fn install_snapshot(
        &mut self,
        id: ServerId,
        args: &InstallSnapshotArgs,
    ) -> InstallSnapshotReply {
        let term = self.observe_term(id, args.term);
        let last = entry_id(args.last_included_index, args.last_included_term);
        // A snapshot covers only committed entries, so some peer has them.
        if let Some(source) = self.all.iter().find(|peer| term == args.term && peer.log.holds(last)) {
            let covered = source.log.0[..last.index].to_vec();
            self.store(id, 0, &covered);
            self.all[id].snapshot_term = Some(term);
            self.all[id].transfers += 1;
        }
        InstallSnapshotReply { term }
    }
}
