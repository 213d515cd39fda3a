//! One server of a real cluster: the student's Raft and service, and their runtime environment.
//!
//! They are connected through the same traits as in a simulation. Only the layers below differ: `disk/` is a real disk,
//! `rpc/` a real network, and `labrpc`'s threads, locks and clocks are backed by the operating system.

mod reconfigure;
pub(crate) mod supervision;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use clap::Args;
use labkv::{ApplyMsg, KvServer, KvService, Persister, Raft, RaftServer};
use labraft::{Configuration, Index, RaftHandlers, Term};
use labrpc::channel::{self, Receiver, Sender};
use labrpc::{Handlers, Transport};
use serde::{Deserialize, Serialize};

use self::reconfigure::{Reconfigurer, Worker};
use crate::error::Error;
use crate::membership::{IDS, Stage, StepRequest, Voters};
use crate::rpc::{Loopback, Network, Remote, Secret, limit_idle_connections};
use crate::runtime::{Addresses, Server};
use crate::service::clients::Clients;
use crate::service::directory::Directory;
use crate::service::no_op::NoOps;
use crate::service::optional_ops;
use crate::service::size_limit::{Gauge, SizeLimit};

/// The maximum number of commands in each of the two channels between Raft and the service.
const COMMANDS_MAX: usize = 128;

/// The options of `labnode node`.
#[derive(Args, Debug)]
pub(crate) struct NodeArguments {
    /// This server's ID, starting at 0.
    #[arg(long, value_name = "N")]
    pub(crate) id: usize,
    /// The peer addresses of all servers, in order of ID: 127.0.0.1:7150,...
    #[arg(long, value_name = "ADDRESS,...", value_delimiter = ',', num_args = 1)]
    pub(crate) peers: Vec<SocketAddr>,
    /// The local address on which to listen for clients.
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) clients: SocketAddr,
    /// The folder for this server's data.
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,
    /// The name of the cluster. Servers of other clusters are rejected.
    #[arg(long, value_name = "NAME", default_value = "raftlab")]
    pub(crate) cluster: String,
    /// A private file with a shared secret of 64 hexadecimal digits. Without it, all servers must be yours, and on this machine.
    #[arg(long, value_name = "FILE")]
    pub(crate) secret: Option<PathBuf>,
    /// Let all users of this machine read and write as clients.
    #[arg(long)]
    pub(crate) allow_other_users: bool,
    /// Sync each write before it returns. By default, writes are synced in batches, and messages that depend on them
    /// wait until they are durable.
    #[arg(long)]
    pub(crate) no_batch: bool,
    /// Sync writes in batches (group commit). This is the default.
    #[arg(long, hide = true, overrides_with = "no_batch")]
    batch: bool,
    /// The log size at which the service takes a snapshot, in bytes. Each save compares the log with the saved one,
    /// so a long log is slow.
    #[arg(long, value_name = "BYTES", default_value_t = 128 << 10)]
    snapshot_at: usize,
    /// The size at which the store stops accepting new data, in bytes, measured as a snapshot. A snapshot must fit into
    /// one message between servers, and several times into memory.
    #[arg(long, value_name = "BYTES", default_value_t = 512 << 20)]
    full_at: usize,
    /// The log level: error, warn, info, debug or trace.
    #[arg(long, value_name = "LEVEL", default_value = "warn")]
    pub(crate) log: tracing::Level,
    /// Servers from which this one is partitioned at startup.
    #[arg(long, hide = true, value_name = "N,...", value_delimiter = ',', num_args = 1)]
    pub(crate) cut: Vec<usize>,
    /// Allow membership changes, in a cluster that began with this many servers.
    #[arg(long, hide = true, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=IDS as i64))]
    pub(crate) initial: Option<u8>,
    /// The IDs of the servers in `--peers`, if the membership has changed.
    #[arg(
        long,
        hide = true,
        value_name = "N,...",
        value_delimiter = ',',
        num_args = 1,
        requires = "initial"
    )]
    ids: Vec<usize>,
    /// Answer a supervisor on standard input, and exit when it closes.
    #[arg(long, hide = true)]
    pub(crate) supervised: bool,
}

impl NodeArguments {
    /// The servers at startup.
    pub(crate) fn addresses(&self) -> Addresses {
        let ids = if self.ids.is_empty() { (0..self.peers.len()).collect() } else { self.ids.clone() };
        ids.into_iter().zip(self.peers.iter().copied()).collect()
    }

    /// The server's network, before its disk is opened.
    pub(crate) fn network(&self) -> Result<Network, Error> {
        let given = Secret::for_addresses(&self.peers, self.secret.as_deref())?;
        let secret = given.or(Secret::inherited().filter(|_| self.supervised));
        let network = Network::new(&self.cluster, self.id, secret);
        network.cut.lock().extend(&self.cut);
        Ok(network)
    }
}

/// A running server, as its clients and its supervisor see it.
pub(crate) struct Node {
    raft: Arc<Raft>,
    persister: Persister,
    pub(crate) network: Arc<Network>,
    pub(crate) clients: Arc<Clients>,
    applied: Arc<AtomicUsize>,
    size_limit: SizeLimit,
    directory: Arc<Directory>,
    /// `None` if the membership is fixed.
    pub(crate) reconfigurer: Option<Reconfigurer>,
}

/// The status of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeStatus {
    pub(crate) term: Term,
    pub(crate) leads: bool,
    /// The index of its last log entry.
    pub(crate) last: Index,
    pub(crate) commit: Index,
    pub(crate) applied: Index,
    /// The number of operations that its clients have completed.
    pub(crate) operations: u64,
    /// The number of operations in progress, including those whose clients have given up.
    pub(crate) pending: usize,
    /// Its latest configuration; `None` if the membership is fixed.
    pub(crate) voters: Option<Voters>,
    /// The latest step of a membership change that it has worked on, and how far it has got.
    pub(crate) step: Option<(StepRequest, Stage)>,
}

/// Assembles a server, as the test harness does in a simulation.
pub(crate) fn start(arguments: &NodeArguments, server: &Server) -> (Node, Arc<Handlers>) {
    let NodeArguments { id, peers, snapshot_at, full_at, initial, .. } = arguments;
    let network = server.network.clone();
    let persister = server.persister();
    let snapshots = server.snapshots.clone();
    let connect = |(server, address)| (server, remote(&network, server, address));
    let directory = Directory::new(arguments.addresses().into_iter().map(connect).collect());

    // Both channels are buffered, so a thread can hand over many commands before the next thread has to run.
    let (committed, commits) = channel::bounded(COMMANDS_MAX);
    let (apply, applied) = channel::bounded(COMMANDS_MAX);
    let raft = match initial.map(|servers| Configuration::new(0..servers.into())) {
        Some(initial) => {
            Raft::make_reconfigurable(directory.raft_peers(IDS), *id, initial, persister.clone(), committed)
        }
        None => Raft::make(directory.raft_peers(peers.len()), *id, persister.clone(), committed),
    };
    let service = KvServer::make(raft.clone(), applied, persister.clone(), Some(*snapshot_at));
    let last_applied = Arc::new(AtomicUsize::new(persister.load().last_included.index));
    let counter = last_applied.clone();
    thread::spawn(move || pass_on(&commits, &apply, &counter));

    let for_clients = service.handlers().and(optional_ops::handlers(&service));
    let gauge = Gauge::new(raft.clone(), NoOps::new(service.clone()), snapshots.clone(), *snapshot_at);
    let handlers = Arc::new(raft.handlers().and(gauge.handlers(for_clients)));
    let loopback = Loopback { network: network.clone(), handlers: handlers.clone() };
    directory.update(|transports| _ = transports.insert(*id, Arc::new(loopback)));
    let size_limit = SizeLimit::new(*full_at, directory.clone(), snapshots, *snapshot_at);
    let clients = Clients::new(directory.clone());
    let reconfigurer = initial.map(|_| {
        Reconfigurer::start(Worker {
            raft: raft.clone(),
            persister: persister.clone(),
            applied: last_applied.clone(),
            no_ops: NoOps::new(service),
            network: network.clone(),
            directory: directory.clone(),
        })
    });
    let applied = last_applied;
    (Node { raft, persister, network, clients, applied, size_limit, directory, reconfigurer }, handlers)
}

fn remote(network: &Arc<Network>, server: usize, address: SocketAddr) -> Arc<dyn Transport> {
    Arc::new(Remote::new(network.clone(), server, address))
}

/// Forwards committed entries to the service, and tracks the last applied index.
fn pass_on(commits: &Receiver<ApplyMsg>, apply: &Sender<ApplyMsg>, applied: &AtomicUsize) {
    for message in commits.iter() {
        let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
        if apply.send(message).is_err() {
            return;
        }
        applied.store(index, Ordering::Relaxed);
    }
}

impl Node {
    /// Checks that the store has room for a write of this size. Blocks while that takes a leader and there is none.
    pub(crate) fn check_room(&self, bytes: usize) -> Result<(), String> {
        self.size_limit.admit(bytes, self.clients.working())
    }

    /// Connects this server to exactly these others. Existing connections are kept.
    pub(crate) fn set_peers(&self, peers: &Addresses) {
        self.directory.update(|transports| {
            transports.retain(|server, _| *server == self.network.me || peers.contains_key(server));
            for (&server, &address) in peers {
                transports.entry(server).or_insert_with(|| remote(&self.network, server, address));
            }
        });
        limit_idle_connections(self.clients.budget().operations);
    }

    /// Returns the status of the server.
    pub(crate) fn status(&self) -> NodeStatus {
        let (term, leads) = self.raft.get_state();
        let last = self.persister.last_index();
        let applied = self.applied.load(Ordering::Relaxed);
        let commit = self.network.commit().min(last).max(applied);
        let voters = self.reconfigurer.as_ref().map(|_| Voters(self.raft.configuration()));
        let step = self.reconfigurer.as_ref().and_then(Reconfigurer::report);
        let operations = self.clients.finished();
        let pending = self.clients.working();
        NodeStatus { term, leads, last, commit, applied, operations, pending, voters, step }
    }
}
