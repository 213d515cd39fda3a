//! A synthetic run of three servers, whose events go straight to the checks.

use harness_core::rule::Rule;
use harness_core::{Incarnation, Scope, Violation};
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Configuration, Entry, Index,
    RequestVoteArgs, RequestVoteReply, SavedState, ServerId, Term,
};

use crate::checks::{Checks, RaftEvent};
use crate::entry_id::entry_id;
use crate::message::{RaftReply, RaftRequest};

/// The term and the command of each entry.
type Log<'a> = &'a [(Term, &'a str)];

/// Only the last event of a run may violate a rule, so each test also shows that its other events pass.
pub(super) struct Run {
    checks: Checks,
    deliveries: u64,
    violation: Option<Violation>,
}

impl Run {
    pub(super) fn new(scope: Scope) -> Run {
        Run::with(Checks::new(3, scope, None))
    }

    /// A run in which S3 and S4 can join.
    pub(super) fn reconfigurable() -> Run {
        Run::with(Checks::new(5, Scope::Snapshots, Some(Configuration::new(0..3))))
    }

    pub(super) fn with(checks: Checks) -> Run {
        Run { checks, deliveries: 0, violation: None }
    }

    pub(super) fn event(mut self, event: RaftEvent<'_>) -> Run {
        assert_eq!(self.violation, None, "before {event:?}");
        assert_eq!(self.checks.take_warning(), Ok(()), "before {event:?}");
        self.violation = self.checks.on_event(&event).err();
        self
    }

    #[track_caller]
    pub(super) fn violates(self, rule: Rule, seen: &str) {
        let violation = self.violation.expect("the last event violates a rule");
        assert!(violation.rule == rule && violation.seen.contains(seen), "{violation:#?}");
    }

    #[track_caller]
    pub(super) fn passes(mut self) {
        assert_eq!(self.violation, None);
        assert_eq!(self.checks.take_warning(), Ok(()));
    }

    #[track_caller]
    pub(super) fn warns(mut self, rule: Rule) -> Run {
        assert_eq!(self.checks.take_warning().map_err(|warning| warning.rule), Err(rule));
        self
    }

    pub(super) fn send(self, from: ServerId, request: &RaftRequest) -> Run {
        self.event(RaftEvent::RequestLeft { from: server(from), to: None, request })
    }

    /// Delivers a request. Deliveries are numbered from 1.
    pub(super) fn deliver(mut self, to: ServerId, request: &RaftRequest) -> Run {
        self.deliveries += 1;
        let delivery = self.deliveries;
        self.event(RaftEvent::RequestDelivered { to: server(to), request, delivery })
    }

    pub(super) fn reply_to(
        self,
        delivery: u64,
        from: ServerId,
        request: &RaftRequest,
        reply: &RaftReply,
    ) -> Run {
        let asker = match request {
            RaftRequest::Vote(args) => args.candidate_id,
            RaftRequest::Append(args) => args.leader_id,
            RaftRequest::Snapshot(args) => args.leader_id,
        };
        self.event(RaftEvent::ReplyLeft { from: server(from), asker, request, reply, delivery })
    }

    /// Delivers a request, and sends the reply.
    pub(super) fn answer(self, by: ServerId, request: &RaftRequest, reply: &RaftReply) -> Run {
        let delivery = self.deliveries + 1;
        self.deliver(by, request).reply_to(delivery, by, request, reply)
    }

    /// Delivers a request, and grants the vote or acknowledges the entries.
    pub(super) fn accept(self, by: ServerId, request: &RaftRequest) -> Run {
        let term = request.term();
        self.answer(by, request, &if request.is_leaders() { stored(term) } else { granted(term) })
    }

    /// Delivers a vote to a candidate. The voter's side is omitted, so that no check of the voter fires first.
    pub(super) fn receive_vote(self, candidate: ServerId, term: Term, voter: ServerId) -> Run {
        let (request, reply) = (&vote(candidate, term, (0, 0)), &granted(term));
        self.event(RaftEvent::ReplyDelivered { from: server(voter), to: server(candidate), request, reply })
    }

    /// Gives a server a majority: its own saved vote, and the next server's.
    pub(super) fn elect(self, leader: ServerId, term: Term, log: Log<'_>) -> Run {
        self.save(leader, term, Some(leader), log).receive_vote(leader, term, (leader + 1) % 3)
    }

    /// S0 wins term 1, and commits "a" together with S1.
    pub(super) fn commit_a(self) -> Run {
        let log = &[(1, "a")];
        let request = append(0, 1, (0, 0), log);
        self.elect(0, 1, log).send(0, &request).save(1, 1, None, log).accept(1, &request)
    }

    pub(super) fn save(self, by: ServerId, term: Term, voted_for: Option<ServerId>, log: Log<'_>) -> Run {
        let state = SavedState { current_term: term, voted_for, log: entries(log), ..Default::default() };
        self.event(RaftEvent::Saved { by: server(by), state: &state, kept: 0, snapshot: None })
    }

    pub(super) fn get_state(self, of: ServerId, term: Term, is_leader: bool) -> Run {
        self.event(RaftEvent::State { of: server(of), term, is_leader })
    }

    pub(super) fn start(self, of: ServerId, (index, term): (Index, Term), text: &str) -> Run {
        self.event(RaftEvent::Started {
            of: server(of),
            started: entry_id(index, term),
            command: &command(text),
        })
    }

    pub(super) fn apply(self, by: ServerId, index: Index, text: &str) -> Run {
        let message = &ApplyMsg::Command { index, command: command(text) };
        self.event(RaftEvent::Applied { by: server(by), message })
    }
}

pub(super) fn server(server: ServerId) -> Incarnation {
    Incarnation { server, number: 1 }
}

pub(super) fn bytes(text: &str) -> Bytes {
    text.as_bytes().into()
}

pub(super) fn command(text: &str) -> Command {
    Command(bytes(text))
}

pub(super) fn entries(log: Log<'_>) -> Vec<Entry> {
    log.iter().map(|&(term, text)| Entry { term, command: command(text) }).collect()
}

pub(super) fn vote(candidate_id: ServerId, term: Term, last: (Index, Term)) -> RaftRequest {
    RaftRequest::Vote(RequestVoteArgs { term, candidate_id, last_log_index: last.0, last_log_term: last.1 })
}

pub(super) fn append(leader: ServerId, term: Term, previous: (Index, Term), log: Log<'_>) -> RaftRequest {
    RaftRequest::Append(AppendEntriesArgs { entries: entries(log), ..empty_append(leader, term, previous) })
}

pub(super) fn heartbeat(leader: ServerId, term: Term) -> RaftRequest {
    append(leader, term, (0, 0), &[])
}

pub(super) fn empty_append(leader_id: ServerId, term: Term, previous: (Index, Term)) -> AppendEntriesArgs {
    let (prev_log_index, prev_log_term) = previous;
    AppendEntriesArgs {
        term,
        leader_id,
        prev_log_index,
        prev_log_term,
        entries: Vec::new(),
        leader_commit: 0,
    }
}

pub(super) fn granted(term: Term) -> RaftReply {
    RaftReply::Vote(RequestVoteReply { term, vote_granted: true })
}

pub(super) fn stored(term: Term) -> RaftReply {
    RaftReply::Append(AppendEntriesReply { term, success: true, conflict: None })
}
