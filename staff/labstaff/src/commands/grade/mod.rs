//! `cargo lab grade`: grades every submission in a folder, the same way a student's own work is graded.
//!
//! A problem with one submission is recorded in its result, and the others are still graded.

mod args;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use lab::Error;
use lab::kit::Kit;
use labgrading::Catalog;
use lablauncher::code;

use crate::roster::authors::{Author, authors};
use crate::roster::matcher::Roster;
use crate::roster::systems;
use crate::stderr::{say, shortened};
use crate::submissions::grader::Grader;
use crate::submissions::hidden_seeds::Secret;
use crate::submissions::late_days::{self, HandedIn};
use crate::submissions::outcome::SubmissionOutcome;
use crate::submissions::plan::{Plan, Shard};
use crate::submissions::report::Report;
use crate::submissions::submission::{Location, Submission};
use crate::submissions::{discover, results, summary};
use crate::work_tree::WorkTree;

pub(crate) use self::args::{GradeArguments, HELP};

/// Grades a class, or one shard of it.
pub(super) fn run(catalog: &Catalog, kit: &Kit, arguments: &GradeArguments) -> Result<(), Error> {
    let code = arguments.code();
    let tests = code::select(catalog, code, &arguments.names)?;
    let (folder, out) = discover::places(kit, &arguments.submissions, arguments.out.as_deref())?;
    let submissions = discover::submissions_in(&folder)?;
    let names: Vec<String> = submissions.iter().map(|(name, _)| name.clone()).collect();
    let submitters = systems::submitters(&folder, &names);
    let authors = authors(&names, &submitters);
    let only = arguments.only.as_deref().map(|only| find_submission(only, &authors)).transpose()?;
    let earlier = Plan::read(&out)?;
    let (late, handed_in) = late_days::late_days(
        arguments.metadata.as_deref(),
        earlier.as_ref().map(|plan| &plan.late),
        &authors,
    )?;
    let asked = arguments.describe();
    if let Some(before) =
        earlier.map(|plan| plan.asked).filter(|before| !before.is_empty() && *before != asked)
    {
        if only.is_some() {
            return Err(Error::Usage(format!(
                "--only must use the same tests and seeds as the other submissions: `{before}`"
            )));
        }
        if !arguments.fresh {
            say(&format!("the results in this folder were for `{before}`; this run is for `{asked}`"));
        }
    }
    let secret_file = arguments.secret.as_deref();
    let seed_derivation = Plan::derivation_for(&out, secret_file, arguments.fresh)?;
    results::prepare(&out, arguments.fresh && secret_file.is_none())?;
    let shard = arguments.shard.unwrap_or(Shard::WHOLE);
    let (seeds, hidden_seeds) = (arguments.seeds, arguments.hidden_seeds);
    let shards = shard.of;
    let plan =
        Plan { seeds, hidden_seeds, seed_derivation, shards, submissions: names, asked, late, submitters };
    plan.write(&out)?;
    let secret = Secret::of(&out, secret_file, seed_derivation)?;
    let mut left_out = discover::left_out(kit, code, &folder, &out);
    left_out.extend(private_files(kit, arguments));
    let tree = WorkTree::of(kit, &left_out)?;
    let mut grader = Grader::new(catalog, tree, tests, code, &plan, secret, &arguments.without);
    let is_mine = |place: usize, name: &String| match &only {
        Some(only) => name == only,
        None => plan.shard_of(place) == shard,
    };
    let mine: Vec<_> =
        submissions.into_iter().enumerate().filter(|(place, (name, _))| is_mine(*place, name)).collect();
    let pace = Eta::new(mine.len());
    let mut class =
        Class { catalog, kit, out: &out, handed_in, pages: arguments.pages, fresh: arguments.fresh, pace };
    let reports = mine.into_iter().map(|(_, (name, place))| class.report_on(&mut grader, &name, &place));
    let mut reports = reports.collect::<Result<Vec<Report>, Error>>()?;
    class.pace.end();
    if only.is_some() {
        // The table needs the results of all submissions.
        match class.earlier_reports(&plan)? {
            Some(all) => reports = all,
            None => return Ok(()),
        }
    }
    if shard == Shard::WHOLE {
        return results::finish(catalog, &out, &reports, &plan, arguments.json);
    }
    say(&format!(
        "shard {}/{} is graded. Once all shards are done, run `cargo lab collect {}` for the table.",
        shard.number,
        shard.of,
        summary::near(&out).display()
    ));
    Ok(())
}

/// The paths in the kit of the secret and the late days, if they are stored there. Submissions must not read them.
fn private_files(kit: &Kit, arguments: &GradeArguments) -> Vec<PathBuf> {
    let in_kit = |file: &PathBuf| {
        Some(file.canonicalize().ok()?.strip_prefix(kit.root().canonicalize().ok()?).ok()?.to_owned())
    };
    arguments.secret.iter().chain(&arguments.metadata).filter_map(in_kit).collect()
}

/// State shared across all submissions in a class.
struct Class<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    /// The folder for results.
    out: &'a Path,
    handed_in: BTreeMap<String, HandedIn>,
    /// The maximum number of diagrams per submission.
    pages: usize,
    /// True if earlier results must not be reused.
    fresh: bool,
    pace: Eta,
}

impl Class<'_> {
    /// Grades a submission, unless an earlier run graded the same files.
    fn report_on(&mut self, grader: &mut Grader, name: &str, place: &Location) -> Result<Report, Error> {
        let read = Submission::read(self.kit, place);
        let hash = read.as_ref().map(|submission| grader.hash(submission)).unwrap_or_default();
        let before = results::read(self.out, name);
        let is_graded = |report: &Report| !self.fresh && report.graded_as == hash && report.is_final();
        let before = match before {
            Some(mut report) if is_graded(&report) => {
                self.pace.find();
                self.deduct(&mut report)?;
                return Ok(report);
            }
            before => before,
        };
        let (submission, outcome) = match read {
            Ok(submission) => {
                if !submission.files.is_empty() {
                    grader.prepare()?;
                }
                self.pace.begin();
                let outcome = grader.grade(&submission).map_err(|error| self.pace.ended(error, self.out))?;
                (submission, outcome)
            }
            Err(error) => (Submission::default(), SubmissionOutcome::KitTrouble(error.to_string())),
        };
        let mut report = Report::of(self.catalog, &grader.tests, name, &submission, &outcome, hash);
        report.protection = grader.protection();
        report.deduct(&self.catalog.policy, self.handed_in(name));
        results::write(self.out, name, &report, &outcome, self.pages, before.as_ref())?;
        self.pace.step(&report);
        Ok(report)
    }

    /// The reports for all submissions; `None` if any is missing.
    fn earlier_reports(&self, plan: &Plan) -> Result<Option<Vec<Report>>, Error> {
        let reports: Option<Vec<Report>> =
            plan.submissions.iter().map(|name| results::read(self.out, name)).collect();
        let Some(mut reports) = reports else { return Ok(None) };
        reports.iter_mut().try_for_each(|report| self.deduct(report))?;
        Ok(Some(reports))
    }

    /// Applies deductions to a submission that was graded earlier.
    fn deduct(&self, report: &mut Report) -> Result<(), Error> {
        let handed_in = self.handed_in(&report.name);
        results::deduct(self.out, report, &self.catalog.policy, handed_in)
    }

    fn handed_in(&self, name: &str) -> HandedIn {
        self.handed_in.get(name).copied().unwrap_or_default()
    }
}

/// The name of the submission that `only` refers to. `only` may be the author's name.
fn find_submission(only: &str, authors: &[Author]) -> Result<String, Error> {
    if authors.iter().any(|author| author.submission == only) {
        return Ok(only.to_owned());
    }
    let row = vec![only.to_owned()];
    let person = Roster::read(&["name".into()], [(0, &row)].into_iter(), None).unwrap_or_default();
    let fits = |author: &&Author| person.find(std::slice::from_ref(author))[0].is_ok();
    let fitting: Vec<&String> = authors.iter().filter(fits).map(|author| &author.submission).collect();
    match fitting[..] {
        [] => Err(Error::Usage(format!("there is no submission called '{only}'"))),
        [name] => Ok(name.clone()),
        ref several => Err(Error::Usage(format!("'{only}' could be {}", shortened(several)))),
    }
}

/// Grading progress, and an estimate of the remaining time.
struct Eta {
    count: usize,
    /// Submissions with results from an earlier run.
    found: usize,
    graded: usize,
    /// The total time spent grading.
    busy: Duration,
    /// When grading of the current submission began.
    since: Instant,
}

impl Eta {
    fn new(count: usize) -> Eta {
        Eta { count, found: 0, graded: 0, busy: Duration::ZERO, since: Instant::now() }
    }

    fn done(&self) -> usize {
        self.found + self.graded
    }

    /// Counts a submission that does not need grading.
    fn find(&mut self) {
        self.found += 1;
    }

    /// Starts the clock for the next submission.
    fn begin(&mut self) {
        self.since = Instant::now();
    }

    /// Counts a graded submission, and prints its result.
    fn step(&mut self, report: &Report) {
        self.graded += 1;
        self.busy += self.since.elapsed();
        let left = self.busy / self.graded as u32 * (self.count - self.done()) as u32;
        let left = match left.as_secs() / 60 {
            0 => String::new(),
            minutes => format!("  (about {minutes} min left)"),
        };
        say(&format!("[{}/{}] {}{left}", self.done(), self.count, report.line()));
    }

    /// Prints how many results were reused.
    fn end(&self) {
        if self.found > 0 {
            say(&format!(
                "{} of {} results were reused from an earlier run on the same files; --fresh regrades them",
                self.found, self.count
            ));
        }
    }

    /// Annotates an interruption error with the progress so far.
    fn ended(&self, error: Error, out: &Path) -> Error {
        match error {
            Error::Interrupted(_) => Error::Interrupted(format!(
                "interrupted after {} of {} submissions; their results are in {}. Run the same command again to continue",
                self.done(),
                self.count,
                summary::near(out).display()
            )),
            other => other,
        }
    }
}
