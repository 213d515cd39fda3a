//! The student's controllers, and the harness acting as an additional controller.

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::handles::{ControllerHandle, code};
use harness_core::limits::POLL_INTERVAL;
use harness_core::{Violation, rule};
use kv_types::PutAppendArgs;
use labrpc::{NodeId, Peer, Request, thread};
use shard_types::{
    CONFIGURATIONS, ClientId, Config, DeleteArgs, FreezeArgs, GroupId, InstallArgs, Write, WrongLeader,
};

use crate::balance::{check_even, check_few_moves, check_groups, check_number};
use crate::call_log::{Asked, CallLog};
use crate::migrations::{MoveRequest, Step};
use crate::{Job, LIST, ShardCluster};

/// A controller, on its own node.
#[derive(Clone)]
pub struct Controller {
    /// Its node.
    pub node: NodeId,
    code: Rc<ControllerHandle>,
}

/// The student's controllers.
impl ShardCluster {
    /// Starts a controller.
    pub fn new_controller(&self) -> Controller {
        let number = self.controllers.replace(self.controllers.get() + 1);
        self.controller_on(self.world.add_node(&format!("K{number}")))
    }

    pub(super) fn controller_on(&self, node: NodeId) -> Controller {
        Controller { node, code: self.make(node, code().make_controller) }
    }

    /// Starts a controller and calls `change` with these groups.
    pub fn open(&self, among: &[GroupId]) -> Controller {
        let controller = self.new_controller();
        self.change(&controller, among);
        controller
    }

    /// Calls `divide`, and checks that the result is balanced and has the next configuration number and these groups.
    pub fn divide(&self, last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        let what = format!("divide({}, {among:?})", last.map_or("None".into(), |last| format!("`{last}`")));
        let (groups, context) = (among.clone(), self.call_log.context.clone());
        let next = self.wait(self.begin(self.kit, &what, rule::CONTROLLER_RETURNS, move || {
            context.call("divide", || (code().divide)(last, &groups))
        }));
        let which = if last.is_none() { "first" } else { "later" };
        self.call_log.context.probe(format_args!("{which} division among {}", among.len()));
        check_groups(&what, among, next)
            .and(check_number(last, next))
            .and(check_even(next))
            .or_else(|violation| self.call_log.context.tolerate(violation))
            .unwrap_or_else(|violation| self.call_log.fail(violation, None));
        next
    }

    /// Checks that as few shards as possible move from one configuration to the next.
    pub fn check_few_moves(&self, last: Config, next: Config) {
        check_few_moves(last, next).unwrap_or_else(|violation| self.call_log.fail(violation, None));
    }

    /// Calls `newest`.
    pub fn newest(&self, controller: &Controller) -> Option<Config> {
        let code = controller.code.clone();
        let context = self.call_log.context.clone();
        let call = move || context.call("newest", || code.newest());
        self.wait(self.begin(controller.node, "newest()", rule::CONTROLLER_RETURNS, call))
    }

    /// Calls `change` and waits for it to return.
    pub fn change(&self, controller: &Controller, among: &[GroupId]) -> Config {
        self.wait(self.begin_change(controller, among))
    }

    /// Calls `change` without waiting. The result is checked as soon as it returns.
    pub fn begin_change(&self, controller: &Controller, among: &[GroupId]) -> Job<Config> {
        let among = BTreeSet::from_iter(among.iter().copied());
        let what = format!("change({among:?})");
        let call = format!("{} {what}", self.call_log.name(controller.node));
        let (code, node, call_log) = (controller.code.clone(), controller.node, self.call_log.clone());
        let before = self.listed().map_or(0, |config| config.number);
        if self.listed().is_some_and(|config| BTreeSet::from(config.owners) == among) {
            self.call_log.context.probe("change to the same groups");
        }
        self.begin_on_controller(controller, &what, move || {
            let config = call_log.context.call("change", || code.change(&among));
            let fail = |violation: Violation| {
                call_log.context.reject_call(violation.rule, node, "change");
                call_log.fail(violation, None)
            };
            check_groups(&call, &among, config).unwrap_or_else(fail);
            let listed = call_log.migrations().config(config.number.max(before));
            if listed != Some(config) {
                let listed = listed.map_or("no such line".into(), |listed| format!("`{listed}`"));
                let seen = format!("{call} returned `{config}`, but the configuration log has {listed}");
                let expected = "a controller retries until a line with its groups wins";
                fail(Violation::new(rule::FIRST_LINE_COUNTS, expected, seen));
            }
            check_done(&call_log, (node, "change"), &call, config.number);
            config
        })
    }

    /// Calls `finish` without waiting.
    pub fn begin_finish(&self, controller: &Controller) -> Job<()> {
        let call = format!("{} finish()", self.call_log.name(controller.node));
        let (code, node, call_log) = (controller.code.clone(), controller.node, self.call_log.clone());
        let number = self.listed().map_or(0, |config| config.number);
        self.begin_on_controller(controller, "finish()", move || {
            call_log.context.call("finish", || code.finish());
            check_done(&call_log, (node, "finish"), &call, number);
        })
    }

    /// Starts a controller's call, and records it for the page.
    fn begin_on_controller<T: 'static>(
        &self,
        controller: &Controller,
        what: &str,
        call: impl FnOnce() -> T + 'static,
    ) -> Job<T> {
        let context = self.call_log.context.clone();
        let node = controller.node.0 as usize;
        let text = what.to_owned();
        self.begin(controller.node, what, rule::CONTROLLER_RETURNS, move || {
            let number = context.trace().lock().controller_called(context.world().now(), node, text);
            let result = call();
            context.trace().lock().controller_returned(context.world().now(), number);
            result
        })
    }

    /// Calls `finish` on a new controller and waits for it to return.
    pub fn finish(&self) {
        self.check_progress_if_blocked();
        self.wait(self.begin_finish(&self.new_controller()));
    }

    /// Checks that every step of a configuration that is done has been acknowledged. Elsewhere, a missing Delete is
    /// tolerated.
    pub fn check_acknowledged(&self, number: u64) {
        let Some(request) = self.call_log.migrations().missing(number) else { return };
        let seen = format!(
            "the controller appended `{number} done`, but {} has not acknowledged {request}",
            request.group
        );
        let rule = rule::DONE_COMES_LAST.with_class(labgrading::Class::Contract);
        self.call_log
            .fail(Violation::new(rule, "every step is acknowledged first", seen), Some(request.shard));
    }

    /// The number of migration steps that a controller has sent.
    pub fn steps_sent(&self, controller: &Controller) -> usize {
        let calls = self.call_log.calls.borrow();
        let own = calls.values().filter(|call| call.by == controller.node);
        own.filter(|call| matches!(call.asked, Asked::MoveRequest(_))).count()
    }

    /// Waits until a change has appended configuration `number`, and returns that configuration.
    pub fn wait_listed(&self, change: &Job<Config>, number: u64) -> Config {
        let listed = || self.call_log.migrations().config(number);
        self.wait_until(change, || listed().is_some());
        listed().expect("it was appended")
    }

    /// Picks a random set of groups that differs from the set in the latest configuration.
    pub fn other_groups(&self) -> Vec<GroupId> {
        let now = BTreeSet::from_iter(self.listed().into_iter().flat_map(|config| config.owners));
        loop {
            let is_drawn = |group: &GroupId| *group != LIST && self.random().chance(0.6);
            let drawn = Vec::from_iter(self.nodes.keys().copied().filter(is_drawn));
            if !drawn.is_empty() && !now.iter().eq(&drawn) {
                return drawn;
            }
        }
    }
}

/// Checks that a configuration is done when `call` returns. With the student's own store, the harness cannot see the
/// `done` line until some node reads it.
fn check_done(call_log: &CallLog, (node, method): (NodeId, &'static str), call: &str, number: u64) {
    let missing = call_log.migrations().missing(number);
    let lacks_done = call_log.sees_whole_list() && call_log.migrations().done < number;
    let why = match missing {
        Some(request) => format!("{} has not acknowledged {request}", request.group),
        None if lacks_done => {
            format!("the configuration log has no line `{number} done`")
        }
        None => return,
    };
    let expected = format!("every migration step is acknowledged, then `{number} done` is appended");
    // Without `done`, the next controller would wait for a group that may have been decommissioned.
    let is_harmless = !lacks_done && call_log.migrations().lacks_only_deletes(number);
    let rule = if is_harmless { rule::OLD_COPY_DELETED } else { rule::RETURNS_WHEN_DONE };
    let violation = Violation::new(rule, expected, format!("{call} returned, but {why}"));
    if let Err(violation) = call_log.context.tolerate(violation) {
        call_log.context.reject_call(rule, node, method);
        call_log.fail(violation, missing.map(|request| request.shard));
    }
}

/// The harness as a controller.
impl ShardCluster {
    /// Appends a line, such as `2 XXXXYYYY`, to the configuration log.
    pub fn add_line(&self, line: &str) {
        let (write, number) = (Write::Append(format!("{line}\n")), self.world.calls_made());
        self.call_until_ok(
            self.addresses().0,
            PutAppendArgs { key: CONFIGURATIONS.into(), write, client: ClientId(u64::MAX), number },
        );
    }

    /// Runs the first `steps` migration steps of the latest configuration, shard by shard. Returns its configuration
    /// number.
    pub fn take_steps(&self, steps: usize) -> u64 {
        let number = self.listed().expect("the configuration log is not empty").number;
        let requests = self.call_log.migrations().requests(number);
        requests.into_iter().take(steps).for_each(|request| self.send(request));
        number
    }

    /// Runs all migration steps of the latest configuration and marks it done.
    pub fn take_over(&self) {
        self.add_line(&format!("{} done", self.take_steps(usize::MAX)));
    }

    /// Appends a configuration and completes its migrations.
    pub fn configure(&self, line: &str) {
        self.add_line(line);
        self.call_log.context.setup(|| self.take_over());
    }

    /// Resends up to `count` migration steps that were already acknowledged, in random order.
    pub fn repeat_steps(&self, count: usize) {
        let mut requests = Vec::from_iter(self.call_log.migrations().answered.iter().copied());
        self.random().shuffle(&mut requests);
        requests.into_iter().take(count).for_each(|request| self.send(request));
    }

    pub(super) fn send(&self, request: MoveRequest) {
        let (MoveRequest { number, shard, .. }, servers) = (request, self.nodes[&request.group].peers());
        let content = self.call_log.migrations().contents(request).first().cloned().unwrap_or_default();
        match request.step {
            Step::Freeze => self.call_until_ok(servers, FreezeArgs { shard, number }),
            Step::Install => self.call_until_ok(servers, InstallArgs { shard, number, content }),
            Step::Delete => self.call_until_ok(servers, DeleteArgs { shard, number }),
        }
    }

    /// Retries a request until one of the servers replies Ok.
    fn call_until_ok<T: 'static, R: Request<Reply = Result<T, WrongLeader>>>(
        &self,
        servers: Vec<Peer>,
        args: R,
    ) {
        self.call_until(servers, args, Some);
    }

    /// Retries a request until one of the servers replies Ok with a value that `accept` maps to a result.
    pub(super) fn call_until<T: 'static, U: 'static, R: Request<Reply = Result<T, WrongLeader>>>(
        &self,
        servers: Vec<Peer>,
        args: R,
        accept: fn(T) -> Option<U>,
    ) -> U {
        self.wait(self.begin(self.kit, &format!("{args:?}"), rule::LEADER_ANSWERS, move || {
            loop {
                match servers.iter().find_map(|server| accept(server.call(&args)?.ok()?)) {
                    Some(result) => return result,
                    None => thread::sleep(POLL_INTERVAL),
                }
            }
        }))
    }
}
