//! In a tolerant run, a missing save is a warning, and only harm ends the run.

use harness_core::{Scope, rule};

use super::run::{Run, append, heartbeat, vote};
use crate::checks::Checks;

fn run() -> Run {
    Run::with(Checks::new(3, Scope::Disk, None).tolerant(true))
}

#[test]
fn an_unsaved_vote_hides_no_other_violation() {
    let led = || {
        let run = run().accept(1, &vote(0, 1, (0, 0))).warns(rule::SAVED_BEFORE_ANSWER).receive_vote(0, 1, 1);
        run.send(0, &append(0, 1, (0, 0), &[(1, "a")])).warns(rule::SAVED_BEFORE_LEADING)
    };
    led().get_state(2, 1, true).violates(rule::ONE_LEADER, "in term 1");
    led().apply(0, 1, "a").violates(rule::COMMITTED_ONCE_STORED, "entry 1");
    led().send(0, &heartbeat(0, 2)).violates(rule::MAJORITY_OF_VOTES, "with votes from no other server");
}

#[test]
fn an_unsaved_entry_can_be_committed_but_hides_no_other_violation() {
    let request = append(0, 1, (0, 0), &[(1, "a")]);
    let sent = || run().elect(0, 1, &[]).send(0, &request);
    let by_follower = || sent().accept(1, &request).warns(rule::SAVED_BEFORE_ANSWER).apply(0, 1, "a");
    let by_leader = || {
        sent()
            .save(1, 1, None, &[(1, "a")])
            .accept(1, &request)
            .apply(0, 1, "a")
            .warns(rule::SAVED_BEFORE_COMMIT)
    };
    for run in [&by_follower as &dyn Fn() -> Run, &by_leader] {
        run().apply(1, 1, "a").apply(2, 1, "b").violates(rule::STATE_MACHINE_SAFETY, "at index 1");
        let next = append(0, 1, (1, 1), &[(1, "b")]);
        run().send(0, &next).apply(0, 2, "b").violates(rule::COMMITTED_ONCE_STORED, "entry 2");
    }
}

#[test]
fn a_vote_that_is_cleared_on_disk_hides_no_second_vote() {
    let voted = run().save(1, 2, Some(0), &[]).accept(1, &vote(0, 2, (0, 0)));
    let cleared = voted.save(1, 2, None, &[]).warns(rule::VOTE_STAYS_SAVED);
    cleared.accept(1, &vote(2, 2, (0, 0))).violates(rule::ONE_VOTE, "voted for S0 and for S2");
}

#[test]
fn an_entry_that_is_dropped_from_disk_stays_committed() {
    let dropped = run().commit_a().save(1, 1, None, &[]).warns(rule::STORED_IS_KEPT.precaution());
    dropped.apply(0, 1, "a").apply(2, 1, "b").violates(rule::STATE_MACHINE_SAFETY, "at index 1");
}
