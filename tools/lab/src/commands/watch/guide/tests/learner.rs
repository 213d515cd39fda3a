//! A model-based test of a learner's actions. The files, the records and the commands' decisions are real. Only the
//! grader is simulated: each lab's file says how many of its tasks are written, and which tests deviate from that.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, Evidence, Test, Unwritten, files_under};
use labtrace::report::Report;

use crate::commands::answer::history::{History, Labs};
use crate::commands::watch::guide::{Guide, TestResult, Update};
use crate::commands::{answer, hint, status, test};
use crate::kit::choice::Choice;
use crate::kit::{Code, Kit, applied, pristine};
use crate::os::archive::{Files, tar};
use crate::os::disk;
use crate::run::next_step::{Work, write_shown};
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
    /// The ID of a checkpoint that passes, although its task may not be written.
    accident: Option<String>,
    /// For each lab that the learner has edited since its skeleton or answer, the number of the last edit.
    edits: BTreeMap<String, usize>,
}

/// The ID of a test, and the number of a task.
type Named = Option<(String, Option<u32>)>;

struct Learner<'a> {
    catalog: &'a Catalog,
    kit: Kit,
    /// The stage and the number of each task.
    tasks: Vec<(&'a str, u32)>,
    skeletons: Files,
    model: Model,
    /// For each `--apply`: the model and the choice before it, and the labs that it did not change.
    undoable: Vec<(Model, Choice, Labs)>,
    watch: Option<Guide<'a>>,
}

impl<'a> Learner<'a> {
    fn new(catalog: &'a Catalog, root: &Path) -> Learner<'a> {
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
        };
        learner.skeletons = learner.labs().into_values().flatten().collect();
        disk::write(&root.join(pristine::ORIGINAL), tar(&learner.skeletons)).unwrap();
        fs::create_dir_all(root.join("labshard/src")).unwrap();
        learner.save();
        learner
    }

    /// The position in the course of the last task that a test needs.
    fn task_of(&self, test: &Test) -> usize {
        let last = (test.stage(), test.due_task().unwrap_or(u32::MAX));
        self.tasks.iter().rposition(|task| *task <= last).unwrap()
    }

    fn labs(&self) -> Labs {
        let mut labs = Labs::new();
        for (lab, path) in FILES {
            let of_lab = |id: &Option<String>| id.clone().filter(|id| id.starts_with(lab));
            let Model { written, bug, accident, edits } = &self.model;
            let mut text = format!("// {:?} {:?} {:?}\n", edits.get(lab), of_lab(bug), of_lab(accident));
            for (stage, task) in self.tasks[*written..].iter().filter(|task| task.0.starts_with(lab)) {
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

    fn work(&self) -> Work<'a> {
        Work::read(self.catalog, &self.kit, &[Code::STUDENT]).unwrap()
    }

    fn checkpoint_of(&self, task: usize) -> &'a Test {
        let mut tests = self.catalog.tests.iter().filter(|test| test.is_checkpoint && !test.can_pass_early());
        tests.find(|test| self.task_of(test) == task).unwrap()
    }

    /// Writes a task, or edits a written one, and leaves a bug in it or none.
    fn write(&mut self, task: usize, is_wrong: bool, edit: usize) {
        let test = self.checkpoint_of(task);
        self.model.written = self.model.written.max(task + 1);
        self.model.bug = is_wrong.then(|| test.id.clone());
        self.model.accident.take_if(|id| id.starts_with(test.lab()));
        self.model.edits.insert(test.lab().into(), edit);
        self.save();
    }

    /// Makes a checkpoint pass whose task comes two after the next, if that is in the same stage.
    fn pass_by_accident(&mut self, edit: usize) {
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

    /// Grades tests of one stage.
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
            let is_lucky = self.model.accident.as_ref() == Some(&test.id);
            let grade = if self.task_of(test) >= self.model.written && !is_lucky {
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
        results
    }

    fn run_and_store(&self, tests: &[&'a Test]) -> Vec<TestResult> {
        let results = self.run(tests);
        saved_grades::store(&self.kit, paired(tests, &results)).unwrap();
        results
    }

    /// `cargo lab test`, with the tests of these stages. Returns what its `Next` line names.
    fn grade(&self, stages: &[&'a str]) -> Named {
        let before = self.work();
        let mut tests = Vec::new();
        let mut results = Vec::new();
        for stage in stages {
            let of_stage: Vec<&Test> = self.catalog.tests_of(stage).collect();
            results.extend(self.run_and_store(&of_stage));
            tests.extend(of_stage);
        }
        let work = test::after_run(self.catalog, &tests, before, paired(&tests, &results));
        test::remember(&self.kit, &work).unwrap();
        let next = next_in(&work.describe(""));
        assert_eq!(self.agreed(), next);
        next
    }

    fn apply(&mut self, tasks: usize) {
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
        self.run_watch(&mut guide, |batch| {
            assert!(self.task_of(batch[0]) >= tasks, "it grades the answer: {}", batch[0].id);
            self.run(batch)
        });
    }

    fn undo(&mut self) {
        let mut own = self.own_files();
        let grades = saved_grades::read(&self.kit).unwrap().tests.len();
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
        assert_eq!(saved_grades::read(&self.kit).unwrap().tests.len(), grades);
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
        let size = Size { columns: 200, rows: 100 };
        let status = status::text(self.catalog, &self.kit, &[Code::STUDENT], size).unwrap();
        assert_eq!(next_in(&status), named);
        assert_eq!(status.contains("Outdated: "), place.is_some_and(|place| place.is_outdated), "{status}");
        named
    }

    /// A failure comes first, and otherwise the first task that is not written.
    fn check_position(&self, named: &Named) {
        let test = named.as_ref().map(|(id, _)| self.catalog.test(id).unwrap());
        match &self.model.bug {
            Some(bug) => assert_eq!(test.unwrap().id, *bug),
            None => assert_eq!(test.map_or(self.tasks.len(), |test| self.task_of(test)), self.model.written),
        }
    }

    fn run_watch(&self, guide: &mut Guide<'a>, run: impl Fn(&[&'a Test]) -> Vec<TestResult>) -> Named {
        guide.save(self.work());
        finish(guide, run)
    }

    /// What `watch` names in a kit with the same files and the same choice, in which nothing has ever happened.
    fn in_fresh_kit(&self) -> Named {
        let Work { mut version, chosen, .. } = self.work();
        version.applied.clear();
        version.answered.clear();
        let mut work = Work::new(self.catalog, version, SavedGrades::default());
        work.chosen = chosen;
        let mut guide = Guide::new(self.catalog);
        guide.save(work);
        finish(&mut guide, |batch| self.run(batch))
    }

    fn check(&mut self) {
        for (path, content) in self.labs().into_values().flatten() {
            assert_eq!(fs::read(self.kit.root().join(path)).unwrap(), content);
        }
        let named = self.agreed();
        if self.model.written == 0 && self.model.edits.is_empty() && self.work().choice().test.is_none() {
            self.check_position(&named);
        }
        let Some(mut guide) = self.watch.take() else { return };
        let fresh = self.in_fresh_kit();
        assert_eq!(self.run_watch(&mut guide, |batch| self.run_and_store(batch)), fresh);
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
fn finish<'a>(guide: &mut Guide<'a>, run: impl Fn(&[&'a Test]) -> Vec<TestResult>) -> Named {
    let version = guide.work.version.clone();
    guide.update(&version, Update::Warnings(vec!["a long warning ".repeat(120)]));
    while let batch @ [_, ..] = &guide.next_batch()[..] {
        guide.update(&version, Update::Graded(run(batch)));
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
fn all_commands_name_what_a_fresh_kit_names_after_any_sequence_of_actions() {
    let mut catalog = sample_catalog();
    catalog.stages.retain(|stage| !stage.is_optional);
    catalog.tests.retain(|test| catalog.stages.iter().any(|stage| stage.id == test.stage()));
    let all: Vec<&str> = catalog.stages.iter().map(|stage| stage.id.as_str()).collect();
    for seed in 0..40 {
        let mut hasher = DefaultHasher::new();
        let mut below = |limit: usize| {
            seed.hash(&mut hasher);
            hasher.finish() as usize % limit
        };
        let folder = tempfile::tempdir().unwrap();
        let mut learner = Learner::new(&catalog, folder.path());
        let mut versions = Vec::new();
        for step in 0..30 {
            let action = below(18);
            println!("seed {seed}, step {step}: action {action} on {:?}", learner.model);
            versions.push(learner.model.clone());
            let next = learner.model.written.min(learner.tasks.len() - 1);
            let faulty = learner.model.bug.as_ref().map(|id| learner.task_of(catalog.test(id).unwrap()));
            match action {
                0..=2 => learner.write(faulty.unwrap_or(next), false, step),
                3 => learner.write(faulty.unwrap_or(next), true, step),
                4 => learner.write(faulty.unwrap_or(below(next + 1)), true, step),
                5 => _ = learner.grade(&[learner.tasks[faulty.unwrap_or(next)].0]),
                6 => _ = learner.grade(&[all[below(all.len())]]),
                7 => assert_eq!(learner.grade(&all), learner.in_fresh_kit()),
                8 if learner.watch.is_some() => learner.watch = None,
                8 | 9 => learner.watch = Some(Guide::new(&catalog)),
                10 => learner.apply(1 + below(learner.tasks.len())),
                11 => learner.undo(),
                12 | 13 => {
                    learner.model = versions[below(versions.len())].clone();
                    learner.save();
                }
                14 => learner.pass_by_accident(step),
                15 => {
                    let test = catalog.tests.get(below(3 * catalog.tests.len()));
                    let choice = test.map(|test| learner.work().choice().with_test(test));
                    choice.unwrap_or_default().write(&learner.kit).unwrap();
                }
                // Either cache may be missing already.
                16 => _ = fs::remove_dir_all(learner.kit.target()),
                _ => _ = fs::remove_file(folder.path().join(applied::RECORD)),
            }
            learner.check();
        }
    }
}

#[test]
fn a_failed_write_changes_neither_the_files_nor_the_choice() {
    let catalog = sample_catalog();
    let folder = tempfile::tempdir().unwrap();
    let mut learner = Learner::new(&catalog, folder.path());
    learner.write(0, false, 0);
    learner.grade(&["2a"]);
    // A folder is in the way of the last file.
    fs::create_dir_all(folder.path().join("labraft/src/raft/log.rs")).unwrap();
    let before = contents(Some(folder.path().into()));
    let files = ["labraft/src/raft.rs", "labraft/src/raft/log.rs"].map(|path| (path.to_owned(), Vec::new()));
    let history = History::open(&learner.kit, &learner.skeletons);
    let error = history.apply([("2".into(), files.into())].into(), &[], Choice::of_stage("2b")).unwrap_err();
    assert!(error.to_string().ends_with("Nothing was changed."), "{error}");
    assert_eq!(contents(Some(folder.path().into())), before);
}
