//! Checks the registers in a history file, and reports on them.
//!
//! Read `events.rs` first.

use super::events::FileHistory;
use crate::dispatch::{Objects, judge};
use crate::history::{KvHistory, KvInput, KvOperation, OpId};
use crate::key_history::{KeyHistory, Op};
use crate::kv::split;
use crate::picture::{Explained, explain};
use crate::report::{self, Page, Piece, Source};
use crate::search::{Operation, RegisterInput, RegisterModel};
use crate::verdict::{Limits, Verdict};

/// The registers of a file.
pub(super) struct Registers<'a>(pub(super) &'a FileHistory);

/// Checks all registers. Returns the verdict and the report.
pub(super) fn check(file: &FileHistory, limits: Limits) -> (Verdict<Vec<OpId>>, String) {
    let registers = Registers(file);
    let keys = registers.split();
    let histories: Vec<_> = keys.iter().map(|(_, history)| history).collect();
    let verdict = judge(&histories, &registers, limits);
    let report = match &verdict {
        Verdict::Linearizable => report::linearizable("Register history", file.history.len(), keys.len()),
        Verdict::Undecided(reason) => report::undecided("Register history", reason),
        Verdict::Illegal(witness) => {
            let (index, proof) = &**witness;
            let key = keys[*index].0;
            let page = Page {
                subject: match key {
                    "" => "Register history".to_owned(),
                    _ => format!("Register history of key {key:?}"),
                },
                operations: file.history.operations().filter(|operation| operation.key == key).count(),
                proof,
                prefix: report::longest_prefix(&file.history, histories[*index], &registers),
                background: None,
                width: super::WIDTH,
            };
            page.text(&registers)
        }
    };
    (verdict.map(|(_, proof)| proof.operations()), report)
}

impl<'a> Registers<'a> {
    /// Returns partial linearizations of the registers' operations, for a diagram.
    pub(super) fn explain(&self) -> Vec<Explained> {
        let value =
            |value: &Option<i64>| value.map_or_else(|| "nil".to_owned(), |value| self.0.value_of(value));
        self.split().iter().flat_map(|(_, key)| explain(key, self, value)).collect()
    }

    /// Returns the history of each register.
    fn split(&self) -> Vec<(&'a str, KeyHistory<'a>)> {
        let mut keys = split(&self.0.history);
        for op in keys.iter_mut().flat_map(|(_, key)| &mut key.ops) {
            op.is_cas = self.0.expected.contains_key(&op.id);
        }
        keys
    }
}

impl Objects<'_> for Registers<'_> {
    type Model = RegisterModel;

    fn model(&self) -> RegisterModel {
        RegisterModel
    }

    fn operation(&self, op: &Op<'_>) -> Operation<RegisterInput, Option<i64>> {
        let value = self.0.number_of(op.value);
        let old = self.0.expected.get(&op.id).and_then(|old| self.0.number_of(old));
        let (input, output) = match (value, old) {
            (Some(new), Some(old)) => (RegisterInput::Cas(old, new), None),
            (Some(new), None) if op.is_write() => (RegisterInput::Write(new), None),
            _ => (RegisterInput::Read, value),
        };
        let (invocation, response) = op.interval();
        Operation { input, invocation, response: response.map(|event| (event, output)) }
    }

    fn makes(&self, read: &str, written: &str) -> bool {
        read == written
    }
}

impl Source for Registers<'_> {
    fn history(&self) -> &KvHistory {
        &self.0.history
    }

    fn call(&self, id: OpId, operation: &KvOperation) -> Vec<Piece> {
        let call = match (&operation.input, self.0.expected.get(&id)) {
            (KvInput::Get, _) => "read".to_owned(),
            (KvInput::Put(new) | KvInput::Append(new), Some(old)) => format!("cas({old}, {new})"),
            (KvInput::Put(new) | KvInput::Append(new), None) => format!("write({new})"),
        };
        vec![Piece::Plain(call)]
    }

    fn result(&self, value: &str) -> Piece {
        Piece::Plain(self.quoted(value, usize::MAX))
    }

    /// Register values are never shortened.
    fn quoted(&self, value: &str, _: usize) -> String {
        if value.is_empty() { "nil" } else { value }.to_owned()
    }

    fn last_writes(&self) -> &'static str {
        if self.0.expected.is_empty() {
            "write of that value"
        } else {
            "write or successful cas of that value"
        }
    }

    fn writes_in(&self, _: OpId) -> Option<Vec<OpId>> {
        None
    }

    fn remark_on(&self, _: OpId) -> Option<String> {
        None
    }
}
