//! The student's next step: the first test that does not pass, its task, and the line to edit.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use labgrading::{Catalog, Class, Evidence, Lab, Stage, Test};

use crate::error::Error;
use crate::kit::todos::{self, Todo, was_shipped_complete};
use crate::kit::{Code, Kit};
use crate::run::saved_grades::{SavedGrade, SavedGrades};
use crate::run::scenario::SEARCH_STAGES;

/// The number of seeds needed to expose most rare failures.
const MANY_SEEDS: u64 = 1000;

/// The state of the student's work: the latest grades and the remaining `todo!`s.
pub(crate) struct Work<'a> {
    catalog: &'a Catalog,
    last: &'a SavedGrades,
    /// The `todo!`s of all stages.
    todos: Vec<Todo>,
    /// For each lab, the hashes of the current files.
    sources: BTreeMap<String, Vec<String>>,
    /// The labs whose code came with the kit.
    given: BTreeSet<&'a str>,
    /// The labs whose code is entirely replaced, as with `--raft reference`.
    replaced: BTreeSet<&'a str>,
}

impl<'a> Work<'a> {
    /// Finds the remaining `todo!`s. `last` contains the latest grades, which are up to date if they match the
    /// current files of one of `codes`.
    ///
    /// # Errors
    ///
    /// If the student's files cannot be read.
    pub(crate) fn read(
        catalog: &'a Catalog,
        kit: &Kit,
        last: &'a SavedGrades,
        codes: &[Code],
    ) -> Result<Work<'a>, Error> {
        let labs: BTreeSet<&str> = catalog.stages.iter().map(Stage::lab).collect();
        let todos = todos::remaining(kit)?;
        let sources = |lab: &str| {
            let sources = codes.iter().map(|&code| kit.source(code, lab)).collect::<Result<_, Error>>()?;
            Ok((lab.to_owned(), sources))
        };
        let labs_that = |are_meant: &dyn Fn(&Lab) -> bool| {
            catalog.labs.iter().filter(|lab| are_meant(lab)).map(|lab| &*lab.id).collect()
        };
        Ok(Work {
            catalog,
            last,
            sources: labs.into_iter().map(sources).collect::<Result<_, Error>>()?,
            given: labs_that(&|lab| was_shipped_complete(kit, lab, &todos)),
            replaced: labs_that(&|lab| codes.iter().all(|code| code.given_for(lab).is_some())),
            todos,
        })
    }

    /// The stage to work on: the first incomplete stage that is required or has been graded. `None` if there is none.
    ///
    /// A failure from before the last edit may already be fixed, so a failure on the current files takes precedence.
    pub(crate) fn stage(&self) -> Option<&'a Stage> {
        let has_failed = |last: &SavedGrade| last.class.is_some_and(is_failure);
        let is_old = |test: &Test, last: &SavedGrade| has_failed(last) && !self.is_fresh(test.lab(), last);
        let has_fresh_failure = self.catalog.tests.iter().any(|test| {
            let last = self.last.tests.get(&test.id);
            last.is_some_and(|last| has_failed(last) && self.is_fresh(test.lab(), last))
        });
        let is_open = |test: &Test| {
            let last = self.last.tests.get(&test.id);
            !(has_fresh_failure && last.is_some_and(|last| is_old(test, last)))
        };
        let first = |is_meant: &dyn Fn(&Stage) -> bool| {
            self.catalog.stages.iter().find(|stage| {
                let mut open = open_tests(self.catalog, self.last, stage);
                is_meant(stage) && self.last.counts(stage) && !self.is_given(stage) && open.any(is_open)
            })
        };
        // A student may start with an optional stage.
        let is_begun = |stage: &Stage| self.last.of_stage(&stage.id).next().is_some();
        let has_begun = self.catalog.stages.iter().any(|stage| !stage.is_further && is_begun(stage));
        let next = first(&|stage| has_begun || is_begun(stage)).or_else(|| first(&|_| true));
        // An optional stage that has been started takes precedence over required stages that have not.
        let chosen = || first(&|stage| stage.is_further && is_begun(stage));
        let stage = next.filter(|stage| is_begun(stage)).or_else(chosen).or(next)?;
        Some(self.needed_by(stage).unwrap_or(stage))
    }

    /// The stage that must be finished first, because tests of `stage` have reached one of its `todo!`s.
    fn needed_by(&self, stage: &Stage) -> Option<&'a Stage> {
        self.catalog.stages.iter().find(|other| {
            let stops = |last: &SavedGrade| last.unwritten().is_some_and(|todo| todo.is_of(&other.id));
            other.id != stage.id
                && !self.is_given(other)
                && self.last.of_stage(&stage.id).any(stops)
                && open_tests(self.catalog, self.last, other).next().is_some()
        })
    }

    /// True for a stage that the student need not implement. A stage shipped with the kit qualifies only while none
    /// of its tests fails.
    pub(crate) fn is_given(&self, stage: &Stage) -> bool {
        let has_failed = || self.last.of_stage(&stage.id).any(|last| last.class.is_some());
        self.replaced.contains(stage.lab()) || (self.given.contains(stage.lab()) && !has_failed())
    }

    /// The tests that an edit may have affected: those of the current stage, and those of each stage with out-of-date
    /// grades. Skips stages that have not been started.
    pub(crate) fn affected(&self) -> Vec<&'a Test> {
        let current =
            self.stage().or_else(|| self.catalog.stages.iter().rfind(|stage| self.last.counts(stage)));
        let is_affected = |stage: &&Stage| {
            let is_old = |last: &SavedGrade| {
                last.class != Some(Class::NotStarted) && !self.is_fresh(stage.lab(), last)
            };
            current.is_some_and(|current| current.id == stage.id) || self.last.of_stage(&stage.id).any(is_old)
        };
        let stages = self.catalog.stages.iter().filter(is_affected);
        stages.flat_map(|stage| self.catalog.tests_of(&stage.id)).collect()
    }

    /// True if any grade is stale because the files have since changed.
    pub(crate) fn has_old_grades(&self) -> bool {
        self.catalog.stages.iter().any(|stage| self.is_old(stage))
    }

    /// True if one of the stage's tests was last graded on files that have since changed.
    fn is_old(&self, stage: &Stage) -> bool {
        let mut grades = self.catalog.tests_of(&stage.id).filter_map(|test| self.last.tests.get(&test.id));
        grades.any(|last| !self.is_fresh(stage.lab(), last))
    }

    /// True if a grade matches the current files.
    fn is_fresh(&self, lab: &str, last: &SavedGrade) -> bool {
        self.sources.get(lab).is_some_and(|sources| sources.contains(&last.source))
    }

    /// The test to work on in the current stage: the failure that probably causes the others, as in the reports of
    /// `cargo lab test`, or else the first test that has not run.
    pub(crate) fn test(&self) -> Option<&'a Test> {
        self.test_among(self.catalog.tests_of(&self.stage()?.id))
    }

    /// Like [`Work::test`], in the first stage of `tests` that is incomplete.
    pub(crate) fn test_among(&self, tests: impl Iterator<Item = &'a Test>) -> Option<&'a Test> {
        let open = Vec::from_iter(tests.filter(|test| self.last.is_open(&test.id)));
        let failure =
            |test: &Test| self.last.tests.get(&test.id).filter(|last| last.class.is_some_and(is_failure));
        let of_stage = || open.iter().copied().filter(|test| test.stage() == open[0].stage());
        // A checkpoint that states a mistake is easier to read than any run of a cluster.
        let has_checkpoint = of_stage().any(|test| {
            test.is_checkpoint
                && failure(test)
                    .is_some_and(|last| matches!(last.evidence, Some(Evidence::Line | Evidence::Act)))
        });
        of_stage().filter(|test| test.is_checkpoint || !has_checkpoint).min_by_key(|test| {
            let failure = failure(test);
            // An unimplemented task explains failures in later tasks.
            let has_run = self.last.tests.contains_key(&test.id);
            let names_line = failure.is_some_and(|last| last.is_line);
            let task = test.task.unwrap_or(u32::MAX);
            (!has_run, !names_line, task, failure.is_none(), failure.and_then(|last| last.evidence))
        })
    }

    /// Describes the next step. `suffix` is appended to commands, to select code that is not graded by default.
    pub(crate) fn describe(&self, suffix: &str) -> String {
        let (Some(stage), Some(test)) = (self.stage(), self.test()) else { return self.finished(suffix) };
        let mut text = self.completed(stage, suffix);
        let mut put = |line: &str| writeln!(text, "{line}").expect("writing to a String cannot fail");
        let task = test.task.map(|task| format!("task {task} of ")).unwrap_or_default();
        put(&format!("Next: {}, {task}{}", test.id, stage.chapter));
        let remembered = self.last.tests.get(&test.id);
        match (remembered, self.todo_of(test, remembered)) {
            (Some(last @ SavedGrade { class: Some(class), seed: Some(seed), cause, .. }), _)
                if *class != Class::NotStarted =>
            {
                if !self.is_fresh(stage.lab(), last) {
                    put("      It failed before your last edit.");
                    put(&format!("      cargo lab test {}{suffix}", stage.id));
                    return text;
                }
                if last.is_line {
                    put(&format!("      {cause}"));
                }
                put(&format!("      cargo lab replay {} --seed {seed}{suffix}", test.id));
                put(&format!("      cargo lab hint {}", test.id));
            }
            (_, Some(todo)) => {
                put(&format!("      {todo}"));
                put(&format!("      cargo lab test {}{suffix}", stage.id));
            }
            (remembered, None) => {
                // A `todo!` that the student added does not name a stage.
                let reached = remembered.filter(|last| last.is_line && self.is_fresh(stage.lab(), last));
                if let Some(todo) = reached.and_then(SavedGrade::unwritten) {
                    put(&format!("      {}: {}", todo.place, todo.task));
                }
                put(&format!("      cargo lab test {}{suffix}", stage.id));
            }
        }
        text
    }

    /// What `watch` says about a test that has no report.
    pub(crate) fn guidance(&self, test: &Test) -> String {
        let stage = self.catalog.stage(test.stage()).expect("every test has a stage");
        let last = self.last.tests.get(&test.id);
        let reached = last
            .and_then(SavedGrade::unwritten)
            .filter(|_| last.is_some_and(|last| self.is_fresh(test.lab(), last)));
        let todo = self.todo_of(test, last).map(|todo| (format!("{}:{}", todo.path, todo.line), &*todo.text));
        let state = match reached.map(|todo| (todo.place.to_owned(), todo.task)).or(todo) {
            _ if last.is_some_and(|last| last.class.is_some_and(is_failure)) => {
                "It failed when it was last graded.".into()
            }
            Some((place, task)) => format!("Replace the `todo!` at {place}\n      {task}"),
            None => "Save a file to run it.".into(),
        };
        let completed = self.completed(stage, "");
        let gap = if completed.is_empty() { "" } else { "\n" };
        format!(
            "{completed}{gap}Next: {}\n      {}\n\n{state}\n\nPress b to read this part of the book.",
            test.id, test.title
        )
    }

    /// Describes the next step when no tests remain. The work is complete only if the current files have passed.
    fn finished(&self, suffix: &str) -> String {
        let stages = || self.catalog.stages.iter().filter(|stage| !self.is_given(stage));
        let old: Vec<&str> = stages().filter(|stage| self.is_old(stage)).map(|stage| &*stage.id).collect();
        if !old.is_empty() {
            return format!(
                "Every stage has passed, but some only before your last edit.\n\
                 Next: cargo lab test {}{suffix}\n",
                old.join(" ")
            );
        }
        let optional = stages().find(|stage| !self.last.counts(stage)).map(|Stage { id, title, .. }| {
            format!("      cargo lab test {id}{suffix} starts an optional stage: {title}\n")
        });
        format!(
            "Every stage is complete.\n\
             Next: cargo lab test --seeds 1000{suffix} looks for rare failures\n      \
             cargo lab submit packs your work for submission\n{}",
            optional.unwrap_or_default()
        )
    }

    /// Suggests follow-up steps for the stage before `stage`, if that stage has just been completed.
    fn completed(&self, stage: &Stage, suffix: &str) -> String {
        let stages = &self.catalog.stages;
        let Some(before) = stages.iter().take_while(|other| other.id != stage.id).last() else {
            return String::new();
        };
        let is_untouched = |last: &SavedGrade| last.class == Some(Class::NotStarted);
        let is_new = |test: &Test| self.last.tests.get(&test.id).is_none_or(is_untouched);
        let is_complete =
            open_tests(self.catalog, self.last, before).next().is_none() && !self.is_old(before);
        if !is_complete || self.is_given(before) || !self.catalog.tests_of(&stage.id).all(is_new) {
            return String::new();
        }
        let (id, upper) = (&before.id, before.id.to_uppercase());
        let mut text =
            format!("{upper} is complete. Commit it:\n      git add . && git commit -m \"{upper}\"\n");
        if SEARCH_STAGES.contains(&id.as_str()) && before.lab() == "2" {
            text.push_str(&format!("Watch your cluster in a browser:\n      cargo lab play{suffix}\n"));
        }
        if self.last.of_stage(id).any(|last| last.passed < MANY_SEEDS) {
            text.push_str(&format!(
                "Look for rare failures:\n      cargo lab test {id} --seeds {MANY_SEEDS}{suffix}\n"
            ));
        }
        text
    }

    /// The `todo!` that blocks a test: the one it reached, or else the first of its stage, preferably in the stage's
    /// main file.
    fn todo_of(&self, test: &Test, remembered: Option<&SavedGrade>) -> Option<&Todo> {
        let stage = self.catalog.stage(test.stage())?;
        let todos = self.todos.iter().filter(|todo| todo.is_of(stage));
        let unwritten = remembered.and_then(SavedGrade::unwritten);
        let reached = |todo: &&Todo| unwritten.is_some_and(|unwritten| unwritten.task == todo.text);
        todos.clone().find(reached).or_else(|| todos.min_by_key(|todo| todo.path != stage.file))
    }
}

/// True if the class indicates a bug in the servers.
pub(crate) fn is_failure(class: Class) -> bool {
    !matches!(class, Class::NotStarted | Class::NotJudged)
}

/// The tests of a stage that apply to the servers and have not passed.
pub(crate) fn open_tests<'a>(
    catalog: &'a Catalog,
    last: &SavedGrades,
    stage: &'a Stage,
) -> impl Iterator<Item = &'a Test> {
    catalog.tests_of(&stage.id).filter(|test| last.is_open(&test.id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kit::todos::todos_in;
    use crate::students::SourceFile;
    use crate::students::sample_catalog;

    fn last(class: Option<Class>, summary: &str) -> SavedGrade {
        SavedGrade {
            source: "now".into(),
            class,
            summary: summary.into(),
            cause: "labraft/src/raft.rs:80:9".into(),
            is_line: false,
            evidence: None,
            seed: class.map(|_| 3),
            passed: 20,
        }
    }

    const TEXT: &str = "fn a() {\n    todo!(\"2A: one\")\n}\n// todo!(\"2B: no\")\nfn b() {\n    todo!(\n        \
                        \"2B: two\"\n    )\n}\nfn c() { todo!(\"2B: three\") }\n";

    fn work<'a>(catalog: &'a Catalog, last: &'a SavedGrades, text: &str) -> Work<'a> {
        let todos = todos_in(&SourceFile { path: "raft.rs".into(), text: text.into() });
        Work {
            catalog,
            last,
            todos,
            sources: [("2".to_owned(), vec!["now".to_owned()])].into(),
            given: BTreeSet::new(),
            replaced: BTreeSet::new(),
        }
    }

    #[test]
    fn the_place_is_found_again_after_lines_have_moved() {
        let (catalog, grades) = (sample_catalog(), SavedGrades::default());
        let test = catalog.test("2b::start_appends").unwrap();
        let work = work(&catalog, &grades, TEXT);
        assert_eq!(work.todos.iter().map(|todo| todo.line).collect::<Vec<_>>(), [2, 6, 10]);
        let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:1:1: 2B: three");
        assert_eq!(work.todo_of(test, Some(&reached)).unwrap().line, 10);
        assert_eq!(work.todo_of(test, None).unwrap().line, 6);
    }

    #[test]
    fn a_todo_that_names_no_stage_is_shown_where_a_test_reached_it() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        let reached = last(Some(Class::NotStarted), "write this next, in raft.rs:7:9: the loop");
        grades.tests.insert("2a::vote_table".into(), SavedGrade { is_line: true, ..reached });
        let text = work(&catalog, &grades, "todo!(\"the loop\")").describe("");
        assert!(text.contains("\n      raft.rs:7:9: the loop\n      cargo lab test 2a\n"), "{text}");
    }

    #[test]
    fn nobody_is_sent_to_a_raft_that_is_replaced() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        for test in catalog.tests_of("2d") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        grades.tests.insert("2a::re_election".into(), last(Some(Class::Liveness), "nothing came"));
        let work = Work { replaced: ["2"].into(), ..work(&catalog, &grades, "") };
        let text = work.describe(" --raft reference");
        assert!(
            text.starts_with("Next: 3a::") && text.ends_with("cargo lab test 3a --raft reference\n"),
            "{text}"
        );
    }

    #[test]
    fn the_earliest_task_comes_first_and_a_complete_stage_is_said() {
        let catalog = sample_catalog();
        let mut grades = SavedGrades::default();
        for test in catalog.tests_of("2a") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        let test = work(&catalog, &grades, TEXT).test().unwrap();
        assert_eq!((test.stage(), test.task), ("2b", Some(1)));
        let text = work(&catalog, &grades, "").describe("");
        assert!(text.starts_with("2A is complete."), "{text}");
        for test in catalog.tests_of("2b") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
        let text = work(&catalog, &grades, TEXT).describe("");
        assert!(text.starts_with("Next: 2b::resends, task"), "{text}");
        assert!(
            !text.contains("2B: two"),
            "a `todo!` that the test has not reached belongs to another task: {text}"
        );
        assert!(text.contains("\n      cargo lab replay 2b::resends --seed 3\n"), "{text}");
        assert!(text.contains("\n      cargo lab hint 2b::resends\n"), "{text}");
    }

    #[test]
    fn the_first_stage_that_is_not_complete_comes_first_whatever_the_todos_say() {
        let catalog = sample_catalog();
        let mut grades = SavedGrades::default();
        let old = SavedGrade { source: "before".into(), ..last(Some(Class::Liveness), "nothing came") };
        for test in catalog.tests_of("2a") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        grades.tests.insert("2a::re_election".into(), old);
        let next = |grades: &SavedGrades| work(&catalog, grades, "todo!(\"2C: all\")").describe("");
        assert!(next(&grades).starts_with("Next: 2a::re_election, "));
        assert!(next(&grades).contains("It failed before your last edit.\n      cargo lab test 2a\n"));
        grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
        assert!(next(&grades).contains("Next: 2b::resends, "), "a new failure comes before an old one");
    }

    #[test]
    fn results_from_older_code_complete_nothing() {
        let (mut catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        let old = SavedGrade { source: "before".into(), ..last(None, "") };
        grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
        grades.tests.insert("2a::re_election".into(), old.clone());
        assert!(work(&catalog, &grades, "").describe("").starts_with("Next: 2b::"));
        catalog.stages.iter_mut().for_each(|stage| stage.is_further = stage.id != "2a");
        let text = work(&catalog, &grades, "").describe("");
        assert!(!text.contains("complete") && text.ends_with("Next: cargo lab test 2a\n"), "{text}");
        grades.tests.insert("2a::re_election".into(), last(None, ""));
        // A test that is no longer in the catalogue can never be graded again.
        grades.tests.insert("2a::removed".into(), old);
        assert!(work(&catalog, &grades, "").describe("").starts_with("Every stage is complete."));
    }

    #[test]
    fn an_edit_affects_the_stages_that_were_graded_with_other_files() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        let old = |class| SavedGrade { source: "before".into(), ..last(class, "") };
        for test in catalog.tests_of("2a") {
            grades.tests.insert(test.id.clone(), old(None));
        }
        grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
        grades.tests.insert("2c::reload".into(), old(Some(Class::NotStarted)));
        let stages = || {
            let mut stages: Vec<&str> =
                work(&catalog, &grades, "").affected().iter().map(|test| test.stage()).collect();
            stages.dedup();
            stages
        };
        assert_eq!(stages(), ["2a", "2b"]);
    }

    #[test]
    fn an_optional_stage_that_was_begun_comes_before_the_rest_of_the_course() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        for test in catalog.tests.iter().filter(|test| test.lab() == "2" && test.stage() != "2e") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        let next = |grades: &SavedGrades| work(&catalog, grades, "").stage().map(|stage| stage.id.clone());
        assert_eq!(next(&grades).as_deref(), Some("3a"));
        grades.tests.insert("2e::lets_go".into(), last(Some(Class::NotStarted), "write this next"));
        assert_eq!(next(&grades).as_deref(), Some("2e"));
    }

    #[test]
    fn a_stage_that_another_one_needs_comes_first() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        for test in catalog.tests.iter().filter(|test| !["2e", "3c"].contains(&test.stage())) {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        let reached = "write this next, in labraft/src/raft.rs: 2E: `read_index`";
        grades.tests.insert("3c::read_speed".into(), last(Some(Class::NotStarted), reached));
        let next = |grades: &SavedGrades| work(&catalog, grades, "").stage().map(|stage| stage.id.clone());
        assert_eq!(next(&grades).as_deref(), Some("2e"));
        for test in catalog.tests_of("2e") {
            grades.tests.insert(test.id.clone(), last(None, ""));
        }
        assert_eq!(next(&grades).as_deref(), Some("3c"));
    }

    #[test]
    fn a_raft_that_came_with_the_kit_counts_as_complete() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        let next = |grades: &SavedGrades| {
            Work { given: ["2"].into(), ..work(&catalog, grades, "todo!(\"3A: all\")") }.describe("")
        };
        assert!(next(&grades).starts_with("Next: 3a::"));
        grades.tests.insert("2b::resends".into(), last(Some(Class::Liveness), "nothing came"));
        assert!(next(&grades).starts_with("Next: 2b::resends"));
    }

    #[test]
    fn a_task_that_is_not_written_comes_before_the_failures_of_later_ones() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        grades.tests.insert("2a::vote_table".into(), last(Some(Class::NotStarted), "write this next"));
        grades.tests.insert("2a::counts_votes".into(), last(Some(Class::Liveness), "nothing came"));
        assert_eq!(work(&catalog, &grades, "").test().unwrap().id, "2a::vote_table");
    }

    #[test]
    fn the_failure_that_names_a_line_comes_before_what_follows_from_it() {
        let (catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        grades.tests.insert("2a::vote_table".into(), last(Some(Class::Liveness), "nothing came"));
        let named = SavedGrade { is_line: true, ..last(Some(Class::Safety), "S0 panicked") };
        grades.tests.insert("2a::re_election".into(), named);
        assert_eq!(work(&catalog, &grades, "").test().unwrap().id, "2a::re_election");
    }

    #[test]
    fn a_stage_with_several_files_begins_in_the_one_that_it_names() {
        let (catalog, grades) = (sample_catalog(), SavedGrades::default());
        let todo = |name| Todo { path: format!("labshard/src/{name}.rs"), line: 1, text: "4B: all".into() };
        let work = Work { todos: vec![todo("controller"), todo("shards")], ..work(&catalog, &grades, "") };
        assert_eq!(work.todo_of(catalog.tests_of("4b").next().unwrap(), None), Some(&todo("shards")));
    }

    #[test]
    fn optional_stages_are_not_begun_by_an_edit_nor_offered_if_they_are_given() {
        let (mut catalog, mut grades) = (sample_catalog(), SavedGrades::default());
        catalog.stages.iter_mut().for_each(|stage| stage.is_further = stage.id != "2a");
        grades.tests.extend(catalog.tests_of("2a").map(|test| (test.id.clone(), last(None, ""))));
        let work = Work { given: ["2", "3"].into(), ..work(&catalog, &grades, "") };
        assert!(work.affected().iter().all(|test| test.stage() == "2a"));
        let text = work.describe("");
        assert!(text.contains("test 4a starts") && text.matches("optional").count() == 1, "{text}");
    }
}
