//! `cargo lab cluster`: a local cluster with one process per server.
//!
//! This file defines the cluster and performs the actions of `action.rs`. `server.rs` is the supervisor's handle to one
//! process, and `changes.rs` adds and removes servers. `supervisor.rs` implements the command that starts a cluster, and
//! `screen.rs` shows its status. `control.rs` forwards commands from a second terminal.

mod action;
mod changes;
mod control;
mod description;
mod driver;
mod folder;
mod ports;
mod screen;
mod server;
mod supervisor;
mod wording;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;

use labraft::Configuration;

use crate::error::Error;
use crate::membership::Voters;
use crate::node::{Addresses, NodeStatus};

use self::driver::Driver;
use self::folder::Folder;
use self::ports::Ports;
use self::server::Server;
use self::wording::list;

pub(crate) use self::action::Action;
pub(crate) use self::folder::{SERVERS_MAX, remove, witness_file};
pub(crate) use self::server::{LogLine, State};
pub(crate) use self::supervisor::{ClusterArguments, run};

/// A cluster and its server processes, which are killed when this value is dropped or the supervisor exits.
pub(crate) struct Cluster {
    folder: Folder,
    ports: Ports,
    /// The program that runs a server, and the options that all servers get.
    program: PathBuf,
    options: Vec<OsString>,
    servers: BTreeMap<usize, Server>,
    voters: Configuration,
    is_reconfigurable: bool,
    driver: Driver,
    said: Sender<LogLine>,
    /// Listens on the supervisor's port, which reserves the whole port range for this cluster.
    claim: TcpListener,
}

impl Cluster {
    /// Starts the cluster in `folder`, creating one with `servers` servers if necessary. Client ports begin at
    /// `port`, if given. Each server is passed `options`, and its standard error is sent to `said`.
    ///
    /// # Errors
    ///
    /// If any server fails to start.
    pub(crate) fn start(
        folder: &Path,
        servers: Option<usize>,
        port: Option<u16>,
        options: &[&str],
        said: Sender<LogLine>,
    ) -> Result<Cluster, Error> {
        let mut cluster = Cluster::prepare(folder, servers, port, options, said)?;
        cluster.members().into_iter().try_for_each(|server| cluster.act(&Action::Start { server }))?;
        Ok(cluster)
    }

    /// Starts as many servers as possible, and returns the errors of the others.
    ///
    /// # Errors
    ///
    /// If a majority fails to start. The message lists each server's error, followed by a summary.
    fn start_most(&mut self) -> Result<Vec<Error>, Error> {
        let members = self.members();
        let start = |server| self.act(&Action::Start { server }).err();
        let troubles: Vec<Error> = members.into_iter().filter_map(start).collect();
        let up = self.len() - troubles.len();
        // During a change, only the servers' logs can tell which of them are a majority.
        if 2 * up > self.len() || up > 0 && self.folder.membership().change.is_some() {
            return Ok(troubles);
        }
        let mut text: Vec<String> = troubles.iter().map(ToString::to_string).collect();
        if self.len() > 1 {
            text.push(format!("only {up} of {} servers started, but a cluster needs a majority", self.len()));
        }
        Err(Error::failed(text.join("\n")))
    }

    /// Sets up a cluster without starting its servers.
    fn prepare(
        folder: &Path,
        servers: Option<usize>,
        port: Option<u16>,
        options: &[&str],
        said: Sender<LogLine>,
    ) -> Result<Cluster, Error> {
        let folder = Folder::open(folder, servers)?;
        let membership = folder.membership();
        let members = Vec::from_iter(membership.members);
        let (ports, claim) = Ports::find(port, &members)?;
        let joining = membership.change.and_then(|change| change.add);
        Ok(Cluster {
            program: std::env::current_exe().map_err(Error::cannot("find this program"))?,
            options: options.iter().map(OsString::from).collect(),
            servers: members.iter().map(|&id| (id, Server::new(id))).collect(),
            voters: Configuration::new(members.into_iter().filter(|&id| Some(id) != joining)),
            is_reconfigurable: false,
            driver: Driver::default(),
            folder,
            ports,
            said,
            claim,
        })
    }

    /// Lets the servers that start from now on take part in membership changes. The code must have passed the probe.
    pub(crate) fn make_reconfigurable(&mut self) {
        self.is_reconfigurable = true;
    }

    /// True after [`Cluster::make_reconfigurable`].
    pub(crate) fn is_reconfigurable(&self) -> bool {
        self.is_reconfigurable
    }

    /// Returns the command line of a server.
    fn command_line(&self, id: usize) -> Vec<OsString> {
        let mut words = vec![self.program.clone().into(), "node".into()];
        let mut option = |name: &str, value: OsString| words.extend([name.into(), value]);
        option("--id", id.to_string().into());
        option("--peers", self.peers().into());
        option("--clients", self.address(id).to_string().into());
        option("--data", self.folder_of(id).into());
        option("--cluster", self.name().into());
        if self.is_reconfigurable {
            let ids: Vec<String> = self.servers.keys().map(usize::to_string).collect();
            option("--initial", self.folder.initial().to_string().into());
            option("--ids", ids.join(",").into());
        }
        words.extend(self.options.iter().cloned());
        words
    }

    /// The IDs of the servers, in ascending order.
    pub(crate) fn members(&self) -> Vec<usize> {
        self.servers.keys().copied().collect()
    }

    /// The voters, according to the last known leader.
    pub(crate) fn voters(&self) -> Configuration {
        self.voters
    }

    /// The number of servers.
    pub(crate) fn len(&self) -> usize {
        self.servers.len()
    }

    /// The cluster's folder.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// A server's folder.
    pub(crate) fn folder_of(&self, server: usize) -> PathBuf {
        self.folder.of_server(server)
    }

    /// The cluster name, which servers use to recognize their peers.
    pub(crate) fn name(&self) -> &str {
        self.folder.name()
    }

    /// The servers' peer addresses, in the format of `--peers`.
    pub(crate) fn peers(&self) -> String {
        self.peer_addresses().values().map(SocketAddr::to_string).collect::<Vec<_>>().join(",")
    }

    fn peer_addresses(&self) -> Addresses {
        self.servers.keys().map(|&server| (server, self.ports.for_peers(server))).collect()
    }

    /// Returns a listener on the supervisor's port.
    fn listener(&self) -> Result<TcpListener, Error> {
        self.claim.try_clone().map_err(Error::cannot("listen for control commands"))
    }

    /// The address on which a server listens for clients.
    pub(crate) fn address(&self, server: usize) -> SocketAddr {
        self.ports.for_clients(server)
    }

    /// Performs an action on the cluster. A membership change only begins; [`Cluster::advance_change`] completes it.
    ///
    /// # Errors
    ///
    /// If there is no such server, or if its current state does not allow the action.
    pub(crate) fn act(&mut self, action: &Action) -> Result<(), Error> {
        match *action {
            Action::Kill { server } => match self.server(server)?.kill() {
                true => Ok(()),
                false => Err(Error::usage(format!("server {server} is already down"))),
            },
            Action::Start { server } => {
                let said = self.said.clone();
                if !self.server(server)?.is_up() {
                    self.folder.check(server)?;
                }
                let words = self.command_line(server);
                self.server(server)?.start(&words, &said)?;
                self.folder.note_start(server)
            }
            Action::Pause { server } => self.server(server)?.set_paused(true),
            Action::Resume { server } => self.server(server)?.set_paused(false),
            Action::Cut { one, other } => {
                if one == other {
                    return Err(Error::usage("a server cannot be partitioned from itself"));
                }
                for (from, to) in [(one, other), (other, one)] {
                    self.server(to)?;
                    let mut cut = self.server(from)?.cut().clone();
                    cut.insert(to);
                    self.server(from)?.cut_off(cut);
                }
                Ok(())
            }
            Action::Heal => {
                self.servers.values_mut().for_each(|server| server.cut_off(Default::default()));
                Ok(())
            }
            Action::Add => self.begin_change(true, None),
            Action::Remove { server } => self.begin_change(false, Some(server)),
            Action::Replace { server } => self.begin_change(true, Some(server)),
            Action::Cancel => self.cancel_change(),
            Action::Status | Action::Stop => Ok(()),
        }
    }

    /// Returns the pairs of servers that are partitioned from each other.
    pub(crate) fn cuts(&self) -> Vec<(usize, usize)> {
        let all = self
            .servers
            .iter()
            .flat_map(|(&one, server)| server.cut().iter().map(move |&other| (one, other)));
        all.filter(|(one, other)| one < other).collect()
    }

    /// Returns the last known state of each server, indexed by ID, and requests new reports.
    pub(crate) fn states(&mut self) -> Vec<State> {
        let state = |id| self.servers.get_mut(&id).map_or(State::Absent, Server::state);
        let states: Vec<State> = (0..self.folder.membership().next).map(state).collect();
        self.servers.values_mut().for_each(Server::ask);
        if let Some(Voters(voters)) = leader(&states).and_then(|(_, status)| status.voters) {
            self.voters = voters;
        }
        states
    }

    fn server(&mut self, server: usize) -> Result<&mut Server, Error> {
        let members = self.members();
        self.servers.get_mut(&server).ok_or_else(|| {
            Error::usage(match members.len() - 1 {
                last if members[last] == last => {
                    format!("there is no server {server}; the servers are 0 to {last}")
                }
                _ => format!("there is no server {server}; the cluster has {}", list(members)),
            })
        })
    }
}

/// Returns the leader with the highest term, and its report. A stale leader may not yet know that it has been deposed.
fn leader(states: &[State]) -> Option<(usize, NodeStatus)> {
    let reports = states.iter().enumerate().filter_map(|(server, state)| Some((server, state.status()?)));
    reports.filter(|(_, status)| status.leads).max_by_key(|(_, status)| status.term)
}

impl State {
    /// The server's last report; `None` if it is down, paused or still starting.
    pub(crate) fn status(self) -> Option<NodeStatus> {
        if let State::Up { status, .. } = self { Some(status) } else { None }
    }
}
