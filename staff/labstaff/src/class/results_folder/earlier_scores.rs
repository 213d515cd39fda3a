//! The scores that a results folder has had, and that may therefore have been uploaded.
//!
//! An export replaces a gradebook's cell only if it holds one of these. Any other grade has been entered by a person.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::summary_file::Summarized;
use crate::class::roster::authors::{Author, Successors, authors};
use crate::class::roster::identity::{Submitter, Submitters};
use crate::class::scores::report::Report;

/// By the name that the submission had then.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct EarlierScores(BTreeMap<String, Earlier>);

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
struct Earlier {
    /// The students, if a metadata file named them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    submitters: Vec<Submitter>,
    scores: Scores,
}

/// Points, each with their maximum.
pub(crate) type Scores = BTreeSet<(u32, u32)>;

impl EarlierScores {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the scores of a summary that is about to be removed, except for those that the `next` one repeats.
    pub(crate) fn add(&mut self, summarized: &Summarized, submitters: &Submitters, next: &[Report]) {
        let next: BTreeMap<&String, &Report> =
            next.iter().map(|report| (&report.facts.name, report)).collect();
        for (name, entry) in summarized {
            let Some(score) = entry.score() else { continue };
            if next.get(name).is_some_and(|report| entry.matches(report)) {
                continue;
            }
            let earlier = self.0.entry(name.clone()).or_default();
            earlier.scores.insert(score);
            if let Some(submitters) = submitters.get(name) {
                earlier.submitters.clone_from(submitters);
            }
        }
    }

    /// The scores that the `current` authors have had, also for earlier submissions, by their submission now.
    pub(crate) fn of(&self, current: &[Author]) -> BTreeMap<String, Scores> {
        let successors = Successors::among(current);
        let mut scores = BTreeMap::<String, Scores>::new();
        for (name, earlier) in &self.0 {
            let mut submitters = Submitters::new();
            if !earlier.submitters.is_empty() {
                submitters.insert(name.clone(), earlier.submitters.clone());
            }
            for former in authors(std::slice::from_ref(name), &submitters) {
                for place in successors.of(&former) {
                    scores.entry(current[place].submission.clone()).or_default().extend(&earlier.scores);
                }
            }
        }
        scores
    }
}
