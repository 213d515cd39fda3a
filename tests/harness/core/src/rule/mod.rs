//! A single table of all the rules that reports cite.
//!
//! A check or a checkpoint refers to a violated rule by its constant here, so a rule is worded the same wherever it
//! is checked, and failures can be grouped by the rule they violate. A lab outside the kit defines its own rules with
//! [`safety`], [`liveness`], [`performance`] and [`contract`].
//!
//! The penalty fits the harm. A safety or liveness violation fails every test in which it occurs. A rule of the other
//! two classes costs points only in the test that [owns](Rule::owned_by) it. A [precaution](Rule::precaution) costs
//! points only in the tests that are about persistence.

// The text of each rule is its documentation.
#![allow(missing_docs)]

mod causes;
mod kv;
mod membership;
mod raft;
mod shard;
mod transactions;

use std::fmt::{self, Display, Formatter};

use labgrading::{Class, Test};
pub use labtrace::Subject;
use labtrace::Symptom;

pub use self::kv::*;
pub use self::membership::*;
pub use self::raft::*;
pub use self::shard::*;
pub use self::transactions::*;

/// A rule that every correct server, service or client follows. Reports print it on the `checked` line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The failure class reported when the rule is violated.
    pub class: Class,
    words: &'static str,
    /// Its section in the Raft paper, or another source; empty for the kit's own rules.
    source: &'static str,
    owners: &'static [&'static str],
    by_action: bool,
    kind: Kind,
    subjects: &'static [Subject],
    symptom: Option<Symptom>,
}

/// Where a violation is only a warning, apart from the tests that do not own its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Ordinary,
    /// See [`Rule::precaution`].
    Precaution,
    /// A precaution that only the stage about snapshots teaches.
    SnapshotPrecaution,
    /// Raft does not require the rule, so a violation is a warning in every test.
    Advisory,
}

impl Rule {
    const fn new(class: Class, words: &'static str, source: &'static str) -> Rule {
        Rule {
            class,
            words,
            source,
            owners: &[],
            by_action: false,
            kind: Kind::Ordinary,
            subjects: &[],
            symptom: None,
        }
    }

    /// Returns the rule with a different failure class, for a violation that does more or less harm than usual.
    pub const fn with_class(self, class: Class) -> Rule {
        Rule { class, ..self }
    }

    /// Marks a liveness violation as a wrong action rather than a timeout, such as needlessly denying a vote. The
    /// report then shows the events that caused the action.
    pub const fn by_action(self) -> Rule {
        Rule { by_action: true, ..self }
    }

    /// Names the variables that a report should show, most relevant first. Without them, it shows the latest changes on the
    /// causal chain.
    pub const fn about(self, subjects: &'static [Subject]) -> Rule {
        Rule { subjects, ..self }
    }

    pub(crate) fn subjects(self) -> &'static [Subject] {
        self.subjects
    }

    const fn shows_as(self, symptom: Symptom) -> Rule {
        Rule { symptom: Some(symptom), ..self }
    }

    pub(crate) fn symptom(self) -> Symptom {
        self.symptom.unwrap_or(if self.is_about_timeout() { Symptom::Timeout } else { Symptom::Other })
    }

    /// Names the tests that deduct points for this rule, at most one per lab. A violation does not end a run, and
    /// other tests report it as a warning.
    pub const fn owned_by(self, tests: &'static [&'static str]) -> Rule {
        Rule { owners: tests, ..self }
    }

    /// Marks a rule about what is on disk, whose violation does harm only if the server then crashes. The tests with
    /// `precautions = "warn"` report it as a warning, and continue.
    pub const fn precaution(self) -> Rule {
        self.of_kind(Kind::Precaution)
    }

    const fn of_kind(self, kind: Kind) -> Rule {
        Rule { kind, ..self }
    }

    /// The test that deducts points for the rule in `lab`, or the stage that teaches a precaution.
    pub(crate) fn charged_by(self, lab: &str) -> Option<&'static str> {
        let owner = self.owners.iter().find(|owner| owner.starts_with(lab)).or(self.owners.first());
        owner.copied().or(match self.kind {
            Kind::Precaution => Some("2c"),
            Kind::SnapshotPrecaution => Some("2d"),
            Kind::Ordinary | Kind::Advisory => None,
        })
    }

    /// True for a [precaution](Rule::precaution).
    pub const fn is_precaution(self) -> bool {
        matches!(self.kind, Kind::Precaution | Kind::SnapshotPrecaution)
    }

    /// True if a run continues after violating it, in a test in which precautions do or do not only warn.
    pub const fn is_tolerated(self, precautions_warn: bool) -> bool {
        match self.kind {
            Kind::Ordinary => !self.owners.is_empty(),
            Kind::Precaution | Kind::SnapshotPrecaution => precautions_warn,
            Kind::Advisory => true,
        }
    }

    /// The IDs of the tests that own the rule; empty if it applies to every test alike.
    pub const fn owners(self) -> &'static [&'static str] {
        self.owners
    }

    /// True if a violation is a single wrong action, rather than a timeout or an accumulated cost.
    pub fn is_about_action(self) -> bool {
        self.by_action || matches!(self.class, Class::Safety | Class::Contract)
    }

    /// True if a violation means that something did not happen in time.
    pub fn is_about_timeout(self) -> bool {
        self.class == Class::Liveness && !self.by_action
    }

    pub(crate) fn is_owned_by(self, test: &Test) -> bool {
        self.owners.contains(&test.id.as_str())
    }
}

impl Display for Rule {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.words)?;
        if self.source.is_empty() { Ok(()) } else { write!(f, " ({})", self.source) }
    }
}

// The subjects that many rules share.
const TERMS: &[Subject] = &[Subject::Term, Subject::Role, Subject::Vote];
const VOTING: &[Subject] = &[Subject::Vote, Subject::Term, Subject::Role];
const RESTRICTION: &[Subject] = &[Subject::Vote, Subject::Log, Subject::Term];
const ELECTIONS: &[Subject] = &[Subject::Role, Subject::Vote, Subject::Timer, Subject::Term];
const TIMERS: &[Subject] = &[Subject::Timer, Subject::Role, Subject::Term];
const LOGS: &[Subject] = &[Subject::Log, Subject::Next, Subject::Commit];
const REPLICATION: &[Subject] = &[Subject::Next, Subject::Match, Subject::Log, Subject::Snapshot];
const COMMITS: &[Subject] = &[Subject::Commit, Subject::Match, Subject::Role, Subject::Log];
const FOLLOWING: &[Subject] = &[Subject::Commit, Subject::Log, Subject::Applied];
const PROGRESS: &[Subject] =
    &[Subject::Commit, Subject::Next, Subject::Log, Subject::Applied, Subject::Match];
const DELIVERY: &[Subject] = &[Subject::Applied, Subject::Commit, Subject::Snapshot, Subject::Log];
const SAVES: &[Subject] = &[Subject::Log, Subject::Vote, Subject::Term];
const SNAPSHOTS: &[Subject] = &[Subject::Snapshot, Subject::Log, Subject::Applied, Subject::Commit];
const SERVICE: &[Subject] = &[Subject::Service];
const CLIENT: &[Subject] = &[Subject::Client];
const END_TO_END: &[Subject] = &[Subject::Service, Subject::Client];

// Every lab.
pub const MAKE_RETURNS: Rule = liveness("`make` returns immediately", "");
pub const START_RETURNS: Rule = liveness("`start` returns immediately", "");
pub const GET_STATE_RETURNS: Rule = liveness("`get_state` returns immediately", "");
pub const READ_INDEX_RETURNS: Rule = liveness("`read_index` returns", "contract of `read_index`");
pub const REQUEST_ANSWERED: Rule = liveness("a server replies to every request", "");
pub const NO_PANIC: Rule = safety("no thread panics", "");
pub const NO_OVERFLOW: Rule = safety("no thread panics or overflows its stack", "");
pub const CLUSTER_GOES_ON: Rule = liveness("the cluster makes progress", "");
pub const THREADS_GO_ON: Rule =
    Rule::new(Class::Stuck, "every thread makes progress, blocks in labrpc, or exits", "");
pub const THREADS_END: Rule =
    performance("threads eventually exit", "").owned_by(&["2b::count", "3a::concurrent", "4b::under_load"]);
// These two have no owner, because a run cannot continue once it has exhausted the simulator's threads or steps.
pub const THREADS_ARE_BOUNDED: Rule = performance("the number of threads stays bounded", "");
pub const WORK_IS_BOUNDED: Rule = performance("calls and saves stay in proportion to the workload", "");
pub const MEMORY_IS_BOUNDED: Rule = performance("memory stays in proportion to the workload", "");
pub const NO_POLLING: Rule = performance("threads wait without polling", "");
pub const CRASH_AT_ANY_MOMENT: Rule = safety("a server can crash at any moment", "");
pub const REPEATABLE: Rule = safety("a run is a function of its seed", "");
pub const STAGE_WRITTEN: Rule =
    Rule::new(Class::NotStarted, "every function of the stage is implemented", "");
pub const PAPERS_MESSAGES: Rule =
    Rule::new(Class::NotJudged, "scripted peers support only the paper's messages", "");
pub const KIT: Rule = Rule::new(Class::KitFault, "the kit itself", "");

/// A safety rule: something bad never happens.
pub const fn safety(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Safety, words, source)
}

/// A liveness rule: something good eventually happens.
pub const fn liveness(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Liveness, words, source)
}

/// A performance rule: a cluster that violates it works, but at too high a cost.
pub const fn performance(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Performance, words, source)
}

/// A rule of the contract whose violation does no harm by itself.
pub const fn contract(words: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Contract, words, source)
}
