//! Chooses the code and the events for a fault behind a wrong reply.

use super::copies::Difference;
use super::lineage::{Effect, Link};
use super::origin::{Fault, Observation};
use super::transactions::WrongStep;
use super::{Case, code, copies};
use crate::analysis::calls::result_sender;
use crate::analysis::piece::Evidence;
use crate::analysis::replicas::Input;
use crate::requests::{Action, Reply, Request};
use crate::variables::{Update, Write, abridged};

/// The number of earlier deliveries that a life shows.
const EARLIER_MAX: usize = 2;

impl<'a> Case<'a> {
    pub(super) fn damage(&mut self, observed: &Observation<'a>, fault: Fault<'a>) {
        let (trace, replicas, event) = (self.trace, self.replicas, observed.event);
        let links = observed.lineage.links.iter().rev();
        let is_suspect = |link: &&Link<'_>| {
            replicas.request_of(link.delivery).is_none_or(|request| request.key.is_none())
                || !matches!(link.effect, Effect::Unrelated | Effect::Write)
        };
        self.explanation.suspects.extend(
            links
                .filter(is_suspect)
                .flat_map(|link| link.source.into_iter().chain([link.delivery]))
                .map(|delivery| delivery.event),
        );
        self.life.request = trace.request_id(event);
        self.life.related.insert(event);
        if let Reply::Value(value) = observed.reply {
            self.life.value = Some((observed.watched_text)(value));
        }
        match fault {
            Fault::Delivery(link, write) => self.wrong_delivery(observed, &link, write),
            Fault::Step(step) => self.wrong_step(step),
            Fault::Copy(copy, differences, related) => {
                self.life.related.extend(related);
                self.wrong_copy(&copy, &differences);
            }
            Fault::Vote(value) => self.wrong_vote(observed, &value),
            Fault::Unlocated(link) => self.unlocated(observed, &link),
            Fault::EarlyReply(reply) => {
                (self.life.request, self.life.abnormal) = (trace.request_id(reply), Some(reply));
                self.show_reply(reply, " to a request that it had not applied");
            }
            Fault::WrongReply => self.wrong_reply(observed),
            Fault::Unmodelled => {
                let Some(link) = observed.lineage.links.last() else { return };
                match observed.source_of_reply() {
                    Some(first) => {
                        self.life.abnormal = Some(first.delivery.event);
                        self.show_delivery(first.delivery, ", which stored that reply");
                    }
                    None => self.show_delivery(link.delivery, ""),
                }
                self.add_earlier(observed, link);
            }
        }
        let sender = result_sender(trace, event);
        for evidence in &mut self.explanation.evidence {
            evidence.reply = evidence.reply.or(sender);
        }
    }

    fn wrong_step(&mut self, WrongStep { link, write, remark, related }: WrongStep<'a>) {
        let delivery = link.delivery;
        self.life.request = delivery.request();
        self.life.abnormal = Some(delivery.event);
        self.life.related.extend(related);
        match write {
            Some(update) => self.show_write(self.ran_for(delivery) + &remark, update),
            None => self.show_delivery(delivery, &remark),
        }
    }

    /// Shows a Prepare, with the iteration in which it last had the wrong `value`.
    fn wrong_vote(&mut self, observed: &Observation<'a>, value: &str) {
        let Some(link) = observed.lineage.links.last() else { return };
        self.life.abnormal = Some(link.delivery.event);
        self.show_delivery(link.delivery, "");
        if let Some(evidence) = self.explanation.evidence.last_mut() {
            evidence.key =
                evidence.end.and_then(|end| code::last_with_value(self.trace, end, &format!("{value:?}")));
        }
    }

    fn wrong_reply(&mut self, observed: &Observation<'a>) {
        let (trace, event) = (self.trace, observed.event);
        self.life.abnormal = Some(event);
        if let Some((copy, differences)) = observed.copy_without_result() {
            return self.wrong_copy(&copy, &differences);
        }
        match self.replicas.behind(event) {
            Some(entry) => {
                self.show_reply(event, "");
                self.show_delivery(entry, "");
            }
            None => self.show_reply(event, ", without applying an entry for it"),
        }
        // The last write that any server had acknowledged shows what the reply should have been.
        let is_write = |&other: &usize| {
            trace.reply(other).is_some_and(Reply::is_success)
                && trace.request_id(other).map(|id| trace.request(id)).is_some_and(|write| {
                    write.key == observed.request.key && write.action.written().is_some()
                })
        };
        self.life.related.extend((0..event).rfind(is_write));
    }

    /// Shows the life of a write, with the last copy and the last stale request that followed it.
    fn unlocated(&mut self, observed: &Observation<'a>, link: &Link<'a>) {
        self.life.request = link.delivery.request();
        self.explanation.suspects.insert(0, link.delivery.event);
        let later = Vec::from_iter(
            observed.lineage.links.iter().skip_while(|other| other.delivery.request() != self.life.request),
        );
        let (own, others): (Vec<&Link<'_>>, _) =
            later.into_iter().partition(|other| other.delivery.request() == self.life.request);
        let client = |link: &Link<'_>| {
            self.replicas
                .request_of(link.delivery)
                .and_then(|request| request.session)
                .map(|(client, _)| client)
        };
        let is_stale = |other: &&&Link<'_>| {
            other.effect == Effect::StaleStep
                || (other.effect == Effect::Duplicate
                    && client(other) == client(link)
                    && other.delivery.event < link.delivery.event)
        };
        let shown = [
            own.first(),
            own.last(),
            others.iter().rfind(|other| other.source.is_some()),
            others.iter().rfind(is_stale),
        ];
        self.life.related.extend(shown.into_iter().flatten().map(|link| link.delivery.event));
        if link.effect != Effect::Write && own.len() <= 2 {
            self.life.abnormal = Some(link.delivery.event);
        }
        if own.len() <= 2 && others.iter().all(|other| other.source.is_none()) {
            self.show_delivery(link.delivery, "");
        }
    }

    fn wrong_delivery(&mut self, observed: &Observation<'a>, link: &Link<'a>, write: Option<&'a Update>) {
        let (replicas, delivery) = (self.replicas, link.delivery);
        (self.life.request, self.life.abnormal) = (delivery.request(), Some(delivery.event));
        let original = observed
            .back_from(link)
            .find(|other| other.effect == Effect::Write && other.delivery.request() == delivery.request());
        self.life.related.extend(original.map(|original| original.delivery.event));
        let written = Vec::from_iter(
            [Some(link), original]
                .into_iter()
                .flatten()
                .flat_map(|link| replicas.effects(link.delivery))
                .flat_map(|(_, writes)| writes),
        );
        if let Some((copy, differences)) =
            observed.damaging_copy(link, if link.source.is_some() { &[] } else { &written })
        {
            return self.wrong_copy(&copy, &differences);
        }
        if link.source.is_some() {
            return self.wrong_copy(link, &[]);
        }
        if link.effect == Effect::Transaction {
            self.name_wrong_value(observed, link);
        } else {
            self.step_back(observed, link, &written);
        }
        let remark = match (link.effect, write) {
            (Effect::Duplicate, _) => ", a duplicate",
            (Effect::StaleStep, _) => ", which should have no effect",
            (Effect::Rejected, _) => ", although the shard is not served",
            (Effect::Write, None) => ", without writing it",
            _ => "",
        };
        // If the entry should have changed nothing, its first write is already wrong.
        let first =
            replicas.effects(delivery).next().filter(|_| !remark.is_empty() && link.effect != Effect::Write);
        match first.map(|(update, _)| update).or(write.filter(|update| update.cause == Some(delivery.event)))
        {
            Some(update) => self.show_write(self.ran_for(delivery) + remark, update),
            None => self.show_delivery(delivery, remark),
        }
        if delivery.event == observed.lineage.links[observed.lineage.links.len() - 1].delivery.event
            && written.is_empty()
        {
            // A request that changed nothing may only have read what the last step left behind.
            let step = observed.back_from(link).find(|other| other.effect == Effect::Step);
            if let Some(step) =
                step.filter(|step| link.effect == Effect::Unrelated && step.delivery.event != delivery.event)
            {
                self.life.related.insert(step.delivery.event);
                self.show_delivery(step.delivery, ", the shard's last migration step");
            }
        }
    }

    /// Says what a step of a transaction should have left, and adds the first Prepare of its attempt.
    fn name_wrong_value(&mut self, observed: &Observation<'a>, link: &Link<'a>) {
        let first = observed.first_prepare(link);
        self.life.related.extend(first.map(|position| observed.lineage.links[position].delivery.event));
        self.life.key = observed.request.key.as_deref().map(observed.watched_text);
        if let Some((key, value)) = observed.request.key.as_ref().zip(link.value.as_ref()) {
            self.explanation.anomaly = Some(format!(
                "On {}, {key:?} went wrong at entry {}, after which it should be {}.",
                self.name(link.delivery.event),
                link.delivery.index,
                abridged(&format!("{value:?}"), 48),
            ));
        }
    }

    /// Shows a snapshot or a migration, with its `differences` from its source if they are known.
    fn wrong_copy(&mut self, copy: &Link<'a>, differences: &[Difference<'a>]) {
        let (replicas, delivery) = (self.replicas, copy.delivery);
        if !differences.is_empty() {
            self.explanation.copy = copies::section(replicas, copy, differences);
        }
        self.life.related.extend(self.life.abnormal.replace(delivery.event));
        // No restore can repair an empty copy, and no copy matters if it is ignored.
        let is_empty = matches!(replicas.request_of(delivery), Some(Request { action: Action::Install(_, data), .. }) if data.is_empty());
        let is_ignored = delivery.input == Input::Snapshot && replicas.effects(delivery).next().is_none();
        if !is_empty {
            self.show_delivery(delivery, "");
        }
        if let Some(source) = copy.source.filter(|_| !is_ignored) {
            let is_snapshot = copy.effect == Effect::Restore;
            let what = if is_snapshot { "took its snapshot" } else { "handed over the shard" };
            let title = format!("with which {} {what}, at entry {}", self.name(source.event), source.index);
            let end = code::encoding(replicas, source, is_snapshot);
            // A Freeze ends in the code that packs the shard, but a snapshot ends in Raft.
            let outline = if is_snapshot { Evidence::up_to } else { Evidence::at };
            self.explanation.evidence.extend(end.map(|end| outline(title, end)));
        }
    }

    /// Adds the last earlier writes to what `link` has written, or has compared. A write that had
    /// no business there is the cause.
    fn step_back(&mut self, observed: &Observation<'a>, link: &Link<'a>, written: &[&Write]) {
        let (trace, replicas) = (self.trace, self.replicas);
        let key = observed.request.key.as_deref().map(observed.watched_text);
        let operands = code::application(replicas, link.delivery)
            .map(|at| code::operands(trace, at))
            .unwrap_or_default();
        let is_involved = |write: &Write| match written {
            [] => {
                write.field.shard().is_none_or(|shard| Some(shard) == observed.request.shard)
                    && write.new.as_deref().is_some_and(|new| operands.contains(&new))
            }
            _ => {
                (key.is_none() || write.key.as_deref() != key.as_deref())
                    && written
                        .iter()
                        .any(|own| own.field == write.field && (write.key.is_none() || own.key == write.key))
            }
        };
        let mut earlier = observed.back_from(link).skip(1).filter(|other| other.source.is_none());
        let last = earlier.find_map(|other| {
            Some((
                other,
                replicas.effects(other.delivery).find(|(_, writes)| writes.iter().any(is_involved))?,
            ))
        });
        let Some((other, (update, writes))) = last.filter(|_| link.effect != Effect::Rejected) else {
            return self.add_earlier(observed, link);
        };
        self.life.related.insert(other.delivery.event);
        let session =
            |link: &Link<'_>| replicas.request_of(link.delivery).and_then(|request| request.session);
        let is_abnormal = match (link.effect, session(link), session(other)) {
            _ if matches!(other.effect, Effect::Duplicate | Effect::Rejected | Effect::StaleStep) => true,
            // Only a later request of the same client may change what recognizes a duplicate.
            (Effect::Duplicate, Some((client, number)), other) => {
                other.is_none_or(|other| other.0 != client || other.1 < number)
            }
            // Configuration numbers and sequence numbers only grow.
            _ => writes.iter().filter(|write| is_involved(write)).any(Write::is_decrease),
        };
        if let Some(write) = writes.iter().find(|write| is_abnormal && is_involved(write)) {
            self.life.related.extend(self.life.abnormal.replace(other.delivery.event));
            self.show_write(
                format!("{}, which changed {}", self.ran_for(other.delivery), write.describe(24)),
                update,
            );
        }
    }

    /// Adds the last migration and transaction steps before `link`.
    fn add_earlier(&mut self, observed: &Observation<'a>, link: &Link<'a>) {
        let steps = observed
            .back_from(link)
            .skip(1)
            .filter(|other| matches!(other.effect, Effect::Step | Effect::Transaction));
        self.life.related.extend(steps.take(EARLIER_MAX).map(|other| other.delivery.event));
    }
}
