//! Weights: new points for a test, applied to stored verdicts.

use std::collections::BTreeMap;
use std::str::FromStr;

use lab::Error;
use labgrading::{Catalog, Class, Credit};
use serde::{Deserialize, Serialize};

use crate::class::scores::corrections::{POINTS_MAX, Reweighted};
use crate::class::scores::report::Report;
use crate::class::verdicts::unscored::{Earns, Score, Unscored, stage_of};
use crate::stderr::folded;

/// A value of `--weight`, such as `2b::backup=0`.
#[derive(Clone, Debug)]
pub(crate) struct WeightArgument {
    pub(crate) test: String,
    change: Change,
}

#[derive(Clone, Copy, Debug)]
enum Change {
    Points(u32),
    /// Everyone gets the test's original points.
    Full,
    Default,
}

impl FromStr for WeightArgument {
    type Err = String;

    fn from_str(text: &str) -> Result<WeightArgument, String> {
        let (test, points) =
            text.split_once('=').ok_or("expected a test and its points, such as 2b::backup=0")?;
        let change = match (points.trim(), points.trim().parse()) {
            ("default", _) => Change::Default,
            ("full", _) => Change::Full,
            (_, Ok(points @ ..=POINTS_MAX)) => Change::Points(points),
            _ => return Err(format!("expected whole points from 0 to {POINTS_MAX}, `full` or `default`")),
        };
        Ok(WeightArgument { test: test.trim().into(), change })
    }
}

/// A class's weights, by test ID.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Weights(BTreeMap<String, Weight>);

#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
struct Weight {
    points: u32,
    /// The test's points when it was graded. The result of an unjudged test does not have them.
    original: u32,
    /// True if everyone gets the points.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_full: bool,
}

impl Weights {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn has(&self, test: &str) -> bool {
        self.0.contains_key(test)
    }

    pub(crate) fn waives(&self, test: &str) -> bool {
        self.0.get(test).is_some_and(|weight| weight.points == 0 || weight.is_full)
    }

    /// The points of a test, if everyone gets them.
    pub(crate) fn given_to_everyone(&self, test: &str) -> Option<u32> {
        self.0.get(test).filter(|weight| weight.is_full).map(|weight| weight.original)
    }

    /// Each test, and its weight in command-line syntax.
    pub(super) fn values(&self) -> impl Iterator<Item = (&str, String)> {
        let value = |weight: &Weight| if weight.is_full { "full".into() } else { weight.points.to_string() };
        self.0.iter().map(move |(test, weight)| (test.as_str(), value(weight)))
    }

    pub(crate) fn describe(&self) -> String {
        self.values().map(|(test, value)| format!("{test}={value}")).collect::<Vec<_>>().join(", ")
    }

    /// The weights of the tests that have these `points` in the catalogue.
    pub(crate) fn for_tests(&self, points: &BTreeMap<String, u32>) -> Weights {
        let mut weights = BTreeMap::new();
        for (test, weight) in &self.0 {
            if let Some(&original) = points.get(test) {
                weights.insert(test.clone(), Weight { original, ..*weight });
            }
        }
        Weights(weights)
    }

    /// Sets some weights for a `class`, and keeps the others.
    ///
    /// # Errors
    ///
    /// If a test is unknown or named twice.
    pub(crate) fn set(
        &mut self,
        arguments: &[WeightArgument],
        catalog: &Catalog,
        class: &[Unscored],
    ) -> Result<(), Error> {
        for (index, WeightArgument { test, change }) in arguments.iter().enumerate() {
            let refusal =
                |why: &str| Error::Usage(folded(&format!("--weight {test}: {why}; nothing was changed")));
            if arguments[..index].iter().any(|earlier| earlier.test == *test) {
                return Err(refusal("this test is named twice"));
            }
            let original = match self.0.remove(test) {
                Some(weight) => weight.original,
                None => original_points(test, catalog, class).map_err(|why| refusal(&why))?,
            };
            let weight = match *change {
                Change::Points(points) => Weight { points, original, is_full: false },
                Change::Full => Weight { points: original, original, is_full: true },
                Change::Default => continue,
            };
            self.0.insert(test.clone(), weight);
        }
        Ok(())
    }

    /// Applies the weights to a report without corrections, whose tests gave this credit. Its grade must be computed afterwards.
    pub(crate) fn apply(&self, report: &mut Report, graded_with: Option<Credit>) -> Result<(), Error> {
        let is_partial = graded_with == Some(Credit::ShareOfSeeds)
            || report
                .tests
                .iter()
                .any(|score| score.class.is_some() && score.settled.is_none() && score.points > Some(0));
        for (test, &Weight { points, original, is_full }) in &self.0 {
            let score = report.test(test).filter(|score| score.counts());
            let (from, earned) =
                score.map_or((original, 0), |score| (score.max_points, score.points.unwrap_or(0)));
            let to = if is_full { from } else { points };
            if from == to && !is_full {
                continue;
            }
            if is_full && report.has_score() && report.test(test).is_none() {
                return Err(Error::Usage(folded(&format!(
                    "cannot give {} the points of {test}: an earlier release did not record the tests of a lab that was \
                     not built. Grade the class again, or run `cargo lab collect` with `--weight {test}=0` or `=default`; \
                     nothing was changed",
                    report.facts.name
                ))));
            }
            let points = if is_full && (report.has_score() || report.facts.status.awaits_decision()) {
                Some(to)
            } else {
                score.map_or(Some(0), |score| credit(score, to, is_partial))
            };
            let points = points.ok_or_else(|| {
                Error::Usage(folded(&format!(
                    "cannot compute the partial credit of {} for {test}: an earlier release did not record how \
                     many seeds passed. Waive the test, or grade the class again; nothing was changed",
                    report.facts.name
                )))
            })?;
            rescore(report, test, (from, to), points);
            report.corrections.weights.push(Reweighted { test: test.clone(), from, to, earned, is_full });
        }
        match report.max_points {
            0 if !report.corrections.weights.is_empty() && !report.facts.status.awaits_decision() => {
                Err(Error::Usage(folded(&format!(
                    "with the weights {}, {} would have no points to earn",
                    self.describe(),
                    report.facts.name
                ))))
            }
            _ => Ok(()),
        }
    }
}

/// The points with which a test was graded.
pub(crate) fn original_points(test: &str, catalog: &Catalog, class: &[Unscored]) -> Result<u32, String> {
    let scores: Vec<_> =
        class.iter().filter_map(|one| Some((&one.verdicts, one.verdicts.test(test)?))).collect();
    let judged = scores.iter().find(|(_, score)| score.counts());
    let (verdicts, score) = judged.or(scores.first()).ok_or_else(|| no_such_test(test, catalog, class))?;
    if score.counts() {
        return Ok(score.max_points);
    }
    // Only the sum of the unjudged tests is recorded. It shows whether the catalogue still has their points.
    let points = |id: &str| catalog.test(id).map(|test| test.points);
    let unjudged = verdicts.tests.iter().filter(|score| !score.counts());
    let sum: Option<u32> = unjudged.map(|score| points(&score.id)).sum();
    points(test)
        .filter(|_| sum == Some(verdicts.not_judged.points))
        .ok_or("this test judged nobody, and its points are unknown".into())
}

fn no_such_test(name: &str, catalog: &Catalog, class: &[Unscored]) -> String {
    let name = name.to_lowercase();
    let mut similar = vec![name.clone()];
    if let Err(unknown) = catalog.select(&[name]) {
        similar.extend(unknown.nearest);
    }
    match similar.iter().find(|id| class.iter().any(|one| one.verdicts.test(id).is_some())) {
        Some(id) => format!("these results have no such test (did you mean {id}?)"),
        None => "these results have no such test".into(),
    }
}

/// Says how many grades are a smaller share of their maximum `after` a change of weights.
pub(crate) fn describe_effect(before: &[Report], after: &[Report]) -> String {
    let mut fallen = 0;
    for (old, new) in before.iter().zip(after) {
        let scaled = |report: &Report, other: &Report| {
            u64::from(report.points.unwrap_or(0)) * u64::from(other.max_points)
        };
        fallen += usize::from(scaled(new, old) < scaled(old, new));
    }
    if fallen == 0 {
        return "note: no grade falls".into();
    }
    folded(&format!(
        "note: {fallen} of {} grades {}, as a share of the maximum. To waive a test without lowering any, give everyone its \
         points: --weight TEST=full",
        after.len(),
        if fallen == 1 { "falls" } else { "fall" }
    ))
}

/// The points that a verdict earns out of `weight`; `None` if the result does not determine them.
fn credit(score: &Score, weight: u32, is_partial: bool) -> Option<u32> {
    if score.settled.is_some() || score.is_kit_fault() {
        return Some(if score.settled == Some(Earns::Full) { weight } else { 0 });
    }
    match (score.class, score.share) {
        (None, _) => Some(if score.has_passed() { weight } else { 0 }),
        (_, Some(share)) => Some(share.of_points(weight)),
        (Some(class), None) if class == Class::Safety || !is_partial || weight <= 1 => Some(0),
        // An earlier release kept only the points, rounded down. They bound the share of seeds that passed.
        _ => {
            let points = score.points.unwrap_or(0);
            let least = (weight * points).checked_div(score.max_points)?;
            (least == (weight * (points + 1) - 1) / score.max_points).then_some(least)
        }
    }
}

/// Changes the maximum and the points of a test, and all sums. Earlier releases recorded only the sums of a lab that
/// was not built.
pub(crate) fn rescore(report: &mut Report, test: &str, (from, to): (u32, u32), points: u32) {
    let replace = |sum: &mut u32, old: u32, new: u32| *sum = (*sum + new).saturating_sub(old);
    if report.test(test).is_some_and(|score| !score.counts()) {
        return replace(&mut report.not_judged.points, from, to);
    }
    let earned = report.test(test).and_then(|score| score.points).unwrap_or(0);
    let stage = report.stages.iter_mut().find(|stage| stage_of(test) == stage.id);
    for score in report.tests.iter_mut().filter(|score| score.id == test).chain(stage) {
        replace(&mut score.max_points, from, to);
        score.points.iter_mut().for_each(|sum| replace(sum, earned, points));
    }
    replace(&mut report.max_points, from, to);
}
