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

/// Defines a constant for each rule, whose name is also its ID, and lists them in `RULES`.
macro_rules! rules {
    ($($id:ident = $rule:expr;)*) => {
        $(pub const $id: Rule = Rule { id: Some(&stringify!($id)), ..$rule };)*
        pub(super) const RULES: &[Rule] = &[$($id),*];
    };
}

pub(crate) mod causes;
mod harm;
mod kv;
mod membership;
mod raft;
mod shard;
mod transactions;

use std::fmt::{self, Display, Formatter};

use labgrading::{Class, Test};
pub use labtrace::Subject;
pub use labtrace::analysis::Input;
use labtrace::analysis::Symptom;

pub use self::harm::harm_of;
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
    /// A thin reference, because every check returns a `Result` with a rule in it.
    id: Option<&'static &'static str>,
    text: &'static str,
    /// Its section in the Raft paper, or another source; empty for the kit's own rules.
    source: &'static str,
    owners: &'static [&'static str],
    by_action: bool,
    kind: Kind,
    subjects: &'static [Subject],
    symptom: Option<Symptom>,
    input: Option<Input>,
    /// Thin, like `id`.
    method: Option<&'static &'static str>,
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
    const fn new(class: Class, text: &'static str, source: &'static str) -> Rule {
        Rule {
            class,
            id: None,
            text,
            source,
            owners: &[],
            by_action: false,
            kind: Kind::Ordinary,
            subjects: &[],
            symptom: None,
            input: None,
            method: None,
        }
    }

    /// The name of its constant, such as `ONE_VOTE`; `None` for a rule that a course has defined.
    pub fn id(self) -> Option<&'static str> {
        self.id.copied()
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

    /// Names the input to which the rule requires a reaction. A report shows how the server handled the last such input.
    pub const fn after(self, input: Input) -> Rule {
        Rule { input: Some(input), ..self }
    }

    pub(crate) fn input(self) -> Option<Input> {
        self.input
    }

    /// Names the method whose result the rule judges, as in `judging(&"read_index")`. A report shows the last
    /// [call](crate::Context::call) of that method.
    pub const fn judging(self, method: &'static &'static str) -> Rule {
        Rule { method: Some(method), ..self }
    }

    pub(crate) fn method(self) -> Option<&'static str> {
        self.method.copied()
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
        f.write_str(self.text)?;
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

rules! {
    // Every lab.
    MAKE_RETURNS = liveness("`make` returns immediately", "");
    START_RETURNS = liveness("`start` returns immediately", "");
    GET_STATE_RETURNS = liveness("`get_state` returns immediately", "");
    READ_INDEX_RETURNS = liveness("`read_index` returns", "contract of `read_index`");
    METHOD_RETURNS = liveness("a method that the test calls returns", "");
    REQUEST_ANSWERED = liveness("a server replies to every request", "");
    NO_PANIC = safety("no thread panics", "");
    NO_OVERFLOW = safety("no thread panics or overflows its stack", "");
    NUMBERS_IN_RANGE = safety("terms and log indexes stay in range", "");
    TEST_ASSERTION = safety("the test's own assertions hold", "");
    CLUSTER_GOES_ON = liveness("the cluster makes progress", "");
    THREADS_GO_ON = Rule::new(Class::Stuck, "every thread makes progress, blocks in labrpc, or exits", "");
    THREADS_END = performance("threads eventually exit", "")
        .owned_by(&["2b::count", "3a::concurrent", "4b::under_load"]);
    // These two have no owner, because a run cannot continue once it has exhausted the simulator's threads or steps.
    THREADS_ARE_BOUNDED = performance("the number of threads stays bounded", "");
    WORK_IS_BOUNDED = performance("calls and saves stay in proportion to the workload", "");
    MEMORY_IS_BOUNDED = performance("memory stays in proportion to the workload", "");
    NO_POLLING = performance("threads wait without polling", "");
    CRASH_AT_ANY_MOMENT = safety("a server can crash at any moment", "");
    REPEATABLE = safety("a run is a function of its seed", "");
    WORKS_ON_REAL_THREADS = contract("locks and channels are used as real threads allow", "").of_kind(Kind::Advisory);
    STAGE_WRITTEN = Rule::new(Class::NotStarted, "every function of the stage is implemented", "");
    PAPERS_MESSAGES = Rule::new(Class::NotJudged, "scripted peers support only the paper's messages", "");
    KIT = Rule::new(Class::KitFault, "the kit itself", "");
}

/// Every rule of the kit.
#[doc(hidden)]
pub fn all() -> impl Iterator<Item = Rule> {
    [RULES, raft::RULES, membership::RULES, kv::RULES, shard::RULES, transactions::RULES]
        .into_iter()
        .flatten()
        .copied()
}

/// A safety rule: something bad never happens.
pub const fn safety(text: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Safety, text, source)
}

/// A liveness rule: something good eventually happens.
pub const fn liveness(text: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Liveness, text, source)
}

/// A performance rule: a cluster that violates it works, but at too high a cost.
pub const fn performance(text: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Performance, text, source)
}

/// A rule of the contract whose violation does no harm by itself.
pub const fn contract(text: &'static str, source: &'static str) -> Rule {
    Rule::new(Class::Contract, text, source)
}
