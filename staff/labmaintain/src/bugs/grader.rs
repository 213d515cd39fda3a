//! Grades one bug, variant or step according to the options.

use std::collections::BTreeMap;
use std::path::PathBuf;

use lab::Error;
use lab::build::Binaries;
use lab::kit::Kit;
use lab::run::grade::Grades;
use lab::run::runner;
use lab::run::traces::file_name;
use labgrading::{Catalog, SeedRange, Test};
use lablauncher::code::SOLUTION;
use laboutput::Folder;
use labworktree::{Overlay, WorkTree};

use super::builder::Builder;
use super::bundle::Bundle;
use super::collection::{Bug, replay_suffix};
use super::detection::{self, Detection};
use super::habits::{EXCEPTIONS, Exceptions, Habit};
use super::outcome::{Measurement, Outcome, TableEntry};
use super::selection::{Selection, Subject};
use super::variants::VARIANT_SEEDS;
use super::{golden, ranges, steps, table};
use crate::profile::Profile;

/// The options of `cargo lab bugs` that affect a result.
#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) seeds: Option<u64>,
    /// Which range of seeds the variants run.
    pub(crate) sample: Option<u64>,
    /// IDs of stages and tests to run instead of the defaults.
    pub(crate) stages: Option<Vec<String>>,
    pub(crate) ranges: Option<u64>,
    pub(crate) traces: Option<PathBuf>,
    /// Whether to run the recorded test first even for bugs that are named explicitly.
    pub(crate) quick: bool,
    /// Whether to run only what `TABLE.md` and `REPORTS.md` need.
    pub(crate) table: bool,
    /// Whether to run only the test whose report appears in `REPORTS.md`.
    pub(crate) reports_only: bool,
    /// Whether to rewrite the golden reports instead of comparing them.
    pub(crate) rewrite: bool,
    /// The substitution that is made after each patch.
    pub(crate) habit: Option<Habit>,
}

pub(super) struct Grader<'a> {
    pub(super) catalog: &'a Catalog,
    pub(super) kit: &'a Kit,
    pub(super) selection: &'a Selection,
    pub(super) options: &'a Options,
    /// The test recorded in the table for each bug.
    pub(super) recorded: BTreeMap<String, String>,
    /// Empty without a habit.
    pub(super) exceptions: Exceptions,
}

impl Grader<'_> {
    /// False for steps, whose flags differ, and for bugs that run all tests, whose traces must name the real files.
    pub(super) fn may_bundle(&self, subject: &Subject) -> bool {
        match subject {
            Subject::Bug(bug) => self.options.reports_only || self.is_quick(bug),
            Subject::Variant(_) => true,
            Subject::Malformed(_) | Subject::Step(_) => false,
        }
    }

    /// The profile for a subject's build. A bundle's build serves all of its members.
    pub(super) fn profile(&self, subject: &Subject, bundle: Option<&Bundle>) -> Profile {
        let variants = bundle.map_or(1, Bundle::size);
        match subject {
            Subject::Bug(_) if self.may_bundle(subject) => {
                bundle.map_or(Profile::Unoptimized, |bundle| Profile::UnoptimizedLab(&bundle.lab.package))
            }
            Subject::Bug(_) | Subject::Malformed(_) => Profile::Dev,
            Subject::Variant(_) => {
                Profile::for_seeds(self.options.seeds.unwrap_or(VARIANT_SEEDS).saturating_mul(variants))
            }
            Subject::Step(_) => Profile::Unoptimized,
        }
    }

    fn is_quick(&self, bug: &Bug) -> bool {
        let Options { stages, ranges, traces, quick, table, habit, .. } = self.options;
        let needs_all_tests = stages.is_some() || ranges.is_some() || traces.is_some();
        !needs_all_tests && (habit.is_some() || *quick || *table || !self.selection.has_name(&bug.id))
    }

    /// All inputs that affect a subject's outcome, other than the kit's code.
    pub(super) fn inputs(&self, subject: &Subject, overlay: &Overlay) -> String {
        let is_named = self.selection.has_name(&subject.id());
        format!(
            "{subject:?} {is_named} {:?} {:?} {:?} {}",
            self.options,
            self.exceptions.expected_pass(&subject.id()),
            self.recorded.get(&subject.id()),
            overlay.hash()
        )
    }

    pub(super) fn grade(
        &self,
        tree: &WorkTree,
        subject: &Subject,
        overlay: &Overlay,
        bundle: Option<&Bundle>,
    ) -> Result<Outcome, Error> {
        let (catalog, seeds) = (self.catalog, self.options.seeds);
        let profile = self.profile(subject, bundle);
        let id = subject.id();
        let bundle = bundle.map(|bundle| (bundle, id.as_str()));
        let habit = self.options.habit;
        let builder = |replay_suffix| Builder {
            catalog,
            kit: self.kit,
            tree,
            profile,
            overlay,
            bundle,
            habit,
            replay_suffix,
        };
        match subject {
            Subject::Bug(bug) if habit.is_some() && self.options.ranges.is_none() => {
                self.grade_with_habit(bug, &builder(replay_suffix(&bug.id)))
            }
            Subject::Bug(bug) => {
                let grade = if self.options.reports_only { Self::report } else { Self::grade_bug };
                let builder = builder(replay_suffix(&bug.id));
                let mut outcome = grade(self, bug, &builder)?;
                if let Some(entry) = &mut outcome.entry {
                    entry.example = builder.with_original_paths(&entry.example);
                }
                Ok(outcome)
            }
            Subject::Malformed(malformed) => Err(Error::Kit(malformed.why.clone())),
            Subject::Variant(variant) => {
                let tests = match &self.options.stages {
                    Some(stages) => catalog.select(stages)?,
                    None => catalog.tests.iter().collect(),
                };
                variant.outcome(
                    self.kit,
                    &builder(variant.replay_suffix()),
                    &tests,
                    seeds.unwrap_or(VARIANT_SEEDS),
                    self.options.sample,
                )
            }
            Subject::Step(step) => steps::outcome(step, &builder(SOLUTION.suffix.into()), seeds),
        }
    }

    /// Runs the test named in the bug's header to produce its example report.
    fn report(&self, bug: &Bug, builder: &Builder<'_>) -> Result<Outcome, Error> {
        let names = bug.report.as_slice();
        let tests = self.catalog.select(names)?;
        let seeds = SeedRange { first: 1, last: bug.seeds };
        let grades = runner::all(&tests, &builder.build(&tests)?, |_| seeds, |_| {})?;
        Ok(match Detection::of(bug, &grades) {
            Some(detection) => {
                let test = self.recorded.get(&bug.id).cloned();
                let entry = TableEntry { test, ..table::entry(bug, Some(&detection), None) };
                Outcome {
                    entry: Some(entry),
                    ..Outcome::new(true, format!("report of {}", detection.first.test))
                }
            }
            None => detection::outcome(bug, None, names, seeds.last),
        })
    }

    fn grade_bug(&self, bug: &Bug, builder: &Builder<'_>) -> Result<Outcome, Error> {
        // The header's rules are a claim about the bug's own stage and seeds.
        let is_default = self.options.stages.is_none() && self.options.seeds.is_none();
        let violates = if is_default { bug.violates.clone() } else { Vec::new() };
        let golden = bug.golden.clone().or(self.options.rewrite.then(String::new));
        let bug = &Bug { violates, golden, ..bug.clone() };
        let stages = self.options.stages.as_deref().unwrap_or(std::slice::from_ref(&bug.stage));
        let tests: Vec<&Test> = self.catalog.select(stages)?;
        let seeds = SeedRange { first: 1, last: self.options.seeds.unwrap_or(bug.seeds) };
        let binaries = builder.build(&tests)?;
        if let Some(ranges) = self.options.ranges {
            return ranges::outcome(bug, &binaries, &tests, seeds.last, ranges);
        }
        let recorded = self.recorded.get(&bug.id).map(String::as_str);
        if self.is_quick(bug) {
            let detection = detection::quickly(bug, &binaries, &tests, recorded, seeds, self.options.table)?;
            let mut outcome = detection::outcome(bug, detection.as_ref(), stages, seeds.last);
            let entry = table::entry(bug, detection.as_ref(), recorded);
            if let Some(detection) = detection.filter(|_| outcome.is_expected) {
                outcome.summary = detection.first.summary();
                if !self.options.table && entry.test.as_deref() != recorded {
                    outcome.summary += &format!("; `cargo lab bugs {}` updates TABLE.md", bug.id);
                }
                if !self.options.quick || bug.has_pinned_report() {
                    outcome = self.check_report(bug, builder, &binaries, &detection, outcome)?;
                }
            }
            return Ok(Outcome { entry: self.options.table.then_some(entry), ..outcome });
        }
        let grades = runner::all(&tests, &binaries, |_| seeds, |_| {})?;
        let detection = Detection::of(bug, &grades);
        let mut outcome = detection::outcome(bug, detection.as_ref(), stages, seeds.last);
        outcome.entry = Some(table::entry(bug, detection.as_ref(), recorded));
        if let Some(detection) = &detection {
            self.write_traces(bug, detection, &grades)?;
            if self.selection.has_name(&bug.id) {
                outcome.reports = detection.reports();
            }
            if is_default && outcome.is_expected {
                outcome = self.check_report(bug, builder, &binaries, detection, outcome)?;
            }
        }
        Ok(outcome)
    }

    /// A habit changes the runs, so any failure in the bug's stage counts, and its report is not compared.
    fn grade_with_habit(&self, bug: &Bug, builder: &Builder<'_>) -> Result<Outcome, Error> {
        // The same test as without the habit comes first, so that the figures of the reports can be compared.
        let first_test =
            bug.report.as_ref().filter(|_| bug.has_pinned_report()).or(self.recorded.get(&bug.id));
        let bug = &Bug { violates: Vec::new(), golden: None, shows: None, omits: None, ..bug.clone() };
        let stages = std::slice::from_ref(&bug.stage);
        let tests = self.catalog.select(stages)?;
        let seeds = SeedRange { first: 1, last: self.options.seeds.unwrap_or(bug.seeds) };
        let binaries = builder.build(&tests)?;
        let detection =
            detection::quickly(bug, &binaries, &tests, first_test.map(String::as_str), seeds, false)?;
        let expected_pass = self.exceptions.expected_pass(&bug.id);
        let Some(Detection { first, .. }) = detection else {
            return Ok(match expected_pass {
                Some(why) => Outcome::new(true, why.into()),
                None => detection::outcome(bug, None, stages, seeds.last),
            });
        };
        let outcome = Outcome::new(true, first.summary());
        if expected_pass.is_some() {
            return Ok(outcome.with_fault("LISTED AS PASSING", &format!("  remove it from {EXCEPTIONS}\n")));
        }
        Ok(match Measurement::of(bug, builder, &binaries, &first)? {
            Ok(measurement) => Outcome { measurement: Some(measurement), ..outcome },
            Err(flaw) => outcome.with_fault("FLAWED REPORT", &flaw),
        })
    }

    /// Checks the report and the warnings of a bug that was caught, and adds the result to its `outcome`.
    fn check_report(
        &self,
        bug: &Bug,
        builder: &Builder<'_>,
        binaries: &Binaries,
        detection: &Detection,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let measurement = match Measurement::of(bug, builder, binaries, &detection.first)? {
            Ok(measurement) => measurement,
            Err(flaw) => return Ok(outcome.with_fault("FLAWED REPORT", &flaw)),
        };
        match bug.golden.as_ref().and_then(|golden| golden::difference(&bug.id, golden, &measurement.report))
        {
            Some(_) if self.options.rewrite => {
                golden::write(&bug.patch, &measurement.report)?;
                outcome.summary += "; golden report rewritten";
            }
            Some(difference) => outcome = outcome.with_fault("CHANGED REPORT", &difference),
            None => {}
        }
        let outcome = outcome.with_warnings(&bug.uncharged(builder, &measurement.warnings)?);
        // Figures for only the pinned reports, or for a single one, would mislead.
        let is_published = self.is_quick(bug) && !self.options.quick;
        Ok(Outcome { measurement: is_published.then_some(measurement), ..outcome })
    }

    /// If traces were requested, writes them for the first run that caught a bug and for the run whose report is kept.
    fn write_traces(&self, bug: &Bug, detection: &Detection, grades: &Grades) -> Result<(), Error> {
        let Some(folder) = &self.options.traces else { return Ok(()) };
        for grade in &grades.0 {
            let test = &grade.test.id;
            let is_wanted = *test == detection.first.test || Some(test) == bug.report.as_ref();
            if let Some(trace) = grade.trace().filter(|_| is_wanted) {
                Folder::new(folder).write(&format!("{}-{}.trace", bug.id, file_name(test)), trace.bytes())?;
            }
        }
        Ok(())
    }
}
