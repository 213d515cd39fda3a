//! Under a script, S0 holds only entries that a leader has sent for that index, or that S0 has appended as leader
//! (Raft 5.3).
//!
//! For example, a peer sends an entry of term 1 for index 1, and S0 saves that entry at index 7. In a cluster,
//! `log_matching.rs` finds that by comparing logs. Scripted peers have no logs, and may contradict each other, so this check
//! only remembers what they have sent. Its memory does not grow with an index, because a script may use any.

use std::collections::{BTreeMap, BTreeSet};

use harness_core::{Scope, Violation, rule};
use raft_types::{AppendEntriesArgs, ApplyMsg, Command, Entry, EntryId, Index, Term};

use super::cluster_state::ClusterState;
use super::dense_maps::Few;
use super::durability::false_match;
use super::raft_event::RaftEvent;
use crate::entry_id::{entry_id, previous_entry};
use crate::message::RaftRequest;

#[derive(Default)]
pub(super) struct EntrySources {
    /// The entries that peers have sent, and those that S0 has shown as its own.
    entries: BTreeMap<EntryId, Few<Command>>,
    /// The last entries of the snapshots that peers have sent.
    snapshots: BTreeSet<EntryId>,
    /// The terms of all that peers have sent as leaders.
    of_peers: BTreeSet<Term>,
    /// The terms in which S0 has received a vote.
    with_votes: BTreeSet<Term>,
    /// True if S0 may be the only voter. No message then shows its election, or an entry before it is applied.
    may_lead_alone: bool,
}

impl EntrySources {
    pub(super) fn new(may_lead_alone: bool) -> EntrySources {
        EntrySources { may_lead_alone, ..EntrySources::default() }
    }

    /// Checks an event of S0 against the preceding state.
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestDelivered { request: RaftRequest::Append(args), .. } => {
                for (index, entry) in (args.prev_log_index + 1..).zip(&args.entries) {
                    self.of_peers.insert(entry.term);
                    self.entries.entry(entry_id(index, entry.term)).or_default().add(entry.command.clone());
                }
            }
            RaftEvent::RequestDelivered { request: RaftRequest::Snapshot(args), .. } => {
                self.of_peers.insert(args.last_included_term);
                self.snapshots.insert(entry_id(args.last_included_index, args.last_included_term));
            }
            RaftEvent::ReplyDelivered { request, reply, .. } if reply.grants_vote() => {
                self.with_votes.insert(request.term());
            }
            RaftEvent::RequestLeft { request: RaftRequest::Append(args), .. } => {
                return self.check_entries("sent", args.prev_log_index, &args.entries);
            }
            RaftEvent::RequestLeft { request: RaftRequest::Snapshot(args), .. } => {
                return self
                    .check_snapshot("sent", entry_id(args.last_included_index, args.last_included_term));
            }
            RaftEvent::Saved { state, kept, .. } if cluster.scope >= Scope::Disk => {
                self.check_snapshot("saved", state.last_included)?;
                return self.check_entries("saved", state.last_included.index + kept, &state.log[kept..]);
            }
            RaftEvent::ReplyLeft { request: RaftRequest::Append(args), reply, .. } if reply.is_positive() => {
                return self.check_match(args, cluster);
            }
            RaftEvent::Applied { message: ApplyMsg::Command { index, command }, .. } => {
                return self.check_applied(*index, command);
            }
            _ => {}
        }
        Ok(())
    }

    fn may_have_led(&self, term: Term) -> bool {
        self.with_votes.contains(&term) || (self.may_lead_alone && !self.of_peers.contains(&term))
    }

    fn may_hold(&self, entry: EntryId) -> bool {
        entry.index == 0
            || self.may_have_led(entry.term)
            || self.entries.contains_key(&entry)
            || self.snapshots.contains(&entry)
    }

    /// Checks entries that follow the index `previous`. `how` is "saved" or "sent".
    fn check_entries(&mut self, how: &str, previous: Index, entries: &[Entry]) -> Result<(), Violation> {
        for (index, Entry { term, command }) in (previous + 1..).zip(entries) {
            let is_own = self.may_have_led(*term);
            let commands = self.entries.entry(entry_id(index, *term)).or_default();
            if is_own {
                commands.add(command.clone());
            } else if !commands.contains(command) {
                return Err(Violation::new(
                    rule::ENTRIES_COME_FROM_LEADER,
                    format!(
                        "S0, which was not leader of term {term}, has its entries only where a leader put them"
                    ),
                    format!(
                        "S0 {how} {command:?} as entry {index} of term {term}, but no leader has sent that entry \
                         for index {index}"
                    ),
                ));
            }
        }
        Ok(())
    }

    fn check_snapshot(&self, how: &str, last: EntryId) -> Result<(), Violation> {
        if self.may_hold(last) {
            return Ok(());
        }
        let EntryId { index, term } = last;
        Err(Violation::new(
            rule::SNAPSHOT_TERM,
            format!("the snapshot has the term of S0's entry {index}"),
            format!(
                "S0 {how} a snapshot up to entry {index} with term {term}, but has never had such an entry"
            ),
        ))
    }

    /// Checks the preceding entry of a request that S0 has accepted. A server need not compare committed entries.
    fn check_match(&self, args: &AppendEntriesArgs, cluster: &ClusterState) -> Result<(), Violation> {
        let previous = previous_entry(args);
        if self.may_hold(previous) || previous.index <= cluster.announced_commit {
            return Ok(());
        }
        Err(false_match(0, args))
    }

    fn check_applied(&self, index: Index, command: &Command) -> Result<(), Violation> {
        let mut here = self.entries.range(entry_id(index, 0)..=entry_id(index, Term::MAX));
        if self.may_lead_alone || here.any(|(_, commands)| commands.contains(command)) {
            return Ok(());
        }
        Err(Violation::new(
            rule::STATE_MACHINE_SAFETY,
            format!("S0 applies the command that a leader has replicated at index {index}"),
            format!(
                "S0 applied {command:?} at index {index}, but no leader has sent that command for that index"
            ),
        ))
    }
}
