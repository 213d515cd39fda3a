//! Finds the attempts behind a violation of two-phase commit, and ends the run with them as its witness.

use std::collections::BTreeSet;
use std::time::Duration;

use harness_core::{Violation, rule};
use labrpc::NodeId;
use labtrace::analysis::Witness;
use labtrace::variables::abridged;
use shard_types::transactions::{TransactionId, Vote};
use shard_types::{SHARDS, ShardId, shard_of};

use super::attempts::{Attempt, TransactionRequest};
use crate::call_log::CallLog;
use crate::decoder::to_attempt;

/// The width to which a call and its result are abridged.
const CALL_WIDTH: usize = 200;

impl CallLog {
    /// Ends the run because of a request. The violation's `seen` is the reason.
    pub(super) fn fail_request(
        &self,
        request: TransactionRequest,
        violation: Violation,
        attempts: &[TransactionId],
    ) -> ! {
        let TransactionRequest { id, phase, shard, by } = request;
        let sender = self.actor(by.node);
        let seen = format!("{sender} sent {phase:?} for {id:?} to shard {shard}, but {}", violation.seen);
        self.fail_transaction(Violation { seen, ..violation }, attempts)
    }

    /// Ends the run with a violation that concerns these attempts. Its shard is the first that they lock, if any.
    pub(crate) fn fail_transaction(&self, violation: Violation, ids: &[TransactionId]) -> ! {
        let primary = ids.first().map(|id| id.primary % SHARDS);
        self.fail_with(violation, witness_of(ids), self.first_lock(ids).map(|(_, shard)| shard).or(primary))
    }

    /// The first of these attempts that a shard has voted Yes on and has not resolved, with that shard.
    pub(crate) fn first_lock(&self, ids: &[TransactionId]) -> Option<(TransactionId, ShardId)> {
        let attempts = self.transactions.as_ref()?.attempts.borrow();
        ids.iter()
            .find_map(|id| Some((*id, (0..SHARDS).find(|&shard| attempts.all[id].has_locks_on(shard))?)))
    }

    /// A node's pending call, and the attempts that explain why it has not returned: those that hold locks on its
    /// keys, and its own latest one.
    pub(crate) fn blocked_call(&self, node: NodeId) -> Option<(String, Vec<TransactionId>)> {
        let observed = self.transactions.as_ref()?;
        let (history, attempts) = (observed.history.borrow(), observed.attempts.borrow());
        let (call, record) = history.last_of(node).filter(|(_, record)| record.returned.is_none())?;
        let is_blocking = |attempt: &&Attempt| {
            let mut keys = history.records[attempt.call].operations.iter().map(|operation| operation.key());
            keys.any(|key| {
                attempt.has_locks_on(shard_of(key))
                    && record.operations.iter().any(|wanted| wanted.key() == key)
            })
        };
        let own = attempts.last_of(node).filter(|attempt| attempt.call == call);
        // A shard may also report a lock that it should have released.
        let named = own.into_iter().flat_map(|own| own.votes.values().filter_map(|votes| votes.last()));
        let named = named
            .filter_map(|vote| if let Vote::Locked(holder) = vote { attempts.all.get(holder) } else { None });
        let mut involved =
            Vec::from_iter(attempts.all.values().filter(is_blocking).take(3).chain(named).chain(own));
        involved.sort_by_key(|attempt| (attempt.call, attempt.id));
        involved.dedup_by_key(|attempt| attempt.id);
        let what = format!("{} {}", self.actor(node), record.text());
        Some((what, involved.iter().map(|attempt| attempt.id).collect()))
    }

    /// Ends the run with a history that is not strictly serializable. `calls` are those of the witness.
    pub(super) fn fail_history(&self, witness: &labtxn::Witness, calls: &[usize], sentences: &[String]) -> ! {
        let (history, attempts) = (self.observed().history.borrow(), self.observed().attempts.borrow());
        let calls = BTreeSet::from_iter(calls.iter().copied());
        let anomaly = format!("{} ({})", witness.anomaly.description(), witness.anomaly.name());
        let mut lines = vec![format!("the history is not strictly serializable: {anomaly}")];
        lines.extend_from_slice(sentences);
        let mut end = Duration::ZERO;
        for &call in &calls {
            let record = &history.records[call];
            let returned = record.returned.as_ref().map(|(returned, _)| returned.at);
            let until =
                returned.map_or("with no result".into(), |at| format!("to {:.3} s", at.as_secs_f64()));
            let (name, from) = (self.actor(record.node), record.invoked.at.as_secs_f64());
            lines.push(format!(
                "#{} from {from:.3} s {until}: {name} {}",
                call + 1,
                abridged(&record.text(), CALL_WIDTH)
            ));
            end = end.max(returned.unwrap_or(record.invoked.at));
        }
        // Attempts that no shard has voted Yes on cannot have had any effect.
        let is_involved = |attempt: &&Attempt| {
            calls.contains(&attempt.call)
                && attempt.votes.values().flatten().any(|vote| matches!(vote, Vote::Yes(_)))
        };
        let involved: Vec<&Attempt> = attempts.all.values().filter(is_involved).collect();
        let is_telling = |attempt: &&&Attempt| {
            attempt.is_prepared()
                || !involved.iter().any(|other| other.call == attempt.call && other.id > attempt.id)
        };
        let ids: Vec<TransactionId> = involved.iter().filter(is_telling).map(|attempt| attempt.id).collect();
        drop((history, attempts));
        if self.context.world().is_recording() {
            self.context.trace().lock().judged(Vec::new(), calls.iter().map(|call| call + 1).collect());
        }
        let expected = "results that a single store, running one transaction at a time, could have returned";
        let violation = Violation::new(rule::STRICTLY_SERIALIZABLE, expected, lines.join("\n"));
        self.fail_transaction(Violation { at: end, ..violation }, &ids)
    }
}

pub(super) fn witness_of(ids: &[TransactionId]) -> Witness {
    Witness::Attempts(ids.iter().copied().map(to_attempt).collect())
}
