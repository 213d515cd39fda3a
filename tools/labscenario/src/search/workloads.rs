//! The scenarios to which a search adds faults.
//!
//! Their times measure leadership, not elapsed time, so commands reach the next leader however long its election takes.

use std::time::Duration;

use labgrading::scenario::{Feature, Settings, System};

use super::optional::OptionalWorkload;
use super::script::{DURATION, MS, Script, Stage, append, get, isolate_leader, put, submit};
use super::sharded::ShardWorkload;
use crate::nodes::Target;
use crate::scenario::{Action, Scenario, Step, Trigger};

/// The leadership between the last possible fault and the end of a run.
const AFTERMATH: Duration = Duration::from_millis(150);

/// About two entries, in bytes.
const SNAPSHOT_LIMIT: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Workload {
    Cluster(ClusterWorkload),
    Sharded(ShardWorkload),
}

impl Workload {
    pub(super) fn scenario(self, stage: Stage, servers: usize, seed: u64) -> Scenario {
        let mut settings = Settings { seed, duration: DURATION, ..Settings::of(Some(stage)) };
        if stage.has(Feature::Snapshots) && stage.system == System::Raft {
            settings.snapshots = 2;
        } else if stage.has(Feature::Snapshots) {
            settings.limit = Some(SNAPSHOT_LIMIT);
        }
        match self {
            Workload::Cluster(workload) => {
                settings.latency = 5 * MS;
                settings.servers = servers;
                if workload == ClusterWorkload::Optional(OptionalWorkload::Gets) {
                    // A snapshot would leave nothing to replay.
                    settings.limit = None;
                }
                if stage.has(Feature::Membership) {
                    // One more server is there to be added.
                    settings.servers = (servers + 1).min(7);
                    settings.voters = Some(settings.servers - 1);
                }
                Scenario { steps: workload.steps(&settings), settings }
            }
            Workload::Sharded(workload) => workload.scenario(settings),
        }
    }

    /// The leadership after which no fault begins.
    pub(super) fn faults_until(self, settings: &Settings) -> Duration {
        match self {
            Workload::Cluster(workload) => workload.faults_until(settings),
            Workload::Sharded(_) => Duration::MAX,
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
    /// What an optional stage of lab 2 or 3 adds.
    Optional(OptionalWorkload),
}

impl ClusterWorkload {
    fn steps(self, settings: &Settings) -> Vec<Step> {
        let stage = settings.rules();
        let mut steps = Vec::new();
        if self == ClusterWorkload::Failover && stage.system == System::Raft {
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
        for (time, actions) in self.script(settings) {
            steps.extend(actions.into_iter().map(|action| after(time * MS, action)));
        }
        if self == ClusterWorkload::PowerFailure {
            let restart =
                |server| after(self.faults_until(settings), Action::Restart(Target::Server(server)));
            steps.extend((0..settings.servers).map(restart));
        }
        steps.retain(|step| stage.has(Feature::Commands) || !matches!(step.action, Action::Submit(..)));
        steps.push(after(self.faults_until(settings) + AFTERMATH, Action::Finish));
        steps
    }

    fn faults_until(self, settings: &Settings) -> Duration {
        self.script(settings).last().map_or(0, |&(time, _)| time) * MS
    }

    fn script(self, settings: &Settings) -> Script {
        match (self, settings.rules().system) {
            (ClusterWorkload::Optional(workload), _) => workload.script(settings),
            (ClusterWorkload::Failover, System::Raft) => vec![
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
            // The last command follows all faults, and releases late messages.
            (_, System::Raft) => {
                vec![(50, submit("a")), (100, submit("b")), (150, submit("c")), (250, submit("d"))]
            }
            // In each failover, C1 moves to the new leader, while C0 still trusts the old one.
            (ClusterWorkload::Failover, _) => vec![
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
            _ => vec![
                (50, vec![put(0, 11), get(1)]),
                (100, vec![append(0, 12), append(1, 13), get(1)]),
                (150, vec![put(1, 14), get(0)]),
                (200, vec![append(0, 15), get(1)]),
            ],
        }
    }
}
