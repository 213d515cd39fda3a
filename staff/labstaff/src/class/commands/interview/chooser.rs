//! Chooses a sheet's questions: changes that a test with faults catches, about different functions and rules.

use lab::Error;
use labgrading::Stage;
use labquiz::mutation::Mutant;
use labquiz::{Changes, Part, SmallChange, Solution};

use super::question::{Kill, Question};
use super::suite::{FAULTY_SEEDS, Suite, Trial};

/// The search for a new rule ends after this many further changes that violate the rules of earlier questions.
const REPEATS_MAX: usize = 3;

/// A change that may become a question.
struct Candidate {
    change: SmallChange,
    /// The seed on which it is tried next.
    seed: u64,
}

/// The questions about a solution.
pub(super) struct Chooser<'a> {
    solution: &'a Solution<'a>,
    changes: Changes<'a>,
    /// One for each part, built when the first of its mutants is tried.
    suites: Vec<Option<Suite<'a>>>,
    /// The mutants that are still to be tried, in the order of the seed.
    untried: Vec<Candidate>,
    /// The mutants that are worth a question, but have not been asked about.
    reserve: Vec<(Candidate, Kill<'a>)>,
    /// The mutant and the rule of each question so far.
    asked: Vec<(Mutant, String)>,
    tried: usize,
}

impl<'a> Chooser<'a> {
    pub(super) fn new(
        solution: &'a Solution<'a>,
        stages: &[&'a Stage],
        seed: u64,
    ) -> Result<Chooser<'a>, Error> {
        let changes = Changes::find(solution, stages, seed)?;
        Ok(Chooser {
            solution,
            suites: changes.parts.iter().map(|_| None).collect(),
            untried: changes.all.iter().map(|change| Candidate { change: change.clone(), seed: 1 }).collect(),
            changes,
            reserve: Vec::new(),
            asked: Vec::new(),
            tried: 0,
        })
    }

    /// Finds the next question. Calls `progress` with what it is doing.
    pub(super) fn next(&mut self, progress: &dyn Fn(&str)) -> Result<Option<Question>, Error> {
        loop {
            self.fill_reserve(progress)?;
            let repetition = |(Candidate { change, .. }, kill): &(Candidate, Kill<'_>)| {
                (self.uses_of_rule(kill), self.uses_of_function(&change.mutant))
            };
            let Some(best) = (0..self.reserve.len()).min_by_key(|&index| repetition(&self.reserve[index]))
            else {
                return Ok(None);
            };
            let (Candidate { change, .. }, kill) = self.reserve.remove(best);
            progress("checking the answer");
            if let Some(question) = Question::prove(self.solution, &self.changes, &change, &kill)? {
                self.asked.push((change.mutant, kill.rule_id));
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
                .map(|candidate| (candidate.seed, self.uses_of_function(&candidate.change.mutant)));
            let Some((_, index)) = ranks.zip(0..).min() else { break };
            let part = self.untried[index].change.part;
            let Some(suite) = &self.suites[part] else {
                progress(&format!("building {} with its changes", self.changes.parts[part].lab.package));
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
            match suite.try_mutant(candidate.change.mutant.number, candidate.seed)? {
                // A change that an earlier stage's test catches is about that stage.
                Trial::Killed(kill) if self.changes.asks_about(kill.test.stage()) => {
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
        let Part { lab, ref stages, ref mutated } = self.changes.parts[index];
        let built = Suite::build(self.solution, stages, mutated, self.changes.wanted(index));
        let mut suite = self.changes.noting(lab, built)?;
        self.changes.obstacles.extend(suite.as_mut().and_then(|suite| suite.obstacle.take()));
        let has = |mutant: &Mutant| {
            suite.as_ref().is_some_and(|suite| {
                suite.mutants.contains(&mutant.number) && suite.covers_any(&self.changes.stages)
            })
        };
        self.untried.retain(|Candidate { change, .. }| change.part != index || has(&change.mutant));
        self.suites[index] = suite;
        Ok(())
    }

    fn uses_of_rule(&self, kill: &Kill<'_>) -> usize {
        self.asked.iter().filter(|(_, rule)| *rule == kill.rule_id).count()
    }

    fn uses_of_function(&self, mutant: &Mutant) -> usize {
        self.asked.iter().filter(|(other, _)| other.shares_function_with(mutant)).count()
    }

    /// Why [`Chooser::next`] has found no further question.
    pub(super) fn reasons(&self) -> Vec<String> {
        self.changes.reasons(self.tried, self.asked.len())
    }
}
