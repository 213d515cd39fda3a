//! Commits must be justified (Raft 5.3, 5.4.2), and only committed entries may be applied (State Machine Safety).
//!
//! A commit is checked as soon as it becomes externally visible: in a leader's `leader_commit`, or when the command
//! reaches the service.

use harness_core::{Scope, Violation, majority, names, rule};
use raft_types::{AppendEntriesArgs, Command, Configuration, Index, ServerId, Term};

use super::cluster_state::ClusterState;
use super::configurations::quorum_of;
use crate::entry_id::{entry_id, last_sent_entry};

impl ClusterState {
    /// Checks `leader_commit` in a leader's message.
    pub(super) fn check_leaders_commit(
        &mut self,
        leader: ServerId,
        args: &AppendEntriesArgs,
    ) -> Result<(), Violation> {
        let index = args.leader_commit;
        if index <= self.commits.last() || !self.knows_commits() || self.commit_what_all_have(index)? {
            return Ok(());
        }
        let who = format!("S{leader}, leader of term {}, treated", args.term);
        let term = self.term_in_log_of(leader, args, index);
        let violation = self.unjustified(&who, index, term);
        Err(self.missing_save(leader, index).unwrap_or(violation))
    }

    /// Checks a command that a service has received.
    pub(super) fn check_applied(
        &mut self,
        server: ServerId,
        index: Index,
        command: &Command,
    ) -> Result<(), Violation> {
        if index > self.commits.last() && !self.commit_what_all_have(index)? {
            let term = self.observed.terms_of(index, command).last().copied();
            let who = match self.latest_leader {
                Some((now, leader)) if leader == server => {
                    format!("S{server}, leader of term {now}, applied")
                }
                Some((now, leader)) => {
                    format!("S{server}, while S{leader} was leader of term {now}, applied")
                }
                None => format!("S{server} applied"),
            };
            let violation = self.unjustified(&who, index, term);
            return Err(self.missing_save(server, index).unwrap_or(violation));
        }
        let term = self.commits.at(index).expect("it is committed").term;
        let right =
            self.observed.command(entry_id(index, term)).expect("committed entries have been observed");
        if right == command {
            return Ok(());
        }
        Err(Violation::new(
            rule::STATE_MACHINE_SAFETY,
            format!(
                "S{server} applies {right:?} at index {index}, where the committed entry has term {term}"
            ),
            format!("S{server} applied {command:?} at index {index}"),
        ))
    }

    /// The violated precaution, if entry `index`, which `server` treats as committed, lacks only its leader's save.
    /// That leader then counts as having the entry.
    fn missing_save(&mut self, server: ServerId, index: Index) -> Option<Violation> {
        if self.scope < Scope::Disk {
            return None;
        }
        let saved = self.disks[server].last();
        let is_sole_voter = match &self.configurations {
            Some(configurations) => configurations.at(saved) == Some(Configuration::new([server])),
            None => self.servers == 1,
        };
        let (leader, unsaved) = match is_sole_voter && saved.index < index {
            true => {
                self.has_hidden_commits = true;
                self.configurations
                    .iter_mut()
                    .for_each(|configurations| configurations.checks_changes = false);
                (server, index)
            }
            false => self.commits.last_accepted().into_iter().find_map(|entry| {
                let leader =
                    self.observed.leader_of(entry.term).filter(|&leader| !self.disks[leader].holds(entry))?;
                self.accept(leader, entry).ok()?;
                (self.commits.last() >= index).then_some((leader, entry.index))
            })?,
        };
        if let Err(harm) = self.distrust_disks() {
            return Some(harm);
        }
        Some(Violation::new(
            rule::SAVED_BEFORE_COMMIT,
            format!("S{leader} saves an entry before it counts itself towards that entry's majority"),
            format!(
                "S{server} treated entry {index} as committed, but the majority includes the leader, S{leader}, whose \
                 disk lacks entry {unsaved}"
            ),
        ))
    }

    /// The term of entry `index` in the log of the leader that sent `args`, if known. The term is derived from `args`
    /// and the entries known to precede those in `args`, from an entry of the leader's own term (which no other
    /// server can have created), or from the leader's disk.
    fn term_in_log_of(&self, leader: ServerId, args: &AppendEntriesArgs, index: Index) -> Option<Term> {
        let last = last_sent_entry(args);
        if last.index < index {
            let is_its_own = self.observed.command(entry_id(index, args.term)).is_some();
            return is_its_own.then_some(args.term).or_else(|| self.term_on_disk(leader, index));
        }
        let mut term = last.term;
        for at in (index + 1..=last.index).rev() {
            term = self.observed.predecessor(entry_id(at, term))?;
        }
        Some(term)
    }

    /// Describes the majority that must store entry `index`, whose `term` may be unknown.
    fn quorum_for(&self, index: Index, term: Option<Term>) -> String {
        let Some(configurations) = &self.configurations else {
            return format!("{} of {} servers", majority(self.servers), self.servers);
        };
        // The entry itself may be a change that its leader has neither saved nor sent.
        let configuration = term
            .map(|term| entry_id(index, term))
            .and_then(|entry| self.observed.command(entry)?.configuration().or(configurations.at(entry)));
        configuration.map_or_else(|| "more than half of the voters".into(), quorum_of)
    }

    fn unjustified(&self, who: &str, index: Index, term: Option<Term>) -> Violation {
        let needed = self.quorum_for(index, term);
        let Some(term) = term else {
            return Violation::new(
                rule::COMMITTED_ONCE_STORED,
                format!("{needed} store entry {index} before it is committed"),
                format!("{who} entry {index} as committed, but no follower has been seen to store it"),
            );
        };
        let entry = entry_id(index, term);
        let accepted = self.commits.acceptors(entry);
        let copies: Vec<ServerId> =
            self.holders(entry).into_iter().filter(|server| !accepted.contains(server)).collect();
        let by = if accepted.is_empty() { "" } else { "only " };
        // From 2C on, the leader's own replica counts once it is durable.
        let unsaved = self.latest_leader.filter(|(now, leader)| {
            *now == term && self.knows_logs() && !self.holders(entry).contains(leader)
        });
        let unsaved = unsaved.map(|(_, leader)| format!("; the leader, S{leader}, has not persisted it"));
        let seen = format!(
            "{who} entry {index} of term {term} as committed, but {by}{} had stored it in term {term}{}",
            names(&accepted),
            unsaved.unwrap_or_default()
        );
        if copies.is_empty() {
            return Violation::new(
                rule::COMMITTED_ONCE_STORED,
                format!("{needed} store entry {index} or a later one before it is committed"),
                seen,
            );
        }
        Violation::new(
            rule::COMMITTED_IN_LEADERS_TERM,
            format!("{needed} store entry {index} or a later one during the term in which it was created"),
            format!("{seen}; {} stored replicas after term {term}, which do not count", names(&copies)),
        )
    }
}
