//! Tests `raftlab init` in a new folder, in an existing kit, and in places where it must not write.

use std::fs;
use std::path::Path;
use std::process::Command;

use lab::kit::identity::{Course, Identity};
use lab::kit::{answers, pristine};

#[path = "../../../tools/laboutput/tests/support/mod.rs"]
mod foreign;

/// Runs `raftlab init` in a folder. Returns whether it succeeded, and its output.
fn init(here: &Path, folder: &str) -> (bool, String) {
    let mut raftlab = Command::new(env!("CARGO_BIN_EXE_raftlab"));
    let output = raftlab.current_dir(here).args(["init", folder]).output().expect("the program can be run");
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&said).into_owned())
}

#[test]
fn a_kit_is_written_once_and_then_updated() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path().join("labs");
    let (is_done, said) = init(folder.path(), "labs");
    assert!(is_done && said.contains("  cd labs\n  git init\n  cargo lab watch\n"), "{said}");
    let (work, own) = (kit.join("labraft/src/raft.rs"), kit.join("tests/harness/core/src/judge/run.rs"));
    let shipped = fs::read(&own).expect("the kit has it");
    fs::write(&work, "my work").expect("it can be written");
    fs::write(&own, "changed").expect("it can be written");
    // The second case repeats the original command from inside the kit.
    for (here, name) in [(folder.path(), "labs"), (&kit, "labs"), (&kit, ".")] {
        let (is_done, said) = init(here, name);
        assert!(is_done && said.contains("kept your version: labraft/src/raft.rs"), "{said}");
    }
    assert_eq!(fs::read(&work).expect("it is there"), b"my work");
    assert_eq!(fs::read(&own).expect("it is there"), shipped);
    let copy = kit.join(".raftlab/backups/1/tests/harness/core/src/judge/run.rs");
    assert_eq!(fs::read(copy).expect("it was kept"), b"changed");
    assert!(!kit.join("labs").exists());
    for (here, name, why) in
        [(&*kit, "other", "is inside a kit"), (folder.path(), "labs/tests", "is inside a kit")]
    {
        let (is_done, said) = init(here, name);
        assert!(!is_done && said.contains(why), "{said}");
    }
}

#[test]
fn answers_are_included_on_request_and_kept() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let (here, archive) = (folder.path(), folder.path().join("labs").join(answers::ARCHIVE));
    let has_answers_after = |options: &[&str]| {
        let mut raftlab = Command::new(env!("CARGO_BIN_EXE_raftlab"));
        let output = raftlab.current_dir(here).args(["init", "labs"]).args(options).output();
        assert!(output.expect("the program can be run").status.success());
        archive.is_file()
    };
    assert_eq!([&[][..], &[], &["--with-answers"], &[]].map(has_answers_after), [false, false, true, true]);
    fs::remove_file(&archive).expect("it is there");
    assert_eq!([&[][..], &["--with-answers"]].map(has_answers_after), [false, true]);
}

#[test]
fn foreign_files_with_the_names_of_a_kit_are_refused() {
    foreign::assert_refuses_folders(|folder| init(folder, ".").0);
}

/// Writes a student kit with the files of `standard`, but with this catalogue and this course.
fn write_kit(place: &Path, standard: &Path, catalog: &[u8], course: Option<Course>) {
    let mut files = pristine::read(standard).expect("it is a kit");
    files.retain(|path, _| !path.starts_with("kit-"));
    files.insert("tests/catalog.toml".into(), catalog.into());
    if let Some(course) = course {
        files = Identity { course, version: None }.stamp(files);
    }
    labrelease::write(place, &pristine::complete(files)).expect("it can be written");
}

#[test]
fn a_courses_kit_is_not_replaced_but_an_early_standard_kit_is() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    assert!(init(folder.path(), "standard").0);
    let first = include_str!("../../released/catalog.toml");
    let weighted = first.replace("points = 2", "points = 5");
    for (name, catalog, course, refusal) in [
        ("early", first, None, None),
        ("early-course", weighted.as_str(), None, Some("catalogue may be a course's own")),
        ("course", first, Some(Course::Unnamed), Some("does not belong to the same course")),
    ] {
        let kit = folder.path().join(name);
        write_kit(&kit, &folder.path().join("standard"), catalog.as_bytes(), course);
        let (is_done, said) = init(&kit, ".");
        assert!(
            is_done == refusal.is_none() && said.contains(refusal.unwrap_or("updated")),
            "{name}: {said}"
        );
        let present = fs::read_to_string(kit.join("tests/catalog.toml")).expect("it is there");
        assert_eq!(present == catalog, refusal.is_some(), "{name}");
    }
}
