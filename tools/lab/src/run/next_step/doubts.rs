//! Says which results prove less than they seem to, and what to run. `cargo lab`, `test`, `hint`, `submit` and `watch` share
//! these words.

use labgrading::{Stage, Test};

use super::Work;
use crate::run::status::{Status, Unconfirmed};

impl<'a> Work<'a> {
    /// The stages whose results are from other files or other tests.
    pub(crate) fn outdated_stages(&self) -> Vec<&'a Stage> {
        let scores = self.scores();
        self.own_stages().filter(|stage| scores.of_stage(&stage.id).any(Status::is_outdated)).collect()
    }

    /// Names those stages, and the command that renews their results. Empty if there are none.
    pub(crate) fn outdated(&self, suffix: &str) -> String {
        let ids: Vec<&str> = self.outdated_stages().iter().map(|stage| stage.id.as_str()).collect();
        if ids.is_empty() {
            return String::new();
        }
        format!(
            "Outdated, because your files or the tests have changed: {}.\n      cargo lab test {}{suffix}\n",
            ids.join(", ").to_uppercase(),
            ids.join(" ")
        )
    }

    /// What to say if only a run can tell the learner's place.
    pub(crate) fn ungraded(&self, suffix: &str) -> String {
        let outdated = self.outdated(suffix);
        if outdated.is_empty() {
            return "Your current code has not been graded. Run `cargo lab watch` or `cargo lab test`.\n"
                .into();
        }
        outdated
    }

    /// The tests that a long run has failed, and that are not known to fail now. In a skeleton or an answer, the code that
    /// failed is gone.
    pub(crate) fn unconfirmed(&self) -> Vec<(&'a Test, Unconfirmed)> {
        let mut tests = Vec::new();
        for test in &self.catalog.tests {
            if let Some(unconfirmed) = self.saved.unconfirmed(test)
                && self.current.failure(&test.id).is_none()
                && !self.is_untouched(test.lab())
                && self.scores().tests.contains_key(&test.id)
            {
                tests.push((test, unconfirmed));
            }
        }
        tests
    }

    /// Such as `Unconfirmed fix: 3e::herd failed on seed 444 before an edit.`
    pub(crate) fn unconfirmed_line(&self) -> Option<String> {
        let tests = self.unconfirmed();
        let (test, Unconfirmed { seed, .. }) = tests.first()?;
        let more = if tests.len() > 1 { format!(", and {} more", tests.len() - 1) } else { String::new() };
        Some(format!("Unconfirmed fix: {} failed on seed {seed} before an edit{more}.", test.id))
    }

    /// The same, with the long run that confirms the fixes. Empty if there are none.
    pub(crate) fn reminder(&self, suffix: &str) -> String {
        let Some(line) = self.unconfirmed_line() else { return String::new() };
        let tests = self.unconfirmed();
        let ids: Vec<&str> = tests.iter().map(|(test, _)| test.id.as_str()).collect();
        let seeds = tests.iter().map(|(_, unconfirmed)| unconfirmed.long_run).max().unwrap_or_default();
        format!(
            "{line}\nAn edit can move a failure to another seed, so look for it again:\n      \
             cargo lab test {} --seeds {seeds}{suffix}\n",
            ids.join(" ")
        )
    }

    /// Names the stages that have passed only some of their seeds, and then the unconfirmed fixes.
    pub(crate) fn reservations(&self, suffix: &str) -> String {
        let partly_run = self.own_stages().filter(|stage| self.is_partly_run(stage));
        let ids: Vec<&str> = partly_run.map(|stage| stage.id.as_str()).collect();
        let mut text = String::new();
        if !ids.is_empty() {
            text = format!(
                "{} passed, but only some seeds have run. Run all of them:\n      cargo lab test {}{suffix}\n",
                ids.join(", ").to_uppercase(),
                ids.join(" ")
            );
        }
        text + &self.reminder(suffix)
    }

    /// True if only more seeds keep a stage from being done.
    pub(super) fn is_partly_run(&self, stage: &Stage) -> bool {
        !self.is_done(&stage.id)
            && self.catalog.tests_of(&stage.id).all(|test| !self.current.is_open(&test.id))
    }

    /// Says that the failure of a test is rare, if these files have passed its default seeds.
    pub(crate) fn rarity(&self, test: &Test) -> Option<String> {
        let failure = self.current.failure(&test.id)?;
        let seed = failure.seed.filter(|_| failure.sample.is_none() && failure.is_rare(test))?;
        let passed = self.grade(test)?.seeds_passed();
        (passed >= test.seeds)
            .then(|| format!("This failure is rare: seed {seed} fails, and {passed} others pass."))
    }
}
