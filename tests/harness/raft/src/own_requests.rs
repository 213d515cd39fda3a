//! The requests of a student's own design, such as PreVote, which neither scripted nor modelled peers answer.
//!
//! A server may need such a reply before it acts, so a test that has waited for it in vain has no verdict. A missing reply
//! excuses nothing that the server has done, because any network can lose a reply.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use harness_core::{Violation, node_of, rule};
use labrpc::{Event, Leg, Observer, Request, What};
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs};

use crate::script::S0;

const STANDARD: [&str; 3] = [AppendEntriesArgs::KIND, RequestVoteArgs::KIND, InstallSnapshotArgs::KIND];

/// Observes the calls of other kinds that S0's current incarnation makes.
#[derive(Default)]
pub(crate) struct OwnRequests {
    /// The kind of each call that has not returned, by its number.
    pending: RefCell<BTreeMap<u64, &'static str>>,
    /// When the last call returned without a reply, and its kind.
    unanswered: Cell<Option<(Duration, &'static str)>>,
}

impl OwnRequests {
    /// The end of a run whose test has waited for S0 since `began`, if S0 has meanwhile been waiting for a reply too.
    pub(crate) fn excuse(&self, began: Duration) -> Option<Violation> {
        let pending = self.pending.borrow().values().next_back().copied();
        let unanswered = self.unanswered.get().filter(|&(at, _)| at > began).map(|(_, kind)| kind);
        let kind = pending.or(unanswered)?;
        Some(not_judged(&format!("also sends {kind} requests")))
    }

    /// The violation to report if a wait since `began` has ended with `violation`.
    pub(crate) fn after_wait(&self, began: Duration, violation: Violation) -> Violation {
        if !violation.rule.is_about_timeout() {
            return violation;
        }
        self.excuse(began).unwrap_or(violation)
    }
}

impl Observer for OwnRequests {
    fn observe(&self, event: &Event<'_>) {
        match *event.what {
            What::Sent(message)
                if message.leg == Leg::Request
                    && message.from.node == node_of(S0)
                    && !STANDARD.contains(&message.kind) =>
            {
                self.pending.borrow_mut().insert(message.call, message.kind);
            }
            What::Delivered(message) if message.leg == Leg::Reply => {
                self.pending.borrow_mut().remove(&message.call);
            }
            What::Unanswered { call, .. } => {
                if let Some(kind) = self.pending.borrow_mut().remove(&call) {
                    self.unanswered.set(Some((event.at, kind)));
                }
            }
            What::NodeCrashed { node, .. } if node == node_of(S0) => {
                self.pending.borrow_mut().clear();
                self.unanswered.set(None);
            }
            _ => {}
        }
    }
}

/// Reports that this test cannot check S0, because S0 does not use the paper's RPCs.
pub(crate) fn not_judged(why: &str) -> Violation {
    Violation::new(
        rule::PAPERS_MESSAGES,
        "the server uses the paper's messages",
        format_args!("not checked: this server {why}, which scripted peers do not understand"),
    )
}
