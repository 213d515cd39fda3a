//! What the harness knows about a failure, from its rule and its check.

use std::time::Duration;

use crate::event::Term;
use crate::groups::Group;
use crate::meaning::Subject;
use crate::requests::Attempt;

/// How a violation shows, which decides what a report says about threads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Symptom {
    /// Threads probably have no part in it.
    #[default]
    Other,
    /// Something has not happened in time.
    Timeout,
    /// An operation has finished, but took too long.
    Latency,
    /// A service received messages in the wrong order.
    Misorder,
}

/// When and where a failure occurred.
#[derive(Clone, Copy, Debug)]
pub struct FailurePoint {
    /// Virtual time.
    pub at: Duration,
    /// The node whose last event violated the rule; `None` for the last event overall. For a silence, the node
    /// whose last crash is shown.
    pub node: Option<usize>,
    /// True if the failure is a missing event or an excessive cost rather than a single event.
    pub is_silence: bool,
    /// True if the failure concerns client operations, in which case messages between servers count as routine.
    pub is_about_clients: bool,
    /// Another node that became leader in the same term, and that term.
    pub rival: Option<(usize, Term)>,
}

/// A failure to explain.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The group in which it occurred, if there are several.
    pub group: Option<Group>,
    /// When and where it occurred.
    pub moment: FailurePoint,
    /// What the rule is about, most relevant first; empty if that is not known.
    pub subjects: &'a [Subject],
    /// How it shows.
    pub symptom: Symptom,
    /// True if the violation is a single wrong action, rather than a timeout or an accumulated cost.
    pub is_action: bool,
    /// True if all servers but the first are scripted.
    pub is_scripted: bool,
    /// The number of source lines to aim for.
    pub source_lines: usize,
    /// What the check has named, besides the operations of a checker's proof.
    pub witness: Option<&'a Witness>,
    /// The input to which the violated rule requires a reaction.
    pub input: Option<Input>,
    pub is_panic: bool,
    /// The location in the student's code that the check or the simulator has named. It may have a column.
    pub line: Option<&'a str>,
    /// How a string appears among the watched variables.
    pub watched_text: fn(&str) -> String,
}

/// Something that a server receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// A message with a higher term than the server had shown.
    HigherTerm,
    VoteRequest,
    GrantedVote,
    /// AppendEntries, with or without entries.
    Append,
    /// A successful reply to a request with entries.
    Acknowledgement,
    /// A reply that rejects AppendEntries because the logs do not match.
    Rejection,
    Snapshot,
    SnapshotReply,
    /// A call of `start`.
    Command,
    ClientRequest,
    /// A committed entry, which a service receives.
    AppliedEntry,
}

/// What has broken a rule of lab 4 or of the lock. It chooses the events of a report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Witness {
    /// The lines of the configuration log, and the steps that have moved the failed shard, if there is one.
    Migrations,
    /// These attempts to commit a transaction.
    Attempts(Vec<Attempt>),
    /// The actions of the lock's clients.
    Lock {
        /// Those clients, and the resource that the lock protects.
        nodes: Vec<usize>,
        /// The IDs of the calls to the store by which the lock changed hands.
        calls: Vec<u64>,
        /// Whose code to show. If it is empty, the rule decides.
        parties: Vec<LockParty>,
    },
}

/// A client that may have broken a rule of the lock, by its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockParty {
    /// It took the lock over.
    Waiter(usize),
    /// It had to renew its lease.
    Renewer(usize),
    /// Its `is_held` returned true.
    Claimant(usize),
}

impl LockParty {
    pub fn node(self) -> usize {
        let (LockParty::Waiter(node) | LockParty::Renewer(node) | LockParty::Claimant(node)) = self;
        node
    }
}

impl Question<'_> {
    /// True if the rule is about a service or its clients, so that Raft would only distract.
    pub(crate) fn is_above_raft(&self) -> bool {
        self.subjects.first().is_some_and(|subject| !subject.is_rafts())
    }

    /// True if the rule is about terms, votes, roles or timers, or if its subject is not known.
    pub(super) fn is_about_elections(&self) -> bool {
        self.subjects.first().is_none_or(|&first| first <= Subject::Timer)
    }
}
