//! Steps: patches under `staff/steps` that reduce the reference to a student's work in progress.
//!
//! The header has either `stage` and `task`, or `complete` with a list of stages. `base` names the later step that
//! this one is derived from by removing more code.
//!
//! A step that completes stages can name those whose code it `lacks`. Their tests must fail, except those in
//! `passes`, for which the description gives the reason.

use lab::Error;
use lab::run::runner;
use labgrading::{SeedRange, Test};

use super::builder::Builder;
use super::outcome::Outcome;
use super::patch::Patch;

/// The path of the steps folder within the kit.
pub(super) const STEPS: &str = "staff/steps";

/// The default number of seeds for each step.
const STEP_SEEDS: u64 = 3;

/// The stage of a step, which is the prefix of its name.
pub(super) fn stage_of(name: &str) -> &str {
    name.split('-').next().unwrap_or(name)
}

/// The tests that apply to a step, and whether each must pass.
pub(super) fn expectations<'a>(step: &Patch, tests: &'a [Test]) -> Result<Vec<(&'a Test, bool)>, Error> {
    let goal = Goal::parse(step).map_err(|why| step.error(why))?;
    let judges: Vec<_> =
        tests.iter().filter(|test| goal.judges(test)).map(|test| (test, goal.expects(test))).collect();
    if judges.is_empty() { Err(step.error("the catalogue has no tests for its stage")) } else { Ok(judges) }
}

/// Checks that a step passes exactly the checkpoints that the catalogue expects after its task, or all tests in the
/// stages it completes.
pub(super) fn outcome(step: &Patch, builder: &Builder<'_>, seeds: Option<u64>) -> Result<Outcome, Error> {
    let (tests, must_pass): (Vec<&Test>, Vec<bool>) =
        expectations(step, &builder.catalog.tests)?.into_iter().unzip();
    let goal = Goal::parse(step).map_err(|why| step.error(why))?;
    // That a test fails, or passes without its stage's code, is a claim about its default seeds. A median needs ten.
    let needs_all = |test: &Test| goal.lacks(test) || !goal.expects(test);
    let last = |test: &Test| if needs_all(test) { test.seeds } else { seeds.unwrap_or(STEP_SEEDS) };
    let range = |test: &Test| SeedRange { first: 1, last: last(test) };
    let grades = runner::all(&tests, &builder.build(&tests)?.verdicts_only(), range, |_| {})?;
    let unexpected =
        grades.0.iter().zip(must_pass).filter(|(grade, must_pass)| grade.class().is_none() != *must_pass);
    let unexpected: Vec<&str> = unexpected.map(|(grade, _)| grade.test.function()).collect();
    let summary = match unexpected.is_empty() {
        true => goal.summary(),
        false => format!("unexpected results for: {}", unexpected.join(", ")),
    };
    Ok(Outcome::new(unexpected.is_empty(), summary))
}

/// The goal of a step.
#[derive(Debug)]
enum Goal {
    /// Once this task is done, exactly the checkpoints for this and earlier tasks pass.
    Task { stage: String, task: u32 },
    /// All tests of these stages pass, even when later stages are incomplete. Of the stages that it `lacks`, exactly the
    /// tests named in `passes` do.
    Complete { stages: Vec<String>, lacks: Vec<String>, passes: Vec<String> },
}

impl Goal {
    fn parse(patch: &Patch) -> Result<Goal, String> {
        if let Ok(stages) = patch.field("complete") {
            let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
            let (lacks, passes) =
                (patch.field("lacks").unwrap_or_default(), patch.field("passes").unwrap_or_default());
            return Ok(Goal::Complete { stages: words(stages), lacks: words(lacks), passes: words(passes) });
        }
        let task = patch.field("task")?;
        let task = task.parse::<u32>().map_err(|_| format!("'{task}' is not the number of a task"))?;
        Ok(Goal::Task { stage: patch.field("stage")?.into(), task })
    }

    fn judges(&self, test: &Test) -> bool {
        match self {
            Goal::Task { stage, .. } => test.is_checkpoint && test.stage() == stage,
            Goal::Complete { stages, lacks, .. } => {
                stages.iter().chain(lacks).any(|stage| stage == test.stage())
            }
        }
    }

    fn expects(&self, test: &Test) -> bool {
        match self {
            Goal::Task { task, .. } => test.task.is_some_and(|after| after <= *task),
            Goal::Complete { passes, .. } => !self.lacks(test) || passes.contains(&test.id),
        }
    }

    fn lacks(&self, test: &Test) -> bool {
        matches!(self, Goal::Complete { lacks, .. } if lacks.iter().any(|stage| stage == test.stage()))
    }

    fn summary(&self) -> String {
        match self {
            Goal::Task { stage, task } => {
                format!("after task {task} of {stage}, its checkpoints pass, and no later ones")
            }
            Goal::Complete { stages, lacks, passes } => {
                let next =
                    (!lacks.is_empty()).then(|| format!("; {} of {} do", passes.len(), lacks.join(", ")));
                format!(
                    "all tests of {} pass without the later stages{}",
                    stages.join(", "),
                    next.unwrap_or_default()
                )
            }
        }
    }
}
