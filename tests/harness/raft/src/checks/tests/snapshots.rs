//! The checks of snapshots that are saved, sent or delivered.

use harness_core::{Scope, rule};
use raft_types::{ApplyMsg, Index, InstallSnapshotArgs, SavedState, Term};

use super::run::{Run, bytes, entries, server};
use crate::checks::RaftEvent;
use crate::entry_id::entry_id;
use crate::message::RaftRequest;

/// S0's service has taken the snapshot "A", which covers entry 1 of term 1.
fn run() -> Run {
    let run = Run::new(Scope::Snapshots).commit_a().apply(0, 1, "a");
    run.event(RaftEvent::Snapshotted { by: Some(server(0)), index: 1, snapshot: &bytes("A") })
}

fn save(term: Term, snapshot: Option<&str>) -> Run {
    let state = &SavedState { current_term: 1, last_included: entry_id(1, term), ..Default::default() };
    run().event(RaftEvent::Saved { by: server(0), state, kept: 0, snapshot: snapshot.map(bytes).as_ref() })
}

fn send(last_included_index: Index, last_included_term: Term) -> Run {
    let snapshot = bytes("A");
    let args =
        InstallSnapshotArgs { term: 1, leader_id: 0, last_included_index, last_included_term, snapshot };
    run().send(0, &RaftRequest::Snapshot(args))
}

fn deliver(index: Index, snapshot: &str) -> Run {
    let message = &ApplyMsg::Snapshot { index, term: 1, snapshot: bytes(snapshot) };
    run().event(RaftEvent::Applied { by: server(0), message })
}

#[test]
fn a_compacted_log_without_its_snapshot() {
    save(1, None).violates(rule::NO_HOLE, "begins at entry 2");
}

#[test]
fn a_snapshot_that_is_saved_before_its_index() {
    let save = |run: Run, index, snapshot: Option<&str>| {
        let (last_included, log) = (entry_id(index, index as Term), entries(&[(1, "a")][index..]));
        let state = &SavedState { current_term: 1, last_included, log, ..Default::default() };
        run.event(RaftEvent::Saved { by: server(0), state, kept: 0, snapshot: snapshot.map(bytes).as_ref() })
    };
    let seen = "saved the snapshot up to entry 1 with `last_included` 0";
    save(run(), 0, Some("A")).violates(rule::SNAPSHOT_SAVED_WITH_INDEX, seen);
    // Only the second save reveals the index of a snapshot that a service under test has taken.
    save(save(Run::new(Scope::Service), 0, Some("A")), 1, None)
        .violates(rule::SNAPSHOT_SAVED_WITH_INDEX, seen);
}

#[test]
fn a_snapshot_with_the_wrong_term_or_index() {
    save(2, Some("A")).violates(rule::SNAPSHOT_TERM, "saved a snapshot up to entry 1 with term 2");
    send(1, 2).violates(rule::SNAPSHOT_TERM, "sent a snapshot up to entry 1 with term 2");
    send(2, 1).violates(rule::SNAPSHOT_INDEX, "with index 2");
}

#[test]
fn a_snapshot_that_rolls_the_service_back() {
    deliver(0, "").violates(rule::SERVICE_NEVER_GOES_BACK, "up to entry 0 after entry 1");
}

#[test]
fn a_snapshot_that_no_service_took() {
    deliver(1, "B").violates(rule::SNAPSHOT_OF_SERVICE, "the wrong data");
}
