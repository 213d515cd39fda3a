//! A scenario, and how it is printed.

use std::borrow::Cow;
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use labraft::ServerId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The first line of a scenario, without the version.
pub(crate) const FORMAT: &str = "raftlab scenario";

/// The version that this kit reads and writes.
pub(crate) const VERSION: &str = "1";

/// A cluster, and what happens to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// Determines the servers' random numbers, and thus their election timeouts.
    pub seed: u64,
    /// The number of servers.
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

/// A reference to a server or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// This server.
    Server(ServerId),
    /// The running leader with the highest term.
    Leader,
    /// This client.
    Client(usize),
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
    /// Advances a server's clock until it starts an election.
    Timeout(S),
    /// Stops the clock of one server, or of all.
    HoldTimers(Option<S>),
    /// Lets the clock of one server, or of all, continue.
    ReleaseTimers(Option<S>),
    /// Makes a client run an operation on a key, after its earlier operations.
    Invoke(usize, String, Operation),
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
    pub(crate) from: ServerId,
    /// The receiver.
    pub(crate) to: ServerId,
    /// The kind of the request, such as `AppendEntries`.
    pub kind: Cow<'static, str>,
    /// True for a reply.
    pub(crate) is_reply: bool,
    /// Its position among the messages that agree in all other fields, counting from 1.
    pub(crate) ordinal: usize,
    /// True if the caller is a client: `from` for a request, and `to` for a reply.
    #[serde(default)]
    pub(crate) is_clients: bool,
}

impl MessageId {
    /// The sender and the receiver.
    pub(crate) fn ends(&self) -> [Target; 2] {
        let caller = if self.is_clients { Target::Client } else { Target::Server };
        match self.is_reply {
            false => [caller(self.from), Target::Server(self.to)],
            true => [Target::Server(self.from), caller(self.to)],
        }
    }
}

impl Target {
    /// Its number in a cluster of this size, whose clients follow the servers; `None` for the leader.
    pub(crate) fn number(self, servers: usize) -> Option<usize> {
        match self {
            Target::Server(server) => Some(server),
            Target::Client(client) => Some(servers + client),
            Target::Leader => None,
        }
    }

    /// The inverse of [`Target::number`].
    pub(crate) fn numbered(number: usize, servers: usize) -> Target {
        number.checked_sub(servers).map_or(Target::Server(number), Target::Client)
    }
}

impl Operation {
    /// The value that it writes.
    pub fn value(&self) -> Option<&String> {
        match self {
            Operation::Get => None,
            Operation::Put(value) | Operation::Append(value) => Some(value),
        }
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
            Action::Drop(_) => "drop",
            Action::Hold(_) => "hold",
            Action::Duplicate(_) => "duplicate",
            Action::Deliver(_) => "deliver",
            Action::Timeout(_) => "timeout",
            Action::HoldTimers(_) => "hold timers",
            Action::ReleaseTimers(_) => "release timers",
            Action::Invoke(.., Operation::Get) => "get",
            Action::Invoke(.., Operation::Put(_)) => "put",
            Action::Invoke(.., Operation::Append(_)) => "append",
            Action::Stall(..) => "stall",
            Action::Finish => "finish",
        }
    }

    /// Replaces each target with the number that `find` returns for it.
    pub(crate) fn resolve(&self, find: impl Fn(Target) -> Option<ServerId>) -> Option<Action<ServerId>> {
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
            Action::Timeout(server) => Action::Timeout(find(server)?),
            Action::HoldTimers(only) => Action::HoldTimers(find_any(only)?),
            Action::ReleaseTimers(only) => Action::ReleaseTimers(find_any(only)?),
            Action::Invoke(client, key, operation) => Action::Invoke(client, key, operation),
            Action::Stall(server, unlock, span) => Action::Stall(find(server)?, unlock, span),
            Action::Finish => Action::Finish,
        })
    }

    /// The servers and clients that the action names, in order.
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
            Action::Invoke(client, ..) => vec![Target::Client(*client)],
            Action::HealAll | Action::Finish => Vec::new(),
            Action::Drop(message)
            | Action::Hold(message)
            | Action::Duplicate(message)
            | Action::Deliver(message) => message.ends().into(),
        }
    }
}

impl Display for Scenario {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Scenario { seed, servers, clients, duration, latency, snapshots, limit, steps } = self;
        writeln!(f, "{FORMAT} {VERSION}\nseed {seed}\nservers {servers}")?;
        if *clients > 0 {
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
            Action::Invoke(client, key, operation) => {
                write!(f, " C{client}")?;
                [key]
                    .into_iter()
                    .chain(operation.value())
                    .try_for_each(|text| write!(f, " {}", Value::from(text.as_str())))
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
        }
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Target::Server(server) => write!(f, "S{server}"),
            Target::Leader => f.write_str("leader"),
            Target::Client(client) => write!(f, "C{client}"),
        }
    }
}

impl Display for MessageId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (MessageId { kind, is_reply, ordinal, .. }, [from, to]) = (self, self.ends());
        let is_word = !kind.is_empty() && kind.chars().all(char::is_alphanumeric);
        let kind = if is_word { kind.to_string() } else { Value::from(&**kind).to_string() };
        write!(f, "{from}->{to} {kind} {}{ordinal}", if *is_reply { "reply " } else { "" })
    }
}
