//! The model of a learner, for `actions.rs`. The files, the records and the commands' decisions are real. Only the
//! grader is simulated (`model.rs`).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, SeedRange, Test, files_under};
use labtrace::report::Report;

use super::model::{self, CONTRACT, FILES, Model, RARE_SEED, Task, wrong};
use crate::commands::answer::history::{History, Labs};
use crate::commands::watch::guide::{Guide, TestResult, Update};
use crate::commands::{answer, hint, replay, status, test};
use crate::kit::choice::Choice;
use crate::kit::{Code, Kit, pristine};
use crate::os::archive::{Files, tar};
use crate::os::disk;
use crate::run::next_step::{self, Position, Work, write_shown};
use crate::run::saved_grades::{self, SavedFailure, SavedGrade, SavedGrades};
use crate::show::{self, dashboard::pane_height};
use crate::terminal::Size;

/// The ID of a test, and the number of a task.
pub(super) type Named = Option<(String, Option<u32>)>;

pub(super) struct Learner<'a> {
    catalog: &'a Catalog,
    pub(super) kit: Kit,
    pub(super) tasks: Vec<Task<'a>>,
    pub(super) skeletons: Files,
    pub(super) model: Model,
    /// For each `--apply`: the model and the choice before it, and the labs that it did not change.
    pub(super) undoable: Vec<(Model, Choice, Labs)>,
    pub(super) watch: Option<Guide<'a>>,
    /// The failures that no command may forget: the test, the hashes of the files and of the tests, and the seed.
    pub(super) seen: RefCell<BTreeSet<(String, String, String, u64)>>,
    /// The tests that have failed on [`RARE_SEED`], each with whether a long run has found that, and none has passed since.
    pub(super) kept: RefCell<BTreeMap<String, bool>>,
}

impl<'a> Learner<'a> {
    pub(super) fn new(catalog: &'a Catalog, root: &Path) -> Learner<'a> {
        let mut learner = Learner {
            catalog,
            kit: Kit::at(root.into(), root.join("target")),
            tasks: model::tasks(catalog),
            skeletons: Files::new(),
            model: Model::default(),
            undoable: Vec::new(),
            watch: None,
            seen: RefCell::default(),
            kept: RefCell::default(),
        };
        learner.skeletons = learner.labs().into_values().flatten().collect();
        disk::write(&root.join(pristine::ORIGINAL), tar(&learner.skeletons)).unwrap();
        disk::write(&root.join(CONTRACT.0), CONTRACT.1).unwrap();
        learner.save();
        learner
    }

    /// The position in the course of the last task that a test needs.
    pub(super) fn task_of(&self, test: &Test) -> usize {
        model::task_of(&self.tasks, test)
    }

    fn labs(&self) -> Labs {
        self.model.labs(&self.tasks)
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

    /// Makes an edit that changes no verdict.
    pub(super) fn add_comment(&mut self, lab: &str, edit: usize) {
        self.model.edits.insert(lab.into(), edit);
        self.save();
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
            for seeds in named.map_or_else(|| work.saved.seeds(test), |seeds| vec![seeds]) {
                grade.failures.extend(self.model.failure(&self.tasks, test, seeds));
                if let Some(failure) = grade.failures.last() {
                    let passed = failure.seed.filter(|&seed| seed > seeds.first);
                    grade.passed.extend(passed.map(|seed| SeedRange { first: seeds.first, last: seed - 1 }));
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
            let is_long = named.is_some_and(|seeds| seeds.count() > RARE_SEED);
            let mut kept = self.kept.borrow_mut();
            if seed == Some(RARE_SEED) && grade.failures[0].class != Class::NotStarted {
                *kept.entry(id.clone()).or_default() |= is_long;
            } else if is_long && seed.is_none() {
                kept.entry(id.clone()).and_modify(|is_unconfirmed| *is_unconfirmed = false);
            }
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
        let hint = hint::preface(&work, hint::request(self.catalog, &work, None).unwrap(), false);
        self.check_doubts(&work, [&status, &hint]);
        named
    }

    /// The screens of `cargo lab` and `hint` deny no failure, and say the same about results that prove nothing.
    fn check_doubts(&self, work: &Work<'a>, screens: [&str; 2]) {
        let mut begun: Vec<&Test> = self.catalog.tests.iter().collect();
        begun.retain(|test| self.model.has_begun(&self.tasks, test.stage()));
        for stage in &self.catalog.stages {
            assert_eq!(work.is_begun(stage), self.model.has_begun(&self.tasks, &stage.id), "{}", stage.id);
        }
        let failed = begun.iter().find(|test| next_step::failure(&work.current, test).is_some());
        let is_current = work.place().is_some_and(|place| !place.is_outdated);
        for screen in screens {
            if failed.is_some() && work.place().is_none() {
                assert!(screen.contains("Failing: ") && !screen.contains("No test is known"), "{screen}");
            }
            if !is_current && screens.iter().any(|screen| screen.contains("Outdated, because")) {
                assert!(screen.contains(&work.outdated("")), "{screen}");
            }
            for (id, is_unconfirmed) in &*self.kept.borrow() {
                let test = self.catalog.test(id).unwrap();
                assert!(work.saved.seeds(test).contains(&SeedRange::only(RARE_SEED)), "{id}");
                let is_own = self.model.edits.contains_key(test.lab());
                if *is_unconfirmed && is_own && work.current.has_passed(id) {
                    assert!(screen.contains("Unconfirmed fix: ") && screen.contains(id), "{screen}");
                }
            }
        }
        if let Position::Ungraded(stage) = work.position() {
            let is_sent_back = screens[0].contains(&format!("Next: {} ", stage.id.to_uppercase()));
            assert!(!is_sent_back || !work.latest.is_done(self.catalog, &stage.id), "{}", screens[0]);
        }
    }

    /// A failure comes first, and otherwise the first task that is not written. An optional stage must be begun or chosen.
    fn check_position(&self, named: &Named) {
        let work = self.work();
        let test = named.as_ref().map(|(id, _)| self.catalog.test(id).unwrap());
        let rare_bug = self.model.rare_bug.as_ref().filter(|id| work.current.failure(id).is_some());
        let bugs: Vec<&String> = self.model.bug.iter().chain(rare_bug).collect();
        let next = self.tasks.get(self.model.written);
        let is_offered = |&(stage, task): &Task<'_>| {
            self.catalog.stage(stage).unwrap().is_optional && task == 1 && work.choice().stage.is_none()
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
            && saved.seeds(test).len() > 1
        {
            known.insert(test, SavedGrade::failing("", SavedFailure { seed: Some(RARE_SEED), ..wrong() }));
        }
        let mut work = Work::new(self.catalog, version, known);
        work.chosen = chosen;
        let mut guide = Guide::new(self.catalog);
        guide.save(work);
        while let batch @ [_, ..] = &guide.next_batch()[..] {
            let results = self.run(&guide.work, batch, None);
            guide.update(&guide.work.version.clone(), Update::Graded(results));
        }
        named_by(&guide)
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
        assert!(!show::watched(&screen).contains("lab watch"), "{text}");
        let top: String = text.split_inclusive('\n').take(pane_height(Size::USUAL)).collect();
        if let Some(test) = screen.focus.filter(|test| matches!(guide.reports.get(&test.id), Some(Some(_)))) {
            assert!(top.contains(&format!("FAIL {}", test.id)) && top.contains("S0 went wrong"), "{top}");
        }
    }
    named_by(guide)
}

fn named_by(guide: &Guide<'_>) -> Named {
    let screen = guide.screen();
    screen.focus.map(|test| (test.id.clone(), screen.task.and_then(|test| test.owning_task)))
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
