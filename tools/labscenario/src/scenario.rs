//! A scenario: its settings, and its steps with their triggers and actions.

use std::borrow::Cow;
use std::time::Duration;

use labgrading::scenario::Settings;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::nodes::{Layout, Target};
use crate::sharding::ProtocolMessage;

/// A cluster, and what happens to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// The system that it runs.
    pub settings: Settings,
    /// The steps. They run by time, and in this order if their times are equal.
    pub steps: Vec<Step>,
}

/// An action, and when it fires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Its line in the file, counting from 1; 0 if it was not parsed.
    pub line: usize,
    /// When it is due.
    pub at: Duration,
    /// What the action waits for once it is due.
    pub trigger: Option<Trigger>,
    /// The action.
    pub action: Action,
}

/// Something that an action can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The next time that a server reaches this point.
    Server(Target, Point),
    /// The cluster has had a leader that can reach a majority for this long in total. Elections do not count, so the
    /// trigger suits any election timeout.
    Leadership(Duration),
    /// The next such message is in flight.
    Message(ProtocolMessage),
}

/// A point in a server's execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Point {
    /// It is about to save. The action must crash or restart it.
    BeforeSave,
    /// It has saved.
    AfterSave,
    /// It has sent a message.
    AfterSend,
}

/// Something that a scenario does to its cluster. An `S` refers to a server, or to either end of a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action<S = Target> {
    /// Passes a command to `start`.
    Submit(S, String),
    /// Calls `read_index`.
    Read(S),
    /// Asks a leader to add or remove the second server, and repeats that for as long as it returns `NotReady`.
    Reconfigure(S, Membership, S),
    /// Crashes a server. Its messages in flight still arrive.
    Crash(S),
    /// Starts a server from its saved state, crashing it first if it is up.
    Restart(S),
    /// Suspends a server's threads.
    Pause(S),
    /// Ends a pause.
    Resume(S),
    /// Cuts all links to other servers.
    Isolate(S),
    /// Cuts a link in both directions.
    Cut(S, S),
    /// Restores a link.
    HealLink(S, S),
    /// Restores all links of a server or a client.
    HealServer(S),
    /// Restores all links.
    HealAll,
    /// Drops a message that is in flight or held.
    Drop(MessageId),
    /// Holds a message that is in flight.
    Hold(MessageId),
    /// Holds a copy of a message that is in flight.
    Duplicate(MessageId),
    /// Immediately delivers a message that is in flight or held.
    Deliver(MessageId),
    /// Drops only one copy of a duplicated message.
    DropOne(Which, MessageId),
    /// Delivers only one.
    DeliverOne(Which, MessageId),
    /// Drops, holds or duplicates the message that has triggered it.
    Intercept(Verb),
    /// Delivers all messages that are held.
    DeliverHeld,
    /// Advances a server's clock until it starts an election.
    Timeout(S),
    /// Stops the clock of one server, or of all.
    HoldTimers(Option<S>),
    /// Lets the clock of one server, or of all, continue.
    ReleaseTimers(Option<S>),
    /// Makes a client run an operation on a key, after its earlier operations.
    Invoke(usize, String, Operation),
    /// Likewise for a transaction, which has these keys and operations.
    Transact(usize, Vec<(String, Operation)>),
    /// Likewise for a use of the lock.
    UseLock(usize, LockUse),
    /// Makes a controller rebalance the shards across these groups.
    Change(usize, Vec<usize>),
    /// Makes a controller finish the newest configuration.
    Recover(usize),
    /// Stalls one of a server's threads for this long.
    Stall(S, Unlock, Duration),
    /// Ends all faults, checks that the cluster makes progress, and ends the run.
    Finish,
    /// Ends all faults but the cuts, checks that the connected majority keeps a leader and commits, and ends the run.
    FinishWithCuts,
}

/// A change of membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Membership {
    Add,
    Remove,
}

/// What a client of the lock can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockUse {
    /// Calls `acquire`.
    Acquire,
    /// Increments the resource's counter, with the client's last token.
    Write,
    /// Calls `release`.
    Release,
}

/// One copy of a duplicated message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Which {
    /// The one in flight.
    Original,
    /// The one that was held last.
    Copy,
}

/// A client's operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Reads the value.
    Get,
    /// Replaces the value.
    Put(String),
    /// Extends the value.
    Append(String),
    /// Extends the value by one that the kit chooses.
    AppendUnique,
    /// Replaces the first value by the second, if the key has the first.
    Swap(String, String),
    /// In a transaction, requires this value.
    Expect(String),
}

/// What can happen to a message in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`Action` describes each")]
pub enum Verb {
    Drop,
    Hold,
    Duplicate,
}

impl Verb {
    pub(crate) fn on<S>(self, message: MessageId) -> Action<S> {
        match self {
            Verb::Drop => Action::Drop(message),
            Verb::Hold => Action::Hold(message),
            Verb::Duplicate => Action::Duplicate(message),
        }
    }
}

/// Identifies the release of a lock by the source line or the function that took it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unlock {
    /// The file's name, without its folder.
    pub(crate) file: String,
    /// The line; 0 if there is a `function`.
    pub(crate) line: u32,
    /// Its position among the server's further unlocks of this line or function, counting from 1.
    pub(crate) ordinal: usize,
    /// A traced function. Unlike a line, it survives an edit.
    pub(crate) function: Option<String>,
}

/// The last part of a path, on any platform.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}

/// Identifies a message independently of the traffic on other links.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageId {
    /// The sender.
    pub(crate) from: Target,
    /// The receiver.
    pub(crate) to: Target,
    /// The kind of the request, such as `AppendEntries`.
    pub kind: Cow<'static, str>,
    /// True for a reply.
    pub(crate) is_reply: bool,
    /// Its position among the messages that agree in all other fields, counting from 1.
    pub(crate) ordinal: usize,
}

impl MessageId {
    /// True unless it passes between servers.
    pub(crate) fn is_clients(&self) -> bool {
        self.from.is_caller() || self.to.is_caller()
    }
}

impl Operation {
    /// The value that it writes, or else the one that it expects.
    pub fn value(&self) -> Option<&String> {
        match self {
            Operation::Get | Operation::AppendUnique => None,
            Operation::Put(value)
            | Operation::Append(value)
            | Operation::Expect(value)
            | Operation::Swap(_, value) => Some(value),
        }
    }

    pub(crate) fn verb(&self) -> &'static str {
        match self {
            Operation::Get => "get",
            Operation::Put(_) => "put",
            Operation::Append(_) | Operation::AppendUnique => "append",
            Operation::Swap(..) => "swap",
            Operation::Expect(_) => "expect",
        }
    }

    /// Its key and its values, in quotes.
    pub(crate) fn operands(&self, key: &str) -> Vec<String> {
        let mut texts = vec![key];
        if let Operation::Swap(expected, _) = self {
            texts.push(expected);
        }
        texts.extend(self.value().map(String::as_str));
        texts.into_iter().map(|text| Value::from(text).to_string()).collect()
    }

    /// Such as `append("k", "v")`.
    pub(crate) fn call(&self, key: &str) -> String {
        format!("{}({})", self.verb(), self.operands(key).join(", "))
    }
}

impl Scenario {
    pub(crate) fn layout(&self) -> Layout {
        Layout::of(&self.settings)
    }
}

impl Step {
    /// A step that fires at `at`, rounded up to the microsecond so that it prints exactly.
    pub fn new(at: Duration, action: Action) -> Step {
        let at = Duration::from_micros(at.as_nanos().div_ceil(1_000) as u64);
        Step { line: 0, at, trigger: None, action }
    }
}

impl Action {
    /// The action's name.
    pub fn verb(&self) -> &'static str {
        match self {
            Action::Submit(..) => "submit",
            Action::Read(_) => "read",
            Action::Reconfigure(_, Membership::Add, _) => "add",
            Action::Reconfigure(_, Membership::Remove, _) => "remove",
            Action::UseLock(_, LockUse::Acquire) => "acquire",
            Action::UseLock(_, LockUse::Write) => "write",
            Action::UseLock(_, LockUse::Release) => "release",
            Action::Crash(_) => "crash",
            Action::Restart(_) => "restart",
            Action::Pause(_) => "pause",
            Action::Resume(_) => "resume",
            Action::Isolate(_) => "isolate",
            Action::Cut(..) => "cut",
            Action::HealLink(..) | Action::HealServer(_) | Action::HealAll => "heal",
            Action::Drop(_) | Action::DropOne(..) | Action::Intercept(Verb::Drop) => "drop",
            Action::Hold(_) | Action::Intercept(Verb::Hold) => "hold",
            Action::Duplicate(_) | Action::Intercept(Verb::Duplicate) => "duplicate",
            Action::Deliver(_) | Action::DeliverOne(..) | Action::DeliverHeld => "deliver",
            Action::Timeout(_) => "timeout",
            Action::HoldTimers(_) => "hold timers",
            Action::ReleaseTimers(_) => "release timers",
            Action::Invoke(.., operation) => operation.verb(),
            Action::Transact(..) => "transact",
            Action::Change(..) => "change",
            Action::Recover(_) => "recover",
            Action::Stall(..) => "stall",
            Action::Finish | Action::FinishWithCuts => "finish",
        }
    }

    /// Replaces each target with the number that `find` returns for it.
    pub(crate) fn resolve(&self, find: impl Fn(Target) -> Option<usize>) -> Option<Action<usize>> {
        let find_any = |only: Option<Target>| only.map_or(Some(None), |server| find(server).map(Some));
        Some(match self.clone() {
            Action::Submit(server, command) => Action::Submit(find(server)?, command),
            Action::Read(server) => Action::Read(find(server)?),
            Action::Reconfigure(asked, change, server) => {
                Action::Reconfigure(find(asked)?, change, find(server)?)
            }
            Action::UseLock(client, call) => Action::UseLock(client, call),
            Action::DropOne(which, message) => Action::DropOne(which, message),
            Action::DeliverOne(which, message) => Action::DeliverOne(which, message),
            Action::FinishWithCuts => Action::FinishWithCuts,
            Action::Crash(server) => Action::Crash(find(server)?),
            Action::Restart(server) => Action::Restart(find(server)?),
            Action::Pause(server) => Action::Pause(find(server)?),
            Action::Resume(server) => Action::Resume(find(server)?),
            Action::Isolate(server) => Action::Isolate(find(server)?),
            Action::Cut(one, other) => Action::Cut(find(one)?, find(other)?),
            Action::HealLink(one, other) => Action::HealLink(find(one)?, find(other)?),
            Action::HealServer(server) => Action::HealServer(find(server)?),
            Action::HealAll => Action::HealAll,
            Action::Drop(message) => Action::Drop(message),
            Action::Hold(message) => Action::Hold(message),
            Action::Duplicate(message) => Action::Duplicate(message),
            Action::Deliver(message) => Action::Deliver(message),
            Action::Intercept(verb) => Action::Intercept(verb),
            Action::DeliverHeld => Action::DeliverHeld,
            Action::Transact(client, operations) => Action::Transact(client, operations),
            Action::Change(controller, among) => Action::Change(controller, among),
            Action::Recover(controller) => Action::Recover(controller),
            Action::Timeout(server) => Action::Timeout(find(server)?),
            Action::HoldTimers(only) => Action::HoldTimers(find_any(only)?),
            Action::ReleaseTimers(only) => Action::ReleaseTimers(find_any(only)?),
            Action::Invoke(client, key, operation) => Action::Invoke(client, key, operation),
            Action::Stall(server, unlock, span) => Action::Stall(find(server)?, unlock, span),
            Action::Finish => Action::Finish,
        })
    }

    /// The nodes that the action names, in order.
    pub(crate) fn targets(&self) -> Vec<Target> {
        match self {
            Action::Submit(server, _)
            | Action::Read(server)
            | Action::Crash(server)
            | Action::Restart(server)
            | Action::Pause(server)
            | Action::Resume(server)
            | Action::Isolate(server)
            | Action::Timeout(server)
            | Action::Stall(server, ..)
            | Action::HealServer(server) => vec![*server],
            Action::HoldTimers(only) | Action::ReleaseTimers(only) => Vec::from_iter(*only),
            Action::Cut(one, other) | Action::HealLink(one, other) => vec![*one, *other],
            Action::Reconfigure(asked, _, server) => vec![*server, *asked],
            Action::Invoke(client, ..) | Action::Transact(client, _) | Action::UseLock(client, _) => {
                vec![Target::Client(*client)]
            }
            Action::Change(controller, _) | Action::Recover(controller) => {
                vec![Target::Controller(*controller)]
            }
            Action::HealAll
            | Action::Finish
            | Action::FinishWithCuts
            | Action::Intercept(_)
            | Action::DeliverHeld => Vec::new(),
            Action::Drop(message)
            | Action::Hold(message)
            | Action::Duplicate(message)
            | Action::DropOne(_, message)
            | Action::DeliverOne(_, message)
            | Action::Deliver(message) => vec![message.from, message.to],
        }
    }
}

impl<S> Action<S> {
    /// True if it ends the run.
    pub fn is_finish(&self) -> bool {
        matches!(self, Action::Finish | Action::FinishWithCuts)
    }

    /// True if it stops or advances a clock, which no lease survives.
    pub fn moves_a_clock(&self) -> bool {
        matches!(self, Action::Timeout(_) | Action::HoldTimers(_))
    }
}
