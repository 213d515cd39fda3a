//! Records every entry observed on any server, along with its predecessor (Raft 5.3, Log Matching).
//!
//! Entries are observed in AppendEntries, in saved logs, and in the results of `start`. An index and term without a
//! command, such as `prev_log_index` and `prev_log_term`, imply nothing about earlier entries, and a stale leader may
//! refer to an entry that no longer exists.

use harness_core::{Violation, rule};
use labrpc::sync::Arc;
use raft_types::{Command, Entry, EntryId, Index, ServerId, Term};

use super::dense_maps::Recent;
use crate::entry_id::{NO_ENTRY, entry_id};

/// What is known about an entry.
#[derive(Debug)]
struct Known {
    term: Term,
    command: Command,
    /// The term of the preceding entry; `None` while the entry has been observed only through `start`.
    predecessor: Option<Term>,
    /// The server on which it was first observed.
    by: ServerId,
}

/// All entries observed so far.
#[derive(Debug, Default)]
pub(crate) struct ObservedEntries {
    /// Entries with log index i are stored at position i - 1.
    known: Vec<Vec<Known>>,
    /// The entries that `start` has returned.
    started: Recent<EntryId>,
    /// The leader of each term, once it has sent a message.
    leaders: Recent<Term, ServerId>,
}

impl ObservedEntries {
    /// The command of an observed entry.
    pub(crate) fn command(&self, entry: EntryId) -> Option<&Command> {
        self.find(entry).map(|known| &known.command)
    }

    /// The term of the entry that precedes an entry observed in a log.
    pub(crate) fn predecessor(&self, entry: EntryId) -> Option<Term> {
        self.find(entry).and_then(|known| known.predecessor)
    }

    /// The terms of the entries with this index and command.
    pub(crate) fn terms_of(&self, index: Index, command: &Command) -> Vec<Term> {
        let known = index.checked_sub(1).and_then(|place| self.known.get(place));
        known
            .into_iter()
            .flatten()
            .filter(|known| is_same(&known.command, command))
            .map(|known| known.term)
            .collect()
    }

    /// Records that `leader` acted as the leader of `term`. No other server may create entries in that term.
    pub(crate) fn note_leader(&mut self, term: Term, leader: ServerId) -> Result<(), Violation> {
        if self.leaders.get(term).is_some() {
            return Ok(());
        }
        self.leaders.insert(term, leader);
        let of_others = |known: &&Known| known.term == term && known.by != leader;
        let made_up = self
            .known
            .iter()
            .zip(1..)
            .find_map(|(here, index)| here.iter().find(of_others).map(|known| (known.by, index)));
        match made_up {
            Some((by, index)) => Err(not_of_leader(by, entry_id(index, term), leader)),
            None => Ok(()),
        }
    }

    /// The leader of `term`, once it has sent a message.
    pub(super) fn leader_of(&self, term: Term) -> Option<ServerId> {
        self.leaders.get(term).copied()
    }

    /// The leader of `term`, if it is known and is not `server`.
    fn other_leader(&self, term: Term, server: ServerId) -> Option<ServerId> {
        self.leader_of(term).filter(|leader| *leader != server)
    }

    /// Adds entries that follow `previous` in a message or saved log of server `by`.
    pub(crate) fn learn(
        &mut self,
        by: ServerId,
        previous: EntryId,
        entries: &[Entry],
    ) -> Result<(), Violation> {
        let mut last = if previous.index == 0 { NO_ENTRY } else { previous };
        for entry in entries {
            let next = entry_id(last.index + 1, entry.term);
            if next.term < last.term {
                return Err(Violation::new(
                    rule::TERMS_RISE_ALONG_LOG,
                    format!("entry {} has term {} or higher", next.index, last.term),
                    format!(
                        "S{by} has entry {} of term {} and entry {} of term {}",
                        last.index, last.term, next.index, next.term
                    ),
                ));
            }
            self.learn_one(by, next, &entry.command, Some(last.term))?;
            last = next;
        }
        Ok(())
    }

    /// Records that `start` on server `by` returned `entry` for `command`.
    pub(crate) fn learn_started(
        &mut self,
        by: ServerId,
        entry: EntryId,
        command: &Command,
    ) -> Result<(), Violation> {
        let EntryId { index, term } = entry;
        if let Some(leader) = self.other_leader(term, by) {
            return Err(Violation::new(
                rule::ENTRIES_COME_FROM_LEADER,
                format!(
                    "S{by}'s `start` rejects the command, because S{by} is not the leader of term {term}"
                ),
                format!(
                    "S{by}'s `start` accepted {command:?} as entry {index} of term {term}, but the leader of \
                     term {term} is S{leader}"
                ),
            ));
        }
        if !self.started.add(entry) {
            return Err(Violation::new(
                rule::START_TELLS_PLACE,
                format!("S{by}'s `start` returns a new index for {command:?}"),
                format!(
                    "S{by}'s `start` returned index {index} in term {term} twice, the second time for \
                     {command:?}"
                ),
            ));
        }
        if let Some(known) = self.find(entry)
            && known.command != *command
        {
            return Err(self.misplaced(known.by, entry, &known.command).unwrap_or_else(|| {
                Violation::new(
                    rule::START_TELLS_PLACE,
                    format!("entry {index} of term {term} is {command:?}, as S{by}'s `start` returned"),
                    format!("entry {index} of term {term} is {:?}", known.command),
                )
            }));
        }
        if index == 0 {
            return Err(Violation::new(
                rule::INDEXES_COUNT_COMMANDS,
                "the first command has index 1",
                format!("S{by}'s `start` returned index 0 for {command:?}"),
            ));
        }
        self.learn_one(by, entry, command, None)
    }

    fn learn_one(
        &mut self,
        by: ServerId,
        entry: EntryId,
        command: &Command,
        predecessor: Option<Term>,
    ) -> Result<(), Violation> {
        let EntryId { index, term } = entry;
        if self.known.len() < index {
            self.known.resize_with(index, Vec::new);
        }
        let here = &mut self.known[index - 1];
        let Some(known) = here.iter_mut().find(|known| known.term == term) else {
            if let Some(leader) = self.other_leader(term, by) {
                return Err(not_of_leader(by, entry, leader));
            }
            self.known[index - 1].push(Known { term, command: command.clone(), predecessor, by });
            return Ok(());
        };
        if !is_same(&known.command, command) {
            let (first, shown_by) = (known.command.clone(), known.by);
            return Err(self.conflict(by, entry, command, (&first, shown_by)));
        }
        match (known.predecessor, predecessor) {
            (None, _) => known.predecessor = predecessor,
            (Some(first), Some(second)) if first != second => {
                let (other, before) = (known.by, index - 1);
                return Err(Violation::new(
                    rule::LOG_MATCHING,
                    format!("all logs with entry {index} of term {term} have the same entry {before}"),
                    format!(
                        "entry {before} has term {first} in S{other}'s log, but term {second} in S{by}'s"
                    ),
                ));
            }
            _ => {}
        }
        Ok(())
    }

    /// The violation reported when server `by` has `command` in the same entry in which `shown_by` had `first`.
    fn conflict(
        &self,
        by: ServerId,
        entry: EntryId,
        command: &Command,
        (first, shown_by): (&Command, ServerId),
    ) -> Violation {
        if let Some(violation) = self.misplaced(by, entry, command) {
            return violation;
        }
        let what = format!("entry {} of term {}", entry.index, entry.term);
        let seen = format!("S{by} has {command:?} as {what}");
        if self.started.contains(entry) {
            let expected = format!("{what} is {first:?}, as `start` returned");
            return Violation::new(rule::START_TELLS_PLACE, expected, seen);
        }
        let expected = format!("{what} is {first:?} in every log, as in S{shown_by}'s");
        Violation::new(rule::LOG_MATCHING, expected, seen)
    }

    /// The violation reported when server `by` has an entry at the wrong index, that is, when its command was
    /// observed at another index in some log.
    fn misplaced(&self, by: ServerId, entry: EntryId, command: &Command) -> Option<Violation> {
        let EntryId { index, term } = entry;
        let is_it = |known: &Known| {
            known.term == term && known.predecessor.is_some() && is_same(&known.command, command)
        };
        let mut places = self.known.iter().zip(1..).filter(|(here, _)| here.iter().any(is_it));
        let (_, place) = places.find(|(_, place)| *place != index)?;
        Some(Violation::new(
            rule::OWN_INDEXES,
            format!("S{by} has {command:?} only at index {place}, where it was observed earlier"),
            format!(
                "S{by} has {command:?} as entry {index} of term {term}, but that command is entry {place}"
            ),
        ))
    }

    fn find(&self, entry: EntryId) -> Option<&Known> {
        self.known.get(entry.index.checked_sub(1)?)?.iter().find(|known| known.term == entry.term)
    }
}

/// Clones of a command share their bytes, so comparing pointers is usually enough.
fn is_same(one: &Command, other: &Command) -> bool {
    Arc::ptr_eq(&one.0, &other.0) || one == other
}

fn not_of_leader(by: ServerId, entry: EntryId, leader: ServerId) -> Violation {
    let EntryId { index, term } = entry;
    Violation::new(
        rule::ENTRIES_COME_FROM_LEADER,
        format!("S{by} receives entries of term {term} only from S{leader}, the leader of that term"),
        format!(
            "S{by} has entry {index} of term {term}, but S{leader}, the leader of that term, never sent it"
        ),
    )
}
