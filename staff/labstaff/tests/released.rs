//! Checks that files saved by earlier releases can still be read in full. The samples are in `staff/released`, as
//! written by commit 3866796 or by the commit that introduced their format.

#[path = "../../../tools/lab/tests/support/mod.rs"]
mod support;

use insta::assert_snapshot;
use labgrading::Catalog;

use support::{code, copy_folder, lab, read, workspace};

/// Runs a command that must succeed, and returns its output.
fn said(arguments: &[&str]) -> String {
    let output = lab(arguments);
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

#[test]
fn a_trace_file_shows_the_same_events() {
    let file = workspace().join("staff/released/run.lab");
    assert_snapshot!(said(&["trace", file.to_str().expect("it is text")]));
}

#[test]
fn a_trace_file_with_groups_shows_the_steps_of_its_moves() {
    let file = workspace().join("staff/released/groups.lab");
    let output = lab(&["trace", file.to_str().expect("it is text")]);
    let shown = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 1, "it is a run that fails");
    assert!(shown.contains("K0    -> X2 #18 Freeze(shard 4, no. 2)"), "{shown}");
    assert!(shown.contains("FAIL  K0 has sent Delete(shard 4, no. 2) to X"), "{shown}");
}

#[test]
fn grading_results_can_be_put_together_and_exported() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let grades = folder.path().to_str().expect("it is text");
    copy_folder(&workspace().join("staff/released/grades"), folder.path());
    assert_snapshot!(said(&["collect", grades]).replace(grades, "GRADES"));
    assert_snapshot!(said(&["export", "csv", grades]));
}

#[test]
fn a_submission_is_read_from_its_archive() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let out = folder.path().join("out");
    let class = workspace().join("staff/released/class");
    said(&["similar", class.to_str().expect("it is text"), "--out", out.to_str().expect("it is text")]);
    let files = labgrading::files_under(&out.join("submissions/ann")).expect("it was written");
    let lines = |file: &std::path::PathBuf| read(file).lines().count();
    assert_eq!(files.iter().map(lines).sum::<usize>(), LINES);
}

/// The total line count of the three files in the archive.
const LINES: usize = 637;

#[test]
fn a_catalogue_gives_the_same_points() {
    let catalogue =
        Catalog::read(&read(&workspace().join("staff/released/catalog.toml"))).expect("it is read");
    let files: Vec<&str> = catalogue.stages.iter().map(|stage| stage.file.as_str()).collect();
    let (raft, server) = ("labraft/src/raft.rs", "labkv/src/server.rs");
    assert_eq!(files, [raft, raft, raft, raft, server, server]);
    let tests = catalogue.select(&[]).expect("no name is wrong");
    assert_eq!(tests.iter().map(|test| test.points).sum::<u32>(), 338);
}
