//! What the threads of a run did between its events: where they waited, and which statements they ran.
//!
//! Threads are identified by their serial numbers, and so are events. A long run keeps only its later waits and
//! activations, which therefore have IDs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::describe::Line;
use crate::steps::{Panic, Site, Steps, Syntax};

/// `path:line` in the student's code.
pub type Location = Arc<str>;

#[derive(Clone, Debug, Default)]
pub struct Execution {
    pub threads: Vec<Thread>,
    pub waits: Vec<Wait>,
    pub activations: Vec<Activation>,
    /// Each distinct sequence of statements. Identical iterations of a loop appear once.
    pub paths: Vec<Vec<usize>>,
    pub statements: Vec<Statement>,
    pub functions: Vec<Function>,
    pub sites: Vec<Site>,
    /// The steps of some activations, by ID.
    pub steps: BTreeMap<usize, Steps>,
    /// The test's calls of the student's methods, in the order in which they returned.
    pub calls: Vec<MethodCall>,
    /// The last panic in traced code.
    pub panic: Option<Panic>,
    /// One for each event.
    pub origins: Vec<Origin>,
    /// For each reply whose handler had received a message on a channel, by serial number, the line that sent the last one.
    pub result_senders: BTreeMap<usize, Location>,
    /// The students' files that this run has used.
    pub files: Vec<SourceFile>,
    /// The nodes that have run the student's code.
    pub nodes: BTreeSet<usize>,
    /// Some of the waits that ended before this time have been dropped.
    pub complete_from: Duration,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SourceFile {
    pub path: String,
    /// Its `labgrading::text_hash` when it was compiled.
    pub hash: Option<u32>,
    #[serde(skip)]
    pub is_rafts: bool,
    /// True for the key-value client, on which the lock and lab 4 are built.
    #[serde(skip)]
    pub is_kv_clients: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Thread {
    pub node: usize,
    /// Its given name, or else its first traced function.
    pub name: Option<Arc<str>>,
    /// `None` for a handler, or a thread on which the test calls the student's code.
    pub spawned_at: Option<Location>,
    pub began: Duration,
    pub ended: Option<Duration>,
    /// True if it ended by returning.
    pub has_exited: bool,
    pub last_wait: Option<usize>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitKind {
    /// A thread's first wait, which its parent or a request ends at once.
    #[default]
    Start,
    Lock,
    FullChannel,
    Reply,
    Message,
    Select,
    Notification,
    Join,
    Sleep,
    Disk,
    Stall,
}

impl WaitKind {
    /// True if a thread goes on with the same activation afterwards, because it has not waited for an input.
    pub fn keeps_activation(self) -> bool {
        matches!(self, WaitKind::Lock | WaitKind::Disk | WaitKind::Stall)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Wait {
    pub id: usize,
    pub thread: usize,
    pub kind: WaitKind,
    pub line: Option<Location>,
    pub since: Duration,
    /// `None` if the thread never ran again.
    pub until: Option<Duration>,
    pub has_timed_out: bool,
    /// The node whose reply it awaits.
    pub callee: Option<usize>,
    /// The thread that holds the lock, and where it took it.
    pub holder: Option<(usize, Option<Location>)>,
    /// The same thread's previous wait.
    pub previous: Option<usize>,
    pub waker: Option<Waker>,
    /// The receipt of the message that ended it.
    pub receipt: Option<usize>,
}

/// The thread that ended a wait.
#[derive(Clone, Debug)]
pub struct Waker {
    pub thread: usize,
    /// Its own last wait.
    pub wait: Option<usize>,
    pub activation: Option<usize>,
    pub line: Option<Location>,
}

/// What a thread runs between two waits, not counting those for a lock, the disk or the CPU.
#[derive(Clone, Debug, Default)]
pub struct Activation {
    pub id: usize,
    pub thread: usize,
    pub at: Duration,
    /// The event that it handles.
    pub cause: Option<usize>,
    pub path: usize,
    /// True if its end was not recorded, because it was too long.
    pub is_truncated: bool,
    /// The number of probes that it passed.
    pub probes: usize,
    /// The activation that spawned or woke its thread.
    pub trigger: Option<usize>,
    /// The earlier activations in which the calls on its stack began.
    pub entered_in: Vec<usize>,
}

/// A traced statement.
#[derive(Clone, Debug)]
pub struct Statement {
    pub line: Location,
    /// The number of its last line before any statement that it contains.
    pub end_line: usize,
    /// The statements that it contains.
    pub nested: Range<usize>,
    /// The fields that it writes, whether or not they are watched.
    pub writes: Vec<String>,
    pub syntax: Syntax,
    pub reads: Vec<FieldRead>,
}

/// A field of the state that a statement names, other than to assign it.
#[derive(Clone, Debug)]
pub struct FieldRead {
    pub field: String,
    /// Set if the statement selects an element, as in `next[peer]`. It is the variable that does so, or empty for any other
    /// expression.
    pub key: Option<String>,
    /// The least number of fields that it lies within: 1 for the `term` of `state.log[i].term`.
    pub nesting: usize,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Function {
    pub name: String,
    pub file: String,
    pub lines: RangeInclusive<usize>,
    #[serde(skip)]
    pub returns_value: bool,
    /// True for a destructor or a dereference, such as those of a guard.
    #[serde(skip)]
    pub is_implicit: bool,
}

/// The state of the thread on which an event occurred.
#[derive(Clone, Copy, Debug, Default)]
pub struct Origin {
    pub wait: Option<usize>,
    pub activation: Option<usize>,
    /// The event that it was handling.
    pub cause: Option<usize>,
    /// The thread whose message it had last received on a channel.
    pub sender: usize,
}

/// Where a check has found a violation.
#[derive(Clone, Debug, Default)]
pub struct Involvement {
    /// Most relevant first.
    pub nodes: Vec<usize>,
    /// The letter of the check's cluster.
    pub letter: char,
    /// The thread on which the check ran.
    pub thread: usize,
    /// What the check has rejected, if it says so.
    pub rejected: Option<Rejected>,
}

/// A call or an event that a check has rejected. A report shows the code that ran for it.
#[derive(Clone, Copy, Debug)]
pub enum Rejected {
    /// The last call of a method that returned: on this node, or else on any.
    Call(&'static str, Option<usize>),
    /// The event with this serial number: a wrong output, or an input that had no effect.
    Event(usize),
}

/// A call that the test has made into the student's code, and that has returned.
#[derive(Clone, Debug)]
pub struct MethodCall {
    pub method: &'static str,
    pub node: usize,
    /// Its last activation; `None` if it ran no traced code.
    pub activation: Option<usize>,
    pub invoked_at: Duration,
    pub returned_at: Duration,
    /// `Debug` text; `None` if the method returns nothing.
    pub result: Option<String>,
}

/// A spurious wake-up with which a rerun got past a timeout.
#[derive(Clone, Debug)]
pub(crate) struct SpuriousWakeUp {
    pub(crate) thread: usize,
    pub(crate) at: Duration,
    /// The first event that it led to.
    pub(crate) effect: Line,
}

/// The path and the line number of a location.
pub fn split(location: &str) -> Option<(&str, usize)> {
    let (path, line) = location.rsplit_once(':')?;
    Some((path, line.parse().ok()?))
}

/// The function that contains a location.
pub(crate) fn function_at<'a>(functions: &'a [Function], location: &str) -> Option<&'a Function> {
    let (path, line) = split(location)?;
    functions.iter().find(|function| function.lines.contains(&line) && function.file == path)
}

impl Thread {
    pub fn title(&self) -> String {
        match (&self.name, &self.spawned_at) {
            (Some(name), _) => name.to_string(),
            (None, Some(line)) => format!("spawned at {}", line.rsplit('/').next().unwrap_or_default()),
            (None, None) => "test".into(),
        }
    }
}

impl Execution {
    pub(crate) fn wait(&self, id: Option<usize>) -> Option<&Wait> {
        Some(&self.waits[self.waits.binary_search_by_key(&id?, |wait| wait.id).ok()?])
    }

    /// A wait and its thread's earlier ones, most recent first.
    pub(crate) fn waits_of(&self, last: Option<usize>) -> impl Iterator<Item = &Wait> {
        std::iter::successors(self.wait(last), |wait| self.wait(wait.previous))
    }

    pub(crate) fn activation(&self, id: Option<usize>) -> Option<&Activation> {
        Some(&self.activations[self.activations.binary_search_by_key(&id?, |one| one.id).ok()?])
    }

    /// The node on which the activation with this ID ran.
    pub(crate) fn node_of(&self, activation: usize) -> Option<usize> {
        Some(self.threads[self.activation(Some(activation))?.thread].node)
    }

    /// When a wait ended, by a wake-up or by a crash.
    pub(crate) fn end_of(&self, wait: &Wait) -> Duration {
        wait.until.or(self.threads[wait.thread].ended).unwrap_or(Duration::MAX)
    }

    /// The waits in the student's code that are in progress at time `at`.
    pub(crate) fn waits_at(&self, at: Duration) -> impl Iterator<Item = &Wait> {
        self.waits
            .iter()
            .filter(move |wait| wait.line.is_some() && wait.since <= at && at < self.end_of(wait))
    }

    pub(crate) fn is_rafts(&self, location: &str) -> bool {
        self.files.iter().any(|file| file.is_rafts && location.starts_with(&file.path))
    }
}
