//! The commands that clients can send.
//!
//! The lab 3 store can get, put, append and swap strings, and a key that was never written holds the empty string.
//! Commands that need more than that are rejected or restricted:
//!
//! - A key with an empty value counts as missing, so Redis's own commands refuse to store one.
//! - Keys and values are UTF-8.
//! - Keys never expire, because the replicated state has no clock.
//! - A command accesses one key. Several operations on the store would not be atomic.
//! - There are no transactions. Everything from `MULTI` to `EXEC` is rejected.
//!
//! `LAB.APPEND` is the store's native append. Unlike `APPEND`, it does not return the new length, so it needs no
//! swap. Neither does `LAB.DEL`, which does not say whether the key existed.

use std::sync::Arc;

use super::coalesce::Coalescer;
use super::info;
use super::read_modify_write::Change;
use super::reply::{Reply, Version, limited, storable, text_or_nothing};
use super::request::{KEY_BYTES_MAX, VALUE_BYTES_MAX};
use super::unsupported::{self, NO_TRANSACTIONS};
use crate::node::Node;
use crate::os::accept::Permit;
use crate::service::clients::Refusal;
use crate::service::optional_ops::Unimplemented;

/// The supported commands.
const COMMANDS: &str = "GET, SET, DEL, UNLINK, APPEND, STRLEN, EXISTS, SETNX, GETSET, GETDEL, INCR, INCRBY, DECR, DECRBY, \
     LAB.APPEND, LAB.DEL, LAB.SWAP, PING, ECHO, INFO, HELLO, CLIENT, COMMAND, CONFIG, SELECT, QUIT";

/// Why an operation was rejected.
pub(super) const TOO_MANY: &str = "too many operations are waiting for a majority; this one was not started";

const NOT_TEXT: &str = "keys and values must be UTF-8, because the store holds strings; \
     encode binary data, such as a pickle, as Base64 or JSON";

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
    /// The size of the command's arguments.
    bytes: usize,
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
    permit: Permit,
    pub(super) version: Version,
    /// The name that the client has given itself, if it is not empty.
    name: String,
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
            ("SET", [key, new]) => (*key, Action::Put(storable(new)?)),
            ("SET", [key, new, option]) if option.eq_ignore_ascii_case("KEEPTTL") => {
                (*key, Action::Put(storable(new)?))
            }
            ("LAB.DEL", [key]) => (*key, Action::Put(String::new())),
            ("LAB.APPEND", [key, more]) => (*key, Action::Append(value(more)?)),
            ("LAB.SWAP", [key, expected, new]) => {
                (*key, Action::Swap { expected: value(expected)?, new: value(new)? })
            }
            _ => match Change::of(name, arguments)? {
                Some((key, change)) => (key, Action::Change(change)),
                None => return Ok(None),
            },
        };
        let bytes = arguments.iter().map(|argument| argument.len()).sum();
        Ok(Some(Operation { key: limited("key", key, KEY_BYTES_MAX)?, action, bytes }))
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
        let key = &*self.key;
        let done = node.clients.execute(|client| {
            if self.grows()
                && let Err(full) = node.check_room(self.bytes)
            {
                return Ok(Reply::error(full));
            }
            Ok(match &self.action {
                Action::Get(reply) => reply(client.get(key)?),
                Action::Put(value) => {
                    client.put(key, value)?;
                    Reply::OK
                }
                Action::Append(value) => {
                    client.append(key, value)?;
                    Reply::OK
                }
                Action::Swap { expected, new } => text_or_nothing(client.swap(key, expected, new)?),
                Action::Change(change) => coalescer.change(client, key, &change.rule)?,
            })
        });
        match done {
            Ok(reply) => {
                node.network.durable.wait();
                reply
            }
            Err(Refusal::TooMany) => Reply::error(TOO_MANY),
            Err(Refusal::Unimplemented(Unimplemented(what))) => {
                let mut text = format!("this command needs code that is not implemented yet: {what}");
                if matches!(self.action, Action::Swap { .. } | Action::Change(_)) {
                    text += ". Until then, use GET, SET key value, LAB.APPEND key value, and LAB.DEL key";
                }
                Reply::error(text)
            }
        }
    }
}

impl Session {
    pub(super) fn new(node: Arc<Node>, permit: Permit) -> Session {
        Session {
            node,
            permit,
            version: Version::Two,
            name: String::new(),
            is_in_transaction: false,
            is_over: false,
        }
    }

    /// Starts executing a command.
    pub(super) fn begin(&mut self, command: &[Vec<u8>]) -> Step {
        self.try_begin(command).unwrap_or_else(Step::Reply)
    }

    /// Takes note of a command that is refused unseen, so that the client and the server still agree on where a
    /// transaction begins and ends.
    pub(super) fn skip(&mut self, command: &[Vec<u8>]) {
        match &*name_of(command) {
            "MULTI" => self.is_in_transaction = true,
            "EXEC" | "DISCARD" => self.is_in_transaction = false,
            _ => {}
        }
    }

    /// Returns the operation for a read-only command.
    pub(super) fn read(&self, command: &[Vec<u8>]) -> Option<Operation> {
        let operation = Operation::of(&name_of(command), &arguments_of(command).ok()?).ok()?;
        operation.filter(|operation| !operation.is_write() && !self.is_in_transaction)
    }

    fn try_begin(&mut self, command: &[Vec<u8>]) -> Result<Step, Reply> {
        let name = name_of(command);
        if self.is_in_transaction && !matches!(&*name, "EXEC" | "DISCARD" | "QUIT") {
            return Err(Reply::error(NO_TRANSACTIONS));
        }
        // These need not be text: `redis-cli --pipe` ends with an `ECHO` of random bytes.
        if let ("PING" | "ECHO", [_, bytes]) = (&*name, command) {
            return Ok(Step::Reply(Reply::Bytes(bytes.clone())));
        }
        if let Some(refusal) = unsupported::refusal(&name, command.len() - 1) {
            return Err(refusal);
        }
        let arguments = arguments_of(command)?;
        match Operation::of(&name, &arguments)? {
            Some(operation) => Ok(Step::Operate(operation)),
            None => self.answer(&name, &arguments).map(Step::Reply),
        }
    }

    /// Replies to a command that does not use the store.
    fn answer(&mut self, name: &str, arguments: &[&str]) -> Result<Reply, Reply> {
        Ok(match (name, arguments) {
            ("PING", []) => Reply::Word("PONG"),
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
            ("INFO", sections) => info::info(&self.node, &self.permit, sections),
            ("HELLO", _) => self.hello(arguments)?,
            ("CLIENT", [what, rest @ ..]) => self.client(what, rest),
            ("COMMAND", [what]) if what.eq_ignore_ascii_case("COUNT") => {
                Reply::Number(COMMANDS.split(", ").count() as i64)
            }
            // Interactive clients use this for command completion, but do not require it.
            ("COMMAND", _) => Reply::List(Vec::new()),
            ("CONFIG", [what, names @ ..]) => match (&*what.to_uppercase(), names) {
                ("GET", []) => wrong_arity("config|get"),
                ("GET", _) => info::settings(names),
                _ => Reply::error("only CONFIG GET is supported; use the server's command-line options"),
            },
            ("QUIT", _) => {
                self.is_over = true;
                Reply::OK
            }
            ("MULTI" | "EXEC" | "DISCARD", _) => wrong_arity(name),
            _ if COMMANDS.split(", ").any(|command| command == name) => wrong_arity(name),
            _ => Reply::error(format!("unknown command '{name:.40}'; the commands are {COMMANDS}")),
        })
    }

    /// Replies to a subcommand of `CLIENT`.
    fn client(&mut self, what: &str, arguments: &[&str]) -> Reply {
        match (&*what.to_uppercase(), arguments) {
            ("SETINFO", [_, _]) => Reply::OK,
            ("SETNAME", [name]) => {
                self.name = (*name).into();
                Reply::OK
            }
            ("GETNAME", []) => text_or_nothing(self.name.clone()),
            ("SETINFO" | "SETNAME" | "GETNAME", _) => wrong_arity(&format!("client|{what}")),
            _ => Reply::error("CLIENT supports only SETINFO, SETNAME and GETNAME"),
        }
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
        let mut name = self.name.clone();
        let mut options = arguments.get(1..).unwrap_or_default();
        while let [option, rest @ ..] = options {
            options = match (&*option.to_uppercase(), rest) {
                ("SETNAME", [new, rest @ ..]) => {
                    name = (*new).into();
                    rest
                }
                ("AUTH", _) => return Err(Reply::error("this server has no users and no passwords")),
                _ => return Err(Reply::error(format!("HELLO has no option '{option:.40}'"))),
            };
        }
        // Switch only now: a client whose HELLO is rejected keeps using its previous version.
        (self.version, self.name) = (version, name);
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

/// Returns a command's name in upper case.
fn name_of(command: &[Vec<u8>]) -> String {
    String::from_utf8_lossy(&command[0]).to_uppercase()
}

fn arguments_of(command: &[Vec<u8>]) -> Result<Vec<&str>, Reply> {
    command[1..].iter().map(|word| std::str::from_utf8(word).map_err(|_| Reply::error(NOT_TEXT))).collect()
}

fn wrong_arity(name: &str) -> Reply {
    Reply::error(format!("wrong number of arguments for '{}' command", name.to_lowercase()))
}
