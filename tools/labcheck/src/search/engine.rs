//! Engine B: a depth-first search for a linearization, for any [`Model`].
//!
//! Read `model.rs` first. The components are in `timeline.rs`, `states.rs`, `visited.rs` and `lookahead.rs`.
//!
//! The search linearizes operations one at a time. The next candidates are the remaining operations invoked before
//! the first remaining response. A branch ends when no candidate is valid. This is the algorithm of J. Wing and C.
//! Gong (1993), with G. Lowe's cache (*Testing for Linearizability*, 2017): once a set of operations has led to some
//! state, it need not be tried again in another order. This implementation adds the following optimizations:
//!
//! - States are interned, and a set of operations is represented by the XOR of one random 128-bit key per operation,
//!   so the cost of a step does not grow with the history. A verdict could be wrong only if two sets collided.
//! - A read that matches the state is linearized immediately, without trying alternatives. It changes nothing, so any
//!   linearization in which it comes later remains valid if the read is moved here.
//! - Among operations with the same input and output, the one that completes first is linearized first. They are
//!   interchangeable in any linearization.
//! - A pending operation that would change nothing is skipped. Each cached state records the pending operations
//!   consumed to reach it, and a path that reaches the same state after consuming more of them is pruned.
//! - Writes that always succeed, such as puts, can be *dropped* when their response is due: linearized just before an
//!   earlier write that overwrote the whole state, where no read could observe them. The search therefore never
//!   permutes unobserved writes, and linearizes a write only if it is due or something may depend on it.
//! - A state is pruned if one of the next operations to complete is reachable neither from that state nor from a
//!   remaining write. It is also pruned if an operation is invoked after the state must have been overwritten, and no
//!   remaining write can start the value that the operation needs.
//! - A search that reaches a dead end restarts with a longer lookahead. One that proves difficult restarts with
//!   *anchors* (`anchors.rs`): reads that must be reachable from the current state, however far ahead they are.
//! - The operation that completes first is tried first, followed by the operations that enable it.
//! - The search ends once all completed operations are linearized. Pending operations need not have taken effect.

use super::anchors::Anchors;
use super::lookahead::Lookahead;
use super::model::Model;
use super::states::{DEAD_END, Exchange, States};
use super::timeline::Timeline;
use super::visited::{KeySet, OpSet, random_word};
use crate::event::Event;

/// An operation as represented in the search.
///
/// Unlike an [`Operation`](super::Operation), it may have a known output but an unknown response time.
pub(super) struct SearchOp<'a, M: Model> {
    pub(super) exchange: Exchange<'a, M>,
    pub(super) invocation: u64,
    pub(super) response: Option<u64>,
}

/// The progress of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// A linearization was found.
    Found,
    /// There is no linearization.
    Impossible,
    /// The step budget is exhausted. The search can be resumed.
    Paused,
}

/// A search that can be paused and resumed.
pub(super) struct Search<'a, M: Model> {
    model: &'a M,
    states: States<'a, M>,
    timeline: Timeline,
    /// The class of each operation.
    class: Vec<u32>,
    /// The operations linearized so far, in order.
    trail: Vec<u32>,
    /// The same operations as a set.
    placed: OpSet,
    /// Writes that were invoked before this timeline entry may be dropped.
    covered: u32,
    /// The number of completed operations not yet linearized. When it reaches 0, the trail is a linearization.
    missing: usize,
    /// The choices made so far, each with its alternatives in `choices`.
    frames: Vec<Frame>,
    choices: Vec<Choice>,
    seen: KeySet,
    ahead: Lookahead<'a, M>,
    anchors: Option<Anchors>,
    /// The number of upcoming responses that a state is tested against.
    look_ahead: usize,
    /// The latest operation that was unreachable from some state.
    blocker: Option<u32>,
    /// The number of steps taken so far.
    pub(super) steps: u64,
}

struct Frame {
    state: u32,
    /// The length of the trail before the operations leading to this frame were linearized.
    trail: usize,
    /// The index of the frame's first choice. Its choices end where the next frame's begin.
    choices: usize,
    next: usize,
    /// The operation that completes first.
    urgent: u32,
    covered: u32,
    /// True if the state came from a write that nothing depends on yet and that could have been linearized later.
    is_idle: bool,
}

#[derive(Clone, Copy)]
enum Choice {
    /// Linearizes an operation.
    Op(u32),
    /// Linearizes a write just before another write that overwrites it.
    Drop(u32),
}

/// Marks a dropped operation in the trail.
const DROPPED: u32 = 1 << 31;

/// The number of upcoming responses that a state is tested against, before and after the search reaches its first
/// dead end. Many histories have no dead end, and for them a long lookahead would dominate the running time.
const LOOK_AHEAD: usize = 2;
const LOOK_FAR_AHEAD: usize = 16;

/// The number of steps after which a search is considered hard enough for [`Anchors`] to pay off.
const HARD: u64 = 1_000;

/// Salts for the random Zobrist keys.
const STATE: u64 = 2;
const DROPPABLE: u64 = 3;

impl<M: Model> Clone for SearchOp<'_, M> {
    fn clone(&self) -> Self {
        SearchOp { ..*self }
    }
}

impl<'a, M: Model> Search<'a, M> {
    /// Prepares a search.
    pub(super) fn new(model: &'a M, ops: &[SearchOp<'a, M>]) -> Search<'a, M> {
        let mut states = States::new(model);
        let class: Vec<u32> = ops.iter().map(|op| states.class_of(op.exchange)).collect();
        let ahead = Lookahead::new(states.classes());
        let mut search = Search {
            model,
            states,
            timeline: Timeline::new(ops.iter().map(|op| (op.invocation, op.response))),
            class,
            trail: Vec::new(),
            placed: OpSet::new(ops.iter().map(|op| op.response.is_none())),
            covered: 0,
            missing: ops.iter().filter(|op| op.response.is_some()).count(),
            frames: Vec::new(),
            choices: Vec::new(),
            seen: KeySet::new(),
            ahead,
            anchors: None,
            look_ahead: LOOK_AHEAD,
            blocker: None,
            steps: 0,
        };
        search.enter(0, 0, false);
        search
    }

    /// Runs the search for at most `steps` more steps.
    pub(super) fn run(&mut self, steps: u64) -> Progress {
        let end = self.steps.saturating_add(steps);
        loop {
            if self.missing == 0 {
                return Progress::Found;
            }
            // Restart rather than add anchors here: an anchored read often shows that the search went wrong much
            // earlier.
            if self.steps >= HARD && self.anchors.is_none() {
                self.restart(true);
                continue;
            }
            let Some(frame) = self.frames.last_mut() else { return Progress::Impossible };
            if self.steps >= end {
                return Progress::Paused;
            }
            let Some(&choice) = self.choices.get(frame.next) else {
                if self.look_ahead == LOOK_FAR_AHEAD {
                    self.leave()
                } else {
                    self.restart(false)
                }
                continue;
            };
            frame.next += 1;
            self.steps += 1;
            let (state, urgent, is_idle) = (frame.state, frame.urgent, frame.is_idle);
            self.covered = frame.covered;
            self.follow(state, choice, urgent, is_idle);
        }
    }

    /// Returns the linearization after a successful search.
    pub(super) fn linearization(&self) -> Vec<u32> {
        // Each dropped write belongs before the preceding overwriting write. Walking the trail in reverse reaches the
        // dropped write first.
        let (mut order, mut dropped) = (Vec::with_capacity(self.trail.len()), Vec::new());
        for &op in self.trail.iter().rev() {
            if op & DROPPED != 0 {
                dropped.push(op & !DROPPED);
                continue;
            }
            order.push(op);
            if self.states.replaces(self.class[op as usize]) {
                order.append(&mut dropped);
            }
        }
        order.reverse();
        order
    }

    /// Returns the operation whose response rules out every linearization, or a slightly later one. Call this only
    /// after the search has failed.
    pub(super) fn blocker(&self) -> usize {
        self.blocker.unwrap_or_default() as usize
    }

    /// Estimates the memory in use, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.seen.bytes() + self.states.bytes()
    }

    /// Follows a choice unless it can be pruned.
    fn follow(&mut self, state: u32, choice: Choice, urgent: u32, is_idle: bool) {
        let trail = self.trail.len();
        let op = match choice {
            Choice::Drop(op) => {
                self.place(op);
                self.trail[trail] |= DROPPED;
                return self.enter(state, trail, false);
            }
            Choice::Op(op) => op,
        };
        let class = self.class[op as usize];
        let replaces = self.states.replaces(class);
        // The write that produced an idle state could have been dropped instead.
        if replaces && is_idle {
            return;
        }
        let Some(mut next) = self.states.step(state, class) else { return };
        // A pending write that changes nothing can still allow others to be dropped.
        let covers = replaces && self.covered < self.timeline.deadline(urgent);
        if next == state && self.is_open(op) && !covers {
            return;
        }
        if !self.is_useful(next) {
            // It could just as well be linearized later, right before its response or an overwriting write.
            if op != urgent {
                return;
            }
            next = DEAD_END;
        }
        if replaces {
            self.covered = self.timeline.deadline(urgent);
        }
        self.place(op);
        self.enter(next, trail, op != urgent && self.states.always_succeeds(class));
    }

    /// Enters a state and linearizes all matching reads. Pushes a frame unless the linearization is now complete or
    /// the state is a dead end.
    fn enter(&mut self, state: u32, trail: usize, is_idle: bool) {
        let before = self.trail.len();
        let droppable = self.place_reads(state);
        if self.missing == 0 {
            return;
        }
        let key =
            self.placed.key ^ random_word(STATE, state.into()) ^ random_word(DROPPABLE, droppable.into());
        let choices = self.choices.len();
        if self.seen.insert(key, self.placed.spent)
            && self.reaches_anchored(state)
            && let Some(urgent) = self.find_choices(state)
        {
            let (covered, is_idle) = (self.covered, is_idle && self.trail.len() == before);
            self.frames.push(Frame { state, trail, choices, next: choices, urgent, covered, is_idle });
        } else {
            self.choices.truncate(choices);
            self.take_back(trail);
        }
    }

    fn leave(&mut self) {
        if let Some(frame) = self.frames.pop() {
            self.choices.truncate(frame.choices);
            self.take_back(frame.trail);
        }
    }

    /// Restarts with the long lookahead, and with anchors if requested.
    fn restart(&mut self, with_anchors: bool) {
        self.take_back(0);
        self.frames.clear();
        self.choices.clear();
        self.seen = KeySet::new();
        self.covered = 0;
        self.look_ahead = LOOK_FAR_AHEAD;
        self.anchors = with_anchors.then(|| Anchors::new(&self.states, self.class.iter().copied()));
        self.enter(0, 0, false);
    }

    /// Returns true if this state is worth reaching. If writes always succeed, only a read can observe the state.
    fn is_useful(&mut self, state: u32) -> bool {
        let Some(anchors) = self.anchors.as_ref().filter(|_| self.states.writes_always_succeed()) else {
            return true;
        };
        self.states.followers(state).iter().any(|&read| anchors.is_open(read))
    }

    /// Returns false if an anchored read can no longer be reached.
    fn reaches_anchored(&mut self, state: u32) -> bool {
        let anchored = self.anchors.iter().flat_map(|anchors| &anchors.anchored);
        let mut lost = anchored.filter(|&&read| !self.states.may_follow(state, read));
        let Some(&lost) = lost.next() else { return true };
        let last = self.class.iter().rposition(|&class| class == lost);
        self.note_blocker(last.unwrap_or_default() as u32);
        false
    }

    /// Linearizes every read that matches the state and may come next. Reads do not change the state, so one pass
    /// finds them all. Returns the invocation of the last write that may be dropped, or 0.
    fn place_reads(&mut self, state: u32) -> u32 {
        let mut droppable = 0;
        let mut entry = self.timeline.first();
        while entry != 0 {
            let (event, next) = self.timeline.after(entry);
            entry = next;
            if !event.is_invocation() {
                break;
            }
            let class = self.class[event.op()];
            if self.may_drop(event.op() as u32) {
                droppable = self.timeline.invocation(event.op() as u32);
            }
            if self.states.is_read(class) && self.states.step(state, class).is_some() {
                // The next entry may be this read's response, which is removed from the timeline along with its
                // invocation.
                self.place(event.op() as u32);
                if entry != 0 && self.timeline.after(entry).0 == Event::response(event.op()) {
                    entry = self.timeline.after(entry).1;
                }
            }
        }
        droppable
    }

    /// Returns true if a write may have been immediately overwritten by one that is already linearized.
    fn may_drop(&self, op: u32) -> bool {
        self.timeline.invocation(op) < self.covered
            && !self.is_open(op)
            && self.states.always_succeeds(self.class[op as usize])
    }

    /// Collects the operations that may come next, most promising first. Returns the operation that completes first,
    /// or `None` if an operation within the lookahead is no longer reachable.
    fn find_choices(&mut self, state: u32) -> Option<u32> {
        let first = self.choices.len();
        self.ahead.begin();
        let (mut most_urgent, mut responses, mut entry) = (None, 0, self.timeline.first());
        // True once it is certain that a write overwrites the state before the next invocation.
        let mut is_overwritten = false;
        while entry != 0 && responses < self.look_ahead {
            let (event, next) = self.timeline.after(entry);
            entry = next;
            let (op, class) = (event.op() as u32, self.class[event.op()]);
            if event.is_invocation() {
                if !self.states.is_read(class) {
                    self.note_write(op, responses == 0);
                } else if is_overwritten {
                    self.ahead.late_reads.push(op);
                }
                continue;
            }
            if most_urgent.is_none() {
                most_urgent = Some(op);
                self.note_blocker(op);
            }
            responses += 1;
            let follows = self.states.may_follow(state, class);
            let is_late = is_overwritten && self.ahead.late_reads.contains(&op);
            if (!follows || is_late) && !self.may_start(class) {
                self.note_blocker(op);
                return None;
            }
            let from = (follows && !is_late).then_some(state);
            if !self.states.may_build(from, &self.ahead.inputs, class) {
                self.note_blocker(op);
                return None;
            }
            is_overwritten |= !follows && self.model.writes_overwrite();
        }
        let most_urgent = most_urgent?;
        self.sort_choices(state, first, most_urgent).then_some(most_urgent)
    }

    /// Sorts the choices by their distance from the operation that completes first, then by their own response times.
    /// Returns false if no choice can enable that operation.
    fn sort_choices(&mut self, state: u32, first: usize, most_urgent: u32) -> bool {
        let urgent = self.class[most_urgent as usize];
        let may_drop = self.may_drop(most_urgent);
        let mut is_hopeless = !may_drop;
        let mut keyed = std::mem::take(&mut self.ahead.sorted);
        for choice in self.choices.drain(first..) {
            let Choice::Op(op) = choice else { continue };
            let class = self.class[op as usize];
            let distance = match self.states.step(state, class) {
                Some(_) if op == most_urgent => 0,
                Some(next) if self.states.step(next, urgent).is_some() => 1,
                Some(next) if next != state && self.states.may_follow(next, urgent) => 2,
                _ if self.states.may_start(class, urgent) => 3,
                _ => 4,
            };
            is_hopeless &= distance == 4;
            keyed.push((distance, self.timeline.deadline(op), op));
        }
        keyed.sort_unstable();
        self.choices.extend(may_drop.then_some(Choice::Drop(most_urgent)));
        self.choices.extend(keyed.drain(..).map(|(_, _, op)| Choice::Op(op)));
        self.ahead.sorted = keyed;
        !is_hopeless
    }

    /// Records a write. If it may come next, it becomes a choice, unless a write of the same class with an earlier
    /// response is already a choice.
    fn note_write(&mut self, op: u32, may_be_next: bool) {
        let class = self.class[op as usize];
        let first = self.ahead.meet_write(class, self.states.input(class), self.choices.len());
        if !may_be_next {
            return;
        }
        match first {
            None => self.choices.push(Choice::Op(op)),
            Some(first) => {
                if let Choice::Op(other) = &mut self.choices[first]
                    && self.timeline.deadline(op) < self.timeline.deadline(*other)
                {
                    *other = op;
                }
            }
        }
    }

    /// Returns true if an upcoming write may start the value that operations of this class need.
    fn may_start(&self, class: u32) -> bool {
        self.ahead.writes.iter().any(|&write| self.states.may_start(write, class))
    }

    fn note_blocker(&mut self, op: u32) {
        if self.blocker.is_none_or(|blocker| self.timeline.deadline(op) > self.timeline.deadline(blocker)) {
            self.blocker = Some(op);
        }
    }

    fn is_open(&self, op: u32) -> bool {
        self.timeline.deadline(op) == u32::MAX
    }

    fn place(&mut self, op: u32) {
        self.timeline.lift(op);
        self.trail.push(op);
        self.placed.flip(op);
        self.note_anchors(op, true);
        self.missing -= usize::from(!self.is_open(op));
    }

    fn take_back(&mut self, trail: usize) {
        while self.trail.len() > trail
            && let Some(op) = self.trail.pop()
        {
            let op = op & !DROPPED;
            self.timeline.unlift(op);
            self.placed.flip(op);
            self.note_anchors(op, false);
            self.missing += usize::from(!self.is_open(op));
        }
    }

    fn note_anchors(&mut self, op: u32, is_placed: bool) {
        if let Some(anchors) = &mut self.anchors {
            let class = self.class[op as usize];
            anchors.change(class, self.states.is_read(class), is_placed);
        }
    }
}
