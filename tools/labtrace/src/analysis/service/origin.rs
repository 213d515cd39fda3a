//! Follows a wrong reply back to the first delivery or reply that departs from the contract.

use std::collections::BTreeMap;

use super::copies::{Difference, differences};
use super::lineage::{Effect, Lineage, Link};
use super::transactions::WrongStep;
use crate::analysis::replicas::{Input, Replicas};
use crate::requests::{Action, Reply, Request};
use crate::variables::{Update, Write};

/// The number of copies that are compared, and of acknowledgements that are verified. Each costs a pass over a log.
const CHECKS_MAX: usize = 8;

/// What was abnormal.
pub(super) enum Fault<'a> {
    /// A delivery has had the wrong effect. The update is the one that damaged the key's value.
    Delivery(Link<'a>, Option<&'a Update>),
    /// The value has this write too often or too seldom, but no watched variable shows why.
    Unlocated(Link<'a>),
    Step(WrongStep<'a>),
    /// A snapshot or a migration lies between two deliveries, of which the second has contradicted the first.
    Copy(Link<'a>, Vec<Difference<'a>>, [usize; 2]),
    /// The state is right, but the observed vote has this wrong value.
    Vote(String),
    /// The reply at this event acknowledges a request that its server had not applied.
    EarlyReply(usize),
    /// The observed reply does not follow from the state, or that state was stale.
    WrongReply,
    /// The observed request is outside the model, and nothing earlier was abnormal.
    Unmodelled,
}

/// A reply that a check has rejected, and the state behind it.
pub(super) struct Observation<'a> {
    pub(super) replicas: &'a Replicas<'a>,
    pub(super) event: usize,
    /// For a Prepare, its `key` is the one that is being followed.
    pub(super) request: Request,
    pub(super) reply: &'a Reply,
    pub(super) lineage: Lineage<'a>,
    pub(super) watched_text: fn(&str) -> String,
}

impl Fault<'_> {
    /// True if the fault was found by comparing with the contract, and not only for lack of another.
    pub(super) fn is_origin(&self) -> bool {
        !matches!(self, Fault::WrongReply | Fault::Unmodelled)
    }
}

impl<'a> Observation<'a> {
    pub(super) fn of(
        replicas: &'a Replicas<'a>,
        event: usize,
        watched_text: fn(&str) -> String,
    ) -> Option<Observation<'a>> {
        Observation::of_key(replicas, event, None, watched_text)
    }

    pub(super) fn of_key(
        replicas: &'a Replicas<'a>,
        event: usize,
        key: Option<&str>,
        watched_text: fn(&str) -> String,
    ) -> Option<Observation<'a>> {
        let trace = replicas.trace;
        // A scripted server has no log.
        trace.execution.nodes.get(&trace.events[event].node)?;
        let mut request = trace.request(trace.request_id(event)?).clone();
        request.key = key.map(str::to_owned).or(request.key);
        let reply = trace.reply(event)?;
        let lineage =
            Lineage::of(replicas, replicas.behind(event).or_else(|| replicas.before(event))?, &request);
        Some(Observation { replicas, event, request, reply, lineage, watched_text })
    }

    pub(super) fn fault(&self) -> Option<Fault<'a>> {
        let Observation { lineage, request, reply, .. } = self;
        if lineage.has_gap {
            return None;
        }
        if self.is_early() {
            return Some(Fault::EarlyReply(self.event));
        }
        if let Some(fault) = self.transaction_fault() {
            return Some(fault);
        }
        let is_direct = self.replicas.behind(self.event).is_none();
        let is_step = request.action.configuration().is_some() || request.action == Action::LockHolder;
        let is_wrongly_served = !is_step && reply.is_success() && !lineage.is_served();
        let is_wrongly_rejected =
            **reply == Reply::NotHere && lineage.is_served() && !lineage.has_transactions();
        if is_wrongly_served || is_wrongly_rejected {
            let own = || lineage.links.last().filter(|_| !is_direct).cloned();
            return Some(
                self.wrong_step().or_else(own).map_or(Fault::WrongReply, |link| Fault::Delivery(link, None)),
            );
        }
        let expected = lineage.value().filter(|_| request.action == Action::Get);
        match (reply, expected) {
            (Reply::Value(value), Some(expected)) if **value != *expected => match self.agreement() {
                Some(agreement) if agreement.last() == Some(&Some(true)) => Some(Fault::WrongReply),
                agreement => agreement
                    .and_then(|agreement| self.divergence(&agreement))
                    .or_else(|| self.write_behind(value, &expected)),
            },
            (Reply::Value(_), Some(_)) | (Reply::NotHere, _) if !lineage.has_transactions() => self
                .early_acknowledgement()
                .or((is_direct && reply.is_success()).then_some(Fault::WrongReply)),
            _ => self
                .wrong_value()
                .or_else(|| self.wrong_step().map(|link| Fault::Delivery(link, None)))
                .or(Some(if is_direct { Fault::WrongReply } else { Fault::Unmodelled })),
        }
    }

    /// The delivery since which the key's watched value has been wrong, if it is.
    pub(super) fn wrong_value(&self) -> Option<Fault<'a>> {
        self.divergence(&self.agreement().filter(|_| !self.lineage.has_gap)?)
    }

    /// For a duplicate: the request's first entry, if that has stored the value which the reply repeats.
    pub(super) fn source_of_reply(&self) -> Option<&Link<'a>> {
        let Reply::Value(value) = self.reply else { return None };
        let last = self.lineage.links.last().filter(|last| last.effect == Effect::Duplicate)?;
        let first =
            self.lineage.links.iter().find(|link| link.delivery.request() == last.delivery.request())?;
        let key = self.request.key.as_deref().map(self.watched_text);
        let value = (self.watched_text)(value);
        let mut writes = self.replicas.effects(first.delivery).flat_map(|(_, writes)| writes);
        let has_stored = writes.any(|write| {
            write.key.as_deref() != key.as_deref()
                && write.new.as_deref().is_some_and(|new| new.contains(&value))
        });
        has_stored.then_some(first)
    }

    pub(super) fn returns_value(&self) -> bool {
        matches!(self.request.action, Action::Get | Action::Swap { .. })
    }

    fn is_early(&self) -> bool {
        self.reply.is_success()
            && !self.lineage.has_gap
            && self.lineage.is_new(&self.request)
            && self.replicas.behind(self.event).is_none()
    }

    /// An acknowledged write or migration step that neither this state nor its own server's had applied.
    fn early_acknowledgement(&self) -> Option<Fault<'a>> {
        let trace = self.replicas.trace;
        let is_related = |other: &Request| {
            other.shard == self.request.shard
                && (other.action.configuration().is_some()
                    || (other.key == self.request.key && other.action.written().is_some()))
        };
        let is_missing = |&event: &usize| {
            trace.reply(event).is_some_and(Reply::is_success)
                && trace.request_id(event).is_some_and(|id| {
                    is_related(trace.request(id))
                        && self.replicas.behind(event).is_none()
                        && self.lineage.links.iter().all(|link| link.delivery.request() != Some(id))
                })
        };
        let mut missing = (0..self.event).rev().filter(is_missing).take(CHECKS_MAX);
        missing
            .find(|&event| {
                Observation::of(self.replicas, event, self.watched_text).is_some_and(|other| other.is_early())
            })
            .map(Fault::EarlyReply)
    }

    /// For each link, whether the watched value of the key is right afterwards. `None` unless a watched map of
    /// strings holds the values.
    fn agreement(&self) -> Option<Vec<Option<bool>>> {
        let key = (self.watched_text)(self.request.key.as_ref()?);
        let is_string = |text: &str| text.starts_with('"');
        let (mut current, mut stored, mut is_watched) = (BTreeMap::new(), BTreeMap::new(), false);
        for delivery in self.replicas.deliveries.values() {
            let fields: &mut BTreeMap<_, &str> = current.entry(delivery.node).or_default();
            if delivery.input == Input::Start {
                fields.clear();
            }
            for write in delivery.updates.iter().flat_map(|update| &update.writes) {
                let new = write
                    .new
                    .as_deref()
                    .filter(|new| is_string(new) && write.key.as_deref().is_some_and(is_string));
                is_watched |= new.is_some();
                if write.key.as_deref().is_none_or(|other| other == key) {
                    fields.remove(&write.field);
                    fields.extend(new.map(|new| (&write.field, new)));
                }
            }
            stored.insert(delivery.event, Vec::from_iter(fields.values().copied()));
        }
        let mut expected = (None, String::new());
        let agrees = |link: &Link<'_>| {
            let value = link.value.as_ref().filter(|_| link.delivery.is_exact)?;
            if expected.0 != link.value {
                expected = (link.value.clone(), (self.watched_text)(value));
            }
            let stored = &stored[&link.delivery.event];
            Some(stored.contains(&&*expected.1) || (stored.is_empty() && value.is_empty()))
        };
        is_watched.then(|| self.lineage.links.iter().map(agrees).collect())
    }

    /// The link since which the watched value has been wrong.
    fn divergence(&self, agreement: &[Option<bool>]) -> Option<Fault<'a>> {
        let right = agreement.iter().rposition(|agrees| *agrees == Some(true)).map_or(0, |last| last + 1);
        // A put replaces the value, whether that was right or not.
        let right = right.max(self.lineage.links.iter().rposition(|link| self.is_put(link)).unwrap_or(0));
        let wrong = right + agreement[right..].iter().position(Option::is_some)?;
        let (link, unknown) = (&self.lineage.links[wrong], &self.lineage.links[right..wrong]);
        // Values are not compared while a shard is frozen.
        if let Some(rejected) = unknown.iter().find(|link| {
            link.effect == Effect::Rejected && link.delivery.is_exact && self.write_to_key(link).is_some()
        }) {
            return Some(Fault::Delivery(rejected.clone(), self.write_to_key(rejected)));
        }
        if link.source.is_some() {
            return Some(Fault::Delivery(
                self.damaging_copy(link, &[])
                    .map(|(copy, _)| copy)
                    .or_else(|| self.wrong_step())
                    .unwrap_or(link.clone()),
                None,
            ));
        }
        let is_certain = unknown.iter().all(|other| other.delivery.is_exact || !self.concerns_key(other))
            || self.concerns_key(link) && self.write_to_key(link).is_some() && link.effect != Effect::Write;
        let own = || Fault::Delivery(link.clone(), self.write_to_key(link));
        is_certain.then(|| self.lost_before(link).unwrap_or_else(own))
    }

    fn is_put(&self, link: &Link<'_>) -> bool {
        let is_put =
            |other: &Request| other.key == self.request.key && matches!(other.action, Action::Put(_));
        link.effect == Effect::Write && self.replicas.request_of(link.delivery).is_some_and(is_put)
    }

    fn concerns_key(&self, link: &Link<'_>) -> bool {
        link.effect != Effect::Unrelated
            && self
                .replicas
                .request_of(link.delivery)
                .is_none_or(|other| other.key.is_none() || other.key == self.request.key)
    }

    fn write_to_key(&self, link: &Link<'a>) -> Option<&'a Update> {
        let key = (self.watched_text)(self.request.key.as_ref()?);
        link.delivery
            .updates
            .iter()
            .copied()
            .rfind(|update| update.writes.iter().any(|write| write.key.as_deref() == Some(&key)))
    }

    /// The write that `value` has too often or too seldom. This needs no watched state.
    fn write_behind(&self, value: &str, expected: &str) -> Option<Fault<'a>> {
        let is_wrong = |link: &&Link<'_>, effects: &[Effect]| {
            let Some(action) = self.replicas.request_of(link.delivery).map(|write| &write.action) else {
                return false;
            };
            let written =
                action.written().filter(|_| effects.contains(&link.effect) && self.concerns_key(link));
            written.is_some_and(|written| {
                let [seen, due] = [value, expected].map(|text| match action {
                    _ if written.is_empty() => usize::from(text.is_empty()),
                    Action::Append(_) => text.matches(written).count(),
                    // Elsewhere, its value could be part of another one.
                    _ => usize::from(text.starts_with(written)),
                });
                if link.effect == Effect::Write { seen < due } else { seen > due }
            })
        };
        let find = |effects| self.lineage.links.iter().find(|link| is_wrong(link, effects));
        let link = find(&[Effect::Duplicate, Effect::Rejected]).or_else(|| find(&[Effect::Write]))?;
        Some(Fault::Unlocated(link.clone()))
    }

    /// The latest stale step that has changed the shard, valid step that has not, or copy that differs in it.
    fn wrong_step(&self) -> Option<Link<'a>> {
        let is_shards =
            |write: &Write| write.field.shard().is_none_or(|shard| Some(shard) == self.request.shard);
        let has_effect = |link: &Link<'a>| {
            self.replicas
                .effects(link.delivery)
                .any(|(_, writes)| is_shards(&writes[0]) && !self.replicas.is_local(&writes[0].field))
        };
        let is_watched = self.lineage.links.iter().any(has_effect);
        let is_foreign = |link: &Link<'a>| {
            self.replicas.request_of(link.delivery).is_some_and(|other| other.shard != self.request.shard)
                && self
                    .replicas
                    .effects(link.delivery)
                    .any(|(_, writes)| writes[0].field.shard() == self.request.shard)
        };
        let step = self.lineage.links.iter().rfind(|link| {
            link.delivery.is_exact
                && match link.effect {
                    Effect::StaleStep => has_effect(link),
                    Effect::Step => is_watched && !has_effect(link),
                    _ => is_foreign(link),
                }
        });
        let copy = self.damaging_copy(step.or(self.lineage.links.last())?, &[]);
        copy.map(|(copy, _)| copy).or(step.cloned())
    }

    /// For a retried request, the latest copy that differs in what its first entry has stored, such as its result.
    pub(super) fn copy_without_result(&self) -> Option<(Link<'a>, Vec<Difference<'a>>)> {
        let id = self.replicas.trace.request_id(self.event)?;
        let links = &self.lineage.links;
        let first = links.iter().position(|link| link.delivery.request() == Some(id))?;
        let written: Vec<&Write> =
            self.replicas.effects(links[first].delivery).flat_map(|(_, writes)| writes).collect();
        if written.is_empty() {
            return None;
        }
        let (copy, differences) = self.damaging_copy(links.last()?, &written)?;
        let is_later = links[first..].iter().any(|link| link.delivery.event == copy.delivery.event);
        is_later.then_some((copy, differences))
    }

    /// The links up to `last`, latest first.
    pub(super) fn back_from(&self, last: &Link<'_>) -> impl Iterator<Item = &Link<'a>> {
        self.lineage.links.iter().rev().skip_while(|link| link.delivery.event != last.delivery.event)
    }

    /// The latest copy up to `last` that differs in one of the `written` elements or, if there are none, in the
    /// shard. The most relevant differences come first.
    pub(super) fn damaging_copy(
        &self,
        last: &Link<'_>,
        written: &[&Write],
    ) -> Option<(Link<'a>, Vec<Difference<'a>>)> {
        let key = self.request.key.as_deref().map(self.watched_text);
        let is_relevant = |Difference { field, key, .. }: &Difference<'_>| match written {
            [] => field.shard().is_none_or(|shard| Some(shard) == self.request.shard),
            _ => written.iter().any(|write| (&*write.field, write.key.as_deref()) == (field, *key)),
        };
        self.back_from(last).filter(|link| link.source.is_some()).take(CHECKS_MAX).find_map(|link| {
            let mut found = differences(self.replicas, link);
            found.sort_by_key(|one| (!is_relevant(one), one.key != key.as_deref()));
            is_relevant(found.first()?).then(|| (link.clone(), found))
        })
    }
}
