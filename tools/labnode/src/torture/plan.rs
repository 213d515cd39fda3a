//! The fault schedule and the client load, both derived from a seed.
//!
//! Some faults are random in kind and timing. The others form scenarios, which steer the cluster into a specific
//! situation.

use std::fmt::{self, Display};
use std::iter;
use std::ops::Range;
use std::time::Duration;

use labrpc::{Purpose, Stream};

use super::nemesis::Step;
use super::scenarios::{CHANGES, Faults, GROW_AND_REPLACE, INCIDENTS, SCENARIOS, Scenario};
use crate::cluster::Action;

/// The plan for a run.
pub(super) struct Plan {
    /// The number of clients.
    pub(super) clients: u64,
    /// The average pause between a client's operations.
    pub(super) rest: Duration,
    pub(super) parts: Vec<Part>,
    /// The scenarios that change the membership. They come last, because the others need a fixed one.
    pub(super) changes: Vec<Part>,
}

/// A part of a plan. Parts run in sequence, and no fault outlasts its part.
pub(super) enum Part {
    Faults(Vec<Step>),
    Scenario(&'static Scenario),
}

#[derive(Clone, Copy)]
enum Fault {
    Kill,
    Pause,
    Cut,
}

/// The client counts and pauses to choose from. Some bugs appear only under heavy load, and others only when a
/// server has time to fall behind.
const CLIENTS: [u64; 4] = [5, 8, 12, 20];
const RESTS: [Duration; 3] = [Duration::from_millis(2), Duration::from_millis(5), Duration::from_millis(10)];

/// The fraction of each kind of fault that scenarios may use, as numerator and denominator.
const SCENES_SHARE: (usize, usize) = (4, 5);

/// The approximate duration of a scenario.
const SCENE_TIME: Duration = Duration::from_secs(3);

/// The interval between faults. It is usually long enough for an election and some client operations.
const GAP: Range<Duration> = Duration::from_millis(100)..Duration::from_millis(1400);

/// How long a fault lasts. Some overlap, so occasionally there is no majority. After a short fault, servers and
/// clients still have earlier requests in flight.
const LASTS: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(1200);
const LASTS_SHORTLY: Range<Duration> = Duration::from_millis(0)..Duration::from_millis(100);

/// The probability that a fault is short.
const SHORT: f64 = 0.3;

/// The probability that all servers are killed simultaneously, as in a power failure.
const ALL_AT_ONCE: f64 = 0.1;

impl Plan {
    /// Generates a plan for a cluster of `servers` servers. If `scenario` is given, no other scenario is used.
    pub(super) fn draw(seed: u64, servers: usize, faults: Faults, scenario: Option<&str>) -> Plan {
        let mut random = Stream::new(seed, Purpose::Faults, 0);
        let clients = *random.pick(&CLIENTS).expect("there are some");
        let rest = *random.pick(&RESTS).expect("there are some");
        // A single-server cluster has no links to cut.
        let mut left = Faults { cuts: if servers > 1 { faults.cuts } else { 0 }, ..faults };
        let possible = SCENARIOS.iter().filter(|drawn| drawn.is_possible(servers, scenario)).collect();
        let scenarios = draw_scenarios(&mut random, possible, servers, &mut left);
        let mut kinds =
            [vec![Fault::Kill; left.kills], vec![Fault::Pause; left.pauses], vec![Fault::Cut; left.cuts]]
                .concat();
        random.shuffle(&mut kinds);
        // Random faults come before, between and after the scenarios.
        let mut parts = Vec::new();
        let places = scenarios.len() + 1;
        let mut scenarios = scenarios.into_iter();
        for place in 0..places {
            let some = &kinds[kinds.len() * place / places..kinds.len() * (place + 1) / places];
            if !some.is_empty() {
                parts.push(Part::Faults(draw_steps(&mut random, servers, some)));
            }
            parts.extend(scenarios.next().map(Part::Scenario));
        }
        Plan { clients, rest, parts, changes: Vec::new() }
    }

    /// Appends `count` incidents, in shuffled rounds. They have their own random stream, so they do not change the
    /// rest of a seed's plan.
    pub(super) fn add_incidents(&mut self, seed: u64, servers: usize, count: usize, scenario: Option<&str>) {
        let mut random = Stream::new(seed, Purpose::Faults, 2);
        let mut round: Vec<_> =
            INCIDENTS.iter().filter(|drawn| drawn.is_possible(servers, scenario)).collect();
        let rounds = iter::repeat_with(|| {
            random.shuffle(&mut round);
            round.clone()
        });
        self.parts.extend(rounds.take(count).flatten().take(count).map(Part::Scenario));
    }

    /// Adds `count` membership changes, also from their own random stream. Each round is shuffled, except that the
    /// removal comes last, so that the cluster never has fewer servers than it began with.
    pub(super) fn add_changes(&mut self, seed: u64, servers: usize, count: usize, scenario: Option<&str>) {
        if count > 0 && scenario == Some(GROW_AND_REPLACE.name) {
            return self.changes.push(Part::Scenario(&GROW_AND_REPLACE));
        }
        let mut random = Stream::new(seed, Purpose::Faults, 3);
        let round: Vec<_> = CHANGES.iter().filter(|drawn| drawn.is_possible(servers, scenario)).collect();
        let rounds = iter::repeat_with(|| {
            let mut round = round.clone();
            round.split_last_mut().into_iter().for_each(|(_, others)| random.shuffle(others));
            round
        });
        self.changes.extend(rounds.take(count).flatten().take(count).map(Part::Scenario));
    }

    /// The approximate duration of the plan.
    pub(super) fn length(&self) -> Duration {
        let length = |part: &Part| match part {
            Part::Faults(steps) => steps.last().map_or(Duration::ZERO, |last| last.at),
            Part::Scenario(_) => SCENE_TIME,
        };
        self.parts.iter().chain(&self.changes).map(length).sum()
    }
}

/// Picks scenarios, and deducts their faults from `left`. They are picked in rounds, each containing every scenario
/// for which enough faults remain. Any round after the first is dropped if it has too few scenarios.
fn draw_scenarios(
    random: &mut Stream,
    mut all: Vec<&'static Scenario>,
    servers: usize,
    left: &mut Faults,
) -> Vec<&'static Scenario> {
    let share = |faults: usize| faults * SCENES_SHARE.0 / SCENES_SHARE.1;
    let reserved = Faults {
        kills: left.kills - share(left.kills),
        pauses: left.pauses - share(left.pauses),
        cuts: left.cuts - share(left.cuts),
    };
    let mut drawn = Vec::new();
    loop {
        random.shuffle(&mut all);
        let (mut rest, mut round) = (*left, Vec::new());
        for scenario in &all {
            let after = rest.without((scenario.faults)(servers));
            if let Some(after) = after.filter(|after| after.without(reserved).is_some()) {
                rest = after;
                round.push(*scenario);
            }
        }
        let is_last = 2 * round.len() <= all.len();
        if is_last && !drawn.is_empty() || round.is_empty() {
            return drawn;
        }
        *left = rest;
        drawn.extend(round);
    }
}

/// Picks the start, end and target of each fault. All faults are healed by the last step.
fn draw_steps(random: &mut Stream, servers: usize, faults: &[Fault]) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut now = Duration::ZERO;
    // The earliest time at which each server can be killed or paused again.
    let mut free = vec![Duration::ZERO; servers];
    let mut kills = faults.iter().filter(|fault| matches!(fault, Fault::Kill)).count();
    for fault in faults {
        let first_free = free.iter().min().copied().unwrap_or_default();
        now = (now + random.duration(&GAP)).max(first_free);
        let lasts = if random.chance(SHORT) { LASTS_SHORTLY } else { LASTS };
        let end = now + random.duration(&lasts);
        let ready: Vec<usize> = (0..servers).filter(|&server| free[server] <= now).collect();
        let server = random.pick(&ready).copied().unwrap_or_default();
        let mut put = |at, action| steps.push(Step { at, action });
        match fault {
            Fault::Kill if kills == 0 => {}
            Fault::Kill => {
                let all = ready.len() == servers && kills >= servers && random.chance(ALL_AT_ONCE);
                for server in if all { ready } else { vec![server] } {
                    kills -= 1;
                    put(now, Action::Kill { server });
                    put(end, Action::Start { server });
                    free[server] = end;
                }
            }
            Fault::Pause => {
                put(now, Action::Pause { server });
                put(end, Action::Resume { server });
                free[server] = end;
            }
            Fault::Cut => {
                // Partition the server from one peer, or from all of them.
                let others: Vec<usize> = (0..servers).filter(|&other| other != server).collect();
                let from = if random.chance(0.5) {
                    others
                } else {
                    random.pick(&others).copied().into_iter().collect()
                };
                from.into_iter().for_each(|other| put(now, Action::Cut { one: server, other }));
                put(end, Action::Heal);
            }
        }
    }
    // Steps scheduled for the same time keep their order.
    steps.sort_by_key(|step| step.at);
    steps
}

impl Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for part in self.parts.iter().chain(&self.changes) {
            match part {
                Part::Faults(steps) => {
                    writeln!(f, "random faults:")?;
                    steps.iter().try_for_each(|Step { at, action }| {
                        writeln!(f, "{:>8.3} s  {action}", at.as_secs_f64())
                    })?;
                }
                Part::Scenario(scenario) => writeln!(f, "{scenario}")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts a plan's faults. Each scenario contributes the maximum number that it may use.
    fn faults_of(plan: &Plan, servers: usize) -> Faults {
        let mut all = Faults::default();
        for part in &plan.parts {
            match part {
                Part::Scenario(scenario) => {
                    let Faults { kills, pauses, cuts } = (scenario.faults)(servers);
                    all = Faults {
                        kills: all.kills + kills,
                        pauses: all.pauses + pauses,
                        cuts: all.cuts + cuts,
                    };
                }
                Part::Faults(steps) => {
                    let count =
                        |is: fn(&Action) -> bool| steps.iter().filter(|step| is(&step.action)).count();
                    all.kills += count(|action| matches!(action, Action::Kill { .. }));
                    all.pauses += count(|action| matches!(action, Action::Pause { .. }));
                    // Each partition is healed once, however many links it cuts.
                    all.cuts += count(|action| matches!(action, Action::Heal));
                }
            }
        }
        all
    }

    const REQUESTED: Faults = Faults { kills: 20, pauses: 5, cuts: 5 };

    fn seeds_and_cluster_sizes() -> impl Iterator<Item = (u64, usize)> {
        (0..200).flat_map(|seed| [1, 2, 3, 5].map(|servers| (seed, servers)))
    }

    #[test]
    fn plan_contains_requested_faults() {
        for (seed, servers) in seeds_and_cluster_sizes() {
            let plan = Plan::draw(seed, servers, REQUESTED, None);
            assert_eq!(plan.to_string(), Plan::draw(seed, servers, REQUESTED, None).to_string());
            let expected = Faults { cuts: if servers > 1 { REQUESTED.cuts } else { 0 }, ..REQUESTED };
            assert_eq!(faults_of(&plan, servers), expected, "seed {seed}, {servers} servers");
        }
    }

    #[test]
    fn each_phase_ends_with_servers_up() {
        for (seed, servers) in seeds_and_cluster_sizes() {
            for part in &Plan::draw(seed, servers, REQUESTED, None).parts {
                let Part::Faults(steps) = part else { continue };
                let mut is_up = vec![true; servers];
                for step in steps {
                    match step.action {
                        Action::Kill { server } | Action::Pause { server } => {
                            assert!(std::mem::replace(&mut is_up[server], false), "seed {seed}: {step:?}");
                        }
                        Action::Start { server } | Action::Resume { server } => {
                            assert!(!std::mem::replace(&mut is_up[server], true), "seed {seed}: {step:?}");
                        }
                        _ => {}
                    }
                }
                assert!(is_up.iter().all(|&is_up| is_up), "seed {seed}");
            }
        }
    }

    #[test]
    fn a_long_plan_has_every_scene_and_a_short_one_has_random_faults() {
        for servers in [3, 5] {
            let plan = Plan::draw(1, servers, Faults { kills: 200, pauses: 50, cuts: 50 }, None);
            for scenario in SCENARIOS {
                let is_it =
                    |part: &Part| matches!(part, Part::Scenario(drawn) if drawn.name == scenario.name);
                assert!(plan.parts.iter().any(is_it), "{scenario}");
            }
            let short = Plan::draw(1, servers, Faults { kills: 1, pauses: 0, cuts: 0 }, None);
            assert!(matches!(&short.parts[..], [Part::Faults(steps)] if steps.len() == 2));
        }
    }

    #[test]
    fn incidents_follow_the_other_faults_and_each_has_its_turn() {
        for seed in 0..20 {
            let mut plan = Plan::draw(seed, 3, REQUESTED, None);
            let before = plan.to_string();
            plan.add_incidents(seed, 3, INCIDENTS.len(), Some("figure-8"));
            assert_eq!(plan.to_string(), before);
            plan.add_incidents(seed, 3, INCIDENTS.len(), None);
            let after = plan.to_string();
            let added = after.strip_prefix(&before).expect("the other faults are unchanged");
            assert_eq!(added.lines().count(), INCIDENTS.len());
            assert!(INCIDENTS.iter().all(|incident| added.contains(incident.name)), "{added}");
        }
    }

    #[test]
    fn membership_changes_follow_everything_else_and_each_round_ends_with_the_removal() {
        for seed in 0..20 {
            let mut plan = Plan::draw(seed, 3, REQUESTED, None);
            let before = plan.to_string();
            plan.add_changes(seed, 3, 2 * CHANGES.len(), None);
            let after = plan.to_string();
            let added = after.strip_prefix(&before).expect("the other faults are unchanged");
            assert!(CHANGES.iter().all(|change| added.matches(change.name).count() == 2), "{added}");
            let mut last = added.lines().skip(CHANGES.len() - 1).step_by(CHANGES.len());
            assert!(last.all(|line| line.contains("remove-server")), "{added}");
        }
    }

    #[test]
    fn titles_fit_into_a_terminal() {
        for scenario in Scenario::all() {
            let longest = format!("1000 s  {scenario}");
            assert!(longest.chars().count() <= 80, "{longest}");
        }
    }
}
