//! Each term has at most one leader, elected by a majority (Raft 5.2, Election Safety).

use harness_core::{Details, Incarnation, Scope, Violation, majority, names, rule};
use raft_types::{ServerId, Term};

use super::cluster_state::ClusterState;
use super::configurations::{is_majority_of, quorum_of};
use super::dense_maps::Recent;
use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// The leader of each term: the server that sends AppendEntries or InstallSnapshot in that term, or that claims
/// leadership through `get_state`. A delayed message from a deposed leader has the same sender and term, so it is
/// harmless.
#[derive(Default)]
pub(super) struct OneLeader {
    leaders: Recent<Term, (Incarnation, Claim)>,
}

/// How a server has claimed leadership, from the weakest evidence to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    GetState,
    Start,
    Request,
}

impl OneLeader {
    /// Checks an event against the preceding state. `wins` is `None` if votes cannot be observed.
    #[inline(always)]
    pub(super) fn on_event(
        &mut self,
        seen: &RaftEvent<'_>,
        wins: Option<&JustifiedWin>,
    ) -> Result<(), Violation> {
        let (by, term, claim) = match *seen {
            RaftEvent::RequestLeft { from, request, .. } if request.is_leaders() => {
                (from, request.term(), Claim::Request)
            }
            RaftEvent::State { of, term, is_leader: true } | RaftEvent::Claimed { of, term } => {
                (of, term, Claim::GetState)
            }
            RaftEvent::Started { of, started, .. } => (of, started.term, Claim::Start),
            _ => return Ok(()),
        };
        let first = self.leaders.get_or_insert_with(term, || (by, claim));
        if first.0.server != by.server {
            return Err(two_claims(term, [*first, (by, claim)], wins));
        }
        first.1 = claim.max(first.1);
        Ok(())
    }
}

/// Says where each claim comes from and which votes support it, because either claim may be false.
fn two_claims(term: Term, claims: [(Incarnation, Claim); 2], wins: Option<&JustifiedWin>) -> Violation {
    let [first, second] = claims.map(|(by, _)| by.server);
    let [one, other] = claims.map(|(Incarnation { server, .. }, claim)| match claim {
        Claim::GetState => format!("S{server}'s `get_state` returned ({term}, true)"),
        Claim::Start => format!("S{server}'s `start` accepted a command"),
        Claim::Request => format!("S{server} sent requests as leader"),
    });
    let mut seen = format!("two servers claim to be leader in term {term}: {one}, and {other}");
    if let Some(wins) = wins {
        let [one, other] = claims.map(|(by, _)| {
            wins.votes
                .get((term, by))
                .map_or("no votes".into(), |voters| format!("votes from {}", names(voters)))
        });
        seen.push_str(&format!(".\nFor that term, S{first} received {one}; S{second} received {other}."));
    }
    Violation::new(rule::ONE_LEADER, format!("only one server claims to be leader in term {term}"), seen)
        .with(Details { by: Some(second), rival: Some((first, term)), ..Details::default() })
}

/// A leader must have votes for its term from a majority of *all* voters. These are the votes delivered to its
/// current incarnation, plus its own. As a precaution, it must have persisted that vote and its term: a leader
/// that lost them in a crash could win the same term again with different entries.
pub(super) struct JustifiedWin {
    servers: usize,
    /// The servers whose votes have reached each candidate.
    votes: Recent<(Term, Incarnation), Vec<ServerId>>,
    judged: Recent<(Term, Incarnation)>,
    /// The terms that each server has persisted. The value is true if the server also persisted a vote for itself.
    saved: Recent<(Term, ServerId), bool>,
}

impl JustifiedWin {
    pub(super) fn new(servers: usize) -> JustifiedWin {
        JustifiedWin {
            servers,
            votes: Recent::default(),
            judged: Recent::default(),
            saved: Recent::default(),
        }
    }

    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::ReplyDelivered { from, to, request: RaftRequest::Vote(args), reply }
                if reply.grants_vote() =>
            {
                add_voter(self.votes.get_or_insert_with((args.term, to), Vec::new), from.server);
                Ok(())
            }
            RaftEvent::Saved { by, state, .. } => {
                let votes_for_itself = state.voted_for == Some(by.server);
                *self.saved.get_or_insert_with((state.current_term, by.server), || false) |= votes_for_itself;
                Ok(())
            }
            RaftEvent::RequestLeft { from, request, .. } if request.is_leaders() => {
                let term = request.term();
                if !self.judged.add((term, from)) {
                    return Ok(());
                }
                self.check_win(from, request, cluster)
            }
            _ => Ok(()),
        }
    }

    /// Checks the first request of a leader.
    fn check_win(
        &self,
        leader: Incarnation,
        request: &RaftRequest,
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        let (term, server) = (request.term(), leader.server);
        let others = self.votes.get((term, leader)).cloned().unwrap_or_default();
        let mut voters = others.clone();
        add_voter(&mut voters, server);
        self.check_votes(server, request, &voters, cluster)?;
        let unsaved = match self.saved.get((term, server)) {
            _ if cluster.scope < Scope::Disk => return Ok(()),
            None => "never persisted that term",
            Some(false) if self.check_votes(server, request, &others, cluster).is_err() => {
                "its own vote, which its majority needs, is not on its disk"
            }
            Some(_) => return Ok(()),
        };
        Err(Violation::new(
            rule::SAVED_BEFORE_LEADING,
            format!("S{server} persists term {term} and its vote for itself before it acts as leader"),
            format!("S{server} is leader in term {term}, but {unsaved}"),
        ))
    }

    /// Checks that the votes of `granted` entitle `leader` to send `request`.
    fn check_votes(
        &self,
        leader: ServerId,
        request: &RaftRequest,
        granted: &[ServerId],
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        let (term, servers) = (request.term(), self.servers);
        let (rule, needed) = match &cluster.configurations {
            None if granted.len() >= majority(servers) => return Ok(()),
            None => (rule::MAJORITY_OF_VOTES, format!("at least {} of {servers} votes", majority(servers))),
            // The leader may have a configuration that it has not saved.
            Some(_) if !cluster.knows_logs() => return Ok(()),
            Some(configurations) => match configurations.at_election(term, cluster.disks[leader].last()) {
                Some(voters) if !is_majority_of(voters, granted) => {
                    (rule::MAJORITY_OF_VOTERS, format!("votes from {}", quorum_of(voters)))
                }
                _ => return Ok(()),
            },
        };
        // Its own vote is assumed, although it may never have been a candidate.
        let voters =
            if granted == [leader] { "no other server".into() } else { format!("{} only", names(granted)) };
        Err(Violation::new(
            rule,
            format!("the leader of term {term} has {needed}"),
            format!("S{leader} sent {} as leader of term {term} with votes from {voters}", request.kind()),
        ))
    }
}

/// Inserts a voter into a sorted list, unless it is already present.
fn add_voter(voters: &mut Vec<ServerId>, voter: ServerId) {
    if let Err(place) = voters.binary_search(&voter) {
        voters.insert(place, voter);
    }
}
