//! Judges a scenario as a puzzle's solution, for the page and the terminal alike.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use lab::Error;
use lab::kit::Kit;
use lab::kit::puzzles::Solved;
use lab::run::scenario::{RunResult, Runner};
use labgrading::Class;
use labgrading::scenario::Settings;
use laboutput::Kind;
use labtrace::report::Report;
use serde::Serialize;

/// What a scenario has achieved. `page/puzzle.js` in `labplay` has a text for each.
#[derive(Serialize)]
#[serde(tag = "result", rename_all = "snake_case")]
pub(crate) enum Attempt {
    /// It does not name the puzzle's stage.
    OtherStage,
    /// It has `finish with cuts`, which correct code may fail.
    LastingCuts,
    /// The changed code passes.
    Unbroken { has_finished: bool },
    /// Nothing but `finish` has fired.
    NoAction,
    /// It is the known run itself.
    KnownRun,
    /// The learner's own code fails too.
    OwnBug {
        /// The file in which the scenario has been saved.
        file: String,
        #[serde(serialize_with = "as_text")]
        report: Report,
    },
    Solved {
        rule: String,
        /// See [`RunResult::fired`].
        actions: usize,
        /// The number of rules that the learner has now broken in the stage.
        rules: usize,
    },
}

fn as_text<S: serde::Serializer>(report: &Report, output: S) -> Result<S::Ok, S::Error> {
    output.collect_str(report)
}

/// The two versions of the code that a puzzle compares.
pub(crate) struct Judge {
    /// The learner's own kit.
    pub(crate) kit: Kit,
    pub(crate) stage: String,
    pub(crate) known_run: String,
    pub(crate) changed: Runner,
    pub(crate) own: Runner,
    /// By the ID of a rule that the learner's own code breaks: the file with the latest such scenario. In the page,
    /// every further click makes another.
    pub(crate) saved: Mutex<BTreeMap<Option<String>, String>>,
}

impl Judge {
    /// Runs a scenario, and records the rule if it solves the puzzle. `inspect` gets the changed code's run.
    pub(crate) fn judge(
        &self,
        name: &str,
        scenario: &str,
        inspect: fn(&RunResult),
    ) -> Result<Attempt, Error> {
        let (settings, _) =
            Settings::read(scenario).map_err(|error| Error::Usage(format!("{name}, {error}")))?;
        if settings.stage.is_none_or(|stage| stage.id != self.stage) {
            return Ok(Attempt::OtherStage);
        }
        let run = self.changed.result(name, scenario)?;
        if run.has_lasting_cuts {
            return Ok(Attempt::LastingCuts);
        }
        inspect(&run);
        let Some(failure) = &run.failure else {
            let has_finished = run.fired().iter().any(|action| action.verb == "finish");
            return Ok(Attempt::Unbroken { has_finished });
        };
        if failure.class == Class::KitFault.to_string() {
            return Err(Error::Kit(failure.report.clone()));
        }
        let own_report = match self.own.result("your own code", scenario) {
            Err(Error::ScenarioDied(text)) => Some(Report::from_text(&text)),
            result => result?.report(self.kit.root()),
        };
        if let Some(report) = own_report {
            let mut saved = self.saved.lock().unwrap_or_else(PoisonError::into_inner);
            let file = saved
                .entry(report.rule.clone())
                .or_insert_with(|| laboutput::scenario_name("quiz", scenario));
            laboutput::write(file.as_ref(), Kind::Scenario, scenario.as_bytes())?;
            return Ok(Attempt::OwnBug { file: file.clone(), report });
        }
        let fired = run.fired();
        if fired.iter().all(|action| action.verb == "finish") {
            return Ok(Attempt::NoAction);
        }
        if scenario == self.known_run {
            return Ok(Attempt::KnownRun);
        }
        let rules = Solved::add(&self.kit, &self.stage, &failure.rule)?;
        Ok(Attempt::Solved { rule: failure.rule.clone(), actions: fired.len(), rules })
    }
}
