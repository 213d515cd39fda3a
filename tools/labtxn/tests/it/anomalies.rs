//! Tests the name and the sentences of each anomaly, on the smallest history that has it.

use insta::assert_snapshot;
use labtxn::{Operation, Status, Transaction, Verdict, check};

/// Parses a history. `;` separates concurrent transactions, and `|` consecutive ones. `x+1` appends, `x=12` reads a
/// list `[1 2]`, and `!` or `?` marks an aborted transaction or an unknown outcome. `~` overlaps with all others.
fn history(text: &str) -> Vec<Transaction> {
    let operation = |word: &str| match word.split_once('+') {
        Some((key, element)) => Some(Operation::Append { key: key.into(), element: element.into() }),
        None => word.split_once('=').map(|(key, list)| Operation::Read {
            key: key.into(),
            elements: list.chars().map(String::from).collect(),
        }),
    };
    let transaction = |time: u64, text: &str| {
        let marks = [('!', Status::Aborted), ('?', Status::Unknown)];
        let status =
            marks.iter().find(|(mark, _)| text.contains(*mark)).map_or(Status::Committed, |mark| mark.1);
        let (invoked, completed) = if text.contains('~') { (0, 99) } else { (2 * time, 2 * time + 1) };
        let operations = text.split(' ').filter_map(operation).collect();
        Transaction { operations, status, invoked, completed: Some(completed) }
    };
    let phases = (0..).zip(text.split('|'));
    phases.flat_map(|(time, phase)| phase.split(';').map(move |text| transaction(time, text))).collect()
}

fn explained(history: &[Transaction]) -> String {
    let Verdict::Invalid(witness) = check(history) else { panic!("{history:?} is invalid") };
    let sentences = witness.sentences(history, &|index| format!("T{index}")).join("\n  ");
    let (name, description) = (witness.anomaly.name(), witness.anomaly.description());
    format!("{description} ({name}) in {:?}\n  {sentences}\n", witness.transactions)
}

fn all_explained(texts: &[&str]) -> String {
    texts.iter().map(|text| format!("{text}\n{}\n", explained(&history(text)))).collect()
}

#[test]
fn anomalies_without_a_cycle() {
    assert_snapshot!(all_explained(&[
        "y+1 | x=1",
        "x+1 | x=11",
        "x+1 | x+1 | x=111",
        "x+1; x+2; x=12; x=21",
        "x+1 x=",
        "x=1 x+1",
        "x+1 x+2 | x=21",
        "x+1 | x+2 | x=2",
        "x+1 x+2 ? | x=2",
        "x+1 ! | x=1",
        "x+1; x+2 !; x=1; x=2",
        "x+1 x+2; x=1",
    ]));
}

#[test]
fn cycles() {
    assert_snapshot!(all_explained(&[
        "x+1 y+1; x+2 y+2 | x=12 y=21",
        "x+1 y+1; x+2 y+2 | x=1 y=21",
        "x+1 y=2; y+2 x=1",
        "x+1 y+1; x=1 y=",
        "x+1 y+1 ? | x=1 y=",
        "x= x+1; x= x+2 | x=12",
        "x= x+1; x= x+2",
        "x+1; x= x=1",
        "x= y+1; y= x+1 | x=1 y=1",
        "x+1; y+1; x=1 y=; y=1 x= | x=1 y=1",
        "x+1 | x+2 | x=21",
        "x=1 | x+1",
        "x+1 | x= | x=1",
        "x+1 | x=",
        "x+1 y+1 ~; x=1 | y= | y=1",
        "x+1 | y=; y+1 x= ~ | x=1 y=1",
    ]));
}

#[test]
fn unknown_transactions_count_only_if_they_were_read() {
    assert_eq!(check(&history("x+1 ? | x=")), Verdict::Valid(vec![1]));
    assert_eq!(check(&history("x+1 y=9 ? | x= | x=1")), Verdict::Valid(vec![1, 0, 2]));
}

#[test]
fn a_repeated_element_matters_only_if_it_was_read_and_has_two_writers() {
    assert_eq!(check(&history("x+1 ! | x+1 | x=1")), Verdict::Valid(vec![1, 2]));
    assert_eq!(check(&history("x= | x+1 | x+1")), Verdict::Valid(vec![0, 1, 2]));
    let verdict = check(&history("x+1 | x+1 | x=11"));
    assert!(matches!(verdict, Verdict::Undecided(undecided) if undecided.transactions == [0, 1]));
    assert!(explained(&history("x+1 | x+1 | x=11 | x+2 | x=11")).starts_with("stale read"));
}

#[test]
fn elements_are_escaped_and_shortened() {
    let text = explained(&history(&format!("k\n+\u{1b}[2J{}end | k\n=", "é".repeat(100_000))));
    assert_snapshot!(text);
}

#[test]
fn shortened_elements_that_differ_are_numbered() {
    let ends = "0123456789".repeat(3);
    let text = explained(&history(&format!("x+{ends}a{ends} y+1 x+{ends}b{ends} x=")));
    assert!(text.contains("[…]7890123456789\" (value 2)"), "{text}");
}
