//! Turns a search's counterexample into the known run of a puzzle or a question.

use std::time::Duration;

use harness_core::rule::{self, Rule, harm_of};
use labgrading::scenario::{Feature, Finding, KnownRun, Settings};
use labtrace::{Verdict, micros};

use super::script::Stage;
use super::space::{Candidate, after, nearest};
use super::worker::{NoReply, Workers};
use super::{Ending, Search, SearchError};
use crate::events::Wanted;
use crate::nodes::Target;
use crate::outcome::Outcome;
use crate::scenario::{Action, Scenario, Step, Trigger};
use crate::support::Support;

/// The longest that a known run waits between its last other action and `finish`.
const BEFORE_FINISH: Duration = Duration::from_secs(1);

/// The rules from which a question's other choices are drawn, by the feature that brings them in. Exactly-once
/// execution is absent, because a run that breaks it is usually reported as a wrong get.
const CHOICES: [(Feature, &[Rule]); 3] = [
    (
        Feature::Commands,
        &[
            rule::UP_TO_DATE_VOTE,
            rule::CONSISTENCY_CHECK,
            rule::COMMITTED_IN_LEADERS_TERM,
            rule::APPLIED_IN_ORDER,
            rule::COMMAND_APPLIED_EVERYWHERE,
        ],
    ),
    (Feature::Restarts, &[rule::SAVED_BEFORE_ANSWER]),
    (Feature::Snapshots, &[rule::NO_HOLE, rule::SERVICE_NEVER_GOES_BACK]),
];
const ELECTION_CHOICES: &[Rule] = &[
    rule::TERM_NEVER_FALLS,
    rule::OLD_TERM_REJECTED,
    rule::ONE_VOTE,
    rule::ONE_LEADER,
    rule::LEADER_ELECTED,
];
const SERVICE_CHOICES: &[Rule] = &[
    rule::READS_WHAT_WAS_WRITTEN,
    rule::WRITES_STAY,
    rule::OPERATION_RETURNS,
    rule::REPEATED_WITH_ITS_NUMBER,
    rule::OWN_NUMBER,
    rule::STATE_MACHINE_SAFETY,
];

impl Search {
    /// Runs the search, and judges whether its result is worth a question.
    ///
    /// # Errors
    ///
    /// As for [`Search::run`].
    pub fn for_quiz(&self, support: Support) -> Result<Finding, SearchError> {
        let found = match self.run(support, &|_| {})?.ending {
            Ending::Exhausted | Ending::OutOfTime => return Ok(Finding::Passes),
            Ending::Unfinished => return Ok(Finding::Unsuitable),
            Ending::Found(text) => text.parse().expect("the search printed it"),
        };
        let rerun = Rerun { workers: Workers::default(), support };
        Ok(rerun.known_run(found)?.map_or(Finding::Unsuitable, Finding::Fails))
    }
}

/// Runs variations of a counterexample.
struct Rerun {
    workers: Workers,
    support: Support,
}

impl Rerun {
    fn known_run(&self, found: Scenario) -> Result<Option<KnownRun>, SearchError> {
        if !has_fault(&found) {
            return Ok(None);
        }
        let Some((failure, outcomes)) = self.failure(&found)? else { return Ok(None) };
        let Some(harm) = harm_of(&failure.rule) else { return Ok(None) };
        let mut scenario = at_fixed_times(&found, &outcomes, &failure, false);
        let is_playable = self.breaks(&scenario, &failure.rule)?;
        if !is_playable {
            scenario = at_fixed_times(&found, &outcomes, &failure, true);
            if !self.breaks(&scenario, &failure.rule)? {
                return Ok(None);
            }
        }
        let scenario = self.shrunk(scenario, &failure.rule)?;
        if !has_fault(&scenario) {
            return Ok(None);
        }
        let start = Scenario { settings: scenario.settings.clone(), steps: Vec::new() };
        Ok(Some(KnownRun {
            scenario: scenario.to_string(),
            start: is_playable.then(|| start.to_string()),
            other_rules: other_rules(scenario.settings.rules(), &harm),
            rule: failure.rule,
            harm,
        }))
    }

    /// Removes actions for as long as the scenario still breaks `rule`.
    fn shrunk(&self, mut scenario: Scenario, rule: &str) -> Result<Scenario, SearchError> {
        loop {
            let before = scenario.steps.len();
            for index in (0..before).rev() {
                let mut smaller = scenario.clone();
                smaller.steps.remove(index);
                if self.breaks(&smaller, rule)? {
                    scenario = smaller;
                }
            }
            if scenario.steps.len() == before {
                return Ok(scenario);
            }
        }
    }

    fn breaks(&self, scenario: &Scenario, rule: &str) -> Result<bool, SearchError> {
        Ok(self.failure(scenario)?.is_some_and(|(failure, _)| failure.rule == rule))
    }

    /// A run that ends its process has no verdict.
    fn failure(&self, scenario: &Scenario) -> Result<Option<(Verdict, Vec<Outcome>)>, SearchError> {
        match self.workers.run(&Candidate::fault_free(scenario.clone()), self.support, Wanted::default()) {
            Ok(reply) => Ok(reply.failure),
            Err(NoReply::Died { .. }) => Ok(None),
            Err(NoReply::Error(error)) => Err(error),
        }
    }
}

fn has_fault(scenario: &Scenario) -> bool {
    let is_fault =
        |step: &Step| !matches!(step.action, Action::Submit(..) | Action::Invoke(..) | Action::Finish);
    scenario.steps.iter().any(is_fault)
}

/// The actions that fired before the failure, as the page's buttons write them: at fixed times, and for named servers.
/// With `keeps_points`, an action still waits for a server's save or message, which no click can hit.
fn at_fixed_times(
    scenario: &Scenario,
    outcomes: &[Outcome],
    failure: &Verdict,
    keeps_points: bool,
) -> Scenario {
    let mut fired = Vec::new();
    for (step, outcome) in scenario.steps.iter().zip(outcomes) {
        if let Ok(at) = outcome.fired
            && micros(at) <= failure.at_us
        {
            fired.push((at, step, outcome));
        }
    }
    fired.sort_by_key(|&(at, ..)| at);
    let mut steps: Vec<Step> = Vec::new();
    for (fired_at, step, outcome) in fired {
        let is_at_point = matches!(step.trigger, Some(Trigger::Server(..)));
        if is_at_point && keeps_points {
            steps.push(step.clone());
            continue;
        }
        let mut at = if is_at_point { after(fired_at) } else { nearest(fired_at) };
        let server = || Target::Server(outcome.servers[0]);
        let action = match &step.action {
            Action::Submit(_, command) => Action::Submit(server(), command.clone()),
            Action::Isolate(_) => Action::Isolate(server()),
            Action::Restart(_) => {
                steps.push(Step::new(at, Action::Crash(server())));
                Action::Restart(server())
            }
            other => other.clone(),
        };
        if action.is_finish() {
            at = at.min(steps.last().map_or(Duration::ZERO, |last| last.at) + BEFORE_FINISH);
        }
        steps.push(Step::new(at, action));
    }
    let duration = Settings::of(None).duration;
    Scenario { settings: Settings { duration, ..scenario.settings.clone() }, steps }
}

/// Rules with the same harm are too close to tell apart from a list of faults.
fn other_rules(stage: Stage, harm: &str) -> Vec<String> {
    let mut rules = SERVICE_CHOICES.to_vec();
    if !stage.has(Feature::Gets) {
        rules = ELECTION_CHOICES.to_vec();
        for (feature, more) in CHOICES {
            if stage.has(feature) {
                rules.extend(more);
            }
        }
    }
    let mut cited: Vec<String> = rules.iter().map(Rule::to_string).collect();
    cited.retain(|rule| harm_of(rule).as_deref() != Some(harm));
    cited
}

#[cfg(test)]
mod tests {
    use labgrading::scenario::STAGES;

    use super::*;

    #[test]
    fn every_harm_leaves_three_other_choices() {
        for stage in STAGES {
            for rule in other_rules(stage, "") {
                let others = other_rules(stage, &harm_of(&rule).unwrap());
                assert!(others.len() >= 3 && !others.contains(&rule), "{stage}: {rule}");
            }
        }
    }
}
