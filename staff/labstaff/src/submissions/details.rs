//! What a submission's result file holds besides its [`Report`]. Together, they are all that its feedback shows.

use std::collections::BTreeSet;

use lab::picture::page_name;
use lab::show;
use labgrading::Class;
use labtrace::report::SectionKind;
use serde::Deserialize;
use serde_json::{Value, json};

use super::hidden_tests;
use super::outcome::{NotBuilt, SubmissionOutcome};
use super::report::{Report, Score};
use super::unfinished::Unfinished;

/// The version marker of a result file.
pub(super) const SCHEMA: &str = "raftlab/submission/1";

/// The details of a result. Files from earlier releases lack some fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Details {
    pub(super) tests: Vec<TestDetails>,
    /// The compiler's errors, or another reason why tests did not run.
    pub(super) errors: String,
    /// The lab that `errors` belong to, if earlier labs were graded.
    pub(super) unbuilt_lab: Option<String>,
    /// The file names of the diagrams.
    pub(super) pages: Vec<String>,
    /// The ID of one test for each cause of failure, most informative first.
    featured: Option<Vec<String>>,
    /// The IDs of the tests that scored more in the previous result.
    pub(super) regressions: Vec<String>,
    pub(super) unfinished: Unfinished,
}

/// One test, as [`show::tests_json`] writes it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct TestDetails {
    pub(super) id: String,
    pub(super) title: String,
    pub(super) points: Option<u32>,
    pub(super) max_points: u32,
    /// `None` if the submission was not built.
    pub(super) passed: Option<bool>,
    pub(super) class: Option<Class>,
    pub(super) cause: Option<String>,
    /// The text of the violated rule.
    pub(super) rule: Option<String>,
    /// Its ID, unless it is a course's own rule.
    pub(super) rule_id: Option<String>,
    pub(super) hidden: bool,
    pub(super) summary: Option<String>,
    pub(super) report: Option<String>,
    pub(super) failed_seed: Option<u64>,
    pub(super) seeds: Vec<Run>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Run {
    pub(super) seed: u64,
}

impl TestDetails {
    pub(super) fn has_report(&self) -> bool {
        !matches!(self.class, None | Some(Class::NotStarted | Class::NotJudged))
    }
}

impl Details {
    /// The failures to show on the feedback page.
    pub(super) fn featured(&self) -> Vec<&TestDetails> {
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
    pub(super) fn diagram(&self, test: &TestDetails) -> Option<String> {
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
        if let Some(share) = score.share {
            test["share"] = json!(share);
        }
    }
}

pub(super) fn regressions(before: &Report, now: &Report) -> Vec<String> {
    let earlier = |id: &str| before.test(id).and_then(|test| test.points);
    let is_lost = |test: &&Score| earlier(&test.id) > test.points && test.points.is_some();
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
