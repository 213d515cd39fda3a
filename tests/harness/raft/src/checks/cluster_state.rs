//! Cluster state shared by several checks.
//!
//! The checks see the state as it was before an event; the event is then applied to the state.

use harness_core::{Incarnation, Scope, Violation};
use raft_types::{
    AppendEntriesArgs, ApplyMsg, Bytes, Configuration, Entry, EntryId, Index, SavedState, ServerId, Term,
};

use super::commit_history::CommitHistory;
use super::configurations::Configurations;
use super::dense_maps::Recent;
use super::entry_terms::check_entry_terms;
use super::log_matching::ObservedEntries;
use super::raft_event::RaftEvent;
use crate::entry_id::{NO_ENTRY, entry_id, last_sent_entry, previous_entry};
use crate::message::{RaftReply, RaftRequest};

/// The observed state of the cluster.
pub(crate) struct ClusterState {
    pub(crate) servers: usize,
    pub(crate) scope: Scope,
    /// False if the servers use custom messages, in which case commits cannot be observed.
    is_readable: bool,
    /// True if all servers but S0 follow a script. They have no logs, so commits cannot be observed either.
    is_scripted: bool,
    /// The highest index that a scripted leader has declared committed, among the entries that it has sent.
    pub(super) announced_commit: Index,
    /// False once a server has relied on an entry that is not on its disk.
    trusts_disks: bool,
    /// True once a sole voter has committed an unsaved entry. Neither a save nor a message shows such commits.
    pub(super) has_hidden_commits: bool,
    pub(crate) observed: ObservedEntries,
    pub(crate) commits: CommitHistory,
    /// `None` if the membership is fixed, or the servers use custom messages.
    pub(crate) configurations: Option<Configurations>,
    /// The contents of each server's disk.
    pub(crate) disks: Vec<DiskImage>,
    /// For each server, the highest term of any leader's message delivered to it, across all incarnations.
    heard: Vec<Term>,
    /// For each term, the last entry up to which each server has confirmed that its log matches the leader's.
    matched: Recent<Term, Vec<EntryId>>,
    /// The highest term whose leader has sent a message, and that leader.
    pub(crate) latest_leader: Option<(Term, ServerId)>,
    /// The snapshots that services have taken, keyed by the last index they cover.
    snapshots: Recent<Index, Vec<Bytes>>,
}

/// A server's disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskImage {
    pub(crate) state: SavedState,
    pub(crate) snapshot: Bytes,
    /// True if the last save replaced the snapshot, but not its index.
    has_old_index: bool,
}

impl DiskImage {
    /// True if the log on disk contains this entry or the snapshot covers it.
    pub(crate) fn holds(&self, entry: EntryId) -> bool {
        holds(&self.state, entry)
    }

    /// The last entry.
    pub(crate) fn last(&self) -> EntryId {
        let covered = self.state.last_included;
        let term = self.state.log.last().map_or(covered.term, |entry| entry.term);
        entry_id(covered.index + self.state.log.len(), term)
    }

    /// Applies a save. The first `kept` entries of the saved log were already on disk.
    fn update(&mut self, state: &SavedState, kept: usize, snapshot: Option<&Bytes>) {
        let known = &mut self.state;
        self.has_old_index =
            known.last_included == state.last_included && snapshot.is_some_and(|new| *new != self.snapshot);
        known.current_term = state.current_term;
        known.voted_for = state.voted_for;
        if kept == 0 {
            known.log.clear();
        } else {
            known.log.drain(..state.last_included.index - known.last_included.index);
            known.log.truncate(kept);
        }
        known.log.extend_from_slice(&state.log[kept..]);
        known.last_included = state.last_included;
        if let Some(snapshot) = snapshot {
            self.snapshot = snapshot.clone();
        }
    }
}

/// True if the state's log contains this entry or its snapshot covers it.
pub(crate) fn holds(state: &SavedState, entry: EntryId) -> bool {
    entry.index <= state.last_included.index || term_at(state, entry.index) == Some(entry.term)
}

/// The term of an entry in a state's log; `None` if the index is past the end or compacted.
fn term_at(state: &SavedState, index: Index) -> Option<Term> {
    let place = index.checked_sub(state.last_included.index + 1)?;
    state.log.get(place).map(|entry| entry.term)
}

impl ClusterState {
    /// Creates the state for servers that use the standard messages.
    pub(crate) fn new(servers: usize, scope: Scope, initial: Option<Configuration>) -> ClusterState {
        ClusterState {
            servers,
            scope,
            is_readable: true,
            is_scripted: false,
            announced_commit: 0,
            trusts_disks: true,
            has_hidden_commits: false,
            observed: ObservedEntries::default(),
            commits: CommitHistory::new(servers),
            configurations: initial.map(Configurations::new),
            disks: vec![DiskImage::default(); servers],
            heard: vec![0; servers],
            matched: Recent::default(),
            latest_leader: None,
            snapshots: Recent::default(),
        }
    }

    /// Creates the state for servers that use custom messages.
    pub(crate) fn opaque(servers: usize, scope: Scope) -> ClusterState {
        ClusterState { is_readable: false, ..ClusterState::new(servers, scope, None) }
    }

    /// Creates the state for S0 among scripted peers.
    pub(crate) fn scripted(servers: usize, scope: Scope) -> ClusterState {
        ClusterState { is_scripted: true, ..ClusterState::new(servers, scope, None) }
    }

    /// True if every commit is observed before any server can learn of it.
    pub(crate) fn knows_commits(&self) -> bool {
        self.is_readable && !self.is_scripted && !self.has_hidden_commits
    }

    /// True if the disks show the servers' logs. Otherwise logs and commits are derived from messages.
    pub(crate) fn knows_logs(&self) -> bool {
        self.scope >= Scope::Disk && self.trusts_disks
    }

    /// Continues from messages, as before 2C, because the disks would make a missing save look like harm.
    pub(super) fn distrust_disks(&mut self) -> Result<(), Violation> {
        self.trusts_disks = false;
        let acknowledged = self.matched.iter().flat_map(|(term, ends)| {
            ends.iter().copied().enumerate().filter(move |(_, last)| last.term == *term)
        });
        Vec::from_iter(acknowledged)
            .into_iter()
            .try_for_each(|(server, last)| self.accept_with_leader(server, last))
    }

    /// True if every snapshot is observed before it can reach another server. The harness cannot observe the
    /// snapshots that a service under test passes to Raft, and a server with custom messages may forward a
    /// snapshot before saving it.
    pub(crate) fn knows_snapshots(&self) -> bool {
        self.is_readable || self.scope < Scope::Service
    }

    /// The snapshots that services have taken at `index`. They differ only if the services' states or encodings
    /// differ.
    pub(crate) fn snapshots_at(&self, index: Index) -> &[Bytes] {
        self.snapshots.get(index).map_or(&[], Vec::as_slice)
    }

    /// The last index that `snapshot` covers; 0 if no service took it. A service under test may produce identical
    /// bytes for two indexes.
    pub(crate) fn covered_by(&self, snapshot: &Bytes) -> Index {
        let made = self.snapshots.iter().rev().find(|(_, snapshots)| snapshots.contains(snapshot));
        made.map_or(0, |(index, _)| *index)
    }

    /// True if this save supplies the index of a snapshot that the previous one stored. The index of a snapshot that a
    /// service under test takes is known only from then on.
    pub(super) fn is_index_late(
        &self,
        server: ServerId,
        state: &SavedState,
        snapshot: Option<&Bytes>,
    ) -> bool {
        let disk = &self.disks[server];
        self.scope == Scope::Service
            && disk.has_old_index
            && snapshot.is_none()
            && state.last_included.index > disk.state.last_included.index
    }

    /// The highest term in which a leader has contacted the server.
    pub(crate) fn heard_by(&self, server: ServerId) -> Term {
        self.heard[server]
    }

    /// True once the leader of a higher term has contacted the server. Only then may a correct server drop entries
    /// that it accepted in `term`.
    pub(crate) fn has_lapsed(&self, server: ServerId, term: Term) -> bool {
        self.heard[server] > term
    }

    /// True if the server can never be a candidate in `term` again, even after a crash.
    pub(crate) fn has_left(&self, server: ServerId, term: Term) -> bool {
        self.disks.get(server).is_some_and(|disk| disk.state.current_term > term)
    }

    /// True if a successful reply to `args` is binding: it acknowledges entries from the leader's own term, which the
    /// leader is about to commit.
    pub(crate) fn binds(&self, server: ServerId, args: &AppendEntriesArgs) -> bool {
        let last = last_sent_entry(args);
        !args.entries.is_empty()
            && last.term == args.term
            && !self.has_lapsed(server, last.term)
            && !self.commits.holds(last)
            && last.index > self.announced_commit
    }

    /// Applies an event to the state.
    #[inline(always)]
    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        if let RaftEvent::Snapshotted { index, snapshot, .. } = *seen {
            self.note_snapshot(index, snapshot);
            return Ok(());
        }
        if self.scope < Scope::Logs {
            return Ok(());
        }
        if !self.is_readable {
            return self.on_opaque_event(seen);
        }
        if let RaftEvent::RequestDelivered { to, request, .. } = *seen
            && request.is_leaders()
        {
            let heard = &mut self.heard[to.server];
            *heard = request.term().max(*heard);
        }
        if self.is_scripted {
            self.on_scripted_event(seen);
            return Ok(());
        }
        match *seen {
            RaftEvent::RequestLeft { from, request: RaftRequest::Snapshot(args), .. } => {
                self.observed.note_leader(args.term, from.server)
            }
            RaftEvent::RequestLeft { from, request: RaftRequest::Append(args), .. } => {
                self.entries_left(from, args)?;
                self.check_leaders_commit(from.server, args)
            }
            RaftEvent::ReplyLeft {
                from,
                request: RaftRequest::Append(args),
                reply: RaftReply::Append(reply),
                ..
            } if reply.success => self.entries_accepted(from.server, args),
            RaftEvent::Started { of, started, command } => {
                let entry = entry_id(started.index, started.term);
                self.observed.learn_started(of.server, entry, command)?;
                if !self.knows_logs() {
                    // No save shows it, so a leader accepts an entry by appending it.
                    return self.accept(of.server, entry);
                }
                Ok(())
            }
            // A single server is a majority on its own, and may apply a command before `start` returns.
            RaftEvent::Applied { .. } if self.servers == 1 && self.scope < Scope::Disk => Ok(()),
            RaftEvent::Applied { by, message: ApplyMsg::Command { index, command } }
                if self.knows_commits() =>
            {
                self.check_applied(by.server, *index, command)
            }
            RaftEvent::Saved { by, state, kept, snapshot } if self.scope >= Scope::Disk => {
                self.saved(by.server, state, kept, snapshot)
            }
            _ => Ok(()),
        }
    }

    fn note_snapshot(&mut self, index: Index, snapshot: &Bytes) {
        let here = self.snapshots.get_or_insert_with(index, Vec::new);
        if !here.contains(snapshot) {
            here.push(snapshot.clone());
        }
    }

    /// For servers with custom messages, tracks only the results of `start` and the index at which each incarnation
    /// begins.
    fn on_opaque_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        match *seen {
            RaftEvent::Started { of, started, command } => {
                self.observed.learn_started(of.server, entry_id(started.index, started.term), command)
            }
            RaftEvent::Saved { by, state, kept, snapshot } if self.scope >= Scope::Disk => {
                self.disks[by.server].update(state, kept, snapshot);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Under a script, tracks only S0's disk, and what its peers claim.
    fn on_scripted_event(&mut self, seen: &RaftEvent<'_>) {
        match *seen {
            // A real candidate would have saved its term.
            RaftEvent::RequestDelivered { to, request: RaftRequest::Vote(args), .. }
                if args.candidate_id != to.server =>
            {
                if let Some(disk) = self.disks.get_mut(args.candidate_id) {
                    disk.state.current_term = args.term.max(disk.state.current_term);
                }
            }
            RaftEvent::RequestDelivered { request: RaftRequest::Append(args), .. } => {
                let announced = args.leader_commit.min(last_sent_entry(args).index);
                self.announced_commit = announced.max(self.announced_commit);
            }
            RaftEvent::RequestDelivered { request: RaftRequest::Snapshot(args), .. } => {
                self.note_snapshot(args.last_included_index, &args.snapshot);
                self.announced_commit = args.last_included_index.max(self.announced_commit);
            }
            RaftEvent::Saved { by, state, kept, snapshot } if self.scope >= Scope::Disk => {
                self.disks[by.server].update(state, kept, snapshot);
            }
            _ => {}
        }
    }

    fn entries_left(&mut self, from: Incarnation, args: &AppendEntriesArgs) -> Result<(), Violation> {
        self.latest_leader = self.latest_leader.max(Some((args.term, from.server)));
        self.observed.note_leader(args.term, from.server)?;
        check_entry_terms(from.server, args)?;
        self.learn(from.server, previous_entry(args), &args.entries)?;
        let last = last_sent_entry(args);
        if !self.knows_logs() && last.term == args.term {
            // The message may be sent before `start` returns.
            self.accept(from.server, last)?;
        }
        Ok(())
    }

    fn entries_accepted(&mut self, server: ServerId, args: &AppendEntriesArgs) -> Result<(), Violation> {
        let last = last_sent_entry(args);
        let ends = self.matched.get_or_insert_with(args.term, || vec![NO_ENTRY; self.servers]);
        ends[server] = ends[server].max(last);
        if last.term != args.term {
            return Ok(());
        }
        if !self.knows_logs() {
            return self.accept_with_leader(server, last);
        }
        let is_stored = self.disks[server].state.current_term >= last.term && self.disks[server].holds(last);
        let is_past =
            self.has_lapsed(server, last.term) && !args.entries.is_empty() && !self.commits.holds(last);
        if is_stored || is_past {
            return self.accept(server, last);
        }
        Ok(())
    }

    pub(super) fn saved(
        &mut self,
        server: ServerId,
        state: &SavedState,
        kept: usize,
        snapshot: Option<&Bytes>,
    ) -> Result<(), Violation> {
        if self.is_index_late(server, state, snapshot) {
            self.note_snapshot(state.last_included.index, &self.disks[server].snapshot.clone());
        }
        self.disks[server].update(state, kept, snapshot);
        let covered = state.last_included;
        let previous = match kept.checked_sub(1) {
            Some(last) => entry_id(covered.index + kept, state.log[last].term),
            None => covered,
        };
        self.learn(server, previous, &state.log[kept..])?;
        let last = self.disks[server].last();
        if last.term == state.current_term && last.index > 0 {
            return self.accept(server, last);
        }
        Ok(())
    }

    fn learn(&mut self, by: ServerId, previous: EntryId, entries: &[Entry]) -> Result<(), Violation> {
        self.observed.learn(by, previous, entries)?;
        let Some(configurations) = &mut self.configurations else { return Ok(()) };
        configurations.learn(by, previous, entries, |entry| self.commits.holds(entry))
    }

    /// Records that a follower has accepted `entry`, which its leader must then have too.
    fn accept_with_leader(&mut self, follower: ServerId, entry: EntryId) -> Result<(), Violation> {
        self.observed
            .leader_of(entry.term)
            .into_iter()
            .chain([follower])
            .try_for_each(|server| self.accept(server, entry))
    }

    pub(super) fn accept(&mut self, server: ServerId, entry: EntryId) -> Result<(), Violation> {
        if self.has_hidden_commits {
            return Ok(());
        }
        self.commits.accept(&self.observed, self.configurations.as_ref(), server, entry)
    }

    /// Tries to justify a commit up to `index` by showing that *all* servers have stored those entries, which
    /// is safe in any term (Raft 5.4.2). On success, adds them to the commit history.
    pub(crate) fn commit_what_all_have(&mut self, index: Index) -> Result<bool, Violation> {
        if self.knows_logs() {
            for index in self.commits.last() + 1..=index {
                let terms: Vec<Option<Term>> =
                    self.disks.iter().map(|disk| term_at(&disk.state, index)).collect();
                let Some(term) = terms[0].filter(|_| terms.iter().all(|term| *term == terms[0])) else {
                    return Ok(false);
                };
                if !self.commits.enter(&self.observed, entry_id(index, term), None)? {
                    return Ok(false);
                }
            }
            return Ok(true);
        }
        let by_all = |(_, ends): &(Term, Vec<EntryId>)| {
            let mut others = ends.clone();
            // The leader is one of these servers, and does not reply to itself.
            others.sort_unstable();
            others.get(1).copied().filter(|last| last.index >= index)
        };
        let found = self.matched.iter().find_map(by_all);
        match found {
            Some(last) => self.commits.enter(&self.observed, last, None),
            None => Ok(false),
        }
    }

    /// The term of an entry in a server's persisted log, in stages that check disks.
    pub(crate) fn term_on_disk(&self, server: ServerId, index: Index) -> Option<Term> {
        let disk = self.disks.get(server).filter(|_| self.knows_logs())?;
        term_at(&disk.state, index)
    }

    /// The servers known to store an entry, based on their disks or, in stages that do not check disks, on their
    /// replies.
    pub(crate) fn holders(&self, entry: EntryId) -> Vec<ServerId> {
        let stores = |server: &ServerId| {
            if self.knows_logs() {
                self.disks[*server].holds(entry)
            } else {
                self.matched.iter().any(|(_, ends)| ends[*server].index >= entry.index)
            }
        };
        (0..self.servers).filter(stores).collect()
    }
}
