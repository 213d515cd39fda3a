//! Lab 4's workload: clients, a controller, and in 4F coordinators. Each step sends one request for one of them.

use harness_kv::model::{FIRST_GROUP, Group, SequentialClient, Workload, draw_write};
use labrpc::Stream;
use shard_types::transactions::{Decision, LockHolderArgs, Operation, ResolveArgs, TransactionId};
use shard_types::{Action, ClientId, ExecuteArgs, ShardId, Write};

use super::contract::Groups;
use super::controller::{Controller, SECOND_GROUP, first_install};
use super::coordinator::{Coordinator, REQUESTS_MAX};
use super::messages::{Reply, Request};
use super::{KEYS, MOVING};
use crate::put_to;

const CLIENTS: usize = 6;
const COORDINATORS: usize = 3;

/// Client IDs.
const FIRST_CLIENT: u64 = 0xc1;
const FILLER: u64 = 0xcf;
const FIRST_COORDINATOR: u64 = 0xd1;
const FIRST_AUDITOR: u64 = 0xe00;

/// The shards that exist. The first never moves, so that its group can always fill its log.
const INSTALLED: [ShardId; 3] = [7, MOVING[1], MOVING[0]];

/// The workload of 4C and 4F.
#[derive(Default)]
pub struct ShardWorkload {
    has_transactions: bool,
    controller: Controller,
    clients: [SequentialClient<Request>; CLIENTS],
    coordinators: [Coordinator; COORDINATORS],
    auditors: u64,
    fillers: u64,
}

/// A step of [`ShardWorkload`]. A client, controller or coordinator begins nothing new until it has finished.
pub enum Step {
    Execute {
        client: usize,
        key: &'static str,
        action: Action,
    },
    /// A client retries, as if the reply had been lost.
    Retry(usize),
    /// A new client sends one request.
    Audit(&'static str, Action),
    Migrate(ShardId),
    ContinueMigration,
    TakeOver,
    /// If `is_informed`, an `Expect` names its key's current value.
    Transact {
        coordinator: usize,
        operations: Vec<Operation>,
        is_informed: bool,
    },
    ContinueTransaction(usize),
    Recover(usize),
    LockHolder(&'static str),
    /// The request goes to the current group, whichever owns its shard.
    Misrouted(Box<Step>),
    /// The first Install of a shard arrives again.
    RepeatSetup(ShardId),
}

impl ShardWorkload {
    /// A workload that also runs transactions.
    pub fn with_transactions() -> ShardWorkload {
        ShardWorkload { has_transactions: true, ..ShardWorkload::default() }
    }

    fn execute(&mut self, index: usize, key: &str, action: &Action) -> Request {
        let client = ClientId(FIRST_CLIENT + index as u64);
        self.clients[index].begin(|number| {
            Request::Execute(ExecuteArgs { key: key.into(), action: action.clone(), client, number })
        })
    }
}

/// Most requests are for one shard, because S0 must restart to act as another group.
fn draw_key(random: &mut Stream) -> &'static str {
    let choices = if random.chance(0.5) { 3 } else { KEYS.len() };
    KEYS[random.below(choices as u64) as usize]
}

fn draw_shard(random: &mut Stream) -> ShardId {
    MOVING[usize::from(random.chance(0.25))]
}

fn draw_operation(random: &mut Stream, token: &str) -> Step {
    let client = random.below(CLIENTS as u64) as usize;
    let action = match random.below(10) {
        0..2 => return Step::Retry(client),
        2..5 => Action::Get,
        _ => Action::Write(draw_write(random, token)),
    };
    Step::Execute { client, key: draw_key(random), action }
}

fn draw_transaction(random: &mut Stream, token: &str) -> Step {
    let coordinator = random.below(COORDINATORS as u64) as usize;
    match random.below(12) {
        0 => return Step::LockHolder(draw_key(random)),
        1..3 => return Step::Recover(coordinator),
        _ => {}
    }
    let mut operations = Vec::new();
    let mut has_expect = false;
    for _ in 0..random.range(1..4) {
        let key = draw_key(random).to_string();
        operations.push(match random.below(4) {
            0 => Operation::Get(key),
            // With two mismatches, a vote could name either.
            1 if !has_expect => {
                has_expect = true;
                Operation::Expect(key, String::new())
            }
            _ => Operation::Write(key, draw_write(random, token)),
        });
    }
    Step::Transact { coordinator, operations, is_informed: random.chance(0.75) }
}

impl Workload<Groups> for ShardWorkload {
    type Step = Step;

    const GROUPS: &'static [Group] = &[FIRST_GROUP, SECOND_GROUP];

    fn setup(&self) -> Vec<Request> {
        INSTALLED.map(first_install).into()
    }

    fn draw(&self, random: &mut Stream, token: &str) -> Step {
        let step = match random.below(40) {
            0..2 => return Step::Migrate(draw_shard(random)),
            2..8 => return Step::ContinueMigration,
            8..30 if self.has_transactions => draw_transaction(random, token),
            _ => draw_operation(random, token),
        };
        if random.chance(0.15) { Step::Misrouted(Box::new(step)) } else { step }
    }

    fn draw_migration(&self, random: &mut Stream) -> Vec<Step> {
        let shard = draw_shard(random);
        let mut steps =
            vec![Step::Migrate(shard), Step::TakeOver, Step::ContinueMigration, Step::ContinueMigration];
        // Delayed duplicates reach only the old group, so they meet the state only if it returns.
        if random.chance(0.6) {
            steps.extend([Step::Migrate(shard), Step::ContinueMigration, Step::ContinueMigration]);
            steps.push(Step::Audit(if shard == MOVING[0] { "x1" } else { "x2" }, Action::Get));
        }
        steps
    }

    fn retries(&self) -> Vec<Step> {
        let mut steps: Vec<Step> = (0..CLIENTS).map(Step::Retry).collect();
        if self.has_transactions {
            steps.extend((0..COORDINATORS).map(Step::Recover));
        }
        steps
    }

    fn audit(&self) -> Vec<Step> {
        let read = |key| Step::Audit(key, Action::Get);
        let mut steps = Vec::from(MOVING.map(Step::RepeatSetup));
        steps.extend(KEYS.map(|key| Step::Misrouted(Box::new(read(key)))));
        steps.extend([Step::TakeOver, Step::ContinueMigration, Step::ContinueMigration]);
        if self.has_transactions {
            for key in KEYS {
                // An empty append conflicts with every lock, and changes nothing.
                steps.push(Step::Audit(key, Action::Write(Write::Append(String::new()))));
                steps.push(Step::LockHolder(key));
            }
            for coordinator in 0..COORDINATORS {
                for _ in 0..REQUESTS_MAX {
                    steps.push(Step::ContinueTransaction(coordinator));
                }
            }
        }
        steps.extend(self.retries());
        steps.extend(KEYS.map(read));
        steps
    }

    fn request(&mut self, step: &Step, current: Group, model: &Groups) -> Option<(Group, Request)> {
        let request = match step {
            Step::Execute { client, key, action } => self.execute(*client, key, action),
            Step::Retry(client) => self.clients[*client].retry()?,
            Step::Audit(key, action) => {
                self.auditors += 1;
                let client = ClientId(FIRST_AUDITOR + self.auditors);
                Request::Execute(ExecuteArgs {
                    key: key.to_string(),
                    action: action.clone(),
                    client,
                    number: 1,
                })
            }
            Step::Migrate(shard) => {
                self.controller.begin(*shard);
                return self.controller.next.clone();
            }
            Step::ContinueMigration => return self.controller.next.clone(),
            Step::TakeOver => {
                self.controller.take_over();
                return self.controller.next.clone();
            }
            Step::Transact { coordinator, operations, is_informed } => {
                let mut operations = operations.clone();
                for operation in &mut operations {
                    if let Operation::Expect(key, expected) = operation
                        && *is_informed
                    {
                        *expected = model.store.value(key);
                    }
                }
                let client = ClientId(FIRST_COORDINATOR + *coordinator as u64);
                self.coordinators[*coordinator].begin(client, &operations);
                self.coordinators[*coordinator].next()?
            }
            Step::ContinueTransaction(coordinator) => self.coordinators[*coordinator].next()?,
            Step::Recover(coordinator) => self.coordinators[*coordinator].recovery()?,
            Step::LockHolder(key) => Request::LockHolder(LockHolderArgs { key: key.to_string() }),
            Step::Misrouted(step) => return Some((current, self.request(step, current, model)?.1)),
            Step::RepeatSetup(shard) => return Some((FIRST_GROUP, first_install(*shard))),
        };
        Some((self.controller.owners[request.shard()], request))
    }

    fn receive(&mut self, request: &Request, reply: &Reply) {
        self.controller.receive(request, reply);
        for coordinator in &mut self.coordinators {
            coordinator.receive(request, reply);
        }
        if *reply != Reply::NotHere {
            for client in &mut self.clients {
                client.complete(request);
            }
        }
    }

    fn filler(&mut self, group: Group, value: &str) -> Option<Request> {
        let shard = INSTALLED.into_iter().find(|&shard| self.controller.serves(group, shard))?;
        self.fillers += 1;
        Some(Request::Execute(put_to(shard, value, FILLER, self.fillers)))
    }

    /// A coordinator follows every vote with a Resolve, even on a group that serves no shard.
    fn catch_up(&mut self, group: Group, request: &Request) -> Option<Request> {
        let Request::Prepare(prepare) = request else { return self.filler(group, "") };
        let id = TransactionId { client: ClientId(FILLER), ..prepare.id };
        Some(Request::Resolve(ResolveArgs { id, shard: prepare.shard, decision: Decision::Abort }))
    }

    fn filler_get(&mut self, group: Group, prefix: &str) -> Option<Request> {
        let Request::Execute(put) = self.filler(group, "")? else { return None };
        let key = format!("{prefix}{}", put.key);
        Some(Request::Execute(ExecuteArgs { key, action: Action::Get, ..put }))
    }
}
