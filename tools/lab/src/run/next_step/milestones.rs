//! What to say after a stage, and at the end of the course.

use labgrading::{Stage, Test};

use super::Work;
use crate::kit::prerequisites::END_OF_CORE;
use crate::run::scenario::SEARCH_STAGES;

/// The number of seeds needed to expose most rare failures.
const MANY_SEEDS: u64 = 1000;

/// Where the course ends for a learner who submits nothing.
const LAST_PAGE: &str = "To check what you have learned, read handouts/src/done.md\n";

impl Work<'_, '_> {
    /// Announces the stage that has just been completed, with its score and follow-up steps. Empty if there is none,
    /// or if the summary of the course takes its place.
    pub(crate) fn completion(&self, suffix: &str) -> String {
        let is_news =
            |stage: &&Stage| self.is_complete(stage) && !self.is_given(stage) && !self.is_course_complete();
        let stages: Vec<&Stage> = self.completed.iter().copied().filter(is_news).collect();
        let Some((stage, earlier)) = stages.split_last() else { return String::new() };
        if let Some(text) = self.missing_seeds(&stages, suffix) {
            // Without a next stage, `finished` says the same.
            return if self.position().test.is_some() { text } else { String::new() };
        }
        let id = &stage.id;
        let upper = id.to_uppercase();
        let points = self.points(|test| test.stage() == stage.id);
        let mut text = String::new();
        if !earlier.is_empty() {
            let names: Vec<String> = earlier.iter().map(|stage| stage.id.to_uppercase()).collect();
            text += &format!("Now complete: {}.\n", names.join(", "));
        }
        let init = if self.version.needs_git_init { "git init\n      " } else { "" };
        text += &format!(
            "{upper} is complete, with {points} of {points} points. Commit it:\n      \
             {init}git add .\n      git commit -m \"{upper}\"\n"
        );
        if self.has_answers {
            text += &format!("Compare it with the model solution:\n      cargo lab answer {id}\n");
        }
        if SEARCH_STAGES.contains(&id.as_str()) && stage.lab() == "2" {
            text += &format!("Watch your cluster in a browser:\n      cargo lab play{suffix}\n");
        }
        if self.last.of_stage(id).any(|last| last.passed < MANY_SEEDS) {
            text += &rare_failures(id, suffix);
        }
        if id == END_OF_CORE {
            text += &cluster_and_quiz(suffix);
        }
        text
    }

    /// Describes the next step when no tests remain. The work is complete only if the current files have passed.
    pub(crate) fn finished(&self, suffix: &str) -> String {
        let old = self.stages_to_regrade();
        if !old.is_empty() {
            return format!(
                "Some stages have not been graded since your last edit.\nNext: cargo lab test {}{suffix}\n",
                old.join(" ")
            );
        }
        let stages: Vec<&Stage> = self.own_stages().collect();
        if let Some(text) = self.missing_seeds(&stages, suffix) {
            return text;
        }
        if self.is_course_complete() {
            return self.summary(suffix);
        }
        if self.version.is_self_study {
            return format!("Every required stage is complete.\n{LAST_PAGE}");
        }
        format!(
            "Every required stage is complete. Look for rare failures, and then submit:\n      \
             cargo lab test --seeds {MANY_SEEDS}{suffix}\n      cargo lab submit\n"
        )
    }

    /// Says which of these stages have passed only on fewer seeds than the default, if any have.
    fn missing_seeds(&self, stages: &[&Stage], suffix: &str) -> Option<String> {
        let ids = stages.iter().map(|stage| stage.id.as_str());
        let ids: Vec<&str> = ids.filter(|id| self.last.lacks_seeds(self.catalog, id)).collect();
        if ids.is_empty() {
            return None;
        }
        Some(format!(
            "{} passed, but on fewer seeds than the default. Run all of them:\n      cargo lab test {}{suffix}\n",
            ids.join(", ").to_uppercase(),
            ids.join(" ")
        ))
    }

    /// The commands that start the optional stages which are open, unless a finished stage must be graded again first.
    pub(super) fn optional_stages(&self, suffix: &str) -> String {
        if !self.stages_to_regrade().is_empty() {
            return String::new();
        }
        offer_stages(&self.open_stages(), |id| format!("cargo lab test {id}{suffix}"))
    }

    /// The end of the course: the points in each lab, and what is left to try.
    fn summary(&self, suffix: &str) -> String {
        let mut text = String::from("Every stage is complete. You have finished the course:\n");
        let width = self.catalog.labs.iter().map(|lab| lab.title.chars().count()).max().unwrap_or(0);
        for lab in &self.catalog.labs {
            let stages = Vec::from_iter(self.own_stages().filter(|stage| stage.lab() == lab.id));
            if !stages.is_empty() {
                let names = Vec::from_iter(stages.iter().map(|stage| stage.id.to_uppercase())).join(" ");
                let points = self.points(|test| stages.iter().any(|stage| stage.id == test.stage()));
                text +=
                    &format!("      lab {}  {:<width$}  {points:>3} points  {names}\n", lab.id, lab.title);
            }
        }
        if !self.version.is_self_study {
            text += "Commit your work, and pack it for submission:\n      cargo lab submit\n";
        }
        if let Some(Stage { id, .. }) = self.own_stages().last() {
            text += &rare_failures(id, suffix);
        }
        if self.own_stages().any(|stage| stage.id == END_OF_CORE) {
            text += &cluster_and_quiz(suffix);
        }
        text += "Try Paxos, ZAB, caches, overload and locks:\n      cargo lab experiment\n";
        if self.version.is_self_study {
            text += LAST_PAGE;
        }
        text
    }

    /// The IDs of the student's stages that have been begun, but that the current files have not passed.
    fn stages_to_regrade(&self) -> Vec<&str> {
        let begun = self.own_stages().filter(|stage| self.last.is_begun(&stage.id));
        begun.filter(|stage| !self.is_complete(stage)).map(|stage| stage.id.as_str()).collect()
    }

    /// True if the current files have passed all of the stage's tests.
    fn is_complete(&self, stage: &Stage) -> bool {
        self.catalog.tests_of(&stage.id).all(|test| !self.last.is_open(&test.id)) && !self.is_old(stage)
    }

    fn is_course_complete(&self) -> bool {
        self.own_stages().all(|stage| self.is_complete(stage))
    }

    /// The points of those tests that apply to the student's servers.
    fn points(&self, is_meant: impl Fn(&Test) -> bool) -> u32 {
        let tests = self.catalog.tests.iter().filter(|test| is_meant(test) && self.last.is_judged(&test.id));
        tests.map(|test| test.points).sum()
    }
}

fn rare_failures(stage: &str, suffix: &str) -> String {
    format!("Look for rare failures:\n      cargo lab test {stage} --seeds {MANY_SEEDS}{suffix}\n")
}

fn cluster_and_quiz(suffix: &str) -> String {
    format!(
        "Run your store as a real cluster, or take a quiz on your code:\n      \
         cargo lab cluster{suffix}\n      cargo lab quiz\n"
    )
}

/// A table of optional stages, each with the `command` that starts it. Empty if there are none.
pub(crate) fn offer_stages(stages: &[&Stage], command: impl Fn(&str) -> String) -> String {
    let Some(width) = stages.iter().map(|stage| stage.title.chars().count()).max() else {
        return String::new();
    };
    let mut text = String::from("To start an optional stage:\n");
    for Stage { id, title, .. } in stages {
        text += &format!("      {} {title:<width$}  {}\n", id.to_uppercase(), command(id));
    }
    text
}
