//! Tries the options that write only after a build on files that the kit did not write.

use std::path::Path;
use std::process::Command;
use std::sync::PoisonError;

use crate::foreign::{assert_keeps_files, assert_keeps_folders};
use crate::support::{ONE_COPY, code, lab, path, target, workspace};

/// Runs a command line that lacks only its output, and returns true if it ends with the `expected` code.
fn runs(line: &str, out: &Path, expected: i32) -> bool {
    let _one = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    code(&lab(&Vec::from_iter(line.split(' ').chain([path(out)])))) == expected
}

#[test]
fn a_search_keeps_an_edited_scenario() {
    assert_keeps_files("mine.scenario", |file| runs("search 2a --bug E15 --seconds 600 --out", file, 1));
}

#[test]
fn a_sweep_and_the_traces_of_a_bug_keep_the_other_files_in_their_folders() {
    for line in ["sweep 2a::vote_table --solution --seeds 1 --out", "bugs E15 --traces"] {
        assert_keeps_folders(&[], |folder| runs(line, folder, 0));
    }
}

#[test]
fn a_generated_history_keeps_another_one() {
    assert_keeps_files("history.edn", |file| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.current_dir(workspace()).env("CARGO_TARGET_DIR", target());
        cargo.args("run --quiet --package labtxn --example scale valid 8".split(' ')).arg(file);
        cargo.status().expect("cargo can be run").success()
    });
}
