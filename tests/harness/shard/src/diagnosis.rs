//! What the harness observed about the operations that make a lab 4 history non-linearizable.
//!
//! A lost or duplicated write looks the same whether a migration, a snapshot or a session is at fault, so the report
//! does not name a cause. Instead, it traces the written value through snapshots and shard data.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use harness_core::Timeline;
use harness_kv::{History, ServiceChecks, SnapshotHistory, has_value, shows_values};
use labcheck::{Background, KvOutcome, KvWitness, OpId};
use labrpc::NodeId;
use labshard::{Action, ExecuteArgs, GroupId, ShardId, Write, shard_of};

use crate::call_log::{Acknowledged, Asked, CallLog, Topic, call_of};
use crate::migrations::Step;

/// The maximum number of operations to describe.
const SHOWN: usize = 4;

/// The service checks for each group.
type Checks = BTreeMap<GroupId, Rc<ServiceChecks>>;

/// A server's `Executed` reply.
struct Confirmation {
    operation: OpId,
    /// The sequence number in the request.
    number: u64,
    server: NodeId,
    at: Duration,
}

impl CallLog {
    /// Returns the facts observed about a non-linearizable history, and the events up to `end`.
    pub(super) fn explain(
        &self,
        checks: &Checks,
        history: &History,
        witness: &KvWitness,
        end: Duration,
    ) -> (Option<Background>, Timeline) {
        let operations = Vec::from_iter(witness.operations.iter().map(|&id| (id, history.calls_during(id))));
        let operation_of = |topic| {
            let Topic::Answer(client, call) = topic else { return None };
            let found = operations.iter().find(|(_, (by, calls))| *by == client && calls.contains(&call));
            found.map(|(id, _)| (*id, call))
        };
        let (notes, calls) = (self.notes.borrow(), self.calls.borrow());
        let confirmations = Vec::from_iter(notes.iter().filter(|note| note.at <= end).filter_map(|note| {
            let (operation, call) = operation_of(note.topic)?;
            let Asked::Operation(args) = &calls.get(&call)?.asked else { return None };
            Some(Confirmation { operation, number: args.number, server: note.node, at: note.at })
        }));
        let seen = self.facts(checks, history, witness, &confirmations, end).join("\n");
        let servers = Vec::from_iter(confirmations.iter().map(|one| (one.server, one.at)));
        let label = |topic| operation_of(topic).map(|(id, _)| id.to_string());
        let timeline = self.timeline(Some(shard_of(&witness.key)), end, &servers, label);
        (Some(Background { seen, cause: String::new() }), timeline)
    }

    fn facts(
        &self,
        checks: &Checks,
        history: &History,
        witness: &KvWitness,
        confirmations: &[Confirmation],
        end: Duration,
    ) -> Vec<String> {
        let (writer, shard) = (self.context.trace().lock(), shard_of(&witness.key));
        let snapshots = SnapshotHistory::of(writer.trace());
        let lost = confirmations
            .iter()
            .find_map(|one| self.first_loss(checks, history, &snapshots, one, shard, end));
        let mut facts = Vec::from_iter(lost.iter().flat_map(|text| text.lines()).map(str::to_owned));
        for &id in &witness.operations[witness.operations.len().saturating_sub(SHOWN)..] {
            let own = confirmations.iter().filter(|one| one.operation == id);
            let mut servers = Vec::from_iter(own.clone().map(|one| self.name(one.server)));
            servers.dedup();
            if !servers.is_empty() {
                let label = history.label(id, own.map(|one| one.number));
                facts.push(format!("{label} was acknowledged by {}.", servers.join(", then by ")));
            }
        }
        facts.extend(witness.operations.iter().rev().find_map(|&get| self.late_put(history, get)));
        let begun = confirmations.first().map_or(end, |first| first.at);
        facts.extend(self.moves_between(shard, begun, end));
        for one in confirmations {
            let restored = snapshots.restored(one.server, begun..one.at).filter(|fact| !facts.contains(fact));
            facts.extend(restored);
        }
        facts
    }

    /// Describes the put whose value `get` observed, if a duplicate of it was acknowledged after another write.
    fn late_put(&self, history: &History, get: OpId) -> Option<String> {
        let (operation, invoked) = (history.operations().get(get)?, history.invoked_at(get));
        let KvOutcome::Ok(Some(read)) = &operation.outcome else { return None };
        let (notes, calls) = (self.notes.borrow(), self.calls.borrow());
        let writes = Vec::from_iter(notes.iter().filter(|note| note.at <= invoked).filter_map(|note| {
            let Topic::Answer(_, call) = note.topic else { return None };
            let Asked::Operation(args) = &calls.get(&call)?.asked else { return None };
            (args.key == operation.key && args.action != Action::Get).then_some((note, &**args))
        }));
        let is_observed = |args: &ExecuteArgs| match &args.action {
            Action::Write(Write::Put(value)) => !value.is_empty() && read.starts_with(value),
            _ => false,
        };
        let first = writes.iter().position(|(_, args)| is_observed(args))?;
        let last = writes.iter().rposition(|(_, args)| is_observed(args))?;
        let (again, put) = writes[last];
        writes[first..last].iter().any(|(_, args)| !is_observed(args)).then(|| {
            format!(
                "{get} observed the value of {}, which was acknowledged at {:.3} s.\n\
                 After other writes, {} acknowledged a duplicate of that put at {:.3} s.",
                call_of(put),
                writes[first].0.at.as_secs_f64(),
                self.name(again.node),
                again.at.as_secs_f64()
            )
        })
    }

    /// Follows a confirmed write from group to group, and describes the first snapshot or shard data that lacks it.
    fn first_loss(
        &self,
        checks: &Checks,
        history: &History,
        snapshots: &SnapshotHistory<'_>,
        write: &Confirmation,
        shard: ShardId,
        end: Duration,
    ) -> Option<String> {
        let (value, until) = history.lasting_value(write.operation)?;
        let (steps, until) = (self.steps.borrow(), until.min(end));
        let span = history.invoked_at(write.operation)..until;
        let mut later = steps.iter().filter(|step| step.request.shard == shard && span.contains(&step.at));
        let is_readable =
            steps.iter().filter_map(|step| step.content.as_ref()).any(|data| shows_values(&data.0));
        let (mut server, mut since, mut arrival) = (write.server, write.at, String::new());
        loop {
            let group = self.group_of(server)?;
            let freeze = later.find(|step| (step.request.step, step.request.group) == (Step::Freeze, group));
            // After a Freeze, the group may delete the shard at any time.
            let held = since..freeze.map_or(until, |freeze| freeze.at);
            if let Some(lacking) = snapshots.lacking(checks.get(&group)?, value, server, held) {
                return Some(lacking + &arrival);
            }
            let Acknowledged { at, node, request, content } = freeze?;
            if !has_value(&content.as_ref()?.0, value) {
                // A write confirmed much later may have been executed after the shard migrated back.
                let has_returned = later.any(|step| {
                    (step.request.step, step.request.group) == (Step::Install, group) && step.at < write.at
                });
                let restored = snapshots.restored(*node, write.at..*at).unwrap_or_default();
                return (is_readable && !has_returned).then(|| {
                    let (name, at) = (self.name(*node), at.as_secs_f64());
                    format!("{value:?} is not in the data that {name} returned for {request} at {at:.3} s.\n{restored}")
                });
            }
            let install = later.find(|step| step.request.step == Step::Install)?;
            (server, since) = (install.node, install.at);
            arrival = format!("\nIt reached {} with {}.", install.request.group, install.request);
        }
    }

    /// Describes a shard's migrations and duplicate Installs between two times.
    fn moves_between(&self, shard: ShardId, from: Duration, to: Duration) -> Vec<String> {
        let (steps, notes, span) = (self.steps.borrow(), self.notes.borrow(), from..=to);
        let mut own =
            steps.iter().filter(|step| step.request.shard == shard && span.contains(&step.at)).peekable();
        let has_steps = own.peek().is_some();
        let installs = own.filter(|step| step.request.step == Step::Install);
        let groups = Vec::from_iter(installs.map(|step| step.request.group.to_string()));
        let mut facts = Vec::new();
        if !groups.is_empty() {
            facts.push(format!(
                "Between these replies, shard {shard} was installed on {}.",
                groups.join(", then ")
            ));
        } else if !has_steps && from < to {
            facts.push(format!("Shard {shard} did not move between these replies."));
        }
        let again =
            notes.iter().find(|note| note.topic == Topic::InstalledAgain(shard) && span.contains(&note.at));
        facts.extend(again.map(|note| {
            let (name, at) = (self.name(note.node), note.at.as_secs_f64());
            format!("{name} acknowledged a duplicate Install of shard {shard} at {at:.3} s.")
        }));
        facts
    }
}
