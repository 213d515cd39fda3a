//! Interns the states that a search reaches, and caches the transitions between them.
//!
//! Read `engine.rs` first.

use std::rc::Rc;

use super::model::Model;
use crate::hash::FastMap;

/// The input and output of an operation. Operations with equal input and output form a class.
pub(super) type Exchange<'a, M> = (&'a <M as Model>::Input, Option<&'a <M as Model>::Output>);

/// A search's states and operation classes, indexed by ID.
pub(super) struct States<'a, M: Model> {
    model: &'a M,
    classes: Vec<Class<'a, M>>,
    class_numbers: FastMap<Exchange<'a, M>, u32>,
    states: Vec<Rc<M::State>>,
    state_numbers: FastMap<Rc<M::State>, u32>,
    /// Maps a state and a class to the next state, or to [`IMPOSSIBLE`].
    steps: FastMap<u64, u32>,
    /// The memory used by the states, in bytes.
    bytes: usize,
    writes_always_succeed: bool,
    /// For each state, the classes of reads that may follow it, computed lazily.
    followers: Vec<Option<Box<[u32]>>>,
}

struct Class<'a, M: Model> {
    exchange: Exchange<'a, M>,
    is_read: bool,
    /// The resulting state, if it is independent of the previous state.
    after: Option<u32>,
    /// True for a write that is valid in every state.
    always_succeeds: bool,
}

const IMPOSSIBLE: u32 = u32::MAX;

/// Represents all states that no read can follow, provided that writes always succeed. The only way out of this state
/// is an overwrite.
pub(super) const DEAD_END: u32 = u32::MAX - 1;

impl<'a, M: Model> States<'a, M> {
    /// Creates the table. The initial state has ID 0.
    pub(super) fn new(model: &'a M) -> States<'a, M> {
        let mut states = States {
            model,
            classes: Vec::new(),
            class_numbers: FastMap::default(),
            states: Vec::new(),
            state_numbers: FastMap::default(),
            steps: FastMap::default(),
            bytes: 0,
            writes_always_succeed: true,
            followers: Vec::new(),
        };
        states.number_of(model.initial());
        states
    }

    /// Returns the class of operations with this input and output.
    pub(super) fn class_of(&mut self, exchange: Exchange<'a, M>) -> u32 {
        let next = self.classes.len() as u32;
        let number = *self.class_numbers.entry(exchange).or_insert(next);
        if number == next {
            let (input, output) = exchange;
            let after = self.model.state_after(input, output).map(|state| self.number_of(state));
            let is_read = self.model.is_read(input);
            let always_succeeds = !is_read && self.model.always_succeeds(input);
            self.writes_always_succeed &= is_read || always_succeeds;
            self.classes.push(Class { exchange, is_read, after, always_succeeds });
        }
        number
    }

    /// The number of classes.
    pub(super) fn classes(&self) -> usize {
        self.classes.len()
    }

    pub(super) fn is_read(&self, class: u32) -> bool {
        self.classes[class as usize].is_read
    }

    /// Returns the state after an operation of `class`, if it is independent of the previous state.
    pub(super) fn after(&self, class: u32) -> Option<u32> {
        self.classes[class as usize].after
    }

    /// Returns the state after an operation of `class`, or `None` if `state` does not allow it.
    pub(super) fn step(&mut self, state: u32, class: u32) -> Option<u32> {
        if state == DEAD_END {
            return (!self.is_read(class)).then(|| self.after(class).unwrap_or(DEAD_END));
        }
        let key = u64::from(state) << 32 | u64::from(class);
        if let Some(&next) = self.steps.get(&key) {
            return (next != IMPOSSIBLE).then_some(next);
        }
        let Class { exchange: (input, output), is_read, .. } = self.classes[class as usize];
        let next = self.model.step(&self.states[state as usize], input, output).map(|next| {
            // A read leaves the state unchanged, which saves a lookup.
            if is_read { state } else { self.number_of(next) }
        });
        self.steps.insert(key, next.unwrap_or(IMPOSSIBLE));
        next
    }

    /// Returns true if the writes of this class are valid in every state.
    pub(super) fn always_succeeds(&self, class: u32) -> bool {
        self.classes[class as usize].always_succeeds
    }

    /// Returns true if the writes of this class are valid in every state and replace the state completely.
    pub(super) fn replaces(&self, class: u32) -> bool {
        self.always_succeeds(class) && self.after(class).is_some()
    }

    /// Returns true if all writes, of any class, are valid in every state.
    pub(super) fn writes_always_succeed(&self) -> bool {
        self.writes_always_succeed
    }

    /// Calls [`Model::may_follow`] for operations of a class.
    pub(super) fn may_follow(&self, state: u32, class: u32) -> bool {
        if state == DEAD_END {
            return !self.is_read(class);
        }
        match self.classes[class as usize].exchange {
            (input, Some(output)) => self.model.may_follow(&self.states[state as usize], input, output),
            (_, None) => true,
        }
    }

    /// Returns the classes of reads that may follow a state.
    pub(super) fn followers(&mut self, state: u32) -> &[u32] {
        if state == DEAD_END {
            return &[];
        }
        self.followers.resize(self.states.len(), None);
        if self.followers[state as usize].is_none() {
            let classes = 0..self.classes.len() as u32;
            let follow =
                classes.filter(|&class| self.is_read(class) && self.may_follow(state, class)).collect();
            self.followers[state as usize] = Some(follow);
        }
        self.followers[state as usize].as_deref().unwrap_or_default()
    }

    /// Calls [`Model::may_lead`] for a write of one class and a read of another.
    pub(super) fn may_lead(&self, state: u32, write: u32, read: u32) -> bool {
        let (read, output) = self.classes[read as usize].exchange;
        let write = self.classes[write as usize].exchange.0;
        output.is_none_or(|output| self.model.may_lead(&self.states[state as usize], write, read, output))
    }

    /// Calls [`Model::may_start`] for operations of a class, after a write of another class.
    pub(super) fn may_start(&self, write: u32, class: u32) -> bool {
        match self.classes[class as usize].exchange {
            (input, Some(output)) => {
                self.model.may_start(self.classes[write as usize].exchange.0, input, output)
            }
            (_, None) => true,
        }
    }

    /// Calls [`Model::may_build`] for operations of a class, if they are reads.
    pub(super) fn may_build(&self, state: Option<u32>, writes: &[&'a M::Input], class: u32) -> bool {
        let Class { exchange: (input, output), is_read, .. } = &self.classes[class as usize];
        let state = state.filter(|&state| state != DEAD_END).map(|state| &*self.states[state as usize]);
        match output {
            Some(output) if *is_read => self.model.may_build(state, writes, input, output),
            _ => true,
        }
    }

    /// Returns the input of operations of this class.
    pub(super) fn input(&self, class: u32) -> &'a M::Input {
        self.classes[class as usize].exchange.0
    }

    /// Estimates the memory in use, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes + self.steps.capacity() * 13
    }

    fn number_of(&mut self, state: M::State) -> u32 {
        if let Some(&number) = self.state_numbers.get(&state) {
            return number;
        }
        let number = self.states.len() as u32;
        self.bytes += self.model.size(&state) + 48;
        let state = Rc::new(state);
        self.states.push(Rc::clone(&state));
        self.state_numbers.insert(state, number);
        number
    }
}
