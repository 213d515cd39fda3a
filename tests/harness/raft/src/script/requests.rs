//! The scripted peers' requests to S0.
//!
//! A server may adopt a higher term without handling the request that brought it, which is as safe as a lost message. A
//! scripted leader therefore resends its first request, like a real one, and only one test charges for the habit.

use std::cell::RefCell;
use std::rc::Rc;

use harness_core::limits::{ANSWER_WITHIN, CALLS_RETURN_WITHIN};
use harness_core::{Violation, node_of, rule};
use labrpc::Peer;
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

use super::{S0, Script};

impl Script {
    /// Sends RequestVote from `peer` to S0. Fails the run if S0 does not reply.
    pub fn request_vote(&self, peer: ServerId, args: RequestVoteArgs) -> RequestVoteReply {
        let reply = self.ask(peer, args.clone());
        self.note_answer(&args, &reply);
        reply
    }

    /// Sends AppendEntries from `peer` to S0. Fails the run if S0 does not reply.
    pub fn append_entries(&self, peer: ServerId, args: AppendEntriesArgs) -> AppendEntriesReply {
        let is_first = self.is_first_in(args.term);
        let first = self.ask(peer, args.clone());
        if !is_first || first.success || first.term > args.term {
            return first;
        }
        let second = self.ask(peer, args.clone());
        if second.success {
            self.drops_first_request.set(true);
            self.context.report(Violation::new(
                rule::HIGHER_TERM_REQUEST_HANDLED,
                format_args!("S0 adopts term {}, and accepts the request", args.term),
                format_args!(
                    "S0 rejected the first AppendEntries of term {}, but accepted the same request when S{peer} \
                     resent it",
                    args.term
                ),
            ));
        }
        if second.success || self.drops_first_request.get() { second } else { first }
    }

    /// Like [`Script::append_entries`], for a request that sets up a test, and that matches S0's log. Fails the run if
    /// S0 rejects it, unless S0 has moved to a higher term.
    pub fn replicate(&self, peer: ServerId, args: AppendEntriesArgs) {
        self.context.setup(|| self.check_stores(peer, args));
    }

    fn check_stores(&self, peer: ServerId, args: AppendEntriesArgs) {
        let reply = self.append_entries(peer, args.clone());
        if !reply.success && reply.term <= args.term {
            self.fail(
                rule::FOLLOWER_ACCEPTS_AND_COMMITS.by_action(),
                format_args!(
                    "S0 accepts the request, because its log matches at index {}",
                    args.prev_log_index
                ),
                format_args!(
                    "S0 rejected a request from its leader S{peer} that sets up this test: {args:?}"
                ),
            );
        }
    }

    /// Sends InstallSnapshot from `peer` to S0. Fails the run if S0 does not reply.
    pub fn install_snapshot(&self, peer: ServerId, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let is_first = self.is_first_in(args.term);
        let first = self.ask(peer, args.clone());
        // The reply does not say whether S0 has installed the snapshot.
        let is_installed = || self.disk().last_included.index >= args.last_included_index;
        if !is_first || first.term > args.term || (!self.drops_first_request.get() && is_installed()) {
            return first;
        }
        let second = self.ask(peer, args.clone());
        if first.term < args.term && is_installed() {
            self.drops_first_request.set(true);
        }
        if self.drops_first_request.get() { second } else { first }
    }

    /// Records a request from the leader of `term`, and returns true if it is that leader's first.
    fn is_first_in(&self, term: Term) -> bool {
        term > self.contacted_in.replace(term.max(self.contacted_in.get()))
    }

    /// Sends `args` from `peer` to S0. Returns `None` if there is no reply, for example because S0 crashes while
    /// handling the request.
    pub fn try_ask<R: labrpc::Request>(&self, peer: ServerId, args: R) -> Option<R::Reply> {
        self.waiting_since.set(None);
        let call = move || Peer::simulated(node_of(S0)).call(&args);
        self.world().on_timing(node_of(peer), "test", CALLS_RETURN_WITHIN, node_of(S0), call).ok().flatten()
    }

    /// Sends `args` from `peer` to S0 without waiting. The reply is stored in the returned cell.
    pub fn send<R: labrpc::Request>(&self, peer: ServerId, args: R) -> Rc<RefCell<Option<R::Reply>>> {
        let reply = Rc::new(RefCell::new(None));
        let slot = reply.clone();
        self.world().spawn_on(node_of(peer), R::KIND, move || {
            *slot.borrow_mut() = Peer::simulated(node_of(S0)).call(&args);
        });
        reply
    }

    /// Sends any request from `peer` to S0, such as a course's own. Fails the run if S0 does not reply.
    pub fn ask<R: labrpc::Request>(&self, peer: ServerId, args: R) -> R::Reply {
        let text = format!("{args:?}");
        let call = move || Peer::simulated(node_of(S0)).call(&args);
        self.waiting_since.set(None);
        self.awaited(|| {
            let reply = self.world().on_timing(node_of(peer), "test", ANSWER_WITHIN, node_of(S0), call);
            reply.ok().flatten().ok_or_else(|| {
                Violation::new(
                    rule::REQUEST_ANSWERED,
                    format_args!("S0 replies to S{peer}'s {}", R::KIND),
                    format_args!("S0 did not reply within {} s: {text}", ANSWER_WITHIN.as_secs()),
                )
            })
        })
    }
}
