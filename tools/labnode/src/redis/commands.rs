//! The commands that clients can send.
//!
//! The lab 3 store can get, put, append and swap strings, and a key that was never written holds the empty string.
//! Commands that need more than that are rejected or restricted:
//!
//! - A key with an empty value counts as missing: `GET` returns nil, and `EXISTS` returns 0.
//! - Keys and values are UTF-8.
//! - Keys never expire, because the replicated state has no clock.
//! - There are no transactions. Everything from `MULTI` to `EXEC` is rejected.
//!
//! `LAB.APPEND` is the store's native append. Unlike `APPEND`, it does not return the new length, so it needs no
//! swap.

use std::sync::Arc;

use labkv::KvClient;

use super::coalesce::Coalescer;
use super::read_modify_write::Change;
use super::reply::{Reply, Version};
use super::request::{KEY_BYTES_MAX, VALUE_BYTES_MAX};
use crate::clients::Refusal;
use crate::node::Node;
use crate::optional_ops::Unimplemented;

/// The commands listed in the "unknown command" error.
const COMMANDS: &str = "GET, SET, APPEND, STRLEN, EXISTS, SETNX, GETSET, GETDEL, INCR, INCRBY, DECR, DECRBY, LAB.APPEND, \
     LAB.SWAP, PING, ECHO, INFO, HELLO, CLIENT, COMMAND, CONFIG, SELECT and QUIT";

/// Why an operation was rejected.
pub(super) const TOO_MANY: &str = "too many operations are waiting for a majority; this one was not started";

/// Why nothing between `MULTI` and `EXEC` is executed.
const NO_TRANSACTIONS: &str =
    "transactions are not supported, so nothing was executed; use a pipeline without MULTI";

/// The next step in executing a command.
pub(super) enum Step {
    /// Send this reply.
    Reply(Reply),
    /// Run an operation on the store.
    Operate(Operation),
}

/// A store operation performed on behalf of a command.
pub(super) struct Operation {
    key: String,
    action: Action,
}

enum Action {
    /// A get, with a function that builds the reply from the value.
    Get(fn(String) -> Reply),
    Put(String),
    Append(String),
    Swap {
        expected: String,
        new: String,
    },
    Change(Change),
}

/// The per-connection state that commands need.
pub(super) struct Session {
    node: Arc<Node>,
    pub(super) version: Version,
    /// Whether the client has begun a transaction, which this store cannot execute.
    is_in_transaction: bool,
    pub(super) is_over: bool,
}

impl Operation {
    /// Returns the store operation for a command; `None` if the command does not use the store.
    fn of(name: &str, arguments: &[&str]) -> Result<Option<Operation>, Reply> {
        let value = |value: &str| limited("value", value, VALUE_BYTES_MAX);
        let (key, action) = match (name, arguments) {
            ("GET", [key]) => (*key, Action::Get(text_or_nothing)),
            ("STRLEN", [key]) => (*key, Action::Get(|value| Reply::Number(value.len() as i64))),
            ("EXISTS", [key]) => (*key, Action::Get(|value| Reply::Number((!value.is_empty()).into()))),
            ("SET", [key, new]) => (*key, Action::Put(value(new)?)),
            ("LAB.APPEND", [key, more]) => (*key, Action::Append(value(more)?)),
            ("LAB.SWAP", [key, expected, new]) => {
                (*key, Action::Swap { expected: value(expected)?, new: value(new)? })
            }
            _ => match Change::of(name, arguments)? {
                Some((key, change)) => (key, Action::Change(change)),
                None => return Ok(None),
            },
        };
        Ok(Some(Operation { key: limited("key", key, KEY_BYTES_MAX)?, action }))
    }

    pub(super) fn is_write(&self) -> bool {
        !matches!(self.action, Action::Get(_))
    }

    /// True if the operation may increase the store's size.
    fn grows(&self) -> bool {
        match &self.action {
            Action::Get(_) => false,
            Action::Put(new) | Action::Append(new) | Action::Swap { new, .. } => !new.is_empty(),
            Action::Change(change) => change.grows,
        }
    }

    /// Executes the operation, without a timeout.
    pub(super) fn execute(&self, node: &Node, coalescer: &Coalescer) -> Reply {
        let (clients, key) = (&node.clients, &*self.key);
        let done = clients.execute(|client| {
            Ok(match &self.action {
                Action::Get(reply) => reply(client.get(key)),
                Action::Put(value) => {
                    client.put(key, value);
                    Reply::OK
                }
                Action::Append(value) => {
                    client.append(key, value);
                    Reply::OK
                }
                Action::Swap { expected, new } => text_or_nothing(clients.swap(client, key, expected, new)?),
                Action::Change(change) => coalescer.change(clients, client, key, &change.rule)?,
            })
        });
        match done {
            Ok(reply) => {
                node.network.durable.wait();
                reply
            }
            Err(Refusal::TooMany) => Reply::error(TOO_MANY),
            Err(Refusal::Unimplemented(Unimplemented(what))) => {
                Reply::error(format!("this command needs code that is not implemented yet: {what}"))
            }
        }
    }
}

impl Session {
    pub(super) fn new(node: Arc<Node>) -> Session {
        Session { node, version: Version::Two, is_in_transaction: false, is_over: false }
    }

    /// Starts executing a command.
    pub(super) fn begin(&mut self, command: &[Vec<u8>]) -> Step {
        self.try_begin(command).unwrap_or_else(Step::Reply)
    }

    /// Returns the operation for a read-only command.
    pub(super) fn read(&self, command: &[Vec<u8>]) -> Option<Operation> {
        let (name, arguments) = describe(command).ok()?;
        let operation = Operation::of(&name, &arguments).ok()?;
        operation.filter(|operation| !operation.is_write() && !self.is_in_transaction)
    }

    fn try_begin(&mut self, command: &[Vec<u8>]) -> Result<Step, Reply> {
        let (name, arguments) = describe(command)?;
        if self.is_in_transaction && !matches!(&*name, "EXEC" | "DISCARD" | "QUIT") {
            return Err(Reply::error(NO_TRANSACTIONS));
        }
        match Operation::of(&name, &arguments)? {
            Some(operation) => {
                if operation.grows() {
                    self.node.check_room().map_err(Reply::error)?;
                }
                Ok(Step::Operate(operation))
            }
            None => self.answer(&name, &arguments).map(Step::Reply),
        }
    }

    /// Replies to a command that does not use the store.
    fn answer(&mut self, name: &str, arguments: &[&str]) -> Result<Reply, Reply> {
        Ok(match (name, arguments) {
            ("PING", []) => Reply::Word("PONG"),
            ("PING" | "ECHO", [text]) => Reply::text(*text),
            // Many libraries send a whole transaction without waiting for a reply. If only `MULTI` were rejected, the
            // store would execute the rest, while the program would see a failed transaction.
            ("MULTI", []) => {
                self.is_in_transaction = true;
                Reply::OK
            }
            ("EXEC" | "DISCARD", []) => match (std::mem::take(&mut self.is_in_transaction), name) {
                (false, _) => Reply::error(format!("{name} without MULTI")),
                (true, "EXEC") => Reply::Error("EXECABORT", NO_TRANSACTIONS.into()),
                (true, _) => Reply::OK,
            },
            ("SELECT", ["0"]) => Reply::OK,
            ("SELECT", [_]) => Reply::error("this store has a single database, number 0"),
            ("INFO", sections) => Reply::Text(choose(&self.node.info(), sections)),
            ("HELLO", _) => self.hello(arguments)?,
            ("CLIENT", [what, ..]) => match &*what.to_uppercase() {
                "SETINFO" | "SETNAME" => Reply::OK,
                "GETNAME" => Reply::Nothing,
                _ => Reply::error("CLIENT supports only SETINFO, SETNAME and GETNAME"),
            },
            // Interactive clients use this for command completion, but do not require it.
            ("COMMAND", _) => Reply::List(Vec::new()),
            ("CONFIG", [get, setting]) if get.eq_ignore_ascii_case("GET") => configuration(setting),
            ("CONFIG", _) => {
                Reply::error("only CONFIG GET is supported; use the server's command-line options")
            }
            ("QUIT", _) => {
                self.is_over = true;
                Reply::OK
            }
            ("GET" | "STRLEN" | "EXISTS" | "SET" | "LAB.APPEND" | "PING" | "ECHO" | "CLIENT", _) => {
                Reply::error(format!("wrong number of arguments for '{name}'; a command takes one key"))
            }
            ("MULTI" | "EXEC" | "DISCARD" | "SELECT", _) => {
                Reply::error(format!("wrong number of arguments for '{name}'"))
            }
            (
                "SETNX" | "GETSET" | "GETDEL" | "APPEND" | "INCR" | "DECR" | "INCRBY" | "DECRBY" | "LAB.SWAP",
                _,
            ) => Reply::error(format!("wrong number of arguments for '{}' command", name.to_lowercase())),
            _ => Reply::error(format!("unknown command '{name:.40}'; the commands are {COMMANDS}")),
        })
    }

    /// Describes the server, and switches the protocol version if the client requests it.
    fn hello(&mut self, arguments: &[&str]) -> Result<Reply, Reply> {
        let version = match arguments.first() {
            None => self.version,
            Some(&"2") => Version::Two,
            Some(&"3") => Version::Three,
            Some(_) => {
                return Err(Reply::Error("NOPROTO", "unsupported protocol version; use 2 or 3".into()));
            }
        };
        let mut options = arguments.get(1..).unwrap_or_default();
        while let [option, rest @ ..] = options {
            options = match (&*option.to_uppercase(), rest) {
                ("SETNAME", [_, rest @ ..]) => rest,
                ("AUTH", _) => return Err(Reply::error("this server has no users and no passwords")),
                _ => return Err(Reply::error(format!("HELLO has no option '{option:.40}'"))),
            };
        }
        // Switch only now: a client whose HELLO is rejected keeps using its previous version.
        self.version = version;
        Ok(Reply::Map(vec![
            ("server", Reply::text("raftlab")),
            ("version", Reply::text(env!("CARGO_PKG_VERSION"))),
            ("proto", Reply::Number(if self.version == Version::Three { 3 } else { 2 })),
            ("id", Reply::Number(0)),
            // To clients, the cluster looks like a single server.
            ("mode", Reply::text("standalone")),
            ("role", Reply::text("master")),
            ("modules", Reply::List(Vec::new())),
        ]))
    }
}

/// Returns a command's name in upper case, and its arguments.
fn describe(command: &[Vec<u8>]) -> Result<(String, Vec<&str>), Reply> {
    let words: Result<Vec<&str>, _> = command.iter().map(|word| std::str::from_utf8(word)).collect();
    let mut words =
        words.map_err(|_| Reply::error("keys and values must be UTF-8, because the store holds strings"))?;
    Ok((words.remove(0).to_uppercase(), words))
}

/// The reply for a value: nil if it is empty.
pub(super) fn text_or_nothing(value: String) -> Reply {
    if value.is_empty() { Reply::Nothing } else { Reply::Text(value) }
}

pub(super) fn limited(what: &str, text: &str, most: usize) -> Result<String, Reply> {
    match text.len() {
        length if length > most => {
            Err(Reply::error(format!("a {what} can have at most {most} bytes, not {length}")))
        }
        _ => Ok(text.into()),
    }
}

/// Returns the requested sections of `INFO`, or all of them if none is named.
fn choose(info: &str, names: &[&str]) -> String {
    let is_chosen = |section: &&str| {
        let title = section.lines().next().unwrap_or_default().trim_start_matches("# ");
        let all = ["all", "default", "everything"];
        names.is_empty()
            || names
                .iter()
                .any(|name| [title].iter().chain(&all).any(|chosen| name.eq_ignore_ascii_case(chosen)))
    };
    info.split_inclusive("\r\n\r\n").filter(is_chosen).collect()
}

/// The settings that benchmarks query, in Redis's format.
fn configuration(setting: &str) -> Reply {
    Reply::Map(match setting {
        "appendonly" => vec![("appendonly", Reply::text("yes"))],
        "save" => vec![("save", Reply::text(""))],
        _ => Vec::new(),
    })
}
