//! Reports on transactions: each attempt's participants, votes, locks and decision, and who resolved it.

use std::collections::BTreeSet;
use std::time::Duration;

use harness_core::{Details, Timeline, Violation, abbreviated, rule};
use labrpc::{Message, NodeId};
use labshard::transactions::{Decision, TransactionId, Vote};
use labshard::{SHARDS, ShardId, shard_of};
use labtrace::variables::abridged;
use labtxn::Witness;

use super::attempts::{Attempt, Decisions, Phase, TransactionRequest};
use crate::call_log::{CallLog, Note, Topic};

/// The width to which a call and its result are abridged.
const CALL_WIDTH: usize = 200;

/// The number of events that a report shows.
const LINES: usize = 24;

/// An attempt has the name that the student's code prints for its ID, such as `c1/3`.
pub(super) fn attempt_name(id: TransactionId) -> String {
    format!("{id:?}")
}

/// Notes for the timeline. Diagrams label each event with the word in backticks.
impl CallLog {
    pub(super) fn note_vote(&self, message: &Message<'_>, request: TransactionRequest, vote: &Vote) {
        self.note_step(message, request, || match vote {
            Vote::Yes(_) => {
                format!("votes `Yes` on {}", self.keys_on(request.id, request.shard).join(", "))
            }
            Vote::No(mismatch) => format!("votes `No` on {:?}", mismatch.key),
            Vote::Locked(holder) => format!("votes `Locked` by {}", attempt_name(*holder)),
            Vote::Stale => "votes `Stale`".into(),
        });
    }

    pub(super) fn note_decision(
        &self,
        message: &Message<'_>,
        request: TransactionRequest,
        proposal: Decision,
        decision: Decision,
    ) {
        self.note_step(message, request, || match proposal == decision {
            true => format!("decides `{decision:?}`"),
            false => format!("replies `{decision:?}` to the proposal {proposal:?}"),
        });
    }

    pub(super) fn note_resolution(
        &self,
        message: &Message<'_>,
        request: TransactionRequest,
        decision: Decision,
        is_own: bool,
        is_repeated: bool,
    ) {
        let (verb, again) =
            (if is_own { "resolved" } else { "recovered" }, if is_repeated { " again" } else { "" });
        self.note_step(message, request, || format!("`{verb}`{again} with {decision:?}"));
    }

    pub(super) fn note_rejection(&self, message: &Message<'_>, request: TransactionRequest) {
        self.note_step(message, request, || format!("replies `NotHere` to {}", request.phase.name()));
    }

    fn note_step(&self, message: &Message<'_>, request: TransactionRequest, what: impl FnOnce() -> String) {
        self.note(message, Topic::Attempt(request.id), || {
            format!("{}: shard {} {}", attempt_name(request.id), request.shard, what())
        });
    }

    /// The keys of an attempt on a shard, in quotes.
    fn keys_on(&self, id: TransactionId, shard: ShardId) -> Vec<String> {
        let (history, attempts) = (self.observed().history.borrow(), self.observed().attempts.borrow());
        let keys = history.records[attempts.all[&id].call].operations.iter().map(|operation| operation.key());
        let keys = BTreeSet::from_iter(keys.filter(|key| shard_of(key) == shard));
        keys.into_iter().map(|key| format!("{key:?}")).collect()
    }

    fn vote_text(&self, vote: &Vote) -> String {
        match vote {
            Vote::Yes(_) => "Yes".into(),
            Vote::No(mismatch) => format!("No on {:?}", mismatch.key),
            Vote::Locked(holder) => format!("Locked by {}", attempt_name(*holder)),
            Vote::Stale => "Stale".into(),
        }
    }
}

/// Reports.
impl CallLog {
    /// Ends the run because of a request. The violation's `seen` is the reason.
    pub(super) fn fail_request(
        &self,
        message: &Message<'_>,
        request: TransactionRequest,
        violation: Violation,
        attempts: &[TransactionId],
    ) -> ! {
        let (name, TransactionRequest { phase, shard, .. }) = (attempt_name(request.id), request);
        self.note(message, Topic::Attempt(request.id), || {
            format!("{name}: sends `{phase:?}` to shard {shard}")
        });
        let sender = self.actor(request.by.node);
        let seen = format!("{sender} sent {phase:?} for {name} to shard {shard}, but {}", violation.seen);
        self.fail_transaction(Violation { seen, ..violation }, attempts)
    }

    /// Ends the run with a violation that concerns these attempts.
    pub(crate) fn fail_transaction(&self, mut violation: Violation, attempts: &[TransactionId]) -> ! {
        self.add_attempts(&mut violation, attempts);
        self.context.end_run(violation)
    }

    /// Like [`CallLog::fail_transaction`], for a call that these attempts keep from returning. The `requests` that
    /// the call has sent say less, so they follow a blank line, and a report shows them further down.
    pub(crate) fn fail_blocked(
        &self,
        mut violation: Violation,
        attempts: &[TransactionId],
        requests: &str,
    ) -> ! {
        let all = self.observed().attempts.borrow();
        let locked =
            attempts.iter().find_map(|id| (0..SHARDS).find(|&shard| all.all[id].has_locks_on(shard)));
        drop(all);
        locked.into_iter().for_each(|shard| self.context.trace().lock().failed_shard(shard));
        self.add_attempts(&mut violation, attempts);
        violation.seen += &format!("\n{requests}");
        self.context.end_run(violation)
    }

    /// A request as text. It names the attempt if that is another client's.
    pub(crate) fn request_text(&self, request: &TransactionRequest) -> String {
        let coordinator =
            self.observed().attempts.borrow().all.get(&request.id).map(|attempt| attempt.coordinator.node);
        match coordinator.filter(|&node| node != request.by.node) {
            Some(_) => format!("{request} of attempt {}", attempt_name(request.id)),
            None => request.to_string(),
        }
    }

    fn add_attempts(&self, violation: &mut Violation, attempts: &[TransactionId]) {
        violation.seen.extend(attempts.iter().map(|&id| format!("\n{}", self.summary(id))));
        violation.details.timeline = self.attempts_timeline(attempts, self.context.world().now());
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

    /// The violation for a history that is not strictly serializable. `calls` are those of the witness.
    pub(super) fn refutation(&self, witness: &Witness, calls: &[usize], sentences: &[String]) -> Violation {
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
        let involved = Vec::from_iter(attempts.all.values().filter(is_involved));
        let is_telling = |attempt: &&&Attempt| {
            attempt.is_prepared()
                || !involved.iter().any(|other| other.call == attempt.call && other.id > attempt.id)
        };
        let ids = Vec::from_iter(involved.iter().filter(is_telling).map(|attempt| attempt.id));
        lines.extend(ids.iter().map(|&id| self.summary(id)));
        if self.context.world().is_recording() {
            self.context.trace().lock().judged(Vec::new(), calls.iter().map(|call| call + 1).collect());
        }
        let expected = "results that a single store, running one transaction at a time, could have returned";
        let details = Details { timeline: self.attempts_timeline(&ids, end), ..Details::default() };
        Violation {
            at: end,
            ..Violation::new(rule::STRICTLY_SERIALIZABLE, expected, lines.join("\n")).with(details)
        }
    }

    /// What has become of an attempt, in a few sentences.
    fn summary(&self, id: TransactionId) -> String {
        let attempts = self.observed().attempts.borrow();
        let (attempt, world) = (&attempts.all[&id], self.context.world());
        let by = |node| match node == attempt.coordinator.node {
            true => self.actor(node),
            false => format!("{}'s recovery", self.actor(node)),
        };
        let participant = |&shard: &ShardId| {
            let vote = attempt
                .votes
                .get(&shard)
                .and_then(|votes| votes.iter().find(|vote| matches!(vote, Vote::Yes(_))).or(votes.last()));
            let vote = vote.map_or("has not voted".into(), |vote| format!("voted {}", self.vote_text(vote)));
            match attempt.resolved.get(&shard) {
                Some((decision, node)) => {
                    format!("shard {shard} {vote}, and got {decision:?} from {}", by(*node))
                }
                None if attempt.has_locks_on(shard) => {
                    format!(
                        "shard {shard} {vote}, and has acknowledged no Resolve for {}",
                        self.keys_on(id, shard).join(", ")
                    )
                }
                None => format!("shard {shard} {vote}"),
            }
        };
        let participants = Vec::from_iter(attempt.participants.iter().map(participant)).join("; ");
        let coordinator = self.actor(attempt.coordinator.node);
        let mut text =
            format!("Attempt {id:?} of {coordinator}'s call #{}: {participants}.", attempt.call + 1);
        if let Some((decision, node)) = attempt.decision {
            text += &format!(" Its primary, shard {}, replied {decision:?} to {}.", id.primary, by(node));
        }
        if attempt.requests.iter().all(|request| !matches!(request.phase, Phase::Decide(_)))
            && attempts.decisions == Decisions::Recorded
        {
            text += &format!(" No client has sent Decide to its primary, shard {}.", id.primary);
        }
        let node = attempt.coordinator.node;
        if !world.is_up(node) || world.incarnation(node) != attempt.coordinator.number {
            text += " Its coordinator has crashed.";
        }
        abbreviated(&text).into()
    }

    /// The events of these attempts up to `end`, with their coordinators' faults and their shards' migrations.
    fn attempts_timeline(&self, ids: &[TransactionId], end: Duration) -> Timeline {
        let (notes, attempts) = (self.notes.borrow(), self.observed().attempts.borrow());
        let involved = || ids.iter().map(|id| &attempts.all[id]);
        // A faulty client may send an attempt's ID with another primary.
        let is_meant =
            |id: TransactionId| ids.iter().any(|own| own.client == id.client && own.number == id.number);
        let is_own = |note: &&Note| matches!(note.topic, Topic::Attempt(id) if is_meant(id));
        let begun = notes.iter().find(is_own).map_or(end, |note| note.at);
        let is_shown = |note: &&Note| match note.topic {
            _ if !(begun..=end).contains(&note.at) => false,
            Topic::Move(shard) => involved().any(|attempt| attempt.participants.contains(&shard)),
            Topic::Crash | Topic::Fault => {
                self.group_of(note.node).is_some()
                    || involved().any(|attempt| attempt.coordinator.node == note.node)
            }
            _ => is_own(note),
        };
        let shown = Vec::from_iter(notes.iter().filter(is_shown));
        let servers = Vec::from_iter(shown.iter().copied().rfind(is_own).map(|note| (note.node, note.at)));
        // Diagrams follow a timeline only if it belongs to a shard.
        let named = self.context.trace().lock().trace().failed_shard;
        let shard = named.or(ids.first().map(|id| id.primary % SHARDS));
        shard.into_iter().for_each(|shard| self.context.trace().lock().failed_shard(shard));
        let title = if ids.len() == 1 { "of this attempt" } else { "of these attempts" };
        self.lay_out(&shown, LINES, title.into(), &servers, |_| None)
    }
}
