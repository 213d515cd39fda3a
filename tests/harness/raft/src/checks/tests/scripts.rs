//! The checks of S0 among scripted peers.

use harness_core::{Scope, rule};

use super::run::{Run, append, heartbeat, vote};
use crate::checks::Checks;

fn run(scope: Scope) -> Run {
    Run::with(Checks::scripted(3, scope, false))
}

#[test]
fn an_entry_that_no_leader_has_sent_for_its_index() {
    let request = append(1, 2, (0, 0), &[(1, "a")]);
    let sent = || run(Scope::Disk).deliver(0, &request);
    sent().save(0, 2, None, &[(1, "a")]).apply(0, 1, "a").passes();
    sent().save(0, 2, None, &[(1, "a"), (1, "a")]).violates(rule::ENTRIES_COME_FROM_LEADER, "as entry 2");
    sent().save(0, 2, None, &[(2, "a")]).violates(rule::ENTRIES_COME_FROM_LEADER, "of term 2");
    sent().apply(0, 1, "b").violates(rule::STATE_MACHINE_SAFETY, "no leader has sent");
}

#[test]
fn a_leader_appends_its_own_entries() {
    let log = &[(1, "a")];
    let elected = run(Scope::Disk).elect(0, 1, &[]).save(0, 1, Some(0), log);
    elected.send(0, &append(0, 1, (0, 0), log)).apply(0, 1, "a").passes();
    let alone = Run::with(Checks::scripted(1, Scope::Disk, false));
    alone.save(0, 1, Some(0), log).apply(0, 1, "a").passes();
}

#[test]
fn peers_may_contradict_each_other() {
    let first = append(1, 2, (0, 0), &[(2, "a")]);
    let second = append(2, 2, (0, 0), &[(2, "b")]);
    run(Scope::Logs).accept(0, &first).accept(0, &second).passes();
}

#[test]
fn a_match_with_an_entry_that_was_never_sent() {
    let request = append(1, 2, (4, 1), &[]);
    run(Scope::Logs).accept(0, &request).violates(rule::CONSISTENCY_CHECK, "preceding entry 4 of term 1");
}

#[test]
fn the_rules_of_elections_hold() {
    let voted = || run(Scope::Elections).accept(0, &vote(1, 1, (0, 0)));
    voted().accept(0, &vote(2, 1, (0, 0))).violates(rule::ONE_VOTE, "for S1 and for S2");
    voted().send(0, &heartbeat(0, 2)).violates(rule::MAJORITY_OF_VOTES, "no other server");
    let stored = run(Scope::Logs).accept(0, &append(1, 1, (0, 0), &[(1, "a")]));
    stored.accept(0, &vote(2, 2, (0, 0))).violates(rule::UP_TO_DATE_VOTE, "S0 voted in term 2");
}
