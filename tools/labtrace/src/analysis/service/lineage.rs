//! The deliveries that have produced a replica's state, across restarts, snapshots and shard moves, and what the
//! contract says that each should do to one key.

use std::collections::BTreeMap;
use std::iter;
use std::rc::Rc;

use super::participant::{Contradiction, Operations, Participant};
use crate::analysis::replicas::{Delivery, Input, Replicas};
use crate::requests::{Action, Attempt, Decision, Reply, Request};

/// What a delivery should do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Effect {
    /// It is a get, meets a lock, or concerns another shard.
    Unrelated,
    Write,
    Duplicate,
    /// It is a write or a step of a transaction, for a shard that is not served.
    Rejected,
    Step,
    StaleStep,
    Restore,
    Transaction,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Status {
    #[default]
    Absent,
    Served,
    Frozen,
}

#[derive(Clone)]
pub(super) struct Link<'a> {
    pub(super) delivery: &'a Delivery<'a>,
    pub(super) effect: Effect,
    /// For a copy, the last entry of the snapshot, or the Freeze.
    pub(super) source: Option<&'a Delivery<'a>>,
    /// The key's value afterwards, if it is known and served.
    pub(super) value: Option<Rc<str>>,
    /// What the reply for this entry has contradicted.
    pub(super) contradiction: Option<Contradiction>,
}

/// What the trace shows of a request that a state machine applies.
#[derive(Clone, Copy)]
pub(super) struct Application<'a> {
    pub(super) event: usize,
    pub(super) reply: Option<&'a Reply>,
    /// True if any copy of a Prepare has got the vote Yes.
    pub(super) is_ever_accepted: bool,
}

impl<'a> Application<'a> {
    pub(super) fn of(replicas: &Replicas<'a>, delivery: &Delivery<'_>) -> Application<'a> {
        Application {
            event: delivery.event,
            reply: replicas.reply_for(delivery),
            is_ever_accepted: replicas.is_ever_accepted(delivery),
        }
    }
}

#[derive(Default)]
pub(super) struct Lineage<'a> {
    /// Oldest first.
    pub(super) links: Vec<Link<'a>>,
    /// True if a delivery or its request is unknown. The effects are then unreliable.
    pub(super) has_gap: bool,
    status: Status,
    configuration: u64,
    value: Option<Rc<str>>,
    sessions: BTreeMap<u64, u64>,
    pub(super) participant: Participant<'a>,
    /// Of the delivery that is being applied.
    contradiction: Option<Contradiction>,
}

impl<'a> Lineage<'a> {
    /// The lineage up to `last`, for the key and the shard of `subject`.
    pub(super) fn of(replicas: &'a Replicas<'a>, last: &'a Delivery<'a>, subject: &Request) -> Lineage<'a> {
        let earlier = |delivery: &&'a Delivery<'a>| match delivery.input {
            Input::Entry(_) => replicas.previous(delivery),
            _ if delivery.index == 0 => None,
            _ => replicas.snapshot_source(delivery),
        };
        let mut log = Vec::from_iter(iter::successors(Some(last), earlier));
        log.reverse();
        // Only the data of the last Install survives, so earlier moves need not be followed.
        let local = Lineage::replay(replicas, &log, subject, None);
        let is_install = |link: &&Link<'_>| {
            link.effect == Effect::Step
                && matches!(
                    replicas.request_of(link.delivery),
                    Some(Request { action: Action::Install(..), .. })
                )
        };
        match local.links.iter().rfind(is_install) {
            Some(install) => Lineage::replay(replicas, &log, subject, Some(install.delivery.event)),
            None => local,
        }
    }

    fn replay(
        replicas: &'a Replicas<'a>,
        log: &[&'a Delivery<'a>],
        subject: &Request,
        install: Option<usize>,
    ) -> Lineage<'a> {
        let mut lineage = Lineage { has_gap: log[0].index > 0, ..Lineage::default() };
        if subject.shard.is_none() {
            (lineage.status, lineage.value) = (Status::Served, Some("".into()));
        }
        for (position, &delivery) in log.iter().enumerate().skip(1) {
            lineage.has_gap |= delivery.input == Input::Entry(None);
            let (effect, mut source) = match (delivery.input, replicas.request_of(delivery)) {
                (_, Some(request)) if request.shard == subject.shard => {
                    (lineage.apply(Application::of(replicas, delivery), request, subject), None)
                }
                (Input::Entry(_), _) => (Effect::Unrelated, None),
                _ => (Effect::Restore, Some(log[position - 1])),
            };
            if Some(delivery.event) == install {
                source = lineage.import(replicas, delivery, subject);
            }
            // A primary shard may or may not have applied a write that it has decided.
            let writer = subject.key.as_deref().and_then(|key| lineage.participant.holder(key, false, None));
            let is_certain = writer.is_none_or(|writer| lineage.participant.decision(writer).is_none());
            let value = lineage.value().filter(|_| is_certain);
            let contradiction = lineage.contradiction.take();
            lineage.links.push(Link { delivery, effect, source, value, contradiction });
        }
        lineage
    }

    /// Continues with the data of the Freeze behind `install`, and returns that Freeze.
    fn import(
        &mut self,
        replicas: &'a Replicas<'a>,
        install: &Delivery<'_>,
        subject: &Request,
    ) -> Option<&'a Delivery<'a>> {
        let Action::Install(number, data) = &replicas.request_of(install)?.action else { return None };
        let trace = replicas.trace;
        let is_source = |&reply: &usize| {
            matches!(trace.reply(reply), Some(Reply::ShardData(other)) if other == data)
                && trace.request_id(reply).map(|id| trace.request(id)).is_some_and(|freeze| {
                    freeze.shard == subject.shard && freeze.action.configuration() <= Some(*number)
                })
        };
        let Some(freeze) =
            (0..install.event).rev().filter(is_source).find_map(|reply| replicas.behind(reply))
        else {
            self.value = data.is_empty().then(|| "".into());
            self.has_gap |= !data.is_empty();
            self.participant = Participant::default();
            return None;
        };
        let source = Lineage::of(replicas, freeze, subject);
        // The group's own earlier copy of the shard is gone.
        self.links.retain(|link| matches!(link.effect, Effect::Step | Effect::StaleStep));
        self.links.extend(source.links);
        (self.value, self.sessions) = (source.value, source.sessions);
        self.participant = source.participant;
        self.has_gap |= source.has_gap;
        Some(freeze)
    }

    pub(super) fn apply(&mut self, seen: Application<'_>, request: &'a Request, subject: &Request) -> Effect {
        let Application { event, reply, .. } = seen;
        let (is_new, status) = (self.is_new(request), self.status);
        (self.configuration, self.status) = match request.action {
            Action::Install(number, _) if is_new => (number, Status::Served),
            Action::Freeze(number) if is_new && status == Status::Served => (number, Status::Frozen),
            Action::Delete(number) if is_new => (number, Status::Absent),
            Action::Install(..) | Action::Freeze(_) | Action::Delete(_) => return Effect::StaleStep,
            Action::Get | Action::LockHolder => {
                if status == Status::Served {
                    self.passes_locks(request, reply, event, subject);
                }
                return Effect::Unrelated;
            }
            _ if status != Status::Served => return Effect::Rejected,
            Action::Prepare { .. } | Action::Decide(..) | Action::Resolve(..) => {
                self.take_part(seen, &request.action, subject);
                return Effect::Transaction;
            }
            _ if self.value.is_none() => return Effect::Unrelated,
            _ if !is_new => return Effect::Duplicate,
            _ if !self.passes_locks(request, reply, event, subject) => return Effect::Unrelated,
            _ => {
                self.sessions.extend(request.session);
                if request.key == subject.key {
                    self.value = self.value.take().map(|old| execute(&request.action, old));
                }
                return Effect::Write;
            }
        };
        Effect::Step
    }

    /// True if no lock has kept a request for one key from being executed.
    fn passes_locks(
        &mut self,
        request: &Request,
        reply: Option<&Reply>,
        event: usize,
        subject: &Request,
    ) -> bool {
        let Some(key) = request.key.as_deref() else { return true };
        let is_write = request.action.written().is_some();
        match reply {
            None => self.participant.holder(key, is_write, None).is_none(),
            Some(Reply::NotHere) => {
                self.contradiction = self.participant.leftover_lock(None, Some(key));
                !self.participant.has_locks() && self.contradiction.is_none()
            }
            Some(Reply::Locked(holder)) => {
                self.contradiction = self.participant.leftover_lock(Some(*holder), None);
                false
            }
            Some(_) => {
                self.overrule(key, is_write || request.action == Action::LockHolder, None, event, subject);
                true
            }
        }
    }

    /// The shard has acted as if no lock forbade an access. That is right if it has resolved a decided attempt early.
    fn overrule(
        &mut self,
        key: &str,
        is_write: bool,
        asking: Option<Attempt>,
        event: usize,
        subject: &Request,
    ) {
        let Some(holder) = self.participant.holder(key, is_write, asking) else { return };
        match self.participant.decision(holder) {
            Some(decision) => {
                let operations = self.participant.release(holder, event);
                self.finish(operations, decision, subject);
            }
            None => self.contradiction = Some(self.participant.ignored_lock(holder)),
        }
    }

    /// Applies a step of two-phase commit to a shard that is served.
    fn take_part(&mut self, seen: Application<'_>, action: &'a Action, subject: &Request) {
        let Application { event, reply, is_ever_accepted } = seen;
        match action {
            // Its duplicates follow a design of the student's own.
            Action::Prepare { one_phase: true, .. } => self.value = None,
            Action::Prepare { attempt, operations, .. } => {
                let staleness = self.participant.staleness(*attempt);
                let is_free = |(key, _): &(String, Action)| {
                    self.participant.holder(key, true, Some(*attempt)).is_none()
                };
                let has_condition = operations.iter().any(|(_, action)| matches!(action, Action::Expect(_)));
                let is_yes = match reply {
                    Some(reply) => matches!(reply, Reply::Yes(_)),
                    None => {
                        staleness.is_none()
                            && operations.iter().all(is_free)
                            && (!has_condition || is_ever_accepted)
                    }
                };
                if let Some(Reply::Locked(holder)) = reply {
                    self.contradiction = self.participant.leftover_lock(Some(*holder), None);
                }
                if is_yes {
                    for (key, action) in operations {
                        self.overrule(key, action.written().is_some(), Some(*attempt), event, subject);
                    }
                    self.contradiction = staleness.or(self.contradiction);
                }
                self.participant.prepare(*attempt, operations, is_yes, event);
            }
            Action::Resolve(attempt, decision) => {
                let operations = self.participant.resolve(*attempt, event);
                self.finish(operations, *decision, subject);
            }
            Action::Decide(attempt, proposal) => {
                self.contradiction = self.participant.decide(*attempt, *proposal, reply, event);
            }
            _ => {}
        }
    }

    fn finish(&mut self, operations: &Operations, decision: Decision, subject: &Request) {
        for (key, action) in operations {
            if decision == Decision::Commit && subject.key.as_ref() == Some(key) {
                self.value = self.value.take().map(|old| execute(action, old));
            }
        }
    }

    /// True for a write or a migration step that the state does not reflect yet.
    pub(super) fn is_new(&self, request: &Request) -> bool {
        match (&request.action, request.session) {
            (Action::Install(number, _) | Action::Freeze(number), _) => *number > self.configuration,
            (Action::Delete(number), _) => (*number, Status::Frozen) == (self.configuration, self.status),
            (action, Some((client, number))) if action.written().is_some() && self.value.is_some() => {
                self.sessions.get(&client).is_none_or(|&last| last < number)
            }
            _ => false,
        }
    }

    pub(super) fn is_served(&self) -> bool {
        self.status == Status::Served
    }

    pub(super) fn has_transactions(&self) -> bool {
        self.links.iter().any(|link| link.effect == Effect::Transaction)
    }

    /// The key's value, if it is known and served.
    pub(super) fn value(&self) -> Option<Rc<str>> {
        self.value.clone().filter(|_| self.is_served())
    }
}

pub(super) fn execute(action: &Action, old: Rc<str>) -> Rc<str> {
    match action {
        Action::Put(new) => new.as_str().into(),
        Action::Append(suffix) => [&old, suffix.as_str()].concat().into(),
        Action::Swap { expected, new } if **expected == *old => new.as_str().into(),
        _ => old,
    }
}
