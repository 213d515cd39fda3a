//! A question, and the run that answers it.

use lab::run::runner;
use lab::run::traces::PackedTrace;
use lab::{Error, build};
use labgrading::{SeedRange, Test};
use labtrace::report::Report;
use labtrace::{Kind, TraceFile};

use crate::diff::{self, DiffLine};
use crate::mutation::Mutant;
use crate::solution::Solution;

/// What every question asks.
pub const PROMPT: &str = "The code still works in a healthy cluster. But servers can crash or stall, and messages can be \
    lost, delayed or duplicated. Name one thing that can now go wrong, and the kind of run that causes it.";

/// What every answer must add, because one run cannot rule out other failures.
pub const ALTERNATIVES: &str = "A change can break several rules, so a different answer may also be right.";

/// A change to the solution, with a run that fails because of it.
#[derive(Clone, Debug)]
pub struct Question {
    /// The path of the changed file within the kit.
    pub file: String,
    /// The name of the changed function or struct.
    pub function: String,
    /// The change, with the code around it.
    pub diff: Vec<DiffLine>,
    /// A test that the solution passes without the change.
    pub test: Test,
    /// The seed on which it fails with the change.
    pub seed: u64,
    /// The ID of the violated rule.
    pub rule_id: String,
    /// The violated rule, in words.
    pub rule: String,
    /// What the run observed, in one sentence.
    pub summary: String,
    /// The kinds of fault that the run recorded.
    pub faults: Vec<&'static str>,
    /// The run's report.
    pub report: Report,
    /// The run's trace.
    pub trace: PackedTrace,
}

/// A mutant's failure in the build with all mutants.
#[derive(Clone, Debug)]
pub(crate) struct Kill<'a> {
    pub(crate) test: &'a Test,
    pub(crate) seed: u64,
    pub(crate) rule_id: String,
}

impl Question {
    /// Makes a mutant's change in `source` as a person would, builds it, and repeats the failing run. The report and the
    /// debugger therefore show the student's own code, without the other mutants. The change stays in the work tree.
    ///
    /// Returns `None` unless that run violates the same rule, and needs a fault to do harm.
    pub(crate) fn prove(
        solution: &Solution<'_>,
        mutant: &Mutant,
        source: &str,
        kill: &Kill<'_>,
    ) -> Result<Option<Question>, Error> {
        let Some(change) = &mutant.change else { return Ok(None) };
        solution.lay_over([(mutant.file.clone(), diff::apply(source, change))].into_iter().collect())?;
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
            let opened = trace.open().ok()?;
            let question = Question {
                file: mutant.file.to_string_lossy().into_owned(),
                function: mutant.function.clone(),
                diff: diff::diff(source, change, &mutant.extent),
                test: kill.test.clone(),
                seed: kill.seed,
                rule_id: report.rule.clone().filter(|rule| *rule == kill.rule_id)?,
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
    pub fn answer(&self) -> Vec<(&'static str, String)> {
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
