//! The model of a learner, for `actions.rs`. The files, the records and the commands' decisions are real. Only the
//! grader is simulated: each lab's file says how many of its tasks are written, and which tests deviate from that.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, Evidence, SeedRange, Test, Unwritten, files_under};
use labtrace::report::Report;

use crate::commands::answer::history::{History, Labs};
use crate::commands::watch::guide::{Guide, TestResult, Update};
use crate::commands::{answer, hint, replay, status, test};
use crate::kit::choice::Choice;
use crate::kit::{Code, Kit, pristine};
use crate::os::archive::{Files, tar};
use crate::os::disk;
use crate::run::next_step::{Work, write_shown};
use crate::run::saved_grades::{self, SavedFailure, SavedGrade, SavedGrades};
use crate::show::dashboard::pane_height;
use crate::terminal::Size;

const FILES: [(&str, &str); 3] =
    [("2", "labraft/src/raft.rs"), ("3", "labkv/src/server.rs"), ("4", "labshard/src/shards.rs")];

/// The only seed on which a rare bug shows.
pub(super) const RARE_SEED: u64 = 922;

/// Nothing calls the `todo!` of these stages, so their tests fail with a report until they are written.
const WITHOUT_A_STOP: [&str; 3] = ["2c", "3b", "4b"];

/// What the learner's files contain.
#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    /// The number of tasks that are written, in the order of the course.
    pub(super) written: usize,
    /// The ID of the checkpoint that those tasks fail.
    pub(super) bug: Option<String>,
    /// The ID of a checkpoint that they fail only on [`RARE_SEED`].
    rare_bug: Option<String>,
    /// The ID of a checkpoint that passes, although its task may not be written.
    accident: Option<String>,
    /// For each lab that the learner has edited since its skeleton or answer, the number of the last edit.
    edits: BTreeMap<String, usize>,
}

/// The ID of a test, and the number of a task.
pub(super) type Named = Option<(String, Option<u32>)>;

pub(super) struct Learner<'a> {
    catalog: &'a Catalog,
    pub(super) kit: Kit,
    /// The stage and the number of each task.
    pub(super) tasks: Vec<(&'a str, u32)>,
    pub(super) skeletons: Files,
    pub(super) model: Model,
    /// For each `--apply`: the model and the choice before it, and the labs that it did not change.
    pub(super) undoable: Vec<(Model, Choice, Labs)>,
    pub(super) watch: Option<Guide<'a>>,
    /// The failures that no command may forget: the test, the hashes of the files and of the tests, and the seed.
    pub(super) seen: RefCell<BTreeSet<(String, String, String, u64)>>,
}

impl<'a> Learner<'a> {
    pub(super) fn new(catalog: &'a Catalog, root: &Path) -> Learner<'a> {
        let tasks: BTreeSet<_> =
            catalog.tests.iter().filter_map(|test| Some((test.stage(), test.due_task()?))).collect();
        let mut learner = Learner {
            catalog,
            kit: Kit::at(root.into(), root.join("target")),
            tasks: tasks.into_iter().collect(),
            skeletons: Files::new(),
            model: Model::default(),
            undoable: Vec::new(),
            watch: None,
            seen: RefCell::default(),
        };
        learner.skeletons = learner.labs().into_values().flatten().collect();
        disk::write(&root.join(pristine::ORIGINAL), tar(&learner.skeletons)).unwrap();
        learner.save();
        learner
    }

    /// The position in the course of the last task that a test needs.
    pub(super) fn task_of(&self, test: &Test) -> usize {
        let last = (test.stage(), test.due_task().unwrap_or(u32::MAX));
        self.tasks.iter().rposition(|task| *task <= last).unwrap()
    }

    fn labs(&self) -> Labs {
        let mut labs = Labs::new();
        for (lab, path) in FILES {
            let of_lab = |id: &Option<String>| id.clone().filter(|id| id.starts_with(lab));
            let Model { written, bug, rare_bug, accident, edits } = &self.model;
            let mut text = format!("// {:?} {:?}\n", edits.get(lab), [bug, rare_bug, accident].map(of_lab));
            for (stage, task) in self.tasks[*written..].iter().filter(|task| task.0.starts_with(lab)) {
                text += &format!("todo!(\"{}: task {task}\");\n", stage.to_uppercase());
            }
            labs.insert(lab.into(), [(path.into(), text.into_bytes())].into());
        }
        labs
    }

    pub(super) fn save(&self) {
        for (path, content) in self.labs().into_values().flatten() {
            disk::write(&self.kit.root().join(path), content).unwrap();
        }
    }

    pub(super) fn work(&self) -> Work<'a> {
        Work::read(self.catalog, &self.kit, &[Code::STUDENT]).unwrap()
    }

    fn checkpoint_of(&self, task: usize) -> &'a Test {
        let mut tests = self.catalog.tests.iter().filter(|test| test.is_checkpoint && !test.can_pass_early());
        tests.find(|test| self.task_of(test) == task).unwrap()
    }

    /// Writes a task, or edits a written one, and leaves a bug in it or none.
    pub(super) fn write(&mut self, task: usize, is_wrong: bool, edit: usize) {
        let test = self.checkpoint_of(task);
        self.model.written = self.model.written.max(task + 1);
        self.model.bug = is_wrong.then(|| test.id.clone());
        self.model.accident.take_if(|id| id.starts_with(test.lab()));
        self.model.edits.insert(test.lab().into(), edit);
        self.save();
    }

    /// Makes a checkpoint pass whose task comes two after the next, if that is in the same stage.
    pub(super) fn pass_by_accident(&mut self, edit: usize) {
        let Some([next, _, later]) = self.tasks.get(self.model.written..self.model.written + 3) else {
            return;
        };
        if next.0 == later.0 {
            let test = self.checkpoint_of(self.model.written + 2);
            self.model.accident = Some(test.id.clone());
            self.model.edits.insert(test.lab().into(), edit);
            self.save();
        }
    }

    /// Adds a bug to a written task that only a long run finds, or removes that bug.
    pub(super) fn toggle_rare_bug(&mut self, task: usize, edit: usize) {
        let test = self.checkpoint_of(task);
        if task < self.model.written {
            self.model.rare_bug = self.model.rare_bug.is_none().then(|| test.id.clone());
            self.model.edits.insert(test.lab().into(), edit);
            self.save();
        }
    }

    /// How a test fails on every seed, if it does.
    fn common_failure(&self, test: &Test) -> Option<SavedFailure> {
        let is_lucky = self.model.accident.as_ref() == Some(&test.id);
        if self.task_of(test) < self.model.written || is_lucky {
            return (self.model.bug.as_ref() == Some(&test.id)).then(wrong);
        }
        let (stage, task) = self.tasks[self.model.written];
        let todo = format!("{}: task {task}", stage.to_uppercase());
        let stopped =
            SavedFailure::saying(Class::NotStarted, &Unwritten::new("raft.rs:1", &todo).to_string());
        Some(if WITHOUT_A_STOP.contains(&stage) { wrong() } else { stopped })
    }

    /// Grades tests of one stage, on the `named` seeds or else on those that the kit chooses.
    fn run(&self, work: &Work<'a>, tests: &[&'a Test], named: Option<SeedRange>) -> Vec<TestResult> {
        let source = &work.version.sources[tests[0].lab()][0];
        let mut results = Vec::new();
        for test in tests {
            let mut grade = SavedGrade {
                source: source.clone(),
                tests: work.version.tests.clone(),
                ..SavedGrade::default()
            };
            for seeds in named.map_or_else(|| work.seeds(test), |seeds| vec![seeds]) {
                let is_found = self.model.rare_bug.as_ref() == Some(&test.id)
                    && (seeds.first..=seeds.last).contains(&RARE_SEED);
                let common = self
                    .common_failure(test)
                    .map(|failure| SavedFailure { seed: Some(seeds.first), ..failure });
                grade.failures.extend(
                    common.or_else(|| is_found.then(|| SavedFailure { seed: Some(RARE_SEED), ..wrong() })),
                );
                if !grade.failures.is_empty() {
                    break;
                }
                grade.passed.push(seeds);
            }
            let reported = grade.failures.last().filter(|failure| failure.class != Class::NotStarted);
            let report =
                reported.map(|failure| Report::from_text(&format!("FAIL {}\n{}", test.id, failure.summary)));
            results.push(TestResult { id: test.id.clone(), grade, report });
        }
        results
    }

    pub(super) fn run_and_store(
        &self,
        work: &Work<'a>,
        tests: &[&'a Test],
        named: Option<SeedRange>,
    ) -> Vec<TestResult> {
        let results = self.run(work, tests, named);
        saved_grades::store(&self.kit, &paired(tests, &results)).unwrap();
        for TestResult { id, grade, .. } in &results {
            let seed = grade.failures.last().and_then(|failure| failure.seed);
            self.seen
                .borrow_mut()
                .extend(seed.map(|seed| (id.clone(), grade.source.clone(), grade.tests.clone(), seed)));
        }
        results
    }

    /// `cargo lab test`, with the tests of these stages. Returns what its `Next` line names.
    pub(super) fn grade(&self, stages: &[&'a str], named: Option<SeedRange>) -> Named {
        let before = self.work();
        let mut tests = Vec::new();
        let mut results = Vec::new();
        for stage in stages {
            let of_stage: Vec<&Test> = self.catalog.tests_of(stage).collect();
            results.extend(self.run_and_store(&before, &of_stage, named));
            tests.extend(of_stage);
        }
        let work = test::after_run(self.catalog, &tests, before.clone(), paired(&tests, &results));
        test::remember(&self.kit, &work).unwrap();
        assert!(
            work.changes().green.iter().all(|id| before.current.failure(id).is_none()),
            "the code is the same"
        );
        let next = next_in(&work.describe(""));
        assert_eq!(self.agreed(), next);
        next
    }

    pub(super) fn apply(&mut self, tasks: usize) {
        let before = (self.model.clone(), Choice::read(&self.kit).unwrap());
        let mut unchanged = self.labs();
        let own = self.own_files();
        self.model = Model { written: tasks, ..Model::default() };
        let passing: Vec<&Test> =
            self.catalog.tests.iter().filter(|test| self.task_of(test) < tasks).collect();
        let choice = self.tasks.get(tasks).map(|next| Choice::of_stage(next.0)).unwrap_or_default();
        let backup = History::open(&self.kit, &self.skeletons).apply(self.labs(), &passing, choice).unwrap();
        write_shown(&self.kit, None).unwrap();
        assert_backed_up(&own, backup);
        unchanged.retain(|lab, files| self.labs()[lab] == *files);
        if unchanged.len() < FILES.len() {
            self.undoable.push((before.0, before.1, unchanged));
        }

        // The next task is known without a run, and the answer is never graded.
        self.check_position(&self.agreed());
        let mut guide = Guide::new(self.catalog);
        self.run_watch(&mut guide, |work, batch| {
            let is_due = self.task_of(batch[0]) >= tasks
                || work.is_graded(batch[0]) && work.current.needs_run(&batch[0].id);
            assert!(is_due, "it grades the answer: {}", batch[0].id);
            self.run(work, batch, None)
        });
    }

    pub(super) fn undo(&mut self) {
        let mut own = self.own_files();
        let mut has_asked = false;
        let result = History::open(&self.kit, &self.skeletons).undo(|_| {
            has_asked = true;
            Ok(())
        });
        assert_eq!(result.is_err(), self.undoable.is_empty());
        let Some((model, choice, unchanged)) = self.undoable.pop() else { return };
        // Later work in these labs stays. The learner then discards it, as the model has its tasks in order.
        for (lab, files) in unchanged {
            for (path, content) in files {
                let file = self.kit.root().join(&path);
                assert_eq!(fs::read(&file).unwrap(), self.labs()[&lab][&path]);
                fs::write(file, content).unwrap();
                own.remove(&path);
            }
        }
        self.model = model;
        own.retain(|path, content| fs::read(self.kit.root().join(path)).unwrap() != *content);
        assert!(has_asked || own.is_empty());
        assert_backed_up(&own, result.unwrap().backup);
        assert_eq!(Choice::read(&self.kit).unwrap(), choice);
    }

    fn own_files(&self) -> Files {
        let edited = self.labs().into_iter().filter(|(lab, _)| self.model.edits.contains_key(lab));
        edited.flat_map(|(_, files)| files).collect()
    }

    /// What `cargo lab`, `hint` and `answer` are all about.
    fn agreed(&self) -> Named {
        let work = self.work();
        let place = answer::current_place(&work, false).ok();
        let named = place.map(|place| (place.test.id.clone(), place.task.owning_task));
        let hinted = match hint::request(self.catalog, &work, None).unwrap() {
            Some(hint::Request::Obstacle(test)) => Some(&test.id),
            _ => None,
        };
        assert_eq!(hinted, named.as_ref().map(|(id, _)| id));
        if let Some(place) = place.filter(|place| work.latest.failure(&place.test.id).is_some()) {
            assert_eq!(replay::current_failure(&work).unwrap().id, place.test.id);
        }
        let size = Size { columns: 200, rows: 100 };
        let status = status::text(self.catalog, &self.kit, &[Code::STUDENT], size).unwrap();
        assert_eq!(next_in(&status), named);
        assert_eq!(status.contains("Outdated: "), place.is_some_and(|place| place.is_outdated), "{status}");
        named
    }

    /// A failure comes first, and otherwise the first task that is not written. A stage of lab 4 must be begun or chosen.
    fn check_position(&self, named: &Named) {
        let work = self.work();
        let test = named.as_ref().map(|(id, _)| self.catalog.test(id).unwrap());
        let rare_bug = self.model.rare_bug.as_ref().filter(|id| work.current.failure(id).is_some());
        let bugs: Vec<&String> = self.model.bug.iter().chain(rare_bug).collect();
        let next = self.tasks.get(self.model.written);
        let is_offered = |&(stage, task): &(&str, u32)| {
            stage.starts_with('4') && task == 1 && work.choice().stage.is_none()
        };
        if !bugs.is_empty() {
            assert!(bugs.contains(&&test.unwrap().id), "{named:?}");
        } else if next.is_none_or(is_offered) {
            assert_eq!(*named, None);
        } else {
            assert_eq!(self.task_of(test.unwrap()), self.model.written);
        }
    }

    fn run_watch(
        &self,
        guide: &mut Guide<'a>,
        run: impl Fn(&Work<'a>, &[&'a Test]) -> Vec<TestResult>,
    ) -> Named {
        guide.save(self.work());
        finish(guide, run)
    }

    /// What `watch` names in a kit with the same files and the same choice, in which nothing has ever happened. It knows
    /// the rare seed only if this kit does.
    pub(super) fn in_fresh_kit(&self) -> Named {
        let Work { mut version, chosen, saved, .. } = self.work();
        version.applied.clear();
        version.answered.clear();
        let mut known = SavedGrades::default();
        if let Some(test) = self.model.rare_bug.as_ref().and_then(|id| self.catalog.test(id))
            && saved.seeds(test, |grade| version.produced(test.lab(), grade)).len() > 1
        {
            known.insert(test, SavedGrade::failing("", SavedFailure { seed: Some(RARE_SEED), ..wrong() }));
        }
        let mut work = Work::new(self.catalog, version, known);
        work.chosen = chosen;
        let mut guide = Guide::new(self.catalog);
        guide.save(work);
        finish(&mut guide, |work, batch| self.run(work, batch, None))
    }

    /// A failure stays while the files and the tests do. A rare one also comes back with them.
    fn check_failures(&self) {
        let work = self.work();
        self.seen.borrow_mut().retain(|(id, source, tests, seed)| {
            let grade = SavedGrade { source: source.clone(), tests: tests.clone(), ..SavedGrade::default() };
            let is_current = work.version.produced(self.catalog.test(id).unwrap().lab(), &grade);
            assert!(!is_current || work.current.failure(id).is_some(), "the failure of {id} is forgotten");
            is_current || *seed == RARE_SEED
        });
    }

    pub(super) fn check(&mut self) {
        for (path, content) in self.labs().into_values().flatten() {
            assert_eq!(fs::read(self.kit.root().join(path)).unwrap(), content);
        }
        self.check_failures();
        let named = self.agreed();
        if self.model.written == 0 && self.model.edits.is_empty() && self.work().choice().test.is_none() {
            self.check_position(&named);
        }
        let Some(mut guide) = self.watch.take() else { return };
        let fresh = self.in_fresh_kit();
        assert_eq!(self.run_watch(&mut guide, |work, batch| self.run_and_store(work, batch, None)), fresh);
        if guide.work.choice() == Choice::default() {
            self.check_position(&fresh);
        }
        // The other commands find the same place without the screen's help.
        guide.work.chosen.write(&self.kit).unwrap();
        write_shown(&self.kit, None).unwrap();
        assert_eq!(self.agreed(), fresh);
        write_shown(&self.kit, guide.work.shown).unwrap();
        self.watch = Some(guide);
    }
}

/// Lets `watch` run all its tests, checks each screen, and returns what the last one names.
fn finish<'a>(guide: &mut Guide<'a>, run: impl Fn(&Work<'a>, &[&'a Test]) -> Vec<TestResult>) -> Named {
    let version = guide.work.version.clone();
    guide.update(&version, Update::Warnings(vec!["a long warning ".repeat(120)]));
    while let batch @ [_, ..] = &guide.next_batch()[..] {
        let results = run(&guide.work, batch);
        guide.update(&version, Update::Graded(results));
        let screen = guide.screen();
        let text = screen.text(&screen.body.laid_out(80), 80);
        let top: String = text.split_inclusive('\n').take(pane_height(Size::USUAL)).collect();
        if let Some(test) = screen.focus.filter(|test| matches!(guide.reports.get(&test.id), Some(Some(_)))) {
            assert!(top.contains(&format!("FAIL {}", test.id)) && top.contains("S0 went wrong"), "{top}");
        }
    }
    let screen = guide.screen();
    screen.focus.map(|test| (test.id.clone(), screen.task.and_then(|test| test.owning_task)))
}

fn wrong() -> SavedFailure {
    SavedFailure { evidence: Some(Evidence::Act), ..SavedFailure::saying(Class::Safety, "S0 went wrong") }
}

fn paired<'a>(tests: &[&'a Test], results: &[TestResult]) -> Vec<(&'a Test, SavedGrade)> {
    tests.iter().zip(results).map(|(test, result)| (*test, result.grade.clone())).collect()
}

/// What a screen's `Next` line names.
fn next_in(text: &str) -> Named {
    let (id, rest) = text.lines().find_map(|line| line.strip_prefix("Next: ")?.split_once(", "))?;
    let task = rest.strip_prefix("task ").and_then(|rest| rest.split(' ').next()?.parse().ok());
    id.contains("::").then(|| (id.to_owned(), task))
}

/// A backup may also have an answer whose record is gone.
fn assert_backed_up(own: &Files, backup: Option<PathBuf>) {
    let copies = contents(backup);
    for (path, content) in own {
        assert_eq!(copies.get(path), Some(content), "{path}");
    }
}

pub(super) fn contents(folder: Option<PathBuf>) -> Files {
    let mut files = Files::new();
    let Some(folder) = folder else { return files };
    for file in files_under(&folder).unwrap() {
        let path = file.strip_prefix(&folder).unwrap().to_string_lossy().replace('\\', "/");
        files.insert(path, fs::read(&file).unwrap());
    }
    files
}
