//! How a check tells the report what it has rejected. None of this affects a run or its verdict.

use std::fmt::Debug;

use labrpc::NodeId;
use labtrace::Event;
use labtrace::execution::{Involvement, Rejected};

use super::Context;
use crate::abbreviation::abbreviated;
use crate::nodes::ServerId;
use crate::rule::Rule;

/// What a check has named for the next violation of `rule`.
pub(crate) struct Involved {
    rule: Rule,
    /// The nodes, and the thread whose check has named them.
    nodes: Option<(Vec<NodeId>, usize)>,
    rejected: Option<Rejected>,
}

impl Context {
    /// Runs `body`, which calls the student's `method`, and records the result. A report can then show that call: see
    /// [`Rule::judging`] and [`Context::reject_call`].
    pub fn call<T: Debug>(&self, method: &'static str, body: impl FnOnce() -> T) -> T {
        let thread = self.world.is_recording().then(|| self.world.running_thread() as usize);
        let Some(thread) = thread else { return body() };
        labrpc::unmetered(|| self.outputs.execution.lock().invoked(thread));
        let (invoked_at, result) = (self.world.now(), body());
        labrpc::unmetered(|| {
            let text = (size_of::<T>() > 0).then(|| abbreviated(&format!("{result:?}")).into());
            self.outputs.execution.lock().returned(thread, method, [invoked_at, self.world.now()], text);
        });
        result
    }

    /// Names the nodes that the next violation of `rule` involves, such as those that the test waits for. A report shows
    /// their code, threads and variables. By default, that is the node on which the check ran, or a script's real server.
    pub fn involve(&self, rule: Rule, nodes: impl IntoIterator<Item = NodeId>) {
        self.name(rule, |involved| {
            involved.nodes = Some((nodes.into_iter().collect(), self.world.running_thread() as usize));
        });
    }

    /// Like [`Context::involve`], for servers of this cluster, most relevant first. Returns `rule`.
    pub fn about(&self, rule: Rule, servers: impl IntoIterator<Item = ServerId>) -> Rule {
        self.involve(rule, servers.into_iter().map(|server| self.nodes.of(server)));
        rule
    }

    /// Makes the report on a violation of `rule` show the last [call](Context::call) of `method` that has returned on
    /// `node`.
    pub fn reject_call(&self, rule: Rule, node: NodeId, method: &'static str) {
        self.name(rule, |involved| involved.rejected = Some(Rejected::Call(method, Some(node.0 as usize))));
    }

    /// Makes the report on a violation of `rule` show the code behind the last event that `matches`: a wrong output, or
    /// an input that had no effect. It applies until something else is named.
    pub fn reject_event(&self, rule: Rule, matches: impl Fn(&Event) -> bool) {
        self.name(rule, |involved| {
            involved.rejected = self.trace().lock().last_serial(matches).map(Rejected::Event)
        });
    }

    fn name(&self, rule: Rule, change: impl FnOnce(&mut Involved)) {
        if self.world.is_recording() {
            let mut involved = self.take_involved(rule);
            change(&mut involved);
            *self.outputs.involved.lock() = Some(involved);
        }
    }

    fn take_involved(&self, rule: Rule) -> Involved {
        let named = self.outputs.involved.lock().take().filter(|named| named.rule == rule);
        named.unwrap_or(Involved { rule, nodes: None, rejected: None })
    }

    /// What the trace stores about a violation of `rule`, whose check ran on the node `running`, or else on the tester.
    pub(super) fn involvement(&self, rule: Rule, running: Option<NodeId>) -> Involvement {
        let Involved { nodes, rejected, .. } = self.take_involved(rule);
        let thread = self.world.running_thread() as usize;
        let nodes = match nodes {
            // Another thread's names are left over from a check of the same rule that has passed.
            Some((nodes, named_by)) if running.is_none() || named_by == thread => nodes,
            _ => running.into_iter().collect(),
        };
        let nodes: Vec<usize> = nodes.iter().map(|node| node.0 as usize).collect();
        Involvement {
            rejected: rejected.or(rule.method().map(|method| Rejected::Call(method, nodes.first().copied()))),
            nodes,
            letter: self.nodes.letter,
            thread,
        }
    }
}
