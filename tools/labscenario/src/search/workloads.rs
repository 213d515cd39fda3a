//! The scenarios to which a search adds faults.
//!
//! Their times measure leadership, not elapsed time, so commands reach the next leader however long its election takes.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use clap::ValueEnum;

use super::sharded::ShardWorkload;
use crate::nodes::Target;
use crate::scenario::{Action, Operation, Scenario, Step, Trigger};
use crate::sharding::ShardStage;

pub(super) const MS: Duration = Duration::from_millis(1);

/// The time after which a run stops waiting for leadership.
pub(super) const DURATION: Duration = Duration::from_secs(30);

/// The leadership between the last possible fault and the end of a run.
const AFTERMATH: Duration = Duration::from_millis(150);

/// About two entries, in bytes.
const SNAPSHOT_LIMIT: usize = 64;

/// The stage whose features a search uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Stage {
    #[value(name = "2a")]
    Elections,
    #[value(name = "2b")]
    Commands,
    #[value(name = "2c")]
    Crashes,
    #[value(name = "2d")]
    Snapshots,
    #[value(name = "3a")]
    Service,
    #[value(name = "3b")]
    ServiceSnapshots,
    #[value(name = "4b")]
    Migrations,
    #[value(name = "4c")]
    Controllers,
    #[value(name = "4d")]
    Transactions,
    #[value(name = "4e")]
    Recovery,
    #[value(name = "4f")]
    MovingTransactions,
}

impl Stage {
    pub(super) fn in_lab_4(self) -> Option<ShardStage> {
        ShardStage::named(&self.to_string())
    }
}

impl Display for Stage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(["2A", "2B", "2C", "2D", "3A", "3B", "4B", "4C", "4D", "4E", "4F"][*self as usize])
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Workload {
    Cluster(ClusterWorkload),
    Sharded(ShardStage, ShardWorkload),
}

impl Workload {
    pub(super) fn scenario(self, stage: Stage, servers: usize, seed: u64) -> Scenario {
        match self {
            Workload::Cluster(workload) => workload.scenario(stage, servers, seed),
            Workload::Sharded(stage, workload) => workload.scenario(stage, seed),
        }
    }

    /// The leadership after which no fault begins.
    pub(super) fn faults_until(self, stage: Stage) -> Duration {
        match self {
            Workload::Cluster(workload) => workload.faults_until(stage),
            Workload::Sharded(..) => Duration::MAX,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClusterWorkload {
    /// Only commands or operations.
    Steady,
    /// Also isolates a leader, which then has to catch up: by a snapshot, if the stage has them.
    Failover,
    /// Like `Steady`, but then all servers crash, and restart from their disks.
    PowerFailure,
}

/// Actions, by milliseconds of leadership. No fault comes after the last of them.
type Script = Vec<(u32, Vec<Action>)>;

impl ClusterWorkload {
    fn scenario(self, stage: Stage, servers: usize, seed: u64) -> Scenario {
        let mut steps = Vec::new();
        if self == ClusterWorkload::Failover && stage < Stage::Service {
            // Two candidates compete in the first term, and a voter can crash between their requests. If both
            // win, neither hears of the other.
            steps.push(Step::new(Duration::ZERO, Action::Cut(Target::Server(0), Target::Server(1))));
            steps.extend(
                [(0, 0), (3, 1)]
                    .map(|(at, server)| Step::new(at * MS, Action::Timeout(Target::Server(server)))),
            );
        }
        let after = |span, action| Step {
            trigger: Some(Trigger::Leadership(span)),
            ..Step::new(Duration::ZERO, action)
        };
        for (time, actions) in self.script(stage) {
            steps.extend(actions.into_iter().map(|action| after(time * MS, action)));
        }
        if self == ClusterWorkload::PowerFailure {
            let restart = |server| after(self.faults_until(stage), Action::Restart(Target::Server(server)));
            steps.extend((0..servers).map(restart));
        }
        steps.retain(|step| stage >= Stage::Commands || !matches!(step.action, Action::Submit(..)));
        steps.push(after(self.faults_until(stage) + AFTERMATH, Action::Finish));
        Scenario {
            seed,
            servers,
            clients: if stage >= Stage::Service { 2 } else { 0 },
            duration: DURATION,
            latency: 5 * MS,
            snapshots: if stage == Stage::Snapshots { 2 } else { 0 },
            limit: (stage == Stage::ServiceSnapshots).then_some(SNAPSHOT_LIMIT),
            sharding: None,
            steps,
        }
    }

    fn faults_until(self, stage: Stage) -> Duration {
        self.script(stage).last().map_or(0, |&(time, _)| time) * MS
    }

    fn script(self, stage: Stage) -> Script {
        if stage < Stage::Service { self.commands() } else { self.operations() }
    }

    fn commands(self) -> Script {
        let submit = |letters: &str| {
            Vec::from_iter(letters.chars().map(|letter| Action::Submit(Target::Leader, letter.into())))
        };
        match self {
            // The last command follows all faults, and releases late messages.
            ClusterWorkload::Steady | ClusterWorkload::PowerFailure => {
                vec![(50, submit("a")), (100, submit("b")), (150, submit("c")), (250, submit("d"))]
            }
            ClusterWorkload::Failover => vec![
                (50, vec![Action::HealLink(Target::Server(0), Target::Server(1))]),
                (50, submit("ab")),
                (100, isolate_leader()),
                // These conflict with the next leader's snapshot, and extend beyond it.
                (100, submit("cde")),
                (150, submit("fg")),
                (200, vec![Action::HealAll]),
                (350, submit("hi")),
                (400, submit("j")),
            ],
        }
    }

    fn operations(self) -> Script {
        let invoke = |client, operation| Action::Invoke(client, "k".into(), operation);
        // Reports can trace values of this form, which the tests use too, through logs and snapshots.
        let value = |client: usize, number: u32| format!("x {client} {number} y");
        let get = |client| invoke(client, Operation::Get);
        let put = |client, number| invoke(client, Operation::Put(value(client, number)));
        let append = |client, number| invoke(client, Operation::Append(value(client, number)));
        match self {
            ClusterWorkload::Steady | ClusterWorkload::PowerFailure => vec![
                (50, vec![put(0, 11), get(1)]),
                (100, vec![append(0, 12), append(1, 13), get(1)]),
                (150, vec![put(1, 14), get(0)]),
                (200, vec![append(0, 15), get(1)]),
            ],
            // In each failover, C1 moves to the new leader, while C0 still trusts the old one.
            ClusterWorkload::Failover => vec![
                (50, vec![put(0, 11), append(1, 12)]),
                (150, isolate_leader()),
                (150, vec![append(1, 13), append(1, 14), append(1, 15)]),
                (550, vec![get(0)]),
                (600, vec![Action::HealAll]),
                // The server that has just caught up may now become the leader.
                (800, isolate_leader()),
                (800, vec![get(1), append(1, 16), append(1, 17)]),
                (1_200, vec![append(0, 18)]),
                (1_250, vec![Action::HealAll]),
                (1_400, vec![get(1)]),
            ],
        }
    }
}

/// Heals first, because a second isolated server might leave no majority.
fn isolate_leader() -> Vec<Action> {
    vec![Action::HealAll, Action::Isolate(Target::Leader)]
}
