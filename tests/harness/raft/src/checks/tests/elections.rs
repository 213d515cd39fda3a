//! The checks of terms, votes and leaders.

use harness_core::{Scope, rule};

use super::run::{Run, append, granted, heartbeat, stored, vote};

fn run() -> Run {
    Run::new(Scope::Elections)
}

#[test]
fn two_leaders_in_one_term() {
    let led = || run().elect(0, 1, &[]).send(0, &heartbeat(0, 1));
    led().get_state(1, 1, true).violates(rule::ONE_LEADER, "S1's `get_state` returned (1, true)");
    led().start(1, (1, 1), "a").violates(rule::ONE_LEADER, "S1's `start` accepted");
    led().elect(1, 1, &[]).send(1, &heartbeat(1, 1)).violates(rule::ONE_LEADER, "S1 sent requests");
}

#[test]
fn a_leader_without_a_majority_in_its_term() {
    run()
        .receive_vote(0, 1, 1)
        .send(0, &heartbeat(0, 2))
        .violates(rule::MAJORITY_OF_VOTES, "with votes from no other server");
}

#[test]
fn two_votes_in_one_term() {
    let (for_1, for_2) = (vote(1, 1, (0, 0)), vote(2, 1, (0, 0)));
    run().accept(0, &for_1).accept(0, &for_1).accept(0, &for_2).violates(rule::ONE_VOTE, "for S1 and for S2");
    let elected = || run().elect(0, 1, &[]);
    elected().accept(0, &for_1).send(0, &heartbeat(0, 1)).violates(rule::ONE_VOTE, "but then sent");
    elected().send(0, &heartbeat(0, 1)).accept(0, &for_1).violates(rule::ONE_VOTE, "but then voted for S1");
}

#[test]
fn a_term_that_decreases() {
    let in_term_2 = || run().get_state(0, 2, false);
    in_term_2().get_state(0, 1, false).violates(rule::TERM_NEVER_FALLS, "`get_state`");
    in_term_2().accept(0, &heartbeat(1, 1)).violates(rule::TERM_NEVER_FALLS, "replied with term 1");
}

#[test]
fn a_stale_request_that_is_accepted() {
    for (request, reply) in [(vote(1, 1, (0, 0)), granted(2)), (heartbeat(1, 1), stored(2))] {
        let run = run().get_state(0, 2, false).answer(0, &request, &reply);
        run.violates(rule::OLD_TERM_REJECTED, "S0 accepted a request of term 1");
    }
}

#[test]
fn an_entry_that_is_acknowledged_after_a_vote_in_a_higher_term() {
    let request = append(0, 1, (0, 0), &[(1, "a")]);
    let run = Run::new(Scope::Logs).deliver(1, &request).accept(1, &vote(2, 2, (0, 0)));
    run.reply_to(1, 1, &request, &stored(1))
        .violates(rule::OLD_TERM_REJECTED, "after it had voted in term 2");
}

#[test]
fn a_vote_for_a_candidate_with_an_outdated_log() {
    for scope in [Scope::Logs, Scope::Disk] {
        let run = Run::new(scope).commit_a().save(1, 2, Some(2), &[(1, "a")]);
        run.accept(1, &vote(2, 2, (0, 0))).violates(rule::UP_TO_DATE_VOTE, "S1 voted in term 2 for S2");
    }
}

#[test]
fn a_repeated_vote_is_no_new_decision() {
    let request = vote(2, 2, (0, 0));
    let entry = append(0, 2, (0, 0), &[(2, "a")]);
    let with_entry = |run: Run| run.elect(0, 2, &[]).send(0, &entry).accept(1, &entry);
    let logs = || Run::new(Scope::Logs);
    with_entry(logs().accept(1, &request)).accept(1, &request).passes();
    // The first reply has not left yet.
    with_entry(logs().deliver(1, &request)).accept(1, &request).passes();
    with_entry(logs()).accept(1, &request).violates(rule::UP_TO_DATE_VOTE, "S1 voted in term 2 for S2");
    logs().accept(1, &request).get_state(1, 3, false).accept(1, &request).passes();
}

#[test]
fn a_repeated_acknowledgement_misleads_a_stale_leader() {
    let request = heartbeat(1, 1);
    let run = run().accept(0, &request).get_state(0, 2, false);
    run.accept(0, &request).violates(rule::TERM_NEVER_FALLS, "replied with term 1");
}

#[test]
fn a_leader_without_a_committed_entry() {
    let lead = |run: Run| run.send(2, &vote(2, 2, (0, 0))).elect(2, 2, &[]).send(2, &heartbeat(2, 2));
    for scope in [Scope::Logs, Scope::Disk] {
        lead(Run::new(scope).commit_a()).violates(rule::LEADER_COMPLETENESS, "lacks committed entry 1");
    }
    // The commit can also come last.
    lead(Run::new(Scope::Logs)).commit_a().violates(rule::LEADER_COMPLETENESS, "lacks committed entry 1");
    let run = Run::new(Scope::Logs).commit_a().elect(2, 2, &[]);
    run.send(2, &append(2, 2, (0, 0), &[(2, "b")])).violates(rule::LEADER_COMPLETENESS, "its AppendEntries");
}
