//! A submission's verdicts: what its tests gave, before any decision of the staff.

use lab::run::grade::NotJudged;
use serde::{Deserialize, Serialize};

use crate::class::decisions::weights::rescore;
use crate::class::scores::corrections::Corrections;
use crate::class::scores::report::{Report, Score};

/// They are stored when the submission is graded, and never edited.
#[derive(Deserialize, Serialize)]
pub(crate) struct Verdicts {
    tests: Vec<Score>,
    stages: Vec<Score>,
    max_points: u32,
    not_judged: NotJudged,
}

impl Verdicts {
    /// The verdicts in a report. Older releases stored only a report with its weights applied.
    pub(crate) fn of(report: &Report) -> Verdicts {
        let mut report = report.clone();
        for weight in std::mem::take(&mut report.corrections.weights) {
            rescore(&mut report, &weight.test, (weight.to, weight.from), weight.earned);
        }
        // They also omitted the tests of a lab that was not built, and a full waiver could credit its stage.
        for stage in &mut report.stages {
            if report.tests.iter().all(|test| test.stage() != stage.id) {
                stage.points = stage.points.and(Some(0));
            }
        }
        let Report { tests, stages, max_points, not_judged, .. } = report;
        Verdicts { tests, stages, max_points, not_judged }
    }

    /// A report with these verdicts and no corrections. All else, such as the files, comes from `report`.
    pub(crate) fn in_report(&self, report: &Report) -> Report {
        let mut report = report.clone();
        report.tests.clone_from(&self.tests);
        report.stages.clone_from(&self.stages);
        report.max_points = self.max_points;
        report.not_judged = self.not_judged;
        report.corrections = Corrections::default();
        report
    }
}
