//! The probable cause of a history that is not linearizable.
//!
//! The checker sees only what the client functions returned. The harness also observes which server was leader, how
//! often a client retried, and what each server replied. That is enough to distinguish a client that gave up from a
//! write that was lost in a leader change, and a stale leader from one that mishandles a duplicate request. A
//! diagnosis claims only what was observed.

use std::time::Duration;

use labcheck::{Anomaly, Background, KvOperation, KvOutcome, KvWitness, OpId};
use labkv::SwapArgs;
use labrpc::Request;

use super::request_log::{Leadership, Outcome, RequestLog, SentRequest, tally};
use crate::history::History;

/// An operation, and the requests that its client sent for it.
pub(crate) struct Requested<'a> {
    pub(crate) id: OpId,
    pub(crate) operation: &'a KvOperation,
    /// The expected value, if it is a swap.
    pub(crate) expected: Option<&'a str>,
    pub(crate) asked: Vec<SentRequest>,
}

impl RequestLog {
    /// Returns these operations, each with its requests.
    pub(super) fn requested<'a>(&self, history: &'a History, ids: &[OpId]) -> Vec<Requested<'a>> {
        let one = |&id: &OpId| {
            let (operation, expected) = (history.operations().get(id)?, history.operations().expected_by(id));
            Some(Requested { id, operation, expected, asked: self.of_operation(history, id) })
        };
        ids.iter().filter_map(one).collect()
    }
}

/// Explains an illegal history using the messages sent for the witness operations in `requested`. `end` is when the
/// last of those operations returned. Returns `None` if the messages add nothing to the history.
pub(crate) fn diagnose(
    witness: &KvWitness,
    requested: &[Requested<'_>],
    calls: &RequestLog,
    end: Duration,
) -> Option<Background> {
    if let Some(gave_up) = requested.iter().find(|one| one.returned_without_answer()) {
        return Some(gave_up.gave_up());
    }
    if let Some(changed) = requested.iter().find_map(Requested::returned_another_value) {
        return Some(changed);
    }
    let culprit = requested.iter().find(|one| Some(one.id) == witness.culprit())?;
    match witness.anomaly {
        Anomaly::StaleRead => culprit.stale(calls),
        Anomaly::LostWrite => culprit.lost(calls, end),
        Anomaly::DeniedSwap => Some(culprit.denied()),
        Anomaly::WrongSwap => culprit.wrong(calls),
        _ => None,
    }
}

impl Requested<'_> {
    fn client(&self) -> String {
        format!("C{}", self.operation.client)
    }

    /// The last request that got an `Ok` reply, with the value and time of the reply.
    fn answer(&self) -> Option<(&SentRequest, &Option<String>, Duration)> {
        self.asked.iter().rev().find_map(|asked| match &asked.end {
            Outcome::Ok { value, at } => Some((asked, value, *at)),
            _ => None,
        })
    }

    fn returned_without_answer(&self) -> bool {
        matches!(self.operation.outcome, KvOutcome::Ok(_)) && self.answer().is_none()
    }

    fn gave_up(&self) -> Background {
        let (client, id) = (self.client(), self.id);
        Background {
            seen: format!(
                "{client} returned from {id} although no server had replied Ok: {}.",
                tally(&self.asked)
            ),
            cause: "the client gave up. It may return only after a server has replied Ok. Until then the \
                    outcome of the operation is unknown, so the client must keep retrying."
                .into(),
        }
    }

    fn returned_another_value(&self) -> Option<Background> {
        let KvOutcome::Ok(Some(returned)) = &self.operation.outcome else { return None };
        let was_answered = |asked: &SentRequest| matches!(&asked.end, Outcome::Ok { value: Some(value), .. } if value == returned);
        if self.asked.iter().any(was_answered) {
            return None;
        }
        let (client, id) = (self.client(), self.id);
        Some(Background {
            seen: format!("no server replied to {client}'s {id} with the value that the client returned."),
            cause: "the client did not return the value that it received.".into(),
        })
    }

    /// Explains a swap that took effect but returned a value other than the expected one.
    fn denied(&self) -> Background {
        let (client, id) = (self.client(), self.id);
        let mut numbers: Vec<u64> = self.asked.iter().map(|asked| asked.number).collect();
        numbers.dedup();
        let arrivals: usize = self.asked.iter().map(|asked| asked.arrivals).sum();
        let (seen, cause) = if numbers.len() > 1 {
            let numbers: Vec<String> = numbers.iter().map(u64::to_string).collect();
            (
                format!("{client} sent {id} with sequence numbers {}.", numbers.join(", ")),
                "the client uses a new sequence number for each attempt, so the servers treat a retry as a \
                 new operation and execute it again. Keep the sequence number until the operation \
                 completes.",
            )
        } else if arrivals > 1 {
            (
                format!("the request arrived {arrivals} times: {}.", tally(&self.asked)),
                "a duplicate request was executed again and saw its own write. Cache the reply to each \
                 client's last operation, including swaps, and include it in snapshots.",
            )
        } else {
            (
                format!("the request arrived once, so it was not executed again: {}.", tally(&self.asked)),
                "a swap must return the previous value, whether or not it replaces it.",
            )
        };
        Background { seen, cause: cause.into() }
    }

    /// Explains a swap that succeeded although the key did not have the expected value.
    fn wrong(&self, calls: &RequestLog) -> Option<Background> {
        let (answered, _, at) = self.answer()?;
        let (server, id) = (answered.server, self.id);
        let seen = format!("S{server} replied Ok to {id}{}.", while_leading(server, calls.leader_at(at)));
        let cause = if answered.kind != SwapArgs::KIND {
            "the client built the swap from separate operations, and another write slipped in between \
             them. The server must compare and swap atomically."
        } else if answered.is_answered_alone {
            "the server replied from its local state: it received no message from another server while \
             handling the request. A swap must go through the log, like a put."
        } else {
            "the server compared the value before the swap's entry was applied, and another write slipped \
             in between. Compare and swap atomically, when the committed command is applied."
        };
        Some(Background { seen, cause: cause.into() })
    }

    /// Explains a stale read.
    fn stale(&self, calls: &RequestLog) -> Option<Background> {
        let (answered, value, at) = self.answer()?;
        let (server, id) = (answered.server, self.id);
        let leader = calls.leader_at(at);
        let times = self.asked.iter().filter(|asked| asked.number == answered.number).count();
        let what = if value.as_ref().is_some_and(String::is_empty) { "Ok(\"\")" } else { "Ok" };
        let seen = format!("S{server} replied {what} to {id}{}.", while_leading(server, leader));
        let repeated = match times {
            0 | 1 => String::new(),
            _ => format!(" The client had tried {times} times: {}.", tally(&self.asked)),
        };
        // An earlier attempt may have been executed and its reply cached.
        let is_first = |asked: &SentRequest| asked.call == answered.call || asked.end == Outcome::Refused;
        let cause = if answered.is_answered_alone && self.asked.iter().all(is_first) {
            match labkv::HAS_READ_INDEX {
                false => {
                    "the server replied from its local state: it received no message from another server \
                     while handling the request. A get must go through the log, like a write."
                }
                true => {
                    "the server replied from its local state: it received no message from another server \
                     while handling the request, so a new leader could have been elected. Check how your \
                     `read_index` rules that out."
                }
            }
        } else if leader.is_some_and(|leads| leads.server != server) {
            "a server that was not the leader replied, either from its local state or with the result of \
             another request that was applied at the same index."
        } else if times > 1 {
            "a duplicate request got a different reply than the original. Cache each reply with its \
             sequence number, including replies to gets. Another possible cause: the server replied \
             before it had applied all committed entries."
        } else if leader.is_some() {
            "the leader replied from its local state before it had applied all committed entries, or a \
             write was acknowledged too early and then lost."
        } else {
            "a server replied from its local state while it was not the leader, or before it had applied \
             all committed entries."
        };
        Some(Background { seen: format!("{seen}{repeated}"), cause: cause.into() })
    }

    /// Explains an acknowledged write that no client observed.
    fn lost(&self, calls: &RequestLog, end: Duration) -> Option<Background> {
        let (answered, _, at) = self.answer()?;
        let (server, id) = (answered.server, self.id);
        let leader = calls.leader_at(at)?;
        let seen = format!("S{server} replied Ok to {id}{}", while_leading(server, Some(leader)));
        Some(match calls.next_leader(at, end) {
            Some(next) => Background {
                seen: format!(
                    "{seen}; then S{} became leader of term {}, at {:.3} s.",
                    next.server,
                    next.term,
                    next.at.as_secs_f64()
                ),
                cause: "the write was acknowledged before it was committed, and was lost when the leader \
                        changed. Or the reply belonged to another entry at the same index."
                    .into(),
            },
            None => Background {
                seen: format!("{seen}, and no other server became leader after that."),
                cause: "the write was acknowledged without being applied: the reply belonged to another \
                        request, or was sent when the handler timed out. Or it was applied, and its effect \
                        was lost in a restart or a snapshot."
                    .into(),
            },
        })
    }
}

/// Describes who was leader when a server replied; empty if unknown.
fn while_leading(server: usize, leader: Option<Leadership>) -> String {
    match leader {
        Some(Leadership { term, server: leads, .. }) if leads == server => {
            format!(" as leader of term {term}")
        }
        Some(Leadership { term, server: leads, .. }) => format!(" while S{leads} was leader of term {term}"),
        None => String::new(),
    }
}
