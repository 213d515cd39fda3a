//! Chooses the code and the events for a fault behind a wrong reply.

use super::lineage::{Effect, Link};
use super::origin::{Fault, Observation};
use super::replicas::{Delivery, Input};
use super::{Case, code, copies};

use crate::analysis::positions::{Position, step, step_of_event};
use crate::describe::seconds;
use crate::execution::WaitKind;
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
        match fault {
            Fault::Delivery(link, write) => self.wrong_delivery(observed, &link, write),
            Fault::Unlocated(link) => self.unlocated(observed, &link),
            Fault::EarlyReply(reply) => {
                (self.life.request, self.life.abnormal) = (trace.request_id(reply), Some(reply));
                self.show(
                    format!(
                        "with which {} replied Ok to a request that it had not applied",
                        self.name(reply)
                    ),
                    code::reply(trace, reply),
                );
            }
            Fault::WrongReply => self.wrong_reply(observed),
            Fault::Unmodelled => {
                let Some(link) = observed.lineage.links.last() else { return };
                let write =
                    replicas.effects(link.delivery).next().and_then(|(update, _)| code::write(trace, update));
                self.show(
                    self.ran_for(link.delivery),
                    write.or_else(|| code::decision(replicas, link.delivery)),
                );
                self.add_earlier(observed, link);
            }
        }
    }

    pub(super) fn ran_for(&self, delivery: &Delivery<'_>) -> String {
        let request = delivery.request().map(|id| format!(", {}", self.trace.requests.list[id].text));
        let input =
            if matches!(delivery.input, Input::Entry(_)) { "entry" } else { "the snapshot up to entry" };
        format!(
            "that {} ran for {input} {}{}",
            self.name(delivery.event),
            delivery.index,
            request.unwrap_or_default()
        )
    }

    fn wrong_reply(&mut self, observed: &Observation<'a>) {
        let (trace, event) = (self.trace, observed.event);
        let mut title =
            format!("with which {} replied {}", self.name(event), abridged(&trace.events[event].text, 24));
        let mut position = code::reply(trace, event);
        match (observed.reply, observed.lineage.value(), self.replicas.behind(event)) {
            (Reply::Value(value), Some(stored), Some(entry)) if **value != *stored => {
                title += &format!(", although it stored {}", abridged(&(observed.watched_text)(&stored), 24));
                let is_computed_by_applier = trace.index_of(trace.origin(event).cause) == Some(entry.event);
                // A handler that stalled may have read a later state itself.
                let has_stalled = trace
                    .execution
                    .waits_of(trace.origin(event).wait)
                    .any(|wait| wait.kind == WaitKind::Stall);
                position = match is_computed_by_applier {
                    true if has_stalled => code::handler_decision(trace, event),
                    true => code::decision(self.replicas, entry),
                    false => code::read(trace, event, &(observed.watched_text)(value))
                        .or_else(|| step_of_event(trace, event)),
                };
            }
            (.., None) => title += ", without applying an entry for it",
            _ => {}
        }
        self.show(title, position);
        self.life.abnormal = Some(event);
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
    }

    fn wrong_delivery(&mut self, observed: &Observation<'a>, link: &Link<'a>, write: Option<&'a Update>) {
        let (trace, replicas, delivery) = (self.trace, self.replicas, link.delivery);
        if let Some(foreign) =
            write.filter(|update| update.cause != Some(delivery.event) && !update.is_initial)
        {
            let title = format!(
                "with which {} changed this key at {}, outside the order of the log",
                self.name(delivery.event),
                seconds(foreign.at)
            );
            self.life.related.insert(delivery.event);
            return self.show(title, code::write(trace, foreign));
        }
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
            self.explanation.copy = copies::section(replicas, &copy, &differences);
            return self.wrong_copy(&copy);
        }
        if link.source.is_some() {
            return self.wrong_copy(link);
        }
        let position = self.key_line(link, write);
        self.step_back(observed, link, &written, position);
        let remark = match (link.effect, write) {
            (Effect::Duplicate, _) => ", a duplicate",
            (Effect::StaleStep, _) => ", which should have no effect",
            (Effect::Rejected, _) => ", although the shard is not served",
            (Effect::Write, None) => ", without writing it",
            (Effect::Step, _) if written.is_empty() => ", without any effect",
            _ => "",
        };
        let title = self.ran_for(delivery) + remark;
        // If the condition calls a predicate, that has made the decision.
        match position
            .filter(|&at| !remark.is_empty() && code::is_decision(trace, step(trace, at)))
            .and_then(|at| code::callee(trace, at))
        {
            Some(query) => {
                self.show(title, Some(query));
                self.show("that called it".into(), position);
            }
            None => self.show(title, position),
        }
    }

    /// The condition that admitted or dropped a request, or else the statement that wrote the wrong value.
    fn key_line(&self, link: &Link<'a>, write: Option<&'a Update>) -> Option<Position> {
        let (trace, replicas) = (self.trace, self.replicas);
        let is_lost = write.is_none() && matches!(link.effect, Effect::Write | Effect::Unrelated);
        let Some(update) =
            write.or_else(|| Some(replicas.effects(link.delivery).next()?.0)).filter(|_| !is_lost)
        else {
            // If it has changed something else, such as its session, it has passed the conditions before that.
            let other = replicas
                .effects(link.delivery)
                .last()
                .filter(|_| link.effect == Effect::Write)
                .and_then(|(update, _)| code::write(trace, update));
            let decision = code::decision(replicas, link.delivery);
            return if other > decision {
                other.and_then(|write| code::end_of_call(trace, write))
            } else {
                decision
            };
        };
        let write = code::write(trace, update)?;
        let guards = code::guards(trace, write);
        let guard = match link.effect {
            // A shard's status is checked first, and a number last.
            Effect::Rejected => guards.first(),
            Effect::Duplicate | Effect::StaleStep => guards
                .iter()
                .rfind(|&&guard| {
                    code::compares(trace, guard)
                        && step(trace, guard).frame.function == step(trace, write).frame.function
                })
                .or(guards.last()),
            _ => None,
        };
        Some(guard.copied().unwrap_or(write))
    }

    fn wrong_copy(&mut self, copy: &Link<'a>) {
        let (trace, event) = (self.trace, copy.delivery.event);
        self.life.related.extend(self.life.abnormal.replace(event));
        let title = match copy.delivery.input {
            Input::Start => format!("with which {} restarted", self.name(event)),
            _ => self.ran_for(copy.delivery),
        };
        let restore = code::restore(self.replicas, copy.delivery);
        self.show(title, restore);
        self.show(
            "that this statement called".into(),
            restore.and_then(|restore| code::callee(trace, restore)),
        );
        let is_ignored =
            copy.delivery.input == Input::Snapshot && self.replicas.effects(copy.delivery).next().is_none();
        if let Some(source) = copy.source.filter(|_| !is_ignored) {
            self.show(
                format!("with which {} made the copy", self.name(source.event)),
                code::encoding(trace, source, copy.effect == Effect::Restore),
            );
        }
        if let Some(Request { action: Action::Install(_, data), .. }) =
            self.replicas.request_of(copy.delivery)
            && data.is_empty()
        {
            // Nothing was there to restore.
            self.explanation.evidence.reverse();
        }
    }

    /// Adds the last earlier writes to what `link` has written, or has compared before `position`. A write that had
    /// no business there is the cause.
    fn step_back(
        &mut self,
        observed: &Observation<'a>,
        link: &Link<'a>,
        written: &[&Write],
        position: Option<Position>,
    ) {
        let (trace, replicas) = (self.trace, self.replicas);
        let key = observed.request.key.as_deref().map(observed.watched_text);
        let operands = position.map(|at| code::operands(trace, at)).unwrap_or_default();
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
            _ => writes.iter().filter(|write| is_involved(write)).any(is_decrease),
        };
        if let Some(write) = writes.iter().find(|write| is_abnormal && is_involved(write)) {
            self.life.related.extend(self.life.abnormal.replace(other.delivery.event));
            self.show(
                format!("{}, which changed {}", self.ran_for(other.delivery), write.describe(24)),
                code::write(trace, update),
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

/// Configuration numbers and sequence numbers only grow.
fn is_decrease(write: &Write) -> bool {
    let [old, new] = [&write.old, &write.new].map(|text| text.as_ref()?.parse::<u64>().ok());
    new.is_some() && new < old
}
