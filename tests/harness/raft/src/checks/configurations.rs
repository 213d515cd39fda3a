//! The configuration as of each log entry, and the rules for changing it (thesis 4.1). Only stage 2F has any.
//!
//! The entries of one term all come from one leader's log. So the configuration as of an entry is the last one before it
//! in its own term, or else the configuration as of the entry that precedes that term.

use std::collections::BTreeMap;

use harness_core::{Violation, majority, rule};
use raft_types::{Configuration, Entry, EntryId, Index, ServerId, Term};

use crate::entry_id::{NO_ENTRY, entry_id};

/// Every configuration entry observed so far.
#[derive(Debug)]
pub(crate) struct Configurations {
    initial: Configuration,
    changes: BTreeMap<(Term, Index), Configuration>,
    /// For each term that has entries, the entry before its first one.
    before_term: BTreeMap<Term, EntryId>,
    /// False if an unsafe change is allowed to go on and do its harm.
    pub(super) checks_changes: bool,
}

impl Configurations {
    pub(super) fn new(initial: Configuration) -> Configurations {
        Configurations {
            initial,
            changes: BTreeMap::new(),
            before_term: BTreeMap::new(),
            checks_changes: true,
        }
    }

    /// The configuration of a log that ends with `entry`; `None` if part of that log has not been observed.
    pub(super) fn at(&self, entry: EntryId) -> Option<Configuration> {
        self.last_change(entry).map(|(_, configuration)| configuration)
    }

    /// Like [`Configurations::at`], along with the entry that holds the configuration.
    fn last_change(&self, mut entry: EntryId) -> Option<(EntryId, Configuration)> {
        while entry.index > 0 {
            let in_term = self.changes.range((entry.term, 0)..=(entry.term, entry.index)).next_back();
            if let Some((&(term, index), &configuration)) = in_term {
                return Some((entry_id(index, term), configuration));
            }
            entry = *self.before_term.get(&entry.term)?;
        }
        Some((NO_ENTRY, self.initial))
    }

    /// The configuration under which the leader of `term` was elected. `saved` is the last entry on its disk.
    pub(super) fn at_election(&self, term: Term, saved: EntryId) -> Option<Configuration> {
        self.at(self.before_term.get(&term).copied().unwrap_or(saved))
    }

    /// The latest configuration that the leader of `term` has revealed. `saved` is the last entry on its disk.
    pub(super) fn of_leader(&self, term: Term, saved: EntryId) -> Option<Configuration> {
        self.at(entry_id(Index::MAX, term)).or_else(|| self.at(saved))
    }

    /// The last entry of `term` that is committed if each server has accepted the entries up to its index in `lasts`.
    ///
    /// A leader counts with its latest configuration, so an entry is committed under the configuration as of that entry,
    /// or under a later one from the same term.
    pub(super) fn committed_in(&self, term: Term, lasts: &[Index]) -> Option<Index> {
        let before = *self.before_term.get(&term)?;
        let (mut configuration, mut committed) = (self.at(before)?, 0);
        for (&(_, index), &next) in self.changes.range((term, 0)..=(term, Index::MAX)) {
            committed = committed.max(by_majority(configuration, lasts).min(index - 1));
            configuration = next;
        }
        Some(committed.max(by_majority(configuration, lasts))).filter(|&index| index > before.index)
    }

    /// Adds entries that follow `previous` in a message or saved log of server `by`, and checks each new change.
    pub(super) fn learn(
        &mut self,
        by: ServerId,
        mut previous: EntryId,
        entries: &[Entry],
        is_committed: impl Fn(EntryId) -> bool,
    ) -> Result<(), Violation> {
        for Entry { term, command } in entries {
            let entry = entry_id(previous.index + 1, *term);
            if previous.term < entry.term {
                self.before_term.entry(entry.term).or_insert(previous);
            }
            // An entry that repeats the configuration changes no majority.
            if let Some(new) = command.configuration()
                && self.at(previous) != Some(new)
                && self.changes.insert((entry.term, entry.index), new).is_none()
                && self.checks_changes
            {
                self.check_change(by, entry, new, previous, &is_committed)?;
            }
            previous = entry;
        }
        Ok(())
    }

    fn check_change(
        &self,
        leader: ServerId,
        entry: EntryId,
        new: Configuration,
        previous: EntryId,
        is_committed: impl Fn(EntryId) -> bool,
    ) -> Result<(), Violation> {
        let EntryId { index, term } = entry;
        let (Some((old_entry, old)), Some(before)) =
            (self.last_change(previous), self.before_term.get(&term))
        else {
            return Ok(());
        };
        let (rule, expected, but) = if old.differences(new).len() != 1 {
            let expected =
                format!("each configuration differs from the one before, here {old}, by one server");
            (rule::SINGLE_SERVER_CHANGE, expected, format!("the previous one is {old}"))
        } else if !is_committed(entry_id(before.index + 1, term)) {
            let expected =
                format!("S{leader} commits an entry of term {term} before it changes the configuration");
            (rule::CHANGE_NEEDS_OWN_TERM, expected, format!("no entry of term {term} was committed"))
        } else if old_entry != NO_ENTRY && !is_committed(old_entry) {
            let expected =
                format!("S{leader} commits entry {} before it makes another change", old_entry.index);
            let but = format!("the previous one, {old} in entry {}, was not committed", old_entry.index);
            (rule::PREVIOUS_CHANGE_COMMITTED, expected, but)
        } else {
            return Ok(());
        };
        let seen =
            format!("S{leader} appended the configuration {new} as entry {index} of term {term}, but {but}");
        Err(Violation::new(rule, expected, seen))
    }

    /// Checks the configuration that is `attached` to a snapshot up to `last`, which `server` has saved or sent.
    pub(super) fn check_snapshot(
        &self,
        server: ServerId,
        how: &str,
        last: EntryId,
        attached: Option<Configuration>,
        is_committed: impl Fn(EntryId) -> bool,
    ) -> Result<(), Violation> {
        let Some(expected) = self.at(last).filter(|&expected| expected != attached.unwrap_or(self.initial))
        else {
            return Ok(());
        };
        let with = attached.map_or("without a configuration".into(), |attached| format!("with {attached}"));
        let is_committed_later = self.changes.iter().any(|(&(term, index), &later)| {
            index > last.index
                && later == attached.unwrap_or(self.initial)
                && is_committed(entry_id(index, term))
        });
        Err(Violation::new(
            if is_committed_later {
                rule::SNAPSHOT_OMITS_LATER_CHANGES
            } else {
                rule::SNAPSHOT_HAS_CONFIGURATION
            },
            format!("the snapshot holds {expected}, the configuration as of entry {}", last.index),
            format!("S{server} {how} a snapshot up to entry {} {with}", last.index),
        ))
    }
}

/// The highest index that a majority of the voters has reached.
fn by_majority(configuration: Configuration, lasts: &[Index]) -> Index {
    let mut reached = Vec::from_iter(configuration.voters().filter_map(|voter| lasts.get(voter).copied()));
    reached.sort_unstable();
    reached.into_iter().nth_back(majority(configuration.len()) - 1).unwrap_or(0)
}

/// True if `servers` include a majority of the voters.
pub(super) fn is_majority_of(configuration: Configuration, servers: &[ServerId]) -> bool {
    servers.iter().filter(|&&server| configuration.contains(server)).count() >= majority(configuration.len())
}

/// Describes a majority in a report: `2 of the voters {S0, S1, S2}`.
pub(super) fn quorum_of(configuration: Configuration) -> String {
    format!("{} of the voters {configuration}", majority(configuration.len()))
}

#[cfg(test)]
mod tests {
    use raft_types::Command;

    use super::*;

    fn command(term: Term) -> Entry {
        Entry { term, command: Command(b"x".as_slice().into()) }
    }

    fn change(term: Term, voters: usize) -> Entry {
        Entry { term, command: Configuration::new(0..voters).to_command() }
    }

    /// Three voters, and a log in which entry 2 adds a fourth.
    fn grown() -> Configurations {
        let mut configurations = Configurations::new(Configuration::new(0..3));
        let entries = [command(1), change(1, 4), command(1)];
        assert!(configurations.learn(0, NO_ENTRY, &entries, |entry| entry.index == 1).is_ok());
        configurations
    }

    #[test]
    fn each_branch_of_the_log_has_its_own_configuration() {
        let mut configurations = grown();
        assert!(configurations.learn(1, entry_id(1, 1), &[command(2), command(2)], |_| false).is_ok());
        assert!(configurations.learn(0, entry_id(3, 1), &[command(3)], |_| false).is_ok());
        let voters = |(index, term)| configurations.at(entry_id(index, term)).map(Configuration::len);
        assert_eq!(
            [(1, 1), (3, 1), (3, 2), (4, 3), (9, 9)].map(voters),
            [Some(3), Some(4), Some(3), Some(4), None]
        );
    }

    #[test]
    fn the_old_majority_commits_only_what_precedes_the_change() {
        let committed = |lasts: [Index; 5]| grown().committed_in(1, &lasts);
        assert_eq!(committed([3, 3, 0, 0, 3]), Some(1));
        assert_eq!(committed([3, 3, 0, 2, 0]), Some(2));
        assert_eq!(committed([3, 0, 0, 3, 3]), None);
    }
}
