//! Tests of the links between operations and log entries.

use std::time::Duration;

use super::Script;
use crate::{Call, EventKind, Run, TraceFile};

/// Invokes operations with these marks, applies these commands, and returns each operation's entry in the trace file.
fn entries(operations: &[&[&str]], commands: &[&str]) -> Vec<Option<usize>> {
    let mut script = Script::new();
    for (operation, marks) in (1..).zip(operations) {
        let marks = marks.iter().copied().map(Vec::from).collect();
        let call = Call { operation, key: "k".into(), marks };
        script.writer.add(Duration::ZERO, 0, "", EventKind::Called(Box::new(call)));
    }
    for (index, command) in (1..).zip(commands) {
        let command = command.as_bytes().into();
        script.writer.add(Duration::ZERO, 1, "", EventKind::Applied { index, command });
    }
    let file = TraceFile::new(Run::default(), &script.finish(), None);
    file.operations.iter().map(|operation| operation.entry).collect()
}

#[test]
fn a_write_is_linked_to_the_first_entry_with_its_value() {
    let commands = ["get k", "put x 1 2 y", "put x 0 1 y", "put x 1 2 y"];
    assert_eq!(entries(&[&["x 0 1 y"], &["x 1 2 y"], &[]], &commands), [Some(3), Some(2), None]);
}

#[test]
fn a_value_that_a_swap_expects_identifies_nothing() {
    let operations: [&[&str]; 3] = [&["x 0 1 y"], &["", "x 0 1 y"], &["x 2 3 y", "x 0 1 y"]];
    assert_eq!(entries(&operations, &["swap x 0 1 y", "swap x 0 1 y x 2 3 y"]), [None, None, Some(2)]);
}

#[test]
fn a_value_inside_another_is_not_mistaken_for_it() {
    assert_eq!(entries(&[&["3 by C0"], &["13 by C0"]], &["13 by C0", "3 by C0"]), [Some(2), Some(1)]);
}

#[test]
fn short_or_repeated_values_and_batches_identify_nothing() {
    assert_eq!(entries(&[&["a"], &["x 0 1 y"], &["x 0 1 y"]], &["a", "x 0 1 y"]), [None; 3]);
    assert_eq!(entries(&[&["x 0 1 y"], &["x 1 2 y"]], &["x 0 1 y, x 1 2 y"]), [None; 2]);
}
