//! The analyses of a failed run. Each is a function from a trace and a [`Question`] to rows or sections of a report.
//!
//! For example, a check finds that S0 has voted twice. `subjects` names S0, `evidence` chooses the call that gave the second vote,
//! `excerpt` outlines it, and `reads` adds the last change of `voted_for`, which that call has read.
//!
//! Every row is a recorded fact; only their selection is heuristic.

mod anomalies;
mod calls;
mod causal_history;
mod deciding;
mod divergence;
mod effects;
mod events;
mod evidence;
mod excerpt;
mod field_history;
mod focus;
mod group_table;
mod handling;
mod inputs;
mod latency;
mod lock;
mod output;
mod piece;
mod positions;
mod question;
mod races;
mod ranking;
mod reads;
mod relevance;
mod replicas;
mod replication;
mod retries;
mod rows;
mod selection;
mod server_table;
mod service;
mod setup;
mod shard_table;
mod stack;
mod stalls;
mod subjects;
#[cfg(test)]
mod tests;
mod threads;
mod wake_ups;
mod witness;
mod writes;

use std::collections::BTreeSet;

use self::causal_history::ranked_events;
pub use self::divergence::divergence;
pub use self::positions::Position;
pub(crate) use self::positions::{step_of_event, step_of_update};
pub use self::question::{FailurePoint, Input, LockParty, Question, Symptom, Witness};
use self::ranking::Ranking;
use self::reads::Reads;
pub use self::selection::{Selection, select};
pub(crate) use self::service::shard_states::{Doubt, Lock, ShardStates};
pub use self::stack::describe_call;
use self::subjects::subjects;
pub use self::threads::describe_idle;
pub use self::wake_ups::{note_lost_wake_up, wake_ups_to_try};
use crate::event::{Direction, EventKind};
use crate::execution::Rejected;
use crate::groups::{Group, PLAIN};
use crate::report::{Row, Section, SectionKind};
use crate::trace::Trace;

/// In traced code, a change names its exact statement, so a report needs this many source lines fewer.
const TRACED_SAVING: usize = 2;

/// The folder of the harness's own code, whose stalls are not the student's.
const HARNESS: &str = "tests/harness";

/// The answer to a [`Question`].
#[derive(Clone, Debug, Default)]
pub struct Analysis {
    /// Unusual behaviour of the servers involved, in full sentences.
    pub anomalies: Vec<String>,
    pub sections: Vec<Section>,
    /// The events that the sections show, by index, each with its description.
    pub events: Vec<(usize, String)>,
    /// The failing event, after its inferred causes.
    pub chain: Vec<usize>,
    /// The nodes that the check has named, most relevant first. There may be none.
    pub nodes: Vec<usize>,
    /// The step that the failure is shown with.
    pub focus: Option<Position>,
    /// The `path:line` that the check or the simulator has named.
    pub location: Option<String>,
    /// True if a blocked thread accounts for a timeout, so that the threads say more than the code.
    pub is_blocked: bool,
}

/// What the threads of `nodes` did, if the symptom calls for that.
fn thread_section(trace: &Trace, question: Question<'_>, nodes: &[usize]) -> Option<Section> {
    match question.symptom {
        Symptom::Other => None,
        Symptom::Timeout => Some(threads::waiting_threads(trace, question, nodes)),
        Symptom::Latency => latency::slow_operation(trace, question)
            .or_else(|| Some(threads::waiting_threads(trace, question, nodes))),
        Symptom::Misorder => threads::delivering_threads(trace, question, *nodes.first()?),
    }
}

/// The code of a slow operation's longest wait.
fn longest_wait(trace: &Trace, question: Question<'_>, threads: Option<&Section>) -> Option<piece::Evidence> {
    let rows = &threads.filter(|section| section.kind == SectionKind::Time)?.rows;
    rows.iter().filter_map(Row::source).find_map(|wait| evidence::delay(trace, question, &wait.location))
}

/// Runs every analysis that applies to a failure.
pub fn analyze(trace: &Trace, question: Question<'_>) -> Analysis {
    let Question { group, moment, .. } = question;
    let (mut ranked, chain) = ranked_events(trace, group, moment);
    let stuck = replication::stuck_follower(trace, question);
    // The round stands for all of its repetitions.
    ranked.retain(|event| !stuck.as_ref().is_some_and(|stuck| stuck.includes(trace, event.index)));
    let witnessed = question.witness.map(|witness| witness::select(trace, question, witness));
    let witnessed = witnessed.filter(|selection| !selection.lines.is_empty());
    let nodes = subjects(trace, question);
    let subject = nodes.first().copied();
    let threads = thread_section(trace, question, &nodes);
    let replicas = service::replicas(trace, question);
    let mut service = replicas
        .as_ref()
        .zip(subject)
        .and_then(|(replicas, node)| service::explain(replicas, question, node));
    let (life, copy) =
        service.as_mut().map_or((None, None), |service| (service.life.take(), service.copy.take()));
    let misuse = service.as_mut().and_then(|service| service.anomaly.take());
    let obstacle = match question.symptom {
        Symptom::Timeout => threads::obstacle(trace, question, &nodes),
        _ => None,
    };
    let find = |service: Option<service::Explanation>| {
        let delay = longest_wait(trace, question, threads.as_ref());
        match (delay, service) {
            (Some(delay), _) => vec![delay],
            (None, Some(service)) => service.evidence,
            (None, None) if nodes.is_empty() && question.line.is_none() => Vec::new(),
            (None, None) => {
                let futile = stuck.as_ref().map_or(&[][..], |stuck| &stuck.futile);
                let event = rejected_event(trace, question, &chain);
                evidence::direct(trace, question, &nodes, obstacle, event, futile)
            }
        }
    };
    let evidence = match (service, question.witness) {
        (_, Some(Witness::Lock { parties, .. })) if !parties.is_empty() => {
            lock::evidence(trace, parties, moment.at)
        }
        (Some(service), _) if service.blames_a_vote => evidence::complete(trace, question, service.evidence),
        (service, _) => evidence::choose(trace, question, subject, || find(service)),
    };
    let mut code: Vec<_> =
        evidence.iter().filter_map(|evidence| excerpt::code(trace, question, evidence)).collect();
    let deciding: Vec<_> = code.iter_mut().filter_map(|code| code.deciding.take()).collect();
    let reads = Reads::of(trace, question, replicas.as_ref(), &deciding);

    let has_life = life.is_some();
    let event_section = match (life.zip(replicas.as_ref()), witnessed) {
        (Some((life, replicas)), _) => life.section(replicas, &reads),
        (None, Some(selection)) => selection.section(trace, &reads),
        (None, None) => {
            let ranking = Ranking::new(trace, question, subject, &chain, &reads);
            let count =
                source_lines_left(trace, question, threads.as_ref()).saturating_sub(reads.change_rows() / 2);
            let rows = events::with_facts(trace, ranked, &ranking, count, reads.change_rows());
            Section::new(SectionKind::Events, events::title(question), rows)
        }
    };
    let events = events::described(&event_section.rows);
    let mut reported: Vec<usize> = events.iter().map(|(index, _)| *index).collect();
    if !has_life {
        reported.extend(&chain);
    }
    // A stall inside Raft does not explain what a service's own code has done.
    let is_ignored = |line: &str| {
        line.starts_with(HARNESS) || (has_life && !code.is_empty() && trace.execution.is_rafts(line))
    };
    let mut involved = nodes.clone();
    if subject.is_some() {
        involved.extend(reported.iter().map(|&event| trace.events[event].node));
    }
    let stalls = stalls::stalls(trace, question, &involved, is_ignored, &reported);
    let is_timeout = question.symptom == Symptom::Timeout;
    // A request's life says all that matters about a wrong result.
    let has_tables = !has_life || is_timeout;
    // The events of attempts have their requests, and the lock's clients send some all the time.
    let is_retrying =
        is_timeout && !has_life && question.witness.is_none_or(|witness| *witness == Witness::Migrations);
    let retrying = subject.filter(|&node| is_retrying && trace.is_client(node));
    let cluster =
        Group { letter: PLAIN, first: 1, servers: if question.is_scripted { 1 } else { trace.servers } };
    // Raft's state has no bearing on a service's wrong result.
    let is_raft_relevant = !question.is_above_raft() || is_timeout;
    let tabulated = group.or((!trace.has_groups()).then_some(cluster)).filter(|_| is_raft_relevant);
    let tables = [
        stuck.map(|stuck| stuck.section),
        copy,
        stack::stack(trace, question),
        threads,
        retrying.and_then(|client| retries::retries(trace, client, moment.at)),
        wake_ups::lost_wake_up(trace, moment.at),
        Some(Section::new(SectionKind::Stalled, "by the operating system before the failure", stalls))
            .filter(|_| evidence.iter().all(|one| one.stall.is_none())),
        Some(event_section),
        (question.is_above_raft() && has_tables).then(|| shard_table::shard_table(trace, moment.at)),
        group_table::group_table(trace, moment.at).filter(|_| has_tables),
        tabulated.and_then(|group| server_table::servers(trace, group, moment.at)),
        Some(output::output(trace, moment.at)),
    ];
    let focus = code.iter().find_map(|code| code.focus);
    let code = code.into_iter().map(|code| code.section).chain(reads.sections());
    let tables = code.chain(tables.into_iter().flatten()).filter(|section| !section.rows.is_empty());
    let notes =
        trace.omissions().iter().map(|omission| Section::new(SectionKind::Note, omission, Vec::new()));
    let mut anomalies =
        anomalies::anomalies(trace, group.unwrap_or(cluster).nodes(), moment.at, !question.is_action);
    anomalies.extend(misuse);
    Analysis {
        is_blocked: matches!(obstacle, Some(threads::Obstacle::Blocking(_))),
        anomalies,
        sections: setup::setup(trace, moment.at).into_iter().chain(tables).chain(notes).collect(),
        events,
        chain,
        nodes,
        focus,
        location: question.line.map(|line| evidence::without_column(line).into()),
    }
}

/// The event with which the student's code violated the rule, if that is known.
fn rejected_event(trace: &Trace, question: Question<'_>, chain: &[usize]) -> Option<usize> {
    if let Some(Rejected::Event(serial)) = trace.involved.rejected {
        // A scripted peer has no code, so its receipt stands for the message.
        let is_real = |event: usize| trace.execution.nodes.contains(&trace.events[event].node);
        return trace
            .index_of(Some(serial))
            .map(|event| if is_real(event) { event } else { trace.send_event(event) });
    }
    if question.witness.is_some() || (question.is_above_raft() && !trace.requests.list.is_empty()) {
        return None;
    }
    // A limit on costs is checked on the thread whose message or save exceeds it.
    if !question.is_action && question.symptom == Symptom::Other {
        let checker = trace.execution.threads.get(trace.involved.thread).map_or(0, |thread| thread.node);
        let last =
            trace.events.iter().rposition(|event| event.node == checker && event.at == question.moment.at);
        if let Some(output) = last.filter(|&last| {
            trace.execution.nodes.contains(&checker)
                && matches!(trace.events[last].deed, EventKind::Sent(_) | EventKind::Saved(_))
        }) {
            return Some(output);
        }
    }
    // A script checks what it has received, whereas a cluster's checks see each event as it occurs.
    let last =
        chain.last().filter(|&&last| question.is_scripted || trace.events[last].at == question.moment.at)?;
    let output = match trace.events[trace.send_event(*last)].message().map(|message| message.way) {
        // A rule that names no variable is about the request to which a scripted peer has replied.
        Some(Direction::Reply { to: Some(arrival) })
            if question.is_scripted && question.subjects.is_empty() && trace.events[arrival].node > 1 =>
        {
            arrival
        }
        _ => *last,
    };
    Some(trace.send_event(output))
        .filter(|&output| trace.execution.nodes.contains(&trace.events[output].node))
}

/// The number of source lines that the events may name, besides those of the `threads`.
fn source_lines_left(trace: &Trace, question: Question<'_>, threads: Option<&Section>) -> usize {
    let sources = threads.iter().flat_map(|section| &section.rows).filter_map(Row::source);
    let named = BTreeSet::from_iter(sources.map(|source| &source.location)).len();
    let saved = if trace.execution.statements.is_empty() { 0 } else { TRACED_SAVING };
    question.source_lines.saturating_sub(named + saved).max(1)
}
