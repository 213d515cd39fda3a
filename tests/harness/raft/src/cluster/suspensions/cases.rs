//! The cases: what is suspended, and what changes meanwhile. A case is displayed as in the coverage table.

use std::fmt::{self, Display, Formatter};

use labrpc::{Leg, Request};
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs};

pub(super) const VOTE: &str = RequestVoteArgs::KIND;
pub(super) const APPEND: &str = AppendEntriesArgs::KIND;
pub(super) const SNAPSHOT: &str = InstallSnapshotArgs::KIND;

/// The number of threads that are suspended across each change. Few designs unlock at more places.
const PLACES: usize = 16;

/// How often a case is set up, if the elections do not go as planned.
const ATTEMPTS: usize = 3;

/// What a cluster supports.
pub(super) struct Features {
    pub(super) servers: usize,
    pub(super) has_snapshots: bool,
    /// The kinds of the clients' requests.
    pub(super) kinds: &'static [&'static str],
    pub(super) reconfiguration: Option<&'static str>,
}

/// What is suspended. Handlers and reads are pending in every case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Suspended {
    Nothing,
    Message(&'static str, Leg),
    /// A thread that has released a lock, at the place with this number.
    Thread(usize),
    Reconfiguration(&'static str),
}

/// What is completed meanwhile.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Deposition,
    /// The leader is deposed and then re-elected, without a restart.
    ReElection {
        interim: Interim,
        /// Whether the old leader learns that its successor's last entries are committed.
        learns: bool,
    },
    Snapshot,
    Reconfiguration(&'static str),
    Outage,
}

/// What happens under the successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interim {
    Nothing,
    ReplacedEntries,
    /// Like `ReplacedEntries`, but a follower keeps the old entries until after the re-election.
    StaleFollower,
    ManyCommits,
    Compaction,
}

#[derive(Clone, Copy)]
pub(super) struct Case {
    pub(super) suspended: Suspended,
    pub(super) change: Change,
}

impl Case {
    /// A leader's replication, with everything that can happen between its two terms.
    pub(super) fn re_elections(features: &Features) -> Vec<Case> {
        let (mut kinds, mut interims) = (vec![APPEND], vec![Interim::ReplacedEntries, Interim::ManyCommits]);
        if features.has_snapshots {
            kinds.push(SNAPSHOT);
            interims.push(Interim::Compaction);
        }
        let suspended = Vec::from_iter([Suspended::Nothing].into_iter().chain(messages(&kinds)));
        let interims = interims.into_iter().flat_map(|interim| [(interim, false), (interim, true)]);
        let changes = interims.chain([(Interim::Nothing, true)]);
        let changes = changes.map(|(interim, learns)| Change::ReElection { interim, learns });
        changes
            .flat_map(|change| suspended.iter().map(move |&suspended| Case { suspended, change }))
            .collect()
    }

    /// Everything that can be suspended, with each change.
    pub(super) fn pairs(features: &Features) -> Vec<Case> {
        let &Features { servers, has_snapshots, kinds, reconfiguration } = features;
        let rafts = &[VOTE, APPEND, SNAPSHOT][..2 + usize::from(has_snapshots)];
        let suspended = messages(if kinds.is_empty() { rafts } else { kinds });
        let re_election = Change::ReElection { interim: Interim::ReplacedEntries, learns: true };
        let mut changes = vec![Change::Deposition, re_election, Change::Outage];
        changes.extend(has_snapshots.then_some(Change::Snapshot));
        changes.extend(reconfiguration.map(Change::Reconfiguration));
        let mut cases = Vec::new();
        for suspended in suspended.chain((0..PLACES).map(Suspended::Thread)) {
            cases.extend(changes.iter().map(|&change| Case { suspended, change }));
        }
        if let Some(suspended) = reconfiguration.map(Suspended::Reconfiguration) {
            cases.extend([Change::Deposition, re_election].map(|change| Case { suspended, change }));
        }
        // With three servers, an entry that a follower has acknowledged is committed.
        if servers > 3 {
            let change = Change::ReElection { interim: Interim::StaleFollower, learns: true };
            cases.push(Case { suspended: Suspended::Nothing, change });
        }
        cases
    }

    /// Some places are never reached again, and some threads are needed for the change, so a thread gets one attempt.
    pub(super) fn attempts(self) -> usize {
        if matches!(self.suspended, Suspended::Thread(_)) { 1 } else { ATTEMPTS }
    }
}

fn messages(kinds: &[&'static str]) -> impl Iterator<Item = Suspended> {
    kinds.iter().flat_map(|&kind| [Leg::Request, Leg::Reply].map(|leg| Suspended::Message(kind, leg)))
}

impl Display for Case {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.suspended {
            Suspended::Nothing => f.write_str("handlers"),
            Suspended::Message(kind, Leg::Request) => write!(f, "{kind} request"),
            Suspended::Message(kind, Leg::Reply) => write!(f, "{kind} reply"),
            Suspended::Thread(_) => f.write_str("a thread"),
            Suspended::Reconfiguration(name) => f.write_str(name),
        }?;
        f.write_str(" suspended across ")?;
        match self.change {
            Change::Deposition => f.write_str("a deposition"),
            Change::ReElection { interim, learns } => {
                write!(
                    f,
                    "a re-election, {interim:?} in between{}",
                    if learns { "" } else { ", commits unknown" }
                )
            }
            Change::Snapshot => f.write_str("a snapshot"),
            Change::Reconfiguration(name) => f.write_str(name),
            Change::Outage => f.write_str("an outage"),
        }
    }
}
