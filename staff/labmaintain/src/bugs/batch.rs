//! Grades a selection of bugs, variants and steps in parallel across several work trees. Batches are resumable.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use lab::Error;
use lab::kit::Kit;
use lab::terminal::progress::Progress;
use lab::terminal::{BAD, GOOD, painted, put};
use labgrading::Catalog;
use labstaff::stderr::say;
use labworktree::{Overlay, WorkTree};

use super::bundle::{self, Bundle, Member};
use super::collection::Collection;
use super::grader::{Grader, Options};
use super::habits::Exceptions;
use super::outcome::Outcome;
use super::selection::{Selection, Subject};
use super::{benchmark, steps, table};
use crate::journal::Journal;
use crate::pool;
use crate::profile::Profile;

/// A rebuild keeps only one core busy, so long batches use several work trees. A tree's first build pays off only if
/// the tree grades at least this many subjects.
const SUBJECTS_PER_TREE: usize = 16;

/// Each work tree uses about a gigabyte of disk space.
const TREES_MAX: usize = 4;

/// A subject with its outcome; `None` if it could not be graded.
type Graded<'a> = (&'a Subject, Option<Outcome>);

struct Job<'a> {
    subject: &'a Subject,
    overlay: Overlay,
}

/// Jobs that share a build.
struct Group<'a> {
    jobs: Vec<Job<'a>>,
    bundle: Bundle,
}

struct Batch<'a> {
    grader: Grader<'a>,
    journal: Journal,
    progress: Progress,
    done: AtomicUsize,
    total: usize,
}

/// Grades everything in `selection`. Returns true if all bugs were caught and everything else passed. Updates the
/// table entry for each bug whose whole stage was run on the number of seeds given in its header.
///
/// # Errors
///
/// If a subject could not be graded. The others are still graded, unless the user interrupts.
pub(crate) fn run(
    catalog: &Catalog,
    kit: &Kit,
    selection: &Selection,
    options: &Options,
    resume: bool,
) -> Result<bool, Error> {
    let mut subjects = applicable(selection, options)?;
    let mut exceptions = Exceptions::default();
    if let Some(habit) = options.habit {
        exceptions = habit.exceptions(kit)?;
        subjects.retain(|subject| match subject {
            Subject::Bug(bug) => {
                let is_affected = catalog.stage(&bug.stage).is_some_and(|stage| habit.affects(stage.lab()));
                is_affected && !exceptions.inapplicable.contains_key(&bug.id)
            }
            _ => true,
        });
    }
    let tree = WorkTree::of(kit, &[])?;
    let batch = Batch {
        grader: Grader { catalog, kit, selection, options, recorded: table::recorded_tests(kit), exceptions },
        journal: Journal::open(kit, tree.files(), resume),
        progress: Progress::exclusive("applying the patches"),
        done: AtomicUsize::new(0),
        total: subjects.len(),
    };
    let results = batch.grade_all(&tree, &subjects)?;
    drop(batch);

    let entries: BTreeMap<_, _> = results
        .iter()
        .filter_map(|result| match result {
            (Subject::Bug(bug), Some(outcome)) => Some((bug.id.as_str(), outcome.entry.as_ref()?)),
            _ => None,
        })
        .filter(|_| options.seeds.is_none() && options.stages.is_none())
        .collect();
    let labels = results.iter().filter(|(_, outcome)| outcome.is_none()).map(|(subject, _)| subject.label());
    let not_tried: Vec<String> = labels.map(|(id, name)| format!("{id} {name}")).collect();
    if !not_tried.is_empty() {
        let unwritten = if entries.is_empty() { "" } else { "; the table was not written" };
        return Err(Error::Kit(format!("not tried: {}{unwritten}", not_tried.join(", "))));
    }
    if !entries.is_empty() {
        table::write(kit, &Collection::read(catalog, kit)?.bugs, &entries)?;
    }
    let measured = results.iter().filter_map(|(_, outcome)| outcome.as_ref()?.measurement.as_ref());
    benchmark::publish(kit, &Vec::from_iter(measured))?;
    let failed =
        results.iter().filter(|(_, outcome)| !outcome.as_ref().is_some_and(|outcome| outcome.is_expected));
    let failed: Vec<String> = failed.map(|(subject, _)| subject.id()).collect();
    if results.len() > 1 {
        let list = if failed.is_empty() { String::new() } else { format!("; FAIL: {}", failed.join(" ")) };
        put(format_args!("{} of {} ok{list}\n", results.len() - failed.len(), results.len()));
    }
    Ok(failed.is_empty())
}

/// The selected subjects to which the options apply.
fn applicable<'a>(selection: &'a Selection, options: &Options) -> Result<Vec<&'a Subject>, Error> {
    let mut subjects: Vec<&Subject> = selection.subjects.iter().collect();
    if options.stages.is_some() {
        let is_step = |subject: &Subject| matches!(subject, Subject::Step(_));
        let is_named = |step: &Subject| selection.has_name(&step.id()) || selection.has_name(step.group());
        if subjects.iter().all(|subject| is_step(subject))
            || subjects.iter().any(|one| is_step(one) && is_named(one))
        {
            return Err(Error::Usage("a step specifies its own stage; omit --stage".into()));
        }
        subjects.retain(|subject| !is_step(subject));
    }
    if options.rewrite {
        subjects.retain(|subject| {
            matches!(subject, Subject::Bug(bug) if bug.golden.is_some() || selection.has_name(&bug.id))
        });
    }
    if options.reports_only || options.rewrite {
        subjects.retain(|subject| matches!(subject, Subject::Bug(bug) if bug.report.is_some()));
        if subjects.is_empty() {
            return Err(Error::Usage("none of these is a bug with a `report` header".into()));
        }
    }
    Ok(subjects)
}

impl Batch<'_> {
    fn grade_all<'a>(&self, tree: &WorkTree, subjects: &[&'a Subject]) -> Result<Vec<Graded<'a>>, Error> {
        let mut results = Vec::new();
        let mut queues: BTreeMap<Profile, Vec<Job<'a>>> = BTreeMap::new();
        for &subject in subjects {
            match subject.overlay(self.grader.catalog, self.grader.kit) {
                Err(error) => results.push(self.finish(subject, Err(error))?),
                Ok(overlay) => match self.journal.lookup::<Outcome>(&self.grader.inputs(subject, &overlay)) {
                    Some(outcome) => {
                        let summary = format!("{} (resumed)", outcome.summary);
                        results.push(self.finish(subject, Ok(Outcome { summary, ..outcome }))?);
                    }
                    None => queues
                        .entry(self.grader.profile(subject, None))
                        .or_default()
                        .push(Job { subject, overlay }),
                },
            }
        }
        for mut jobs in queues.into_values() {
            // Sorting by stage minimizes recompilation.
            jobs.sort_by_cached_key(|job| match job.subject {
                Subject::Bug(bug) => (false, bug.stage.clone()),
                Subject::Step(_) => (false, steps::stage_of(&job.subject.id()).to_owned()),
                _ => (true, String::new()),
            });
            let (groups, mut alone) = self.bundle(tree, jobs);
            for group in groups {
                match self.run_together(tree, &group)? {
                    Some(graded) => results.extend(graded),
                    None => alone.extend(group.jobs),
                }
            }
            results.extend(self.run_separately(tree, &alone)?);
        }
        Ok(results)
    }

    /// Splits `jobs` into bundles, and the jobs that need a build of their own.
    fn bundle<'a>(&self, tree: &WorkTree, jobs: Vec<Job<'a>>) -> (Vec<Group<'a>>, Vec<Job<'a>>) {
        let (mut groups, mut alone) = (Vec::new(), Vec::new());
        let mut kinds: BTreeMap<_, (Vec<Job<'a>>, Vec<Member>)> = BTreeMap::new();
        for job in jobs {
            let member = Member::of(&job.subject.id(), tree.files(), &job.overlay);
            match member.filter(|_| self.grader.may_bundle(job.subject)) {
                Some(member) => kinds.entry(member.kind()).or_default().extend([(job, member)]),
                None => alone.push(job),
            }
        }
        for (mut jobs, members) in kinds.into_values() {
            for members in members.chunks(members.len().div_ceil(members.len().div_ceil(bundle::MEMBERS_MAX)))
            {
                let jobs = Vec::from_iter(jobs.drain(..members.len()));
                match Bundle::of(members, tree.files()).filter(|_| members.len() > 1) {
                    Some(bundle) => groups.push(Group { jobs, bundle }),
                    None => alone.extend(jobs),
                }
            }
        }
        (groups, alone)
    }

    /// Grades the members of a bundle. `None` if it does not compile, which must not prevent them from being graded.
    fn run_together<'a>(&self, tree: &WorkTree, group: &Group<'a>) -> Result<Option<Vec<Graded<'a>>>, Error> {
        let Group { jobs, bundle } = group;
        // A bug's tests run one at a time, whereas a variant's already use every core.
        let workers = if matches!(jobs[0].subject, Subject::Bug(_)) { pool::cores() } else { 1 };
        let graded =
            pool::map(&vec![(); workers], jobs, |(), job| match self.grade(tree, job, Some(bundle)) {
                Err(error @ (Error::DoesNotCompile { .. } | Error::CompilerEnded { .. })) => Err(error),
                result => self.record(job, result),
            });
        if let Err(Error::DoesNotCompile { .. } | Error::CompilerEnded { .. }) = graded {
            self.progress.make_room(|| say("these do not compile together; building each separately"));
            return Ok(None);
        }
        graded.map(Some)
    }

    fn run_separately<'a>(&self, tree: &WorkTree, jobs: &[Job<'a>]) -> Result<Vec<Graded<'a>>, Error> {
        let Some((first, others)) = jobs.split_first() else { return Ok(Vec::new()) };
        // The first job builds the dependencies, which the other trees then copy.
        let mut results = vec![self.record(first, self.grade(tree, first, None))?];
        let count = (jobs.len() / SUBJECTS_PER_TREE).clamp(1, pool::cores().min(TREES_MAX));
        let replicas: Vec<WorkTree> =
            (1..count).map(|number| tree.replica(number)).collect::<Result<_, _>>()?;
        let trees: Vec<&WorkTree> = [tree].into_iter().chain(&replicas).collect();
        results.extend(pool::map(&trees, others, |tree, job| self.record(job, self.grade(tree, job, None)))?);
        Ok(results)
    }

    fn grade(&self, tree: &WorkTree, job: &Job<'_>, bundle: Option<&Bundle>) -> Result<Outcome, Error> {
        let done = self.done.load(Ordering::Relaxed);
        self.progress.say(format!("{done} of {} graded, now {}", self.total, job.subject.id()));
        self.grader.grade(tree, job.subject, &job.overlay, bundle)
    }

    fn record<'a>(&self, job: &Job<'a>, result: Result<Outcome, Error>) -> Result<Graded<'a>, Error> {
        if let Some(outcome) = result.as_ref().ok().filter(|outcome| outcome.is_expected) {
            self.journal.record(&self.grader.inputs(job.subject, &job.overlay), outcome)?;
        }
        self.finish(job.subject, result)
    }

    /// Prints a result. Only an interrupt aborts the batch.
    fn finish<'a>(&self, subject: &'a Subject, result: Result<Outcome, Error>) -> Result<Graded<'a>, Error> {
        let print = |Outcome { is_expected, summary, reports, .. }: &Outcome| {
            let word = if *is_expected { painted(GOOD, "ok  ") } else { painted(BAD, "FAIL") };
            let (id, name) = subject.label();
            self.progress.make_room(|| put(format_args!("{word}  {id:<8} {name:<36}  {summary}\n{reports}")));
        };
        match &result {
            Ok(outcome) => print(outcome),
            Err(Error::Interrupted(_)) => {
                return Err(Error::Interrupted("interrupted; add --resume to continue from here".into()));
            }
            Err(error) => print(&Outcome::new(false, format!("NOT TRIED: {error}"))),
        }
        self.done.fetch_add(1, Ordering::Relaxed);
        Ok((subject, result.ok()))
    }
}
