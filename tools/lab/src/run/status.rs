//! The status of each test, as derived from the saved grades, and the news when it changes.

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Catalog, Class, Stage, Test};
use serde::{Deserialize, Serialize};

use crate::kit::todos::Todo;
use crate::run::saved_grades::SavedFailure;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Status {
    /// With the newest failure of these files.
    Failed(Box<SavedFailure>),
    /// No seed has failed, but some of the default seeds or of the kept ones have not run.
    PartlyRun,
    Passed {
        /// The number of seeds that have passed.
        seeds: u64,
        unconfirmed: Option<Unconfirmed>,
    },
    /// An applied answer is known to pass the test. It has not run, and gives no points.
    Assumed,
    /// The status with other files or other tests.
    Outdated(Box<Status>),
}

/// A failure that a long run has found. Its seed may pass only because an edit has shifted its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unconfirmed {
    pub(crate) seed: u64,
    /// The number of seeds that one version of the code must pass to confirm a fix.
    pub(crate) long_run: u64,
}

impl Status {
    /// The status when the test last ran.
    pub(crate) fn last(&self) -> &Status {
        if let Status::Outdated(last) = self { last } else { self }
    }

    pub(crate) fn is_outdated(&self) -> bool {
        matches!(self, Status::Outdated(_))
    }

    pub(crate) fn failure(&self) -> Option<&SavedFailure> {
        if let Status::Failed(failure) = self.last() { Some(failure) } else { None }
    }

    /// True if the test applies to the servers, and has failed.
    pub(crate) fn is_open(&self) -> bool {
        self.failure().is_some_and(|failure| failure.class != Class::NotJudged)
    }

    pub(crate) fn is_unconfirmed(&self) -> bool {
        matches!(self.last(), Status::Passed { unconfirmed: Some(_), .. })
    }

    /// True if the test leaves nothing to fix or to run.
    fn is_done(&self) -> bool {
        !self.is_open() && *self.last() != Status::PartlyRun
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Statuses {
    /// Keyed by test ID.
    pub(crate) tests: BTreeMap<String, Status>,
}

impl Statuses {
    pub(crate) fn failure(&self, id: &str) -> Option<&SavedFailure> {
        self.tests.get(id)?.failure()
    }

    /// True if the test has its points.
    pub(crate) fn has_passed(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(|status| matches!(status.last(), Status::Passed { .. }))
    }

    /// True if the test has not run, or has failed and applies to the servers.
    pub(crate) fn is_open(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(Status::is_open)
    }

    /// True if the test has not run, or only partly.
    pub(crate) fn needs_run(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(|status| *status == Status::PartlyRun)
    }

    /// True if a stage's tests leave nothing to fix or to run.
    pub(crate) fn is_done(&self, catalog: &Catalog, stage: &str) -> bool {
        catalog.tests_of(stage).all(|test| self.tests.get(&test.id).is_some_and(Status::is_done))
    }

    /// False if the test could not check the servers.
    pub(crate) fn is_judged(&self, id: &str) -> bool {
        self.failure(id).is_none_or(|failure| failure.class != Class::NotJudged)
    }

    /// True if the stage counts: it is required, or it has been graded.
    pub(crate) fn counts(&self, stage: &Stage) -> bool {
        !stage.is_optional || self.of_stage(&stage.id).next().is_some()
    }

    pub(crate) fn of_stage(&self, stage: &str) -> impl Iterator<Item = &Status> {
        let start = format!("{stage}::");
        let later = self.tests.range(start.clone()..);
        later.take_while(move |(id, _)| id.starts_with(&start)).map(|(_, status)| status)
    }
}

/// How statuses have changed. This is news, and decides nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The newly passing tests.
    pub(crate) green: Vec<String>,
    /// The tests that used to pass and now fail.
    pub(crate) red: Vec<String>,
    /// The first test that stopped at a `todo!` which has since been implemented, and now stops at another.
    pub(crate) further: Option<String>,
    /// The stages with a test that is newly done.
    pub(crate) improved: BTreeSet<String>,
}

impl Changes {
    /// Adds the change of one test. `todos` are those in the current files.
    pub(crate) fn add(&mut self, test: &Test, old: Option<&Status>, new: &Status, todos: &[Todo]) {
        let was_done = old.is_some_and(Status::is_done);
        let old_failure = old.and_then(Status::failure);
        if new.is_unconfirmed() {
            // Nothing shows that the failure is fixed.
            return;
        }
        if new.is_done() && (!was_done || old.is_some_and(Status::is_unconfirmed)) {
            self.improved.insert(test.stage().into());
            self.green.extend(new.failure().is_none().then(|| test.id.clone()));
        }
        let Some(failure) = new.failure().filter(|_| new.is_open()) else { return };
        if was_done && failure.class != Class::NotStarted {
            self.red.push(test.id.clone());
        }
        if let Some((old, new)) = old_failure.and_then(SavedFailure::unwritten).zip(failure.unwritten())
            && old.task != new.task
            && todos.iter().all(|todo| todo.text != old.task)
        {
            self.further.get_or_insert_with(|| test.id.clone());
        }
    }
}
