//! The list of labs, stages and graded tests, read from `tests/catalog.toml`.
//!
//! The file is compiled into the binary, so the two are always in sync.

mod file;
mod lab;
mod policy;
mod released;
mod stage;

use std::fmt::{self, Display};
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::file::CatalogError;
pub use self::lab::{Lab, lab_of};
pub use self::policy::{Credit, Faults, OwnMessages, Policy, Precautions};
pub use self::released::{END_OF_CORE, standard_stages};
pub(crate) use self::stage::Requirement;
pub use self::stage::{Scope, Stage};
use crate::kit_files::{self, CATALOG_FILE};
use crate::record::SeedRange;

/// All stages and their tests, in course order.
#[derive(Clone, Debug)]
pub struct Catalog {
    /// The grading policy.
    pub policy: Policy,
    /// The labs that the stages belong to.
    pub labs: Vec<Lab>,
    /// The ID of the lab at which the course starts, if it provides the labs below.
    first_lab: Option<String>,
    /// The stages.
    pub stages: Vec<Stage>,
    /// The tests of all stages.
    pub tests: Vec<Test>,
}

/// One graded test.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Test {
    /// The stage and the name of the test function, such as `2a::initial_election`.
    pub id: String,
    /// A short description of what it checks.
    pub title: String,
    /// The points awarded for passing the test.
    pub points: u32,
    /// How many seeds `cargo lab test` runs by default.
    pub seeds: u64,
    /// The time limit for a run, in virtual seconds.
    pub time_limit_s: u64,
    /// The maximum number of operations in a run, such as lock acquisitions and sends.
    pub step_limit: u64,
    /// True for a checkpoint: a single-rule test whose function is in the stage's `rules` module.
    pub is_checkpoint: bool,
    /// The task in the stage's chapter that first makes it possible to pass the test. Every checkpoint has a task; a
    /// test without a task may need the whole stage.
    pub task: Option<u32>,
    /// The task whose code the test checks, which every screen, hint, answer and feedback names.
    ///
    /// It may differ from `task`. For example, "a re-elected leader resets its match indexes" holds while a leader
    /// replicates nothing, but tests the code of the task that adds replication.
    pub owning_task: Option<u32>,
    /// The faults in its runs.
    pub faults: Faults,
    /// Whether a missing save fails the test.
    pub precautions: Precautions,
    /// True for a test that a student has written: see [`Test::own`].
    pub is_own: bool,
}

/// A name that is neither a stage nor a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownName {
    /// The name.
    pub(crate) name: String,
    /// Similar existing names, closest first.
    pub nearest: Vec<String>,
}

impl Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "there is no stage or test called '{}'", self.name)?;
        match &self.nearest[..] {
            [] => Ok(()),
            nearest => write!(f, "; did you mean {}?", nearest.join(" or ")),
        }
    }
}

impl Test {
    /// A student's own test, which is in no catalogue. Its ID, such as `mine::crash`, has its program in place of a stage.
    pub fn own(id: &str) -> Test {
        Test {
            id: id.into(),
            title: String::new(),
            points: 0,
            seeds: 20,
            time_limit_s: 600,
            step_limit: 20_000_000,
            is_checkpoint: false,
            task: None,
            owning_task: None,
            faults: Faults::Injected,
            precautions: Precautions::Enforce,
            is_own: true,
        }
    }

    /// The seeds that it runs unless others are named.
    pub fn default_seeds(&self) -> SeedRange {
        SeedRange { first: 1, last: self.seeds }
    }

    /// The number of the test's lab, such as `2`.
    pub fn lab(&self) -> &str {
        lab_of(&self.id)
    }

    /// The id of the test's stage, such as `2a`.
    pub fn stage(&self) -> &str {
        self.id.split_once(':').map_or(self.id.as_str(), |(stage, _)| stage)
    }

    /// The name of the test's function, such as `initial_election`.
    pub fn function(&self) -> &str {
        self.id.split_once("::").map_or(self.id.as_str(), |(_, function)| function)
    }

    /// The path of the test within its stage's binary, such as `stage_2a::initial_election`.
    pub fn path(&self) -> String {
        if self.is_own { self.function().into() } else { format!("stage_{}", self.id) }
    }

    /// The task from which on the test's result says something about its own task's code.
    pub fn due_task(&self) -> Option<u32> {
        self.owning_task.max(self.task)
    }

    /// True if the test can pass before its own task is started, because nothing happens yet.
    pub fn can_pass_early(&self) -> bool {
        self.owning_task > self.task
    }

    /// Sorts a stage's tests in the order in which they become due. Each task begins with a test that needs just that
    /// task, and tests without a task come last.
    pub fn task_order(&self) -> (u32, bool) {
        (self.due_task().unwrap_or(u32::MAX), self.owning_task != self.task)
    }

    /// Encodes the test as one line. [`Test::from_line`] is hundreds of times faster than parsing the catalogue.
    pub fn to_line(&self) -> String {
        serde_json::to_string(self).expect("its fields are numbers and strings")
    }

    /// Decodes the output of [`Test::to_line`].
    ///
    /// # Panics
    ///
    /// If `line` is not an encoded test.
    pub fn from_line(line: &str) -> Test {
        serde_json::from_str(line).expect("the line is an encoded test")
    }

    /// The virtual time limit for a run.
    pub fn time_limit(&self) -> Duration {
        Duration::from_secs(self.time_limit_s)
    }
}

impl Catalog {
    /// True if every stage of a lab is optional.
    pub fn is_optional_lab(&self, lab: &str) -> bool {
        self.stages.iter().filter(|stage| stage.lab() == lab).all(|stage| stage.is_optional)
    }

    /// The catalogue of the kit around the current folder.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or else its first error.
    pub fn load() -> Result<Catalog, CatalogError> {
        Catalog::read(&kit_files::read(CATALOG_FILE).map_err(CatalogError::unreadable)?)
    }

    /// Parses the text of a catalogue file.
    ///
    /// # Errors
    ///
    /// Returns the first error in the text.
    pub fn read(text: &str) -> Result<Catalog, CatalogError> {
        file::parse(text)
    }

    /// The test with this id.
    pub fn test(&self, id: &str) -> Option<&Test> {
        self.tests.iter().find(|test| test.id == id)
    }

    /// The lab with this id.
    pub fn lab(&self, id: &str) -> Option<&Lab> {
        self.labs.iter().find(|lab| lab.id == id)
    }

    /// The lab at which the course starts, if it provides the labs that this one builds on.
    pub fn first_lab(&self) -> Option<&Lab> {
        self.lab(self.first_lab.as_ref()?).filter(|lab| lab.builds_on.is_some())
    }

    /// The labs whose reference the course provides, lowest layer first.
    pub fn provided_labs(&self) -> Vec<&Lab> {
        let below = self.first_lab().and_then(|lab| lab.builds_on.as_deref());
        below.map(|id| self.up_to_lab(id)).unwrap_or_default()
    }

    /// The lab with this id and the labs that it builds on, lowest layer first.
    pub fn up_to_lab(&self, id: &str) -> Vec<&Lab> {
        let mut labs: Vec<&Lab> =
            std::iter::successors(self.lab(id), |lab| self.lab(lab.builds_on.as_deref()?)).collect();
        labs.reverse();
        labs
    }

    /// The stage with this id.
    pub fn stage(&self, id: &str) -> Option<&Stage> {
        self.stages.iter().find(|stage| stage.id == id)
    }

    /// True if `stage` builds on `earlier`, directly or not. The course may have deleted either.
    pub fn builds_on(&self, stage: &str, earlier: &str) -> bool {
        match self.stage(stage) {
            Some(stage) => stage.prerequisites.contains(earlier),
            None => released::builds_on(stage, earlier),
        }
    }

    /// The tests of a stage.
    pub fn tests_of<'a>(&'a self, stage: &'a str) -> impl Iterator<Item = &'a Test> {
        // Each screen of `watch` asks this hundreds of times, and splitting every ID is slow without optimization.
        let is_of_stage =
            move |id: &str| matches!(id.as_bytes().get(stage.len()), Some(b':')) && id.starts_with(stage);
        self.tests.iter().filter(move |test| is_of_stage(&test.id))
    }

    /// The tests selected by `names` (stages or test ids), in catalogue order and without duplicates. If `names` is
    /// empty, selects the tests of all required stages.
    ///
    /// # Errors
    ///
    /// If a name is neither a stage nor a test.
    pub fn select(&self, names: &[String]) -> Result<Vec<&Test>, UnknownName> {
        let names: Vec<String> = names.iter().map(|name| name.to_lowercase()).collect();
        for name in &names {
            if self.stage(name).is_none() && self.test(name).is_none() {
                return Err(self.unknown(name));
            }
        }
        let is_optional = |test: &Test| self.stage(test.stage()).is_some_and(|stage| stage.is_optional);
        let is_selected = |test: &&Test| match names.is_empty() {
            true => !is_optional(test),
            false => names.iter().any(|name| *name == test.id || name == test.stage()),
        };
        Ok(self.tests.iter().filter(is_selected).collect())
    }

    /// The error for a name that does not exist.
    pub fn unknown(&self, name: &str) -> UnknownName {
        const SHOWN: usize = 3;
        const ALIKE: f64 = 0.7;
        let wanted = name.to_lowercase();
        let of_stage = |stage: &Stage| match strsim::damerau_levenshtein(&wanted, &stage.id) {
            0 => 1.0,
            1 => ALIKE,
            _ => 0.0,
        };
        let of_test = |test: &Test| {
            if wanted.contains("::") && test.id.starts_with(&wanted) {
                return 1.0;
            }
            let whole = strsim::normalized_damerau_levenshtein(&wanted, &test.id);
            whole.max(strsim::jaro_winkler(&wanted, test.function()))
        };
        let stages = self.stages.iter().map(|stage| (of_stage(stage), &stage.id));
        let tests = self.tests.iter().map(|test| (of_test(test), &test.id));
        let mut nearest: Vec<(f64, &String)> = stages.chain(tests).collect();
        nearest.retain(|(likeness, _)| *likeness >= ALIKE);
        nearest.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        let nearest = nearest.into_iter().take(SHOWN).map(|(_, id)| id.clone()).collect();
        UnknownName { name: name.into(), nearest }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_misses_are_offered_and_nonsense_is_not() {
        let text = r#"
            checkpoint_defaults = { points = 1, seeds = 1, time_limit_s = 1, step_limit = 1 }

            [[stage]]
            id = "2a"
            title = ""
            chapter = ""
            binary = "raft_2a"
            defaults = { points = 1, seeds = 1, time_limit_s = 1, step_limit = 1 }
            tests = [{ name = "re_election", title = "" }, { name = "initial_election", title = "" }]
        "#;
        let catalog = Catalog::read(text).unwrap();
        assert_eq!(catalog.unknown("2A").nearest.first().map(String::as_str), Some("2a"));
        let near = catalog.unknown("2a::inital_election").nearest;
        assert_eq!(near.first().map(String::as_str), Some("2a::initial_election"));
        let near = catalog.unknown("initial_elections").nearest;
        assert_eq!(near.first().map(String::as_str), Some("2a::initial_election"));
        assert_eq!(catalog.unknown("2a::init").nearest, ["2a::initial_election"]);
        assert_eq!(catalog.unknown("qqqqqqqqqq").nearest, Vec::<String>::new());
    }
}
