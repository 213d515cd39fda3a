//! Replays a linearization found by an engine, so that the verdict does not depend on trusting the engine.
//!
//! This code is independent of epochs, clusters and searches, and shares nothing with the engines.

/// Executes `operations` in `order`, given as indices, and checks that the order is a valid linearization.
///
/// The order must contain every completed operation, contain no duplicates, and respect real time. `interval` returns
/// an operation's invocation and its response, if any. `execute` executes an operation and returns false if its
/// result differs from the recorded one.
///
/// # Errors
///
/// Returns a description of the first invalid operation.
pub(crate) fn certify<T>(
    operations: &[T],
    order: &[u32],
    interval: impl Fn(&T) -> (u64, Option<u64>),
    mut execute: impl FnMut(&T) -> bool,
) -> Result<(), String> {
    let mut is_placed = vec![false; operations.len()];
    let mut latest_invocation = 0;
    for &index in order {
        let operation = &operations[index as usize];
        if std::mem::replace(&mut is_placed[index as usize], true) {
            return Err(format!("operation {index} appears twice"));
        }
        let (invocation, response) = interval(operation);
        if response.is_some_and(|response| response < latest_invocation) {
            return Err(format!("operation {index} follows one that was invoked after it completed"));
        }
        latest_invocation = latest_invocation.max(invocation);
        if !execute(operation) {
            return Err(format!("operation {index} would return a different result"));
        }
    }
    let is_missing = |(operation, is_placed): (&T, &bool)| interval(operation).1.is_some() && !is_placed;
    match operations.iter().zip(&is_placed).position(is_missing) {
        Some(missing) => Err(format!("operation {missing} is missing")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::certify;

    /// A write of 1, then a non-overlapping read, then a write that has no response.
    const OPERATIONS: [(u64, Option<u64>, i32); 3] = [(0, Some(1), 1), (2, Some(3), 0), (2, None, 2)];

    fn certified(order: &[u32]) -> Result<(), String> {
        let mut state = 0;
        certify(
            &OPERATIONS,
            order,
            |&(invocation, response, _)| (invocation, response),
            |&(_, _, written)| match written {
                0 => state == 1,
                _ => {
                    state = written;
                    true
                }
            },
        )
    }

    #[test]
    fn an_operation_without_a_response_may_be_left_out() {
        assert_eq!(certified(&[0, 1]), Ok(()));
        assert_eq!(certified(&[0, 1, 2]), Ok(()));
    }

    #[test]
    fn what_is_wrong_with_an_order_is_named() {
        for (order, problem) in [
            (&[0, 0, 1][..], "operation 0 appears twice"),
            (&[0], "operation 1 is missing"),
            (&[0, 2, 1], "operation 1 would return a different result"),
            (&[2, 0, 1], "operation 0 follows one that was invoked after it completed"),
        ] {
            assert_eq!(certified(order), Err(problem.to_owned()), "{order:?}");
        }
    }
}
