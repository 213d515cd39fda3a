//! Selects what a report shows: events, changes to variables, and waiting threads.
//!
//! Every row is a recorded fact; only their selection is heuristic.

mod events;
mod latency;
mod question;
mod ranking;
mod rows;
mod shard_table;
mod threads;
mod timeline;
mod wake_ups;

pub use self::question::{Question, Symptom};
use self::ranking::Ranking;
use self::rows::Rows;
use crate::causal_history::{CausalHistory, FailurePoint};
use crate::event::Payload;
use crate::meaning::Subject;
use crate::trace::Trace;

/// In traced code, a change names its exact statement, so a report needs this many source lines fewer.
const TRACED_SAVING: usize = 2;

/// The answer to a [`Question`].
#[derive(Clone, Debug, Default)]
pub struct Explanation {
    /// The events, with the changes among its lines.
    pub history: CausalHistory,
    /// True if Raft's state has no bearing on the failure.
    pub shows_service: bool,
    /// The nodes involved, most relevant first.
    pub nodes: Vec<usize>,
    /// The titles and rows of the sections about threads.
    pub threads: Vec<(String, Vec<String>)>,
    /// The servers' own view of the shards involved.
    pub shards: Vec<String>,
}

impl Trace {
    /// Explains a failure. `timeline` has the events, if the test has selected them itself.
    #[doc(hidden)]
    pub fn explain(&self, question: Question<'_>, timeline: Option<CausalHistory>) -> Explanation {
        let (events, chain) = match &timeline {
            Some(timeline) => (Vec::new(), timeline.chain.clone()),
            None => self.ranked_events(question.group, question.moment),
        };
        let told =
            Vec::from_iter(timeline.iter().flat_map(|timeline| &timeline.told).map(|(place, _)| *place));
        let nodes = self.suspects(question, if told.is_empty() { &chain } else { &told });
        let rows = &mut Rows::new(&self.execution);
        let threads = match question.symptom {
            Symptom::Other => None,
            Symptom::Timeout => Some(self.waiting_threads(question, &nodes, rows)),
            Symptom::Latency => self
                .slow_operation(question, rows)
                .or_else(|| Some(self.waiting_threads(question, &nodes, rows))),
            Symptom::Misorder => self.delivering_threads(question, nodes[0], rows),
        };
        let proof = ("wake-up   is missing or was lost".into(), self.lost_wake_up.clone());
        let saved = if self.execution.statements.is_empty() { 0 } else { TRACED_SAVING };
        let count = question.source_lines.saturating_sub(rows.named.len() + saved).max(1);
        let history = match timeline {
            Some(timeline) => self.annotate(timeline, rows),
            None => {
                let ranking = Ranking::new(self, question, nodes[0], &chain);
                CausalHistory { chain, ..self.with_facts(events, &ranking, count, rows) }
            }
        };
        Explanation {
            shards: if question.is_above_raft() { self.shard_table(question.moment.at) } else { Vec::new() },
            threads: threads.into_iter().chain([proof]).collect(),
            shows_service: question.is_above_raft() && question.symptom != Symptom::Timeout,
            history,
            nodes,
        }
    }

    /// The nodes that the check has named, or else one that took part in `events`. Never empty.
    fn suspects(&self, question: Question<'_>, events: &[usize]) -> Vec<usize> {
        let FailurePoint { at, node, .. } = question.moment;
        let before = &self.events[..self.events.partition_point(|event| event.at <= at)];
        let is_real =
            |&node: &usize| node > 0 && (node == 1 || !self.is_scripted || self.runs_students_code(node));
        let is_meant = |&node: &usize| {
            is_real(&node) && self.is_client(node) == (question.subjects == [Subject::Client])
        };
        let mut named =
            Vec::from_iter(node.into_iter().chain(self.involved.nodes.iter().copied()).filter(is_real));
        named.dedup();
        if !named.is_empty() {
            return named;
        }
        let leaders = before.iter().rev().filter(|event| {
            question.group.is_none_or(|group| group.has(event.node))
                && event.message().is_some_and(
                    |message| matches!(&message.said, Payload::Request(request) if request.is_leaders()),
                )
        });
        let all =
            events.iter().rev().map(|&place| &self.events[place]).chain(leaders).chain(before.iter().rev());
        vec![all.map(|event| event.node).find(is_meant).unwrap_or(1.min(self.names.len().saturating_sub(1)))]
    }

    fn runs_students_code(&self, node: usize) -> bool {
        self.execution.nodes.contains(&node)
    }
}
