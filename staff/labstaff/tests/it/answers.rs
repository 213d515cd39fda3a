//! The answers for self-study: which kits have them, and what `cargo lab answer` shows. `staff/ci/answers` grades them.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use lab::kit::answers::{ARCHIVE, Model};
use lab::kit::pristine::ORIGINAL;
use labgrading::{Catalog, find_todos};
use serde_json::{Map, json};

use crate::support::{hand_in, lab_in, listing, path, read, workspace};
use crate::updates::expect;

const RAFT: &str = "labraft/src/raft.rs";

/// The contents of the files in a folder, by their paths in it.
type Contents = Vec<(String, Vec<u8>)>;

/// A release takes seconds, so the tests share these two.
static DEFAULT: LazyLock<Contents> = LazyLock::new(|| release(&[], "course, version"));
static WITH_ANSWERS: LazyLock<Contents> =
    LazyLock::new(|| release(&["--with-answers"], "includes the answers"));

fn contents(folder: &Path) -> Contents {
    let read = |name: String| (name.clone(), fs::read(folder.join(name)).expect("it can be read"));
    listing(folder).into_iter().map(read).collect()
}

fn release(options: &[&str], words: &str) -> Contents {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    expect(&workspace(), &[&["release", path(folder.path())], options].concat(), 0, words);
    contents(folder.path())
}

fn kit(files: &Contents) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    for (name, content) in files {
        lab::os::disk::write(&folder.path().join(name), content).expect("it can be written");
    }
    folder
}

/// The students' files of all labs.
fn files() -> impl Iterator<Item = String> {
    lab::students::modules().map(|module| format!("{module}.rs"))
}

fn model(file: &str) -> PathBuf {
    workspace().join("staff/answers").join(file)
}

/// The files of a kit that contain a line of the model solution's finished `start`, even in an archive.
fn files_with_answers(kit: &Path) -> Vec<String> {
    let line = "// The lock is held throughout, so the server cannot be deposed after the check.";
    assert!(read(&model(RAFT)).contains(line));
    let files =
        contents(kit).into_iter().filter(|(_, content)| String::from_utf8_lossy(content).contains(line));
    files.map(|(name, _)| name).collect()
}

#[test]
fn a_default_kit_contains_no_answer() {
    let (default, with_answers) = (kit(&DEFAULT), kit(&WITH_ANSWERS));
    assert_eq!(files_with_answers(default.path()), [""; 0]);
    assert_eq!(files_with_answers(with_answers.path()), [ARCHIVE, ORIGINAL]);
    let differing = WITH_ANSWERS.iter().filter(|file| !DEFAULT.contains(file)).map(|(name, _)| name);
    assert_eq!(Vec::from_iter(differing), [ARCHIVE, ORIGINAL]);
    expect(
        default.path(),
        &["answer", "2a", "1"],
        2,
        "this kit has no answers\nIf you are studying on your own",
    );
}

#[test]
fn the_model_solution_has_the_skeletons_signatures_and_doc_comments() {
    for file in files() {
        let (skeleton, model) = (read(&workspace().join(&file)), read(&model(&file)));
        for line in skeleton
            .lines()
            .map(str::trim)
            .filter(|line| ["fn ", "pub fn ", "///"].iter().any(|start| line.starts_with(start)))
        {
            assert!(model.contains(line), "staff/answers/{file} lacks: {line}");
        }
    }
}

#[test]
fn the_last_hint_offers_the_answer_only_if_the_kit_has_it() {
    let offers = |files: &Contents, task: &str| {
        let folder = kit(files);
        // The number of hints shown is stored in the target folder.
        let mut hint = lab_in(folder.path(), &["hint", task]);
        hint.env("CARGO_TARGET_DIR", folder.path().join("target"));
        [(); 4].map(|()| {
            let text = String::from_utf8(hint.output().expect("it can be run").stdout).expect("it is text");
            assert!(text.starts_with("Hints for"), "{text}");
            text.contains("cargo lab answer")
        })
    };
    assert_eq!(offers(&WITH_ANSWERS, "2b::task_3"), [false, false, false, true]);
    assert_eq!(offers(&WITH_ANSWERS, "4e::task_1"), [false, false, false, true]);
    assert_eq!(offers(&DEFAULT, "2b::task_3"), [false; 4]);
}

#[test]
fn an_update_keeps_the_choice() {
    let (default, with_answers) = (kit(&DEFAULT), kit(&WITH_ANSWERS));
    let (default, with_answers) = (default.path(), with_answers.path());
    expect(default, &["update", path(with_answers)], 0, "left out the new kit's answers");
    expect(with_answers, &["update", path(default)], 0, "kept this kit's answers");
    assert!(contents(default) == *DEFAULT && contents(with_answers) == *WITH_ANSWERS);
    // A learner has copied in the archive of an older kit.
    hand_in(default, "", &[(ARCHIVE, "old")]);
    expect(default, &["answer"], 3, "kit-answers.tar is damaged");
    expect(default, &["update", path(with_answers)], 0, "updated");
    expect(default, &["answer", "2a", "1"], 0, "fn request_vote");
    expect(&workspace(), &["release", path(with_answers), "--update"], 0, "includes the answers");
    assert!(contents(with_answers) == *WITH_ANSWERS);
}

/// The archive is from commit 8caa800c.
#[test]
fn a_released_archive_still_has_every_answer() {
    let released = kit(&DEFAULT);
    let packed = fs::File::open(workspace().join("staff/released/kit-answers.tar.gz")).expect("it exists");
    let mut archive = fs::File::create(released.path().join(ARCHIVE)).expect("it can be created");
    std::io::copy(&mut flate2::read::GzDecoder::new(packed), &mut archive).expect("it can be unpacked");
    let catalog = Catalog::load().expect("it is valid");
    let required = catalog.select(&[]).expect("no name is wrong");
    for (stage, task) in
        BTreeSet::from_iter(required.iter().filter_map(|test| Some((test.stage(), test.task?))))
    {
        expect(released.path(), &["answer", stage, &task.to_string()], 0, "fn ");
    }
    expect(released.path(), &["answer", "2e"], 2, "The stages with answers are 2a, 2b, 2c, 2d, 3a, 3b.");
}

/// The archive is from commit 4b846a7a. Its learner edited the skeleton, and applied 2A and then task 1 of 2B.
#[test]
fn answers_that_a_released_kit_applied_can_be_undone() {
    let folder = kit(&WITH_ANSWERS);
    let kit = folder.path();
    let packed =
        fs::File::open(workspace().join("staff/released/applied-answers.tar.gz")).expect("it exists");
    tar::Archive::new(flate2::read::GzDecoder::new(packed)).unpack(kit).expect("it can be unpacked");
    expect(kit, &["answer"], 0, "// The answer to task 2 of 2B");
    expect(kit, &["answer", "--undo"], 0, "Restored your files");
    assert_eq!(stages_with_todos(&read(&kit.join(RAFT))), ["2B", "2C", "2D"].into());
    expect(kit, &["answer", "--undo"], 0, "Restored your files");
    assert!(read(&kit.join(RAFT)).ends_with("// My own work.\n"));
}

#[test]
fn a_courses_kit_never_has_answers() {
    let folder = kit(&WITH_ANSWERS);
    let release = |place: &Path, options: &[&str], exit, words| {
        expect(&workspace(), &[&["release", path(place)], options].concat(), exit, words)
    };
    let (kit, refusal) = (folder.path(), "a course's kit has no answers");
    release(&kit.join("new"), &["--with-answers", "--course", "CS 1"], 2, refusal);
    assert!(!kit.join("new").exists());
    release(kit, &["--update", "--force", "--course", "CS 1"], 0, "removed files:\n  kit-answers.tar");
    release(kit, &["--update", "--force", "--with-answers"], 2, refusal);
    assert_eq!(files_with_answers(kit), [""; 0]);
    assert!(!expect(kit, &["answer"], 2, "your course's kit has no answers").contains("--with-answers"));
}

#[test]
fn every_task_has_an_answer_without_the_functions_of_later_stages() {
    let (folder, catalog) = (kit(&WITH_ANSWERS), Catalog::load().expect("it is valid"));
    let skeletons = String::from_iter(files().map(|file| read(&workspace().join(file))));
    for stage in catalog.stages.iter().map(|stage| stage.id.as_str()) {
        let answers = String::from_iter(
            BTreeSet::from_iter(catalog.tests_of(stage).filter_map(|test| test.task)).into_iter().map(
                |task| expect(folder.path(), &["answer", stage, &task.to_string()], 0, "The answer to task"),
            ),
        );
        for stub in skeletons.replace("pub fn ", "fn ").split("    fn ").skip(1) {
            let (name, body) = stub.split_once(['(', '<']).expect("it has parameters");
            let Some((_, message)) = body.split_once("todo!(\"") else { continue };
            let owner = message[..2].to_lowercase();
            let is_used = [" ", ".", ":"].iter().any(|before| answers.contains(&format!("{before}{name}(")));
            assert!(owner != stage || answers.contains(&format!("fn {name}")), "{stage} lacks {name}");
            assert!(*owner <= *stage || owner[..1] != stage[..1] || !is_used, "{stage} reveals {name}");
        }
    }
}

#[test]
fn every_answer_opens_with_its_goal_in_two_or_three_sentences() {
    let folder = kit(&WITH_ANSWERS);
    let catalog = Catalog::load().expect("it is valid");
    let tasks: BTreeSet<_> =
        catalog.tests.iter().filter_map(|test| Some((test.stage(), test.task?))).collect();
    for (stage, task) in tasks {
        let answer = expect(folder.path(), &["answer", stage, &task.to_string()], 0, "");
        let (opening, _) = answer.split_once("\n\n// The answer to").unwrap_or_else(|| panic!("{answer}"));
        assert!(opening.lines().all(|line| line.starts_with("//") && line.len() <= 80), "{opening}");
        let goal = opening.split("\n//\n").next().unwrap_or_default();
        let sentences = goal.split_whitespace().filter(|word| word.ends_with('.')).count();
        assert!((2..=3).contains(&sentences), "{goal}");
    }
}

#[test]
fn an_answer_has_an_independent_stage_only_if_the_learner_has_passed_it() {
    let folder = kit(&WITH_ANSWERS);
    let answer = |task: [&str; 2], passed: &[&str]| {
        record_as_passed(folder.path(), passed);
        let mut command = lab_in(folder.path(), &["answer", task[0], task[1]]);
        let output = command.env("CARGO_TARGET_DIR", folder.path().join("target")).output();
        String::from_utf8(output.expect("it can be run").stdout).expect("it is text")
    };
    for (task, code, without, with) in [
        (["3d", "1"], "read_locally", &["3b"][..], &["3c"][..]),
        (["3c", "1"], "expected: None", &["3b"], &["3d"]),
        (["3a", "3"], "command.configuration()", &["3b"], &["2f"]),
        (["2f", "8"], "command.configuration()", &["2f"], &["3a"]),
        (["2f", "8"], "make_snapshot_if_due", &["3a"], &["3a", "3b"]),
    ] {
        let [without, with] = [without, with].map(|passed| answer(task, passed));
        assert!(without.contains("fn ") && !without.contains(code), "{without}");
        assert!(with.contains(code), "{with}");
    }
}

#[test]
fn the_command_shows_the_current_task_and_compares_a_stage() {
    let folder = kit(&WITH_ANSWERS);
    let kit = folder.path();
    let first = expect(kit, &["answer"], 0, "// The answer to task 1 of 2A, in labraft/src/raft.rs.\n");
    assert!(first.contains("fn request_vote") && !first.contains("election_deadline"), "{first}");
    for name in ["2a::vote_table", "2a::task_1"] {
        assert_eq!(expect(kit, &["answer", name], 0, ""), first);
    }
    expect(kit, &["answer", "2a::task_1", "3"], 2, "2a::task_1 already names task 1 of 2A");
    let later = expect(kit, &["answer", "2c", "1"], 0, "// Not safe yet: a crash can still lose");
    assert!(later.starts_with("// Save the term and the vote after each change"), "{later}");
    assert!(later.contains("\n        self.observe_and_persist(&mut state, args.term);\n"), "{later}");
    assert!(!later.contains("state.observe_term(args.term)"), "{later}");
    expect(kit, &["answer", "2b::fault_storm"], 2, "belongs to no single task");
    expect(kit, &["answer", "2b", "7"], 2, "2B has no task 7; its tasks are 1 to 6");
    expect(kit, &["answer", "5a"], 2, "The stages with answers are 2a, 2b, 2c, 2d, 2e,");
    expect(kit, &["answer", "4f", "2"], 0, "The model solution needs no new code here");
    expect(kit, &["answer", "2B"], 0, "\n-     todo!(\"2B: compare the terms");
    assert!(contents(kit) == *WITH_ANSWERS);

    let stages = Model::parse(&read(&model(RAFT))).expect("it is valid").after_each_stage();
    let own = stages[0].replace("if term > self", "if term >= self");
    fs::remove_file(kit.join(RAFT)).expect("the kit has it");
    hand_in(kit, "labraft/src/raft", &[("mod.rs", &own)]);
    let comparison = expect(kit, &["answer", "2a"], 0, "State::observe_term, in labraft/src/raft/mod.rs\n");
    assert_eq!(
        Vec::from_iter(comparison.lines().filter(|line| line.starts_with(['-', '+']))),
        ["-     if term >= self.persistent.current_term {", "+     if term > self.persistent.current_term {"]
    );
    hand_in(kit, "labraft/src/raft", &[("log.rs", "\nfn unfinished() {\n")]);
    expect(kit, &["answer", "2a"], 2, "cannot compare labraft/src/raft/log.rs:2\n");
}

/// Runs `cargo lab answer ... --apply` in a kit that has its own grades, and returns what it says.
fn apply(kit: &Path, what: &[&str]) -> String {
    let mut command = lab_in(kit, &[&["answer", "--apply"], what].concat());
    let output = command.env("CARGO_TARGET_DIR", kit.join("target")).output().expect("it can be run");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("it is text")
}

fn stages_with_todos(code: &str) -> BTreeSet<&str> {
    find_todos(code).into_iter().filter_map(|(_, message)| message?.get(..2)).collect()
}

/// Edits the labs of these stages, and records that an earlier version passed all their tests.
fn record_as_passed(kit: &Path, stages: &[&str]) {
    let catalog = Catalog::load().expect("it is valid");
    for stage in stages {
        let file = kit.join(&catalog.stage(stage).expect("it exists").file);
        if file.exists() {
            fs::write(&file, read(&file) + "// Mine.\n").expect("it can be written");
        }
    }
    let passed = json!({"source": "", "summary": "", "cause": "", "is_line": false});
    let tests = catalog.tests.iter().filter(|test| stages.contains(&test.stage()));
    let tests: Map<_, _> = tests.map(|test| (test.id.clone(), passed.clone())).collect();
    hand_in(kit, "target/lab", &[("status.json", &json!({ "tests": tests }).to_string())]);
}

#[test]
fn applying_an_answer_backs_up_a_module_that_is_a_folder() {
    let folder = kit(&WITH_ANSWERS);
    let kit = folder.path();
    fs::remove_file(kit.join(RAFT)).expect("it can be removed");
    let own = [("mod.rs", "mod log;\r\nfn broken( {"), ("log.rs", "// Mine."), ("notes.txt", "To do.")];
    hand_in(kit, "labraft/src/raft", &own);
    record_as_passed(kit, &["2a", "2b", "2c", "3a"]);
    let server = read(&kit.join("labkv/src/server.rs"));

    insta::assert_snapshot!(apply(kit, &["2b", "2"]));
    let raft = read(&kit.join(RAFT));
    assert!(raft.starts_with("//! Your Raft server.") && !raft.contains("//@"), "{raft}");
    assert_eq!(stages_with_todos(&raft), ["2B", "2C", "2D"].into());
    assert_eq!(listing(&kit.join("labraft/src/raft")), ["notes.txt"]);
    for (name, text) in &own[..2] {
        assert_eq!(read(&kit.join(".raftlab/backups/1/labraft/src/raft").join(name)), *text);
    }
    assert_eq!(read(&kit.join("labkv/src/server.rs")), server);

    expect(kit, &["answer"], 0, "// The answer to task 3 of 2B");

    assert!(apply(kit, &["2b", "2"]).starts_with("Your files already have"));
    assert!(!kit.join(".raftlab/backups/2").exists());
    assert_eq!(
        listing(&kit.join(".raftlab/backups/1")),
        ["labraft/src/raft/log.rs", "labraft/src/raft/mod.rs"]
    );

    fs::write(kit.join(RAFT), "// Later work.").expect("it can be written");
    expect(kit, &["answer", "--undo"], 0, "is in .raftlab/backups/2");
    assert_eq!(read(&kit.join(".raftlab/backups/2").join(RAFT)), "// Later work.");
    assert!(!kit.join(RAFT).exists());
    for (name, text) in own {
        assert_eq!(read(&kit.join("labraft/src/raft").join(name)), text);
    }
    expect(kit, &["answer", "--undo"], 2, "there is no `answer --apply` to undo");
}

#[test]
fn an_applied_answer_is_remembered() {
    let folder = kit(&WITH_ANSWERS);
    let kit = folder.path();
    apply(kit, &["2d"]);
    let said = apply(kit, &["3b"]);
    assert!(!said.contains("edited") && !said.contains("Your versions"), "{said}");
    assert_eq!(said.contains("cargo lab cluster"), cfg!(unix), "{said}");
    expect(kit, &["answer"], 2, "no task is under way");
    assert!(apply(kit, &["2a"]).contains("these finished stages: 2B, 2C, 2D."));
    expect(kit, &["answer"], 0, "// The answer to task 1 of 2B");
    expect(kit, &["answer", "--undo"], 0, "Restored your files");
    expect(kit, &["answer"], 2, "no task is under way");
    for next in ["3A", "2A"] {
        expect(kit, &["answer", "--undo"], 0, "Restored your files");
        expect(kit, &["answer"], 0, &format!("// The answer to task 1 of {next}"));
    }
}

#[test]
fn applying_an_answer_supplies_the_labs_that_are_not_started() {
    let folder = kit(&WITH_ANSWERS);
    let kit = folder.path();
    insta::assert_snapshot!(apply(kit, &["3a"]));
    // 3A does not need 2D, but the course would go back to it.
    let raft = read(&kit.join(RAFT));
    assert!(stages_with_todos(&raft).is_empty() && !raft.contains("read_index"), "{raft}");
    assert_eq!(stages_with_todos(&read(&kit.join("labkv/src/server.rs"))), ["3B"].into());
}

#[test]
fn applying_an_answer_names_a_change_to_a_later_lab() {
    let folder = kit(&WITH_ANSWERS);
    let said = apply(folder.path(), &["2f"]);
    assert!(
        said.contains("labkv/src/server.rs stays as it is") && said.contains("cargo lab answer 2f 8"),
        "{said}"
    );
    assert!(said.ends_with("cargo lab watch\n"), "{said}");
}

#[test]
fn a_kit_without_answers_applies_nothing() {
    let folder = kit(&DEFAULT);
    expect(folder.path(), &["answer", "2a", "--apply"], 2, "this kit has no answers");
    assert!(contents(folder.path()) == *DEFAULT);
}
