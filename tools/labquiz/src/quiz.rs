//! Chooses questions: in an order that a seed determines, and about different functions and rules.

use std::collections::BTreeSet;
use std::path::PathBuf;

use lab::Error;
use lab::kit::todos::has_todo;
use lab::students::{SourceFile, labs};
use labgrading::{Lab, Stage};
use labworktree::Overlay;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use crate::diff::is_small;
use crate::mutation::{Mutant, Mutated, Operators, Source};
use crate::question::{Kill, Question};
use crate::scope::supported;
use crate::solution::Solution;
use crate::suite::{FAULTY_SEEDS, Suite, Trial};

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

/// A mutant that may become a question.
struct Candidate {
    /// The index of its [`Part`].
    part: usize,
    mutant: Mutant,
    /// The seed on which it is tried next.
    seed: u64,
}

/// The questions about a solution.
pub struct Quiz<'a> {
    solution: &'a Solution<'a>,
    /// The stages that are asked about.
    stages: Vec<&'a Stage>,
    parts: Vec<Part<'a>>,
    /// The mutants that are still to be tried, in the order of the quiz's seed.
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
        let candidate =
            |mutant: &Mutant| Candidate { part: self.parts.len(), mutant: mutant.clone(), seed: 1 };
        self.untried.extend(mutated.mutants.iter().filter(is_usable).map(candidate));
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
            let repetition = |(Candidate { mutant, .. }, kill): &(Candidate, Kill<'_>)| {
                (self.uses_of_rule(kill), self.uses_of_function(mutant))
            };
            let Some(best) = (0..self.reserve.len()).min_by_key(|&index| repetition(&self.reserve[index]))
            else {
                return Ok(None);
            };
            let (Candidate { part, mutant, .. }, kill) = self.reserve.remove(best);
            progress("checking the answer");
            let source = self.parts[part].mutated.text_of(&mutant);
            if let Some(question) = Question::prove(self.solution, &mutant, source, &kill)? {
                self.asked.push((mutant, kill.rule_id));
                return Ok(Some(question));
            }
        }
    }

    /// Tries mutants until one violates a new rule, starting with the functions that have had the fewest questions.
    ///
    /// Most mutants that survive one seed survive them all, so they get another only once all others have been tried.
    fn fill_reserve(&mut self, progress: &dyn Fn(&str)) -> Result<(), Error> {
        let limit = self.reserve.len() + REPEATS_MAX;
        while self.reserve.len() < limit && self.reserve.iter().all(|(_, kill)| self.uses_of_rule(kill) > 0) {
            let ranks = self
                .untried
                .iter()
                .map(|candidate| (candidate.seed, self.uses_of_function(&candidate.mutant)));
            let Some((_, index)) = ranks.zip(0..).min() else { break };
            let part = self.untried[index].part;
            let Some(suite) = &self.parts[part].suite else {
                progress(&format!("building {} with its changes", self.parts[part].lab.package));
                self.build(part)?;
                continue;
            };
            let candidate = self.untried.remove(index);
            self.tried += usize::from(candidate.seed == 1);
            let alike = self.untried.iter().filter(|other| other.seed == candidate.seed).count();
            progress(&match candidate.seed {
                1 => format!("trying change {} of at most {}", self.tried, self.tried + alike),
                seed => format!("trying seed {seed} on the changes that passed; {alike} to go"),
            });
            match suite.try_mutant(candidate.mutant.number, candidate.seed)? {
                // A change that an earlier stage's test catches is about that stage.
                Trial::Killed(kill) if self.stages.iter().any(|stage| stage.id == kill.test.stage()) => {
                    self.reserve.push((candidate, kill));
                }
                Trial::Survived if candidate.seed < FAULTY_SEEDS => {
                    self.untried.push(Candidate { seed: candidate.seed + 1, ..candidate });
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Builds a part's suite, and forgets the mutants that it lacks.
    fn build(&mut self, index: usize) -> Result<(), Error> {
        let Part { lab, stages, mutated, .. } = &self.parts[index];
        let own = self.untried.iter().filter(|candidate| candidate.part == index);
        let wanted = BTreeSet::from_iter(own.take(MUTANTS_MAX).map(|candidate| candidate.mutant.number));
        let (lab, built) = (*lab, Suite::build(self.solution, stages, mutated, wanted));
        let mut suite = self.noting(lab, built)?;
        self.obstacles.extend(suite.as_mut().and_then(|suite| suite.obstacle.take()));
        let has = |mutant: &Mutant| {
            suite
                .as_ref()
                .is_some_and(|suite| suite.mutants.contains(&mutant.number) && suite.covers_any(&self.stages))
        };
        self.untried.retain(|candidate| candidate.part != index || has(&candidate.mutant));
        self.parts[index].suite = suite;
        Ok(())
    }

    /// Records an error that a lab's code has caused as an obstacle, so that the other labs still get questions.
    fn noting<T>(&mut self, lab: &Lab, result: Result<T, Error>) -> Result<Option<T>, Error> {
        self.obstacles.push(match result {
            Ok(value) => return Ok(Some(value)),
            Err(error @ (Error::Kit(_) | Error::Machine(_) | Error::Interrupted(_))) => return Err(error),
            Err(Error::DoesNotCompile { package, .. }) => format!("{package} does not compile"),
            Err(Error::Refused(findings)) => {
                let first = findings.first().map(|finding| format!(":\n{finding}")).unwrap_or_default();
                format!("lab {} uses code that is not allowed{first}", lab.id)
            }
            Err(
                Error::CompilerEnded { text, .. }
                | Error::NotRepeatable(text)
                | Error::ScenarioDied(text)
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
            _ => Some(format!("of {tried} changes tried, {asked} gave a question")),
        };
        self.obstacles.iter().cloned().chain(search).collect()
    }
}
