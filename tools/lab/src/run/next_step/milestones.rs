//! What to say after a stage, and at the end of the course.

use labgrading::scenario::StageRules;
use labgrading::{END_OF_CORE, Stage, Test};

use super::ranking::last_working_task;
use super::version::Git;
use super::{Position, Work};
use crate::kit::prerequisites::builds_on;
use crate::kit::puzzles::QUIZ_STAGES;
use crate::run::status::Status;

/// The number of seeds needed to expose most rare failures.
const MANY_SEEDS: u64 = 1000;

/// Where the course ends for a learner who submits nothing.
const LAST_PAGE: &str = "To check what you have learned, read handouts/src/done.md\n";

impl<'a> Work<'a> {
    /// The stages that the added grades have completed. Mending one whose successor is under way is no news.
    pub(crate) fn completed(&self) -> Vec<&'a Stage> {
        let is_new = |stage: &Stage| {
            self.changes.improved.contains(&stage.id)
                && self.is_done(&stage.id)
                && !self.current.of_stage(&stage.id).any(Status::is_unconfirmed)
        };
        let is_left_behind = |stage: &Stage| {
            let next = self.route().into_iter().find(|later| builds_on(&later.id, &stage.id));
            next.is_some_and(|next| {
                last_working_task(self.catalog, &self.latest, &next.id) > 0 && !is_new(next)
            })
        };
        self.own_stages().filter(|stage| is_new(stage) && !is_left_behind(stage)).collect()
    }

    /// Announces the stage that has just been completed, with its score and follow-up steps. Empty if there is none,
    /// or if the summary of the course takes its place.
    pub(crate) fn completion(&self, suffix: &str) -> String {
        let stages = if self.is_course_complete() { Vec::new() } else { self.completed() };
        let Some((stage, earlier)) = stages.split_last() else { return String::new() };
        let id = &stage.id;
        let upper = id.to_uppercase();
        let points = self.points(|test| test.stage() == stage.id);
        let mut text = String::new();
        if !earlier.is_empty() {
            let names: Vec<String> = earlier.iter().map(|stage| stage.id.to_uppercase()).collect();
            text += &format!("Now complete: {}.\n", names.join(", "));
        }
        text += &format!("{upper} is complete, with {points} of {points} points.");
        let commit = format!("      git add .\n      git commit -m \"{upper}\"\n");
        text += &match self.version.git {
            Git::NoRepository => format!(" Commit it:\n      git init\n{commit}"),
            Git::Uncommitted => format!(" Commit it:\n{commit}"),
            Git::Clean => "\n".into(),
        };
        if self.version.answers.contains(id) {
            text += &format!("Compare it with the model solution:\n      cargo lab answer {id}\n");
        }
        if StageRules::named(id).is_some() && stage.lab() == "2" {
            let option = if stage.is_optional { format!(" --stage {id}") } else { String::new() };
            text += &format!("Watch your cluster in a browser:\n      cargo lab play{option}{suffix}\n");
        }
        // The offer at the end of the core stages covers them all.
        if QUIZ_STAGES.contains(&id.as_str()) && id != END_OF_CORE {
            text += &format!("Solve puzzles about your code:\n      cargo lab quiz {id}\n");
        }
        // The end of the route has the same offer.
        if !matches!(self.position(), Position::Finished) && !self.catalog.is_optional_lab(stage.lab()) {
            text += &self.cluster_and_quiz(suffix);
        }
        text
    }

    /// Suggests a long run of the stage that has just been completed. `watch` does that itself.
    pub(super) fn long_run_advice(&self, suffix: &str) -> String {
        let is_short = |status: &Status| !matches!(status, Status::Passed { seeds: MANY_SEEDS.., .. });
        match self.completed().last() {
            Some(Stage { id, .. }) if self.current.of_stage(id).any(is_short) => {
                format!("Look for rare failures:\n      cargo lab test {id} --seeds {MANY_SEEDS}{suffix}\n")
            }
            _ => String::new(),
        }
    }

    /// What the learner can do with a working lab 3. Empty until then.
    pub(crate) fn cluster_and_quiz(&self, suffix: &str) -> String {
        if !self.own_stages().any(|stage| stage.id == END_OF_CORE && self.is_done(&stage.id)) {
            return String::new();
        }
        if !cfg!(unix) {
            return "Solve puzzles about your code:\n      cargo lab quiz\n".into();
        }
        format!(
            "Run your store as a real cluster, or solve puzzles about your code:\n      \
             cargo lab cluster{suffix}\n      cargo lab quiz\n"
        )
    }

    /// Describes the next step when no tests remain. The work is complete only if the current files have passed.
    pub(crate) fn finished(&self, suffix: &str) -> String {
        if self.is_course_complete() {
            return self.summary(suffix);
        }
        let mut left = self.stages_to_regrade();
        if left.is_empty() {
            return self.end_of_route(suffix) + &self.cluster_and_quiz(suffix) + &self.outdated(suffix);
        }
        // `reservations` names the others.
        left.retain(|stage| !self.is_partly_run(stage));
        let ids: Vec<&str> = left.iter().map(|stage| stage.id.as_str()).collect();
        let outdated = self.outdated(suffix);
        if ids.is_empty() || !outdated.is_empty() {
            return outdated;
        }
        format!("Some stages have not been graded yet.\nNext: cargo lab test {}{suffix}\n", ids.join(" "))
    }

    /// The stages of the optional labs that have a stage on the route.
    fn of_optional_labs(&self) -> Vec<&'a Stage> {
        let mut labs: Vec<&str> = self.route().into_iter().map(Stage::lab).collect();
        labs.retain(|lab| self.catalog.is_optional_lab(lab));
        self.own_stages().filter(|stage| labs.contains(&stage.lab())).collect()
    }

    /// What follows once the route has passed, and only optional stages are left.
    fn end_of_route(&self, suffix: &str) -> String {
        let of_labs = self.of_optional_labs();
        if let Some(stage) = of_labs.iter().find(|stage| !self.is_done(&stage.id)) {
            let Stage { id, title, chapter, .. } = stage;
            return format!("Lab {} goes on with {} {title}, in {chapter}\n", stage.lab(), id.to_uppercase());
        }
        let achieved = match of_labs.last() {
            Some(last) => {
                let points = self.points(|test| test.lab() == last.lab());
                format!(
                    "Lab {} is complete, with {points} points, and so is every required stage.",
                    last.lab()
                )
            }
            None => "Every required stage is complete.".into(),
        };
        if !self.version.answers.is_empty() {
            return format!("{achieved}\n{LAST_PAGE}");
        }
        format!(
            "{achieved} Look for rare failures, and then submit:\n      \
             cargo lab test --seeds {MANY_SEEDS}{suffix}\n      cargo lab submit\n"
        )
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
        if self.version.answers.is_empty() {
            let start = if self.version.git == Git::Clean {
                "Pack your work"
            } else {
                "Commit your work, and pack it"
            };
            text += &format!("{start} for submission:\n      cargo lab submit\n");
        }
        text += &self.cluster_and_quiz(suffix);
        text += "Try Paxos, ZAB, caches, overload and locks:\n      cargo lab experiment\n";
        if !self.version.answers.is_empty() {
            text += LAST_PAGE;
        }
        text
    }

    /// The optional stages off the route whose latest grades do not pass, although those of all that they build on do.
    pub(crate) fn open_stages(&self) -> Vec<&'a Stage> {
        let left: Vec<&Stage> =
            self.own_stages().filter(|stage| !self.latest.is_done(self.catalog, &stage.id)).collect();
        let is_open =
            |stage: &&Stage| stage.is_optional && !left.iter().any(|other| builds_on(&stage.id, &other.id));
        let mut open: Vec<&Stage> = left.iter().copied().filter(is_open).collect();
        let under_way = self.of_optional_labs();
        let route = self.route();
        open.retain(|stage| !route.iter().any(|other| other.id == stage.id));
        // The lab that is under way comes first.
        open.sort_by_key(|stage| !under_way.iter().any(|other| other.id == stage.id));
        open
    }

    /// The stages of the route that the current files have not passed.
    fn stages_to_regrade(&self) -> Vec<&'a Stage> {
        self.route().into_iter().filter(|stage| !self.is_done(&stage.id)).collect()
    }

    fn is_course_complete(&self) -> bool {
        self.own_stages().all(|stage| self.is_done(&stage.id))
    }

    /// The points of those tests that apply to the student's servers.
    fn points(&self, is_meant: impl Fn(&Test) -> bool) -> u32 {
        let tests =
            self.catalog.tests.iter().filter(|test| is_meant(test) && self.current.is_judged(&test.id));
        tests.map(|test| test.points).sum()
    }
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
