//! The workloads of the optional stages of labs 2 and 3. None stops or advances a clock, since a design may use leases.

use labgrading::scenario::{Feature, Settings};

use super::script::{Script, Stage, append, get, invoke, isolate_leader, put, submit, value};
use crate::nodes::Target;
use crate::scenario::{Action, LockUse, Membership, Operation};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OptionalWorkload {
    /// Every server is asked for a read index, before, during and after a failover.
    Reads,
    /// A server is added. Then an isolated leader and its successor each remove one.
    Changes,
    /// Gets at an isolated leader, and while the servers replay their logs.
    Gets,
    /// Swaps that compete, fail, or involve the empty value.
    Swaps,
    /// Two clients compete for the lock, and the holder is paused past its lease.
    Lock,
}

impl OptionalWorkload {
    /// The workload for what a stage adds, if it is an optional one.
    pub(super) fn of(stage: Stage) -> Option<OptionalWorkload> {
        let all = [
            (Feature::Membership, OptionalWorkload::Changes),
            (Feature::ReadIndex, OptionalWorkload::Reads),
            (Feature::ReadOnlyRequests, OptionalWorkload::Gets),
            (Feature::Swaps, OptionalWorkload::Swaps),
            (Feature::Locking, OptionalWorkload::Lock),
        ];
        all.into_iter().find(|&(feature, _)| stage.has(feature)).map(|(_, workload)| workload)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            OptionalWorkload::Reads => "reads across a failover",
            OptionalWorkload::Changes => "membership changes",
            OptionalWorkload::Gets => "gets at new leaders",
            OptionalWorkload::Swaps => "competing swaps",
            OptionalWorkload::Lock => "a paused holder",
        }
    }

    pub(super) fn script(self, settings: &Settings) -> Script {
        let on_all = |action: fn(Target) -> Action| -> Vec<Action> {
            (0..settings.servers).map(|server| action(Target::Server(server))).collect()
        };
        // A failover needs a majority without the leader.
        let failover = || if settings.servers >= 3 { isolate_leader() } else { Vec::new() };
        match self {
            OptionalWorkload::Reads => vec![
                (50, submit("a")),
                (100, submit("b")),
                (150, on_all(Action::Read)),
                (250, on_all(Action::Read)),
                (300, failover()),
                (300, on_all(Action::Read)),
                // The new leader has yet to commit an entry of its own.
                (350, on_all(Action::Read)),
                (350, submit("c")),
                (350, vec![Action::Read(Target::Leader)]),
                (400, on_all(Action::Read)),
                (450, vec![Action::HealAll]),
                (450, on_all(Action::Read)),
                (600, submit("d")),
            ],
            OptionalWorkload::Changes => {
                let change =
                    |change, server| Action::Reconfigure(Target::Leader, change, Target::Server(server));
                let spare = settings.servers - 1;
                // One of the two may be the leader itself.
                let remove_two = || vec![change(Membership::Remove, 0), change(Membership::Remove, 1)];
                vec![
                    (50, submit("a")),
                    (100, vec![change(Membership::Add, spare)]),
                    (250, submit("bc")),
                    (300, failover()),
                    (300, vec![change(Membership::Remove, spare)]),
                    (300, remove_two()),
                    (350, remove_two()),
                    (350, submit("d")),
                    (450, submit("ef")),
                    (500, on_all(Action::Read)),
                    (500, vec![Action::HealAll]),
                    (650, submit("g")),
                    (700, on_all(Action::Restart)),
                ]
            }
            OptionalWorkload::Gets => vec![
                (50, vec![put(0, 11), get(1)]),
                (150, failover()),
                (150, vec![append(1, 12)]),
                (550, vec![get(0)]),
                (600, vec![Action::HealAll]),
                (800, on_all(Action::Restart)),
                // The new leader applies the whole log once it has committed this append.
                (850, vec![append(1, 13)]),
                (950, vec![get(0)]),
                // A stall lasts until a save, which thus comes after a get has given up waiting.
                (2_200, vec![append(1, 14)]),
                (2_250, vec![get(1)]),
            ],
            OptionalWorkload::Swaps => swaps(),
            OptionalWorkload::Lock => lock(),
        }
    }
}

fn swaps() -> Script {
    let swap =
        |client, expected: &str, new: &str| invoke(client, Operation::Swap(expected.into(), new.into()));
    // No key ever has this value.
    let absent = &value(0, 10);
    let [first, second, third, fourth] = &[value(0, 11), value(1, 12), value(0, 13), value(1, 14)];
    vec![
        (50, vec![swap(0, absent, first)]),
        (100, vec![swap(0, "", first), swap(1, "", second)]),
        (150, vec![put(0, 13), swap(0, "", first), swap(0, absent, absent), swap(0, absent, third)]),
        (300, vec![swap(0, third, ""), swap(0, "", first)]),
        // If the reply to this swap is lost, its retry finds the value that it expects.
        (400, vec![swap(0, fourth, third), get(0)]),
        (450, vec![put(1, 14), get(1)]),
        (500, vec![get(1)]),
    ]
}

/// The lease is 2 s.
fn lock() -> Script {
    let acquire = |client| Action::UseLock(client, LockUse::Acquire);
    let write = |client| Action::UseLock(client, LockUse::Write);
    let release = |client| Action::UseLock(client, LockUse::Release);
    vec![
        (50, vec![acquire(0), write(0), acquire(1), write(1)]),
        (2_600, vec![Action::Pause(Target::Client(0))]),
        (5_100, vec![Action::Resume(Target::Client(0)), write(0), write(0)]),
        (5_400, vec![release(0), acquire(0), write(0)]),
        (6_000, vec![release(1)]),
        (6_300, vec![release(0)]),
    ]
}
