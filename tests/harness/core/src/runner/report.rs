//! Failure reports.
//!
//! A report gives the observed behaviour, the violated rule, what was unusual about the run, the events that led to
//! the failure, the state of the servers at that point, and the command that replays the run.

use std::fmt::Write as _;
use std::time::Duration;

use labgrading::{Class, Test};
use labtrace::{
    CausalHistory, Diagnosis, Explanation, FailurePoint, Group, Question, Subject, Symptom, Trace, Verdict,
    seconds,
};

use super::kit_panics;
use super::passing_run::PassingRun;
use crate::nodes::node_of;
use crate::source_files::{Part, part_of};
use crate::violation::{Timeline, Violation};

/// The folder of the harness's own code.
const HARNESS: &str = "tests/harness";

/// The width at which sentences wrap.
const WIDTH: usize = 80;

/// The number of source lines that a report aims to name.
const SOURCE_LINES: usize = 5;

/// The number of a storm's faults that are shown. A longer list of steps is printed after the events.
const FEW_FAULTS: usize = 3;

/// The usual cluster size, which reports do not mention.
const USUAL_SERVERS: usize = 3;

/// The longest time that a script takes to check the reply to one of its requests.
const CHECKED_WITHIN: Duration = Duration::from_millis(1);

/// The parts of a run that a report shows besides the violation.
#[derive(Clone, Copy, Default)]
pub(super) struct RunDetails<'a> {
    /// The trace, if the run was recorded.
    pub(super) trace: Option<&'a Trace>,
    /// True if all servers but the first are scripted.
    pub(super) is_scripted: bool,
    /// The storm's faults, each with its number.
    pub(super) faults: &'a [(usize, String)],
    /// The tolerated violations that preceded the failure.
    pub(super) warnings: &'a [Violation],
    /// The events that led to the failure.
    pub(super) history: Option<&'a Explanation>,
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
    let text = findings(test, seed, violation, details);
    let run = format!("{} --seed {seed}{replay_suffix}", test.id);
    match violation.rule.class {
        Class::NotStarted => text,
        Class::KitFault => format!("{text}  replay    cargo lab replay {run}\n"),
        _ => format!("{text}  replay    cargo lab replay {run}\n  debug     cargo lab play {run}\n"),
    }
}

/// A violation and its report, as a trace file stores them.
pub(super) fn verdict(
    test: &Test,
    violation: &Violation,
    report: String,
    Explanation { history, nodes, .. }: Explanation,
) -> (Verdict, Diagnosis) {
    let causes = violation.rule.usual_causes(test.stage()).into_iter().map(String::from).collect();
    let verdict = Verdict {
        at_us: labtrace::micros(violation.at),
        class: violation.rule.class.to_string(),
        rule: violation.rule.to_string(),
        summary: violation.summary(),
        report,
        told: history.told,
        chain: history.chain,
        elsewhere: None,
    };
    (verdict, Diagnosis { nodes, is_timeout: symptom(violation) == Symptom::Timeout, causes })
}

/// A liveness rule can also be violated by a reply, in which case the test was not waiting.
fn symptom(violation: &Violation) -> Symptom {
    match violation.rule.symptom() {
        Symptom::Timeout if violation.details.by.is_some() => Symptom::Other,
        symptom => symptom,
    }
}

/// A report without the commands that replay the run.
pub(super) fn findings(test: &Test, seed: u64, violation: &Violation, details: RunDetails<'_>) -> String {
    let mut text = String::new();
    let time = seconds(violation.at);
    let mut put = |line: &str| writeln!(text, "{line}").expect("writing to a String cannot fail");
    put(&format!("FAIL {}  seed {seed}  t={time}s  ({})", test.id, violation.rule.class));
    let anomalies = details.trace.map(|trace| anomalies(violation, trace, details.is_scripted));
    for line in with_anomalies(violation, &anomalies.unwrap_or_default()) {
        match violation.details.is_laid_out {
            true => put(format!("  {line}").trim_end()),
            false => wrap(&format!("  {line}"), 4).iter().for_each(|line| put(line)),
        }
    }
    match violation.rule.class {
        Class::NotStarted => return text,
        Class::KitFault => return text + kit_panics::NOT_YOUR_BUG,
        _ => {}
    }
    wrap(&format!("  checked   {}", violation.rule), 12).iter().for_each(|line| put(line));
    wrap(&format!("  expected  {}", violation.expected), 12).iter().for_each(|line| put(line));
    let setup = details.trace.map(|trace| setup(trace, violation.at)).unwrap_or_default();
    if !setup.is_empty() {
        wrap(&format!("  setup     {}", setup.join("; ")), 12).iter().for_each(|line| put(line));
    }
    for warning in details.warnings {
        let line = format!("  warning   at {}s, {}", seconds(warning.at), warning.summary());
        wrap(&line, 12).iter().for_each(|line| put(line));
    }
    let sections = match details.trace.zip(details.history) {
        Some((trace, history)) => sections(violation, trace, history, details),
        None => vec![faults(details.faults, details.is_scripted)],
    };
    for (title, lines) in sections.iter().filter(|(_, lines)| !lines.is_empty()) {
        put(&format!("  {title}"));
        lines.iter().for_each(|line| put(&format!("    {line}")));
    }
    for omission in details.trace.iter().flat_map(|trace| trace.omissions()) {
        wrap(&format!("  note      {omission}"), 12).iter().for_each(|line| put(line));
    }
    text
}

/// The anomalies that the trace shows on the real servers involved in the violation.
fn anomalies(violation: &Violation, trace: &Trace, is_scripted: bool) -> Vec<String> {
    if matches!(violation.rule.class, Class::NotStarted | Class::NotJudged | Class::KitFault) {
        return Vec::new();
    }
    let nodes = match group_concerned(violation, trace) {
        Some(group) => group.nodes(),
        None if is_scripted => 1..2,
        None => 1..trace.servers + 1,
    };
    trace.anomalies(nodes, violation.at, !violation.rule.is_about_action())
}

/// The lines that open a report: the observed behaviour, with the anomalies before any indented list, such as a list
/// of blocked threads.
fn with_anomalies<'a>(violation: &'a Violation, anomalies: &'a [String]) -> Vec<&'a str> {
    let mut lines: Vec<&str> = violation.seen.lines().collect();
    let list = lines.iter().position(|line| line.starts_with(' '));
    let place = match list.filter(|_| !violation.details.is_laid_out) {
        Some(list) if list > 1 && lines[list - 1].ends_with(':') => list - 1,
        _ => lines.len(),
    };
    lines.splice(place..place, anomalies.iter().map(String::as_str));
    lines
}

/// Clauses that describe what was unusual about the run at time `at`.
fn setup(trace: &Trace, at: Duration) -> Vec<String> {
    let size = |servers: usize| match servers {
        0 | USUAL_SERVERS => None,
        1 => Some("a single server".to_owned()),
        _ => Some(format!("{servers} servers")),
    };
    let of_group = |group: Group| Some(format!("group {} has {}", group.letter, size(group.servers)?));
    let sizes: Vec<String> = match has_groups(trace) {
        true => trace.groups().filter_map(of_group).collect(),
        false => size(trace.servers).into_iter().collect(),
    };
    [sizes, trace.setup_at(at)].concat()
}

/// A titled part of a report. It is omitted if it has no lines.
type Section = (String, Vec<String>);

/// The faults of a storm, or the steps of a model-based test.
fn faults(faults: &[(usize, String)], is_scripted: bool) -> Section {
    let (title, width) =
        if is_scripted { ("steps     taken by the test", 4) } else { ("faults    injected by the storm", 2) };
    let omitted = if is_scripted { 0 } else { faults.len().saturating_sub(FEW_FAULTS) };
    let title = if omitted > 0 {
        format!("{title}; the last {FEW_FAULTS} of {}", faults.len())
    } else {
        title.into()
    };
    let described = faults[omitted..].iter().filter(|(_, fault)| !fault.is_empty());
    // Wrap each line with the indentation that the report will add.
    let lines =
        described.flat_map(|(number, fault)| wrap(&format!("    {number:>width$}  {fault}"), width + 6));
    (title, lines.map(|line| line[4..].to_owned()).collect())
}

/// The events and the changes that led to a violation.
pub(super) fn causal_history(violation: &Violation, trace: &Trace, is_scripted: bool) -> Explanation {
    let group = group_concerned(violation, trace);
    let is_between_groups = has_groups(trace) && group.is_none();
    let node = failed_node(violation, trace);
    // If a script waits before checking, the last event is not necessarily the one that broke the rule.
    let last = trace.events.iter().rfind(|event| event.node > 0 && event.at <= violation.at);
    let has_waited = is_scripted && last.is_some_and(|event| violation.at - event.at > CHECKED_WITHIN);
    let is_silence = node.is_none() && (!violation.rule.is_about_action() || has_waited);
    let moment = FailurePoint {
        at: violation.at,
        node: if is_silence { trace.involved().first().copied() } else { node },
        is_silence,
        // The tester's node comes before the servers.
        is_about_clients: is_between_groups || (is_scripted && trace.names.len() > trace.servers + 1),
        rival: violation.details.rival.map(|(server, term)| (node_of(server).0 as usize, term)),
    };
    let timeline = has_timeline(violation).then(|| {
        let Timeline { lines, told, .. } = violation.details.timeline.clone();
        let usual = trace.events_in(group, moment);
        CausalHistory { lines, told: if told.is_empty() { usual.told } else { told }, chain: usual.chain }
    });
    // A rule for all code, such as the one against panics, is about the part that has failed.
    let subjects = match (violation.rule.subjects(), violation.details.line.as_deref().map(part_of)) {
        ([], _) if moment.node.is_some_and(|node| node > trace.servers) => &[Subject::Client],
        ([], part) if part == Some(Part::Service) || (is_between_groups && part.is_none()) => {
            &[Subject::Service]
        }
        (subjects, _) => subjects,
    };
    let source_lines = SOURCE_LINES - usize::from(node.is_some() && violation.details.line.is_some());
    trace.explain(Question { group, moment, subjects, symptom: symptom(violation), source_lines }, timeline)
}

/// True if the test has selected the events to show.
fn has_timeline(violation: &Violation) -> bool {
    let timeline = &violation.details.timeline;
    timeline.title.is_some() || !timeline.lines.is_empty()
}

fn has_groups(trace: &Trace) -> bool {
    trace.groups().next().is_some()
}

/// The server or client that failed on its own, for example by panicking.
fn failed_node(violation: &Violation, trace: &Trace) -> Option<usize> {
    let node = node_of(violation.details.by?).0 as usize;
    (node < trace.names.len()).then_some(node)
}

/// The group in which a Raft check failed or a panic occurred. A violation that comes with the timeline of a shard or
/// of the configuration log concerns several groups.
fn group_concerned(violation: &Violation, trace: &Trace) -> Option<Group> {
    let of_node = failed_node(violation, trace).and_then(|node| trace.groups().find(|group| group.has(node)));
    of_node.or(trace.failed_group()).filter(|_| violation.details.timeline.title.is_none())
}

/// The sections of the report for a recorded run.
fn sections(
    violation: &Violation,
    trace: &Trace,
    Explanation { history, shows_service, threads, shards, .. }: &Explanation,
    details: RunDetails<'_>,
) -> Vec<Section> {
    let told: Vec<usize> =
        history.told.iter().map(|(place, _)| *place).chain(history.chain.clone()).collect();
    let title = if has_timeline(violation) {
        violation.details.timeline.title.as_deref().unwrap_or("during these operations")
    } else if history.has_marks() {
        "leading to the failure; each marked event caused the next"
    } else if !violation.rule.is_about_action() {
        "before the failure"
    } else {
        "leading to the failure"
    };
    let group = group_concerned(violation, trace);
    let all = Group { letter: 'S', first: 1, servers: if details.is_scripted { 1 } else { trace.servers } };
    let shown = group.or((!has_groups(trace)).then_some(all)).filter(|_| !shows_service);
    let (source, mut servers) =
        shown.map(|group| trace.titled_table(group, violation.at)).unwrap_or_default();
    servers.extend(trace.watching().advice().filter(|_| !servers.is_empty()).map(String::from));
    let passing_run =
        details.passing_run.map(|passing_run| (passing_run.title(), passing_run.lines.to_vec()));
    let (few_faults, many_faults) =
        details.faults.split_at(if details.faults.len() <= FEW_FAULTS { details.faults.len() } else { 0 });
    let others = [
        faults(few_faults, details.is_scripted),
        (
            "stalled   by the operating system before the failure".into(),
            trace.stalls_in(group, violation.at, HARNESS, &told),
        ),
        (format!("events    {title}"), history.lines.clone()),
        passing_run.unwrap_or_default(),
        faults(many_faults, details.is_scripted),
        ("shards    at the failure, from the servers' variables".into(), shards.clone()),
        ("groups    at the failure, inferred from their messages".into(), trace.groups_at(violation.at)),
        (format!("servers   at the failure, {source}"), servers),
    ];
    [&threads[..], &others].concat()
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

#[cfg(test)]
mod tests {
    use labgrading::Catalog;

    use super::*;
    use crate::rule;

    /// The section labels in the report for a run with this many servers and faults.
    fn labels(servers: usize, faults: usize) -> Vec<String> {
        let catalog = Catalog::load().unwrap();
        let violation = Violation::new(rule::LEADER_ELECTED, "a leader", "none");
        let trace = Trace::new(servers, false, true);
        let mut history = Explanation::default();
        history.history.lines.push("an event".into());
        let faults: Vec<_> = (1..=faults).map(|number| (number, "a fault".to_owned())).collect();
        let (trace, history) = (Some(&trace), Some(&history));
        let details = RunDetails { trace, history, faults: &faults, ..RunDetails::default() };
        let text = report(&catalog.tests[0], 1, &violation, details, "");
        let words = text.lines().filter_map(|line| line.split_whitespace().next());
        words.filter(|word| ["setup", "faults", "events"].contains(word)).map(str::to_owned).collect()
    }

    #[test]
    fn the_setup_comes_first_and_many_faults_follow_the_events() {
        assert_eq!(labels(3, 0), ["events"]);
        assert_eq!(labels(3, FEW_FAULTS), ["faults", "events"]);
        assert_eq!(labels(1, FEW_FAULTS + 1), ["setup", "events", "faults"]);
    }

    #[test]
    fn anomalies_precede_a_list_of_threads() {
        let violation = Violation::new(rule::LEADER_ELECTED, "", "It hangs.\nThreads:\n  one");
        assert_eq!(with_anomalies(&violation, &["Odd.".into()]), ["It hangs.", "Odd.", "Threads:", "  one"]);
    }
}
