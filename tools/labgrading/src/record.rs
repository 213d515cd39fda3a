//! The protocol between `cargo lab` and a test process: one request in, a stream of records out.
//!
//! The process reads the request from standard input before any student code runs. The request contains a nonce.
//! Records are lines of standard output that begin with this nonce, so no other output can be mistaken for one.
//! Requests and records are encoded as JSON, identically on every platform.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Usage;

/// An inclusive range of seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeedRange {
    /// The first seed.
    pub first: u64,
    /// The last seed.
    pub last: u64,
}

impl SeedRange {
    /// The range of one seed.
    pub fn only(seed: u64) -> SeedRange {
        SeedRange { first: seed, last: seed }
    }

    /// The seeds that the environment variable `LAB_SEED` or `LAB_SEEDS` selects, if one is set.
    ///
    /// # Errors
    ///
    /// If both are set, or if the value is invalid.
    pub fn from_environment() -> Result<Option<SeedRange>, String> {
        let number = |name: &str| match std::env::var(name) {
            Err(_) => Ok(None),
            Ok(text) => match text.parse::<u64>() {
                Ok(number) => Ok(Some(number)),
                Err(_) => Err(format!("{name} must be a non-negative integer, not '{text}'")),
            },
        };
        match (number("LAB_SEED")?, number("LAB_SEEDS")?) {
            (Some(_), Some(_)) => {
                Err("set LAB_SEED for one seed or LAB_SEEDS for seeds 1 to N, not both".into())
            }
            (Some(seed), None) => Ok(Some(SeedRange { first: seed, last: seed })),
            (None, Some(0)) => Err("LAB_SEEDS must be at least 1".into()),
            (None, count) => Ok(count.map(|last| SeedRange { first: 1, last })),
        }
    }

    /// Returns the number of seeds.
    pub fn count(&self) -> u64 {
        if self.last < self.first { 0 } else { (self.last - self.first).saturating_add(1) }
    }
}

impl Display for SeedRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.first == self.last {
            write!(f, "seed {}", self.first)
        } else {
            write!(f, "seeds {}-{}", self.first, self.last)
        }
    }
}

/// The input of a test process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunRequest {
    /// The prefix of each line that carries a record.
    pub nonce: String,
    /// The seeds to run, in ascending order. The process stops at the first failure.
    pub seeds: SeedRange,
    /// Whether to send the trace of every run.
    pub trace: bool,
    /// For a fault storm, the IDs of the faults to keep; `None` keeps all of them.
    pub keep: Option<Vec<usize>>,
    /// A suffix for the replay command in reports, so that the replay runs the same code. Usually empty.
    pub replay_suffix: String,
}

/// The kinds of failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Class {
    /// Something happened that must never happen.
    Safety,
    /// Something that must eventually happen did not.
    Liveness,
    /// The code is correct but uses too many resources.
    Performance,
    /// The program neither made progress nor terminated.
    Stuck,
    /// The run reached an unimplemented function.
    NotStarted,
    /// The test could not check this implementation, because the test relies on messages that the implementation does
    /// not use.
    NotJudged,
    /// The kit itself has a bug.
    KitFault,
    /// The code departs from the contract in a way that does no harm by itself.
    Contract,
}

impl Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Class::Safety => "safety",
            Class::Liveness => "liveness",
            Class::Performance => "performance",
            Class::Contract => "contract",
            Class::Stuck => "stuck",
            Class::NotStarted => "not started",
            Class::NotJudged => "not checked",
            Class::KitFault => "kit fault",
        })
    }
}

/// The kind of evidence in a failure report, from most to least informative.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Evidence {
    /// A source line to look at, such as one that acquires a lock and never releases it.
    Line,
    /// An action that violates a rule.
    Act,
    /// No evidence other than the absence of an expected event.
    Silence,
}

/// A test failure.
///
/// To show each cause once, group failures by `cause`, and take from each group the report whose `evidence` sorts
/// first, breaking ties by test order. Then show the groups in the order of these reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureReport {
    /// The kind of failure.
    pub class: Class,
    /// The cause, as far as the harness can determine it: the source line in the evidence, or else the violated rule.
    /// Failures that probably share a root cause have the same value, regardless of test, seed and server.
    pub cause: String,
    /// The kind of evidence in the report.
    pub evidence: Evidence,
    /// A short, one-line summary of the failure.
    pub summary: String,
    /// The full report that the student reads, laid out for 80 columns.
    pub report: String,
}

/// A violation that costs no points in the test that observed it, because another test owns the rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Warning {
    /// The violated rule.
    pub rule: String,
    /// The ID of that rule, such as `ONE_VOTE`. A course's own rule has none.
    pub rule_id: Option<String>,
    /// The ID of the test that deducts points for the rule; for a precaution, of the stage that teaches it.
    /// Empty if the rule costs no points in any test.
    pub owner: String,
    /// The first seed that showed the violation.
    pub seed: u64,
    /// The observed behaviour.
    pub seen: String,
}

impl Warning {
    /// The ID of the rule, or the text of a rule that has none.
    pub fn rule_name(&self) -> &str {
        self.rule_id.as_deref().unwrap_or(&self.rule)
    }
}

/// True if the seed is certain to determine the iteration order of std's hash tables. On other platforms,
/// `labrpc::is_std_seeded` decides that at run time.
pub const IS_HASH_ORDER_FIXED: bool = cfg!(target_os = "linux");

/// The name of a metric that is present if the servers use custom messages. In that case, the test checked only the
/// behaviour that is visible to the services running on them.
pub const OWN_MESSAGES: &str = "own_messages";

/// The name of the metric that records a run's shortest delay, in seconds, between a server's startup and its first
/// election.
pub const FIRST_WAIT: &str = "first_wait_s";

/// The probe of a test that spreads its cases over 20 seeds.
pub const ENUMERATED_PROBE: &str = "cases are enumerated";

/// The probe of a run that had no time left for some of its enumerated cases.
pub const TRUNCATED_PROBE: &str = "enumeration is truncated";

/// The environment variable that enables the harness's coverage probes.
pub const PROBES_VARIABLE: &str = "LAB_PROBES";

/// The prefix of the metrics that count the hits of each coverage probe.
pub const PROBE_PREFIX: &str = "probe: ";

/// The outcome of one seed, or of a whole test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The seed or test passed.
    Passed,
    /// The seed or test failed.
    Failed(FailureReport),
}

/// A single record in a test process's output. `R` is `labtrace`'s report, which build scripts need not compile.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record<R> {
    /// The test has started. Any other output from here to [`Record::Finished`] comes from the code under test.
    Started,
    /// One seed has finished.
    Seed {
        /// The seed.
        seed: u64,
        /// The outcome of this seed.
        outcome: Outcome,
        /// The hash of the run, in hexadecimal.
        trace_hash: String,
        /// The length of the run in virtual milliseconds.
        virtual_ms: u64,
        /// The run's metrics, by name.
        measures: BTreeMap<String, f64>,
    },
    /// The trace of the next seed, or of the run that decided the verdict, as the text of a trace file (see the
    /// `labtrace` crate).
    Trace {
        /// The contents of the trace file.
        file: String,
    },
    /// The first violation of a rule that another test owns.
    Warning(Warning),
    /// All seeds have run, or one has failed. Always the last record.
    Finished {
        /// The outcome of the whole test.
        outcome: Outcome,
        /// The hash of the student's files from which the binary was built.
        source: String,
        /// The report from which the failure's text was rendered.
        report: Option<Box<R>>,
        /// The resources that the process has used, if they were requested.
        usage: Option<Usage>,
    },
}

/// Formats a record as a line of output, with a leading newline in case the program has printed a partial line.
pub fn format_record<R: Serialize>(nonce: &str, record: &Record<R>) -> String {
    let json = serde_json::to_string(record).expect("records consist of plain data");
    format!("\n{nonce} {json}\n")
}

/// Parses a line of output. Returns `None` if it does not carry a record.
pub fn parse_record<R: DeserializeOwned>(nonce: &str, line: &str) -> Option<Record<R>> {
    serde_json::from_str(line.strip_prefix(nonce)?.strip_prefix(' ')?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A report has such a map for each log. Serde cannot read it inside an internally tagged enum.
    #[test]
    fn a_report_may_have_numbers_as_keys() {
        let report = Some(Box::new(BTreeMap::from([(3, 10)])));
        let record =
            Record::Finished { outcome: Outcome::Passed, source: "hash".into(), report, usage: None };
        let line = format_record("nonce", &record);
        assert_eq!(parse_record::<BTreeMap<u64, u64>>("nonce", line.trim()), Some(record));
    }
}
