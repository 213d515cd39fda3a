//! The student's controllers, and the kit as one more.

use std::collections::BTreeSet;
use std::rc::Rc;

use labkv::PutAppendArgs;
use labrpc::{NodeId, Peer, Request, thread};
use labshard::{
    CONFIGURATIONS, ClientId, Config, DeleteArgs, FreezeArgs, GroupId, InstallArgs, ShardController, Write,
    WrongLeader,
};

use super::division::{check_even, check_few_moves, check_groups};
use super::ledger::Ledger;
use super::moves::{Order, Step};
use super::{Job, LIST, ShardCluster};
use crate::finding::Finding;
use crate::limits::POLL_INTERVAL;
use crate::rule;

/// A controller, on its own node.
pub struct Controller {
    /// Its node.
    pub node: NodeId,
    code: Rc<labshard::Controller>,
}

/// The student's controllers.
impl ShardCluster {
    /// Starts a controller.
    pub fn new_controller(&self) -> Controller {
        let number = self.controllers.replace(self.controllers.get() + 1);
        let (node, code) = self.make(&format!("K{number}"), labshard::Controller::make);
        Controller { node, code }
    }

    /// Starts a controller, and has it divide the shards among these groups.
    pub fn open(&self, among: &[GroupId]) -> Controller {
        let controller = self.new_controller();
        self.change(&controller, among);
        controller
    }

    /// Calls `divide`, and checks that the result is even, and has the next number and these groups.
    pub fn divide(&self, last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        let what = format!("divide({}, {among:?})", last.map_or("None".into(), |last| format!("`{last}`")));
        let groups = among.clone();
        let next = self.wait(self.begin(self.kit, &what, rule::CONTROLLER_RETURNS, move || {
            labshard::Controller::divide(last, &groups)
        }));
        check_groups(&what, among, next)
            .and(check_even(last, next))
            .unwrap_or_else(|finding| self.ledger.fail(finding, None));
        next
    }

    /// Checks that as few shards as possible move from one configuration to the next.
    pub fn check_few_moves(&self, last: Config, next: Config) {
        check_few_moves(last, next).unwrap_or_else(|finding| self.ledger.fail(finding, None));
    }

    /// Calls `newest`.
    pub fn newest(&self, controller: &Controller) -> Option<Config> {
        let code = controller.code.clone();
        self.wait(self.begin(controller.node, "newest()", rule::CONTROLLER_RETURNS, move || code.newest()))
    }

    /// Calls `change`, and waits until that has returned.
    pub fn change(&self, controller: &Controller, among: &[GroupId]) -> Config {
        self.wait(self.begin_change(controller, among))
    }

    /// Calls `change`, and does not wait. The result is judged the moment it returns.
    pub fn begin_change(&self, controller: &Controller, among: &[GroupId]) -> Job<Config> {
        let among = BTreeSet::from_iter(among.iter().copied());
        let what = format!("change({among:?})");
        let call = format!("{} {what}", self.ledger.name(controller.node));
        let (code, ledger) = (controller.code.clone(), self.ledger.clone());
        let before = self.listed().map_or(0, |config| config.number);
        self.begin(controller.node, &what, rule::CONTROLLER_RETURNS, move || {
            let config = code.change(&among);
            check_groups(&call, &among, config).unwrap_or_else(|finding| ledger.fail(finding, None));
            let listed = ledger.moves().config(config.number.max(before));
            if listed != Some(config) {
                let listed = listed.map_or("no such line".into(), |listed| format!("`{listed}`"));
                let seen = format!("{call} has returned `{config}`, but the list has {listed}");
                let expected = "a controller tries again until a line with its groups counts";
                ledger.fail(Finding::new(rule::FIRST_LINE_COUNTS, expected, seen), None);
            }
            check_done(&ledger, &call, config.number);
            config
        })
    }

    /// Calls `finish`, and does not wait.
    pub fn begin_finish(&self, controller: &Controller) -> Job<()> {
        let call = format!("{} finish()", self.ledger.name(controller.node));
        let (code, ledger) = (controller.code.clone(), self.ledger.clone());
        let number = self.listed().map_or(0, |config| config.number);
        self.begin(controller.node, "finish()", rule::CONTROLLER_RETURNS, move || {
            code.finish();
            check_done(&ledger, &call, number);
        })
    }

    /// Has a new controller finish the newest configuration, and waits for that.
    pub fn finish(&self) {
        self.wait(self.begin_finish(&self.new_controller()));
    }

    /// Waits until a change has added the configuration with this number, and returns that.
    pub fn wait_listed(&self, change: &Job<Config>, number: u64) -> Config {
        let listed = || self.ledger.moves().config(number);
        self.wait_until(change, || listed().is_some());
        listed().expect("it has been added")
    }

    /// Draws some of the groups: other ones than those of the newest configuration.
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

/// Checks that a configuration is done when `call` returns. In the student's own store, the line that says so is not seen
/// before somebody reads it.
fn check_done(ledger: &Ledger, call: &str, number: u64) {
    let missing = ledger.moves().missing(number);
    let why = match missing {
        Some(order) => format!("{} has not answered {order}", order.group),
        None if ledger.sees_whole_list() && ledger.moves().done < number => {
            format!("the list has no line `{number} done`")
        }
        None => return,
    };
    let expected = format!("an answer to every step, then `{number} done`");
    let finding = Finding::new(rule::RETURNS_WHEN_DONE, expected, format!("{call} has returned, but {why}"));
    ledger.fail(finding, missing.map(|order| order.shard));
}

/// The kit as a controller.
impl ShardCluster {
    /// Appends a line, such as `2 XXXXYYYY`, to the list.
    pub fn add_line(&self, line: &str) {
        let (write, number) = (Write::Append(format!("{line}\n")), self.world.calls_made());
        self.insist(
            self.addresses().0,
            PutAppendArgs { key: CONFIGURATIONS.into(), write, client: ClientId(u64::MAX), number },
        );
    }

    /// Takes the first `steps` steps that the newest configuration needs, shard by shard. Returns its number.
    pub fn take_steps(&self, steps: usize) -> u64 {
        let number = self.listed().expect("the list has a configuration").number;
        let orders = self.ledger.moves().orders(number);
        orders.into_iter().take(steps).for_each(|order| self.send(order));
        number
    }

    /// Takes all steps of the newest configuration, and adds that it is done.
    pub fn take_over(&self) {
        self.add_line(&format!("{} done", self.take_steps(usize::MAX)));
    }

    /// Adds a configuration, and carries it out.
    pub fn configure(&self, line: &str) {
        self.add_line(line);
        self.take_over();
    }

    /// Sends copies of up to `count` steps that were answered before, in random order.
    pub fn repeat_steps(&self, count: usize) {
        let mut orders = Vec::from_iter(self.ledger.moves().answered.iter().copied());
        self.random().shuffle(&mut orders);
        orders.into_iter().take(count).for_each(|order| self.send(order));
    }

    fn send(&self, order: Order) {
        let (Order { number, shard, .. }, servers) = (order, self.nodes[&order.group].peers());
        let content = self.ledger.moves().contents(order).first().cloned().unwrap_or_default();
        match order.step {
            Step::Freeze => self.insist(servers, FreezeArgs { shard, number }),
            Step::Install => self.insist(servers, InstallArgs { shard, number, content }),
            Step::Delete => self.insist(servers, DeleteArgs { shard, number }),
        }
    }

    /// Sends a request until one of the servers answers Ok.
    fn insist<T, R: Request<Reply = Result<T, WrongLeader>>>(&self, servers: Vec<Peer>, args: R) {
        self.wait(self.begin(self.kit, &format!("{args:?}"), rule::LEADER_ANSWERS, move || {
            while !servers.iter().any(|server| matches!(server.call(&args), Some(Ok(_)))) {
                thread::sleep(POLL_INTERVAL);
            }
        }));
    }
}
