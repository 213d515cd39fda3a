//! What the runs of one test have shown about one version of the code.

use labgrading::{Class, Evidence, SeedRange, Test, Unwritten};
use labtrace::report::{Leads, Report, Row, SectionKind};
use serde::{Deserialize, Serialize};

use crate::run::grade::Grade;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SavedGrade {
    /// The hash of the student's files.
    pub(crate) source: String,
    /// The hash of the kit's tests.
    pub(crate) tests: String,
    /// The seeds that passed. A range from seed 1 is that of a single run, because only such a run has a median.
    pub(crate) passed: Vec<SeedRange>,
    /// The newest is last.
    pub(crate) failures: Vec<SavedFailure>,
}

/// Older kits did not write all fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SavedFailure {
    pub(crate) class: Class,
    /// A one-line summary.
    pub(crate) summary: String,
    /// Failures that probably share a root cause have the same value. It is a source line if `evidence` says so.
    pub(crate) cause: String,
    pub(crate) evidence: Option<Evidence>,
    /// The seed to replay. For a median, it is that of a slow run.
    pub(crate) seed: Option<u64>,
    /// If a median has failed, the seeds that it was taken over.
    pub(crate) sample: Option<SeedRange>,
    /// The ID of the violated rule. Missing for a course's own rule.
    pub(crate) rule: Option<String>,
    /// What hints can say about it.
    #[serde(default)]
    pub(crate) leads: Leads,
    /// True if the test failed without running.
    #[serde(default)]
    pub(crate) is_skipped: bool,
    /// For a test that reached a `todo!`, the rest of its report.
    #[serde(default)]
    pub(crate) notes: Vec<String>,
    /// For such a test, the sentence that says which of its calls reached the `todo!`.
    #[serde(default)]
    pub(crate) context: Vec<String>,
}

impl SavedGrade {
    pub(crate) fn of(grade: &Grade, source: &str, tests: &str) -> SavedGrade {
        let failure = SavedFailure::of(grade);
        let mut passed = grade.seeds.clone();
        if let Some(failure) = &failure
            && let Some(SeedRange { first, .. }) = passed.pop()
            && let Some(seed) = failure.seed.filter(|&seed| seed > first && failure.sample.is_none())
        {
            passed.push(SeedRange { first, last: seed - 1 });
        }
        SavedGrade {
            source: source.into(),
            tests: tests.into(),
            passed,
            failures: failure.into_iter().collect(),
        }
    }

    /// Adds newer evidence about the same code. Only a run of the same seeds removes a failure.
    pub(super) fn merge(&mut self, newer: SavedGrade) {
        for old in std::mem::take(&mut self.failures) {
            if newer.failures.iter().any(|new| new.seed == old.seed && new.sample == old.sample) {
                continue;
            }
            let is_refuted = match (old.sample, old.seed) {
                (Some(sample), _) => newer.passed.contains(&sample),
                (None, Some(seed)) => newer.has_passed(SeedRange::only(seed)),
                (None, None) => true,
            };
            if !is_refuted {
                self.failures.push(old);
            }
        }
        self.failures.extend(newer.failures);
        for seeds in newer.passed {
            if self.has_passed(seeds) {
                continue;
            }
            let is_continued =
                |old: &&mut SeedRange| old.first > 1 && old.last.checked_add(1) == Some(seeds.first);
            match self.passed.iter_mut().find(is_continued) {
                Some(old) => old.last = seeds.last,
                None => self.passed.push(seeds),
            }
        }
    }

    /// The number of different seeds that have passed, in however many runs.
    pub(crate) fn seeds_passed(&self) -> u64 {
        self.joined().iter().map(SeedRange::count).sum()
    }

    /// The first seed from 1 on that has not passed.
    pub(crate) fn next_seed(&self) -> u64 {
        let joined = self.joined();
        joined.first().filter(|seeds| seeds.first <= 1).map_or(1, |seeds| seeds.last.saturating_add(1))
    }

    /// The seeds that have passed, in order, in as few ranges as possible.
    fn joined(&self) -> Vec<SeedRange> {
        let mut sorted = self.passed.clone();
        sorted.sort_by_key(|seeds| seeds.first);
        let mut joined: Vec<SeedRange> = Vec::new();
        for seeds in sorted {
            match joined.last_mut() {
                Some(last) if seeds.first <= last.last.saturating_add(1) => {
                    last.last = last.last.max(seeds.last)
                }
                _ => joined.push(seeds),
            }
        }
        joined
    }

    /// True if one of the ranges has all of these seeds.
    pub(crate) fn has_passed(&self, seeds: SeedRange) -> bool {
        self.passed.iter().any(|passed| passed.first <= seeds.first && seeds.last <= passed.last)
    }
}

impl SavedFailure {
    pub(crate) fn of(grade: &Grade) -> Option<SavedFailure> {
        let failure = grade.failure()?;
        let report = grade.run.report.as_ref();
        let unwritten = report.filter(|_| failure.class == Class::NotStarted);
        Some(SavedFailure {
            class: failure.class,
            summary: failure.summary.clone(),
            cause: failure.cause.clone(),
            evidence: Some(failure.evidence),
            seed: grade.seed_to_replay(),
            sample: grade.seeds.last().copied().filter(|_| grade.has_failed_median()),
            rule: report.and_then(|report| report.rule.clone()),
            leads: report.map(|report| report.leads.clone()).unwrap_or_default(),
            is_skipped: grade.run.is_skipped,
            notes: sentences(unwritten, SectionKind::Observed).skip(1).collect(),
            context: sentences(unwritten, SectionKind::Context).collect(),
        })
    }

    /// The missing code at which the test stopped, if any.
    pub(crate) fn unwritten(&self) -> Option<Unwritten<'_>> {
        Unwritten::parse(&self.summary).filter(|_| self.class == Class::NotStarted)
    }

    /// True if the cause is a source line.
    pub(crate) fn is_line(&self) -> bool {
        self.evidence == Some(Evidence::Line)
    }

    /// True if a run of the test's default seeds does not repeat it.
    pub(crate) fn is_rare(&self, test: &Test) -> bool {
        match self.sample {
            Some(sample) => sample != test.default_seeds(),
            None => self.seed.is_some_and(|seed| !(1..=test.seeds).contains(&seed)),
        }
    }
}

fn sentences(report: Option<&Report>, kind: SectionKind) -> impl Iterator<Item = String> {
    let rows = report.and_then(|report| report.section(kind)).into_iter().flat_map(|section| &section.rows);
    rows.filter_map(|row| if let Row::Sentence { text, .. } = row { Some(text.clone()) } else { None })
}
