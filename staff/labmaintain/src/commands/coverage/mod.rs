//! `cargo lab coverage`: runs the reference with coverage probes, and compares the hits with what each stage declares.

mod declared;
mod hits;
mod table;

use clap::Args;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::grade::Grades;
use lab::run::runner;
use lab::terminal::put;
use lab::{Error, build};
use labgrading::{Catalog, ENUMERATED_PROBE, PROBES_VARIABLE, SeedRange, TRUNCATED_PROBE, Test};
use lablauncher::code::SOLUTION;
use labworktree::WorkTree;

use self::declared::{DECLARATIONS, Declarations, Declared};
use self::hits::Hits;
use crate::bugs::{has_probe, model_solution};

/// The text of `cargo lab coverage --help`.
pub(crate) const HELP: &str = "\
Report how often the tests reach the situations that each stage declares in staff/bugs/coverage.toml: each operation \
during each fault, each size class, and each boundary value.

The reference runs on seeds 1 to 20 with coverage probes enabled. Without arguments, the command runs every stage and \
writes target/lab/COVERAGE.md. With stages, it prints their tables instead. The tests that enumerate cases also run on the \
model solution. Both solutions must reach the last case before the test runs out of time.

Exit codes: 0 every situation and case was reached; 1 some were not; 2 usage error; 3 a solution failed a test, or the kit \
itself failed; 4 interrupted.";

/// The seeds of a default `cargo lab test`.
const SEEDS: SeedRange = SeedRange { first: 1, last: 20 };

/// The report's path within the target folder.
const REPORT: &str = "lab/COVERAGE.md";

#[derive(Args, Debug)]
pub(crate) struct CoverageArguments {
    /// Stages, such as 3a; all of them by default.
    #[arg(value_name = "STAGE")]
    stages: Vec<String>,
    /// Only print the summary, and write no report.
    #[arg(long, conflicts_with = "stages")]
    check: bool,
}

/// Returns true if every declared situation was reached.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, arguments: &CoverageArguments) -> Result<bool, Error> {
    let declarations = Declarations::read(kit)?;
    let named = catalog.select(&arguments.stages)?;
    let is_named = |id: &str| arguments.stages.is_empty() || named.iter().any(|test| test.stage() == id);
    let ids = catalog.stages.iter().map(|stage| stage.id.as_str()).filter(|id| is_named(id));
    let stages = ids.map(|id| declarations.of(id)).collect::<Result<Vec<Declared>, Error>>()?;
    let tests: Vec<&Test> = catalog.tests.iter().filter(|test| is_named(test.stage())).collect();
    let binaries = build::stages(catalog, kit, &tests, SOLUTION, None)?.with_variable(PROBES_VARIABLE, "1");
    let grades = runner::all(&tests, &binaries, |_| SEEDS, |_| {})?;
    if let Some(grade) = grades.0.iter().find(|grade| grade.failure().is_some()) {
        let id = &grade.test.id;
        return Err(Error::Kit(format!("the reference fails {id}; run `cargo lab test {id} --solution`")));
    }
    let measure = |stage: Declared| {
        let grades = grades.0.iter().filter(|grade| grade.test.stage() == stage.id);
        let hits = Hits::of(grades.flat_map(|grade| grade.metrics()));
        (stage, hits)
    };
    let measured: Vec<(Declared, Hits)> = stages.into_iter().map(measure).collect();
    if arguments.check {
        put(format_args!("{}", table::summary(&measured)));
    } else if arguments.stages.is_empty() {
        let path = kit.target().join(REPORT);
        disk::write(&path, table::report(&measured))?;
        put(format_args!("{}\nwrote {}\n", table::summary(&measured), path.display()));
    } else {
        measured.iter().for_each(|(stage, hits)| put(format_args!("{}\n", table::section(stage, hits))));
    }
    let missed = missed(&measured);
    let truncated = truncated(catalog, kit, &grades)?;
    if !truncated.is_empty() {
        eprintln!("these tests ran out of time before their last case:\n  {}", truncated.join("\n  "));
        eprintln!("Shorten their episodes, or spread them over more tests.");
    }
    if !missed.is_empty() {
        eprintln!("never reached on seeds {} to {}:\n  {}", SEEDS.first, SEEDS.last, missed.join("\n  "));
        eprintln!("Make a test reach them, or correct {DECLARATIONS}.");
    }
    Ok(missed.is_empty() && truncated.is_empty())
}

/// The enumerating tests that skip cases for lack of time, with the reference or with the model solution.
fn truncated(catalog: &Catalog, kit: &Kit, reference: &Grades) -> Result<Vec<String>, Error> {
    let enumerating = reference.0.iter().filter(|grade| has_probe(grade, ENUMERATED_PROBE));
    let tests = Vec::from_iter(enumerating.map(|grade| &grade.test));
    if tests.is_empty() {
        return Ok(Vec::new());
    }
    let tree = WorkTree::of(kit, &[])?;
    tree.lay_over(&model_solution(kit)?)?;
    let binaries = build::stages_unchecked(catalog, tree.kit(), &tests, SOLUTION, None)?;
    let model = runner::all(&tests, &binaries.with_variable(PROBES_VARIABLE, "1"), |_| SEEDS, |_| {})?;
    if let Some((grade, failure)) = model.0.iter().find_map(|grade| Some((grade, grade.failure()?))) {
        return Err(Error::Kit(format!("the model solution fails {}: {}", grade.test.id, failure.summary)));
    }
    Ok([truncated_in(reference, "the reference"), truncated_in(&model, "the model solution")].concat())
}

fn truncated_in(grades: &Grades, code: &str) -> Vec<String> {
    let truncated = grades.0.iter().filter(|grade| has_probe(grade, TRUNCATED_PROBE));
    truncated.map(|grade| format!("{}, with {code}", grade.test.id)).collect()
}

/// The declared situations that no run reached, each with its stage.
fn missed(measured: &[(Declared, Hits)]) -> Vec<String> {
    let of_stage = |(stage, hits): &(Declared, Hits)| {
        let missed = stage.all().into_iter().filter(|situation| hits.seeds(situation) == 0);
        let short = stage.distinct.iter().filter(|&(space, &least)| hits.distinct(space) < least);
        let missed = missed
            .chain(short.map(|(space, least)| {
                format!("{least} distinct {space}, but only {}", hits.distinct(space))
            }));
        Vec::from_iter(missed.map(|situation| format!("{}: {situation}", stage.id)))
    };
    measured.iter().flat_map(of_stage).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use labgrading::PROBE_PREFIX;

    use super::*;

    #[test]
    fn an_operation_that_never_meets_a_fault_is_missed() {
        let text =
            "[lists]\nfaults = ['crash', 'pause']\n[stages.9a]\noperations = ['get']\nfaults = ['@faults']";
        let stage = Declarations::parse(text).unwrap().of("9a").unwrap();
        let reached = ["crash", "pause", "get during crash"];
        let metrics = BTreeMap::from(reached.map(|situation| (format!("{PROBE_PREFIX}{situation}"), 2.0)));
        let hits = Hits::of([(1, &metrics), (1, &metrics), (4, &metrics)].into_iter());
        assert_eq!((hits.seeds("crash"), hits.total("crash")), (2, 6));
        assert_eq!(missed(&[(stage, hits)]), ["9a: get during pause"]);
    }

    #[test]
    fn repeating_a_case_does_not_cover_its_space() {
        let stage = Declarations::parse("[stages.9a]\ndistinct.races = 2").unwrap().of("9a").unwrap();
        let metrics = BTreeMap::from([(format!("{PROBE_PREFIX}races: one"), 2.0)]);
        let hits = Hits::of([(1, &metrics), (2, &metrics)].into_iter());
        assert_eq!(missed(&[(stage, hits)]), ["9a: 2 distinct races, but only 1"]);
    }
}
