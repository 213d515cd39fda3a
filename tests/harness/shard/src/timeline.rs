//! The timeline in a lab 4 report: one shard's events, and the attempts made by a blocked client or controller.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use harness_core::{Timeline, Violation};
use harness_kv::SnapshotHistory;
use labrpc::NodeId;
use labshard::{SHARDS, ShardId, shard_of};
use labtrace::{Line, in_columns};

use crate::call_log::{Answer, Asked, CallLog, Note, Topic};
use crate::migrations::Step;

/// The number of events that a report shows, in addition to the replies to the operations involved.
const LINES: usize = 12;

/// How many of those events precede the first such reply.
const LINES_BEFORE: usize = 4;

/// The number of changes to the network that are shown.
const NETWORK_CHANGES: usize = 2;

/// The calls with which one request was sent to one group.
#[derive(Default)]
struct Attempts {
    count: usize,
    /// True unless the last one has succeeded.
    is_open: bool,
    /// The servers that gave each answer, once for each call.
    answers: BTreeMap<&'static str, Vec<NodeId>>,
}

/// Keeps only the first and the last of a step that was retried many times. Also returns how often it occurred, by the time and
/// the node of the last.
fn without_retries<'a>(notes: &[&'a Note]) -> (Vec<&'a Note>, BTreeMap<(Duration, NodeId), usize>) {
    let mut alike: BTreeMap<(&str, &str), Vec<usize>> = BTreeMap::new();
    for (index, note) in notes.iter().enumerate() {
        if matches!(note.topic, Topic::Attempt(_) | Topic::Move(_) | Topic::InstalledAgain(_)) {
            alike.entry((&note.who, &note.what)).or_default().push(index);
        }
    }
    let mut kept: Vec<Option<&Note>> = notes.iter().copied().map(Some).collect();
    let mut counts = BTreeMap::new();
    for indexes in alike.values().filter(|indexes| indexes.len() > 2) {
        let last = indexes.len() - 1;
        for &index in &indexes[1..last] {
            kept[index] = None;
        }
        let Note { at, node, .. } = notes[indexes[last]];
        counts.insert((*at, *node), indexes.len());
    }
    (kept.into_iter().flatten().collect(), counts)
}

impl CallLog {
    /// Ends the run with a violation about a shard or, if `shard` is `None`, about the configuration log.
    pub(super) fn fail(&self, mut violation: Violation, shard: Option<ShardId>) -> ! {
        let now = self.context.world().now();
        // If a server's reply caused the violation, its state may have come from a snapshot.
        let last = self.notes.borrow().last().filter(|note| note.at == now).map(|note| note.node);
        let server = last.filter(|&node| self.group_of(node).is_some());
        if let Some(server) = server {
            let writer = self.context.trace().lock();
            let restored = SnapshotHistory::of(writer.trace()).restored(server, Duration::ZERO..now);
            violation.seen.extend(restored.map(|restored| format!("\n{restored}")));
        }
        let servers = Vec::from_iter(server.map(|server| (server, now)));
        violation.details.timeline =
            self.timeline(shard.filter(|&shard| shard < SHARDS), now, &servers, |_| None);
        self.context.end_run(violation)
    }

    /// The events up to `end` that concern a shard: all events that `label` maps to an operation, plus the events
    /// around the first labelled event. If no event is labelled, returns the latest events. Also shows the snapshots
    /// that each server in `servers` took before the given time.
    pub(super) fn timeline(
        &self,
        shard: Option<ShardId>,
        end: Duration,
        servers: &[(NodeId, Duration)],
        label: impl Fn(Topic) -> Option<String>,
    ) -> Timeline {
        let notes = self.notes.borrow();
        let changes = notes.iter().rev().filter(|note| note.node == NodeId::TESTER && note.at <= end);
        let recent = changes.take(NETWORK_CHANGES).last().map(|note| note.at);
        let is_shown = |note: &&Note| match note.topic {
            _ if note.at > end => false,
            Topic::List(number) => {
                let migrations = self.migrations();
                number >= migrations.done
                    || migrations
                        .requests(number)
                        .iter()
                        .any(|request| shard.is_none_or(|shard| shard == request.shard))
            }
            Topic::Move(moved) | Topic::InstalledAgain(moved) => Some(moved) == shard,
            Topic::Answer(..) => label(note.topic).is_some(),
            Topic::Attempt(_) => false,
            Topic::Crash => true,
            Topic::Fault => note.node != NodeId::TESTER || Some(note.at) >= recent,
        };
        let shown: Vec<&Note> = notes.iter().filter(is_shown).collect();
        shard.into_iter().for_each(|shard| self.context.trace().lock().failed_shard(shard));
        let title = shard.map_or("of the configuration log".into(), |shard| format!("of shard {shard}"));
        self.lay_out(&shown, LINES, title, servers, label)
    }

    /// Formats the events that `label` maps to an operation, and up to `most` others: see [`CallLog::timeline`].
    pub(super) fn lay_out(
        &self,
        shown: &[&Note],
        most: usize,
        title: String,
        servers: &[(NodeId, Duration)],
        label: impl Fn(Topic) -> Option<String>,
    ) -> Timeline {
        let (shown, counts) = without_retries(shown);
        // Consecutive crashes share a line, as do repeated events.
        let rows: Vec<&[&Note]> = shown
            .chunk_by(|one, next| one.what == next.what && (one.topic == Topic::Crash || one.who == next.who))
            .collect();
        let labelled = rows.iter().position(|row| label(row[0].topic).is_some()).unwrap_or(rows.len());
        let first = labelled.saturating_sub(LINES_BEFORE).min(rows.len().saturating_sub(most));
        let trace = self.context.trace().lock();
        let (mut lines, mut told) = (Vec::new(), Vec::new());
        for (place, row) in rows.iter().enumerate() {
            let Note { at, node, topic, who, what } = row[0];
            let others = Vec::from_iter(row[1..].iter().map(|note| note.who.as_str())).join(", ");
            let events = &trace.trace().events;
            let event = events.iter().rposition(|event| (event.at, event.node) == (*at, node.0 as usize));
            let is_lost =
                event.and_then(|event| events[event].message()).is_some_and(|parcel| parcel.lost.is_some());
            let retries = counts.get(&(row[row.len() - 1].at, *node)).copied().unwrap_or(0);
            let what = match label(*topic) {
                Some(operation) if is_lost => format!("{what}, reply lost, {operation}"),
                Some(operation) => format!("{what}, {operation}"),
                None if !(first..first + most).contains(&place) => continue,
                None if retries > 0 => format!("{what} ({} in all)", times(retries)),
                None if others.is_empty() => what.clone(),
                None if *topic == Topic::Crash => format!("{what}, followed by {others}"),
                None => format!("{what} ({})", times(row.len())),
            };
            let line = Line { at: *at, who: who.clone(), what, end: String::new(), is_marked: false };
            told.extend(event.map(|event| (event, line.without_time())));
            lines.push(line);
        }
        let left_out = rows.len() - first - lines.len();
        let gap = lines.get(most - 1).filter(|_| left_out > 0).map(|line| line.at);
        for (event, line) in SnapshotHistory::of(trace.trace()).lines(servers.iter().copied()) {
            told.push((event, line.without_time()));
            lines.push(line);
        }
        told.sort_by_key(|(event, _)| *event);
        lines.sort_by_key(|line| line.at);
        let gap = gap.map(|at| lines.partition_point(|line| line.at <= at));
        let mut lines = in_columns(&lines);
        if let Some(gap) = gap {
            lines.insert(gap, format!("... {left_out} omitted; see the diagram"));
        }
        Timeline { title: Some(title), lines, told }
    }

    /// Describes the requests that a client or controller has sent since the call with ID `since`. Also returns the
    /// shard that they concern: the one with the most retried request that is still open, or else the last.
    pub(super) fn attempts(&self, by: NodeId, since: u64) -> (String, Option<ShardId>) {
        let calls = self.calls.borrow();
        let mut reads = 0;
        let mut has_asked = false;
        let mut last_shard = None;
        let mut is_reading = false;
        let mut requests: BTreeMap<_, Attempts> = BTreeMap::new();
        for call in calls.range(since..).map(|(_, call)| call).filter(|call| call.by == by) {
            let is_ok = matches!(call.answer, Some(Answer::Ok | Answer::Executed));
            let (what, shard) = match &call.asked {
                Asked::List(_) => {
                    has_asked = true;
                    is_reading = !is_ok;
                    reads += usize::from(is_ok);
                    continue;
                }
                Asked::Operation(args) => ("it".into(), shard_of(&args.key)),
                Asked::MoveRequest(request) => (request.to_string(), request.shard),
                Asked::Transaction(request) => (self.request_text(request), request.shard),
            };
            last_shard = Some(shard);
            is_reading = false;
            let group = self.group_of(call.to).expect("these requests are sent only to groups");
            let attempts = requests.entry((what, group, shard)).or_default();
            attempts.count += 1;
            attempts.is_open = !is_ok;
            attempts.answers.entry(call.answer.map_or("no reply", Answer::name)).or_default().push(call.to);
        }
        let open = requests.iter().filter(|(_, attempts)| attempts.is_open);
        let shard = match open.max_by_key(|(_, attempts)| attempts.count) {
            // A coordinator's requests belong together, whichever shards they go to.
            _ if self.transactions.is_some() => last_shard,
            Some(((_, _, shard), _)) => Some(*shard),
            None if is_reading => None,
            None => last_shard,
        };
        requests.retain(|(_, _, own), _| self.transactions.is_some() || Some(*own) == shard);
        let name = self.actor(by);
        let mut text = String::new();
        for ((what, group, _), Attempts { answers, .. }) in requests {
            let answers = Vec::from_iter(answers.iter().map(|(answer, from)| {
                let servers =
                    Vec::from_iter(BTreeSet::from_iter(from).into_iter().map(|&node| self.name(node)));
                format!("{answer} {} from {}", times(from.len()), servers.join(" "))
            }));
            text += &format!("\n{name} sent {what} to {group} and got {}.", answers.join(", "));
        }
        text += &match reads {
            0 if has_asked => format!("\n{name} asked for the configuration log, but got no reply."),
            0 => format!("\n{name} did not read the configuration log while the test waited."),
            _ => format!("\n{name} read the configuration log {} while the test waited.", times(reads)),
        };
        let migrations = self.migrations();
        if let Some(config) = migrations.newest() {
            let not = if migrations.done < config.number { "not " } else { "" };
            text += &format!("\nThe newest configuration is `{config}`, which is {not}done.");
        }
        if let Some(install) = shard.and_then(|shard| migrations.last_answered(Step::Install, shard)) {
            text += &format!("\nShard {} was last installed on {}.", install.shard, install.group);
        }
        (text, shard)
    }
}

fn times(count: usize) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}
