//! A model-based test of a learner's actions, on the model in `learner.rs`.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};

use labgrading::{SeedRange, Test};

use super::learner::{Learner, contents};
use super::model::RARE_SEED;
use crate::commands::answer::history::History;
use crate::commands::watch::guide::Guide;
use crate::kit::applied;
use crate::kit::choice::Choice;
use crate::os::disk;
use crate::students::sample_catalog;

#[test]
fn all_commands_name_what_a_fresh_kit_names_after_any_sequence_of_actions() {
    let catalog = sample_catalog();
    let all: Vec<&str> = catalog.stages.iter().map(|stage| stage.id.as_str()).collect();
    let required: Vec<&str> =
        all.iter().copied().filter(|id| !catalog.stage(id).unwrap().is_optional).collect();
    for seed in 0..20 {
        let mut hasher = DefaultHasher::new();
        let mut below = |limit: usize| {
            seed.hash(&mut hasher);
            hasher.finish() as usize % limit
        };
        let folder = tempfile::tempdir().unwrap();
        let mut learner = Learner::new(&catalog, folder.path());
        let mut versions = Vec::new();
        let optional = learner.tasks.iter().position(|task| !required.contains(&task.0)).unwrap();
        for step in 0..40 {
            let action = below(30);
            println!("seed {seed}, step {step}: action {action} on {:?}", learner.model);
            versions.push(learner.model.clone());
            let next = learner.model.written.min(learner.tasks.len() - 1);
            let faulty = learner.model.bug.as_ref().map(|id| learner.task_of(catalog.test(id).unwrap()));
            match action {
                0..=2 => learner.write(faulty.unwrap_or(next), false, step),
                3 => learner.write(faulty.unwrap_or(next), true, step),
                4 => learner.write(faulty.unwrap_or(below(next + 1)), true, step),
                5 => _ = learner.grade(&[learner.tasks[faulty.unwrap_or(next)].0], None),
                6 => _ = learner.grade(&[all[below(all.len())]], None),
                7 => {
                    let next = learner.grade(&required, None);
                    assert!(
                        next.is_none() || learner.model.written >= optional || next == learner.in_fresh_kit()
                    );
                }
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
                16 | 17 => {
                    // Git carries neither folder to a second laptop. Each may be missing already.
                    let _ = fs::remove_dir_all(learner.kit.target());
                    learner.seen.take();
                    learner.kept.take();
                    if action == 17 {
                        let _ = fs::remove_dir_all(folder.path().join(".raftlab"));
                        learner.undoable.clear();
                    }
                }
                18 | 19 => {
                    let task = below(next + 1);
                    learner.toggle_rare_bug(task, step);
                    learner.grade(&[learner.tasks[task].0], Some(SeedRange { first: 1, last: 3000 }));
                }
                20 | 21 => {
                    let seed = [1, 7, RARE_SEED][below(3)];
                    let seeds = SeedRange { first: if action == 20 { seed } else { 1 }, last: seed };
                    learner.grade(&[learner.tasks[below(next + 1)].0], Some(seeds));
                }
                22 => {
                    disk::write(&folder.path().join("tests/raft_2a/rules.rs"), format!("// update {step}"))
                        .unwrap();
                    let work = learner.work();
                    assert!(catalog.tests.iter().all(|test| !work.current.has_passed(&test.id)));
                }
                23 => {
                    // After a closed pipe, nothing that the command prints can matter.
                    let tests: Vec<&Test> = catalog.tests_of(learner.tasks[next].0).collect();
                    learner.run_and_store(&learner.work(), &tests, None);
                }
                25 | 26 => {
                    // An edit that moves a rare failure to a seed beyond all runs fixes nothing.
                    let Some(id) = learner.model.rare_bug.take() else { continue };
                    let test = catalog.test(&id).unwrap();
                    for edit in 0..3 {
                        learner.add_comment(test.lab(), 100 * step + edit);
                        learner.check();
                        learner.grade(&[test.stage()], None);
                    }
                }
                27 => {
                    let mut guide = Guide::new(&catalog);
                    guide.save(learner.work());
                    guide.follow_course();
                    guide.work.chosen.write(&learner.kit).unwrap();
                }
                24 | 28 => {
                    learner.write(optional + below(learner.tasks.len() - optional), below(2) == 0, step)
                }
                _ => _ = fs::remove_file(folder.path().join(applied::RECORD)),
            }
            learner.check();
        }
    }
}

#[test]
fn a_failure_at_any_task_of_an_optional_stage_is_shown_or_else_named() {
    let catalog = sample_catalog();
    let folder = tempfile::tempdir().unwrap();
    let mut learner = Learner::new(&catalog, folder.path());
    for (task, (stage, _)) in learner.tasks.clone().into_iter().enumerate() {
        if !catalog.stage(stage).unwrap().is_optional {
            continue;
        }
        learner.write(task, true, task);
        learner.grade(&[stage], None);
        // The choice is gone, as on a second laptop.
        Choice::default().write(&learner.kit).unwrap();
        learner.watch = Some(Guide::new(&catalog));
        learner.check();
        let mut guide = learner.watch.take().unwrap();
        assert_eq!(guide.screen().focus.map(|test| &test.id), learner.model.bug.as_ref());
        guide.follow_course();
        assert!(guide.screen().also_failing.unwrap().contains("(set aside)"));
        guide.work.chosen.write(&learner.kit).unwrap();
        learner.check();
    }
}

#[test]
fn a_failed_write_changes_neither_the_files_nor_the_choice() {
    let catalog = sample_catalog();
    let folder = tempfile::tempdir().unwrap();
    let mut learner = Learner::new(&catalog, folder.path());
    learner.write(0, false, 0);
    learner.grade(&["2a"], None);
    // A folder is in the way of the last file.
    fs::create_dir_all(folder.path().join("labraft/src/raft/log.rs")).unwrap();
    let before = contents(Some(folder.path().into()));
    let files = ["labraft/src/raft.rs", "labraft/src/raft/log.rs"].map(|path| (path.to_owned(), Vec::new()));
    let history = History::open(&learner.kit, &learner.skeletons);
    let error = history.apply([("2".into(), files.into())].into(), &[], Choice::of_stage("2b")).unwrap_err();
    assert!(error.to_string().ends_with("Nothing was changed."), "{error}");
    assert_eq!(contents(Some(folder.path().into())), before);
}
