//! Variants: correct implementations with alternative designs, which must pass. So must the reference and the model
//! solution.
//!
//! A variant is a folder of student-editable files (`design.rs`), or a patch whose description explains why the
//! result is still correct. It is tested on the stages that use its files. A patch's header can narrow that set:
//!
//! - `lab: 3`: only that lab, because the other labs' contracts rule out the design.
//! - `unimplemented: 2e 3c`: skip these stages.
//!
//! A variant that is correct but wasteful lists the tests that charge for it: `loses: 2b::commit_time 3a::speed`, in a
//! patch's header or as a `//!` line in a folder's code. Those tests must fail, as "performance" or "contract".
//!
//! Its warnings must be charged in the same way, or be listed like `warns: IDLE_TRAFFIC`: see `warnings.rs`.
//!
//! If a variant has its own message types, tests with scripted peers do not apply to it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::build::Binaries;
use lab::kit::Kit;
use lab::run::grade::{Grade, Grades};
use lab::run::runner;
use labgrading::{
    Catalog, Class, ENUMERATED_PROBE, FailureReport, PROBE_PREFIX, PROBES_VARIABLE, SeedRange, Test, Warning,
};
use lablauncher::code::uses_file;
use labrelease::student_kit::ANSWERS;
use labstaff::folder::{VARIANTS, entries, name_of};
use labworktree::Overlay;

use super::builder::Builder;
use super::design::{Design, design_folder, design_with, models};
use super::outcome::Outcome;
use super::patch::{Patch, Sources, patches_in, read_sources};
use super::warnings;

/// The default number of seeds for each variant.
pub(super) const VARIANT_SEEDS: u64 = 20;

/// A variant must stay below the limits on every run by this factor.
const HEADROOM: &str = "3";

#[derive(Debug)]
pub(super) struct Variant {
    pub(super) name: String,
    pub(super) source: Source,
}

#[derive(Debug)]
pub(super) enum Source {
    Reference,
    /// A folder, relative to the kit.
    Folder(PathBuf),
    Patch(Patch),
}

impl Variant {
    /// The reference and the model solution, then the folders, then the patches, each sorted by name.
    pub(super) fn all(kit: &Kit) -> Result<Vec<Variant>, Error> {
        let root = kit.root().join(VARIANTS);
        let mut variants = vec![Variant { name: "reference".into(), source: Source::Reference }];
        variants.extend(models(kit).map(|(name, folder)| Variant { name, source: Source::Folder(folder) }));
        for folder in entries(&root)?.iter().filter(|entry| entry.is_dir()) {
            let source = Source::Folder(Path::new(VARIANTS).join(folder.file_name().unwrap_or_default()));
            variants.push(Variant { name: name_of(folder), source });
        }
        for file in patches_in(&root)? {
            variants.push(Variant { name: name_of(&file), source: Source::Patch(Patch::read(&file)?) });
        }
        Ok(variants)
    }

    pub(super) fn named(kit: &Kit, name: &str) -> Result<Variant, Error> {
        let all = Variant::all(kit)?;
        let names = all.iter().map(|variant| &*variant.name).collect::<Vec<_>>().join(", ");
        let found = all.into_iter().find(|variant| variant.name.eq_ignore_ascii_case(name));
        found.ok_or_else(|| Error::Usage(format!("there is no variant called '{name}'; there are {names}")))
    }

    pub(super) fn overlay(&self, kit: &Kit) -> Result<Overlay, Error> {
        match &self.source {
            Source::Reference => Ok(Overlay::default()),
            Source::Folder(folder) => Design::at(kit, folder)?.overlay(kit, None, Sources::new()),
            Source::Patch(patch) => design_with(kit, patch, patch.apply(kit)?),
        }
    }

    pub(super) fn replay_suffix(&self) -> String {
        match self.source {
            Source::Reference => " --solution".into(),
            _ => format!(" --variant {}", self.name),
        }
    }

    /// The tests that apply to this variant, whose files are in `overlay`.
    pub(super) fn tests<'a>(&self, catalog: &'a Catalog, overlay: &Overlay) -> Result<Vec<&'a Test>, Error> {
        let mut tests: Vec<&Test> = catalog.tests.iter().collect();
        if !matches!(self.source, Source::Reference) {
            tests.retain(|test| overlay.files.iter().any(|(file, _)| uses_file(catalog, test, file)));
        }
        let Source::Patch(patch) = &self.source else { return Ok(tests) };
        if let Ok(lab) = patch.field("lab") {
            catalog.lab(lab).ok_or_else(|| patch.error(format!("there is no lab {lab}")))?;
            tests.retain(|test| test.lab() == lab);
        }
        let unimplemented = patch.field("unimplemented").unwrap_or_default();
        tests.retain(|test| !unimplemented.split(' ').any(|stage| stage == test.stage()));
        if tests.is_empty() { Err(patch.error("no test applies to it")) } else { Ok(tests) }
    }

    /// The stages that may end as "not started". A Raft or service written from scratch may lack the optional
    /// extensions of the required labs. Everything else is complete, like the reference and the model solution.
    pub(super) fn optional_stages<'a>(&self, catalog: &'a Catalog, kit: &Kit) -> Result<Vec<&'a str>, Error> {
        let design = match &self.source {
            Source::Reference => None,
            Source::Folder(folder) => Some(folder.clone()),
            Source::Patch(patch) => design_folder(kit, patch)?,
        };
        let is_from_scratch = match design {
            Some(folder) => !folder.starts_with(ANSWERS) && Design::at(kit, &folder)?.is_whole,
            None => false,
        };
        let extensions =
            catalog.stages.iter().filter(|stage| stage.is_optional && !catalog.is_optional_lab(stage.lab()));
        Ok(extensions.filter(|_| is_from_scratch).map(|stage| stage.id.as_str()).collect())
    }

    /// The value of a patch's header, or of the `//!` lines in a folder's code that begin with `key`.
    fn declared(&self, kit: &Kit, key: &str) -> Result<String, Error> {
        Ok(match &self.source {
            Source::Reference => String::new(),
            Source::Patch(patch) => patch.field(key).unwrap_or_default().into(),
            Source::Folder(folder) => {
                let (sources, prefix) = (read_sources(kit.root(), folder, None)?, format!("//! {key}:"));
                let lines = sources.values().flat_map(|code| code.lines());
                Vec::from_iter(lines.filter_map(|line| line.strip_prefix(&prefix))).join(" ")
            }
        })
    }

    /// The tests that the variant declares it loses. Each must be among the `tests` that apply to it.
    fn losses<'a>(&self, kit: &Kit, tests: &[&'a Test]) -> Result<Vec<&'a str>, Error> {
        let declared = self.declared(kit, "loses")?;
        let find = |id: &str| match tests.iter().find(|test| test.id == id) {
            Some(&test) => Ok(test.id.as_str()),
            None => Err(Error::Kit(format!(
                "variant {}: `loses` names {id},\nwhich is not one of its tests; correct or remove the name",
                self.name
            ))),
        };
        declared.split_whitespace().map(find).collect()
    }

    /// Grades the variant with the `requested` tests that apply to it.
    pub(super) fn outcome(
        &self,
        kit: &Kit,
        builder: &Builder<'_>,
        requested: &[&Test],
        seeds: u64,
        sample: Option<u64>,
    ) -> Result<Outcome, Error> {
        let mut tests = self.tests(builder.catalog, builder.overlay)?;
        let (losses, applicable) = (self.losses(kit, &tests)?, tests.len());
        tests.retain(|test| requested.iter().any(|requested| requested.id == test.id));
        if tests.is_empty() {
            return Ok(Outcome::new(true, "need not pass these stages".into()));
        }
        let binaries = builder.build(&tests)?.with_variable("LAB_HEADROOM", HEADROOM);
        let grades = grade(&tests, binaries, &losses, seeds, sample)?;
        let results: Vec<_> = grades.0.iter().map(|grade: &Grade| (&grade.test, grade.failure())).collect();
        let outcome = must_pass(&results, &self.optional_stages(builder.catalog, kit)?, &losses, seeds);
        let warnings: Vec<Warning> = grades.0.iter().flat_map(Grade::warnings).cloned().collect();
        let declared = self.declared(kit, "warns")?;
        let declared = Vec::from_iter(declared.split_whitespace());
        let mut faults = warnings::uncharged(builder, &warnings, &declared)?;
        if tests.len() == applicable && seeds >= VARIANT_SEEDS && sample.is_none() {
            faults += &warnings::unseen(&warnings, &declared);
        }
        Ok(Outcome { reports: builder.with_original_paths(&outcome.reports), ..outcome }
            .with_warnings(&faults))
    }
}

/// The files of the variant with this name. Those of the model solution have only the required stages.
pub(super) fn required_code_of(catalog: &Catalog, kit: &Kit, name: &str) -> Result<Overlay, Error> {
    let variant = Variant::named(kit, name)?;
    let Source::Folder(folder) = &variant.source else { return variant.overlay(kit) };
    let last = catalog.stages.iter().rfind(|stage| !stage.is_optional).map(|stage| stage.id.as_str());
    Design::at(kit, folder)?.overlay(kit, last, Sources::new())
}

/// Runs `tests` on this many seeds. A `sample` selects a later range of seeds, except for the tests that enumerate cases.
fn grade(
    tests: &[&Test],
    binaries: Binaries,
    losses: &[&str],
    seeds: u64,
    sample: Option<u64>,
) -> Result<Grades, Error> {
    let whole = SeedRange { first: 1, last: seeds.max(VARIANT_SEEDS) };
    // A loss is a claim about the default seeds. Other seeds can miss the race that causes it.
    let is_lost = |test: &Test| losses.contains(&test.id.as_str());
    let range = |test: &Test| if is_lost(test) { whole } else { sampled(seeds, sample.unwrap_or(0)) };
    if sample.is_none() {
        return runner::all(tests, &binaries, range, |_| {});
    }
    let binaries = binaries.with_variable(PROBES_VARIABLE, "1");
    let mut grades = runner::all(tests, &binaries, range, |_| {})?;
    let is_partial = |grade: &mut Grade| {
        grade.failure().is_none() && !is_lost(&grade.test) && has_probe(grade, ENUMERATED_PROBE)
    };
    let partial = Vec::from_iter(grades.0.extract_if(.., is_partial));
    let enumerating = Vec::from_iter(partial.iter().map(|grade| &grade.test));
    grades.0.extend(runner::all(&enumerating, &binaries, |_| whole, |_| {})?.0);
    Ok(grades)
}

/// The range of `count` seeds with this number. Consecutive numbers give consecutive ranges, from seed 1 on.
fn sampled(count: u64, sample: u64) -> SeedRange {
    let before = count.saturating_mul(sample);
    SeedRange { first: before.saturating_add(1), last: before.saturating_add(count) }
}

/// True if some run of a test has hit this coverage probe.
pub(crate) fn has_probe(grade: &Grade, probe: &str) -> bool {
    grade.metrics().any(|(_, metrics)| metrics.contains_key(&format!("{PROBE_PREFIX}{probe}")))
}

/// Expects every test to pass, unless it does not apply to the design or belongs to an `optional` stage that has
/// not been started. The tests in `losses` must instead fail, but only on a cost or a harmless contract violation.
fn must_pass(
    results: &[(&Test, Option<&FailureReport>)],
    optional: &[&str],
    losses: &[&str],
    seeds: u64,
) -> Outcome {
    let (mut lost, mut not_lost) = (Vec::new(), Vec::new());
    let (mut passed, mut not_judged, mut not_started, mut failed) = (0, 0, BTreeSet::new(), Vec::new());
    for &(test, failure) in results {
        let is_declared = losses.contains(&test.id.as_str());
        match failure {
            None if is_declared => not_lost.push(test.id.as_str()),
            None => passed += 1,
            Some(failure) if is_declared && matches!(failure.class, Class::Performance | Class::Contract) => {
                lost.push(test.id.as_str())
            }
            Some(failure) if is_declared => failed.push((&test.id, failure)),
            Some(failure) if failure.class == Class::NotJudged => not_judged += 1,
            Some(failure) if failure.class == Class::NotStarted && optional.contains(&test.stage()) => {
                not_started.insert(test.stage());
            }
            Some(failure) => failed.push((&test.id, failure)),
        }
    }
    if failed.is_empty() && not_lost.is_empty() {
        let mut summary = format!("passes {passed} tests on {seeds} seeds");
        if !lost.is_empty() {
            summary.push_str(&format!("; loses {}, as declared", lost.join(", ")));
        }
        if not_judged > 0 {
            summary.push_str(&format!("; {not_judged} do not use its messages"));
        }
        if !not_started.is_empty() {
            summary.push_str(&format!("; not started: {}", Vec::from_iter(not_started).join(", ")));
        }
        return Outcome::new(true, summary);
    }
    let summary = match failed.len() {
        0 => "PASSES tests that it should lose".into(),
        count => format!("FAILS {count} of {} tests", passed + lost.len() + not_lost.len() + count),
    };
    let mut outcome = Outcome::new(false, summary);
    outcome.reports.extend(not_lost.iter().map(|id| format!("  {id}: passes, but is listed in `loses`\n")));
    outcome.reports.extend(failed.iter().map(|(id, failure)| format!("  {id}: {}\n", failure.summary)));
    let mut causes = BTreeSet::new();
    let one_per_cause = failed.iter().filter(|(_, failure)| causes.insert(&failure.cause));
    outcome.reports.extend(one_per_cause.map(|(_, failure)| format!("\n{}", failure.report)));
    outcome
}

#[cfg(test)]
mod tests {
    use labgrading::Evidence;

    use super::*;

    #[test]
    fn seven_weekly_samples_reach_every_seed_modulo_20() {
        let ranges = (2_974..2_981).map(|week| sampled(3, week));
        assert_eq!(
            BTreeSet::from_iter(ranges.flat_map(|range| range.first..=range.last).map(|seed| seed % 20))
                .len(),
            20
        );
        assert_eq!(sampled(3, 0), SeedRange { first: 1, last: 3 });
    }

    #[test]
    fn a_variant_runs_only_the_stages_that_use_its_files() {
        let (catalog, kit) = (Catalog::load().unwrap(), Kit::find().unwrap());
        for (name, expected) in [
            ("reference", "2a 2b 2c 2d 3a 3b 2e 2f 3c 3d 3e 4a 4b 4c 4d 4e 4f"),
            ("replicators", "2a 2b 2c 2d 3a 3b 2e 2f 3c 3d 3e 4a 4b 4c 4d 4e 4f"),
            ("sends_each_command_at_once", "2a 2b 2c 2d 3a 3b 3d 3e 4a 4b 4c 4d 4e 4f"),
            ("reads_under_voters_lease", "3a 3b 3c 3d 3e"),
            ("kv_channels", "3a 3b 3c 3d 3e 4a 4b 4c 4d 4e 4f"),
            ("ticket_queue", "3e"),
            ("token_in_its_own_key", "3e"),
            ("moves_at_once", "4a 4b 4c 4d 4e 4f"),
        ] {
            let variant = Variant::named(&kit, name).unwrap();
            let tests = variant.tests(&catalog, &variant.overlay(&kit).unwrap()).unwrap();
            let mut stages: Vec<&str> = tests.into_iter().map(Test::stage).collect();
            stages.dedup();
            assert_eq!(stages.join(" "), expected, "{name}");
        }
    }

    #[test]
    fn only_a_design_from_scratch_may_leave_an_optional_stage_unstarted() {
        let (catalog, kit) = (Catalog::load().unwrap(), Kit::find().unwrap());
        let (cause, summary, report) = Default::default();
        let failure =
            FailureReport { class: Class::NotStarted, cause, evidence: Evidence::Line, summary, report };
        for (name, stage, is_allowed) in [
            ("replicators", "2e", true),
            ("replicators", "2d", false),
            ("replicators", "4a", false),
            ("reference", "2e", false),
            ("polling", "2e", false),
            ("ticket_queue", "3e", false),
            ("moves_at_once", "4c", false),
        ] {
            let optional = Variant::named(&kit, name).unwrap().optional_stages(&catalog, &kit).unwrap();
            let results = [(catalog.tests_of(stage).next().unwrap(), Some(&failure))];
            assert_eq!(must_pass(&results, &optional, &[], 1).is_expected, is_allowed, "{name} in {stage}");
        }
    }

    #[test]
    fn exactly_the_declared_tests_must_fail_and_only_harmlessly() {
        let catalog = Catalog::load().unwrap();
        let test = catalog.tests_of("2b").next().unwrap();
        for (is_declared, class, is_expected) in [
            (true, Some(Class::Performance), true),
            (true, Some(Class::Contract), true),
            (true, None, false),
            (true, Some(Class::Safety), false),
            (true, Some(Class::Liveness), false),
            (true, Some(Class::NotJudged), false),
            (false, Some(Class::Performance), false),
            (false, None, true),
        ] {
            let (cause, summary, report) = Default::default();
            let failure =
                class.map(|class| FailureReport { class, cause, evidence: Evidence::Line, summary, report });
            let losses = [if is_declared { test.id.as_str() } else { "3a::speed" }];
            let outcome = must_pass(&[(test, failure.as_ref())], &[], &losses, 1);
            assert_eq!(outcome.is_expected, is_expected, "declared: {is_declared}, {class:?}");
        }
    }

    #[test]
    fn folders_and_patches_declare_losses_among_their_own_tests() {
        let (catalog, kit) = (Catalog::load().unwrap(), Kit::find().unwrap());
        let tests = Vec::from_iter(&catalog.tests);
        let losses = |name| Variant::named(&kit, name).unwrap().losses(&kit, &tests).unwrap();
        assert!(losses("heartbeats_only").contains(&"2b::commit_time"));
        assert!(losses("sleeping_ticker").is_empty());

        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("slow.patch");
        std::fs::write(&file, "loses: 2b::commit_time 3a::speed\n\nIt is slow.\n").unwrap();
        let slow = Variant { name: "slow".into(), source: Source::Patch(Patch::read(&file).unwrap()) };
        assert_eq!(slow.losses(&kit, &tests).unwrap(), ["2b::commit_time", "3a::speed"]);
        let error = slow.losses(&kit, &Vec::from_iter(catalog.tests_of("2b"))).unwrap_err();
        assert!(error.to_string().contains("`loses` names 3a::speed"), "{error}");
    }
}
