//! What a submission's result file holds besides its [`Report`]. Together, they are all that its feedback shows.

use std::collections::BTreeSet;

use lab::picture::page_name;
use lab::show;
use labgrading::Class;
use labtrace::report::SectionKind;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::class::scores::report::Report;
use crate::class::verdicts::outcome::{NotBuilt, SubmissionOutcome};
use crate::class::verdicts::unfinished::Unfinished;
use crate::class::verdicts::unscored::{Score, Verdicts};
use crate::class::verdicts::{hidden_seeds, hidden_tests};

/// The version marker of a result file.
pub(crate) const SCHEMA: &str = "raftlab/submission/1";

/// The details of a result. Files from earlier releases lack some fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Details {
    pub(crate) tests: Vec<TestDetails>,
    /// The compiler's errors, or another reason why tests did not run.
    pub(crate) errors: String,
    /// The lab that `errors` belong to, if earlier labs were graded.
    pub(crate) unbuilt_lab: Option<String>,
    /// The file names of the diagrams.
    pub(crate) pages: Vec<String>,
    /// The ID of one test for each cause of failure, most informative first.
    featured: Option<Vec<String>>,
    /// The IDs of the tests that passed in the previous result, and now fail.
    pub(crate) regressions: Vec<String>,
    pub(crate) unfinished: Unfinished,
}

/// One test, as [`show::tests_json`] writes it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct TestDetails {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) points: Option<u32>,
    pub(crate) max_points: u32,
    /// `None` if the submission was not built.
    pub(crate) passed: Option<bool>,
    pub(crate) class: Option<Class>,
    pub(crate) cause: Option<String>,
    /// The text of the violated rule.
    pub(crate) rule: Option<String>,
    /// Its ID, unless it is a course's own rule.
    pub(crate) rule_id: Option<String>,
    pub(crate) hidden: bool,
    pub(crate) summary: Option<String>,
    pub(crate) report: Option<String>,
    pub(crate) failed_seed: Option<u64>,
    pub(crate) seeds: Vec<Run>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Run {
    pub(crate) seed: u64,
}

impl TestDetails {
    /// Puts `report` in the place of everything that could give away a hidden seed or a hidden test.
    pub(crate) fn withhold(&mut self, report: &str) {
        self.report = Some(report.into());
        self.summary = None;
        self.failed_seed = None;
        self.seeds.clear();
    }

    pub(crate) fn has_report(&self) -> bool {
        !matches!(self.class, None | Some(Class::NotStarted | Class::NotJudged))
    }
}

impl Details {
    /// The failures to show on the feedback page.
    pub(crate) fn featured(&self) -> Vec<&TestDetails> {
        if let Some(ids) = &self.featured {
            return ids.iter().filter_map(|id| self.tests.iter().find(|test| test.id == *id)).collect();
        }
        // An earlier release recorded its choice only by drawing diagrams.

        let (mut failed, mut causes) =
            (Vec::from_iter(self.tests.iter().filter(|test| test.has_report())), BTreeSet::new());
        failed.sort_by_key(|test| self.diagram(test).is_none());
        failed.retain(|test| causes.insert(&test.cause));
        failed
    }

    /// The file name of a test's diagram, if it has one.
    pub(crate) fn diagram(&self, test: &TestDetails) -> Option<String> {
        Some(page_name(&test.id, test.failed_seed)).filter(|name| self.pages.contains(name))
    }
}

/// The content of a result file. `hidden` has the IDs of the hidden tests.
pub(super) fn to_json(
    report: &Report,
    outcome: &SubmissionOutcome,
    pages: Vec<String>,
    hidden: &BTreeSet<String>,
    regressions: Vec<String>,
) -> Value {
    let mut object = json!(report);
    object["schema"] = SCHEMA.into();
    object["kit_version"] = env!("CARGO_PKG_VERSION").into();
    object["pages"] = pages.into();
    object["regressions"] = regressions.into();
    match outcome {
        SubmissionOutcome::Graded { grades, not_built, .. } => {
            let mut tests = show::tests_json(grades);
            for (test, grade) in tests.iter_mut().zip(&grades.0) {
                let Some(report) = grade.report() else { continue };
                let rule = report.sections.iter().find(|section| section.kind == SectionKind::Checked);
                test["rule"] = rule.map(|section| &*section.title).into();
                test["on_hidden_seed"] =
                    grade.last_seeds().is_some_and(|seeds| seeds.first >= hidden_seeds::FIRST).into();
                test["rule_id"] = report.rule.as_deref().into();
                if hidden.contains(&grade.test.id) {
                    test["hidden"] = true.into();
                    test["report"] = hidden_tests::report(report).into();
                }
            }
            let is_unbuilt = |test: &&Score| grades.0.iter().all(|grade| grade.test.id != test.id);
            tests.extend(report.tests.iter().filter(is_unbuilt).map(|test| json!(test)));
            object["unfinished"] = json!(Unfinished::of(grades));
            object["tests"] = tests.into();
            copy_scores(report, &mut object["tests"]);
            object["featured"] = show::telling(grades).iter().map(|grade| &*grade.test.id).collect();
            if let Some(NotBuilt { lab, errors }) = not_built {
                object["unbuilt_lab"] = lab.as_str().into();
                object["errors"] = errors.as_str().into();
            }
        }
        SubmissionOutcome::Refused(refused) => object["errors"] = refused.errors.as_str().into(),
        SubmissionOutcome::KitTrouble(text) => object["errors"] = text.as_str().into(),
        SubmissionOutcome::NothingToGrade => {}
    }
    object
}

/// Updates the `tests` of a result file, which says more about each than its report does.
pub(super) fn copy_scores(report: &Report, tests: &mut Value) {
    for test in tests.as_array_mut().into_iter().flatten() {
        let Some(score) = test["id"].as_str().and_then(|id| report.test(id)) else { continue };
        (test["points"], test["max_points"]) = (score.points.into(), score.max_points.into());
        let Some(fields) = test.as_object_mut() else { continue };
        for (field, value) in [("share", json!(score.share)), ("settled", json!(score.settled))] {
            if value.is_null() {
                fields.remove(field);
            } else {
                fields.insert(field.into(), value);
            }
        }
    }
}

pub(crate) fn regressions(before: &Verdicts, now: &Verdicts) -> Vec<String> {
    let has_failed = |test: &Score| test.points.is_some() && !test.has_passed() && !test.is_unchecked();
    let is_lost = |test: &&Score| has_failed(test) && before.test(&test.id).is_some_and(Score::has_passed);
    now.tests.iter().filter(is_lost).map(|test| test.id.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_result_features_each_cause_once_and_keeps_its_diagrams() {
        let test = |id, cause| json!({ "id": id, "class": "safety", "cause": cause, "failed_seed": 1 });
        let tests =
            [test("2a::a", "vote"), test("2a::b", "vote"), test("2a::c", "term"), json!({ "id": "2a::d" })];
        let details =
            Details::deserialize(json!({ "tests": tests, "pages": [page_name("2a::b", Some(1))] })).unwrap();
        assert_eq!(Vec::from_iter(details.featured().iter().map(|test| &test.id)), ["2a::b", "2a::c"]);
    }
}
