//! Failure reports.
//!
//! A report gives the violated rule, the expected and observed behaviour, the events that led to the failure, the
//! state of the servers at that point, and the command that replays the run.

use std::fmt::Write as _;

use labgrading::{Class, Test};
use labtrace::{CausalHistory, FailurePoint, Group, Trace, seconds};

use super::kit_panics;
use super::passing_run::PassingRun;
use crate::nodes::node_of;
use crate::rule;
use crate::thread_dump::node_in;
use crate::violation::Violation;

/// The folder of the harness's own code.
const HARNESS: &str = "tests/harness";

/// The width at which sentences wrap.
const WIDTH: usize = 80;

/// The parts of a run that a report shows besides the violation.
#[derive(Clone, Copy, Default)]
pub(super) struct RunDetails<'a> {
    /// The trace, if the run was recorded.
    pub(super) trace: Option<&'a Trace>,
    /// True if all servers but the first are scripted.
    pub(super) is_scripted: bool,
    /// The storm's faults, each with its number.
    pub(super) faults: &'a [(usize, String)],
    /// The events that led to the failure.
    pub(super) history: Option<&'a CausalHistory>,
    /// The closest passing run.
    pub(super) passing_run: Option<&'a PassingRun>,
}

/// Builds the report for `violation`, which occurred in the run with `seed`.
pub(super) fn report(
    test: &Test,
    seed: u64,
    violation: &Violation,
    details: RunDetails<'_>,
    replay_suffix: &str,
) -> String {
    let mut text = String::new();
    let time = seconds(violation.at);
    let mut put = |line: &str| writeln!(text, "{line}").expect("writing to a String cannot fail");
    put(&format!("FAIL {}  seed {seed}  t={time}s  ({})", test.id, violation.rule.class));
    for line in violation.seen.lines() {
        match violation.details.is_laid_out {
            true => put(format!("  {line}").trim_end()),
            false => wrap(&format!("  {line}"), 4).iter().for_each(|line| put(line)),
        }
    }
    match violation.rule.class {
        Class::NotStarted => return text,
        Class::KitFault => {
            text.push_str(kit_panics::NOT_YOUR_BUG);
            let replay = format!("cargo lab replay {} --seed {seed}{replay_suffix}", test.id);
            return text + &format!("  replay    {replay}\n");
        }
        _ => {}
    }
    wrap(&format!("  checked   {}", violation.rule), 12).iter().for_each(|line| put(line));
    wrap(&format!("  expected  {}", violation.expected), 12).iter().for_each(|line| put(line));
    if !details.faults.is_empty() {
        put("  faults    injected by the storm");
        for (number, fault) in details.faults {
            wrap(&format!("    {number:>2}  {fault}"), 8).iter().for_each(|line| put(line));
        }
    }
    if let Some((trace, history)) = details.trace.zip(details.history) {
        for (title, lines) in sections(violation, trace, history, details) {
            if !lines.is_empty() {
                put(&format!("  {title}"));
                lines.iter().for_each(|line| put(&format!("    {line}")));
            }
        }
    }
    put(&format!("  replay    cargo lab replay {} --seed {seed}{replay_suffix}", test.id));
    put(&format!("  diagram   cargo lab view {} --seed {seed}{replay_suffix}", test.id));
    text
}

/// The events that led to a violation.
pub(super) fn causal_history(violation: &Violation, trace: &Trace, is_scripted: bool) -> CausalHistory {
    let group = group_concerned(violation, trace);
    let is_between_groups = has_groups(trace) && group.is_none();
    let moment = FailurePoint {
        at: violation.at,
        node: failed_node(violation, trace),
        is_silence: violation.rule.class != Class::Safety,
        // The tester's node comes before the servers.
        is_about_clients: is_between_groups || (is_scripted && trace.names.len() > trace.servers + 1),
        rival: violation.details.rival.map(|(server, term)| (node_of(server).0 as usize, term)),
    };
    let mut history = trace.events_in(group, moment);
    if !violation.details.timeline.told.is_empty() {
        history.told.clone_from(&violation.details.timeline.told);
    }
    history
}

fn has_groups(trace: &Trace) -> bool {
    trace.groups().next().is_some()
}

/// The node that failed on its own, for example by panicking.
fn failed_node(violation: &Violation, trace: &Trace) -> Option<usize> {
    if has_groups(trace) && [rule::NO_PANIC, rule::NO_OVERFLOW].contains(&violation.rule) {
        let name = node_in(&violation.seen)?;
        return trace.names.iter().position(|known| known == name);
    }
    violation.details.by.map(|server| node_of(server).0 as usize)
}

/// The group in which a Raft check failed or a panic occurred. A violation that comes with the timeline of a shard or
/// of the configuration log concerns several groups.
fn group_concerned(violation: &Violation, trace: &Trace) -> Option<Group> {
    let text = failed_node(violation, trace).map_or(&violation.seen, |node| &trace.names[node]);
    trace.group_named_in(text).filter(|_| violation.details.timeline.title.is_none())
}

/// The parts of a report that come from a recorded run, each with its title.
fn sections(
    violation: &Violation,
    trace: &Trace,
    history: &CausalHistory,
    details: RunDetails<'_>,
) -> [(String, Vec<String>); 5] {
    let told: Vec<usize> =
        history.told.iter().map(|(place, _)| *place).chain(history.chain.clone()).collect();
    let timeline = &violation.details.timeline;
    let (title, events) = if timeline.title.is_some() || !timeline.lines.is_empty() {
        (timeline.title.as_deref().unwrap_or("during these operations"), timeline.lines.clone())
    } else if violation.rule.class != Class::Safety {
        ("before the failure", history.lines.clone())
    } else if history.has_marks() {
        ("leading to the failure; each marked event caused the next", history.lines.clone())
    } else {
        ("leading to the failure", history.lines.clone())
    };
    let group = group_concerned(violation, trace);
    let servers = match group {
        Some(group) => trace.state_table_in(group, violation.at),
        None if has_groups(trace) => Vec::new(),
        None => trace.state_table(violation.at, if details.is_scripted { 1 } else { trace.servers }),
    };
    let passing_run =
        details.passing_run.map(|passing_run| (passing_run.title(), passing_run.lines.to_vec()));
    [
        (
            "stalled   by the operating system before the failure".into(),
            trace.stalls_in(group, violation.at, HARNESS, &told),
        ),
        (format!("events    {title}"), events),
        passing_run.unwrap_or_default(),
        ("groups    and their shards at the time of the failure".into(), trace.groups_at(violation.at)),
        ("servers   at the time of the failure".into(), servers),
    ]
}

/// Wraps a line to at most [`WIDTH`] characters. Continuation lines are indented by at least `indent`.
fn wrap(line: &str, indent: usize) -> Vec<String> {
    let start = line.len() - line.trim_start().len();
    let indent = indent.max(start + 2);
    let (mut pieces, mut piece) = (Vec::new(), String::new());
    for word in line[start..].split(' ') {
        let margin = if pieces.is_empty() { start } else { indent };
        if !piece.is_empty() && margin + piece.chars().count() + 1 + word.chars().count() > WIDTH {
            pieces.push(format!("{:margin$}{piece}", ""));
            piece.clear();
        } else if !piece.is_empty() {
            piece.push(' ');
        }
        piece.push_str(word);
    }
    let margin = if pieces.is_empty() { start } else { indent };
    pieces.push(format!("{:margin$}{piece}", "").trim_end().to_owned());
    pieces
}
