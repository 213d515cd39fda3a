//! Follows a reply that contradicts a lock, a resolution or a decision back to the delivery that lost or kept that state.
//!
//! The student's variables have no known meaning. So this asks what the delivery that established the fact has written, and
//! what has become of those elements.

use super::lineage::{Link, execute};
use super::origin::{Fault, Observation};
use super::participant::Contradiction;
use crate::requests::{Action, Reply};
use crate::variables::{Update, Write};

/// A step of two-phase commit at which the state went wrong.
pub(super) struct WrongStep<'a> {
    pub(super) link: Link<'a>,
    pub(super) write: Option<&'a Update>,
    /// Completes the title of its code.
    pub(super) remark: String,
    /// The deliveries that established the fact, and that contradicted it.
    pub(super) related: [usize; 2],
}

fn is_same_element(one: &Write, other: &Write) -> bool {
    one.field == other.field && (one.key == other.key || other.key.is_none())
}

impl<'a> Observation<'a> {
    /// The first contradiction that endangers safety, or else one in the observed reply.
    pub(super) fn transaction_fault(&self) -> Option<Fault<'a>> {
        let links = &self.lineage.links;
        let is_unsafe = |link: &Link<'_>| {
            link.contradiction.is_some_and(|one| !matches!(one, Contradiction::Release { .. }))
        };
        let last = links.len().checked_sub(1)?;
        let is_own = self.replicas.behind(self.event).is_some();
        let noticed = links.iter().position(is_unsafe).or(is_own.then_some(last))?;
        let position = |event: usize| links.iter().position(|link| link.delivery.event == event);
        match links[noticed].contradiction? {
            Contradiction::Lock(event) => self.lost(position(event)?, noticed, "lock its keys", true),
            Contradiction::Resolution(event) => {
                self.lost(position(event)?, noticed, "make later Prepares stale", false)
            }
            Contradiction::Decision(event) => {
                self.lost(position(event)?, noticed, "record the decision", false)
            }
            Contradiction::Release { prepare, resolve } => {
                self.kept(position(prepare)?, resolve.and_then(position), noticed)
            }
        }
    }

    fn writes(&self, link: &Link<'a>) -> impl Iterator<Item = (&'a Update, &'a Write)> {
        let effects = self.replicas.effects(link.delivery);
        effects.flat_map(|(update, writes)| writes.iter().map(move |write| (update, write)))
    }

    fn step(
        &self,
        blamed: usize,
        write: Option<&'a Update>,
        remark: String,
        related: [usize; 2],
    ) -> Fault<'a> {
        let links = &self.lineage.links;
        let related = related.map(|position| links[position].delivery.event);
        Fault::Step(WrongStep { link: links[blamed].clone(), write, remark, related })
    }

    /// The link at `origin` had this `duty`, and the one at `noticed` knows nothing of it. Only a lock can be a string.
    fn lost(&self, origin: usize, noticed: usize, duty: &str, may_be_text: bool) -> Option<Fault<'a>> {
        let links = &self.lineage.links;
        let related = [origin, noticed];
        let is_record =
            |write: &&Write| write.new.as_deref().is_some_and(|new| may_be_text || !new.starts_with('"'));
        let written: Vec<&Write> =
            self.writes(&links[origin]).map(|(_, write)| write).filter(is_record).collect();
        let between = &links[origin + 1..noticed];
        if written.is_empty() {
            // A field that no copy includes may not be watched either.
            if let Some(copy) = between.iter().rfind(|link| link.source.is_some()) {
                return Some(Fault::Copy(
                    copy.clone(),
                    Vec::new(),
                    related.map(|at| links[at].delivery.event),
                ));
            }
            let is_known = links[origin].delivery.is_exact && self.replicas.has_effects();
            let blamed = if is_known { origin } else { noticed };
            let remark = if is_known { format!(", which should {duty}") } else { String::new() };
            return Some(self.step(blamed, None, remark, related));
        }
        if let Some((copy, differences)) = self.damaging_copy(&links[noticed], &written)
            && between.iter().any(|link| link.delivery.event == copy.delivery.event)
        {
            return Some(Fault::Copy(copy, differences, related.map(|at| links[at].delivery.event)));
        }
        for (position, link) in links.iter().enumerate().take(noticed + 1).skip(origin + 1) {
            let is_change =
                |write: &Write| written.iter().any(|own| is_same_element(own, write) && own.new != write.new);
            let change = self.writes(link).find(|(_, write)| is_change(write));
            if let Some((update, _)) = change.filter(|_| link.source.is_none() && link.delivery.is_exact) {
                let remark =
                    format!(", which changed what entry {} had recorded", links[origin].delivery.index);
                return Some(self.step(position, Some(update), remark, related));
            }
        }
        Some(self.step(noticed, None, String::new(), related))
    }

    /// The first Prepare of the attempt to which the step at `link` belongs, by position.
    pub(super) fn first_prepare(&self, link: &Link<'a>) -> Option<usize> {
        let request = self.replicas.request_of(link.delivery)?;
        let attempt = request.action.attempt()?;
        let mut earlier =
            self.lineage.links.iter().take_while(|other| other.delivery.event != link.delivery.event);
        earlier.position(|other| {
            self.replicas.request_of(other.delivery).is_some_and(|own| {
                own.shard == request.shard
                    && matches!(own.action, Action::Prepare { attempt: prepared, .. } if prepared == attempt)
            })
        })
    }

    /// The step or the copy that lost what a Prepare had recorded, if the Resolve at `link` has found none of that.
    pub(super) fn lost_before(&self, link: &Link<'a>) -> Option<Fault<'a>> {
        let links = &self.lineage.links;
        let prepare = self.first_prepare(link)?;
        let is_recorded = |write| self.writes(&links[prepare]).any(|(_, own)| is_same_element(own, write));
        if self.writes(link).any(|(_, write)| is_recorded(write)) {
            return None;
        }
        let resolve = links.iter().position(|other| other.delivery.event == link.delivery.event)?;
        self.lost(prepare, resolve, "record its writes", true).filter(|fault| match fault {
            Fault::Step(step) => step.write.is_some(),
            Fault::Copy(_, differences, _) => !differences.is_empty(),
            _ => false,
        })
    }

    /// The reply at `noticed` shows a lock of the attempt that the link at `prepare` has voted on.
    fn kept(&self, prepare: usize, resolve: Option<usize>, noticed: usize) -> Option<Fault<'a>> {
        let links = &self.lineage.links;
        let is_left = |own: &Write| {
            let mut later = links[prepare + 1..noticed]
                .iter()
                .filter(|link| link.source.is_none())
                .flat_map(|link| self.writes(link));
            own.new.is_some() && !later.any(|(_, write)| is_same_element(own, write))
        };
        let update = self.writes(&links[prepare]).find(|(_, write)| is_left(write)).map(|(update, _)| update);
        // Without variables, the replies decide. That also tells a rerun which steps to record.
        if update.is_none() && self.replicas.has_effects() {
            return None;
        }
        let related = [prepare, noticed];
        Some(match resolve {
            Some(resolve) => {
                self.step(resolve, None, ", which should release the attempt's locks".into(), related)
            }
            None => self.step(prepare, update, ", which should lock nothing".into(), related),
        })
    }

    /// For a vote: a key whose value has gone wrong before, or else a value in the vote that does not follow from the state.
    pub(super) fn wrong_vote(&self) -> Option<(Observation<'a>, Fault<'a>)> {
        /// Each costs a pass over the log.
        const KEYS_MAX: usize = 8;
        let Action::Prepare { operations, .. } = &self.request.action else { return None };
        let mut keys: Vec<&str> = operations.iter().map(|(key, _)| key.as_str()).collect();
        keys.sort_unstable();
        keys.dedup();
        let mut misevaluated = None;
        for key in keys.into_iter().take(KEYS_MAX) {
            let observed = Observation::of_key(self.replicas, self.event, Some(key), self.watched_text)?;
            if let Some(fault) = observed.wrong_value() {
                return Some((observed, fault));
            }
            if misevaluated.is_none()
                && let Some(wrong) = observed.misevaluated(key)
            {
                misevaluated = Some((observed, Fault::Vote(wrong)));
            }
        }
        misevaluated.filter(|_| self.replicas.behind(self.event).is_some())
    }

    /// The first value of `key` in a Yes vote that is wrong. It is empty if the vote lacks a value.
    fn misevaluated(&self, key: &str) -> Option<String> {
        let (Action::Prepare { operations, .. }, Reply::Yes(values)) = (&self.request.action, self.reply)
        else {
            return None;
        };
        let mut value = self.lineage.value()?;
        let mut values = values.iter();
        for (own, action) in operations {
            let voted = if *action == Action::Get { Some(values.next()) } else { None };
            if own != key {
                continue;
            }
            match voted {
                Some(voted) if voted.is_none_or(|voted| **voted != *value) => {
                    return Some(voted.cloned().unwrap_or_default());
                }
                _ => value = execute(action, value),
            }
        }
        None
    }
}
