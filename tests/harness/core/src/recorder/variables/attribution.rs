//! Attributes the changes of one borrow to the statements that ran during it.
//!
//! For example, a handler runs `votes.insert(from)` and then `self.role = Role::Leader`. Only the difference at the unlock is
//! recorded: `role` has changed, and `role.votes` is gone. Both changes belong to the second statement.

use std::collections::BTreeMap;
use std::time::Duration;

use labtrace::variables::Update;

use super::diff::ElementFields;
use crate::recorder::execution::Assignment;

/// Splits `whole` into an update for each statement. A change that no statement names keeps the borrow's line and time.
/// No change is earlier than `since`, which is a number of events and a time.
pub(super) fn by_statement(
    whole: Update,
    element_fields: &ElementFields,
    assignments: &[Assignment],
    since: (usize, Duration),
) -> Vec<Update> {
    if assignments.is_empty() {
        return vec![whole];
    }
    let (mut updates, borrow) = (BTreeMap::new(), Update { writes: Vec::new(), ..whole.clone() });
    for writes in whole.by_field() {
        // An assignment to a whole struct counts only if no statement names the field itself.
        let naming = |name| {
            Vec::from_iter(
                assignments.iter().filter(|assignment| assignment.statement.writes.contains(&name)),
            )
        };
        // An element that is recorded whole may have changed in one of its own fields.
        let inner_fields = element_fields.get(&writes[0].field);
        let has_field = |name: &&str| inner_fields.into_iter().flatten().any(|field| field == name);
        let within = || {
            Vec::from_iter(
                assignments.iter().filter(|assignment| assignment.statement.writes.iter().any(has_field)),
            )
        };
        // Only an assignment to the enum around it can remove a whole field.
        let is_gone = writes[0].key.is_none() && writes[0].new.is_none();
        let candidates = writes[0]
            .field
            .segments()
            .rev()
            .skip(usize::from(is_gone))
            .map(naming)
            .find(|found| !found.is_empty())
            .unwrap_or_else(within);
        let mut statements = Vec::new();
        for assignment in &candidates {
            statements.retain(|line| *line != assignment.line);
            statements.push(assignment.line.clone());
        }
        let last = candidates.last();
        let update = updates
            .entry((last.map(|assignment| assignment.number), statements.clone()))
            .or_insert_with(|| match last {
                None => borrow.clone(),
                Some(assignment) => Update {
                    after: assignment.after.max(since.0),
                    at: assignment.at.max(since.1),
                    line: Some(assignment.line.clone()),
                    statements,
                    activation: Some(assignment.activation),
                    probe: Some(assignment.probe),
                    cause: assignment.cause,
                    ..borrow.clone()
                },
            });
        update.writes.extend_from_slice(writes);
    }
    updates.into_values().collect()
}
