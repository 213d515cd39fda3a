//! Checks a custom model: a FIFO queue.
//!
//! `cargo run -p labcheck --example queue`

use std::collections::VecDeque;

use labcheck::{Limits, Model, Operation, Verdict, check_model};

struct Queue;

#[derive(Debug, PartialEq, Eq, Hash)]
enum Request {
    Push(u32),
    Pop,
}

impl Model for Queue {
    type State = VecDeque<u32>;
    type Input = Request;
    /// The popped item; `None` for a push or an empty queue.
    type Output = Option<u32>;

    fn initial(&self) -> VecDeque<u32> {
        VecDeque::new()
    }

    fn step(
        &self,
        state: &VecDeque<u32>,
        input: &Request,
        output: Option<&Option<u32>>,
    ) -> Option<VecDeque<u32>> {
        let mut next = state.clone();
        match input {
            Request::Push(item) => next.push_back(*item),
            Request::Pop => {
                let item = next.pop_front();
                if output.is_some_and(|output| *output != item) {
                    return None;
                }
            }
        }
        Some(next)
    }
}

fn main() {
    let operation = |input, invocation, response, output| Operation {
        input,
        invocation,
        response: Some((response, output)),
    };
    let history = [
        operation(Request::Push(1), 0, 1, None),
        operation(Request::Push(2), 2, 3, None),
        operation(Request::Pop, 4, 5, Some(2)),
    ];
    match check_model(&history, &Queue, Limits::default()) {
        Verdict::Linearizable => println!("linearizable"),
        Verdict::Illegal(witness) => {
            println!("not linearizable: {:?} contradict each other", witness.operations)
        }
        Verdict::Undecided(reason) => println!("undecided: {reason}"),
    }
}
