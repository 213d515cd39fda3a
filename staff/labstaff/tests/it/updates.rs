//! A mid-term update, from `cargo lab release` to `cargo lab update`.

use std::fs;
use std::path::Path;

use crate::support::{code, lab_in, path, read, workspace};

/// Runs `cargo lab` in a folder, and checks its exit code and that its output contains `words`.
#[track_caller]
fn expect(folder: &Path, arguments: &[&str], exit: i32, words: &str) -> String {
    let output = lab_in(folder, arguments).output().expect("the command can be run");
    let said = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned();
    assert!(code(&output) == exit && said.contains(words), "{arguments:?}: {said}");
    said
}

#[test]
fn an_update_is_read_from_either_archive_and_keeps_the_given_raft() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let release = |name: &str, options: &[&str]| {
        let place = folder.path().join(name);
        expect(
            &workspace(),
            &[&["release", path(&place), "--course", "CS 1"], options].concat(),
            0,
            "\"CS 1\"",
        );
        place
    };
    let kit = release("kit", &["--with-reference-raft"]);
    for archive in ["new.tar.gz", "new.zip"] {
        fs::remove_file(kit.join("tests/raft_2a/main.rs")).expect("the kit has it");
        expect(
            &kit,
            &["update", path(&release(archive, &["--with-reference-raft"]))],
            0,
            "1 file of the kit",
        );
    }
    let forgetful = release("forgetful", &[]);
    expect(&kit, &["update", path(&forgetful)], 2, "  labraft/src/raft/mod.rs\n");
    assert!(kit.join("labraft/src/raft/mod.rs").is_file());
    expect(&kit, &["update", path(&forgetful), "--force"], 0, "removed files:");
    assert!(kit.join("labraft/src/raft.rs").is_file() && !kit.join("labraft/src/raft").exists());
}

#[test]
fn an_update_is_published_into_the_folder_that_students_clone() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path();
    let release = |options: &[&str], exit, words| {
        expect(&workspace(), &[&["release", path(kit)], options].concat(), exit, words)
    };
    release(&["--update"], 2, "is not a student kit");
    release(&["--course", "CS 1"], 0, "\"CS 1\"");
    fs::write(kit.join("README.md"), "our course").expect("it can be written");
    release(&[], 2, "add --update");
    release(&["--update", "--course", "CS 2"], 2, "does not belong to the same course");
    let said = release(&["--update", "--with-reference-raft"], 0, "belongs to the course \"CS 1\"");
    assert!(said.contains("has added the solution of:\n  labraft/src/raft\n"), "{said}");
    assert!(said.ends_with(" --update --force\n") && !said.contains("Commit and push"), "{said}");
    release(&["--update"], 2, "finished code that the new kit lacks");
    assert!(kit.join("labraft/src/raft/mod.rs").is_file());
    release(&["--update", "--force"], 0, "Commit and push");
    assert!(kit.join("labraft/src/raft.rs").is_file() && !kit.join("labraft/src/raft").exists());
    assert_eq!(read(&kit.join("README.md")), "our course");
}
