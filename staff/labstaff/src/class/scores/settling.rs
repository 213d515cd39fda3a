//! The one rule for a test without a verdict: its submission has no score until a decision says what the test earns.

use std::collections::BTreeSet;

use crate::class::verdicts::outcome::Status;
use crate::class::verdicts::unscored::{Earns, Score, Unscored, Verdicts, sum};

/// What the decisions say about one test without a verdict.
#[derive(Clone, Copy)]
pub(super) enum Decision {
    /// The test is worth these points, and earns that.
    Settled(u32, Earns),
    /// The test earns nothing and costs nothing, as the policy or a weight of 0 says.
    Void,
}

/// The result with the decision on each test that lacks a verdict. A test that has neither gets no points, not even 0.
pub(super) fn settle(unscored: &Unscored, decide: impl Fn(&Score) -> Option<Decision>) -> Unscored {
    let open: BTreeSet<&String> = unscored.without_verdict().into_iter().map(|test| &test.id).collect();
    let mut settled = unscored.clone();
    if open.is_empty() {
        return settled;
    }
    settled.facts.status = Status::Graded;
    let Verdicts { tests, stages, max_points, not_judged } = &mut settled.verdicts;
    for test in tests.iter_mut() {
        if !open.contains(&test.id) {
            // A result with a kit error stores verdicts, but no points.
            test.points = test.points.or(Some(points_of_verdict(test)));
            continue;
        }
        test.share = None;
        match decide(test) {
            Some(Decision::Settled(points, earns)) => {
                if test.is_unchecked() {
                    not_judged.tests -= 1;
                    not_judged.points = not_judged.points.saturating_sub(points);
                }
                if earns == Earns::Excluded {
                    not_judged.tests += 1;
                    not_judged.points += points;
                }
                let worth = if earns == Earns::Excluded { 0 } else { points };
                *max_points = *max_points + worth - test.max_points;
                test.max_points = worth;
                test.points = Some(if earns == Earns::Full { worth } else { 0 });
                test.settled = Some(earns);
            }
            Some(Decision::Void) => test.points = Some(0),
            None => {
                test.points = None;
                if !test.is_unchecked() {
                    settled.facts.status = Status::KitTrouble;
                } else if settled.facts.status == Status::Graded {
                    settled.facts.status = Status::Unchecked;
                }
            }
        }
    }
    for stage in stages {
        // Earlier releases did not record the tests of a lab that was not built.
        *stage = sum(&stage.id, tests).unwrap_or(Score { points: Some(0), ..stage.clone() });
    }
    settled
}

fn points_of_verdict(test: &Score) -> u32 {
    match test.share {
        Some(share) => share.of_points(test.max_points),
        None if test.has_passed() => test.max_points,
        None => 0,
    }
}
