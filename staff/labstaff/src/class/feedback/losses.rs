//! Groups a result's failed tests by the reason why they lost their points.

use labgrading::Class;

use crate::class::results_folder::details::{Details, TestDetails};
use crate::class::scores::report::Report;
use crate::class::verdicts::unscored::{Earns, Score};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reason<'a> {
    NotRun,
    /// The run reached a `todo!`, or the stage's `requires` is not met.
    Unfinished,
    Waived,
    /// The test has no verdict, and the staff have given it no points.
    Settled,
    /// The text of the violated rule.
    Violation(&'a str),
    /// The summary of a failure without a recorded rule, such as a crashed process.
    Failure(&'a str),
}

/// The tests that failed for one reason.
pub(crate) struct Loss<'a> {
    pub(crate) reason: Reason<'a>,
    pub(crate) tests: Vec<(&'a Score, Option<&'a TestDetails>)>,
}

impl Loss<'_> {
    pub(crate) fn points(&self) -> u32 {
        self.tests.iter().map(|(score, _)| score.lost()).sum()
    }

    pub(crate) fn title(&self) -> String {
        match self.reason {
            Reason::NotRun => "Not run".into(),
            Reason::Waived => "Waived by the course staff".into(),
            Reason::Settled => "No verdict; the course staff gave no points".into(),
            Reason::Unfinished => "Unfinished work".into(),
            Reason::Violation(rule) => format!("Violated: {rule}"),
            Reason::Failure(summary) => summary.into(),
        }
    }
}

/// The losses, starting with missing work, and then in the order in which to read their reports. Waived tests come last.
pub(crate) fn losses<'a>(report: &'a Report, details: &'a Details) -> Vec<Loss<'a>> {
    // Earlier releases did not record the tests of a lab that was not built.
    let is_unlisted = |stage: &&Score| report.tests.iter().all(|test| test.stage() != stage.id);
    let (featured, mut losses) = (details.featured(), Vec::<Loss<'_>>::new());
    for score in report.tests.iter().chain(report.stages.iter().filter(is_unlisted)) {
        let test = details.tests.iter().find(|test| test.id == score.id);
        let reason = match (score.class, test) {
            _ if score.settled == Some(Earns::Zero) => Reason::Settled,
            _ if score.settled.is_some() || score.is_unchecked() => continue,
            (Some(_), _) if report.corrections.is_waived(&score.id) => Reason::Waived,
            (Some(Class::NotStarted), _) => Reason::Unfinished,
            (Some(_), Some(test)) => {
                let alike = featured.iter().copied().find(|other| other.cause == test.cause).unwrap_or(test);
                let failure = Reason::Failure(alike.summary.as_deref().unwrap_or("Failed"));
                test.rule.as_deref().map_or(failure, Reason::Violation)
            }
            _ if score.lost() > 0 => Reason::NotRun,
            _ => continue,
        };
        match losses.iter_mut().find(|loss| loss.reason == reason) {
            Some(loss) => loss.tests.push((score, test)),
            None => losses.push(Loss { reason, tests: vec![(score, test)] }),
        }
    }
    losses.sort_by_cached_key(|loss| {
        let is_among = |test: &&TestDetails| loss.tests.iter().any(|(score, _)| score.id == test.id);
        let place = matches!(loss.reason, Reason::Violation(_) | Reason::Failure(_))
            .then(|| featured.iter().position(is_among).unwrap_or(usize::MAX));
        (loss.reason == Reason::Waived, place)
    });
    losses
}
