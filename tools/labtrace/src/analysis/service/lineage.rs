//! The deliveries that have produced a replica's state, across restarts, snapshots and shard moves, and what the
//! contract says that each should do to one key.

use std::collections::BTreeMap;
use std::iter;
use std::rc::Rc;

use super::replicas::{Delivery, Input, Replicas};
use crate::requests::{Action, Reply, Request};

/// What a delivery should do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Effect {
    /// It is a get, or concerns another shard.
    Unrelated,
    Write,
    Duplicate,
    /// It is a write to a shard that is not served.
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
                    (lineage.apply(request, subject), None)
                }
                (Input::Entry(_), _) => (Effect::Unrelated, None),
                _ => (Effect::Restore, Some(log[position - 1])),
            };
            if Some(delivery.event) == install {
                source = lineage.import(replicas, delivery, subject);
            }
            lineage.links.push(Link { delivery, effect, source, value: lineage.value() });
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
            return None;
        };
        let source = Lineage::of(replicas, freeze, subject);
        // The group's own earlier copy of the shard is gone.
        self.links.retain(|link| matches!(link.effect, Effect::Step | Effect::StaleStep));
        self.links.extend(source.links);
        (self.value, self.sessions) = (source.value, source.sessions);
        self.has_gap |= source.has_gap;
        Some(freeze)
    }

    fn apply(&mut self, request: &Request, subject: &Request) -> Effect {
        let (is_new, status) = (self.is_new(request), self.status);
        (self.configuration, self.status) = match request.action {
            Action::Install(number, _) if is_new => (number, Status::Served),
            Action::Freeze(number) if is_new && status == Status::Served => (number, Status::Frozen),
            Action::Delete(number) if is_new => (number, Status::Absent),
            Action::Install(..) | Action::Freeze(_) | Action::Delete(_) => return Effect::StaleStep,
            Action::Get => return Effect::Unrelated,
            Action::Transaction => {
                self.value = None;
                return Effect::Transaction;
            }
            _ if status != Status::Served => return Effect::Rejected,
            // A transaction's lock may have rejected the write.
            _ if self.value.is_none() => return Effect::Unrelated,
            _ if !is_new => return Effect::Duplicate,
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

fn execute(action: &Action, old: Rc<str>) -> Rc<str> {
    match action {
        Action::Put(new) => new.as_str().into(),
        Action::Append(suffix) => [&old, suffix.as_str()].concat().into(),
        Action::Swap { expected, new } if **expected == *old => new.as_str().into(),
        _ => old,
    }
}
