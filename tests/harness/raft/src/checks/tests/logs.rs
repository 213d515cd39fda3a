//! The checks of replication, commitment and the order in which entries are applied.

use harness_core::limits::{CONTRADICTIONS_MAX, REJECTED_RETRIES_MAX};
use harness_core::{Scope, rule};
use raft_types::{AppendEntriesArgs, AppendEntriesReply, Term};

use super::run::{Run, append, empty_append, heartbeat, server};
use crate::checks::{Checks, RaftEvent};
use crate::message::{RaftReply, RaftRequest};

const REJECTED: RaftReply = RaftReply::Append(AppendEntriesReply { term: 1, success: false, conflict: None });

/// S0 leads term 1, and has sent "a", which no other server has stored.
fn sent_a() -> Run {
    Run::new(Scope::Logs).elect(0, 1, &[]).send(0, &append(0, 1, (0, 0), &[(1, "a")]))
}

fn committed_a() -> Run {
    Run::new(Scope::Logs).commit_a()
}

/// S0's heartbeat that declares "a" committed.
fn commit_notice(term: Term) -> RaftRequest {
    RaftRequest::Append(AppendEntriesArgs { leader_commit: 1, ..empty_append(0, term, (1, 1)) })
}

#[test]
fn one_entry_with_two_commands() {
    sent_a().send(0, &append(0, 1, (0, 0), &[(1, "b")])).violates(rule::LOG_MATCHING, "\"b\" as entry 1");
}

#[test]
fn one_entry_with_two_predecessors() {
    let run = Run::new(Scope::Disk).save(0, 4, None, &[(1, "a"), (3, "c")]);
    run.save(1, 4, None, &[(2, "b"), (3, "c")])
        .violates(rule::LOG_MATCHING, "term 1 in S0's log, but term 2");
}

#[test]
fn terms_that_decrease_along_a_log() {
    let run = Run::new(Scope::Disk).save(0, 2, None, &[(2, "a"), (1, "b")]);
    run.violates(rule::TERMS_RISE_ALONG_LOG, "entry 2 of term 1");
}

#[test]
fn an_entry_at_the_wrong_index() {
    let run = sent_a().send(0, &append(0, 1, (1, 1), &[(1, "b")]));
    run.send(0, &append(0, 1, (0, 0), &[(1, "b")])).violates(rule::OWN_INDEXES, "that command is entry 2");
}

#[test]
fn an_entry_that_the_leader_never_sent() {
    let lead = |run: Run| run.elect(0, 1, &[]).send(0, &heartbeat(0, 1));
    let invent = |run: Run| run.save(1, 1, None, &[(1, "a")]);
    for run in [invent(lead(Run::new(Scope::Disk))), lead(invent(Run::new(Scope::Disk)))] {
        run.violates(rule::ENTRIES_COME_FROM_LEADER, "never sent it");
    }
}

#[test]
fn a_wrong_index_from_start() {
    sent_a().start(0, (1, 1), "b").violates(rule::START_TELLS_PLACE, "entry 1 of term 1 is \"a\"");
    sent_a().start(0, (0, 1), "b").violates(rule::INDEXES_COUNT_COMMANDS, "returned index 0");
    let started = || sent_a().start(0, (2, 1), "b");
    started().start(0, (2, 1), "c").violates(rule::START_TELLS_PLACE, "twice");
    started()
        .send(0, &append(0, 1, (1, 1), &[(1, "c")]))
        .violates(rule::START_TELLS_PLACE, "\"c\" as entry 2");
}

#[test]
fn a_match_without_the_preceding_entry() {
    sent_a().accept(1, &append(0, 1, (1, 1), &[])).violates(rule::CONSISTENCY_CHECK, "preceding entry 1");
}

#[test]
fn a_follower_that_keeps_rejecting_what_it_acknowledged() {
    let reject = |run: Run, by| {
        (0..=CONTRADICTIONS_MAX).fold(run, |run, _| run.answer(by, &commit_notice(1), &REJECTED))
    };
    // S2 has acknowledged nothing.
    reject(reject(committed_a(), 2), 1).violates(rule::ACKNOWLEDGED_MATCHES, "S1 acknowledged entry 1@1");
}

#[test]
fn a_leader_that_keeps_resending_a_rejected_position() {
    let (request, reply) = (&commit_notice(1), &REJECTED);
    let send = |run: Run| run.event(RaftEvent::RequestLeft { from: server(0), to: Some(2), request });
    let reject =
        |run: Run| run.event(RaftEvent::ReplyDelivered { from: server(2), to: server(0), request, reply });
    // Only the first request after each rejection counts.
    let run = (0..=REJECTED_RETRIES_MAX).fold(committed_a(), |run, _| send(reject(send(run))));
    run.violates(rule::LEADER_BACKS_UP, "S2 keeps rejecting it");
}

#[test]
fn a_commit_without_a_majority() {
    sent_a().send(0, &commit_notice(1)).violates(rule::COMMITTED_ONCE_STORED, "only S0 had stored it");
    sent_a().apply(0, 1, "a").violates(rule::COMMITTED_ONCE_STORED, "only S0 had stored it");
    sent_a().apply(0, 1, "b").violates(rule::COMMITTED_ONCE_STORED, "no follower has been seen to store it");
}

#[test]
fn a_commit_by_counting_replicas_of_an_earlier_term() {
    let request = append(0, 3, (0, 0), &[(1, "a")]);
    let run = sent_a().elect(0, 3, &[]).send(0, &request).accept(1, &request);
    run.send(0, &commit_notice(3))
        .violates(rule::COMMITTED_IN_LEADERS_TERM, "S1 stored replicas after term 1");
}

#[test]
fn two_commits_at_one_index() {
    let request = append(2, 2, (0, 0), &[(2, "b")]);
    let run = Run::new(Scope::Logs).elect(2, 2, &[]).send(2, &request).commit_a();
    run.accept(1, &request).violates(rule::COMMITTED_STAYS, "entry 1 has term 2");
}

#[test]
fn an_entry_that_is_skipped_or_applied_twice() {
    committed_a().apply(0, 2, "a").violates(rule::APPLIED_IN_ORDER, "entry 2 after entry 0");
    committed_a().apply(0, 1, "a").apply(0, 1, "a").violates(rule::APPLIED_IN_ORDER, "entry 1 after entry 1");
}

#[test]
fn a_wrong_command_that_is_applied() {
    let with_custom_messages = Run::with(Checks::opaque(3, Scope::Logs)).apply(0, 1, "a");
    for run in [committed_a(), with_custom_messages] {
        run.apply(1, 1, "b").violates(rule::STATE_MACHINE_SAFETY, "S1 applied \"b\" at index 1");
    }
}

#[test]
fn a_read_index_that_misses_a_write() {
    let read = |index| RaftEvent::ReadIndex { of: server(0), received: 1, index };
    committed_a().event(read(1)).event(read(0)).violates(rule::READ_COVERS_WRITES, "returned 0");
}

#[test]
fn an_entry_of_a_later_term_than_its_request() {
    let run = Run::new(Scope::Logs).elect(0, 1, &[]).send(0, &append(0, 1, (0, 0), &[(3, "a")]));
    run.violates(rule::NO_ENTRY_OF_LATER_TERM, "with entry 1 of term 3");
}
