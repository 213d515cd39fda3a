//! `cargo lab cluster`: a local cluster with one process per server.
//!
//! This file defines the cluster and the actions on it. `server.rs` is the supervisor's handle to one process.
//! `supervisor.rs` implements the command that starts a cluster and shows its status. `control.rs` forwards commands
//! from a second terminal.

mod control;
mod folder;
mod server;
mod supervisor;

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;

use clap::Subcommand;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::node::NodeStatus;

use self::folder::Folder;
use self::server::Server;

pub(crate) use self::folder::{SERVERS_MAX, remove, witness_file};
pub(crate) use self::server::{LogLine, State};
pub(crate) use self::supervisor::{ClusterArguments, run};

/// The first base port to try, and the increment between attempts.
const FIRST_PORT: u16 = 7100;
const PORT_STEP: u16 = 100;

/// The offsets from the first client port to the first peer port and to the supervisor's port.
const PEERS_ABOVE: u16 = 50;
const SUPERVISOR_ABOVE: u16 = 99;

/// A cluster and its server processes, which are killed when this value is dropped or the supervisor exits.
pub(crate) struct Cluster {
    folder: Folder,
    ports: Ports,
    servers: Vec<Server>,
    said: Sender<LogLine>,
    /// Listens on the supervisor's port, which reserves the whole port range for this cluster.
    claim: TcpListener,
}

/// The local ports used by a cluster's servers.
#[derive(Clone, Copy, Debug)]
struct Ports(u16);

/// An action on a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Subcommand)]
pub(crate) enum Action {
    /// Show the status of the servers.
    Status,
    /// Kill a server, as `kill -9` does.
    Kill {
        /// The server's ID.
        server: usize,
    },
    /// Start a server that is down.
    Start {
        /// The server's ID.
        server: usize,
    },
    /// Pause a server: it stops responding, but its process stays alive.
    Pause {
        /// The server's ID.
        server: usize,
    },
    /// Resume a paused server.
    Resume {
        /// The server's ID.
        server: usize,
    },
    /// Cut the link between two servers.
    Cut {
        /// One of the servers.
        one: usize,
        /// The other server.
        other: usize,
    },
    /// Heal all partitions.
    Heal,
    /// Stop the cluster. Its data is kept.
    Stop,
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
        (0..cluster.len()).try_for_each(|server| cluster.act(&Action::Start { server }))?;
        Ok(cluster)
    }

    /// Like [`Cluster::start`], but starts as many servers as possible. Returns the cluster, and the errors of the
    /// servers that failed to start.
    ///
    /// # Errors
    ///
    /// If a majority fails to start. The message lists each server's error, followed by a summary.
    fn start_most(
        folder: &Path,
        servers: Option<usize>,
        port: Option<u16>,
        options: &[&str],
        said: Sender<LogLine>,
    ) -> Result<(Cluster, Vec<Error>), Error> {
        let mut cluster = Cluster::prepare(folder, servers, port, options, said)?;
        let all = 0..cluster.len();
        let troubles: Vec<Error> =
            all.filter_map(|server| cluster.act(&Action::Start { server }).err()).collect();
        if troubles.len() * 2 < cluster.len() {
            return Ok((cluster, troubles));
        }
        let mut text: Vec<String> = troubles.iter().map(ToString::to_string).collect();
        if cluster.len() > 1 {
            let up = cluster.len() - troubles.len();
            text.push(format!(
                "only {up} of {} servers started, but a cluster needs a majority",
                cluster.len()
            ));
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
        let (ports, claim) = Ports::find(port, folder.servers())?;
        let program = std::env::current_exe().map_err(Error::cannot("find this program"))?;
        let peers: Vec<String> =
            (0..folder.servers()).map(|server| ports.for_peers(server).to_string()).collect();
        let server = |id: usize| {
            let words: [OsString; 12] = [
                program.clone().into(),
                "node".into(),
                "--id".into(),
                id.to_string().into(),
                "--peers".into(),
                peers.join(",").into(),
                "--clients".into(),
                ports.for_clients(id).to_string().into(),
                "--data".into(),
                folder.of_server(id).into(),
                "--cluster".into(),
                folder.name().into(),
            ];
            Server::new(id, words.into_iter().chain(options.iter().map(OsString::from)).collect())
        };
        let servers = (0..folder.servers()).map(server).collect();
        Ok(Cluster { folder, ports, servers, said, claim })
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

    /// The cluster name, which servers use to recognise their peers.
    pub(crate) fn name(&self) -> &str {
        self.folder.name()
    }

    /// The servers' peer addresses, in the format of `--peers`.
    pub(crate) fn peers(&self) -> String {
        let peers = (0..self.len()).map(|server| self.ports.for_peers(server).to_string());
        peers.collect::<Vec<_>>().join(",")
    }

    /// Returns a listener on the supervisor's port.
    fn listener(&self) -> Result<TcpListener, Error> {
        self.claim.try_clone().map_err(Error::cannot("listen for control commands"))
    }

    /// The address on which a server listens for clients.
    pub(crate) fn address(&self, server: usize) -> SocketAddr {
        self.ports.for_clients(server)
    }

    /// Performs an action on the cluster.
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
                self.server(server)?.start(&said)?;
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
                self.servers.iter_mut().for_each(|server| server.cut_off(Default::default()));
                Ok(())
            }
            Action::Status | Action::Stop => Ok(()),
        }
    }

    /// Returns the pairs of servers that are partitioned from each other.
    pub(crate) fn cuts(&self) -> Vec<(usize, usize)> {
        let of = |one: usize| self.servers[one].cut().iter().map(move |&other| (one, other));
        (0..self.len()).flat_map(of).filter(|(one, other)| one < other).collect()
    }

    /// Returns the last known state of each server, and requests new reports.
    pub(crate) fn states(&mut self) -> Vec<State> {
        let states = self.servers.iter_mut().map(Server::state).collect();
        self.servers.iter_mut().for_each(Server::ask);
        states
    }

    fn server(&mut self, server: usize) -> Result<&mut Server, Error> {
        let last = self.len() - 1;
        let found = self.servers.get_mut(server);
        found.ok_or_else(|| Error::usage(format!("there is no server {server}; the servers are 0 to {last}")))
    }
}

impl State {
    /// The server's last report; `None` if it is down, paused or still starting.
    pub(crate) fn status(self) -> Option<NodeStatus> {
        if let State::Up { status, .. } = self { Some(status) } else { None }
    }
}

impl Ports {
    /// Finds ports for a cluster: the range that starts at `port` if given, or else the first free range. The range
    /// stays reserved while the supervisor's port is in use.
    fn find(port: Option<u16>, servers: usize) -> Result<(Ports, TcpListener), Error> {
        let claim = |ports: Ports| {
            let claim =
                TcpListener::bind((Ipv4Addr::LOCALHOST, ports.0.checked_add(SUPERVISOR_ABOVE)?)).ok()?;
            let mut all =
                (0..servers).flat_map(|server| [ports.for_clients(server), ports.for_peers(server)]);
            // Each of these ports is released immediately.
            all.all(|address| TcpListener::bind(address).is_ok()).then_some((ports, claim))
        };
        if let Some(port) = port {
            return claim(Ports(port)).ok_or_else(|| {
                let last = u32::from(port) + u32::from(SUPERVISOR_ABOVE);
                Error::failed(format!("ports {port} to {last} are not all free; choose another --port"))
            });
        }
        // The OS assigns ephemeral ports from 32768 upwards, and could reuse a server's port while it is down.
        let mut all = (FIRST_PORT..32_000).step_by(PORT_STEP.into()).map(Ports);
        all.find_map(claim).ok_or_else(|| Error::failed("there are no free ports"))
    }

    fn for_clients(self, server: usize) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.0 + server as u16).into()
    }

    fn for_peers(self, server: usize) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.0 + PEERS_ABOVE + server as u16).into()
    }
}
