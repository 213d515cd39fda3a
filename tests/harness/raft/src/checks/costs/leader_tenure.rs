//! Tracks the leader that all servers follow, to detect unnecessary elections.

use harness_core::{Violation, rule};
use labrpc::WaitingThread;
use raft_types::{ServerId, Term};

use super::nanos::Nanos;

/// A leader's tenure, inferred from its requests and the replies to them.
#[derive(Debug, Default)]
pub(super) struct LeaderTenure {
    term: Term,
    /// `None` after the leader crashes, or until a server wins the election for this term.
    leader: Option<ServerId>,
    /// The servers that have replied in this term since the last fault.
    followers: Vec<bool>,
    /// The time by which all other servers had replied.
    settled: Option<Nanos>,
}

/// An unnecessary election.
#[derive(Clone, Debug)]
pub(super) struct NeedlessElection {
    pub(super) leader: ServerId,
    pub(super) candidate: ServerId,
    /// The candidate's term.
    pub(super) term: Term,
    /// The length of the preceding fault-free period.
    pub(super) fault_free: Nanos,
    /// The time since the leader last sent anything to the candidate.
    pub(super) silence: Nanos,
    /// A blocked thread on the leader that may be responsible for sending heartbeats.
    pub(super) busy: Option<WaitingThread>,
}

impl LeaderTenure {
    pub(super) fn new(servers: usize) -> LeaderTenure {
        LeaderTenure { followers: vec![false; servers], ..LeaderTenure::default() }
    }

    /// When the servers began following a single leader.
    #[inline]
    pub(super) fn settled(&self) -> Option<Nanos> {
        self.settled
    }

    /// The leader that all servers follow, and when they began following it.
    pub(super) fn settled_leader(&self) -> Option<(ServerId, Nanos)> {
        self.leader.zip(self.settled)
    }

    /// Returns the leader if all servers were following it when an election started in the higher term `term`.
    pub(super) fn deposed_by(&self, term: Term) -> Option<(ServerId, Nanos)> {
        self.settled_leader().filter(|_| term > self.term)
    }

    /// Records that a fault has begun or ended. All servers must then reply to their leader again.
    pub(super) fn note_fault(&mut self) {
        self.settled = None;
        self.followers.fill(false);
    }

    pub(super) fn crashed(&mut self, server: ServerId) {
        self.note_fault();
        self.leader = self.leader.filter(|&leader| leader != server);
    }

    /// Records a request that only a leader sends.
    #[inline]
    pub(super) fn leads(&mut self, leader: ServerId, term: Term) {
        if term > self.term || (term == self.term && self.leader.is_none()) {
            self.note_fault();
            (self.term, self.leader) = (term, Some(leader));
        }
    }

    /// Records a vote request.
    pub(super) fn election_started(&mut self, term: Term) {
        if term > self.term {
            self.note_fault();
            (self.term, self.leader) = (term, None);
        }
    }

    /// Records a server's reply to a leader.
    pub(super) fn answers(&mut self, server: ServerId, term: Term, at: Nanos) {
        if term == self.term && self.leader.is_some() {
            self.followers[server] = true;
            let follows = |(server, answers): (ServerId, &bool)| *answers || Some(server) == self.leader;
            if self.followers.iter().enumerate().all(follows) {
                self.settled = Some(at);
            }
        }
    }
}

impl NeedlessElection {
    /// A leader that sends nothing for longer than this has skipped a heartbeat.
    const LONG_SILENCE: Nanos = 130_000_000;

    #[cold]
    pub(super) fn violation(self) -> Violation {
        let NeedlessElection { leader, candidate, term, fault_free, silence, busy } = self;
        let ms = silence / 1_000_000;
        let detail = if candidate == leader {
            "The candidate was the leader itself.".into()
        } else if silence > NeedlessElection::LONG_SILENCE {
            let thread = busy.as_ref().map(|WaitingThread { role, stuck, .. }| {
                let since = stuck.since.as_secs_f64();
                let (what, line) = (&stuck.waiting_for, &stuck.place.line);
                format!(", and its thread {role} has been waiting for {what} at {line} since t={since:.3}s")
            });
            format!("S{leader} had sent it nothing for {ms} ms{}.", thread.unwrap_or_default())
        } else {
            format!("S{leader} had sent it a message {ms} ms earlier.")
        };
        Violation::new(
            rule::NO_NEEDLESS_ELECTION,
            format!("S{leader} remains leader, because there were no failures"),
            format!(
                "S{candidate} started an election in term {term}, although there were no failures: all \
                 servers had followed S{leader} for {:.1} s.\n{detail}",
                fault_free as f64 / 1e9
            ),
        )
        .at_line(
            busy.filter(|_| silence > NeedlessElection::LONG_SILENCE)
                .as_ref()
                .map(|thread| thread.stuck.place.line.as_str()),
        )
    }
}
