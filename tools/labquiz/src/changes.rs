//! The changes to a solution that may become questions, in an order that a seed determines.

use std::collections::BTreeSet;
use std::path::PathBuf;

use lab::Error;
use lab::kit::todos::has_todo;
use lab::students::{SourceFile, labs};
use labgrading::{Lab, Stage};
use labworktree::Overlay;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use crate::diff::{self, Excerpt};
use crate::mutation::{Mutant, Mutated, Operators, Source};
use crate::scope::supported;
use crate::solution::Solution;

/// The maximum number of mutants in a lab's build. A larger solution gets a sample.
const MUTANTS_MAX: usize = 400;

/// A lab's mutants.
#[derive(Debug)]
pub struct Part<'a> {
    /// The lab.
    pub lab: &'static Lab,
    /// Its stages, up to the last one that is asked about.
    pub stages: Vec<&'a Stage>,
    /// Its files, with all mutants.
    pub mutated: Mutated,
}

/// A change that a reader can take in at a glance.
#[derive(Clone, Debug)]
pub struct SmallChange {
    /// The index of its [`Part`].
    pub part: usize,
    /// The mutant that makes it.
    pub mutant: Mutant,
}

/// The changes to a solution.
#[derive(Debug, Default)]
pub struct Changes<'a> {
    /// The stages that are asked about.
    pub stages: Vec<&'a Stage>,
    /// The labs of those stages.
    pub parts: Vec<Part<'a>>,
    /// The changes, shuffled.
    pub all: Vec<SmallChange>,
    /// Why some stages have no questions.
    pub obstacles: Vec<String>,
}

impl<'a> Changes<'a> {
    /// Finds the changes for `stages`. Stages that still have a `todo!` are left out, unless all do.
    ///
    /// # Errors
    ///
    /// If the work tree cannot be written.
    pub fn find(solution: &Solution<'a>, stages: &[&'a Stage], seed: u64) -> Result<Changes<'a>, Error> {
        let mut changes = Changes::default();
        solution.lay_over(Overlay::default())?;
        for lab in labs() {
            let mut stages: Vec<&Stage> =
                stages.iter().copied().filter(|stage| stage.lab() == lab.id).collect();
            let tests: Vec<_> =
                stages.iter().flat_map(|stage| solution.catalog.tests_of(&stage.id)).collect();
            let Some(files) = changes.noting(lab, solution.files_of(lab, &tests))? else { continue };
            let finished = stages.iter().take_while(|stage| !has_todo(&files, stage)).count();
            stages.truncate(finished.max(usize::from(changes.stages.is_empty())));
            if !files.is_empty() && !stages.is_empty() {
                changes.add(solution, lab, &stages, files);
            }
        }
        changes.all = shuffled(changes.all, seed);
        Ok(changes)
    }

    /// Adds the mutants of a lab's files.
    fn add(
        &mut self,
        solution: &Solution<'a>,
        lab: &'static Lab,
        stages: &[&'a Stage],
        files: Vec<SourceFile>,
    ) {
        let mut mutated = Mutated::default();
        for SourceFile { path, text } in files {
            let operators = Operators::Plausible;
            let source = Source {
                lab,
                path: PathBuf::from(&path),
                label: path,
                text,
                operators,
                appendix: String::new(),
            };
            self.obstacles.extend(mutated.add(source).err());
        }
        for mutant in &mutated.mutants {
            if mutant.change.as_ref().is_some_and(|change| diff::is_small(mutated.text_of(mutant), change)) {
                self.all.push(SmallChange { part: self.parts.len(), mutant: mutant.clone() });
            }
        }
        let mut built: Vec<&Stage> =
            supported(solution.catalog).filter(|stage| stage.lab() == lab.id).collect();
        while built.pop_if(|last| stages.iter().all(|stage| stage.id != last.id)).is_some() {}
        self.parts.push(Part { lab, stages: built, mutated });
        self.stages.extend(stages);
    }

    /// The numbers of the mutants that a part's build should have.
    pub fn wanted(&self, part: usize) -> BTreeSet<usize> {
        let own = self.all.iter().filter(|change| change.part == part);
        own.take(MUTANTS_MAX).map(|change| change.mutant.number).collect()
    }

    /// True if the stage with this ID is asked about.
    pub fn asks_about(&self, stage: &str) -> bool {
        self.stages.iter().any(|asked| asked.id == stage)
    }

    /// The change as a person would make it, without the other mutants.
    pub fn plain(&self, SmallChange { part, mutant }: &SmallChange) -> Overlay {
        self.parts[*part].mutated.plain(mutant)
    }

    /// The change, as a question shows it.
    pub fn excerpt(&self, SmallChange { part, mutant }: &SmallChange) -> Excerpt {
        Excerpt {
            file: mutant.file.to_string_lossy().into_owned(),
            function: mutant.function.clone(),
            diff: diff::diff(
                self.parts[*part].mutated.text_of(mutant),
                mutant.small_change(),
                &mutant.extent,
            ),
        }
    }

    /// Records an error that a lab's code has caused as an obstacle, so that the other labs still get questions.
    ///
    /// # Errors
    ///
    /// Any other error.
    pub fn noting<T>(&mut self, lab: &Lab, result: Result<T, Error>) -> Result<Option<T>, Error> {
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

    /// Why there is no further question. It says nothing about the changes with which no run failed.
    pub fn reasons(&self, tried: usize, asked: usize) -> Vec<String> {
        let search = match tried {
            0 => self.obstacles.is_empty().then(|| "the code has no statement or condition to change".into()),
            _ => Some(format!("of {tried} changes tried, {asked} gave a question")),
        };
        self.obstacles.iter().cloned().chain(search).collect()
    }
}

/// The items in an order that depends only on `seed`, in every release.
pub fn shuffled<T>(items: Vec<T>, seed: u64) -> Vec<T> {
    let mut random = SplitMix64::seed_from_u64(seed);
    let mut ranked: Vec<(u64, T)> = items.into_iter().map(|item| (random.next_u64(), item)).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, item)| item).collect()
}
