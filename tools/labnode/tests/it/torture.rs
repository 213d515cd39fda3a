//! Torture tests of a correct cluster: it must pass, and every scenario must run to completion.
//!
//! Scenarios complete only on an idle machine, so plain `cargo test` makes just one short run without any.
#![cfg(feature = "solution")]

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use parking_lot::Mutex;

use crate::common::LABNODE;
use crate::short_or_long;

/// A torture run loads every core, and a scenario ends early on an overloaded machine. So runs take turns.
static MACHINE: Mutex<()> = Mutex::new(());

/// The result of a torture run that passed.
struct Run {
    output: String,
    /// The names of its scenarios.
    scenarios: BTreeSet<String>,
    /// For each scenario that ended early, its name and the reason.
    ended_early: Vec<String>,
}

fn torture(options: &str) -> Run {
    let _machine = MACHINE.lock();
    let folder = tempfile::tempdir().expect("the disk has space");
    let mut command = Command::new(LABNODE);
    let output = command.arg("torture").args(options.split(' ')).arg("--out").arg(folder.path()).output();
    let output = output.expect("the program runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    let is_too_long = |line: &&str| line.chars().count() > 80 && !line.contains("are in /");
    assert_eq!(text.lines().find(is_too_long), None);

    let history = fs::read_to_string(folder.path().join("history.edn")).expect("there is a history");
    let mut run = Run { output: text.into(), scenarios: BTreeSet::new(), ended_early: Vec::new() };
    for part in history.split("  scenario ").skip(1) {
        let name = part.split(':').next().unwrap_or_default();
        let reason = part.lines().find(|line| line.contains("the scenario ended early"));
        run.ended_early.extend(reason.map(|reason| format!("{name} {reason}")));
        run.scenarios.insert(name.into());
    }
    assert_eq!(run.output.matches("  ended early: ").count(), run.ended_early.len(), "{}", run.output);
    run
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn only_fencing_prevents_lost_updates() {
    let text = torture("--seed 1 --locks --kills 2 --pauses 1 --cuts 1").output;
    assert!(text.contains("ok    with the lock and fencing, 0 of "), "{text}");
    let (_, without) =
        text.split_once("without fencing, ").expect("the verdict reports the updates lost without fencing");
    assert!(!without.starts_with("none"), "{text}");
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn the_reference_passes_and_every_scenario_completes() {
    let (faults, scenarios) =
        short_or_long(("--kills 6 --pauses 1 --cuts 3", 1), ("--kills 18 --pauses 3 --cuts 9", 7));
    let run = torture(&format!("--seed 1 {faults} --incidents 0 --changes 0"));
    assert!(run.scenarios.len() >= scenarios, "{:?}", run.scenarios);
    assert_eq!(run.ended_early, [""; 0]);
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn the_reference_survives_operator_errors_and_large_values() {
    let run = torture("--seed 1 --kills 0 --pauses 0 --cuts 0 --incidents 4");
    assert_eq!(
        Vec::from_iter(&run.scenarios),
        ["deleted-files", "large-pipeline", "large-writes", "older-copy"]
    );
    assert_eq!(run.ended_early, [""; 0]);
    assert!(run.output.contains("the longest gap without a leader was "), "{}", run.output);
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn the_reference_survives_membership_changes_amid_faults() {
    let run = torture("--seed 1 --kills 0 --pauses 0 --cuts 0 --changes 4");
    assert_eq!(
        Vec::from_iter(&run.scenarios),
        ["add-server", "lost-disk", "remove-server", "replace-leader"]
    );
    assert_eq!(run.ended_early, [""; 0]);
    assert!(run.output.contains("ok    membership changes completed: 4; "), "{}", run.output);
    assert!(!run.output.contains("faults during them: 0"), "{}", run.output);
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn a_cluster_under_load_grows_shrinks_and_replaces_all_of_its_servers() {
    let run = torture("--seed 1 --kills 0 --pauses 0 --cuts 0 --scenario grow-and-replace");
    assert_eq!(run.ended_early, [""; 0]);
    assert!(run.output.contains("ok    membership changes completed: 7; "), "{}", run.output);
    let pause = run.output.split_once("a client saw during them was ").expect("it is measured").1;
    assert!(!pause.starts_with("0.0"), "replacing the leader takes an election: {}", run.output);
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn an_election_is_a_gap_without_a_leader() {
    let _machine = MACHINE.lock();
    let folder = tempfile::tempdir().expect("the disk has space");
    // Every run kills the leader after its final reads.
    let options = "torture --seed 1 --kills 0 --pauses 0 --cuts 0 --max-gap 0 --out".split(' ');
    let output = Command::new(LABNODE).args(options).arg(folder.path()).output().expect("the program runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("FAIL  the longest gap without a leader was "), "{text}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn clusters_without_a_majority_to_spare_are_tortured_too() {
    for servers in [1, 2] {
        let faults =
            short_or_long("--kills 1 --pauses 0 --cuts 0", "--kills 4 --pauses 1 --cuts 1 --changes 3");
        torture(&format!("--seed 1 --nodes {servers} {faults}"));
    }
}

#[test]
fn a_cluster_that_saves_each_write_alone_passes_too() {
    let faults = short_or_long("--kills 1 --pauses 0 --cuts 0", "--kills 4 --pauses 1 --cuts 1");
    let text = torture(&format!("--seed 1 --no-batch {faults}")).output;
    assert!(!text.contains("lock"), "--locks was not given: {text}");
}

#[test]
fn an_impossible_scenario_is_refused() {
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
