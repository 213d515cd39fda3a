//! Explains a call that does not return, by the fate of the request that its client keeps sending.

use std::collections::BTreeSet;
use std::time::Duration;

use super::replicas::Input;
use super::{Case, code};
use crate::analysis::evidence::waiting_thread;
use crate::analysis::focus::exchange;
use crate::analysis::positions::{Position, steps_of};
use crate::analysis::threads::{Obstacle, obstacle, thread_name};
use crate::execution::WaitKind;
use crate::requests::Reply;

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
            Some(Obstacle::Pending(wait)) if wait.since + LONG <= self.question.moment.at => Some(wait),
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
            _ if !is_client => self.show(
                format!("with which {} last replied", trace.names[node]),
                replies.first().and_then(|&reply| code::reply(trace, reply)),
            ),
            _ if trace.events[recent[0]].at + LONG <= self.question.moment.at => return None,
            _ => match code::retry_loop(trace, recent[0]) {
                // Its requests succeed, so it is waiting for something else.
                None if is_served => return None,
                round => self.show(format!("that {} keeps repeating; one round", trace.names[node]), round),
            },
        }
        Some(())
    }

    /// Returns true if a server accounts for these rejections, so that the client is right to retry.
    fn blame_server(&mut self, replies: &[usize], has_tried_one: bool) -> bool {
        let (trace, replicas) = (self.trace, self.replicas);
        if let Some(&rejection) = replies.iter().find(|&&reply| trace.reply(reply) == Some(&Reply::NotHere)) {
            if replicas.before(rejection).is_some_and(|last| last.input == Input::Start) {
                let title = format!(
                    "with which {} replied NotHere, without having applied any entry since its start",
                    self.name(rejection)
                );
                self.show(title, code::reply(trace, rejection));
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
        let name = self.name(reply);
        match delivery.filter(|delivery| delivery.event < reply) {
            Some(delivery) => {
                self.life.abnormal = Some(reply);
                self.show(
                    format!("with which {name} replied WrongLeader, after it had applied the request"),
                    code::reply(trace, reply),
                );
                if has_timed_out {
                    self.show(
                        self.ran_for(delivery) + ", while its handler waited",
                        code::completion(trace, delivery),
                    );
                    // A handler that waits on a channel decides nothing itself.
                    if trace
                        .execution
                        .waits_of(trace.origin(reply).wait)
                        .any(|wait| wait.kind == WaitKind::Message && wait.has_timed_out)
                    {
                        self.explanation.evidence.reverse();
                    }
                }
            }
            None if !has_timed_out => self.show(
                format!("with which {name} replied WrongLeader, before its entry was applied"),
                code::reply(trace, reply),
            ),
            // That server may be a deposed leader.
            None if has_tried_one && trace.servers > 1 => return false,
            None => self.backlog(reply),
        }
        true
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
    /// sleeps or has exited.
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
        if let Some(one) = execution
            .activations
            .iter()
            .rfind(|one| Some(one.thread) == applier && execution.threads[one.thread].has_exited)
        {
            let last = steps_of(trace, one.id)
                .len()
                .checked_sub(1)
                .map(|step| Position { activation: one.id, step });
            self.show(format!("after which {} exited", thread_name(trace, one.thread)), last);
        }
    }
}
