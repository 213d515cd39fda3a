//! Message constructors for scripts, and a log that responds like a correct follower.

use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, RequestVoteArgs, SavedState, ServerId, Term,
};

use crate::entry_id::NO_ENTRY;

/// No script has a longer log. A snapshot with a higher index is wrong, and must not exhaust the memory.
const COVERED_MAX: Index = 100_000;

/// The command with this text.
pub fn command(text: &str) -> Command {
    Command(text.as_bytes().into())
}

/// Entries with these terms, starting at index `first`. Each command spells out its index and term: `3@2` is the
/// entry at index 3 with term 2.
pub fn entries(first: Index, terms: &[Term]) -> Vec<Entry> {
    let entry = |(index, &term): (Index, &Term)| Entry { term, command: command(&format!("{index}@{term}")) };
    (first..).zip(terms).map(entry).collect()
}

/// The terms of the entries in a saved log.
pub fn terms_of(disk: &SavedState) -> Vec<Term> {
    disk.log.iter().map(|entry| entry.term).collect()
}

/// The last index that `message` delivers to a service.
pub fn index_of(message: &ApplyMsg) -> Index {
    match message {
        ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. } => *index,
    }
}

/// A vote request from a candidate with an empty log.
pub fn vote_request(term: Term, candidate_id: ServerId) -> RequestVoteArgs {
    vote_request_with(term, candidate_id, NO_ENTRY)
}

/// A vote request from a candidate whose log ends with the entry `last`.
pub fn vote_request_with(term: Term, candidate_id: ServerId, last: EntryId) -> RequestVoteArgs {
    RequestVoteArgs { term, candidate_id, last_log_index: last.index, last_log_term: last.term }
}

/// A heartbeat from a leader with an empty log.
pub fn heartbeat(term: Term, leader_id: ServerId) -> AppendEntriesArgs {
    append(term, leader_id, NO_ENTRY, &[], 0)
}

/// An AppendEntries request whose entries have the given terms and follow the entry `previous`.
pub fn append(
    term: Term,
    leader_id: ServerId,
    previous: EntryId,
    terms: &[Term],
    leader_commit: Index,
) -> AppendEntriesArgs {
    let EntryId { index: prev_log_index, term: prev_log_term } = previous;
    let entries = entries(prev_log_index + 1, terms);
    AppendEntriesArgs { term, leader_id, prev_log_index, prev_log_term, entries, leader_commit }
}

/// A leader's snapshot up to the entry `last`.
pub fn snapshot(term: Term, leader_id: ServerId, last: EntryId) -> InstallSnapshotArgs {
    let EntryId { index: last_included_index, term: last_included_term } = last;
    let snapshot = format!("state at {last_included_index}").into_bytes().into();
    InstallSnapshotArgs { term, leader_id, last_included_index, last_included_term, snapshot }
}

/// A scripted peer's log, which responds like a correct follower.
#[derive(Clone, Debug, Default)]
pub struct FollowerLog {
    /// The terms of its entries, starting at index 1.
    pub terms: Vec<Term>,
    /// True if its rejections include a conflict hint.
    pub hints: bool,
}

impl FollowerLog {
    /// A follower whose entries have these terms, and which returns no conflict hints.
    pub fn new(terms: &[Term]) -> FollowerLog {
        FollowerLog { terms: terms.to_vec(), hints: false }
    }

    /// A follower whose entries have these terms, and which returns conflict hints.
    pub fn with_hints(terms: &[Term]) -> FollowerLog {
        FollowerLog { hints: true, ..FollowerLog::new(terms) }
    }

    /// Handles AppendEntries as specified in Figure 2 of the Raft paper.
    pub fn append_entries(&mut self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        let term = args.term;
        let of_previous = match args.prev_log_index {
            0 => Some(0),
            index => self.terms.get(index - 1).copied(),
        };
        if of_previous != Some(args.prev_log_term) {
            let conflict = self.hints.then(|| self.hint(of_previous));
            return AppendEntriesReply { term, success: false, conflict };
        }
        for (place, entry) in (args.prev_log_index..).zip(&args.entries) {
            if self.terms.get(place) != Some(&entry.term) {
                self.terms.truncate(place);
                self.terms.push(entry.term);
            }
        }
        AppendEntriesReply { term, success: true, conflict: None }
    }

    /// Handles InstallSnapshot as specified in Figure 13. The covered entries all get the snapshot's term.
    pub(super) fn install_snapshot(&mut self, args: &InstallSnapshotArgs) {
        let (index, term) = (args.last_included_index, args.last_included_term);
        if (1..=COVERED_MAX).contains(&index) && self.terms.get(index - 1) != Some(&term) {
            self.terms = vec![term; index];
        }
    }

    fn hint(&self, of_previous: Option<Term>) -> ConflictHint {
        match of_previous {
            None => ConflictHint { term: None, index: self.terms.len() + 1 },
            Some(term) => {
                let first = self.terms.iter().position(|&other| other == term).unwrap_or(0);
                ConflictHint { term: Some(term), index: first + 1 }
            }
        }
    }
}
