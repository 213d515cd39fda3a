//! Observes the messages of clients and controllers: has `moves.rs` judge them, and keeps them for reports.

use std::any::Any;
use std::cell::{Ref, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use labkv::{GetArgs, GetReply, SwapArgs};
use labrpc::{Event, Leg, Message, NodeId, Observer, What, World};
use labshard::{
    Action, CONFIGURATIONS, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, GroupId, InstallArgs,
    Line, Outcome, ShardId, Write, WrongLeader, shard_of,
};
use labtrace::{ShardChange, ShardEvent};

use super::LIST;
use super::moves::{Moves, Order, Step};
use super::played::Played;
use crate::finding::{Finding, Findings, end_run};
use crate::ids::Nodes;
use crate::recorder::OpenTrace;
use crate::rule;

/// Everything that clients and controllers have asked, and what they were told.
pub(super) struct Ledger {
    pub(super) world: World,
    pub(super) trace: OpenTrace,
    groups: BTreeMap<GroupId, Nodes>,
    played: Played,
    findings: Findings,
    names: RefCell<Vec<String>>,
    moves: RefCell<Moves>,
    /// The list, as far as it has been judged.
    list: RefCell<String>,
    /// The requests, by the numbers of their calls.
    pub(super) calls: RefCell<BTreeMap<u64, Call>>,
    /// The latest operation of each client.
    operations: RefCell<BTreeMap<NodeId, Operation>>,
    /// The clients that were told `Executed` since their last operation returned.
    confirmed: RefCell<BTreeSet<NodeId>>,
    /// Empty unless the run is recorded.
    pub(super) notes: RefCell<Vec<Note>>,
}

/// A request.
pub(super) struct Call {
    pub(super) by: NodeId,
    pub(super) to: NodeId,
    pub(super) asked: Asked,
    /// Its answer, in a word.
    pub(super) answer: Option<&'static str>,
}

#[derive(Clone)]
pub(super) enum Asked {
    /// The list is read, by a get or by this swap.
    List(Option<SwapArgs>),
    Operation(ExecuteArgs),
    Order(Order),
}

/// An operation, from its first request on.
struct Operation {
    args: ExecuteArgs,
    /// The latest Freeze of its shard that had been answered before.
    frozen: Option<Order>,
    /// The groups to which it was sent.
    groups: BTreeSet<GroupId>,
}

/// An event that a report may show.
pub(super) struct Note {
    pub(super) at: Duration,
    pub(super) node: NodeId,
    pub(super) topic: Topic,
    pub(super) who: String,
    pub(super) what: String,
}

/// What an event is about.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Topic {
    /// A line with this number.
    List(u64),
    Move(ShardId),
    /// The answer to an Install that had been answered before.
    InstalledAgain(ShardId),
    /// The answer to a client's call with this number.
    Answer(NodeId, u64),
    Crash,
    /// A controller or a client is paused, or goes on.
    Pause,
}

impl Ledger {
    pub(super) fn new(
        world: World,
        groups: BTreeMap<GroupId, Nodes>,
        played: Played,
        findings: Findings,
        trace: OpenTrace,
    ) -> Ledger {
        let (names, moves, list, calls, operations, confirmed, notes) = Default::default();
        Ledger {
            world,
            trace,
            groups,
            played,
            findings,
            names,
            moves,
            list,
            calls,
            operations,
            confirmed,
            notes,
        }
    }

    pub(super) fn moves(&self) -> Ref<'_, Moves> {
        self.moves.borrow()
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.borrow()[node.0 as usize].clone()
    }

    pub(super) fn group_of(&self, node: NodeId) -> Option<GroupId> {
        self.groups.iter().find(|(_, nodes)| nodes.server_on(node).is_some()).map(|(&group, _)| group)
    }

    /// True if the kit plays the store of the list, and so knows of each line at once.
    pub(super) fn sees_whole_list(&self) -> bool {
        !self.groups.contains_key(&LIST)
    }

    /// True if a client has been told `Executed` since this was last called.
    pub(super) fn take_confirmation(&self, client: NodeId) -> bool {
        self.confirmed.borrow_mut().remove(&client)
    }

    pub(super) fn end_run(&self, finding: Finding) -> ! {
        end_run(&self.world, &self.findings, finding)
    }

    /// Notes that a message has left.
    fn note(&self, message: &Message<'_>, topic: Topic, what: impl FnOnce() -> String) {
        if self.world.is_recording() {
            let (at, node) = (self.world.now(), message.from.node);
            let who = match topic {
                Topic::List(_) => "list".into(),
                _ => format!("{} -> {}", self.name(node), self.name(message.to)),
            };
            self.notes.borrow_mut().push(Note { at, node, topic, who, what: what() });
        }
    }

    /// Notes what the test has done to a node.
    fn note_fault(&self, node: NodeId, topic: Topic, what: &str) {
        if self.world.is_recording() {
            let (at, who) = (self.world.now(), self.name(node));
            self.notes.borrow_mut().push(Note { at, node, topic, who, what: what.into() });
        }
    }

    fn draw(&self, Order { number, shard, group, .. }: Order, change: ShardChange) {
        if self.world.is_recording() {
            self.trace.lock().shard_event(ShardEvent {
                at: self.world.now(),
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
            self.operation_sent(by, group, args)
                .unwrap_or_else(|finding| self.fail(finding, Some(shard_of(&args.key))));
            Asked::Operation(args.clone())
        } else if let Some((order, content)) = group.and_then(|group| order_in(body, group)) {
            let verdict = self.moves.borrow_mut().send(&self.name(by), order, content);
            if let Err(finding) = verdict {
                self.note(message, Topic::Move(order.shard), || format!("sends {order}"));
                self.fail(finding, Some(order.shard));
            }
            Asked::Order(order)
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

    /// Checks that a write keeps its client and number, and that no two clients have one name.
    fn operation_sent(&self, by: NodeId, group: GroupId, args: &ExecuteArgs) -> Result<(), Finding> {
        let mut operations = self.operations.borrow_mut();
        let named = |args: &ExecuteArgs| -> (ClientId, u64) { (args.client, args.number) };
        for (&other, known) in operations.iter_mut() {
            if other == by && known.args == *args {
                known.groups.insert(group);
                return Ok(());
            }
            let (rule, expected) = match (&known.args.action, &args.action) {
                // Written values are unique in a run.
                (old, new @ Action::Write(_)) if old == new => {
                    (rule::REPEATED_WITH_ITS_NUMBER, "one number for all attempts, at all groups")
                }
                (Action::Write(_), Action::Write(_)) if named(&known.args) == named(args) => (
                    rule::OWN_NUMBER,
                    "a name of its own for each client, and a new number for each operation",
                ),
                _ => continue,
            };
            let seen = format!(
                "{} has sent {:?},\nand then {} has sent {args:?}",
                self.name(other),
                known.args,
                self.name(by)
            );
            return Err(Finding::new(rule, expected, seen));
        }
        // A thread that is late may still send an earlier operation.
        if operations.get(&by).is_none_or(|known| known.args.number <= args.number) {
            let frozen = self.moves().last_answered(Step::Freeze, shard_of(&args.key));
            operations.insert(by, Operation { args: args.clone(), frozen, groups: [group].into() });
        }
        Ok(())
    }

    fn reply(&self, message: &Message<'_>, body: &dyn Any) {
        let is_kits = self.group_of(message.from.node).is_none();
        if is_kits {
            self.list_is(message, &self.name(message.to), &self.played.list());
        }
        let Some(asked) = self.calls.borrow().get(&message.call).map(|call| call.asked.clone()) else {
            return;
        };
        let answer = match asked {
            Asked::List(swap) => {
                body.downcast_ref::<GetReply>().and_then(|reply| reply.as_ref().ok()).map(|found| {
                    // Of the student's own store, only its answers are seen. One of them may be late.
                    let text =
                        swap.as_ref().filter(|swap| swap.expected == *found).map_or(found, |swap| &swap.new);
                    if !is_kits && !self.list.borrow().starts_with(text) {
                        self.list_is(message, "a controller", text);
                    }
                    "Ok"
                })
            }
            Asked::Operation(args) => {
                ok_in::<Outcome>(body).map(|outcome| self.operation_answered(message, &args, outcome))
            }
            Asked::Order(order) => {
                let content = ok_in::<Option<Content>>(body).map(Option::as_ref);
                content
                    .or(ok_in::<()>(body).map(|()| None))
                    .map(|content| self.order_answered(message, order, content))
            }
        };
        if let Some(call) = self.calls.borrow_mut().get_mut(&message.call) {
            call.answer = answer.or(Some("WrongLeader"));
        }
    }

    /// Checks that some group can have executed an operation. It need not be the one that says so, because sessions move.
    fn operation_answered(
        &self,
        message: &Message<'_>,
        args: &ExecuteArgs,
        outcome: &Outcome,
    ) -> &'static str {
        if *outcome == Outcome::NotHere {
            return "NotHere";
        }
        self.confirmed.borrow_mut().insert(message.to);
        let shard = shard_of(&args.key);
        let is_impossible = |known: &&Operation| {
            let frozen = known.frozen.map_or(0, |order| order.number);
            known.args == *args
                && !known.groups.iter().any(|&group| self.moves().may_serve(group, shard, frozen))
        };
        let impossible =
            self.operations.borrow().get(&message.to).filter(is_impossible).map(|known| known.frozen);
        let topic = impossible.map_or(Topic::Answer(message.to, message.call), |_| Topic::Move(shard));
        self.note(message, topic, || format!("confirms {}", call_of(args)));
        let Some(frozen) = impossible else { return "Executed" };
        let why = frozen.map_or(format!("its group was never given shard {shard}"), |order| {
            format!("its group no longer serves shard {shard}.\n{} had answered {order} before the operation began.", order.group)
        });
        let seen = format!("{} has executed {}, but {why}", self.name(message.from.node), call_of(args));
        self.fail(Finding::new(rule::ONE_OWNER, "the answer `NotHere`", seen), Some(shard))
    }

    fn order_answered(&self, message: &Message<'_>, order: Order, content: Option<&Content>) -> &'static str {
        let is_repeated = self.moves().answered.contains(&order);
        let topic =
            if is_repeated && order.step == Step::Install { Topic::InstalledAgain } else { Topic::Move };
        self.note(message, topic(order.shard), || {
            let again = if is_repeated { " again" } else { "" };
            let nothing = if order.step == Step::Freeze { "None" } else { "Ok" };
            format!(
                "answers {order}{again}: {}",
                content.map_or(nothing.into(), |content| format!("{content:?}"))
            )
        });
        let shown = match order.step {
            Step::Freeze => self.moves.borrow_mut().frozen(&self.name(message.from.node), order, content),
            _ => Ok(order),
        };
        let shown = shown.unwrap_or_else(|finding| self.fail(finding, Some(order.shard)));
        if self.moves.borrow_mut().answered.insert(shown) {
            let change = match shown.step {
                Step::Freeze => ShardChange::Frozen,
                Step::Install => ShardChange::Installed,
                Step::Delete => ShardChange::Deleted,
            };
            self.draw(shown, change);
        }
        "Ok"
    }

    /// Judges what is new in the list.
    fn list_is(&self, message: &Message<'_>, by: &str, text: &str) {
        let known = self.list.replace(text.into());
        let damaged = |seen| {
            self.fail(Finding::new(rule::LIST_GROWS, "an append of what `Line::to_text` returns", seen), None)
        };
        let Some(new) = text.strip_prefix(&known) else {
            damaged(format!("{by} has changed the list from {known:?} to {text:?}"))
        };
        for written in new.split_inclusive('\n') {
            let Some(line) = written.strip_suffix('\n').and_then(Line::parse) else {
                damaged(format!("{by} has appended {written:?}, which is not a whole line of the list"))
            };
            let (Line::Done(number) | Line::Config(labshard::Config { number, .. })) = line;
            let counts = self.moves().counts(line);
            let late = if counts { "" } else { ", too late to count" };
            self.note(message, Topic::List(number), || format!("{by} adds `{}`{late}", written.trim_end()));
            if !counts {
                continue;
            }
            let verdict = self.moves.borrow_mut().add(by, line);
            let next = self.moves().done + 1;
            let missing = self.moves().missing(next);
            verdict.unwrap_or_else(|finding| self.fail(finding, missing.map(|order| order.shard)));
            let installs = self.moves().orders(next).into_iter().filter(|order| order.step == Step::Install);
            installs.for_each(|order| self.draw(order, ShardChange::Assigned));
        }
    }
}

impl Observer for Ledger {
    fn observe(&self, event: &Event<'_>) {
        match *event.what {
            What::Sent(message @ Message { body: Some(body), .. }) => match message.leg {
                Leg::Request => self.request(message, (*body).as_any()),
                Leg::Reply => self.reply(message, (*body).as_any()),
            },
            What::NodeStarted { incarnation: 1, .. } => *self.names.borrow_mut() = self.world.names(),
            What::NodeCrashed { node, .. } => self.note_fault(node, Topic::Crash, "crashes"),
            What::NodePaused { node } if self.group_of(node).is_none() => {
                self.note_fault(node, Topic::Pause, "is paused")
            }
            What::NodeResumed { node } if self.group_of(node).is_none() => {
                self.note_fault(node, Topic::Pause, "goes on")
            }
            _ => {}
        }
    }
}

/// An operation as source: `get("k1")`.
pub(super) fn call_of(ExecuteArgs { key, action, .. }: &ExecuteArgs) -> String {
    match action {
        Action::Get => format!("get({key:?})"),
        Action::Write(Write::Put(value)) => format!("put({key:?}, {value:?})"),
        Action::Write(Write::Append(value)) => format!("append({key:?}, {value:?})"),
    }
}

/// The controller's request with this body, and the content if it is an Install.
fn order_in(body: &dyn Any, group: GroupId) -> Option<(Order, Option<&Content>)> {
    let freeze = body.downcast_ref().map(|&FreezeArgs { shard, number }| (Step::Freeze, shard, number, None));
    let install = body
        .downcast_ref()
        .map(|args: &InstallArgs| (Step::Install, args.shard, args.number, Some(&args.content)));
    let delete = body.downcast_ref().map(|&DeleteArgs { shard, number }| (Step::Delete, shard, number, None));
    let (step, shard, number, content) = freeze.or(install).or(delete)?;
    Some((Order { number, shard, step, group }, content))
}

/// The value in the reply with this body, if that is `Ok` and of this type.
fn ok_in<T: 'static>(body: &dyn Any) -> Option<&T> {
    body.downcast_ref::<Result<T, WrongLeader>>()?.as_ref().ok()
}
