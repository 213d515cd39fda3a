//! A simulated register and its clients. Its histories are linearizable unless wrong reads are injected.

use labcheck::{Operation, RegisterInput};

use super::{RegisterOperation, Rng};

/// The parameters of a run.
#[derive(Clone, Copy)]
pub(crate) struct RegisterPlan {
    pub(crate) clients: usize,
    pub(crate) operations: usize,
    /// On each turn, an idle client invokes an operation with probability 1/n. Higher values mean less concurrency.
    pub(crate) rests: usize,
    /// Each operation has an unknown outcome with probability 1/n; 0 disables this.
    pub(crate) unknown: usize,
    /// The length of the window of consecutive operations during which every read returns an incorrect value.
    pub(crate) wrong_reads: usize,
}

impl RegisterPlan {
    /// A correct register with many clients.
    pub(crate) const LONG: RegisterPlan =
        RegisterPlan { clients: 50, operations: 1_700, rests: 6, unknown: 0, wrong_reads: 0 };
}

/// A client of a register: either idle or executing the operation with the given index.
#[derive(Clone, Copy)]
enum Client {
    Idle,
    Invoked(usize),
    Executed(usize, Option<i64>),
}

/// Simulates a register whose clients issue reads, writes and compare-and-sets with equal probability.
pub(crate) fn run(rng: &mut Rng, plan: RegisterPlan) -> Vec<RegisterOperation> {
    let RegisterPlan { operations, rests, unknown, .. } = plan;
    let mut value: Option<i64> = None;
    let mut history: Vec<RegisterOperation> = Vec::new();
    let mut failed = Vec::new();
    let mut clients = vec![Client::Idle; plan.clients];
    let first_wrong = operations * 13 / 17 + rng.below(operations * 3 / 17 + 1);
    let mut time = 0;
    while history.len() < operations || clients.iter().any(|client| !matches!(client, Client::Idle)) {
        time += 1;
        let client = rng.below(clients.len());
        clients[client] = match clients[client] {
            Client::Idle if history.len() < operations && rng.one_in(rests) => {
                let input = match rng.below(3) {
                    0 => RegisterInput::Read,
                    1 => RegisterInput::Write(rng.below(5) as i64),
                    _ => RegisterInput::Cas(rng.below(5) as i64, rng.below(5) as i64),
                };
                history.push(Operation { input, invocation: time, response: None });
                Client::Invoked(history.len() - 1)
            }
            Client::Idle => Client::Idle,
            Client::Invoked(index) => {
                let is_unknown = unknown > 0 && rng.one_in(unknown);
                let is_wrong = (first_wrong..first_wrong + plan.wrong_reads).contains(&index);
                let (written, output) = match history[index].input {
                    RegisterInput::Read if is_wrong => {
                        (value, Some(value.map_or(0, |value| (value + 1) % 5)))
                    }
                    RegisterInput::Read => (value, value),
                    RegisterInput::Write(_) if is_unknown && rng.one_in(2) => (value, None),
                    RegisterInput::Write(new) => (Some(new), None),
                    RegisterInput::Cas(old, new) if value == Some(old) => (Some(new), None),
                    RegisterInput::Cas(..) => {
                        failed.push(index);
                        clients[client] = Client::Idle;
                        continue;
                    }
                };
                value = written;
                if is_unknown { Client::Idle } else { Client::Executed(index, output) }
            }
            Client::Executed(index, output) => {
                history[index].response = Some((time, output));
                Client::Idle
            }
        };
    }
    let mut indices = 0..;
    history.retain(|_| indices.next().is_some_and(|index| !failed.contains(&index)));
    history
}
