//! Tests of the guide, with a simulated grader.

mod actions;
mod learner;
mod long_runs;
mod model;

use std::hash::{DefaultHasher, Hash, Hasher};

use labgrading::{Class, Evidence, Unwritten};

use super::*;
use crate::kit::hints::hints;
use crate::run::saved_grades::SavedFailure;
use crate::show::WatchScreen;
use crate::students::sample_catalog;

/// A student's code. It is written up to a task, and has bugs that fail some tests.
#[derive(Clone, Debug, PartialEq)]
struct Code {
    written: (&'static str, u32),
    bugs: Vec<String>,
    compiles: bool,
}

fn code(written: (&'static str, u32), bugs: &[&str]) -> Code {
    Code { written, bugs: bugs.iter().map(|&id| id.into()).collect(), compiles: true }
}

impl Code {
    fn hash(&self) -> String {
        format!("{self:?}")
    }

    /// Its optional stages run only when they are chosen.
    fn version(&self) -> Version {
        let stages = &crate::students::valid().stages;
        let is_begun = |stage: &Stage| !stage.is_optional && stage.id.as_str() <= self.written.0;
        Version {
            sources: ["2", "3", "4"].map(|lab| (lab.into(), vec![self.hash()])).into(),
            skeletons: Some([].into()),
            begun: stages.iter().map(|stage| (stage.id.clone(), is_begun(stage))).collect(),
            ..Version::default()
        }
    }

    fn run(&self, test: &Test) -> TestResult {
        let (grade, report) = if (test.stage(), test.task.unwrap_or(0)) > self.written {
            let summary =
                Unwritten::new("raft.rs:1", &format!("{}: {}", test.stage(), self.hash())).to_string();
            (SavedGrade::failing("", SavedFailure::saying(Class::NotStarted, &summary)), None)
        } else if self.bugs.contains(&test.id) {
            let taught = hints().unwrap().rules_of(test).filter(|_| self.bugs.len() < 3);
            let failure =
                SavedFailure::violating(taught.map_or("NO_PANIC", |rules| &rules[0]), Evidence::Act);
            (
                SavedGrade::failing("", failure),
                Some(Report::from_text(&format!("{} {}", test.id, self.hash()))),
            )
        } else {
            (SavedGrade::passing("", 1, test.seeds), None)
        };
        TestResult { id: test.id.clone(), grade: SavedGrade { source: self.hash(), ..grade }, report }
    }

    /// The updates of a round.
    fn round(&self, tests: &[&Test]) -> Vec<Update> {
        match self.compiles {
            true => vec![
                Update::Built { warning: None },
                Update::Graded(tests.iter().map(|test| self.run(test)).collect()),
            ],
            false => vec![Update::Failed(self.hash())],
        }
    }
}

impl<'a> Guide<'a> {
    /// A guide that has graded `code`.
    fn at(catalog: &'a Catalog, code: &Code) -> Guide<'a> {
        let mut guide = Guide::new(catalog);
        guide.edit(code).finish(code);
        guide
    }

    fn edit(&mut self, code: &Code) -> &mut Self {
        let mut work = Work::new(self.catalog, code.version(), self.work.saved.clone());
        work.chosen = self.work.chosen.clone();
        work.shown = self.work.shown;
        self.save(work);
        self
    }

    /// Runs the next batch, if there is one, and describes it.
    fn step(&mut self, code: &Code) -> Option<String> {
        let batch = self.next_batch();
        let (first, rest) = batch.split_first()?;
        code.round(&batch).into_iter().for_each(|update| self.update(&code.version(), update));
        let kind = if first.is_checkpoint { "checkpoints" } else { "long" };
        Some(if rest.is_empty() { first.id.clone() } else { format!("{} {kind}", first.stage()) })
    }

    fn finish(&mut self, code: &Code) -> Vec<String> {
        let batches = Vec::from_iter(std::iter::from_fn(|| self.step(code)).take(50));
        assert!(self.next_batch().is_empty(), "{batches:?}");
        batches
    }

    fn text(&self) -> String {
        let screen = self.screen();
        screen.text(&screen.body.laid_out(usize::MAX), usize::MAX)
    }
}

#[test]
fn a_fix_is_confirmed_at_once_and_checkpoints_run_before_long_tests() {
    let (catalog, fixed) = (sample_catalog(), code(("2b", 5), &[]));
    let mut guide = Guide::at(&catalog, &code(("2b", 5), &["2b::sends_entries", "2b::resends"]));
    assert!(guide.edit(&fixed).text().starts_with("Outdated: "));
    let screen = guide.screen();
    assert!(screen.grades.tests.is_empty() && screen.expected.has_passed("2b::start_appends"));
    assert_eq!(guide.step(&fixed).unwrap(), "2b::sends_entries");
    assert!(guide.text().starts_with("2b::sends_entries now passes. The other tests are running."));
    assert_eq!(guide.finish(&fixed), ["2b checkpoints", "2a checkpoints", "2a long"]);
    assert!(guide.screen().do_long_tests_wait);
}

#[test]
fn a_finished_stage_offers_those_that_it_opens() {
    let catalog = sample_catalog();
    let offers =
        |guide: &Guide<'_>| Vec::from_iter(guide.screen().offers.iter().map(|stage| stage.id.clone()));
    let mut guide = Guide::at(&catalog, &code(("2d", 2), &[]));
    assert_eq!(offers(&guide), [""; 0]);
    let raft = code(("2d", 3), &[]);
    guide.edit(&raft).finish(&raft);
    assert_eq!((&*guide.screen().stage.id, offers(&guide)), ("3a", vec!["2e".into()]));

    guide.choose(Choice::of_stage("2e"));
    assert_eq!(guide.finish(&raft), ["2e checkpoints"]);
    assert!(guide.text().starts_with("Next: 2e::tells_commit_index"), "{}", guide.text());
    guide.choose(Choice::default());
    assert_eq!(guide.screen().stage.id, "3a");
}

#[test]
fn the_course_leads_from_the_core_to_a_summary() {
    let (catalog, core, all) = (sample_catalog(), code(("3b", 3), &[]), code(("4c", 9), &[]));
    let mut guide = Guide::at(&catalog, &code(("3b", 2), &[]));
    guide.edit(&core).finish(&core);
    let text = guide.text();
    assert!(
        text.starts_with("3B is complete") && text.contains("lab cluster") && text.contains("lab quiz"),
        "{text}"
    );
    assert!(
        text.ends_with("  1  2E linearizable reads\n  2  3D compare-and-swap\n  3  4A sharding"),
        "{text}"
    );
    guide.edit(&all).finish(&all);
    let mut taken = Vec::new();
    while let Some(&stage) = guide.screen().offers.last() {
        guide.choose(Choice::of_stage(&stage.id));
        guide.finish(&all);
        taken.push(&*stage.id);
    }
    assert_eq!(taken.join(" "), "4a 4b 4c 3d 3e 2e 3c");
    let text = guide.text();
    assert!(text.starts_with("Every stage is complete. You have finished the course:"), "{text}");
    assert!(text.contains(" points  2A 2B 2C 2D 2E\n") && text.contains("cargo lab experiment"), "{text}");
}

#[test]
fn later_labs_wait_for_the_long_tests_of_the_current_stage() {
    let (catalog, before) = (sample_catalog(), code(("3b", 3), &["2e::reads_share"]));
    let mut guide = Guide::at(&catalog, &before);
    guide.choose(Choice::of_stage("2e"));
    guide.finish(&before);
    let after = code(("3b", 3), &[]);
    let batches = guide.edit(&after).finish(&after);
    let place = |name: &str| batches.iter().position(|batch| batch == name).unwrap();
    assert!(
        ["2a checkpoints", "2e::read_after_write", "3b checkpoints"].map(place).is_sorted(),
        "{batches:?}"
    );
}

#[test]
fn only_the_brief_report_on_the_screen_is_worked_out() {
    let (catalog, broken) = (sample_catalog(), code(("2b", 5), &["2b::sends_entries", "2b::resends"]));
    let mut guide = Guide::at(&catalog, &code(("2b", 4), &[]));
    guide.edit(&broken).step(&broken);
    let mut results =
        Vec::from_iter(catalog.tests_of("2b").filter(|test| test.is_checkpoint).map(|test| broken.run(test)));
    for report in results.iter_mut().filter_map(|result| result.report.as_mut()) {
        report.leads.is_brief = true;
    }
    guide.update(&broken.version(), Update::Graded(results));
    assert!(guide.text().starts_with("This run is long."), "{}", guide.text());
    assert_eq!(guide.test_to_explain().unwrap().id, "2b::sends_entries");
    assert_eq!(guide.finish(&broken), ["2b::sends_entries", "2a checkpoints", "2a long"]);
    assert!(!guide.text().contains("This run is long."));
}

#[test]
fn a_broken_earlier_stage_comes_first_until_it_is_mended() {
    let catalog = sample_catalog();
    let mended = code(("2b", 5), &[]);
    let mut guide = Guide::at(&catalog, &mended);
    let broken = code(("2b", 5), &["2b::resends", "2a::re_election"]);
    guide.edit(&broken).finish(&broken);
    let screen = guide.screen();
    assert_eq!((&*screen.stage.id, &*screen.focus.unwrap().id), ("2a", "2a::re_election"));
    assert_eq!(screen.changes.red, ["2b::resends", "2a::re_election"]);
    guide.edit(&mended).finish(&mended);
    assert_eq!(guide.screen().task.and_then(|test| test.owning_task), Some(6));
    assert!(!guide.text().contains("complete"), "2A was announced long ago");
}

#[test]
fn a_test_that_passed_by_accident_is_no_news_when_it_fails() {
    let catalog = sample_catalog();
    let lucky = catalog.test("2b::ack_for_what_was_sent").unwrap();
    let wrong = code(("2b", 1), &["2b::start_appends"]);
    let mut guide = Guide::at(&catalog, &wrong);
    let grade = SavedGrade::passing(&wrong.hash(), 1, lucky.seeds);
    guide.update(
        &wrong.version(),
        Update::Graded(vec![TestResult { id: lucky.id.clone(), grade, report: None }]),
    );
    let fixed = code(("2b", 1), &[]);
    guide.edit(&fixed).finish(&fixed);
    let screen = guide.screen();
    assert_eq!((&*screen.focus.unwrap().id, screen.changes.red.len()), ("2b::applies_in_order", 0));
}

#[test]
fn a_finished_optional_stage_runs_last_and_is_only_news() {
    let catalog = sample_catalog();
    let before = code(("3a", 2), &[]);
    let mut guide = Guide::at(&catalog, &before);
    guide.choose(Choice::of_stage("2e"));
    guide.finish(&before);
    let after = code(("3a", 2), &["2e::lets_go"]);
    assert_eq!(guide.edit(&after).finish(&after).last().unwrap(), "2e checkpoints");
    let screen = guide.screen();
    assert_eq!((&*screen.stage.id, screen.changes.red), ("3a", vec!["2e::lets_go".into()]));
}

#[test]
fn a_checkpoint_outranks_a_long_test_and_a_stage_is_complete_only_on_one_version() {
    let catalog = sample_catalog();
    let mut guide = Guide::at(&catalog, &code(("2b", 6), &["2b::backup"]));
    for bugs in [&["2b::resends", "2b::backup"][..], &["2b::basic_agree"]] {
        let broken = code(("2b", 6), bugs);
        guide.edit(&broken).finish(&broken);
        assert_eq!((&*guide.screen().stage.id, &*guide.screen().focus.unwrap().id), ("2b", bugs[0]));
    }
    let fixed = code(("2b", 6), &[]);
    guide.edit(&fixed).finish(&fixed);
    assert!(guide.text().starts_with("2B is complete") && guide.screen().stage.id == "2c");
}

#[test]
fn a_checkpoint_belongs_to_the_task_whose_code_it_tests() {
    let catalog = sample_catalog();
    let early = catalog.test("2b::match_of_earlier_term").unwrap();
    let mut guide = Guide::at(&catalog, &code(("2b", 4), &[]));
    assert!(guide.work.current.has_passed(&early.id));

    let broken = code(("2b", 5), &[&early.id]);
    guide.edit(&broken).finish(&broken);
    let screen = guide.screen();
    assert_eq!(screen.focus.unwrap().id, early.id);
    assert_eq!(screen.task.and_then(|test| test.owning_task), Some(5));

    // Task 5 has a checkpoint that cannot pass yet, and that holds nobody up.
    let fixed = code(("2b", 5), &[]);
    guide.edit(&fixed).finish(&fixed);
    assert_eq!(guide.screen().task.and_then(|test| test.owning_task), Some(6));
}

#[test]
fn a_stage_opens_with_its_task_beside_its_failure() {
    let catalog = sample_catalog();
    let all: Vec<&str> = catalog.tests_of("2c").map(|test| test.id.as_str()).collect();
    // Nothing calls the `todo!` of 2C, so its tests fail with a report.
    let finish = |guide: &mut Guide<'_>, code: &Code| {
        guide.edit(code);
        while !guide.next_batch().is_empty() {
            let mut results: Vec<TestResult> = guide.next_batch().iter().map(|test| code.run(test)).collect();
            for failure in results.iter_mut().flat_map(|result| &mut result.grade.failures) {
                failure.rule = None;
                failure.summary += "S0 forgot its vote";
            }
            guide.update(&code.version(), Update::Graded(results));
        }
        guide.text()
    };
    let arrived = code(("2c", 2), &all);
    let mut guide = Guide::at(&catalog, &code(("2b", 5), &[]));
    let text = finish(&mut guide, &arrived);
    assert!(
        text.starts_with("2B is complete, with") && text.contains("Next: 2c::vote_is_saved, task 1"),
        "{text}"
    );

    assert!(text.contains("\nFAIL 2c::vote_is_saved: S0 forgot its vote"), "{text}");

    let mut restarted = Guide::new(&catalog);
    restarted.work.saved = guide.work.saved.clone();
    assert!(finish(&mut restarted, &arrived).starts_with("You are at task 1."));
    assert!(matches!(restarted.screen().body, WatchBody::Report(_)));

    finish(&mut guide, &code(("2c", 3), &all));
    assert!(matches!(guide.screen().body, WatchBody::Report(_)));
}

/// Checks that a screen says nothing false about `code`, and keeps nothing old but the body that was shown `before`.
fn check(guide: &Guide<'_>, screen: &WatchScreen<'_>, before: &WatchBody, code: &Code) {
    match &screen.body {
        body if screen.is_outdated => assert_eq!(body, before),
        WatchBody::Report(report) => {
            assert_eq!(Some(report), code.run(screen.focus.unwrap()).report.as_ref())
        }
        WatchBody::Error(error) => assert_eq!(*error, code.hash()),
        WatchBody::Guidance(text) => {
            assert!(!text.contains("`todo!`") || text.contains(&code.hash()), "{text}")
        }
    }
    for (id, status) in &screen.grades.tests {
        assert_eq!(status.failure(), code.run(guide.catalog.test(id).unwrap()).grade.failures.last());
    }
    let is_passing = |test: &Test| screen.grades.has_passed(&test.id);
    assert!(!screen.focus.is_some_and(is_passing), "a fix is confirmed at once");
    let completed = guide.work.completed();
    let tests = completed.iter().flat_map(|stage| guide.catalog.tests_of(&stage.id));
    assert!(tests.chain(guide.news.fixed).all(is_passing));
}

#[test]
fn every_result_on_the_screen_belongs_to_one_version_in_any_order_of_events() {
    const TASKS: [(&str, u32); 5] = [("2a", 1), ("2a", 4), ("2b", 3), ("2b", 5), ("2b", 6)];
    let mut catalog = sample_catalog();
    catalog.stages.retain(|stage| stage.id.as_str() <= "2c");
    catalog.tests.retain(|test| test.stage() <= "2c");
    let tests = Vec::from_iter(catalog.tests.iter().filter(|test| test.stage() <= "2b"));
    let mut outdated_reports = 0;
    for seed in 0..100 {
        println!("seed {seed}");
        let mut hasher = DefaultHasher::new();
        let mut below = |limit: usize| {
            seed.hash(&mut hasher);
            hasher.finish() as usize % limit
        };
        // A few versions, so that saves often restore an earlier one.
        let versions = [(); 5].map(|()| Code {
            written: TASKS[below(TASKS.len())],
            bugs: (0..below(6)).map(|_| tests[below(tests.len())].id.clone()).collect(),
            compiles: below(5) > 0,
        });
        let (mut current, mut pending) = (&versions[0], Vec::new());
        let mut guide = Guide::at(&catalog, current);
        let mut before = guide.screen().body;
        for _ in 0..100 {
            match below(20) {
                0..=2 => {
                    current = &versions[below(versions.len())];
                    guide.edit(current);
                }
                3 => {
                    let test = tests.get(below(2 * tests.len()));
                    guide.choose(test.map(|test| Choice::default().with_test(test)).unwrap_or_default());
                }
                // A cancelled round sends nothing more.
                4 => pending.truncate(below(pending.len() + 1)),
                // The build has picked up a save that the guide has not seen.
                5 => {
                    let result = versions[below(versions.len())].run(tests[below(tests.len())]);
                    pending.push((current, Update::Graded(vec![result])));
                }
                6..=9 => pending
                    .extend(current.round(&guide.next_batch()).into_iter().map(|update| (current, update))),
                _ if pending.is_empty() => _ = guide.step(current),
                _ => {
                    let (code, update) = pending.remove(below(pending.len()));
                    guide.update(&code.version(), update);
                }
            }
            let screen = guide.screen();
            check(&guide, &screen, &before, current);
            outdated_reports +=
                usize::from(screen.is_outdated && matches!(screen.body, WatchBody::Report(_)));
            before = screen.body;
        }
        guide.finish(current);
        assert!(!guide.screen().is_outdated);
    }
    assert!(outdated_reports > 100, "{outdated_reports}");
}
