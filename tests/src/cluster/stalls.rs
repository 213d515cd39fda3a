//! Stalls: threads of a server lose their core now and then, as under a busy operating system.
//!
//! Most locking mistakes show only when one thread acts between two steps of another. The tests named
//! `stalled_...` look for them, and storms have stalls too (`storm/`).

use std::cell::Cell;
use std::rc::Rc;

use labraft::{Command, ServerId};
use labrpc::Stalls;

use super::Cluster;
use crate::finding::Finding;
use crate::limits::{AGREED_AT_LAST, AGREED_POLL, APPLIED_WITHIN};
use crate::rule;

/// Keeps asking servers until dropped: see [`Cluster::keep_asking`].
pub struct Asking(Rc<Cell<bool>>);

impl Drop for Asking {
    fn drop(&mut self) {
        self.0.set(true);
    }
}

impl Cluster {
    /// Suspends a server's threads now and then, until [`Cluster::end_stalls`] or a crash.
    pub fn stall(&mut self, server: ServerId, stalls: Stalls) {
        self.members[server].has_stalls = true;
        self.world().stall(self.node(server), Some(stalls));
        self.note_change();
    }

    /// Suspends the threads of all servers now and then, as [`Cluster::stall`] does.
    pub fn stall_all(&mut self, stalls: &Stalls) {
        (0..self.len()).for_each(|server| self.stall(server, stalls.clone()));
    }

    /// Stops stalling threads. Those that are stalled continue when their time is up.
    pub fn end_stalls(&mut self) {
        (0..self.len()).for_each(|server| self.end_stalls_of(server));
    }

    /// Ends the stalls of one server, as [`Cluster::end_stalls`] does.
    pub(crate) fn end_stalls_of(&mut self, server: ServerId) {
        if std::mem::replace(&mut self.members[server].has_stalls, false) {
            self.world().stall(self.node(server), None);
            self.note_change();
        }
    }

    /// True while a server has stalls, or a thread is still stalled.
    pub(crate) fn stalls_go_on(&self) -> bool {
        let is_stalled = |server| self.world().stalled_threads(self.node(server)) > 0;
        self.members.iter().any(|member| member.has_stalls) || (0..self.len()).any(is_stalled)
    }

    /// Calls `get_state` of every server again and again, until the returned value is dropped. No two servers
    /// may ever claim to lead the same term.
    pub fn keep_asking(&mut self) -> Asking {
        let is_over = Rc::new(Cell::new(false));
        for server in 0..self.len() {
            let (of, watch) = (self.life(server), self.watch.clone());
            let tell = move |term| watch.claimed(of, term);
            self.members[server].server.keep_asking(self.world(), is_over.clone(), tell);
        }
        Asking(is_over)
    }

    /// Calls `start` of a server with `command`, and does not wait until it returns.
    pub fn begin_start(&mut self, server: ServerId, command: &Command) {
        let (of, watch, told) = (self.life(server), self.watch.clone(), command.clone());
        let asked = self.watch.offered(server, command);
        let tell = move |started| watch.started(of, asked, started, &told);
        self.members[server].server.begin_start(self.world(), command.clone(), || (), tell);
    }

    /// Waits until every connected server has applied everything that is committed now. No command is started
    /// meanwhile, which exposes a server that continues only when the next one arrives.
    ///
    /// Only a leader that has committed an entry of its own term is certain to tell the others. If there is
    /// no such leader, the cluster agrees on a fresh command instead.
    pub fn check_committed_is_applied(&mut self) {
        let begun = self.now();
        loop {
            let leader = self.check_settled();
            let Some((term, true)) = self.get_state(leader) else { continue };
            let Some(index) = self.watch.last_committed_in(term) else {
                let servers = self.connected().len();
                self.one(servers);
                return;
            };
            if self.is_applied_in_term(index, leader, term) {
                return;
            }
            if self.now() - begun > AGREED_AT_LAST {
                // The leader keeps changing. `one` judges whether that is a failure.
                self.one(self.connected().len());
                return;
            }
        }
    }

    /// Waits until every connected server has applied `index`. Returns false once `leader` no longer leads
    /// `term`.
    fn is_applied_in_term(&mut self, index: usize, leader: ServerId, term: u64) -> bool {
        let begun = self.now();
        loop {
            let connected = self.connected();
            let late = connected.iter().copied().find(|&server| self.applied(server) < index);
            let Some(late) = late else { return true };
            if self.get_state(leader) != Some((term, true)) {
                return false;
            }
            let fair = self.fair_window();
            if fair.is_some_and(|fair| self.now() - fair.max(begun) > APPLIED_WITHIN) {
                self.end_run(self.never_applied(late, index, leader, term));
            }
            self.sleep(AGREED_POLL);
        }
    }

    fn never_applied(&self, late: ServerId, index: usize, leader: ServerId, term: u64) -> Finding {
        let applied = self.applied(late);
        Finding::new(
            rule::COMMITTED_IS_APPLIED_ALONE,
            format!("S{late}'s service receives entry {index}, which S{leader} committed in term {term}"),
            format!(
                "S{late} has applied entries up to {applied} and nothing more for {} s,\nthough S{leader} \
                 has committed entry {index} and still leads term {term}.\nDoes the thread that applies miss \
                 a signal given before it waits for one?",
                APPLIED_WITHIN.as_secs()
            ),
        )
    }
}
