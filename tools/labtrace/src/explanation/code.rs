//! The statements that a report names: a condition that kept a variable from changing, and unusual ones that ran.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use super::question::Question;
use super::rows::Rows;
use crate::causal_history::CausalHistory;
use crate::describe::seconds;
use crate::execution::{Activation, Execution};
use crate::meaning::Subject;
use crate::trace::Trace;

/// The number of activations before the failure that are considered.
const ACTIVATIONS_MAX: usize = 3_000;

/// Added for a statement that ran for an event on the causal chain, or for another that the report shows.
const ON_CHAIN: i32 = 6;
const SHOWN: i32 = 3;
/// Added on a node that the failure involves.
const INVOLVED: i32 = 3;
/// Added if its function can write a variable that the rule is about.
const RELEVANT: i32 = 3;
/// A function gets a point for each of its conditions and writes, up to this many.
const LOGIC_MAX: usize = 4;

/// A write that did not run, and the condition that decided so.
struct Skip<'a> {
    activation: &'a Activation,
    write: usize,
    condition: usize,
}

impl Execution {
    /// A statement, and those around it in the same function or closure.
    fn enclosing(&self, statement: usize) -> impl Iterator<Item = usize> {
        let all = iter::successors(Some(statement), |&inner| self.statements[inner].parent);
        all.take_while(move |&outer| self.statements[outer].body == self.statements[statement].body)
    }

    /// The writes that a call passed over when it went from `last` to `next`, or returned, each with its condition.
    fn skipped(&self, last: usize, next: Option<usize>) -> Vec<(usize, usize)> {
        let statements = &self.statements;
        let end = next
            .filter(|&next| next > last)
            .unwrap_or(self.functions[statements[last].function].statements.end);
        let repeated = next.filter(|&next| next <= last).and_then(|next| statements[next].parent);
        let condition = |write: usize| {
            let around = Vec::from_iter(self.enclosing(write));
            let shares_block =
                |own: usize| around.iter().any(|&other| statements[other].block == statements[own].block);
            let fork = self.enclosing(last).find(|&own| shares_block(own))?;
            // Either another branch of the fork ran, or the block was left early.
            let mut deciding = self.enclosing(if around.contains(&fork) { fork } else { last });
            let condition = deciding.find(|&one| one >= fork && statements[one].is_condition)?;
            repeated.is_none_or(|repeated| around.contains(&repeated)).then_some((write, condition))
        };
        (last + 1..end).filter(|&write| !statements[write].writes.is_empty()).filter_map(condition).collect()
    }

    /// The skipped writes, in order. A call is known to have returned once its caller or its thread has moved on.
    fn skips<'a>(&self, activations: &[&'a Activation], question: Question<'_>) -> Vec<Skip<'a>> {
        let mut stacks: BTreeMap<usize, Vec<(usize, &Activation)>> = BTreeMap::new();
        let mut moves = BTreeMap::new();
        let mut note = |(last, activation): (usize, &'a Activation), next: Option<usize>| {
            let latest: &mut &Activation = moves.entry((last, next)).or_insert(activation);
            *latest = if latest.id < activation.id { activation } else { latest };
        };
        for &activation in activations {
            let stack = stacks.entry(activation.thread).or_default();
            for &statement in &self.paths[activation.path] {
                let body = self.statements[statement].body;
                if let Some(depth) = stack.iter().rposition(|(last, _)| self.statements[*last].body == body) {
                    stack.drain(depth + 1..).for_each(|frame| note(frame, None));
                    stack.pop().into_iter().for_each(|(last, _)| {
                        note((last, activation), (statement != body).then_some(statement))
                    });
                }
                stack.push((statement, activation));
            }
            if activation.is_truncated {
                stack.clear();
            }
        }
        stacks.retain(|&thread, _| {
            self.threads[thread].has_exited && self.threads[thread].ended <= Some(question.moment.at)
        });
        stacks.into_values().flatten().for_each(|frame| note(frame, None));
        let mut skips = Vec::new();
        for ((last, next), activation) in moves {
            skips.extend(self.skipped(last, next).into_iter().map(|(write, condition)| Skip {
                activation,
                write,
                condition,
            }));
        }
        skips.sort_by_key(|skip| skip.activation.id);
        skips
    }
}

impl Trace {
    /// The rows about statements, in the order of time, until the report has named enough lines.
    pub(super) fn code(
        &self,
        question: Question<'_>,
        nodes: &[usize],
        history: &CausalHistory,
        rows: &mut Rows<'_>,
    ) -> Vec<String> {
        let execution = &self.execution;
        let before = &execution.activations
            [..execution.activations.partition_point(|one| one.at <= question.moment.at)];
        let node_of = |activation: &Activation| execution.threads[activation.thread].node;
        let mut own = Vec::from_iter(
            before.iter().rev().filter(|one| node_of(one) == nodes[0]).take(ACTIVATIONS_MAX / 10),
        );
        own.reverse();
        let mut shown = Vec::new();
        let mut show = |rows: &mut Rows<'_>, activation: &Activation, statement: usize, what: &str| {
            let text = format!("{}  {}{what}", seconds(activation.at), self.names[node_of(activation)]);
            let position = execution.paths[activation.path].iter().rposition(|&other| other == statement);
            shown.push((
                (activation.id, position),
                rows.located(&text, &execution.statements[statement].line),
            ));
        };
        if let Some((skip, name)) = self.missing_write(question, &own) {
            show(
                rows,
                skip.activation,
                skip.condition,
                &format!("  this condition skipped a write to {name}"),
            );
        }
        for (activation, statement) in self.notable_statements(question, nodes, history, before) {
            if rows.named.len() < question.source_lines
                && !rows.has_function_of(&execution.statements[statement].line)
            {
                show(rows, activation, statement, "");
            }
        }
        shown.sort();
        shown.into_iter().flat_map(|(_, lines)| lines).collect()
    }

    /// The rank among the rule's subjects of a field that is written at `line`.
    fn relevance(&self, question: Question<'_>, name: &str, line: &str) -> Option<usize> {
        match self.execution.is_rafts(line) {
            true => {
                question.subjects.iter().position(|&subject| Some(subject) == Subject::suggested_by(name))
            }
            false => question.is_above_raft().then_some(0),
        }
    }

    /// The last skipped write to one of the rule's main variables, if no write to it has run since.
    fn missing_write<'a>(
        &self,
        question: Question<'_>,
        activations: &[&'a Activation],
    ) -> Option<(Skip<'a>, &'static str)> {
        let execution = &self.execution;
        let mut written = BTreeMap::new();
        for activation in activations {
            let names = execution.paths[activation.path]
                .iter()
                .flat_map(|&statement| execution.statements[statement].writes);
            written.extend(names.map(|name| (name, activation.id)));
        }
        let ranked = execution.skips(activations, question).into_iter().rev().filter_map(|skip| {
            let write = &execution.statements[skip.write];
            let name = write.writes[0];
            let rank = self.relevance(question, name, &write.line).filter(|&rank| rank < 2)?;
            (written.get(&name) < Some(&skip.activation.id)).then_some((rank, skip, name))
        });
        ranked.min_by_key(|(rank, ..)| *rank).map(|(_, skip, name)| (skip, name))
    }

    /// For each function, its best statement, best first. Those that ran rarely and recently score higher.
    fn notable_statements<'a>(
        &self,
        question: Question<'_>,
        nodes: &[usize],
        history: &CausalHistory,
        before: &'a [Activation],
    ) -> Vec<(&'a Activation, usize)> {
        let execution = &self.execution;
        let is_in_scope = Vec::from_iter(execution.functions.iter().map(|function| {
            question.subjects.is_empty() || execution.is_rafts(&function.file) != question.is_above_raft()
        }));
        let paths = Vec::from_iter(execution.paths.iter().map(|path| {
            BTreeSet::from_iter(
                path.iter().copied().filter(|&one| is_in_scope[execution.statements[one].function]),
            )
        }));
        let bonuses = self.bonuses(history, before);
        let (mut best_of_path, mut runs_of_path) = (BTreeMap::new(), vec![0_u32; paths.len()]);
        for (age, activation) in before.iter().rev().filter(|one| !paths[one.path].is_empty()).enumerate() {
            runs_of_path[activation.path] += 1;
            let node = execution.threads[activation.thread].node;
            let bonus = bonuses.get(&activation.id).copied().or((age < ACTIVATIONS_MAX).then_some(0));
            let Some(bonus) = bonus.filter(|_| question.group.is_none_or(|group| group.has(node))) else {
                continue;
            };
            let is_involved =
                nodes.contains(&node) || (question.subjects == [Subject::Service] && self.is_server(node));
            let score = bonus + i32::from(is_involved) * INVOLVED - (age + 1).ilog(4) as i32;
            let best = best_of_path.entry(activation.path).or_insert((score, activation));
            *best = if score > best.0 { (score, activation) } else { *best };
        }
        let mut runs = vec![0; execution.statements.len()];
        paths
            .iter()
            .zip(runs_of_path)
            .for_each(|(path, count)| path.iter().for_each(|&one| runs[one] += count));
        let weights = Vec::from_iter(execution.functions.iter().map(|function| {
            let all = &execution.statements[function.statements.clone()];
            let is_relevant = all
                .iter()
                .any(|one| one.writes.iter().any(|name| self.relevance(question, name, &one.line).is_some()));
            all.iter().filter(|one| one.is_condition || !one.writes.is_empty()).count().min(LOGIC_MAX) as i32
                + i32::from(is_relevant) * RELEVANT
        }));
        let mut scored = Vec::new();
        for (path, (score, activation)) in best_of_path {
            let total =
                |one: usize| score + weights[execution.statements[one].function] - runs[one].ilog2() as i32;
            scored.extend(paths[path].iter().map(|&one| ((total(one), activation.id, one), activation)));
        }
        scored.sort_by_key(|(key, _)| *key);
        let mut functions = BTreeSet::new();
        let best = scored.into_iter().rev().map(|((.., statement), activation)| (activation, statement));
        best.filter(|(_, statement)| functions.insert(execution.statements[*statement].function)).collect()
    }

    /// The scores of the activations that produced or handled the report's events, by ID.
    fn bonuses(&self, history: &CausalHistory, activations: &[Activation]) -> BTreeMap<usize, i32> {
        let told = history.told.iter().map(|(place, _)| (*place, SHOWN));
        let messages = BTreeMap::from_iter(
            told.chain(history.chain.iter().map(|&place| (place, ON_CHAIN)))
                .map(|(place, bonus)| (self.send_event(place), bonus)),
        );
        let (mut bonuses, mut causes) = (BTreeMap::new(), BTreeMap::new());
        for place in messages.keys().next().map_or(0..0, |&first| first..self.events.len()) {
            if let Some(&bonus) = messages.get(&self.send_event(place)) {
                let origin = self.origin(place);
                bonuses.extend(origin.activation.map(|id| (id, bonus)));
                causes.extend(
                    origin
                        .cause
                        .into_iter()
                        .chain([self.sources[place].serial])
                        .map(|serial| (serial, bonus)),
                );
            }
        }
        bonuses.extend(activations.iter().filter_map(|one| Some((one.id, *causes.get(&one.cause?)?))));
        bonuses
    }
}
