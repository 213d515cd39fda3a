//! Torture tests of a correct cluster: it must pass, and every scenario must run to completion.
#![cfg(all(unix, feature = "solution"))]

mod common;

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use common::LABNODE;

/// Runs a torture test, and returns the names of all its scenarios and of those that completed.
fn torture(options: &str) -> [BTreeSet<String>; 2] {
    torture_and_listen(options).0
}

/// Like [`torture`], but also returns the output.
fn torture_and_listen(options: &str) -> ([BTreeSet<String>; 2], String) {
    let folder = tempfile::tempdir().expect("the disk has space");
    let mut command = Command::new(LABNODE);
    let output = command.arg("torture").args(options.split(' ')).arg("--out").arg(folder.path()).output();
    let output = output.expect("the program runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    let is_too_long = |line: &&str| line.chars().count() > 80 && !line.contains("are in /");
    assert_eq!(text.lines().find(is_too_long), None);

    let history = fs::read_to_string(folder.path().join("history.edn")).expect("there is a history");
    let parts = history.split("  scenario ").skip(1);
    let scenes = parts.map(|part| (part.split(':').next().unwrap_or_default().to_owned(), part));
    let is_whole = |(_, part): &(String, &str)| !part.contains("the scenario ended early");
    let whole = scenes.clone().filter(is_whole);
    ([scenes.clone().map(|(name, _)| name).collect(), whole.map(|(name, _)| name).collect()], text.into())
}

#[test]
fn only_the_guard_keeps_what_a_lock_protects() {
    let (_, text) = torture_and_listen("--seed 1 --locks --kills 2 --pauses 1 --cuts 1");
    assert!(text.contains("ok    with the lock and fencing, 0 of "), "{text}");
    let (_, without) =
        text.split_once("without fencing, ").expect("the verdict reports the updates lost without fencing");
    assert!(!without.starts_with("none"), "{text}");
    let (_, text) = torture_and_listen("--seed 1 --kills 1 --pauses 0 --cuts 0");
    assert!(!text.contains("lock"), "--locks was not given: {text}");
}

#[test]
fn the_reference_passes_and_every_scene_reaches_its_end() {
    let [all, mut whole] = torture("--seed 1 --kills 18 --pauses 3 --cuts 9 --incidents 0");
    assert!(all.len() >= 7, "{all:?}");
    for scene in &all {
        // On a busy machine, a scenario may need several attempts.
        for seed in 0..10 {
            if whole.contains(scene) {
                break;
            }
            let [_, again] =
                torture(&format!("--seed {seed} --scenario {scene} --kills 6 --pauses 2 --cuts 4"));
            whole.extend(again);
        }
    }
    assert_eq!(all, whole);
}

#[test]
fn the_reference_survives_operator_errors_and_large_values() {
    let ([all, whole], text) = torture_and_listen("--seed 1 --kills 0 --pauses 0 --cuts 0 --incidents 4");
    assert_eq!(Vec::from_iter(&all), ["deleted-files", "large-pipeline", "large-writes", "older-copy"]);
    assert_eq!(all, whole);
    assert!(text.contains("the longest gap without a leader was "), "{text}");
}

#[test]
fn an_election_is_a_gap_without_a_leader() {
    let folder = tempfile::tempdir().expect("the disk has space");
    // Every run kills the leader after its final reads.
    let options = "torture --seed 1 --kills 0 --pauses 0 --cuts 0 --max-gap 0 --out".split(' ');
    let output = Command::new(LABNODE).args(options).arg(folder.path()).output().expect("the program runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("FAIL  the longest gap without a leader was "), "{text}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn clusters_without_a_majority_to_spare_are_tortured_too() {
    for servers in [1, 2] {
        torture(&format!("--seed 1 --nodes {servers} --kills 4 --pauses 1 --cuts 1"));
    }
}

#[test]
fn a_cluster_that_saves_each_write_alone_passes_too() {
    torture("--seed 1 --no-batch --kills 4 --pauses 1 --cuts 1");
}

#[test]
fn a_scene_that_cannot_be_played_is_refused() {
    for options in ["--nodes 1", "--cuts 0"] {
        let mut command = Command::new(LABNODE);
        let folder = tempfile::tempdir().expect("the disk has space");
        command.args(["torture", "--scene", "figure-8", "--out"]).arg(folder.path()).args(options.split(' '));
        let output = command.output().expect("the program runs");
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains("too few servers or faults for the scenario figure-8"), "{text}");
        assert_eq!(output.status.code(), Some(2));
    }
}
