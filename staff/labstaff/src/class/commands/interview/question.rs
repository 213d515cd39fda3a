//! A question, and the run that answers it.

use lab::run::runner;
use lab::run::traces::PackedTrace;
use lab::{Error, build};
use labgrading::{SeedRange, Test};
use labquiz::{Changes, Excerpt, SmallChange, Solution};
use labtrace::report::Report;
use labtrace::{Kind, TraceFile};

/// What every question asks.
pub(super) const PROMPT: &str = "The code still works in a healthy cluster. But servers can crash or stall, and messages can be \
    lost, delayed or duplicated. Name one thing that can now go wrong, and the kind of run that causes it.";

/// What every answer must add, because one run cannot rule out other failures.
pub(super) const ALTERNATIVES: &str =
    "A change can break several rules, so a different answer may also be right.";

/// A change to the solution, with a run that fails because of it.
#[derive(Clone, Debug)]
pub(super) struct Question {
    /// The change.
    pub(super) excerpt: Excerpt,
    /// A test that the solution passes without the change.
    pub(super) test: Test,
    /// The seed on which it fails with the change.
    pub(super) seed: u64,
    /// The violated rule, in words.
    pub(super) rule: String,
    /// What the run observed, in one sentence.
    pub(super) summary: String,
    /// The kinds of fault that the run recorded.
    pub(super) faults: Vec<&'static str>,
    /// The run's report.
    pub(super) report: Report,
    /// The run's trace.
    pub(super) trace: PackedTrace,
}

/// A mutant's failure in the build with all mutants.
#[derive(Clone, Debug)]
pub(super) struct Kill<'a> {
    pub(super) test: &'a Test,
    pub(super) seed: u64,
    pub(super) rule_id: String,
}

impl Question {
    /// Makes a change as a person would, builds it, and repeats the failing run. The report therefore shows the
    /// student's own code, without the other mutants.
    ///
    /// Returns `None` unless that run violates the same rule, and needs a fault to do harm.
    pub(super) fn prove(
        solution: &Solution<'_>,
        changes: &Changes<'_>,
        change: &SmallChange,
        kill: &Kill<'_>,
    ) -> Result<Option<Question>, Error> {
        solution.lay_over(changes.plain(change))?;
        let Solution { catalog, kit, code, .. } = *solution;
        let binaries = match build::stages(catalog, kit, &[kill.test], code, Some(&mut String::new())) {
            // A deleted statement may have determined a type.
            Err(Error::DoesNotCompile { .. }) => return Ok(None),
            built => built?,
        };
        let grade =
            runner::failure_of(kill.test, &binaries, SeedRange { first: kill.seed, last: kill.seed })?;
        let question = grade.and_then(|grade| {
            let (report, trace) = (grade.report()?, grade.trace()?.clone());
            if report.rule.as_ref() != Some(&kill.rule_id) {
                return None;
            }
            let opened = trace.open().ok()?;
            let question = Question {
                excerpt: changes.excerpt(change),
                test: kill.test.clone(),
                seed: kill.seed,
                rule: opened.verdict.as_ref()?.rule.clone(),
                summary: grade.failure()?.summary.clone(),
                faults: faults(&opened),
                report,
                trace,
            };
            (question.needs_crash() || !question.faults.is_empty()).then_some(question)
        });
        Ok(question)
    }

    fn needs_crash(&self) -> bool {
        self.report.harm.as_ref().is_some_and(|harm| harm.needs_crash)
    }

    /// The answer, as labelled sentences.
    pub(super) fn answer(&self) -> Vec<(&'static str, String)> {
        let Test { id, title, .. } = &self.test;
        let faults = match self.needs_crash() {
            true => "a crash at that moment would do the harm; the test does not wait for one".into(),
            false => self.faults.join(", "),
        };
        let mut answer = vec![
            ("violates", self.rule.clone()),
            ("observed", self.summary.clone()),
            ("faults", faults),
            ("test", format!("{id}, seed {}: {title}", self.seed)),
        ];
        answer.splice(2..2, self.report.harm.iter().map(|harm| ("harm", harm.text.clone())));
        answer
    }
}

/// The kinds of fault that a run has recorded.
fn faults(trace: &TraceFile) -> Vec<&'static str> {
    const FAULTS: [(Kind, &str); 6] = [
        (Kind::Crashed, "crashes"),
        (Kind::Network, "network changes"),
        (Kind::Lost, "lost messages"),
        (Kind::Held, "delayed messages"),
        (Kind::Stalled, "thread stalls"),
        (Kind::Fault, "node faults"),
    ];
    let rows = trace.rows();
    FAULTS
        .into_iter()
        .filter(|(kind, _)| rows.iter().any(|row| row.kind == *kind))
        .map(|(_, name)| name)
        .collect()
}
