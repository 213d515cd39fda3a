//! Sends requests of any kind to a server whose state is out of date: a deposed leader, or a new one that has not yet
//! applied its log.

use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use harness_core::rule::{self, Rule};
use harness_core::{Task, node_of};
use harness_raft::heartbeat;
use kv_types::WrongLeader;
use labrpc::{Peer, Request};
use raft_types::{AppendEntriesArgs, Entry};

use super::{Sent, ServiceScript};

/// Longer than any lease, and than a handler's usual timeout.
const EXPIRED_AFTER: Duration = Duration::from_secs(3);

/// Long enough for a handler to append an entry, and shorter than its timeout.
const APPENDED_AFTER: Duration = Duration::from_millis(50);

/// A request, and the replies that it may get. `WrongLeader` is always allowed.
pub struct RequestCase {
    pub(super) text: String,
    /// Sends the request to S0.
    call: Rc<dyn Fn() -> Option<CaseReply>>,
}

/// The reply to a [`RequestCase`]. An Ok reply has its text if it is not allowed.
type CaseReply = Result<Option<String>, WrongLeader>;

impl RequestCase {
    /// A request that may get any Ok reply for which `is_allowed` is true.
    pub fn allowing<T: Debug, R>(args: R, is_allowed: impl Fn(&T) -> bool + 'static) -> RequestCase
    where
        R: Request<Reply = Result<T, WrongLeader>>,
    {
        let text = format!("{args:?}");
        let call = move || {
            let reply = Peer::simulated(node_of(0)).call(&args)?;
            Some(reply.map(|reply| (!is_allowed(&reply)).then(|| format!("Ok({reply:?})"))))
        };
        RequestCase { text, call: Rc::new(call) }
    }

    /// A request that must not get an Ok reply.
    pub fn rejected<T: Debug>(args: impl Request<Reply = Result<T, WrongLeader>>) -> RequestCase {
        RequestCase::allowing(args, |_| false)
    }

    /// A request whose reply does not matter.
    pub fn any_reply<T: Debug>(args: impl Request<Reply = Result<T, WrongLeader>>) -> RequestCase {
        RequestCase::allowing(args, |_| true)
    }
}

impl ServiceScript {
    /// Isolates the leader S0 for good, sends it new requests, and checks the replies. On even seeds, a new leader
    /// overwrites their entries while the handlers wait.
    pub fn check_deposed(&self, cases: &[RequestCase]) {
        self.raft.lose_requests();
        self.raft.sleep(EXPIRED_AFTER);
        let (saved, sent) = (self.raft.disk(), self.send_cases(cases));
        if let Some(last) = saved.log.last().filter(|_| self.raft.world().seed().is_multiple_of(2)) {
            let (term, end) = (self.raft.get_state().0 + 10, saved.last_included.index + saved.log.len());
            // Only the student's server can encode commands, so the new entries are duplicates of the last one.
            let overwrite = AppendEntriesArgs {
                prev_log_index: end,
                prev_log_term: last.term,
                entries: vec![Entry { term, command: last.command.clone() }; cases.len()],
                leader_commit: end + cases.len(),
                ..heartbeat(term, 1)
            };
            self.raft.append_entries(1, overwrite);
        }
        self.check_cases(
            &sent,
            rule::OPERATION_NEEDS_MAJORITY,
            "S0 replies WrongLeader: a new leader may have changed the state, so even a negative result needs a majority",
            "although it cannot reach any other server",
        );
    }

    /// Restarts and re-elects S0, sends it duplicates of earlier requests before its service has applied the log, and
    /// checks the replies. The caller checks that the duplicates had no effect.
    pub fn check_late_duplicates(&mut self, rule: Rule, cases: &[RequestCase]) {
        self.hold_service();
        self.restart_as_leader();
        let sent = self.send_cases(cases);
        self.release_service();
        self.check_cases(
            &sent,
            rule,
            "a reply that reflects every earlier entry, or WrongLeader",
            "a late duplicate that arrived before S0 had reapplied its log",
        );
    }

    pub(super) fn send_case(&self, case: &RequestCase) -> Sent<CaseReply> {
        let call = case.call.clone();
        Task::spawn_polled(self.raft.world(), self.clients, "client", case.text.clone(), move || call())
    }

    fn send_cases(&self, cases: &[RequestCase]) -> Vec<Sent<CaseReply>> {
        let sent = cases.iter().map(|case| self.send_case(case)).collect();
        self.raft.sleep(APPENDED_AFTER);
        sent
    }

    /// Other checkpoints report a handler that does not return.
    fn check_cases(&self, sent: &[Sent<CaseReply>], rule: Rule, expected: &str, story: &str) {
        self.raft.wait_until(EXPIRED_AFTER, POLL_INTERVAL, || sent.iter().all(Sent::is_over));
        match sent.iter().find_map(|sent| Some((sent, sent.answer()?.ok()??))) {
            Some((sent, reply)) => {
                let seen = format!("S0 replied {reply} to {}, {story}", sent.call);
                self.expect_of_reply(sent, rule, expected, false, seen);
            }
            None => self.context.note_checked(expected),
        }
    }
}
