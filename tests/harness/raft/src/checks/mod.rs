//! The checks applied to every cluster run.
//!
//! Each check sees every message, save, crash and contract call in order, and returns a [`Violation`] as soon as a
//! rule is broken. No correct Raft breaks these rules, because they cover only a server's externally visible
//! promises, never its internal state. A message *leaves* when the call is made or the handler returns; it is
//! *delivered* when the handler begins or the call returns.

mod apply_order;
mod cluster_state;
mod commit_history;
mod commits;
mod configurations;
mod conflict_hints;
mod costs;
mod dense_maps;
mod durability;
mod election_history;
mod election_restriction;
mod election_safety;
mod entry_sources;
pub(crate) mod entry_terms;
mod heartbeats;
mod information_flow;
mod leader_completeness;
mod log_matching;
mod raft_event;
mod read_index;
mod rejections;
mod repeated_votes;
mod replication;
mod situations;
mod snapshots;
mod stale_appends;
mod terms;
#[cfg(test)]
mod tests;
mod vector_clocks;
mod votes;

use harness_core::{Scope, Violation, rule};
use raft_types::{Configuration, Index, SavedState, ServerId, Term};

use self::apply_order::ApplyOrder;
use self::cluster_state::ClusterState;
pub(crate) use self::conflict_hints::HintInRange;
pub(crate) use self::costs::Costs;
pub(crate) use self::dense_maps::place_of;
use self::durability::{Durability, TrueMatch};
pub(crate) use self::election_history::ElectionHistory;
use self::election_restriction::ElectionRestriction;
use self::election_safety::{JustifiedWin, OneLeader};
use self::entry_sources::EntrySources;
pub(crate) use self::heartbeats::Heartbeats;
pub(crate) use self::information_flow::InformationFlow;
use self::leader_completeness::LeaderCompleteness;
pub(crate) use self::raft_event::RaftEvent;
use self::rejections::RejectionLoops;
use self::repeated_votes::RepeatedVotes;
pub(crate) use self::replication::{FutileReplies, Replication};
pub(crate) use self::situations::Situations;
use self::snapshots::SnapshotConsistency;
use self::stale_appends::NoStaleAppends;
use self::terms::MonotonicTerms;
pub use self::vector_clocks::Stamp;
use self::votes::OneVote;

/// All checks of a run, and their shared state.
pub(crate) struct Checks {
    cluster: ClusterState,
    one_leader: OneLeader,
    terms: MonotonicTerms,
    stream: ApplyOrder,
    repeated_votes: RepeatedVotes,
    /// The checks that inspect messages; `None` for servers with custom messages.
    of_votes: Option<ElectionChecks>,
    of_logs: Option<LogChecks>,
    of_disks: Option<Durability>,
    of_snapshots: Option<SnapshotConsistency>,
    /// `None` once there are snapshots, below which a correct follower may reject any number of requests.
    rejections: Option<RejectionLoops>,
    /// True if the run continues after a missing save.
    is_tolerant: bool,
    /// A harmless violation in the last event.
    warning: Option<Violation>,
}

struct ElectionChecks {
    one_vote: OneVote,
    /// `None` under a script whose membership can change. The voters then depend on what is committed.
    justified_win: Option<JustifiedWin>,
}

struct LogChecks {
    restriction: ElectionRestriction,
    stale_appends: NoStaleAppends,
    entries: EntryChecks,
}

/// The checks on which entries a server holds.
enum EntryChecks {
    OfCluster { completeness: LeaderCompleteness, matches: TrueMatch },
    OfScript(EntrySources),
}

impl LogChecks {
    fn with(entries: EntryChecks) -> LogChecks {
        LogChecks {
            restriction: ElectionRestriction::default(),
            stale_appends: NoStaleAppends::default(),
            entries,
        }
    }
}

impl Checks {
    /// The checks for a cluster of `servers` servers that use the standard messages. `initial` is `None` if the
    /// membership is fixed.
    pub(crate) fn new(servers: usize, scope: Scope, initial: Option<Configuration>) -> Checks {
        Checks {
            cluster: ClusterState::new(servers, scope, initial),
            of_votes: Some(ElectionChecks {
                one_vote: OneVote::default(),
                justified_win: Some(JustifiedWin::new(servers)),
            }),
            of_logs: (scope >= Scope::Logs).then(|| {
                let completeness = LeaderCompleteness::default();
                LogChecks::with(EntryChecks::OfCluster { completeness, matches: TrueMatch::default() })
            }),
            of_disks: (scope >= Scope::Disk).then(Durability::default),
            of_snapshots: (scope >= Scope::Snapshots).then_some(SnapshotConsistency),
            rejections: (Scope::Logs..Scope::Snapshots).contains(&scope).then(RejectionLoops::default),
            ..Checks::opaque(servers, scope)
        }
    }

    /// The checks for S0 among scripted peers. They hold whatever the peers do, and get only S0's events.
    pub(crate) fn scripted(servers: usize, scope: Scope, is_reconfigurable: bool) -> Checks {
        let sources = EntrySources::new(servers == 1 || is_reconfigurable);
        let justified_win = (!is_reconfigurable).then(|| JustifiedWin::new(servers));
        Checks {
            cluster: ClusterState::scripted(servers, scope),
            of_votes: Some(ElectionChecks { one_vote: OneVote::default(), justified_win }),
            of_logs: (scope >= Scope::Logs).then(|| LogChecks::with(EntryChecks::OfScript(sources))),
            rejections: None,
            ..Checks::new(servers, scope, None)
        }
    }

    /// The checks for servers with custom messages. They cover only what can be observed without decoding messages.
    pub(crate) fn opaque(servers: usize, scope: Scope) -> Checks {
        Checks {
            cluster: ClusterState::opaque(servers, scope),
            one_leader: OneLeader::default(),
            terms: MonotonicTerms::default(),
            stream: ApplyOrder::default(),
            repeated_votes: RepeatedVotes::default(),
            of_votes: None,
            of_logs: None,
            of_disks: None,
            of_snapshots: None,
            rejections: None,
            is_tolerant: false,
            warning: None,
        }
    }

    /// Sets whether a violated precaution is only a warning.
    pub(crate) fn tolerant(self, is_tolerant: bool) -> Checks {
        Checks { is_tolerant, ..self }
    }

    /// The last committed index, unless commits cannot be observed.
    pub(crate) fn last_committed(&self) -> Option<Index> {
        self.cluster.knows_commits().then(|| self.cluster.commits.last())
    }

    /// The last committed entry, if the leader of `term` committed it. An entry that counts as committed only because
    /// all servers have it is not attributed to any leader.
    pub(crate) fn last_committed_in(&self, term: Term) -> Option<Index> {
        let last = self.cluster.commits.last();
        self.cluster.commits.at(last).filter(|committed| committed.in_term == Some(term)).map(|_| last)
    }

    /// The last index that the snapshot on a server's disk covers.
    pub(crate) fn saved_snapshot(&self, server: ServerId) -> Index {
        self.cluster.disks[server].state.last_included.index
    }

    /// The voters of `leader`, the leader of `term`; `None` if the membership is fixed.
    pub(crate) fn voters_of(&self, leader: ServerId, term: Term) -> Option<Configuration> {
        self.cluster.configurations.as_ref()?.of_leader(term, self.cluster.disks[leader].last())
    }

    /// Adds a modelled peer's event to the state against which the real server is checked.
    pub(crate) fn assume(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        self.cluster.on_event(seen)
    }

    /// Like [`Checks::assume`], for a change to the peer's log. It counts even in stages without disks.
    pub(crate) fn assume_saved(
        &mut self,
        peer: ServerId,
        state: &SavedState,
        kept: usize,
    ) -> Result<(), Violation> {
        self.cluster.saved(peer, state, kept, None)
    }

    /// Stops checking whether a membership change is safe.
    pub(crate) fn allow_unsafe_changes(&mut self) {
        self.cluster
            .configurations
            .iter_mut()
            .for_each(|configurations| configurations.checks_changes = false);
    }

    /// Returns the harmless violation that [`Checks::on_event`] has set aside, if any.
    #[inline]
    pub(crate) fn take_warning(&mut self) -> Result<(), Violation> {
        self.warning.take().map_or(Ok(()), Err)
    }

    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        let committed = self.cluster.commits.last();
        // Each arm is compiled separately and keeps only the checks that handle its kind of event.
        match seen {
            RaftEvent::RequestLeft { .. } => self.dispatch(seen),
            RaftEvent::RequestDelivered { .. } => self.dispatch(seen),
            RaftEvent::ReplyLeft { .. } if self.repeated_votes.is_repeat(seen) => Ok(()),
            RaftEvent::ReplyLeft { .. } => self.dispatch(seen),
            RaftEvent::ReplyDelivered { .. } => self.dispatch(seen),
            RaftEvent::Saved { .. } => self.dispatch(seen),
            RaftEvent::Applied { .. } => self.dispatch(seen),
            _ => self.dispatch(seen),
        }?;
        match &mut self.of_logs {
            Some(LogChecks { entries: EntryChecks::OfCluster { completeness, .. }, .. })
                if self.cluster.commits.last() != committed && self.cluster.knows_commits() =>
            {
                completeness.after_commit(&self.cluster)
            }
            _ => Ok(()),
        }
    }

    #[inline(always)]
    fn dispatch(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        let cluster = &mut self.cluster;
        // The run continues after a harmless violation, so the remaining checks must still see the event.
        let mut defer = |violation: Violation| {
            if !violation.rule.is_tolerated(self.is_tolerant) {
                return Err(violation);
            }
            self.warning = Some(violation);
            Ok(())
        };
        self.one_leader
            .on_event(seen, self.of_votes.as_ref().and_then(|checks| checks.justified_win.as_ref()))?;
        self.terms.on_event(seen, cluster).or_else(&mut defer)?;
        self.stream.on_event(seen, cluster)?;
        read_index::on_event(seen, cluster)?;
        if let Some(ElectionChecks { one_vote, justified_win }) = &mut self.of_votes {
            one_vote.on_event(seen, cluster).or_else(&mut defer)?;
            if let Some(justified_win) = justified_win {
                justified_win.on_event(seen, cluster).or_else(&mut defer)?;
            }
        }
        if let Some(LogChecks { restriction, stale_appends, entries }) = &mut self.of_logs {
            if !cluster.has_hidden_commits {
                restriction.on_event(seen, cluster)?;
            }
            match entries {
                EntryChecks::OfCluster { completeness, matches } => {
                    if cluster.knows_commits() {
                        completeness.on_event(seen, cluster)?;
                    }
                    matches.on_event(seen, cluster)?;
                }
                EntryChecks::OfScript(sources) => sources.on_event(seen, cluster)?,
            }
            stale_appends.on_event(seen, cluster)?;
        }
        if let Some(rejections) = &mut self.rejections {
            rejections.on_event(seen)?;
        }
        if let Some(durability) = self.of_disks.as_mut().filter(|_| cluster.knows_logs())
            && let Err(violation) = durability.on_event(seen, cluster)
        {
            let lacks_entries = violation.rule == rule::STORED_IS_KEPT.precaution()
                || matches!(seen, RaftEvent::ReplyLeft { request, .. } if request.is_leaders());
            defer(violation)?;
            if lacks_entries {
                cluster.distrust_disks()?;
            }
        }
        if let Some(states) = &mut self.of_snapshots {
            states.on_event(seen, cluster).or_else(&mut defer)?;
        }
        cluster.on_event(seen).or_else(defer)
    }
}
