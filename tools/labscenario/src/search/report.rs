//! Describes a counterexample in numbered sentences.

use std::time::Duration;

use labgrading::scenario::GROUPS;
use labtrace::{Verdict, micros};

use super::space::{Candidate, Kind, Pass};
use super::workloads::{ClusterWorkload, Workload};
use crate::nodes::Target;
use crate::outcome::Outcome;
use crate::scenario::{Action, LockUse, Membership, MessageId, Point, Step, Trigger, Verb};

/// A number of faults, in words.
pub(super) const FAULTS: [&str; 3] = ["no faults", "one fault", "two faults"];

/// What the runs of a pass contain.
pub(super) fn name_pass((workload, kinds): Pass) -> String {
    let faults = if kinds == [Kind::Stall] { "a stalled thread" } else { FAULTS[kinds.len()] };
    let event = match workload {
        Workload::Cluster(ClusterWorkload::Steady) => return faults.into(),
        Workload::Cluster(ClusterWorkload::Failover) => "failover",
        Workload::Cluster(ClusterWorkload::PowerFailure) => "a power failure",
        Workload::Cluster(ClusterWorkload::Optional(workload)) => workload.name(),
        Workload::Sharded(workload) => workload.name(),
    };
    if kinds.is_empty() { event.into() } else { format!("{event} and {faults}") }
}

/// Lists the steps that fired, and then the violation.
pub(super) fn describe(
    (workload, kinds): Pass,
    candidate: &Candidate,
    outcomes: &[Outcome],
    failure: &Verdict,
) -> String {
    let steps = candidate.steps().zip(outcomes);
    let mut fired = Vec::from_iter(
        steps.filter_map(|(step, outcome)| Some((*outcome.fired.as_ref().ok()?, step, outcome))),
    );
    // A history is checked a little after the result that breaks it.
    fired.retain(|&(at, ..)| micros(at) <= failure.at_us);
    fired.sort_by_key(|&(at, ..)| at);
    let mut isolated = None;
    let sentences = fired.into_iter().filter_map(|(at, step, outcome)| {
        let sentence = match &step.action {
            Action::Submit(_, command) => {
                format!("The leader, S{}, is given the command {command:?}.", outcome.servers[0])
            }
            Action::Read(server) => format!("{server} is asked for a read index."),
            Action::Reconfigure(_, change, server) => {
                let verb = if *change == Membership::Add { "add" } else { "remove" };
                format!("The leader, S{}, is asked to {verb} {server}.", outcome.leader?)
            }
            Action::UseLock(client, LockUse::Write) => format!("C{client} is given a write to the resource."),
            Action::UseLock(client, _) => format!("C{client} is given {}().", step.action.verb()),
            Action::Pause(client) if step.trigger.is_some() => format!("{client} is paused."),
            Action::Pause(client) => format!("Fault: {client} is paused."),
            Action::Resume(client) => format!("{client} resumes."),
            Action::Drop(message) => format!("Fault: {} is lost.", name(message)),
            Action::Hold(message) => format!("Fault: {} is delayed.", name(message)),
            Action::Duplicate(message) => format!("Fault: {} is duplicated.", name(message)),
            Action::Deliver(message) => format!("The network releases {}.", name(message)),
            Action::Invoke(client, key, operation) => format!("C{client} is given {}.", operation.call(key)),
            Action::Transact(client, operations) => {
                let calls: Vec<String> =
                    operations.iter().map(|(key, operation)| operation.call(key)).collect();
                format!("C{client} is given a transaction: {}.", calls.join(", "))
            }
            Action::Change(controller, among) => {
                let letters: Vec<String> = among.iter().map(|&group| GROUPS[group].to_string()).collect();
                format!("K{controller} is given a change to the groups {{{}}}.", letters.join(", "))
            }
            Action::DeliverHeld => "The network releases the message that it holds.".into(),
            _ if matches!(step.trigger, Some(Trigger::Message(_))) => at_protocol_message(step)?,
            Action::Stall(server, _, span) => format!(
                "Fault: a thread of {server} stalls for {span:?} after it releases the lock taken at {}.",
                outcome.source.as_ref()?
            ),
            Action::Timeout(server) => format!("{server}'s election timer fires."),
            Action::Finish => "All faults end, and any held messages are released.".into(),
            Action::Isolate(Target::Leader) => {
                format!("The leader, S{}, is isolated.", isolated.insert(outcome.servers[0]))
            }
            Action::Isolate(_) => format!("Fault: S{} is isolated.", isolated.insert(outcome.servers[0])),
            Action::HealAll => format!("S{} is reconnected.", isolated.take()?),
            Action::Cut(one, other) => format!("{one} and {other} are partitioned."),
            Action::HealLink(one, other) => format!("{one} and {other} are reconnected."),
            Action::Restart(server) => match step.trigger {
                Some(Trigger::Server(_, Point::BeforeSave)) => {
                    format!("Fault: {server} crashes just before a save, and restarts.")
                }
                Some(Trigger::Leadership(_)) => format!("{server} loses power and restarts."),
                Some(_) => format!("Fault: {server} crashes just after a save, and restarts."),
                None => format!("Fault: {server} crashes and restarts."),
            },
            _ => step.to_string(),
        };
        Some((at, sentence))
    });
    let violation = (Duration::from_micros(failure.at_us), format!("Violation: {}", failure.summary));
    let mut text = format!(
        "FAIL with {}  ({})\n",
        name_pass((workload, &kinds[..candidate.faults.len()])),
        failure.class
    );
    for (number, (at, sentence)) in (1..).zip(sentences.chain([violation])) {
        text.push_str(&format!("{number:3}. {:.3}s  {sentence}\n", at.as_secs_f64()));
    }
    text + &format!("\n  checked   {}", failure.rule)
}

/// A group's restart is one sentence.
fn at_protocol_message(step: &Step) -> Option<String> {
    let Some(Trigger::Message(message)) = step.trigger else { return None };
    let caller = message.caller;
    let name = match message.is_reply {
        true => format!("the {} to {caller}", message.name()),
        false => format!("{caller}'s {}", message.name()),
    };
    Some(match step.action {
        Action::Intercept(Verb::Drop) => format!("Fault: {name} is lost."),
        Action::Intercept(Verb::Hold) => format!("Fault: {name} is delayed."),
        Action::Intercept(Verb::Duplicate) => format!("Fault: {name} is duplicated."),
        Action::Restart(Target::Member(group, 0)) => {
            format!("Fault: after {name}, all servers of {} restart.", GROUPS[group])
        }
        Action::Restart(Target::Member(..)) => return None,
        _ => format!("Fault: while {name} is in flight, {caller} crashes and restarts."),
    })
}

fn name(message: &MessageId) -> String {
    let MessageId { from, to, .. } = message;
    format!("{from}'s {}{} to {to}", message.kind, if message.is_reply { " reply" } else { "" })
}
