//! The checks of what a server saves, and when.

use harness_core::{Scope, rule};

use super::run::{Run, append, heartbeat, vote};

fn run() -> Run {
    Run::new(Scope::Disk)
}

#[test]
fn a_reply_before_the_save() {
    let in_term_1 = || run().save(1, 1, None, &[]);
    in_term_1().accept(1, &vote(0, 1, (0, 0))).violates(rule::SAVED_BEFORE_ANSWER, "term 1 and no vote");
    let request = append(0, 1, (0, 0), &[(1, "a")]);
    for run in [in_term_1(), run().save(1, 0, None, &[(1, "a")])] {
        run.accept(1, &request).violates(rule::SAVED_BEFORE_ANSWER, "S1 accepted AppendEntries");
    }
}

#[test]
fn a_leader_that_has_not_saved_its_term() {
    run()
        .receive_vote(0, 1, 1)
        .send(0, &heartbeat(0, 1))
        .violates(rule::SAVED_BEFORE_LEADING, "never persisted");
}

#[test]
fn a_leader_that_has_not_saved_its_own_vote() {
    let run = run().save(0, 1, None, &[]).receive_vote(0, 1, 1);
    run.send(0, &heartbeat(0, 1)).violates(rule::SAVED_BEFORE_LEADING, "its own vote");
}

#[test]
fn an_acknowledgement_despite_a_conflicting_entry() {
    let run = run().save(1, 2, None, &[(1, "a")]).accept(1, &append(0, 2, (0, 0), &[(2, "b")]));
    run.violates(rule::CONFLICT_REPLACED.precaution(), "a conflicting entry of term 1");
}

#[test]
fn a_save_that_withdraws_a_vote() {
    let voted = || run().save(1, 2, Some(0), &[]).accept(1, &vote(0, 2, (0, 0)));
    voted().save(1, 2, None, &[]).violates(rule::VOTE_STAYS_SAVED, "then saved term 2 and no vote");
    voted().save(1, 1, Some(0), &[]).violates(rule::TERM_NEVER_FALLS.precaution(), "S1 saved term 1");
}

#[test]
fn a_save_that_drops_an_acknowledged_or_committed_entry() {
    let acknowledged = run().save(1, 1, None, &[(1, "a")]).accept(1, &append(0, 1, (0, 0), &[(1, "a")]));
    for run in [acknowledged, run().commit_a()] {
        run.save(1, 1, None, &[]).violates(rule::STORED_IS_KEPT.precaution(), "without entry 1 of term 1");
    }
}
