//! Measures how well reports lead to mistakes that they were not tuned to: the mutants of other designs.
//!
//! Each mutant is built as plain source, and runs the stage that catches it. Of the report that a student would see
//! first, this notes the row that shows the changed line, and any flaw.

use std::ops::RangeInclusive;
use std::path::Path;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::next_step::first_failure;
use lab::run::runner;
use lab::students::labs;
use lab::terminal::progress::Progress;
use lab::terminal::put;
use labgrading::{Catalog, Lab, SeedRange, Test, bytes_hash};
use lablauncher::code::reference_of;
use labquiz::mutation::Mutant;
use labtrace::report::Layout;
use labworktree::{Overlay, WorkTree};

use crate::bugs::builder::Builder;
use crate::bugs::bundle::{Bundle, Member};
use crate::bugs::collection::replay_suffix;
use crate::bugs::flaws::flaw;
use crate::pool;
use crate::profile::Profile;

pub(super) const SEEDS: SeedRange = SeedRange { first: 1, last: 3 };

/// The number of reports that are measured.
const REPORTS: usize = 25;

/// A terminal, and the rows of a report that fit on its first screen.
const LAYOUT: Layout = Layout::Terminal(100);
const FIRST_SCREEN: usize = 24;

/// The folder for the reports, within the target folder.
const FOLDER: &str = "lab/mutant-reports";

/// A mutant that fails a test.
pub(super) struct Case<'a> {
    pub(super) mutant: &'a Mutant,
    /// What `--bug` calls it.
    pub(super) name: String,
    /// Its design, with the change.
    pub(super) overlay: Overlay,
    /// The lines that count as the change.
    pub(super) lines: RangeInclusive<usize>,
    /// The tests of the first stage that it fails.
    pub(super) tests: Vec<&'a Test>,
}

struct Measured {
    /// The first row that shows the change, counting from 0.
    row: Option<usize>,
    flaw: Option<String>,
}

/// Prints the figures for some of the `cases`, and saves their reports. Returns false if a report is flawed.
pub(super) fn measure(
    catalog: &Catalog,
    kit: &Kit,
    tree: &WorkTree,
    tests: &[&Test],
    mut cases: Vec<Case<'_>>,
) -> Result<bool, Error> {
    cases.sort_by_cached_key(|case| bytes_hash(case.mutant.name.as_bytes()));
    cases.truncate(REPORTS);
    let progress = Progress::exclusive("measuring the reports");
    let mut results = Vec::new();
    for lab in labs() {
        let own: Vec<&Case> =
            cases.iter().filter(|case| case.mutant.file.starts_with(reference_of(lab))).collect();
        if own.is_empty() {
            continue;
        }
        let bundle = bundle_of(lab, tree, &own)?;
        results.extend(pool::map(&vec![(); pool::cores()], &own, |(), case| {
            let builder = Builder {
                catalog,
                kit,
                tree,
                profile: Profile::UnoptimizedLab(&lab.package),
                overlay: &case.overlay,
                bundle: Some((&bundle, &case.name)),
                habit: None,
                replay_suffix: replay_suffix(&case.name),
            };
            let measured = case.measure(&builder, tests)?;
            let place = measured.row.map_or("not shown".into(), |row| format!("on row {}", row + 1));
            let flaw = measured.flaw.as_ref().map(|flaw| format!("; FLAW: {flaw}")).unwrap_or_default();
            progress.make_room(|| put(format_args!("{}: the change is {place}{flaw}\n", case.name)));
            Ok(measured)
        })?);
    }
    drop(progress);
    let rows: Vec<usize> = results.iter().filter_map(|measured| measured.row).collect();
    let early = rows.iter().filter(|&&row| row < FIRST_SCREEN).count();
    let flawed = results.iter().filter(|measured| measured.flaw.is_some()).count();
    put(format_args!(
        "\n{} reports: {} show the change, {early} in their first {FIRST_SCREEN} rows; {flawed} flawed\nThey are in {}\n",
        results.len(),
        rows.len(),
        kit.target().join(FOLDER).display()
    ));
    Ok(flawed == 0)
}

/// One build for the mutants of `lab`. The design's other labs are the same for all of them.
fn bundle_of(lab: &Lab, tree: &WorkTree, cases: &[&Case<'_>]) -> Result<Bundle, Error> {
    let mut members = Vec::new();
    let mut others = Vec::new();
    for case in cases {
        let files = case.overlay.files.iter().cloned();
        let (own, rest) = files.partition(|(path, _)| path.starts_with(reference_of(lab)));
        others = rest;
        members.extend(Member::of(&case.name, tree.files(), &Overlay { files: own, ..case.overlay.clone() }));
    }
    let mut bundle = match Bundle::of(&members, tree.files()) {
        Some(bundle) if members.len() == cases.len() => bundle,
        _ => return Err(Error::Kit(format!("the mutants of lab {} cannot share a build", lab.id))),
    };
    bundle.overlay.files.extend(others);
    bundle.overlay.without.extend_from_slice(&cases[0].overlay.without);
    Ok(bundle)
}

impl Case<'_> {
    /// `all` are the tests of every case, which share one build.
    fn measure(&self, builder: &Builder<'_>, all: &[&Test]) -> Result<Measured, Error> {
        let binaries = builder.build(all)?;
        let grades = runner::all(&self.tests, &binaries.verdicts_only(), |_| SEEDS, |_| {})?;
        let passes = || Error::Kit(format!("{} passes as plain source", self.name));
        let first = first_failure(builder.catalog, &grades).ok_or_else(passes)?;
        let grade = runner::failure_of(&first.test, &binaries, SEEDS)?.ok_or_else(passes)?;
        let mut report = grade.report().unwrap_or_default();
        let text = builder.render(&mut report, LAYOUT);
        let path = builder.kit.target().join(FOLDER).join(format!("{}.txt", self.name));
        disk::write(&path, format!("line {}, {}\n\n{text}", self.mutant.line, self.mutant.name))?;
        let shown = report.shown_statements(LAYOUT).into_iter().find(|code| {
            Path::new(&code.file) == self.mutant.file
                && code.lines.clone().any(|line| self.lines.contains(&line))
        });
        let flaw = match grade.trace().map(|trace| trace.open()) {
            Some(Ok(trace)) => flaw(&trace),
            Some(Err(_)) => Some("its trace is unreadable".into()),
            // A run that ends its process leaves no trace.
            None => None,
        };
        Ok(Measured { row: shown.map(|code| code.row), flaw })
    }
}
