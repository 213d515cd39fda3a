//! Coverage probes for the races and boundary values of lab 4. They run only while coverage is being measured.

use std::collections::BTreeSet;

use labrpc::Message;
use shard_types::{Action, Content, ExecuteArgs, Line, SHARDS, Write, shard_of};

use crate::call_log::{Answer, Asked, CallLog, kind_of};
use crate::keys::ODD_KEYS;
use crate::migrations::{MoveRequest, Step};

/// Only a value of one of the two largest size classes makes a shard's data this large.
const LARGE: usize = 20_000;

impl CallLog {
    /// Probes an `Executed` reply.
    pub(super) fn probe_executed(&self, message: &Message<'_>, args: &ExecuteArgs) {
        let (calls, kind) = (self.calls.borrow(), kind_of(args));
        let is_later = |asked: &Asked| matches!(asked, Asked::Operation(other) if other.client == args.client && other.number > args.number);
        if calls.range(message.call..).any(|(_, call)| is_later(&call.asked)) {
            self.context.probe(format_args!("late duplicate {kind}"));
        }
        let is_overtaken = calls.range(message.call..).any(|(_, call)| {
            let Asked::MoveRequest(request) = call.asked else { return false };
            (request.step, request.shard, call.to) == (Step::Delete, shard_of(&args.key), message.from.node)
                && call.answer == Some(Answer::Ok)
        });
        if is_overtaken {
            self.context.probe("operation answered after its shard's Delete");
        }
    }

    /// Probes a step's acknowledgement, before it is recorded. `content` is the shard data that a Freeze returned.
    pub(super) fn probe_step(&self, request: MoveRequest, content: Option<&Content>) {
        let (migrations, calls) = (self.migrations(), self.calls.borrow());
        let latest = migrations.last_answered(Step::Install, request.shard);
        if latest.is_some_and(|latest| latest.number > request.number) {
            self.context.probe(format_args!("stale {}", request.step.name()));
        } else if migrations.answered.contains(&request) {
            self.context.probe(format_args!("duplicate {}", request.step.name()));
        }
        let Some(content) = content else { return };
        let writes = Vec::from_iter(calls.values().filter_map(|call| {
            let Asked::Operation(args) = &call.asked else { return None };
            let Action::Write(Write::Put(value) | Write::Append(value)) = &args.action else { return None };
            let is_executed = shard_of(&args.key) == request.shard && call.answer == Some(Answer::Executed);
            is_executed.then_some((args.key.as_str(), value.len()))
        }));
        let situations = [
            ("an empty shard", writes.is_empty()),
            ("several keys", writes.iter().any(|(key, _)| *key != writes[0].0)),
            ("an odd key", writes.iter().any(|(key, _)| ODD_KEYS.contains(key))),
            ("an empty value", writes.last().is_some_and(|(_, size)| *size == 0)),
            ("a large value", content.0.len() > LARGE),
        ];
        for (what, _) in situations.into_iter().filter(|(_, is_reached)| *is_reached) {
            self.context.probe(format_args!("migration of {what}"));
        }
    }

    /// Probes a new line of the configuration log.
    pub(super) fn probe_line(&self, line: Line, counts: bool) {
        let situation = match line {
            Line::Done(_) if !counts => "repeated done line",
            Line::Config(_) if !counts => "losing line",
            Line::Done(10..) => "two-digit configuration number",
            Line::Done(_) => return,
            Line::Config(config) => match BTreeSet::from(config.owners).len() {
                1 => "configuration of one group",
                SHARDS => "configuration of eight groups",
                _ => return,
            },
        };
        self.context.probe(situation);
    }
}
