//! Builds the outline for a piece of evidence: a row for each statement of its call. It has no source text yet.
//!
//! For example, a wrong vote gets the rows of `request_vote` and its helpers, up to the reply. Each row has its values, such as
//! `3 < 3 is false`, and its changes, such as `voted_for: None -> Some(1)`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::calls::{DEPTH_MAX, Steps, call, is_condition};
use super::deciding::Deciding;
use super::effects::{self, Effect};
use super::piece::Evidence;
use super::positions::{Position, step};
use super::question::{Question, Symptom};
use super::stack;
use crate::execution::{SourceFile, function_at, split};
use crate::meaning::Subject;
use crate::report::{Annotation, CallOutline, Excerpt, OutlineFile, OutlineRow, Row, Section, SectionKind};
use crate::steps::{Frame, Step};
use crate::trace::Trace;

/// The number of rows that are stored, apart from the essential ones and their callers: the last ones.
const ROWS_MAX: usize = 120;

/// A longer argument is left out of the heading. It is usually the request, which the title names.
const ARGUMENT_WIDTH: usize = 16;

/// The code that a report shows for some evidence.
pub(super) struct Code<'a> {
    pub(super) section: Section,
    /// The step at which the debugger should open.
    pub(super) focus: Option<Position>,
    pub(super) deciding: Option<Deciding<'a>>,
}

pub(super) fn code<'a>(trace: &'a Trace, question: Question<'_>, evidence: &Evidence) -> Option<Code<'a>> {
    let mut deciding = None;
    let (name, mut outline, focus) = match evidence.end {
        Some(end) => {
            let (mut steps, is_whole) = call(trace, evidence.key.unwrap_or(end), end);
            let root = entry(trace, &steps, evidence.key.unwrap_or(end), end);
            steps.retain(|(_, step)| step.is_within(root));
            let has_gap = steps.iter().any(|(at, _)| trace.execution.steps[&at.activation].omitted > 0);
            let (outline, focus, reads) = outline(trace, question, evidence, root, &steps)?;
            deciding = Some(reads);
            let node = trace.execution.node_of(end.activation);
            (
                Some(stack::call(trace, root, ARGUMENT_WIDTH)),
                CallOutline { node, is_partial: !is_whole || has_gap, ..outline },
                Some(focus),
            )
        }
        None => {
            let location = evidence.line.as_deref()?;
            let rows = vec![row_at(trace, location)?];
            let name =
                function_at(&trace.execution.functions, location).map(|function| function.name.clone());
            (name, CallOutline { rows, key: Some(0), ..CallOutline::default() }, None)
        }
    };
    let files = trace.execution.files.iter();
    outline.files = files
        .map(|file| OutlineFile { path: file.path.clone(), hash: file.hash, source: Vec::new() })
        .collect();
    let mut rows = vec![Row::Excerpt(Excerpt::new(name, outline).into())];
    if !evidence.relays.is_empty() {
        let text = format!("the message was passed on at {}", evidence.relays.join(", and at "));
        rows.push(Row::Sentence { indent: 0, text });
    }
    Some(Code { section: Section::new(SectionKind::Code, &evidence.title, rows), focus, deciding })
}

fn row_at(trace: &Trace, location: &str) -> Option<OutlineRow> {
    let (path, line) = split(location)?;
    let file = trace.execution.files.iter().position(|file| file.path == path)?;
    Some(OutlineRow { file, line, end_line: line, ..OutlineRow::default() })
}

/// The call at which an outline begins. It skips callers that only hand the work over to another file of their layer.
fn entry<'a>(trace: &'a Trace, steps: &Steps<'_>, key: Position, end: Position) -> &'a Arc<Frame> {
    let stack = Vec::from_iter(step(trace, end).stack().take(DEPTH_MAX));
    let hands_over = |pair: &&[&Arc<Frame>]| {
        let [inner, outer] = [pair[0], pair[1]].map(|frame| file_of(trace, frame));
        let mut others = steps.iter().filter(|(_, step)| step.is_within(pair[1]) && !step.is_within(pair[0]));
        inner != outer
            && !is_implicit(trace, pair[0])
            && inner.map(|file| (file.is_rafts, file.is_kv_clients))
                == outer.map(|file| (file.is_rafts, file.is_kv_clients))
            && step(trace, key).is_within(pair[0])
            && others.all(|(_, step)| {
                !is_condition(trace, step) && trace.execution.statements[step.statement].writes.is_empty()
            })
    };
    stack[stack.len() - 1 - stack.windows(2).rev().take_while(hands_over).count()]
}

fn is_implicit(trace: &Trace, frame: &Frame) -> bool {
    trace.execution.functions[frame.function].is_implicit
}

fn file_of<'a>(trace: &'a Trace, frame: &Frame) -> Option<&'a SourceFile> {
    trace.execution.files.iter().find(|file| file.path == trace.execution.functions[frame.function].file)
}

fn outline<'a>(
    trace: &'a Trace,
    question: Question<'_>,
    evidence: &Evidence,
    root: &'a Arc<Frame>,
    steps: &Steps<'a>,
) -> Option<(CallOutline, Position, Deciding<'a>)> {
    let effects = effects::of(trace, steps, question.moment.at);
    let folded = folded_calls(trace, question, evidence, steps, &effects);
    let mut tree = Tree { trace, root, nodes: Vec::new(), bodies: BTreeMap::new() };
    let mut node_at = BTreeMap::new();
    for &(at, step) in steps {
        let outer = step
            .stack()
            .filter(|frame| folded.contains(&Arc::as_ptr(frame)))
            .last()
            .and_then(|frame| frame.caller.as_ref());
        let node = match outer {
            Some((caller, statement)) => tree.running(caller, *statement, at)?,
            None => tree.add_step(step, at)?,
        };
        node_at.insert(at, (node, outer.is_some()));
    }
    let mut folded_changes = BTreeMap::new();
    let is_about_timers = (question.symptom == Symptom::Timeout && question.is_about_elections())
        || question.subjects.contains(&Subject::Timer);
    for (at, effect) in effects {
        let Some(&(node, is_folded)) = node_at.get(&at) else { continue };
        match effect {
            // Under a rule about a service, Raft's own changes would bury the service's.
            Effect::Change(field, _) if is_folded && field.is_rafts() && question.is_above_raft() => {}
            // Most handlers reset a timer, which matters only to rules about elections.
            Effect::Change(field, _) if field.subject(true) == Subject::Timer && !is_about_timers => {
                tree.nodes[node].row.is_write = false;
            }
            Effect::Change(field, text) => {
                // A folded loop may change a field in every iteration.
                let changes = &mut tree.nodes[node].row.changes;
                match folded_changes.get(&(node, field)) {
                    Some(&earlier) if is_folded => changes[earlier] = text,
                    _ => {
                        folded_changes.insert((node, field), changes.len());
                        changes.push(text);
                    }
                }
            }
            Effect::Request(text) | Effect::Other(text) => tree.nodes[node].row.effects = vec![text],
        }
    }
    let key = evidence.key.and_then(|key| Some(node_at.get(&key)?.0));
    let mut end = node_at.get(&evidence.end?)?.0;
    // What a getter computes is plain from the statement that uses it.
    while let Some(caller) = tree.nodes[end].row.caller.filter(|_| Some(end) != key && tree.is_getter(end)) {
        end = caller;
    }
    tree.nodes[key.unwrap_or(end)]
        .row
        .remarks
        .extend(evidence.stall.clone().or(evidence.remark.map(String::from)));
    if let Some(&(node, _)) =
        evidence.locked.and_then(|at| node_at.get(&at)).filter(|(node, _)| Some(*node) != key)
    {
        tree.nodes[node].row.remarks.push("takes the lock".into());
    }
    tree.nodes[end].row.remarks.extend(evidence.result.clone());
    // The state machine may have returned the reply to a caller that sends it after the outline's end.
    let reply = reply_among(evidence, steps).map(|at| node_at.get(&at).map_or(end, |&(node, _)| node));
    let (outline, kept) = tree.flatten(key, reply, end);
    let rows: Vec<&[Position]> = kept.iter().map(|&node| &*tree.nodes[node].steps).collect();
    let deciding = Deciding::new(trace, question, evidence, steps, &outline, &rows);
    let focus = tree.nodes[tree.decision(tree.last_statement(end)).unwrap_or(end)].position;
    Some((outline, evidence.key.unwrap_or(focus), deciding))
}

/// The step that sent the rejected reply, if the outline is about that reply, and has reached its activation.
fn reply_among(evidence: &Evidence, steps: &Steps<'_>) -> Option<Position> {
    let reply = evidence.reply?;
    let is_reached = steps.iter().any(|(at, _)| at.activation == reply.activation);
    (is_reached && evidence.key.is_none()).then_some(reply)
}

/// The calls that began after the statement at `reply` had ended.
fn calls_after<'a>(trace: &Trace, steps: &Steps<'a>, reply: Position) -> Vec<&'a Arc<Frame>> {
    let sender = step(trace, reply);
    let is_its_helper = |step: &Step| step.is_within(&sender.frame) && !step.is_in(&sender.frame);
    let later = steps.iter().skip_while(|(at, step)| *at <= reply || is_its_helper(step));
    let frames = later.flat_map(|&(_, step)| step.stack().take(DEPTH_MAX));
    frames.filter(|frame| !sender.is_within(frame)).collect()
}

/// The calls that get no rows of their own, unless the evidence is in them: destructors, lower layers, the retry
/// loop of a request that has returned, and the calls that followed the reply.
fn folded_calls(
    trace: &Trace,
    question: Question<'_>,
    evidence: &Evidence,
    steps: &Steps<'_>,
    effects: &[(Position, Effect<'_>)],
) -> BTreeSet<*const Frame> {
    let layer = |frame: &Frame| {
        file_of(trace, frame).map(|file| (file.is_rafts && question.is_above_raft(), file.is_kv_clients))
    };
    let is_running =
        |frame: &Arc<Frame>, at: Option<Position>| at.is_some_and(|at| step(trace, at).is_within(frame));
    let is_lower = |frame: &&Arc<Frame>| {
        frame
            .caller
            .as_ref()
            .is_some_and(|(caller, _)| is_implicit(trace, frame) || layer(frame) > layer(caller))
    };
    let senders = effects.iter().filter(|(_, effect)| matches!(effect, Effect::Request(_)));
    let retry_loops =
        senders.map(|(at, _)| &step(trace, *at).frame).filter(|frame| !is_running(frame, evidence.end));
    let frames =
        steps.iter().flat_map(|(_, step)| step.stack().take(DEPTH_MAX)).filter(is_lower).chain(retry_loops);
    let late = reply_among(evidence, steps).map(|reply| calls_after(trace, steps, reply)).unwrap_or_default();
    frames.chain(late).filter(|frame| !is_running(frame, evidence.key)).map(Arc::as_ptr).collect()
}

/// The rows of a call, before repetitions are removed. A row's helpers follow it directly.
struct Tree<'a> {
    trace: &'a Trace,
    root: &'a Arc<Frame>,
    nodes: Vec<Node>,
    /// The nodes of each call. The addresses only identify the calls, and never affect an order.
    bodies: BTreeMap<*const Frame, Vec<usize>>,
}

struct Node {
    row: OutlineRow,
    statement: usize,
    frame: *const Frame,
    position: Position,
    /// Its own steps, and those of the statements that share its row.
    steps: Vec<Position>,
    /// The first statement that ran inside it.
    branch: Option<usize>,
}

impl Tree<'_> {
    /// The node that a call is at. It is added if the beginning of that statement is not among the steps.
    fn running(&mut self, frame: &Arc<Frame>, statement: usize, at: Position) -> Option<usize> {
        let last = self.bodies.get(&Arc::as_ptr(frame)).and_then(|body| body.last().copied());
        last.or_else(|| self.add_node(frame, statement, at))
    }

    fn add_node(&mut self, frame: &Arc<Frame>, statement: usize, position: Position) -> Option<usize> {
        let (execution, caller) =
            (&self.trace.execution, frame.caller.as_ref().filter(|_| !Arc::ptr_eq(frame, self.root)));
        let own = &execution.statements[statement];
        let row = OutlineRow {
            caller: caller.and_then(|(caller, statement)| self.running(caller, *statement, position)),
            function: frame.first_statement,
            end_line: own.end_line,
            syntax: Some(own.syntax.clone()),
            returns_value: frame.is_closure || execution.functions[frame.function].returns_value,
            ..row_at(self.trace, &own.line)?
        };
        let body = self.bodies.entry(Arc::as_ptr(frame)).or_default();
        if let Some(&outer) = body
            .last()
            .filter(|&&last| execution.statements[self.nodes[last].statement].nested.contains(&statement))
        {
            self.nodes[outer].branch = Some(statement);
        }
        body.push(self.nodes.len());
        let frame = Arc::as_ptr(frame);
        self.nodes.push(Node { row, statement, frame, position, steps: Vec::new(), branch: None });
        Some(self.nodes.len() - 1)
    }

    /// Returns the node of a step. A step that continues a statement, or is inside it on one line, shares its node.
    fn add_step(&mut self, step: &Step, at: Position) -> Option<usize> {
        let execution = &self.trace.execution;
        let own = &execution.statements[step.statement];
        let values =
            Vec::from_iter(step.values.iter().map(|(site, text)| Annotation {
                site: execution.sites[*site].clone(),
                text: text.to_string(),
            }));
        let body = self.bodies.get(&Arc::as_ptr(&step.frame)).into_iter().flatten().copied();
        let previous =
            body.rev().find(|&node| !(step.is_resumed && own.nested.contains(&self.nodes[node].statement)));
        let shared = previous.filter(|&node| {
            let Node { row, statement, .. } = &self.nodes[node];
            // The row must show this step's code.
            let is_inside =
                *statement == step.statement || execution.statements[*statement].syntax.shows(&own.syntax);
            is_inside
                && (step.is_resumed || *statement < step.statement)
                && row.values.iter().all(|old| values.iter().all(|new| new.site != old.site))
        });
        let node = shared.or_else(|| self.add_node(&step.frame, step.statement, at))?;
        self.nodes[node].steps.push(at);
        let row = &mut self.nodes[node].row;
        row.values.extend(values);
        row.is_write |= !own.writes.is_empty();
        if let Some(syntax) = row.syntax.as_mut().filter(|syntax| syntax.span != own.syntax.span) {
            syntax.uses.extend_from_slice(&own.syntax.uses);
        }
        Some(node)
    }

    fn stack(&self, node: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(node), |&node| self.nodes[node].row.caller)
    }

    /// A node, and those of its helpers.
    fn within(&self, node: usize) -> impl Iterator<Item = &Node> {
        let helpers = self.nodes[node + 1..].iter().take_while(move |other| other.row.caller >= Some(node));
        [&self.nodes[node]].into_iter().chain(helpers)
    }

    /// True for the only line of a helper that neither decides nor does anything.
    fn is_getter(&self, node: usize) -> bool {
        self.within(node).all(|Node { row, frame, .. }| {
            row.returns_value
                && row.line == row.end_line
                && !row.is_condition()
                && !row.has_effect()
                && self.bodies[frame].len() == 1
        })
    }

    /// What distinguishes one execution of a statement from another: its outcomes, and whether it changed anything.
    fn path(&self, node: usize) -> impl Ord {
        let Node { row, statement, branch, .. } = &self.nodes[node];
        let has_changes = self.within(node).any(|node| !node.row.changes.is_empty());
        (row.caller, *statement, *branch, row.outcomes(), has_changes)
    }

    /// The statement with which a node's work ended. If it has handed that work to a helper, as in `self.count_vote(voter);`,
    /// this is the helper's last statement.
    fn last_statement(&self, node: usize) -> usize {
        let last_of_helper = |&caller: &usize| {
            let last = self.nodes.iter().rposition(|other| other.row.caller == Some(caller))?;
            (!self.nodes[caller].row.is_condition() && !self.nodes[last].row.returns_value).then_some(last)
        };
        std::iter::successors(Some(node), last_of_helper).last().unwrap_or(node)
    }

    /// The last condition of the functions that are running at `target`. If they have none, they have left the work to a
    /// helper.
    fn decision(&self, target: usize) -> Option<usize> {
        let is_running = |node: usize| {
            self.stack(target).any(|running| self.nodes[running].frame == self.nodes[node].frame)
        };
        let conditions = (0..=target).rev().filter(|&node| self.nodes[node].row.is_condition());
        conditions.min_by_key(|&node| self.stack(node).position(is_running))
    }

    /// The outline, and the node of each of its rows. Of the executions of a statement that took the same path, it has the last.
    fn flatten(&self, key: Option<usize>, reply: Option<usize>, end: usize) -> (CallOutline, Vec<usize>) {
        let decision = self.decision(key.unwrap_or(end));
        let essential = BTreeSet::from_iter(
            [key, reply, decision, Some(end)].into_iter().flatten().flat_map(|node| self.stack(node)),
        );
        let mut alike = BTreeMap::<_, Vec<usize>>::new();
        for index in 0..self.nodes.len() {
            alike.entry(self.path(index)).or_default().push(index);
        }
        let repeats =
            BTreeMap::from_iter(alike.values().filter_map(|nodes| Some((*nodes.last()?, nodes.len() - 1))));
        let is_last = |&node: &usize| {
            self.stack(node).all(|node| repeats.contains_key(&node) || essential.contains(&node))
        };
        let kept =
            (0..self.nodes.len()).rev().filter(is_last).take(ROWS_MAX).flat_map(|node| self.stack(node));
        let kept = Vec::from_iter(BTreeSet::from_iter(kept.chain(essential.iter().copied())));
        let renumber = |node: usize| kept.partition_point(|&other| other < node);
        let rows = kept.iter().map(|node| {
            let row = &self.nodes[*node].row;
            OutlineRow {
                caller: row.caller.map(renumber),
                repeats: repeats.get(node).copied().unwrap_or(0),
                ..row.clone()
            }
        });
        let outline = CallOutline {
            rows: rows.collect(),
            key: key.map(renumber),
            reply: reply.map(renumber),
            end: renumber(end),
            decision: decision.map(renumber),
            ..CallOutline::default()
        };
        (outline, kept)
    }
}
