//! The scenarios that a search covers: a fixed workload, and the faults that can be added to it.
//!
//! The constants measure leadership, not elapsed time, so commands reach the next leader however long its election takes.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use clap::ValueEnum;
use labraft::ServerId;

use crate::events::Site;
use crate::runner::Bounds;
use crate::scenario::{Action, MessageId, Point, Scenario, Step, Target, Trigger};
use crate::support::Support;

const MS: Duration = Duration::from_millis(1);

/// The commands, with their times in milliseconds. The last one follows all faults, and releases late messages.
pub(super) const COMMANDS: [(&str, u32); 4] = [("a", 50), ("b", 100), ("c", 150), ("d", 250)];

pub(super) const BOUNDS: Bounds =
    Bounds { sites: Duration::from_millis(250), end: Duration::from_millis(400) };

/// Long enough to miss two commands, and thus a snapshot.
const ISOLATION: Duration = Duration::from_millis(100);

/// The stage of lab 2 whose features a search uses.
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
}

impl Display for Stage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(["2A", "2B", "2C", "2D"][*self as usize])
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Lose(MessageId),
    Delay(MessageId),
    Duplicate(MessageId),
    Isolate(ServerId),
    Restart(ServerId, Option<Point>),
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
    pub(super) fn fault_free(stage: Stage, servers: usize, seed: u64) -> Candidate {
        let submit = |&(command, after): &(&str, u32)| Step {
            trigger: Some(Trigger::Leadership(after * MS)),
            ..Step::new(Duration::ZERO, Action::Submit(Target::Leader, command.into()))
        };
        let steps = if stage >= Stage::Commands { COMMANDS.iter().map(submit).collect() } else { Vec::new() };
        let snapshots = if stage == Stage::Snapshots { 2 } else { 0 };
        let baseline =
            Scenario { seed, servers, duration: Duration::from_secs(30), latency: 5 * MS, snapshots, steps };
        Candidate { baseline, faults: Vec::new(), last: None }
    }

    /// All steps, in file order.
    pub(super) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.baseline.steps.iter().chain(self.faults.iter().flatten())
    }

    /// The candidates with one more fault, given the sites of this one's run.
    pub(super) fn successors(
        &self,
        sites: &[(Duration, Site)],
        stage: Stage,
        support: Support,
    ) -> Vec<Candidate> {
        let mut faults = BTreeSet::new();
        for (at, site) in sites {
            // Whole milliseconds are easier to read, and still fit after a fix has shifted the events slightly.
            let nearest = (*at + MS / 2).as_millis() as u32 * MS;
            let (before, after) = (nearest.saturating_sub(MS), nearest + MS);
            match *site {
                Site::Sent(ref message) => {
                    faults.insert((after, Fault::Isolate(message.from)));
                    if message.is_reply {
                        faults.insert((after, Fault::Isolate(message.to)));
                    }
                    if !self.intercepts(message) {
                        faults
                            .extend([Fault::Lose, Fault::Delay].map(|fault| (after, fault(message.clone()))));
                        // A caller never sees a second reply.
                        faults
                            .extend((!message.is_reply).then(|| (after, Fault::Duplicate(message.clone()))));
                    }
                }
                Site::Saved(server) if stage >= Stage::Crashes => faults.extend([
                    (before, Fault::Restart(server, Some(Point::BeforeSave))),
                    (before, Fault::Restart(server, Some(Point::AfterSave))),
                    (after, Fault::Restart(server, None)),
                ]),
                Site::Saved(_) => {}
            }
        }
        let later = faults.into_iter().filter(|fault| Some(fault) > self.last.as_ref());
        later.map(|(at, fault)| self.with(at, fault, support)).collect()
    }

    fn intercepts(&self, message: &MessageId) -> bool {
        self.steps()
            .any(|step| matches!(&step.action, Action::Drop(other) | Action::Hold(other) if other == message))
    }

    fn with(&self, at: Duration, fault: Fault, support: Support) -> Candidate {
        let now = |action| Step::new(at, action);
        // A late message matters once its receiver has changed state. Before 2C, only its messages hint at that.
        let change = if support.restart { Point::AfterSave } else { Point::AfterSend };
        let deliver_late = |message: MessageId| Step {
            trigger: Some(Trigger::Server(Target::Server(message.to), change)),
            ..Step::new(at + self.baseline.latency, Action::Deliver(message))
        };
        let steps = match fault.clone() {
            Fault::Lose(message) => vec![now(Action::Drop(message))],
            Fault::Delay(message) => vec![now(Action::Hold(message.clone())), deliver_late(message)],
            Fault::Duplicate(message) => vec![now(Action::Duplicate(message.clone())), deliver_late(message)],
            Fault::Isolate(server) => {
                // Two isolated servers might leave no majority, and then neither isolation would end.
                let is_second = self.steps().any(|step| matches!(step.action, Action::Isolate(_)));
                let mut steps = Vec::from_iter(is_second.then(|| now(Action::HealAll)));
                steps.push(now(Action::Isolate(Target::Server(server))));
                steps.push(Step { trigger: Some(Trigger::Leadership(ISOLATION)), ..now(Action::HealAll) });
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
