//! The control: the reference runs each test that a submission has failed. If it fails too, the test is suspect.
//!
//! Each shard stores its runs in a file of its own. They never change a grade or an exit code.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use clap::ValueEnum;
use lab::Error;
use lab::build::Binaries;
use lab::kit::{Code, Kit};
use lab::run::grade::Grade;
use lab::run::runner;
use labgrading::{Class, SeedRange, Test};
use laboutput::Folder;
use laboutput::quoted;
use labworktree::Overlay;
use serde::{Deserialize, Serialize};

use super::reference;
use crate::class::results_folder::plan::{PLAN, Plan};
use crate::class::scores::report::Report;
use crate::folder::entries;
use crate::stderr::{folded, near, say, shortened};

/// The version marker of a control file.
pub(crate) const SCHEMA: &str = "raftlab/control/1";

const EXTENSION: &str = "control";

/// The tests that the reference runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Scope {
    Failed,
    All,
    None,
}

/// A run that is needed.
pub(crate) struct Request<'a> {
    pub(crate) test: &'a Test,
    pub(crate) seeds: SeedRange,
}

/// A run of the reference.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Run {
    pub(crate) test: String,
    pub(crate) seeds: (u64, u64),
    pub(crate) verdict: Verdict,
}

#[derive(Clone, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Verdict {
    Passed,
    /// The reference lacks the task, or the test does not apply to it.
    NotImplemented,
    /// The process was killed, or the kit failed. Such a run is never stored.
    Unknown,
    /// There is no seed if a median exceeded its limit.
    Failed {
        seed: Option<u64>,
        summary: String,
    },
}

/// The control of one shard, or of all.
#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Control {
    schema: String,
    /// Hashes of the tests and of the reference.
    tests: String,
    reference: String,
    runs: Vec<Run>,
    /// Why the reference could not run.
    obstacle: Option<String>,
}

/// The file name of a shard's control.
pub(crate) fn file_name(shard: usize) -> String {
    format!("{PLAN}-{shard}.{EXTENSION}")
}

/// The runs that check the failures in `reports`. `all_seeds` are those on which a test is graded.
pub(crate) fn requests<'a>(
    scope: Scope,
    tests: &[&'a Test],
    reports: &[Report],
    all_seeds: impl Fn(&Test) -> Vec<SeedRange>,
) -> Vec<Request<'a>> {
    let mut requests = Vec::new();
    for &test in tests {
        let mut scores = reports.iter().filter_map(|report| report.test(&test.id));
        if scope == Scope::All || scores.any(|score| !score.is_unchecked() && score.class.is_some()) {
            // A seed gives each design another run, so a faulty test may fail the reference on any other seed.
            requests.extend(all_seeds(test).into_iter().map(|seeds| Request { test, seeds }));
        }
    }
    requests
}

/// Runs the built reference, in rounds with one request for each test.
pub(crate) fn run(mut requests: Vec<Request<'_>>, binaries: &Binaries) -> Result<Vec<Run>, Error> {
    let mut runs = Vec::new();
    while !requests.is_empty() {
        let mut seeds = BTreeMap::new();
        let is_first = |request: &mut Request<'_>| {
            *seeds.entry(request.test.id.clone()).or_insert(request.seeds) == request.seeds
        };
        let round = Vec::from_iter(requests.extract_if(.., is_first));
        let tests = Vec::from_iter(round.iter().map(|request| request.test));
        let grades = runner::all(&tests, binaries, |test| seeds[&test.id], |_| {})?;
        runs.extend(round.iter().zip(&grades.0).map(|(request, grade)| request.result(Verdict::of(grade))));
    }
    Ok(runs)
}

impl Request<'_> {
    pub(crate) fn result(&self, verdict: Verdict) -> Run {
        Run { test: self.test.id.clone(), seeds: (self.seeds.first, self.seeds.last), verdict }
    }
}

impl Verdict {
    fn of(grade: &Grade) -> Verdict {
        let Some(failure) = grade.failure() else { return Verdict::Passed };
        match (failure.class, grade.failed_seed()) {
            (Class::NotStarted | Class::NotJudged, _) => Verdict::NotImplemented,
            (Class::KitFault, _) => Verdict::Unknown,
            _ if !grade.has_verdict() => Verdict::Unknown,
            (_, seed) => Verdict::Failed { seed, summary: failure.summary.clone() },
        }
    }
}

impl Control {
    /// Runs the requests that no file in `out` answers yet, or all of them if `is_fresh`.
    ///
    /// # Errors
    ///
    /// If the reference cannot be read, or if the user interrupts it.
    pub(crate) fn perform(
        (kit, code): (&Kit, Code),
        (out, plan): (&Path, &Plan),
        is_fresh: bool,
        mut requests: Vec<Request<'_>>,
        run_reference: impl FnOnce(&Overlay, Vec<Request<'_>>) -> Result<Vec<Run>, Error>,
    ) -> Result<Control, Error> {
        let reference = reference::in_place_of(kit, code)?;
        let mut control = Control {
            schema: SCHEMA.into(),
            tests: tests_hash(plan).into(),
            reference: reference.hash(),
            ..Control::default()
        };
        let files = entries(out)
            .unwrap_or_default()
            .into_iter()
            .filter(|file| file.extension() == Some(EXTENSION.as_ref()));
        let stored = files
            .filter_map(|file| read(&file, plan).ok()?)
            .filter(|stored| stored.reference == control.reference);
        let mut known = BTreeMap::from_iter(
            stored.flat_map(|stored| stored.runs).map(|run| ((run.test.clone(), run.seeds), run)),
        );
        if is_fresh {
            known.clear();
        }
        requests.retain(|Request { test, seeds, .. }| {
            known
                .remove(&(test.id.clone(), (seeds.first, seeds.last)))
                .map(|run| control.runs.push(run))
                .is_none()
        });
        if requests.is_empty() {
            return Ok(control);
        }
        if reference.files.is_empty() {
            return Ok(Control { obstacle: Some("is missing".into()), ..control });
        }
        say("checking the tests against the reference");
        match run_reference(&reference, requests) {
            Ok(runs) => control.add(runs),
            Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
            Err(Error::DoesNotCompile { .. }) => control.obstacle = Some("does not compile".into()),
            Err(error) => control.obstacle = Some(format!("cannot run: {error}")),
        }
        Ok(control)
    }

    fn add(&mut self, runs: Vec<Run>) {
        let mut unknown = Vec::new();
        for run in runs {
            if run.verdict != Verdict::Unknown {
                self.runs.push(run);
            } else if !unknown.contains(&run.test) {
                unknown.push(run.test);
            }
        }
        if !unknown.is_empty() {
            self.obstacle = Some(format!(
                "got no verdict in {}: its process was killed, or the kit failed. Repeat `cargo lab grade` to try again",
                shortened(&unknown)
            ));
        }
    }

    pub(crate) fn write(&self, out: &Folder, shard: usize) -> Result<(), Error> {
        Ok(out.write(&file_name(shard), serde_json::json!(self).to_string() + "\n")?)
    }

    /// Merges the controls of all shards.
    pub(crate) fn of_class(out: &Path, plan: &Plan) -> Control {
        let mut merged = Control::default();
        for name in (1..=plan.shards).map(file_name) {
            match read(&out.join(&name), plan) {
                Ok(Some(shard)) => {
                    merged.runs.extend(shard.runs);
                    merged.obstacle = merged.obstacle.or(shard.obstacle);
                }
                Ok(None) => {}
                Err(error) => {
                    merged.obstacle = Some(format!(
                        "has its results in {name}, which cannot be read: {error}. Repeat `cargo lab grade`"
                    ));
                }
            }
        }
        merged
    }

    /// The IDs of the tests that the reference has failed.
    pub(crate) fn failed_tests(&self) -> BTreeSet<&str> {
        self.runs
            .iter()
            .filter(|run| matches!(run.verdict, Verdict::Failed { .. }))
            .map(|run| &*run.test)
            .collect()
    }

    /// What the staff need to know about these reports.
    pub(crate) fn warnings(&self, out: &Path, reports: &[Report]) -> Vec<String> {
        let (mut warnings, mut failed, mut lacking) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for run in &self.runs {
            match &run.verdict {
                Verdict::NotImplemented => _ = lacking.insert(&run.test),
                Verdict::Failed { seed, summary } if failed.insert(&run.test) => {
                    warnings.extend(warning(run, *seed, summary, out, reports));
                }
                _ => {}
            }
        }
        warnings.extend(
            self.obstacle.iter().map(|why| folded(&format!("note: no control, because the reference {why}"))),
        );
        if !lacking.is_empty() {
            let tests = shortened(&Vec::from_iter(lacking));
            warnings
                .push(folded(&format!("note: no control for {tests}, because the reference lacks the task")));
        }
        warnings
    }
}

/// The warning about a failed run; `None` if its test is worth no points.
fn warning(run: &Run, seed: Option<u64>, summary: &str, out: &Path, reports: &[Report]) -> Option<String> {
    let Run { test, seeds: (first, last), .. } = run;
    let scores = reports.iter().filter_map(|report| report.test(test));
    let scores = Vec::from_iter(scores.filter(|score| score.max_points > 0));
    scores.first()?;
    let [passed, failed] =
        [true, false].map(|verdict| scores.iter().filter(|score| score.passed == Some(verdict)).count());
    let command = match seed {
        Some(seed) => format!("replay {test} --seed {seed}"),
        // `test` cannot select the hidden seeds, so it takes the median of as many public ones.
        None => format!("test {test} --seeds {}", last - first + 1),
    };
    let [title, summary] =
        [format!("warning: the reference fails {test}, so the test may be wrong."), summary.into()]
            .map(|text| folded(&text));
    Some(format!(
        "{title}\n  {summary}\n  {passed} of {} submissions passed it. To reproduce the failure:\n    \
         cargo lab {command} --solution\n  To waive the test:\n    cargo lab collect {} --weight {test}=0",
        passed + failed,
        quoted(near(out))
    ))
}

fn tests_hash(plan: &Plan) -> &str {
    plan.assignment.as_ref().map_or("", |assignment| &assignment.tests_hash)
}

/// The control in `file`, if there is one for the plan's tests.
fn read(file: &Path, plan: &Plan) -> io::Result<Option<Control>> {
    if !file.try_exists()? {
        return Ok(None);
    }
    let control: Control = serde_json::from_slice(&fs::read(file)?)?;
    Ok((control.schema == SCHEMA && control.tests == tests_hash(plan)).then_some(control))
}
