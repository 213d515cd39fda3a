//! `cargo lab grade`: grades every submission in a folder, the same way a student's own work is graded.
//!
//! A problem with one submission is recorded in its result, and the others are still graded.

mod args;
mod current;
mod eta;
mod start;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use lab::Error;
use lab::kit::{Code, Kit};
use lab::os::compiler_version;
use labgrading::{Catalog, Test, bytes_hash};
use lablauncher::code;
use laboutput::Folder;
use laboutput::quoted;
use labrelease::student_kit::version;
use labworktree::{WorkTree, read_kit};

use self::current::Current;
use self::eta::Eta;
use crate::class::intake::discover;
use crate::class::intake::discover::Submissions;
use crate::class::intake::public_answers::Answers;
use crate::class::intake::submission::Submission;
use crate::class::overview::Book;
use crate::class::results_folder::plan::{Assignment, Plan, Shard};
use crate::class::results_folder::result_file::ResultFile;
use crate::class::results_folder::{ownership, results, summary_file};
use crate::class::roster::systems;
use crate::class::scores::report::Report;
use crate::class::scores::scoring;
use crate::class::verdicts::build_doubt::BuildDoubt;
use crate::class::verdicts::control::{self, Control, Scope};
use crate::class::verdicts::facts::Provenance;
use crate::class::verdicts::grader::{Grader, Grading};
use crate::class::verdicts::hidden_seeds::Secret;
use crate::class::verdicts::outcome::{Status, SubmissionOutcome};
use crate::class::verdicts::unscored::Unscored;
use crate::class::verdicts::{hidden_tests, kit_hash};
use crate::stderr::{near, say};

pub(crate) use self::args::{GradeArguments, HELP};

/// Grades a class, or one shard of it.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, arguments: &GradeArguments) -> Result<(), Error> {
    let provenance = Provenance {
        commit: version::commit(kit.root()),
        compiler: compiler_version(kit.root()),
        ran_on: None,
    };
    let class = Class::open(catalog, kit, arguments, provenance, |left_out| {
        Ok(kit_hash::list(&read_kit(kit, left_out)?))
    })?;
    let Class { plan, out, code, .. } = &class;
    let secret = Secret::of(out.path(), arguments.secret.as_deref(), plan.seed_derivation)?;
    let tree = WorkTree::of(kit, &class.left_out)?;
    let mut grader = Grader::new(catalog, kit, tree, class.tests.clone(), *code, plan, secret)?
        .permitting(arguments.permission());
    match class.grade(&mut grader)? {
        Some((plan, reports)) => results::print(catalog, out.path(), &reports, &plan, arguments.json),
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
pub(crate) struct Class<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    arguments: &'a GradeArguments,
    /// Which labs are the students', and which the reference's.
    code: Code,
    pub(crate) tests: Vec<&'a Test>,
    /// The IDs of the hidden tests among them.
    hidden: BTreeSet<String>,
    /// The parts of the kit that submissions are built without.
    left_out: Vec<PathBuf>,
    /// The results folder.
    out: Folder,
    submissions: Submissions,
    /// The plan of this run. Grades are computed from the folder's [`Current`] one.
    plan: Plan,
    /// The submission that `--only` selects.
    only: Option<String>,
    provenance: Provenance,
}

impl<'a> Class<'a> {
    /// Finds the submissions, and writes the plan. `list_kit` gives the [`kit_hash::list`] of the kit without the given parts.
    pub(crate) fn open(
        catalog: &'a Catalog,
        kit: &'a Kit,
        arguments: &'a GradeArguments,
        provenance: Provenance,
        list_kit: impl FnOnce(&[PathBuf]) -> Result<String, Error>,
    ) -> Result<Class<'a>, Error> {
        let (folder, out) = discover::places(kit, &arguments.submissions, &arguments.out)?;
        let earlier = Plan::read(&out)?;
        arguments.check_provided(catalog, earlier.as_ref())?;
        let code = arguments.code(catalog, earlier.as_ref());
        let tests = code::select(catalog, code, &arguments.names)?;
        let hidden = hidden_tests::among(kit, &tests)?;
        let submissions = discover::submissions_in(&folder)?;
        let mut left_out = discover::left_out(kit, code, &folder, &out);
        left_out.extend(private_files(kit, arguments));
        let kit_files = list_kit(&left_out)?;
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
            asked: arguments.describe(code),
            assignment: Some(assignment(
                catalog,
                kit,
                arguments,
                code,
                &tests,
                &bytes_hash(kit_files.as_bytes()),
                &submissions,
            )?),
            ..Plan::default()
        };
        let only = arguments.only.as_deref().map(|only| plan.find_submission(only)).transpose()?;
        let inputs = [Some(&*folder), secret, arguments.metadata.as_deref()];
        ownership::check_inputs(&out, &plan, inputs.into_iter().flatten())?;
        let out = start::start(&out, &mut plan, arguments, only.as_deref(), catalog.policy, &kit_files)?;
        let provenance = Provenance { ran_on: ran_on(catalog, code, &tests), ..provenance };
        Ok(Class {
            catalog,
            kit,
            arguments,
            code,
            tests,
            hidden,
            left_out,
            out,
            submissions,
            plan,
            only,
            provenance,
        })
    }

    /// Grades this run's share of the class. If that completes it, writes the summary and returns its plan and reports.
    pub(crate) fn grade(&self, grader: &mut impl Grading) -> Result<Option<(Plan, Vec<Report>)>, Error> {
        let Class { out, plan, .. } = self;
        let shard = self.arguments.shard.unwrap_or(Shard::WHOLE);
        let is_mine = |(place, name): &(usize, &String)| match &self.only {
            Some(only) => *name == only,
            None => plan.shard_of(*place) == shard,
        };
        let mine: Vec<_> = plan.submissions.iter().enumerate().filter(is_mine).collect();
        let mut pace = Eta::new(mine.len());
        let mut current = Current::read(out.path())?;
        for (_, name) in &mine {
            self.grade_one(grader, name, &mut current, &mut pace)?;
        }
        pace.end();
        self.run_control(grader, shard).map_err(|error| pace.ended(error, out.path()))?;
        if shard != Shard::WHOLE {
            let Shard { number, of } = shard;
            ownership::share(out, number)?;
            let reports: Vec<Report> =
                mine.iter().filter_map(|(_, name)| results::read(out.path(), name)).collect();
            results::check_kit_errors(&reports)?;
            let out = quoted(near(out.path()));
            say(&format!(
                "shard {number}/{of} is graded. Once all shards are done, run\n  cargo lab collect {out}"
            ));
            return Ok(None);
        }
        let _lock = current.lock(out.path())?;
        let mut plan = current.plan;
        let unscored = match results::read_all(out.path(), &plan, |_, file| file.unscored()) {
            Err(missing) if self.only.is_some() => {
                say(&missing.to_string());
                return Ok(None);
            }
            reports => reports?,
        };
        let reports = scoring::grade_all(&plan, &unscored)?;
        let summarized = summary_file::read_if_any(out.path())?.unwrap_or_default();
        results::conclude(
            out,
            &mut plan,
            &summarized,
            &Book::open(self.catalog, Some(self.kit.root())),
            &reports,
        )?;
        Ok(Some((plan, reports)))
    }

    /// Checks a shard's failures against the reference.
    fn run_control(&self, grader: &mut impl Grading, shard: Shard) -> Result<(), Error> {
        let (Class { plan, arguments, .. }, out) = (self, self.out.path());
        if arguments.control == Scope::None {
            return Ok(());
        }
        let names = plan.submissions.iter().enumerate().filter(|(place, _)| plan.shard_of(*place) == shard);
        let current =
            |name| results::read(out, name).filter(|report| plan.accepts(name, &report.facts.input));
        let reports = Vec::from_iter(names.filter_map(|(_, name)| current(name)));
        let requests = control::requests(arguments.control, &self.tests, &reports, |test| grader.seeds(test));
        let control = Control::perform(
            (self.kit, self.code),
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
    fn grade_one(
        &self,
        grader: &mut impl Grading,
        name: &str,
        current: &mut Current,
        pace: &mut Eta,
    ) -> Result<(), Error> {
        let Class { catalog, out, plan, .. } = self;
        let needed = self.code.needed_modules(catalog, &self.tests);
        let read = Submission::read(self.kit, &self.submissions[name], &needed);
        let input = plan.assignment.as_ref().map(|tests| tests.hash(read.as_ref().ok())).unwrap_or_default();
        let credit = current.plan.decisions.policy.unwrap_or(catalog.policy).credit;
        // The last two change the feedback, but no points, so shards may differ in them.
        let hash = grader.hash(&format!("{input} {credit:?} {} {:?}", self.arguments.pages, self.hidden));
        if !self.arguments.fresh
            && self.only.is_none()
            && let Ok(submission) = &read
        {
            let _lock = current.lock(out.path())?;
            if let Some(file) = ResultFile::read(out.path(), name)
                && (&file.shown.facts.graded_as, &file.shown.facts.input) == (&hash, &input)
                && file.shown.facts.status != Status::KitTrouble
            {
                pace.find();
                let mut unscored = file.unscored();
                unscored.facts.annotate(submission);
                let report = current.scoring.grade(name, &unscored)?;
                results::tell_change(&current.plan, name, &file.shown.grade(), &report);
                return results::update(out, name, file, &report).map(drop);
            }
        }
        let (mut unscored, outcome) = match read {
            Ok(submission) => {
                if !submission.files.is_empty() {
                    grader.prepare()?;
                }
                pace.begin();
                let (mut unscored, outcome) =
                    grader.grade(name, &submission, credit).map_err(|error| pace.ended(error, out.path()))?;
                let compiler = self.provenance.compiler.as_deref();
                unscored.facts.build_doubts = BuildDoubt::of(&outcome, &submission, self.code, compiler);
                (unscored, outcome)
            }
            Err(error) => {
                let outcome = SubmissionOutcome::KitTrouble(error.to_string());
                (Unscored::of(catalog, &self.tests, name, &Submission::default(), &outcome, credit), outcome)
            }
        };
        unscored.facts.graded_as = hash;
        unscored.facts.input = input;
        unscored.facts.provenance = self.provenance.clone();
        let _lock = current.lock(out.path())?;
        let scored = current.scoring.grade(name, &unscored)?;
        results::write(
            out,
            &current.plan,
            name,
            (&unscored, &scored),
            &outcome,
            self.arguments.pages,
            &self.hidden,
        )?;
        pace.step(&scored);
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
    code: Code,
    tests: &[&Test],
    kit_hash: &str,
    submissions: &Submissions,
) -> Result<Assignment, Error> {
    let runs: Vec<_> =
        tests.iter().map(|test| (&test.id, test.points, arguments.seeds.unwrap_or(test.seeds))).collect();
    let settings =
        serde_json::json!([kit_hash, arguments.disabled_layers(), runs, arguments.hidden_seeds, code.name]);
    let mut assignment = Assignment {
        folder: arguments.submissions.display().to_string(),
        tests: tests.iter().map(|test| test.id.clone()).collect(),
        points: tests.iter().map(|test| (test.id.clone(), test.points)).collect(),
        tests_hash: bytes_hash(settings.to_string().as_bytes()),
        ..Assignment::default()
    };
    let needed = code.needed_modules(catalog, tests);
    let mut answers = Answers::default();
    let mut since = Instant::now();
    for (name, places) in submissions {
        let submission = Submission::read(kit, places, &needed).ok();
        assignment.inputs.insert(name.clone(), assignment.hash(submission.as_ref()));
        let copies = submission.map(|submission| answers.copies(kit, &submission, tests)).transpose()?;
        assignment.copies.extend(copies.filter(|files| !files.is_empty()).map(|files| (name.clone(), files)));
        assignment.uploads.extend(discover::main_file(places).map(|file| (name.clone(), file)));
        assignment.merged.extend(discover::is_merged(places).then(|| name.clone()));
        if since.elapsed() > Duration::from_secs(2) {
            say(&format!("read {} of {} submissions", assignment.inputs.len(), submissions.len()));
            since = Instant::now();
        }
    }
    Ok(assignment)
}
