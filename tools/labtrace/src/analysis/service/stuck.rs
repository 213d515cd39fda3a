//! Explains a call that does not return, by the fate of the request that its client keeps sending.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Case, code};
use crate::analysis::evidence::waiting_thread;
use crate::analysis::focus::exchange;
use crate::analysis::replicas::{Delivery, Input};
use crate::analysis::threads::{Obstacle, obstacle, pending_since};
use crate::execution::WaitKind;
use crate::requests::{Reply, RequestId};

/// The number of a client's last sends that count as recent.
const RECENT_SENDS: usize = 24;

/// Longer than any timeout of a handler or a client.
const LONG: Duration = Duration::from_secs(5);

impl Case<'_> {
    /// `node` is a client, or the server of a script. Returns `None` if no request is unfinished, or a lock blocks it.
    pub(super) fn stuck(&mut self, node: usize) -> Option<()> {
        let (trace, is_client) = (self.trace, self.trace.is_client(node));
        let servers = Vec::from_iter(1..=trace.servers);
        let waiting = obstacle(trace, self.question, &servers);
        let receiver = |send: usize| trace.events[send].message().map_or(0, |message| message.to);
        let is_own = |&event: &usize| {
            trace.sent_request(event).is_some()
                && (trace.events[event].node == node || receiver(event) == node)
        };
        let recent = Vec::from_iter((0..self.end).rev().filter(is_own).take(RECENT_SENDS));
        let send = *recent.iter().find(|&&send| trace.is_server(receiver(send))).or(recent.first())?;
        let tried =
            BTreeSet::from_iter(recent.iter().map(|&send| receiver(send)).filter(|&to| trace.is_server(to)));
        let handler = match waiting {
            Some(Obstacle::Pending(wait)) if pending_since(trace, wait) + LONG <= self.question.moment.at => {
                Some(wait)
            }
            _ => None,
        };
        let arrival =
            handler.and_then(|wait| trace.index_of(trace.execution.waits_of(Some(wait.id)).last()?.receipt));
        let rejected = self.last_moment().find(|&event| trace.reply(event).is_some());
        let id = trace.request_id(rejected.or(arrival).filter(|_| !is_client).unwrap_or(send));
        let replies = Vec::from_iter(
            (*recent.last()?..self.end)
                .rev()
                .filter(|&event| trace.reply(event).is_some() && trace.request_id(event) == id),
        );
        let is_served = replies.iter().any(|&reply| trace.reply(reply).is_some_and(Reply::is_success));
        if matches!(waiting, Some(Obstacle::Blocking(_)))
            || (!is_client && (is_served || self.question.line.is_some()))
        {
            return None;
        }
        self.life.request = id.filter(|_| !is_served && trace.is_server(receiver(send)));
        if is_client
            && let Some(stuck) = id
            && let Some(other) = trace.overtaking_request(stuck)
        {
            self.concurrent_operations(node, stuck, other);
            return Some(());
        }
        if is_client && self.blame_lock(node, recent[recent.len() - 1]) {
            return Some(());
        }
        match waiting {
            Some(Obstacle::Pending(wait))
                if replies.first().is_none_or(|&reply| reply < send) && handler.is_some() =>
            {
                self.explanation.evidence.extend(waiting_thread(trace, wait));
            }
            _ if !is_served && self.blame_server(&replies, is_client && tried.len() == 1) => {}
            Some(Obstacle::Pending(wait)) if !is_client => {
                self.explanation.evidence.extend(waiting_thread(trace, wait))
            }
            _ if !is_client => {
                let has_entry = |reply| {
                    exchange(trace, reply)
                        .is_none_or(|one| self.replicas.proposals.entries.contains_key(&one.arrival))
                };
                if let Some(&last) = replies.first() {
                    self.show_reply(last, if has_entry(last) { "" } else { ", without creating an entry" });
                }
            }
            _ if trace.events[recent[0]].at + LONG <= self.question.moment.at => return None,
            _ => match code::retry_loop(trace, recent[0]) {
                // Its requests succeed, so it is waiting for something else.
                None if is_served => return None,
                round => self.show(format!("that {} keeps repeating", trace.names[node]), round),
            },
        }
        Some(())
    }

    /// The client on `node` has had the request `other` served while it was still sending `stuck`. Shows both callers.
    fn concurrent_operations(&mut self, node: usize, stuck: RequestId, other: RequestId) {
        let trace = self.trace;
        let name = &trace.names[node];
        let text = |id: RequestId| &trace.requests.list[id].text;
        self.explanation.anomaly = Some(format!(
            "{name} had two operations of one client in progress: {} overtook {}, which servers may now reject \
             forever. Threads that share a client need a lock.",
            text(other),
            text(stuck)
        ));
        for id in [stuck, other] {
            if let Some(send) = (0..self.end).find(|&event| trace.sent_request(event) == Some(id)) {
                self.explanation.suspects.push(send);
                self.show(format!("with which {name} sent {}", text(id)), code::sending(trace, send));
            }
        }
    }

    /// Returns true if the last lock that `client` has met since an event should not exist.
    fn blame_lock(&mut self, client: usize, since: usize) -> bool {
        let trace = self.trace;
        let receipts = (since..self.end).rev().filter(|&event| trace.events[event].node == client);
        let locked = receipts
            .map(|event| trace.send_event(event))
            .find(|&reply| matches!(trace.reply(reply), Some(Reply::Locked(_))));
        let Some(observed) =
            locked.and_then(|reply| self.observe(reply)).filter(|observed| !observed.lineage.has_gap)
        else {
            return false;
        };
        observed.transaction_fault().map(|fault| self.damage(&observed, fault)).is_some()
    }

    /// Returns true if a server accounts for these rejections, so that the client is right to retry.
    fn blame_server(&mut self, replies: &[usize], has_tried_one: bool) -> bool {
        let (trace, replicas) = (self.trace, self.replicas);
        if let Some(&rejection) = replies.iter().find(|&&reply| trace.reply(reply) == Some(&Reply::NotHere)) {
            if replicas.before(rejection).is_some_and(|last| last.input == Input::Start) {
                self.show_reply(rejection, ", without having applied any entry since its start");
                return true;
            }
            let Some(observed) = self.observe(rejection) else { return false };
            let fault = observed.fault().filter(|fault| fault.is_origin() || self.question.is_scripted);
            return fault.map(|fault| self.damage(&observed, fault)).is_some();
        }
        let entry = |reply: usize| {
            let arrival = exchange(trace, reply)?.arrival;
            Some((reply, replicas.next_at(arrival, replicas.proposals.entries.get(&arrival)?.index)))
        };
        let Some((reply, delivery)) = replies.iter().find_map(|&reply| entry(reply)) else { return false };
        self.life.related.insert(reply);
        self.add_last_writer(reply);
        let mut waits = trace.execution.waits_of(trace.origin(reply).wait);
        let has_timed_out = waits.any(|wait| wait.has_timed_out && wait.kind != WaitKind::Stall);
        match delivery.filter(|delivery| delivery.event < reply) {
            // Another leader has overwritten the entry, so the rejection is right.
            Some(other) if other.input != Input::Snapshot && other.request() != trace.request_id(reply) => {
                return false;
            }
            Some(delivery) => self.unanswered_entry(reply, delivery, has_timed_out),
            None if !has_timed_out => self.show_reply(reply, ", before its entry was applied"),
            // That server may be a deposed leader.
            None if has_tried_one && trace.servers > 1 => return false,
            None => self.backlog(reply),
        }
        true
    }

    /// A server has rejected a request with `reply`, although its service had received that request's index.
    fn unanswered_entry(&mut self, reply: usize, delivery: &Delivery<'_>, has_timed_out: bool) {
        let replicas = self.replicas;
        self.life.abnormal = Some(reply);
        // If the state has the index of the last entry, even a duplicate changes it.
        let is_ignored = |one: &&Delivery<'_>| {
            one.request().is_some() && one.updates.iter().all(|update| update.cause != Some(one.event))
        };
        if let Some(first) =
            replicas.since_start(delivery).take_while(is_ignored).last().filter(|_| replicas.has_counter())
        {
            self.life.related.insert(first.event);
            self.show_delivery(first, "; neither this entry nor a later one changed its state");
        } else if has_timed_out {
            self.show(
                self.ran_for(delivery) + ", which it received before its handler replied",
                code::iteration(self.trace, delivery),
            );
        }
        self.show_reply(reply, ", after its service had reached the request's index");
    }

    /// Adds the last entry that wrote an element which the handler behind `reply` then changed, such as a stored
    /// result.
    fn add_last_writer(&mut self, reply: usize) {
        let (trace, replicas) = (self.trace, self.replicas);
        let activation = trace.origin(reply).activation;
        let updates =
            trace.updates.iter().filter(|update| activation.is_some() && update.activation == activation);
        let changed =
            Vec::from_iter(updates.flat_map(|update| &update.writes).map(|write| (&write.field, &write.key)));
        let mut earlier = replicas.before(reply).into_iter().flat_map(|last| replicas.since_start(last));
        let writer = earlier.find(|delivery| {
            replicas
                .effects(delivery)
                .flat_map(|(_, writes)| writes)
                .any(|write| changed.contains(&(&write.field, &write.key)))
        });
        self.life.related.extend(writer.map(|writer| writer.event));
    }

    /// The entry behind `reply` is not committed, or waits behind others. Shows how far the applier is, and where it
    /// sleeps.
    fn backlog(&mut self, reply: usize) {
        let (trace, execution) = (self.trace, &self.trace.execution);
        let Some(last) = self.replicas.before(reply) else { return };
        self.life.related.insert(last.event);
        // In a cluster, the last delivery may still be in the channel.
        let causes = Vec::from_iter(
            self.replicas.since_start(last).take(2).map(|one| Some(trace.sources[one.event].serial)),
        );
        let applier =
            execution.activations.iter().find(|one| causes.contains(&one.cause)).map(|one| one.thread);
        let sleep = execution
            .waits_at(self.question.moment.at)
            .find(|wait| wait.kind == WaitKind::Sleep && Some(wait.thread) == applier);
        self.explanation.evidence.extend(sleep.and_then(|wait| waiting_thread(trace, wait)));
    }
}
