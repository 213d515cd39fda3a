//! Engine A: a search-free checker for keys whose written values are unique.
//!
//! Read this file, then the others in the order listed below.
//!
//! If every written value can be recognized inside a longer one, each get reveals everything that happened since the
//! last put: which writes made up its value, and in which order. All that remains is to check that the gets agree
//! with one another and with real time.
//!
//! 1. `tokenize.rs` splits values into their constituent writes. If the split could be ambiguous, the engine returns
//!    no verdict.
//! 2. `epochs.rs` analyses all gets. Gets whose values start with the same put belong to one *epoch*. The longest
//!    value of an epoch lists its writes in order, and every other value must be a prefix of it.
//! 3. `order.rs` compares that order with real time, first inside each epoch and then between epochs. If they
//!    agree, it returns a linearization.
//! 4. `../certify.rs` replays the linearization.
//!
//! If only some values are unique, `partial.rs` checks whether those contradict each other. If they do not, there is
//! no verdict.
//!
//! The proof that a history is illegal consists of the operations that contradict each other. A check takes O(n log
//! n) steps for `n` operations and reads each byte only a few times, regardless of concurrency.
//!
//! Clusters, and the comparison of their first response with their last invocation, come from P. Gibbons and E. Korach,
//! *Testing Shared Memories*, SIAM Journal on Computing 26(4), 1997, which covers registers with unique writes. The
//! idea of using appends so that every read reveals the write order comes from K. Kingsbury and P. Alvaro, *Elle*,
//! VLDB 2020.

mod epochs;
mod order;
mod partial;
mod tokenize;

use crate::certify::certify;
use crate::history::KvInput;
use crate::key_history::{KeyHistory, Op};
use crate::proof::Proof;
use crate::verdict::{Undecided, Verdict};

/// Checks the history of a key. Returns `None` if some written values are not unique and the unique ones do not
/// contradict each other.
pub(crate) fn decide(key: &KeyHistory<'_>) -> Option<Verdict<Proof>> {
    if key.has_swaps() {
        return None;
    }
    let Some(code) = tokenize::Tokenizer::new(&key.ops) else {
        return partial::refute(key).map(illegal);
    };
    let order = epochs::read(&key.ops, code).and_then(|mut reading| order::find(key, &mut reading));
    Some(match order {
        Err(proof) => illegal(proof),
        Ok(order) => {
            let mut value = String::new();
            match certify(&key.ops, &order, Op::interval, |op| execute(op, &mut value)) {
                Ok(()) => Verdict::Linearizable,
                Err(reason) => Verdict::Undecided(Undecided::NotCertified { reason }),
            }
        }
    })
}

/// Executes an operation on a key that holds `value`. Returns false if the result differs from the recorded one.
fn execute(op: &Op<'_>, value: &mut String) -> bool {
    match op.input {
        KvInput::Get => return op.value == value,
        KvInput::Put(()) => {
            value.clear();
            value.push_str(op.value);
        }
        KvInput::Append(()) => value.push_str(op.value),
    }
    true
}

fn illegal(proof: Proof) -> Verdict<Proof> {
    Verdict::Illegal(Box::new(proof))
}
