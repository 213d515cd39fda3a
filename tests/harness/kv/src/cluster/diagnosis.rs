//! What the harness observed about the operations that make a history non-linearizable.
//!
//! The checker sees only what the client functions returned. The harness also sees requests, replies, logs and
//! snapshots. A client's mistakes are visible in its messages, so they are reported as the cause. A server's state is
//! hidden, and many different bugs look alike from the outside, so for servers the report only lists facts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use harness_core::node_of;
use labcheck::{Anomaly, Background, KvInput, KvOperation, KvOutcome, KvWitness, OpId};
use labkv::SwapArgs;
use labraft::ServerId;
use labrpc::Request;
use labtrace::{Bytes, Event, EventKind, Index, Trace};

use super::request_log::{Outcome, RequestLog, SentRequest, tally};
use crate::history::History;
use crate::service::{ServiceChecks, SnapshotHistory};
use crate::values::shows_values;

/// The maximum number of operations to describe, and of duplicates to describe per operation.
const SHOWN: usize = 4;

/// An operation, and the requests that its client sent for it.
pub(crate) struct Requested<'a> {
    pub(crate) id: OpId,
    pub(crate) operation: &'a KvOperation,
    /// The expected value, if it is a swap.
    pub(crate) expected: Option<&'a str>,
    pub(crate) asked: Vec<SentRequest>,
    /// The log commands that are known to contain it.
    pub(crate) commands: BTreeSet<Bytes>,
    /// The server that sent the last `Ok` reply to reach the client, and when it sent that reply.
    pub(crate) replied: Option<(ServerId, Duration)>,
}

/// The data recorded during a run.
pub(super) struct Evidence<'a> {
    history: &'a History,
    calls: &'a RequestLog,
    checks: &'a ServiceChecks,
    trace: &'a Trace,
    /// See [`Trace::operations_by_command`].
    operations: BTreeMap<&'a Bytes, usize>,
}

impl<'a> Evidence<'a> {
    pub(super) fn new(
        history: &'a History,
        calls: &'a RequestLog,
        checks: &'a ServiceChecks,
        trace: &'a Trace,
    ) -> Evidence<'a> {
        Evidence { history, calls, checks, trace, operations: trace.operations_by_command() }
    }

    /// Returns these operations, each with its requests.
    pub(super) fn requested(&self, ids: &[OpId]) -> Vec<Requested<'_>> {
        let Evidence { history, calls, trace, .. } = *self;
        let one = |&id: &OpId| {
            let (operation, expected) = (history.operations().get(id)?, history.operations().expected_by(id));
            let asked = calls.of_operation(history, id);
            let replied =
                last_ok(&asked).and_then(|asked| Some((asked.server, reply_sent_at(trace, asked)?)));
            let commands = self.operations.iter().filter(|(_, number)| **number == id.number());
            let commands = commands.map(|(&command, _)| command.clone()).collect();
            Some(Requested { id, operation, expected, asked, commands, replied })
        };
        ids.iter().filter_map(one).collect()
    }

    /// A put whose value one of the `requested` operations returned, and that was committed both before and after one
    /// of their writes. The checker cannot see the second copy, so to it that write appears to be lost.
    pub(super) fn repeated_put(&self, requested: &[Requested<'_>], end: Duration) -> Option<Requested<'_>> {
        let (history, log) = (self.history, committed(self.trace, end));
        let is_read = |&id: &OpId| {
            history.operations().get(id).is_some_and(|put| requested.iter().any(|one| one.has_read(put)))
        };
        let writes = Vec::from_iter(requested.iter().filter_map(|one| one.indexes_in(&log).first().copied()));
        self.requested(&Vec::from_iter(history.ids().filter(is_read))).into_iter().find(|put| {
            let copies = put.indexes_in(&log);
            copies.windows(2).any(|pair| writes.iter().any(|&write| pair[0] < write && write < pair[1]))
        })
    }

    /// Describes the witness operations in `requested`, and their [`Evidence::repeated_put`]. `end` is when the last of
    /// them returned.
    pub(super) fn diagnose(
        &self,
        witness: &KvWitness,
        requested: &[Requested<'_>],
        repeated: Option<&Requested<'_>>,
        end: Duration,
    ) -> Background {
        let cause = requested.iter().find_map(|one| one.client_mistake(witness.anomaly)).unwrap_or_default();
        let (snapshots, log) = (SnapshotHistory::of(self.trace), committed(self.trace, end));
        let lacking = requested.iter().find_map(|one| {
            let ((value, until), (server, at)) = (self.history.lasting_value(one.id)?, one.replied?);
            // A scenario's own value could occur in a command by accident.
            let value = Some(value).filter(|value| shows_values(value.as_bytes()))?;
            snapshots.lacking(self.checks, value, node_of(server), at..until.min(end))
        });
        let mut facts = Vec::from_iter(lacking.iter().flat_map(|text| text.lines()).map(str::to_owned));
        facts.extend(requested.iter().find_map(|one| self.emptied_key(one, requested)));
        let shown = &requested[requested.len().saturating_sub(SHOWN)..];
        facts.extend(repeated.and_then(|put| self.describe_repeated(put, requested, &log)));
        let others = shown.iter().filter(|one| repeated.is_none_or(|put| put.id != one.id));
        facts.extend(others.map(|one| self.summary(one, requested, &log)));
        let begun = requested.iter().map(|one| self.history.invoked_at(one.id)).min().unwrap_or_default();
        for (server, at) in shown.iter().filter_map(|one| one.replied) {
            let restored =
                snapshots.restored(node_of(server), begun..at).filter(|fact| !facts.contains(fact));
            facts.extend(restored);
        }
        Background { seen: facts.join("\n"), cause }
    }

    /// Describes an operation's sequence number and position in the committed `log`, and the responder's state.
    fn summary(&self, one: &Requested<'_>, all: &[Requested<'_>], log: &[(Index, &Bytes)]) -> String {
        let label = self.history.label(one.id, one.asked.iter().map(|asked| asked.number));
        let indexes = one.indexes_in(log);
        let place = commits(&indexes).map(|text| text + "; ").unwrap_or_default();
        let Some((server, at)) = one.replied else {
            return format!("{label}: {place}{}.", tally("the client", &one.asked));
        };
        let mut text = format!("{label}: {place}S{server} replied");
        if indexes.is_empty()
            && let Some(index) = applied_by(self.trace, server, at)
        {
            text += &format!(" after applying the log up to index {index}");
            // A server that reads too early misses a write that it applies while it handles the request.
            let before = last_ok(&one.asked).and_then(|asked| applied_by(self.trace, server, asked.at));
            let mut writes =
                all.iter().filter(|write| write.precedes(one)).flat_map(|write| write.indexes_in(log));
            if let Some(before) =
                before.filter(|&before| writes.any(|write| before < write && write <= index))
            {
                text += &format!(" (it had applied only up to {before} when the request was sent)");
            }
        }
        if let Some(leader) = self.calls.leader_at(at).filter(|leader| leader.server != server) {
            text += &format!(", when S{} had already become leader of term {}", leader.server, leader.term);
        }
        let is_alone =
            last_ok(&one.asked).is_some_and(|asked| asked.is_answered_alone && asked.arrivals == 1);
        if is_alone && self.trace.servers > 1 {
            text +=
                &format!(". S{server} received no message from another server while handling the request");
        }
        if one.asked.iter().any(|asked| asked.end == Outcome::Unanswered && asked.arrivals > 0) {
            text += ". Another attempt was delivered, but the client got no reply";
        }
        text + "."
    }

    /// Names a [repeated put](Evidence::repeated_put), and the last operation that returned its value.
    fn describe_repeated(
        &self,
        put: &Requested<'_>,
        all: &[Requested<'_>],
        log: &[(Index, &Bytes)],
    ) -> Option<String> {
        let reader = all.iter().rfind(|one| one.has_read(put.operation))?.id;
        let label = self.history.label(put.id, put.asked.iter().map(|asked| asked.number));
        let (client, value) = (put.operation.client, self.history.written(put.id)?);
        let kind = if put.expected.is_some() { "swap to" } else { "put of" };
        let commits = commits(&put.indexes_in(log))?;
        Some(format!("{label}, C{client}'s {kind} {value:?}, was {commits}; {reader} saw its value."))
    }

    /// Describes a swap that claimed to fill an emptied key, if a later operation found the key still empty.
    fn emptied_key(&self, swap: &Requested<'_>, all: &[Requested<'_>]) -> Option<String> {
        let (history, operations) = (self.history, self.history.operations());
        let found_empty = |one: &Requested<'_>| one.operation.outcome == KvOutcome::Ok(Some(String::new()));
        if swap.expected != Some("") || !found_empty(swap) || history.written(swap.id)?.is_empty() {
            return None;
        }
        let later = all.iter().find(|later| swap.precedes(later) && found_empty(later))?.id;
        let has_emptied = |&id: &OpId| {
            // A put returns nothing, and a swap that succeeds returns the value that it expected.
            let success = KvOutcome::Ok(operations.expected_by(id).map(str::to_owned));
            operations.get(id).is_some_and(|write| {
                write.key == swap.operation.key
                    && write.input == KvInput::Put(String::new())
                    && write.outcome == success
                    && write.response.is_some_and(|response| response < swap.operation.invocation)
            })
        };
        let emptier = history.ids().filter(has_emptied).last()?;
        Some(format!(
            "The key was not new: {emptier} had emptied it. Then {} expected \"\" and reported success, but {later} \
             still found \"\".",
            swap.id
        ))
    }
}

impl Requested<'_> {
    fn precedes(&self, other: &Requested<'_>) -> bool {
        self.operation.response.is_some_and(|response| response < other.operation.invocation)
    }

    /// True if the operation returned the value of `put`, possibly followed by appends.
    fn has_read(&self, put: &KvOperation) -> bool {
        let (KvInput::Put(value), KvOutcome::Ok(Some(read))) = (&put.input, &self.operation.outcome) else {
            return false;
        };
        put.key == self.operation.key && !value.is_empty() && read.starts_with(value.as_str())
    }

    fn indexes_in(&self, log: &[(Index, &Bytes)]) -> Vec<Index> {
        log.iter().filter(|(_, command)| self.commands.contains(*command)).map(|(index, _)| *index).collect()
    }

    /// Returns a client mistake that is evident from the client's messages and explains the anomaly.
    fn client_mistake(&self, anomaly: Anomaly) -> Option<String> {
        let Requested { id, operation, asked, .. } = self;
        let KvOutcome::Ok(returned) = &operation.outcome else { return None };
        let client = operation.client;
        let has_returned_value =
            |asked: &SentRequest| matches!(&asked.end, Outcome::Ok { value, .. } if value == returned);
        let delivered = asked.iter().filter(|asked| asked.arrivals > 0);
        let names = BTreeSet::from_iter(delivered.map(|asked| (asked.by, asked.number)));
        if last_ok(asked).is_none() {
            Some(format!(
                "the client gave up. C{client} returned from {id} although no server had replied Ok. Until \
                 then the outcome is unknown, so the client must keep retrying."
            ))
        } else if self.expected.is_some() && asked.iter().all(|asked| asked.kind != SwapArgs::KIND) {
            Some(format!(
                "C{client} sent no Swap request for {id}. The server must compare and swap atomically."
            ))
        } else if returned.is_some() && !asked.iter().any(has_returned_value) {
            Some(format!("no server replied to {id} with the value that C{client} returned."))
        } else if is_repetition(anomaly) && names.len() > 1 && operation.input != KvInput::Get {
            Some(format!(
                "C{client} retried {id} with a different sequence number or client ID, so the servers cannot \
                 detect the duplicate. Keep both until the operation completes."
            ))
        } else {
            None
        }
    }
}

/// True if the anomaly shows that an operation took effect twice.
fn is_repetition(anomaly: Anomaly) -> bool {
    matches!(anomaly, Anomaly::DuplicateAppend | Anomaly::ExecutedAgain | Anomaly::DeniedSwap)
}

/// Says that an operation was committed at these indexes.
fn commits(indexes: &[Index]) -> Option<String> {
    let indexes = Vec::from_iter(indexes.iter().map(Index::to_string));
    Some(match &indexes[..] {
        [] => return None,
        [index] => format!("committed at index {index}"),
        _ if indexes.len() <= SHOWN => format!("committed at indexes {}", indexes.join(", ")),
        [first, .., last] => format!("committed {} times, from index {first} to {last}", indexes.len()),
    })
}

/// The commands that any server had applied by `end`, in log order.
fn committed(trace: &Trace, end: Duration) -> Vec<(Index, &Bytes)> {
    let events = trace.events.iter().take_while(|event| event.at <= end);
    let applied = events.filter_map(|event| match &event.deed {
        EventKind::Applied { index, command } => Some((*index, command)),
        _ => None,
    });
    BTreeSet::from_iter(applied).into_iter().collect()
}

/// The last request that got an `Ok` reply.
fn last_ok(asked: &[SentRequest]) -> Option<&SentRequest> {
    asked.iter().rfind(|asked| matches!(asked.end, Outcome::Ok { .. }))
}

/// The send time of the reply that the client received for a request.
fn reply_sent_at(trace: &Trace, asked: &SentRequest) -> Option<Duration> {
    let at_client = trace.events.iter().filter(|event| event.node == asked.client.0 as usize);
    let mut received = at_client.filter_map(|event| match event.deed {
        EventKind::Received { sent } => Some(&trace.events[sent]),
        _ => None,
    });
    let is_reply = |sent: &Event| sent.message().is_some_and(|message| message.call == asked.call);
    received.rfind(|sent| is_reply(sent) && asked.ok_sent_at.contains(&sent.at)).map(|sent| sent.at)
}

/// The last index that a server's service had received by `at`, on the apply channel or in its initial snapshot.
fn applied_by(trace: &Trace, server: ServerId, at: Duration) -> Option<Index> {
    let (mut on_disk, mut applied) = (0, None);
    let events = trace.events.iter().take_while(|event| event.at <= at);
    for event in events.filter(|event| event.node == node_of(server).0 as usize) {
        match &event.deed {
            EventKind::Saved(saved) => on_disk = saved.covered.index,
            EventKind::Started(_) => applied = Some(on_disk),
            EventKind::Applied { index, .. } => applied = Some(*index),
            EventKind::AppliedSnapshot(covered) => applied = Some(covered.index),
            _ => {}
        }
    }
    applied
}
