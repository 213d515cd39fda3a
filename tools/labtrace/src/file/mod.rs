//! The trace file: one run, in a columnar format.
//!
//! `cargo lab` writes a trace file for every failing run, and for other runs on request. It is gzip-compressed JSON.
//! Nothing in it depends on the machine: the same seed produces the same file, byte for byte.
//!
//! The top-level fields identify the run and its outcome; see [`TraceFile`]. `events` has one list per property, and
//! element `n` of every list belongs to event `n`:
//!
//! | list | value |
//! |---|---|
//! | `at` | virtual microseconds since the previous event |
//! | `node` | the node, as an index into `names`: 0 for the tester, then the servers, then the clients |
//! | `kind` | the kind of event; see [`Kind`](crate::Kind), counted from 0 |
//! | `other` | the receiver of a request; otherwise 0 |
//! | `name` | the kind of a request, as an index into `requests`, counted from 1; otherwise 0 |
//! | `text` | the full description, as a reference into `texts`; see `string_table.rs` |
//! | `link` | for a reply, how many events ago the request arrived; for a message's outcome (such as receipt or loss), how many events ago it was sent; otherwise 0 |
//! | `cause` | how many events ago its cause occurred; 0 means the event at `link`, or no cause if there is no link |
//! | `first`, `count` | the first log entry that the event concerns, as a delta from the `first` of the last event with a `count`, and the number of entries. A reply stores 1 and 0 if it concerns its request's entries. A stall stores 0, and its duration in virtual microseconds plus 1 |
//!
//! Each request starts a call; calls are numbered from 1 in file order. The optional list `events.rejections` has the
//! indices of the replies that reject an `AppendEntries` request, in ascending order. The optional list
//! `events.partitions` has the index of each event that partitions the network, in ascending order, with the nodes on each
//! side. For `events.facts`, see `facts.rs`.
//!
//! `changes` contains the servers' state, real where watched and otherwise inferred. Initially, each server is a running
//! follower with an empty log. Element `n` of every list belongs to change `n`:
//!
//! | list | value |
//! |---|---|
//! | `event` | the event index, as a delta from the previous change's |
//! | `server` | the server's node |
//! | `what` | 0 up (1) or down (0), 1 term, 2 role (0 follower, 1 candidate, 2 leader), 3 vote (a server, or -1), 4 commit index (or -1), 5 last applied, 6 last index covered by the snapshot, 7 servers that it is partitioned from (one bit each), 8 log |
//! | `value` | the delta from the old value; for a log, the next element of `logs` |
//! | `rule` | the rule from the paper that explains it, 0 if unknown; see `changes.rs` |
//! | `write` | optional: 0 if the event itself made the change. If a write to a variable did, the number of writes up to the end of its update, as 1 plus the delta from the previous such number |
//!
//! `logs` lists the changes to logs. `5 3*2 4` means that, starting at index 5, a log now has two entries of term 3
//! and one of term 4.
//!
//! Only a run with groups has `groups`, `stays`, `shard_story` and `protocol`. In such a run, votes and partition bits (`what` 7)
//! identify servers by their index within the group.
//!
//! The optional `scripted` lists the nodes of the servers that the test plays itself. For the optional `voters` and `locks`, see
//! `roles.rs`.
//!
//! `variables.rs` describes the optional `sources` and `variables`, `execution.rs` the optional `execution`, and `steps.rs`
//! the optional `steps`. The optional `report` has the sections from which `verdict.report` was rendered; see `report/mod.rs`.
//!
//! A reader must reject an unknown `version`.

mod changes;
mod columns;
mod execution;
mod facts;
mod interner;
mod legacy;
mod operations;
mod protocol;
mod shard_timeline;
#[allow(missing_docs)]
pub mod steps;
mod string_table;
mod variables;

use std::fmt::{self, Display, Formatter};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::changes::Changes;
pub use self::changes::StateSpan;
use self::columns::Columns;
pub use self::execution::Path;
use self::execution::{Execution, Paths};
use self::protocol::Protocol;
pub use self::shard_timeline::ShardTimeline;
use self::string_table::StringTable;
use self::variables::{Sources, Variables};
use crate::analysis::{Position, ShardStates};
use crate::execution::{Function, function_at};
use crate::groups::Group;
use crate::report::Report;
use crate::roles::{LockEvent, SavedVoters};
use crate::row::Row;
use crate::shards::ShardOwnership;
use crate::trace::{Linearization, Trace};
use crate::variables::{Update, Watching};

/// The first field of every trace file.
const FORMAT: &str = "raftlab trace";

/// The version that this kit writes and reads.
const VERSION: u32 = 1;

/// A run, as stored in a trace file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TraceFile {
    format: String,
    version: u32,
    /// Identifies the run.
    pub run: Run,
    /// The names of all nodes: the tester, then the servers, then the clients.
    pub names: Vec<String>,
    /// The number of servers.
    pub servers: usize,
    /// The failure; `None` if the run passed.
    pub verdict: Option<Verdict>,
    /// The clients' operations, in invocation order.
    pub operations: Vec<Operation>,
    /// Linearizations that explain some of the operations.
    pub(crate) orders: Vec<Linearization>,
    /// The server groups; empty for a single cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Group>,
    /// Which group owned which shard, and when.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stays: Vec<ShardOwnership>,
    /// The timeline of the shard involved in the failure, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard_story: Option<ShardTimeline>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    protocol: Option<Protocol>,
    /// The servers that the test plays itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    scripted: Vec<usize>,
    /// Each server's voters, whenever they change; empty if the membership is fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voters: Vec<SavedVoters>,
    /// What the clients of a lock have done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locks: Vec<LockEvent>,
    texts: Vec<String>,
    events: Columns,
    changes: Changes,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sources: Option<Sources>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    variables: Option<Variables>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    execution: Option<Execution>,
    /// The values of the statements that ran, and their call stacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps: Option<steps::Steps>,
    /// The servers involved in the failure, and the line that it names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// The verdict's report as data. Older traces have only its text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub report: Option<Report>,
}

/// What the violated rule and its check say about a failure.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The nodes involved, most relevant first.
    pub nodes: Vec<usize>,
    /// True if the test gave up waiting for them.
    pub is_timeout: bool,
    /// The `path:line` of the student's code at which the run failed, if the check or the simulator has named one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
}

/// Identifies a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The test, such as `2a::re_election`; for a history file, the file's name.
    pub test: String,
    /// The seed.
    pub seed: u64,
    /// The `cargo lab replay` options other than the test and the seed, such as ` --keep 3,8`.
    pub options: String,
    /// The trace hash.
    pub hash: String,
    /// The run's length in virtual microseconds.
    pub length_us: u64,
    /// True if times represent line numbers in a history file, at 1,000 microseconds per line.
    pub counts_lines: bool,
}

/// How a run failed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// The time of the failure, in virtual microseconds.
    pub at_us: u64,
    /// The kind of failure, such as `safety`.
    pub class: String,
    /// The violated rule.
    pub rule: String,
    /// A one-line summary of the failure.
    pub summary: String,
    /// The report, as shown to the student.
    pub report: String,
    /// The events that the report shows, each with its text.
    pub told: Vec<(usize, String)>,
    /// The failing event, after its inferred causes.
    pub chain: Vec<usize>,
    /// The first event that differs in a passing run, and what happens there instead.
    pub elsewhere: Option<(usize, String)>,
}

/// A client operation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Operation {
    /// Its 1-based number in the history.
    pub number: usize,
    /// The call and its result, as text.
    pub text: String,
    /// The key that it accesses.
    pub key: String,
    /// The event at which it was invoked.
    pub called: usize,
    /// The event at which it returned; `None` if it never did.
    pub returned: Option<usize>,
    /// The log entry that contains its command, if known.
    pub entry: Option<usize>,
    /// True if it is part of the proof that the history is not linearizable.
    pub is_proof: bool,
    /// The longest linearization that includes it, as an index into `orders`; `None` if there is none.
    pub order: Option<usize>,
}

/// Why the input cannot be read as a trace file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// It is not a trace file.
    Foreign,
    /// It was written by another version of the kit.
    Version(u32),
    /// It starts like a trace file, but is corrupt or truncated.
    Damaged,
}

impl Display for Unreadable {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Unreadable::Foreign => f.write_str("it is not a trace file"),
            Unreadable::Version(version) => {
                write!(f, "it uses format version {version}, but this kit reads version {VERSION}")
            }
            Unreadable::Damaged => f.write_str("it is corrupt or truncated"),
        }
    }
}

impl TraceFile {
    /// Builds the trace file for a run that ended with this verdict.
    pub fn new(run: Run, trace: &Trace, verdict: Option<Verdict>) -> TraceFile {
        TraceFile::with_focus(run, trace, verdict, None)
    }

    /// Like [`TraceFile::new`], with the step at which the debugger opens.
    pub fn with_focus(
        run: Run,
        trace: &Trace,
        verdict: Option<Verdict>,
        focus: Option<Position>,
    ) -> TraceFile {
        let mut texts = StringTable::default();
        let events = Columns::of(trace, &mut texts);
        let (changes, exact) = Changes::of(trace);
        let mut paths = Paths::new();
        let (sources, variables) = variables::of(trace, exact, &mut paths);
        let operations = operations::of(trace);
        let states = trace.has_groups().then(|| ShardStates::of(trace));
        let mut steps = trace.shards.clone();
        steps.extend(states.iter().flat_map(|states| &states.steps));
        steps.sort_by_key(|step| step.at);
        let stays = ShardOwnership::all(&steps);
        let shard_story =
            verdict.as_ref().and_then(|verdict| ShardTimeline::of(trace, verdict, &operations, &stays));
        TraceFile {
            format: FORMAT.into(),
            version: VERSION,
            run,
            names: trace.names.clone(),
            servers: trace.servers,
            verdict,
            operations,
            orders: trace.orders.clone(),
            groups: trace.groups().collect(),
            stays,
            shard_story,
            protocol: states.map(|states| Protocol::of(trace, states)),
            scripted: scripted_servers(trace),
            voters: trace.voters.clone(),
            locks: trace.locks.clone(),
            texts: texts.into_list(),
            events,
            changes,
            sources,
            variables,
            execution: Execution::of(trace, paths),
            steps: steps::Steps::of(trace, focus),
            diagnosis: None,
            report: None,
        }
    }

    /// Parses the text of a trace file.
    ///
    /// # Errors
    ///
    /// If the text is not a trace file, or is a trace file that this kit cannot read.
    // Inlined so that the caller compiles the deserializers; optimizing them here would double the build time.
    #[inline]
    pub fn read(text: &str) -> Result<TraceFile, Unreadable> {
        #[derive(Deserialize)]
        struct Head {
            format: String,
            version: u32,
        }
        let start = format!("{{\"format\":\"{FORMAT}\"");
        let file: TraceFile = match serde_json::from_str(text).or_else(|_| without_unknown_sections(text)) {
            Ok(file) => file,
            Err(_) => {
                return Err(match serde_json::from_str::<Head>(text) {
                    Ok(head) if head.format == FORMAT && head.version != VERSION => {
                        Unreadable::Version(head.version)
                    }
                    Ok(head) if head.format == FORMAT => Unreadable::Damaged,
                    Err(_) if text.starts_with(&start) => Unreadable::Damaged,
                    _ => Unreadable::Foreign,
                });
            }
        };
        match file.version {
            _ if file.format != FORMAT => Err(Unreadable::Foreign),
            VERSION if file.is_whole() => Ok(file),
            VERSION => Err(Unreadable::Damaged),
            other => Err(Unreadable::Version(other)),
        }
    }

    /// The text of the file.
    pub fn write(&self) -> String {
        serde_json::to_string(self).expect("a trace file consists of plain data")
    }

    /// The number of events.
    #[allow(clippy::len_without_is_empty)]
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// All events in order.
    pub fn rows(&self) -> Vec<Row<'_>> {
        self.events.rows(&self.texts)
    }

    /// The names of the servers on each side, if `row`, which is one of [`TraceFile::rows`], partitions the network.
    pub fn partition(&self, row: &Row<'_>) -> Option<Vec<Vec<String>>> {
        self.events.partition(row, &self.names)
    }

    /// The changes to watched variables, in order.
    pub fn updates(&self) -> Vec<Update> {
        let both = self.variables.as_ref().zip(self.sources.as_ref());
        both.map(|(variables, sources)| variables.updates(sources)).unwrap_or_default()
    }

    /// The statements that produced or handled each event, in the order of the events.
    pub fn paths(&self) -> impl Iterator<Item = Path<'_>> {
        self.execution.iter().flat_map(Execution::paths)
    }

    /// The name of the function that contains `path:line`.
    pub fn function_at(&self, location: &str) -> Option<&str> {
        Some(&function_at(&self.execution.as_ref()?.functions, location)?.name)
    }

    /// The function and the statement with these indices, which must come from [`TraceFile::steps`].
    pub fn statement(&self, function: usize, statement: usize) -> Option<(&Function, &str)> {
        let execution = self.execution.as_ref()?;
        Some((execution.functions.get(function)?, execution.lines.get(statement)?))
    }

    /// The hash that a source file had in this run.
    pub fn hash_of(&self, path: &str) -> Option<u32> {
        self.execution.as_ref()?.files.iter().find(|file| file.path == path)?.hash
    }

    /// How much of the servers' variables was recorded.
    pub fn watching(&self) -> Watching {
        self.variables.as_ref().map_or(Watching::Off, |variables| variables.watching)
    }

    /// The periods during which a server's lane is drawn the same way, each with its first event.
    pub fn stretches(&self, node: usize) -> Vec<(usize, StateSpan)> {
        self.changes.stretches(node)
    }

    /// The group of the server on a node.
    pub fn group_of(&self, node: usize) -> Option<Group> {
        self.groups.iter().copied().find(|group| group.has(node))
    }

    /// True if all indices in the file are in range.
    fn is_whole(&self) -> bool {
        let (events, nodes, texts) = (self.len(), self.names.len(), self.texts.len());
        let told = |verdict: &Verdict| verdict.told.iter().map(|(event, _)| *event).collect::<Vec<_>>();
        let verdict = self.verdict.iter().flat_map(|verdict| [told(verdict), verdict.chain.clone()].concat());
        let operations = self.operations.iter().flat_map(|one| [Some(one.called), one.returned]).flatten();
        let has_order = |one: &Operation| one.order.is_none_or(|order| order < self.orders.len());
        self.servers < nodes
            && self.events.is_whole(nodes, texts)
            && self.changes.is_whole(events, self.servers)
            && self.operations.iter().all(has_order)
            && verdict.chain(operations).all(|event| event < events)
            && self.sources.iter().all(|sources| sources.is_whole(events))
            && self.variables.iter().all(|variables| variables.is_whole(self.sources.as_ref(), events, nodes))
            && self.execution.iter().all(|execution| execution.is_whole(events, nodes))
            && self.steps.iter().all(|steps| {
                self.execution
                    .as_ref()
                    .is_some_and(|of| steps.is_whole(of.lines.len(), of.functions.len(), events, nodes))
            })
            && self.diagnosis.iter().flat_map(|diagnosis| &diagnosis.nodes).all(|&node| node < nodes)
            && self.protocol.iter().all(|protocol| protocol.is_whole(events, nodes))
            && self.voters.iter().all(|saved| saved.node < nodes)
            && self.locks.iter().all(|event| event.node.max(event.resource) < nodes)
            && self.are_groups_whole()
    }

    fn are_groups_whole(&self) -> bool {
        let has_group = |stay: &ShardOwnership| self.groups.iter().any(|group| group.letter == stay.group);
        let is_whole = |timeline: &ShardTimeline| {
            self.verdict.as_ref().is_some_and(|verdict| timeline.moments_us.contains(&verdict.at_us))
                && timeline.messages.iter().all(|&event| event < self.len())
        };
        (self.groups.is_empty() || Group::all(&self.names[1..=self.servers]).eq(self.groups.iter().copied()))
            && self.stays.iter().all(has_group)
            && self.shard_story.iter().all(is_whole)
    }
}

/// The servers that the test plays itself: they have sent messages, but run none of the student's code.
fn scripted_servers(trace: &Trace) -> Vec<usize> {
    let real = &trace.execution.nodes;
    let mut scripted = Vec::new();
    for node in (1..=trace.servers).filter(|node| !real.contains(node)) {
        let has_sent = trace.events.iter().any(|event| event.node == node && event.message().is_some());
        // A script's peer may stay silent.
        if (has_sent && !real.is_empty()) || (trace.is_scripted && node > 1) {
            scripted.push(node);
        }
    }
    scripted
}

/// Reads a file without the optional sections in which a later release has used a new kind of row, wait or value.
/// Without `report`, commands show the verdict's text.
fn without_unknown_sections(text: &str) -> serde_json::Result<TraceFile> {
    // Going through text reuses each type's deserializer, so that a student's first build compiles no second one.
    fn is_unknown<T: DeserializeOwned>(section: Option<&Value>) -> bool {
        section.is_some_and(|section| serde_json::from_str::<T>(&section.to_string()).is_err())
    }
    let mut file: serde_json::Map<String, Value> = serde_json::from_str(text)?;
    // The steps refer to the variables and to the execution.
    let unknown: [(bool, &[&str]); 7] = [
        (is_unknown::<Variables>(file.get("variables")), &["variables", "steps"]),
        (is_unknown::<Execution>(file.get("execution")), &["execution", "steps"]),
        (is_unknown::<steps::Steps>(file.get("steps")), &["steps"]),
        (is_unknown::<Diagnosis>(file.get("diagnosis")), &["diagnosis"]),
        (is_unknown::<Protocol>(file.get("protocol")), &["protocol"]),
        (is_unknown::<Vec<LockEvent>>(file.get("locks")), &["locks"]),
        (is_unknown::<Report>(file.get("report")), &["report"]),
    ];
    file.retain(|name, _| !unknown.iter().any(|(is, names)| *is && names.contains(&name.as_str())));
    serde_json::from_str(&Value::Object(file).to_string())
}
