//! The steps in which S0 leads.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::{
    APPLIED_WITHIN, IDLE_CATCH_UP_WITHIN, IDLE_QUIET_WITHIN, POLL_INTERVAL, SILENCE_MAX,
};
use harness_core::{Violation, node_of, rule};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Request, thread};
use raft_types::{AppendEntriesArgs, Command, Entry, EntryId, InstallSnapshotArgs, ServerId, Term};

use super::peers::{Contest, PEERS};
use super::plan::Fault;
use super::{LATENCY, Model, S0, incarnation};
use crate::idle;
use crate::script::command;

impl Model {
    /// S0's term, if it is leader and no peer has a higher one.
    pub(super) fn leads(&self) -> Option<Term> {
        let (term, is_leader) = self.awaited(|| self.server.get_state(self.world()))?;
        self.monitor.state(incarnation(self.world()), None, term, is_leader);
        let peers = self.peers.lock();
        let (peers_term, winner) = (peers.term(), peers.leader);
        drop(peers);
        if let Some(winner) = winner.filter(|_| is_leader && term == peers_term) {
            self.context.fail(
                rule::ONE_LEADER,
                format_args!("only one server claims to be leader in term {term}"),
                format_args!("S0's `get_state` returned ({term}, true), but S{winner} has won that term"),
            );
        }
        (is_leader && term >= peers_term).then_some(term)
    }

    /// Lets S0 win an election, unless it is leader.
    fn lead(&mut self) {
        if self.leads().is_some() {
            return;
        }
        self.await_replies();
        if let Some(leader) = self.peers.lock().leader {
            self.describe(format_args!("S{leader} sends S0 its log"));
        }
        self.repair_log();
        if self.wins_within(SILENCE_MAX / 3) {
            return;
        }
        // S0's log may be too old, or S0 may be waiting for a held message.
        self.heal();
        self.elect(PEERS[0]);
        self.follow();
        let limit = 2 * SILENCE_MAX;
        let began = self.world().now();
        if !self.wins_within(limit) {
            let violation = Violation::new(
                rule::LEADER_ELECTED,
                "S0, whose log is up to date, starts an election and wins it",
                format_args!("S0 is not leader after {} s without a request from any peer", limit.as_secs()),
            );
            self.time_out(began, violation);
        }
    }

    fn wins_within(&self, limit: Duration) -> bool {
        self.deadline(limit).wait_until(POLL_INTERVAL, || {
            self.leads().inspect(|term| self.describe(format_args!("S0 wins term {term}"))).is_some()
        })
    }

    pub(super) fn submit(&mut self, count: usize) {
        self.lead();
        for _ in 0..count {
            let command = self.fresh_command();
            self.describe(format_args!("S0 is given {command:?}"));
            // A leader may step down when it does not hear from a majority.
            if self.start(command).is_none() {
                return;
            }
        }
    }

    fn fresh_command(&mut self) -> Command {
        self.commands += 1;
        command(&format!("c{}", self.commands))
    }

    fn start(&mut self, command: Command) -> Option<EntryId> {
        let entry = self.awaited(|| self.server.start_command(self.world(), command.clone()))?;
        self.monitor.started(incarnation(self.world()), None, entry, &command);
        self.watcher.own_log.set(self.watcher.own_log.get().max((entry.term, entry)));
        self.note_entry(entry);
        self.estimate.merge(entry.index.saturating_sub(1), &[Entry { term: entry.term, command }]);
        Some(entry)
    }

    pub(super) fn begin_start(&mut self) {
        let (command, of) = (self.fresh_command(), incarnation(self.world()));
        let (monitor, watcher) = (self.monitor.clone(), self.watcher.clone());
        self.server.begin_start(
            self.world(),
            command.clone(),
            || (),
            move |entry| {
                monitor.started(of, None, entry, &command);
                watcher.own_log.set(watcher.own_log.get().max((entry.term, entry)));
            },
        );
    }

    pub(super) fn begin_query(&self) {
        let (monitor, of, is_over) =
            (self.monitor.clone(), incarnation(self.world()), Rc::new(Cell::new(false)));
        self.server.keep_asking(self.world(), is_over.clone(), move |term| monitor.claimed(of, term));
        thread::sleep(LATENCY / 10);
        is_over.set(true);
    }

    pub(super) fn set_link(&mut self, peer: ServerId, fault: Option<(Fault, Leg)>) {
        let world = self.context.world();
        self.links[peer].drain(..).for_each(|rule| _ = world.remove_rule(rule));
        let Some((fault, leg)) = fault else {
            return self.describe(format_args!("new messages between S0 and S{peer} arrive normally"));
        };
        let (from, to, messages) = match leg {
            Leg::Request => (S0, peer, "requests"),
            Leg::Reply => (peer, S0, "replies"),
        };
        let (effect, fate) = match fault {
            Fault::Lose => (Effect::Lose(1.0), "lost"),
            Fault::Hold => (Effect::Hold, "held"),
        };
        self.describe(format_args!("S{from}'s {messages} to S{to} are now {fate}, except in elections"));
        for kinds in [AppendEntriesArgs::KIND, InstallSnapshotArgs::KIND].map(Kinds::Only) {
            let (links, effect) = (Links::One(node_of(from), node_of(to)), effect.clone());
            self.links[peer].push(world.add_rule(LinkRule { links, kinds, leg: Some(leg), effect }));
        }
    }

    pub(super) fn heal(&mut self) {
        self.peers.lock().contest = Contest::None;
        let rules = std::mem::take(&mut self.links).concat();
        rules.iter().for_each(|&rule| _ = self.world().remove_rule(rule));
        if self.world().release(|_| true) > 0 || !rules.is_empty() {
            self.describe("the network heals, and any held messages arrive");
        }
    }

    pub(super) fn idle(&mut self) {
        self.heal();
        self.lead();
        self.describe("no more commands arrive");
        let term = self.watcher.own_log.get().0;
        let began = self.world().now();
        let verdict =
            self.check_stored().and_then(|()| self.check_applied()).and_then(|()| self.check_quiet());
        // The faults may have made S0 step down just after they ended.
        if let Err(violation) = verdict
            && self.leads() == Some(term)
        {
            let at = self.world().now();
            let violation = self.watcher.own_requests.after_wait(began, violation);
            if self.context.tolerates(violation.rule) {
                self.check_commands_arrive();
            }
            self.context.report(Violation { at, ..violation });
        }
    }

    fn check_commands_arrive(&mut self) {
        self.describe("commands arrive again, but no snapshots are taken");
        let (services, peers) = (self.services.clone(), self.peers.clone());
        let began = self.world().now();
        let deadline = self.deadline(IDLE_CATCH_UP_WITHIN);
        let submit = || {
            let command = self.fresh_command();
            self.start(command)
        };
        let lacking = |entry| PEERS.into_iter().find(|&peer| !peers.lock().all[peer].log.holds(entry));
        let verdict =
            services.without_snapshots(|| idle::check_commands_arrive(S0, &deadline, submit, lacking));
        if let Err(violation) = verdict {
            self.time_out(began, violation);
        }
    }

    /// Every peer comes to store S0's log.
    fn check_stored(&self) -> Result<(), Violation> {
        let (term, last) = self.watcher.own_log.get();
        let behind = || PEERS.into_iter().find(|&peer| !self.peers.lock().all[peer].log.holds(last));
        self.deadline(IDLE_CATCH_UP_WITHIN).wait_until(POLL_INTERVAL, || behind().is_none());
        let Some(id) = behind() else { return Ok(()) };
        let peer = &self.peers.lock().all[id];
        let mut violation = idle::still_behind(S0, term, id, last);
        if let Some((index, times @ 2..)) = peer.rejected {
            violation.seen +=
                &format!(".\nIt rejected AppendEntries with prev_log_index {index}, {times} times in a row.");
        }
        if peer.snapshot_term == Some(term) {
            violation.rule = rule::SENT_AFTER_SNAPSHOT;
        }
        Err(violation)
    }

    /// S0 applies its log, if the last entry is from its own term.
    fn check_applied(&self) -> Result<(), Violation> {
        let (term, last) = self.watcher.own_log.get();
        let is_applied = || self.services.applied(S0) >= last.index;
        if last.term != term || self.deadline(APPLIED_WITHIN).wait_until(POLL_INTERVAL, is_applied) {
            return Ok(());
        }
        Err(Violation::new(
            rule::COMMAND_APPLIED_EVERYWHERE,
            format_args!("S0 commits and applies entry {last} within {} s", APPLIED_WITHIN.as_secs()),
            format_args!(
                "S0, the leader of term {term}, has not applied entry {last}, which every peer stores"
            ),
        ))
    }

    /// S0's traffic falls to heartbeats.
    fn check_quiet(&self) -> Result<(), Violation> {
        let deadline = self.deadline(IDLE_QUIET_WITHIN);
        idle::check_traffic(S0, &PEERS, &deadline, |peer| self.peers.lock().all[peer].transfers)
    }
}
