//! The scenarios that a search covers: the faults that can be added to a workload, and the order of the passes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use labgrading::scenario::{Feature, System};
use raft_types::ServerId;

use super::optional::OptionalWorkload;
use super::script::{MS, Stage};
use super::sharded::{ShardFault, ShardWorkload};
use super::workloads::{ClusterWorkload, Workload};
use crate::events::Site;
use crate::nodes::Target;
use crate::parse::STALL;
use crate::scenario::{Action, MessageId, Point, Scenario, Step, Trigger, Unlock};
use crate::support::Support;

/// The leadership for which a server is isolated, or a client's message delayed. It is long enough to miss two
/// commands, and thus a snapshot.
const OUTAGE: Duration = Duration::from_millis(100);

/// A message of the lock is late by most of a lease, or by more than one.
const LEASE_DELAYS: [Duration; 2] = [Duration::from_millis(1_500), Duration::from_millis(2_600)];

/// A stall can outlast this many of its server's saves. The service's runs are longer, so it gets fewer.
const SAVES_PER_STALL: usize = 4;
const SAVES_PER_SERVICE_STALL: usize = 2;

/// A set of faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Any fault of the network, or a crash.
    External,
    /// A fault of a client's message, or of the server that has just replied.
    Client,
    /// A lock's swap or its reply is lost or late, or the client that sends it pauses or crashes.
    Lease,
    /// A thread stalls after an unlock.
    Stall,
    /// Any fault at a message of a migration or a commit.
    Protocol,
    /// Such a reply is lost, or its caller crashes.
    Interruption,
}

/// All runs of a workload with one fault of each of these kinds.
pub(super) type Pass = (Workload, &'static [Kind]);

/// The passes of a search, in order: every single fault precedes any pair.
pub(super) fn passes(stage: Stage, servers: usize) -> Vec<Pass> {
    use ClusterWorkload::{Failover, PowerFailure, Steady};
    use Kind::{Client, External, Stall};
    const RAFT: &[(ClusterWorkload, &[Kind])] = &[
        (Steady, &[]),
        (Steady, &[External]),
        (Steady, &[Stall]),
        (Failover, &[]),
        (Failover, &[External]),
        (Failover, &[Stall]),
        (Steady, &[External, External]),
    ];
    const SERVICE: &[(ClusterWorkload, &[Kind])] = &[
        (Steady, &[]),
        (Steady, &[External]),
        (Steady, &[Stall]),
        (PowerFailure, &[]),
        (PowerFailure, &[External]),
        (PowerFailure, &[Stall]),
        (Failover, &[]),
        (Failover, &[External]),
        (Failover, &[Stall]),
        (Steady, &[Client, Client]),
    ];
    if stage.system == System::Sharded {
        return sharded_passes(stage);
    }
    if let Some(workload) = OptionalWorkload::of(stage) {
        // The faults of the store below a lock are those of 3D, and its runs are long.
        let kinds: &[&[Kind]] = match workload {
            OptionalWorkload::Lock => &[&[], &[Kind::Lease]],
            _ => &[&[], &[External], &[Stall]],
        };
        return kinds
            .iter()
            .map(|&kinds| (Workload::Cluster(ClusterWorkload::Optional(workload)), kinds))
            .collect();
    }
    let all = if stage.system == System::Raft { RAFT } else { SERVICE };
    // A failover needs a majority without the leader.
    let possible = all.iter().filter(|&&(workload, _)| workload != Failover || servers >= 3);
    possible.map(|&(workload, kinds)| (Workload::Cluster(workload), kinds)).collect()
}

fn sharded_passes(stage: Stage) -> Vec<Pass> {
    let workloads = match (stage.has(Feature::Migrations), stage.has(Feature::Transactions)) {
        (true, true) => [ShardWorkload::MovingParticipant, ShardWorkload::OtherParticipant],
        (true, false) => [ShardWorkload::Migration, ShardWorkload::Return],
        (false, _) => [ShardWorkload::Conflict, ShardWorkload::Reader],
    };
    let mut passes: Vec<Pass> = Vec::new();
    for workload in workloads {
        passes.push((Workload::Sharded(workload), &[]));
        passes.push((Workload::Sharded(workload), &[Kind::Protocol]));
    }
    passes.push((Workload::Sharded(workloads[0]), &[Kind::Interruption, Kind::Interruption]));
    passes
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    Lose(MessageId),
    /// A message between servers arrives once its receiver has changed state.
    Delay(MessageId),
    /// A client's message arrives after this much leadership.
    DelayBy(MessageId, Duration),
    /// A client of the lock pauses for that long, or else crashes and restarts.
    Interrupt(Target, Option<Duration>),
    Duplicate(MessageId),
    Isolate(ServerId),
    Restart(ServerId, Option<Point>),
    /// Like `Duplicate`, but the copy arrives only when the run finishes.
    Replay(MessageId),
    Stall(ServerId, Unlock, Duration),
    Sharded(ShardFault),
}

/// A scenario whose steps are grouped by fault. It prints as a scenario file.
#[derive(Clone)]
pub(super) struct Candidate {
    pub(super) baseline: Scenario,
    pub(super) faults: Vec<Vec<Step>>,
    /// Faults are added in ascending order, so that each set of them is run once.
    last: Option<(Duration, Fault)>,
}

impl Candidate {
    pub(super) fn fault_free(baseline: Scenario) -> Candidate {
        Candidate { baseline, faults: Vec::new(), last: None }
    }

    /// All steps, in file order.
    pub(super) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.baseline.steps.iter().chain(self.faults.iter().flatten())
    }

    /// This candidate without each of its faults, and then optionally without each of its commands, last first.
    pub(super) fn reductions(&self, drops_commands: bool) -> Vec<Candidate> {
        let changed = |change: &dyn Fn(&mut Candidate)| {
            let mut smaller = self.clone();
            change(&mut smaller);
            smaller
        };
        let steps = &self.baseline.steps;
        let commands = (0..steps.len())
            .rev()
            .filter(|&step| drops_commands && matches!(steps[step].action, Action::Submit(..)));
        (0..self.faults.len())
            .map(|fault| changed(&|smaller| _ = smaller.faults.remove(fault)))
            .chain(commands.map(|step| changed(&|smaller| _ = smaller.baseline.steps.remove(step))))
            .collect()
    }

    /// The faults that can be added, with their times, given the sites of this candidate's run.
    pub(super) fn further_faults(
        &self,
        sites: &[(Duration, Site)],
        stage: Stage,
        workload: Workload,
        kind: Kind,
    ) -> BTreeSet<(Duration, Fault)> {
        if kind == Kind::Stall {
            return stalls(
                sites,
                if stage.system == System::Raft { SAVES_PER_STALL } else { SAVES_PER_SERVICE_STALL },
            );
        }
        let mut faults = BTreeSet::new();
        for &(at, ref site) in sites {
            match *site {
                Site::Protocol(ref site) => {
                    let Workload::Sharded(workload) = workload else { continue };
                    let all = workload.faults_at(stage, site).into_iter();
                    let chosen = all.filter(|fault| kind == Kind::Protocol || fault.is_interruption());
                    faults.extend(chosen.map(|fault| (at, Fault::Sharded(fault))));
                }
                Site::Sent(ref message) if kind == Kind::Lease => {
                    faults.extend(lease_faults(message).into_iter().map(|fault| (after(at), fault)));
                }
                Site::Sent(ref message) if message.is_clients() || kind == Kind::External => {
                    faults.extend(self.faults_after(message).into_iter().map(|fault| (after(at), fault)));
                    // A server that fails to save has no other site.
                    if let (Target::Server(from), Target::Server(_)) = (message.from, message.to)
                        && stage.has(Feature::Restarts)
                        && workload == Workload::Cluster(ClusterWorkload::Failover)
                    {
                        faults.insert((after(at), Fault::Restart(from, None)));
                    }
                }
                Site::Saved(server) if stage.has(Feature::Restarts) && kind == Kind::External => faults
                    .extend([
                        (before(at), Fault::Restart(server, Some(Point::BeforeSave))),
                        (before(at), Fault::Restart(server, Some(Point::AfterSave))),
                        (after(at), Fault::Restart(server, None)),
                    ]),
                _ => {}
            }
        }
        faults.retain(|fault| Some(fault) > self.last.as_ref());
        faults
    }

    /// The faults that can strike while a message is in flight.
    fn faults_after(&self, message: &MessageId) -> Vec<Fault> {
        let mut faults = match (message.from, message.to) {
            (Target::Server(from), Target::Server(to)) if message.is_reply => {
                vec![Fault::Isolate(from), Fault::Isolate(to)]
            }
            (Target::Server(from), Target::Server(_)) => vec![Fault::Isolate(from)],
            (Target::Server(from), _) => vec![Fault::Isolate(from), Fault::Restart(from, None)],
            _ => Vec::new(),
        };
        if !self.intercepts(message) {
            faults.push(Fault::Lose(message.clone()));
            faults.push(match message.is_clients() {
                true => Fault::DelayBy(message.clone(), OUTAGE),
                false => Fault::Delay(message.clone()),
            });
            // A caller never sees a second reply.
            if !message.is_reply {
                faults.push(Fault::Duplicate(message.clone()));
                faults.extend(message.is_clients().then(|| Fault::Replay(message.clone())));
            }
        }
        faults
    }

    fn intercepts(&self, message: &MessageId) -> bool {
        self.steps()
            .any(|step| matches!(&step.action, Action::Drop(other) | Action::Hold(other) if other == message))
    }

    pub(super) fn with(&self, at: Duration, fault: Fault, support: Support) -> Candidate {
        let now = |action| Step::new(at, action);
        let later = |span, action| Step { trigger: Some(Trigger::Leadership(span)), ..now(action) };
        // A late message matters once its receiver has changed state. Before 2C, only its messages hint at that.
        let change = if support.restart { Point::AfterSave } else { Point::AfterSend };
        let deliver_late = |message: MessageId| Step {
            trigger: Some(Trigger::Server(message.to, change)),
            ..Step::new(at + self.baseline.settings.latency, Action::Deliver(message))
        };
        let steps = match fault.clone() {
            Fault::Sharded(fault) => fault.steps(),
            Fault::Lose(message) => vec![now(Action::Drop(message))],
            Fault::DelayBy(message, span) => {
                vec![now(Action::Hold(message.clone())), later(span, Action::Deliver(message))]
            }
            Fault::Interrupt(client, Some(span)) => {
                vec![now(Action::Pause(client)), later(span, Action::Resume(client))]
            }
            Fault::Interrupt(client, None) => vec![now(Action::Restart(client))],
            Fault::Replay(message) => vec![now(Action::Duplicate(message))],
            Fault::Stall(server, unlock, span) => {
                vec![now(Action::Stall(Target::Server(server), unlock, span))]
            }
            Fault::Delay(message) => vec![now(Action::Hold(message.clone())), deliver_late(message)],
            Fault::Duplicate(message) => vec![now(Action::Duplicate(message.clone())), deliver_late(message)],
            Fault::Isolate(server) => {
                // Two isolated servers might leave no majority, and then neither isolation would end.
                let is_second = self.steps().any(|step| matches!(step.action, Action::Isolate(_)));
                let mut steps = Vec::from_iter(is_second.then(|| now(Action::HealAll)));
                steps.push(now(Action::Isolate(Target::Server(server))));
                steps.push(later(OUTAGE, Action::HealAll));
                steps
            }
            Fault::Restart(server, point) => {
                let server = Target::Server(server);
                vec![Step {
                    trigger: point.map(|point| Trigger::Server(server, point)),
                    ..now(Action::Restart(server))
                }]
            }
        };
        let mut next = Candidate { last: Some((at, fault)), ..self.clone() };
        next.faults.push(steps);
        next
    }
}

/// A lock changes the store only by writes, so its gets have no faults.
fn lease_faults(message: &MessageId) -> Vec<Fault> {
    if !message.is_clients() || message.kind == "Get" {
        return Vec::new();
    }
    let mut faults = vec![Fault::Lose(message.clone())];
    faults.extend(LEASE_DELAYS.map(|span| Fault::DelayBy(message.clone(), span)));
    if !message.is_reply {
        faults.push(Fault::Interrupt(message.from, Some(LEASE_DELAYS[1])));
        faults.push(Fault::Interrupt(message.from, None));
    }
    faults
}

/// The stalls that last until the server has handled its next message, or has made one of its next `saves`.
fn stalls(sites: &[(Duration, Site)], saves: usize) -> BTreeSet<(Duration, Fault)> {
    // A thread that polls has many unlocks between two events of its server. Only the last is kept.
    let mut events = BTreeMap::new();
    let mut starts = BTreeMap::new();
    for (index, (at, site)) in sites.iter().enumerate() {
        let (server, file, line, function) = match *site {
            Site::Unlocked(server, ref file, line) => (server, file, line, None),
            Site::UnlockedIn(server, ref file, line, ref function) => (server, file, line, Some(function)),
            Site::Sent(MessageId { from: Target::Server(server), .. })
            | Site::Received(server)
            | Site::Saved(server) => {
                events.insert(server, index);
                continue;
            }
            Site::Sent(_) | Site::Protocol(_) => continue,
        };
        let since_armed = sites[..=index].iter().rev().take_while(|(time, _)| *time >= before(*at));
        let ordinal = since_armed.clone().filter(|(_, other)| other == site).count();
        let in_function = since_armed.filter(|(_, other)| {
            matches!(other, Site::UnlockedIn(own, path, _, name) if (*own, path, Some(name)) == (server, file, function))
        });
        let unlock = match function {
            Some(_) => Unlock {
                file: file.clone(),
                line: 0,
                function: function.cloned(),
                ordinal: in_function.count(),
            },
            None => Unlock { file: file.clone(), line, function: None, ordinal },
        };
        let reachable =
            sites[index..].iter().take_while(|(time, _)| after(*time) - nearest(*at) <= *STALL.end());
        let ends = |event: Site, count| {
            let (mut last, later) = (None, reachable.clone().filter(move |(_, other)| *other == event));
            later.map(|(time, _)| after(*time)).filter(move |&end| last.replace(end) != Some(end)).take(count)
        };
        for end in ends(Site::Received(server), 1).chain(ends(Site::Saved(server), saves)) {
            starts.insert(
                (server, (file, line, ordinal), end, events.get(&server).copied()),
                (*at, unlock.clone()),
            );
        }
    }
    let stall =
        |((server, _, end, _), (at, unlock))| (before(at), Fault::Stall(server, unlock, end - nearest(at)));
    starts.into_iter().map(stall).collect()
}

/// Whole milliseconds are easier to read, and still fit after a fix has shifted the events slightly.
pub(super) fn nearest(at: Duration) -> Duration {
    (at + MS / 2).as_millis() as u32 * MS
}

fn before(at: Duration) -> Duration {
    nearest(at).saturating_sub(MS)
}

pub(super) fn after(at: Duration) -> Duration {
    nearest(at) + MS
}

impl Display for Candidate {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.baseline.fmt(f)?;
        for (number, steps) in (1..).zip(&self.faults) {
            writeln!(f, "\n# Fault {number}")?;
            steps.iter().try_for_each(|step| writeln!(f, "{step}"))?;
        }
        Ok(())
    }
}
// release: omit begin

#[cfg(test)]
mod tests {
    use labgrading::scenario::{Feature, STAGES};

    use super::passes;
    use crate::scenario::{Action, Scenario};
    use crate::search::report::FAULTS;

    #[test]
    fn the_readme_gives_the_largest_number_of_faults() {
        let all = STAGES.iter().flat_map(|stage| passes(stage, 3));
        let most = all.map(|(_, kinds)| kinds.len()).max().expect("there are passes");
        let phrase = format!("a failing run with at most {}", FAULTS[most]);
        assert!(include_str!("../../../../README.md").contains(&phrase), "README.md should say: {phrase}");
    }

    #[test]
    fn every_workload_suits_its_stage_and_is_safe_for_leases_and_plain_raft() {
        for stage in STAGES {
            let leases = [Feature::ReadIndex, Feature::Gets, Feature::Locking];
            let may_have_leases = leases.iter().any(|&feature| stage.has(feature));
            for servers in 1..=7 {
                for (workload, _) in passes(stage, servers) {
                    let scenario: Scenario =
                        workload.scenario(stage, servers, 1).to_string().parse().unwrap();
                    for step in scenario.steps {
                        assert_ne!(step.action, Action::FinishWithCuts);
                        assert!(!(may_have_leases && step.action.moves_a_clock()), "{stage}: {step}");
                    }
                }
            }
        }
    }
}
// release: omit end
