//! Mutants of designs other than the reference. They show what the tests miss in code that they were not tuned to.
//!
//! For example, `pure_core pure_core_kv` names a Raft and a service. Both replace the reference's, and a sample of their
//! mutants runs the required stages in order. The result is the first test that fails each mutant.

use std::collections::{BTreeMap, BTreeSet};

use lab::Error;
use lab::build::{self, Binaries};
use lab::kit::Kit;
use lab::run::runner;
use lab::students::labs;
use lab::terminal::progress::Progress;
use lab::terminal::put;
use labgrading::{Catalog, SeedRange, Test, bytes_hash};
use lablauncher::code::{REFERENCE, SOLUTION, reference_of, uses_file};
use labquiz::mutation::{Mutant, Mutated, Operators, Source, VARIABLE};
use labworktree::{Overlay, WorkTree};

use super::grading::{ALL, compiling, numbered};
use super::reports::{self, Case};
use crate::bugs::variants::required_code_of;
use crate::pool;

/// The size of a sample. A few of its mutants do not compile, and are left out.
const SAMPLE: usize = 42;

/// Some variants, with all their mutants.
pub(super) struct MutatedDesign {
    /// Their files, without a mutant.
    original: Overlay,
    mutated: Mutated,
}

impl MutatedDesign {
    pub(super) fn read(catalog: &Catalog, kit: &Kit, names: &[&str]) -> Result<MutatedDesign, Error> {
        let mut original = Overlay::default();
        for name in names {
            let overlay = required_code_of(catalog, kit, name)?;
            if overlay.files.is_empty() || overlay.files.iter().any(|(path, _)| original.hides(path)) {
                return Err(Error::Usage(format!(
                    "{name} has no files of its own here; name one variant for each lab,\n\
                     or none for the reference"
                )));
            }
            original.files.extend(overlay.files);
            original.without.extend(overlay.without);
        }
        let required = catalog.select(&[])?;
        let mut mutated = Mutated::default();
        for (path, content) in &original.files {
            if !required.iter().any(|test| uses_file(catalog, test, path)) {
                continue;
            }
            let Some(lab) = labs().iter().find(|lab| path.starts_with(reference_of(lab))) else { continue };
            let source = Source {
                lab,
                path: path.clone(),
                label: path.strip_prefix(REFERENCE).unwrap_or(path).display().to_string(),
                text: String::from_utf8_lossy(content).into(),
                operators: Operators::Plausible,
                appendix: String::new(),
            };
            mutated.add(source).map_err(Error::Kit)?;
        }
        Ok(MutatedDesign { original, mutated })
    }

    /// The design with one mutant, as a person would have written it.
    pub(super) fn with_mutant(&self, number: usize) -> Result<Overlay, Error> {
        let mutant = numbered(&self.mutated, number)?;
        Ok(self.with_files(self.mutated.plain(mutant)))
    }

    fn with_files(&self, mut changed: Overlay) -> Overlay {
        let mut files = self.original.files.clone();
        files.retain(|(path, _)| !changed.hides(path));
        changed.files.extend(files);
        Overlay { without: self.original.without.clone(), ..changed }
    }

    /// The mutants of the sample with this number. No two samples share a mutant.
    fn sample(&self, number: u64) -> Result<BTreeSet<usize>, Error> {
        let mut shuffled: Vec<&Mutant> = self.mutated.mutants.iter().collect();
        shuffled.sort_by_cached_key(|mutant| bytes_hash(mutant.name.as_bytes()));
        let samples = shuffled.len().div_ceil(SAMPLE);
        let Some(sample) = shuffled.chunks(SAMPLE).nth(number as usize) else {
            return Err(Error::Usage(format!(
                "there is no sample {number}; the required stages run {} mutants of this design,\n\
                 which make {samples} samples, counting from 0",
                shuffled.len()
            )));
        };
        Ok(sample.iter().map(|mutant| mutant.number).collect())
    }
}

/// Grades a sample of the mutants of the variants with these names, and prints the first test that catches each.
/// `with_reports` also measures the reports of the mutants that fail, and uses fewer seeds.
pub(crate) fn run(
    catalog: &Catalog,
    kit: &Kit,
    names: &[&str],
    sample: u64,
    with_reports: bool,
) -> Result<bool, Error> {
    let seeds = if with_reports { reports::SEEDS } else { ALL };
    let design = MutatedDesign::read(catalog, kit, names)?;
    let wanted = design.sample(sample)?;
    let mut tests = catalog.select(&[])?;
    let tree = WorkTree::of(kit, &[])?;
    let progress = Progress::exclusive("compiling the mutants");
    let overlay =
        |wanted: &BTreeSet<usize>| design.with_files(design.mutated.overlay(tree.files(), wanted, 0));
    let mutants = compiling(catalog, &tree, &tests, &design.mutated, wanted, overlay)?;
    let binaries = build::stages_unchecked(catalog, tree.kit(), &tests, SOLUTION, Some(&mut String::new()))?;
    let binaries = binaries.verdicts_only();

    progress.say("grading the design without a mutant");
    for grade in runner::all(&tests, &binaries, |_| seeds, |_| {})?.0 {
        if grade.class().is_some() {
            progress.make_room(|| {
                put(format_args!("{} is left out: it needs no mutant to fail\n", grade.test.id))
            });
            tests.retain(|test| test.id != grade.test.id);
        }
    }
    progress.say(format!("grading {} mutants", mutants.len()));
    let caught = pool::map(&vec![(); pool::cores()], &mutants, |(), mutant| {
        let mut judging = tests.clone();
        judging.retain(|test| uses_file(catalog, test, &mutant.file));
        let test =
            first_to_fail(&judging, &binaries.with_variable(VARIABLE, mutant.number.to_string()), seeds)?;
        let verdict = test.map_or("not caught", |test| &test.id);
        let Mutant { number, name, line, .. } = mutant;
        progress.make_room(|| put(format_args!("mutant-{number} (line {line}) {name}\n    {verdict}\n")));
        Ok(test)
    })?;
    drop(progress);

    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for test in &caught {
        *counts.entry(test.map_or("none", Test::stage)).or_default() += 1;
    }
    put("\n| first stage that fails | mutants |\n|---|--:|\n");
    for (stage, count) in counts {
        put(format_args!("| {stage} | {count} |\n"));
    }
    put(format_args!("\nTo run one: cargo lab replay TEST --bug mutant-N@{}\n", names.join(",")));
    if !with_reports {
        return Ok(true);
    }
    let mut cases = Vec::new();
    for (mutant, test) in mutants.into_iter().zip(caught) {
        let Some(test) = test else { continue };
        cases.push(Case {
            mutant,
            name: format!("mutant-{}@{}", mutant.number, names.join(",")),
            overlay: design.with_mutant(mutant.number)?,
            lines: design.mutated.changed_lines(mutant),
            tests: tests.iter().copied().filter(|other| other.stage() == test.stage()).collect(),
        });
    }
    reports::measure(catalog, kit, &tree, &tests, cases)
}

/// A test that fails, of the first stage that has one. Most mutants fail on the first seed, which is cheap to run.
fn first_to_fail<'a>(
    tests: &[&'a Test],
    binaries: &Binaries,
    all: SeedRange,
) -> Result<Option<&'a Test>, Error> {
    for stage in tests.chunk_by(|one, other| one.stage() == other.stage()) {
        for seeds in [SeedRange { first: 1, last: 1 }, all] {
            for &test in stage {
                if runner::failure_of(test, binaries, seeds)?.is_some() {
                    return Ok(Some(test));
                }
            }
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn design(names: &[&str]) -> Result<MutatedDesign, Error> {
        MutatedDesign::read(&Catalog::load().unwrap(), &Kit::find().unwrap(), names)
    }

    #[test]
    fn the_samples_divide_the_mutants_of_both_labs() {
        let design = design(&["pure_core", "pure_core_kv"]).unwrap();
        let mut all = Vec::new();
        for sample in (0..).map_while(|number| design.sample(number).ok()) {
            all.extend(sample);
        }
        all.sort_unstable();
        assert!(all.into_iter().eq(1..=design.mutated.mutants.len()));
        let first = design.sample(0).unwrap();
        for lab in ["raft/", "kv/"] {
            let is_drawn = |mutant: &Mutant| mutant.name.starts_with(lab) && first.contains(&mutant.number);
            assert!(design.mutated.mutants.iter().any(is_drawn), "{lab}");
        }
    }

    #[test]
    fn a_single_mutant_changes_one_file_and_has_no_switch() {
        let design = design(&["model_raft", "model_kv"]).unwrap();
        let mut changed = design.with_mutant(1).unwrap().files;
        assert_eq!(changed.len(), design.original.files.len());
        changed.retain(|file| !design.original.files.contains(file));
        assert_eq!(changed.len(), 1);
        assert!(!String::from_utf8_lossy(&changed[0].1).contains("mutant("));
    }

    #[test]
    fn two_designs_of_one_lab_are_refused() {
        assert!(matches!(design(&["pure_core", "select_loop"]), Err(Error::Usage(_))));
        assert!(matches!(design(&["reference"]), Err(Error::Usage(_))));
    }
}
