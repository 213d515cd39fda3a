//! A model-based test of a learner's actions. The files, the records and the commands' decisions are real. Only the
//! grader is simulated: each lab's file says how many of its tasks are written, and which test they fail.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, Evidence, Test, Unwritten, files_under};
use labtrace::report::Report;

use super::{Guide, TestResult, Update};
use crate::commands::answer::history::{History, Labs};
use crate::commands::{answer, hint, status};
use crate::kit::tasks::{can_pass_early, due_task};
use crate::kit::{Code, Kit};
use crate::os::archive::Files;
use crate::os::disk;
use crate::run::next_step::{Version, Work, choose, failure, set_focus};
use crate::run::saved_grades::{self, SavedGrade, SavedGrades};
use crate::show::dashboard::pane_height;
use crate::students::sample_catalog;
use crate::terminal::Size;

const FILES: [(&str, &str); 2] = [("2", "labraft/src/raft.rs"), ("3", "labkv/src/server.rs")];

/// Nothing calls the `todo!` of these stages, so their tests fail with a report until they are written.
const WITHOUT_A_STOP: [&str; 2] = ["2c", "3b"];

/// What the learner's files contain.
#[derive(Clone, Debug, Default)]
struct Model {
    /// The number of tasks that are written, in the order of the course.
    written: usize,
    /// The ID of the checkpoint that those tasks fail.
    bug: Option<String>,
    /// For each lab that the learner has edited since its skeleton or answer, the number of the last edit.
    edits: BTreeMap<String, usize>,
    /// The number of tasks in the last applied answer.
    applied: usize,
}

struct Learner<'a> {
    catalog: &'a Catalog,
    kit: Kit,
    /// The stage and the number of each task.
    tasks: Vec<(&'a str, u32)>,
    skeletons: Files,
    model: Model,
    /// For each `--apply`: the model and the output of `cargo lab` before it, and the labs that it did not change.
    undoable: Vec<(Model, String, Labs)>,
    watch: Option<Guide<'a>>,
}

impl<'a> Learner<'a> {
    fn new(catalog: &'a Catalog, root: &Path) -> Learner<'a> {
        let tasks: BTreeSet<_> =
            catalog.tests.iter().filter_map(|test| Some((test.stage(), due_task(test)?))).collect();
        let mut learner = Learner {
            catalog,
            kit: Kit::at(root.into(), root.join("target")),
            tasks: tasks.into_iter().collect(),
            skeletons: Files::new(),
            model: Model::default(),
            undoable: Vec::new(),
            watch: None,
        };
        learner.skeletons = learner.labs().into_values().flatten().collect();
        fs::create_dir_all(root.join("labshard/src")).unwrap();
        learner.save();
        learner
    }

    /// The position in the course of the last task that a test needs.
    fn task_of(&self, test: &Test) -> usize {
        let last = (test.stage(), due_task(test).unwrap_or(u32::MAX));
        self.tasks.iter().rposition(|task| *task <= last).unwrap()
    }

    fn labs(&self) -> Labs {
        let mut labs = Labs::new();
        for (lab, path) in FILES {
            let mut text = format!("// edit {:?}\n", self.model.edits.get(lab));
            for (stage, task) in
                self.tasks[self.model.written..].iter().filter(|task| task.0.starts_with(lab))
            {
                text += &format!("todo!(\"{}: task {task}\");\n", stage.to_uppercase());
            }
            labs.insert(lab.into(), [(path.into(), text.into_bytes())].into());
        }
        labs
    }

    fn save(&self) {
        for (path, content) in self.labs().into_values().flatten() {
            disk::write(&self.kit.root().join(path), content).unwrap();
        }
    }

    fn saved(&self) -> SavedGrades {
        saved_grades::read(&self.kit).unwrap()
    }

    /// Writes a task, or edits a written one, and leaves a bug in it or none.
    fn write(&mut self, task: usize, is_wrong: bool, edit: usize) {
        let mut tests = self.catalog.tests.iter().filter(|test| test.is_checkpoint && !can_pass_early(test));
        let test = tests.find(|test| self.task_of(test) == task).unwrap();
        self.model.written = self.model.written.max(task + 1);
        self.model.bug = is_wrong.then(|| test.id.clone());
        self.model.edits.insert(test.lab().into(), edit);
        self.save();
    }

    /// Grades tests of one stage, and saves their grades.
    fn run(&self, tests: &[&'a Test]) -> Vec<TestResult> {
        let source = self.kit.source(Code::STUDENT, tests[0].lab()).unwrap();
        let wrong = SavedGrade {
            summary: "S0 went wrong".into(),
            seed: Some(1),
            rule: None,
            ..SavedGrade::violating("", Evidence::Act)
        };
        let mut results = Vec::new();
        for test in tests {
            let grade = if self.task_of(test) >= self.model.written {
                let (stage, task) = self.tasks[self.model.written];
                let todo = format!("{}: task {task}", stage.to_uppercase());
                let summary = Unwritten::new("raft.rs:1", &todo).to_string();
                let stopped = SavedGrade { class: Some(Class::NotStarted), summary, ..SavedGrade::default() };
                if WITHOUT_A_STOP.contains(&stage) { wrong.clone() } else { stopped }
            } else if self.model.bug.as_ref() == Some(&test.id) {
                wrong.clone()
            } else {
                SavedGrade { passed: test.seeds, ..SavedGrade::default() }
            };
            let report =
                grade.seed.map(|_| Report::from_text(&format!("FAIL {}\n{}", test.id, grade.summary)));
            results.push(TestResult {
                id: test.id.clone(),
                grade: SavedGrade { source: source.clone(), ..grade },
                report,
            });
        }
        let grades = tests.iter().zip(&results).map(|(test, result)| (*test, result.grade.clone())).collect();
        saved_grades::store(self.catalog, &self.kit, grades).unwrap();
        results
    }

    /// `cargo lab test STAGE`.
    fn grade(&self, stage: &'a str) {
        let tests: Vec<&Test> = self.catalog.tests_of(stage).collect();
        self.run(&tests);
        let saved = self.saved();
        let shown = choose(self.catalog, &saved, tests).filter(|test| failure(&saved, test).is_some());
        let mut work = Work::read(self.catalog, &self.kit, &saved, &[Code::STUDENT]).unwrap();
        work.follow_report(&self.kit, shown).unwrap();
        let next = self.agreed_test();
        assert_eq!(next_in(&work.describe("")), id_of(next));
        if let Some(bug) = self.model.bug.as_ref().filter(|bug| bug.starts_with(stage)) {
            assert_eq!(next.unwrap().id, *bug);
        }
    }

    fn apply(&mut self, tasks: usize) {
        set_focus(&self.kit, &self.saved(), None).unwrap();
        let before = self.model.clone();
        let status = self.status();
        let mut unchanged = self.labs();
        let own = self.own_files();
        self.model = Model { written: tasks, applied: tasks, ..Model::default() };
        let history = History::open(&self.kit, &self.skeletons);
        let backup = history.apply(self.catalog, self.labs(), |test| self.task_of(test) >= tasks).unwrap();
        assert_eq!(contents(backup), own);
        unchanged.retain(|lab, files| self.labs()[lab] == *files);
        if unchanged.len() < FILES.len() {
            self.undoable.push((before, status, unchanged));
        }
    }

    fn undo(&mut self) {
        let mut own = self.own_files();
        let result = History::open(&self.kit, &self.skeletons).undo();
        assert_eq!(result.is_err(), self.undoable.is_empty());
        if let Some((model, status, unchanged)) = self.undoable.pop() {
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
            assert_eq!(contents(result.unwrap().backup), own);
            assert_eq!(self.status(), status);
        }
    }

    fn own_files(&self) -> Files {
        let edited = self.labs().into_iter().filter(|(lab, _)| self.model.edits.contains_key(lab));
        edited.flat_map(|(_, files)| files).collect()
    }

    fn status(&self) -> String {
        status::text(self.catalog, &self.kit, &[Code::STUDENT], Size { columns: 200, rows: 100 }).unwrap()
    }

    /// The test that `cargo lab`, `hint` and `answer` are all about.
    fn agreed_test(&self) -> Option<&'a Test> {
        let saved = self.saved();
        let test = answer::current_test(self.catalog, &self.kit, &saved).ok();
        let hinted = match hint::request(self.catalog, &self.kit, &saved, None).unwrap() {
            Some(hint::Request::Obstacle(test)) => Some(test),
            _ => None,
        };
        assert_eq!(id_of(hinted), id_of(test));
        assert_eq!(next_in(&self.status()), id_of(test));
        test
    }

    /// A failure comes first, and otherwise the first task that is not written.
    fn check_position(&self, test: Option<&Test>) {
        match &self.model.bug {
            Some(bug) => assert_eq!(test.unwrap().id, *bug),
            None => assert_eq!(test.map_or(self.tasks.len(), |test| self.task_of(test)), self.model.written),
        }
    }

    /// True if a whole stage is from an answer, and no edit since can affect it.
    fn is_from_answer(&self, stage: &str) -> bool {
        self.catalog.tests_of(stage).all(|test| self.task_of(test) < self.model.applied)
            && self.model.edits.keys().all(|lab| lab.as_str() > stage)
    }

    /// Lets `watch` see the files and run all its tests, and checks each screen.
    fn check_watch(&self, guide: &mut Guide<'a>) {
        let version = Version::read(self.catalog, &self.kit, &[Code::STUDENT]).unwrap();
        guide.save(version.clone(), self.saved());
        guide.update(&version, Update::Warnings(vec!["a long warning ".repeat(120)]));
        if self.model.edits.is_empty() {
            self.check_position(guide.screen().focus);
        }
        while let batch @ [first, ..] = &guide.next_batch()[..] {
            assert!(!self.is_from_answer(first.stage()), "it grades the answer: {}", first.id);
            guide.update(&version, Update::Graded(self.run(batch)));
            let screen = guide.screen();
            let text = screen.text(&screen.body.laid_out(80), 80);
            let top: String = text.split_inclusive('\n').take(pane_height(Size::USUAL)).collect();
            if let Some(test) = screen.focus.filter(|test| guide.has_report(test) && guide.shown.is_some()) {
                assert!(top.contains(&format!("FAIL {}", test.id)) && top.contains("S0 went wrong"), "{top}");
            }
        }
        let focus = guide.screen().focus;
        self.check_position(focus);
        assert_eq!(id_of(guide.shown.as_ref().map(|shown| shown.test)), id_of(focus));
        // The other commands find the same test by themselves.
        set_focus(&self.kit, guide.saved(), None).unwrap();
        assert_eq!(id_of(self.agreed_test()), id_of(focus));
        set_focus(&self.kit, guide.saved(), focus).unwrap();
    }

    fn check(&mut self) {
        for (path, content) in self.labs().into_values().flatten() {
            assert_eq!(fs::read(self.kit.root().join(path)).unwrap(), content);
        }
        if let Some(mut guide) = self.watch.take() {
            self.check_watch(&mut guide);
            self.watch = Some(guide);
        }
        let test = self.agreed_test();
        if self.model.edits.is_empty() {
            self.check_position(test);
        }
        let status = self.status();
        let saved = self.saved();
        for (stage, line) in self.catalog.stages.iter().zip(status.lines()) {
            if self.is_from_answer(&stage.id) {
                assert!(line.contains("from the answer"), "{status}");
                assert_eq!(line.contains("points"), saved.of_stage(&stage.id).next().is_some(), "{status}");
            } else if self.model.edits.contains_key(stage.lab()) {
                assert!(!line.contains("from the answer"), "{status}");
            }
        }
    }
}

fn id_of(test: Option<&Test>) -> Option<&str> {
    test.map(|test| test.id.as_str())
}

/// The ID in a screen's `Next` line.
fn next_in(text: &str) -> Option<&str> {
    text.lines().find_map(|line| Some(line.strip_prefix("Next: ")?.split_once(',')?.0))
}

fn contents(folder: Option<PathBuf>) -> Files {
    let mut files = Files::new();
    let Some(folder) = folder else { return files };
    for file in files_under(&folder).unwrap() {
        let path = file.strip_prefix(&folder).unwrap().to_string_lossy().replace('\\', "/");
        files.insert(path, fs::read(&file).unwrap());
    }
    files
}

#[test]
fn all_commands_know_where_the_learner_is_after_any_sequence_of_actions() {
    let mut catalog = sample_catalog();
    catalog.stages.retain(|stage| !stage.is_further);
    catalog.tests.retain(|test| catalog.stages.iter().any(|stage| stage.id == test.stage()));
    for seed in 0..40 {
        let mut hasher = DefaultHasher::new();
        let mut below = |limit: usize| {
            seed.hash(&mut hasher);
            hasher.finish() as usize % limit
        };
        let folder = tempfile::tempdir().unwrap();
        let mut learner = Learner::new(&catalog, folder.path());
        for step in 0..30 {
            let action = below(12);
            println!("seed {seed}, step {step}: action {action} on {:?}", learner.model);
            let next = learner.model.written.min(learner.tasks.len() - 1);
            let faulty = learner.model.bug.as_ref().map(|id| learner.task_of(catalog.test(id).unwrap()));
            match action {
                0..=2 => learner.write(faulty.unwrap_or(next), false, step),
                3 => learner.write(faulty.unwrap_or(next), true, step),
                4 => learner.write(faulty.unwrap_or(below(next + 1)), true, step),
                5 => learner.grade(learner.tasks[faulty.unwrap_or(next)].0),
                6 => learner.grade(learner.tasks[below(learner.tasks.len())].0),
                7 | 8 if learner.watch.is_some() => learner.watch = None,
                7 | 8 => learner.watch = Some(Guide::new(&catalog, Vec::new(), BTreeSet::new())),
                9 => learner.apply(1 + below(learner.tasks.len())),
                10 => learner.undo(),
                _ => {
                    learner.watch = None;
                    if learner.kit.target().exists() {
                        fs::remove_dir_all(learner.kit.target()).unwrap();
                    }
                }
            }
            learner.check();
        }
    }
}

#[test]
fn a_failed_write_changes_neither_the_files_nor_the_progress() {
    let catalog = sample_catalog();
    let folder = tempfile::tempdir().unwrap();
    let mut learner = Learner::new(&catalog, folder.path());
    learner.write(0, false, 0);
    learner.grade("2a");
    // A folder is in the way of the last file.
    fs::create_dir_all(folder.path().join("labraft/src/raft/log.rs")).unwrap();
    let before = contents(Some(folder.path().into()));
    let files = ["labraft/src/raft.rs", "labraft/src/raft/log.rs"].map(|path| (path.to_owned(), Vec::new()));
    let history = History::open(&learner.kit, &learner.skeletons);
    let error = history.apply(&catalog, [("2".into(), files.into())].into(), |_| true).unwrap_err();
    assert!(error.to_string().ends_with("Nothing was changed."), "{error}");
    assert_eq!(contents(Some(folder.path().into())), before);
    assert!(!folder.path().join(".raftlab").exists());
}
