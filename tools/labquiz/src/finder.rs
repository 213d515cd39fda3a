//! Searches the changes for failing runs, and chooses the next puzzle or question.
//!
//! A change whose run breaks a rule that the learner has yet to break is a puzzle, and comes before the questions.
//! Only single faults are tried: pairs take ten to thirty times as long, and hardly ever catch another change.

use std::collections::{BTreeMap, VecDeque};

use lab::Error;
use lab::kit::puzzles::Solved;
use lab::run::scenario::{RunResult, Runner};
use lab::terminal::progress::Progress;
use labgrading::Stage;
use labgrading::scenario::{Finding, KnownRun};
use labquiz::mutation::VARIABLE;
use labquiz::{Changes, Excerpt, SmallChange};
use labworktree::Overlay;

use crate::builds::Builds;

/// Until a quiz has had a puzzle, there may be none left. So its search then pauses while this many questions wait.
const QUESTIONS_MAX: usize = 3;

/// A change, with a run that fails because of it.
pub(crate) struct Found<'a> {
    /// The first stage whose search breaks the changed code.
    pub(crate) stage: &'a Stage,
    pub(crate) excerpt: Excerpt,
    /// The changed file.
    pub(crate) plain: Overlay,
    pub(crate) known: KnownRun,
    /// The known run's result, in the build with all changes.
    pub(crate) result: RunResult,
    pub(crate) is_puzzle: bool,
}

pub(crate) struct Finder<'a> {
    changes: Changes<'a>,
    builds: &'a Builds<'a>,
    /// By part: the build with all its changes.
    runners: BTreeMap<usize, Runner>,
    untried: VecDeque<SmallChange>,
    reserve: Vec<Found<'a>>,
    /// The stage and the rule of each puzzle and question so far.
    asked: Vec<(&'a str, String)>,
    has_had_puzzle: bool,
    tried: usize,
}

impl<'a> Finder<'a> {
    pub(crate) fn new(changes: Changes<'a>, builds: &'a Builds<'a>) -> Finder<'a> {
        let mut untried = changes.all.clone();
        // Each lab needs a build of its own.
        untried.sort_by_key(|change| change.part);
        let runners = BTreeMap::new();
        Finder {
            changes,
            builds,
            runners,
            untried: untried.into(),
            reserve: Vec::new(),
            asked: Vec::new(),
            has_had_puzzle: false,
            tried: 0,
        }
    }

    pub(crate) fn next(&mut self, solved: &Solved, progress: &Progress) -> Result<Option<Found<'a>>, Error> {
        let limit = if self.has_had_puzzle { usize::MAX } else { QUESTIONS_MAX };
        loop {
            if let Some(index) = self.reserve.iter().position(|found| self.is_puzzle(found, solved)) {
                return Ok(Some(Found { is_puzzle: true, ..self.reserve.remove(index) }));
            }
            if self.untried.is_empty() || self.reserve.len() >= limit {
                break;
            }
            self.try_next(progress)?;
        }
        let freshest = (0..self.reserve.len()).min_by_key(|&index| self.uses(&self.reserve[index]));
        Ok(freshest.map(|index| self.reserve.remove(index)))
    }

    fn is_puzzle(&self, found: &Found<'_>, solved: &Solved) -> bool {
        found.known.start.is_some()
            && self.uses(found) == 0
            && !solved.has(&found.stage.id, &found.known.rule)
    }

    fn uses(&self, found: &Found<'_>) -> usize {
        self.asked
            .iter()
            .filter(|(stage, rule)| *stage == found.stage.id && *rule == found.known.rule)
            .count()
    }

    /// Notes that the learner gets to see this, and returns its number.
    pub(crate) fn count(&mut self, found: &Found<'a>) -> usize {
        self.has_had_puzzle |= found.is_puzzle;
        self.asked.push((&found.stage.id, found.known.rule.clone()));
        self.asked.len()
    }

    pub(crate) fn asked(&self) -> usize {
        self.asked.len()
    }

    /// Why [`Finder::next`] has found nothing more.
    pub(crate) fn reasons(&self) -> Vec<String> {
        self.changes.reasons(self.tried, self.asked.len())
    }

    fn try_next(&mut self, progress: &Progress) -> Result<(), Error> {
        let part = self.untried[0].part;
        let Some(runner) = self.runners.get(&part) else {
            progress.say(format!("building {} with its changes", self.changes.parts[part].lab.package));
            return self.build(part);
        };
        let change = self.untried.pop_front().expect("there is a next change");
        self.tried += 1;
        progress.say(format!("trying change {} of at most {}", self.tried, self.tried + self.untried.len()));
        let changed = runner.with_variable(VARIABLE, change.mutant.number.to_string());
        let (stage, finding) = first_finding(&changed, &self.changes.parts[part].stages)?;
        // A change that an earlier stage's search catches is about that stage.
        if let Finding::Fails(known) = finding
            && self.changes.asks_about(&stage.id)
            && let Some(result) = blames_change(&known, &changed, runner)?
        {
            let excerpt = self.changes.excerpt(&change);
            let plain = self.changes.plain(&change);
            self.reserve.push(Found { stage, excerpt, plain, known, result, is_puzzle: false });
        }
        Ok(())
    }

    /// Builds a part, and forgets the changes and the stages that cannot give a question.
    fn build(&mut self, index: usize) -> Result<(), Error> {
        let built = self.builds.with_mutants(&self.changes.parts[index], self.changes.wanted(index));
        let Some((runner, mut mutants)) = self.changes.noting(self.changes.parts[index].lab, built)? else {
            self.untried.retain(|change| change.part != index);
            return Ok(());
        };
        let own = runner.with_variable(VARIABLE, "0".into());
        let mut stages = Vec::new();
        for &stage in &self.changes.parts[index].stages {
            // Otherwise, the search would find the learner's own bug for every change.
            if own.find_for_quiz(&stage.id)? != Finding::Passes {
                let name = stage.id.to_uppercase();
                self.changes
                    .obstacles
                    .push(format!("{name} needs code that passes `cargo lab search {}`", stage.id));
                break;
            }
            stages.push(stage);
        }
        if !stages.iter().any(|stage| self.changes.asks_about(&stage.id)) {
            mutants.clear();
        }
        self.changes.parts[index].stages = stages;
        self.untried.retain(|change| change.part != index || mutants.contains(&change.mutant.number));
        self.runners.insert(index, own);
        Ok(())
    }
}

/// The first of `stages` whose search does not pass. The last one has the most faults and checks, so if its search passes,
/// the others are not tried.
fn first_finding<'a>(changed: &Runner, stages: &[&'a Stage]) -> Result<(&'a Stage, Finding), Error> {
    let (last, earlier) = stages.split_last().expect("a part with changes has a stage");
    let in_last = changed.find_for_quiz(&last.id)?;
    if matches!(in_last, Finding::Fails(_)) {
        for stage in earlier {
            let finding = changed.find_for_quiz(&stage.id)?;
            if finding != Finding::Passes {
                return Ok((stage, finding));
            }
        }
    }
    Ok((last, in_last))
}

/// The known run's result, if the changed code breaks its rule and the learner's own code passes.
pub(crate) fn blames_change(
    known: &KnownRun,
    changed: &Runner,
    own: &Runner,
) -> Result<Option<RunResult>, Error> {
    let run = |runner: &Runner| match runner.result("the known run", &known.scenario) {
        Err(Error::ScenarioDied(_)) => Ok(None),
        result => result.map(Some),
    };
    let Some(result) = run(changed)? else { return Ok(None) };
    let breaks_rule = result.failure.as_ref().is_some_and(|failure| failure.rule == known.rule);
    let is_blamed = breaks_rule && run(own)?.is_some_and(|own| own.failure.is_none());
    Ok(is_blamed.then_some(result))
}
