//! Scripted peers that remember what S0 replicates, so that S1 can take over with a valid log at any moment.

use std::sync::Arc;

use harness_raft::{Script, heartbeat};
use parking_lot::Mutex;
use raft_types::{AppendEntriesArgs, AppendEntriesReply, Entry, Index, Term};

/// Far above any term that S0 has reached on its own.
const TERM_GAP: Term = 100;

/// More entries than an episode leaves uncommitted.
const OVERWRITTEN: usize = 3;

/// The log that a majority stores, and the peers' term.
#[derive(Clone, Default)]
pub(super) struct Majority(Arc<Mutex<(Vec<Entry>, Term)>>);

impl Majority {
    /// Makes the peers of a new S0 accept all of its requests, unless their term is stale.
    pub(super) fn of(script: &Script) -> Majority {
        let majority = Majority::default();
        let shared = majority.clone();
        script.answer_appends(move |_, args| {
            let (log, term) = &mut *shared.0.lock();
            *term = args.term.max(*term);
            let known = log.len().checked_sub(args.prev_log_index).filter(|_| args.term == *term);
            log.extend(known.iter().flat_map(|&known| args.entries.iter().skip(known).cloned()));
            AppendEntriesReply { term: *term, success: known.is_some(), conflict: None }
        });
        majority
    }

    pub(super) fn term(&self) -> Term {
        self.0.lock().1
    }

    pub(super) fn last_index(&self) -> Index {
        self.0.lock().0.len()
    }

    pub(super) fn entry(&self, index: Index) -> Option<Entry> {
        self.0.lock().0.get(index.checked_sub(1)?).cloned()
    }

    /// Makes S1 the leader of a new term, which is returned. S0 gets no votes until the script elects it.
    pub(super) fn take_over(&self, script: &Script) -> Term {
        script.deny_votes();
        self.0.lock().1 += TERM_GAP;
        self.term()
    }

    /// S1 takes over, and commits its log on S0, from after `matched` or else from its end. That overwrites any entries
    /// which no peer has received.
    pub(super) fn depose(&self, script: &Script, matched: Option<Index>) {
        let term = self.take_over(script);
        let args = {
            let log = &mut self.0.lock().0;
            let prev_log_index = matched.unwrap_or(log.len()).min(log.len());
            // Only the student's server can encode commands, so these are duplicates of the first one.
            let duplicate = log.first().map(|first| Entry { term, command: first.command.clone() });
            log.extend(duplicate.iter().cycle().take(OVERWRITTEN).cloned());
            let (before, entries) = log.split_at(prev_log_index);
            let prev_log_term = before.last().map_or(0, |entry| entry.term);
            AppendEntriesArgs {
                prev_log_index,
                prev_log_term,
                entries: entries.into(),
                leader_commit: log.len(),
                ..heartbeat(term, 1)
            }
        };
        script.replicate(1, args);
    }
}
