//! The public interface: a network and a disk for a service of your own. `labnode node` starts through it too.

mod panics;

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labraft::{Peer, Persister};
use labrpc::{ClockStop, Handlers};

use self::panics::exit_on_panic;
use crate::disk::{self, Evidence, Owner, Snapshots};
use crate::error::Error;
use crate::os::open_files;
use crate::rpc::{self, Network, Remote, Secret};

/// How often a server checks whether its threads are being scheduled.
const TICK: Duration = Duration::from_millis(10);

/// The peer address of each server, by ID.
pub(crate) type Addresses = BTreeMap<usize, SocketAddr>;

/// The servers of a cluster. All servers and clients need the same name, addresses and secret.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Servers refuse the connections and the folders of a cluster with another name.
    pub name: String,
    /// The address of each server, in order of ID.
    pub addresses: Vec<SocketAddr>,
    /// A private file with 64 hexadecimal digits, which authenticate and encrypt all traffic.
    ///
    /// Without a secret, every address must be a loopback address. Linux then admits only your own user and root.
    pub secret: Option<PathBuf>,
}

impl Cluster {
    /// Opens server `id`, with its data in `folder`. A new folder is private. A process can run only one server.
    ///
    /// From now on, the process exits if a thread panics, if a save fails, or if a peer proves that this server has lost
    /// state.
    ///
    /// # Errors
    ///
    /// If the address is taken, or if the folder is in use, damaged, another server's, or lacks state that this server has
    /// saved. Nothing on disk changes then. The messages call the folder `--data`, and the secret `--secret`.
    pub fn open(&self, id: usize, folder: impl AsRef<Path>) -> Result<Server, Error> {
        open_files::raise_limit();
        let folder = folder.as_ref();
        let network = self.network(id)?;
        eprint!("{}", if self.secret.is_none() { labloopback::warning() } else { "" });
        let addresses = self.addresses.iter().copied().enumerate().collect();
        let owner = Owner::fixed(&self.name, id, self.addresses.len());
        // A program may answer in ways that the network cannot hold back, so there is no group commit.
        let storage = Storage { folder, owner, witness: None, returns_early: false };
        Server::open(network, addresses, storage)
    }

    /// Returns a peer for each server, with which a client calls the handlers of [`Server::serve`].
    ///
    /// # Errors
    ///
    /// If the secret is missing or invalid. A server that is down is no error: calls to it return `None`.
    pub fn connect(&self) -> Result<Vec<Peer>, Error> {
        // No server has this ID.
        let network = Arc::new(self.network(self.addresses.len())?);
        Ok(peers(&network, self.addresses.iter().copied().enumerate()))
    }

    fn network(&self, me: usize) -> Result<Network, Error> {
        let secret = Secret::for_addresses(&self.addresses, self.secret.as_deref())?;
        Ok(Network::new(&self.name, me, secret))
    }
}

/// One server's network and disk. It handles no request until you call [`Server::serve`].
pub struct Server {
    pub(crate) network: Arc<Network>,
    pub(crate) snapshots: Snapshots,
    addresses: Addresses,
    listener: TcpListener,
    persister: Persister,
}

/// Where and how a server saves.
pub(crate) struct Storage<'a> {
    pub(crate) folder: &'a Path,
    pub(crate) owner: Owner,
    /// By default, the witness file is in the server's folder, since the server owns nothing outside it.
    pub(crate) witness: Option<PathBuf>,
    /// Whether a save returns before it is durable.
    pub(crate) returns_early: bool,
}

impl Server {
    pub(crate) fn open(
        network: Network,
        addresses: Addresses,
        storage: Storage<'_>,
    ) -> Result<Server, Error> {
        let Some(&address) = addresses.get(&network.me) else {
            return Err(Error::usage(format!(
                "there is no server {} among {} peers; server IDs start at 0",
                network.me,
                addresses.len()
            )));
        };
        let mut network = Arc::new(network);
        // Before binding: servers that start together would otherwise wait for each other's answers.
        let from_peers = rpc::ask_peers(&network, &addresses);
        let evidence =
            Evidence { file: storage.witness.unwrap_or(storage.folder.join("witness")), from_peers };
        let listener = bind(address)?;
        let (disk, durable, snapshots) =
            disk::open(storage.folder, &storage.owner, &evidence, storage.returns_early)?;
        Arc::get_mut(&mut network).expect("`ask_peers` has closed its connections").durable = durable;
        exit_on_panic();
        disk::StoreFile::in_folder(storage.folder).watch();
        thread::spawn(stop_clock_without_processor);
        Ok(Server { network, snapshots, addresses, listener, persister: Persister::new(disk) })
    }

    /// A peer for each server, in order of ID, as `Raft::make` takes them.
    pub fn peers(&self) -> Vec<Peer> {
        peers(&self.network, self.addresses.clone())
    }

    /// The server's disk. A save is durable when it returns.
    pub fn persister(&self) -> Persister {
        self.persister.clone()
    }

    /// Serves the requests of the other servers and of clients, each on a thread of its own, until the process ends.
    ///
    /// Killing the process is a safe way to stop it.
    pub fn serve(self, handlers: Handlers) -> ! {
        self.listen(Arc::new(handlers));
        loop {
            thread::park();
        }
    }

    /// Like [`Server::serve`], in the background.
    pub(crate) fn listen(self, handlers: Arc<Handlers>) {
        rpc::listen(self.listener, self.network.clone(), handlers);
        rpc::introduce(&self.network, &self.addresses);
    }
}

fn peers(network: &Arc<Network>, addresses: impl IntoIterator<Item = (usize, SocketAddr)>) -> Vec<Peer> {
    let mut peers = Vec::new();
    for (server, address) in addresses {
        peers.push(Peer::remote(Arc::new(Remote::new(network.clone(), server, address))));
    }
    peers
}

pub(crate) fn bind(address: SocketAddr) -> Result<TcpListener, Error> {
    TcpListener::bind(address).map_err(Error::cannot(format!("listen on {address}")))
}

/// Stops this process's clock while its threads are not scheduled, because the machine is busy or the process is
/// paused. Otherwise, a server that wakes up late would start an election before reading its leader's messages.
fn stop_clock_without_processor() {
    loop {
        let _still = ClockStop::after(2 * TICK);
        thread::sleep(TICK);
    }
}
