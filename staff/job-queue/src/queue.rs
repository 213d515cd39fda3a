//! The state machine: a queue of jobs. To replicate something else, rewrite this file.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// What a client can ask for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Operation {
    Push(String),
    Pop,
}

/// The job that a `Pop` has taken, if any.
pub(crate) type Output = Option<String>;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Machine {
    jobs: VecDeque<String>,
}

impl Machine {
    /// Every server must get the same result, so this reads no clock, no random number and no `HashMap`'s order.
    pub(crate) fn apply(&mut self, operation: Operation) -> Output {
        match operation {
            Operation::Push(job) => {
                self.jobs.push_back(job);
                None
            }
            Operation::Pop => self.jobs.pop_front(),
        }
    }
}
