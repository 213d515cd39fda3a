//! Turns a violation into the question that the analyses of its trace answer.

use std::time::Duration;

use labtrace::analysis::{Analysis, Question, Symptom, analyze};
use labtrace::{FailurePoint, Subject, Trace};

use crate::nodes::node_of;
use crate::recorder::variables::watched_text;
use crate::rule;
use crate::source_files::{Part, is_students, part_of};
use crate::violation::Violation;

/// The number of source lines that a report aims to name.
const SOURCE_LINES: usize = 5;

/// The longest time that a script takes to check the reply to one of its requests.
const CHECKED_WITHIN: Duration = Duration::from_millis(1);

/// Analyses the trace of a run that has ended with `violation`.
pub(crate) fn analysis(violation: &Violation, trace: &Trace, is_scripted: bool) -> Analysis {
    analyze(trace, question(violation, trace, is_scripted))
}

pub(super) fn question<'a>(violation: &'a Violation, trace: &Trace, is_scripted: bool) -> Question<'a> {
    let (details, is_action) = (&violation.details, violation.rule.is_about_action());
    // The server or client that failed on its own, for example by panicking.
    let node = details.by.map(|by| node_of(by).0 as usize).filter(|&node| node < trace.names.len());
    // A violation that is about a shard, the configuration log or a transaction concerns several groups.
    let of_node = node.and_then(|node| trace.groups().find(|group| group.has(node)));
    let group = of_node.or(trace.failed_group()).filter(|_| details.witness.is_none());
    let is_between_groups = trace.has_groups() && group.is_none();
    // If a script waits before checking, the last event is not necessarily the one that broke the rule.
    let last = trace.events.iter().rfind(|event| event.node > 0 && event.at <= violation.at);
    let has_waited = is_scripted && last.is_some_and(|event| violation.at - event.at > CHECKED_WITHIN);
    let is_silence = node.is_none() && (!is_action || has_waited);
    let moment = FailurePoint {
        at: violation.at,
        node: if is_silence { trace.involved().first().copied() } else { node },
        is_silence,
        // The tester's node comes before the servers.
        is_about_clients: is_between_groups || (is_scripted && trace.names.len() > trace.servers + 1),
        rival: details.rival.map(|(server, term)| (node_of(server).0 as usize, term)),
    };
    // A rule for all code, such as the one against panics, is about the part that has failed.
    let subjects = match (violation.rule.subjects(), details.line.as_deref().map(part_of)) {
        ([], _) if moment.node.is_some_and(|node| node > trace.servers) => &[Subject::Client],
        ([], part) if part == Some(Part::Service) || (is_between_groups && part.is_none()) => {
            &[Subject::Service]
        }
        (subjects, _) => subjects,
    };
    let source_lines = SOURCE_LINES - usize::from(node.is_some() && details.line.is_some());
    let (input, is_panic) = (violation.rule.input(), violation.rule.id() == rule::NO_PANIC.id());
    let line = details.line.as_deref().filter(|line| is_students(line));
    Question {
        group,
        moment,
        subjects,
        symptom: symptom(violation),
        is_action,
        is_scripted,
        source_lines,
        witness: details.witness.as_ref(),
        input,
        is_panic,
        line,
        watched_text,
    }
}

/// A liveness rule can also be violated by a reply, in which case the test was not waiting.
pub(super) fn symptom(violation: &Violation) -> Symptom {
    match violation.rule.symptom() {
        Symptom::Timeout if violation.details.by.is_some() => Symptom::Other,
        // A client that is stuck has used up the budget.
        _ if violation.rule == rule::WORK_IS_BOUNDED && violation.details.line.is_none() => Symptom::Timeout,
        symptom => symptom,
    }
}
