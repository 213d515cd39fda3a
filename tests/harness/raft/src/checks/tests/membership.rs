//! The checks of membership changes.

use harness_core::rule;
use raft_types::{AppendEntriesArgs, Configuration, Entry, Index};

use super::run::{Run, empty_append, heartbeat};
use crate::checks::RaftEvent;
use crate::entry_id::entry_id;
use crate::message::RaftRequest;

/// S0's request with a configuration of this many voters at `index`.
fn change(index: Index, voters: usize) -> RaftRequest {
    let entries = vec![Entry { term: 1, command: Configuration::new(0..voters).to_command() }];
    RaftRequest::Append(AppendEntriesArgs { entries, ..empty_append(0, 1, (index - 1, (index > 1).into())) })
}

#[test]
fn a_leader_that_counts_a_non_voter() {
    let run = Run::reconfigurable().save(0, 1, Some(0), &[]).receive_vote(0, 1, 3).receive_vote(0, 1, 4);
    run.send(0, &heartbeat(0, 1)).violates(rule::MAJORITY_OF_VOTERS, "as leader of term 1");
}

#[test]
fn a_change_of_two_servers() {
    Run::reconfigurable()
        .commit_a()
        .send(0, &change(2, 5))
        .violates(rule::SINGLE_SERVER_CHANGE, "as entry 2");
}

#[test]
fn a_change_before_a_commit_in_the_leaders_term() {
    let run = Run::reconfigurable().elect(0, 1, &[]).send(0, &change(1, 4));
    run.violates(rule::CHANGE_NEEDS_OWN_TERM, "no entry of term 1 was committed");
}

#[test]
fn overlapping_changes() {
    let run = Run::reconfigurable().commit_a().send(0, &change(2, 4)).send(0, &change(3, 5));
    run.violates(rule::PREVIOUS_CHANGE_COMMITTED, "in entry 2, was not committed");
}

#[test]
fn a_snapshot_without_its_configuration() {
    let saved = RaftEvent::Attached { by: 0, how: "saved", last: entry_id(2, 1), configuration: None };
    let run = Run::reconfigurable().commit_a().send(0, &change(2, 4)).event(saved);
    run.violates(rule::SNAPSHOT_HAS_CONFIGURATION, "without a configuration");
}
