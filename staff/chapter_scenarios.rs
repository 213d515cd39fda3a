//! Tests that the scenario of each optional chapter shows what its "What you should see" says.
//!
//! They run the reference, or the `labscenario` program in `SCENARIO_RUNNER`, which `staff/ci/random-scenarios` builds from
//! the answers.

use std::env;
use std::fs::File;
use std::process::Command;

use labtrace::{Kind, LockStep, TraceFile};
use serde_json::Value;

/// Runs a scenario of the book, which must pass and skip nothing.
fn play(name: &str) -> TraceFile {
    let program = env::var("SCENARIO_RUNNER").unwrap_or(env!("CARGO_BIN_EXE_labscenario").into());
    let file =
        File::open(format!("{}/../../../handouts/scenarios/{name}.scenario", env!("CARGO_MANIFEST_DIR")));
    let output =
        Command::new(program).arg("run").stdin(file.expect("the book has it")).output().expect("it is built");
    let result: Value = serde_json::from_slice(&output.stdout).expect("it prints JSON");
    assert!(result["failure"].is_null(), "{}", result["failure"]["report"]);
    for action in result["actions"].as_array().expect("it is a list") {
        assert!(action["skipped"].is_null(), "{action}");
    }
    TraceFile::read(&result["trace"].to_string()).expect("the run was recorded")
}

/// Each event other than a receipt, as its node's name and its description.
fn events(trace: &TraceFile) -> Vec<String> {
    let rows = trace.rows();
    let told = rows.iter().filter(|row| row.kind != Kind::Received);
    told.map(|row| format!("{} {}", trace.names[row.node], row.describe(&trace.names))).collect()
}

/// Asserts that the run has such events in this order. In a pattern, `*` matches any text.
fn assert_in_order(trace: &TraceFile, patterns: &[&str]) {
    let all = events(trace);
    let mut rest = all.iter();
    for pattern in patterns {
        let matches = |event: &&String| {
            let after = |text: &'_ str, part: &str| text.find(part).map(|start| start + part.len());
            pattern
                .split('*')
                .try_fold(0, |start, part| Some(start + after(&event[start..], part)?))
                .is_some()
        };
        assert!(rest.find(matches).is_some(), "no `{pattern}` in its place in:\n{}", all.join("\n"));
    }
}

fn results(trace: &TraceFile) -> Vec<&str> {
    trace.operations.iter().map(|operation| operation.text.as_str()).collect()
}

#[test]
fn in_2e_only_a_confirmed_leader_with_a_commit_in_its_term_has_a_read_index() {
    let trace = play("deposed-leader-reads");
    let error = "returns an error from read_index";
    assert_in_order(&trace, &["S0 returns read index 1", error, "accepts \"y\"", "returns read index 2"]);
    assert_in_order(&trace, &["accepts \"y\"", &format!("S0 {error}")]);
}

#[test]
fn in_2f_a_learner_replaces_the_leader() {
    assert_in_order(
        &play("replace-the-leader"),
        &[
            "S0 returns NotReady for the configuration {S0, S1, S2, S3}",
            "S0 -> S3*AppendEntries",
            "S0 accepts \"voters 0,1,2,3\"",
            "S0 CRASHED",
            "returns NotReady for the configuration {S1, S2, S3}",
            "accepts \"y\"",
            "applies*voters 1,2,3",
        ],
    );
}

#[test]
fn in_3c_only_the_first_get_at_a_new_leader_is_logged() {
    let trace = play("gets-across-a-failover");
    assert_in_order(&trace, &["applies entry 1, Put", "S0 CRASHED", "applies entry 2, Get*seq 3"]);
    assert!(events(&trace).iter().all(|event| !event.contains("applies entry 3")));
    assert_eq!(results(&trace)[1..], [r#"get("door") -> "unlocked""#; 3]);
}

#[test]
fn in_3d_a_retried_swap_returns_its_first_result() {
    let trace = play("swap-retried");
    assert_in_order(&trace, &["reply to Swap*lost", r#"C1 swap*-> "client 0""#, r#"C0 swap*-> """#]);
    assert_eq!(results(&trace)[2], r#"get("owner") -> """#);
}

#[test]
fn in_3e_the_resource_rejects_a_paused_holder() {
    let trace = play("paused-holder");
    assert_in_order(&trace, &["C0 writes 1", "C0 paused", "C1 writes 2", "C0 resumed", "C0 is rejected"]);
    assert!(events(&trace).iter().all(|event| !event.contains("writes 3")));
    let of_c0: Vec<LockStep> =
        trace.locks.iter().filter(|event| trace.names[event.node] == "C0").map(|event| event.step).collect();
    assert!(of_c0.ends_with(&[LockStep::IsNotHeld, LockStep::Rejected]), "{of_c0:?}");
}

#[test]
fn in_4b_the_next_owner_recognizes_the_retry() {
    assert_in_order(
        &play("retry-crosses-migration"),
        &[
            "X*reply to Execute*dropped",
            "K0 -> Y*Install",
            "Y*-> C0*Executed",
            r#"C1 get("k7") -> "apples,""#,
        ],
    );
}

#[test]
fn in_4c_the_next_controller_repeats_the_freeze() {
    assert_in_order(
        &play("controller-dies-after-freeze"),
        &["K0 CRASHED", "C1 get", "K1 -> X*Freeze", "K1 -> Y*Install", r#"C1 get("k7") -> "apples,""#],
    );
}

#[test]
fn in_4d_a_late_prepare_is_stale() {
    assert_in_order(&play("late-prepare"), &["Y*-> C0*Stale", r#"C1 transact*-> ["x 0 1 y", "x 0 2 y"]"#]);
}

#[test]
fn in_4e_another_client_completes_the_recorded_commit() {
    assert_in_order(
        &play("coordinator-dies"),
        &[
            "C0 CRASHED",
            "C1 -> *Decide*Abort",
            "-> C1*Commit",
            "C1 -> *Resolve*Commit",
            r#"C1 transact*-> ["x 0 1 y", "x 0 2 y"]"#,
        ],
    );
}

#[test]
fn in_4f_the_lock_moves_with_its_shard() {
    let trace = play("migration-in-doubt");
    let read = r#"C1 transact*-> ["x 0 1 y", "x 0 2 y"]"#;
    assert_in_order(&trace, &["C0 paused", "K0 -> X*Delete", "C0 resumed", "C0 -> Y*Resolve*shard 7", read]);
    let is_prepare_of_7_at_y = |event: &String| {
        event.starts_with("C0 -> Y") && event.contains("Prepare") && event.contains("shard 7")
    };
    assert!(!events(&trace).iter().any(is_prepare_of_7_at_y));
}
