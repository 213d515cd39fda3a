//! Chooses questions: in an order that a seed determines, and about different functions and rules.

use std::collections::BTreeSet;
use std::path::PathBuf;

use lab::Error;
use lab::students::{SourceFile, labs};
use labgrading::{Lab, Stage, find_todos};
use labworktree::Overlay;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use crate::diff::is_small;
use crate::mutation::{Mutant, Mutated, Operators, Source};
use crate::question::{Kill, Question};
use crate::scope::supported;
use crate::solution::Solution;
use crate::suite::Suite;

/// The maximum number of mutants in a lab's build. A larger solution gets a sample.
const MUTANTS_MAX: usize = 400;

/// The search for a new rule ends after this many further changes that violate the rules of earlier questions.
const REPEATS_MAX: usize = 3;

/// A lab's mutants.
struct Part<'a> {
    lab: &'static Lab,
    /// Its stages, up to the last one that is asked about.
    stages: Vec<&'a Stage>,
    mutated: Mutated,
    /// Built when the first of its mutants is tried.
    suite: Option<Suite<'a>>,
}

/// A mutant, with the index of its [`Part`].
type Candidate = (usize, Mutant);

/// The questions about a solution.
pub struct Quiz<'a> {
    solution: &'a Solution<'a>,
    /// The stages that are asked about.
    stages: Vec<&'a Stage>,
    parts: Vec<Part<'a>>,
    /// The mutants that have not been tried, in the seed's order.
    untried: Vec<Candidate>,
    /// The mutants that are worth a question, but have not been asked about.
    reserve: Vec<(Candidate, Kill<'a>)>,
    /// The mutant and the rule of each question so far.
    asked: Vec<(Mutant, String)>,
    tried: usize,
    obstacles: Vec<String>,
}

impl<'a> Quiz<'a> {
    /// Finds the mutants for `stages`. Stages that still have a `todo!` are left out, unless all do.
    ///
    /// # Errors
    ///
    /// If the work tree cannot be written.
    pub fn new(solution: &'a Solution<'a>, stages: &[&'a Stage], seed: u64) -> Result<Quiz<'a>, Error> {
        let mut quiz = Quiz {
            solution,
            stages: Vec::new(),
            parts: Vec::new(),
            untried: Vec::new(),
            reserve: Vec::new(),
            asked: Vec::new(),
            tried: 0,
            obstacles: Vec::new(),
        };
        solution.lay_over(Overlay::default())?;
        for lab in labs() {
            let mut stages = Vec::from_iter(stages.iter().copied().filter(|stage| stage.lab() == lab.id));
            let tests = Vec::from_iter(stages.iter().flat_map(|stage| solution.catalog.tests_of(&stage.id)));
            let Some(files) = quiz.noting(lab, solution.files_of(lab, &tests))? else { continue };
            let finished = stages.iter().take_while(|stage| !has_todo(&files, stage)).count();
            stages.truncate(finished.max(usize::from(quiz.stages.is_empty())));
            if !files.is_empty() && !stages.is_empty() {
                quiz.add(lab, &stages, files);
            }
        }
        let mut random = SplitMix64::seed_from_u64(seed);
        let mut ranked =
            Vec::from_iter(quiz.untried.drain(..).map(|candidate| (random.next_u64(), candidate)));
        ranked.sort_by_key(|(rank, _)| *rank);
        quiz.untried = ranked.into_iter().map(|(_, candidate)| candidate).collect();
        Ok(quiz)
    }

    /// Adds the mutants of a lab's files.
    fn add(&mut self, lab: &'static Lab, stages: &[&'a Stage], files: Vec<SourceFile>) {
        let mut mutated = Mutated::default();
        for SourceFile { path, text } in files {
            let (operators, appendix) = (Operators::Plausible, String::new());
            let source = Source { lab, path: PathBuf::from(&path), label: path, text, operators, appendix };
            self.obstacles.extend(mutated.add(source).err());
        }
        let is_usable = |mutant: &&Mutant| {
            mutant.change.as_ref().is_some_and(|change| is_small(mutated.text_of(mutant), change))
        };
        self.untried.extend(
            mutated.mutants.iter().filter(is_usable).map(|mutant| (self.parts.len(), mutant.clone())),
        );
        let mut built =
            Vec::from_iter(supported(self.solution.catalog).filter(|stage| stage.lab() == lab.id));
        while built.pop_if(|last| stages.iter().all(|stage| stage.id != last.id)).is_some() {}
        self.parts.push(Part { lab, stages: built, mutated, suite: None });
        self.stages.extend(stages);
    }

    /// Finds the next question, and leaves its change in the work tree. Calls `progress` with what it is doing.
    ///
    /// # Errors
    ///
    /// If the kit or the machine is at fault, or if the user interrupts the search.
    pub fn next(&mut self, progress: &dyn Fn(&str)) -> Result<Option<Question>, Error> {
        loop {
            self.fill_reserve(progress)?;
            let repetition = |((_, mutant), kill): &(Candidate, Kill<'_>)| {
                (self.uses_of_rule(kill), self.uses_of_function(mutant))
            };
            let Some(best) = (0..self.reserve.len()).min_by_key(|&index| repetition(&self.reserve[index]))
            else {
                return Ok(None);
            };
            let ((part, mutant), kill) = self.reserve.remove(best);
            progress("checking the answer");
            let source = self.parts[part].mutated.text_of(&mutant);
            if let Some(question) = Question::prove(self.solution, &mutant, source, &kill)? {
                self.asked.push((mutant, kill.rule_id));
                return Ok(Some(question));
            }
        }
    }

    /// Tries mutants until one violates a new rule, starting with the functions that have had the fewest questions.
    fn fill_reserve(&mut self, progress: &dyn Fn(&str)) -> Result<(), Error> {
        let limit = self.reserve.len() + REPEATS_MAX;
        while self.reserve.len() < limit && self.reserve.iter().all(|(_, kill)| self.uses_of_rule(kill) > 0) {
            let uses = |&index: &usize| self.uses_of_function(&self.untried[index].1);
            let Some(index) = (0..self.untried.len()).min_by_key(uses) else { break };
            let part = self.untried[index].0;
            let Some(suite) = &self.parts[part].suite else {
                progress(&format!("building {} with its changes", self.parts[part].lab.package));
                self.build(part)?;
                continue;
            };
            let (_, mutant) = self.untried.remove(index);
            self.tried += 1;
            progress(&format!("trying change {} of at most {}", self.tried, self.tried + self.untried.len()));
            // A change that an earlier stage's test catches is about that stage.
            let is_in_scope = |kill: &Kill<'_>| self.stages.iter().any(|stage| stage.id == kill.test.stage());
            if let Some(kill) = suite.kill(mutant.number)?.filter(is_in_scope) {
                self.reserve.push(((part, mutant), kill));
            }
        }
        Ok(())
    }

    /// Builds a part's suite, and forgets the mutants that it lacks.
    fn build(&mut self, index: usize) -> Result<(), Error> {
        let Part { lab, stages, mutated, .. } = &self.parts[index];
        let own = self.untried.iter().filter(|(part, _)| *part == index);
        let wanted = BTreeSet::from_iter(own.take(MUTANTS_MAX).map(|(_, mutant)| mutant.number));
        let (lab, built) = (*lab, Suite::build(self.solution, stages, mutated, wanted));
        let mut suite = self.noting(lab, built)?;
        self.obstacles.extend(suite.as_mut().and_then(|suite| suite.obstacle.take()));
        let has = |mutant: &Mutant| {
            suite
                .as_ref()
                .is_some_and(|suite| suite.mutants.contains(&mutant.number) && suite.covers_any(&self.stages))
        };
        self.untried.retain(|(part, mutant)| *part != index || has(mutant));
        self.parts[index].suite = suite;
        Ok(())
    }

    /// Records an error that a lab's code has caused as an obstacle, so that the other labs still get questions.
    fn noting<T>(&mut self, lab: &Lab, result: Result<T, Error>) -> Result<Option<T>, Error> {
        self.obstacles.push(match result {
            Ok(value) => return Ok(Some(value)),
            Err(error @ (Error::Kit(_) | Error::Interrupted(_))) => return Err(error),
            Err(Error::DoesNotCompile { package, .. }) => format!("{package} does not compile"),
            Err(Error::Refused(findings)) => {
                format!(
                    "lab {} uses code that is not allowed:\n{}",
                    lab.id,
                    lab::lint::describe(&findings).trim_end()
                )
            }
            Err(
                Error::CompilerEnded { text, .. }
                | Error::NotRepeatable(text)
                | Error::NeverStarts(text)
                | Error::Usage(text),
            ) => text,
        });
        Ok(None)
    }

    fn uses_of_rule(&self, kill: &Kill<'_>) -> usize {
        self.asked.iter().filter(|(_, rule)| *rule == kill.rule_id).count()
    }

    fn uses_of_function(&self, mutant: &Mutant) -> usize {
        self.asked
            .iter()
            .filter(|(other, _)| (&other.file, &other.extent) == (&mutant.file, &mutant.extent))
            .count()
    }

    /// Why [`Quiz::next`] has found no further question. It says nothing about the changes that no test caught.
    pub fn reasons(&self) -> Vec<String> {
        let (tried, asked) = (self.tried, self.asked.len());
        let search = match tried {
            0 => self.obstacles.is_empty().then(|| "the code has no statement or condition to change".into()),
            _ => Some(format!(
                "of {tried} changes tried, {asked} passed without faults and failed a test with faults"
            )),
        };
        self.obstacles.iter().cloned().chain(search).collect()
    }
}

fn has_todo(files: &[SourceFile], stage: &Stage) -> bool {
    let name = stage.id.to_uppercase();
    files
        .iter()
        .flat_map(|file| find_todos(&file.text))
        .any(|(_, text)| text.is_some_and(|text| text.starts_with(&name)))
}
