//! `cargo lab grade`: grades every submission in a folder, the same way a student's own work is graded.
//!
//! A problem with one submission is recorded in its result, and the others are still graded.

mod args;
mod eta;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use lab::Error;
use lab::kit::{Code, Kit};
use lab::os::compiler_version;
use labgrading::{Catalog, Test, bytes_hash};
use lablauncher::code;
use laboutput::Folder;
use laboutput::internal::quoted;
use labrelease::student_kit::version;
use labworktree::{WorkTree, read_kit};

use self::eta::Eta;
use crate::roster::systems;
use crate::stderr::{confirm, folded, near, say, shortened};
use crate::submissions::answers::Answers;
use crate::submissions::build_doubt::BuildDoubt;
use crate::submissions::control::{self, Control, Scope};
use crate::submissions::discover::Submissions;
use crate::submissions::grader::{Grader, Grading};
use crate::submissions::hidden_seeds::Secret;
use crate::submissions::outcome::SubmissionOutcome;
use crate::submissions::overview::Book;
use crate::submissions::plan::{Assignment, Former, Plan, Shard};
use crate::submissions::report::{Provenance, Report};
use crate::submissions::scoring::Scoring;
use crate::submissions::submission::Submission;
use crate::submissions::{changes, discover, hidden_tests, kit_hash, late_days, ownership, results};

pub(crate) use self::args::{GradeArguments, HELP};

/// Grades a class, or one shard of it.
pub(super) fn run(catalog: &Catalog, kit: &Kit, arguments: &GradeArguments) -> Result<(), Error> {
    let provenance = Provenance {
        commit: version::commit(kit.root()),
        compiler: compiler_version(kit.root()),
        ran_on: None,
    };
    let class = Class::open(catalog, kit, arguments, provenance, |left_out| {
        Ok(kit_hash::of(&read_kit(kit, left_out)?))
    })?;
    let (code, Class { plan, out, .. }) = (arguments.code(), &class);
    let secret = Secret::of(out.path(), arguments.secret.as_deref(), plan.seed_derivation)?;
    let tree = WorkTree::of(kit, &class.left_out)?;
    let mut grader = Grader::new(catalog, tree, class.tests.clone(), code, plan, secret, &arguments.without);
    match class.grade(&mut grader)? {
        Some(reports) => results::print(catalog, out.path(), &reports, plan, arguments.json),
        None => Ok(()),
    }
}

/// The paths in the kit of the secret and the late days, if they are stored there. Submissions must not read them.
fn private_files(kit: &Kit, arguments: &GradeArguments) -> Vec<PathBuf> {
    let in_kit = |file: &PathBuf| {
        Some(file.canonicalize().ok()?.strip_prefix(kit.root().canonicalize().ok()?).ok()?.to_owned())
    };
    arguments.secret.iter().chain(&arguments.metadata).filter_map(in_kit).collect()
}

/// One run of the command on a class.
pub(super) struct Class<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    arguments: &'a GradeArguments,
    pub(super) tests: Vec<&'a Test>,
    /// The IDs of the hidden tests among them.
    hidden: BTreeSet<String>,
    /// The parts of the kit that submissions are built without.
    left_out: Vec<PathBuf>,
    /// The results folder.
    out: Folder,
    submissions: Submissions,
    plan: Plan,
    /// The submission that `--only` selects.
    only: Option<String>,
    scoring: Scoring,
    provenance: Provenance,
}

impl<'a> Class<'a> {
    /// Finds the submissions, and writes the plan. `hash_kit` hashes the kit without the given parts.
    pub(super) fn open(
        catalog: &'a Catalog,
        kit: &'a Kit,
        arguments: &'a GradeArguments,
        provenance: Provenance,
        hash_kit: impl FnOnce(&[PathBuf]) -> Result<String, Error>,
    ) -> Result<Class<'a>, Error> {
        let tests = code::select(catalog, arguments.code(), &arguments.names)?;
        let (folder, out) = discover::places(kit, &arguments.submissions, arguments.out.as_deref())?;
        let submissions = discover::submissions_in(&folder)?;
        let mut left_out = discover::left_out(kit, arguments.code(), &folder, &out);
        left_out.extend(private_files(kit, arguments));
        let names: Vec<String> = submissions.keys().cloned().collect();
        // A single submission must run on the same seeds as the others.
        let (secret, fresh) = (arguments.secret.as_deref(), arguments.fresh && arguments.only.is_none());
        let mut plan = Plan {
            seeds: arguments.seeds,
            hidden_seeds: arguments.hidden_seeds,
            seed_derivation: Plan::derivation_for(&out, secret, fresh)?,
            shards: arguments.shard.unwrap_or(Shard::WHOLE).of,
            submitters: systems::submitters(&folder, &names),
            submissions: names,
            secret: arguments.secret.clone(),
            commit: provenance.commit.clone(),
            asked: arguments.describe(),
            assignment: Some(assignment(
                catalog,
                kit,
                arguments,
                &tests,
                &hash_kit(&left_out)?,
                &submissions,
            )),
            ..Plan::default()
        };
        let only = arguments.only.as_deref().map(|only| plan.find_submission(only)).transpose()?;
        let earlier = Plan::read(&out)?;
        if let Some(earlier) = &earlier {
            check_reuse(earlier, &plan, arguments)?;
            only.iter().try_for_each(|only| confirm_outdating(&out, earlier, &plan, only))?;
            // `--only` keeps the other results, which have no hashes in an older folder.
            plan.assignment.take_if(|_| only.is_some() && earlier.assignment.is_none());
            plan.former = former_grades(&out, earlier, &plan);
            (plan.weights, plan.adjustments) =
                (earlier.weights.for_tests(&tests), earlier.adjustments.clone());
            plan.adjusted_work = earlier.adjusted_work.clone();
        }
        let earlier = earlier.map(|plan| plan.late);
        plan.late = late_days::late_days(arguments.metadata.as_deref(), earlier.as_ref(), &plan.authors())?;
        let scoring = Scoring::of(&plan, Some(catalog.policy))?;
        let inputs = [Some(&*folder), secret, arguments.metadata.as_deref()];
        ownership::check_inputs(&out, &plan, inputs.into_iter().flatten())?;
        let out = ownership::open(&out)?;
        results::prepare(&out, fresh && secret.is_none())?;
        plan.write(&out)?;
        let hidden = hidden_tests::among(kit, &tests);
        let provenance = Provenance { ran_on: ran_on(catalog, arguments.code(), &tests), ..provenance };
        Ok(Class {
            catalog,
            kit,
            arguments,
            tests,
            hidden,
            left_out,
            out,
            submissions,
            plan,
            only,
            scoring,
            provenance,
        })
    }

    /// Grades this run's share of the class. If that completes it, writes the summary and returns all reports.
    pub(super) fn grade(&self, grader: &mut impl Grading) -> Result<Option<Vec<Report>>, Error> {
        let Class { out, plan, .. } = self;
        let shard = self.arguments.shard.unwrap_or(Shard::WHOLE);
        let is_mine = |(place, name): &(usize, &String)| match &self.only {
            Some(only) => *name == only,
            None => plan.shard_of(*place) == shard,
        };
        let mine: Vec<_> = plan.submissions.iter().enumerate().filter(is_mine).collect();
        let mut pace = Eta::new(mine.len());
        mine.into_iter().try_for_each(|(_, name)| self.grade_one(grader, name, &mut pace))?;
        pace.end();
        self.run_control(grader, shard).map_err(|error| pace.ended(error, out.path()))?;
        if shard != Shard::WHOLE {
            let Shard { number, of } = shard;
            let out = quoted(near(out.path()));
            say(&format!(
                "shard {number}/{of} is graded. Once all shards are done, run\n  cargo lab collect {out}"
            ));
            return Ok(None);
        }
        let mut reports = match results::read_all(out.path(), plan) {
            Err(missing) if self.only.is_some() => {
                say(&missing.to_string());
                return Ok(None);
            }
            reports => reports?,
        };
        results::conclude(
            out,
            plan,
            &self.scoring,
            &Book::open(self.catalog, Some(self.kit.root())),
            &mut reports,
        )?;
        Ok(Some(reports))
    }

    /// Checks a shard's failures against the reference.
    fn run_control(&self, grader: &mut impl Grading, shard: Shard) -> Result<(), Error> {
        let (Class { plan, arguments, .. }, out) = (self, self.out.path());
        if arguments.control == Scope::None {
            return Ok(());
        }
        let names = plan.submissions.iter().enumerate().filter(|(place, _)| plan.shard_of(*place) == shard);
        let current = |name| results::read(out, name).filter(|report| plan.accepts(name, &report.input));
        let reports = Vec::from_iter(names.filter_map(|(_, name)| current(name)));
        let requests = control::requests(arguments.control, &self.tests, &reports, |test| grader.seeds(test));
        let control = Control::perform(
            (self.kit, arguments.code()),
            (out, plan),
            arguments.fresh,
            requests,
            |reference, requests| grader.run_reference(reference, requests),
        )?;
        // The warnings about a whole class follow its table.
        if reports.len() < plan.submissions.len() || shard != Shard::WHOLE {
            control.warnings(out, &reports).iter().for_each(|warning| say(warning));
        }
        control.write(&self.out, shard.number)
    }

    /// Grades a submission, unless an earlier run graded the same files.
    fn grade_one(&self, grader: &mut impl Grading, name: &str, pace: &mut Eta) -> Result<(), Error> {
        let Class { catalog, out, plan, .. } = self;
        let needed = self.arguments.code().needed_modules(catalog, &self.tests);
        let read = Submission::read(self.kit, &self.submissions[name], &needed);
        let input = plan.assignment.as_ref().map(|tests| tests.hash(read.as_ref().ok())).unwrap_or_default();
        // These two change the feedback, but no points, so shards may differ in them.
        let hash = grader.hash(&format!("{input} {} {:?}", self.arguments.pages, self.hidden));
        let mut before = results::read(out.path(), name);
        if let Some(report) = before.as_mut().filter(|_| !self.arguments.fresh && self.only.is_none())
            && (&report.graded_as, &report.input) == (&hash, &input)
            && report.is_final()
            && let Ok(submission) = &read
        {
            pace.find();
            return results::amend(
                out,
                plan,
                name,
                report,
                |report| {
                    report.annotate(submission);
                    self.scoring.apply(name, report)
                },
                &say,
            )
            .map(drop);
        }
        let (mut report, outcome) = match read {
            Ok(submission) => {
                if !submission.files.is_empty() {
                    grader.prepare()?;
                }
                pace.begin();
                let (mut report, outcome) =
                    grader.grade(name, &submission).map_err(|error| pace.ended(error, out.path()))?;
                let compiler = self.provenance.compiler.as_deref();
                report.build_doubts = BuildDoubt::of(&outcome, &submission, self.arguments.code(), compiler);
                (report, outcome)
            }
            Err(error) => {
                let outcome = SubmissionOutcome::KitTrouble(error.to_string());
                (Report::of(catalog, &self.tests, name, &Submission::default(), &outcome), outcome)
            }
        };
        (report.graded_as, report.input, report.provenance) = (hash, input, self.provenance.clone());
        self.scoring.apply(name, &mut report)?;
        results::write(out, plan, name, &report, &outcome, self.arguments.pages, &self.hidden)?;
        pace.step(&report);
        Ok(())
    }
}

/// Tells a student whose earlier labs `tests` run on; `None` if they need none.
fn ran_on(catalog: &Catalog, code: Code, tests: &[&Test]) -> Option<String> {
    let labs = tests.iter().map(|test| catalog.up_to_lab(test.lab())).find(|labs| labs.len() > 1)?;
    Some(match code == Code::STUDENT {
        true => format!("The tests ran on your own {}.", labs[0].title),
        false => code.about_given.trim().into(),
    })
}

/// Hashes the tests and all submissions, including those of other shards, which may never run.
fn assignment(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &GradeArguments,
    tests: &[&Test],
    kit_hash: &str,
    submissions: &Submissions,
) -> Assignment {
    let runs: Vec<_> =
        tests.iter().map(|test| (&test.id, test.points, arguments.seeds.unwrap_or(test.seeds))).collect();
    let settings = serde_json::json!([
        kit_hash,
        arguments.disabled_layers(),
        runs,
        arguments.hidden_seeds,
        arguments.code().name
    ]);
    let mut assignment = Assignment {
        folder: arguments.submissions.display().to_string(),
        tests: tests.iter().map(|test| test.id.clone()).collect(),
        tests_hash: bytes_hash(settings.to_string().as_bytes()),
        ..Assignment::default()
    };
    let needed = arguments.code().needed_modules(catalog, tests);
    let (answers, mut since) = (Answers::default(), Instant::now());
    for (name, places) in submissions {
        let submission = Submission::read(kit, places, &needed).ok();
        assignment.inputs.insert(name.clone(), assignment.hash(submission.as_ref()));
        let copies = submission.map(|submission| answers.copies(kit, &submission, tests));
        assignment.copies.extend(copies.filter(|files| !files.is_empty()).map(|files| (name.clone(), files)));
        assignment.uploads.extend(discover::main_file(places).map(|file| (name.clone(), file)));
        assignment.merged.extend(discover::is_merged(places).then(|| name.clone()));
        if since.elapsed() > Duration::from_secs(2) {
            say(&format!("read {} of {} submissions", assignment.inputs.len(), submissions.len()));
            since = Instant::now();
        }
    }
    assignment
}

/// The stored grades that cannot be compared with a result of the same name.
fn former_grades(out: &Path, earlier: &Plan, plan: &Plan) -> Vec<Former> {
    let summarized = results::summarized(out);
    let stored = |name: &str| results::read(out, name).map(|report| report.grade());
    let mut former =
        changes::former(earlier, plan, |name| stored(name).or_else(|| summarized.get(name).cloned()));
    former.extend(changes::lost(plan, &summarized, |name| stored(name).is_some()));
    former
}

/// Checks that `plan` may replace the `earlier` one in a results folder.
fn check_reuse(earlier: &Plan, plan: &Plan, arguments: &GradeArguments) -> Result<(), Error> {
    let (before, asked) = (&earlier.asked, &plan.asked);
    let refuse = |why: String| Err(Error::Usage(folded(&why)));
    let has_changed = !before.is_empty() && before != asked;
    if has_changed && arguments.only.is_some() {
        return refuse(format!(
            "--only must use the same tests and options as the other submissions: `{before}`"
        ));
    }
    if !earlier.has_tests_of(plan) && !earlier.late.is_empty() && arguments.metadata.is_none() {
        return refuse(format!(
            "the results folder has late days for other tests:\n  {before}\nFor another assignment, name a new folder \
             with --out.\nTo replace these results, pass --metadata again."
        ));
    }
    if !(earlier.has_stages_of(plan) || (earlier.adjustments.is_empty() && earlier.weights.is_empty())) {
        return refuse(format!(
            "the results folder has weights or adjustments for other stages:\n  {before}\nName a new folder with --out."
        ));
    }
    if has_changed && !arguments.fresh {
        say(&folded(&format!("the results in this folder were for `{before}`; this run is for `{asked}`")));
    }
    Ok(())
}

/// Asks before regrading `only` makes other results stop counting. Without a terminal, warns instead.
fn confirm_outdating(out: &Path, earlier: &Plan, plan: &Plan, only: &str) -> Result<(), Error> {
    let Some((old, new)) = earlier.assignment.as_ref().zip(plan.assignment.as_ref()) else { return Ok(()) };
    let is_outdated = |name: &&String| {
        let result = results::read(out, name);
        *name != only
            && !changes::is_replaced_by(earlier, name, plan, only)
            && result.is_some_and(|it| {
                earlier.accepts(name, &it.input)
                    && !(plan.submissions.contains(name) && plan.accepts(name, &it.input))
            })
    };
    let outdated = Vec::from_iter(earlier.submissions.iter().filter(is_outdated));
    if outdated.is_empty() {
        return Ok(());
    }
    let cause = match &earlier.commit {
        _ if old.tests_hash == new.tests_hash => "their files have changed or gone".into(),
        Some(commit) => format!("the kit has changed since they were graded, at commit {commit}"),
        None => "the kit has changed since they were graded".into(),
    };
    let text = folded(&format!(
        "warning: the results of {} will no longer count, because {cause}.\n\
         Undo the change and repeat this command, or grade the class again without --only.",
        shortened(&outdated)
    ));
    if !confirm(&text)? {
        say(&text);
    }
    Ok(())
}
