//! What each adjustment was entered for. If that changes, the adjustment still applies, but needs a review.

use std::collections::{BTreeMap, BTreeSet};

use labgrading::bytes_hash;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::adjustments::Adjustments;
use crate::class::roster::authors::Author;
use crate::class::scores::deduction::penalty;
use crate::class::scores::report::Report;
use crate::stderr::{folded, shortened};

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Bases(Vec<Basis>);

/// Older releases recorded only the work, or nothing.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
struct Basis {
    /// The content of the adjustment's row. One with other points or another reason is a new one.
    row: Vec<String>,
    #[serde(flatten)]
    work: Option<Work>,
    #[serde(flatten)]
    terms: Option<Terms>,
}

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
struct Work {
    /// Hashes of the graded files, and of the failed tests.
    files: String,
    failures: String,
    /// The points from the tests, without weights.
    points: u32,
}

/// The other decisions that can change what an adjustment achieves.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
struct Terms {
    /// The waived tests in which the submission had lost points.
    waived: BTreeSet<String>,
    percent_off: u32,
    /// The points after weights and penalties. Older releases did not record them.
    before_adjustments: Option<u32>,
}

impl Work {
    fn of(report: &Report) -> Work {
        let mut failures = Vec::new();
        let mut points = 0;
        for test in &report.tests {
            let weight = report.corrections.weights.iter().find(|weight| weight.test == test.id);
            points += weight.map_or(test.points.unwrap_or(0), |weight| weight.earned);
            if !test.has_passed() {
                failures.push((&test.id, test.share));
            }
        }
        Work {
            files: report.facts.files_hash(),
            failures: bytes_hash(json!(failures).to_string().as_bytes()),
            points,
        }
    }

    fn change(&self, report: &Report) -> Option<String> {
        let now = Work::of(report);
        // Other points for the same failures come from new weights in the catalogue.
        let change = if now.files != self.files {
            "has other files"
        } else if now.points != self.points && now.failures != self.failures {
            "fails other tests"
        } else {
            return None;
        };
        Some(format!(
            "{change} than when it was adjusted. Its tests gave {} points then, and give {} now",
            self.points, now.points
        ))
    }
}

impl Terms {
    fn of(report: &Report) -> Terms {
        let mut waived = BTreeSet::new();
        for weight in &report.corrections.weights {
            let counts = report.test(&weight.test).is_none_or(|score| score.counts());
            if weight.is_waiver() && counts && weight.earned < weight.from {
                waived.insert(weight.test.clone());
            }
        }
        let percent_off = report.deduction.percent_off;
        Terms {
            waived,
            percent_off,
            before_adjustments: report.earned().map(|points| points - penalty(points, percent_off)),
        }
    }

    /// A deduction of all points, as for misconduct, should probably still take all of them.
    fn escape(&self, report: &Report) -> Option<String> {
        let sum: i64 = report.corrections.adjustments.iter().map(|one| i64::from(one.points)).sum();
        let was_zero = i64::from(self.before_adjustments?) + sum <= 0;
        (was_zero && report.points > Some(0))
            .then(|| format!("had no points left when it was adjusted, and now has {}", report.out_of()))
    }

    fn gain(&self, report: &Report) -> Option<String> {
        let now = Terms::of(report);
        let mut gains = Vec::new();
        let waived: Vec<&String> = now.waived.difference(&self.waived).collect();
        if !waived.is_empty() {
            gains.push(format!("the waiver of {}", shortened(&waived)));
        }
        let earned = report.earned()?;
        if penalty(earned, now.percent_off) < penalty(earned, self.percent_off) {
            gains.push(format!("a penalty of {} % instead of {} %", now.percent_off, self.percent_off));
        }
        if gains.is_empty() {
            return None;
        }
        Some(format!(
            "gains from {}, which its adjustment may already make up for",
            gains.join(", and from ")
        ))
    }
}

impl Bases {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn by_row(&self) -> BTreeMap<&Vec<String>, &Basis> {
        self.0.iter().map(|basis| (&basis.row, basis)).collect()
    }

    /// The bases for a `table` that replaces the `earlier` one. A new row is based on `reports`.
    pub(crate) fn for_table(
        &self,
        earlier: &Adjustments,
        table: &Adjustments,
        authors: &[Author],
        reports: &[Report],
    ) -> Bases {
        let stored = self.by_row();
        let old = earlier.contents(authors);
        let mut known = BTreeMap::new();
        for content in old.values() {
            if let Some(&basis) = stored.get(&content.cells) {
                known.extend(content.keys().map(|key| (key, basis)));
            }
        }
        let mut bases = Vec::new();
        for row in table.applied(authors, reports) {
            let cells = row.content.cells.clone();
            bases.push(match row.content.keys().find_map(|key| known.get(key)) {
                Some(&basis) => Basis { row: cells, ..basis.clone() },
                None => {
                    Basis { row: cells, work: Some(Work::of(row.report)), terms: Some(Terms::of(row.report)) }
                }
            });
        }
        Bases(bases)
    }

    /// Gives the rows from an older release the terms of their `stored` reports, so that a later change is noticed.
    pub(crate) fn complete(
        &mut self,
        table: &Adjustments,
        authors: &[Author],
        stored: impl Fn(&str) -> Option<Report>,
    ) {
        let adjusted = table.of(authors).unwrap_or_default();
        let reports: Vec<Report> = adjusted.keys().filter_map(|name| stored(name)).collect();
        let mut bases: BTreeMap<_, _> = self.0.drain(..).map(|basis| (basis.row.clone(), basis)).collect();
        for row in table.applied(authors, &reports) {
            let cells = row.content.cells;
            let basis = bases.entry(cells.clone()).or_insert(Basis { row: cells, ..Basis::default() });
            let now = Terms::of(row.report);
            let terms = basis.terms.get_or_insert_with(|| now.clone());
            terms.before_adjustments = terms.before_adjustments.or(now.before_adjustments);
        }
        self.0 = bases.into_values().collect();
    }

    /// A warning about each adjustment whose basis has changed.
    pub(crate) fn reviews(&self, table: &Adjustments, authors: &[Author], reports: &[Report]) -> Vec<String> {
        let stored = self.by_row();
        let mut reviews = Vec::new();
        for row in table.applied(authors, reports) {
            let Some(then) = stored.get(&row.content.cells) else { continue };
            let mut changes = Vec::new();
            changes.extend(then.work.as_ref().and_then(|work| work.change(row.report)));
            if let Some(terms) = &then.terms {
                changes.extend(if row.points > 0 {
                    terms.gain(row.report)
                } else {
                    terms.escape(row.report)
                });
            }
            if !changes.is_empty() {
                reviews.push(folded(&format!(
                    "review: {} {}. The adjustment still applies:\n{}\nRemove that row, or edit its points or its \
                     reason, and pass the table again.",
                    row.report.facts.name,
                    changes.join(". It "),
                    row.quote
                )));
            }
        }
        reviews
    }
}
