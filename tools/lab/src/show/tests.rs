//! Snapshot tests of the screens, for an 80-column terminal.

mod watch;

use insta::assert_snapshot;
use std::time::Duration;

use labgrading::{Catalog, Class, Evidence, FailureReport, Outcome, SeedRange, Warning};
use labtrace::report::{Report, SectionKind};
use labtrace::{Direction, Entries, EntryId, EventKind, Message, Outline, Payload, Saved, TraceFile, Writer};

use super::*;
use crate::kit::Code;
use crate::kit::todos::Todo;
use crate::run::grade::{Grade, Grades, is_reportable};
use crate::run::next_step::Origin;
use crate::run::process::{SeedRun, TestRun};
use crate::run::saved_grades::{SavedFailure, SavedGrade};
use crate::run::status::{Changes, Status, Statuses};
use crate::run::traces::PackedTrace;
use crate::students::sample_catalog;
use crate::terminal::Size;

const WIDTH: usize = 80;

/// Strips the colours and compares the screen with its snapshot, which is stored with the package's other snapshots.
fn check(name: &str, screen: &str) {
    let plain = anstream::adapter::strip_str(screen).to_string();
    assert!(plain.lines().all(|line| line.chars().count() <= WIDTH), "a line is too long:\n{plain}");
    insta::with_settings!({
        snapshot_path => "../../tests/snapshots", prepend_module_to_snapshot => false, omit_expression => true,
    }, { assert_snapshot!(name, plain) });
}

fn failure(class: Class, cause: &str, evidence: Evidence, summary: &str) -> FailureReport {
    let event = "S0  19.228612  <- S2 #385 RequestVote(term 4, for S2, last 0@0), which arrived late";
    let report = format!("FAIL  ({class})\n  {summary}\n  checked   {cause}\n    {event}\n");
    FailureReport { class, cause: cause.into(), evidence, summary: summary.into(), report }
}

/// The failures of a student who is in the middle of 2B.
fn outcome(id: &str) -> Outcome {
    let silent = failure(
        Class::Liveness,
        "the cluster commits what its leader accepts (Raft 5.3)",
        Evidence::Silence,
        "no command was committed within 10 s, although S0, S1 and S2 can reach each other",
    );
    let locked = failure(
        Class::Stuck,
        "labraft/src/raft.rs:214:30",
        Evidence::Line,
        "deadlock: 'apply' holds the lock it acquired at labraft/src/raft.rs:214:30 while sending",
    );
    match id {
        "2b::start_appends" | "2b::append_table" => Outcome::Passed,
        "2b::resends" => Outcome::Failed(locked),
        id if id < "2b::f" => Outcome::Failed(silent),
        _ => Outcome::Failed(failure(
            Class::NotStarted,
            "labraft/src/raft.rs:99:9",
            Evidence::Line,
            "write this next, in labraft/src/raft.rs:99:9: 2B: send committed entries to `apply`",
        )),
    }
}

fn run(id: &str, outcome: Outcome) -> TestRun {
    let seed = SeedRun {
        seed: 3,
        outcome: outcome.clone(),
        trace_hash: "0123456789abcdef".into(),
        virtual_ms: 2_540,
        measures: Default::default(),
        trace: None,
    };
    TestRun {
        id: id.into(),
        seeds: vec![seed],
        printed: Vec::new(),
        warnings: Vec::new(),
        report: None,
        outcome,
        has_died: false,
        fatal_seed: None,
        usage: None,
        is_skipped: false,
    }
}

fn grades(catalog: &Catalog) -> Grades {
    let grade = |test: &labgrading::Test| Grade {
        test: test.clone(),
        seeds: vec![SeedRange { first: 1, last: 20 }],
        run: run(&test.id, outcome(&test.id)),
        partial: None,
    };
    Grades(catalog.tests_of("2b").map(grade).collect())
}

#[test]
fn a_pipe_gets_each_verdict_in_turn() {
    let (catalog, mut verdicts) = (sample_catalog(), super::Verdicts::default());
    let grades = grades(&catalog);
    let lines = String::from_iter(grades.0.iter().map(|grade| verdicts.line(grade, WIDTH)));
    let rest =
        super::results_after_verdicts(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few);
    check("screen-piped", &(lines + &rest));
}

#[test]
fn an_early_row_says_only_what_a_shrunk_run_will_share() {
    let mut grades = grades(&sample_catalog());
    let grade = grades.0.iter_mut().find(|grade| grade.test.id == "2b::resends").unwrap();
    for (kind, is_brief, expected) in [
        (SectionKind::Faults, true, "violates: no thread is stuck"),
        (SectionKind::Steps, true, "violates: no thread is stuck"),
        (SectionKind::Faults, false, "deadlock"),
        (SectionKind::Setup, true, "deadlock"),
    ] {
        let mut report = Report::default();
        report.add(SectionKind::Checked, "no thread is stuck");
        report.add(kind, "");
        report.leads.is_brief = is_brief;
        grade.run.report = Some(report);
        for row in [super::Verdicts::default().line(grade, WIDTH), early_failure(grade, WIDTH)] {
            assert!(row.contains(expected), "{row}");
        }
    }
}

#[test]
fn the_results_of_a_stage() {
    let catalog = sample_catalog();
    let grades = grades(&catalog);
    let passed =
        grades.0.iter().take_while(|grade| grade.class().is_none()).map(grade_line).collect::<String>();
    let (green, red) = (vec!["2b::append_table".into()], vec!["2b::resends".into()]);
    let changed = changes(&Changes { green, red, ..Changes::default() }, usize::MAX, WIDTH);
    check(
        "screen-test",
        &format!(
            "{passed}{}\n{changed}",
            results(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few)
        ),
    );
}

#[test]
fn the_search_is_suggested_for_a_violation_that_the_checkpoints_miss() {
    let catalog = sample_catalog();
    let is_suggested = |class, checkpoints_pass: bool| {
        let mut grades = grades(&catalog);
        for grade in &mut grades.0 {
            grade.run.outcome = match grade.test.is_checkpoint && checkpoints_pass {
                true => Outcome::Passed,
                false => Outcome::Failed(failure(class, "a rule", Evidence::Act, "a violation")),
            };
        }
        results(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few)
            .contains(": cargo lab search 2b\n")
    };
    assert!(is_suggested(Class::Safety, true));
    assert!(!is_suggested(Class::Safety, false));
    assert!(!is_suggested(Class::Liveness, true));
}

#[test]
fn many_failures_fold_the_passed_tests_and_report_the_costliest_cause() {
    let catalog = sample_catalog();
    let mut grades = grades(&catalog);
    for (place, grade) in grades.0.iter_mut().enumerate() {
        let failed = |cause: &str| Outcome::Failed(failure(Class::Safety, cause, Evidence::Act, cause));
        grade.run.outcome = match grade.test.task {
            None => failed("the costliest rule"),
            Some(_) if place < 3 => failed(&format!("rule {place}")),
            Some(_) => Outcome::Passed,
        };
    }
    check(
        "screen-many-failures",
        &results(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few),
    );
}

#[test]
fn each_rule_gets_one_warning_and_costs_no_points() {
    let catalog = sample_catalog();
    let warning = |rule: &str, owner: &str, seen: &str| Warning {
        rule_id: None,
        rule: rule.into(),
        owner: owner.into(),
        seed: 2,
        seen: seen.into(),
    };
    let grade = |test: &labgrading::Test| {
        let mut run = run(&test.id, Outcome::Passed);
        if test.task.is_none() {
            run.warnings.push(warning("hints", "2b::hints_are_in_range", "S0's conflict hint has index 0"));
        }
        if test.id == "2c::fault_storm" {
            run.warnings.push(warning(
                "saves",
                "2c::left_out",
                "S1 saved 17 times in a row.\nIs each entry saved separately?",
            ));
        }
        Grade { test: test.clone(), seeds: vec![SeedRange { first: 1, last: 20 }], run, partial: None }
    };
    let grades = Grades(catalog.tests_of("2c").map(grade).collect());
    check("screen-warnings", &results(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few));
}

#[test]
fn a_lab_names_what_it_was_graded_on_once() {
    let catalog = sample_catalog();
    let grade = |test: &labgrading::Test| Grade {
        test: test.clone(),
        seeds: vec![SeedRange { first: 1, last: 20 }],
        run: run(&test.id, Outcome::Passed),
        partial: None,
    };
    // The stages of lab 3 are not contiguous.
    let grades =
        Grades(["3a", "2e", "3c"].into_iter().flat_map(|id| catalog.tests_of(id)).map(grade).collect());
    let screen = results(&catalog, &grades, None, Code::STUDENT, WIDTH, super::Reports::Few);
    assert_eq!(screen.matches("Lab 3 was graded on top of").count(), 1, "{screen}");
}

#[test]
fn the_first_failure_while_other_tests_run() {
    let catalog = sample_catalog();
    let failed = grades(&catalog).0.into_iter().find(is_reportable).unwrap();
    check("screen-early", &early_failure(&failed, WIDTH));
}

#[test]
fn the_progress_in_the_middle_of_a_stage() {
    let catalog = sample_catalog();
    let mut last = Statuses::default();
    for test in catalog.tests_of("2a") {
        last.set(&test.id, remembered(Outcome::Passed));
    }
    for test in catalog.tests_of("2b") {
        last.set(&test.id, remembered(outcome(&test.id)));
    }
    check(
        "screen-status",
        &status(
            &catalog,
            &last,
            catalog.test("2b::resends"),
            |_| Origin::Student,
            "Next: 2b::resends\n",
            Size::USUAL,
        ),
    );
    check(
        "screen-status-at-first",
        &status(
            &catalog,
            &Statuses::default(),
            catalog.tests.first(),
            |_| Origin::Student,
            "Next: 2a::vote_table\n",
            Size::USUAL,
        ),
    );
    let with_raft = status(
        &catalog,
        &Statuses::default(),
        None,
        |stage| if stage.lab() == "2" { Origin::Kit } else { Origin::Student },
        "",
        Size::USUAL,
    );
    assert_eq!(with_raft.matches("included in the kit").count(), 4, "{with_raft}");
}

#[test]
fn the_progress_leaves_room_for_cargo_and_the_prompt_in_every_stage() {
    let catalog = Catalog::load().unwrap();
    let verbose = Outcome::Failed(failure(Class::Safety, "a rule", Evidence::Line, &"word ".repeat(500)));
    let mut last = Statuses::default();
    for stage in &catalog.stages {
        let first = catalog.tests_of(&stage.id).next();
        for result in [outcome("2b::sends_entries"), outcome("2b::resends"), verbose.clone(), Outcome::Passed]
        {
            for test in catalog.tests_of(&stage.id) {
                last.set(&test.id, remembered(result.clone()));
            }
            for (current, lines) in [(first, 2), (first, 9), (first, 40), (None, 4)] {
                let screen = status(
                    &catalog,
                    &last,
                    current,
                    |_| Origin::Student,
                    &"Next\n".repeat(lines),
                    Size::USUAL,
                );
                let screen = anstream::adapter::strip_str(&screen).to_string();
                assert!(screen.lines().count() <= 21, "{screen}");
                assert!(screen.lines().all(|line| line.chars().count() <= WIDTH), "{screen}");
                assert!(
                    screen.contains(&format!("{}  {}", stage.id.to_uppercase(), stage.title)),
                    "{screen}"
                );
            }
        }
    }
}

#[test]
fn stages_that_do_not_fit_share_a_line() {
    let (catalog, mut last) = (sample_catalog(), Statuses::default());
    for test in &catalog.tests {
        let result = if test.stage() == "4c" { outcome("2b::resends") } else { Outcome::Passed };
        last.set(&test.id, remembered(result));
    }
    let next = "Next: 4C\n      cargo lab replay\n      cargo lab hint\n";
    check(
        "screen-status-folded",
        &status(&catalog, &last, catalog.tests_of("4c").next(), |_| Origin::Student, next, Size::USUAL),
    );
}

#[test]
fn a_test_gets_further_only_if_its_last_todo_is_gone() {
    let id = "2b::sends_entries";
    let same = remembered(outcome(id)).unwrap();
    let after = |last: SavedFailure, todos: &[Todo]| {
        let [old, new] = [last, same.clone()].map(|failure| Status::Failed(Box::new(failure)));
        let mut changed = Changes::default();
        changed.add(sample_catalog().test(id).unwrap(), Some(&old), &new, todos);
        anstream::adapter::strip_str(&changes(&changed, 1, WIDTH)).to_string()
    };
    let earlier =
        SavedFailure { summary: "write this next, in raft.rs:7:9: 2B: append".into(), ..same.clone() };
    assert_eq!(
        after(earlier.clone(), &[]),
        "Progress: 2b::sends_entries now gets further, to the next `todo!`\n"
    );
    assert_eq!(after(earlier, &[Todo { path: "raft.rs".into(), line: 7, text: "2B: append".into() }]), "");
    assert_eq!(after(same.clone(), &[]), "");
}

fn remembered(outcome: Outcome) -> Option<SavedFailure> {
    let Outcome::Failed(failure) = outcome else { return None };
    let saved = SavedFailure::saying(failure.class, &failure.summary);
    Some(SavedFailure { evidence: Some(failure.evidence), cause: failure.cause, ..saved })
}

/// A run with five servers and a client.
fn traced() -> TraceFile {
    let names = ["tester", "S0", "S1", "S2", "S3", "S4", "C0"].map(str::to_owned).to_vec();
    let mut writer = Writer::new(labtrace::Trace::new(5, true, true));
    let at = Duration::from_micros;
    let parcel = |call, to, kind| Message {
        call,
        to,
        kind,
        way: Direction::Request,
        said: Payload::Other,
        lost: None,
    };
    let append = "AppendEntries(term 1, from S0, prev 6@1, [7@1 \"x9\" 8@1 \"x10\"], commit 6)";
    writer.add(at(0), 1, "started", EventKind::Started(1));
    writer.request(at(153_277), 1, "RequestVote(term 1, for S0, last 0@0)", parcel(1, 2, "RequestVote"));
    writer.request_arrived(at(155_120), 2, 1, 1);
    let saved = Saved { term: 1, vote: Some(0), covered: EntryId::default(), kept: 0, log: Vec::new() };
    writer.add(at(155_121), 2, "saved term 1, voted for S0, log []", EventKind::Saved(Box::new(saved)));
    writer.reply(at(155_122), 2, "vote granted, term 1", parcel(1, 1, "RequestVote"), 1);
    writer.add(at(1_000_000), 0, "S4 is isolated", EventKind::Network);
    writer.request(at(1_203_004), 6, "append x 0 0 y to key 3", parcel(9, 1, "PutAppend"));
    let entries = Entries::new(EntryId { index: 6, term: 1 }, [1, 1], None);
    let payload = Payload::Request(Outline::Append { term: 1, entries, commit: 6 }.into());
    writer.request(at(1_203_500), 1, append, Message { said: payload, ..parcel(12, 5, "AppendEntries") });
    writer.request_arrived(at(1_203_991), 5, 12, 2);
    writer.add(at(1_203_999), 0, "measured wait_s", EventKind::Measured("wait_s".into()));
    writer.add(at(1_204_000), 3, "CRASHED", EventKind::Crashed);
    TraceFile::new(labtrace::Run::default(), &writer.finish(names), None)
}

#[test]
fn a_trace_on_a_narrow_terminal_and_in_a_pipe() {
    let traced = traced();
    check("screen-trace", &trace(&traced, &Filter::default(), WIDTH).unwrap());
    let piped = trace(&traced, &Filter::default(), usize::MAX).unwrap();
    assert_eq!(piped.lines().count(), 10, "each event is one line:\n{piped}");
    assert_eq!(piped.lines().nth(5), Some("  1.000000  --    network: S4 is isolated"));
    assert!(!piped.contains('\u{1b}'), "a pipe gets no colours");
    let mut run = run("2b::resends", outcome("2b::resends"));
    run.seeds[0].trace = Some(PackedTrace::of(&traced.write()));
    check("screen-replay", &replay(&run, WIDTH).unwrap());
}

#[test]
fn a_part_of_a_trace() {
    let times = |filter: Filter| {
        let text = trace(&traced(), &filter, usize::MAX).unwrap();
        text.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect::<Vec<_>>()
    };
    let some = Filter { kinds: vec!["vote".into()], only: vec!["s1".into()], ..Filter::default() };
    assert_eq!(times(some), ["0.155120", "0.155122"]);
    assert_eq!(times(Filter { index: Some(7), ..Filter::default() }), ["1.203500", "1.203991"]);
    let second = std::time::Duration::from_secs(1);
    let clients = Filter { from: Some(second), only: vec!["clients".into()], ..Filter::default() };
    assert_eq!(times(clients), ["1.000000", "1.203004"]);
    assert!(trace(&traced(), &Filter { only: vec!["S9".into()], ..Filter::default() }, 80).is_err());
}

#[test]
fn a_terminal_gets_one_report_at_the_end() {
    let catalog = sample_catalog();
    check(
        "screen-one-report",
        &results(
            &catalog,
            &grades(&catalog),
            catalog.test("2b::resends"),
            Code::STUDENT,
            WIDTH,
            super::Reports::One,
        ),
    );
}

#[test]
fn the_chosen_failure_comes_first_and_a_todo_needs_no_report() {
    let catalog = sample_catalog();
    let screen =
        |id, reports| results(&catalog, &grades(&catalog), catalog.test(id), Code::STUDENT, WIDTH, reports);
    for reports in [super::Reports::One, super::Reports::Few] {
        let screen = anstream::adapter::strip_str(&screen("2b::backs_up", reports)).to_string();
        let first = |start| screen.lines().find(|line| line.starts_with(start)).unwrap();
        assert!(first("FAIL    ").contains("2b::backs_up and "), "{screen}");
        assert_eq!(first("FAIL  ("), "FAIL  (liveness)");
    }
    let unwritten = screen("2b::sends_entries", super::Reports::One);
    assert!(!unwritten.contains("FAIL  (") && unwritten.contains("--all-reports"), "{unwritten}");
}
