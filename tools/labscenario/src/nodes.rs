//! The names of a scenario's nodes, and their numbers in a run.

use std::fmt::{self, Display, Formatter};

use labgrading::scenario::{GROUP_SIZE, GROUPS, Settings, System};
use raft_types::ServerId;
use serde::{Deserialize, Serialize};

/// The number of controllers in lab 4.
pub(crate) const CONTROLLERS: usize = 2;

/// A reference to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Target {
    /// This server of the only cluster.
    Server(ServerId),
    /// The running leader with the highest term.
    Leader,
    /// In the group with this index, this server.
    Member(usize, ServerId),
    /// The leader of the group with this index.
    LeaderOf(usize),
    /// The configuration store, which the kit simulates.
    ConfigStore,
    /// This client.
    Client(usize),
    /// This controller.
    Controller(usize),
    /// The resource that a lock protects.
    Resource,
}

impl Target {
    /// The node that has this name, in lower case.
    pub(crate) fn named(word: &str) -> Option<Target> {
        match word {
            "leader" => return Some(Target::Leader),
            "resource" => return Some(Target::Resource),
            // The traces of earlier releases call it `test` in a run with transactions.
            "config" | "test" => return Some(Target::ConfigStore),
            _ => {}
        }
        let (letter, rest) = word.split_at_checked(1)?;
        Some(match letter {
            "s" => Target::Server(rest.parse().ok()?),
            "c" => Target::Client(rest.parse().ok()?),
            "k" => Target::Controller(rest.parse().ok()?),
            _ if rest == ".leader" => Target::LeaderOf(group_named(letter)?),
            _ => Target::Member(group_named(letter)?, rest.parse().ok()?),
        })
    }

    /// True for a client or a controller.
    pub(crate) fn is_caller(self) -> bool {
        matches!(self, Target::Client(_) | Target::Controller(_))
    }

    /// The index of the group whose leader this is. The only cluster counts as a group.
    pub(crate) fn led_group(self) -> Option<usize> {
        match self {
            Target::Leader => Some(0),
            Target::LeaderOf(group) => Some(group),
            _ => None,
        }
    }
}

/// The index of the group with this letter.
pub(crate) fn group_named(word: &str) -> Option<usize> {
    GROUPS.iter().position(|letter| word.eq_ignore_ascii_case(&letter.to_string()))
}

impl Display for Target {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match *self {
            Target::Server(server) => write!(f, "S{server}"),
            Target::Leader => f.write_str("leader"),
            Target::Member(group, server) => write!(f, "{}{server}", GROUPS[group]),
            Target::LeaderOf(group) => write!(f, "{}.leader", GROUPS[group]),
            Target::ConfigStore => f.write_str("config"),
            Target::Resource => f.write_str("resource"),
            Target::Client(client) => write!(f, "C{client}"),
            Target::Controller(controller) => write!(f, "K{controller}"),
        }
    }
}

/// Numbers the nodes from 0: the servers, then in lab 4 the configuration store, then the clients, and last the
/// controllers or the resource.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    /// The number of servers in all groups together.
    pub(crate) servers: usize,
    pub(crate) clients: usize,
    system: System,
}

impl Layout {
    pub(crate) fn of(settings: &Settings) -> Layout {
        Layout { servers: settings.servers, clients: settings.clients, system: settings.rules().system }
    }

    pub(crate) fn is_sharded(self) -> bool {
        self.system == System::Sharded
    }

    pub(crate) fn group_size(self) -> usize {
        if self.is_sharded() { GROUP_SIZE } else { self.servers }
    }

    pub(crate) fn groups(self) -> usize {
        self.servers / self.group_size()
    }

    /// A server's group, and its ID there.
    pub(crate) fn split(self, server: usize) -> (usize, ServerId) {
        (server / self.group_size(), server % self.group_size())
    }

    fn first_client(self) -> usize {
        self.servers + usize::from(self.is_sharded())
    }

    /// `None` for a leader.
    pub(crate) fn number(self, target: Target) -> Option<usize> {
        match target {
            Target::Server(server) => Some(server),
            Target::Member(group, server) => Some(group * GROUP_SIZE + server),
            Target::ConfigStore => Some(self.servers),
            Target::Client(client) => Some(self.first_client() + client),
            Target::Controller(controller) => Some(self.first_client() + self.clients + controller),
            Target::Resource => Some(self.first_client() + self.clients),
            Target::Leader | Target::LeaderOf(_) => None,
        }
    }

    /// The inverse of [`Layout::number`].
    pub(crate) fn target(self, number: usize) -> Target {
        match number.checked_sub(self.first_client()) {
            Some(client) if client < self.clients => Target::Client(client),
            Some(_) if self.system == System::Lock => Target::Resource,
            Some(later) => Target::Controller(later - self.clients),
            None if !self.is_sharded() => Target::Server(number),
            None if number == self.servers => Target::ConfigStore,
            None => Target::Member(number / GROUP_SIZE, number % GROUP_SIZE),
        }
    }

    /// Why the run has no such node, if it has none.
    pub(crate) fn check(self, target: Target) -> Result<(), String> {
        let last = |number: usize| self.target(number - 1);
        let why = match target {
            Target::Server(_) | Target::Leader if self.is_sharded() => {
                "in lab 4, a server is `X0` or `X.leader`, for example".into()
            }
            Target::Member(..) | Target::LeaderOf(_) | Target::ConfigStore | Target::Controller(_)
                if !self.is_sharded() =>
            {
                "for lab 4, add a line such as `stage 4b`".into()
            }
            Target::Resource if self.system != System::Lock => "for the lock, add the line `stage 3e`".into(),
            Target::Server(server) if server >= self.servers => {
                format!("the last server is {}", last(self.servers))
            }
            Target::Member(group, _) | Target::LeaderOf(group) if group >= self.groups() => {
                "add the line `groups 3`".into()
            }
            Target::Member(group, server) if server >= GROUP_SIZE => {
                format!("its group's last server is {}", last((group + 1) * GROUP_SIZE))
            }
            Target::Client(_) if self.clients == 0 => "add a line such as `clients 2`".into(),
            Target::Client(client) if client >= self.clients => {
                format!("the last client is C{}", self.clients - 1)
            }
            Target::Controller(controller) if controller >= CONTROLLERS => {
                format!("the last controller is K{}", CONTROLLERS - 1)
            }
            _ => return Ok(()),
        };
        Err(format!("there is no {target}; {why}"))
    }
}
