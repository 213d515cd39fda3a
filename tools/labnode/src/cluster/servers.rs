//! A cluster's servers: observes them, and carries out commands and the decisions of `reconcile/`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use labraft::Configuration;
use rustix::process::Signal;

use super::action::Action;
use super::description::{Change, Membership};
use super::folder::Folder;
use super::ports::Ports;
use super::process::Process;
use super::reconcile::{Decision, State, View};
use super::wording::{describe_change, list};
use crate::error::Error;
use crate::membership::{IDS, StepRequest};
use crate::node::supervision::Request;
use crate::os::program::Program;
use crate::rpc::Secret;
use crate::runtime::Addresses;

/// The timeout and the polling interval of [`Cluster::act`]. A starting server reads and verifies all of its data.
const ACT_TIME: Duration = Duration::from_secs(300);
const ACT_INTERVAL: Duration = Duration::from_micros(500);

/// A cluster and its server processes, which are killed when this value is dropped or the supervisor exits.
pub(crate) struct Cluster {
    /// The latest process of each server. They must end before the folder is unlocked.
    pub(super) processes: BTreeMap<usize, Process>,
    pub(super) folder: Folder,
    ports: Ports,
    /// Listens on the supervisor's port, which reserves the whole port range for this cluster.
    pub(super) claim: TcpListener,
    program: Program,
    /// The digits of the secret with which the servers keep other users away from their peer ports.
    pub(crate) secret: String,
    /// The options that all servers get.
    pub(crate) options: Vec<&'static str>,
    /// Whether servers that start from now on take part in membership changes. The code must have passed the probe.
    pub(crate) is_reconfigurable: bool,
    /// Receives the servers' output, and must not block.
    pub(super) log: Arc<dyn Fn(String) + Send + Sync>,
    /// The links that are cut, in both directions.
    cuts: BTreeSet<(usize, usize)>,
    pub(crate) view: View,
    /// What the membership change in progress is waiting for.
    waiting_for: String,
    /// The result of the last membership change, until it is taken.
    pub(crate) finished: Option<String>,
}

impl Cluster {
    /// Opens the cluster in `folder`, creating one with `servers` servers if necessary, but starts no server. Client
    /// ports begin at `port`, if given.
    pub(crate) fn open(folder: &Path, servers: Option<usize>, port: Option<u16>) -> Result<Cluster, Error> {
        let program = Program::current()?;
        let folder = Folder::open(folder, servers)?;
        let membership = folder.membership();
        let (ports, claim) = Ports::find(port, &membership.members)?;
        let states = vec![State::Down; membership.next];
        Ok(Cluster {
            processes: BTreeMap::new(),
            folder,
            ports,
            claim,
            program,
            secret: Secret::generate()?,
            options: Vec::new(),
            is_reconfigurable: false,
            log: Arc::new(drop),
            cuts: BTreeSet::new(),
            view: View { membership, generation: 0, is_stopping: false, states, is_current: true },
            waiting_for: String::new(),
            finished: None,
        })
    }

    /// Runs one turn of the loop: takes the servers' reports, makes one step, and asks for new reports.
    pub(crate) fn turn(&mut self) {
        self.observe();
        let mut request = None;
        match self.view.decide() {
            Decision::Idle => {}
            Decision::Kill(server) => self.signal(server, Signal::KILL),
            Decision::Wait(reason) => self.waiting_for = reason,
            Decision::Request(leader, step) => {
                self.waiting_for = self.view.describe_stage(leader, step.step);
                request = Some((leader, step));
            }
            Decision::Finish(change, voters) => match self.finish(change, voters) {
                Ok(result) => self.finished = Some(result),
                // The change completes once there is room on the disk.
                Err(error) => self.waiting_for = error.text,
            },
        }
        self.ask(request, false);
    }

    /// Begins a command. Returns the action to wait for with [`View::shows`]: the start of a new server, if there is one.
    pub(super) fn begin(&mut self, action: &Action) -> Result<Action, Error> {
        self.observe();
        self.view.admit(action).map_err(Error::usage)?;
        match *action {
            Action::Status => {}
            Action::Stop => self.view.is_stopping = true,
            Action::Start { server } => self.spawn(server)?,
            Action::Kill { server } => self.signal(server, Signal::KILL),
            Action::Pause { server } => self.signal(server, Signal::STOP),
            Action::Resume { server } => self.signal(server, Signal::CONT),
            Action::Cut { one, other } => self.cuts.extend([(one, other), (other, one)]),
            Action::Heal => self.cuts.clear(),
            Action::Cancel => self.record(self.folder.membership().cancel())?,
            // The command repeats the change in progress.
            _ if self.is_changing() => {}
            Action::Remove { server } => self.record(self.folder.membership().begin(None, Some(server)))?,
            Action::Add => return self.add(None),
            Action::Replace { server } => return self.add(Some(server)),
        }
        self.ask(None, true);
        Ok(action.clone())
    }

    /// Begins a command, and runs the loop until it has taken effect. A membership change then needs more turns.
    pub(crate) fn act(&mut self, action: &Action) -> Result<(), Error> {
        let (awaited, begun) = (self.begin(action)?, Instant::now());
        while begun.elapsed() < ACT_TIME {
            self.turn();
            if self.view.shows(&awaited)? {
                return Ok(());
            }
            thread::sleep(ACT_INTERVAL);
        }
        Err(Error::failed(format!("`{awaited}` did not complete within {} s", ACT_TIME.as_secs())))
    }

    fn observe(&mut self) {
        self.view.is_current = true;
        for (&server, process) in &mut self.processes {
            let before = std::mem::replace(&mut self.view.states[server], process.state());
            if self.view.states[server].status().is_some() {
                self.view.is_current &= process.is_current();
                if before.status().is_none() {
                    self.folder.note_start(server).unwrap_or_else(|error| (self.log)(error.text));
                }
            }
        }
    }

    fn ask(&mut self, step: Option<(usize, StepRequest)>, is_awaited: bool) {
        for server in self.view.members_that(|state| state != State::Down) {
            let step = step.filter(|&(leader, _)| leader == server).map(|(_, step)| step);
            let request = Request { peers: self.peer_addresses(), cut: self.cut_from(server), step };
            self.processes.entry(server).and_modify(|process| process.ask(request, is_awaited));
        }
    }

    fn signal(&mut self, server: usize, signal: Signal) {
        self.processes.entry(server).and_modify(|process| process.signal(signal));
    }

    fn spawn(&mut self, server: usize) -> Result<(), Error> {
        self.processes.remove(&server);
        self.folder.check(server)?;
        let log = self.log.clone();
        let process = Process::spawn(self.command(server)?, move |line| log(format!("S{server}: {line}")));
        self.processes.insert(server, process.map_err(Error::cannot(format!("start server {server}")))?);
        self.view.states[server] = State::Starting;
        Ok(())
    }

    fn command(&self, server: usize) -> Result<Command, Error> {
        let mut command = self.program.command()?;
        command.env(Secret::VARIABLE, &self.secret);
        command.args(["node", "--id", &server.to_string(), "--peers", &self.peers(), "--supervised"]);
        command.args(["--clients", &self.address(server).to_string(), "--cluster", self.name()]);
        command.arg("--data").arg(self.folder_of(server)).args(&self.options);
        command.args(self.cut_from(server).iter().map(|other| format!("--cut={other}")));
        if self.is_reconfigurable {
            command.arg(format!("--initial={}", self.folder.initial()));
            command.args(self.members().iter().map(|id| format!("--ids={id}")));
        }
        Ok(command)
    }

    /// Begins a change that adds a server, under the lowest new ID whose ports are free and that has no files.
    fn add(&mut self, remove: Option<usize>) -> Result<Action, Error> {
        // Record no change whose server cannot start.
        self.program.command()?;
        let is_unused = |&server: &usize| self.ports.are_free(server) && !self.folder.has_files_of(server);
        let server = (self.view.membership.next..IDS).find(is_unused).ok_or_else(|| {
            Error::usage(format!(
                "no server can be added: each of this cluster's {IDS} IDs has been used before,\nor its ports are taken"
            ))
        })?;
        self.record(self.folder.membership().begin(Some(server), remove))?;
        self.begin(&Action::Start { server })
    }

    /// Ends a change with the configuration that is committed, and describes the result.
    fn finish(&mut self, change: Change, voters: Configuration) -> Result<String, Error> {
        self.record(self.folder.membership().finish(voters))?;
        let mut text = String::from(if change.cancelled { "the change is cancelled\n" } else { "" });
        if let Some(server) = change.add.filter(|&server| voters.contains(server)) {
            text += &format!("server {server} has joined, and serves clients at {}\n", self.address(server));
        }
        if let Some(server) = change.remove.filter(|&server| !voters.contains(server)) {
            text += &format!("server {server} is removed; you can delete its folder, {server}.removed\n");
        }
        Ok(text + &format!("voters: {}\n", list(voters.voters())))
    }

    /// Makes `membership` durable, and then the desired state. Retires the servers that it lacks.
    fn record(&mut self, membership: Membership) -> Result<(), Error> {
        self.folder.set_membership(membership.clone())?;
        for server in &self.view.membership.members - &membership.members {
            self.signal(server, Signal::KILL);
            self.folder.retire(server);
            self.cuts.retain(|&(one, other)| one != server && other != server);
        }
        self.view.set_membership(membership);
        self.ask(None, true);
        Ok(())
    }

    /// True while a membership change is in progress.
    pub(crate) fn is_changing(&self) -> bool {
        self.view.membership.change.is_some()
    }

    /// Describes the change in progress, and what it is waiting for.
    pub(crate) fn progress(&self) -> Option<(String, &str)> {
        Some((describe_change(self.view.membership.change?), &self.waiting_for))
    }

    /// The last output of a server that is down.
    pub(crate) fn last_lines(&self, server: usize) -> &[String] {
        self.processes.get(&server).and_then(|process| process.last_lines.as_deref()).unwrap_or_default()
    }

    /// Prefixes the error of a failed start with the server's own explanation.
    pub(crate) fn explain(&self, action: &Action, error: Error) -> Error {
        let Action::Start { server } = *action else { return error };
        Error { text: [self.last_lines(server), &[error.text]].concat().join("\n"), ..error }
    }

    /// The IDs of the servers, in ascending order.
    pub(crate) fn members(&self) -> Vec<usize> {
        self.view.members_that(|_| true)
    }

    /// The number of servers.
    pub(crate) fn len(&self) -> usize {
        self.view.membership.members.len()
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
        self.members().into_iter().map(|server| (server, self.ports.for_peers(server))).collect()
    }

    /// The address on which a server listens for clients.
    pub(crate) fn address(&self, server: usize) -> SocketAddr {
        self.ports.for_clients(server)
    }

    /// The pairs of servers that are partitioned from each other, with the lower ID first.
    pub(crate) fn cuts(&self) -> Vec<(usize, usize)> {
        self.cuts.iter().copied().filter(|(one, other)| one < other).collect()
    }

    fn cut_from(&self, server: usize) -> BTreeSet<usize> {
        self.cuts.iter().filter(|&&(one, _)| one == server).map(|&(_, other)| other).collect()
    }
}
