//! A scenario, and how it is printed.

use std::borrow::Cow;
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::nodes::{GROUPS, Layout, Target};
use crate::sharding::{ProtocolMessage, Sharding};

/// The first line of a scenario, without the version.
pub(crate) const FORMAT: &str = "raftlab scenario";

/// The version that this kit reads and writes.
pub(crate) const VERSION: &str = "1";

/// A cluster, and what happens to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// Determines the servers' random numbers, and thus their election timeouts.
    pub seed: u64,
    /// The number of servers, in all groups together.
    pub servers: usize,
    /// The number of clients. If there are any, the servers run the key-value service.
    pub clients: usize,
    /// The length of the run.
    pub duration: Duration,
    /// The one-way delay of every message.
    pub latency: Duration,
    /// The number of entries between a service's snapshots; 0 disables snapshots.
    pub snapshots: usize,
    /// The log size in bytes at which the key-value service takes a snapshot.
    pub limit: Option<usize>,
    /// The settings of lab 4, if the servers run it.
    pub sharding: Option<Sharding>,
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
    /// Does one of those to the message that has triggered it.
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
    /// Makes a controller rebalance the shards across these groups.
    Change(usize, Vec<usize>),
    /// Makes a controller finish the newest configuration.
    Recover(usize),
    /// Stalls one of a server's threads for this long.
    Stall(S, Unlock, Duration),
    /// Ends all faults, checks that the cluster makes progress, and ends the run.
    Finish,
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
    /// The value that it names.
    pub fn value(&self) -> Option<&String> {
        match self {
            Operation::Get | Operation::AppendUnique => None,
            Operation::Put(value) | Operation::Append(value) | Operation::Expect(value) => Some(value),
        }
    }

    fn verb(&self) -> &'static str {
        match self {
            Operation::Get => "get",
            Operation::Put(_) => "put",
            Operation::Append(_) | Operation::AppendUnique => "append",
            Operation::Expect(_) => "expect",
        }
    }

    /// Its key and its value in quotes, each after a space.
    fn operands(&self, key: &String) -> String {
        let mut operands = String::new();
        for text in [key].into_iter().chain(self.value()) {
            operands += &format!(" {}", Value::from(text.as_str()));
        }
        operands
    }

    /// Such as `append("k", "v")`.
    pub(crate) fn call(&self, key: &str) -> String {
        let value = self.value().map_or_else(String::new, |value| format!(", {value:?}"));
        format!("{}({key:?}{value})", self.verb())
    }
}

impl Scenario {
    pub(crate) fn layout(&self) -> Layout {
        Layout { servers: self.servers, clients: self.clients, is_sharded: self.sharding.is_some() }
    }
}

impl Default for Scenario {
    fn default() -> Scenario {
        let (duration, latency) = (Duration::from_secs(10), Duration::from_millis(10));
        Scenario {
            seed: 1,
            servers: 3,
            clients: 0,
            duration,
            latency,
            snapshots: 0,
            limit: None,
            sharding: None,
            steps: Vec::new(),
        }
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
            Action::Crash(_) => "crash",
            Action::Restart(_) => "restart",
            Action::Pause(_) => "pause",
            Action::Resume(_) => "resume",
            Action::Isolate(_) => "isolate",
            Action::Cut(..) => "cut",
            Action::HealLink(..) | Action::HealServer(_) | Action::HealAll => "heal",
            Action::Drop(_) | Action::Intercept(Verb::Drop) => "drop",
            Action::Hold(_) | Action::Intercept(Verb::Hold) => "hold",
            Action::Duplicate(_) | Action::Intercept(Verb::Duplicate) => "duplicate",
            Action::Deliver(_) | Action::DeliverHeld => "deliver",
            Action::Timeout(_) => "timeout",
            Action::HoldTimers(_) => "hold timers",
            Action::ReleaseTimers(_) => "release timers",
            Action::Invoke(.., operation) => operation.verb(),
            Action::Transact(..) => "transact",
            Action::Change(..) => "change",
            Action::Recover(_) => "recover",
            Action::Stall(..) => "stall",
            Action::Finish => "finish",
        }
    }

    /// Replaces each target with the number that `find` returns for it.
    pub(crate) fn resolve(&self, find: impl Fn(Target) -> Option<usize>) -> Option<Action<usize>> {
        let find_any = |only: Option<Target>| only.map_or(Some(None), |server| find(server).map(Some));
        Some(match self.clone() {
            Action::Submit(server, command) => Action::Submit(find(server)?, command),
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
            Action::Invoke(client, ..) | Action::Transact(client, _) => vec![Target::Client(*client)],
            Action::Change(controller, _) | Action::Recover(controller) => {
                vec![Target::Controller(*controller)]
            }
            Action::HealAll | Action::Finish | Action::Intercept(_) | Action::DeliverHeld => Vec::new(),
            Action::Drop(message)
            | Action::Hold(message)
            | Action::Duplicate(message)
            | Action::Deliver(message) => vec![message.from, message.to],
        }
    }
}

impl Display for Scenario {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Scenario { seed, servers, clients, duration, latency, snapshots, limit, sharding, steps } = self;
        writeln!(f, "{FORMAT} {VERSION}\nseed {seed}")?;
        match sharding {
            Some(Sharding { stage, owners }) => {
                writeln!(f, "stage {stage}\ngroups {}\nshards {owners}", self.layout().groups())?;
            }
            None => writeln!(f, "servers {servers}")?,
        }
        if *clients > 0 || sharding.is_some() {
            writeln!(f, "clients {clients}")?;
        }
        writeln!(f, "duration {duration:?}\nlatency {latency:?}")?;
        if *snapshots > 0 {
            writeln!(f, "snapshots {snapshots}")?;
        }
        if let Some(limit) = limit {
            writeln!(f, "limit {limit}")?;
        }
        steps.iter().try_for_each(|step| writeln!(f, "{step}"))
    }
}

/// The alternate form, `{:#}`, omits the time.
impl Display for Step {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if !f.alternate() {
            write!(f, "at {}s ", self.at.as_micros() as f64 / 1e6)?;
        }
        if let Some(trigger) = self.trigger {
            write!(f, "{trigger} ")?;
        }
        f.write_str(self.action.verb())?;
        match &self.action {
            Action::Submit(server, command) => write!(f, " {server} {}", Value::from(command.as_str())),
            Action::Drop(message)
            | Action::Hold(message)
            | Action::Duplicate(message)
            | Action::Deliver(message) => {
                write!(f, " {message}")
            }
            Action::Intercept(_) => f.write_str(" it"),
            Action::DeliverHeld => f.write_str(" held"),
            Action::Invoke(client, key, operation) => write!(f, " C{client}{}", operation.operands(key)),
            Action::Transact(client, operations) => {
                write!(f, " C{client}")?;
                for (key, operation) in operations {
                    write!(f, " {}{}", operation.verb(), operation.operands(key))?;
                }
                Ok(())
            }
            Action::Change(controller, among) => {
                write!(f, " K{controller}")?;
                for &group in among {
                    write!(f, " {}", GROUPS[group])?;
                }
                Ok(())
            }
            Action::Stall(server, Unlock { file, line, function, ordinal }, span) => {
                let line = function.clone().unwrap_or(line.to_string());
                let ordinal = if *ordinal > 1 { format!(" {ordinal}") } else { String::new() };
                write!(f, " {server} {file}:{line}{ordinal} for {span:?}")
            }
            action => action.targets().iter().try_for_each(|server| write!(f, " {server}")),
        }
    }
}

impl Display for Trigger {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Trigger::Server(server, Point::BeforeSave) => write!(f, "before {server} saves"),
            Trigger::Server(server, Point::AfterSave) => write!(f, "after {server} saves"),
            Trigger::Server(server, Point::AfterSend) => write!(f, "after {server} sends"),
            Trigger::Leadership(span) => write!(f, "after {}ms of leadership", span.as_micros() as f64 / 1e3),
            Trigger::Message(message) => message.fmt(f),
        }
    }
}

impl Display for MessageId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let MessageId { from, to, kind, is_reply, ordinal } = self;
        let is_word = !kind.is_empty() && kind.chars().all(char::is_alphanumeric);
        let kind = if is_word { kind.to_string() } else { Value::from(&**kind).to_string() };
        write!(f, "{from}->{to} {kind} {}{ordinal}", if *is_reply { "reply " } else { "" })
    }
}
