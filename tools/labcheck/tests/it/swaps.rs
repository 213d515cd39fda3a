//! Tests keys with swaps: verdicts are compared with a brute-force checker, and reports with snapshots.

use insta::assert_snapshot;
use labcheck::{Anomaly, KvHistory, KvInput, KvOutcome, OpId, Verdict, check_kv, explain_kv, report_kv};

use crate::common::Rng;
use crate::common::brute::{Action, Apply, is_linearizable};
use crate::common::script::history;

/// A client's pending operation.
struct Running {
    id: OpId,
    request: Request,
    /// The value that the operation read, once it has been executed.
    found: Option<String>,
}

#[derive(Clone)]
enum Request {
    Plain(KvInput),
    Swap(String, String),
}

/// Simulates a store with one key. A faulty store executes some swaps twice or against a stale value. Returns the
/// history and the IDs of its operations.
fn run(rng: &mut Rng) -> (KvHistory, Vec<OpId>) {
    let (is_faulty, has_appends) = (!rng.one_in(3), rng.one_in(3));
    let (clients, operations) = (1 + rng.below(4), 3 + rng.below(7));
    let (mut history, mut ids) = (KvHistory::new(), Vec::new());
    let mut held = vec![String::new()];
    let mut running: Vec<Option<Running>> = (0..clients).map(|_| None).collect();
    while history.len() < operations || running.iter().any(Option::is_some) {
        let client = rng.below(clients);
        running[client] = match running[client].take() {
            None if history.len() < operations => {
                let operation = invoke(rng, &mut history, client, has_appends);
                ids.push(operation.id);
                Some(operation)
            }
            None => None,
            Some(mut operation) if operation.found.is_none() => {
                if rng.one_in(8) {
                    // The outcome stays unknown.
                    if rng.one_in(2) {
                        execute(&operation.request, &mut held, None);
                    }
                    continue;
                }
                let again = is_faulty && rng.one_in(4);
                let old = (is_faulty && rng.one_in(4)).then(|| held[rng.below(held.len())].clone());
                operation.found = Some(execute(&operation.request, &mut held, old));
                if again {
                    operation.found = Some(execute(&operation.request, &mut held, None));
                }
                Some(operation)
            }
            Some(Running { id, found, .. }) => {
                history.ok(id, found);
                None
            }
        };
    }
    (history, ids)
}

fn invoke(rng: &mut Rng, history: &mut KvHistory, client: usize, has_appends: bool) -> Running {
    let mut value = || (*rng.pick(&["", "a", "b", "ab"])).to_owned();
    let (old, new) = (value(), value());
    let request = match rng.below(10) {
        0..3 => Request::Plain(KvInput::Get),
        3 => Request::Plain(KvInput::Put(new)),
        4 if has_appends => Request::Plain(KvInput::Append(new)),
        _ => Request::Swap(old, new),
    };
    let client = client as u64;
    let id = match request.clone() {
        Request::Plain(input) => history.invoke(client, "x", input),
        Request::Swap(old, new) => history.invoke_swap(client, "x", &old, &new),
    };
    Running { id, request, found: None }
}

/// Executes an operation, using the stale value `old` if one is given. Returns the value that it read.
fn execute(request: &Request, held: &mut Vec<String>, old: Option<String>) -> String {
    let found = old.or_else(|| held.last().cloned()).unwrap_or_default();
    match request {
        Request::Plain(KvInput::Get) => return found,
        Request::Plain(KvInput::Put(new)) => held.push(new.clone()),
        Request::Plain(KvInput::Append(more)) => held.push(format!("{found}{more}")),
        Request::Swap(expected, new) if *expected == found => held.push(new.clone()),
        Request::Swap(..) => {}
    }
    found
}

/// Converts the operations for the brute-force checker.
fn actions(history: &KvHistory, ids: &[OpId]) -> Vec<Action<String>> {
    let action = |&id: &OpId| {
        let operation = history.get(id).expect("the ID belongs to this history");
        let found = match &operation.outcome {
            KvOutcome::Ok(found) => found.clone(),
            _ => None,
        };
        let expected = history.expected_by(id).map(str::to_owned);
        let apply: Apply<String> = match (operation.input.clone(), expected) {
            (KvInput::Get, _) => Box::new(move |state| {
                found.as_ref().is_none_or(|found| found == state).then(|| state.clone())
            }),
            (KvInput::Put(new), Some(expected)) => Box::new(move |state| {
                let after = if *state == expected { &new } else { state };
                found.as_ref().is_none_or(|found| found == state).then(|| after.clone())
            }),
            (KvInput::Put(new), None) => Box::new(move |_| Some(new.clone())),
            (KvInput::Append(more), _) => Box::new(move |state| Some(format!("{state}{more}"))),
        };
        Action { invocation: operation.invocation, response: operation.response, is_read: false, apply }
    };
    ids.iter().map(action).collect()
}

#[test]
fn verdicts_on_swaps_agree_with_trying_every_order() {
    let (mut linearizable, mut illegal) = (0, 0);
    for seed in 0..80_000 {
        let (history, ids) = run(&mut Rng::new(seed));
        let verdict = check_kv(&history);
        let expected = is_linearizable(&actions(&history, &ids), String::new());
        assert!(!verdict.is_undecided(), "seed {seed}: {verdict:?}");
        assert_eq!(verdict.is_linearizable(), expected, "seed {seed}: {verdict:?} {history:#?}");
        if let Verdict::Illegal(witness) = &verdict {
            assert!(witness.operations.iter().all(|id| history.get(*id).is_some()), "seed {seed}");
            assert!(report_kv(&history, &verdict).contains("NOT linearizable"), "seed {seed}");
        }
        *if expected { &mut linearizable } else { &mut illegal } += 1;
    }
    println!("{linearizable} linearizable, {illegal} illegal");
    assert!(linearizable > 8_000 && illegal > 8_000, "{linearizable} {illegal}");
}

/// Checks the anomaly and the witness for a scripted history, and returns the report.
#[track_caller]
fn report(script: &str, anomaly: Anomaly, operations: &[usize]) -> String {
    let history = history(script);
    let verdict = check_kv(&history);
    let witness = verdict.witness().unwrap_or_else(|| panic!("{verdict:?}"));
    let numbers: Vec<usize> = witness.operations.iter().map(|id| id.number()).collect();
    let report = report_kv(&history, &verdict);
    assert_eq!((witness.anomaly, &numbers[..]), (anomaly, operations), "{report}");
    report
}

#[test]
fn a_swap_that_finds_its_own_value_was_executed_twice() {
    assert_snapshot!(report(
        "1 swap - a
         1 ok a",
        Anomaly::DeniedSwap,
        &[1]
    ));
}

#[test]
fn a_swap_whose_value_others_see_has_taken_effect() {
    assert_snapshot!(report(
        "1 swap - a
         2 get
         2 ok a
         2 swap a b
         2 ok a
         1 ok b",
        Anomaly::DeniedSwap,
        &[1, 2]
    ));
}

#[test]
fn two_swaps_cannot_replace_the_same_value() {
    assert_snapshot!(report(
        "1 put a
         1 ok
         1 swap a b
         2 swap a c
         1 ok a
         2 ok a",
        Anomaly::WrongSwap,
        &[2, 3]
    ));
}

#[test]
fn a_swap_may_find_an_old_value() {
    assert_snapshot!(report(
        "1 swap - a
         1 ok -
         1 swap a b
         1 ok a
         2 swap c d
         2 ok a",
        Anomaly::StaleRead,
        &[2, 3]
    ));
}

#[test]
fn a_swap_without_an_answer_may_have_taken_effect() {
    for value in ["-", "a"] {
        let history = history(&format!("1 swap - a\n 2 get\n 2 ok {value}"));
        assert!(check_kv(&history).is_linearizable());
        assert_eq!(explain_kv(&history).len(), 1, "{value}");
    }
}
