//! Describes a counterexample in numbered sentences.

use std::time::Duration;

use labtrace::Verdict;

use super::space::Candidate;
use crate::outcome::Outcome;
use crate::scenario::{Action, MessageId, Point, Trigger};

/// A number of faults, in words.
pub(super) const FAULTS: [&str; 3] = ["no faults", "one fault", "two faults"];

/// Lists the steps that fired, and then the violation.
pub(super) fn describe(candidate: &Candidate, outcomes: &[Outcome], failure: &Verdict) -> String {
    let steps = candidate.steps().zip(outcomes);
    let mut fired = Vec::from_iter(
        steps.filter_map(|(step, outcome)| Some((*outcome.fired.as_ref().ok()?, step, outcome))),
    );
    fired.sort_by_key(|&(at, ..)| at);
    let mut isolated = None;
    let sentences = fired.into_iter().filter_map(|(at, step, outcome)| {
        let sentence = match &step.action {
            Action::Submit(_, command) => {
                format!("The leader, S{}, is given the command {command:?}.", outcome.servers[0])
            }
            Action::Drop(message) => format!("Fault: {} is lost.", name(message)),
            Action::Hold(message) => format!("Fault: {} is delayed.", name(message)),
            Action::Duplicate(message) => format!("Fault: {} is duplicated.", name(message)),
            Action::Deliver(message) => format!("The network releases {}.", name(message)),
            Action::Isolate(server) => format!("Fault: {} is isolated.", isolated.insert(server)),
            Action::HealAll => format!("{} is reconnected.", isolated.take()?),
            Action::Restart(server) => match step.trigger {
                Some(Trigger::Server(_, Point::BeforeSave)) => {
                    format!("Fault: {server} crashes just before a save, and restarts.")
                }
                Some(_) => format!("Fault: {server} crashes just after a save, and restarts."),
                None => format!("Fault: {server} crashes and restarts."),
            },
            _ => step.to_string(),
        };
        Some((at, sentence))
    });
    let violation = (Duration::from_micros(failure.at_us), format!("Violation: {}", failure.summary));
    let mut text = format!("FAIL with {}  ({})\n", FAULTS[candidate.faults.len()], failure.class);
    for (number, (at, sentence)) in (1..).zip(sentences.chain([violation])) {
        text.push_str(&format!("{number:3}. {:.3}s  {sentence}\n", at.as_secs_f64()));
    }
    text + &format!("\n  checked   {}", failure.rule)
}

fn name(MessageId { from, to, kind, is_reply, .. }: &MessageId) -> String {
    format!("S{from}'s {kind}{} to S{to}", if *is_reply { " reply" } else { "" })
}
