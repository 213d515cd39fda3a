//! A leader keeps in touch with every reachable follower (Raft 5.2), and names itself in its requests.
//!
//! A follower that hears nothing starts an election. Only sending counts, because the network may drop any message.
//! A server counts as leader while it sends a leader's requests or claims to be one, until a higher term reaches it.

use std::time::Duration;

use harness_core::limits::HEARTBEAT_GAP_MAX;
use harness_core::{Nodes, Scope, Violation, rule};
use labrpc::World;
use raft_types::{Configuration, ServerId, Term};

use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// Checks the gaps between a leader's requests to each follower.
pub(crate) struct Heartbeats {
    world: World,
    nodes: Nodes,
    scope: Scope,
    servers: Vec<Sender>,
}

#[derive(Clone, Default)]
struct Sender {
    /// The highest term that has reached the server, or that it has revealed.
    term: Term,
    /// The server's latest request to each peer. Empty unless it acts as the leader of `term`.
    latest: Vec<Request>,
}

#[derive(Clone, Copy)]
struct Request {
    /// The leader's running time; `Duration::MAX` from a change of faults until the leader next acts.
    at: Duration,
    is_snapshot: bool,
    /// True if the follower has replied since.
    is_answered: bool,
    /// True from a snapshot for this follower until its reply to one.
    needs_snapshot: bool,
}

impl Heartbeats {
    pub(crate) fn new(world: World, nodes: Nodes, scope: Scope) -> Heartbeats {
        Heartbeats { world, nodes, scope, servers: vec![Sender::default(); nodes.servers] }
    }

    /// Restarts all gaps, because a follower may just have become reachable.
    pub(crate) fn note_fault(&mut self) {
        self.servers
            .iter_mut()
            .flat_map(|server| &mut server.latest)
            .for_each(|latest| latest.at = Duration::MAX);
    }

    /// Checks an event against the preceding state. `voters_of` returns the configuration of a term's leader, unless
    /// the membership is fixed.
    #[inline(always)]
    pub(crate) fn on_event(
        &mut self,
        seen: &RaftEvent<'_>,
        voters_of: impl Fn(ServerId, Term) -> Option<Configuration>,
    ) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestLeft { from, to, request } if request.is_leaders() => {
                let is_snapshot = matches!(request, RaftRequest::Snapshot(_));
                let (leader, term) = (from.server, request.term());
                let verdict =
                    self.leads(leader, term, voters_of(leader, term), to.map(|to| (to, is_snapshot)));
                return self.check_name(from.server, request).and(verdict);
            }
            RaftEvent::State { of, term, is_leader: true } => {
                return self.leads(of.server, term, voters_of(of.server, term), None);
            }
            RaftEvent::State { of, .. } => self.servers[of.server].latest.clear(),
            RaftEvent::RequestDelivered { to, request, .. } => self.servers[to.server].sees(request.term()),
            RaftEvent::ReplyDelivered { from, to, request, reply } => {
                let sender = &mut self.servers[to.server];
                sender.sees(reply.term());
                if let Some(latest) = sender.latest.get_mut(from.server) {
                    latest.is_answered = true;
                    latest.needs_snapshot &= !matches!(request, RaftRequest::Snapshot(_));
                }
            }
            RaftEvent::Booted { incarnation } => {
                self.servers[incarnation.server] = Sender::default();
                self.note_fault();
            }
            _ => {}
        }
        Ok(())
    }

    /// Records that `leader` acts as the leader of `term`. `sends` is the receiver of its request, if it sends one, and
    /// whether that is a snapshot.
    fn leads(
        &mut self,
        leader: ServerId,
        term: Term,
        voters: Option<Configuration>,
        sends: Option<(ServerId, bool)>,
    ) -> Result<(), Violation> {
        let Heartbeats { world, nodes, servers, .. } = self;
        let sender = &mut servers[leader];
        sender.sees(term);
        if term < sender.term {
            return Ok(());
        }
        let node = nodes.of(leader);
        let now = world.running_time(node);
        let first = Request { at: now, is_snapshot: false, is_answered: false, needs_snapshot: false };
        sender.latest.resize(nodes.servers, first);
        let mut neglected = None;
        for (follower, latest) in sender.latest.iter_mut().enumerate() {
            // A server that is not a voter is owed nothing.
            let is_voter = voters.is_none_or(|voters| voters.contains(follower));
            latest.at = if is_voter { latest.at.min(now) } else { Duration::MAX };
            if is_voter && follower != leader && now - latest.at > HEARTBEAT_GAP_MAX {
                let peer = nodes.of(follower);
                if world.is_up(peer) && !world.is_cut(node, peer) && !world.is_cut(peer, node) {
                    neglected = Some((follower, now - latest.at));
                }
                latest.at = now;
            }
        }
        let verdict = match neglected {
            Some((follower, gap)) => Err(silent(leader, sender, follower, gap)),
            None => Ok(()),
        };
        if let Some((follower, is_snapshot)) = sends {
            let needs_snapshot = is_snapshot || sender.latest[follower].needs_snapshot;
            sender.latest[follower] = Request { at: now, is_snapshot, is_answered: false, needs_snapshot };
        }
        verdict
    }

    fn check_name(&self, leader: ServerId, request: &RaftRequest) -> Result<(), Violation> {
        let named = match request {
            RaftRequest::Append(args) => args.leader_id,
            RaftRequest::Snapshot(args) => args.leader_id,
            RaftRequest::Vote(_) => leader,
        };
        if named == leader || self.scope < Scope::Snapshots {
            return Ok(());
        }
        Err(Violation::new(
            rule::LEADER_NAMES_ITSELF,
            format!("S{leader} sends its requests with leader_id {leader}"),
            format!("S{leader} sent {} with leader_id {named}", request.kind()),
        ))
    }
}

impl Sender {
    #[inline]
    fn sees(&mut self, term: Term) {
        if term > self.term {
            self.term = term;
            self.latest.clear();
        }
    }
}

#[cold]
fn silent(leader: ServerId, sender: &Sender, follower: ServerId, gap: Duration) -> Violation {
    let term = sender.term;
    let latest = sender.latest[follower];
    let behind = sender.latest.iter().position(|other| other.needs_snapshot);
    let (rule, detail) = match behind {
        _ if latest.is_snapshot => (
            rule::HEARTBEATS_DURING_SNAPSHOT,
            format!(".\nIts last request to S{follower} was InstallSnapshot."),
        ),
        Some(behind) if behind != follower && latest.is_answered => (
            rule::HEARTBEATS_BESIDE_SNAPSHOT,
            format!(".\nIt has sent S{behind} a snapshot, and has received no reply to it."),
        ),
        _ => (rule::HEARTBEATS_GO_ON, String::new()),
    };
    Violation::new(
        rule,
        format!("S{leader} sends S{follower} a request at least every {} ms", HEARTBEAT_GAP_MAX.as_millis()),
        format!(
            "S{leader}, leader of term {term}, has sent nothing to reachable follower S{follower} for {} ms{detail}",
            gap.as_millis()
        ),
    )
}
