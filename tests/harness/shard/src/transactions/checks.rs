//! Checks and records the messages of two-phase commit.
//!
//! A client may rely on a reply as soon as a server *sends* it, and a request may take effect as soon as a client sends
//! it. Lost, delayed and duplicate messages therefore never cause a false alarm.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

use harness_core::{Violation, rule};
use labrpc::Message;
use shard_types::shard_of;
use shard_types::transactions::{DecideArgs, Decision, Operation, PrepareArgs, ResolveArgs, Served, Vote};

use super::attempts::{Attempt, Decisions, Phase, TransactionRequest};
use crate::call_log::{Answer, CallLog, ok_in};

impl CallLog {
    /// Checks and records a request, if it belongs to two-phase commit.
    pub(crate) fn transaction_request(
        &self,
        message: &Message<'_>,
        body: &dyn Any,
    ) -> Option<TransactionRequest> {
        let attempts = &self.transactions.as_ref()?.attempts;
        let prepare = body.downcast_ref::<PrepareArgs>();
        let decide =
            body.downcast_ref().map(|&DecideArgs { id, proposal }| (id, id.primary, Phase::Decide(proposal)));
        let resolve = body
            .downcast_ref()
            .map(|&ResolveArgs { id, shard, decision }| (id, shard, Phase::Resolve(decision)));
        let (id, shard, phase) =
            prepare.map(|args| (args.id, args.shard, Phase::Prepare)).or(decide).or(resolve)?;
        let request = TransactionRequest { id, shard, phase, by: message.from };
        if !attempts.borrow().all.contains_key(&id) {
            self.begin_attempt(request, prepare.is_some_and(|args| args.one_phase));
        }
        let mut attempts = attempts.borrow_mut();
        let is_recorded = attempts.decisions == Decisions::Recorded;
        let attempt = attempts.all.get_mut(&id)?;
        if attempt.requests.contains(&request) {
            return Some(request);
        }
        let broken = check_request(attempt, request, is_recorded);
        attempt.requests.push(request);
        drop(attempts);
        self.context.probe_operation(phase.name());
        if let Some((rule, expected, why)) = broken {
            self.fail_request(request, Violation::new(rule, expected, why), &[id]);
        }
        Some(request)
    }

    /// Records an attempt when its first request is sent.
    fn begin_attempt(&self, request: TransactionRequest, is_one_phase: bool) {
        let (TransactionRequest { id, by, .. }, observed) = (request, self.observed());
        let history = observed.history.borrow();
        let Some((call, record)) = history.last_of(by.node) else { return };
        let attempt = Attempt {
            id,
            votes: BTreeMap::new(),
            decision: None,
            resolved: BTreeSet::new(),
            call,
            coordinator: by,
            participants: record.operations.iter().map(|operation| shard_of(operation.key())).collect(),
            requests: Vec::new(),
            replies: BTreeSet::new(),
            has_writes: record.operations.iter().any(|operation| matches!(operation, Operation::Write(..))),
            is_one_phase,
        };
        let mut attempts = observed.attempts.borrow_mut();
        let previous = attempts.last_of(by.node).filter(|previous| previous.id.client == id.client);
        let unresolved = previous.and_then(|previous| {
            let is_needed = previous.has_writes && previous.replies.contains(&Decision::Commit);
            let shard = previous.participants.iter().find(|shard| !previous.resolved.contains(shard))?;
            (is_needed && attempts.decisions == Decisions::Recorded).then_some((previous.id, *shard))
        });
        attempts.all.insert(id, attempt);
        attempts.by_node.entry(by.node).or_default().push(id);
        drop((attempts, history));
        if let Some((previous, shard)) = unresolved {
            let why = format!("shard {shard} has not acknowledged the Resolve of {previous:?}");
            let expected = "every Resolve is retried until it is executed, before the next Prepare";
            self.fail_request(
                request,
                Violation::new(rule::RESOLVED_BEFORE_NEXT, expected, why),
                &[previous, id],
            );
        }
    }

    /// Checks and records a reply, and returns a summary of it unless it is `WrongLeader`.
    pub(crate) fn transaction_reply(
        &self,
        message: &Message<'_>,
        request: TransactionRequest,
        body: &dyn Any,
    ) -> Option<Answer> {
        let answer = match request.phase {
            Phase::Prepare => here(body)?.map(|vote| self.voted(request, &vote)),
            Phase::Decide(_) => here(body)?.map(|decision| self.decided(message, request, decision)),
            Phase::Resolve(decision) => here(body)?.map(|()| self.resolved(request, decision)),
        };
        if answer.is_none() {
            self.context.probe(format_args!("{} rejected with NotHere", request.phase.name()));
        }
        answer.or(Some(Answer::Other))
    }

    fn voted(&self, request: TransactionRequest, vote: &Vote) -> Answer {
        let (name, listed) = match vote {
            Vote::Yes(_) => ("Yes", Vote::Yes(Vec::new())),
            Vote::No(_) => ("No", vote.clone()),
            Vote::Locked(_) => ("Locked", vote.clone()),
            Vote::Stale => ("Stale", Vote::Stale),
        };
        let is_repeated = self.update(request, |attempt| {
            let votes = attempt.votes.entry(request.shard).or_default();
            let is_repeated = votes.contains(&listed);
            votes.push(listed);
            is_repeated
        });
        self.context.probe(format_args!("{}vote {name}", if is_repeated { "repeated " } else { "" }));
        Answer::Other
    }

    fn decided(&self, message: &Message<'_>, request: TransactionRequest, decision: Decision) -> Answer {
        let has_moved_on = self.observed().attempts.borrow().after(request.id).next().is_some();
        let (first, is_proposed, is_own) = self.update(request, |attempt| {
            attempt.replies.insert(decision);
            let is_proposed = attempt.requests.iter().any(|sent| sent.phase == Phase::Decide(decision));
            (*attempt.decision.get_or_insert(decision), is_proposed, attempt.coordinator == request.by)
        });
        let who = if is_own { "coordinator" } else { "recovery" };
        match has_moved_on {
            true => self.context.probe("Decide after the next attempt began"),
            false => self.context.probe(format_args!("{who} learns {decision:?}")),
        }
        // A primary shard that has forgotten an attempt may reply Abort.
        if (first != decision || !is_proposed)
            && !(has_moved_on && (decision == Decision::Abort || is_proposed))
        {
            let server = self.name(message.from.node);
            let why = match first == decision {
                true => "no client has proposed that".into(),
                false => format!("its shard had already replied {first:?}"),
            };
            let seen = format!("{server} replied {decision:?} to a Decide for {:?}, but {why}", request.id);
            let expected = "the same reply to every Decide for an attempt: the first proposal";
            self.fail_transaction(Violation::new(rule::FIRST_PROPOSAL_WINS, expected, seen), &[request.id]);
        }
        Answer::Other
    }

    fn resolved(&self, request: TransactionRequest, decision: Decision) -> Answer {
        let (is_repeated, is_early, is_own) = self.update(request, |attempt| {
            let is_repeated = !attempt.resolved.insert(request.shard);
            (is_repeated, !attempt.has_yes_of(request.shard), attempt.coordinator == request.by)
        });
        match (is_repeated, is_early) {
            (true, _) => self.context.probe(format_args!("duplicate Resolve({decision:?})")),
            (false, true) => self.context.probe("Resolve without a Yes vote"),
            (false, false) if is_own => self.context.probe(format_args!("coordinator resolves {decision:?}")),
            (false, false) => self.context.probe(format_args!("recovery resolves {decision:?}")),
        }
        Answer::Ok
    }

    fn update<T>(&self, request: TransactionRequest, change: impl FnOnce(&mut Attempt) -> T) -> T {
        change(
            self.observed().attempts.borrow_mut().all.get_mut(&request.id).expect("its request was recorded"),
        )
    }
}

/// The rule that a new request breaks, if any, with the expected behaviour and the reason.
fn check_request(
    attempt: &Attempt,
    request: TransactionRequest,
    is_recorded: bool,
) -> Option<(rule::Rule, &'static str, String)> {
    if let Phase::Decide(Decision::Commit) | Phase::Resolve(Decision::Commit) = request.phase
        && let Some(shard) = attempt.participants.iter().find(|&&shard| !attempt.has_yes_of(shard))
    {
        let why = format!("shard {shard} has not voted Yes");
        return Some((rule::ALL_VOTE_YES, "Commit only after a Yes vote from every participant", why));
    }
    let Phase::Resolve(decision) = request.phase else { return None };
    let is_commit_proposed =
        attempt.requests.iter().any(|sent| sent.phase == Phase::Decide(Decision::Commit));
    let is_own_choice = request.by == attempt.coordinator
        && (attempt.needs_no_decision() || (decision == Decision::Abort && !is_commit_proposed));
    if !is_recorded || is_own_choice || attempt.replies.contains(&decision) {
        return None;
    }
    let why = match attempt.decision {
        Some(other) => format!("the primary shard has decided {other:?}"),
        None => "the primary shard has not replied to any Decide for it".into(),
    };
    Some((
        rule::DECIDED_BEFORE_RESOLVED,
        "Decide first, and then Resolve with the decision in its reply",
        why,
    ))
}

/// The value in a reply: `None` for `WrongLeader`, and `Some(None)` for `NotHere`.
fn here<T: Clone + 'static>(body: &dyn Any) -> Option<Option<T>> {
    ok_in(body).cloned().map(served_value)
}

/// The value of `Here`, or `None` for `NotHere`.
pub(super) fn served_value<T>(served: Served<T>) -> Option<T> {
    match served {
        Served::Here(value) => Some(value),
        Served::NotHere => None,
    }
}
