//! Draws the steps of a run. They do not depend on the server, so removing one leaves the others as they are.

use kv_types::Write;
use labrpc::Stream;

use super::{Group, Model, Workload};

/// The number of random steps for each group.
const STEPS: usize = 60;

/// How many of the latest requests may arrive again after a move.
const RECENT: usize = 25;

/// The number of requests that the receiver of [`Move::InstallAfterFill`] has missed.
const MISSED: usize = 4;

/// The number of kinds of [`Move`] that are drawn at random.
const MOVES: u64 = 4;

pub(super) enum Step<S> {
    Send(S),
    /// The request can commit only after its handler has given up.
    SendLate(S),
    /// The log of the request's group is filled first.
    SendAfterFill(S, Filler),
    /// The request of this earlier step arrives again, if it went to the current group.
    Duplicate(usize),
    Move(Move),
    /// S0 acts as this group, if that has had a request.
    Visit(Group),
    /// Requests that change no value fill the log, until S0 takes a snapshot.
    Fill(Filler),
}

/// A kind of request that changes no value.
#[derive(Clone, Copy)]
pub(super) enum Filler {
    Gets,
    OldDuplicates,
}

/// A way in which a group's state reaches its next leader.
#[derive(Clone, Copy)]
pub(super) enum Move {
    Restart,
    RestartFromSnapshot,
    InstallOnEmpty,
    /// The receiver has the state that the group had after this step.
    InstallOnOlder(usize),
    /// The receiver has just applied the entries of the last [`Step::Fill`], and has taken that snapshot itself.
    InstallAfterFill,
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
    let mut plan = Plan { steps: Vec::new(), requests: Vec::new(), in_transit: Vec::new(), random };
    // Even a shard without any state must arrive.
    if seed.is_multiple_of(3) {
        plan.migrate(workload);
    }
    for _ in 0..STEPS * W::GROUPS.len() {
        match plan.random.below(20) {
            0..2 => {
                let kind = plan.random.below(MOVES);
                plan.move_state(kind);
                plan.look_back(workload);
            }
            2 => plan.migrate(workload),
            3..5 => plan.duplicate(),
            5 => plan.request(workload, Step::SendLate),
            _ => plan.request(workload, Step::Send),
        }
    }
    plan.move_state(seed % MOVES);
    plan.audit(workload);
    plan.steps
}

/// Adds a last phase to `steps`: the log fills without any write, right after the state has moved. The snapshot that S0
/// then takes must hold what the move has brought, so S0 restarts from it.
///
/// The phase is then repeated with a fill just before each move too. Nothing that a server keeps from one snapshot for the
/// next may outlive the move between them.
pub(super) fn add_fills<M: Model, W: Workload<M>>(
    steps: Vec<Step<W::Step>>,
    workload: &W,
    random: &mut Stream,
    seed: u64,
) -> Vec<Step<W::Step>> {
    if limit_for(seed).is_none() {
        return steps;
    }
    let filler = if (seed / MOVES).is_multiple_of(2) { Filler::Gets } else { Filler::OldDuplicates };
    let mut plan = Plan { steps, requests: Vec::new(), in_transit: Vec::new(), random };
    for step in workload.draw_migration(plan.random) {
        plan.steps.extend([Step::Send(step), Step::Fill(filler)]);
    }
    plan.move_state((seed + 1) % MOVES);
    plan.steps.extend([Step::Fill(filler), Step::Move(Move::Restart)]);
    plan.steps.extend(workload.audit().into_iter().map(Step::Send));

    for step in workload.draw_migration(plan.random) {
        plan.steps.extend([Step::SendAfterFill(step, filler), Step::Fill(filler)]);
    }
    plan.steps.push(Step::Fill(filler));
    for _ in 0..MISSED {
        plan.request(workload, Step::Send);
    }
    plan.steps.extend([Step::Move(Move::InstallAfterFill), Step::Fill(filler), Step::Move(Move::Restart)]);
    plan.steps.extend(workload.audit().into_iter().map(Step::Send));
    plan.steps
}

struct Plan<'a, S> {
    steps: Vec<Step<S>>,
    /// The numbers of the steps with a new request.
    requests: Vec<usize>,
    /// The numbers of the steps that begin a migration.
    in_transit: Vec<usize>,
    random: &'a mut Stream,
}

impl<S> Plan<'_, S> {
    fn request<M: Model>(&mut self, workload: &impl Workload<M, Step = S>, how: fn(S) -> Step<S>) {
        let number = self.steps.len() + 1;
        self.steps.push(how(workload.draw(self.random, &format!("v{number}"))));
        self.requests.push(number);
    }

    fn duplicate(&mut self) {
        if let Some(&number) = self.random.pick(&self.requests) {
            self.steps.push(Step::Duplicate(number));
        }
    }

    fn move_state(&mut self, kind: u64) {
        self.steps.push(Step::Move(match kind {
            0 => Move::Restart,
            1 => Move::InstallOnOlder(self.random.below(self.steps.len() as u64 + 1) as usize),
            2 => Move::RestartFromSnapshot,
            _ => Move::InstallOnEmpty,
        }));
    }

    /// Adds a migration, with a move while the state is in transit.
    fn migrate<M: Model>(&mut self, workload: &impl Workload<M, Step = S>) {
        let mut rest = workload.draw_migration(self.random).into_iter();
        let Some(first) = rest.next() else { return };
        self.steps.push(Step::Send(first));
        let number = self.steps.len();
        self.requests.push(number);
        let kind = self.random.below(2 * MOVES);
        match self.random.pick(&self.in_transit) {
            // The follower fell behind during an earlier migration.
            Some(&earlier) if kind >= MOVES => self.steps.push(Step::Move(Move::InstallOnOlder(earlier))),
            _ => self.move_state(kind % MOVES),
        }
        self.in_transit.push(number);
        for step in rest {
            self.steps.push(Step::Send(step));
            self.requests.push(self.steps.len());
        }
        self.look_back(workload);
    }

    /// Often repeats earlier requests right after a move, because new ones would repair what it has lost.
    fn look_back<M: Model>(&mut self, workload: &impl Workload<M, Step = S>) {
        match self.random.below(3) {
            0 => self.steps.extend(workload.retries().into_iter().map(Step::Send)),
            1 => {
                let recent = &self.requests[self.requests.len().saturating_sub(RECENT)..];
                self.steps.extend(recent.iter().copied().map(Step::Duplicate));
            }
            _ => {}
        }
    }

    /// Repeats every request, and asks for all state.
    fn audit<M: Model, W: Workload<M, Step = S>>(&mut self, workload: &W) {
        // A retry can repair a session too, so some runs begin with the stale duplicates.
        if self.random.chance(0.5) {
            self.steps.extend(workload.audit().into_iter().map(Step::Send));
        }
        self.random.shuffle(&mut self.requests);
        for &group in W::GROUPS {
            self.steps.push(Step::Visit(group));
            self.steps.extend(self.requests.iter().copied().map(Step::Duplicate));
        }
        self.steps.extend(workload.audit().into_iter().map(Step::Send));
    }
}
