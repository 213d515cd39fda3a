//! Records the calls of clients, and checks each result and the whole history.

use harness_core::{Fact, Violation, rule};
use harness_kv::Invocation;
use labcheck::KvInput;
use labgrading::Class;
use labrpc::NodeId;
use labtxn::{Transaction, Verdict};
use shard_types::Write;
use shard_types::transactions::Operation;

use super::history::{Record, Returned};
use crate::call_log::CallLog;

impl CallLog {
    /// Records the start of a call, and returns its index.
    pub(super) fn invoked(&self, node: NodeId, operations: &[Operation], plain: Option<String>) -> usize {
        let mut history = self.observed().history.borrow_mut();
        let (call, invoked) = (history.records.len(), history.tick(self.context.world().now()));
        let record = Record { node, operations: operations.to_vec(), plain, invoked, returned: None };
        self.context.world().note_fact(node, || {
            let key = operations.first().map_or("", Operation::key).into();
            Fact::Called { operation: call + 1, key, value: None, text: record.text() }
        });
        history.records.push(record);
        history.last.insert(node, call);
        call
    }

    /// Runs and records a call.
    pub(super) fn record(
        &self,
        node: NodeId,
        operations: &[Operation],
        plain: Option<String>,
        run: impl FnOnce() -> Returned,
    ) -> Returned {
        if plain.is_none() {
            self.context.world().note_operation(labrpc::codec::encode(operations).len());
        }
        let (is_plain, call) = (plain.is_some(), self.invoked(node, operations, plain));
        let result = run();
        let mut history = self.observed().history.borrow_mut();
        history.records[call].returned = Some((history.tick(self.context.world().now()), result.clone()));
        let text = || Fact::Returned { operation: call + 1, text: history.records[call].text() };
        self.context.world().note_fact(node, text);
        drop(history);
        if !is_plain {
            self.check_result(call, &result);
        }
        result
    }

    /// Like [`CallLog::record`], for a get or an append outside a transaction.
    pub(crate) fn record_plain(
        &self,
        node: NodeId,
        invocation: &Invocation,
        run: impl FnOnce() -> Option<String>,
    ) -> Option<String> {
        let key = invocation.key.clone();
        let operation = match &invocation.input {
            KvInput::Get => Operation::Get(key),
            KvInput::Append(element) => Operation::Write(key, Write::Append(element.clone())),
            KvInput::Put(_) => {
                unreachable!("a put without an `Expect` would erase the order of earlier writes")
            }
        };
        self.record(node, &[operation], Some(invocation.call()), || Ok(Vec::from_iter(run()))).ok()?.pop()
    }

    /// Checks what can be said of a transaction's result without the rest of the history.
    fn check_result(&self, call: usize, result: &Returned) {
        let (history, attempts) = (self.observed().history.borrow(), self.observed().attempts.borrow());
        let Record { node, operations, .. } = &history.records[call];
        let own = Vec::from_iter(attempts.of(*node).take_while(|attempt| attempt.call == call));
        let gets = operations.iter().filter(|operation| matches!(operation, Operation::Get(_))).count();
        self.context.probe(if result.is_ok() { "committed transaction" } else { "mismatch" });
        // A single get is atomic by itself, so it may run as a plain get.
        let needs_commit = !matches!(operations[..], [] | [Operation::Get(_)]);
        let why = match result {
            Ok(_) if needs_commit && !own.iter().any(|attempt| attempts.may_have_committed(attempt)) => {
                "None of its attempts has committed.".into()
            }
            Ok(values) if values.len() != gets => {
                format!("It returned {} values for {gets} gets.", values.len())
            }
            Err(mismatch) if history.records[call].value_before(mismatch).is_none() => {
                "None of its `Expect` operations fails on that value, after the writes before it.".into()
            }
            _ => return,
        };
        let seen = format!("{}'s {}\n{why}", self.name(*node), history.records[call].text());
        let last = Vec::from_iter(own.first().map(|attempt| attempt.id));
        drop((history, attempts));
        let expected = "Ok with one value per get after a commit, or the mismatch from a No vote";
        self.fail_transaction(Violation::new(rule::TRANSACTION_RESULT, expected, seen), &last)
    }

    /// True if no order explains the results so far. Until every key has been read, that may be undecided.
    pub(crate) fn is_refuted(&self) -> bool {
        let history = self.observed().history.borrow();
        let transactions: Vec<Transaction> = history.records.iter().flat_map(Record::transactions).collect();
        matches!(labtxn::check(&transactions), Verdict::Invalid(_))
    }

    /// Checks the history at the end of the run.
    pub(crate) fn check_transactions(&self) {
        let history = self.observed().history.borrow();
        let with_call =
            |(call, record): (usize, &Record)| record.transactions().into_iter().map(move |one| (call, one));
        let (calls, transactions): (Vec<usize>, Vec<Transaction>) =
            history.records.iter().enumerate().flat_map(with_call).unzip();
        match labtxn::check(&transactions) {
            Verdict::Valid(_) => {}
            Verdict::Invalid(witness) => {
                let sentences = witness.sentences(&transactions, &|index| format!("#{}", calls[index] + 1));
                let involved = Vec::from_iter(witness.transactions.iter().map(|&index| calls[index]));
                drop(history);
                self.fail_history(&witness, &involved, &sentences)
            }
            // The order of unique elements is always known.
            Verdict::Undecided(why) => {
                let seen = format!("the checker reached no verdict: {why}");
                self.context.fail(rule::STRICTLY_SERIALIZABLE.with_class(Class::KitFault), "a verdict", seen)
            }
        }
    }
}
