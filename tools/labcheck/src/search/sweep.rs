//! Decides whether a few operations contradict each other, regardless of what the others did.
//!
//! First read `shrink.rs`, which defines what the other operations may do, and then `states.rs`.
//!
//! A *kept* operation takes effect as recorded in the history. Every other write is *free*: it may take effect any
//! number of times (including zero) between its invocation and its response. Every other read is ignored. Few
//! operations are kept, so a breadth-first search suffices: it walks the events and tracks every state that the
//! object could be in, together with the kept operations that have taken effect. G. Lowe (*Testing for
//! Linearizability*, 2017) calls this just-in-time linearization.
//!
//! The walk need not start at the first event: a *wildcard* state represents everything before the first kept
//! operation. This over-approximates, so a refutation is still valid.

use super::engine::SearchOp;
use super::model::Model;
use super::states::States;
use crate::event::Event;
use crate::hash::FastMap;

/// Checks sets of kept operations from one history.
pub(super) struct Sweep<'a, M: Model> {
    pub(super) states: States<'a, M>,
    /// The operations, by index.
    pub(super) spans: Vec<Span>,
    /// All invocations and responses, in order.
    events: Vec<Event>,
    /// The number of steps taken so far.
    pub(super) steps: u64,
}

/// An operation, with the event numbers of its invocation and response.
pub(super) struct Span {
    pub(super) class: u32,
    pub(super) is_read: bool,
    /// True for a write that is valid in every state.
    pub(super) always_succeeds: bool,
    pub(super) invocation: u32,
    /// [`u32::MAX`] if it never responds.
    pub(super) response: u32,
}

/// The result of checking a set of kept operations.
pub(super) enum Outcome {
    /// They contradict each other.
    Impossible,
    /// They are consistent, as this state sequence shows.
    Possible(Vec<Moment>),
    /// The check exceeded its step limit.
    TooHard,
}

/// The object is in `state` (a state ID or [`ANYTHING`]) from event number `from` onwards.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub(super) from: u32,
    pub(super) state: u32,
    pub(super) cause: Cause,
}

/// How the object reached a state.
#[derive(Clone, Copy)]
pub(super) enum Cause {
    /// It was in that state when the walk began.
    Start,
    /// A kept operation took effect.
    Kept(usize),
    /// A free write of this class took effect.
    Free(u32),
}

/// The wildcard, which matches any state.
pub(super) const ANYTHING: u32 = u32::MAX;

/// The maximum number of operations that can be kept.
pub(super) const MOST_KEPT: usize = 32;

/// A possible configuration: the object is in `state`, and the kept operations in the bitmask `placed` have taken
/// effect.
#[derive(Clone, Copy)]
struct Config {
    placed: u32,
    state: u32,
    /// The index of the previous configuration in [`Walk::configs`], and the event at which it changed.
    before: u32,
    since: u32,
    cause: Cause,
}

/// The state of one pass over the events.
struct Walk<'k> {
    kept: &'k [usize],
    /// A bitmask of the kept operations that are pending.
    open: u32,
    /// The kept operations that never complete.
    endless: u32,
    /// The number of pending free writes per class, and the classes with a non-zero count.
    free: FastMap<u32, u32>,
    free_classes: Vec<u32>,
    configs: Vec<Config>,
    /// The indices in `configs` of the configurations that are still possible.
    alive: Vec<u32>,
    met: FastMap<u64, ()>,
    now: u32,
    /// The step count at which the walk gives up.
    limit: u64,
}

impl<'a, M: Model> Sweep<'a, M> {
    /// Prepares to check the operations of a history.
    pub(super) fn new(model: &'a M, ops: &[SearchOp<'a, M>]) -> Sweep<'a, M> {
        let events = Event::in_order(ops.iter().map(|op| (op.invocation, op.response)));
        let mut states = States::new(model);
        let span = |op: &SearchOp<'a, M>| {
            let class = states.class_of(op.exchange);
            let (is_read, always_succeeds) = (states.is_read(class), states.always_succeeds(class));
            Span { class, is_read, always_succeeds, invocation: 0, response: u32::MAX }
        };
        let mut spans: Vec<Span> = ops.iter().map(span).collect();
        for (number, event) in (0..).zip(&events) {
            let span = &mut spans[event.op()];
            *(if event.is_invocation() { &mut span.invocation } else { &mut span.response }) = number;
        }
        Sweep { states, spans, events, steps: 0 }
    }

    /// Decides whether the `kept` operations contradict each other, using at most `steps` steps. Starts in the
    /// initial state if `from_start` is set, and in the wildcard state otherwise.
    pub(super) fn run(&mut self, kept: &[usize], from_start: bool, steps: u64) -> Outcome {
        let complete = || kept.iter().map(|&op| &self.spans[op]).filter(|span| span.response != u32::MAX);
        let first = complete().map(|span| span.invocation).min().filter(|_| !from_start).unwrap_or_default();
        let last = complete().map(|span| span.response).max().unwrap_or_default();
        let mut walk = Walk {
            kept,
            open: 0,
            endless: (0..)
                .zip(kept)
                .map(|(bit, &op)| u32::from(self.spans[op].response == u32::MAX) << bit)
                .sum(),
            free: FastMap::default(),
            free_classes: Vec::new(),
            configs: Vec::new(),
            alive: Vec::new(),
            met: FastMap::default(),
            now: first,
            limit: self.steps + steps,
        };
        for (op, span) in self.spans.iter().enumerate() {
            if span.invocation < first && span.response > first && !span.is_read {
                match kept.iter().position(|&kept| kept == op) {
                    Some(bit) => walk.open |= 1 << bit,
                    None => drop(walk.open_free(span.class)),
                }
            }
        }
        self.add(&mut walk, 0, if from_start { 0 } else { ANYTHING }, 0, Cause::Start);
        for now in first..=last {
            walk.now = now;
            self.pass(&mut walk);
            if walk.alive.is_empty() {
                return Outcome::Impossible;
            }
            if self.steps > walk.limit {
                return Outcome::TooHard;
            }
        }
        Outcome::Possible(walk.way_to(walk.alive[0]))
    }

    /// Returns the state after an operation, or `None` if the operation cannot take effect in `state`.
    pub(super) fn after(&mut self, state: u32, op: usize) -> Option<u32> {
        let class = self.spans[op].class;
        if state == ANYTHING {
            Some(self.states.after(class).unwrap_or(ANYTHING))
        } else {
            self.states.step(state, class)
        }
    }

    /// Returns the state after an operation, if it is independent of the previous state.
    pub(super) fn shown(&mut self, op: usize) -> Option<u32> {
        self.states.after(self.spans[op].class)
    }

    fn pass(&mut self, walk: &mut Walk<'_>) {
        let event = self.events[walk.now as usize];
        let Span { class, is_read, .. } = self.spans[event.op()];
        let kept = walk.kept.iter().position(|&op| op == event.op());
        let known = walk.alive.len();
        match (kept, event.is_invocation()) {
            (Some(bit), true) => {
                walk.open |= 1 << bit;
                for index in 0..known {
                    self.place(walk, walk.alive[index], bit);
                }
            }
            (Some(bit), false) => {
                walk.open &= !(1 << bit);
                let Walk { alive, configs, .. } = walk;
                alive.retain(|&config| configs[config as usize].placed & 1 << bit != 0);
                return;
            }
            (None, _) if is_read => return,
            (None, true) => {
                if !walk.open_free(class) {
                    return;
                }
                for index in 0..known {
                    self.use_free(walk, walk.alive[index], class);
                }
            }
            (None, false) => {
                walk.close_free(class);
                return;
            }
        }
        self.complete(walk, known);
    }

    /// Expands all currently reachable configurations, starting at index `next`.
    fn complete(&mut self, walk: &mut Walk<'_>, mut next: usize) {
        while let Some(&config) = walk.alive.get(next)
            && self.steps <= walk.limit
        {
            next += 1;
            for index in 0..walk.free_classes.len() {
                self.use_free(walk, config, walk.free_classes[index]);
            }
            for bit in 0..walk.kept.len() {
                if walk.open & 1 << bit != 0 {
                    self.place(walk, config, bit);
                }
            }
        }
    }

    fn place(&mut self, walk: &mut Walk<'_>, config: u32, bit: usize) {
        let Config { placed, state, .. } = walk.configs[config as usize];
        if placed & 1 << bit == 0
            && let Some(next) = self.after(state, walk.kept[bit])
        {
            self.add(walk, placed | 1 << bit, next, config, Cause::Kept(walk.kept[bit]));
        }
    }

    fn use_free(&mut self, walk: &mut Walk<'_>, config: u32, class: u32) {
        let Config { placed, state, .. } = walk.configs[config as usize];
        self.steps += 1;
        if state == ANYTHING {
            return;
        }
        // If writes always succeed, only a read can show whether a free write took effect.
        let is_useful = !self.states.writes_always_succeed()
            || walk.kept.iter().enumerate().any(|(bit, &op)| {
                let Span { class: read, is_read, .. } = self.spans[op];
                is_read && placed & 1 << bit == 0 && self.states.may_lead(state, class, read)
            });
        if is_useful
            && let Some(next) = self.states.step(state, class)
            && next != state
        {
            self.add(walk, placed, next, config, Cause::Free(class));
        }
    }

    fn add(&mut self, walk: &mut Walk<'_>, mut placed: u32, state: u32, before: u32, cause: Cause) {
        self.steps += 1;
        // A matching read changes nothing, so it can take effect immediately.
        for (bit, &op) in walk.kept.iter().enumerate() {
            let Span { class, is_read, .. } = self.spans[op];
            if is_read
                && walk.open & 1 << bit != 0
                && state != ANYTHING
                && self.states.step(state, class).is_some()
            {
                placed |= 1 << bit;
            }
        }
        let key = |placed: u32| u64::from(placed) << 32 | u64::from(state);
        let is_new = walk.met.insert(key(placed), ()).is_none();
        // A configuration is dominated by one that has the same state and more unused writes.
        let spare = (0..walk.kept.len()).filter(|bit| placed & walk.endless & 1 << bit != 0);
        let is_worse = spare.map(|bit| key(placed & !(1 << bit))).any(|key| walk.met.contains_key(&key));
        if is_new && !is_worse {
            walk.alive.push(walk.configs.len() as u32);
            walk.configs.push(Config { placed, state, before, since: walk.now, cause });
        }
    }
}

impl Walk<'_> {
    /// Records that a free write was invoked. Returns true if no other write of its class is pending.
    fn open_free(&mut self, class: u32) -> bool {
        let open = self.free.entry(class).or_default();
        *open += 1;
        if *open == 1 {
            self.free_classes.push(class);
        }
        *open == 1
    }

    fn close_free(&mut self, class: u32) {
        let open = self.free.entry(class).or_default();
        *open -= 1;
        if *open == 0 {
            self.free_classes.retain(|&other| other != class);
        }
    }

    /// Returns the state sequence that leads to a configuration.
    fn way_to(&self, mut config: u32) -> Vec<Moment> {
        let mut way = Vec::new();
        loop {
            let Config { state, before, since, cause, .. } = self.configs[config as usize];
            way.push(Moment { from: since, state, cause });
            if config == 0 {
                way.reverse();
                return way;
            }
            config = before;
        }
    }
}
