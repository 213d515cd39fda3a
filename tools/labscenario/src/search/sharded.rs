//! What a search of lab 4 runs: two groups with one migration or two conflicting transactions, and faults at the
//! messages of those protocols.

use std::time::Duration;

use labgrading::scenario::{Feature, GROUP_SIZE, Settings};

use super::script::{MS, Script, Stage};
use crate::events::ProtocolSite;
use crate::nodes::Target;
use crate::scenario::{Action, Operation, Scenario, Step, Trigger, Verb};
use crate::sharding::ProtocolMessage;

const X: usize = 0;
const Y: usize = 1;

/// The shards that have the keys `k0` and `k7`. The steps of other shards are alike, and get no faults.
const SHARDS_IN_USE: [usize; 2] = [0, 7];

/// How long before the next calls a late message arrives.
const ARRIVAL: Duration = Duration::from_millis(30);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ShardWorkload {
    /// A shard migrates under appends and gets.
    Migration,
    /// It also migrates back, so that the steps of its first migration can be outdated.
    Return,
    /// Two transactions write the same keys.
    Conflict,
    /// One client runs transactions that commit or abort, while the other reads their keys.
    Reader,
    /// Two transactions write the same keys, while a participant migrates.
    MovingParticipant,
    /// The same for the other participant. Either may be the primary.
    OtherParticipant,
}

impl ShardWorkload {
    pub(super) fn name(self) -> &'static str {
        match self {
            ShardWorkload::Migration => "a migration",
            ShardWorkload::Return => "a shard that returns",
            ShardWorkload::Conflict => "two transactions",
            ShardWorkload::Reader => "a reader",
            ShardWorkload::MovingParticipant => "a migration of shard 7",
            ShardWorkload::OtherParticipant => "a migration of shard 0",
        }
    }

    pub(super) fn scenario(self, settings: Settings) -> Scenario {
        let mut steps = Vec::new();
        for (time, actions) in self.script(settings.rules()) {
            steps.extend(actions.into_iter().map(|action| Step::new(time * MS, action)));
        }
        // Any balanced division moves exactly the shard that is alone.
        let owners = match self {
            ShardWorkload::Migration | ShardWorkload::MovingParticipant => "YYYYYYYX",
            ShardWorkload::Return => "XXXXXXXY",
            ShardWorkload::Conflict | ShardWorkload::Reader => "XXXXYYYY",
            ShardWorkload::OtherParticipant => "XYYYYYYY",
        };
        Scenario { settings: Settings { latency: 2 * MS, owners: owners.into(), ..settings }, steps }
    }

    /// A late message arrives just before one of its times.
    fn script(self, stage: Stage) -> Script {
        use Operation::{AppendUnique, Expect, Get};
        let append = |client, key: &str| Action::Invoke(client, key.into(), AppendUnique);
        let get = |client, key: &str| Action::Invoke(client, key.into(), Get);
        let transact = |client, parts: &[(&str, Operation)]| {
            Action::Transact(
                client,
                parts.iter().map(|(key, operation)| (key.to_string(), operation.clone())).collect(),
            )
        };
        let write = |client| transact(client, &[("k0", AppendUnique), ("k7", AppendUnique)]);
        let update = |client| transact(client, &[("k7", AppendUnique), ("k0", Get)]);
        let read = |client| transact(client, &[("k7", Get), ("k0", Get)]);
        // No key ever has this value.
        let mismatch = |client| transact(client, &[("k0", AppendUnique), ("k7", Expect("x".into()))]);
        // From 4C on, the next change is another controller's, which may find the first unfinished.
        let other = usize::from(stage.has(Feature::ControllerCrashes));
        // A lost message is retried after 500 ms, and thus after the next call.
        match self {
            ShardWorkload::Migration => vec![
                (0, vec![append(0, "k7"), append(0, "k0"), get(1, "k7")]),
                (200, vec![Action::Change(0, vec![Y]), append(1, "k7")]),
                (400, vec![Action::Change(other, vec![Y]), append(1, "k7"), get(1, "k7")]),
                (900, vec![get(0, "k7"), append(0, "k7"), get(0, "k0")]),
                (1_000, vec![Action::Finish]),
            ],
            ShardWorkload::Return => vec![
                (0, vec![append(0, "k7"), Action::Change(0, vec![X])]),
                (200, vec![append(0, "k7"), append(1, "k7")]),
                (400, vec![Action::Change(other, vec![Y])]),
                (1_000, vec![append(0, "k7")]),
                (1_200, vec![get(1, "k7"), append(1, "k7")]),
                (1_300, vec![Action::Finish]),
            ],
            ShardWorkload::Conflict => vec![
                (0, vec![write(0), update(1)]),
                (300, vec![append(1, "k0"), get(1, "k7"), read(1)]),
                (1_200, vec![mismatch(0), write(0)]),
                (1_500, vec![read(1)]),
                (1_600, vec![Action::Finish]),
            ],
            ShardWorkload::Reader => vec![
                (0, vec![write(0)]),
                (
                    200,
                    vec![
                        get(1, "k0"),
                        transact(1, &[("k7", Expect("x".into()))]),
                        get(1, "k7"),
                        get(1, "k0"),
                    ],
                ),
                (900, vec![mismatch(0), transact(0, &[("k7", AppendUnique)])]),
                (1_100, vec![get(1, "k0"), append(1, "k7"), read(1)]),
                (2_000, vec![get(0, "k7")]),
                (2_100, vec![Action::Finish]),
            ],
            ShardWorkload::MovingParticipant | ShardWorkload::OtherParticipant => vec![
                (0, vec![write(0)]),
                (200, vec![Action::Change(0, vec![Y])]),
                // A late message can thus arrive during the migration.
                (255, Vec::new()),
                (265, Vec::new()),
                (400, vec![update(1), read(1)]),
                (1_400, vec![write(0)]),
                (1_600, vec![Action::Finish]),
            ],
        }
    }

    /// The faults that can strike at a message.
    pub(super) fn faults_at(self, stage: Stage, site: &ProtocolSite) -> Vec<ShardFault> {
        let ProtocolSite { message, group, sent, armed } = *site;
        if message.shard.is_some_and(|shard| !SHARDS_IN_USE.contains(&shard)) {
            return Vec::new();
        }
        let mut effects = vec![Effect::Lose];
        let arrivals = self.script(stage).into_iter().skip(1).map(|(time, _)| time * MS - ARRIVAL);
        for arrival in arrivals.filter(|&arrival| arrival > sent + ARRIVAL) {
            effects.push(Effect::Delay(arrival));
            // A caller never sees a second reply, and the kit's own store has no bugs to find.
            if !message.is_reply && group.is_some() {
                effects.push(Effect::Duplicate(arrival));
            }
        }
        let crashes = match message.caller {
            Target::Controller(_) => Feature::ControllerCrashes,
            _ => Feature::ClientCrashes,
        };
        if stage.has(crashes) {
            effects.push(Effect::RestartCaller);
        }
        if message.is_reply
            && let Some(group) = group
        {
            effects.push(Effect::RestartGroup(group));
        }
        effects.into_iter().map(|effect| ShardFault { message, armed, sent, effect }).collect()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ShardFault {
    message: ProtocolMessage,
    /// From when on its trigger waits.
    armed: Duration,
    sent: Duration,
    effect: Effect,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Lose,
    /// The message arrives at this time.
    Delay(Duration),
    /// A copy does.
    Duplicate(Duration),
    RestartCaller,
    /// All of its servers lose power.
    RestartGroup(usize),
}

impl ShardFault {
    /// True if it keeps a reply from its caller, in the run's first second. There are few enough to run each pair.
    pub(super) fn is_interruption(self) -> bool {
        matches!(self.effect, Effect::Lose | Effect::RestartCaller)
            && self.message.is_reply
            && self.sent < Duration::from_secs(1)
    }

    pub(super) fn steps(self) -> Vec<Step> {
        let then =
            |action| Step { trigger: Some(Trigger::Message(self.message)), ..Step::new(self.armed, action) };
        match self.effect {
            Effect::Lose => vec![then(Action::Intercept(Verb::Drop))],
            Effect::Delay(until) => {
                vec![then(Action::Intercept(Verb::Hold)), Step::new(until, Action::DeliverHeld)]
            }
            Effect::Duplicate(until) => {
                vec![then(Action::Intercept(Verb::Duplicate)), Step::new(until, Action::DeliverHeld)]
            }
            Effect::RestartCaller => vec![then(Action::Restart(self.message.caller))],
            Effect::RestartGroup(group) => {
                (0..GROUP_SIZE).map(|server| then(Action::Restart(Target::Member(group, server)))).collect()
            }
        }
    }
}
