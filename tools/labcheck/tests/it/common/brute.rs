//! A brute-force checker that tries every order, used as an oracle for the engines.
#![expect(clippy::disallowed_types, reason = "this never runs in a simulation")]

use std::collections::HashSet;
use std::hash::Hash;

use labcheck::{KvHistory, KvInput, KvOutcome, RegisterInput};

use super::RegisterOperation;

/// An operation on an object, with its effect on a state.
pub(crate) struct Action<S> {
    pub(crate) invocation: u64,
    pub(crate) response: Option<u64>,
    pub(crate) is_read: bool,
    pub(crate) apply: Apply<S>,
}

/// Returns the state after an action, or `None` if the action is invalid in the previous state.
pub(crate) type Apply<S> = Box<dyn Fn(&S) -> Option<S>>;

/// Returns true if the history is linearizable for every key.
pub(crate) fn is_kv_linearizable(history: &KvHistory) -> bool {
    let mut keys: Vec<&str> = history.operations().map(|operation| &*operation.key).collect();
    keys.sort_unstable();
    keys.dedup();
    keys.into_iter().all(|key| is_linearizable(&actions_on(history, key), String::new()))
}

/// Returns true if the history of a register is linearizable.
pub(crate) fn is_register_linearizable(history: &[RegisterOperation]) -> bool {
    is_linearizable(&register_actions(history), None)
}

pub(crate) fn register_actions(history: &[RegisterOperation]) -> Vec<Action<Option<i64>>> {
    let action = |operation: &RegisterOperation| {
        let (input, output) = (operation.input, operation.response.map(|(_, output)| output));
        let apply: Apply<Option<i64>> = Box::new(move |state| match input {
            RegisterInput::Read => output.is_none_or(|value| value == *state).then_some(*state),
            RegisterInput::Write(value) => Some(Some(value)),
            RegisterInput::Cas(old, new) => (*state == Some(old)).then_some(Some(new)),
        });
        let response = operation.response.map(|(time, _)| time);
        let is_read = operation.input == RegisterInput::Read;
        Action { invocation: operation.invocation, response, is_read, apply }
    };
    history.iter().map(action).collect()
}

/// Returns true if all completed actions, plus any subset of the others, can be executed in some order from
/// `initial`.
pub(crate) fn is_linearizable<S: Clone + Eq + Hash>(actions: &[Action<S>], initial: S) -> bool {
    assert!(actions.len() <= 32);
    search(actions, 0, initial, &mut HashSet::new())
}

fn search<S: Clone + Eq + Hash>(
    actions: &[Action<S>],
    placed: u32,
    state: S,
    tried: &mut HashSet<(u32, S)>,
) -> bool {
    let open = || actions.iter().enumerate().filter(|(index, _)| placed & 1 << index == 0);
    if open().all(|(_, action)| action.response.is_none()) {
        return true;
    }
    if !tried.insert((placed, state.clone())) {
        return false;
    }
    for (index, action) in open() {
        let comes_too_late =
            open().any(|(_, other)| other.response.is_some_and(|time| time < action.invocation));
        if comes_too_late {
            continue;
        }
        if let Some(next) = (action.apply)(&state)
            && search(actions, placed | 1 << index, next, tried)
        {
            return true;
        }
    }
    false
}

/// Returns the operations on a key, excluding failed ones.
pub(crate) fn actions_on(history: &KvHistory, key: &str) -> Vec<Action<String>> {
    let mut actions = Vec::new();
    for operation in history.operations().filter(|operation| operation.key == key) {
        let response = match operation.outcome {
            KvOutcome::Failed => continue,
            KvOutcome::Ok(_) => operation.response,
            KvOutcome::Open | KvOutcome::Unknown => None,
        };
        let apply: Apply<String> = match (operation.input.clone(), &operation.outcome) {
            (KvInput::Get, KvOutcome::Ok(value)) => {
                let value = value.clone().unwrap_or_default();
                Box::new(move |state| (*state == value).then(|| state.clone()))
            }
            (KvInput::Get, _) => Box::new(|_| None),
            (KvInput::Put(value), _) => Box::new(move |_| Some(value.clone())),
            (KvInput::Append(value), _) => Box::new(move |state| Some(format!("{state}{value}"))),
        };
        let is_read = operation.input == KvInput::Get;
        actions.push(Action { invocation: operation.invocation, response, is_read, apply });
    }
    actions
}
