//! The analyses of threads, on hand-built executions.

use super::*;
use crate::analysis::analyze;
use crate::execution::{Execution, Involvement, Thread, Wait, WaitKind};
use crate::report::{Section, SectionKind, lines_of};

const MS: fn(u64) -> Duration = Duration::from_millis;

/// A run in which threads 1 and 2 of S0, `applier` and `handler`, have these waits. The check runs on the handler.
fn with_waits(mut script: Script, waits: Vec<Wait>) -> Trace {
    let thread = |(serial, name): (usize, &str)| Thread {
        node: serial.min(1),
        name: Some(name.into()),
        last_wait: waits.iter().rposition(|wait| wait.thread == serial),
        ..Thread::default()
    };
    let threads = ["test", "applier", "handler"].into_iter().enumerate().map(thread).collect();
    let waits = waits.into_iter().enumerate().map(|(id, wait)| Wait { id, ..wait }).collect();
    script.writer.set_execution(Execution { threads, waits, ..Execution::default() });
    script.writer.set_involved(Involvement { nodes: vec![1], letter: 'S', thread: 2, rejected: None });
    script.finish()
}

fn wait(thread: usize, kind: WaitKind, line: u32, since: u64) -> Wait {
    Wait { thread, kind, line: Some(format!("raft.rs:{line}").into()), since: MS(since), ..Wait::default() }
}

fn section(trace: &Trace, question: Question<'_>, kind: SectionKind) -> Option<Section> {
    analyze(trace, question).sections.into_iter().find(|section| section.kind == kind)
}

/// The rows of a section, with single spaces.
fn rows(section: Option<Section>) -> Vec<String> {
    let lines = lines_of(&section.expect("the section exists").rows);
    lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")).collect()
}

#[test]
fn a_check_that_names_nobody_shows_no_threads() {
    let mut trace = with_waits(Script::new(), vec![wait(1, WaitKind::Lock, 7, 90)]);
    let timeout = Question { symptom: Symptom::Timeout, ..question(1_100) };
    assert!(section(&trace, timeout, SectionKind::Threads).is_some());
    trace.involved.nodes.clear();
    assert_eq!(section(&trace, timeout, SectionKind::Threads), None);
    assert!(analyze(&trace, timeout).nodes.is_empty());
}

#[test]
fn a_timeout_shows_a_blocked_thread_and_the_holder_of_its_lock() {
    let blocked = Wait { holder: Some((1, Some("raft.rs:5".into()))), ..wait(2, WaitKind::Lock, 20, 100) };
    let trace = with_waits(Script::new(), vec![wait(1, WaitKind::Sleep, 7, 90), blocked]);
    assert_eq!(
        rows(section(
            &trace,
            Question { symptom: Symptom::Timeout, ..question(1_100) },
            SectionKind::Threads
        )),
        [
            "S0 'handler' has waited 1.0 s for a lock raft.rs:20",
            "held by 'applier', locked at raft.rs:5",
            "S0 'applier' has slept for 1.0 s raft.rs:7",
        ]
    );
    assert_eq!(
        section(&trace, question(1_100), SectionKind::Threads),
        None,
        "threads explain only a timeout"
    );
}

#[test]
fn a_slow_operation_shows_the_wait_that_took_its_time() {
    let start = Wait { line: None, until: Some(MS(10)), ..wait(2, WaitKind::Start, 0, 10) };
    let slept = Wait { until: Some(MS(110)), previous: Some(0), ..wait(2, WaitKind::Sleep, 9, 10) };
    let trace = with_waits(Script::new(), vec![start, slept]);
    let time = section(&trace, Question { symptom: Symptom::Latency, ..question(110) }, SectionKind::Time);
    assert_eq!(time.as_ref().unwrap().title, "of an operation on S0 that began at 0.010000 and took 100 ms");
    assert_eq!(rows(time), ["S0 'handler' slept for 100 ms raft.rs:9"]);
}

#[test]
fn only_a_thread_that_waits_for_a_notification_is_woken_in_a_rerun() {
    let trace = with_waits(
        Script::new(),
        vec![wait(1, WaitKind::Notification, 7, 900), wait(2, WaitKind::Lock, 9, 0)],
    );
    assert_eq!(crate::analysis::wake_ups_to_try(&trace, MS(1_000)), [(1, MS(975))]);
    let timeout = Question { symptom: Symptom::Timeout, ..question(1_000) };
    assert_eq!(section(&trace, timeout, SectionKind::WakeUp), None, "no rerun has shown anything");
}
