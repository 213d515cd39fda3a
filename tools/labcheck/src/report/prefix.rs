//! Finds the longest linearizable prefix of a key's history, and the values that the key could hold at its end.

use super::values::Tokens;
use crate::dispatch::{Objects, judge};
use crate::history::{KvHistory, KvInput, OpId};
use crate::key_history::{KeyHistory, Op};
use crate::kv::{self, Store};
use crate::swaps::Swaps;
use crate::verdict::{Limits, Verdict};

/// Limits that keep a report from taking longer than the check itself.
const LIMITS: Limits = Limits { steps: 50_000, bytes: 64 << 20 };
const LIMITS_PER_STATE: Limits = Limits { steps: 2_000, bytes: 64 << 20 };
/// The maximum numbers of states to show and to try.
const SHOWN_STATES: usize = 5;
const TRIED_STATES: usize = 60;

/// Describes the prefix in up to two sentences; returns none if the search takes too long. `label` names an event.
pub(super) fn sentences(
    history: &KvHistory,
    key: &KeyHistory<'_>,
    tokens: &mut Tokens<'_>,
    label: impl Fn(u64) -> String,
) -> Vec<String> {
    let longest = match key.has_swaps() {
        true => longest_prefix(key, &Swaps::new(history, &[key]), label),
        false => longest_prefix(key, &Store, label),
    };
    let Some((end, mut sentences)) = longest else { return Vec::new() };
    let states = possible_states(history, &key.prefix(end), end);
    for state in &states {
        tokens.note_shown(state);
    }
    if !states.is_empty() {
        let shown: Vec<String> = states.iter().map(|state| tokens.elided(state, 30)).collect();
        sentences.push(format!("Possible values at that point: {}", shown.join(" | ")));
    }
    sentences
}

/// Finds and describes the event that ends the longest linearizable prefix. Returns `None` if that takes too long.
pub(super) fn longest_prefix<'a, O: Objects<'a>>(
    key: &KeyHistory<'a>,
    objects: &O,
    label: impl Fn(u64) -> String,
) -> Option<(u32, Vec<String>)> {
    let responses = key.responses();
    // Every extension of an illegal history is illegal, so binary search finds the first offending response.
    let (mut legal, mut illegal) = (0, responses.len());
    while legal < illegal {
        let middle = legal.midpoint(illegal);
        match judge(&[&key.prefix(responses[middle] + 1)], objects, LIMITS) {
            Verdict::Illegal(_) => illegal = middle,
            Verdict::Linearizable => legal = middle + 1,
            Verdict::Undecided(_) => return None,
        }
    }
    let &end = responses.get(illegal)?;
    let sentence = format!(
        "The longest linearizable prefix ends just before {}, after {illegal} of {} responses.",
        label(end.into()),
        responses.len()
    );
    Some((end, vec![sentence]))
}

/// Returns some of the values that a get could return at event number `now`, the end of a linearizable history.
fn possible_states(history: &KvHistory, key: &KeyHistory<'_>, now: u32) -> Vec<String> {
    let mut possible = Vec::new();
    for state in likely_states(key).into_iter().take(TRIED_STATES) {
        if possible.len() < SHOWN_STATES && could_return(history, key, now, &state) {
            possible.push(state);
        }
    }
    possible
}

fn could_return(history: &KvHistory, key: &KeyHistory<'_>, now: u32, state: &str) -> bool {
    let mut longer = key.clone();
    // Only the verdict matters, so any ID will do.
    let id = OpId::at(0);
    longer.push(Op {
        input: KvInput::Get,
        is_cas: false,
        value: state,
        invocation: now,
        response: now + 1,
        id,
    });
    kv::judge_key(history, &longer, LIMITS_PER_STATE).is_linearizable()
}

/// Returns likely states: values from recent gets or puts, alone or followed by one or two of the latest appends.
fn likely_states(key: &KeyHistory<'_>) -> Vec<String> {
    let latest = |wanted: fn(&Op<'_>) -> bool, many: usize| {
        let mut ops: Vec<&Op<'_>> = key.ops.iter().filter(|op| wanted(op)).collect();
        ops.sort_by_key(|op| std::cmp::Reverse(op.response));
        ops.truncate(many);
        ops
    };
    let mut bases: Vec<&str> = latest(|op| !op.is_write(), 3).iter().map(|op| op.value).collect();
    bases.extend(latest(|op| op.is_put(), 4).iter().map(|op| op.value));
    bases.push("");
    let appends = latest(|op| op.is_append(), 4);
    let mut states: Vec<String> = bases.iter().map(|&base| base.to_owned()).collect();
    for base in bases {
        for one in &appends {
            states.push(format!("{base}{}", one.value));
            let others = appends.iter().filter(|other| other.id != one.id);
            states.extend(others.map(|other| format!("{base}{}{}", one.value, other.value)));
        }
    }
    let mut distinct: Vec<String> = Vec::new();
    for state in states {
        if !distinct.contains(&state) {
            distinct.push(state);
        }
    }
    distinct
}
