//! Draws the steps of a run. They do not depend on the server, so removing one leaves the others as they are.

use labkv::Write;
use labrpc::Stream;

use super::{Group, Model, Workload};

/// The number of random steps for each group.
const STEPS: usize = 60;

/// The number of kinds of [`Move`].
const MOVES: u64 = 4;

pub(super) enum Step<S> {
    Send(S),
    /// The request can commit only after its handler has given up.
    SendLate(S),
    /// The request of this earlier step arrives again, if it went to the current group.
    Duplicate(usize),
    Move(Move),
    /// S0 acts as this group, if that has had a request.
    Visit(Group),
}

/// A way in which a group's state reaches its next leader.
#[derive(Clone, Copy)]
pub(super) enum Move {
    Restart,
    RestartFromSnapshot,
    InstallOnEmpty,
    /// The receiver has the state from before this step.
    InstallOnOlder(usize),
}

/// The snapshot limit. One seed in five has none, so that a restart reapplies the whole log.
pub fn limit_for(seed: u64) -> Option<usize> {
    if seed.is_multiple_of(5) { None } else { Some(1_000) }
}

/// Draws a write. Most are appends, which show whether they were executed twice.
pub fn draw_write(random: &mut Stream, token: &str) -> Write {
    match random.below(12) {
        0..2 => Write::Put(String::new()),
        2..4 => Write::Put(token.into()),
        4 => Write::Append(String::new()),
        _ => Write::Append(token.into()),
    }
}

/// The steps of a run. They are numbered from 1.
pub(super) fn draw<M: Model, W: Workload<M>>(
    workload: &W,
    random: &mut Stream,
    seed: u64,
) -> Vec<Step<W::Step>> {
    let count = STEPS * W::GROUPS.len();
    let mut steps = Vec::new();
    for number in 1..=count {
        let token = format!("v{number}");
        steps.push(match random.below(20) {
            0..2 => Step::Move(draw_move(random.below(MOVES), number, random)),
            2..4 => Step::Duplicate(earlier(number, random)),
            4 => Step::SendLate(workload.draw(random, &token)),
            _ => Step::Send(workload.draw(random, &token)),
        });
    }
    // Later requests can repair what an earlier move has lost, so one move comes just before the audit.
    steps.push(Step::Move(draw_move(seed % MOVES, count, random)));
    // A retry can likewise repair a session, so some runs begin with the stale duplicates.
    if random.chance(0.5) {
        steps.extend(workload.audit().into_iter().map(Step::Send));
    }
    let mut numbers: Vec<usize> = (1..=count).collect();
    random.shuffle(&mut numbers);
    for &group in W::GROUPS {
        steps.push(Step::Visit(group));
        steps.extend(numbers.iter().copied().map(Step::Duplicate));
    }
    steps.extend(workload.audit().into_iter().map(Step::Send));
    steps
}

fn draw_move(kind: u64, number: usize, random: &mut Stream) -> Move {
    match kind {
        0 => Move::Restart,
        1 => Move::InstallOnOlder(earlier(number, random)),
        2 => Move::RestartFromSnapshot,
        _ => Move::InstallOnEmpty,
    }
}

/// A step up to `number`.
fn earlier(number: usize, random: &mut Stream) -> usize {
    1 + random.below(number as u64) as usize
}
