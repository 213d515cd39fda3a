//! The statements that a report names: a condition that kept a variable from changing, and unusual ones that ran.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use super::question::Question;
use super::rows::Rows;
use crate::describe::seconds;
use crate::execution::{Activation, Execution};
use crate::meaning::Subject;
use crate::trace::Trace;

/// The number of a node's last activations that are searched for a skipped write.
const ACTIVATIONS_MAX: usize = 300;

/// When and where a piece of code ran. Its ages count activations, backwards from the failure.
#[derive(Clone, Copy)]
struct Runs {
    count: usize,
    first_age: usize,
    last_age: usize,
    is_on_involved_node: bool,
    is_on_failed_thread: bool,
}

impl Runs {
    fn merged(self, other: Runs) -> Runs {
        Runs {
            count: self.count + other.count,
            first_age: self.first_age.max(other.first_age),
            last_age: self.last_age.min(other.last_age),
            is_on_involved_node: self.is_on_involved_node || other.is_on_involved_node,
            is_on_failed_thread: self.is_on_failed_thread || other.is_on_failed_thread,
        }
    }

    fn add_to(self, total: &mut Option<Runs>) {
        *total = Some(total.map_or(self, |total| total.merged(self)));
    }
}

/// Scores a function by the runs of its statements. It is suspect if it is long, ran recently, and took a new or
/// rare branch. The weights were chosen on the known bugs.
fn suspicion(statements: &[Option<Runs>]) -> Option<i32> {
    let (ran, log) = (|| statements.iter().flatten(), |number: usize| number.ilog2() as i32);
    let all = ran().copied().reduce(Runs::merged)?;
    let (newest, rarest) = (ran().map(|runs| runs.first_age).min()?, ran().map(|runs| runs.count).min()?);
    let place = 3 * i32::from(all.is_on_involved_node) + 4 * i32::from(all.is_on_failed_thread);
    Some(place + 4 * log(statements.len()) - 2 * log(all.last_age + 1) - 2 * log(newest + 1) - log(rarest))
}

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
    pub(super) fn code(&self, question: Question<'_>, nodes: &[usize], rows: &mut Rows<'_>) -> Vec<String> {
        let execution = &self.execution;
        let before = &execution.activations
            [..execution.activations.partition_point(|one| one.at <= question.moment.at)];
        let node_of = |activation: &Activation| execution.threads[activation.thread].node;
        let mut own =
            Vec::from_iter(before.iter().rev().filter(|one| node_of(one) == nodes[0]).take(ACTIVATIONS_MAX));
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
        if question.moment.is_silence
            && let Some((skip, name)) = self.missing_write(question, &own)
        {
            show(
                rows,
                skip.activation,
                skip.condition,
                &format!("  this condition skipped a write to {name}"),
            );
        }
        for (activation, statement) in self.notable_statements(question, nodes, before) {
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

    /// For each function, the statement that it was last to reach, with its latest run. The most suspect come first.
    fn notable_statements<'a>(
        &self,
        question: Question<'_>,
        nodes: &[usize],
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
        let node_of = |activation: &Activation| execution.threads[activation.thread].node;
        let by_age = Vec::from_iter(before.iter().rev().filter(|one| {
            !paths[one.path].is_empty() && question.group.is_none_or(|group| group.has(node_of(one)))
        }));
        let (mut of_paths, mut runs) = (vec![None; paths.len()], vec![None; execution.statements.len()]);
        for (age, activation) in by_age.iter().enumerate() {
            let node = node_of(activation);
            let run = Runs {
                count: 1,
                first_age: age,
                last_age: age,
                is_on_involved_node: nodes.contains(&node)
                    || (question.subjects == [Subject::Service] && self.is_server(node)),
                is_on_failed_thread: activation.thread == self.involved.thread,
            };
            run.add_to(&mut of_paths[activation.path]);
        }
        for (path, total) in paths.iter().zip(of_paths).filter_map(|(path, total)| Some((path, total?))) {
            path.iter().for_each(|&statement| total.add_to(&mut runs[statement]));
        }
        let mut scored = Vec::from_iter(execution.functions.iter().filter_map(|function| {
            let ran =
                function.statements.clone().rev().filter_map(|statement| Some((statement, runs[statement]?)));
            let (statement, newest) = ran.min_by_key(|(_, runs)| runs.first_age)?;
            Some((suspicion(&runs[function.statements.clone()])?, by_age[newest.last_age], statement))
        }));
        scored.sort_by_key(|(score, ..)| -score);
        scored.into_iter().map(|(_, activation, statement)| (activation, statement)).collect()
    }
}
