//! Logs client and controller calls. `migrations.rs` checks the calls.

use std::any::Any;
use std::cell::{Ref, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use harness_core::{Context, Nodes, Violation, rule};
use kv_types::{GetArgs, GetReply, SwapArgs};
use labrpc::{Event, Leg, Message, NodeId, Observer, What};
use labtrace::analysis::Witness;
use labtrace::{ShardChange, ShardEvent};
use shard_types::{
    Action, CONFIGURATIONS, Content, ExecuteArgs, GroupId, Line, Outcome, SHARDS, ShardId, Write,
    WrongLeader, shard_of,
};

use crate::fake_servers::FakeServers;
use crate::migrations::{Migrations, MoveRequest, Step, move_request_in};
use crate::sequence_numbers::SequenceNumbers;
use crate::transactions::{TransactionRequest, Transactions};
use crate::{CONFIG_NODE, LIST, TEST_NODE};

/// All requests from clients and controllers, with their replies.
pub(super) struct CallLog {
    pub(super) context: Context,
    groups: BTreeMap<GroupId, Nodes>,
    fakes: FakeServers,
    names: RefCell<Vec<String>>,
    migrations: RefCell<Migrations>,
    /// The part of the configuration log that has been checked.
    list: RefCell<String>,
    /// The requests, by call ID.
    pub(super) calls: RefCell<BTreeMap<u64, Call>>,
    /// The latest operation of each client.
    operations: RefCell<BTreeMap<NodeId, Operation>>,
    pub(super) sequence_numbers: RefCell<SequenceNumbers>,
    /// The clients that have received `Executed` since their last operation returned.
    confirmed: RefCell<BTreeSet<NodeId>>,
    /// `None` before stage 4D.
    pub(super) transactions: Option<Transactions>,
}

/// A request.
pub(super) struct Call {
    pub(super) by: NodeId,
    pub(super) to: NodeId,
    pub(super) asked: Asked,
    pub(super) answer: Option<Answer>,
}

/// A summary of a reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    Ok,
    Executed,
    Other,
}

#[derive(Clone)]
pub(super) enum Asked {
    /// A request that returns the configuration log: a get, or the given swap.
    List(Option<SwapArgs>),
    /// Retries share their arguments, which may be large.
    Operation(Rc<ExecuteArgs>),
    MoveRequest(MoveRequest),
    Transaction(TransactionRequest),
}

/// An operation, tracked from its first request.
struct Operation {
    args: Rc<ExecuteArgs>,
    /// The latest Freeze for the operation's shard that was acknowledged before the operation began.
    frozen: Option<MoveRequest>,
    /// The groups to which the operation was sent.
    groups: BTreeSet<GroupId>,
}

impl CallLog {
    pub(super) fn new(
        context: &Context,
        groups: BTreeMap<GroupId, Nodes>,
        fakes: FakeServers,
        transactions: Option<Transactions>,
    ) -> CallLog {
        let (names, migrations, list, calls, operations, confirmed) = Default::default();
        CallLog {
            context: context.clone(),
            groups,
            fakes,
            names,
            migrations,
            list,
            calls,
            operations,
            sequence_numbers: RefCell::default(),
            confirmed,
            transactions,
        }
    }

    pub(super) fn migrations(&self) -> Ref<'_, Migrations> {
        self.migrations.borrow()
    }

    /// The transactions of a run that has them.
    pub(super) fn observed(&self) -> &Transactions {
        self.transactions.as_ref().expect("the test runs `with_transactions`")
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.borrow()[node.0 as usize].clone()
    }

    /// A node's name, for use as the subject of a sentence. Requests from the `config` node are the test's own.
    pub(super) fn actor(&self, node: NodeId) -> String {
        if self.is_tests(node) { "the test".into() } else { self.name(node) }
    }

    fn is_tests(&self, node: NodeId) -> bool {
        [CONFIG_NODE, TEST_NODE].contains(&&*self.name(node))
    }

    pub(super) fn group_of(&self, node: NodeId) -> Option<GroupId> {
        self.groups.iter().find(|(_, nodes)| nodes.server_on(node).is_some()).map(|(&group, _)| group)
    }

    /// True if the harness simulates the configuration store, and so sees each line as soon as it is appended.
    pub(super) fn sees_whole_list(&self) -> bool {
        !self.groups.contains_key(&LIST)
    }

    /// True if a client has received `Executed` since the last call to this method.
    pub(super) fn take_confirmation(&self, client: NodeId) -> bool {
        self.confirmed.borrow_mut().remove(&client)
    }

    /// The destination group of each operation request that a client has sent since the call with ID `since`.
    pub(super) fn groups_asked(&self, client: NodeId, since: u64) -> Vec<GroupId> {
        let calls = self.calls.borrow();
        let is_operation = |call: &&Call| call.by == client && matches!(call.asked, Asked::Operation(_));
        calls
            .range(since..)
            .map(|(_, call)| call)
            .filter(is_operation)
            .filter_map(|call| self.group_of(call.to))
            .collect()
    }

    /// The shard for which a client or controller has most often been refused since the call with ID `since`, or else
    /// the last that it has asked for. `None` if it is waiting for the configuration log.
    pub(super) fn awaited_shard(&self, by: NodeId, since: u64) -> Option<ShardId> {
        let mut refusals = BTreeMap::new();
        let mut last = None;
        let mut is_reading = false;
        for (_, call) in self.calls.borrow().range(since..).filter(|(_, call)| call.by == by) {
            let is_served = matches!(call.answer, Some(Answer::Ok | Answer::Executed));
            is_reading = matches!(call.asked, Asked::List(_)) && !is_served;
            let shard = match &call.asked {
                Asked::List(_) => continue,
                Asked::Operation(args) => shard_of(&args.key),
                Asked::MoveRequest(request) => request.shard,
                Asked::Transaction(request) => request.shard,
            };
            last = Some(shard);
            if is_served {
                refusals.remove(&shard);
            } else {
                *refusals.entry(shard).or_insert(0) += 1;
            }
        }
        let refused = refusals.into_iter().max_by_key(|&(_, count)| count).map(|(shard, _)| shard);
        refused.or(last.filter(|_| !is_reading))
    }

    /// Ends the run with a violation about a shard or, if `shard` is `None`, about the configuration log.
    pub(super) fn fail(&self, violation: Violation, shard: Option<ShardId>) -> ! {
        let shard = shard.filter(|&shard| shard < SHARDS);
        self.fail_with(violation, Witness::Migrations, shard)
    }

    pub(super) fn fail_with(&self, violation: Violation, witness: Witness, shard: Option<ShardId>) -> ! {
        if let Some(shard) = shard {
            self.context.trace().lock().failed_shard(shard);
        }
        self.context.end_run(violation.about(witness))
    }

    fn draw(&self, MoveRequest { number, shard, group, .. }: MoveRequest, change: ShardChange) {
        if self.context.world().is_recording() {
            self.context.trace().lock().shard_event(ShardEvent {
                at: self.context.world().now(),
                shard,
                number,
                group: group.0,
                change,
            });
        }
    }

    fn request(&self, message: &Message<'_>, body: &dyn Any) {
        let (by, to) = (message.from.node, message.to);
        let group = self.group_of(to);
        let asked = if let Some((args, group)) = body.downcast_ref::<ExecuteArgs>().zip(group) {
            Asked::Operation(self.operation_sent(by, group, args))
        } else if let Some((request, content)) = group.and_then(|group| move_request_in(body, group)) {
            let verdict = self.migrations.borrow_mut().send(&self.actor(by), request, content);
            if let Err(violation) = verdict.or_else(|violation| self.context.tolerate(violation)) {
                self.fail(violation, Some(request.shard));
            }
            self.context.probe_operation(request.step.name());
            Asked::MoveRequest(request)
        } else if let Some(request) = group.and_then(|_| self.transaction_request(message, body)) {
            Asked::Transaction(request)
        } else {
            let swap = body.downcast_ref::<SwapArgs>();
            let key = body.downcast_ref::<GetArgs>().map(|args| &args.key).or(swap.map(|args| &args.key));
            if key.is_none_or(|key| key != CONFIGURATIONS) {
                return;
            }
            Asked::List(swap.cloned())
        };
        self.calls.borrow_mut().insert(message.call, Call { by, to, asked, answer: None });
    }

    /// Checks and records a client's request, and returns a shared copy of it.
    fn operation_sent(&self, by: NodeId, group: GroupId, args: &ExecuteArgs) -> Rc<ExecuteArgs> {
        if let Some(known) = self.operations.borrow_mut().get_mut(&by).filter(|known| *known.args == *args) {
            if known.groups.insert(group) {
                self.context.probe(format_args!("{} retried at another group", kind_of(args)));
            }
            return known.args.clone();
        }
        let (args, shard) = (Rc::new(args.clone()), shard_of(&args.key));
        let verdict = self.sequence_numbers.borrow_mut().sent(by, &args, |node| self.name(node));
        verdict
            .or_else(|violation| self.context.tolerate(violation))
            .unwrap_or_else(|violation| self.fail(violation, Some(shard)));
        let mut operations = self.operations.borrow_mut();
        // A delayed thread may still send an earlier operation.
        if operations.get(&by).is_none_or(|known| known.args.number <= args.number) {
            let frozen = self.migrations().last_answered(Step::Freeze, shard);
            operations.insert(by, Operation { args: args.clone(), frozen, groups: [group].into() });
        }
        args
    }

    fn reply(&self, message: &Message<'_>, body: &dyn Any) {
        let is_kit_code = self.group_of(message.from.node).is_none();
        if is_kit_code {
            self.list_is(message, &self.actor(message.to), &self.fakes.list());
        }
        let Some(asked) = self.calls.borrow().get(&message.call).map(|call| call.asked.clone()) else {
            return;
        };
        let answer = match asked {
            Asked::List(swap) => {
                body.downcast_ref::<GetReply>().and_then(|reply| reply.as_ref().ok()).map(|found| {
                    // When the student's own store is used, only its replies are visible, and they may be stale.
                    let text =
                        swap.as_ref().filter(|swap| swap.expected == *found).map_or(found, |swap| &swap.new);
                    if !is_kit_code && !self.list.borrow().starts_with(text) {
                        self.list_is(message, "a controller", text);
                    }
                    Answer::Ok
                })
            }
            Asked::Operation(args) => {
                ok_in::<Outcome>(body).map(|outcome| self.operation_answered(message, &args, outcome))
            }
            Asked::MoveRequest(request) => {
                let content = ok_in::<Option<Content>>(body).map(Option::as_ref);
                content
                    .or(ok_in::<()>(body).map(|()| None))
                    .map(|content| self.move_answered(message, request, content))
            }
            Asked::Transaction(request) => self.transaction_reply(message, request, body),
        };
        if let Some(call) = self.calls.borrow_mut().get_mut(&message.call) {
            call.answer = answer.or(Some(Answer::Other));
        }
    }

    /// Checks that some group could have executed an operation. That group need not be the one that replied, because
    /// sessions migrate.
    fn operation_answered(&self, message: &Message<'_>, args: &ExecuteArgs, outcome: &Outcome) -> Answer {
        if *outcome == Outcome::NotHere {
            return Answer::Other;
        }
        self.confirmed.borrow_mut().insert(message.to);
        let shard = shard_of(&args.key);
        if self.context.is_probing() {
            self.probe_executed(message, args);
        }
        let is_impossible = |known: &&Operation| {
            let frozen = known.frozen.map_or(0, |request| request.number);
            *known.args == *args
                && !known.groups.iter().any(|&group| self.migrations().may_serve(group, shard, frozen))
        };
        let impossible =
            self.operations.borrow().get(&message.to).filter(is_impossible).map(|known| known.frozen);
        let Some(frozen) = impossible else { return Answer::Executed };
        // The shard may have moved again since it left this group, so the latest Freeze may be another group's.
        let (group, latest) = (self.group_of(message.from.node), frozen.map_or(0, |request| request.number));
        let is_own = |request: &&MoveRequest| {
            (request.step, request.shard, Some(request.group)) == (Step::Freeze, shard, group)
                && request.number <= latest
        };
        let frozen = self.migrations().answered.iter().rfind(is_own).copied();
        let why = frozen.map_or(format!("shard {shard} was never installed on its group"), |request| {
            format!(
                "its group no longer serves shard {shard}.\n{} had acknowledged {request} before the \
                 operation began.",
                request.group
            )
        });
        let seen = format!("{} executed {}, but {why}", self.name(message.from.node), call_of(args));
        self.fail(Violation::new(rule::ONE_OWNER, "the reply `NotHere`", seen), Some(shard))
    }

    fn move_answered(
        &self,
        message: &Message<'_>,
        request: MoveRequest,
        content: Option<&Content>,
    ) -> Answer {
        if self.context.is_probing() {
            self.probe_step(request, content);
        }
        let shown = match request.step {
            Step::Freeze => {
                self.migrations.borrow_mut().frozen(&self.name(message.from.node), request, content)
            }
            _ => Ok(request),
        };
        let shown = shown.unwrap_or_else(|violation| self.fail(violation, Some(request.shard)));
        if self.migrations.borrow_mut().answered.insert(shown) {
            let change = match shown.step {
                Step::Freeze => ShardChange::Frozen,
                Step::Install => ShardChange::Installed,
                Step::Delete => ShardChange::Deleted,
            };
            self.draw(shown, change);
        }
        Answer::Ok
    }

    /// Checks the new lines of the configuration log.
    fn list_is(&self, message: &Message<'_>, by: &str, text: &str) {
        let known = self.list.replace(text.into());
        let damaged = |seen| {
            self.fail(
                Violation::new(rule::LIST_GROWS, "only the output of `Line::to_text` is appended", seen),
                None,
            )
        };
        let Some(new) = text.strip_prefix(&known) else {
            damaged(format!("{by} changed the configuration log from {known:?} to {text:?}"))
        };
        for written in new.split_inclusive('\n') {
            let Some(line) = written.strip_suffix('\n').and_then(Line::parse) else {
                damaged(format!("{by} appended {written:?}, which is not a complete configuration log line"))
            };
            let counts = self.migrations().counts(line);
            if self.context.is_probing() {
                self.probe_line(line, counts);
            }
            if !counts {
                continue;
            }
            let verdict = self.migrations.borrow_mut().add(by, line);
            // The test's own configurations move whichever shards it needs.
            let is_exempt =
                |violation: &Violation| self.is_tests(message.to) && !violation.rule.owners().is_empty();
            let verdict = verdict.or_else(|violation| {
                if is_exempt(&violation) { Ok(()) } else { self.context.tolerate(violation) }
            });
            let next = self.migrations().done + 1;
            let missing = self.migrations().missing(next);
            verdict.unwrap_or_else(|violation| self.fail(violation, missing.map(|request| request.shard)));
            let installs =
                self.migrations().requests(next).into_iter().filter(|request| request.step == Step::Install);
            installs.for_each(|request| self.draw(request, ShardChange::Assigned));
        }
    }
}

impl Observer for CallLog {
    fn observe(&self, event: &Event<'_>) {
        match *event.what {
            What::Sent(message @ Message { body: Some(body), .. }) => match message.leg {
                Leg::Request => self.request(message, (*body).as_any()),
                Leg::Reply => self.reply(message, (*body).as_any()),
            },
            What::NodeStarted { incarnation: 1, .. } => {
                *self.names.borrow_mut() = self.context.world().names()
            }
            _ => {}
        }
    }
}

/// The kind of an operation, for coverage probes.
pub(super) fn kind_of(args: &ExecuteArgs) -> &'static str {
    match args.action {
        Action::Get => "get",
        Action::Write(Write::Put(_)) => "put",
        Action::Write(Write::Append(_)) => "append",
    }
}

/// An operation as source code: `get("k1")`.
pub(super) fn call_of(ExecuteArgs { key, action, .. }: &ExecuteArgs) -> String {
    match action {
        Action::Get => format!("get({key:?})"),
        Action::Write(Write::Put(value)) => format!("put({key:?}, {value:?})"),
        Action::Write(Write::Append(value)) => format!("append({key:?}, {value:?})"),
    }
}

/// The value in `body`, if it is an `Ok` reply of this type.
pub(super) fn ok_in<T: 'static>(body: &dyn Any) -> Option<&T> {
    body.downcast_ref::<Result<T, WrongLeader>>()?.as_ref().ok()
}
