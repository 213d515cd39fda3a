//! Scripted fault scenarios: rare sequences of events that a cluster must survive.
//!
//! Random faults rarely have the exact timing needed to expose a subtle bug. A scenario sets up that timing step by
//! step, waiting for each step to take effect. To add one, build it from the `nemesis.rs` operations and list it in
//! [`SCENARIOS`], [`INCIDENTS`] or [`CHANGES`].

use std::fmt::{self, Display};
use std::time::Duration;

use super::nemesis::{Exit, Nemesis, NodeStatuses};
use super::{large_values, membership, operator_errors};

/// A scenario.
pub(super) struct Scenario {
    /// The name accepted by `--scenario`.
    pub(super) name: &'static str,
    /// A one-line description.
    pub(super) title: &'static str,
    /// The smallest cluster that can run it.
    pub(super) servers_min: usize,
    /// The faults that it uses, given the cluster size.
    pub(super) faults: fn(usize) -> Faults,
    pub(super) play: fn(&mut Nemesis<'_>) -> Result<(), Exit>,
}

/// The number of faults of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Faults {
    pub(super) kills: usize,
    pub(super) pauses: usize,
    pub(super) cuts: usize,
}

/// The scenarios that are made of kills, pauses and partitions.
pub(super) const SCENARIOS: &[Scenario] = &[
    Scenario {
        name: "figure-8",
        title: "an entry stored on a majority is overwritten",
        servers_min: 3,
        faults: |_| Faults { kills: 3, pauses: 0, cuts: 2 },
        play: figure_8,
    },
    Scenario {
        name: "second-candidate",
        title: "voters restart, then get another vote request",
        servers_min: 3,
        faults: |servers| Faults { kills: servers, pauses: 0, cuts: 1 },
        play: second_candidate,
    },
    Scenario {
        name: "lonely-leader",
        title: "clients use an isolated, deposed leader",
        servers_min: 3,
        faults: |_| Faults { kills: 0, pauses: 0, cuts: 1 },
        play: lonely_leader,
    },
    Scenario {
        name: "sleeping-leader",
        title: "a paused leader resumes with requests pending",
        servers_min: 3,
        faults: |_| Faults { kills: 0, pauses: 1, cuts: 0 },
        play: sleeping_leader,
    },
    Scenario {
        name: "last-writes",
        title: "all servers with the latest writes crash",
        servers_min: 3,
        faults: |servers| Faults { kills: servers / 2 + 1, pauses: 0, cuts: 1 },
        play: last_writes,
    },
    Scenario {
        name: "late-return",
        title: "a server rejoins and needs a snapshot",
        servers_min: 3,
        faults: |servers| Faults { kills: servers - 1, pauses: 0, cuts: 1 },
        play: late_return,
    },
    Scenario {
        name: "torn-snapshot",
        title: "leaders crash while taking snapshots",
        servers_min: 1,
        faults: |_| Faults { kills: 3, pauses: 0, cuts: 0 },
        play: torn_snapshot,
    },
];

/// The scenarios with operator errors and large values. `--incidents` counts them, so they use up no other faults.
pub(super) const INCIDENTS: &[Scenario] = &[
    Scenario {
        name: "deleted-files",
        title: "a server's files are deleted",
        servers_min: 3,
        faults: |_| Faults::default(),
        play: operator_errors::deleted_files,
    },
    Scenario {
        name: "older-copy",
        title: "an older copy of a server's folder is restored",
        servers_min: 3,
        faults: |_| Faults::default(),
        play: operator_errors::older_copy,
    },
    Scenario {
        name: "large-writes",
        title: "a leader is paused amid 64 kB writes",
        servers_min: 3,
        faults: |_| Faults::default(),
        play: large_values::large_writes,
    },
    Scenario {
        name: "large-pipeline",
        title: "a client sends 13 MB before it reads",
        servers_min: 1,
        faults: |_| Faults::default(),
        play: large_values::large_pipeline,
    },
];

/// The scenarios that change the membership amid a kill, a pause and a partition. `--changes` counts them.
pub(super) const CHANGES: &[Scenario] = &[
    Scenario {
        name: "add-server",
        title: "a server joins amid faults",
        servers_min: 1,
        faults: |_| Faults::default(),
        play: membership::add_server,
    },
    Scenario {
        name: "lost-disk",
        title: "a server with a wiped disk is replaced",
        servers_min: 3,
        faults: |_| Faults::default(),
        play: membership::lost_disk,
    },
    Scenario {
        name: "replace-leader",
        title: "the leader is replaced amid faults",
        servers_min: 1,
        faults: |_| Faults::default(),
        play: membership::replace_leader,
    },
    Scenario {
        name: "remove-server",
        title: "a server leaves amid faults",
        servers_min: 1,
        faults: |_| Faults::default(),
        play: membership::remove_server,
    },
];

/// Measures what membership changes cost the clients when there are no faults. It runs only by name.
pub(super) const GROW_AND_REPLACE: Scenario = Scenario {
    name: "grow-and-replace",
    title: "two servers join and leave; all are replaced",
    servers_min: 1,
    faults: |_| Faults::default(),
    play: membership::grow_and_replace,
};

impl Scenario {
    /// Returns all scenarios.
    pub(super) fn all() -> impl Iterator<Item = &'static Scenario> {
        SCENARIOS.iter().chain(INCIDENTS).chain(CHANGES).chain([&GROW_AND_REPLACE])
    }

    /// True if a cluster of `servers` servers can run this scenario, and `only` does not name another one.
    pub(super) fn is_possible(&self, servers: usize, only: Option<&str>) -> bool {
        self.servers_min <= servers && only.is_none_or(|only| self.name == only)
    }
}

impl Faults {
    /// Subtracts `others`; `None` if any count would become negative.
    pub(super) fn without(self, others: Faults) -> Option<Faults> {
        Some(Faults {
            kills: self.kills.checked_sub(others.kills)?,
            pauses: self.pauses.checked_sub(others.pauses)?,
            cuts: self.cuts.checked_sub(others.cuts)?,
        })
    }
}

impl Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "scenario {}: {}", self.name, self.title)
    }
}

/// How long to wait for behaviour that only a buggy server exhibits.
const TEMPTATION: Duration = Duration::from_millis(300);

/// Sizes of bursts of concurrent clients.
const FEW: usize = 4;
const MANY: usize = 12;

/// The number of operations to wait for when a scenario lets the clients work.
const SOME: usize = 40;

/// Two successive leaders each append an entry that no other server has. The first restarts and replicates its entry
/// to a majority. That does not commit the entry (5.4.2): the second leader also restarts, and overwrites it.
fn figure_8(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let quiet = nemesis.quiet()?;
    let mut clients = nemesis.clients();
    let first = nemesis.leader()?;
    nemesis.isolate(first.server)?;
    nemesis.leave_entry(&mut clients[first.server], first.server)?;
    nemesis.kill(first.server)?;
    nemesis.heal()?;

    let second = nemesis.leader_after(first.term)?;
    nemesis.isolate(second.server)?;
    nemesis.leave_entry(&mut clients[second.server], second.server)?;
    nemesis.kill(second.server)?;
    nemesis.heal()?;

    nemesis.start(first.server)?;
    let third = nemesis.leader_after(second.term)?;
    if third.server != first.server {
        return Err(Exit::Unmet("the first leader was not elected again"));
    }
    nemesis.until(have_same_log)?;
    nemesis.within(TEMPTATION, have_committed_all)?;
    nemesis.kill(first.server)?;

    nemesis.start(second.server)?;
    nemesis.leader_after(third.term)?;
    nemesis.until(have_same_log)?;
    nemesis.start(first.server)?;
    nemesis.until(have_same_log)?;
    nemesis.compare(&quiet)
}

/// A server misses an election. It then starts one in the same term, and requests votes from servers that have
/// crashed since they voted.
fn second_candidate(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let quiet = nemesis.quiet()?;
    let old = nemesis.leader()?;
    let late = nemesis.others(&[old.server])[0];
    nemesis.kill(late)?;
    nemesis.restart(old.server)?;
    let elected = nemesis.leader_after(old.term)?;
    // If the two could communicate, there would be no second election in this term.
    nemesis.cut(elected.server, late)?;
    for voter in nemesis.others(&[elected.server, late]) {
        nemesis.restart(voter)?;
    }
    nemesis.start(late)?;
    nemesis.until(|statuses| statuses[late].is_some_and(|status| status.leads))?;
    drop(quiet);
    // Raft does not guarantee progress here: the two servers may keep deposing each other.
    nemesis.work(SOME).or_else(Exit::or_go_on)?;
    nemesis.heal()?;
    let quiet = nemesis.quiet()?;
    nemesis.compare(&quiet)
}

/// A leader is isolated and deposed without knowing it. Clients send it reads for keys that have since been
/// overwritten. It then learns of the new leader, whose entries replace the ones it had accepted.
fn lonely_leader(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let old = nemesis.leader()?;
    let mut readers = nemesis.burst(FEW, old.server);
    nemesis.isolate(old.server)?;
    nemesis.leader_after(old.term)?;
    nemesis.work(SOME)?;
    readers.read();
    nemesis.heal()?;
    readers.hear();
    nemesis.work(SOME)
}

/// A leader is paused and deposed. When it resumes, client requests and stale replies from its followers are both
/// waiting.
fn sleeping_leader(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let old = nemesis.leader()?;
    // More requests would take longer to reach the service.
    let mut readers = nemesis.burst(FEW, old.server);
    nemesis.pause(old.server)?;
    nemesis.leader_after(old.term)?;
    nemesis.work(SOME)?;
    readers.read();
    nemesis.resume(old.server)?;
    readers.hear();
    Ok(())
}

/// Some followers miss the latest writes. While those writes are being acknowledged, the servers that stored them
/// crash one by one, the leader last, and all but the leader restart. They must have persisted every write that they
/// helped to commit.
fn last_writes(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let leader = nemesis.leader()?;
    let mut writers = nemesis.burst(MANY, leader.server);
    let followers = nemesis.others(&[leader.server]);
    let (behind, witnesses) = followers.split_at(followers.len() / 2);
    behind.iter().try_for_each(|&server| nemesis.isolate(server))?;
    nemesis.amid_writes(&mut writers, |nemesis| {
        witnesses.iter().try_for_each(|&server| nemesis.kill(server))?;
        nemesis.kill(leader.server)
    })?;
    nemesis.heal()?;
    witnesses.iter().try_for_each(|&server| nemesis.start(server))?;
    nemesis.leader_after(leader.term)?;
    nemesis.work(SOME)
}

/// A server is isolated while its clients write, so some of them miss their replies. The other servers take snapshots
/// and restart. When the isolated server rejoins, it needs a snapshot, and its clients retry.
fn late_return(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let leader = nemesis.leader()?;
    let late = nemesis.others(&[leader.server])[0];
    let mut writers = nemesis.burst(MANY, late);
    nemesis.amid_writes(&mut writers, |nemesis| {
        nemesis.isolate(late)?;
        nemesis.take_snapshots(leader.server)?;
        nemesis.work(SOME)?;
        for other in nemesis.others(&[late]) {
            nemesis.restart(other)?;
        }
        nemesis.heal()
    })?;
    nemesis.work(SOME)?;
    let quiet = nemesis.quiet()?;
    nemesis.compare(&quiet)
}

/// A leader crashes while taking a series of snapshots. This is repeated three times.
fn torn_snapshot(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    for _ in 0..3 {
        let leader = nemesis.leader()?;
        nemesis.take_snapshots(leader.server)?;
        nemesis.restart(leader.server)?;
    }
    nemesis.work(SOME)
}

/// True if all running servers have logs of the same length.
fn have_same_log(statuses: &NodeStatuses) -> bool {
    let mut last = statuses.iter().flatten().map(|status| status.last);
    let first = last.next();
    last.all(|last| Some(last) == first)
}

/// True if every running server has applied its entire log.
fn have_committed_all(statuses: &NodeStatuses) -> bool {
    statuses.iter().flatten().all(|status| status.applied == status.last)
}
